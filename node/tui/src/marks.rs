//! Marks: changes of what the inbox has as unread. They go to the node one at a time, so that none overtakes another.

use std::collections::VecDeque;

use distchat_client::model::view::inbox::mark_card;
use distchat_client::rpc::{Client, Problem};
use distchat_node::{Key, RoomName, ThreadLevel};

/// How many marks may wait. Further ones are refused.
const MAX_WAITING: usize = 256;

#[derive(Debug, PartialEq)]
pub(crate) enum Mark {
    Card { room: RoomName, key: Key, thread: Option<Key>, unread: bool },
    AllRead,
    ThreadRead { room: RoomName, root: Key, up_to: Key },
    ReplyUnread { room: RoomName, key: Key },
    Level { room: RoomName, root: Key, level: ThreadLevel },
}

impl Mark {
    pub(super) async fn store(self, node: &Client) -> Result<(), Problem> {
        match self {
            Self::Card { room, key, thread, unread } => mark_card(node, room, key, thread, unread).await,
            Self::AllRead => node.mark_inbox_read().await,
            Self::ThreadRead { room, root, up_to } => node.read_thread(room, root, Some(up_to), false).await,
            Self::ReplyUnread { room, key } => node.mark_reply_unread(room, key).await,
            Self::Level { room, root, level } => node.set_thread_level(room, root, level).await,
        }
    }

    fn includes(&self, earlier: &Self) -> bool {
        let Self::ThreadRead { root, up_to, .. } = self else { return false };
        let Self::ThreadRead { root: earlier_root, up_to: earlier_up_to, .. } = earlier else { return false };
        root == earlier_root && up_to >= earlier_up_to
    }
}

#[derive(Debug, Default)]
pub(super) struct MarkQueue {
    waiting: VecDeque<Mark>,
    is_storing: bool,
}

impl MarkQueue {
    /// Whether the node has answered all marks.
    pub(super) fn is_idle(&self) -> bool {
        !self.is_storing && self.waiting.is_empty()
    }

    /// Returns false if the queue is full.
    pub(super) fn add(&mut self, mark: Mark) -> bool {
        if self.waiting.back().is_some_and(|last| mark.includes(last)) {
            self.waiting.pop_back();
        }
        let has_space = self.waiting.len() < MAX_WAITING;
        if has_space {
            self.waiting.push_back(mark);
        }
        has_space
    }

    /// Returns the mark to store now, unless one is on its way.
    pub(super) fn begin(&mut self) -> Option<Mark> {
        if self.is_storing {
            return None;
        }
        let mark = self.waiting.pop_front()?;
        self.is_storing = true;
        Some(mark)
    }

    pub(super) fn end(&mut self) {
        self.is_storing = false;
    }
}
