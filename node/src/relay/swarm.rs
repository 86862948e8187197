//! A relay's libp2p swarm: its protocols, and where it listens.

#![expect(unreachable_code, reason = "libp2p's derive passes on the events of behaviours that have none")]

use std::{collections::BTreeSet, net::SocketAddr, time::Duration};

use libp2p::{
    Multiaddr, PeerId, Swarm,
    identity::Keypair,
    multiaddr::Protocol,
    relay::{self as circuits, RateLimiter},
    request_response::ProtocolSupport,
    swarm::NetworkBehaviour,
};
use tokio::sync::watch;

use super::{RelayError, Shared};
use crate::net::{
    self, Pings, Teardown,
    relay::{Requests, multiaddr, requests, scoped::Scoped, wire::MAX_PEERS},
};

/// A *reservation* lets others open circuits to a node. The node compares the expiry with its own clock, so this must exceed
/// any error of either clock. A reservation ends with its connection anyway.
const RESERVATION_DURATION: Duration = Duration::from_secs(100 * 365 * 24 * 3600);

/// What a relay speaks over TCP. A QUIC connection only shows a node's address.
#[derive(NetworkBehaviour)]
pub(super) struct Protocols {
    circuits: circuits::Behaviour,
    pub(super) requests: Requests,
    ping: Pings,
}

pub(super) type RelaySwarm = Swarm<Scoped<Protocols>>;

/// `served` has the nodes that have shown the token.
pub(super) fn build(
    shared: &Shared,
    teardown: Teardown,
    served: &watch::Sender<BTreeSet<PeerId>>,
) -> Result<RelaySwarm, RelayError> {
    let keypair = Keypair::ed25519_from_bytes(*shared.identity.seed.expose()).map_err(RelayError::listen)?;
    let me = keypair.public().to_peer_id();
    // Rate limiters are libp2p's only hooks for refusing somebody.
    let needs_token = || -> Vec<Box<dyn RateLimiter>> {
        let served = served.subscribe();
        vec![Box::new(move |peer, _: &Multiaddr, _| served.borrow().contains(&peer))]
    };
    let config = circuits::Config {
        // Only served nodes get a reservation, and `Limits::connections` bounds their number.
        max_reservations: usize::MAX,
        reservation_duration: RESERVATION_DURATION,
        reservation_rate_limiters: needs_token(),
        max_circuits: shared.config.limits.circuits,
        max_circuits_per_peer: MAX_PEERS,
        max_circuit_duration: Duration::from_secs(365 * 24 * 3600),
        // 0 means no limit.
        max_circuit_bytes: 0,
        circuit_src_rate_limiters: needs_token(),
        ..circuits::Config::default()
    };
    let circuits = circuits::Behaviour::new(me, config);
    let protocols = Protocols { circuits, requests: requests(ProtocolSupport::Inbound), ping: Pings::default() };
    let transport = net::relay_transport(&keypair, teardown, shared.bandwidth.clone()).map_err(RelayError::listen)?;
    // Do not add libp2p's lazy negotiation to these settings. It opens a stream without waiting for the other end, so
    // circuits to a suspended node would pile up instead of being refused.
    let settings = libp2p::swarm::Config::with_tokio_executor().with_idle_connection_timeout(net::IDLE);
    let only_over_tcp = Scoped::new(protocols, |_, remote| net::tcp(remote).is_some());
    let mut swarm = Swarm::new(transport, only_over_tcp, me, settings);
    swarm.add_external_address(multiaddr(&shared.identity.address));
    for at in &shared.listen {
        match listen(&mut swarm, *at) {
            // IPv6 may be missing, unless the user has asked for it.
            Err(error) if at.is_ipv6() && shared.config.listen.is_empty() => tracing::info!(%error, "no IPv6"),
            listening => listening?,
        }
    }
    Ok(swarm)
}

fn listen(swarm: &mut RelaySwarm, at: SocketAddr) -> Result<(), RelayError> {
    let tcp = Multiaddr::from(at.ip()).with(Protocol::Tcp(at.port()));
    let quic = Multiaddr::from(at.ip()).with(Protocol::Udp(at.port())).with(Protocol::QuicV1);
    for address in [tcp, quic] {
        let check_port = true;
        net::listen_on(swarm, &address, check_port).map_err(RelayError::listen)?;
    }
    Ok(())
}
