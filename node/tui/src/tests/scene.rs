//! A chat on a screen in memory, with a simulated history in place of the library.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers, MouseButton, MouseEvent, MouseEventKind};
use distchat_client::base::clock::Clock;
use distchat_client::execute::session::SessionOptions;
use distchat_client::model::command::Command;
use distchat_client::model::view::{self, UnreadCount, ViewChange};
use distchat_client::rpc::Problem;
use distchat_node::{
    AuthorId, Change, Code, Key, Line, Member, MessageId, Post, ProfileState, RoomInfo, RoomName, RoomState,
    StateChange, SyncState, Timestamp, Unread, Update,
};
use distchat_samples::{NOON, author, fingerprint, room_name};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::app::done::EffectResult;
use crate::app::draw;
use crate::app::{App, Effect, IoRequest};
use crate::room::Fetched;
use crate::terminal::gate;
use crate::theme::{Theme, ThemeChoice};
use crate::transcript::{Load, Loaded};

/// The user's own author number.
pub(super) const OWN: u8 = 1;

/// A chat that a test can play.
pub(super) struct Scene {
    pub(super) app: App,
    terminal: Terminal<TestBackend>,
    /// The last frame.
    pub(super) shown: Buffer,
    pub(super) history: BTreeMap<RoomName, BTreeMap<Key, Line>>,
    /// The node's state.
    pub(super) state: ProfileState,
    pub(super) members: Vec<Member>,
    pub(super) sync: SyncState,
    pub(super) missing: u64,
    /// The user's name in all rooms.
    pub(super) nick: Option<&'static str>,
    /// The effects that the scene does not answer by itself.
    pub(super) effects: Vec<Effect>,
    /// Whether loads wait for [`Scene::answer`].
    pub(super) slow: bool,
    pub(super) waiting: Vec<Effect>,
    late_and_read: BTreeMap<RoomName, Vec<Key>>,
    /// The rooms that the view counts.
    counted: BTreeSet<RoomName>,
    pub(super) now: u64,
}

/// The name of author `n`.
pub(super) fn nick(n: u8) -> &'static str {
    ["nobody", "me", "ana", "bob", "carol", "dave"][usize::from(n)]
}

pub(super) fn member(n: u8, nick: &str, online: bool) -> Member {
    Member {
        author: who(n),
        nick: nick.to_owned(),
        nick_shared: false,
        online,
        own: n == OWN,
        forked: false,
        messages: 1,
        missing: 0,
    }
}

/// Returns the id of author `n`. Ids differ in their first digits.
pub(super) fn who(n: u8) -> AuthorId {
    author(n.wrapping_mul(0x35).wrapping_add(0xa1))
}

/// Returns a message by author `by`, `second` seconds after [`NOON`].
pub(super) fn message(second: u64, by: u8, text: &str) -> Line {
    let time = Timestamp::from_millis(NOON + second * 1000);
    let mut id = [by; 32];
    id[..8].copy_from_slice(&second.to_be_bytes());
    let mut line = distchat_samples::line_at(Key { time, id: MessageId(id) }, who(by), nick(by), second, text);
    line.own = by == OWN;
    line
}

fn app() -> App {
    App::new(who(OWN), Theme::new(ThemeChoice::Dark), Clock::utc(), NOON)
}

impl Scene {
    pub(super) fn new(width: u16, height: u16) -> Self {
        let mut scene = Self {
            app: app(),
            terminal: Terminal::new(TestBackend::new(width, height)).unwrap(),
            shown: Buffer::empty(Rect::new(0, 0, width, height)),
            history: BTreeMap::new(),
            state: ProfileState::default(),
            members: (1..=4).map(|n| member(n, nick(n), n < 4)).collect(),
            sync: SyncState::InSync,
            missing: 0,
            nick: Some(nick(OWN)),
            effects: Vec::new(),
            slow: false,
            waiting: Vec::new(),
            late_and_read: BTreeMap::new(),
            counted: BTreeSet::new(),
            now: NOON + 3_600_000,
        };
        scene.perform(Effect::Request(IoRequest::Inbox { wanted: 0, mentions_only: false }));
        scene.open("general");
        scene.app.switch(&room_name("general"));
        scene
    }

