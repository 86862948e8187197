//! Gossip: the fast way of a new message to the other nodes of its room.
//!
//! Each room is a *topic* of libp2p's gossipsub, in which messages travel as encrypted *frames*.
//!
//! 1. A node subscribes to the topic of each of its rooms: [`Gossip::subscribe`].
//! 2. An author's node publishes a frame to all peers that have subscribed: [`Gossip::publish`].
//! 3. Each of them receives the frame, and decrypts it for the room: [`Gossip::receive`].
//! 4. The room validates the messages in its own task, and returns a verdict.
//! 5. If the room accepts the frame, the node forwards it to a few peers, its *mesh*: [`Gossip::on_verdict`].
//!
//! Gossip guarantees nothing. A frame may be dropped at any step, because anti-entropy later fetches whatever is missing.

use std::{
    collections::BTreeSet,
    sync::Arc,
    task::{Context, Poll},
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
        ConnectionClosed, ConnectionDenied, ConnectionId, FromSwarm, NetworkBehaviour, THandlerInEvent,
        THandlerOutEvent, ToSwarm,
    },
};
use tracing::debug;

use super::{
    GossipTicket, Gossipsub, MAX_TOPICS,
    author_limits::AuthorLimits,
    forwarding::Forwarding,
    gossip_topic, gossipsub,
    handler::PacedHandler,
    heartbeat::Heartbeat,
    intake::Intake,
    peer_limits::PeerLimits,
    room_topic,
    topics::{OwnTopics, SubscriptionFilter},
};
use crate::net::{Gate, counters::LiveCounters};
use crate::util::sorted_map::SortedMap;

/// Gossip in the topics of this node's rooms.
pub(in crate::net) struct Gossip {
    gossipsub: Gossipsub,
    /// The subscribed topics. gossipsub shares this set, and drops the frames of other topics.
    topics: OwnTopics,
    /// The key with which each topic's frames are encrypted.
    keys: SortedMap<Topic, GossipKey>,
    /// Topics from which this node has unsubscribed at some time, at most [`MAX_TOPICS`]. See [`Self::has_subscriber`].
    once_left: BTreeSet<Topic>,
    /// Filters what peers send, before gossipsub sees it.
    intake: Intake,
    /// How much each author may say.
    author_limits: AuthorLimits,
    /// How fast each peer is read.
    peer_limits: PeerLimits,
    forwarding: Forwarding,
    /// Lets gossipsub rest while nothing happens.
    heartbeat: Heartbeat,
}

/// What to do with a received frame.
pub(in crate::net) enum ReceivedFrame {
    /// The room must validate the frame, and return the ticket with its verdict.
    ForRoom { topic: Topic, ticket: Box<GossipTicket>, frame: Vec<u8> },
    /// The frame's author has said too much lately, so the frame is left to anti-entropy.
    OverLimit,
    /// This node has left the room in the meantime.
    Foreign,
    /// The frame does not decrypt, so its sender does not know the room.
    Unreadable,
}

// The way of a frame.
impl Gossip {
    /// Subscribes to a topic, whose frames are encrypted under this key.
    pub(in crate::net) fn subscribe(&mut self, topic: Topic, key: GossipKey) {
        self.note_topic_change();
        self.topics.add(topic);
        self.keys.insert(topic, key);
        if let Err(error) = self.gossipsub.subscribe(&gossip_topic(&topic)) {
            debug!(%error, "cannot subscribe");
        }
    }

    /// Sends an encrypted frame of this node's author to the topic's subscribers.
    ///
    /// # Errors
    /// If there are none, or if their queues are full.
    pub(in crate::net) fn publish(&mut self, topic: &Topic, sealed: Vec<u8>) -> Result<(), PublishError> {
        let bytes = sealed.len();
        let published = self.gossipsub.publish(gossip_topic(topic), sealed);

        // The author's limit paces this node's publishing. A frame that found the queues full counts, too: otherwise
        // publishing would speed up just when the peers cannot keep up.
        let has_subscribers = matches!(published, Ok(_) | Err(PublishError::AllQueuesFull(_)));
        if has_subscribers {
            self.heartbeat.note_frame(Instant::now());
            self.author_limits.spend_own(Instant::now(), bytes);
        }
        published?;
        Ok(())
    }

