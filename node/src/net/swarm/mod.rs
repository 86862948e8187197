//! The network task, which owns the swarm. It never waits for a room, a user or a disk.

mod away;
pub(super) mod behaviour;
mod devices;
mod dialling;
mod events;
mod files;
mod gate;
pub(super) mod listeners;
mod members;
mod other_versions;
mod peers;
mod presence;
mod probes;
mod relays;
mod requests;
mod shutdown;
pub(super) mod start;
mod supervision;
mod teams;
mod upkeep;

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use distchat_crdt::{Topic, sync::GossipKey};
use futures::{StreamExt, future::BoxFuture, stream::FuturesUnordered};
use libp2p::{Multiaddr, PeerId, Swarm, gossipsub::PublishError, request_response::OutboundRequestId};
use tokio::{
    sync::{mpsc, watch},
    time::sleep_until,
};
use tokio_util::sync::CancellationToken;
use tracing::debug;

use self::{
    away::Notices,
    behaviour::Behaviour,
    devices::DeviceRequests,
    dialling::Dials,
    files::FileRequests,
    listeners::Listeners,
    other_versions::VersionWarnings,
    peers::Peers,
    probes::Probes,
    relays::Relays,
    requests::{ReadyResponse, SyncAnswer},
    supervision::Supervised,
    upkeep::{Every, Pace, Upkeep},
};
use super::{
    Guard, Inbox, JudgedFrame, NetCommand, NetEvent,
    counters::{Counters, LiveCounters},
    discovery::{
        dial::{AnnouncedBy, Dialer},
        mdns::Announcement,
        rundir::{Neighbours, RunDirEvent},
    },
    gossip::{
        QUEUE,
        publish_queue::{Publication, Publications},
    },
    limits::budget::{Offence, Offences, REFUSED},
    sync::{gathered::Gathered, inbound::Inbound, outbound::Outbound, pacer::Pacer, routing::Rooms},
    transport::teardown::Teardown,
};
use crate::util::time::ticker;

/// How many commands are taken from a queue at a time.
const BATCH: usize = 256;
/// How many frames are published at a time. The connections must then have their turn, because the queue for each peer
/// ([`QUEUE`]) has no space for more.
const PUBLISH_BATCH: usize = QUEUE / 4;
/// To how many peers gossip is forwarded because they may be the only link to others.
const MAX_LINKS: usize = 32;
/// How often the counters are logged, if they have changed.
const LOG_COUNTERS: Duration = Duration::from_secs(60);
/// How soon delivery to a room whose inbox was full is tried again.
const INBOX_RETRY_INTERVAL: Duration = Duration::from_millis(2);
/// How often unchanged members are reviewed: discovery may have found or lost them. In a crowd that is costly.
const REVIEW_MEMBERS: Duration = Duration::from_secs(10);
/// How often member records are refreshed.
const REFRESH_MEMBERS: Duration = Duration::from_secs(300);
/// How often peers are sent changes of member records.
const MEMBER_UPDATES: Duration = Duration::from_millis(250);
/// How often due rooms are woken.
const WAKE_INTERVAL: Duration = Duration::from_millis(50);

/// The network task's state.
struct NetworkTask {
    swarm: Swarm<Behaviour>,
    rooms: Rooms,
    peers: Peers,
    dialer: Dialer,
    dials: Dials,
    outbound: Outbound<OutboundRequestId>,
    gathered: Gathered,
    inbound: Inbound,
    pacer: Pacer<ReadyResponse>,
    /// Peers' requests that rooms are answering.
    answers: FuturesUnordered<BoxFuture<'static, SyncAnswer>>,
    offences: Offences,
    version_warnings: VersionWarnings,
    probes: Probes,
    files: FileRequests,
    devices: DeviceRequests,
    teams: teams::TeamRequests,
    notices: Notices,
    relays: Relays,
    listeners: Listeners,
    teardown: Teardown,
    /// When this node last published a frame.
    published: Option<Instant>,
    /// Whether the run directory has been read before.
    has_listing: bool,
    supervised: Arc<Supervised>,
    out: TaskOutputs,
}

