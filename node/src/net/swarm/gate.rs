//! Tells the gate about rooms and connections, and carries out admissions.

use std::time::Instant;

use distchat_crdt::Topic;
use libp2p::{Multiaddr, PeerId};

use super::Task;
use crate::net::{
    Guard, Route,
    address::{ip, tcp},
    discovery::dial::Reason,
};

impl Task {
    pub(super) fn open_gate(&mut self, topic: Topic, guard: Guard) {
        for peer in self.supervised.gate().map(|gate| gate.open(topic, guard)).unwrap_or_default() {
            self.swarm.behaviour_mut().chat.gossip.replay_subscription(peer, &topic);
        }
    }

    pub(super) fn admit(&mut self, peer: PeerId, topic: Topic) {
        if self.supervised.gate().is_some_and(|gate| gate.admit(&peer, topic)) {
            self.swarm.behaviour_mut().chat.gossip.replay_subscription(peer, &topic);
            self.rooms.admitted(&topic, peer);
        }
    }

    pub(super) fn note_route(&self, peer: PeerId, address: Multiaddr, is_inbound: bool) {
        if let Some((gate, remote)) = self.supervised.gate().zip(ip(&address)) {
            let local = tcp(&address).and_then(|remote| self.ends.local_end(remote));
            let (is_discovered, is_far) = (self.dialer.has_found(&peer), self.peers.is_far(&peer));
            gate.connected(
                peer,
                Route { address, remote, local, is_inbound, is_discovered, is_far, since: Instant::now() },
            );
            self.note_given();
        }
    }

    /// Tells the gate who has answered at the addresses that the user gave.
    pub(super) fn note_given(&self) {
        let Some(gate) = self.supervised.gate() else { return };
        for (address, peer, _) in self.dialer.working().filter(|(.., reason)| *reason != Reason::Remembered) {
            gate.answered(&peer, address);
        }
    }

    /// Has the peers at the gate reviewed, because something has changed that they are judged by.
    pub(super) fn review_gate(&self) {
        self.supervised.gate().inspect(|gate| gate.notify());
    }
}
