//! Notices: what the user should know and is not a message.

use std::collections::VecDeque;

use distchat_client::escape::visible;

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
}

impl StartHints {
    pub(super) fn are_shown(&self) -> bool {
        !self.is_dismissed
    }

    pub(super) fn dismiss(&mut self) {
        self.is_dismissed = true;
    }
}

/// A notice.
#[derive(Clone, Debug)]
pub(super) struct Notice {
    /// The text, already escaped.
    pub(super) text: String,
    pub(super) error: bool,
    until: u64,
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
        self.0.iter().rev().filter(move |notice| notice.until > now)
    }

    /// Hides all notices.
    pub(super) fn dismiss(&mut self) {
        for notice in &mut self.0 {
            notice.until = 0;
        }
    }

    /// Adds a notice. One that is repeated is shown longer.
    pub(super) fn add(&mut self, now: u64, text: &str, error: bool) {
        let text = visible(text).into_owned();
        let until = now.saturating_add(if error { ERROR_SHOWN_MS } else { SHOWN_MS });
        self.0.retain(|notice| notice.text != text);
        self.0.push_back(Notice { text, error, until });
        if self.0.len() > MAX_NOTICES {
            self.0.pop_front();
        }
    }
}
