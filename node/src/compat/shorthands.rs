//! The released calls that [`Room::post`] and [`Room::lines`] generalise.

use std::collections::BTreeMap;

use distchat_crdt::{Key, kind};

use crate::{
    model::{
        error::RoomError,
        event::{Message, Reaction},
        guest::GuestId,
        kinds::{self, Annotation},
        line::Page,
        post::{Post, Revision},
    },
    node::Node,
    room::{Detail, Room},
};

/// # Released shorthands
///
/// New programs use [`Room::post`] and [`Room::lines`], whose errors these have.
impl Room {
    /// Posts a text, and returns it as a line.
    pub async fn broadcast(&self, text: &str) -> Result<Message, RoomError> {
        self.post_line(Post::text(text)).await
    }

    /// Tells everybody in the room what this node's author does, in the third person: `waves`.
    pub async fn act(&self, text: &str) -> Result<Message, RoomError> {
        self.post_line(Post::Action { text: text.into() }).await
    }

    /// Replies to the message with this key.
    pub async fn reply(&self, to: Key, text: &str) -> Result<Message, RoomError> {
        self.post_line(Post::Reply { to, text: text.into() }).await
    }

    /// Sets this author's reaction to the message with this key: usually an emoji. An empty text withdraws the
    /// reaction.
    pub async fn react(&self, to: Key, emoji: &str) -> Result<(), RoomError> {
        self.post(&Post::Reaction { to, emoji: emoji.into() }).await.map(drop)
    }

    /// Sets the room's topic. An empty text removes it.
    pub async fn set_topic(&self, text: &str) -> Result<(), RoomError> {
        self.post(&Post::Topic { text: text.into() }).await.map(drop)
    }

    /// Changes this author's display name in this room: see [`Post::Nick`].
    pub async fn set_nick(&self, nick: &str) -> Result<(), RoomError> {
        self.post(&Post::Nick { nick: nick.into() }).await.map(drop)
    }

    /// Returns the newest messages, at most `limit`, in the transcript's order.
    pub async fn messages(&self, limit: usize) -> Result<Vec<Message>, RoomError> {
        self.read_messages(Page::Newest(limit)).await
    }

    /// Returns the newest messages before a place in the transcript, at most `limit`, in the transcript's order.
    pub async fn messages_before(&self, before: Key, limit: usize) -> Result<Vec<Message>, RoomError> {
        self.read_messages(Page::Before(before, limit)).await
    }

    /// Returns the oldest messages after a place in the transcript, at most `limit`, in the transcript's order.
    pub async fn messages_after(&self, after: Key, limit: usize) -> Result<Vec<Message>, RoomError> {
        self.read_messages(Page::After(after, limit)).await
    }

    /// Returns the current reactions to these messages, grouped by message, in the order given.
    pub async fn reactions(&self, to: &[Key]) -> Result<Vec<Reaction>, RoomError> {
        let slot = self.slot();
        let keys = to.iter().copied().collect();
        let forgets = self.lifetime().is_some();
        let found = if forgets {
            // The reactions are spread over the room's periods.
            self.span().await?.about(kind::REACTION, &keys).await?
        } else {
            self.store()?.about(slot.number, kind::REACTION, keys, self.info().horizon).await?
        };
        let current = to.iter().filter_map(|key| found.get(key)).flat_map(|all| kinds::current_reactions(all)).cloned();
        let admitted = current.filter(|reaction| slot.access.admits(&reaction.author));
        Ok(admitted.map(|Annotation { key, author, to, text, .. }| Reaction { key, author, to, emoji: text }).collect())
    }

    /// Returns which of these lines were edited or deleted, in the transcript's order. Messages that are read from the
    /// room have their current text already.
    pub async fn revisions(&self, of: &[Key]) -> Result<Vec<Revision>, RoomError> {
        let mut found = BTreeMap::<Key, Revision>::new();
        for slot in self.message_slots()? {
            let unexpired = of.iter().copied().filter(|key| *key > slot.access.expired_through()).collect();
            found.extend(slot.store.revisions(slot.number, unexpired, self.info().horizon).await?);
        }
        let revised = found.keys().copied().collect();
        let hidden = self.hidden_among(&revised).await?;
        // An edit would give away the text of a line that a team's admin has hidden. A deletion has no text.
        found.retain(|line, revision| revision.deleted || !hidden.contains(*line));
        Ok(found.into_values().collect())
    }

    async fn post_line(&self, post: Post) -> Result<Message, RoomError> {
        let message = self.post_message(&post, None).await?;
        Ok(Message::from(&self.own_line(&message)))
    }

    async fn read_messages(&self, page: Page) -> Result<Vec<Message>, RoomError> {
        Ok(self.read_lines(&page, Detail::Bare).await?.iter().map(Message::from).collect())
    }
}

/// # Released shorthand for guests
impl Node {
    /// [`Room::post_as`], without a token.
    pub async fn post_as(&self, guest: GuestId, room: &Room, post: &Post) -> Result<Key, RoomError> {
        room.post_as(guest, post, None).await
    }
}
