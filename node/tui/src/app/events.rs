//! Handles the events of the library.

use std::sync::Arc;

use distchat_client::base::escape::visible_start;
use distchat_client::base::hints::Hints;
use distchat_client::features::private::report::PrivateReport;
use distchat_client::features::team::report::news;
use distchat_client::model::question::Question;
use distchat_client::model::report::{self, Report};
use distchat_node::{AuthorId, Change, Code, Concern, Key, Line, RoomName, RoomState, TeamEventKind, Trace, Update};

use super::alerts::NOTIFICATION_CHARS;
use super::{App, IoRequest};
use crate::transcript::names::{MemberNames, NICK_CHARS};
use crate::transcript::notes::{Note, Notes};

impl App {
    pub(crate) fn update(&mut self, update: Update) {
        self.inbox.note_update(&update);
        if let Update::Inbox { room } = &update
            && let Some(room) = self.rooms.named_mut(room)
        {
            room.inbox_changed(self.now);
        }
        // Somebody may have been added to a private room.
        if matches!(update, Update::Team { .. }) {
            self.rooms.mark_names_stale();
        }
        let report = match update {
            Update::Notification { room, line } => return self.notify_unless_seen(&room, line),
            Update::Missed { room, first } => return self.expect_missed(&room, first),
            Update::Transfer { room, .. } => return self.files_changed(&room),
            Update::State(change) => return self.state_changed(&change),
            Update::Line { room, change } => return self.lines_changed(&room, change),
            Update::Presence { room, typing } => return self.presence_changed(room, &typing),
            Update::Trace { room, trace } => return self.add_trace(&room, trace),
            Update::Team { team, event: Some(event) } if matches!(event.kind, TeamEventKind::Added { .. }) => {
                return self.notice(&news(&team, *event, self.own));
            }
            update => Report::of(update),
        };
        match report {
            Some(Report::Event(event)) => self.event(event),
            Some(Report::Notice(text)) => self.notice(&text),
            Some(Report::Revised { room, revision }) if revision.author == self.own => {
                self.erase_revised_texts(&room, &revision)
            }
            Some(report) if self.is_shown_in_transcript(&report) => {}
            Some(Report::Private(private)) => self.private_news(&private),
            _ => {}
        }
    }

    fn expect_missed(&mut self, name: &RoomName, first: Key) {
        if let Some(room) = self.rooms.named_mut(name) {
            room.expect_missed(first, self.now);
        }
    }

    fn add_trace(&mut self, name: &RoomName, trace: Trace) {
        // Another window may be the one that traces.
        if self.node.is_tracing
            && let Some(room) = self.rooms.named_mut(name)
        {
            room.add_trace(trace, self.now);
        }
    }

    fn lines_changed(&mut self, name: &RoomName, change: Change) {
        self.note_change_for_list(name, &change);
        if let Some(thread) = self.rooms.named_mut(name).and_then(|room| room.thread.as_mut()) {
            thread.note_change(&change);
        }
        if let Change::Added(line) = change {
            return self.line_added(name, line);
        }
        let Some(room) = self.rooms.named_mut(name) else { return };
        match change {
            Change::Changed(line) => {
                let is_due = line.own || !line.future;
                if let Some(hidden) = room.future.get_mut(&line.key) {
                    *hidden = line;
                } else if is_due {
                    room.transcript.changed(line, self.own);
                }
            }
            Change::Removed(key) => room.transcript.removed(key),
            _ => room.transcript.mark_stale(),
        }
    }

