//! The inbox with one card for each thread, and what the owner has read in a thread.

use distchat_client::model::view::inbox;
use distchat_client::rpc::{Problem, operations};
use distchat_node::{Key, RoomName};
use serde::Serialize;

use crate::calls::Caller;
use crate::lines::{HexKey, Line};

/// A [`distchat_node::InboxCards`], escaped.
#[derive(Serialize)]
pub(crate) struct InboxCards {
    cards: Vec<InboxCard>,
    more: bool,
    unread: usize,
}

#[derive(Serialize)]
struct InboxCard {
    room: RoomName,
    line: Line,
    thread: Option<HexKey>,
    root: Option<Line>,
    unread: usize,
    has_mention: bool,
    mention: Option<Line>,
}

/// A [`distchat_node::ThreadStatus`], with its keys in hex.
#[derive(Serialize)]
pub(crate) struct ThreadStatus {
    following: bool,
    muted: bool,
    unread: usize,
    first_unread: Option<HexKey>,
    marked: Option<HexKey>,
}

operations! {
    impl Caller, without stubs;

    #[operation("inbox-cards", Read, page = Owner)]
    fn inbox_cards(&self, wanted: usize, #[serde(default)] mentions: bool) -> InboxCards {
        let found = self.web.node.inbox_cards(wanted, mentions).await?;
        let shown = |card: distchat_node::InboxCard| InboxCard {
            room: card.room,
            line: Line::new(&card.line, self.user.audience()),
            thread: card.thread.map(HexKey),
            root: card.root.map(|root| Line::new(&root, self.user.audience())),
            unread: card.unread,
            has_mention: card.has_mention,
mention: card.mention.map(|mention| Line::new(&mention, self.user.audience())),
        };
        let cards = found.cards.into_iter().map(shown).collect();
        Ok(InboxCards { cards, more: found.more, unread: found.unread })
    }

    #[operation("card-mark", Idempotent, page = Owner)]
    fn mark_card(&self, room: RoomName, key: Key, thread: Option<HexKey>, unread: bool) {
        inbox::mark_card(&self.web.node, room, key, thread.map(|root| root.0), unread).await
    }

    #[operation("thread-status", Read, page = Owner)]
    fn thread_status(&self, room: RoomName, key: Key) -> ThreadStatus {
        let distchat_node::ThreadStatus { following, muted, unread, first_unread, marked, .. } =
            self.web.node.thread_status(room, key).await?;
        let first_unread = first_unread.map(HexKey);
        Ok(ThreadStatus { following, muted, unread, first_unread, marked: marked.map(HexKey) })
    }

    #[operation("thread-read", Idempotent, page = Owner)]
    fn read_thread(&self, room: RoomName, key: Key, up_to: Option<Key>, #[serde(default)] keep_mark: bool) {
        self.web.node.read_thread(room, key, up_to, keep_mark).await
    }
}
