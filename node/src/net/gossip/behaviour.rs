//! Wraps gossipsub, and reads each connection at a limited rate.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
    time::{Duration, Instant},
};

use distchat_crdt::{
    AuthorId, Topic,
    sync::{GossipKey, Verdict},
};
use libp2p::{
    Multiaddr, PeerId,
    core::{Endpoint, transport::PortUse},
    gossipsub::{self, Message, MessageAcceptance, MessageId, PublishError},
    swarm::{
        ConnectionClosed, ConnectionDenied, ConnectionHandler, ConnectionHandlerEvent, ConnectionId, FromSwarm,
        NetworkBehaviour, SubstreamProtocol, THandler, THandlerInEvent, THandlerOutEvent, ToSwarm,
        handler::ConnectionEvent,
    },
};
use tokio::time::{Sleep, sleep};
use tracing::debug;

use super::{
    GossipTicket, Gossipsub, MAX_TOPICS, acceptance,
    author_limits::{AuthorLimits, PublishLimit, author_of},
    chunks::{Chunks, size},
    control::{Control, is_one_of},
    deferred::Deferred,
    gated::Gated,
    gossip_topic, gossipsub,
    heartbeat::Heartbeat,
    read_limit::{COST, ReadLimit, Strangers, USELESS},
    room_topic, topics,
};
use crate::net::{Gate, counters::Counting};

/// How many more times a frame is charged if its sender is also its author, and says more than any node publishes.
const OVER_ITS_SHARE: u64 = 4;

/// A longer frame is a program's output rather than a person's words.
const BULK: usize = 4 * 1024;

/// How many streams gossipsub opens or accepts on a connection before it gives up (libp2p-gossipsub 0.50, `handler.rs`).
const MAX_STREAMS: usize = 5;

/// What to do with a received frame.
pub(in crate::net) enum Taken {
    /// A room must judge it.
    ForRoom { topic: Topic, ticket: Box<GossipTicket>, frame: Vec<u8> },
    /// It is left to anti-entropy.
    Left,
    /// Its room was left in the meantime.
    Foreign,
    /// It does not decrypt, so its sender does not know the room.
    Unreadable,
}

/// Gossip in the topics of this node's rooms.
///
/// gossipsub takes in data as fast as it arrives, and cannot slow down a peer. It processes everything that it has taken in
/// before the network task can do anything else. So the connections are read at a limited rate instead, each at its own (see
/// [`ReadLimit`]).
pub(in crate::net) struct Gossip {
    inner: Gossipsub,
    own: topics::Own,
    /// The encryption keys of this node's rooms.
    keys: BTreeMap<Topic, GossipKey>,
    noted: topics::SubscriptionFilter,
    portions: Chunks,
    strangers: Strangers,
    shares: AuthorLimits,
    paces: BTreeMap<ConnectionId, (PeerId, Arc<ReadLimit>)>,
    /// The peers that have entered a room, and how much each says as an author.
    members: BTreeMap<PeerId, PublishLimit>,
    /// The peers that may be the only link to others.
    links: BTreeSet<PeerId>,
    deferred: Deferred,
    control: Control,
    gated: Option<Gated>,
    heartbeat: Heartbeat,
}

impl Gossip {
    /// # Errors
    /// If gossipsub rejects its settings.
    pub(in crate::net) fn new(gate: Option<Gate>, counting: Arc<Counting>) -> Result<Self, String> {
        let own = topics::Own::new(counting);
        let noted = topics::SubscriptionFilter::new(own.clone());
        Ok(Self {
            inner: gossipsub(own.clone(), noted.clone())?,
            own,
            keys: BTreeMap::new(),
            noted,
            portions: Chunks::default(),
            strangers: Strangers::new(Instant::now()),
            shares: AuthorLimits::new(Instant::now()),
            paces: BTreeMap::new(),
            members: BTreeMap::new(),
            links: BTreeSet::new(),
            deferred: Deferred::default(),
            control: Control::new(Instant::now()),
            gated: gate.map(Gated::new),
            heartbeat: Heartbeat::new(Instant::now()),
        })
    }