    /// Receives a frame: decrypts it, and decides whether its room gets it. `entered_as` is the author whose key the sender
    /// proved to own when it entered the room.
    pub(in crate::net) fn receive(
        &mut self,
        from: PeerId,
        entered_as: Option<AuthorId>,
        id: MessageId,
        message: &Message,
    ) -> ReceivedFrame {
        let now = Instant::now();
        let Some((topic, key)) = self.topic_and_key(message) else {
            self.gossipsub.report_message_validation_result(&id, &from, MessageAcceptance::Ignore);
            return ReceivedFrame::Foreign;
        };
        let Some(frame) = key.open(&message.data) else {
            self.peer_limits.charge_unreadable(now, &from);
            self.gossipsub.report_message_validation_result(&id, &from, MessageAcceptance::Reject);
            return ReceivedFrame::Unreadable;
        };

        let mut ticket = GossipTicket::new(id, from, entered_as, topic, &frame);
        self.peer_limits.count_published(now, &mut ticket);
        if !self.author_limits.allows(now, &ticket.author) {
            self.peer_limits.charge_excess(now, &ticket);
            self.discard(&ticket);
            return ReceivedFrame::OverLimit;
        }
        ReceivedFrame::ForRoom { topic, ticket: Box::new(ticket), frame }
    }

    /// Forwards or drops a frame that its room has validated. `new_bytes` is how much of the frame the room did not have yet.
    /// `crowd` has the room's peers that are known to be connected to all others. They have probably got the frame from its author.
    pub(in crate::net) fn on_verdict(
        &mut self,
        ticket: &GossipTicket,
        verdict: Verdict,
        new_bytes: usize,
        crowd: Option<&BTreeSet<PeerId>>,
    ) {
        let now = Instant::now();
        self.heartbeat.note_frame(now);
        if new_bytes > 0 {
            self.author_limits.spend(now, ticket.author, new_bytes);
        }
        if verdict != Verdict::Accept {
            self.peer_limits.charge_useless(now, ticket, verdict);
        }
        self.forwarding.forward_or_drop(&mut self.gossipsub, ticket, verdict, crowd);
    }

    /// Drops a frame without a verdict, which leaves its messages to anti-entropy.
    pub(in crate::net) fn discard(&mut self, ticket: &GossipTicket) {
        self.gossipsub.report_message_validation_result(&ticket.id, &ticket.from, MessageAcceptance::Ignore);
    }

    pub(in crate::net) fn unsubscribe(&mut self, topic: &Topic) {
        self.note_topic_change();
        self.topics.remove(topic);
        self.keys.remove(topic);
        self.gossipsub.unsubscribe(&gossip_topic(topic));
        if self.once_left.len() >= MAX_TOPICS {
            self.once_left.pop_first();
        }
        self.once_left.insert(*topic);
    }

    fn topic_and_key(&self, message: &Message) -> Option<(Topic, &GossipKey)> {
        let topic = room_topic(&message.topic)?;
        let key = self.keys.get(&topic)?;
        Some((topic, key))
    }

    /// Without connections there is no mesh to maintain, so gossipsub may go on resting.
    fn note_topic_change(&mut self) {
        if self.peer_limits.has_connections() {
            self.heartbeat.note_change(Instant::now());
        }
    }
}

// The setup, and the network task's housekeeping.
impl Gossip {
    /// # Errors
    /// If gossipsub rejects its settings.
    pub(in crate::net) fn new(gate: Option<Gate>, counting: Arc<LiveCounters>) -> Result<Self, String> {
        let topics = OwnTopics::new(Arc::clone(&counting));
        let subscriptions = SubscriptionFilter::new(topics.clone());
        Ok(Self {
            gossipsub: gossipsub(topics.clone(), subscriptions.clone())?,
            topics,
            keys: SortedMap::new(),
            once_left: BTreeSet::new(),
            intake: Intake::new(gate, subscriptions, counting),
            author_limits: AuthorLimits::new(Instant::now()),
            peer_limits: PeerLimits::new(Instant::now()),
            forwarding: Forwarding::default(),
            heartbeat: Heartbeat::new(Instant::now()),
        })
    }

    /// How long to wait until other nodes accept more from this node's author. `None` if they do now.
    pub(in crate::net) fn publishes_in(&mut self, now: Instant) -> Option<Duration> {
        self.author_limits.publishes_in(now)
    }

    /// Whether frames have passed lately, or connections or subscriptions have changed.
    pub(in crate::net) fn is_lively(&self) -> bool {
        self.heartbeat.is_lively(Instant::now())
    }

    /// Sets the connected peers to which every message is forwarded, because they may be the only connection to others.
    pub(in crate::net) fn set_bridges(&mut self, bridges: BTreeSet<PeerId>) {
        self.forwarding.set_bridges(bridges);
    }

    pub(in crate::net) fn set_in_hall(&mut self, is_in_hall: bool) {
        self.forwarding.is_in_hall = is_in_hall;
    }

    /// Sets the authors of the connected peers.
    pub(in crate::net) fn set_connected_authors(&mut self, authors: BTreeSet<AuthorId>) {
        self.author_limits.set_connected(authors);
    }

