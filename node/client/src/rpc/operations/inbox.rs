//! The operations on the inbox and on threads. Most correspond to a method of [`distchat_node::Inbox`].

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

use distchat_node::{InboxCards, InboxItem, Key, RoomName, Thread, ThreadLevel, ThreadStatus, Unread};

use super::ClientSession;
use crate::rpc::wire::PAGE;
use crate::rpc::{Problem, operations};

/// How many notifications are remembered as given.
const MAX_CLAIMS: usize = 1024;

/// The notifications that some program has given, each with its `--notify-command`, or `None` for the desktop.
/// This can be a static, because a process runs only one node.
static CLAIMS: Mutex<VecDeque<(Key, Option<String>)>> = Mutex::new(VecDeque::new());

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, with stubs;

    /// Returns at most [`PAGE`] items, after leaving out the first `skip`.
    ///
    /// This also starts notifications, since a person is there. The node reports each only once, so it holds them until then.
    #[operation("inbox", Idempotent, answer = "items")]
    fn inbox(&self, at_most: usize, #[serde(default)] skip: usize) -> Vec<InboxItem> {
        self.node.inbox().start_notifications();
        let items = self.node.inbox().list(skip.saturating_add(at_most.min(PAGE))).await?;
        Ok(items.into_iter().skip(skip).collect())
    }

    /// This starts notifications, too.
    #[operation("inbox-cards", Idempotent, answer = "inbox")]
    fn inbox_cards(&self, at_most: usize, #[serde(default)] mentions: bool) -> InboxCards {
        self.node.inbox().start_notifications();
        Ok(self.node.inbox().cards(at_most, mentions).await?)
    }

    #[operation("folded-unread", Idempotent, answer = "unread")]
    fn folded_unread(&self, room: RoomName) -> Unread {
        Ok(self.node.folded_unread(&room).await?)
    }

    #[operation("thread-status", Idempotent, answer = "status")]
    fn thread_status(&self, room: RoomName, key: Key) -> ThreadStatus {
        Ok(self.node.inbox().thread_status(&room, key).await?)
    }

    #[operation("thread-read", Idempotent)]
    fn read_thread(&self, room: RoomName, key: Key, up_to: Option<Key>, #[serde(default)] keep_mark: bool) {
        let inbox = self.node.inbox();
        if keep_mark {
            inbox.read_thread_keeping_mark(&room, key, up_to).await?;
        } else {
            inbox.read_thread(&room, key, up_to).await?;
        }
        Ok(())
    }

    #[operation("threads-read", Once)]
    fn read_threads(&self, room: RoomName) {
        Ok(self.node.inbox().read_threads(&room).await?)
    }

    #[operation("reply-unread", Idempotent, page = Owner)]
    fn mark_reply_unread(&self, room: RoomName, key: Key) {
        Ok(self.node.inbox().mark_reply_unread(&room, key).await?)
    }

    #[operation("thread-level", Idempotent, page = Owner)]
    fn set_thread_level(&self, room: RoomName, key: Key, level: ThreadLevel) {
        Ok(self.node.inbox().set_thread_level(&room, key, level).await?)
    }

    #[operation("inbox-mark", Idempotent, page = Owner)]
    fn mark_in_inbox(&self, room: RoomName, key: Key, unread: bool) {
        Ok(self.node.inbox().set_unread(&room, key, unread).await?)
    }

    #[operation("start-notifications", Idempotent)]
    fn start_notifications(&self) {
        self.node.inbox().start_notifications();
        Ok(())
    }

    #[operation("is-unread", Idempotent, answer = "unread")]
    fn is_unread(&self, room: RoomName, key: Key) -> bool {
        Ok(self.node.inbox().is_unread(&room, key).await?)
    }

    #[operation("inbox-seen", Idempotent)]
    fn mark_seen(&self, room: RoomName, keys: Vec<Key>) {
        Ok(self.node.inbox().mark_seen(&room, &keys).await?)
    }

    #[operation("inbox-read", Once, page = Owner)]
    fn mark_inbox_read(&self) {
        Ok(self.node.inbox().mark_all_read().await?)
    }

    #[operation("room-read", Once, page = Owner)]
    fn mark_room_read(&self, room: RoomName) {
        Ok(self.node.inbox().mark_room_read(&room).await?)
    }

    /// Returns whether the caller is the first to notify of a message: on the desktop, or by this command.
    #[operation("claim-notification", Idempotent, answer = "first")]
    fn claim_notification(&self, key: Key, command: Option<String>) -> bool {
        let mut claims = CLAIMS.lock().unwrap_or_else(PoisonError::into_inner);
        let claim = (key, command);
        let is_first = !claims.contains(&claim);
        claims.truncate(MAX_CLAIMS - 1);
        claims.push_front(claim);
        Ok(is_first)
    }

    /// A window has called the user's attention to a message, so the desktop need not.
    #[operation("notified", Idempotent, page = Owner)]
    fn notified(&self, key: Key) {
        self.claim_notification(key, None).await.map(drop)
    }

    /// Returns at most [`PAGE`] replies.
    #[operation("thread", Read)]
    fn thread(&self, room: RoomName, key: Key, before: Option<Key>, at_most: usize) -> Thread {
        Ok(self.room(room)?.thread(key, before, at_most.min(PAGE)).await?)
    }
}
