//! The user's *state*: their name, their list of rooms, and what they have marked in each, such as the reading position
//! and mutes. These marks have nothing to do with the [hash](super::names::Mark) that names a private room.
//!
//! These hold at once, also on a full disk, and change with every line that is read. So they have a file of their own.

use distchat_crdt::{Key, RoomName, Topic};
use thiserror::Error;

use super::{effects::Renamed, rooms::Rooms};
use crate::model::error::Code;
use crate::model::{
    devices::{
        decision::{Field, ProfilePart, RoomKey, Value},
        ledger::{Agreed, FieldChanges, Follower, Ledger, Values},
    },
    error::{NickError, RoomError},
    inbox::{
        NotifyLevel,
        thread_marks::{ThreadLevel, ThreadMarks},
    },
    post::check_nick,
    state::{ProfileState, StateChange, StoredState},
};
use crate::util::sorted_map::SortedMap;

/// The limit of joined rooms, of rooms with a position or a mute, and of the mutes and the marked threads in a room.
const MAX_ENTRIES: usize = 65_536;
/// The values of [`Field::Notify`].
const LEVELS: [(NotifyLevel, Value); 2] = [(NotifyLevel::None, Value::Number(0)), (NotifyLevel::All, Value::Number(1))];
/// The values of [`Field::ThreadLevel`].
const THREAD_LEVELS: [(ThreadLevel, Value); 2] =
    [(ThreadLevel::Muted, Value::Number(0)), (ThreadLevel::Followed, Value::Number(1))];

