//! The messages of one merge, and which of them refer to which.

use crate::{Key, Message, plant::Bug};

/// Messages in ascending order, without duplicates.
pub(super) struct SortedBatch {
    messages: Vec<Message>,
    /// The keys of the messages, in one array, so that a search does not have to visit every message.
    keys: Vec<Key>,
    /// For each message, the position of its `prev` in the batch, if it is there.
    prevs: Vec<Option<usize>>,
}

impl SortedBatch {
    /// Creates a batch of messages, which must ascend strictly.
    pub(super) fn new(messages: Vec<Message>) -> Self {
        let keys: Vec<Key> = messages.iter().map(Message::key).collect();
        let prev_of = |(at, message): (usize, &Message)| find(&keys, at, &message.prev()?);
        let prevs = messages.iter().enumerate().map(prev_of).collect();
        Self { messages, keys, prevs }
    }

    pub(super) fn messages(&self) -> &[Message] {
        &self.messages
    }

    pub(super) fn keys(&self) -> &[Key] {
        &self.keys
    }

    /// Returns the position of the `prev` of the message at `at`, if it is in the batch.
    pub(super) fn prev_of(&self, at: usize) -> Option<usize> {
        self.prevs.get(at).copied().flatten()
    }

    /// Returns the position of the message with this key, to which the message at `at` refers. It is older, so it comes
    /// before `at`.
    pub(super) fn find(&self, at: usize, key: &Key) -> Option<usize> {
        find(&self.keys, at, key)
    }

    /// Returns the position of the message that the one at `at` vouches for: its `prev`, if author and sequence number fit.
    pub(super) fn vouched_prev_of(&self, at: usize) -> Option<usize> {
        let voucher = self.messages.get(at)?;
        let prev_at = self.prev_of(at)?;
        let named = self.messages.get(prev_at)?;
        let by_its_author = named.author() == voucher.author() || Bug::AnybodyVouches.is_planted();
        (by_its_author && named.seq() + 1 == voucher.seq()).then_some(prev_at)
    }

    /// Returns the messages at these positions, in that order. No position may occur twice.
    pub(super) fn into_order(self, positions: &[usize]) -> Vec<Message> {
        if positions.len() == self.messages.len() && positions.is_sorted() {
            return self.messages;
        }
        positions.iter().filter_map(|at| self.messages.get(*at).cloned()).collect()
    }
}

/// Finds a key before position `at`. It searches backwards in growing steps, because most references are to a recent
/// message.
fn find(keys: &[Key], at: usize, key: &Key) -> Option<usize> {
    let mut start = at;
    let mut end = at;
    let mut step = 1;
    while start > 0 && keys.get(start).is_none_or(|held| held > key) {
        end = start;
        start = start.saturating_sub(step);
        step *= 2;
    }
    let found = keys.get(start..end)?.binary_search(key).ok()?;
    Some(start + found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{MessageId, Timestamp};
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn find_agrees_with_linear_search(times in prop::collection::btree_set(0..60_u64, 0..40), at in 0..40_usize, time in 0..60_u64) {
            let keys: Vec<Key> = times.iter().map(|time| Key { time: Timestamp(*time), id: MessageId([0; 32]) }).collect();
            let at = at.min(keys.len());
            let key = Key { time: Timestamp(time), id: MessageId([0; 32]) };
            prop_assert_eq!(find(&keys, at, &key), keys[..at].iter().position(|held| *held == key));
        }
    }
}
