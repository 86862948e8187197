//! What the user of a profile has decided and read, for all front ends.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, Key, RoomName, Topic, private::Lifetime};
use serde::{Deserialize, Serialize};

use super::{
    devices::ledger::Agreed,
    event::RoomInfo,
    inbox::{
        NotifyLevel,
        encounters::Encounters,
        hints::is_invitation_hint,
        thread_marks::{MarkedThreads, ThreadLevel, ThreadMarks},
    },
    line::Line,
    private::gap::Coverage,
    serial::is_default,
    team::is_direct,
};
use crate::util::sorted_map::SortedMap;

/// The user's name, joined rooms, reading positions and mutes. Only the name is for others; the user's devices share the rest.
///
/// A front end keeps a copy of [`crate::Node::state`] current by [applying](Self::apply) each [`crate::Update::State`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ProfileState {
    /// The name that the user has chosen for all rooms.
    pub nick: Option<String>,
    /// The rooms that front ends for people open at their start, in the order in which they were joined.
    pub joined: Vec<RoomName>,
    /// Whether the user neither tells nor sees who is typing.
    pub typing_off: bool,
    pub(crate) rooms: SortedMap<RoomName, RoomMarks>,
    /// The alias of the own room, if an older release has given `dm/me` to a contact. It is set at each start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) notes: Option<RoomName>,
    /// The rooms that the user has moved on from long ago. They are open only to stay in sync. This, too, is set at each start.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) past: BTreeSet<RoomName>,
}

/// What the user has read and chosen in one room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct RoomMarks {
    /// The furthest key up to which the user has read.
    pub(crate) read: Option<Key>,
    /// See [`Self::seen`].
    #[serde(skip_serializing_if = "Option::is_none")]
    seen: Option<Key>,
    pub(crate) muted: BTreeSet<AuthorId>,
    /// How many messages a conversation had when it was left.
    pub(crate) left_at: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    lifetime: Option<Lifetime>,
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) notify: NotifyLevel,
    /// The line that the user has marked as unread. This is a field of its own, because `read` only moves forwards.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) unread_from: Option<Key>,
    /// The key up to which the room's items in the inbox were marked as read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) inbox_read: Option<Key>,
    /// See [`ProfileState::is_closed`].
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) closed: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) threads: MarkedThreads,
}

impl RoomMarks {
    /// The key up to which the user has seen the room's items in the inbox. Profiles that were stored without it mean `read`.
    pub(crate) fn seen(&self) -> Option<Key> {
        self.seen.or(self.read)
    }

    /// Returns a position, or the place before the line that the user has marked as unread if that is earlier.
    fn before_mark(&self, position: Option<Key>) -> Option<Key> {
        let Some(first_unread) = self.unread_from else { return position };
        let before_mark = preceding(first_unread);
        match position {
            Some(position) => Some(position.min(before_mark)),
            None => Some(before_mark),
        }
    }

    fn read_up_to(&mut self, up_to: Key) {
        // What has been seen must not move along with `read`.
        self.seen = self.seen().or(Some(Key::MIN));
        // While the user reads the marked lines again, `unread_from` moves along. It ends when they reach `read`.
        let has_caught_up = self.read.is_none_or(|read| up_to >= read);
        if has_caught_up {
            self.unread_from = None;
        } else if let Some(from) = self.unread_from {
            self.unread_from = Some(from.max(up_to.next()));
        }
        self.read = self.read.max(Some(up_to));
    }
}

/// Returns the next smaller key. For the smallest key, it returns the key itself.
pub(crate) fn preceding(key: Key) -> Key {
    // Inverting all bits reverses the order of keys.
    let invert = |key: Key| Key::from_bytes(&key.to_bytes().map(|byte| !byte));
    invert(invert(key).next())
}

