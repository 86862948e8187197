//! The supervisor of the room tasks: OTP's one-for-one strategy.
//!
//! The supervisor starts a task for each room, and watches for it to end. If the task panics or fails, the supervisor
//! starts a new one, which loads the room from the store. The other rooms do not notice.
//!
//! Restarts have a limit, which [`crate::util::restart`] defines. A room that crashes too often stays down, in the state
//! [`RoomState::Failed`], until a user restarts it. A room whose history is damaged stays down at its first crash.
//!
//! A room's [`Slot`] outlives its tasks. It holds the mailbox and the record of crashes, so a handle to the room stays
//! valid across restarts.

use std::{collections::HashMap, sync::Arc, time::Duration};

use tokio::{
    sync::mpsc,
    task::{Id, JoinError, JoinSet},
    time::Instant,
};
use tokio_util::sync::CancellationToken;

use crate::model::update::Update;
use crate::{
    model::error::Code,
    model::event::RoomState,
    room::{self, RoomContext, RoomFailure, Slot},
    store::StoreError,
    util::restart::Decision,
};

/// Decides when the task of a room is started, and what happens when it ends.
pub(crate) struct Supervisor {
    children: Children,
    shared: Arc<RoomContext>,
}

impl Supervisor {
    pub(crate) fn new(shared: Arc<RoomContext>) -> Self {
        Self { children: Children::new(shared.clone()), shared }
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
                Some(slot) = starts.recv() => self.children.start(slot, StartDelay::None),
                Some((slot, reason)) = self.children.next_exit() => self.ended(slot, reason).await,
                Some(slot) = restarts.recv() => self.restart_on_request(slot).await,
                () = self.shared.wakes.wait_for_request() => self.start_woken_rooms(),
                () = stop.cancelled() => break,
            }
        }
        // Also start the rooms that were woken just now, so that the commands in their mailboxes are handled.
        self.start_woken_rooms();
        self.children.wait_for_all().await;
    }

    /// Handles the end of a room's task: restarts a room that has crashed, unless it is to stay down.
    async fn ended(&mut self, slot: Arc<Slot>, reason: ExitReason) {
        let crash = match reason {
            ExitReason::Normal => return,
            ExitReason::DiskFailure(failure) => return self.reload_paused(slot, failure),
            ExitReason::Crash(crash) => crash,
        };
        if slot.stop.is_cancelled() {
            tracing::error!(room = %slot.name, failure = crash.description, "the room crashed while stopping");
            return;
        }
        match self.record_crash(&slot, &crash) {
            Decision::Restart(backoff) => self.restart(slot, &crash, backoff),
            Decision::GiveUp => self.give_up(slot, &crash).await,
        }
    }

    /// Counts a crash towards the room's limit, and returns what to do about it.
    fn record_crash(&self, slot: &Slot, crash: &Crash) -> Decision {
        // Earlier crashes no longer count once the room has set aside the message that caused them.
        let cause_was_found = slot.take_crash_cause_found();
        if cause_was_found {
            slot.forgive_crashes();
        }
        if crash.cause == CrashCause::DamagedHistory {
            let message = format!("room `{}` cannot be used for now: {}", slot.name, crash.description);
            self.shared.events.emit(Update::Warning { code: Code::HistoryDamaged, message });
            return Decision::GiveUp;
        }
        slot.count_crash(Instant::now())
    }

    fn restart(&mut self, slot: Arc<Slot>, crash: &Crash, backoff: Duration) {
        // Only the first of several restarts is immediate.
        let has_crashed_before = !backoff.is_zero();
        if crash.cause == CrashCause::Panic && has_crashed_before {
            // A stored message may cause the panics, so the next task examines all messages.
            slot.request_message_check();
        }
        let failure = &crash.description;
        tracing::warn!(room = %slot.name, failure, pause = ?backoff, "the room crashed and is being restarted");
        slot.set_state(RoomState::Restarted);
        self.shared.events.emit(slot.event());
        self.children.start(slot, StartDelay::Backoff(backoff));
    }

    /// Marks a room as failed, and takes it off the network.
    async fn give_up(&self, slot: Arc<Slot>, crash: &Crash) {
        tracing::error!(room = %slot.name, failure = crash.description, "the room crashed and stays down");
        // Commits that were handed to the store before the crash may still succeed, and the store itself answers their
        // callers. Only after that may all other callers be told that nothing was stored.
        slot.store.settle().await.ok();
        slot.set_state(RoomState::Failed);
        self.shared.network.leave(slot.handle()).await;
        slot.clear_mailbox().await;
        self.shared.events.emit(slot.event());
    }

    /// Restarts a failed room on a user's request, and forgets its crashes.
    async fn restart_on_request(&mut self, slot: Arc<Slot>) {
        let has_failed = *slot.state.borrow() == RoomState::Failed;
        if !has_failed || slot.stop.is_cancelled() {
            return;
        }
        slot.clear_mailbox().await;
        slot.join(&self.shared.network).await;
        let was_left_meanwhile = slot.stop.is_cancelled();
        if was_left_meanwhile {
            self.shared.network.leave(slot.handle()).await;
            return;
        }
        slot.set_state(RoomState::Restarted);
        self.shared.events.emit(slot.event());
        slot.forgive_crashes();
        self.children.start(slot, StartDelay::None);
    }

    /// Reloads a room after a disk failure. The room is paused until the disk works again.
    fn reload_paused(&mut self, slot: Arc<Slot>, failure: DiskFailure) {
        tracing::warn!(room = %slot.name, failure = %failure.description, "a disk error stopped the room");
        if slot.stop.is_cancelled() {
            return;
        }
        let is_newly_paused = slot.set_paused(true);
        if is_newly_paused {
            self.shared.events.emit(slot.event());
        }
        let delay = if failure.may_load_at_once {
            StartDelay::None
        } else {
            let backoff = slot.next_disk_backoff(Instant::now());
            StartDelay::RefuseCommands { error: failure.error, backoff }
        };
        self.children.start(slot, delay);
    }

    /// An idle room sleeps without a task. This starts one for each room that has got input since it fell asleep.
    fn start_woken_rooms(&mut self) {
        for slot in self.shared.wakes.take() {
            self.children.start(slot, StartDelay::None);
        }
    }
}

