//! The task that runs a room. It gives every input to the replica, and carries out the replica's outputs.

mod activity;
mod announce;
mod commands;
mod commits;
mod conversation;
mod members;
mod pausing;
mod perform;
mod tickets;

use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    sync::Arc,
};

use distchat_crdt::{
    AuthorId, Fingerprint, Key, Room,
    clock::Clock,
    sync::{Imported, Input, Output, Peer, Replica, ReplicaConfig, Request, Response},
};
use futures::{StreamExt, future::BoxFuture, stream::FuturesUnordered};
use tokio::{sync::watch, time::Instant};

use self::{
    activity::Activity,
    commits::{Commits, Written},
    pausing::Size,
    perform::{Waiting, peer_id},
    tickets::{Tickets, Waiter},
};
use super::{
    RoomFailure, Shared,
    lines::{feed::Feed, view::View},
    opening,
    own_posts::OwnPosts,
    sleep::{Asleep, Resumed},
    slot::{Mailbox, Reply, RoomPeer, Slot, Status},
};
use crate::{
    model::post::PostToken,
    net::{NetInput, RequestError},
    store::{Frontier, Loaded, StoreError},
};

/// How many waiting inputs or posts are handled in one go, before users and peers hear of the results.
const AT_ONCE: usize = 256;

pub(super) struct Task {
    slot: Arc<Slot>,
    shared: Arc<Shared>,
    replica: Replica,
    feed: Feed,
    /// How far the room had been shown before the messages that arrive now: see [`Frontier`].
    frontier: Frontier,
    tickets: Tickets,
    reads: FuturesUnordered<BoxFuture<'static, Input>>,
    commits: Commits,
    /// The fingerprint at which each peer was last found to hold the same messages.
    synced: BTreeMap<Peer, Fingerprint>,
    /// Authors whose fork is known. A commit that brings another one is reported to users with it.
    forked: BTreeSet<AuthorId>,
    /// The messages to be written next, and the callers that wait for them.
    to_post: Vec<((u32, Vec<u8>), Waiting)>,
    /// The `named_ms` of the state when this task last took care of the own display name: see [`Task::introduce`].
    introduced: Option<u64>,
    /// The name in this node's member record, once this task has set it.
    announced_nick: Option<Option<String>>,
    /// An import whose new messages are in the commit that is handed over next.
    importing: Option<(Imported, Reply<Imported>)>,
    activity: Activity,
    /// Why the disk cannot be written to, if it cannot.
    disk: watch::Receiver<Option<StoreError>>,
    size: Size,
    /// Whether the room accepts no new messages.
    paused: bool,
    /// The tokens that may have been used here. They are read for the first post that has one.
    tokens: Option<HashSet<PostToken>>,
    /// The messages of guests that are on their way to the disk.
    of_guests: BTreeSet<Key>,
}