/// Where the task reports its state and events.
#[derive(Clone)]
struct TaskOutputs {
    events: mpsc::Sender<NetEvent>,
    listeners: watch::Sender<Vec<Multiaddr>>,
    peers: watch::Sender<Vec<(PeerId, Multiaddr)>>,
    counting: Arc<LiveCounters>,
}

/// The queues and signals that the task reads.
struct TaskInputs {
    commands: mpsc::Receiver<NetCommand>,
    judged: mpsc::Receiver<JudgedFrame>,
    publications: Publications,
    run_dir_events: mpsc::Receiver<RunDirEvent>,
    found: mpsc::Receiver<Vec<Announcement>>,
    shutdown: CancellationToken,
}

impl TaskOutputs {
    fn event(&self, event: NetEvent) {
        if self.events.try_send(event).is_err() {
            self.counting.events_dropped.add();
        }
    }

    fn log_counters(&self, logged: &mut Counters) {
        let now = self.counting.snapshot();
        if now != *logged {
            *logged = now;
            debug!(counters = ?now, "so far");
        }
    }

    fn warn(&self, code: &'static str, message: String) {
        self.event(NetEvent::Warning { code, message });
    }
}

impl NetworkTask {
    /// Runs until cancelled, or until the last [`super::Network`] handle is dropped.
    async fn run(mut self, inputs: &mut TaskInputs) {
        let mut commands = Vec::with_capacity(BATCH);
        let mut judged = Vec::with_capacity(BATCH);
        let mut upkeep = Upkeep::new(Instant::now());
        let mut review = Every::new(Instant::now(), REVIEW_MEMBERS);
        let mut refresh = Every::new(Instant::now(), REFRESH_MEMBERS);
        let mut log = Every::new(Instant::now(), LOG_COUNTERS);
        let mut logged = Counters::default();
        let mut retry = ticker(INBOX_RETRY_INTERVAL);
        let mut wake = ticker(WAKE_INTERVAL);
        let mut member_updates = ticker(MEMBER_UPDATES);
        loop {
            self.dial_due();
            let has_member_updates = self.supervised.members().is_busy();
            let dial_at = self.dialer.deadline(Instant::now());
            let publish_at = self.publish_at();
            let pace = self.pace();
            let hellos_at = self.gathered.deadline();
            let page_at = self.pacer.deadline();
            tokio::select! {
                () = inputs.shutdown.cancelled() => break,
                event = self.swarm.select_next_some() => self.on_swarm_event(event),
                count = inputs.commands.recv_many(&mut commands, BATCH) => {
                    if count == 0 {
                        break;
                    }
                    self.on_commands(commands.drain(..));
                }
                _ = inputs.judged.recv_many(&mut judged, BATCH) => self.judge(judged.drain(..)),
                Some(first) = inputs.publications.recv(), if publish_at.is_none() => {
                    self.publish(first);
                    self.publish_due(&mut inputs.publications).await;
                }
                () = sleep_until(publish_at.unwrap_or_else(Instant::now).into()), if publish_at.is_some() => {
                    self.publish_due(&mut inputs.publications).await;
                }
                Some(answer) = self.answers.next(), if !self.answers.is_empty() => self.send_answer(answer),
                Some(done) = self.probes.working.next() => self.answer_probe(done),
                Some(served) = self.files.serving.next() => self.answer_file(served),
                Some(served) = self.devices.serving.next() => self.answer_device(served),
                Some(served) = self.teams.serving.next() => self.answer_greeting(served),
                _ = retry.tick(), if self.rooms.waiting() => self.rooms.flush(),
                () = sleep_until(page_at.unwrap_or_else(Instant::now).into()), if page_at.is_some() => self.send_paced(),
                () = sleep_until(hellos_at.unwrap_or_else(Instant::now).into()), if hellos_at.is_some() => {
                    let hellos = self.gathered.take();
                    self.send_requests(hellos);
                }
                _ = wake.tick(), if self.rooms.are_due() => self.rooms.wake_due(),
                _ = member_updates.tick(), if has_member_updates => self.send_member_updates(),
                Some(resolved) = self.dials.resolving.next() => self.on_resolved(resolved),
                due = self.relays.due() => self.on_relays_due(due),
                Some(event) = inputs.run_dir_events.recv() => self.on_run_dir(event),
                Some(found) = inputs.found.recv() => {
                    for (peer, address) in found {
                        self.dialer.seen(Instant::now(), AnnouncedBy::Network, peer, &address);
                    }
                }
                () = sleep_until(dial_at.unwrap_or_else(Instant::now).into()), if dial_at.is_some() => {}
                () = upkeep.due(pace) => {
                    let now = Instant::now();
                    let members_have_changed = self.rooms.entered.take_changed();
                    let is_review_due = review.take(now);
                    if members_have_changed || is_review_due {
                        self.review_members();
                    }
                    self.maintain(now);
                    self.listeners.retry(&mut self.swarm, now);
                    if refresh.take(now) {
                        self.refresh_members();
                    }
                    if log.take(now) {
                        self.out.log_counters(&mut logged);
                    }
                }
            }
        }
        self.out.log_counters(&mut logged);
        self.publish_the_rest(inputs).await;
        Box::pin(self.disconnect_all()).await;
    }