/// Why the state does not take a change.
#[derive(Debug, Error)]
pub(crate) enum StateError {
    #[error(transparent)]
    Nick(#[from] NickError),
    #[error("a private room's state is kept under its alias: use that")]
    SecretName,
    #[error("a profile remembers {MAX_ENTRIES} rooms or mutes: forget some first")]
    Full,
}

impl From<StateError> for RoomError {
    fn from(error: StateError) -> Self {
        match error {
            StateError::Nick(error) => Self::Nick(error),
            StateError::SecretName => Self::Refused { code: Code::BadRoom, why: error.to_string() },
            StateError::Full => Self::Refused { code: Code::TooManyEntries, why: error.to_string() },
        }
    }
}

/// Checks a change and applies it. Returns whether it made a difference.
pub(crate) fn apply(stored: &mut StoredState, change: &StateChange, now_ms: u64) -> Result<bool, StateError> {
    let state = &mut stored.state;
    if let StateChange::Nick(nick) = change {
        let nick = check_nick(nick)?;
        // A new name overrules the one with which the node was started.
        stored.configured_nick.take_if(|configured| configured != nick);
        // Even the same name counts as a change: its new time overrules the names that were set in single rooms.
        state.nick = Some(nick.to_owned());
        stored.named_ms = now_ms;
        return Ok(true);
    }
    if change.room().is_some_and(RoomName::is_secret) {
        return Err(StateError::SecretName);
    }
    if !has_space_for(state, change) {
        return Err(StateError::Full);
    }
    let mut has_changed = state.apply(change);
    match change {
        // The time of reading is noted even if the position was there already.
        StateChange::Read { room, up_to } if state.read(room) == Some(*up_to) => {
            stored.read_ms.insert(room.clone(), now_ms);
            has_changed = true;
        }
        StateChange::Forgotten(room) => {
            stored.read_ms.remove(room);
            stored.read_unfolded.remove(room);
            stored.encounters.remove(room);
        }
        _ => {}
    }
    Ok(has_changed)
}

/// Whether the list that a change would extend is below its limit.
fn has_space_for(state: &ProfileState, change: &StateChange) -> bool {
    let is_room_known = change.room().is_some_and(|room| state.rooms.contains_key(room));
    match change {
        StateChange::Joined(_) => state.joined.len() < MAX_ENTRIES,
        StateChange::Forgotten(_) | StateChange::Typing(_) | StateChange::Muted { muted: false, .. } => true,
        StateChange::Muted { room, .. } if is_room_known => state.muted(room).count() < MAX_ENTRIES,
        StateChange::ThreadUnread { room, from: Some(_), .. }
        | StateChange::ThreadLevel { room, level: ThreadLevel::Followed | ThreadLevel::Muted, .. }
            if is_room_known =>
        {
            state.marked_threads(room).is_none_or(|threads| threads.iter().count() < MAX_ENTRIES)
        }
        _ => is_room_known || state.rooms.len() < MAX_ENTRIES,
    }
}

/// Returns the changes that carry marks over to new aliases.
///
/// A conversation takes its marks along. Those of a private room stay with the alias, for the successor. The earlier
/// room gets a copy of the mutes and of the notification level.
pub(crate) fn after_renaming(state: &ProfileState, renamed: &[Renamed]) -> Vec<StateChange> {
    let conversations = renamed.iter().filter(|room| room.from.is_conversation());
    // All old aliases are cleared first, because two conversations may exchange theirs.
    let mut changes: Vec<_> = conversations.clone().map(|room| StateChange::Forgotten(room.from.name())).collect();
    for Renamed { from, to, .. } in conversations {
        if state.joined.contains(from) {
            changes.push(StateChange::Joined(to.name()));
        }
        if let Some(up_to) = state.read(from) {
            changes.push(StateChange::Read { room: to.name(), up_to });
        }
        if let Some(up_to) = state.inbox_position(from) {
            changes.push(StateChange::Seen { room: to.name(), up_to });
        }
    }
    for Renamed { from, to, .. } in renamed {
        let level = state.notify_level(from);
        if level != NotifyLevel::default() {
            changes.push(StateChange::Notify { room: to.name(), level });
        }
        changes.extend(state.muted(from).map(|author| StateChange::Muted { room: to.name(), author, muted: true }));
    }
    changes
}

/// Returns what a new key takes over. `nick` is for a user who has chosen none for all rooms.
pub(crate) fn inherited(mut state: ProfileState, nick: Option<String>) -> ProfileState {
    state.nick = state.nick.or(nick);
    state.joined.retain(|room| !room.is_conversation());
    state.rooms.retain(|room, _| !room.is_conversation());
    state
}

/// Whether the user has read a line that was written after they marked its room as unread. Reading should have cleared
/// the mark, but release 0.5 does not know it.
fn has_read_past_unread_mark(field: &Field, ledger: &Ledger) -> bool {
    let (Field::Read(room) | Field::Unread(room)) = field else { return false };
    let Some(Value::Key(read)) = ledger.get(&Field::Read(room.clone())) else { return false };
    let mark = Field::Unread(room.clone());
    let is_marked = ledger.get(&mark).is_some();
    // This is the key of the decision. Keys sort by time, so those of different rooms can be compared.
    let marked_at = ledger.place(&mark);
    is_marked && marked_at.is_none_or(|marked_at| *read > marked_at)
}

/// Whether a room is both joined and closed, that is, taken off the user's list. Joining should have cleared the mark,
/// but release 0.6 does not know it.
fn has_joined_closed_room(field: &Field, ledger: &Ledger) -> bool {
    let Field::OffList(room) = field else { return false };
    ledger.get(&Field::Joined(room.clone())).is_some()
}

fn thread_values(room: &RoomKey, root: Key, marks: ThreadMarks) -> Values {
    let mut values = Vec::new();
    values.extend(marks.read.map(|read| (Field::ThreadRead(room.clone(), root), Value::Key(read))));
    values.extend(marks.unread_from.map(|from| (Field::ThreadUnread(room.clone(), root), Value::Key(from))));
    let level = THREAD_LEVELS.into_iter().find(|(level, _)| *level == marks.level);
    values.extend(level.map(|(_, value)| (Field::ThreadLevel(room.clone(), root), value)));
    values
}

/// The state as a [`Follower`]: it takes over what the user has decided on their other devices.
pub(crate) struct Following<'a> {
    pub(crate) stored: &'a mut StoredState,
    pub(crate) rooms: &'a Rooms,
    /// Applies a change, and reports it.
    pub(crate) apply: &'a dyn Fn(&mut StoredState, StateChange),
}

