//! The inbox of a front end that folds threads.

use distchat_node::{Key, RoomName};

use crate::rpc::{Client, Problem};

/// Marks a card as unread, or as read. `key` is that of its line.
pub async fn mark_card(
    node: &Client,
    room: RoomName,
    key: Key,
    thread: Option<Key>,
    unread: bool,
) -> Result<(), Problem> {
    match thread {
        None => node.mark_in_inbox(room, key, unread).await,
        Some(_) if unread => node.mark_reply_unread(room, key).await,
        Some(_) => node.read_thread(room, key, None, false).await,
    }
}
