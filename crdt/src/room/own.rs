//! The newest messages of the node's own author, one of which becomes the `prev` of the next message.

use std::collections::BTreeMap;

use crate::{AuthorId, Key, Timestamp};

/// How many of its author's newest messages a node remembers, with their sequence numbers.
///
/// The next message refers to the newest one that is not future-dated. Suppose an author writes more than this many
/// messages while the clock is ahead, and the clock is then set back. The next message then has no `prev`, and starts at
/// sequence number 0 again, which is allowed.
pub const MAX_OWN_TIPS: usize = 4_096;

#[derive(Debug)]
pub(super) struct OwnNewest {
    author: AuthorId,
    /// Sequence numbers by key.
    seqs: BTreeMap<Key, u64>,
}

impl OwnNewest {
    pub(super) fn new(author: AuthorId) -> Self {
        Self { author, seqs: BTreeMap::new() }
    }

    pub(super) fn author(&self) -> AuthorId {
        self.author
    }

    pub(super) fn insert(&mut self, key: Key, seq: u64) {
        self.seqs.insert(key, seq);
        if self.seqs.len() > MAX_OWN_TIPS {
            self.seqs.pop_first();
        }
    }

    /// Returns the newest message dated `upper` or earlier, with its sequence number.
    pub(super) fn newest_up_to(&self, upper: Timestamp) -> Option<(Key, u64)> {
        self.seqs.range(..=Key::last_of(upper)).next_back().map(|(key, seq)| (*key, *seq))
    }
}
