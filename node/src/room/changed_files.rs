//! Shared files. A room only holds their manifests, and tells the file service when these change.

use std::{
    collections::BTreeMap,
    sync::{Mutex, PoisonError},
};

use distchat_crdt::{Message, RoomId, Topic, kind};
use tokio::sync::Notify;

use super::lines::Arrival;
use crate::model::{file::SharedFile, update::Update};

/// Returns the update that follows the line of a file, unless the file was deleted before it arrived.
pub(in crate::room) fn arrived(message: &Message, arrival: &Arrival<'_>) -> Option<Update> {
    let mut file = SharedFile::of(message)?;
    if let Some(revision) = arrival.revisions.get(&file.key) {
        file.caption = Some(revision.text.clone()).filter(|text| !text.is_empty())?;
    }
    Some(Update::Shared { room: arrival.room.clone(), file: file.into() })
}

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

    /// Marks a room if these new messages concern files.
    pub(in crate::room) fn note(&self, room: &RoomId, messages: &[&Message]) {
        let changes = messages.iter().filter_map(|message| match message.kind() {
            kind::FILE => Some(FileChange::Shared),
            kind::RETRACTION => Some(FileChange::Any),
            _ => None,
        });
        if let Some(change) = changes.max() {
            self.mark(room.topic(), change);
        }
    }

    /// Waits until rooms are marked, and takes their marks.
    pub(crate) async fn take(&self) -> BTreeMap<Topic, FileChange> {
        self.changed.notified().await;
        std::mem::take(&mut self.rooms.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
