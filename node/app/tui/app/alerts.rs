//! Shows the node's alerts: as a row below the transcript, and once as a question. Calls a user who does not look.

use distchat_node::{AuthorId, RoomName};

use super::{App, Effect, Request};
use crate::client::question::Question;
use crate::client::question::alert::{self, Alert};
use crate::client::slash::Command;
use crate::process::escape::visible;
use crate::tui::throttle::Throttle;

#[derive(Debug, Default)]
pub(in crate::tui) struct Alerts {
    present: Vec<Alert>,
    is_loading: bool,
    /// Whether something has happened that may have changed them since they were last requested.
    is_stale: bool,
    pub(super) throttle: Throttle,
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
    pub(super) fn notify(&mut self, author: AuthorId, title: String, text: String) {
        if self.alerts.throttle.admits(author, self.now) {
            self.effects.push(Effect::Notify { title, text });
        }
    }

    pub(super) fn load_alerts(&mut self) {
        self.alerts.is_stale = std::mem::replace(&mut self.alerts.is_loading, true);
        if !self.alerts.is_stale {
            self.request(Request::Alerts);
        }
    }

    /// No event says that a held peer has gone, or that another front end has answered.
    pub(super) fn poll_alerts(&mut self) {
        if self.peers > 0 || !self.alerts.present.is_empty() {
            self.load_alerts();
        }
    }

    pub(super) fn set_alerts(&mut self, alerts: Vec<Alert>) {
        let before = std::mem::replace(&mut self.alerts.present, alerts.clone());
        self.alerts.is_loading = false;
        if self.alerts.is_stale {
            self.load_alerts();
        }
        let is_present = |question: &Question| {
            alerts.iter().any(|alert| (alert.title, &alert.room) == (question.title, &question.room))
        };
        self.questions.retain(|asked| asked.question.title != alert::HOME || is_present(&asked.question));
        let was_asked = |alert: &Alert| before.iter().any(|old| old.is_new && old.room == alert.room);
        for alert in alerts.iter().filter(|alert| alert.is_new && !was_asked(alert)) {
            self.effects.extend(alert.room.clone().map(Request::KeepHeld).map(Effect::Request));
            self.ask(alert.room.clone(), alert.question());
        }
    }
}
