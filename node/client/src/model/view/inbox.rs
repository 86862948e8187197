//! The inbox and the unread counts of a front end that folds threads. With an older node, nothing is folded.

use distchat_node::{InboxCard, InboxCards, Key, RoomName, Unread};

use crate::rpc::{Client, Problem};

/// How many items are requested from an older node at once.
const ITEMS_PER_PAGE: usize = 100;

/// Returns the first `wanted` cards of the inbox, and the number for its badge.
pub async fn cards(node: &Client, wanted: usize, mentions_only: bool) -> Result<InboxCards, Problem> {
    if node.capabilities().thread_marks {
        node.inbox_cards(wanted, mentions_only).await
    } else {
        cards_of_items(node, wanted, mentions_only).await
    }
}

async fn cards_of_items(node: &Client, wanted: usize, mentions_only: bool) -> Result<InboxCards, Problem> {
    let mut inbox = InboxCards::default();
    for skip in (0..).step_by(ITEMS_PER_PAGE) {
        let items = node.inbox(ITEMS_PER_PAGE, skip).await?;
        let is_last = items.len() < ITEMS_PER_PAGE;
        if skip == 0 {
            inbox.unread = items.iter().filter(|item| item.unread).count();
        }
        let cards = items.into_iter().map(InboxCard::from);
        inbox.cards.extend(cards.filter(|card| card.has_mention || !mentions_only));
        inbox.more = inbox.cards.len() > wanted;
        if is_last || inbox.more {
            break;
        }
    }
    inbox.cards.truncate(wanted);
    Ok(inbox)
}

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

/// Counts what a room's badge shows.
pub async fn count_unread(node: &Client, room: RoomName) -> Result<Unread, Problem> {
    if node.capabilities().thread_marks { node.folded_unread(room).await } else { node.unread(room).await }
}