    /// Reports a room as open, with the history that it has.
    pub(super) fn open(&mut self, name: &str) {
        self.history.entry(room_name(name)).or_default();
        self.room(name, RoomState::Open);
    }

    /// Makes the user enter a room.
    pub(super) fn joins(&mut self, name: &str) {
        self.types(&format!("/join {name}"));
        self.press(KeyCode::Enter);
        self.open(name);
    }

    /// Reports a change of a room's state.
    pub(super) fn room(&mut self, name: &str, state: RoomState) {
        self.app.event(Update::Room { room: room_name(name), messages: 0, fingerprint: fingerprint(7), state });
    }

    /// Ends the chat and starts it again, without any rooms.
    pub(super) fn begin_again(&mut self) {
        let memory = self.app.updated_memory().clone();
        for change in self.app.unsaved_positions() {
            self.change_state(change);
        }
        self.app = app();
        self.app.restore_memory(memory);
        self.app.done(EffectResult::State(self.state.clone()));
    }

    /// Begins the chat with these options, and returns the rooms that it lists.
    pub(super) fn begin(&mut self, rooms: &[RoomName], rooms_are_given: bool) -> Vec<RoomName> {
        let options = SessionOptions {
            rooms: rooms.to_vec(),
            rooms_are_given,
            nick: None,
            linger: Default::default(),
            linger_is_given: false,
            download_dir: None,
            requests: false,
            attached: None,
            second_window: None,
        };
        self.app.begin(&options, None);
        for effect in std::mem::take(&mut self.app.effects) {
            self.perform(effect);
        }
        self.app.rooms.iter().map(|room| room.name.clone()).collect()
    }

    /// Changes the node's state, as any front end can.
    pub(super) fn change_state(&mut self, change: StateChange) {
        if self.state.apply(&change) {
            self.update(Update::State(change));
        }
    }

    /// Mutes or unmutes author `n` in the current room.
    pub(super) fn mute(&mut self, n: u8, muted: bool) {
        self.change_state(StateChange::Muted {
            room: self.app.rooms.current_name().cloned().unwrap(),
            author: who(n),
            muted,
        });
        self.settle();
    }

    /// Makes another client leave a room.
    pub(super) fn left(&mut self, name: &str) {
        self.change_state(StateChange::Left { room: room_name(name), messages: 9 });
        self.room(name, RoomState::Left);
    }

    /// Ends the chat and starts it again, with the same rooms open.
    pub(super) fn restart(&mut self) {
        self.begin_again();
        for name in self.history.keys().map(ToString::to_string).collect::<Vec<_>>() {
            self.open(&name);
        }
        self.app.switch(&room_name("general"));
        self.settle();
    }

    /// Adds messages that were in the history before.
    pub(super) fn with_history(mut self, messages: impl IntoIterator<Item = Line>) -> Self {
        let room = self.history.entry(room_name("general")).or_default();
        room.extend(messages.into_iter().map(|message| (message.key, message)));
        self.settle();
        self
    }

    /// Makes a message arrive.
    pub(super) fn arrives(&mut self, message: Line) {
        self.arrives_in("general", message);
    }

    /// Makes a message arrive, without drawing anything.
    pub(super) fn comes(&mut self, message: Line) {
        self.comes_in("general", message);
    }

    /// Makes a message arrive in that room, without drawing anything.
    pub(super) fn comes_in(&mut self, room: &str, message: Line) {
        let room = room_name(room);
        let history = self.history.entry(room.clone()).or_default();
        let mut line = message;
        if let Some(quote) = &mut line.quote {
            quote.line = history.get(&quote.key).cloned().map(Box::new);
        }
        line.among_read = line.delay.is_some() && Some(line.key) <= self.state.read(&room);
        history.insert(line.key, line.clone());
        line.muted = self.state.is_muted(&room, line.author);
        let is_unread = line.delay.is_some() || Some(line.key) > self.state.read(&room);
        let is_news = is_unread && !line.own && !line.muted && !line.future;
        let notifies = is_news && self.nick.is_some_and(|nick| line.is_for(&room, nick));
        self.update(Update::Line { room: room.clone(), change: Change::Added(line.clone().into()) });
        if notifies {
            self.update(Update::Notification { room, line: line.into() });
        }
    }

