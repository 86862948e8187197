//! Reactions: each author's last one to a message counts, and an empty one withdraws it.

use distchat_crdt::{Key, Message, kind};

use super::Arrival;
use crate::{
    model::{
        error::RoomError,
        event::{Event, Reaction},
        limits::{EMOJI_BYTES, text_start},
        update::Update,
    },
    room::{Command, Room},
    store::{About, Annotation},
};

pub(super) fn arrived(message: &Message, arrival: &Arrival<'_>) -> Option<Update> {
    let (to, text) = message.body().split_first_chunk()?;
    let (to, emoji) = (Key::from_bytes(to), text_start(text, EMOJI_BYTES)?.to_owned());
    let reaction = Reaction { key: message.key(), author: message.author(), to, emoji };
    Some(Event::Reacted { room: arrival.room.clone(), reaction }.into())
}

impl Room {
    /// Returns the current reactions to these messages, grouped by message, in the order given.
    ///
    /// # Errors
    /// As for [`Room::messages`].
    pub async fn reactions(&self, to: &[Key]) -> Result<Vec<Reaction>, RoomError> {
        let about = || About { kind: kind::REACTION, keys: to.to_vec(), max_bytes: EMOJI_BYTES };
        let last = self.call(|reply| Command::About { about: about(), reply }).await?;
        let current = last.into_iter().filter(|last| !last.text.is_empty());
        Ok(current.map(|Annotation { key, author, to, text }| Reaction { key, author, to, emoji: text }).collect())
    }
}
