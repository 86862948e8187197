//! What this device has noted as lines arrived in a room. It cannot be derived later, and the user's other devices note their own.

use std::collections::BTreeMap;

use distchat_crdt::Key;
use serde::{Deserialize, Serialize};

use crate::model::line::Line;

/// How many late commits and how many threads are kept. The oldest is dropped first.
const MAX_LATE_COMMITS: usize = 64;
const MAX_THREADS: usize = 256;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Encounters {
    /// The reading position at each commit that had lines before it, by the commit's time of arrival in milliseconds.
    late: BTreeMap<u64, Key>,
    /// The first reply that has mentioned the user in each thread, by the thread's first line.
    mentions: BTreeMap<Key, Key>,
}

impl Encounters {
    pub(crate) fn note_late(&mut self, arrived_ms: u64, position: Key) {
        self.late.insert(arrived_ms, position);
        if self.late.len() > MAX_LATE_COMMITS {
            self.late.pop_first();
        }
    }

    /// See [`Line::among_read`].
    pub(crate) fn is_among_read(&self, line: &Line) -> bool {
        let position = line.delayed_arrival_ms().and_then(|arrived_ms| self.late.get(&arrived_ms));
        position.is_some_and(|position| line.key <= *position)
    }

    /// Returns whether this is the earliest known mention in its thread.
    pub(crate) fn note_mention(&mut self, root: Key, reply: Key) -> bool {
        let is_known = self.first_mention(root).is_some_and(|first| first <= reply);
        if is_known {
            return false;
        }
        if self.mentions.len() >= MAX_THREADS && !self.mentions.contains_key(&root) {
            self.mentions.pop_first();
        }
        self.mentions.insert(root, reply);
        true
    }

    /// The reply from which on the user follows a thread, because it has mentioned them.
    pub(crate) fn first_mention(&self, root: Key) -> Option<Key> {
        self.mentions.get(&root).copied()
    }
}