    /// Makes author `by` react to a line, without drawing anything.
    pub(super) fn reacts(&mut self, by: u8, to: Key, emoji: &str) {
        let room = room_name("general");
        let line = self.history.get_mut(&room).unwrap().get_mut(&to).unwrap();
        if line.reactions.iter().all(|known| known.emoji != emoji) {
            line.reactions.push(serde_json::from_value(serde_json::json!({"emoji": emoji, "authors": []})).unwrap());
        }
        line.reactions.iter_mut().find(|known| known.emoji == emoji).unwrap().authors.push(who(by));
        let changed = Arc::new(line.clone());
        self.update(Update::Line { room, change: Change::Changed(changed) });
    }

    pub(super) fn arrives_in(&mut self, room: &str, message: Line) {
        self.comes_in(room, message);
        self.settle();
    }

    pub(super) fn key(&mut self, code: KeyCode, modifiers: KeyModifiers) {
        self.app.key(KeyEvent::new(code, modifiers));
        self.settle();
    }

    pub(super) fn press(&mut self, code: KeyCode) {
        self.key(code, KeyModifiers::NONE);
    }

    pub(super) fn click(&mut self, column: u16, row: usize) {
        let kind = MouseEventKind::Down(MouseButton::Left);
        let row = row as u16;
        self.app.mouse(MouseEvent { kind, column, row, modifiers: KeyModifiers::NONE });
        self.settle();
    }

    pub(super) fn types(&mut self, text: &str) {
        for c in text.chars() {
            self.press(KeyCode::Char(c));
        }
    }

    pub(super) fn resize(&mut self, width: u16, height: u16) {
        self.terminal.backend_mut().resize(width, height);
        self.settle();
    }

    /// Draws and answers the chat's requests until there are no more.
    pub(super) fn settle(&mut self) {
        let mut polled = false;
        for _ in 0..100 {
            self.draw();
            self.app.tick();
            self.app.request_what_is_due();
            let mut effects = std::mem::take(&mut self.app.effects);
            // The chat repeats these as long as there are no receipts, or there are peers.
            effects
                .retain(|effect| !matches!(effect, Effect::Request(IoRequest::Unsettled { .. } | IoRequest::Contacts)));
            // And it asks for the members as long as it has peers.
            let rests = effects.iter().all(|effect| matches!(effect, Effect::Request(IoRequest::Members(_)))) && polled;
            if effects.is_empty() || rests {
                return;
            }
            polled = effects.iter().all(|effect| matches!(effect, Effect::Request(IoRequest::Members(_))));
            for effect in effects {
                self.perform(effect);
            }
        }
        panic!("the chat does not come to rest: {:?}", self.app.effects);
    }

    /// Answers the waiting loads.
    pub(super) fn answer(&mut self) {
        for effect in std::mem::take(&mut self.waiting) {
            self.load(effect);
        }
        self.settle();
    }

