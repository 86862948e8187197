//! Hole punching: two nodes that have a circuit dial each other at the same moment, to get a direct connection through
//! their routers. libp2p's protocol for that is DCUtR, of which each circuit gets its own instance.
//!
//! A single instance (dcutr 0.15) would name the addresses of every network that a laptop was on, and those that any peer
//! claims to see. It would also remember each attempt for ever.

use std::task::{Context, Poll};

use libp2p::{
    Multiaddr, PeerId,
    core::{Endpoint, transport::PortUse},
    dcutr,
    swarm::{
        ConnectionDenied, ConnectionId, FromSwarm, NetworkBehaviour, NewExternalAddrCandidate, THandler,
        THandlerInEvent, THandlerOutEvent, ToSwarm, derive_prelude::Either, dummy,
    },
};

use crate::net::address::is_circuit;
use crate::util::sorted_map::SortedMap;

pub(in crate::net) struct Punch {
    me: PeerId,
    /// This node's addresses, as its relays see them now.
    pub(in crate::net) observed: Vec<Multiaddr>,
    circuits: SortedMap<ConnectionId, dcutr::Behaviour>,
    /// DCUtR acts only after an event, so it is not polled otherwise.
    has_events: bool,
}

impl Punch {
    pub(in crate::net) fn new(me: PeerId) -> Self {
        Self { me, observed: Vec::new(), circuits: SortedMap::new(), has_events: false }
    }

    fn begin(&mut self, circuit: ConnectionId) -> &mut dcutr::Behaviour {
        let dcutr = self.circuits.entry(circuit).or_insert(dcutr::Behaviour::new(self.me));
        for addr in &self.observed {
            dcutr.on_swarm_event(FromSwarm::NewExternalAddrCandidate(NewExternalAddrCandidate { addr }));
        }
        dcutr
    }
}

impl NetworkBehaviour for Punch {
    type ConnectionHandler = THandler<dcutr::Behaviour>;
    type ToSwarm = dcutr::Event;

    fn handle_established_inbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        local: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        // Of an incoming circuit, only the local address names the relay.
        if !is_circuit(local) {
            return Ok(Either::Right(dummy::ConnectionHandler));
        }
        self.begin(id).handle_established_inbound_connection(id, peer, local, remote)
    }

    fn handle_established_outbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        remote: &Multiaddr,
        role: Endpoint,
        port: PortUse,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        if !is_circuit(remote) {
            return Ok(Either::Right(dummy::ConnectionHandler));
        }
        self.begin(id).handle_established_outbound_connection(id, peer, remote, role, port)
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        match event {
            FromSwarm::ConnectionClosed(closed) => {
                self.circuits.remove(&closed.connection_id);
            }
            // Only the instance that has asked for a dial knows it. The others ignore its failure.
            FromSwarm::DialFailure(_) => {
                for dcutr in self.circuits.values_mut() {
                    dcutr.on_swarm_event(event);
                }
                self.has_events = true;
            }
            _ => {}
        }
    }

    fn on_connection_handler_event(&mut self, peer: PeerId, id: ConnectionId, event: THandlerOutEvent<Self>) {
        if let Some(dcutr) = self.circuits.get_mut(&id) {
            dcutr.on_connection_handler_event(peer, id, event);
            self.has_events = true;
        }
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<ToSwarm<dcutr::Event, THandlerInEvent<Self>>> {
        if self.has_events {
            for dcutr in self.circuits.values_mut() {
                let polled = dcutr.poll(cx);
                if polled.is_ready() {
                    return polled;
                }
            }
        }
        self.has_events = false;
        Poll::Pending
    }
}