    /// Subscribes to a topic, whose frames are encrypted under this key.
    pub(in crate::net) fn subscribe(&mut self, topic: Topic, key: GossipKey) {
        self.topics_changed();
        self.own.add(topic);
        self.keys.insert(topic, key);
        if let Err(error) = self.inner.subscribe(&gossip_topic(&topic)) {
            debug!(%error, "cannot subscribe");
        }
    }

    fn topics_changed(&mut self) {
        if !self.paces.is_empty() {
            self.heartbeat.change(Instant::now());
        }
    }

    /// Whether frames have passed lately, or connections or subscriptions have changed.
    pub(in crate::net) fn is_lively(&self) -> bool {
        self.heartbeat.is_lively(Instant::now())
    }

    /// Gives gossipsub a peer's subscription that the gate has kept from it.
    pub(in crate::net) fn replay_subscription(&mut self, peer: PeerId, topic: &Topic) {
        let connection = self.paces.iter().find(|(_, (of, _))| *of == peer).map(|(connection, _)| *connection);
        if let Some((id, event)) = connection.zip(self.gated.as_ref().and_then(|gated| gated.subscription(topic))) {
            self.pass_on(peer, id, event);
        }
    }

    fn pass_on(&mut self, peer: PeerId, id: ConnectionId, event: FromHandler) {
        let changes_mesh = matches!(&event, FromHandler::Message { rpc, .. }
            if !rpc.subscriptions.is_empty() || rpc.control_msgs.iter().any(|it| is_one_of(it, &["Graft", "Prune"])));
        if changes_mesh {
            self.heartbeat.change(Instant::now());
        } else {
            self.heartbeat.frame(Instant::now());
        }
        if let Some(event) = self.portions.take(peer, id, event) {
            self.noted.read(peer);
            self.inner.on_connection_handler_event(peer, id, event);
        }
    }

    /// Unsubscribes from a topic.
    pub(in crate::net) fn unsubscribe(&mut self, topic: &Topic) {
        self.topics_changed();
        self.own.remove(topic);
        self.keys.remove(topic);
        self.inner.unsubscribe(&gossip_topic(topic));
    }

    /// How long to wait until other nodes accept more from this node's author. `None` if they do now.
    pub(in crate::net) fn publishes_in(&mut self, now: Instant) -> Option<Duration> {
        self.shares.publishes_in(now)
    }

    /// Sends an encrypted frame of this node's author to the topic's subscribers.
    ///
    /// # Errors
    /// If there are none, or if their queues are full.
    pub(in crate::net) fn publish(&mut self, topic: &Topic, sealed: Vec<u8>) -> Result<(), PublishError> {
        let bytes = sealed.len();
        let published = self.inner.publish(gossip_topic(topic), sealed);
        // A frame that nobody receives costs nobody anything. But if the queues are full, they must not be filled even
        // faster.
        if matches!(published, Ok(_) | Err(PublishError::AllQueuesFull(_))) {
            self.heartbeat.frame(Instant::now());
            self.shares.spend_own(Instant::now(), bytes);
        }
        published.map(drop)
    }

    /// Decrypts a frame from a peer that has entered as the author `as_whom`, and decides whether a room may judge it. If
    /// the frame's author has said too much lately, the frame is left to anti-entropy and its sender is charged. The limit
    /// depends on which authors this node hears, which the sender need not know. So the sender is charged extra only above a
    /// limit that no node exceeds by mistake.
    pub(in crate::net) fn take(
        &mut self,
        from: PeerId,
        as_whom: Option<AuthorId>,
        id: MessageId,
        message: &Message,
    ) -> Taken {
        let now = Instant::now();
        let key = room_topic(&message.topic).and_then(|topic| Some((topic, self.keys.get(&topic)?)));
        let Some((topic, key)) = key else {
            self.inner.report_message_validation_result(&id, &from, MessageAcceptance::Ignore);
            return Taken::Foreign;
        };
        let Some(frame) = key.open(&message.data) else {
            self.charge(&from, now, USELESS, true);
            self.inner.report_message_validation_result(&id, &from, MessageAcceptance::Reject);
            return Taken::Unreadable;
        };
        let bytes = frame.len();
        // A frame too short to contain an author is too short for a message, but that is for the room to say.
        let author = author_of(&frame).unwrap_or(AuthorId([0; 32]));
        let is_own = as_whom == Some(author);
        let own = self.members.get_mut(&from).filter(|_| is_own);
        let floods = own.is_some_and(|own| own.are_too_many(now, bytes));
        if self.shares.may(now, &author) {
            let ticket = GossipTicket { id, from, topic, author, is_own, floods, bytes }.into();
            return Taken::ForRoom { topic, ticket, frame };
        }
        let times = if floods { OVER_ITS_SHARE } else { 1 };
        self.charge(&from, now, times * (COST + bytes as u64), is_own);
        self.inner.report_message_validation_result(&id, &from, MessageAcceptance::Ignore);
        Taken::Left
    }

