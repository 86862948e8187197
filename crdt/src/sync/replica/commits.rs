//! The commits on their way to the store.
//!
//! The invariant: `bytes` and `keys` describe the messages of the queued commits. The store is not asked to read such a
//! message before its commit is on disk.

use std::collections::{BTreeSet, VecDeque};

use super::Origin;
use crate::{Key, Message, sync::Output};

#[derive(Default)]
pub(super) struct Commits {
    queue: VecDeque<PendingCommit>,
    bytes: usize,
    keys: BTreeSet<Key>,
    /// Reads that wait until the commit with this number is on disk.
    waiting_reads: VecDeque<(u64, Output)>,
}

struct PendingCommit {
    number: u64,
    messages: Vec<Message>,
    origin: Origin,
}

impl Commits {
    pub(super) fn push(&mut self, number: u64, messages: Vec<Message>, origin: Origin) {
        self.bytes += size(&messages);
        self.keys.extend(messages.iter().map(Message::key));
        self.queue.push_back(PendingCommit { number, messages, origin });
    }

    /// Removes the oldest commit if it is on disk.
    pub(super) fn pop(&mut self, through: u64) -> Option<(Vec<Message>, Origin)> {
        let PendingCommit { messages, origin, .. } = self.queue.pop_front_if(|commit| commit.number <= through)?;
        self.bytes -= size(&messages);
        // Clearing is faster than removing the keys one by one.
        if self.queue.is_empty() {
            self.keys.clear();
        } else {
            for message in &messages {
                self.keys.remove(&message.key());
            }
        }
        Some((messages, origin))
    }

    /// Whether all commits are on disk.
    pub(super) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// The number of the newest commit, or 0 if all are on disk.
    pub(super) fn last(&self) -> u64 {
        self.queue.back().map_or(0, |commit| commit.number)
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether this message could still be lost.
    pub(super) fn contains(&self, key: &Key) -> bool {
        self.keys.contains(key)
    }

    /// Holds a read back until all commits so far are on disk.
    pub(super) fn hold(&mut self, read: Output) {
        self.waiting_reads.push_back((self.last(), read));
    }

    /// Returns the reads that waited for commits up to this one.
    pub(super) fn release(&mut self, through: u64) -> impl Iterator<Item = Output> {
        std::iter::from_fn(move || {
            self.waiting_reads.pop_front_if(|(number, _)| *number <= through).map(|(_, read)| read)
        })
    }
}

fn size(messages: &[Message]) -> usize {
    messages.iter().map(|message| message.bytes().len()).sum()
}
