//! Notices: what the user should know and is not a message.

use std::collections::VecDeque;

use distchat_client::base::escape::visible;
use distchat_node::RoomName;

/// How many notices are kept.
const MAX_NOTICES: usize = 200;
/// How long a notice is shown, in milliseconds. Errors are shown longer.
const SHOWN_MS: u64 = 12_000;
const ERROR_SHOWN_MS: u64 = 36_000;

/// What the chat tells its user at the start.
#[derive(Default)]
pub(super) struct StartHints {
    is_dismissed: bool,
    /// The name that a user without one gets with their first message.
    pub(super) login: Option<String>,
    /// What to say while another chat of the same profile runs the node.
    pub(super) second_window: Option<String>,
    /// The joined rooms that `--room` has left closed.
    pub(super) closed_rooms: Vec<RoomName>,
    /// The name of which the user knows that it is taken.
    pub(super) kept_name: Option<String>,
}

impl StartHints {
    pub(super) fn are_shown(&self) -> bool {
        !self.is_dismissed
    }

    pub(super) fn dismiss(&mut self) {
        self.is_dismissed = true;
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Severity {
    Info,
    Error,
}

#[derive(Clone, Debug)]
pub(super) struct Notice {
    /// The text, already escaped.
    pub(super) text: String,
    pub(super) severity: Severity,
    /// When it leaves the screen, in milliseconds since 1970. `None` once the user has dismissed it.
    until: Option<u64>,
}

/// The latest notices.
#[derive(Debug, Default)]
pub(super) struct Notices(VecDeque<Notice>);

impl Notices {
    /// Returns all notices, oldest first.
    pub(super) fn all(&self) -> impl Iterator<Item = &Notice> {
        self.0.iter()
    }

    /// Returns the notices that are still to be shown, newest first.
    pub(super) fn fresh(&self, now: u64) -> impl Iterator<Item = &Notice> {
        self.0.iter().rev().filter(move |notice| notice.until.is_some_and(|until| until > now))
    }

    /// Hides all notices.
    pub(super) fn dismiss(&mut self) {
        for notice in &mut self.0 {
            notice.until = None;
        }
    }

    /// Adds a notice. It replaces an earlier one with the same text.
    pub(super) fn add(&mut self, now: u64, text: &str, severity: Severity) {
        let text = visible(text).into_owned();
        let shown_ms = match severity {
            Severity::Info => SHOWN_MS,
            Severity::Error => ERROR_SHOWN_MS,
        };
        let until = Some(now.saturating_add(shown_ms));
        self.0.retain(|notice| notice.text != text);
        self.0.push_back(Notice { text, severity, until });
        if self.0.len() > MAX_NOTICES {
            self.0.pop_front();
        }
    }
}
