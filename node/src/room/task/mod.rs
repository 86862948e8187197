//! The room task: one task owns a room, so the room's state needs no lock.
//!
//! Users and the network reach the task through its mailbox. Every new message takes the same four steps:
//!
//! 1. **Take.** [`run`] takes a user's command, or a peer's input, from the mailbox.
//! 2. **Merge.** The [`Replica`] adds the message to the room's set: a user's in [`RoomTask::post_queued`], and a peer's in
//!    [`RoomTask::give_to_replica`]. The replica does no I/O: it returns [`Output`]s, which [`RoomTask::perform`] carries out.
//! 3. **Store.** One of these outputs is a commit. The task hands it to the store, and goes on while the store writes.
//! 4. **Tell.** When the commit is on disk, [`RoomTask::on_written`] passes that to the replica. Only then do subscribers see
//!    the message, and only then is a message that was written here gossiped to peers.
//!
//! A crash loses nothing. What was acknowledged is on disk, and the mailbox belongs to the [`Slot`], which outlives the
//! task. The supervisor just calls [`run`] again.

mod activity;
mod announce;
mod commands;
mod commits;
mod conversation;
mod early_frames;
mod erasures;
mod lifecycle;
mod members;
mod name_wait;
mod pausing;
mod peers;
mod posters;
mod posts;
mod receipts;
mod status;
mod tickets;
mod trace;

use std::{sync::Arc, time::Duration};

use distchat_crdt::{
    Fingerprint,
    sync::{Input, Output, Peer, Replica},
};
use futures::{StreamExt, future::BoxFuture, stream::FuturesUnordered};
use tokio::time::Instant;

pub(super) use self::peers::peer_of;
use self::{
    activity::Activity,
    commits::{Commits, Written},
    early_frames::EarlyFrames,
    name_wait::NameWait,
    pausing::Pause,
    posters::Posters,
    posts::PostQueue,
    status::Introduction,
    tickets::Tickets,
};
use super::{
    RoomContext, RoomFailure,
    lines::feed::Feed,
    opening,
    slot::{GreetPartner, RoomMailbox, Slot},
};
use crate::{store::Frontier, util::sorted_map::SortedMap};

/// How many waiting inputs or posts are handled in one go, before users and peers hear of the results.
const BATCH: usize = 256;

pub(super) struct RoomTask {
    /// The part of the room that survives a crash, above all its mailbox and its store.
    slot: Arc<Slot>,
    /// What all rooms of the node share, such as the network.
    shared: Arc<RoomContext>,

    // The way of a message, in order.
    /// What users have posted, until the replica takes it.
    posts: PostQueue,
    /// This node's copy of the room: the CRDT and its sync protocol.
    replica: Replica,
    /// Merged messages on their way to the disk.
    commits: Commits,
    /// Stored messages that wait for their authors' names.
    name_wait: NameWait,
    /// Turns stored messages into updates for subscribers.
    feed: Feed,

    // The exchange with peers.
    /// Who waits for which answer of the replica.
    tickets: Tickets,
    /// Gossip that waits for its author's name.
    early_frames: EarlyFrames,
    /// Messages that are being read from the disk for peers.
    reads: FuturesUnordered<BoxFuture<'static, Input>>,
    /// The fingerprint at which each peer was last found to hold the same messages.
    synced: SortedMap<Peer, Fingerprint>,

    // Housekeeping, which a first reading can skip.
    /// The newest message that users have been shown. One that arrives now and sorts before it is marked as late.
    frontier: Frontier,
    /// Decides when the user's display name is sent.
    introduction: Introduction,
    /// Whether the store is to be asked for own messages that wait for their erasure.
    may_have_unerased: bool,
    /// Decides when the room refuses new messages.
    pause: Pause,
    /// Decides when an idle room falls asleep.
    activity: Activity,
    /// From when on the replica is to be told again to ask for receipts, in its monotonic time.
    receipt_watch_due: Duration,
}

