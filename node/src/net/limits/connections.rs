//! Limits the connections with each peer and those that a node opens itself, and enforces [`super::admission`].
//!
//! libp2p's own behaviour for this (connection-limits 0.7) remembers every peer that was ever connected. So a stranger who
//! always comes with new keys would slowly fill the memory.

use std::{
    collections::{BTreeSet, VecDeque},
    convert::Infallible,
    sync::Arc,
    task::{Context, Poll, Waker},
};

use libp2p::{
    Multiaddr, PeerId,
    core::{Endpoint, transport::PortUse},
    swarm::{
        CloseConnection, ConnectionClosed, ConnectionDenied, ConnectionId, FromSwarm, NetworkBehaviour,
        THandlerInEvent, THandlerOutEvent, ToSwarm, behaviour::ConnectionEstablished, dummy,
    },
};

use super::{
    admission::{Admission, Denied, Evicted},
    dials::MAX_FOUND_DIALLED,
};
use crate::net::{counters::LiveCounters, entered::Entered};
use crate::util::sorted_map::SortedMap;

/// How many connections a node may open itself: to found peers, and a few more for addresses that the user gave.
const MAX_DIALLED: usize = MAX_FOUND_DIALLED + 16;
/// How many connections there may be with one peer, whichever side opened them.
const MAX_PER_PEER: usize = 4;

/// The behaviour that enforces these limits. It must come before the behaviours that record connections, and after all
/// others that may deny them.
#[derive(Debug)]
pub(crate) struct Limits {
    counting: Arc<LiveCounters>,
    per_peer: SortedMap<PeerId, usize>,
    dialled: BTreeSet<ConnectionId>,
    circuits: SortedMap<ConnectionId, PeerId>,
    admission: Admission,
    to_close: VecDeque<Evicted>,
    waker: Option<Waker>,
}

impl Limits {
    pub(crate) fn new(entered: Entered, counting: Arc<LiveCounters>) -> Self {
        Self {
            counting,
            per_peer: SortedMap::new(),
            dialled: BTreeSet::new(),
            circuits: SortedMap::new(),
            admission: Admission::new(entered),
            to_close: VecDeque::new(),
            waker: None,
        }
    }

    fn check_peer_limit(&self, peer: &PeerId) -> Result<(), Denied> {
        if self.per_peer.get(peer).is_some_and(|count| *count >= MAX_PER_PEER) {
            Err(Denied::TooManyWithPeer)
        } else {
            Ok(())
        }
    }

    fn deny_inbound(&self, why: Denied) -> ConnectionDenied {
        self.counting.not_admitted.add();
        ConnectionDenied::new(why)
    }
}

impl NetworkBehaviour for Limits {
    type ConnectionHandler = dummy::ConnectionHandler;
    type ToSwarm = Infallible;