/// Runs the room until it is stopped, or falls asleep because nothing happens in it.
///
/// Nothing is lost by a panic or an error: what was acknowledged is in the store, and what waits in the mailbox stays
/// there.
pub(crate) async fn run(slot: Arc<Slot>, shared: Arc<Shared>) -> Result<(), RoomFailure> {
    let mut mailbox = slot.mailbox.lock().await;
    let mailbox = &mut *mailbox;
    if slot.sleep_state().is_closed() {
        return Ok(());
    }
    let opened = opening::open(slot.clone(), shared, mailbox).await;
    let (mut task, early) = opened.map_err(RoomFailure::while_loading)?;
    task.size.all = task.slot.store.size(slot.number).await.map_err(RoomFailure::Loading)?;
    let mut written = task.commits.watch();
    task.feed.last_target = task.slot.store.last_target(slot.number).await.map_err(RoomFailure::Loading)?;
    task.announce_left_over().await?;
    for (peer, _) in task.shared.network.peers() {
        task.peer_up(&peer).await?;
    }
    task.show_status();
    if task.slot.opened() {
        task.shared.events.emit(task.slot.event());
    }
    task.update_pause().await?;
    for command in early {
        task.command(command).await?;
    }
    task.post_waiting().await?;
    task.show_status();
    let store = task.slot.store.clone();
    let damaged = store.wait_for_damage(task.slot.number, task.shared.signer.author());
    tokio::pin!(damaged);
    loop {
        let deadline = task.replica.next_deadline().map(|at| task.shared.instant(at));
        let sleeps_at = task.sleeps_at();
        tokio::select! {
            () = slot.stop.cancelled() => break,
            changed = written.changed() => {
                if changed.is_ok() {
                    let written = written.borrow_and_update().clone();
                    task.written(&written).await?;
                }
            }
            _ = task.disk.changed() => {}
            Some(read) = task.reads.next() => task.handle(read).await?,
            Some(command) = mailbox.commands.recv() => task.command(*command).await?,
            Some(input) = mailbox.inputs.recv(), if !task.replica.is_behind() => task.input(input).await?,
            () = sleep_until(deadline) => task.tick().await?,
            () = sleep_until(sleeps_at) => if task.fall_asleep(mailbox) {
                return Ok(());
            },
            error = &mut damaged => return Err(error.into()),
        }
        task.update_pause().await?;
        task.drain(mailbox).await?;
        task.show_status();
    }
    // Boxed, because this future is large and would otherwise be part of every running task.
    Box::pin(task.finish(mailbox, &mut written)).await
}

async fn sleep_until(deadline: Option<Instant>) {
    match deadline {
        // A new timer needs up to a millisecond, even if its time has passed. A busy room would never wait that long.
        Some(at) if at <= Instant::now() => {}
        Some(at) => tokio::time::sleep_until(at).await,
        None => std::future::pending().await,
    }
}

/// A peer as the replica knows it.
pub(super) fn peer_of(peer: &libp2p::PeerId) -> Peer {
    Peer::new(&peer.to_bytes())
}

impl Task {
    /// Creates a task from what the store holds. `view` has the authors' names.
    pub(super) fn new(slot: Arc<Slot>, shared: Arc<Shared>, loaded: Loaded, mut view: View) -> Self {
        let Loaded { index, snapshot, frontier, .. } = loaded;
        let disk = slot.store.disk();
        let author = shared.signer.author();
        let room = Room::restore_indexed(slot.id, author, shared.verifier.clone(), index, snapshot);
        let forked = room.authors().iter().filter(|(_, log)| log.is_forked()).map(|(author, _)| *author).collect();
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
        let Resumed { mut clocks, synced, frontier: resumed } = slot.sleep_state().resumed().unwrap_or_default();
        let there: BTreeSet<Peer> = shared.network.peers().iter().map(|(peer, _)| peer_of(peer)).collect();
        clocks.keep(|peer| there.contains(peer));
        replica.remember_clocks(clocks);
        let horizon = Key::last_of(replica.clock(shared.now()).horizon);
        view.newest_shown = replica.room().index().last_to(&horizon).unwrap_or(Key::MIN);
        let stored = Frontier { key: frontier.unwrap_or(view.newest_shown), unfinished: frontier.is_some() };
        let frontier = resumed.unwrap_or(stored);
        Self {
            slot,
            shared,
            replica,
            feed: Feed { view, last_target: None },
            frontier,
            tickets: Tickets::default(),
            reads: FuturesUnordered::new(),
            commits: Commits::default(),
            synced: synced.into_iter().filter(|(peer, _)| there.contains(peer)).collect(),
            forked,
            to_post: Vec::new(),
            introduced: None,
            announced_nick: None,
            importing: None,
            activity: Activity::new(),
            disk,
            size: Size::default(),
            paused: false,
            tokens: None,
            of_guests: BTreeSet::new(),
        }
    }

    /// When the room falls asleep, unless something happens before.
    fn sleeps_at(&self) -> Option<Instant> {
        let nobody_waits = self.tickets.nobody_waits()
            && self.commits.nobody_waits()
            && self.reads.is_empty()
            && self.to_post.is_empty();
        let sleeps = nobody_waits && self.shared.wakes.are_many_awake() && self.replica.is_settled();
        sleeps.then(|| self.activity.sleeps_at(self.shared.wakes.are_too_many_awake(), self.is_delivered()))
    }