/// Why a room's task has ended.
enum ExitReason {
    /// The room was stopped, or has fallen asleep.
    Normal,
    /// The disk is full or fails. This is not the room's fault, so it does not count as a crash.
    DiskFailure(DiskFailure),
    Crash(Crash),
}

struct DiskFailure {
    error: StoreError,
    description: String,
    /// Whether the history is probably still readable. If not, a task that started at once would fail in the same way.
    may_load_at_once: bool,
}

struct Crash {
    cause: CrashCause,
    description: String,
}

#[derive(PartialEq, Eq)]
enum CrashCause {
    Panic,
    /// No restart can help, because the next task would read the same history.
    DamagedHistory,
    Other,
}

impl From<JoinError> for Crash {
    fn from(error: JoinError) -> Self {
        let cause = if error.is_panic() { CrashCause::Panic } else { CrashCause::Other };
        Self { cause, description: error.to_string() }
    }
}

/// What a new task does before it loads its room.
enum StartDelay {
    None,
    /// It waits, and commands stay in the mailbox meanwhile.
    Backoff(Duration),
    /// It waits, and answers every command with this error meanwhile.
    RefuseCommands {
        error: StoreError,
        backoff: Duration,
    },
}

/// The running tasks, and the room of each. OTP calls them the supervisor's children.
struct Children {
    tasks: JoinSet<Result<(), RoomFailure>>,
    slots: HashMap<Id, Arc<Slot>>,
    shared: Arc<RoomContext>,
}

impl Children {
    fn new(shared: Arc<RoomContext>) -> Self {
        Self { tasks: JoinSet::new(), slots: HashMap::new(), shared }
    }

    fn start(&mut self, slot: Arc<Slot>, delay: StartDelay) {
        // The mailbox of a sleeping room still holds the waker of its last task, so tokio cannot free that task.
        // Boxing keeps the large future out of the task's allocation, so it is freed as soon as the task ends.
        let future = Box::pin(run_room(slot.clone(), self.shared.clone(), delay));
        let task = self.tasks.spawn(future);
        self.slots.insert(task.id(), slot);
        self.shared.wakes.set_awake(self.slots.len());
    }

    /// Waits until a task ends, and returns its room and the reason. Returns `None` if no task is running. Cancel safe.
    async fn next_exit(&mut self) -> Option<(Arc<Slot>, ExitReason)> {
        let (id, result) = match self.tasks.join_next_with_id().await? {
            Ok((id, result)) => (id, Ok(result)),
            Err(error) => (error.id(), Err(error)),
        };
        let slot = self.slots.remove(&id)?;
        self.shared.wakes.set_awake(self.slots.len());
        let reason = match result {
            Ok(Ok(())) => ExitReason::Normal,
            Ok(Err(failure)) => self.classify(&slot, failure),
            Err(error) => ExitReason::Crash(error.into()),
        };
        Some((slot, reason))
    }

    fn classify(&self, slot: &Slot, failure: RoomFailure) -> ExitReason {
        let description = failure.to_string();
        // While the disk fails, it is blamed for any error: the data that it returns may look damaged when it is not.
        if failure.is_of_disk() || self.is_disk_failing(slot) {
            let may_load_at_once = match &failure {
                // The history has loaded, and the disk has failed later. It may only be full, which does not hinder reading.
                RoomFailure::WhileRunning(error) if error.is_of_disk() => true,
                // The failing disk has returned something that looks damaged.
                RoomFailure::WhileRunning(_) => false,
                // Loading is what has failed.
                RoomFailure::WhileLoading(_) => false,
            };
            let (RoomFailure::WhileRunning(error) | RoomFailure::WhileLoading(error)) = failure;
            return ExitReason::DiskFailure(DiskFailure { error, description, may_load_at_once });
        }
        let cause = if failure.is_permanent() { CrashCause::DamagedHistory } else { CrashCause::Other };
        ExitReason::Crash(Crash { cause, description })
    }

    /// A period has a store of its own, which may fail while the node's store works.
    fn is_disk_failing(&self, slot: &Slot) -> bool {
        let stores = [&self.shared.store, &slot.store];
        stores.iter().any(|store| store.disk_error().borrow().is_some())
    }

    async fn wait_for_all(&mut self) {
        while let Some(result) = self.tasks.join_next().await {
            if let Err(error) = result {
                tracing::error!(%error, "a room crashed while stopping");
            }
        }
    }
}

async fn run_room(slot: Arc<Slot>, shared: Arc<RoomContext>, delay: StartDelay) -> Result<(), RoomFailure> {
    match delay {
        StartDelay::None => {}
        StartDelay::Backoff(backoff) => tokio::time::sleep(backoff).await,
        StartDelay::RefuseCommands { error, backoff } => {
            room::refuse_commands_for(&slot, &shared, &error, backoff).await
        }
    }
    room::run(slot, shared).await
}
