//! What was printed of the latest messages. A pipe cannot take a line back, so its reader must be told of a change.

use std::collections::{HashMap, VecDeque};
use std::hash::{BuildHasher, RandomState};

use distchat_node::{Line, MessageId, Revision};

/// A relay delivers messages oldest first, so thousands may come between a message and its deletion.
const REMEMBERED: usize = 16_384;

#[derive(Debug, Default)]
pub(super) struct PrintedTexts {
    order: VecDeque<MessageId>,
    hashes: HashMap<MessageId, u64>,
    hasher: RandomState,
}

impl PrintedTexts {
    pub(super) fn add(&mut self, line: &Line) {
        let hash = self.hash(line.body.is_deleted(), line.body.text());
        let is_new = self.hashes.insert(line.key.id, hash).is_none();
        if is_new {
            self.order.push_back(line.key.id);
        }
        if self.order.len() > REMEMBERED
            && let Some(oldest) = self.order.pop_front()
        {
            self.hashes.remove(&oldest);
        }
    }

    /// Notes a revision, and returns whether it changes what was printed. `None` if its line is not remembered.
    pub(super) fn revise(&mut self, revision: &Revision) -> Option<bool> {
        let revised = self.hash(revision.deleted, &revision.text);
        let printed = self.hashes.get_mut(&revision.to.id)?;
        let before = std::mem::replace(printed, revised);
        Some(before != revised)
    }

    fn hash(&self, is_deleted: bool, text: &str) -> u64 {
        self.hasher.hash_one((is_deleted, text))
    }
}