    /// Whether any peer is in a topic to which this node has just subscribed.
    pub(in crate::net) fn has_subscriber(&self, topic: &Topic) -> bool {
        let hash = gossip_topic(topic).hash();
        if self.once_left.contains(topic) {
            // After leaving, a back-off keeps the former peers out of the mesh for a while.
            return self.gossipsub.all_peers().any(|(_, topics)| topics.contains(&&hash));
        }
        // Subscribing has filled the mesh from the known subscribers, which saves a look at every topic of every peer.
        self.gossipsub.mesh_peers(&hash).next().is_some()
    }

    /// Returns the connected peers and their topics, as far as these may belong to rooms.
    pub(in crate::net) fn subscribers(&self) -> Vec<(PeerId, Topic)> {
        self.intake.subscribers(&self.gossipsub)
    }

    /// Notes that a peer has entered a room. From now on its gossip is read at a member's rate.
    pub(in crate::net) fn entered(&mut self, peer: PeerId) {
        self.peer_limits.add_member(peer);
    }

    /// Returns the peers that keep sending more than they may.
    pub(in crate::net) fn flooding(&self, now: Instant) -> BTreeSet<PeerId> {
        self.peer_limits.flooding(now)
    }

    /// Returns the connections on which gossipsub has given up. It would keep up to 16 MiB for each of them.
    pub(in crate::net) fn given_up(&self) -> Vec<ConnectionId> {
        self.peer_limits.given_up()
    }

    /// Gives gossipsub the subscription of a peer that is no longer held back. Until then it was withheld by the [`Gate`],
    /// which keeps peers out of rooms to which they were not admitted.
    pub(in crate::net) fn replay_subscription(&mut self, peer: PeerId, topic: &Topic) {
        let Some(id) = self.peer_limits.connection_to(peer) else { return };
        let Some(event) = self.intake.withheld_subscription(topic) else { return };
        self.heartbeat.note_received(Instant::now(), &event);
        self.intake.deliver(&mut self.gossipsub, peer, id, event);
    }
}

// libp2p drives gossip through this trait. The calls are passed on to gossipsub, except for `poll` while it rests.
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
        let handler = self.gossipsub.handle_established_inbound_connection(id, peer, local, remote)?;
        let limit = self.peer_limits.add_connection(id, peer);
        Ok(PacedHandler::new(handler, limit))
    }

    fn handle_established_outbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        address: &Multiaddr,
        role: Endpoint,
        port: PortUse,
    ) -> Result<PacedHandler, ConnectionDenied> {
        let handler = self.gossipsub.handle_established_outbound_connection(id, peer, address, role, port)?;
        let limit = self.peer_limits.add_connection(id, peer);
        Ok(PacedHandler::new(handler, limit))
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        match &event {
            FromSwarm::ConnectionClosed(ConnectionClosed { peer_id, connection_id, remaining_established, .. }) => {
                self.peer_limits.remove_connection(*connection_id);
                self.intake.remove_connection(*connection_id);
                self.heartbeat.note_change(Instant::now());
                if *remaining_established == 0 {
                    self.peer_limits.remove_member(peer_id);
                    self.forwarding.remove_bridge(peer_id);
                    self.intake.remove_peer(peer_id);
                }
            }
            FromSwarm::ConnectionEstablished(_) => self.heartbeat.note_change(Instant::now()),
            // Another behaviour has denied the connection, so it will never be reported as closed.
            FromSwarm::ListenFailure(failed) => self.peer_limits.remove_connection(failed.connection_id),
            FromSwarm::DialFailure(failed) => self.peer_limits.remove_connection(failed.connection_id),
            _ => {}
        }
        self.gossipsub.on_swarm_event(event);
    }

    fn on_connection_handler_event(&mut self, peer: PeerId, id: ConnectionId, mut event: THandlerOutEvent<Self>) {
        let bytes = self.intake.trim(&mut event);
        self.peer_limits.count_read(id, bytes);
        self.intake.apply_gate(peer, &mut event);
        self.heartbeat.note_received(Instant::now(), &event);
        self.intake.deliver(&mut self.gossipsub, peer, id, event);
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<ToSwarm<gossipsub::Event, THandlerInEvent<Self>>> {
        let now = Instant::now();
        let has_delivered = self.intake.deliver_next_chunk(&mut self.gossipsub);
        if has_delivered {
            self.heartbeat.note_change(now);
            // The next chunk follows when everything else has had its turn.
            cx.waker().wake_by_ref();
        }
        self.forwarding.forward_due(&mut self.gossipsub, cx);

        // gossipsub rests only when it has nothing to do. No waker is needed: new work comes through a call from the
        // network task, which ends the rest, and the task then polls again. The task's upkeep timer also leads to a poll,
        // so a resting gossipsub still gets an occasional heartbeat.
        let may_rest = !self.heartbeat.is_due(now, self.peer_limits.has_connections());
        if may_rest {
            return Poll::Pending;
        }
        let polled = self.gossipsub.poll(cx);
        if polled.is_pending() {
            self.heartbeat.note_drained(now);
        }
        polled
    }
}