    fn pace(&self) -> Pace {
        if self.listeners.is_retrying() {
            Pace::Busy
        } else if self.peers.all().next().is_none() {
            Pace::Alone
        } else if self.swarm.behaviour().chat.gossip.is_lively() || self.rooms.entered.has_changed() || self.has_far() {
            Pace::Busy
        } else {
            Pace::Quiet
        }
    }

    fn on_commands(&mut self, commands: impl Iterator<Item = NetCommand>) {
        let mut requests = Vec::new();
        for command in commands {
            match command {
                NetCommand::Request(request) => requests.push(request),
                NetCommand::Gather(request) => requests.extend(self.gathered.add(Instant::now(), request)),
                NetCommand::File { peer, request, reply } => self.request_file(peer, request, reply),
                NetCommand::Device { peer, request, reply } => self.ask_device(peer, request, reply),
                NetCommand::Greet { peer, frame, reply } => self.greet(peer, frame, reply),
                NetCommand::LetIn { peer, team } => self.let_in(peer, team),
                NetCommand::Expel { peer } => self.expel(peer),
                NetCommand::Relay { relay, request, reply } => self.ask_relay(relay, request, reply),
                NetCommand::Signs { handle, peers, signs } => self.send_signs(handle, &peers, &signs),
                NetCommand::Charge { peer, offence } => self.charge(peer, offence),
                NetCommand::Connect { address, reason, done } => {
                    // Here and below, this fails if the caller no longer waits for the result.
                    let _ = done.send(self.want(address, reason));
                }
                NetCommand::Forget { address, done } => {
                    let _ = done.send(self.forget(&address));
                }
                NetCommand::Admit { peer, topic, is_away: false } => self.admit(peer, topic),
                NetCommand::Admit { peer, topic, is_away: true } => self.admit_away(peer, topic),
                NetCommand::Join { topic, key, guard, inbox, joined } => {
                    let handle = self.join(topic, key, guard, inbox);
                    let _ = joined.send(handle);
                }
                NetCommand::Revoke { peer } => {
                    // This fails if the peer has gone.
                    let _ = self.swarm.disconnect_peer_id(peer);
                }
                NetCommand::Leave { handle } => self.leave(handle),
                NetCommand::Subscribers { done } => {
                    let _ = done.send(self.subscribers());
                }
                #[cfg(test)]
                NetCommand::Crash => panic!("the network was asked to crash"),
            }
        }
        self.send_requests(requests);
    }

    /// The rooms' topics that connected peers subscribe to. gossipsub limits how many a peer may have.
    fn subscribers(&self) -> Vec<(Topic, Vec<PeerId>)> {
        let mut by_topic: BTreeMap<Topic, Vec<PeerId>> = BTreeMap::new();
        for (peer, topic) in self.swarm.behaviour().chat.gossip.subscribers() {
            by_topic.entry(topic).or_default().push(peer);
        }
        by_topic.into_iter().collect()
    }