/// Runs the room until it is stopped, or falls asleep because nothing happens in it.
pub(crate) async fn run(slot: Arc<Slot>, shared: Arc<RoomContext>) -> Result<(), RoomFailure> {
    // A crash releases this lock, and the next task finds the mailbox as this one left it.
    let mut mailbox_guard = slot.mailbox.lock().await;
    let mailbox = &mut *mailbox_guard;
    if slot.sleep_state().is_closed() {
        return Ok(());
    }

    let opened = opening::open(slot.clone(), shared, mailbox).await;
    let (mut task, early_commands) = opened.map_err(RoomFailure::while_loading)?;
    let mut store_progress = task.commits.watch();
    task.start(early_commands).await?;

    let damaged = slot.store.wait_for_damage(slot.number, task.shared.signer.author());
    tokio::pin!(damaged);
    loop {
        task.renew_receipt_watch().await?;
        let next_tick = task.replica.next_deadline().map(|deadline| task.shared.instant(deadline));
        let sleeps_at = task.sleeps_at();
        tokio::select! {
            // A user posts or reads. A post is only queued here, and merged by `post_queued`, below.
            Some(command) = mailbox.commands.recv() => task.handle_command(*command).await?,
            // A peer sends something. Peers have to wait while too much is on its way to the disk.
            Some(input) = mailbox.inputs.recv(), if !task.has_disk_backlog() => task.handle_peer_input(input).await?,
            // A timer of the replica is due, for example for a round of anti-entropy.
            () = sleep_until(next_tick) => task.tick().await?,
            // Messages have waited long enough for their authors' names. They are merged or reported below.
            () = sleep_until(task.early_frames.deadline()) => {}
            () = sleep_until(task.name_wait.deadline()) => {}

            // The task ends when the room is idle, its history is damaged, or it is stopped.
            () = sleep_until(sleeps_at) => {
                let is_asleep = task.fall_asleep(mailbox);
                if is_asleep {
                    return Ok(());
                }
            }
            error = &mut damaged => return Err(error.into()),
            () = slot.stop.cancelled() => break,

            // The store has finished a commit.
            changed = store_progress.changed() => {
                if changed.is_ok() {
                    let written = store_progress.borrow_and_update().clone();
                    task.on_written(&written).await?;
                }
            }
            // The disk has failed or recovered. `update_pause`, below, acts on that.
            () = task.pause.disk_changed() => {}
            // The store has read messages that a peer lacks.
            Some(read) = task.reads.next() => task.give_to_replica(read).await?,
        }
        task.update_pause().await?;
        task.drain(mailbox).await?;
        task.merge_early_frames().await?;
        task.announce_named().await?;
        let has_posts = !task.posts.is_empty();
        task.post_queued().await?;
        task.show_status();
        // In a burst of posts, nothing above ever has to wait. Tokio runs a woken task on the thread that woke it, so the
        // network task would stand still. Other turns do not yield: on a flooded node, that delays each message.
        if has_posts {
            tokio::task::yield_now().await;
        }
    }
    // Boxed, because this future is large and would otherwise be part of every running task.
    Box::pin(task.finish(mailbox, &mut store_progress)).await
}

impl RoomTask {
    /// Merges all posts that commands have queued. They make one commit. A peer checks only the last one's signature,
    /// because each message contains the hash of the one before.
    async fn post_queued(&mut self) -> Result<(), RoomFailure> {
        self.queue_erasures().await?;
        if self.posts.is_empty() {
            return Ok(());
        }
        // In a team's room, posts wait until the peers have confirmed who the members are.
        self.shared.await_clearance(&self.slot).await;
        let (said, mut posters) = self.posts.take();
        let ticket = self.tickets.next();
        let outputs = self.replica.handle(self.shared.now(), Input::Say { ticket, said });
        self.perform(outputs, Some(&mut posters)).await?;
        posters.fail_uncommitted();

        // A conversation contacts the other person only once it has a message.
        self.greet(GreetPartner::IfNotEmpty).await
    }

    /// Gives the replica an input, such as a peer's messages to merge, and carries out its outputs.
    async fn give_to_replica(&mut self, input: Input) -> Result<(), RoomFailure> {
        // A team's room takes nothing in until its peers have confirmed who the members are.
        self.shared.await_clearance(&self.slot).await;
        let transfer = trace::transfer_of(&input);
        let traced = self.begin_trace(&input);
        let held_before = self.replica.room().index().len();
        let outputs = self.replica.handle(self.shared.now(), input);
        self.note_arrivals(transfer, held_before);
        if let Some(traced) = traced {
            self.trace(&traced, &outputs);
        }
        self.perform(outputs, None).await
    }

