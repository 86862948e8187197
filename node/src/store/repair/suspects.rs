//! The suspect rooms: those in which a message was read whose bytes do not match its key. The room's task then loads
//! the room again, which judges it.

use std::{collections::BTreeSet, sync::Arc};

use distchat_crdt::Key;
use tokio::sync::watch;

use crate::store::RoomNo;

#[derive(Clone, Debug, Default)]
pub(crate) struct SuspectRooms(Arc<watch::Sender<BTreeSet<RoomNo>>>);

impl SuspectRooms {
    pub(crate) fn add(&self, room: RoomNo, key: Option<&Key>) {
        let id = key.map(|key| key.id.short());
        tracing::warn!(room = room.0, id, "a message on disk has changed: the room is being checked");
        self.0.send_if_modified(|rooms| rooms.insert(room));
    }

    /// Whether the room is suspect.
    pub(crate) fn contains(&self, room: RoomNo) -> bool {
        self.0.borrow().contains(&room)
    }

    /// Removes a room that was judged.
    pub(crate) fn remove(&self, room: RoomNo) {
        self.0.send_if_modified(|rooms| rooms.remove(&room));
    }

    /// Waits until the room is suspect.
    pub(crate) async fn wait_for(&self, room: RoomNo) {
        // Cannot fail: `self` keeps the sender alive.
        let _ = self.0.subscribe().wait_for(|rooms| rooms.contains(&room)).await;
    }
}