impl Following<'_> {
    fn local_name(&self, room: &RoomKey) -> Option<RoomName> {
        match room {
            RoomKey::Public(name) if name.is_public() => Some(name.clone()),
            RoomKey::Public(_) => None,
            RoomKey::Private(topic) => self.rooms.get(*topic).map(|entry| entry.alias.name()),
        }
    }

    /// Notes that another device folds a room's threads after `from`. What is read here already stays read.
    fn begin_folding(&mut self, room: &RoomKey, from: Key) {
        let Some(room) = self.local_name(room) else { return };
        let read_here = self.stored.state.read(&room).unwrap_or(from);
        self.stored.read_unfolded.entry(room).or_insert(from.max(read_here));
    }

    /// Returns the change that puts back the present unread mark of the room that `change` is about.
    fn restoring_mark(&self, change: &StateChange) -> Option<StateChange> {
        let room = change.room()?;
        let from = self.stored.state.unread_from(room)?;
        Some(StateChange::Unread { room: room.clone(), from: Some(from) })
    }

    fn change(&self, field: &Field, value: Option<&Value>) -> Option<StateChange> {
        Some(match (field, value) {
            (Field::Nick, Some(Value::Text(nick))) => StateChange::Nick(nick.clone()),
            (Field::TypingOff, off) => StateChange::Typing(off.is_none()),
            (Field::Joined(room), Some(_)) => StateChange::Joined(self.local_name(room)?),
            // The number of messages at the time of leaving comes separately, in `Field::LeftAt`.
            (Field::Joined(room), None) => StateChange::Left { room: self.local_name(room)?, messages: 0 },
            (Field::OffList(room), mark) => {
                StateChange::Closed { room: self.local_name(room)?, closed: mark.is_some() }
            }
            (Field::Read(room), Some(Value::Key(key))) => {
                StateChange::Read { room: self.local_name(room)?, up_to: *key }
            }
            (Field::Unread(room), Some(Value::Key(key))) => {
                StateChange::Unread { room: self.local_name(room)?, from: Some(*key) }
            }
            (Field::Seen(room), Some(Value::Key(key))) => {
                StateChange::Seen { room: self.local_name(room)?, up_to: *key }
            }
            (Field::InboxRead(room), Some(Value::Key(key))) => {
                StateChange::InboxRead { room: self.local_name(room)?, up_to: *key }
            }
            (Field::Unread(room), None) => StateChange::Unread { room: self.local_name(room)?, from: None },
            (Field::Notify(room), value) => {
                let level = LEVELS.iter().find(|(_, known)| Some(known) == value).map(|(level, _)| *level);
                StateChange::Notify { room: self.local_name(room)?, level: level.unwrap_or_default() }
            }
            (Field::Muted(room, author), muted) => {
                StateChange::Muted { room: self.local_name(room)?, author: *author, muted: muted.is_some() }
            }
            (Field::LeftAt(room), Some(Value::Number(messages))) => {
                let room = self.local_name(room).filter(|room| !self.stored.state.joined.contains(room))?;
                StateChange::Left { room, messages: *messages }
            }
            (Field::ThreadRead(room, root), Some(Value::Key(key))) => {
                StateChange::ThreadRead { room: self.local_name(room)?, root: *root, up_to: *key }
            }
            (Field::ThreadUnread(room, root), Some(Value::Key(key))) => {
                StateChange::ThreadUnread { room: self.local_name(room)?, root: *root, from: Some(*key) }
            }
            (Field::ThreadUnread(room, root), None) => {
                StateChange::ThreadUnread { room: self.local_name(room)?, root: *root, from: None }
            }
            (Field::ThreadLevel(room, root), value) => {
                let level = THREAD_LEVELS.iter().find(|(_, known)| Some(known) == value).map(|(level, _)| *level);
                StateChange::ThreadLevel { room: self.local_name(room)?, root: *root, level: level.unwrap_or_default() }
            }
            _ => return None,
        })
    }
}

