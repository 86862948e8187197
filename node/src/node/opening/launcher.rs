//! Starts and stops the slot of one room or period. All of this runs [in turn](super::turns).

use std::{panic::AssertUnwindSafe, sync::Arc};

use futures::FutureExt;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use crate::{
    model::{error::RoomError, event::RoomState},
    node::{registry::OpenRooms, wiring::Wiring},
    room::{self, Access, OwnPosts, RoomContext, Slot},
    store::{RoomNo, Store},
};

pub(in crate::node) struct Launcher {
    /// What a room runs on.
    shared: Arc<RoomContext>,
    rooms: OpenRooms,
    /// Asks the supervisor to start a room's task.
    starts: mpsc::Sender<Arc<Slot>>,
    stop: CancellationToken,
}

impl Launcher {
    pub(in crate::node) fn new(wiring: &Wiring, starts: mpsc::Sender<Arc<Slot>>) -> Self {
        Self { shared: wiring.shared.clone(), rooms: wiring.rooms.clone(), starts, stop: wiring.stop.clone() }
    }

    pub(super) fn new_slot(&self, access: Access, stored: (Store, RoomNo), own_posts: OwnPosts) -> Arc<Slot> {
        let stop = self.stop.child_token();
        let peer_id = self.shared.network.peer_id();
        let slot = Slot::new(access, stored, stop, &peer_id, self.shared.wakes.clone(), own_posts);
        let filter = room::filter(&slot, &self.shared);
        slot.store.set_filter(slot.number, filter);
        slot
    }

    /// Lets a room join the network, and adds it to the registry. Returns whether the room sleeps, which it does only
    /// with `may_sleep`.
    pub(super) async fn start(&self, slot: &Arc<Slot>, may_sleep: bool) -> Result<bool, RoomError> {
        // A room needs its summary to start asleep. If that cannot be read, the room's task starts, and handles the
        // error.
        let summary = if may_sleep { room::read_summary(slot, &self.shared).await.ok() } else { None };
        slot.join(&self.shared.network).await;
        let sleeps = match summary {
            Some(asleep) => slot.start_asleep(asleep).await,
            None => false,
        };
        if !sleeps {
            slot.start();
            let sent = self.starts.send(slot.clone()).await;
            if sent.is_err() {
                self.shared.network.leave(slot.handle()).await;
                return Err(RoomError::Closed);
            }
        }
        self.rooms.registry().add(slot.clone());
        // Peers may be waiting at the gate for this room already.
        if let Some(gate) = self.shared.network.gate() {
            gate.notify();
        }
        if slot.name.is_private() {
            self.shared.relay_work.notify_one();
        }
        // A sleeping room has no task that could report that it is open.
        if sleeps {
            let has_opened = slot.note_opened();
            if has_opened {
                self.shared.events.emit(slot.event());
            }
        }
        Ok(sleeps)
    }

    /// Stops a room that was removed from the registry, even if a step on the way panics.
    pub(super) async fn stop(&self, slot: &Arc<Slot>) {
        let ended = AssertUnwindSafe(self.end_task(slot)).catch_unwind().await;
        if ended.is_err() {
            tracing::error!(room = %slot.name, "the node crashed while leaving a room");
            slot.stop.cancel();
            slot.close();
        }
        self.shared.network.leave(slot.handle()).await;
        if slot.name.is_private() {
            self.shared.relay_work.notify_one();
        }
        // Callers whose commits are on their way to the disk must learn the result, not that the room was left.
        slot.store.settle().await.ok();
        if slot.access.period.is_none() {
            self.rooms.registry().remember(slot.name.clone(), slot.take_own_posts());
        }
        slot.set_state(RoomState::Left);
    }

    /// Lets a room handle the commands given before, and ends its task.
    async fn end_task(&self, slot: &Arc<Slot>) {
        // A room that was just woken must handle the commands that woke it. A sleeping room has none, and need not be
        // woken.
        if slot.is_awake() {
            // The room may have failed, or may crash now. It is left all the same.
            let _ = self.rooms.handle(slot.clone()).await_commands().await;
        }
        slot.stop.cancel();
        slot.close();
        // This waits for the task to end, because the task holds the mailbox's lock until then.
        slot.clear_mailbox().await;
    }
}