    /// Ignores a frame that no room has judged.
    pub(in crate::net) fn leave(&mut self, ticket: &GossipTicket) {
        self.inner.report_message_validation_result(&ticket.id, &ticket.from, MessageAcceptance::Ignore);
    }

    /// Handles a room's verdict on a frame, of which `new` bytes were new. `crowd` has the room's peers that are known to be
    /// connected to all others.
    pub(in crate::net) fn judge(
        &mut self,
        ticket: &GossipTicket,
        verdict: Verdict,
        new: usize,
        crowd: Option<&BTreeSet<PeerId>>,
    ) {
        let now = Instant::now();
        self.heartbeat.frame(now);
        if new > 0 {
            self.shares.spend(now, ticket.author, new);
        }
        if verdict != Verdict::Accept {
            // An author who only repeats old messages uses up none of the author's share, however much it is.
            let cost = if ticket.floods { OVER_ITS_SHARE * (COST + ticket.bytes as u64) } else { USELESS };
            self.charge(&ticket.from, now, cost, ticket.is_own || verdict == Verdict::Reject);
        }
        // The author has sent the frame to all its peers. On one LAN these are everybody, so forwarding only multiplies the
        // cost. That is worth it for a person's words; a node that misses a bulk frame gets it by anti-entropy.
        if verdict == Verdict::Accept && ticket.is_own && self.links.is_empty() {
            if ticket.bytes > BULK {
                return self.leave(ticket);
            }
            if let Some(crowd) = crowd.filter(|crowd| crowd.contains(&ticket.from))
                && self.inner.mesh_peers(&gossip_topic(&ticket.topic).hash()).all(|peer| crowd.contains(peer))
                && self.deferred.add(&ticket.id, ticket.from, crowd.len())
            {
                return;
            }
        }
        // gossipsub forwards a message to its mesh, which a link need not be in, and to "explicit" peers. But with these it
        // would not mesh at all, and would dial them by itself. So the links are explicit only while it forwards.
        self.links.iter().for_each(|link| self.inner.add_explicit_peer(link));
        self.inner.report_message_validation_result(&ticket.id, &ticket.from, acceptance(verdict));
        self.links.iter().for_each(|link| self.inner.remove_explicit_peer(link));
    }

    /// Sets the connected peers to which every message is forwarded, because they may be the only link to others.
    pub(in crate::net) fn are_links(&mut self, links: BTreeSet<PeerId>) {
        self.links = links;
    }

    /// Charges a peer for a frame that was not worth reading. Whoever forwards is not to blame for that: the author, or
    /// somebody who encrypts the same messages again, may send different frames to different nodes. Otherwise such a member
    /// could have honest nodes refuse each other. A peer that has entered no room is to blame for everything.
    fn charge(&self, peer: &PeerId, now: Instant, bytes: u64, is_to_blame: bool) {
        let is_to_blame = is_to_blame || !self.members.contains_key(peer);
        for (_, pace) in self.paces.values().filter(|(of, _)| of == peer) {
            if is_to_blame { pace.spend(now, bytes) } else { pace.slow(now, bytes) }
        }
    }

    /// Sets the authors of the connected peers.
    pub(in crate::net) fn are_here(&mut self, authors: BTreeSet<AuthorId>) {
        self.shares.are_here(authors);
    }

