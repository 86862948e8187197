//! Handles the events of the library.

use std::sync::Arc;

use distchat_client::escape::visible_start;
use distchat_client::private::report::PrivateReport;
use distchat_client::question::{Question, audience};
use distchat_client::report::{self, Report};
use distchat_node::{AuthorId, Change, Event, Line, RoomName, RoomState, Update};

use super::alerts::NOTIFICATION_CHARS;
use super::{App, IoRequest};
use crate::transcript::names::{MemberNames, NICK_CHARS};
use crate::transcript::notes::{Note, Notes};

impl App {
    pub(crate) fn update(&mut self, update: Update) {
        self.inbox.follow(&update);
        let report = match update {
            Update::Notification { room, line } => return self.notification(&room, line),
            Update::Transfer { room, .. } => return self.files_changed(&room),
            Update::State(change) => return self.state_changed(&change),
            Update::Line { room, change } => return self.change(&room, change),
            Update::Presence { room, typing } => return self.presence_changed(room, &typing),
            update => Report::of(update),
        };
        match report {
            Some(Report::Event(event)) => self.event(event),
            Some(Report::Revised { room, revision }) if revision.author == self.own => {
                self.own_revision(&room, &revision)
            }
            Some(report) if self.is_shown_in_transcript(&report) => {}
            Some(Report::Private(private)) => self.private_news(&private),
            _ => {}
        }
    }

    fn change(&mut self, name: &RoomName, change: Change) {
        self.list_follows(name, &change);
        if let Some(thread) = self.rooms.named_mut(name).and_then(|room| room.thread.as_mut()) {
            thread.follow(&change);
        }
        let user = self.own;
        match (change, self.rooms.named_mut(name)) {
            (Change::Added(line), _) => self.added(name, line),
            (Change::Changed(line), Some(room)) => match room.future.get_mut(&line.key) {
                Some(held) => *held = line,
                None if line.future && !line.own => {}
                None => room.transcript.changed(line, user),
            },
            (Change::Removed(key), Some(room)) => room.transcript.removed(key),
            (_, Some(room)) => room.transcript.refresh(),
            (_, None) => {}
        }
    }

    fn private_news(&mut self, private: &PrivateReport) {
        let (_, Some(text)) = private.text("/") else { return };
        match private {
            // The mark behind the message shows this.
            PrivateReport::Carried { .. } => return,
            // A proposed relay is shown as a question instead.
            PrivateReport::Relay(_) => return,
            PrivateReport::Invited(invitation) => {
                let excerpt = visible_start(&text, NOTIFICATION_CHARS);
                self.notify(invitation.from.author, invitation.key, "invitation".to_owned(), excerpt);
            }
            PrivateReport::Replaced { room, .. } => {
                // Enter must not send what was typed for the old key.
                let is_typing = self.rooms.is_current(room) && !self.input.editor.text().is_empty();
                if room.is_conversation() && is_typing && !self.room_switch.is_pending() {
                    let warning = format!("{text}.\nCheck what you have typed before you send it.");
                    self.ask(Some(room.clone()), Question::new("new key", warning));
                }
                if let Some(room) = self.rooms.named_mut(room) {
                    room.topic = None;
                    room.selected = None;
                    room.names_stale = true;
                    room.names = MemberNames::default();
                    room.notes = Notes::default();
                    room.thread = None;
                }
            }
            _ => {}
        }
        self.notice(&text);
    }

    /// Handles an event of the library.
    pub(crate) fn event(&mut self, event: Event) {
        match event {
            Event::Room { room, state, .. } => self.room_event(room, state),
            // The chat learns of these through `Update::Line`.
            Event::Message { .. } | Event::Reacted { .. } | Event::Receipt { .. } => {}
            Event::Topic { room, topic } => {
                let now = self.now;
                if let Some(room) = self.rooms.named_mut(&room)
                    && room.topic.as_ref().is_none_or(|known| known.key <= topic.key)
                    && topic.key < room.horizon()
                {
                    room.names_stale = true;
                    room.note(Note::Topic(topic.clone()), now);
                    room.topic = Some(topic);
                }
            }
            Event::Peer { .. } => {
                self.rooms.mark_names_stale();
            }
            Event::Synced { room, .. } | Event::Named { room, .. } => {
                if let Some(room) = self.rooms.named_mut(&room) {
                    room.names_stale = true;
                }
            }
            Event::ClockOff { offset_ms } => {
                self.node.clock_offset_ms = Some(offset_ms);
                self.error_notice(&report::clock_off(offset_ms));
            }
            Event::Forked { room, author } => {
                let who = self.who(&room, author);
                self.notice(&report::forked(&room, &who));
            }
            // The screen shows the current state, not a list of events. So loading it again recovers everything that
            // was missed.
            Event::Lagged { .. } => self.refresh_rooms(),
            Event::Warning { code, message } if code == "relay-back" => self.notice(&message),
            Event::Warning { message, .. } => self.error_notice(&message),
        }
    }

