//! Tells *far* peers, which were met through a relay, from *near* ones, which discovery or an address has brought.
//!
//! A far peer is held back from public rooms. It gets no member records either: it would dial their addresses, and become
//! near.
//!
//! A direct connection is *punched* if it was arranged over a circuit, and the peer then stays far. Any other is *ordinary*.
//! Nothing in an incoming connection says which it is. So it counts as punched if the peer was far lately. A peer that has
//! dialled in the ordinary way corrects that with an empty request, the *near notice*.

use std::time::{Duration, Instant};

use libp2p::{
    PeerId, StreamProtocol,
    core::ConnectedPoint,
    request_response::{Event, Message},
    swarm::ConnectionId,
};

use crate::net::{
    address::tcp,
    relay::Far,
    swarm::{NetworkTask, peers::Path},
    sync::short_frames::ShortFrames,
};

pub(in crate::net::swarm) const PROTOCOL: StreamProtocol = StreamProtocol::new("/distchat/near/1");
/// For how long after the end of its circuit a punch may still arrive.
const LATE_PUNCH_WINDOW: Duration = Duration::from_secs(15);
/// For how long a peer may still take this node for far.
const REMEMBER_FAR_FOR: Duration = Duration::from_secs(120);

pub(in crate::net::swarm) type NearCodec = ShortFrames<(), (), 1>;

impl NetworkTask {
    /// Whether a relay lists this peer, or has connected it lately. Such a peer is dialled at its own addresses even while
    /// it is connected, so that it can become near.
    pub(in crate::net::swarm) fn may_be_far(&self, peer: &PeerId) -> bool {
        self.relays.was_far.contains_key(peer) || self.relays.circuits.is_listed(peer)
    }

    /// Whether any peer has a connection through a relay, or had one lately.
    pub(in crate::net::swarm) fn has_far(&self) -> bool {
        !self.relays.was_far.is_empty()
    }

    /// Returns the path of a new connection.
    pub(in crate::net::swarm) fn path_of(
        &self,
        now: Instant,
        peer: &PeerId,
        id: ConnectionId,
        endpoint: &ConnectedPoint,
    ) -> Path {
        if endpoint.is_relayed() {
            return Path::Circuit;
        }
        // `dials` has only the dials to found peers and wanted addresses.
        let is_ordinary_dial = self.dials.has(id);
        let was_far =
            self.peers.is_far(peer) || self.relays.was_far.get(peer).is_some_and(|at| now - *at < LATE_PUNCH_WINDOW);
        if was_far && !is_ordinary_dial { Path::Punched } else { Path::Ordinary }
    }

    pub(in crate::net::swarm) fn on_circuit_opened(
        &mut self,
        now: Instant,
        peer: PeerId,
        id: ConnectionId,
        is_inbound: bool,
    ) {
        if let Some((_, relay)) = self.relays.circuits.take_dial(id) {
            self.with_link(&relay, |link, _| link.note_circuit_accepted());
        }
        self.relays.circuits.opened(now, &peer, is_inbound);
        self.relays.was_far.insert(peer, now);
        self.relays.reschedule();
    }

    /// Schedules a new circuit to a peer that has disconnected. `was_ready` says that the peer had identified itself.
    pub(in crate::net::swarm) fn note_lost(&mut self, peer: &PeerId, was_ready: bool) {
        if self.relays.circuits.is_listed(peer) {
            self.relays.circuits.lost(Instant::now(), peer, was_ready, self.dialer.has_found(peer));
            self.relays.reschedule();
        }
    }

    /// Ends all connections with a peer, without waiting for data that cannot be sent any more.
    pub(in crate::net::swarm) fn cut_off(&mut self, peer: PeerId) {
        for address in self.peers.direct_addresses(&peer).filter_map(tcp) {
            self.teardown.cut_to(address);
        }
        // This fails if the peer has disconnected by itself.
        let _ = self.swarm.disconnect_peer_id(peer);
    }

    /// Sends the near notice if this node has just dialled a peer that may take it for far.
    pub(in crate::net::swarm) fn send_near_notice(&mut self, now: Instant, peer: &PeerId) {
        if self.may_be_far(peer) && self.peers.is_newly_dialled(now, peer) {
            self.swarm.behaviour_mut().chat.near.send_request(peer, ());
        }
    }

    pub(in crate::net::swarm) fn on_near(&mut self, event: Event<(), ()>) {
        let Event::Message { peer, message: Message::Request { channel, .. }, .. } = event else { return };
        // This fails if the peer has gone.
        let _ = self.swarm.behaviour_mut().chat.near.send_response(channel, ());
        let was_far = self.peers.is_far(&peer);
        if let Some(address) = self.peers.make_ordinary(&peer) {
            // Only the side that has dialled sends the notice.
            let is_inbound = true;
            self.connected_ordinarily(peer, address, is_inbound, was_far);
        }
    }

    /// Closes the connections that better ones have replaced, and those of all far peers once the node uses no relay any
    /// more.
    pub(in crate::net::swarm) fn maintain_far(&mut self, now: Instant) {
        for peer in self.peers.all().filter(|peer| self.may_be_far(peer)).copied().collect::<Vec<_>>() {
            if self.peers.has_far_connection(&peer) {
                self.relays.was_far.insert(peer, now);
            }
            // The notice is repeated, because it may have overtaken the handshake, or have gone over a dead connection.
            self.send_near_notice(now, &peer);
            let this_side_chooses = *self.swarm.local_peer_id() < peer;
            for replaced in self.peers.replaced(now, &peer, this_side_chooses) {
                self.swarm.close_connection(replaced);
            }
            if self.relays.links.is_empty() && self.peers.is_far(&peer) {
                self.cut_off(peer);
            }
        }
        self.relays.was_far.retain(|_, at| now - *at < REMEMBER_FAR_FOR);
    }

    pub(in crate::net::swarm) fn report_far(&self) {
        let far_peers = self.relays.was_far.keys().filter(|peer| self.peers.is_far(peer) && self.peers.is_ready(peer));
        let far = far_peers.map(|peer| Far {
            peer: *peer,
            relayed_since: self.peers.relayed_since(peer),
            obstacle: self.relays.circuits.obstacle(peer, |relay| self.relays.links.get(relay)?.status.nat),
        });
        self.supervised.links.far.send_replace(far.collect());
    }
}
