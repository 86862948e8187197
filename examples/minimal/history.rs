//! The CRDT: a room's history is a set of messages that only grows.
//!
//! Two histories merge by set union. A union does not depend on the order in which messages arrive, nor on how often
//! they do. So nodes that have received the same messages have the same history, and no node has to be in charge.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// Names a message and gives its place in the history. Ids are compared by `clock` first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct MessageId {
    /// A Lamport clock: higher than that of every message that the author had seen. So an answer follows its question.
    pub(crate) clock: u64,
    /// A random number, which orders messages that have the same clock.
    pub(crate) tie_breaker: u64,
}

/// What somebody wrote. Messages are compared by `id` first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Message {
    pub(crate) id: MessageId,
    pub(crate) author: String,
    pub(crate) text: String,
}

/// The ids of all messages in a history. From it, a peer can tell which messages that history lacks.
pub(crate) type Summary = BTreeSet<MessageId>;

/// One node's copy of a room's messages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct History {
    messages: BTreeSet<Message>,
}

impl History {
    /// Adds a new message at the end, and returns it.
    pub(crate) fn post(&mut self, author: String, text: String) -> Message {
        let clock = match self.messages.last() {
            Some(newest) => newest.id.clock.saturating_add(1),
            None => 0,
        };
        let id = MessageId { clock, tie_breaker: rand::random() };
        let message = Message { id, author, text };
        self.messages.insert(message.clone());
        message
    }

    /// Forms the union with messages from a peer. Returns those that were new.
    pub(crate) fn merge(&mut self, received: Vec<Message>) -> Vec<Message> {
        let mut added = Vec::new();
        for message in received {
            let is_new = self.messages.insert(message.clone());
            if is_new {
                added.push(message);
            }
        }
        added
    }

    /// Returns all messages, in the order on which all nodes agree.
    pub(crate) fn messages(&self) -> Vec<Message> {
        self.messages.iter().cloned().collect()
    }

    /// The question of anti-entropy: "I have these messages. Do you have others?"
    pub(crate) fn summary(&self) -> Summary {
        self.messages.iter().map(|message| message.id).collect()
    }

    /// The answer of anti-entropy: the oldest messages that a peer's summary lacks, up to `limit`.
    pub(crate) fn missing_from(&self, summary: &Summary, limit: usize) -> Vec<Message> {
        let missing = self.messages.iter().filter(|message| !summary.contains(&message.id));
        missing.take(limit).cloned().collect()
    }
}
