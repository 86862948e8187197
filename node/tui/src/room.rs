//! The chat's state of a room.
//!
//! The *reading position* is the key up to which the user has read. The *unread divider* is the line drawn above new messages.

use std::collections::BTreeMap;
use std::sync::Arc;

use distchat_node::{
    Change, Key, Line, Member, MessageId, NotifyLevel, ProfileState, RoomInfo, RoomName, RoomRelay, RoomTopic,
    StateChange, Timestamp, Unread,
};

use super::app::{Effect, IoRequest};
use super::transcript::names::MemberNames;
use super::transcript::notes::{Note, Notes};
use super::transcript::{Loaded, Transcript};

/// How many messages dated in the future are kept. Further ones are only counted.
const MAX_FUTURE: usize = 200;

/// Something that the node has told about a room.
#[derive(Debug)]
pub(super) enum Fetched {
    Members(Vec<Member>),
    /// The rooms that peers are in, while the user is alone in this one.
    Nearby(Vec<(RoomName, usize)>),
    Relays(Vec<RoomRelay>),
    /// Lines that were read again, since they change without a report.
    Unsettled(Vec<Line>),
    TopicAndFuture(Option<RoomTopic>, Vec<Line>),
}

/// A thread that is shown in place of its room.
#[derive(Debug)]
pub(super) struct ThreadView {
    /// The key of the thread's first line.
    pub(super) key: Key,
    pub(super) transcript: Transcript,
    pub(super) lacks_root: bool,
}

impl ThreadView {
    pub(super) fn follow(&mut self, change: &Change) {
        let may_affect_thread = match change {
            Change::Added(line) | Change::Changed(line) => line.key == self.key || line.thread == Some(self.key),
            _ => true,
        };
        if may_affect_thread {
            self.transcript.refresh();
        }
    }
}

/// Why the reading position stays, although later lines are on the screen. It moves again when the user writes or returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pause {
    /// The user has jumped to a line. This also ends when they see the first unread one.
    Jumped,
    MarkedUnread,
}

/// The chat's state of a room.
#[derive(Debug)]
pub(super) struct RoomView {
    pub(super) name: RoomName,
    /// The room's state in the library, as of the last update.
    pub(super) info: Option<RoomInfo>,
    pub(super) transcript: Transcript,
    pub(super) names: MemberNames,
    /// Whether the names have to be fetched again, because somebody came, left, or has another name.
    pub(super) names_stale: bool,
    pub(super) notes: Notes,
    /// The rooms that peers are in, while the user is alone in this one.
    pub(super) nearby: Vec<(RoomName, usize)>,
    /// Whether the chat has found nobody at all for long.
    pub(super) suggests_doctor: bool,
    /// The node's relays, once they were asked for because the user is alone here.
    pub(super) relays: Option<Vec<RoomRelay>>,
    pub(super) topic: Option<RoomTopic>,
    /// The text that is being typed, while another room is shown.
    pub(super) draft: String,
    /// The place up to which everything was read. `None` until it is known.
    pub(super) read: Option<Key>,
    /// The message after which the unread divider stands.
    pub(super) unread_divider: Option<Key>,
    /// The last value of `unread_divider` that the user has seen.
    seen_divider: Option<Key>,
    pub(super) unread: u64,
    pub(super) mentions: u64,
    /// Whether the user has seen lines that arrived late. To tell the node, the chat saves the same position again.
    pub(super) has_seen_late: bool,
    /// The reading position for which the last count was asked. `None` if another is needed in any case.
    counted: Option<Key>,
    /// Whether a reading position is on its way to the node. Counts do not include it yet.
    pub(super) is_saving: bool,
    /// Messages dated in the future, hidden until their time comes.
    pub(super) future: BTreeMap<Key, Arc<Line>>,
    pub(super) more_future: u64,
    /// The message that a reply or a reaction refers to.
    pub(super) selected: Option<Key>,
    /// Whether the user has asked to leave the room.
    pub(super) is_leaving: bool,
    pub(super) is_silenced: bool,
    pub(super) thread: Option<ThreadView>,
    pub(super) pause: Option<Pause>,
    /// The state's mark of the first unread line, as far as it has been followed.
    unread_from: Option<Key>,
}

impl RoomView {
    pub(super) fn new(name: RoomName) -> Self {
        Self {
            name,
            info: None,
            transcript: Transcript::new(),
            names: MemberNames::default(),
            names_stale: true,
            notes: Notes::default(),
            nearby: Vec::new(),
            suggests_doctor: false,
            relays: None,
            topic: None,
            draft: String::new(),
            read: None,
            unread_divider: None,
            seen_divider: None,
            unread: 0,
            mentions: 0,
            has_seen_late: false,
            counted: None,
            is_saving: false,
            future: BTreeMap::new(),
            more_future: 0,
            selected: None,
            is_leaving: false,
            is_silenced: false,
            thread: None,
            pause: None,
            unread_from: None,
        }
    }