    fn perform(&mut self, effect: Effect) {
        match effect {
            Effect::Request(IoRequest::Load { .. }) if self.slow => self.waiting.push(effect),
            Effect::Request(IoRequest::Load { .. }) => self.load(effect),
            Effect::Request(IoRequest::SavePosition { room, position }) => {
                self.late_and_read.insert(room.clone(), self.late_lines(&room));
                self.change_state(position);
                self.app.done(EffectResult::PositionReported { room, is_saved: true });
            }
            Effect::Count(room) => {
                self.counted.insert(room.clone());
                self.count(room);
            }
            Effect::Request(IoRequest::Inbox { .. }) => {
                self.app.done(EffectResult::Inbox(Err(Problem::new(Code::Closed, "no inbox"))))
            }
            Effect::Request(IoRequest::LoadState) => self.app.done(EffectResult::State(self.state.clone())),
            Effect::Request(IoRequest::ChangeState(change)) => self.change_state(change),
            Effect::Request(IoRequest::MarkUnread { position, mark }) => {
                if let Some(position) = position {
                    self.change_state(position);
                }
                self.change_state(mark);
            }
            Effect::Request(IoRequest::Members(room)) => {
                let fetched = Fetched::Members { members: self.members.clone(), may_miss_some: false };
                self.app.done(EffectResult::Fetched(room, fetched))
            }
            Effect::Request(IoRequest::TopicAndFuture { room, .. }) => {
                self.app.done(EffectResult::Fetched(room, Fetched::TopicAndFuture(None, Vec::new())))
            }
            effect => {
                match (&effect, self.app.rooms.current_name().cloned()) {
                    (Effect::Command(Command::Join(room)), _) => self.change_state(StateChange::Joined(room.clone())),
                    (Effect::Command(Command::Leave(None)), Some(room)) => {
                        self.change_state(StateChange::Left { room, messages: 9 });
                    }
                    _ => {}
                }
                self.effects.push(effect);
            }
        }
    }

    /// Passes an update to the chat, and has its room counted again as the view does.
    fn update(&mut self, update: Update) {
        let room = view::counted_room(&update).filter(|room| self.counted.contains(*room)).cloned();
        self.app.update(update);
        if let Some(count) = room.map(Effect::Count)
            && !self.app.effects.contains(&count)
        {
            self.app.effects.push(count);
        }
    }

    /// A node tells these by their time of arrival.
    fn late_lines(&self, room: &RoomName) -> Vec<Key> {
        let lines = self.history.get(room).into_iter().flat_map(|lines| lines.values());
        lines.filter(|line| line.delay.is_some()).map(|line| line.key).collect()
    }

    fn count(&mut self, room: RoomName) {
        let late = self.late_lines(&room);
        self.late_and_read.entry(room.clone()).or_insert_with(|| late.clone());
        let info = self.info(&room);
        let dated = |line: &Line| {
            let mut line = line.clone();
            line.future = line.key.time > info.horizon;
            line
        };
        let Some(history) = self.history.get(&room) else { return };
        let mut lines = self.with_mutes(&room, history.values().map(dated).collect());
        let read = self.state.read(&room);
        let seen = &self.late_and_read[&room];
        let is_new = |line: &Line| Some(line.key) > read || late.contains(&line.key) && !seen.contains(&line.key);
        lines.retain(is_new);
        let unread = Unread::among(&lines, read.and(Some(Key::MIN)), &info);
        self.app.done(EffectResult::View(ViewChange::Counted(UnreadCount { room, unread, is_outdated: false })));
    }

    fn with_mutes(&self, room: &RoomName, mut lines: Vec<Line>) -> Vec<Line> {
        for line in &mut lines {
            line.muted = self.state.is_muted(room, line.author);
        }
        lines
    }

    /// Loads messages as the library does.
    fn load(&mut self, effect: Effect) {
        let Effect::Request(IoRequest::Load { room, number, load, horizon }) = effect else { return };
        let Some(all) = self.history.get(&room) else {
            let result = Err(Problem::new(Code::RoomNotOpen, "the room is not open"));
            return self.app.done(EffectResult::Loaded { room, number, result });
        };
        let mut loaded = Loaded::default();
        let before = |key: Key, count: usize| -> Vec<Line> {
            let mut found: Vec<Line> = all.range(..key).rev().take(count).map(|(_, message)| message.clone()).collect();
            found.reverse();
            found
        };
        let after = |key: Key, count: usize| -> Vec<Line> {
            all.range(key.next()..horizon).take(count).map(|(_, message)| message.clone()).collect()
        };
        match load {
            Load::Newest(count) => {
                loaded.lines = before(horizon, count);
                loaded.from_start = loaded.lines.len() < count;
                loaded.to_end = true;
            }
            Load::Before(key, count) => {
                loaded.lines = before(key, count);
                loaded.from_start = loaded.lines.len() < count;
            }
            Load::After(key, count) => {
                loaded.lines = after(key, count);
                loaded.to_end = loaded.lines.len() < count;
            }
            Load::Around(key, count) => {
                loaded.lines = before(key.next(), count);
                loaded.from_start = loaded.lines.len() < count;
                let behind = after(key, count);
                loaded.to_end = behind.len() < count;
                loaded.lines.extend(behind);
            }
        }
        loaded.roots = loaded.lines.iter().filter_map(|line| all.get(&line.thread?).cloned()).collect();
        loaded.lines = self.with_mutes(&room, loaded.lines);
        self.app.done(EffectResult::Loaded { room, number, result: Ok(loaded) });
    }

