//! The chat's state of a room.
//!
//! The *reading position* is the key up to which the user has read. The *unread divider* is the rule drawn above new messages.
//! A *delayed* line has come after newer ones. If it stands before the reading position, it is *late*, and unread all the same.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use distchat_client::model::reading::{self, CatchUp};
use distchat_node::{
    Key, Line, Member, MessageId, NotifyLevel, ProfileState, RoomInfo, RoomName, RoomRelay, RoomTopic, StateChange,
    Timestamp, Trace, Unread,
};

use super::app::{Effect, IoRequest};
use super::targets::Targets;
use super::thread_view::ThreadView;
use super::transcript::names::MemberNames;
use super::transcript::notes::{Note, Notes};
use super::transcript::traces::Routes;
use super::transcript::{Loaded, MIN_SHOWN_DELAY, Transcript, notable_delay};

/// How many messages dated in the future are kept. Further ones are only counted.
const MAX_FUTURE: usize = 200;
/// How long the node may take to notice a mention in a thread, in milliseconds.
const MENTION_SCAN_MS: u64 = 10_000;

/// Something that the node has told about a room.
#[derive(Debug)]
pub(super) enum Fetched {
    Members {
        members: Vec<Member>,
        may_miss_some: bool,
    },
    /// The rooms that peers are in, while the user is alone in this one.
    Nearby(Vec<(RoomName, usize)>),
    Relays(Vec<RoomRelay>),
    /// Lines that were read again, since no update reports their delivery or the state of their files.
    Unsettled(Vec<Line>),
    TopicAndFuture(Option<RoomTopic>, Vec<Line>),
}

/// Why the reading position stays, although later lines are on the screen. The pause ends when the user posts, or comes
/// back from another room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReadingPause {
    /// The user has jumped to a line. This pause also ends when they see the first unread line.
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
    /// Whether more members may be online than `names` shows.
    pub(super) may_miss_members: bool,
    pub(super) notes: Notes,
    pub(super) routes: Routes,
    /// The rooms that peers are in, while the user is alone in this one.
    pub(super) nearby: Vec<(RoomName, usize)>,
    /// Whether the node has had no peer for long, and no relay, so that `distchat doctor` is suggested.
    pub(super) suggests_doctor: bool,
    /// The node's relays, once they were asked for because the user is alone here.
    pub(super) relays: Option<Vec<RoomRelay>>,
    pub(super) topic: Option<RoomTopic>,
    /// The text that is being typed, while another room is shown.
    pub(super) draft: String,
    /// The place up to which everything was read. `None` until it is known, which compares as less than any key.
    pub(super) read: Option<Key>,
    /// The message after which the unread divider stands.
    pub(super) unread_divider: Option<Key>,
    /// The last value of `unread_divider` that the user has seen.
    seen_divider: Option<Key>,
    /// The date of the last line that the user has written in this chat, and whether a newer one is on its way.
    last_written: Option<Timestamp>,
    awaits_written_line: bool,
    pub(super) unread: u64,
    pub(super) mentions: u64,
    /// Whether the user has seen lines that arrived late. To tell the node, the chat saves the same position again.
    pub(super) has_seen_late: bool,
    /// The reading position from which the node was last asked to count the unread lines. `None` forces a new count.
    counted_from: Option<Key>,
    /// Whether a reading position is on its way to the node. Counts do not include it yet.
    pub(super) is_saving: bool,
    /// Messages dated in the future, hidden until their time comes.
    pub(super) future: BTreeMap<Key, Arc<Line>>,
    /// How many did not fit into `future`.
    pub(super) more_future: u64,
    /// The message that a reply or a reaction refers to.
    pub(super) selected: Option<Key>,
    pub(super) targets: Targets,
    /// Whether the user has asked to leave the room.
    pub(super) is_leaving: bool,
    pub(super) notify_level: NotifyLevel,
    pub(super) thread: Option<ThreadView>,
    pub(super) reading_pause: Option<ReadingPause>,
    pub(super) catch_up: CatchUp,
    /// Whether the user has entered the room before its first load, after which the view goes to the first unread line.
    seeks_unread: bool,
    /// The line from which the user has marked the room as unread, as the profile's state last told it.
    unread_from: Option<Key>,
    /// When a reply has last mentioned the user, in milliseconds since 1970.
    pub(super) thread_mention_ms: Option<u64>,
}

