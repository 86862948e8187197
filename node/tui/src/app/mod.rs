//! The chat as a state machine: what happens goes in, what is to be done comes out. It does no I/O and reads no clock,
//! so a test can play any scene.

mod alerts;
pub(super) mod done;
pub(super) mod draw;
mod erase;
mod events;
mod files;
mod inbox;
mod items;
mod keys;
mod list;
mod people;
mod popup;
mod question;
mod room_labels;
mod rooms;
mod status;
mod thread;
mod typed;
mod typing;

use std::collections::VecDeque;

use distchat_client::base::clock::Clock;
use distchat_client::features::team::rooms::TeamRooms;
use distchat_client::model::command::Command;
use distchat_client::output::text::TextView;
use distchat_node::{AuthorId, Contact, Key, Post, ProfileState, RoomInfo, RoomName, StateChange};

use self::alerts::Alerts;
use self::draw::MouseMap;
use self::erase::RecentTexts;
use self::inbox::InboxView;
use self::popup::Popup;
use self::question::OpenQuestion;
use self::typing::Typing;
use super::input::Input;
use super::lists::{ListSource, Reload};
use super::marks::Mark;
use super::notices::{Notices, Severity, StartHints};
use super::remembered::Remembered;
use super::room::RoomView;
use super::room_list::RoomList;
use super::room_switch::RoomSwitch;
use super::theme::Theme;
use super::transcript::Load;

/// How many rooms may be loading for the first time at once. There may be thousands, and loading wakes them.
const MAX_FIRST_LOADS: usize = 8;

/// Something that the chat wants from the node or the disk. The answer is a [`done::EffectResult`].
#[derive(Debug, PartialEq)]
pub(super) enum IoRequest {
    /// Load a part of a room's transcript. `number` comes back with the result, so that an outdated one is recognised. From
    /// `horizon` on, messages are dated in the future.
    Load { room: RoomName, number: u64, load: Load, horizon: Key },
    /// Tell the node how far a room is read.
    SavePosition { room: RoomName, position: StateChange },
    /// Fetch the profile's state.
    LoadState,
    /// Change the profile's state.
    ChangeState(StateChange),
    /// Tell the node how far a room is read, if that is new, and then mark it as unread from a line.
    MarkUnread { position: Option<StateChange>, mark: StateChange },
    /// Open one of the rooms that the chat has listed at its start.
    Open(RoomName),
    /// Open the chat's rooms on the node that replaces a stopped one. The new node lacks the rooms that other programs had opened.
    OpenAgain(Vec<RoomName>),
    /// Find out who is in a room.
    Members(RoomName),
    /// Fetch the people with whom the user has a conversation.
    Contacts,
    /// Find out where the peers are, while the user is alone in this room.
    Nearby(RoomName),
    /// Find out whether relays serve the node, while the user is alone in this room.
    Relays(RoomName),
    /// Read these lines again, for their delivery and the state of their files.
    Unsettled { room: RoomName, keys: Vec<Key> },
    /// Complete a path. `before` is the text before the cursor, in which the path begins at byte `from`.
    CompletePath { before: String, from: usize },
    /// Find out the topic of a room, and which of its messages are dated in the future.
    TopicAndFuture { room: RoomName, horizon: Key },
    /// Note that the user was asked about the peers who wait for approval to enter a room, and has not let them in.
    KeepHeld(RoomName),
    /// Search all rooms.
    Search(String),
    /// Fetch the content of the open list again.
    List(ListSource),
    /// Load a part of a thread.
    Thread { room: RoomName, key: Key, number: u64, load: Load },
    /// Find out whether the user follows the thread of a line, and where its unread replies begin.
    ThreadStatus { room: RoomName, key: Key },
    /// Fetch this many cards of the inbox.
    Inbox { wanted: usize, mentions_only: bool },
    /// Change what the inbox has as unread.
    MarkInInbox(Mark),
    /// Say that these lines have been on the screen.
    Seen { room: RoomName, keys: Vec<Key> },
    /// Say that no other program needs to notify of a line.
    Notified(Key),
    /// Say that the user is typing in a room, or has stopped.
    Typing { room: RoomName, typing: bool },
}

/// Something that the chat wants to have done.
#[derive(Debug, PartialEq)]
pub(super) enum Effect {
    /// Carry out a request at once, without waiting for earlier posts and commands.
    Request(IoRequest),
    /// Have the view count the unread lines of a room, and keep that up to date.
    Count(RoomName),
    /// Write into a room.
    Post { room: RoomName, post: Post },
    /// Carry out a command.
    Command(Command),
    /// Notify a user who is not looking.
    Notify { key: Key, title: String, text: String },
    /// Keep other programs from notifying of this line, whose notification the chat has deferred or throttled.
    WillNotify(Key),
    /// Find out which typed lines another program has erased, and then save the remaining input history.
    FindErased,
    /// Redraw the whole screen.
    Redraw,
    /// Show these lines as they are, without anything beside them.
    ShowForCopying(Vec<String>),
    /// End the chat once another node has the user's messages.
    Quit,
    /// End the chat at once.
    QuitNow,
}