/// A change of one field of the [`ProfileState`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum StateChange {
    /// The user has chosen a name. In each room, the node posts it before the user's next message. A [`crate::Post::Nick`]
    /// that is posted later holds in its room.
    Nick(String),
    /// A room that is not in [`ProfileState::joined`] is added at its end. The room is no longer
    /// [closed](ProfileState::is_closed). This does not open it.
    Joined(RoomName),
    /// A room is removed from [`ProfileState::joined`]. [`crate::Node::leave_room`] does this, too.
    Left {
        /// The room.
        room: RoomName,
        /// How many messages it has: see [`ProfileState::is_hidden`].
        messages: u64,
    },
    /// The user has been at this place of a room. The position only moves forwards. Repeating the position marks the lines
    /// as read that have arrived since, but sort before it. Items of the inbox stay unread until they are
    /// [seen](crate::Inbox::mark_seen).
    Read {
        /// The room.
        room: RoomName,
        /// The last key that is read.
        up_to: Key,
    },
    /// The user does not want to see an author's lines in a room, or wants to again.
    Muted {
        /// The room.
        room: RoomName,
        /// The author.
        author: AuthorId,
        /// Whether they are muted from now on.
        muted: bool,
    },
    /// Everything about a room is dropped. [`crate::Node::forget_room`] does this, too.
    Forgotten(RoomName),
    /// Whether the user tells and sees who is typing, in all rooms.
    Typing(bool),
    /// The node has opened a room, whose lifetime is this. Front ends must not keep on disk what is typed in a room that forgets.
    Lifetime {
        /// The room.
        room: RoomName,
        /// `None` if it does not forget.
        lifetime: Option<Lifetime>,
    },
    /// The user has chosen what notifies them in a room.
    Notify {
        /// The room.
        room: RoomName,
        /// Which lines.
        level: NotifyLevel,
    },
    /// The user has [seen](crate::Inbox::mark_seen) all of a room's items in the inbox up to one. This only moves forwards.
    Seen {
        /// The room.
        room: RoomName,
        /// That item.
        up_to: Key,
    },
    /// The user has [marked the inbox as read](crate::Inbox::mark_all_read). This only moves forwards.
    InboxRead {
        /// The room.
        room: RoomName,
        /// Its last item.
        up_to: Key,
    },
    /// The user has marked a line, and all after it, as unread. [`StateChange::Read`] goes on from there.
    Unread {
        /// The room.
        room: RoomName,
        /// The first unread line. `None` takes the mark back.
        from: Option<Key>,
    },
    /// The user has [closed](ProfileState::is_closed) a team's room, which removes it from [`ProfileState::joined`]. For a room
    /// outside of a team, this has no effect.
    Closed {
        /// The room.
        room: RoomName,
        /// `false` takes the mark back, without joining the room.
        closed: bool,
    },
    /// The user has [read a thread](crate::Inbox::read_thread). This only moves forwards.
    ThreadRead {
        /// The room.
        room: RoomName,
        /// The thread's first line.
        root: Key,
        /// The last key that is read.
        up_to: Key,
    },
    /// The user has [marked a reply as unread](crate::Inbox::mark_reply_unread).
    ThreadUnread {
        /// The room.
        room: RoomName,
        /// The thread's first line.
        root: Key,
        /// The first unread reply. `None` takes the mark back.
        from: Option<Key>,
    },
    /// The user has [followed or muted a thread](crate::Inbox::set_thread_level).
    ThreadLevel {
        /// The room.
        room: RoomName,
        /// The thread's first line.
        root: Key,
        /// Which replies concern the user.
        level: ThreadLevel,
    },
}

impl StateChange {
    /// The room that the change is about.
    pub fn room(&self) -> Option<&RoomName> {
        match self {
            Self::Nick(_) | Self::Typing(_) => None,
            Self::Notify { room, .. } | Self::Unread { room, .. } | Self::InboxRead { room, .. } => Some(room),
            Self::Joined(room) | Self::Forgotten(room) | Self::Lifetime { room, .. } => Some(room),
            Self::Left { room, .. } | Self::Read { room, .. } | Self::Muted { room, .. } => Some(room),
            Self::Closed { room, .. } | Self::Seen { room, .. } => Some(room),
            Self::ThreadRead { room, .. } | Self::ThreadUnread { room, .. } | Self::ThreadLevel { room, .. } => {
                Some(room)
            }
        }
    }
}

/// How much of a room is unread. Lines that are [by the user](Line::is_by_user), muted, deleted or dated in the future do not count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Unread {
    /// The number of lines after the reading position, and of those before it that have arrived late since.
    pub lines: u64,
    /// How many of them [concern](crate::Concern) the user. In a conversation, all do.
    pub mentions: u64,
}

