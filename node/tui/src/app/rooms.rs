//! The list of rooms, the current one, and what is remembered of each.

use distchat_client::base::memory::Memory;
use distchat_client::execute::session::{PrivateStart, SessionOptions};
use distchat_client::model::command::Command;
use distchat_node::{Key, RoomName, StateChange};

use super::list::Destination;
use super::typed::NOTHING_SELECTED;
use super::{App, Effect, IoRequest, popup::Popup};
use crate::input::history::InputHistory;
use crate::lists::ListSource;
use crate::room::{ReadingPause, RoomView};

impl App {
    /// Adds a room to the list. One that is listed already is loaded again.
    pub(super) fn list_room(&mut self, name: RoomName) {
        match self.rooms.named_mut(&name) {
            // What was requested while the room was down may have failed.
            Some(room) => room.mark_stale(),
            None => {
                self.hints.closed_rooms.retain(|closed| *closed != name);
                let mut room = RoomView::new(name);
                self.remembered.recall(&mut room);
                room.thread = self.remembered.thread_of_draft(&room.name).map(|key| self.thread_view(&room.name, key));
                room.apply_state(&self.node.state);
                self.rooms.push(room);
            }
        }
    }

    /// Takes a change that any front end has made.
    pub(super) fn state_changed(&mut self, change: &StateChange) {
        // This comes first, because the change may remove a room's lifetime.
        self.remembered.note_lifetimes(&self.node.state);
        let was_closed = change.room().is_some_and(|room| self.node.state.is_closed(room));
        self.node.state.apply(change);
        match change {
            StateChange::Closed { room, closed: true } => self.room_left(room),
            // A mention brings a closed room back, and its notification needs the room listed.
            StateChange::Joined(room) if was_closed => self.list_room(room.clone()),
            _ => {}
        }
        if let Some(name) = change.room()
            && let Some(room) = self.rooms.named_mut(name)
        {
            room.apply_state(&self.node.state);
            if matches!(change, StateChange::Muted { .. }) {
                room.mark_stale();
                self.list_reload.is_stale = true;
            }
        }
    }

    /// Drops the typed lines and topics that have expired in the rooms that forget. The node's events reload the transcripts.
    pub(super) fn drop_expired(&mut self) {
        for (name, lifetime) in self.node.state.lifetimes() {
            let is_over = |key: Key| key.time.millis() + lifetime.millis() <= self.now;
            self.input.history.expire(name, lifetime, self.now);
            if let Some(room) = self.rooms.named_mut(name) {
                room.topic.take_if(|topic| is_over(topic.key));
                room.notes.drop_topics(is_over);
            }
        }
    }

    /// Saves a room as joined, so that later starts open it. A listed room may not be joined yet: another program may have
    /// opened it only to read it.
    pub(super) fn save_as_joined(&mut self, name: &RoomName) {
        if !self.node.state.joined.contains(name) {
            self.request(IoRequest::ChangeState(StateChange::Joined(name.clone())));
        }
    }

    /// Returns the reading positions that the node does not know yet.
    pub(crate) fn unsaved_positions(&self) -> Vec<StateChange> {
        self.rooms.iter().filter_map(|room| room.unsaved_position(&self.node.state)).collect()
    }

    /// Takes a room off the list, and keeps its draft and reading position.
    pub(super) fn unlist_room(&mut self, name: &RoomName) {
        let was_current = self.rooms.is_current(name);
        let Some(mut room) = self.rooms.remove(name) else { return };
        if was_current {
            room.draft = self.input.editor.take();
        }
        self.remembered.keep(&room);
        if let Some(position) = room.unsaved_position(&self.node.state) {
            self.request(IoRequest::ChangeState(position));
        }
        if was_current && let Some(room) = self.rooms.iter().next_back().map(|room| room.name.clone()) {
            self.switch(&room);
        }
    }

    /// Restores what the previous run remembered. Must be called before any room is open.
    pub(crate) fn restore_memory(&mut self, memory: Memory) {
        self.input.history = InputHistory::new(memory.typed.clone());
        self.remembered.restore(memory);
    }

    /// Lists the first rooms, and returns the one to open before all others. Whatever is typed from now on is meant for it.
    pub(crate) fn begin(&mut self, options: &SessionOptions, private_start: Option<&PrivateStart>) -> Option<RoomName> {
        let rooms = options.first_rooms(&self.node.state, private_start);
        let last_shown = if options.rooms_are_given { None } else { self.remembered.memory().current.as_deref() };
        let last_room = rooms.iter().find(|room| Some(room.as_str()) == last_shown);
        let current = match private_start {
            Some(private_start) => last_room.filter(|room| !room.is_public()).or(private_start.room.as_ref()).cloned(),
            None => last_room.or(rooms.first()).cloned(),
        };
        for room in &rooms {
            self.list_room(room.clone());
            self.save_as_joined(room);
        }
        if let Some(room) = &current {
            self.switch(room);
        }
        // The node opens private rooms by itself.
        let public = self.node.state.joined.iter().filter(|room| room.is_public());
        self.hints.closed_rooms = public.filter(|room| !self.rooms.contains(room)).cloned().collect();
        let others = rooms.into_iter().filter(|room| Some(room) != current.as_ref());
        self.rooms.open_later(others.collect());
        current
    }

