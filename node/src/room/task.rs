//! The task that runs a room. It gives every input to the replica, and carries out the replica's outputs.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use distchat_crdt::{
    AuthorId, Fingerprint, Key, Room, Signer, Verifier,
    clock::Now,
    kind,
    sync::{Input, Peer, Replica, ReplicaConfig, Request, Response, RoomGreeting, Ticket},
};
use futures::{StreamExt, future::BoxFuture, stream::FuturesUnordered};
use tokio::{
    sync::{oneshot, watch},
    time::Instant,
};

use super::{
    clock::ToldClock,
    export::{ExportPage, Imports},
    opening,
    parking::{Parked, Resumed, Wakes},
    perform::Waiting,
    sent::Said,
    slot::{Command, Mailbox, Reply, RoomPeer, Slot},
    view::View,
};
use crate::util::time::{now_ms, since_boot};
use crate::{
    model::{
        error::RoomError,
        event::{EventHub, FingerprintInfo, Receipt},
    },
    net::{GossipTicket, NetInput, Network, RequestError},
    store::{Frontier, Loaded, Store, StoreError},
};

/// How many waiting inputs are handled in one go, before users and peers hear of the results.
const AT_ONCE: usize = 256;

/// How long a room stays awake after messages were stored in it.
const PARKED_AFTER: Duration = if cfg!(test) { Duration::from_millis(3) } else { Duration::from_secs(60) };
/// How long a room stays awake after anything else, such as a caller that has only read it, or another peer that was
/// found to hold the same messages.
const PARKED_AFTER_LOOK: Duration = if cfg!(test) { Duration::from_millis(2) } else { Duration::from_secs(3) };

/// What all rooms of a node share.
pub(crate) struct Shared {
    pub(crate) store: Store,
    pub(crate) network: Network,
    pub(crate) events: EventHub,
    pub(crate) signer: Arc<dyn Signer>,
    pub(crate) verifier: Arc<dyn Verifier>,
    /// The rooms that must be woken.
    pub(crate) wakes: Arc<Wakes>,
    /// The moment that monotonic time is counted from, where [`since_boot`] does not tell it.
    pub(crate) epoch: Instant,
    pub(crate) told_clock: Mutex<ToldClock>,
    /// The authors of the connected peers, as far as proven in any room.
    pub(crate) proven: Mutex<BTreeMap<libp2p::PeerId, AuthorId>>,
    /// The display name of this node's author: the configured one, and the one derived from the profile's name.
    pub(crate) nick: Option<String>,
    pub(crate) default_nick: Option<String>,
    /// How many bytes of messages a room may hold.
    pub(crate) room_limit: u64,
}

impl Shared {
    /// Notes that a peer has proved who its author is. Returns whether that is new.
    pub(super) fn first_proof(&self, peer: libp2p::PeerId, author: AuthorId) -> bool {
        self.proven.lock().unwrap_or_else(PoisonError::into_inner).insert(peer, author) != Some(author)
    }

    /// Forgets a disconnected peer. Returns its author, if that was proven.
    pub(crate) fn forget_proof(&self, peer: &libp2p::PeerId) -> Option<AuthorId> {
        self.proven.lock().unwrap_or_else(PoisonError::into_inner).remove(peer)
    }

    /// The display name of this node's author in a room, or the one that it will use once it writes something.
    pub(super) fn own_nick<'a>(&'a self, slot: &Slot, view: &'a View) -> Option<&'a str> {
        let told = self.nick.as_deref().filter(|_| !slot.is_introduced());
        told.or(view.own_nick()).or(self.default_nick.as_deref())
    }

    pub(crate) fn now(&self) -> Now {
        Now { mono: since_boot().unwrap_or_else(|| self.epoch.elapsed()), wall_ms: now_ms() }
    }

    /// Converts a time on the clock of [`Now::mono`]. The result is right until this computer sleeps, because timers
    /// stand still then.
    fn instant(&self, mono: Duration) -> Instant {
        let left = mono.saturating_sub(self.now().mono);
        Instant::now() + left
    }
}

/// Why a room's task ended by itself. It is started again from the store, as after a crash.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RoomFailure {
    #[error("the history could not be read or written: {0}")]
    Store(#[from] StoreError),
    #[error("the room could not be loaded: {0}")]
    Loading(StoreError),
}

impl RoomFailure {
    fn while_loading(self) -> Self {
        match self {
            Self::Store(error) | Self::Loading(error) => Self::Loading(error),
        }
    }