    /// Puts the room to sleep until something is put into its mailbox. Returns `false` if something is in it already.
    fn fall_asleep(&self, mailbox: &Mailbox) -> bool {
        let clocks = self.replica.clocks().clone();
        let resumed = Resumed { clocks, synced: self.synced.clone(), frontier: Some(self.frontier) };
        let asleep =
            Asleep { awaits_disk: self.awaits_disk(), ..Asleep::of(self.replica.room(), self.is_delivered(), resumed) };
        let sleeps = self.slot.sleep_state().fall_asleep(mailbox, asleep);
        if sleeps && self.disk.borrow().is_none() {
            // The disk may have recovered after this task last looked, but before the room fell asleep.
            self.slot.disk_works(&self.shared.events);
        }
        sleeps
    }

    /// Handles everything else that is waiting, so that the store and the users get the results in one go.
    async fn drain(&mut self, mailbox: &mut Mailbox) -> Result<(), RoomFailure> {
        for _ in 0..AT_ONCE {
            if self.to_post.len() >= AT_ONCE {
                break;
            } else if let Ok(command) = mailbox.commands.try_recv() {
                self.command(*command).await?;
            } else if !self.replica.is_behind()
                && let Ok(input) = mailbox.inputs.try_recv()
            {
                self.input(input).await?;
            } else {
                break;
            }
        }
        self.post_waiting().await
    }

    /// Handles the commands given before the end, and waits until all messages are on disk.
    async fn finish(
        mut self,
        mailbox: &mut Mailbox,
        written: &mut watch::Receiver<Written>,
    ) -> Result<(), RoomFailure> {
        while let Ok(command) = mailbox.commands.try_recv() {
            self.command(*command).await?;
        }
        self.post_waiting().await?;
        let last = self.commits.last();
        let settled = written.wait_for(|written| written.through >= last || written.failed.is_some()).await;
        let settled = settled.map(|written| written.clone()).unwrap_or_default();
        self.written(&settled).await
    }

    /// Gives an input to the replica, and carries out its outputs.
    async fn handle(&mut self, input: Input) -> Result<(), RoomFailure> {
        self.shared.await_clearance(&self.slot).await;
        let (before, is_gossip) = (self.replica.room().index().len(), matches!(input, Input::Frame { .. }));
        let is_from_peer = !matches!(input, Input::Import { .. });
        let outputs = self.replica.handle(self.shared.now(), input);
        let new = self.replica.room().index().len() - before;
        if new > 0 && is_from_peer {
            self.slot.statistics.send_modify(|so_far| {
                *if is_gossip { &mut so_far.by_gossip } else { &mut so_far.by_anti_entropy } += new;
            });
        }
        self.perform(outputs, Vec::new()).await
    }

    async fn tick(&mut self) -> Result<(), RoomFailure> {
        let crowd = self.shared.network.crowd(self.slot.handle());
        self.replica.set_crowd(crowd.iter().flat_map(|crowd| crowd.iter()).map(peer_of));
        self.replica.set_rhythm(self.shared.wakes.rhythm());
        self.drop_retired().await?;
        if !self.replica.is_settled() {
            return self.handle(Input::Tick).await;
        }
        // This is a quiet round, so nobody waits for its hello.
        self.shared.await_clearance(&self.slot).await;
        let mut others = Vec::new();
        for output in self.replica.handle(self.shared.now(), Input::Tick) {
            match output {
                Output::Ask { peer, id, request } => {
                    if let Some(peer) = peer_id(&peer) {
                        self.shared.network.request_with_others(self.slot.handle(), peer, id, request);
                    }
                }
                other => others.push(other),
            }
        }
        self.perform(others, Vec::new()).await
    }

    async fn peer_up(&mut self, peer: &libp2p::PeerId) -> Result<(), RoomFailure> {
        match self.slot.access.partner() {
            _ if self.slot.access.is_thinned => Ok(()),
            Some(_) => self.greet(false).await,
            None => self.handle(Input::PeerUp(peer_of(peer))).await,
        }
    }

