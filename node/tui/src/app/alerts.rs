//! Shows the node's alerts: as a row below the transcript, and once as a question. Calls a user who does not look.

use std::collections::VecDeque;
use std::sync::Arc;

use distchat_client::command::Command;
use distchat_client::escape::{visible, visible_start};
use distchat_client::notify::throttle::Throttle;
use distchat_client::question::Question;
use distchat_client::question::alert::{self, Alert};
use distchat_node::{AuthorId, Key, Line, RoomName};

use super::{App, Effect, Request};

/// A line that arrives so late may have been read on another device. It waits for that one's reading position.
const OLD_MS: u64 = 5_000;
const POSITION_MS: u64 = 5_000;
/// How many such lines wait: the newest.
const WAITING: usize = 64;

#[derive(Debug, Default)]
pub(crate) struct Alerts {
    present: Vec<Alert>,
    /// The new ones about which the user was asked, by title and room.
    asked: Vec<(&'static str, Option<RoomName>)>,
    pub(super) throttle: Throttle,
    /// Whether the user may have other devices.
    pub(super) has_own_room: bool,
    /// Lines of which the user is notified at a time, unless they are read by then.
    waiting: VecDeque<(u64, RoomName, Arc<Line>)>,
}

impl Alerts {
    /// Returns the question about a line for a room that others have moved on from.
    pub(super) fn check(&self, line: &str, command: &Command, room: &RoomName) -> Option<Question> {
        self.present.iter().find_map(|alert| alert.check(line, command, room))
    }

    /// Returns the rows for a room.
    pub(super) fn rows(&self, room: Option<&RoomName>) -> Vec<String> {
        let here = self.present.iter().filter(|alert| alert.room.is_none() || alert.room.as_ref() == room);
        here.map(|alert| visible(&format!("{}: {}", alert.summary, alert.hint)).into_owned()).collect()
    }
}

impl App {
    /// Notifies the user, unless this author has just done so several times.
    pub(super) fn notify(&mut self, author: AuthorId, key: Key, title: String, text: String) {
        if self.alerts.throttle.admits(author, false, self.now) {
            self.effects.push(Effect::Notify { key, title, text });
        }
    }

    /// Notifies the user of a line that is for them.
    pub(super) fn notify_of(&mut self, room: &RoomName, line: Arc<Line>) {
        if !self.alerts.has_own_room || line.key.time.millis() + OLD_MS > self.now {
            return self.notify_of_now(room, &line);
        }
        self.effects.push(Effect::WillNotify(line.key));
        let waiting = &mut self.alerts.waiting;
        waiting.drain(..(waiting.len() + 1).saturating_sub(WAITING));
        waiting.push_back((self.now + POSITION_MS, room.clone(), line));
    }

    pub(super) fn notify_of_waiting(&mut self) {
        let now = self.now;
        while let Some((_, name, line)) = self.alerts.waiting.pop_front_if(|(due, ..)| *due <= now) {
            let by_position = self
                .room_named(&name)
                .is_some_and(|room| room.read < Some(line.key) || line.delay.is_some() && room.unread > 0);
            if self.inbox.is_unread(line.key).unwrap_or(by_position) {
                self.notify_of_now(&name, &line);
            }
        }
    }

    fn notify_of_now(&mut self, name: &RoomName, line: &Line) {
        let Some(room) = self.room_named(name) else { return };
        let title = format!("{} in {}", room.names.called(line), visible(name.as_str()));
        if self.alerts.throttle.admits(line.author, line.bot.is_some(), self.now) {
            self.effects.push(Effect::Notify { key: line.key, title, text: visible_start(&line.display_text(), 200) });
        }
    }

    pub(super) fn set_alerts(&mut self, alerts: Vec<Alert>) {
        let before = std::mem::replace(&mut self.alerts.present, alerts.clone());
        let is_present = |question: &Question| {
            alerts.iter().any(|alert| (alert.title, &alert.room) == (question.title, &question.room))
        };
        self.questions.retain(|asked| {
            ![alert::HOME, alert::HELD, alert::LINK].contains(&asked.question.title) || is_present(&asked.question)
        });
        // One proposal may replace another, so these are compared as a whole.
        let is_proposed = |question: &Question| alerts.iter().any(|alert| alert.question() == *question);
        self.questions.retain(|asked| asked.question.title != alert::RELAY || is_proposed(&asked.question));
        let (proposals, alerts): (Vec<_>, Vec<_>) = alerts.into_iter().partition(|alert| alert.title == alert::RELAY);
        for proposal in proposals.iter().filter(|proposal| !before.contains(proposal)) {
            // The answers name their room, which need not be listed.
            self.ask(None, proposal.question());
        }
        // Somebody who waits in several rooms causes one question, in the room on the screen.
        let was_asked = std::mem::take(&mut self.alerts.asked);
        for alert in alerts.iter().filter(|alert| alert.is_new) {
            let subject = (alert.title, alert.room.clone());
            let is_on_screen = alert.room.is_none() || alert.room == self.current;
            if was_asked.contains(&subject) {
                self.alerts.asked.push(subject);
            } else if is_on_screen {
                self.alerts.asked.push(subject);
                self.effects.extend(alert.room.clone().map(Request::KeepHeld).map(Effect::Request));
                self.ask(alert.room.clone(), alert.question());
            }
        }
    }
}