impl Unread {
    /// Counts those of a room's lines that come after a reading position. Without one, nothing is unread.
    pub fn among(lines: &[Line], read: Option<Key>, room: &RoomInfo) -> Self {
        let mut unread = Self::default();
        let Some(read) = read else { return unread };
        let nick = room.nick.as_deref().unwrap_or_default();
        for line in lines.iter().filter(|line| line.key > read) {
            let is_ignored =
                line.is_by_user() || line.after_removal || line.future || line.muted || line.body.is_deleted();
            if is_ignored {
                continue;
            }
            unread.lines += 1;
            if line.is_for(&room.name, nick) {
                unread.mentions += 1;
            }
        }
        unread
    }
}

impl ProfileState {
    /// The key up to which the user has read a room, or `None` if they have never seen it. A conversation or group message
    /// that they have never seen gives [`Key::MIN`], so that all of it is unread.
    pub fn read(&self, room: &RoomName) -> Option<Key> {
        self.position(room, |marks| marks.read)
    }

    /// The key up to which a room's items in the inbox are read: seen, or marked as read all at once.
    pub(crate) fn inbox_position(&self, room: &RoomName) -> Option<Key> {
        let marked_as_read = self.rooms.get(room).and_then(|marks| marks.inbox_read);
        self.position(room, RoomMarks::seen).max(marked_as_read)
    }

    fn position(&self, room: &RoomName, furthest: fn(&RoomMarks) -> Option<Key>) -> Option<Key> {
        let position = self.rooms.get(room).and_then(|marks| marks.before_mark(furthest(marks)));
        if position.is_none() && is_direct(room) { Some(Key::MIN) } else { position }
    }

    /// The line from which on the user has marked a room as unread, until they have read it again.
    pub fn unread_from(&self, room: &RoomName) -> Option<Key> {
        self.rooms.get(room)?.unread_from
    }

    /// Which lines of a room notify the user.
    pub fn notify_level(&self, room: &RoomName) -> NotifyLevel {
        self.rooms.get(room).map(|marks| marks.notify).unwrap_or_default()
    }

    /// Whether the user has chosen to follow or mute the thread that begins with `root`.
    pub(crate) fn thread_level(&self, room: &RoomName, root: Key) -> ThreadLevel {
        self.thread_marks(room, root).level
    }

    pub(crate) fn thread_marks(&self, room: &RoomName, root: Key) -> ThreadMarks {
        self.marked_threads(room).map(|threads| threads.get(root)).unwrap_or_default()
    }

    pub(crate) fn marked_threads(&self, room: &RoomName) -> Option<&MarkedThreads> {
        self.rooms.get(room).map(|marks| &marks.threads)
    }

    /// Whether a line after the reading position counts as unread in a front end that folds threads.
    pub(crate) fn counts_when_folding(&self, room: &RoomName, line: &Line) -> bool {
        if is_invitation_hint(line) || line.attached_to.is_some() {
            return false;
        }
        let Some(root) = line.thread else { return true };
        let marks = self.thread_marks(room, root);
        let is_kept_in_thread = line.folded || (marks.level == ThreadLevel::Muted && !is_direct(room));
        !is_kept_in_thread || (line.concern.is_some() && !marks.has_read(line.key))
    }

    /// The authors who are muted in a room.
    pub fn muted(&self, room: &RoomName) -> impl Iterator<Item = AuthorId> {
        self.rooms.get(room).into_iter().flat_map(|marks| marks.muted.iter().copied())
    }

    /// Whether an author is muted in a room.
    pub fn is_muted(&self, room: &RoomName, author: AuthorId) -> bool {
        self.rooms.get(room).is_some_and(|marks| marks.muted.contains(&author))
    }

    /// The rooms that forget, and for how long each keeps a line.
    pub fn lifetimes(&self) -> impl Iterator<Item = (&RoomName, Lifetime)> {
        self.rooms.iter().filter_map(|(room, marks)| Some((room, marks.lifetime?)))
    }

    /// For how long a room keeps a line, if it forgets.
    pub fn lifetime(&self, room: &RoomName) -> Option<Lifetime> {
        self.rooms.get(room)?.lifetime
    }

    /// Whether a room is the one that only the user's devices have.
    pub fn is_notes(&self, room: &RoomName) -> bool {
        match &self.notes {
            Some(notes) => notes == room,
            None => room.is_notes(),
        }
    }

