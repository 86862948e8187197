//! The topic of a room.

use distchat_crdt::Message;

use super::Arrival;
use crate::{
    model::{
        error::RoomError,
        event::{Event, RoomTopic},
        update::Update,
    },
    room::{Command, Room},
};

pub(super) fn arrived(message: &Message, arrival: &Arrival<'_>) -> Option<Update> {
    let text = String::from_utf8(message.body().to_vec()).ok()?;
    let topic = RoomTopic { key: message.key(), author: message.author(), text };
    Some(Event::Topic { room: arrival.room.clone(), topic }.into())
}

impl Room {
    /// Returns the room's current topic, if anybody has set one. Its text is empty if the topic was removed.
    ///
    /// # Errors
    /// As for [`Room::messages`].
    pub async fn topic(&self) -> Result<Option<RoomTopic>, RoomError> {
        self.call(|reply| Command::Topic { reply }).await
    }
}