    /// Returns what is on the screen: the open thread, or else the room's transcript.
    pub(super) fn active_transcript(&self) -> &Transcript {
        match &self.thread {
            Some(thread) => &thread.transcript,
            None => &self.transcript,
        }
    }

    pub(super) fn active_transcript_mut(&mut self) -> &mut Transcript {
        match &mut self.thread {
            Some(thread) => &mut thread.transcript,
            None => &mut self.transcript,
        }
    }

    pub(super) fn selected_line(&self) -> Option<&Line> {
        self.active_transcript().entries().get(&self.selected?).map(|line| &**line)
    }

    pub(super) fn close_thread(&mut self) {
        if self.thread.take().is_some() {
            self.selected = None;
            self.move_unread_divider();
        }
    }

    /// Marks all lines for reloading.
    pub(super) fn refresh(&mut self) {
        self.transcript.refresh();
        self.active_transcript_mut().refresh();
    }

    /// Goes to the newest lines, as the user has asked. This ends the pause after a jump, so they count as read.
    pub(super) fn go_to_newest(&mut self) {
        self.pause.take_if(|pause| *pause == Pause::Jumped);
        self.active_transcript_mut().follow();
    }

    /// Whether looking at the room moves its reading position.
    pub(super) fn is_reading(&self) -> bool {
        self.pause.is_none() && self.thread.is_none()
    }

    pub(super) fn is_marked_unread(&self) -> bool {
        self.pause == Some(Pause::MarkedUnread)
    }

    /// Whether it has unread lines that the user wants to be led to.
    pub(super) fn has_news(&self) -> bool {
        self.mentions > 0 || (self.unread > 0 && !self.is_silenced)
    }

    /// Whether the room has been opened. Before that, it cannot be asked for anything.
    pub(super) fn is_open(&self) -> bool {
        self.info.is_some()
    }

    /// Returns the user's name in this room.
    pub(super) fn own_nick(&self) -> &str {
        self.info.as_ref().and_then(|info| info.nick.as_deref()).unwrap_or_default()
    }

    /// Returns the place from which on messages count as dated in the future.
    pub(super) fn horizon(&self) -> Key {
        let horizon = self.info.as_ref().map_or(Timestamp::MAX, |info| info.horizon);
        Key { time: Timestamp(horizon.0.saturating_add(1)), id: MessageId([0; 32]) }
    }

    /// Whether the room is open, and no peer is in it.
    pub(super) fn is_alone(&self) -> bool {
        self.info.as_ref().is_some_and(|info| info.peers == 0)
    }

    /// Adds a note below the newest message. `now` is in milliseconds since 1970.
    pub(super) fn note(&mut self, note: Note, now: u64) {
        let place = Key { time: Timestamp::from_millis(now), id: MessageId([0; 32]) };
        self.notes.add(place.max(self.transcript.newest().unwrap_or(Key::MIN)), note);
    }

    /// Takes an answer of the node. `now` is in milliseconds since 1970.
    pub(super) fn take(&mut self, fetched: Fetched, now: u64) {
        match fetched {
            Fetched::Members(members) => {
                let before = std::mem::replace(&mut self.names, MemberNames::new(members));
                if !before.members().is_empty() {
                    for note in Note::changes(&before, &self.names) {
                        self.note(note, now);
                    }
                }
            }
            Fetched::Nearby(rooms) => self.nearby = rooms,
            Fetched::Relays(relays) => self.relays = Some(relays),
            Fetched::Unsettled(lines) => {
                for line in lines {
                    self.active_transcript_mut().settle(line);
                }
            }
            Fetched::TopicAndFuture(topic, future) => {
                self.topic = [self.topic.take(), topic].into_iter().flatten().max_by_key(|topic| topic.key);
                for message in future {
                    self.hold(Arc::new(message));
                }
            }
        }
    }

    /// Hides a message until its time comes.
    pub(super) fn hold(&mut self, message: Arc<Line>) {
        self.future.insert(message.key, message);
        if self.future.len() > MAX_FUTURE {
            self.future.pop_last();
            self.more_future += 1;
        }
    }

    /// Removes and returns the messages whose time has come.
    pub(super) fn due(&mut self) -> Vec<Arc<Line>> {
        let later = self.future.split_off(&self.horizon());
        let mut due: Vec<_> = std::mem::replace(&mut self.future, later).into_values().collect();
        for line in &mut due {
            Arc::make_mut(line).future = false;
        }
        due
    }