/// What the node has last told about itself.
#[derive(Default)]
pub(super) struct NodeFacts {
    /// How many peers are connected.
    pub(super) peers: usize,
    pub(super) is_offline: bool,
    /// Whether this chat has asked for traces.
    pub(super) is_tracing: bool,
    /// How far its clock is ahead of the others', if that is worth telling.
    clock_offset_ms: Option<i64>,
    contacts: Vec<Contact>,
    teams: TeamRooms,
    pub(super) state: ProfileState,
}

/// The state of the chat.
pub(super) struct App {
    own: AuthorId,
    pub(super) node: NodeFacts,
    pub(super) rooms: RoomList,
    pub(super) room_switch: RoomSwitch,
    inbox: InboxView,
    alerts: Alerts,
    typing: Typing,

    pub(super) input: Input,
    pub(super) remembered: Remembered,
    recent_texts: RecentTexts,

    popup: Option<Popup>,
    /// For the list in the popup. A load may outlast its popup.
    list_reload: Reload,
    /// The first one is on the screen, in place of the popup.
    questions: VecDeque<OpenQuestion>,
    notices: Notices,
    pub(super) hints: StartHints,
    /// Whether the user was told that others may keep the old text of an edited or deleted message.
    knows_that_copies_stay: bool,

    pub(super) theme: Theme,
    clock: Clock,
    /// Words the reports of commands.
    text: TextView,
    /// Whether members are shown if the screen is wide enough.
    show_members: bool,
    /// Whether the terminal has the focus, as far as it reports that.
    focused: bool,
    pub(super) mouse_map: MouseMap,

    /// Whether the user has asked to end the chat.
    pub(super) is_quitting: bool,
    /// Whether the outbox may be sharing a file, which has no line yet.
    pub(super) may_be_sharing: bool,
    /// The time of the last [`Self::update_rooms`], in milliseconds since 1970.
    now: u64,
    pub(super) effects: Vec<Effect>,
}

impl App {
    /// Creates a chat without rooms. `now` is in milliseconds since 1970.
    pub(super) fn new(own: AuthorId, theme: Theme, clock: Clock, now: u64) -> Self {
        Self {
            own,
            node: NodeFacts::default(),
            rooms: RoomList::default(),
            room_switch: RoomSwitch::default(),
            inbox: InboxView::default(),
            alerts: Alerts::default(),
            typing: Typing::default(),
            input: Input::default(),
            remembered: Remembered::default(),
            recent_texts: RecentTexts::default(),
            popup: None,
            list_reload: Reload::default(),
            questions: VecDeque::new(),
            notices: Notices::default(),
            hints: StartHints::default(),
            knows_that_copies_stay: false,
            theme,
            text: TextView::new(clock.clone()),
            clock,
            show_members: true,
            focused: true,
            mouse_map: MouseMap::default(),
            is_quitting: false,
            may_be_sharing: false,
            now,
            effects: Vec::new(),
        }
    }

    /// Returns the room on the screen.
    pub(super) fn room(&self) -> Option<&RoomView> {
        self.rooms.current()
    }

    pub(super) fn room_mut(&mut self) -> Option<&mut RoomView> {
        self.rooms.current_mut()
    }

    /// Takes over the current state of all rooms and peers from the library. `now` is in milliseconds since 1970.
    pub(super) fn set_status(&mut self, infos: Vec<RoomInfo>, peers: usize, now: u64) {
        self.node.peers = peers;
        self.alerts.may_have_other_devices = infos.iter().any(|info| self.node.state.is_notes(&info.name));
        self.update_rooms(infos, now);
    }

    /// Takes over the current state of these rooms, which need not be all.
    pub(super) fn update_rooms(&mut self, infos: Vec<RoomInfo>, now: u64) {
        self.now = now;
        // There may be thousands of rooms. Both lists nearly always have the same order, so the next index is tried first.
        let mut likely_index = 0;
        let mut due = Vec::new();
        for info in infos {
            if self.is_listed_without_news(&info) {
                self.unlist_room(&info.name);
            }
            let Some(index) = self.find_or_list(&info, likely_index) else { continue };
            likely_index = index + 1;
            let is_current = self.rooms.is_current(&info.name);
            let Some(room) = self.rooms.get_mut(index) else { continue };
            // The status bar counts the members, so they must not wait for the next tick.
            if is_current && room.peer_count() != info.peers {
                self.effects.push(Effect::Request(IoRequest::Members(room.name.clone())));
            }
            room.catch_up.note_sync(info.sync, now);
            if is_current {
                room.hold_view();
            }
            room.info = Some(info);
            for message in room.take_due() {
                // No update tells the view that a message dated in the future has become due.
                room.count_again();
                due.push((room.name.clone(), message));
            }
        }
        for (room, message) in due {
            self.line_added(&room, message);
        }
        if self.rooms.current_name().is_none() {
            self.switch_to(0);
        }
        self.read_shown();
    }

