//! How the network task handles libp2p's events.
//!
//! A peer is *ready* once it has identified itself as speaking the sync protocol. [`Path`] has the kinds of connections.

use std::time::Instant;

use distchat_crdt::sync::SYNC_PROTOCOL;
use libp2p::{
    Multiaddr, PeerId,
    core::ConnectedPoint,
    gossipsub, identify,
    multiaddr::Protocol,
    swarm::{ConnectionId, SwarmEvent},
};
use tracing::debug;

use super::{
    NetworkTask,
    behaviour::{BehaviourEvent, ChatEvent, RelayClientEvent},
    peers::{Connection, End, Path},
    services::is_prober,
};
use crate::model::error::Code;
use crate::net::{
    NetEvent, NetInput,
    address::{ip, tcp},
    discovery::members,
    error::io_cause,
    gossip::room_topic,
    limits::origin::Origin,
};

impl NetworkTask {
    pub(super) fn on_swarm_event(&mut self, event: SwarmEvent<BehaviourEvent>) {
        self.dials.note_incoming(&event);
        let concerns_only_relays = self.intercept_for_relays(&event);
        if concerns_only_relays {
            return;
        }
        match event {
            SwarmEvent::Behaviour(event) => self.on_behaviour_event(event),
            SwarmEvent::ConnectionEstablished { peer_id, connection_id, endpoint, .. } => {
                self.opened(peer_id, connection_id, &endpoint);
            }
            SwarmEvent::ConnectionClosed { peer_id, connection_id, cause, .. } => {
                debug!(peer = %peer_id, ?cause, "connection closed");
                self.closed(peer_id, connection_id);
            }
            SwarmEvent::OutgoingConnectionError { connection_id, error, .. } => {
                self.on_dial_error(connection_id, error)
            }
            SwarmEvent::IncomingConnectionError { error, .. } => debug!(%error, "no incoming connection"),
            SwarmEvent::NewListenAddr { listener_id, address } => {
                self.listeners.add_address(listener_id, address);
                self.listeners_changed();
            }
            SwarmEvent::ExpiredListenAddr { listener_id, address } => {
                if let Some(gone) = self.listeners.remove_address(listener_id, &address) {
                    self.teardown.cut_from(gone);
                }
                self.listeners_changed();
            }
            SwarmEvent::ListenerClosed { listener_id, addresses, reason } => {
                self.listeners.closed(listener_id);
                self.listeners_changed();
                let why = match reason {
                    Ok(()) => "closed".to_owned(),
                    Err(error) => io_cause(&error),
                };
                let places: Vec<String> = addresses.iter().map(Multiaddr::to_string).collect();
                self.out.warn(Code::ListenerClosed, format!("no longer listening on {}: {why}", places.join(", ")));
            }
            SwarmEvent::ListenerError { error, .. } => debug!(%error, "a listener's trouble"),
            _ => {}
        }
    }

    fn on_behaviour_event(&mut self, event: BehaviourEvent) {
        match event {
            BehaviourEvent::Chat(event) => self.on_chat_event(event),
            BehaviourEvent::Link(RelayClientEvent::Requests(event)) => self.on_link(event),
            BehaviourEvent::Link(RelayClientEvent::Circuits(_)) => {}
            BehaviourEvent::Punch(event) => debug!(peer = %event.remote_peer_id, result = ?event.result, "punching"),
            BehaviourEvent::Ping(never) => match never {},
        }
    }

