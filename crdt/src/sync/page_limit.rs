//! How an asker limits the length of a page, and acknowledges the previous one.
//!
//! Frames have no place for a new field. So the limit travels as a fetch's last item, the *trailer*: a key with the time 0,
//! which no message has. An answerer that does not know this rule finds no such message, and ignores the item.
//! The key's id begins with three numbers of four bytes: the limit, and those of [`FetchNumbers`].

use std::ops::Range;

use super::{Fetch, List, MAX_PAGE, Wanted};
use crate::{Key, MessageId, Timestamp};

/// Where each number stands in the trailer's id.
const LIMIT_AT: Range<usize> = 0..4;
const OWN_AT: Range<usize> = 4..8;
const ACKNOWLEDGED_AT: Range<usize> = 8..12;

/// What the trailer carries. A number that is not given is 0.
struct Trailer {
    limit: u32,
    numbers: FetchNumbers,
}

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
            Some(Trailer { limit, .. }) if limit > 0 => MAX_PAGE.min(limit as usize),
            _ => MAX_PAGE,
        }
    }

    /// Returns `None` if the fetch has no page limit, or if the asker does not number its fetches.
    pub fn numbers(&self) -> Option<FetchNumbers> {
        let numbers = self.trailer()?.numbers;
        (numbers.own > 0).then_some(numbers)
    }

    /// Adds the numbers, if the fetch has a page limit.
    pub(super) fn set_numbers(&mut self, numbers: FetchNumbers) {
        let mut items = std::mem::take(&mut self.items).into_inner();
        if let Some(Wanted::Key(Key { time: Timestamp(0), id })) = items.last_mut() {
            id.0[OWN_AT].copy_from_slice(&numbers.own.to_be_bytes());
            id.0[ACKNOWLEDGED_AT].copy_from_slice(&numbers.acknowledged.to_be_bytes());
        }
        self.items = List::cut(items);
    }

    fn trailer(&self) -> Option<Trailer> {
        let Some(Wanted::Key(Key { time: Timestamp(0), id: MessageId(id) })) = self.items.last() else { return None };
        let read = |at: Range<usize>| id[at].first_chunk::<4>().copied().map(u32::from_be_bytes);
        let numbers = FetchNumbers { own: read(OWN_AT)?, acknowledged: read(ACKNOWLEDGED_AT)? };
        Some(Trailer { limit: read(LIMIT_AT)?, numbers })
    }

    /// Creates a fetch whose page has at most `limit` bytes. A full page needs no trailer.
    pub(super) fn limited(handle: u32, upper: Timestamp, nonce: u64, mut items: Vec<Wanted>, limit: usize) -> Self {
        if limit < MAX_PAGE {
            let mut key = Key::MIN;
            key.id.0[LIMIT_AT].copy_from_slice(&(limit as u32).to_be_bytes());
            items.push(Wanted::Key(key));
        }
        Self { handle, upper, nonce, items: List::cut(items) }
    }
}