    async fn input(&mut self, input: NetInput) -> Result<(), RoomFailure> {
        self.activity.heard();
        self.update_pause().await?;
        self.drop_retired().await?;
        let brings_messages = input.message_bytes() > 0;
        let input = match input {
            NetInput::PeerUp { peer } => return self.peer_up(&peer).await,
            NetInput::PeerAdmitted { peer } => {
                // The replica enters only at a peer that is new to it.
                self.handle(Input::PeerDown(peer_of(&peer))).await?;
                return self.peer_up(&peer).await;
            }
            NetInput::PeerDown { peer } => self.gone(&peer),
            NetInput::Gossip { ticket, .. } if self.paused => {
                self.shared.network.drop_unread(ticket);
                return Ok(());
            }
            NetInput::Gossip { from, ticket, frame } => {
                Input::Frame { peer: peer_of(&from), ticket: self.tickets.issue(Waiter::Frame(ticket)), bytes: frame }
            }
            NetInput::Request { peer, request, room_for, reply } => {
                if let Some(refusal) = self.refusal(&peer, &request) {
                    // The peer may be gone.
                    reply.send(refusal).ok();
                    return Ok(());
                }
                self.replica.limit_answers(&peer_of(&peer), room_for);
                // Offers count only from peers that have entered the room: those of others are refused.
                let entered = || self.replica.peers().any(|(entered, _)| *entered == peer_of(&peer));
                self.frontier.unfinished |= matches!(request, Request::Offer(_)) && !self.paused && entered();
                let ticket = self.tickets.issue(Waiter::Request(reply));
                Input::Asked { peer: peer_of(&peer), ticket, request }
            }
            // If a peer enters and disconnects at once, it may be gone before this room has heard that it connected.
            // Then the network reports neither, and only this response shows that the peer is gone.
            NetInput::Response { peer, response: Err(RequestError::Gone), .. } => self.gone(&peer),
            NetInput::Response { peer, response: Ok(Response::Entered(entered)), .. }
                if !self.slot.access.admits(&entered.author) =>
            {
                self.gone(&peer)
            }
            NetInput::Response { peer, id, response } => {
                // Peers have had the messages in a response for a while.
                self.frontier.unfinished |= brings_messages && !self.paused;
                Input::Answered { peer: peer_of(&peer), id, response: response.ok() }
            }
        };
        self.handle(input).await
    }

    fn gone(&mut self, peer: &libp2p::PeerId) -> Input {
        // The room may have noted the peer as entered after it had disconnected.
        self.shared.network.left(self.slot.handle(), peer);
        self.synced.remove(&peer_of(peer));
        Input::PeerDown(peer_of(peer))
    }

    /// Updates the status that the rest of the node sees.
    fn show_status(&mut self) {
        let now = self.shared.now();
        let room = self.replica.room();
        let (messages, fingerprint) = (room.index().len(), room.fingerprint());
        let peers = self.replica.peers().filter_map(|(peer, author)| {
            Some(RoomPeer { peer: peer_id(peer)?, author, clock_offset_ms: self.replica.clock_offset_ms(now, peer) })
        });
        let peers = peers.collect();
        let own_nick = self.own_nick();
        let is_announced = self.slot.access.partner().is_none() && !self.slot.access.is_thinned;
        if self.announced_nick.as_ref() != Some(&own_nick) && is_announced {
            let nick = self.announced_nick.insert(own_nick.clone()).as_deref().unwrap_or_default();
            self.shared.network.introduce(self.slot.handle(), self.slot.id, self.shared.signer.clone(), nick);
        }
        let (sync, missing) = (self.replica.sync_state(), room.missing());
        let Clock { horizon, off_ms: clock_off_ms, .. } = self.replica.clock(now);
        let horizon_ms = i64::try_from(i128::from(horizon.millis()) - i128::from(now.wall_ms)).unwrap_or(0);
        self.slot.status.send_replace(Status {
            messages,
            fingerprint,
            sync,
            missing,
            horizon_ms,
            clock_off_ms,
            own_nick,
            peers,
        });
        self.tell_clock(now);
    }
}
