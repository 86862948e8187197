//! The user's name, joined rooms, reading positions and mutes, in `state.cbor`.
//!
//! A change holds at once, also if the disk is full, and is saved in the background. Aliases and blocks must be on disk
//! first, so they are in the [account](crate::account).

#[cfg(test)]
mod tests;

use std::{
    collections::VecDeque,
    ops::RangeInclusive,
    path::Path,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use distchat_crdt::{AuthorId, Key, RoomName};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::Node;
use crate::{
    account::marks::{self, StateError},
    model::{
        error::RoomError,
        line::{Change, Line, Page},
        state::{ProfileState, StateChange, StoredState, Unread},
        update::{EventHub, Update},
    },
    room::Room,
    util::{saved::Saved, time::now_ms},
};

pub(super) const FILE: &str = "state.cbor";
/// How long a reading position may wait for the disk. It changes with every line on the screen.
const READ_DELAY: Duration = Duration::from_secs(10);
/// How many of a room's newest lines are searched for unread ones, at each attempt.
const UNREAD_SEARCH_DEPTHS: [usize; 3] = [100, 1_000, 10_000];
/// How many advances of a reading position are remembered.
const MAX_REMEMBERED_ADVANCES: usize = 256;

/// Reads the state of a profile. Returns a warning if the state is lost. Blocks.
pub(super) fn load(directory: Option<&Path>) -> (Saved<StoredState>, Option<String>) {
    let lost = "your name for new rooms, the list of joined rooms, reading positions and mutes are lost";
    Saved::load(directory, FILE, lost)
}

/// Applies a change, and tells front ends. Must be called under the state's lock, so that their copies
/// get the changes in the order in which they were applied.
pub(super) fn apply_and_report(
    stored: &mut StoredState,
    change: StateChange,
    events: &EventHub,
) -> Result<bool, StateError> {
    let has_changed = marks::apply(stored, &change, now_ms())?;
    if has_changed {
        events.emit(Update::State(change.clone()));
        match change {
            StateChange::Muted { room, .. } => {
                events.emit(Update::Line { room, change: Change::Reload });
            }
            StateChange::ThreadRead { room, .. }
            | StateChange::ThreadUnread { room, .. }
            | StateChange::ThreadLevel { room, .. } => {
                events.emit(Update::Inbox { room });
            }
            _ => {}
        }
    }
    Ok(has_changed)
}

/// Changes the state, and tells front ends.
pub(super) struct UserState {
    saved: Saved<StoredState>,
    /// The newest advances of the inbox's positions on this device. A catch-up brings the newest lines first. If the user
    /// sees those, the position passes older lines that have yet to arrive, and the inbox must not take them for read.
    advances: Mutex<VecDeque<PositionAdvance>>,
    events: Arc<EventHub>,
    stop: CancellationToken,
}

/// How the front end for which lines are counted shows replies.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Replies {
    AsLines,
    Folded,
}

struct PositionAdvance {
    room: RoomName,
    passed: RangeInclusive<Key>,
}

impl UserState {
    pub(super) fn new(saved: Saved<StoredState>, events: Arc<EventHub>, stop: CancellationToken) -> Self {
        Self { saved, advances: Mutex::default(), events, stop }
    }

