//! How an asker limits the length of a page, and acknowledges the previous one.
//!
//! Frames have no place for a new field. So the limit travels as the last item of a fetch: a key with the time 0,
//! which no message has. An answerer that does not know this rule finds no such message, and ignores the item.
//! The key's id begins with three numbers of four bytes: the limit, and those of [`FetchNumbers`].

use super::{Fetch, List, MAX_PAGE, Wanted};
use crate::{Key, MessageId, Timestamp};

/// Tells the answerer when its pages arrive, so that it can pace them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FetchNumbers {
    /// The number of this fetch among the asker's requests to this peer in this room, from 1.
    pub own: u32,
    /// The number of the fetch whose page arrived last, or 0.
    pub acknowledged: u32,
}

impl Fetch {
    /// How many bytes of messages the asker wants at most. A page has its first message in any case.
    pub fn page_limit(&self) -> usize {
        match self.trailer() {
            None | Some([0, ..]) => MAX_PAGE,
            Some([limit, ..]) => MAX_PAGE.min(limit as usize),
        }
    }

    /// Returns `None` if the fetch has no page limit, or if the asker does not number its fetches.
    pub fn numbers(&self) -> Option<FetchNumbers> {
        let [_, own, acknowledged] = self.trailer()?;
        (own > 0).then_some(FetchNumbers { own, acknowledged })
    }

    /// Adds the numbers, if the fetch has a page limit.
    pub(super) fn number(&mut self, numbers: FetchNumbers) {
        let mut items = std::mem::take(&mut self.items).into_inner();
        if let Some(Wanted::Key(Key { time: Timestamp(0), id })) = items.last_mut() {
            id.0[4..8].copy_from_slice(&numbers.own.to_be_bytes());
            id.0[8..12].copy_from_slice(&numbers.acknowledged.to_be_bytes());
        }
        self.items = List::cut(items);
    }

    fn trailer(&self) -> Option<[u32; 3]> {
        let Some(Wanted::Key(Key { time: Timestamp(0), id: MessageId(id) })) = self.items.last() else { return None };
        Some(id.as_chunks().0.first_chunk()?.map(u32::from_be_bytes))
    }

    pub(super) fn limited(handle: u32, upper: Timestamp, nonce: u64, mut items: Vec<Wanted>, limit: usize) -> Self {
        if limit < MAX_PAGE {
            let mut key = Key::MIN;
            key.id.0[..4].copy_from_slice(&(limit as u32).to_be_bytes());
            items.push(Wanted::Key(key));
        }
        Self { handle, upper, nonce, items: List::cut(items) }
    }
}
