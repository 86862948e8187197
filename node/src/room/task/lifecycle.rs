//! How a room's task starts, falls asleep and stops.

use std::{
    collections::{BTreeSet, VecDeque},
    sync::Arc,
    time::Duration,
};

use distchat_crdt::{
    Key, Room,
    sync::{Peer, Replica, ReplicaConfig},
};
use futures::stream::FuturesUnordered;
use tokio::{sync::watch, time::Instant};

use super::{
    RoomTask,
    activity::Activity,
    commits::{Commits, Written},
    early_frames::EarlyFrames,
    name_wait::NameWait,
    pausing::Pause,
    peer_of,
    posts::PostQueue,
    status::Introduction,
    tickets::Tickets,
};
use crate::{
    room::{
        RoomContext, RoomFailure,
        lines::{feed::Feed, late::LateLines, view::View},
        own_posts::OwnPosts,
        sleep::{Asleep, Resumed},
        slot::{RoomCommand, RoomMailbox, Slot},
    },
    store::{Frontier, LoadedRoom},
    util::time::now_ms,
};

impl RoomTask {
    /// Creates a task from what the store holds. `view` has the authors' names.
    pub(in crate::room) fn new(slot: Arc<Slot>, shared: Arc<RoomContext>, loaded: LoadedRoom, mut view: View) -> Self {
        let LoadedRoom { index, snapshot, interrupted_frontier, .. } = loaded;
        let pause = Pause::new(slot.store.disk_error());
        let author = shared.signer.author();
        let room = Room::restore_indexed(slot.id, author, shared.verifier.clone(), index, snapshot);
        let commits = Commits::new(&room);
        let mut replica = new_replica(room, &slot, &shared);

        // Peers may have disconnected while the room slept.
        let mut resumed = slot.sleep_state().take_resumed().unwrap_or_default();
        let connected: BTreeSet<Peer> = shared.network.peers().iter().map(|(peer, _)| peer_of(peer)).collect();
        resumed.clocks.keep(|peer| connected.contains(peer));
        resumed.synced.retain(|peer, _| connected.contains(peer));
        replica.remember_clocks(resumed.clocks);

        let horizon = Key::last_of(replica.clock(shared.now()).horizon);
        view.newest_shown = replica.room().index().last_to(&horizon).unwrap_or(Key::MIN);
        // A room that has slept goes on with the frontier that it had then.
        let frontier = resumed.frontier.unwrap_or_else(|| Frontier::restore(interrupted_frontier, view.newest_shown));
        Self {
            slot,
            shared,
            posts: PostQueue::default(),
            replica,
            commits,
            name_wait: NameWait::default(),
            feed: Feed { view, newest_referred_key: None, late: LateLines::default(), met_ms: now_ms() },
            tickets: Tickets::default(),
            early_frames: EarlyFrames::default(),
            reads: FuturesUnordered::new(),
            synced: resumed.synced,
            frontier,
            introduction: Introduction::default(),
            may_have_unerased: true,
            pause,
            activity: Activity::new(),
            receipt_watch_due: Duration::ZERO,
        }
    }

    /// Takes over from the previous task, meets the connected peers, and handles the commands that came during loading.
    pub(super) async fn start(&mut self, early_commands: VecDeque<RoomCommand>) -> Result<(), RoomFailure> {
        let bytes = self.slot.store.size(self.slot.number).await.map_err(RoomFailure::WhileLoading)?;
        self.pause.set_size(bytes);
        self.feed.newest_referred_key =
            self.slot.store.newest_referred_key(self.slot.number).await.map_err(RoomFailure::WhileLoading)?;
        self.announce_left_over().await?;

        for (peer, _) in self.shared.network.peers() {
            self.peer_up(&peer).await?;
        }
        self.show_status();
        let is_first_start = self.slot.note_opened();
        if is_first_start {
            self.shared.events.emit(self.slot.event());
        }

        self.update_pause().await?;
        for command in early_commands {
            self.handle_command(command).await?;
        }
        self.post_queued().await?;
        self.show_status();
        Ok(())
    }

    /// When the room falls asleep, unless something happens before.
    ///
    /// While few rooms are awake, none sleeps. With *many*, idle ones do. With *too many*, they do so sooner.
    pub(super) fn sleeps_at(&self) -> Option<Instant> {
        let nobody_waits = self.tickets.nobody_waits()
            && self.commits.nobody_waits()
            && self.name_wait.is_empty()
            && self.early_frames.deadline().is_none()
            && self.reads.is_empty()
            && self.posts.is_empty();
        let may_sleep = nobody_waits && self.shared.wakes.are_many_awake() && self.replica.is_settled();
        if !may_sleep {
            return None;
        }
        let awaits_receipt = self.watches_receipts() && !self.is_delivered();
        if awaits_receipt {
            return None;
        }
        Some(self.activity.sleeps_at(self.shared.wakes.are_too_many_awake(), self.is_delivered()))
    }

    /// Puts the room to sleep until something is put into its mailbox. Returns `false` if something is in it already.
    pub(super) fn fall_asleep(&self, mailbox: &RoomMailbox) -> bool {
        let clocks = self.replica.clocks().clone();
        let resumed = Resumed { clocks, synced: self.synced.clone(), frontier: Some(self.frontier) };
        let asleep =
            Asleep { awaits_disk: self.awaits_disk(), ..Asleep::of(self.replica.room(), self.is_delivered(), resumed) };
        let sleeps = self.slot.sleep_state().fall_asleep(mailbox, asleep);
        if sleeps && self.pause.disk_works() {
            // The disk may have recovered after this task last looked, but before the room fell asleep.
            self.slot.note_disk_recovered(&self.shared.events);
        }
        sleeps
    }

    /// Handles the commands given before the end, and waits until all messages are on disk.
    pub(super) async fn finish(
        mut self,
        mailbox: &mut RoomMailbox,
        store_progress: &mut watch::Receiver<Written>,
    ) -> Result<(), RoomFailure> {
        while let Ok(command) = mailbox.commands.try_recv() {
            self.handle_command(*command).await?;
        }
        self.post_queued().await?;
        for frame in self.early_frames.take_all() {
            self.shared.network.drop_unread(frame.ticket);
        }

        let last = self.commits.last();
        let settled = store_progress.wait_for(|written| written.through >= last || written.failed.is_some()).await;
        let settled = settled.map(|written| written.clone()).unwrap_or_default();
        self.on_written(&settled).await?;
        self.announce_all().await
    }
}

/// Creates a replica that goes on collecting receipts for what earlier tasks have posted.
fn new_replica(room: Room, slot: &Slot, shared: &RoomContext) -> Replica {
    let OwnPosts { messages: said, confirmed } = slot.own_posts();
    let config = ReplicaConfig {
        me: peer_of(&shared.network.peer_id()),
        handle: slot.handle(),
        signer: shared.signer.clone(),
        seed: rand::random(),
        said,
    };
    let mut replica = Replica::new(room, config, shared.now());
    replica.remember_receipts(confirmed);
    replica
}