    /// Whether the user has taken a team's room off their list. The node goes on receiving it, and adds it to
    /// [`joined`](Self::joined) again when a line there concerns and notifies the user. A room that is also left
    /// is received only during a visit, and is not added.
    pub fn is_closed(&self, room: &RoomName) -> bool {
        self.rooms.get(room).is_some_and(|marks| marks.closed)
    }

    /// Whether an open room stays out of the user's list. A [closed](Self::is_closed) room always does. So do these rooms,
    /// which the node opens by itself, until the user joins them:
    ///
    /// - a conversation that is empty, or has nothing new since it was left; being added to a team's private room is not news there
    /// - the own room
    /// - a room that was replaced long ago
    pub fn is_hidden(&self, room: &RoomInfo) -> bool {
        if self.is_closed(&room.name) {
            return true;
        }
        if self.joined.contains(&room.name) {
            return false;
        }
        let has_nothing_new = room.messages == 0 || room.messages == self.messages_when_left(&room.name);
        let is_hidden_conversation = room.name.is_conversation() && (has_nothing_new || self.is_notes(&room.name));
        is_hidden_conversation || self.past.contains(&room.name)
    }

    pub(crate) fn messages_when_left(&self, conversation: &RoomName) -> u64 {
        self.rooms.get(conversation).map_or(0, |marks| marks.left_at)
    }

    /// Applies a change to this copy, and returns whether that made a difference.
    pub fn apply(&mut self, change: &StateChange) -> bool {
        match change {
            StateChange::Nick(nick) => {
                let is_new = self.nick.as_ref() != Some(nick);
                self.nick = Some(nick.clone());
                is_new
            }
            StateChange::Joined(room) => {
                let is_new = !self.joined.contains(room);
                if is_new {
                    self.joined.push(room.clone());
                }
                let was_closed = self.edit_marks(room, |marks| marks.closed = false);
                is_new || was_closed
            }
            StateChange::Closed { room, .. } if room.team().is_none() => false,
            StateChange::Closed { room, closed } => {
                if *closed {
                    self.unjoin(room);
                }
                self.edit_marks(room, |marks| marks.closed = *closed)
            }
            StateChange::Left { room, messages } => {
                let was_joined = self.unjoin(room);
                let has_new_mark = self.edit_marks(room, |marks| {
                    if room.is_conversation() {
                        marks.left_at = marks.left_at.max(*messages);
                    }
                });
                was_joined || has_new_mark
            }
            StateChange::Read { room, up_to } => self.edit_marks(room, |marks| marks.read_up_to(*up_to)),
            StateChange::Seen { room, up_to } => {
                self.edit_marks(room, |marks| marks.seen = marks.seen().max(Some(*up_to)))
            }
            StateChange::InboxRead { room, up_to } => {
                self.edit_marks(room, |marks| marks.inbox_read = marks.inbox_read.max(Some(*up_to)))
            }
            StateChange::Unread { room, from } => self.edit_marks(room, |marks| marks.unread_from = *from),
            StateChange::Notify { room, level } => self.edit_marks(room, |marks| marks.notify = *level),
            StateChange::Muted { room, author, muted } => self.edit_marks(room, |marks| {
                if *muted {
                    marks.muted.insert(*author);
                } else {
                    marks.muted.remove(author);
                }
            }),
            StateChange::ThreadRead { room, root, up_to } => {
                self.edit_marks(room, |marks| marks.threads.read_up_to(*root, *up_to))
            }
            StateChange::ThreadUnread { room, root, from } => {
                self.edit_marks(room, |marks| marks.threads.edit(*root, |thread| thread.unread_from = *from))
            }
            StateChange::ThreadLevel { room, root, level } => {
                self.edit_marks(room, |marks| marks.threads.edit(*root, |thread| thread.level = *level))
            }
            StateChange::Lifetime { room, lifetime } => self.edit_marks(room, |marks| marks.lifetime = *lifetime),
            StateChange::Forgotten(room) => {
                let was_joined = self.unjoin(room);
                let was_past = self.past.remove(room);
                let had_marks = self.rooms.remove(room).is_some();
                was_joined || was_past || had_marks
            }
            StateChange::Typing(on) => {
                let was_on = !self.typing_off;
                self.typing_off = !on;
                was_on != *on
            }
        }
    }

    fn unjoin(&mut self, room: &RoomName) -> bool {
        let was_joined = self.joined.contains(room);
        self.joined.retain(|joined| joined != room);
        was_joined
    }