    /// Changes wait until the result is dropped.
    pub(super) fn read(&self) -> watch::Ref<'_, StoredState> {
        self.saved.read()
    }

    pub(super) fn change(&self, change: StateChange) -> Result<(), StateError> {
        let is_position =
            matches!(change, StateChange::Read { .. } | StateChange::Seen { .. } | StateChange::ThreadRead { .. });
        let delay = if is_position { READ_DELAY } else { Duration::ZERO };
        let mut result = Ok(false);
        self.saved.edit_within(delay, |stored| {
            let mut moved_from = None;
            match &change {
                StateChange::Read { room, up_to } => {
                    let from = stored.state.read(room).unwrap_or(*up_to);
                    moved_from = Some((room.clone(), from));
                }
                StateChange::Seen { room, up_to } => {
                    let from = stored.state.inbox_position(room).unwrap_or(Key::MIN);
                    self.note_advance(room, from.next()..=*up_to);
                }
                _ => {}
            }
            result = apply_and_report(stored, change, &self.events);
            if result.is_ok()
                && let Some((room, from)) = moved_from
            {
                stored.read_unfolded.entry(room).or_insert(from);
            }
            matches!(result, Ok(true))
        });
        result.map(drop)
    }

    /// Like [`Self::change`], but refuses once the node shuts down, because the change might not be saved.
    pub(super) fn change_for_user(&self, change: StateChange) -> Result<(), RoomError> {
        if self.stop.is_cancelled() {
            return Err(RoomError::Closed);
        }
        self.change(change)?;
        Ok(())
    }

    /// Keeps a conversation off the list while it has this many messages, unless the user has joined it.
    pub(super) fn keep_hidden(&self, room: &RoomName, messages: u64) {
        self.saved.edit(|stored| {
            if stored.state.joined.contains(room) {
                return false;
            }
            // `Left` closes nothing. It only notes the count up to which a conversation has no news.
            let change = StateChange::Left { room: room.clone(), messages };
            // If the state is full, the conversation is listed.
            apply_and_report(stored, change, &self.events).unwrap_or(false)
        });
    }

    /// Notes that a person uses this profile, and not only scripts.
    pub(super) fn note_person(&self) {
        self.saved.edit(|stored| {
            let was_known = std::mem::replace(&mut stored.has_person, true);
            !was_known
        });
    }

    /// Makes the user follow a thread from a reply on, which mentions them. Returns whether that is new.
    pub(super) fn follow_from_mention(&self, room: &RoomName, root: Key, reply: Key) -> bool {
        self.saved.edit(|stored| stored.encounters.entry(room.clone()).or_default().note_mention(root, reply))
    }

    fn note_advance(&self, room: &RoomName, passed: RangeInclusive<Key>) {
        let mut advances = self.advances();
        advances.truncate(MAX_REMEMBERED_ADVANCES - 1);
        advances.push_front(PositionAdvance { room: room.clone(), passed });
    }

    /// Whether this device has recently moved a room's position in the inbox past `key`.
    pub(super) fn was_passed(&self, room: &RoomName, key: Key) -> bool {
        self.advances().iter().any(|advance| advance.room == *room && advance.passed.contains(&key))
    }

    // The list is consistent at any time, so a poisoned lock can be used.
    fn advances(&self) -> MutexGuard<'_, VecDeque<PositionAdvance>> {
        self.advances.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn count_unread(&self, room: &Room, replies: Replies) -> Result<Unread, RoomError> {
        let position = self.read().state.read(room.name());
        let mut lines = Vec::new();
        for count in UNREAD_SEARCH_DEPTHS {
            let end = Key::last_of(room.info().horizon);
            lines = room.lines(Page::Before(end, count)).await?;
            let reaches_position =
                lines.first().is_some_and(|oldest| position.is_none_or(|position| oldest.key <= position));
            if lines.len() < count || reaches_position {
                break;
            }
        }
        let read_ms = self.read().read_ms.get(room.name()).copied();
        // Late lines are judged by when the room was last read. Setting the position records that time.
        if read_ms.is_none() {
            let newest = lines.last().map(|line| line.key);
            let up_to = position.or(newest).unwrap_or(Key::MIN);
            self.change_for_user(StateChange::Read { room: room.name().clone(), up_to })?;
        }
        lines.retain(|line| {
            let is_after_position = position.is_none_or(|position| line.key > position);
            is_after_position || read_ms.is_some_and(|read_ms| came_late_after(line, read_ms))
        });
        if replies == Replies::Folded {
            let stored = self.read();
            lines.retain(|line| stored.state.counts_when_folding(room.name(), line));
        }
        // Only unread lines are left, so all count: `Key::MIN`. In a room that the user has never seen, none does: `None`.
        let count_after = if position.is_some() { Some(Key::MIN) } else { None };
        let mut unread = Unread::among(&lines, count_after, &room.info());
        // Mentions from before the user's time in the room do not count.
        if unread.mentions > 0 {
            let news_start = room.news_start().await?;
            lines.retain(|line| !news_start.is_history(line));
            unread.mentions = Unread::among(&lines, count_after, &room.info()).mentions;
        }
        Ok(unread)
    }
}

/// Whether a line is late, and has arrived after a time.
fn came_late_after(line: &Line, time_ms: u64) -> bool {
    line.delayed_arrival_ms().is_some_and(|arrived_ms| arrived_ms > time_ms)
}

impl Node {
    /// Returns a copy of the user's name, joined rooms, reading positions and mutes. They do not affect which rooms the
    /// node opens, or which messages it reports.
    pub fn state(&self) -> ProfileState {
        self.inner.state.read().state.clone()
    }

    /// Changes the [state](Node::state) for all front ends, which get an [`Update::State`] if that made a difference. If it
    /// cannot be saved, it holds all the same, and the warning `state-unsaved` follows.
    ///
    /// # Errors
    /// If a name is invalid, a private room is not given by its alias, the state is full, or the node has shut down.
    pub fn change_state(&self, change: StateChange) -> Result<(), RoomError> {
        self.inner.state.change_for_user(change)
    }

    /// Whether the user has muted an author in a room. This is cheap.
    pub fn is_muted(&self, room: &RoomName, author: AuthorId) -> bool {
        self.inner.state.read().state.is_muted(room, author)
    }

    /// Counts the unread ones among the newest 10,000 lines of an open room. In a room that the user has never seen, the
    /// reading position begins at the newest line.
    ///
    /// # Errors
    /// If the room is not open or has failed, or the history cannot be read.
    pub async fn unread(&self, room: &RoomName) -> Result<Unread, RoomError> {
        let room = self.inner.rooms.require(room)?;
        self.inner.state.count_unread(&room, Replies::AsLines).await
    }

    /// Like [`Self::unread`], but a [folded](Line::folded) reply counts only if it concerns the user, and only until
    /// [its thread is read](crate::Inbox::read_thread).
    ///
    /// # Errors
    /// As for [`Self::unread`].
    pub async fn folded_unread(&self, room: &RoomName) -> Result<Unread, RoomError> {
        let room = self.inner.rooms.require(room)?;
        self.inner.state.count_unread(&room, Replies::Folded).await
    }
}
