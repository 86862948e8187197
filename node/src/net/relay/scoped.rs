//! Runs a libp2p behaviour on only some of a swarm's connections. The behaviour knows nothing of the others.

use std::{
    collections::BTreeSet,
    ops::{Deref, DerefMut},
    task::{Context, Poll},
};

use libp2p::{
    Multiaddr, PeerId,
    core::{Endpoint, transport::PortUse},
    swarm::{
        ConnectionDenied, ConnectionId, FromSwarm, NetworkBehaviour, THandler, THandlerInEvent, THandlerOutEvent,
        ToSwarm, derive_prelude::Either, dummy,
    },
};

use crate::util::sorted_map::SortedMap;

type Scope = Box<dyn Fn(&PeerId, &Multiaddr) -> bool + Send>;

/// A behaviour with a scope. In a swarm, it must come after all behaviours that may deny a connection.
pub(crate) struct Scoped<B> {
    inner: B,
    scope: Scope,
    connections: SortedMap<PeerId, BTreeSet<ConnectionId>>,
}

impl<B> Scoped<B> {
    /// `scope` selects connections by their peer and remote address.
    pub(crate) fn new(inner: B, scope: impl Fn(&PeerId, &Multiaddr) -> bool + Send + 'static) -> Self {
        Self { inner, scope: Box::new(scope), connections: SortedMap::new() }
    }

    fn add_if_in_scope(&mut self, id: ConnectionId, peer: PeerId, remote: &Multiaddr) -> bool {
        let is_in_scope = (self.scope)(&peer, remote);
        if is_in_scope {
            self.connections.entry(peer).or_default().insert(id);
        }
        is_in_scope
    }

    pub(crate) fn is_in_scope(&self, peer: &PeerId, id: ConnectionId) -> bool {
        self.connections.get(peer).is_some_and(|all| all.contains(&id))
    }

    /// If a connection is in the scope, returns how many others of its peer are.
    pub(crate) fn others(&self, peer: &PeerId, id: ConnectionId) -> Option<usize> {
        let all = self.connections.get(peer)?;
        if all.contains(&id) { Some(all.len() - 1) } else { None }
    }
}

impl<B> Deref for Scoped<B> {
    type Target = B;

    fn deref(&self) -> &B {
        &self.inner
    }
}

impl<B> DerefMut for Scoped<B> {
    fn deref_mut(&mut self) -> &mut B {
        &mut self.inner
    }
}

impl<B: NetworkBehaviour> NetworkBehaviour for Scoped<B> {
    type ConnectionHandler = Either<THandler<B>, dummy::ConnectionHandler>;
    type ToSwarm = B::ToSwarm;

    fn handle_established_inbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        local: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        if !self.add_if_in_scope(id, peer, remote) {
            return Ok(Either::Right(dummy::ConnectionHandler));
        }
        self.inner.handle_established_inbound_connection(id, peer, local, remote).map(Either::Left)
    }

    fn handle_established_outbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        remote: &Multiaddr,
        role: Endpoint,
        port: PortUse,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        if !self.add_if_in_scope(id, peer, remote) {
            return Ok(Either::Right(dummy::ConnectionHandler));
        }
        self.inner.handle_established_outbound_connection(id, peer, remote, role, port).map(Either::Left)
    }

    fn on_swarm_event(&mut self, mut event: FromSwarm<'_>) {
        // The swarm counts all of a peer's connections. The inner behaviour must get the number of those that it knows.
        match &mut event {
            FromSwarm::ConnectionEstablished(opened) => {
                let Some(others) = self.others(&opened.peer_id, opened.connection_id) else { return };
                opened.other_established = others;
            }
            FromSwarm::ConnectionClosed(closed) => {
                let Some(others) = self.others(&closed.peer_id, closed.connection_id) else { return };
                closed.remaining_established = others;
                if others == 0 {
                    self.connections.remove(&closed.peer_id);
                } else if let Some(all) = self.connections.get_mut(&closed.peer_id) {
                    all.remove(&closed.connection_id);
                }
            }
            FromSwarm::AddressChange(change) if !self.is_in_scope(&change.peer_id, change.connection_id) => return,
            _ => {}
        }
        self.inner.on_swarm_event(event);
    }

    fn on_connection_handler_event(&mut self, peer: PeerId, id: ConnectionId, event: THandlerOutEvent<Self>) {
        // The dummy handler on the right has no events.
        let Either::Left(event) = event;
        self.inner.on_connection_handler_event(peer, id, event);
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<ToSwarm<B::ToSwarm, THandlerInEvent<Self>>> {
        self.inner.poll(cx).map(|action| action.map_in(Either::Left))
    }
}
