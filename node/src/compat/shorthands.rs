//! The calls of release 0.4 that [`Room::post`] and [`Node::updates`] generalise. New kinds get none.

use distchat_crdt::Key;

use crate::{
    model::{
        error::RoomError,
        event::{Event, Message},
        post::Post,
        update::Updates,
    },
    node::Node,
    room::Room,
};

impl Room {
    /// Posts a text, and returns it as a line.
    ///
    /// # Errors
    /// As for [`Room::post`].
    pub async fn broadcast(&self, text: &str) -> Result<Message, RoomError> {
        Ok(self.own_line(&self.write(&Post::text(text)).await?))
    }

    /// Tells everybody in the room what this node's author does, in the third person: `waves`.
    ///
    /// # Errors
    /// As for [`Room::post`].
    pub async fn act(&self, text: &str) -> Result<Message, RoomError> {
        Ok(self.own_line(&self.write(&Post::Action { text: text.into() }).await?))
    }

    /// Replies to the message with this key.
    ///
    /// # Errors
    /// As for [`Room::post`].
    pub async fn reply(&self, to: Key, text: &str) -> Result<Message, RoomError> {
        Ok(self.own_line(&self.write(&Post::Reply { to, text: text.into() }).await?))
    }

    /// Sets this author's reaction to the message with this key: usually an emoji. An empty text withdraws the
    /// reaction.
    ///
    /// # Errors
    /// As for [`Room::post`].
    pub async fn react(&self, to: Key, emoji: &str) -> Result<(), RoomError> {
        self.write(&Post::Reaction { to, emoji: emoji.into() }).await.map(drop)
    }

    /// Sets the room's topic. An empty text removes it.
    ///
    /// # Errors
    /// As for [`Room::post`].
    pub async fn set_topic(&self, text: &str) -> Result<(), RoomError> {
        self.write(&Post::Topic { text: text.into() }).await.map(drop)
    }

    /// Changes this author's display name in this room: see [`Post::Nick`].
    ///
    /// # Errors
    /// As for [`Room::post`].
    pub async fn set_nick(&self, nick: &str) -> Result<(), RoomError> {
        self.write(&Post::Nick { nick: nick.into() }).await.map(drop)
    }
}

impl Node {
    /// Like [`Node::updates`], but only those that are events.
    pub fn events(&self) -> Events {
        Events(self.updates())
    }
}

/// A node's events from the moment [`Node::events`] was called.
#[derive(Debug)]
pub struct Events(Updates);

impl Events {
    /// Returns the next event, or `None` once the node has shut down, however often it is called.
    pub async fn next(&mut self) -> Option<Event> {
        loop {
            if let Some(event) = self.0.next().await?.into_event() {
                return Some(event);
            }
        }
    }
}
