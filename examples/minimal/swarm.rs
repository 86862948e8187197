//! Sets up libp2p. Its swarm holds the connections, and runs our three protocols.

#![expect(unreachable_code, reason = "libp2p's derive passes on the events of behaviours that have none")]

use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use libp2p::{
    Multiaddr, PeerId, StreamProtocol, Swarm, SwarmBuilder,
    gossipsub::{self, MessageAuthenticity},
    identity::Keypair,
    request_response::{self, ProtocolSupport},
    swarm::{NetworkBehaviour, behaviour::toggle::Toggle},
};
use libp2p_mdns as mdns;

use crate::codec::SyncCodec;

// mDNS also finds real DistributedChat nodes. With protocol ids of our own, we exchange no messages with them.
const GOSSIP_PROTOCOL: &str = "/distchat-minimal/gossip";
const SYNC_PROTOCOL: StreamProtocol = StreamProtocol::new("/distchat-minimal/sync/1");

const MDNS_QUERY_INTERVAL: Duration = Duration::from_secs(10);
const IDLE_CONNECTION_TIMEOUT: Duration = Duration::from_secs(60 * 60);

/// The derive also defines the enum `ProtocolsEvent`, which has one variant for each field.
#[derive(NetworkBehaviour)]
pub(crate) struct Protocols {
    mdns: Toggle<mdns::tokio::Behaviour>,
    pub(crate) gossip: gossipsub::Behaviour,
    pub(crate) sync: request_response::Behaviour<SyncCodec>,
}

impl Protocols {
    pub(crate) fn discovered_peers(&self) -> Vec<PeerId> {
        match self.mdns.as_ref() {
            Some(mdns) => mdns.discovered_nodes().copied().collect(),
            None => Vec::new(),
        }
    }
}

/// Creates a swarm with a new identity, which accepts QUIC connections at `address`.
pub(crate) fn listen(address: &Multiaddr, use_mdns: bool) -> Result<Swarm<Protocols>> {
    let key = Keypair::generate_ed25519();
    let mdns = if use_mdns { Some(new_mdns(&key)?) } else { None };
    let protocols = Protocols { mdns: Toggle::from(mdns), gossip: new_gossip(&key)?, sync: new_sync() };

    let mut swarm = SwarmBuilder::with_existing_identity(key)
        .with_tokio()
        .with_quic()
        .with_behaviour(|_key| protocols)?
        .with_swarm_config(|config| config.with_idle_connection_timeout(IDLE_CONNECTION_TIMEOUT))
        .build();
    swarm.listen_on(address.clone()).with_context(|| format!("cannot listen on {address}"))?;
    Ok(swarm)
}

fn new_mdns(key: &Keypair) -> Result<mdns::tokio::Behaviour> {
    let config = mdns::Config { query_interval: MDNS_QUERY_INTERVAL, ..mdns::Config::default() };
    let own_id = key.public().to_peer_id();
    mdns::tokio::Behaviour::new(config, own_id).context("cannot start mDNS")
}

fn new_gossip(key: &Keypair) -> Result<gossipsub::Behaviour> {
    let config = gossipsub::ConfigBuilder::default().protocol_id_prefix(GOSSIP_PROTOCOL).build()?;
    // Gossipsub signs its packets with the key of this run. That proves nothing about a message's `author`.
    let authenticity = MessageAuthenticity::Signed(key.clone());
    gossipsub::Behaviour::new(authenticity, config).map_err(|reason| anyhow!("cannot start gossip: {reason}"))
}

fn new_sync() -> request_response::Behaviour<SyncCodec> {
    let protocols = [(SYNC_PROTOCOL, ProtocolSupport::Full)];
    request_response::Behaviour::with_codec(SyncCodec, protocols, request_response::Config::default())
}