    /// Connects a room to the network, and returns its handle. A room without a `key` has no gossip.
    fn join(&mut self, topic: Topic, key: Option<GossipKey>, guard: Guard, inbox: Inbox) -> u32 {
        if let Some(key) = &key {
            self.swarm.behaviour_mut().chat.gossip.subscribe(topic, key.clone());
            self.open_gate(topic, guard);
        }
        let handle = self.rooms.join(topic, inbox.clone(), self.peers.ready().map(|(peer, _)| peer));
        self.supervised.joined(handle, topic, key, inbox);
        if self.swarm.behaviour().chat.gossip.is_shared(&topic) {
            self.rooms.met(&topic);
        }
        handle
    }

    fn leave(&mut self, handle: u32) {
        self.supervised.left(handle);
        self.supervised.members().close(handle);
        if let Some(topic) = self.rooms.leave(handle) {
            self.swarm.behaviour_mut().chat.gossip.unsubscribe(&topic);
            if let Some(gate) = self.supervised.gate() {
                gate.close(&topic);
            }
        }
    }

    fn judge(&mut self, judged: impl Iterator<Item = JudgedFrame>) {
        let gossip = &mut self.swarm.behaviour_mut().chat.gossip;
        for judged in judged {
            match judged {
                JudgedFrame::Read { ticket, verdict, new } => {
                    let room = self.rooms.of_topic(&ticket.topic);
                    let crowd = room.and_then(|handle| self.supervised.members().crowd(handle));
                    gossip.on_verdict(&ticket, verdict, new, crowd.as_deref());
                }
                JudgedFrame::Unread(ticket) => gossip.discard(&ticket),
            }
        }
    }

    /// When the next frame may be published. `None` if at once.
    fn publish_at(&mut self) -> Option<Instant> {
        let now = Instant::now();
        self.swarm.behaviour_mut().chat.gossip.publishes_in(now).map(|wait| now + wait)
    }

    /// Publishes the waiting frames, as far as others would accept them now.
    async fn publish_due(&mut self, publications: &mut Publications) {
        for _ in 0..PUBLISH_BATCH {
            if self.publish_next(publications).is_none() {
                return;
            }
        }
        tokio::task::yield_now().await;
    }

    /// Publishes the next frame, if there is one and others would accept it now. Returns its length.
    fn publish_next(&mut self, publications: &mut Publications) -> Option<usize> {
        if self.publish_at().is_some() {
            return None;
        }
        let next = publications.try_recv().ok()?;
        let bytes = next.sealed.len();
        self.publish(next);
        Some(bytes)
    }

    fn publish(&mut self, Publication { topic, sealed, .. }: Publication) {
        self.published = Some(Instant::now());
        match self.swarm.behaviour_mut().chat.gossip.publish(&topic, sealed) {
            Ok(()) | Err(PublishError::Duplicate) => {}
            Err(PublishError::NoPeersSubscribedToTopic) => self.out.counting.publish_alone.add(),
            Err(error) => {
                debug!(%error, "a frame was not published");
                self.out.counting.publish_dropped.add();
            }
        }
    }

    /// Charges a peer with an offence, and refuses it if that was one too many.
    fn charge(&mut self, peer: PeerId, offence: Offence) {
        debug!(%peer, %offence, "charged");
        self.out.counting.charged.add();
        if self.offences.charge(Instant::now(), peer) {
            self.refuse_because(peer, &format!("it keeps sending {offence}"));
        }
    }

    /// Refuses a peer for its offences, and tells the user.
    fn refuse_because(&mut self, peer: PeerId, why: &str) {
        self.out.counting.refused.add();
        self.out.warn(
            "peer-refused",
            format!("the computer {peer} is refused for {} minutes: {why}", REFUSED.as_secs() / 60),
        );
        self.refuse(peer);
    }

    /// Closes all connections with a peer, and refuses new ones for a while.
    fn refuse(&mut self, peer: PeerId) {
        let now = Instant::now();
        if let Some(released) = self.offences.refuse(now, peer) {
            self.swarm.behaviour_mut().refused.unblock_peer(released);
        }
        self.swarm.behaviour_mut().refused.block_peer(peer);
        self.teams.expelled.remove(&peer);
        self.dialer.refuse(now, peer, now + REFUSED);
    }