    fn handle_pending_inbound_connection(
        &mut self,
        _: ConnectionId,
        _: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<(), ConnectionDenied> {
        self.admission.attempt(remote).map_err(|why| self.deny_inbound(why))
    }

    fn handle_established_inbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        _: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<dummy::ConnectionHandler, ConnectionDenied> {
        let has_circuit = self.circuits.values().any(|other| *other == peer);
        self.check_peer_limit(&peer).map_err(|why| self.deny_inbound(why))?;
        // Admission comes last, because it may close another connection in exchange for the one that it admits.
        let admitted = self.admission.admit(id, peer, remote, has_circuit);
        if let Some(evicted) = admitted.map_err(|why| self.deny_inbound(why))? {
            self.counting.evicted.add();
            self.to_close.push_back(evicted);
            if let Some(waker) = self.waker.take() {
                waker.wake();
            }
        }
        Ok(dummy::ConnectionHandler)
    }

    fn handle_established_outbound_connection(
        &mut self,
        _: ConnectionId,
        peer: PeerId,
        _: &Multiaddr,
        _: Endpoint,
        _: PortUse,
    ) -> Result<dummy::ConnectionHandler, ConnectionDenied> {
        self.check_peer_limit(&peer).map_err(ConnectionDenied::new)?;
        if self.dialled.len() >= MAX_DIALLED {
            return Err(ConnectionDenied::new(Denied::TooManyDialled));
        }
        Ok(dummy::ConnectionHandler)
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        match event {
            FromSwarm::ConnectionEstablished(ConnectionEstablished { peer_id, connection_id, endpoint, .. }) => {
                *self.per_peer.entry(peer_id).or_default() += 1;
                if endpoint.is_relayed() {
                    self.circuits.insert(connection_id, peer_id);
                }
                if endpoint.is_dialer() {
                    self.dialled.insert(connection_id);
                }
            }
            FromSwarm::ConnectionClosed(ConnectionClosed { peer_id, connection_id, remaining_established, .. }) => {
                self.dialled.remove(&connection_id);
                self.circuits.remove(&connection_id);
                self.admission.closed(&connection_id);
                if remaining_established == 0 {
                    self.per_peer.remove(&peer_id);
                } else {
                    self.per_peer.insert(peer_id, remaining_established);
                }
            }
            // A precaution: an admitted connection could fail only if a behaviour after this one denied it, and none does.
            FromSwarm::ListenFailure(failed) => self.admission.closed(&failed.connection_id),
            _ => {}
        }
    }

    fn on_connection_handler_event(&mut self, _: PeerId, _: ConnectionId, event: THandlerOutEvent<Self>) {
        match event {}
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<ToSwarm<Infallible, THandlerInEvent<Self>>> {
        if let Some((peer_id, connection)) = self.to_close.pop_front() {
            return Poll::Ready(ToSwarm::CloseConnection { peer_id, connection: CloseConnection::One(connection) });
        }
        self.waker = Some(cx.waker().clone());
        Poll::Pending
    }
}

#[cfg(test)]
mod tests {
    use libp2p::core::ConnectedPoint;

    use super::*;

    /// A node with some connections, and the number of the next one.
    struct ConnectionsFixture {
        limits: Limits,
        next_id: usize,
    }

    impl ConnectionsFixture {
        fn empty() -> Self {
            Self { limits: Limits::new(Entered::default(), Arc::default()), next_id: 0 }
        }

        /// Opens a connection from one side or the other. Returns its id unless it is refused.
        fn connect(&mut self, peer: PeerId, dials: bool) -> Option<ConnectionId> {
            let id = ConnectionId::new_unchecked(self.next_id);
            self.next_id += 1;
            let address = || "/ip4/10.0.0.1/tcp/1".parse::<Multiaddr>().unwrap();
            let role_override = Endpoint::Dialer;
            let port_use = PortUse::New;
            let endpoint = if dials {
                let asked =
                    self.limits.handle_established_outbound_connection(id, peer, &address(), role_override, port_use);
                asked.ok()?;
                ConnectedPoint::Dialer { address: address(), role_override, port_use }
            } else {
                self.limits.handle_established_inbound_connection(id, peer, &address(), &address()).ok()?;
                ConnectedPoint::Listener { local_addr: address(), send_back_addr: address() }
            };
            let other_established = self.limits.per_peer.get(&peer).copied().unwrap_or(0);
            self.limits.on_swarm_event(FromSwarm::ConnectionEstablished(ConnectionEstablished {
                peer_id: peer,
                connection_id: id,
                endpoint: &endpoint,
                failed_addresses: &[],
                other_established,
            }));
            Some(id)
        }

        fn disconnect(&mut self, peer: PeerId, id: ConnectionId) {
            let address: Multiaddr = "/ip4/10.0.0.1/tcp/1".parse().unwrap();
            let endpoint = ConnectedPoint::Listener { local_addr: address.clone(), send_back_addr: address };
            let remaining_established = self.limits.per_peer.get(&peer).map_or(0, |count| count - 1);
            self.limits.on_swarm_event(FromSwarm::ConnectionClosed(ConnectionClosed {
                peer_id: peer,
                connection_id: id,
                endpoint: &endpoint,
                cause: None,
                remaining_established,
            }));
        }
    }

    #[test]
    fn a_peer_has_four_connections_whoever_opens_them() {
        let mut fixture = ConnectionsFixture::empty();
        let peer = PeerId::random();
        let ids: Vec<_> = (0..10).filter_map(|n| fixture.connect(peer, n % 2 == 0)).collect();
        assert_eq!(ids.len(), MAX_PER_PEER);
        assert!(fixture.connect(PeerId::random(), false).is_some(), "that is no concern of others");
        fixture.disconnect(peer, ids[0]);
        assert_eq!((0..10).filter_map(|_| fixture.connect(peer, false)).count(), 1);
    }

    #[test]
    fn outgoing_connections_are_bounded() {
        let mut fixture = ConnectionsFixture::empty();
        let dialled: Vec<_> = (0..2 * MAX_DIALLED)
            .filter_map(|_| {
                let peer = PeerId::random();
                fixture.connect(peer, true).map(|id| (peer, id))
            })
            .collect();
        assert_eq!(dialled.len(), MAX_DIALLED);
        assert!(fixture.connect(PeerId::random(), false).is_some(), "others may come");
        let (peer, id) = dialled[0];
        fixture.disconnect(peer, id);
        assert!(fixture.connect(PeerId::random(), true).is_some());
    }

    #[test]
    fn disconnected_peer_is_forgotten() {
        let mut fixture = ConnectionsFixture::empty();
        for n in 0..1000 {
            let peer = PeerId::random();
            let id = fixture.connect(peer, n % 2 == 0).unwrap();
            fixture.disconnect(peer, id);
        }
        assert!(fixture.limits.per_peer.is_empty() && fixture.limits.dialled.is_empty());
    }
}
