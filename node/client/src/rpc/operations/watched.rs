//! Which events an attached program gets.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

use distchat_node::{RoomName, Update};

/// The rooms that a program has opened or asked for.
#[derive(Debug, Default)]
pub(in crate::rpc) struct WatchedRooms(Mutex<BTreeSet<RoomName>>);

impl WatchedRooms {
    /// Returns whether the room is new.
    pub(super) fn add(&self, room: RoomName) -> bool {
        self.rooms().insert(room)
    }

    pub(super) fn remove(&self, room: &RoomName) {
        self.rooms().remove(room);
    }

    /// Whether an update is about one of these rooms, or about the node as a whole.
    pub(in crate::rpc) fn include(&self, update: &Update) -> bool {
        match update.room() {
            Some(room) => self.rooms().contains(room),
            None => matches!(
                update,
                Update::Peer { .. }
                    | Update::Reached { .. }
                    | Update::ClockOff { .. }
                    | Update::Lagged { .. }
                    | Update::Warning { .. }
            ),
        }
    }

    /// A poisoned lock can be used: nothing that may panic runs while it is held.
    fn rooms(&self) -> MutexGuard<'_, BTreeSet<RoomName>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