    fn on_run_dir(&mut self, event: RunDirEvent) {
        match event {
            RunDirEvent::Unusable(why) => self.out.warn("run-dir-unusable", why),
            RunDirEvent::Neighbours(neighbours) => self.on_neighbours(neighbours),
        }
    }

    fn on_neighbours(&mut self, neighbours: Neighbours) {
        let now = Instant::now();
        // The nodes of the first listing have started before this one.
        let are_older = !self.has_listing;
        self.has_listing = true;

        let own: Vec<_> = self.listeners.addresses().filter_map(super::address::ip).collect();
        for (peer, addresses) in neighbours {
            // Use only addresses that lead back to this machine. Loopback is preferred, because it works without any
            // network.
            let has_loopback = addresses.iter().any(is_loopback);
            for address in &addresses {
                let is_own = super::address::ip(address).is_some_and(|ip| own.contains(&ip));
                if is_loopback(address) || (!has_loopback && is_own) {
                    self.dialer.seen(now, AnnouncedBy::Machine, peer, address);
                }
            }
            self.dialer.listed(now, &peer, are_older);
        }
    }

    /// Tells gossip who the members are.
    fn review_members(&mut self) {
        self.rooms.entered.keep(|peer| self.peers.contains(peer));
        let members = self.rooms.entered.members();
        for peer in &members {
            self.swarm.behaviour_mut().chat.gossip.entered(*peer);
        }
        // Peers that are not nearby may be the only connection to another network. Far peers, which were reached
        // through a relay, are no such links: the relay connects them to everybody.
        let is_link = |peer: &PeerId| self.peers.address(peer).is_some_and(|address| !self.is_nearby(peer, &address));
        let links =
            members.into_iter().filter(|peer| !self.peers.is_far(peer)).filter(is_link).take(MAX_LINKS).collect();
        self.swarm.behaviour_mut().chat.gossip.set_links(links);
        let authors = self.rooms.entered.authors();
        self.swarm.behaviour_mut().chat.gossip.set_connected_authors(authors);
    }

    /// Drops the peers that have not identified themselves in time, whose gossip stream is broken, or that flood.
    fn drop_misbehaving_peers(&mut self, now: Instant) {
        for peer in self.peers.strangers(now) {
            // This fails if the peer has disconnected by itself.
            let _ = self.swarm.disconnect_peer_id(peer);
        }
        for connection in self.swarm.behaviour().chat.gossip.given_up() {
            self.out.counting.bad_streams.add();
            self.swarm.close_connection(connection);
        }
        let flooding = self.swarm.behaviour().chat.gossip.flooding(now);
        for peer in flooding {
            // What a member has written until now is not lost: others have it, and anti-entropy fetches it from them.
            let how = if self.rooms.entered.any(&peer) { "with messages" } else { "without having entered a room" };
            self.refuse_because(peer, &format!("it floods this computer {how}"));
        }
    }

    fn maintain(&mut self, now: Instant) {
        self.drop_misbehaving_peers(now);
        self.out.counting.gossip_dropped.add_all(self.rooms.take_displaced());
        for peer in self.offences.pardon(now) {
            self.swarm.behaviour_mut().refused.unblock_peer(peer);
        }
        for handle in self.rooms.abandoned() {
            self.leave(handle);
        }
        self.maintain_far(now);
        self.learn_vpn_addresses();
        self.update_book();
        self.supervised.members().tick(self.dialer.working().map(|(_, peer, _)| peer).collect());
        if let Some(peer) = self.dialer.rotate(now) {
            // This fails if the peer has disconnected by itself.
            let _ = self.swarm.disconnect_peer_id(peer);
        }
        self.dialer.forget(now);
        self.out.counting.known_dropped.add_all(self.dialer.take_dropped());
    }
}

fn is_loopback(address: &Multiaddr) -> bool {
    super::address::ip(address).is_some_and(|ip| ip.is_loopback())
}