    /// Returns what the next run should remember.
    pub(crate) fn updated_memory(&mut self) -> &Memory {
        self.remembered.note_lifetimes(&self.node.state);
        self.remembered.update(&self.rooms, &self.input);
        self.remembered.memory()
    }

    /// Makes another room the current one.
    pub(crate) fn switch(&mut self, name: &RoomName) {
        if self.rooms.is_current(name) {
            return;
        }
        // What was typed while no room was open stays in the input.
        if self.rooms.current_name().is_some() {
            self.put_current_room_aside();
        }
        // These lists would act in another room than the one for which they were opened.
        if let Some(Popup::List(list)) = &self.popup
            && matches!(list.source, ListSource::Invitees(_) | ListSource::Person(_))
        {
            self.popup = None;
        }
        self.input.completion = None;
        self.room_switch.user_knows_room();
        if !self.rooms.contains(name) {
            self.list_room(name.clone());
        }
        self.rooms.set_current(name.clone());
        // The status bar counts the members, so they must not wait for the next tick.
        if self.room().is_some_and(RoomView::is_open) {
            self.request(IoRequest::Members(name.clone()));
        }
        if let Some(room) = self.room_mut() {
            room.enter();
            let draft = std::mem::take(&mut room.draft);
            if self.input.editor.is_empty() {
                self.input.editor.insert(&draft);
            } else {
                // The input has a text already, so Up brings the draft back.
                self.input.history.add(&draft, Some(name));
            }
        }
    }

    /// Keeps the input as the draft of the current room, which is about to leave the screen.
    fn put_current_room_aside(&mut self) {
        let draft = self.input.editor.take();
        let Some(room) = self.room_mut() else { return };
        // A thread stays open only for a draft, which is a reply in it.
        if draft.is_empty() {
            room.close_thread();
        }
        room.draft = draft;
        if room.is_done_with_divider() {
            room.unread_divider = None;
        }
    }

    /// Goes to a line and selects it. A reply is shown in its thread. The room's unread lines stay unread.
    pub(super) fn jump(&mut self, to: &Destination) {
        if !self.rooms.contains(&to.room) {
            self.effects.push(Effect::Command(Command::Join(to.room.clone())));
        }
        self.switch(&to.room);
        if to.is_reply && self.reads_by_thread(&to.room) {
            self.open_thread(to.key);
        } else if let Some(room) = self.room_mut() {
            room.close_thread();
        }
        if let Some(room) = self.room_mut() {
            room.selected = Some(to.key);
            room.reading_pause.get_or_insert(ReadingPause::Jumped);
            room.move_unread_divider();
            room.catch_up.release_view();
            room.active_transcript_mut().jump_to_text(to.key, to.matched.clone());
        }
    }

    /// Marks the room or the thread as unread from the selected line, or else from the last one by others.
    pub(super) fn mark_as_unread(&mut self) {
        let position = self.room().and_then(|room| room.unsaved_position(&self.node.state));
        let Some(room) = self.room_mut() else { return };
        let selected = room.selected.take();
        let entries = room.active_transcript().entries();
        let from =
            selected.or_else(|| entries.values().rfind(|line| !line.is_by_user() && !line.muted).map(|line| line.key));
        let Some(key) = from else {
            return self.error_notice(NOTHING_SELECTED);
        };
        let is_read_in_thread = match &room.thread {
            Some(thread) => thread.has_marks && key != thread.key,
            None => entries.get(&key).is_some_and(|line| line.folded),
        };
        if is_read_in_thread {
            return self.mark_reply_unread(key);
        }
        // A reading position that reached the node after the mark would undo the mark. So the position stops moving,
        // and one request carries both, in order.
        room.reading_pause = Some(ReadingPause::MarkedUnread);
        let room = room.name.clone();
        self.notice(&format!("{} is marked as unread", self.node.teams.shown(&room)));
        self.request(IoRequest::MarkUnread { position, mark: StateChange::Unread { room, from } });
    }

    /// Switches to the room `step` places further down the list.
    pub(super) fn switch_by(&mut self, step: isize) {
        let at = self.rooms.current_index().unwrap_or(0);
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
    /// goes to this room's unread divider, or else to its late messages, or else to the inbox.
    pub(super) fn go_to_news(&mut self) {
        let others = self.rooms.iter().filter(|room| !self.rooms.is_current(&room.name));
        let news = others.filter(|room| room.has_news()).max_by_key(|room| room.mentions > 0);
        if let Some(name) = news.map(|room| room.name.clone()) {
            if let Some(room) = self.rooms.named_mut(&name) {
                room.forget_view();
            }
            return self.switch(&name);
        }
        let has_items = self.inbox.count() > 0;
        let Some(room) = self.room_mut() else { return };
        room.close_thread();
        room.catch_up.release_view();
        room.move_unread_divider();
        match room.unread_divider.filter(|divider| !room.transcript.is_last(*divider)) {
            Some(divider) => room.transcript.jump(divider),
            None if room.transcript.unseen_late_count() > 0 => self.go_to_late(),
            None if has_items => self.open_inbox(),
            None => self.notice("there are no new messages"),
        }
    }
}