    /// Whether the disk has failed. This does not count as a crash.
    pub(crate) fn is_of_disk(&self) -> bool {
        let (Self::Store(error) | Self::Loading(error)) = self;
        error.is_of_disk()
    }

    /// Whether the next task would fail in the same way.
    pub(crate) fn is_beyond_help(&self) -> bool {
        let (Self::Store(error) | Self::Loading(error)) = self;
        matches!(error, StoreError::Damaged { .. })
    }
}

/// How far the store has come with this task's commits.
#[derive(Clone, Debug, Default)]
pub(super) struct Written {
    pub(super) through: u64,
    pub(super) failed: Option<StoreError>,
}

pub(super) struct Task {
    pub(super) slot: Arc<Slot>,
    pub(super) shared: Arc<Shared>,
    pub(super) replica: Replica,
    pub(super) view: View,
    /// How far the room had been shown before the messages that arrive now: see [`Frontier`].
    pub(super) frontier: Frontier,
    /// Requests of peers that wait for an answer.
    pub(super) answers: BTreeMap<Ticket, oneshot::Sender<Response>>,
    /// Gossip frames that wait for a verdict. The replica gives it in the same outputs, so there is never more than
    /// one.
    pub(super) frames: BTreeMap<Ticket, GossipTicket>,
    pub(super) next_ticket: Ticket,
    pub(super) reads: FuturesUnordered<BoxFuture<'static, Input>>,
    pub(super) written: watch::Sender<Written>,
    /// The fingerprint at which each peer was last found to hold the same messages.
    pub(super) synced: BTreeMap<Peer, Fingerprint>,
    /// Authors whose fork is known. A commit that brings another one is reported to users with it.
    pub(super) forked: BTreeSet<AuthorId>,
    /// The messages to be written next, and the callers that wait for them.
    to_say: Vec<((u32, Vec<u8>), Waiting)>,
    /// Whether this task has taken care of the display name of this node's author: see [`Task::introduce`].
    introducing: bool,
    /// The name in this node's member record, once this task has set it.
    announced_nick: Option<Option<String>>,
    /// The number of the last commit handed to the store, to know when all are on disk.
    pub(super) last_commit: u64,
    /// Requested fingerprints that cover a commit which is not on disk yet. They are given out once it is, so that
    /// every caller that knows a fingerprint can read the transcript it stands for.
    pub(super) settling: VecDeque<(u64, FingerprintInfo, Reply<FingerprintInfo>)>,
    pub(super) imports: Imports,
    /// When messages were last stored here, and when anything last happened.
    pub(super) used: Option<Instant>,
    heard: Instant,
    /// When a caller last asked whether the messages written here were delivered.
    watched: Option<Instant>,
    /// Why the disk cannot be written to, if it cannot.
    pub(super) disk: watch::Receiver<Option<StoreError>>,
    /// How many bytes of messages the room holds, including those on their way to the disk.
    pub(super) size: u64,
    /// Whether the room accepts no new messages.
    pub(super) paused: bool,
}