impl RoomView {
    pub(super) fn new(name: RoomName) -> Self {
        Self {
            name,
            info: None,
            transcript: Transcript::new(),
            names: MemberNames::default(),
            names_stale: true,
            may_miss_members: false,
            notes: Notes::default(),
            routes: Routes::default(),
            nearby: Vec::new(),
            suggests_doctor: false,
            relays: None,
            topic: None,
            draft: String::new(),
            read: None,
            unread_divider: None,
            seen_divider: None,
            last_written: None,
            awaits_written_line: false,
            unread: 0,
            mentions: 0,
            has_seen_late: false,
            counted_from: None,
            is_saving: false,
            future: BTreeMap::new(),
            more_future: 0,
            selected: None,
            targets: Targets::default(),
            is_leaving: false,
            notify_level: NotifyLevel::default(),
            thread: None,
            reading_pause: None,
            catch_up: CatchUp::default(),
            seeks_unread: false,
            unread_from: None,
            thread_mention_ms: None,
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

    /// Returns a line of the open thread, or else of the room's transcript.
    pub(super) fn line(&self, key: Key) -> Option<&Line> {
        let line = self.active_transcript().entries().get(&key).or(self.transcript.entries().get(&key))?;
        Some(line)
    }

    /// Brings the selection and the default targets up to date. Call it after every input.
    pub(super) fn update_targets(&mut self, is_typing: bool) {
        let transcript = self.thread.as_ref().map_or(&self.transcript, |thread| &thread.transcript);
        // A list of files leads to the file's own line, which is not shown.
        if let Some(selected) = self.selected
            && !transcript.entries().contains_key(&selected)
        {
            self.selected = transcript.reply_with_file(selected).or(self.selected);
        }
        self.targets.update(is_typing, self.selected.is_some(), transcript);
    }

    pub(super) fn close_thread(&mut self) {
        if self.thread.take().is_some() {
            self.selected = None;
            self.move_unread_divider();
        }
    }

    /// Marks all lines for reloading.
    pub(super) fn mark_stale(&mut self) {
        self.transcript.mark_stale();
        self.targets.stop_waiting();
        if let Some(thread) = &mut self.thread {
            thread.transcript.mark_stale();
            thread.mark_status_stale();
        }
    }

    /// Takes note that the node's inbox has changed for this room. `now` is in milliseconds since 1970.
    pub(super) fn inbox_changed(&mut self, now: u64) {
        if let Some(thread) = &mut self.thread {
            thread.mark_status_stale();
        }
        // The replies that came right after a mention concern the user only once the node has noticed that mention.
        if self.thread_mention_ms.is_some_and(|mentioned| now.abs_diff(mentioned) < MENTION_SCAN_MS) {
            self.transcript.mark_stale();
        }
    }

    /// Brings the room on the screen: at its first unread line, unless the user has left it at another place than its end.
    pub(super) fn enter(&mut self) {
        self.names_stale = true;
        self.reading_pause = None;
        self.move_unread_divider();
        if self.transcript.is_following() {
            self.catch_up.take_view();
            self.seeks_unread = true;
            self.seek_unread();
        }
    }

    /// Lets the room open at its first unread line, wherever the user has left it. A thread with a draft stays open.
    pub(super) fn forget_view(&mut self) {
        self.transcript.follow_newest();
    }

    fn seek_unread(&mut self) {
        if !self.seeks_unread || !self.transcript.is_loaded() {
            return;
        }
        self.seeks_unread = false;
        let Some(read) = self.read else { return };
        let has_unread = !self.transcript.is_last(read);
        if has_unread && self.transcript.is_following() && reading::opens_at_unread(&self.name, read, self.unread) {
            self.transcript.jump_to_unread(read.next());
        }
    }

    /// Takes note that missed lines are about to arrive. `now` is in milliseconds since 1970.
    pub(super) fn expect_missed(&mut self, first: Key, now: u64) {
        // The user has gone past them on purpose.
        if Some(first) <= self.read {
            return;
        }
        if self.is_done_with_divider() {
            self.unread_divider = None;
        }
        self.put_divider_above(first);
        self.catch_up.note_missed(first, self.transcript.is_following(), now);
    }

    /// Keeps the view at the first unread line during a catch-up. Call it before each frame.
    pub(super) fn hold_view(&mut self) {
        let held_place = self.read.and_then(|read| self.catch_up.held_place(read));
        if let Some(place) = held_place
            && self.transcript.is_position_loaded()
        {
            self.transcript.jump_to_unread(place);
        }
    }

    /// Goes to the newest lines, as the user has asked. This ends the pause after a jump, so the reading position follows.
    pub(super) fn go_to_newest(&mut self) {
        self.reading_pause.take_if(|pause| *pause == ReadingPause::Jumped);
        self.active_transcript_mut().follow_newest();
    }

    /// Whether looking at the room moves its reading position.
    pub(super) fn is_reading(&self) -> bool {
        self.reading_pause.is_none() && self.thread.is_none() && !self.catch_up.is_holding()
    }

    pub(super) fn is_marked_unread(&self) -> bool {
        self.reading_pause == Some(ReadingPause::MarkedUnread)
    }

    pub(super) fn is_silenced(&self) -> bool {
        self.notify_level == NotifyLevel::None
    }

    /// Whether it has unread lines that the user wants to be led to.
    pub(super) fn has_news(&self) -> bool {
        self.mentions > 0 || (self.unread > 0 && !self.is_silenced())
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
        first_key_at(Timestamp(horizon.0.saturating_add(1)))
    }

    /// A room that is not open yet has no peers.
    pub(super) fn peer_count(&self) -> usize {
        self.info.as_ref().map_or(0, |info| info.peers)
    }

    /// Whether the room is open, and no peer is in it.
    pub(super) fn is_alone(&self) -> bool {
        self.info.as_ref().is_some_and(|info| info.peers == 0)
    }

    /// Adds a note below the newest message. `now` is in milliseconds since 1970.
    pub(super) fn note(&mut self, note: Note, now: u64) {
        let place = first_key_at(Timestamp::from_millis(now));
        self.notes.add(place.max(self.transcript.newest().unwrap_or(Key::MIN)), note);
    }

    /// `now` is in milliseconds since 1970.
    pub(super) fn add_trace(&mut self, trace: Trace, now: u64) {
        match trace {
            Trace::Arrived { lines, by, from } => self.routes.add(&lines, by, from),
            Trace::Repaired { with, received, sent } => self.note(Note::Repaired { with, received, sent }, now),
            _ => {}
        }
    }

    /// Takes an answer of the node. `now` is in milliseconds since 1970.
    pub(super) fn apply_fetched(&mut self, fetched: Fetched, is_offline: bool, now: u64) {
        match fetched {
            Fetched::Members { members, may_miss_some } => {
                self.may_miss_members = may_miss_some;
                let before = std::mem::replace(&mut self.names, MemberNames::new(members));
                let is_first_list = before.members().is_empty();
                // Offline, it is the user who has gone. In a crowd, a member may merely be out of sight.
                if !is_first_list && !is_offline && !may_miss_some {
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
                // An event may have brought a newer topic meanwhile.
                self.topic = [self.topic.take(), topic].into_iter().flatten().max_by_key(|topic| topic.key);
                for message in future {
                    self.hide_until_due(Arc::new(message));
                }
            }
        }
    }

    /// Hides a message until its time comes.
    pub(super) fn hide_until_due(&mut self, message: Arc<Line>) {
        self.future.insert(message.key, message);
        if self.future.len() > MAX_FUTURE {
            self.future.pop_last();
            self.more_future += 1;
        }
    }

    /// Removes and returns the messages whose time has come.
    pub(super) fn take_due(&mut self) -> Vec<Arc<Line>> {
        let later = self.future.split_off(&self.horizon());
        let mut due: Vec<_> = std::mem::replace(&mut self.future, later).into_values().collect();
        for line in &mut due {
            Arc::make_mut(line).future = false;
        }
        due
    }

    /// Returns the reading position of a user who has read all that is loaded.
    fn reading_end(&self) -> Option<Key> {
        // A mark as unread ends only at the position from before it, which another program may have put at an own line.
        if self.unread_from.is_some() { self.transcript.newest() } else { self.transcript.reading_end() }
    }

    /// Marks everything that has arrived as read, unless the position is to stay.
    pub(super) fn read_all(&mut self) {
        if !self.is_reading() {
            return;
        }
        self.read = self.read.max(self.reading_end());
        // If the unread lines were all late, the position has not moved, and only this flag gets it saved again.
        self.has_seen_late |= self.unread > 0;
        self.unread = 0;
        self.mentions = 0;
    }

    /// Moves the reading position to the last line of others on the screen, unless it is to stay. From then on, the view is the user's.
    pub(super) fn read_screen(&mut self) {
        let is_view_settled = !self.seeks_unread && self.transcript.is_position_loaded();
        if self.is_reading() && self.read.is_some() && is_view_settled {
            self.catch_up.release_view();
            let of_others = self.transcript.readable().filter(|line| !line.is_by_user());
            self.read = self.read.max(of_others.last().map(|line| line.key));
        }
    }

    /// Moves the unread divider to the first unread message, if there is any. A divider that the user has not seen
    /// yet stays where it is.
    pub(super) fn move_unread_divider(&mut self) {
        if self.unread > 0 && self.is_done_with_divider() {
            self.unread_divider = self.read;
        }
    }

    /// Notes whether the unread divider is on the screen. If the first unread line is, the pause after a jump ends.
    pub(super) fn note_divider_seen(&mut self) {
        if self.thread.is_some() || !self.transcript.is_position_loaded() {
            return;
        }
        let has_skipped_nothing =
            self.read.is_none_or(|read| self.transcript.shows_after(read) || self.transcript.is_last(read));
        if has_skipped_nothing {
            self.reading_pause.take_if(|pause| *pause == ReadingPause::Jumped);
        }
        if self.unread_divider.is_some_and(|divider| self.transcript.shows_after(divider)) {
            self.seen_divider = self.unread_divider;
        }
    }

    /// Whether the user has seen the unread divider, or there is nothing below it.
    pub(super) fn is_done_with_divider(&self) -> bool {
        self.unread_divider.is_none_or(|divider| self.seen_divider == Some(divider) || self.transcript.is_last(divider))
    }

    /// Takes from the profile's state how far the room is read, whether it is marked as unread, and whether it is silenced.
    pub(super) fn apply_state(&mut self, state: &ProfileState) {
        self.notify_level = state.notify_level(&self.name);
        let read = state.read(&self.name);
        let mark = state.unread_from(&self.name);
        // A mark moves forwards as the user reads, so only one that appears or moves back is new.
        let is_new_mark = mark.is_some_and(|mark| self.unread_from.is_none_or(|known| mark < known));
        self.unread_from = mark;
        // Only a new mark moves the reading position back. Otherwise the later one holds: the chat's or the node's.
        if is_new_mark && read <= self.read {
            self.read = read;
            self.unread_divider = read;
            self.reading_pause = Some(ReadingPause::MarkedUnread);
            self.has_seen_late = false;
        }
        self.read = self.read.max(read);
    }

    /// Returns the change that saves the reading position, if the node lacks it and it would not undo a mark as unread.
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
            self.seek_unread();
        }
    }

    /// Finds out what is new since the user last read the room. In a room seen for the first time, nothing is.
    fn first_look(&mut self, now: u64) {
        match self.read {
            // This is set even if nothing is new yet: what was written in the meantime comes from others, who may not be
            // connected yet.
            Some(read) => self.unread_divider = Some(read),
            // In an empty room, everything is new from the first message on.
            None if self.transcript.is_to_end() => self.read = Some(self.reading_end().unwrap_or(Key::MIN)),
            // The user has gone to an old message, and the newest ones are not loaded.
            None => self.read = Some(Key::last_of(Timestamp::from_millis(now))),
        }
    }

    /// Takes a line that has arrived. Returns whether it is new to the user, and mentions them. `is_on_screen` says that the
    /// room is shown in a terminal that has the focus.
    pub(super) fn add_line(&mut self, line: &Arc<Line>, is_on_screen: bool) -> bool {
        if self.names.get(&line.author).is_none() {
            self.names_stale = true;
        }
        let is_looking = is_on_screen && self.is_reading();
        let had_read_all = self.unread == 0 && self.transcript.is_up_to_date() && self.read >= self.reading_end();
        self.transcript.arrived(line);

        if line.is_by_user() {
            if std::mem::take(&mut self.awaits_written_line) {
                self.last_written = Some(line.key.time);
            }
            // A script of the same profile may have posted the line, so it must not mark unseen lines as read.
            let is_at_end = is_looking && self.transcript.is_up_to_date();
            if (is_at_end || had_read_all) && line.delay.is_none() {
                self.read = self.read.max(self.reading_end());
                self.unread_divider.take_if(|divider| *divider < line.key);
            }
            return false;
        }
        if line.muted {
            return false;
        }
        if self.is_overtaken(line) {
            self.put_divider_above(line.key);
        }
        self.read_or_count(line, is_looking)
    }

    /// Whether a line is unread, although newer ones have come before it.
    fn is_overtaken(&self, line: &Line) -> bool {
        // During a catch-up, the node gives a line no delay for being older than what the user writes meanwhile.
        let lead_ms = self.last_written.map_or(0, |written| written.millis().saturating_sub(line.key.time.millis()));
        let is_overtaken_by_user = Duration::from_millis(lead_ms) >= MIN_SHOWN_DELAY;
        (notable_delay(line).is_some() || is_overtaken_by_user) && !line.among_read
    }

    /// Takes note that the user has written a line outside of threads.
    pub(super) fn user_writes(&mut self) {
        self.awaits_written_line = true;
        self.unread_divider = None;
        self.reading_pause = None;
        self.thread = None;
    }

    /// Makes sure that a line stands below the unread divider. What the user has written since may have removed that.
    fn put_divider_above(&mut self, line: Key) {
        let above = Key::last_of(Timestamp(line.time.0.saturating_sub(1)));
        self.unread_divider = Some(self.unread_divider.map_or(above, |divider| divider.min(above)));
    }

    /// If somebody else's line is new, marks it as read or counts it as unread. Returns whether it is a new mention.
    fn read_or_count(&mut self, line: &Line, is_looking: bool) -> bool {
        let is_delayed = line.delay.is_some();
        // In the room that the user reads, the transcript points out a delayed line, so it is not counted.
        if is_delayed && is_looking {
            self.has_seen_late = true;
        }
        let is_delayed_and_unseen = is_delayed && !is_looking;
        // Any other line before the reading position is just more of the history.
        let is_new = self.read.is_some_and(|read| line.key > read || is_delayed_and_unseen);
        if !is_new {
            return false;
        }

        let is_mention = line.is_for(&self.name, self.own_nick());
        let counts_as_unread = !line.folded || line.concern.is_some();
        // `read` must not move before the first load, after which `first_look` places the unread divider by it.
        if is_looking && self.transcript.is_up_to_date() {
            self.read = Some(line.key);
        } else if counts_as_unread {
            self.count_new(is_mention);
        }
        is_mention
    }

    /// Counts a line that has arrived, until the node has counted again.
    fn count_new(&mut self, is_mention: bool) {
        self.unread += 1;
        if is_mention {
            self.mentions += 1;
        }
    }

    /// Makes the next [`Self::report_position`] ask the node for a new count.
    pub(super) fn count_again(&mut self) {
        self.counted_from = None;
    }

    fn needs_new_count(&self) -> bool {
        self.counted_from != self.read || self.has_seen_late
    }

    /// If the reading position has moved, returns the request to save it. If the node has it already, asks for a new count.
    pub(super) fn report_position(&mut self, state: &ProfileState) -> Option<Effect> {
        if self.read.is_none() || self.is_saving || !self.needs_new_count() {
            return None;
        }
        let unsaved = self.unsaved_position(state);
        self.counted_from = self.read;
        self.has_seen_late = false;
        self.is_saving = unsaved.is_some();
        let room = self.name.clone();
        Some(match unsaved {
            Some(position) => Effect::Request(IoRequest::SavePosition { room, position }),
            None => Effect::Count(room),
        })
    }

    /// Takes the node's count, unless the reading position has moved since.
    pub(super) fn apply_count(&mut self, unread: Unread) {
        if !self.is_saving && !self.needs_new_count() {
            self.unread = unread.lines;
            self.mentions = unread.mentions;
        }
    }
}

fn first_key_at(time: Timestamp) -> Key {
    Key { time, id: MessageId([0; 32]) }
}