    fn on_chat_event(&mut self, event: ChatEvent) {
        match event {
            ChatEvent::Gossip(gossipsub::Event::Message { propagation_source, message_id, message }) => {
                self.on_gossip_message(propagation_source, message_id, &message);
            }
            ChatEvent::Gossip(gossipsub::Event::SlowPeer { peer_id, .. }) => debug!(peer = %peer_id, "slow"),
            ChatEvent::Gossip(gossipsub::Event::Subscribed { topic, .. }) => {
                if let Some(topic) = room_topic(&topic) {
                    // A sleeping room must wake to sync with the new subscriber.
                    self.rooms.make_due(&topic);
                }
            }
            ChatEvent::Gossip(gossipsub::Event::Unsubscribed { peer_id, topic }) => {
                if let Some(handle) = room_topic(&topic).and_then(|topic| self.rooms.handle_of(&topic)) {
                    self.supervised.members().left(handle, &peer_id);
                }
            }
            ChatEvent::Gossip(_) => {}
            ChatEvent::Members(event) => self.on_members(event),
            ChatEvent::Away(event) => self.on_away(event),
            ChatEvent::Files(event) => self.on_files(event),
            ChatEvent::Devices(event) => self.on_devices(event),
            ChatEvent::Teams(event) => self.on_teams(event),
            ChatEvent::Gaps(event) => self.on_gaps(event),
            ChatEvent::Presence(event) => self.on_presence(event),
            ChatEvent::Echo(event) => self.on_echo(event),
            ChatEvent::Sync(event) => self.on_sync(event),
            ChatEvent::Probe(event) => self.on_probe(event),
            ChatEvent::Identify(identify::Event::Received { peer_id, info, .. }) => {
                if is_prober(&info) {
                    self.peers.note_prober(&peer_id);
                    return;
                }
                if speaks(&info, SYNC_PROTOCOL) {
                    self.on_identified(peer_id, &info);
                } else {
                    self.refuse_foreign(peer_id, &info);
                }
            }
            ChatEvent::Identify(_) => {}
            ChatEvent::Near(event) => self.on_near(event),
        }
    }

    fn opened(&mut self, peer: PeerId, id: ConnectionId, endpoint: &ConnectedPoint) {
        let now = Instant::now();
        let is_inbound = endpoint.is_listener();
        let was_far = self.peers.is_far(&peer);
        let path = self.path_of(now, &peer, id, endpoint);
        if path == Path::Circuit {
            self.on_circuit_opened(now, peer, id, is_inbound);
        }
        self.on_dial_success(id, peer, endpoint.get_remote_address());
        let address = address_of(endpoint, path);
        self.cut_dead_connections(now, peer, &address, path, is_inbound);

        let is_first =
            self.peers.add_connection(peer, id, Connection { address: address.clone(), since: now, path, is_inbound });
        if is_first {
            // The address of a circuit is the relay's, and says nothing about the peer.
            let origin = if path == Path::Circuit { None } else { Origin::of(&address) };
            self.sync.connected(now, peer, origin);
        }
        if path == Path::Ordinary {
            self.connected_ordinarily(peer, address, is_inbound, was_far);
            self.send_near_notice(now, &peer);
        } else if is_first {
            // The dialler is not told of a far peer, so that it keeps trying the peer's own addresses.
            self.note_route(peer, address, is_inbound);
        } else {
            // The gate keeps the route that it has, but the peer's best path may be another now.
            self.peers_changed();
        }
    }

    /// Ends the older connections with a peer, if a new one shows that they lead nowhere any more.
    fn cut_dead_connections(&mut self, now: Instant, peer: PeerId, address: &Multiaddr, path: Path, is_inbound: bool) {
        match path {
            Path::Ordinary => {
                for abandoned in self.peers.abandoned_addresses(now, &peer, address) {
                    if let Some(remote) = tcp(&abandoned) {
                        self.teardown.cut_to(remote);
                    }
                }
            }
            // The peer would not come through the relay if its direct connection still worked.
            Path::Circuit if is_inbound && self.peers.is_settled_directly(now, &peer) => self.cut_off(peer),
            // Such a connection is expected beside others, because punching goes over a circuit.
            Path::Circuit | Path::Punched => {}
        }
    }

    /// Notes a connection that makes its peer near.
    pub(super) fn connected_ordinarily(&mut self, peer: PeerId, address: Multiaddr, is_inbound: bool, was_far: bool) {
        self.dialer.connected(Instant::now(), peer, &address);
        // While the peer was far, no member records were exchanged with it.
        if was_far
            && self.peers.is_ready(&peer)
            && let Some(ip) = ip(&address)
        {
            self.supervised.members().connected(Instant::now(), peer, ip);
            self.peers_changed();
        }
        self.note_route(peer, address, is_inbound);
    }

