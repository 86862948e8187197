//! The way of a frame from a connection into gossipsub. The frame is trimmed, filtered by the [`Gate`], and split if long.

use std::{sync::Arc, time::Instant};

use distchat_crdt::Topic;
use libp2p::{
    PeerId,
    swarm::{ConnectionId, NetworkBehaviour},
};

use super::{
    FromHandler, Gossipsub, MAX_TOPICS,
    chunks::{Chunks, size},
    control::ControlFilter,
    gated::Gated,
    room_topic,
    topics::SubscriptionFilter,
};
use crate::net::{Gate, counters::LiveCounters};

pub(super) struct Intake {
    control: ControlFilter,
    gated: Option<Gated>,
    chunks: Chunks,
    subscriptions: SubscriptionFilter,
    counting: Arc<LiveCounters>,
}

impl Intake {
    pub(super) fn new(gate: Option<Gate>, subscriptions: SubscriptionFilter, counting: Arc<LiveCounters>) -> Self {
        Self {
            control: ControlFilter::new(Instant::now()),
            gated: gate.map(Gated::new),
            chunks: Chunks::default(),
            subscriptions,
            counting,
        }
    }

    /// Removes the control messages and subscriptions that no honest node sends. Returns the frame's original length.
    pub(super) fn trim(&mut self, event: &mut FromHandler) -> u64 {
        let FromHandler::Message { rpc, .. } = event else { return 0 };
        let bytes = size(rpc);
        let stripped = self.control.strip(Instant::now(), &mut rpc.control_msgs);
        let excess = rpc.subscriptions.len().saturating_sub(MAX_TOPICS);
        self.counting.gossip_controls_dropped.add_all((stripped + excess) as u64);
        rpc.subscriptions.truncate(MAX_TOPICS);
        bytes
    }

    /// Removes everything that concerns rooms from which the gate holds the peer back.
    pub(super) fn apply_gate(&mut self, peer: PeerId, event: &mut FromHandler) {
        if let Some(gated) = &mut self.gated
            && gated.gate.applies_to(&peer)
        {
            let dropped = gated.filter(peer, event, &mut self.subscriptions);
            self.counting.gossip_foreign.add_all(dropped as u64);
        }
    }

    /// Gives gossipsub an event, or queues the event for [`Self::deliver_next_chunk`].
    pub(super) fn deliver(&mut self, gossipsub: &mut Gossipsub, peer: PeerId, id: ConnectionId, event: FromHandler) {
        if let Some(event) = self.chunks.pass_or_queue(peer, id, event) {
            self.subscriptions.set_peer(peer);
            gossipsub.on_connection_handler_event(peer, id, event);
        }
    }

    /// Returns false if no chunk was waiting.
    pub(super) fn deliver_next_chunk(&mut self, gossipsub: &mut Gossipsub) -> bool {
        let Some(chunk) = self.chunks.next() else { return false };
        self.subscriptions.set_peer(chunk.peer);
        gossipsub.on_connection_handler_event(chunk.peer, chunk.connection, chunk.event);
        true
    }

    /// Returns a frame that stands in for a subscription that the gate has withheld.
    pub(super) fn withheld_subscription(&self, topic: &Topic) -> Option<FromHandler> {
        self.gated.as_ref()?.subscription(topic)
    }

    /// Returns each peer with each of its topics. The gate knows those of the peers to which it applies, gossipsub the rest.
    pub(super) fn subscribers(&self, gossipsub: &Gossipsub) -> Vec<(PeerId, Topic)> {
        let gate = self.gated.as_ref().map(|gated| &gated.gate);
        let mut subscribers = Vec::new();
        for (peer, topics) in gossipsub.all_peers() {
            if gate.is_some_and(|gate| gate.applies_to(peer)) {
                continue;
            }
            for topic in topics.into_iter().filter_map(room_topic) {
                subscribers.push((*peer, topic));
            }
        }
        if let Some(gate) = gate {
            subscribers.extend(gate.subscribers());
        }
        subscribers
    }

    pub(super) fn remove_connection(&mut self, id: ConnectionId) {
        self.chunks.closed(id);
    }

    pub(super) fn remove_peer(&self, peer: &PeerId) {
        self.subscriptions.gone(peer);
    }
}
