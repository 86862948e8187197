//! How rooms tell the file service and the inbox that they have changed.

use std::sync::{Mutex, PoisonError};

use distchat_crdt::Topic;
use tokio::sync::Notify;

use crate::util::sorted_map::SortedMap;

/// What may have happened to the files of a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FileChange {
    /// New files may have been shared.
    Shared,
    /// Files may also have been deleted, so the existing copies must be checked.
    Any,
}

/// The rooms that a service has to look at, each with its greatest change. Bounded by the number of rooms.
#[derive(Debug)]
pub(crate) struct ChangedRooms<Change> {
    rooms: Mutex<SortedMap<Topic, Change>>,
    changed: Notify,
}

impl<Change> Default for ChangedRooms<Change> {
    fn default() -> Self {
        Self { rooms: Mutex::default(), changed: Notify::new() }
    }
}

impl<Change: Copy + Ord> ChangedRooms<Change> {
    pub(crate) fn mark(&self, topic: Topic, change: Change) {
        let mut rooms = self.rooms.lock().unwrap_or_else(PoisonError::into_inner);
        let known = rooms.entry(topic).or_insert(change);
        *known = change.max(*known);
        self.changed.notify_one();
    }

    /// Waits until rooms are marked, and takes their marks.
    pub(crate) async fn take(&self) -> SortedMap<Topic, Change> {
        self.changed.notified().await;
        std::mem::take(&mut self.rooms.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
