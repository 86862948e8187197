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

use std::collections::{BTreeSet, VecDeque};

use distchat_client::clock::Clock;
use distchat_client::command::Command;
use distchat_client::memory::Memory;
use distchat_client::rpc::Capabilities;
use distchat_client::text::TextView;
use distchat_node::{AuthorId, Contact, Key, Post, ProfileState, RoomInfo, RoomName, StateChange};

use self::alerts::Alerts;
use self::draw::MouseMap;
use self::erase::RecentTexts;
use self::inbox::InboxView;
use self::popup::Popup;
use self::question::OpenQuestion;
use self::typing::Typing;
use super::input::completion::Completion;
use super::input::editor::Editor;
use super::input::history::InputHistory;
use super::lists::{ListSource, Reload};
use super::notices::Notices;
use super::room::RoomView;
use super::theme::Theme;
use super::transcript::Load;

/// How many rooms may be loading for the first time at once. There may be thousands, and loading wakes them.
const MAX_FIRST_LOADS: usize = 8;

/// Something that the chat wants from the node or the disk. The answer is a [`done::EffectResult`].
#[derive(Debug, PartialEq)]
pub(super) enum IoRequest {
    /// Load a part of a room's transcript.
    Load { room: RoomName, number: u64, load: Load, horizon: Key },
    /// Tell the node how far a room is read.
    SavePosition { room: RoomName, position: StateChange },
    /// Fetch the profile's state.
    LoadState,
    /// Change the profile's state.
    ChangeState(StateChange),
    /// Tell the node how far a room is read, if that is new, and then mark it as unread from a line.
    MarkUnread { position: Option<StateChange>, mark: StateChange },
    /// Open a room that is listed since the start.
    Open(RoomName),
    /// Open the chat's rooms on a new node. By itself, it has only those that this program opened on the previous one, and
    /// not those that the chat found open.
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
    /// Find the paths that begin with the text before the cursor, from this byte on.
    CompletePath { before: String, from: usize },
    /// Find out the topic of a room, and which of its messages are dated in the future.
    TopicAndFuture { room: RoomName, horizon: Key },
    /// Note that the user was asked about the peers that are held back from a room.
    KeepHeld(RoomName),
    /// Search all rooms.
    Search(String),
    /// Fetch the content of the open list again.
    List(ListSource),
    /// Load a part of a thread.
    Thread { room: RoomName, key: Key, number: u64, load: Load },
    /// Fetch this many items of the inbox.
    Inbox(usize),
    /// Mark an item of the inbox.
    MarkInInbox { room: RoomName, key: Key, unread: bool },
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
    /// Carry out a request, beside everything else.
    Request(IoRequest),
    /// Have the view count the unread lines of a room, and keep that up to date.
    Count(RoomName),
    /// Write into a room.
    Post { room: RoomName, post: Post },
    /// Carry out a command.
    Command(Command),
    /// Notify a user who is not looking.
    Notify { key: Key, title: String, text: String },
    /// The user will be notified of this line, unless another device has read it.
    WillNotify(Key),
    /// Find out which typed lines another program has erased, and write down what is left.
    Erased,
    /// Redraw the whole screen.
    Redraw,
    /// Show these lines as they are, without anything beside them.
    ShowForCopying(Vec<String>),
    /// Leave once another node has the user's messages.
    Leave,
    /// Leave at once.
    LeaveNow,
}

