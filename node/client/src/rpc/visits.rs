//! Who needs which room open.
//!
//! Rooms belong to the node: one that is left is closed for all programs. So a program that only reads a room does not
//! leave it afterwards, but visits it. The node leaves the room after the last visit, unless somebody has done more
//! than read by then.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use distchat_node::{Node, RoomName};
use futures::FutureExt;
use futures::future::join_all;

/// The rooms that programs have opened on a node, and who needs them.
#[derive(Debug, Default)]
pub(super) struct Visits {
    rooms: Mutex<BTreeMap<RoomName, RoomUsers>>,
    next_visitor: AtomicU64,
}

/// A program that can visit rooms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RoomVisitor(u64);

/// Who needs a room.
#[derive(Debug, Default)]
struct RoomUsers {
    /// Whether the room stays open until somebody leaves it.
    stays_open: bool,
    visitors: BTreeSet<RoomVisitor>,
}

impl Visits {
    /// Returns a new visitor.
    pub(super) fn visitor(&self) -> RoomVisitor {
        RoomVisitor(self.next_visitor.fetch_add(1, Ordering::Relaxed))
    }

    /// Notes that a room is about to be opened: for a visit, or else for good.
    pub(super) fn open(&self, room: &RoomName, visitor: Option<RoomVisitor>) {
        let mut rooms = self.rooms();
        let needed = rooms.entry(room.clone()).or_default();
        match visitor {
            Some(visitor) => {
                needed.visitors.insert(visitor);
            }
            None => needed.stays_open = true,
        }
    }

    /// Whether a program has opened the room.
    pub(super) fn knows(&self, room: &RoomName) -> bool {
        self.rooms().contains_key(room)
    }

    /// Whether the room is open only because programs read it.
    pub(super) fn is_only_visited(&self, room: &RoomName) -> bool {
        self.rooms().get(room).is_some_and(|needed| !needed.stays_open)
    }

    /// Notes that somebody does more in a room than read, so that it stays open.
    pub(super) fn keep(&self, room: &RoomName) {
        if let Some(needed) = self.rooms().get_mut(room) {
            needed.stays_open = true;
        }
    }

    /// Forgets who needs a room, because it is about to be left or could not be opened.
    pub(super) fn forget(&self, room: &RoomName) {
        self.rooms().remove(room);
    }

    /// Ends a program's visits, or `only` that of one room. Leaves the rooms that nobody else needs.
    pub(super) async fn end(&self, visitor: RoomVisitor, only: Option<&RoomName>, node: &Node) {
        let leave = async |room: RoomName| node.close_room(&room).await;
        let leaving = {
            let mut rooms = self.rooms();
            let unneeded = rooms.extract_if(.., |room, needed| {
                if only.is_some_and(|only| only != room) {
                    return false;
                }
                let was_visiting = needed.visitors.remove(&visitor);
                was_visiting && needed.visitors.is_empty() && !needed.stays_open
            });
            let mut leaving = Box::pin(join_all(unneeded.map(|(room, _)| leave(room))));
            // The node opens and closes rooms in the order in which these futures are first polled. Polling under the lock
            // puts the closing first, so it cannot hit a room that another program opens just now.
            let is_done = tokio::task::unconstrained(&mut leaving).now_or_never().is_some();
            if is_done { None } else { Some(leaving) }
        };
        if let Some(leaving) = leaving {
            // An error only means that the room is not open any more.
            leaving.await;
        }
    }

    /// Locks the rooms. A poisoned lock can be used: nothing that may panic runs while it is held.
    fn rooms(&self) -> MutexGuard<'_, BTreeMap<RoomName, RoomUsers>> {
        self.rooms.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