    /// Marks everything that has arrived as read, unless the position is to stay.
    pub(super) fn read_all(&mut self) {
        if !self.is_reading() {
            return;
        }
        self.read = self.read.max(self.transcript.newest());
        self.has_seen_late |= self.unread > 0;
        self.unread = 0;
        self.mentions = 0;
    }

    /// Moves the unread divider to the first unread message, if there is any. A divider that the user has not seen
    /// yet stays where it is.
    pub(super) fn move_unread_divider(&mut self) {
        if self.unread > 0 && self.is_done_with_divider() {
            self.unread_divider = self.read;
        }
    }

    /// Notes whether the unread divider is on the screen.
    pub(super) fn note_divider_seen(&mut self) {
        if self.thread.is_some() || !self.transcript.is_in_place() {
            return;
        }
        if self.read.is_none_or(|read| self.transcript.shows_after(read) || self.transcript.is_last(read)) {
            self.pause.take_if(|pause| *pause == Pause::Jumped);
        }
        if self.unread_divider.is_some_and(|divider| self.transcript.shows_after(divider)) {
            self.seen_divider = self.unread_divider;
        }
    }

    /// Whether the user has seen the unread divider, or there is nothing below it.
    pub(super) fn is_done_with_divider(&self) -> bool {
        self.unread_divider.is_none_or(|divider| self.seen_divider == Some(divider) || self.transcript.is_last(divider))
    }

    /// Takes the reading position from the profile's state.
    pub(super) fn follow(&mut self, state: &ProfileState) {
        self.is_silenced = state.notify_level(&self.name) == NotifyLevel::None;
        let read = state.read(&self.name);
        let mark = state.unread_from(&self.name);
        // A mark moves forwards as the user reads, so only one that appears or moves back is new.
        let is_new_mark = mark.is_some_and(|mark| self.unread_from.is_none_or(|known| mark < known));
        self.unread_from = mark;
        if is_new_mark && read <= self.read {
            self.read = read;
            self.unread_divider = read;
            self.pause = Some(Pause::MarkedUnread);
            self.has_seen_late = false;
        }
        self.read = self.read.max(read);
    }

    pub(super) fn unsaved_position(&self, state: &ProfileState) -> Option<StateChange> {
        let up_to = self.read?;
        let is_unsaved = self.read > state.read(&self.name) || self.has_seen_late;
        if !is_unsaved || self.is_marked_unread() {
            return None;
        }
        Some(StateChange::Read { room: self.name.clone(), up_to })
    }

    /// Takes the result of a load. `None` if it failed. `now` is in milliseconds since 1970.
    pub(super) fn loaded(&mut self, number: u64, loaded: Option<Loaded>, now: u64) {
        let is_first_load = !self.transcript.is_loaded();
        self.transcript.loaded(number, loaded);
        if is_first_load && self.transcript.is_loaded() {
            self.first_look(now);
        }
    }

    /// Finds out what is new since the reader's last visit. In a room seen for the first time, nothing is.
    fn first_look(&mut self, now: u64) {
        match self.read {
            // This is set even if nothing is new yet: what was written in the meantime comes from others, who may not be
            // connected yet.
            Some(read) => self.unread_divider = Some(read),
            // In an empty room, everything is new from the first message on.
            None if self.transcript.is_to_end() => self.read = Some(self.transcript.newest().unwrap_or(Key::MIN)),
            // The user has gone to an old message, and the newest ones are not loaded.
            None => self.read = Some(Key::last_of(Timestamp::from_millis(now))),
        }
    }

    /// Counts a line that has arrived, until the node has counted again.
    pub(super) fn count_new(&mut self, is_mention: bool) {
        self.unread += 1;
        if is_mention {
            self.mentions += 1;
        }
    }

    pub(super) fn count_again(&mut self) {
        self.counted = None;
    }

    /// Returns what is to be done if the reading position has moved: it is saved, unless the node has it, and then counted from.
    pub(super) fn report_position(&mut self, state: &ProfileState) -> Option<Effect> {
        let has_moved = self.counted != self.read || self.has_seen_late;
        if self.read.is_none() || self.is_saving || !has_moved {
            return None;
        }
        let unsaved = self.unsaved_position(state);
        self.counted = self.read;
        self.has_seen_late = false;
        self.is_saving = unsaved.is_some();
        let room = self.name.clone();
        Some(match unsaved {
            Some(position) => Effect::Request(IoRequest::SavePosition { room, position }),
            None => Effect::Count(room),
        })
    }

    /// Takes the node's count, unless the reading position has moved since.
    pub(super) fn take_count(&mut self, unread: Unread) {
        let has_moved = self.is_saving || self.counted != self.read || self.has_seen_late;
        if !has_moved {
            self.unread = unread.lines;
            self.mentions = unread.mentions;
        }
    }
}