/// The state of the chat.
pub(super) struct App {
    pub(super) own: AuthorId,
    pub(super) theme: Theme,
    pub(super) clock: Clock,
    pub(super) rooms: Vec<RoomView>,
    pub(super) current: Option<RoomName>,
    /// What the node can do. If the node has no inbox, the chat decides which lines notify.
    pub(super) capabilities: Capabilities,
    /// How many peers are connected.
    pub(super) peers: usize,
    pub(super) editor: Editor,
    pub(super) history: InputHistory,
    pub(super) completion: Option<Completion>,
    pub(super) popup: Option<Popup>,
    /// The first one is on the screen, in place of the popup.
    questions: VecDeque<OpenQuestion>,
    pub(super) notices: Notices,
    /// Whether the hints for the start are shown. Ends when the user dismisses the notices.
    pub(super) shows_start_hints: bool,
    /// The name that a user without one gets with their first message.
    pub(super) login: Option<String>,
    /// What to say while another chat of the same profile runs the node.
    pub(super) second_window: Option<String>,
    /// How far the own clock is ahead of the others', in milliseconds, if that is worth telling.
    pub(super) clock_off: Option<i64>,
    /// Whether members are shown where there is room for them.
    pub(super) show_members: bool,
    /// Whether the terminal has the focus, as far as it reports that.
    pub(super) focused: bool,
    pub(super) leaving: bool,
    pub(super) mouse_map: MouseMap,
    /// A copy of the node's state, as its updates tell it.
    state: ProfileState,
    /// The rooms that are still to be opened at the start, one after the other.
    unopened: VecDeque<RoomName>,
    /// The drafts, including those of rooms that are not open.
    pub(super) memory: Memory,
    /// The rooms that have had a lifetime in this run. The profile's state loses the lifetime when a room is forgotten.
    forgetting: BTreeSet<RoomName>,
    pub(super) text: TextView,
    /// Whether a private room is being entered. What is typed meanwhile must not go to the room on the screen.
    pub(super) entering: bool,
    /// Whether the user has tried to enter a private room, and is still in this one.
    is_in_unintended_room: bool,
    /// The room from which `/join` has switched, before it was known whether the other one can be opened.
    came_from: Option<RoomName>,
    /// Whether a share may be under way, which has no line yet.
    pub(super) sharing: bool,
    written: RecentTexts,
    pub(super) contacts: Vec<Contact>,
    alerts: Alerts,
    inbox: InboxView,
    list_reload: Reload,
    typing: Typing,
    /// Whether the user was told what an edit leaves behind.
    pub(super) knows_that_copies_stay: bool,
    /// The time of the last [`Self::set_status`], in milliseconds since 1970.
    now: u64,
    pub(super) effects: Vec<Effect>,
}

impl App {
    /// Creates a chat without rooms. `now` is in milliseconds since 1970.
    pub(super) fn new(own: AuthorId, theme: Theme, clock: Clock, now: u64) -> Self {
        Self {
            own,
            theme,
            text: TextView::new(clock.clone()),
            clock,
            rooms: Vec::new(),
            current: None,
            capabilities: Capabilities::ALL,
            peers: 0,
            editor: Editor::default(),
            history: InputHistory::default(),
            completion: None,
            popup: None,
            questions: VecDeque::new(),
            notices: Notices::default(),
            shows_start_hints: true,
            login: None,
            second_window: None,
            clock_off: None,
            show_members: true,
            focused: true,
            leaving: false,
            mouse_map: MouseMap::default(),
            state: ProfileState::default(),
            unopened: VecDeque::new(),
            memory: Memory::default(),
            forgetting: BTreeSet::new(),
            entering: false,
            is_in_unintended_room: false,
            came_from: None,
            sharing: false,
            written: RecentTexts::default(),
            contacts: Vec::new(),
            alerts: Alerts::default(),
            inbox: InboxView::default(),
            list_reload: Reload::default(),
            typing: Typing::default(),
            knows_that_copies_stay: false,
            now,
            effects: Vec::new(),
        }
    }

    pub(super) fn room(&self) -> Option<&RoomView> {
        let current = self.current.as_ref()?;
        self.rooms.iter().find(|room| room.name == *current)
    }

    pub(super) fn room_mut(&mut self) -> Option<&mut RoomView> {
        let current = self.current.as_ref()?;
        self.rooms.iter_mut().find(|room| room.name == *current)
    }

    fn room_names(&self) -> impl Iterator<Item = &RoomName> + Clone {
        self.rooms.iter().map(|room| &room.name)
    }

    pub(super) fn room_named(&mut self, name: &RoomName) -> Option<&mut RoomView> {
        self.rooms.iter_mut().find(|room| room.name == *name)
    }