    fn closed(&mut self, peer: PeerId, connection: ConnectionId) {
        let now = Instant::now();
        match self.peers.remove_connection(now, &peer, connection) {
            // The peer's best path may be another now.
            End::Remains if self.may_be_far(&peer) => self.peers_changed(),
            End::Remains => {}
            // The remaining connections must go, too: see `End::Reset`.
            End::Reset => {
                // This fails if the peer has disconnected by itself.
                let _ = self.swarm.disconnect_peer_id(peer);
            }
            End::Last { ready, address } => self.on_disconnected(now, peer, address, ready),
        }
    }

    /// Forgets a peer whose last connection has ended.
    fn on_disconnected(&mut self, now: Instant, peer: PeerId, address: Multiaddr, was_ready: bool) {
        self.end_expulsion(peer);
        self.stop_answering(&peer);
        if let Some(gate) = self.supervised.gate() {
            gate.retain(|other| *other != peer);
        }
        self.dialer.disconnected(now, peer);
        self.note_lost(&peer, was_ready);
        self.supervised.members().disconnected(&peer);
        self.give_up_unsent(peer);

        // This comes before the rooms are told, because a room that is just waking up reads the list of peers
        // itself.
        if was_ready {
            self.peers_changed();
        }
        // Rooms may know a peer from requests that it sent before it identified itself. They do not know a peer that
        // has neither entered nor identified itself.
        let had_entered = self.rooms.entered.remove_peer(&peer);
        if had_entered || was_ready {
            self.rooms.deliver_all(|| NetInput::PeerDown { peer });
        }
        if was_ready {
            self.out.event(NetEvent::Disconnected { peer, address });
        }
    }

    /// Handles the identify message of a peer that speaks the sync protocol. Only its first such message counts.
    fn on_identified(&mut self, peer: PeerId, info: &identify::Info) {
        let Some(known) = self.peers.get_mut(&peer) else { return };
        if known.ready {
            return;
        }
        known.ready = true;
        let address = known.address();
        if let Some(ip) = address.as_ref().and_then(ip)
            && !self.peers.is_far(&peer)
            && speaks(info, members::PROTOCOL)
        {
            self.supervised.members().connected(Instant::now(), peer, ip);
        }
        // An address counts as working only once its peer is ready.
        self.update_book();
        self.peers_changed();
        self.rooms.deliver_all(|| NetInput::PeerUp { peer });
        if let Some(address) = address {
            self.out.event(NetEvent::Connected { peer, address });
        }
    }

    /// Publishes the peers and their paths to the rest of the node.
    fn peers_changed(&self) {
        self.report_far();
        self.out.peers.send_replace(self.peers.ready().collect());
        self.review_gate();
    }

    fn listeners_changed(&self) {
        let me = *self.swarm.local_peer_id();
        self.supervised.members().listening(self.listeners.addresses());
        let addresses = self.listeners.addresses().cloned();
        self.out.listeners.send_replace(addresses.filter_map(|address| address.with_p2p(me).ok()).collect());
        self.review_gate();
    }
}

/// The address under which a new connection is recorded, without the peer's id.
fn address_of(endpoint: &ConnectedPoint, path: Path) -> Multiaddr {
    let mut address = match endpoint {
        // The remote address of an incoming circuit is only a peer id. The local one names the relay.
        ConnectedPoint::Listener { local_addr, .. } if path == Path::Circuit => local_addr.clone(),
        _ => endpoint.get_remote_address().clone(),
    };
    if matches!(address.iter().last(), Some(Protocol::P2p(_))) {
        address.pop();
    }
    address
}

fn speaks(info: &identify::Info, name: &str) -> bool {
    info.protocols.iter().any(|protocol| protocol.as_ref() == name)
}
