//! Decides when, and to whom, an accepted frame is forwarded.
//!
//! An author sends each frame to all its peers. On one LAN these are everybody, so forwarding only adds a second path. That
//! is worth its cost for a person's words, but not for bulk data: a node that misses such a frame gets it by anti-entropy.
//! In a hall, forwarding is the only path to most members.

use std::{
    collections::BTreeSet,
    task::{Context, Poll},
};

use distchat_crdt::sync::Verdict;
use libp2p::{PeerId, gossipsub::MessageAcceptance};

use super::{GossipTicket, Gossipsub, acceptance, deferred::Deferred, gossip_topic};

/// A longer frame is a program's output rather than a person's words.
const BULK_BYTES: usize = 4 * 1024;

#[derive(Default)]
pub(super) struct Forwarding {
    /// The peers that may be the only connection to another network. They get every accepted frame.
    bridges: BTreeSet<PeerId>,
    deferred: Deferred,
    pub(super) is_in_hall: bool,
}

impl Forwarding {
    /// Reports a verdict to gossipsub, which forwards the frames that it is told to accept. `crowd` is `None` in a small
    /// room.
    pub(super) fn forward_or_drop(
        &mut self,
        gossipsub: &mut Gossipsub,
        ticket: &GossipTicket,
        verdict: Verdict,
        crowd: Option<&BTreeSet<PeerId>>,
    ) {
        // With a bridge, there may be nodes that the author has not reached.
        let author_reaches_all = self.bridges.is_empty() && !self.is_in_hall;
        let is_second_path = verdict == Verdict::Accept && ticket.is_from_author && author_reaches_all;
        if is_second_path && ticket.bytes > BULK_BYTES {
            gossipsub.report_message_validation_result(&ticket.id, &ticket.from, MessageAcceptance::Ignore);
            return;
        }
        if is_second_path
            && let Some(crowd) = crowd
            && sender_reaches_mesh(gossipsub, ticket, crowd)
        {
            // Every receiver should have the frame already, so this copy can wait.
            let is_deferred = self.deferred.add(&ticket.id, ticket.from, crowd.len());
            if is_deferred {
                return;
            }
        }

        // gossipsub forwards to its mesh, which a bridge need not be in, and to "explicit" peers. But it never takes an
        // explicit peer into the mesh, and dials such a peer by itself. So the bridges are explicit only for this one
        // call.
        for bridge in &self.bridges {
            gossipsub.add_explicit_peer(bridge);
        }
        gossipsub.report_message_validation_result(&ticket.id, &ticket.from, acceptance(verdict));
        for bridge in &self.bridges {
            gossipsub.remove_explicit_peer(bridge);
        }
    }

    /// Forwards the deferred frames whose wait is over.
    pub(super) fn forward_due(&mut self, gossipsub: &mut Gossipsub, cx: &mut Context<'_>) {
        while let Poll::Ready((id, from)) = self.deferred.poll(cx) {
            gossipsub.report_message_validation_result(&id, &from, MessageAcceptance::Accept);
        }
    }

    pub(super) fn set_bridges(&mut self, bridges: BTreeSet<PeerId>) {
        self.bridges = bridges;
    }

    pub(super) fn remove_bridge(&mut self, peer: &PeerId) {
        self.bridges.remove(peer);
    }
}

/// Whether a frame's sender is connected to every peer to which this node would forward the frame.
fn sender_reaches_mesh(gossipsub: &Gossipsub, ticket: &GossipTicket, crowd: &BTreeSet<PeerId>) -> bool {
    if !crowd.contains(&ticket.from) {
        return false;
    }
    let topic = gossip_topic(&ticket.topic).hash();
    gossipsub.mesh_peers(&topic).all(|peer| crowd.contains(peer))
}