/// Runs the room until it is stopped, or parked because nothing happens in it.
///
/// Nothing is lost by a panic or an error: what was acknowledged is in the store, and what waits in the mailbox stays
/// there.
pub(crate) async fn run(slot: Arc<Slot>, shared: Arc<Shared>) -> Result<(), RoomFailure> {
    let mut mailbox = slot.mailbox.lock().await;
    let mailbox = &mut *mailbox;
    if slot.parking().is_closed() {
        return Ok(());
    }
    let opened = opening::open(slot.clone(), shared, mailbox).await;
    let (mut task, early) = opened.map_err(RoomFailure::while_loading)?;
    task.size = task.shared.store.size(slot.number).await.map_err(RoomFailure::Loading)?;
    let mut written = task.written.subscribe();
    task.tell_unannounced();
    for (peer, _) in task.shared.network.peers() {
        task.handle(Input::PeerUp(peer_of(&peer))).await?;
    }
    task.show_status();
    if task.slot.opened() {
        task.shared.events.emit(task.slot.event());
    }
    task.look_at_pause().await?;
    for command in early {
        task.command(command).await?;
    }
    task.say().await?;
    task.show_status();
    let store = task.shared.store.clone();
    let doubted = store.doubted(task.slot.number, task.shared.signer.author());
    tokio::pin!(doubted);
    loop {
        let deadline = task.replica.next_deadline().map(|at| task.shared.instant(at));
        let rests_at = task.rests_at();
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
            Some(command) = mailbox.commands.recv() => task.command(command).await?,
            Some(input) = mailbox.inputs.recv(), if !task.replica.is_behind() => task.input(input).await?,
            () = sleep_until(deadline) => task.handle(Input::Tick).await?,
            () = sleep_until(rests_at) => if task.park(mailbox) {
                return Ok(());
            },
            doubt = &mut doubted => return Err(doubt.into()),
        }
        task.look_at_pause().await?;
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
        let disk = shared.store.disk();
        let author = shared.signer.author();
        let room = Room::restore_indexed(slot.id, author, shared.verifier.clone(), index, snapshot);
        let forked = room.authors().iter().filter(|(_, log)| log.is_forked()).map(|(author, _)| *author).collect();
        let Said { messages: said, confirmed } = slot.said_so_far();
        let config = ReplicaConfig {
            me: peer_of(&shared.network.peer_id()),
            handle: slot.handle(),
            signer: shared.signer.clone(),
            seed: rand::random(),
            said,
        };
        let mut replica = Replica::new(room, config, shared.now());
        replica.remember_receipts(confirmed);
        let Resumed { mut clocks, synced, frontier: resumed } = slot.parking().resumed().unwrap_or_default();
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
            view,
            frontier,
            answers: BTreeMap::new(),
            frames: BTreeMap::new(),
            next_ticket: 0,
            reads: FuturesUnordered::new(),
            written: watch::Sender::new(Written::default()),
            synced: synced.into_iter().filter(|(peer, _)| there.contains(peer)).collect(),
            forked,
            to_say: Vec::new(),
            introducing: false,
            announced_nick: None,
            last_commit: 0,
            settling: VecDeque::new(),
            imports: Imports::default(),
            used: None,
            heard: Instant::now(),
            watched: None,
            disk,
            size: 0,
            paused: false,
        }
    }

    /// When to park the room, unless something happens before.
    fn rests_at(&self) -> Option<Instant> {
        let nobody_waits = self.answers.is_empty()
            && self.reads.is_empty()
            && self.to_say.is_empty()
            && self.settling.is_empty()
            && self.imports.are_none();
        let rests = nobody_waits && self.shared.wakes.are_many_awake() && self.replica.is_settled();
        let looked = if self.shared.wakes.are_too_many_awake() { PARKED_AFTER_LOOK / 16 } else { PARKED_AFTER_LOOK };
        let used = self.used.map(|used| used + PARKED_AFTER);
        let watched = self.watched.filter(|_| !self.replica.delivered()).map(|watched| watched + PARKED_AFTER);
        rests.then(|| (self.heard + looked).max(used.max(watched).unwrap_or(self.heard)))
    }

    /// Parks the room until something is put into its mailbox. Returns `false` if something is in it already.
    fn park(&self, mailbox: &Mailbox) -> bool {
        let clocks = self.replica.clocks().clone();
        let resumed = Resumed { clocks, synced: self.synced.clone(), frontier: Some(self.frontier) };
        let parked = Parked {
            awaits_disk: self.awaits_disk(),
            ..Parked::of(self.replica.room(), self.replica.delivered(), resumed)
        };
        let parks = self.slot.parking().park(mailbox, parked);
        if parks && self.disk.borrow().is_none() {
            // The disk may have recovered after this task last looked, but before the room was parked.
            self.slot.disk_works(&self.shared.events);
        }
        parks
    }

    /// Handles everything else that is waiting, so that the store and the users get the results in one go.
    async fn drain(&mut self, mailbox: &mut Mailbox) -> Result<(), RoomFailure> {
        for _ in 0..AT_ONCE {
            if let Ok(command) = mailbox.commands.try_recv() {
                self.command(command).await?;
            } else if !self.replica.is_behind()
                && let Ok(input) = mailbox.inputs.try_recv()
            {
                self.input(input).await?;
            } else {
                break;
            }
        }
        self.say().await
    }

    /// Handles the commands given before the end, and waits until all messages are on disk.
    async fn finish(
        mut self,
        mailbox: &mut Mailbox,
        written: &mut watch::Receiver<Written>,
    ) -> Result<(), RoomFailure> {
        while let Ok(command) = mailbox.commands.try_recv() {
            self.command(command).await?;
        }
        self.say().await?;
        let last = self.last_commit;
        let settled = written.wait_for(|written| written.through >= last || written.failed.is_some()).await;
        let settled = settled.map(|written| written.clone()).unwrap_or_default();
        self.written(&settled).await
    }

    pub(super) fn ticket(&mut self) -> Ticket {
        self.next_ticket += 1;
        self.next_ticket
    }

    /// Gives an input to the replica, and carries out its outputs.
    pub(super) async fn handle(&mut self, input: Input) -> Result<(), RoomFailure> {
        let outputs = self.replica.handle(self.shared.now(), input);
        self.perform(outputs, Vec::new()).await
    }

    async fn input(&mut self, input: NetInput) -> Result<(), RoomFailure> {
        self.heard = Instant::now();
        self.look_at_pause().await?;
        let input = match input {
            NetInput::PeerUp { peer } => Input::PeerUp(peer_of(&peer)),
            NetInput::PeerDown { peer } => self.gone(&peer),
            NetInput::Gossip { ticket, .. } if self.paused => {
                self.shared.network.drop_unread(ticket);
                return Ok(());
            }
            NetInput::Gossip { from, ticket, frame } => {
                let number = self.ticket();
                self.frames.insert(number, ticket);
                Input::Frame { peer: peer_of(&from), ticket: number, bytes: frame }
            }
            NetInput::Request { peer, request, room_for, reply } => {
                self.replica.limit_answers(&peer_of(&peer), room_for);
                // Offers count only from peers that have entered the room: those of others are refused.
                let entered = || self.replica.peers().any(|(entered, _)| *entered == peer_of(&peer));
                self.frontier.unfinished |= matches!(request, Request::Offer(_)) && !self.paused && entered();
                let ticket = self.ticket();
                self.answers.insert(ticket, reply);
                Input::Asked { peer: peer_of(&peer), ticket, request }
            }
            // If a peer enters and disconnects at once, it may be gone before this room has heard that it connected.
            // Then the network reports neither, and only this response shows that the peer is gone.
            NetInput::Response { peer, response: Err(RequestError::Gone), .. } => self.gone(&peer),
            NetInput::Response { peer, id, response } => {
                self.frontier.unfinished |= brings_messages(&response) && !self.paused;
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

    pub(super) async fn command(&mut self, command: Command) -> Result<(), RoomFailure> {
        self.heard = Instant::now();
        self.look_at_pause().await?;
        if command.adds()
            && let Some(why) = self.why_paused()
        {
            command.refuse(why);
            return Ok(());
        }
        match command {
            Command::Say { kind, body, reply } => {
                self.introduce();
                self.to_say.push(((kind, body), Some(reply)));
                return Ok(());
            }
            Command::Nick { nick, reply } => {
                self.introducing = true;
                self.to_say.push(((kind::NICK, nick.into_bytes()), Some(reply)));
                return Ok(());
            }
            _ => {}
        }
        // A caller that has written something before must see it in the answer.
        self.say().await?;
        match command {
            Command::Say { .. } | Command::Nick { .. } => {}
            Command::Lines { lines, reply } => {
                self.catch_up().await?;
                let lines = self.shared.store.lines(self.slot.number, lines).await;
                let horizon = self.replica.clock(self.shared.now()).horizon;
                let shown =
                    |messages: Vec<_>| messages.iter().map(|message| self.view.stored(message, horizon)).collect();
                reply.send(lines.map(shown).map_err(RoomError::from)).ok();
            }
            Command::Reactions { to, reply } => {
                let horizon = self.replica.clock(self.shared.now()).horizon;
                let reactions = self.shared.store.reactions(self.slot.number, to, horizon).await;
                reply.send(reactions.map_err(RoomError::from)).ok();
            }
            Command::Topic { reply } => {
                let horizon = self.replica.clock(self.shared.now()).horizon;
                let topic = self.shared.store.topic(self.slot.number, horizon).await;
                reply.send(topic.map_err(RoomError::from)).ok();
            }
            Command::Members { at_most, reply } => {
                self.catch_up().await?;
                reply.send(Ok(self.members(at_most))).ok();
            }
            Command::Fingerprint { reply } => {
                let room = self.replica.room();
                let info = FingerprintInfo {
                    messages: room.index().len(),
                    fingerprint: room.fingerprint(),
                    missing: room.missing(),
                };
                self.settling.push_back((self.last_commit, info, reply));
                self.catch_up().await?;
            }
            // Answered once the status includes everything written before.
            Command::CatchUp { reply } => {
                self.catch_up().await?;
                self.show_status();
                reply.send(Ok(())).ok();
            }
            Command::Delivered { reply } => {
                self.watched = Some(Instant::now());
                self.handle(Input::WatchReceipts { of: Vec::new() }).await?;
                reply.send(Ok(self.replica.delivered())).ok();
            }
            Command::Receipts { of, reply } => {
                self.handle(Input::WatchReceipts { of: of.clone() }).await?;
                reply.send(Ok(of.into_iter().map(|key| self.receipt_of(key)).collect())).ok();
            }
            Command::Export { before, max_bytes, reply } => {
                let page = self.shared.store.page_down(self.slot.number, before, max_bytes).await;
                reply.send(page.map(ExportPage::new).map_err(RoomError::from)).ok();
            }
            Command::Import { messages, reply } => self.import(&messages, reply).await?,
            #[expect(clippy::panic, reason = "this is what was asked for")]
            Command::Crash => panic!("room `{}` was asked to crash", self.slot.name),
        }
        Ok(())
    }

    /// Handles everything that the store has written so far.
    ///
    /// The store itself answers the callers, and may do so before this task hears of the commit. Their next command
    /// must already see the message, and the name it was written under.
    async fn catch_up(&mut self) -> Result<(), RoomFailure> {
        let written = self.written.borrow().clone();
        self.written(&written).await
    }

    /// The receipt of a message: who has it on disk, of all who could. `None` if it is not here.
    fn receipt_of(&self, key: Key) -> Option<Receipt> {
        let own = self.shared.signer.author();
        let holders = self.replica.holders(key)?;
        let on: Vec<AuthorId> = holders.filter(|author| *author != own).collect();
        let here = self.replica.peers().map(|(_, author)| author).filter(|author| *author != own);
        let of = here.chain(on.iter().copied()).collect::<BTreeSet<_>>().len();
        Some(Receipt { on, of, said_before: !self.replica.is_said(key) })
    }

    /// The display name of this node's author, or the one that it will use once it writes something.
    pub(super) fn own_nick(&self) -> Option<&str> {
        self.shared.own_nick(&self.slot, &self.view)
    }

    /// Writes the display name of this node's author before its first message here, unless the name is known already.
    fn introduce(&mut self) {
        if self.slot.is_introduced() || std::mem::replace(&mut self.introducing, true) {
            return;
        }
        let wanted = self.own_nick().filter(|wanted| self.view.own_nick() != Some(*wanted)).map(str::to_owned);
        if let Some(nick) = wanted {
            self.to_say.push(((kind::NICK, nick.into_bytes()), None));
        }
    }

    /// Writes all waiting messages at once. They make one commit, and cost each peer one signature check.
    async fn say(&mut self) -> Result<(), RoomFailure> {
        if self.to_say.is_empty() {
            return Ok(());
        }
        let (said, waiting) = std::mem::take(&mut self.to_say).into_iter().unzip();
        let ticket = self.ticket();
        let outputs = self.replica.handle(self.shared.now(), Input::Say { ticket, said });
        self.perform(outputs, waiting).await
    }

    /// Updates the status that the rest of the node sees.
    pub(super) fn show_status(&mut self) {
        let now = self.shared.now();
        let room = self.replica.room();
        let root = room.fingerprint();
        let peers: Vec<RoomPeer> = self
            .replica
            .peers()
            .filter_map(|(peer, author)| {
                let clock_offset_ms = self.replica.clock_offset_ms(now, peer);
                let peer = libp2p::PeerId::from_bytes(peer.as_bytes()).ok()?;
                Some(RoomPeer { peer, author, clock_offset_ms })
            })
            .collect();
        let messages = room.index().len();
        let own_nick = self.own_nick().map(str::to_owned);
        if self.announced_nick.as_ref() != Some(&own_nick) {
            let nick = self.announced_nick.insert(own_nick.clone()).as_deref().unwrap_or_default();
            self.shared.network.introduce(self.slot.handle(), self.slot.id, self.shared.signer.clone(), nick);
        }
        let (sync, missing) = (self.replica.sync_state(), room.missing());
        let horizon = self.replica.clock(now).horizon.millis();
        let horizon_ms = i64::try_from(i128::from(horizon) - i128::from(now.wall_ms)).unwrap_or(0);
        self.slot.status.send_modify(|status| {
            status.messages = messages;
            status.fingerprint = root;
            status.sync = sync;
            status.missing = missing;
            status.horizon_ms = horizon_ms;
            status.peers = peers;
            status.own_nick = own_nick;
        });
        self.tell_clock(now);
    }
}

/// Whether a response contains messages that peers have had for a while.
fn brings_messages(response: &Result<Response, impl Sized>) -> bool {
    match response {
        Ok(Response::Page(page)) => !page.messages.is_empty(),
        Ok(Response::Hello(greeting)) => greeting.rooms.iter().any(|room| match room {
            RoomGreeting::Differs(difference) => difference.tail.as_ref().is_some_and(|tail| !tail.messages.is_empty()),
            _ => false,
        }),
        _ => false,
    }
}