    pub(super) fn draw(&mut self) {
        let infos = self.history.keys().map(|name| self.info(name)).collect();
        self.app.set_status(infos, 2, self.now);
        let app = &mut self.app;
        let frame = self.terminal.draw(|frame| {
            draw::draw(frame, app);
            gate::sanitize(frame.buffer_mut());
        });
        // The buffer of the test backend differs from a terminal: it keeps the second half of a wide character that was
        // overwritten.
        self.shown = frame.unwrap().buffer.clone();
    }

    fn info(&self, name: &RoomName) -> RoomInfo {
        RoomInfo {
            name: name.clone(),
            messages: 9,
            peers: 2,
            state: RoomState::Open,
            fingerprint: fingerprint(7),
            nick: self.nick.map(str::to_owned),
            sync: self.sync,
            missing: self.missing,
            horizon: Timestamp::from_millis(self.now + 120_000),
        }
    }

    /// Returns the rows of the screen.
    pub(super) fn rows(&self) -> Vec<String> {
        let buffer = &self.shown;
        let row = |y: u16| -> String {
            let mut text = String::new();
            let mut skip = 0;
            for x in 0..buffer.area.width {
                let symbol = buffer[(x, y)].symbol();
                if skip > 0 {
                    skip -= 1;
                    continue;
                }
                text.push_str(symbol);
                skip = crate::wrap::cells(symbol).saturating_sub(1);
            }
            text.trim_end().to_owned()
        };
        (0..buffer.area.height).map(row).collect()
    }

    pub(super) fn screen(&self) -> String {
        self.rows().join("\n")
    }

    /// Returns the text on the screen without line breaks, borders and spaces between columns.
    pub(super) fn prose(&self) -> String {
        let rows = self.rows();
        let words = rows.iter().flat_map(|row| row.split(|c: char| c.is_whitespace() || "│·".contains(c)));
        words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
    }

    /// Returns the rows of the transcript alone.
    pub(super) fn transcript(&self) -> Vec<String> {
        let buffer = &self.shown;
        let wide = buffer.area.width;
        self.rows()
            .into_iter()
            .skip(usize::from(buffer.area.height >= 8))
            .take(self.app.mouse_map.height)
            .map(|row| {
                // Leave out the lists beside it.
                let mut parts = row.split('│');
                if wide >= 70 {
                    parts.next();
                }
                parts.take(2).collect::<Vec<_>>().join("│").trim_end().to_owned()
            })
            .collect()
    }

    #[track_caller]
    pub(super) fn shows(&self, text: &str) {
        assert!(self.screen().contains(text), "there is no {text:?} in\n{}", self.screen());
    }

    #[track_caller]
    pub(super) fn shows_not(&self, text: &str) {
        assert!(!self.screen().contains(text), "there is {text:?} in\n{}", self.screen());
    }

    /// Returns the messages that the user has sent.
    pub(super) fn posted(&mut self) -> Vec<Post> {
        std::mem::take(&mut self.effects)
            .into_iter()
            .filter_map(|effect| if let Effect::Post { post, .. } = effect { Some(post) } else { None })
            .collect()
    }
}