    /// Takes over the current state of rooms and peers from the library. `now` is in milliseconds since 1970.
    pub(super) fn set_status(&mut self, infos: Vec<RoomInfo>, peers: usize, now: u64) {
        self.now = now;
        self.peers = peers;
        self.alerts.has_own_room = infos.iter().any(|info| self.state.is_notes(&info.name));
        // There may be thousands of rooms. Both lists nearly always have the same order, so the next index is tried first.
        let mut at = 0;
        let mut due = Vec::new();
        for info in infos {
            if self.rooms.get(at).is_none_or(|room| room.name != info.name) {
                at = self.rooms.iter().position(|room| room.name == info.name).unwrap_or(self.rooms.len());
            }
            // Another program that uses the node may have opened it.
            if at == self.rooms.len() && !self.state.is_hidden(&info) {
                self.open(info.name.clone());
            }
            if let Some(room) = self.rooms.get_mut(at) {
                // The status bar counts the members, so they must not wait for the next tick.
                let peer_count_changed = room.info.as_ref().map_or(0, |known| known.peers) != info.peers;
                if peer_count_changed && self.current.as_ref() == Some(&room.name) {
                    self.effects.push(Effect::Request(IoRequest::Members(room.name.clone())));
                }
                room.info = Some(info);
                for message in room.due() {
                    // No update tells the view that a message dated in the future has become due.
                    room.count_again();
                    due.push((room.name.clone(), message));
                }
            }
            at += 1;
        }
        for (room, message) in due {
            self.added(&room, message);
        }
        if self.current.is_none() {
            self.switch_to(0);
        }
        self.read_shown();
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
        self.notices.add(self.now, text, false);
    }

    /// Shows a notice in the style of an error, and for longer.
    pub(super) fn error_notice(&mut self, text: &str) {
        self.notices.add(self.now, text, true);
    }

    /// Hides the notices.
    pub(super) fn dismiss_notices(&mut self) {
        self.shows_start_hints = false;
        self.notices.dismiss();
    }

    /// Requests what is missing near the visible part of the current room, the first load of some other rooms, and the
    /// saving of reading positions.
    pub(super) fn want(&mut self) {
        self.end_typing();
        self.want_list();
        self.want_thread();
        self.effects.extend(self.inbox.wanted().map(Effect::Request));
        self.want_transcripts_and_positions();
    }

    fn want_transcripts_and_positions(&mut self) {
        let in_first_load =
            self.rooms.iter().filter(|room| !room.transcript.is_loaded() && room.transcript.is_loading());
        let mut free_slots = MAX_FIRST_LOADS.saturating_sub(in_first_load.count());
        for room in self.rooms.iter_mut().filter(|room| room.is_open()) {
            self.effects.extend(room.report_position(&self.state));

            let is_current = Some(&room.name) == self.current.as_ref();
            let is_first_load = !room.transcript.is_loaded();
            let may_preload = is_first_load && free_slots > 0 && !room.transcript.is_loading();
            if !is_current && !may_preload {
                continue;
            }
            if is_first_load {
                free_slots = free_slots.saturating_sub(1);
            }
            let horizon = room.horizon();
            if let Some((number, load)) = room.transcript.wanted() {
                if is_first_load {
                    self.effects.push(Effect::Request(IoRequest::TopicAndFuture { room: room.name.clone(), horizon }));
                }
                self.effects.push(Effect::Request(IoRequest::Load { room: room.name.clone(), number, load, horizon }));
            }
        }
    }

    /// Requests what is updated once a second.
    pub(super) fn tick(&mut self) {
        self.notify_of_deferred();
        self.drop_expired();
        self.inbox.tick();
        self.list_reload.tick();
        let Some(room) = self.room_mut().filter(|room| room.is_open()) else { return };
        let name = room.name.clone();
        let names_stale = std::mem::take(&mut room.names_stale);
        let keys = room.active_transcript().unsettled();
        let has_peers = room.info.as_ref().is_some_and(|info| info.peers > 0);
        // No event tells of a member behind a peer, or of the nick of one who has not written.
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
