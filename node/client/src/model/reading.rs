//! Where a window shows a room that has unread lines, and when its reading position may move.
//!
//! Missed lines are the same whether they arrive before the window opens the room or after: the view stays at the first
//! one. Only live lines are followed. The page's `transcript/catch-up.js` keeps its view in the same way.

use distchat_node::{Key, RoomName, SyncState};

/// A room that was never read opens at its end if it has more lines than this.
const LONG_HISTORY: u64 = 1_000;
/// For how long after missed lines earlier ones are expected. A room is in sync before its last ones are on disk.
const SETTLE_MS: u64 = 1_000;

/// Whether a room opens at the first line after its reading position, and not at its end.
pub fn opens_at_unread(room: &RoomName, position: Key, unread: u64) -> bool {
    let is_history = position == Key::MIN && unread > LONG_HISTORY && !room.is_conversation();
    !is_history
}

/// Holds a window at the first unread line while a catch-up brings the newest lines first.
#[derive(Debug, Default)]
pub struct CatchUp {
    /// Whether the window has chosen the view, and the user has not moved it since.
    is_unmoved: bool,
    is_syncing: bool,
    missed: Option<MissedLines>,
}

#[derive(Debug)]
struct MissedLines {
    first: Key,
    /// When the latest of them have arrived, in milliseconds since 1970.
    arrived_ms: u64,
}

impl CatchUp {
    /// The user has entered the room, or missed lines have found them at its end.
    pub fn take_view(&mut self) {
        self.is_unmoved = true;
    }

    /// The user has scrolled, jumped or written, or has begun to read.
    pub fn release_view(&mut self) {
        self.is_unmoved = false;
    }

    /// Takes an [`Update::Missed`](distchat_node::Update::Missed). `is_at_end` says whether the window shows the newest line.
    pub fn note_missed(&mut self, first: Key, is_at_end: bool, now_ms: u64) {
        // Whoever goes to the end in the middle of a catch-up wants to be there.
        let is_new_catch_up = self.missed.is_none();
        if is_at_end && is_new_catch_up {
            self.take_view();
        }
        let first = self.missed.as_ref().map_or(first, |known| known.first.min(first));
        self.missed = Some(MissedLines { first, arrived_ms: now_ms });
    }

    pub fn note_sync(&mut self, sync: SyncState, now_ms: u64) {
        self.is_syncing = matches!(sync, SyncState::CatchingUp { .. });
        if !self.is_syncing {
            self.missed.take_if(|missed| now_ms.abs_diff(missed.arrived_ms) >= SETTLE_MS);
        }
    }

    /// Whether the reading position must stay, since lines before those on the screen may still come.
    pub fn is_holding(&self) -> bool {
        self.is_unmoved && (self.is_syncing || self.missed.is_some())
    }

    /// Returns the place from which on the view is held. A newcomer is not sent to the start of the history.
    pub fn held_place(&self, position: Key) -> Option<Key> {
        if !self.is_holding() {
            return None;
        }
        if position == Key::MIN { self.missed.as_ref().map(|missed| missed.first) } else { Some(position.next()) }
    }
}