    /// Whether any connected peer is known to subscribe to a topic of this node.
    pub(in crate::net) fn is_shared(&self, topic: &Topic) -> bool {
        self.inner.mesh_peers(&gossip_topic(topic).hash()).next().is_some()
    }

    /// Returns the connected peers and their topics, as far as these may belong to rooms.
    pub(in crate::net) fn subscribers(&self) -> Vec<(PeerId, Topic)> {
        let gate = self.gated.as_ref().map(|gated| &gated.gate);
        let others = self.inner.all_peers().filter(|(peer, _)| !gate.is_some_and(|gate| gate.applies_to(peer)));
        let others =
            others.flat_map(|(peer, topics)| topics.into_iter().filter_map(room_topic).map(|topic| (*peer, topic)));
        others.chain(gate.into_iter().flat_map(Gate::subscribers)).collect()
    }

    /// Notes that a peer has entered a room. From now on its gossip is read at a member's rate.
    pub(in crate::net) fn entered(&mut self, peer: PeerId) {
        if let Entry::Vacant(vacant) = self.members.entry(peer) {
            let now = Instant::now();
            vacant.insert(PublishLimit::new(now));
            for (_, pace) in self.paces.values().filter(|(of, _)| *of == peer) {
                pace.is_member(now);
            }
        }
    }

    /// Returns the peers that keep sending more than they may.
    pub(in crate::net) fn flooding(&self, now: Instant) -> BTreeSet<PeerId> {
        self.paces.values().filter(|(_, pace)| pace.floods(now)).map(|(peer, _)| *peer).collect()
    }

    /// Returns the connections on which gossipsub has given up. It would keep up to 16 MiB for each of them.
    pub(in crate::net) fn given_up(&self) -> Vec<ConnectionId> {
        self.paces.iter().filter(|(_, (_, pace))| pace.has_ended()).map(|(connection, _)| *connection).collect()
    }

    fn paced(&mut self, connection: ConnectionId, peer: PeerId, inner: Handler) -> PacedHandler {
        let now = Instant::now();
        let pace = Arc::new(ReadLimit::new(now, self.strangers.clone()));
        if self.members.contains_key(&peer) {
            pace.is_member(now);
        }
        self.paces.insert(connection, (peer, pace.clone()));
        PacedHandler { inner, pace, waiting: None, streams: (0, 0) }
    }
}

type Handler = THandler<Gossipsub>;

/// An event from gossipsub's connection handler.
pub(super) type FromHandler = THandlerOutEvent<Gossipsub>;

impl NetworkBehaviour for Gossip {
    type ConnectionHandler = PacedHandler;
    type ToSwarm = gossipsub::Event;

    fn handle_established_inbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        local: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<PacedHandler, ConnectionDenied> {
        let handler = self.inner.handle_established_inbound_connection(id, peer, local, remote)?;
        Ok(self.paced(id, peer, handler))
    }

