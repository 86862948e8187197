//! The user's name, joined rooms, reading positions and mutes, in `state.cbor`.
//!
//! A change holds at once, also if the disk is full, and is saved in the background. Aliases and blocks must be on disk
//! first, so they are in the [account](crate::account).

pub(super) mod takeover;
#[cfg(test)]
mod tests;

use std::{path::Path, time::Duration};

use distchat_crdt::{AuthorId, Key, RoomName};

use super::{Inner, Node};
use crate::{
    account::marks,
    model::{
        error::RoomError,
        line::{Change, Line, Page},
        state::{ProfileState, StateChange, StoredState, Unread},
        update::{EventHub, Update},
    },
    util::{saved::Saved, time::now_ms},
};

const FILE: &str = "state.cbor";
/// How long a reading position may wait for the disk. It changes with every line on the screen.
const READ_DELAY: Duration = Duration::from_secs(10);
/// How many of a room's newest lines are searched for unread ones, at each attempt.
const COUNTED: [usize; 3] = [100, 1_000, 10_000];

/// Reads the state of a profile, and takes over what a release has changed. Returns a warning if it is lost. Blocks.
pub(super) fn load(directory: Option<&Path>) -> (Saved<StoredState>, Option<String>) {
    let lost = "your name for new rooms, the list of joined rooms, reading positions and mutes are lost";
    let (saved, warning) = Saved::load(directory, FILE, lost);
    saved.edit(|stored| directory.is_some_and(|directory| takeover::chat_file(stored, directory)));
    (saved, warning)
}

/// Must be called under the lock, so that copies get the changes in the order in which they were applied.
pub(super) fn apply_and_report(
    stored: &mut StoredState,
    change: StateChange,
    events: &EventHub,
) -> Result<bool, RoomError> {
    let has_changed = marks::apply(stored, &change, now_ms())?;
    if has_changed {
        events.emit(Update::State(change.clone()));
        if let StateChange::Muted { room, .. } = change {
            events.emit(Update::Line { room, change: Change::Reload });
        }
    }
    Ok(has_changed)
}

impl Node {
    /// Returns a copy of the user's name, joined rooms, reading positions and mutes. They do not affect which rooms the
    /// node opens, or which messages it reports.
    pub fn state(&self) -> ProfileState {
        self.0.shared.state.read().state.clone()
    }

    /// Changes the [state](Node::state) for all front ends, which get an [`Update::State`] if that made a difference. If it
    /// cannot be saved, it holds all the same, and the warning `state-unsaved` follows.
    ///
    /// # Errors
    /// If a name is invalid, a private room is not given by its alias, the state is full, or the node has shut down.
    pub fn change_state(&self, change: StateChange) -> Result<(), RoomError> {
        if self.0.stop.is_cancelled() { Err(RoomError::Closed) } else { self.0.change_state(change) }
    }

    /// Whether the user has muted an author in a room. This is cheap.
    pub fn is_muted(&self, room: &RoomName, author: AuthorId) -> bool {
        self.0.shared.state.read().state.is_muted(room, author)
    }

    /// Counts the unread ones among the newest 10,000 lines of an open room. In a room that the user has never seen, the
    /// reading position begins at the newest line.
    ///
    /// # Errors
    /// If the room is not open or has failed, or the history cannot be read.
    pub async fn unread(&self, room: &RoomName) -> Result<Unread, RoomError> {
        let room = self.room(room).ok_or_else(|| RoomError::Left(room.clone()))?;
        let (read, mut lines) = (self.0.shared.state.read().state.read(room.name()), Vec::new());
        for count in COUNTED {
            lines = room.lines(Page::Before(Key::last_of(room.info().horizon), count)).await?;
            if lines.len() < count || lines.first().is_some_and(|first| read.is_none_or(|read| first.key <= read)) {
                break;
            }
        }
        let read_ms = self.0.shared.state.read().read_ms.get(room.name()).copied();
        if read_ms.is_none() {
            let up_to = read.or(lines.last().map(|newest| newest.key)).unwrap_or(Key::MIN);
            self.change_state(StateChange::Read { room: room.name().clone(), up_to })?;
        }
        let arrived_ms = |line: &Line| Some(u128::from(line.key.time.millis()) + line.delay?.as_millis());
        lines.retain(|line| {
            Some(line.key) > read || read_ms.is_some_and(|read_ms| arrived_ms(line) > Some(read_ms.into()))
        });
        Ok(Unread::among(&lines, read.and(Some(Key::MIN)), &room.info()))
    }
}

impl Inner {
    pub(super) fn change_state(&self, change: StateChange) -> Result<(), RoomError> {
        let delay = if matches!(change, StateChange::Read { .. }) { READ_DELAY } else { Duration::ZERO };
        let mut result = Ok(false);
        self.shared.state.edit_within(delay, |stored| {
            if let StateChange::Read { room, up_to } = &change
                && let Some(from) = stored.state.read(room).filter(|from| from < up_to)
            {
                self.scanner.note_passed(room, from.next()..=*up_to);
            }
            result = apply_and_report(stored, change, &self.shared.events);
            result == Ok(true)
        });
        result.map(drop)
    }
}
