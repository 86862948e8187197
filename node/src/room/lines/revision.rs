//! Edits and retractions. The store decides which one holds for a line.

use std::collections::BTreeMap;

use distchat_crdt::{Key, Timestamp, kind};

use crate::{
    model::{error::RoomError, event::Message, post::Revision},
    room::{Command, Room, Shared, Slot, lines::view::View},
    store::Lines,
};

/// The revisions that hold, by line.
pub(in crate::room) type Revisions = BTreeMap<Key, Revision>;

/// Returns the line that a message edits or retracts.
pub(in crate::room) fn target(message: &distchat_crdt::Message) -> Option<Key> {
    let (to, _) = message.body().split_first_chunk()?;
    matches!(message.kind(), kind::EDIT | kind::RETRACTION).then(|| Key::from_bytes(to))
}

pub(super) fn apply(mut line: Message, revisions: &Revisions) -> Message {
    if let Some(revision) = revisions.get(&line.key) {
        line.text.clone_from(&revision.text);
    }
    line
}

/// Reads lines of the transcript, with their current texts.
pub(in crate::room) async fn lines(
    (slot, shared, view): (&Slot, &Shared, &View),
    lines: Lines,
    horizon: Timestamp,
) -> Result<Vec<Message>, RoomError> {
    let mut stored = shared.store.lines(slot.number, lines).await?;
    stored.retain(|line| slot.access.admits(&line.author));
    let revisions = shared.store.revisions(slot.number, stored.iter().map(|line| line.key).collect(), horizon).await?;
    Ok(stored.iter().map(|line| apply(view.stored(line, horizon), &revisions)).collect())
}

impl Room {
    /// Returns which of these lines were edited or deleted, in the transcript's order. Lines that are read from the room
    /// have their current text already.
    ///
    /// # Errors
    /// As for [`Room::messages`].
    pub async fn revisions(&self, of: &[Key]) -> Result<Vec<Revision>, RoomError> {
        self.call(|reply| Command::Revisions { of: of.iter().copied().collect(), reply }).await
    }
}