    /// Tells the user what has happened to a private room or a conversation, if the report has a notice.
    fn private_news(&mut self, private: &PrivateReport) {
        let (_, Some(text)) = private.text(Hints::Slash) else { return };
        match private {
            // The delivery mark after the message shows that others carry it to its addressee.
            PrivateReport::Carried { .. } => return,
            // A proposed relay is shown as a question instead.
            PrivateReport::Relay(_) => return,
            PrivateReport::Invited(invitation) => {
                let excerpt = visible_start(&text, NOTIFICATION_CHARS);
                self.notify_of_invitation(invitation.from.author, invitation.key, "invitation".to_owned(), excerpt);
            }
            PrivateReport::Replaced { room, .. } => {
                // The partner has a new key. A question catches the next Enter, which would send what was typed for the old key.
                let is_typing = self.rooms.is_current(room) && !self.input.editor.is_empty();
                if room.is_conversation() && is_typing && !self.room_switch.is_pending() {
                    let warning = format!("{text}.\nCheck what you have typed before you send it.");
                    self.ask(Some(room.clone()), Question::new("new key", warning));
                }
                if let Some(room) = self.rooms.named_mut(room) {
                    // The alias now stands for another room.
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
    pub(crate) fn event(&mut self, event: Update) {
        match event {
            Update::Room { room, state, .. } => self.room_event(room, state),
            Update::Topic { room, topic } => {
                // A topic is ignored if it is older than the known one, or dated in the future.
                let now = self.now;
                if let Some(room) = self.rooms.named_mut(&room)
                    && room.topic.as_ref().is_none_or(|known| known.key <= topic.key)
                    && topic.key < room.horizon()
                {
                    // The note names the topic's author, who may be new.
                    room.names_stale = true;
                    room.note(Note::Topic(topic.clone()), now);
                    room.topic = Some(topic);
                }
            }
            Update::Peer { .. } => {
                self.rooms.mark_names_stale();
            }
            Update::Synced { room, .. } | Update::Named { room, .. } => {
                if let Some(room) = self.rooms.named_mut(&room) {
                    room.names_stale = true;
                }
            }
            Update::ClockOff { offset_ms } => {
                self.node.clock_offset_ms = Some(offset_ms);
                self.error_notice(&report::clock_off(offset_ms));
            }
            Update::Forked { room, author } => {
                let who = self.name_with_digits(&room, author);
                self.notice(&report::forked(&room, &who));
            }
            // The screen shows the current state, not a list of events. So loading it again recovers everything that
            // was missed.
            Update::Lagged { .. } => self.refresh_rooms(),
            // This warning is good news.
            Update::Warning { code: Code::RelayBack, message } => self.notice(&message),
            Update::Warning { message, .. } => self.error_notice(&message),
            // The chat learns of reactions and receipts through `Update::Line`.
            _ => {}
        }
    }

    pub(super) fn refresh_rooms(&mut self) {
        self.list_reload.is_stale = true;
        for room in self.rooms.iter_mut() {
            room.mark_stale();
            room.names_stale = true;
        }
        self.request(IoRequest::LoadState);
    }

    fn name_with_digits(&mut self, room: &RoomName, author: AuthorId) -> String {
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
        // The node goes on running a team's room that the user has taken off the list.
        if self.node.state.is_closed(&name) && !self.rooms.contains(&name) {
            return;
        }
        match state {
            // A conversation is listed once it has something new.
            RoomState::Open if name.is_conversation() && !self.rooms.contains(&name) => {}
            RoomState::Open => {
                let info = self.rooms.named_mut(&name).and_then(|room| room.info.as_ref());
                if info.is_some_and(|info| info.state == RoomState::Paused) {
                    self.notice(&format!("{name} is no longer paused"));
                }
                self.list_room(name);
            }
            RoomState::Restarted => {
                self.list_room(name.clone());
                let now = self.now;
                if let Some(room) = self.rooms.named_mut(&name) {
                    room.note(Note::Restarted, now);
                }
                self.notice(&format!("{name} crashed and was restarted; nothing was lost"));
            }
            RoomState::Paused => {
                self.list_room(name.clone());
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
        self.unlist_room(name);
        if is_unexpected && let Some(current) = self.rooms.current_name() {
            let warning =
                format!("{name} was closed; you are now in {}", self.node.teams.kind(current).audience(current));
            self.error_notice(&warning);
        }
    }

    /// Takes a line that has arrived, or whose time has come.
    pub(super) fn line_added(&mut self, name: &RoomName, message: Arc<Line>) {
        if message.is_by_user() {
            self.recent_texts.add(message.key, message.body.text());
        }
        let is_on_screen = self.focused && self.rooms.is_current(name);
        if name.is_conversation() && !self.rooms.contains(name) {
            self.list_room(name.clone());
        }
        let Some(room) = self.rooms.named_mut(name) else { return };
        if message.future && !message.own {
            return room.hide_until_due(message);
        }
        if message.own {
            room.targets.own_line_arrived(&message, self.may_be_sharing);
        }
        if message.thread.is_some() && message.concern == Some(Concern::Mention) {
            room.thread_mention_ms = Some(self.now);
        }
        room.add_line(&message, is_on_screen);
    }

    pub(crate) fn gain_focus(&mut self) {
        self.focused = true;
        self.alerts.throttle.reset();
        if let Some(room) = self.room_mut()
            && room.transcript.is_following()
        {
            room.read_all();
        }
    }

    pub(crate) fn lose_focus(&mut self) {
        self.focused = false;
        let Some(room) = self.room_mut() else { return };
        // The unread divider marks the messages that arrive while nobody looks.
        if room.transcript.is_following() && room.unread == 0 && room.is_done_with_divider() {
            room.unread_divider = room.read;
        }
    }
}