    pub(super) fn refresh_rooms(&mut self) {
        self.list_reload.is_stale = true;
        for room in self.rooms.iter_mut() {
            room.refresh();
            room.names_stale = true;
        }
        self.request(IoRequest::LoadState);
    }

    fn who(&mut self, room: &RoomName, author: AuthorId) -> String {
        let nick =
            self.rooms.named_mut(room).and_then(|room| room.names.get(&author).map(|member| member.nick.clone()));
        match nick {
            Some(nick) if nick != author.short() => {
                format!("{} ({})", visible_start(&nick, NICK_CHARS), author.short())
            }
            _ => author.short(),
        }
    }

    fn room_event(&mut self, name: RoomName, state: RoomState) {
        if self.node.state.is_closed(&name) && !self.rooms.contains(&name) {
            return;
        }
        match state {
            // The room is listed once it has something new.
            RoomState::Open if name.is_conversation() && !self.rooms.contains(&name) => {}
            RoomState::Open => {
                let info = self.rooms.named_mut(&name).and_then(|room| room.info.as_ref());
                if info.is_some_and(|info| info.state == RoomState::Paused) {
                    self.notice(&format!("{name} is no longer paused"));
                }
                self.open(name);
            }
            RoomState::Restarted => {
                self.open(name.clone());
                let now = self.now;
                if let Some(room) = self.rooms.named_mut(&name) {
                    room.note(Note::Restarted, now);
                }
                self.notice(&format!("{name} crashed and was restarted; nothing was lost"));
            }
            RoomState::Paused => {
                self.open(name.clone());
                self.error_notice(&format!("{name} is paused: it accepts no new messages, but can be read"));
            }
            RoomState::Failed => {
                self.error_notice(&format!("{name} has failed: it keeps crashing; /restart starts it again"));
            }
            RoomState::Left => self.room_left(&name),
        }
    }

    /// Another window may have left the room on the screen. The user is warned, because their next message
    /// would go to another room.
    pub(super) fn room_left(&mut self, name: &RoomName) {
        let is_unexpected =
            !self.room_switch.is_pending() && self.room().is_some_and(|room| room.name == *name && !room.is_leaving);
        self.close(name);
        if is_unexpected && let Some(current) = &self.rooms.current_name().cloned() {
            let warning = format!("{name} was closed; you are now in {}", audience(current));
            self.error_notice(&warning);
        }
    }

    /// Takes a line that has arrived, or whose time has come.
    pub(super) fn added(&mut self, name: &RoomName, message: Arc<Line>) {
        if message.is_by_user() {
            self.written.add(message.key, message.body.text());
        }
        let looking = self.focused && self.rooms.is_current(name);
        let notifies = !self.node.capabilities.inbox && !looking;
        if name.is_conversation() && !self.rooms.contains(name) {
            self.open(name.clone());
        }
        let Some(room) = self.rooms.named_mut(name) else { return };
        if message.future && !message.own {
            return room.hold(message);
        }
        let looking = looking && room.is_reading();
        if room.names.get(&message.author).is_none() {
            room.names_stale = true;
        }

        let has_read_all = room.unread == 0 && room.transcript.is_up_to_date() && room.read >= room.transcript.newest();
        room.transcript.arrived(&message);
        if message.is_by_user() || message.muted {
            // A user who posts here has read what is there. A script of the same profile has not.
            if (looking || has_read_all) && message.is_by_user() && message.delay.is_none() {
                room.read = room.read.max(Some(message.key));
                room.unread_divider.take_if(|divider| *divider < message.key);
            }
            return;
        }

        // When more of a room's history arrives, it is not new. A message that was delayed on its way is new, even if the
        // user has read later ones. In the room on the screen, the transcript points such a message out instead.
        let is_late = message.delay.is_some();
        if is_late && looking {
            room.has_seen_late = true;
        }
        let is_late_and_unseen = is_late && !looking;
        let is_new = room.read.is_some_and(|read| message.key > read || is_late_and_unseen);
        if !is_new {
            return;
        }
        let mentioned = message.is_for(name, room.own_nick());
        // Until the history is loaded, `read` tells what was read before the start.
        if looking && room.transcript.is_up_to_date() {
            room.read = Some(message.key);
        } else {
            room.count_new(mentioned);
        }
        if mentioned && notifies && !room.is_silenced {
            self.notify_of(name, message);
        }
    }

    /// The terminal has gained or lost the focus.
    pub(crate) fn focus(&mut self, focused: bool) {
        self.focused = focused;
        if focused {
            self.alerts.throttle.reset();
        }
        if let Some(room) = self.room_mut()
            && room.transcript.is_following()
        {
            // The unread divider marks the messages that arrive while nobody looks.
            if !focused && room.unread == 0 && room.is_done_with_divider() {
                room.unread_divider = room.read;
            } else if focused {
                room.read_all();
            }
        }
    }
}
