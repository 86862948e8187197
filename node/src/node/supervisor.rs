//! The supervisor of the room tasks: OTP's one-for-one strategy.
//!
//! Each room runs in a task of its own. If the task panics or fails, it is restarted from the store, and the other
//! rooms do not notice. A room that crashes too often stays down, in the state [`RoomState::Failed`], until a user
//! restarts it.

use std::{collections::HashMap, sync::Arc, time::Duration};

use tokio::{
    sync::mpsc,
    task::{Id, JoinError, JoinSet},
    time::Instant,
};
use tokio_util::sync::CancellationToken;

use crate::{
    model::event::{Event, RoomState},
    room::{self, RoomFailure, Shared, Slot},
    store::StoreError,
    util::restart::Decision,
};

/// What to do before a room's task starts.
enum Before {
    Nothing,
    Pause(Duration),
    /// The room could not be loaded. Answer every command with this error for the given time.
    StandIn(StoreError, Duration),
}

/// How a room's task ended.
type Ended = Result<(Id, Result<(), RoomFailure>), JoinError>;

pub(crate) struct Supervisor {
    shared: Arc<Shared>,
    tasks: JoinSet<Result<(), RoomFailure>>,
    children: HashMap<Id, Arc<Slot>>,
}

impl Supervisor {
    pub(crate) fn new(shared: Arc<Shared>) -> Self {
        Self { shared, tasks: JoinSet::new(), children: HashMap::new() }
    }

    /// Runs until `stop` is cancelled and all rooms have ended. The rooms' own tokens are children of `stop`, so they
    /// are cancelled with it.
    pub(crate) async fn run(
        mut self,
        mut starts: mpsc::Receiver<Arc<Slot>>,
        mut restarts: mpsc::Receiver<Arc<Slot>>,
        stop: CancellationToken,
    ) {
        loop {
            tokio::select! {
                Some(ended) = self.tasks.join_next_with_id() => self.ended(ended).await,
                Some(slot) = starts.recv() => self.start(slot, Before::Nothing),
                Some(slot) = restarts.recv() => self.restart_failed(slot).await,
                () = self.shared.wakes.heard() => self.wake(),
                () = stop.cancelled() => break,
            }
        }
        // Also start the rooms that were woken just now, so that the commands in their mailboxes are handled.
        self.wake();
        while let Some(ended) = self.tasks.join_next_with_id().await {
            if let Err(error) = ended {
                tracing::error!(%error, "a room crashed while stopping");
            }
        }
    }

    /// Starts a task for each sleeping room that was woken.
    fn wake(&mut self) {
        for slot in self.shared.wakes.take() {
            self.start(slot, Before::Nothing);
        }
    }

    fn start(&mut self, slot: Arc<Slot>, before: Before) {
        let (child, shared) = (slot.clone(), self.shared.clone());
        // The future is boxed, so that its memory is freed when the room's task ends. The memory of the tokio task
        // itself stays allocated as long as the mailbox of the sleeping room holds the task's waker.
        let task = self.tasks.spawn(Box::pin(async move {
            match before {
                Before::Nothing => {}
                Before::Pause(pause) => tokio::time::sleep(pause).await,
                Before::StandIn(error, pause) => room::stand_in(&slot, &shared, &error, pause).await,
            }
            room::run(slot, shared).await
        }));
        self.children.insert(task.id(), child);
        self.shared.wakes.set_awake(self.children.len());
    }

    fn remove(&mut self, task: Id) -> Option<Arc<Slot>> {
        let slot = self.children.remove(&task);
        self.shared.wakes.set_awake(self.children.len());
        slot
    }

    async fn ended(&mut self, ended: Ended) {
        let (id, failure, panicked, beyond_help) = match ended {
            Ok((id, Ok(()))) => return drop(self.remove(id)),
            // Data that a failing disk returns may look damaged when it is not.
            Ok((id, Err(failure))) if failure.is_of_disk() || self.disk_fails() => {
                return self.failed_by_disk(id, failure);
            }
            Ok((id, Err(failure))) => (id, failure.to_string(), false, failure.is_beyond_help()),
            Err(error) => (error.id(), error.to_string(), error.is_panic(), false),
        };
        let Some(slot) = self.remove(id) else { return };
        if slot.stop.is_cancelled() {
            tracing::error!(room = %slot.name, failure, "the room crashed while stopping");
            return;
        }
        if slot.take_pardon() {
            slot.forgive_crashes();
        }
        let decision = if beyond_help { Decision::GiveUp } else { slot.crashed(Instant::now()) };
        if beyond_help {
            let message = format!("room `{}` cannot be used for now: {failure}", slot.name);
            self.shared.events.emit(Event::Warning { code: "history-damaged".into(), message });
        }
        match decision {
            Decision::Restart(pause) => {
                // A pause means that this is at least the second recent crash. A message may be the cause, so the next
                // task examines all messages.
                if panicked && !pause.is_zero() {
                    slot.suspect();
                }
                tracing::warn!(room = %slot.name, failure, ?pause, "the room crashed and is being restarted");
                slot.set_state(RoomState::Restarted);
                self.shared.events.emit(slot.event());
                self.start(slot, Before::Pause(pause));
            }
            Decision::GiveUp => {
                tracing::error!(room = %slot.name, failure, "the room crashed too often and stays down");
                // Commits that were handed to the store before the crash may still succeed, and the store itself
                // answers their callers. Only after that may all other callers be told that nothing was stored.
                slot.store.settle().await.ok();
                slot.set_state(RoomState::Failed);
                self.shared.network.leave(slot.handle()).await;
                slot.clear_mailbox().await;
                self.shared.events.emit(slot.event());
            }
        }
    }

    fn disk_fails(&self) -> bool {
        self.shared.store.disk().borrow().is_some()
    }

    /// Reloads a room that has failed because of the disk. This does not count as a crash. The room is paused until the
    /// disk works again.
    fn failed_by_disk(&mut self, id: Id, failure: RoomFailure) {
        let Some(slot) = self.remove(id) else { return };
        tracing::warn!(room = %slot.name, %failure, "a disk error stopped the room");
        if slot.stop.is_cancelled() {
            return;
        }
        if slot.set_paused(true) {
            self.shared.events.emit(slot.event());
        }
        let before = match failure {
            RoomFailure::Store(error) if error.is_of_disk() => Before::Nothing,
            // The next task would fail in the same way, so it starts after a pause.
            RoomFailure::Store(error) | RoomFailure::Loading(error) => {
                Before::StandIn(error, slot.failed_by_disk(Instant::now()))
            }
        };
        self.start(slot, before);
    }

    /// Restarts a failed room on a user's request, and forgets its crashes.
    async fn restart_failed(&mut self, slot: Arc<Slot>) {
        if *slot.state.borrow() != RoomState::Failed || slot.stop.is_cancelled() {
            return;
        }
        slot.clear_mailbox().await;
        slot.join(&self.shared.network).await;
        if slot.stop.is_cancelled() {
            // The room was left meanwhile.
            return self.shared.network.leave(slot.handle()).await;
        }
        slot.set_state(RoomState::Restarted);
        self.shared.events.emit(slot.event());
        slot.forgive_crashes();
        self.start(slot, Before::Nothing);
    }
}