impl Follower for Following<'_> {
    const PART: ProfilePart = ProfilePart::State;

    fn values(&self) -> Values {
        let topics: SortedMap<&RoomName, Topic> =
            self.rooms.iter().map(|entry| (&*entry.alias, entry.topic())).collect();
        let key = |room: &RoomName| match topics.get(room) {
            Some(topic) => Some(RoomKey::Private(*topic)),
            None => room.is_public().then(|| RoomKey::Public(room.clone())),
        };
        let state = &self.stored.state;
        let mut values = Vec::new();
        if let Some(nick) = &state.nick {
            values.push((Field::Nick, Value::Text(nick.clone())));
        }
        if state.typing_off {
            values.push((Field::TypingOff, Value::Set));
        }
        values.extend(state.joined.iter().filter_map(key).map(|room| (Field::Joined(room), Value::Set)));
        for (name, marks) in &state.rooms {
            let Some(room) = key(name) else { continue };
            values.extend(marks.muted.iter().map(|author| (Field::Muted(room.clone(), *author), Value::Set)));
            // Other devices must learn this before the position.
            if let Some(read) = self.stored.read_unfolded.get(name) {
                values.push((Field::ReadUnfolded(room.clone()), Value::Key(*read)));
            }
            values.extend(marks.read.map(|read| (Field::Read(room.clone()), Value::Key(read))));
            let seen = marks.seen().filter(|seen| *seen > Key::MIN);
            values.extend(seen.map(|seen| (Field::Seen(room.clone()), Value::Key(seen))));
            values.extend(marks.inbox_read.map(|read| (Field::InboxRead(room.clone()), Value::Key(read))));
            values.extend(marks.unread_from.map(|from| (Field::Unread(room.clone()), Value::Key(from))));
            let level = LEVELS.into_iter().find(|(level, _)| *level == marks.notify);
            values.extend(level.map(|(_, value)| (Field::Notify(room.clone()), value)));
            for (root, thread) in marks.threads.iter() {
                values.extend(thread_values(&room, root, thread));
            }
            if marks.closed {
                values.push((Field::OffList(room.clone()), Value::Set));
            }
            if marks.left_at > 0 {
                values.push((Field::LeftAt(room), Value::Number(marks.left_at)));
            }
        }
        values
    }

    fn agreed(&mut self) -> &mut Agreed {
        &mut self.stored.agreed
    }

    fn follow(&mut self, wanted: &FieldChanges<'_>, ledger: &Ledger) {
        // This comes first, so that the positions below read no folded reply.
        for &(field, value) in wanted {
            if let (Field::ReadUnfolded(room), Some(Value::Key(from))) = (field, value) {
                self.begin_folding(room, *from);
            }
        }
        for (field, value) in wanted {
            let is_mark_outdated = has_read_past_unread_mark(field, ledger) || has_joined_closed_room(field, ledger);
            // An outdated mark counts as taken back.
            let value = if is_mark_outdated && !field.is_position() { None } else { *value };
            let Some(change) = self.change(field, value) else { continue };

            // Applying a reading position may clear the unread mark. But devices post positions with a delay, so the mark
            // may be newer, and is put back. If the user has really read on, a separate decision clears it.
            let keeps_mark = field.is_position() && !is_mark_outdated;
            let mark = if keeps_mark { self.restoring_mark(&change) } else { None };
            (self.apply)(self.stored, change);
            if let Some(mark) = mark {
                (self.apply)(self.stored, mark);
            }
        }
    }
}