    fn handle_established_outbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        address: &Multiaddr,
        role: Endpoint,
        port: PortUse,
    ) -> Result<PacedHandler, ConnectionDenied> {
        let handler = self.inner.handle_established_outbound_connection(id, peer, address, role, port)?;
        Ok(self.paced(id, peer, handler))
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        match &event {
            FromSwarm::ConnectionClosed(ConnectionClosed { peer_id, connection_id, remaining_established, .. }) => {
                self.paces.remove(connection_id);
                self.portions.closed(*connection_id);
                self.heartbeat.change(Instant::now());
                if *remaining_established == 0 {
                    self.members.remove(peer_id);
                    self.links.remove(peer_id);
                    self.noted.gone(peer_id);
                }
            }
            FromSwarm::ConnectionEstablished(_) => self.heartbeat.change(Instant::now()),
            // Another behaviour has denied the connection, so it will never be reported as closed.
            FromSwarm::ListenFailure(failed) => drop(self.paces.remove(&failed.connection_id)),
            FromSwarm::DialFailure(failed) => drop(self.paces.remove(&failed.connection_id)),
            _ => {}
        }
        self.inner.on_swarm_event(event);
    }

    fn on_connection_handler_event(&mut self, peer: PeerId, id: ConnectionId, mut event: THandlerOutEvent<Self>) {
        let mut bytes = 0;
        if let FromHandler::Message { rpc, .. } = &mut event {
            bytes = size(rpc);
            let stripped = self.control.strip(Instant::now(), &mut rpc.control_msgs);
            // A node subscribes to no more.
            let excess = rpc.subscriptions.len().saturating_sub(MAX_TOPICS);
            self.own.counting.gossip_controls_dropped.add_all((stripped + excess) as u64);
            rpc.subscriptions.truncate(MAX_TOPICS);
        }
        if let Some((_, pace)) = self.paces.get(&id) {
            pace.spend(Instant::now(), bytes);
        }
        if let Some(gated) = self.gated.as_mut().filter(|gated| gated.gate.applies_to(&peer)) {
            self.own.counting.gossip_foreign.add_all(gated.filter(peer, &mut event, &mut self.noted) as u64);
        }
        self.pass_on(peer, id, event);
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<ToSwarm<gossipsub::Event, THandlerInEvent<Self>>> {
        let now = Instant::now();
        if let Some((peer, id, event)) = self.portions.next() {
            self.heartbeat.change(now);
            self.noted.read(peer);
            self.inner.on_connection_handler_event(peer, id, event);
            // The next portion follows when everything else has had its turn.
            cx.waker().wake_by_ref();
        }
        while let Poll::Ready((id, from)) = self.deferred.poll(cx) {
            self.inner.report_message_validation_result(&id, &from, MessageAcceptance::Accept);
        }
        if !self.heartbeat.is_due(now, !self.paces.is_empty()) {
            return Poll::Pending;
        }
        let polled = self.inner.poll(cx);
        if polled.is_pending() {
            self.heartbeat.drained(now);
        }
        polled
    }
}

/// gossipsub's connection handler, which is polled only when more data may be read.
///
/// Outgoing data waits as well. That is acceptable, because a peer that is read slowly sends more than anybody can read.
pub(in crate::net) struct PacedHandler {
    inner: Handler,
    pace: Arc<ReadLimit>,
    waiting: Option<Pin<Box<Sleep>>>,
    /// How many streams were opened, or could not be: by the peer, and by this node.
    streams: (usize, usize),
}

impl ConnectionHandler for PacedHandler {
    type FromBehaviour = <Handler as ConnectionHandler>::FromBehaviour;
    type ToBehaviour = <Handler as ConnectionHandler>::ToBehaviour;
    type InboundProtocol = <Handler as ConnectionHandler>::InboundProtocol;
    type OutboundProtocol = <Handler as ConnectionHandler>::OutboundProtocol;
    type InboundOpenInfo = ();
    type OutboundOpenInfo = ();

    fn listen_protocol(&self) -> SubstreamProtocol<Self::InboundProtocol> {
        self.inner.listen_protocol()
    }

    fn connection_keep_alive(&self) -> bool {
        self.inner.connection_keep_alive()
    }

    fn poll(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<ConnectionHandlerEvent<Self::OutboundProtocol, (), Self::ToBehaviour>> {
        while let Some(wait) = self.pace.wait(Instant::now()) {
            let waiting = self.waiting.get_or_insert_with(|| Box::pin(sleep(wait)));
            ready!(waiting.as_mut().poll(cx));
            self.waiting = None;
        }
        self.waiting = None;
        self.inner.poll(cx)
    }

    fn poll_close(&mut self, cx: &mut Context<'_>) -> Poll<Option<Self::ToBehaviour>> {
        self.inner.poll_close(cx)
    }

    fn on_behaviour_event(&mut self, event: Self::FromBehaviour) {
        self.inner.on_behaviour_event(event);
    }

    fn on_connection_event(&mut self, event: ConnectionEvent<'_, Self::InboundProtocol, Self::OutboundProtocol>) {
        self.streams.0 += usize::from(event.is_inbound());
        self.streams.1 += usize::from(event.is_outbound());
        if self.streams.0.max(self.streams.1) >= MAX_STREAMS {
            self.pace.ended();
        }
        self.inner.on_connection_event(event);
    }
}
