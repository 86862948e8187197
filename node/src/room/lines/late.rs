//! Notes which delayed lines land among those that the user has read: see [`crate::Line::among_read`].

use distchat_crdt::{Key, Message};

use super::reader::LineReader;
use crate::{model::kinds::KindRole, room::slot::Unannounced};

/// A smaller delay does not count: messages overtake each other on the way.
const MIN_DELAY_MS: u64 = 2_000;

#[derive(Default)]
pub(in crate::room) struct LateLines {
    /// A catch-up brings the newest lines first, and a window reads them at once. So all its lines are judged by the reading
    /// position from before it.
    catch_up: Option<CatchUp>,
}

struct CatchUp {
    /// It stands still during a catch-up, and so tells one from the next.
    frontier: Key,
    position: Option<Key>,
}

impl LateLines {
    /// Call it for each commit, before its lines are built.
    pub(super) fn note(&mut self, reader: &LineReader<'_>, commit: &Unannounced) {
        let LineReader { slot, shared, .. } = *reader;
        let frontier = commit.frontier.key;
        let current_position = shared.state.read().state.read(&slot.name);
        self.catch_up.take_if(|catch_up| !commit.frontier.is_catching_up || catch_up.frontier != frontier);
        let position = if commit.frontier.is_catching_up {
            self.catch_up.get_or_insert(CatchUp { frontier, position: current_position }).position
        } else {
            current_position
        };
        let Some(position) = position else { return };

        let is_late = |message: &Message| {
            let key = message.key();
            let delay_ms = commit.arrived_ms.saturating_sub(key.time.millis());
            key < frontier && key <= position && delay_ms >= MIN_DELAY_MS && KindRole::of(message.kind()).is_line()
        };
        if commit.commit.messages.iter().any(is_late) {
            shared.state.edit(|stored| {
                stored.encounters.entry(slot.name.clone()).or_default().note_late(commit.arrived_ms, position);
                true
            });
        }
    }
}