    /// Returns whether the marks have changed. A room without any has no entry.
    fn edit_marks(&mut self, room: &RoomName, edit: impl FnOnce(&mut RoomMarks)) -> bool {
        let before = self.rooms.remove(room).unwrap_or_default();
        let mut after = before.clone();
        edit(&mut after);
        let has_changed = after != before;
        if after != RoomMarks::default() {
            self.rooms.insert(room.clone(), after);
        }
        has_changed
    }
}

/// The content of `state.cbor`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct StoredState {
    /// The profile's version up to which this file is migrated.
    pub(crate) version: u32,
    pub(crate) state: ProfileState,
    /// When the user last read each room up to its position, in milliseconds since 1970.
    pub(crate) read_ms: SortedMap<RoomName, u64>,
    /// When the name was chosen, in milliseconds since 1970. It replaces the names that were posted before.
    pub(crate) named_ms: u64,
    /// The name that the node was started with, until the user chooses another.
    #[serde(skip)]
    pub(crate) configured_nick: Option<String>,
    /// What this state was when it last agreed with the user's other devices.
    #[serde(skip_serializing_if = "Agreed::is_empty")]
    pub(crate) agreed: Agreed,
    /// How much of their mail the rooms with a relay have got on this device.
    #[serde(skip_serializing_if = "SortedMap::is_empty")]
    pub(crate) coverage: SortedMap<Topic, Coverage>,
    /// Where each room's position was when a device first moved it under a release that folds threads. The replies up to
    /// there were read as ordinary lines.
    #[serde(skip_serializing_if = "SortedMap::is_empty")]
    pub(crate) read_unfolded: SortedMap<RoomName, Key>,
    #[serde(skip_serializing_if = "SortedMap::is_empty")]
    pub(crate) encounters: SortedMap<RoomName, Encounters>,
    /// Whether a front end for people has used this profile on this device.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) has_person: bool,
}

impl StoredState {
    /// See [`Encounters::first_mention`].
    pub(crate) fn first_mention(&self, room: &RoomName, root: Key) -> Option<Key> {
        self.encounters.get(room)?.first_mention(root)
    }

    /// The key up to which a room's folded replies are read, whatever the positions of their threads.
    pub(crate) fn folded_position(&self, room: &RoomName) -> Option<Key> {
        let plain = self.state.inbox_position(room);
        let Some(read_unfolded) = self.read_unfolded.get(room) else { return plain };
        let Some(marks) = self.state.rooms.get(room) else { return plain };
        let settled = Some(*read_unfolded).max(marks.inbox_read).max(marks.threads.dropped_through());
        plain.min(settled)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_that_an_earlier_release_has_read_stay_read() {
        let room = RoomName::parse_local("dev").unwrap();
        let before_upgrade = Key::MIN.next();
        let mut stored = StoredState::default();
        stored.state.rooms.insert(room.clone(), RoomMarks { read: Some(before_upgrade), ..RoomMarks::default() });
        assert_eq!(stored.folded_position(&room), Some(before_upgrade));

        stored.read_unfolded.insert(room.clone(), before_upgrade);
        stored.state.apply(&StateChange::Read { room: room.clone(), up_to: before_upgrade.next() });
        assert_eq!(stored.state.inbox_position(&room), Some(before_upgrade));
        stored.state.apply(&StateChange::Seen { room: room.clone(), up_to: before_upgrade.next() });
        assert_eq!(stored.folded_position(&room), Some(before_upgrade));
    }

    #[test]
    fn only_a_teams_room_is_closed_and_only_until_it_is_joined() {
        for (name, is_closed) in [("acme/dev", true), ("p/dev", false), ("dm/bo", false), ("dev", false)] {
            let room = RoomName::parse_local(name).unwrap();
            let mut state = ProfileState::default();
            state.apply(&StateChange::Joined(room.clone()));
            state.apply(&StateChange::Closed { room: room.clone(), closed: true });
            assert_eq!(state.is_closed(&room), is_closed, "{name}");
            assert_eq!(state.joined.is_empty(), is_closed, "{name}");

            state.apply(&StateChange::Joined(room.clone()));
            assert!(!state.is_closed(&room), "{name} is joined");
            state.apply(&StateChange::Left { room: room.clone(), messages: 3 });
            assert!(!state.is_closed(&room), "{name} is left");
        }
    }
}