    /// Carries out the replica's outputs. If these result from posts, `posters` has the callers that wait. A commit takes
    /// its callers out of `posters`, and answers them once it is on disk.
    async fn perform(&mut self, outputs: Vec<Output>, mut posters: Option<&mut Posters>) -> Result<(), RoomFailure> {
        self.note_entered_peers(&outputs);
        for output in outputs {
            match output {
                // Store new messages. Once they are on disk, tell subscribers and peers.
                Output::Commit { number, commit } => self.commit(number, commit, posters.as_deref_mut()).await?,
                Output::Stored { messages, from } => self.on_stored(&messages, from).await?,
                Output::Publish { frame } => self.publish(&frame),

                // Anti-entropy: compare the room with a peer's, and transfer the difference.
                Output::Ask { peer, id, request } => self.ask(&peer, id, request),
                Output::Answer { ticket, response } => self.answer(ticket, response),
                Output::Read { id, keys, max_bytes } => self.read_for_peer(id, keys, max_bytes),

                // Tell the network which gossip to forward, and which peer has broken the protocol.
                Output::Verdict { ticket, verdict } => self.pass_verdict(ticket, verdict),
                Output::Offence { peer, why } => {
                    tracing::debug!(room = %self.slot.name, ?peer, why, "a peer broke the protocol");
                    self.penalize(&peer);
                }

                // Report progress to users.
                Output::Entered { peer, author } => self.report_entered(&peer, author),
                Output::Synced { peer, received, sent, fingerprint } => {
                    self.announce_all().await?;
                    self.report_synced(&peer, received, sent, fingerprint);
                }
                // A peer has stored the own posts up to one of them.
                Output::Receipt { author, through } => self.report_receipt(author, through),
                // A peer has stored messages that a caller has asked about. There is no event for these.
                Output::Holds { .. } => self.slot.wake_receipt_waiters(),
                Output::Imported { ticket, imported, .. } => self.answer_import(ticket, imported),
                // Those who have posted get their answer through `posters` instead.
                Output::Said { .. } => {}
            }
        }
        Ok(())
    }

    /// Tells the replica which commits are on disk. It answers with [`Output::Stored`] and [`Output::Publish`].
    async fn on_written(&mut self, written: &Written) -> Result<(), RoomFailure> {
        // Commits before a failed one are on disk, so they are announced in any case.
        let outputs = self.replica.handle(self.shared.now(), Input::Committed { through: written.through });
        self.perform(outputs, None).await?;
        self.commits.release(written.through);
        match &written.failed {
            None => Ok(()),
            Some(error) => Err(error.clone().into()),
        }
    }

    /// Whether so much waits to be written that the room takes no input from peers.
    fn has_disk_backlog(&self) -> bool {
        self.replica.is_behind() && !self.commits.are_few_frames()
    }

    /// Handles what else is in the mailbox, so that the store and the users get the results in one batch.
    async fn drain(&mut self, mailbox: &mut RoomMailbox) -> Result<(), RoomFailure> {
        for _ in 0..BATCH {
            if self.posts.len() >= BATCH {
                break;
            }
            if let Ok(command) = mailbox.commands.try_recv() {
                self.handle_command(*command).await?;
                continue;
            }
            if self.has_disk_backlog() {
                break;
            }
            let Ok(input) = mailbox.inputs.try_recv() else { break };
            self.handle_peer_input(input).await?;
        }
        Ok(())
    }
}

/// Waits until the deadline, or for ever if there is none.
async fn sleep_until(deadline: Option<Instant>) {
    match deadline {
        // A new timer needs up to a millisecond, even if its time has passed. In a busy room, another branch of
        // `select!` would always be ready sooner, and starve the timer.
        Some(at) if at <= Instant::now() => {}
        Some(at) => tokio::time::sleep_until(at).await,
        None => std::future::pending().await,
    }
}
