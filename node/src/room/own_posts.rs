//! What this node's author has written in a room since the node started, and who else has it.

use std::collections::BTreeMap;

use distchat_crdt::{AuthorId, Key, Message, sync::MAX_RECEIPTS};

/// The messages written in a room since the node started, and the receipts for them.
///
/// This outlives the room's tasks. The node keeps it even when the room is left, for the next time that it is opened:
/// otherwise a message that nobody else has would count as delivered then.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnPosts {
    /// The messages that are on disk, in the order of writing. The list stops growing just beyond [`MAX_RECEIPTS`].
    pub(super) messages: Vec<Key>,
    /// The last of them that each author's node has confirmed. It has all earlier ones, too.
    pub(super) confirmed: BTreeMap<AuthorId, Key>,
}

impl OwnPosts {
    /// Whether nothing was written.
    pub(crate) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// Adds messages that are on disk now.
    pub(super) fn add(&mut self, messages: &[Message]) {
        // `<=` lets the list grow beyond the limit. That tells the replica of a restarted task that it is incomplete.
        if self.messages.len() <= MAX_RECEIPTS {
            self.messages.extend(messages.iter().map(Message::key));
        }
    }
}
