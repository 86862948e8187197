//! Tells the gate about rooms and connections, and carries out admissions.

use std::time::Instant;

use distchat_crdt::{Topic, team::TeamId};
use libp2p::{Multiaddr, PeerId};

use super::NetworkTask;
use crate::net::{
    Guard, Route,
    address::{ip, tcp},
};

impl NetworkTask {
    pub(super) fn open_gate(&mut self, topic: Topic, guard: Guard) {
        let Some(gate) = self.supervised.gate() else { return };
        for peer in gate.open(topic, guard) {
            self.swarm.behaviour_mut().chat.gossip.replay_subscription(peer, &topic);
        }
    }

    pub(super) fn admit(&mut self, peer: PeerId, topic: Topic) {
        let Some(gate) = self.supervised.gate() else { return };
        let was_waiting = gate.admit(&peer, topic);
        if was_waiting {
            self.swarm.behaviour_mut().chat.gossip.replay_subscription(peer, &topic);
            self.rooms.admitted(&topic, peer);
        }
    }

    /// Admits a peer to a team's rooms. Every room is told, even one that the peer does not wait for yet, because the peer's
    /// subscriptions may still be on their way.
    pub(super) fn let_in(&mut self, peer: PeerId, team: TeamId) {
        let Some(gate) = self.supervised.gate().cloned() else { return };
        if !gate.teams.is_inside(team, peer) {
            return;
        }
        for topic in gate.rooms_of(team) {
            let was_waiting = gate.admit(&peer, topic);
            if was_waiting {
                self.swarm.behaviour_mut().chat.gossip.replay_subscription(peer, &topic);
            }
            self.rooms.admitted(&topic, peer);
        }
    }

    pub(super) fn note_route(&self, peer: PeerId, address: Multiaddr, is_inbound: bool) {
        let Some(gate) = self.supervised.gate() else { return };
        let Some(remote) = ip(&address) else { return };
        let local = tcp(&address).and_then(|remote| self.teardown.local_end(remote));
        let is_discovered = self.dialer.has_found(&peer);
        let is_far = self.peers.is_far(&peer);
        gate.connected(
            peer,
            Route { address, remote, local, is_inbound, is_discovered, is_far, since: Instant::now() },
        );
        self.note_given();
    }

    /// Tells the gate who has answered at the addresses that the user gave.
    pub(super) fn note_given(&self) {
        let Some(gate) = self.supervised.gate() else { return };
        for (address, peer, reason) in self.dialer.working() {
            if reason.is_given() {
                gate.note_given_address(&peer, address);
            }
        }
    }

    /// Asks the node to review the peers at the gate, because the facts that it judges them by have changed.
    pub(super) fn review_gate(&self) {
        if let Some(gate) = self.supervised.gate() {
            gate.notify();
        }
    }
}
