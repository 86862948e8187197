//! What the chat keeps for its next run, which is called its *memory*: the current room, each room's draft with its thread and
//! selection, and the input history. Secrets are left out, and so is what was typed in a room that forgets.

use std::collections::BTreeSet;

use distchat_client::base::memory::Memory;
use distchat_client::execute::slash::has_secret;
use distchat_node::{Key, ProfileState, RoomName};

use super::input::Input;
use super::room::RoomView;
use super::room_list::RoomList;

#[derive(Default)]
pub(super) struct Remembered {
    /// This also has the drafts of rooms that are not listed now.
    memory: Memory,
    /// The rooms that have had a lifetime in this run. The profile's state loses a room's lifetime when the user deletes the room.
    rooms_that_forget: BTreeSet<RoomName>,
}

impl Remembered {
    pub(super) fn restore(&mut self, memory: Memory) {
        self.memory = memory;
    }

    pub(super) fn memory(&self) -> &Memory {
        &self.memory
    }

    /// Notes which rooms forget, so that what is typed in them stays off the disk. Call it before the state changes.
    pub(super) fn note_lifetimes(&mut self, state: &ProfileState) {
        self.rooms_that_forget.extend(state.lifetimes().map(|(room, _)| room.clone()));
    }

    /// Notes a room's draft and selection.
    pub(super) fn keep(&mut self, room: &RoomView) {
        let kept = self.memory.rooms.entry(room.name.as_str().to_owned()).or_default();
        kept.draft.clone_from(&room.draft);
        kept.selected = room.selected;
        kept.thread = room.thread.as_ref().map(|thread| thread.key);
    }

    /// Gives a room its draft and selection back.
    pub(super) fn recall(&self, room: &mut RoomView) {
        if let Some(kept) = self.memory.rooms.get(room.name.as_str()) {
            room.draft.clone_from(&kept.draft);
            room.selected = kept.selected;
            if !kept.draft.is_empty() {
                room.targets.lose();
            }
        }
    }

    /// Returns the thread that a room's draft answers.
    pub(super) fn thread_of_draft(&self, room: &RoomName) -> Option<Key> {
        self.memory.rooms.get(room.as_str()).filter(|kept| !kept.draft.is_empty())?.thread
    }

    pub(super) fn drafts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        self.memory.rooms.values_mut().map(|room| &mut room.draft)
    }

    /// Brings the memory up to date, and clears what must not be written to disk.
    pub(super) fn update(&mut self, rooms: &RoomList, input: &Input) {
        for room in rooms.iter() {
            self.keep(room);
        }
        if let Some(name) = rooms.current_name()
            && let Some(current) = self.memory.rooms.get_mut(name.as_str())
        {
            current.draft = input.editor.text();
        }
        let forgets = |name: &str| self.rooms_that_forget.iter().any(|room| room.as_str() == name);
        for (name, room) in &mut self.memory.rooms {
            if has_secret(&room.draft) || forgets(name) {
                room.draft.clear();
            }
        }
        self.memory.current = rooms.current_name().map(ToString::to_string);
        self.memory.typed = input.history.lines(|room| !forgets(room.as_str()));
    }
}