    /// A conversation's count and the mark that hides it arrive separately, so it may have been listed in between.
    fn is_listed_without_news(&self, info: &RoomInfo) -> bool {
        let is_hidden = info.name.is_conversation() && info.messages > 0 && self.node.state.is_hidden(info);
        if !is_hidden || self.rooms.is_current(&info.name) {
            return false;
        }
        let Some(room) = self.rooms.iter().find(|room| room.name == info.name) else { return false };
        !room.has_news() && room.draft.is_empty() && room.transcript.entries().is_empty()
    }

    /// Returns the index of an open room, and lists it if another program has opened it. Returns `None` for a room that
    /// is to stay off the list, such as an empty conversation.
    fn find_or_list(&mut self, info: &RoomInfo, likely_index: usize) -> Option<usize> {
        if self.rooms.get(likely_index).is_some_and(|room| room.name == info.name) {
            return Some(likely_index);
        }
        let index = self.rooms.index_of(&info.name);
        if index.is_some() || self.node.state.is_hidden(info) {
            return index;
        }
        self.list_room(info.name.clone());
        Some(self.rooms.len() - 1)
    }

    /// Marks the current room as read if its newest message is on the screen, and the user looks.
    fn read_shown(&mut self) {
        if self.focused
            && let Some(room) = self.room_mut()
            && room.transcript.is_up_to_date()
        {
            room.read_all();
        }
    }

    pub(super) fn request(&mut self, request: IoRequest) {
        self.effects.push(Effect::Request(request));
    }

    /// Shows a notice.
    pub(super) fn notice(&mut self, text: &str) {
        self.notices.add(self.now, &self.node.teams.with_titles(text), Severity::Info);
    }

    /// Shows a notice in the style of an error, and for longer.
    pub(super) fn error_notice(&mut self, text: &str) {
        self.notices.add(self.now, &self.node.teams.with_titles(text), Severity::Error);
    }

    /// Hides the notices and the hints for the start.
    pub(super) fn dismiss_notices(&mut self) {
        self.hints.dismiss();
        self.notices.dismiss();
    }

    /// Makes the requests that follow from the present state. The driver calls this after every input.
    pub(super) fn request_what_is_due(&mut self) {
        self.end_typing();
        self.update_targets();
        self.request_list();
        self.request_thread();
        self.request_inbox();
        self.request_transcripts_and_positions();
    }

    /// Requests what is missing near the visible part of the current room, the first load of some other rooms, and the
    /// saving of reading positions.
    fn request_transcripts_and_positions(&mut self) {
        let in_first_load =
            self.rooms.iter().filter(|room| !room.transcript.is_loaded() && room.transcript.is_loading());
        let mut first_loads_left = MAX_FIRST_LOADS.saturating_sub(in_first_load.count());
        let current = self.rooms.current_name().cloned();
        for room in self.rooms.iter_mut().filter(|room| room.is_open()) {
            self.effects.extend(room.report_position(&self.node.state));

            let is_current = Some(&room.name) == current.as_ref();
            let is_first_load = !room.transcript.is_loaded();
            let may_preload = is_first_load && first_loads_left > 0 && !room.transcript.is_loading();
            if !is_current && !may_preload {
                continue;
            }
            if is_first_load {
                first_loads_left = first_loads_left.saturating_sub(1);
            }
            let horizon = room.horizon();
            if let Some((number, load)) = room.transcript.begin_load() {
                if is_first_load {
                    self.effects.push(Effect::Request(IoRequest::TopicAndFuture { room: room.name.clone(), horizon }));
                }
                self.effects.push(Effect::Request(IoRequest::Load { room: room.name.clone(), number, load, horizon }));
            }
        }
    }

    /// Does what is due once a second.
    pub(super) fn tick(&mut self) {
        self.show_due_notifications();
        self.drop_expired();
        self.inbox.tick();
        self.list_reload.tick();
        let Some(room) = self.room_mut().filter(|room| room.is_open()) else { return };
        if let Some(thread) = &mut room.thread {
            thread.status_reload.tick();
        }
        let name = room.name.clone();
        let names_stale = std::mem::take(&mut room.names_stale);
        let keys = room.active_transcript().unsettled();
        let has_peers = room.peer_count() > 0;
        // No event tells which member a peer is, or the nick of a member who has not written. So these are polled.
        if names_stale || has_peers {
            if name.is_conversation() {
                self.request(IoRequest::Contacts);
            }
            self.request(IoRequest::Members(name.clone()));
        }
        if !keys.is_empty() {
            self.request(IoRequest::Unsettled { room: name, keys });
        }
    }
}
