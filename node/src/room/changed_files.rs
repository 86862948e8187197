//! Shared files. A room only holds their manifests, and tells the file service when these change.

use std::{
    collections::BTreeMap,
    sync::{Mutex, PoisonError},
};

use distchat_crdt::Topic;
use tokio::sync::Notify;

/// What may have happened to the files of a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FileChange {
    Shared,
    /// This includes deletions.
    Any,
}

/// The rooms whose files have changed. Bounded by the number of rooms.
#[derive(Debug, Default)]
pub(crate) struct ChangedRooms {
    rooms: Mutex<BTreeMap<Topic, FileChange>>,
    changed: Notify,
}

impl ChangedRooms {
    pub(crate) fn mark(&self, topic: Topic, change: FileChange) {
        let mut rooms = self.rooms.lock().unwrap_or_else(PoisonError::into_inner);
        rooms.entry(topic).and_modify(|known| *known = change.max(*known)).or_insert(change);
        self.changed.notify_one();
    }

    /// Waits until rooms are marked, and takes their marks.
    pub(crate) async fn take(&self) -> BTreeMap<Topic, FileChange> {
        self.changed.notified().await;
        std::mem::take(&mut self.rooms.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
