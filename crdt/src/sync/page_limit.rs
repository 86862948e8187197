//! How an asker limits the length of a page.
//!
//! Frames have no place for a new field. So the limit travels as the last item of a fetch: a key with the time 0,
//! which no message has. An answerer that does not know this rule finds no such message, and ignores the item.

use super::{Fetch, List, MAX_PAGE, Wanted};
use crate::{Key, MessageId, Timestamp};

impl Fetch {
    /// How many bytes of messages the asker wants at most. A page has its first message in any case.
    pub fn page_limit(&self) -> usize {
        let Some(Wanted::Key(Key { time: Timestamp(0), id: MessageId([a, b, c, d, ..]) })) = self.items.last() else {
            return MAX_PAGE;
        };
        match u32::from_be_bytes([*a, *b, *c, *d]) {
            0 => MAX_PAGE,
            limit => MAX_PAGE.min(limit as usize),
        }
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
