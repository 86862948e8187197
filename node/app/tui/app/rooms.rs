//! The list of rooms, the current one, and what is remembered of each.

use distchat_node::{Key, RoomInfo, RoomName};

use super::App;
use crate::client::memory::{Memory, RoomMemory};
use crate::client::slash::has_secret;
use crate::tui::input::history::History;
use crate::tui::room::RoomView;

impl App {
    pub(super) fn open(&mut self, name: RoomName) {
        match self.room_named(&name) {
            // What was requested while the room was down may have failed.
            Some(room) => room.transcript.refresh(),
            None => {
                let memory = self.memory.rooms.get(name.as_str()).cloned().unwrap_or_default();
                let mut room = RoomView::new(name);
                // In a new conversation, everything is unread.
                room.read = memory.read.or(room.name.is_conversation().then_some(Key::MIN));
                room.draft = memory.draft;
                room.selected = memory.selected;
                room.transcript.muted = memory.muted;
                room.place = memory.place;
                self.rooms.push(room);
            }
        }
    }

    /// Whether an open room stays out of the list. The node opens conversations by itself, also if nothing is new in them.
    pub(super) fn is_hidden(&self, info: &RoomInfo) -> bool {
        info.name.is_conversation()
            && self.memory.rooms.get(info.name.as_str()).map_or(0, |room| room.hidden_at) == info.messages
    }

    /// Removes a room that is no longer open, and remembers it for the next time.
    pub(super) fn close(&mut self, name: &RoomName) {
        let Some(at) = self.rooms.iter().position(|room| room.name == *name) else { return };
        let mut room = self.rooms.remove(at);
        let was_current = self.current.take_if(|current| current == name).is_some();
        if was_current {
            room.draft = self.editor.take();
        }
        let hidden_at = room.info.as_ref().filter(|_| name.is_conversation()).map_or(0, |info| info.messages);
        self.memory.rooms.insert(name.as_str().to_owned(), RoomMemory { hidden_at, ..room.memory(None) });
        if was_current && let Some(room) = self.rooms.last().map(|room| room.name.clone()) {
            self.switch(&room);
        }
    }

    /// Restores what the previous run remembered. Must be called before any room is open.
    pub(crate) fn remember(&mut self, memory: Memory) {
        self.history = History::new(memory.typed.clone());
        self.memory = memory;
    }

    /// Lists the rooms to open at the start, and returns them. Unless `rooms` were given on purpose, the chat goes on in
    /// those that the user was in. Whatever is typed from now on is meant for the current one.
    pub(crate) fn begin(&mut self, rooms: &[RoomName], are_given: bool) -> Vec<RoomName> {
        let remembered = self.memory.open_rooms();
        let goes_on = !are_given && !remembered.is_empty();
        let rooms = if goes_on { remembered } else { rooms.to_vec() };
        let last = self.memory.current.as_deref().filter(|_| goes_on);
        let current = rooms.iter().find(|room| Some(room.as_str()) == last).or(rooms.first()).cloned();
        rooms.iter().for_each(|room| self.open(room.clone()));
        self.rooms.iter_mut().for_each(|room| room.wanted = Some(true));
        current.iter().for_each(|room| self.switch(room));
        rooms
    }

    /// Returns what the next run should remember.
    pub(crate) fn memory(&mut self) -> &Memory {
        for (place, room) in self.rooms.iter().enumerate() {
            let mut memory = room.memory(Some(place));
            if self.current.as_ref() == Some(&room.name) {
                memory.draft = self.editor.text();
            }
            self.memory.rooms.insert(room.name.as_str().to_owned(), memory);
        }
        self.memory.rooms.values_mut().filter(|room| has_secret(&room.draft)).for_each(|room| room.draft.clear());
        self.memory.current = self.current.as_ref().map(ToString::to_string);
        self.memory.typed = self.history.lines().to_vec();
        &self.memory
    }

    /// Makes another room the current one.
    pub(crate) fn switch(&mut self, name: &RoomName) {
        if self.current.as_ref() == Some(name) {
            return;
        }
        // What was typed while no room was open stays in the input.
        if self.current.is_some() {
            let draft = self.editor.take();
            if let Some(room) = self.room_mut() {
                room.draft = draft;
                if room.is_done_with_line() {
                    room.read_line = None;
                }
            }
        }
        (self.completion, self.astray) = (None, false);
        if self.room_named(name).is_none() {
            self.open(name.clone());
        }
        self.current = Some(name.clone());
        if let Some(room) = self.room_mut() {
            room.names_stale = true;
            room.mark_unread();
            let draft = std::mem::take(&mut room.draft);
            if self.editor.is_empty() {
                self.editor.insert(&draft);
            } else {
                self.history.add(&draft);
            }
        }
    }

    /// Switches to the room `step` places further down the list.
    pub(super) fn switch_by(&mut self, step: isize) {
        let at = self.rooms.iter().position(|room| Some(&room.name) == self.current.as_ref()).unwrap_or(0);
        let count = isize::try_from(self.rooms.len()).unwrap_or(0);
        if count > 0 {
            let next = (isize::try_from(at).unwrap_or(0) + step).rem_euclid(count);
            self.switch_to(usize::try_from(next).unwrap_or(0));
        }
    }

    pub(super) fn switch_to(&mut self, at: usize) {
        if let Some(name) = self.rooms.get(at).map(|room| room.name.clone()) {
            self.switch(&name);
        }
    }

    /// Switches to another room with unread messages, preferably one in which the user is mentioned. If there is none,
    /// goes to the line above the new messages of this room.
    pub(super) fn go_to_news(&mut self) {
        let others = self.rooms.iter().filter(|room| Some(&room.name) != self.current.as_ref());
        let news = others.filter(|room| room.unread > 0).max_by_key(|room| room.mentions > 0);
        if let Some(name) = news.map(|room| room.name.clone()) {
            return self.switch(&name);
        }
        let Some(room) = self.room_mut() else { return };
        room.mark_unread();
        match room.read_line.filter(|line| !room.transcript.is_last(*line)) {
            Some(line) => room.transcript.jump(line),
            None => self.notice("there are no new messages", false),
        }
    }
}
