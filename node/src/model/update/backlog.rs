//! What has happened since a node began to start, for readers that could not subscribe yet.

use super::{EVENT_BUFFER, Update};
use crate::model::error::Code;

/// How many updates are kept once the node has had a reader. They then serve only further readers, which are rare.
const FOR_LATER_READERS: usize = 4096;

/// The first updates of a node, without a gap.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    updates: Vec<Update>,
    /// Whether it takes further updates. Once it has stopped, later ones may be missing.
    is_recording: bool,
}

impl Backlog {
    pub(super) fn recording() -> Self {
        Self { updates: Vec::new(), is_recording: true }
    }

    pub(super) fn is_recording(&self) -> bool {
        self.is_recording
    }

    pub(super) fn record(&mut self, update: &Update, has_had_reader: bool) {
        if self.is_recording && is_news(update) {
            self.updates.push(update.clone());
            let limit = if has_had_reader { FOR_LATER_READERS } else { EVENT_BUFFER };
            self.is_recording = self.updates.len() < limit;
        }
    }

    /// Returns the updates, and a warning if later ones may be missing. It is no [`Update::Lagged`], as their number is unknown.
    pub(super) fn all(&self) -> impl Iterator<Item = Update> {
        let message = "some messages may have arrived before this program could show them; the history has them";
        let gap = if self.is_recording {
            None
        } else {
            Some(Update::Warning { code: Code::Lagged, message: message.into() })
        };
        self.updates.iter().cloned().chain(gap)
    }

    pub(super) fn notices(&self) -> impl Iterator<Item = Update> {
        self.updates.iter().filter(|update| update.is_notice()).cloned()
    }
}

/// Whether an update tells what somebody has done. Rooms, peers and typists are states, which a reader looks up.
fn is_news(update: &Update) -> bool {
    match update {
        Update::Presence { .. } | Update::Trace { .. } => false,
        Update::Request(_)
        | Update::Invited(_)
        | Update::Moved(_)
        | Update::Replaced { .. }
        | Update::Held(_)
        | Update::Team { event: Some(_), .. }
        | Update::Forked { .. } => true,
        // All that people write is news, and the remaining notices are not.
        _ => !update.is_notice(),
    }
}
