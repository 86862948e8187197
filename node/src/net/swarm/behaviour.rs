//! The protocols of a node: gossip, sync, and those that keep connections in order.

#![expect(unreachable_code, reason = "libp2p's derive passes on the events of behaviours that have none")]

use std::{sync::Arc, time::Duration};

use distchat_crdt::file::wire::FILE_PROTOCOL;
use libp2p::{
    StreamProtocol,
    allow_block_list::{self, BlockedPeers},
    identify,
    identity::Keypair,
    relay::client,
    request_response::{self, ProtocolSupport},
    swarm::NetworkBehaviour,
};

use super::{
    away::{self, AwayCodec},
    relays::far::{self, NearCodec},
};
use crate::net::{
    address::tcp,
    counters::LiveCounters,
    devices::{self, DevicesCodec},
    discovery::members::{self, MembersCodec},
    entered::Entered,
    files::{FileCodec, REQUESTS_PER_PEER},
    gate::Gate,
    gossip::Gossip,
    limits::connections::Limits,
    presence::{self, PresenceCodec},
    probe::{self, ECHO_PROTOCOL, EchoCodec, ProbeCodec},
    relay::{
        self, RelayIds,
        gaps::{self, GapsCodec},
        punch::Punch,
        scoped::Scoped,
    },
    sync::codec::{self, Codec},
    teams::{self, TeamCodec},
    transport::{self, ping::Pings},
};

/// The protocol version in identify.
const PROTOCOL_VERSION: &str = "/distchat/1";
/// How long a request may take, including the reading of the response. A room gives up sooner, unless it has found the
/// link to be slow.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// The same for the protocols with short frames.
const SHORT_TIMEOUT: Duration = Duration::from_secs(15);
/// How many requests of a protocol with short frames may be open on a connection, in both directions together.
const SHORT_REQUESTS: usize = 4;
/// The same for signs of presence, which do not wait for each other.
const PRESENCE_REQUESTS: usize = 8;
/// The same for greetings: one for each team, in both directions.
const TEAM_REQUESTS: usize = 2 * crate::model::team::MAX_TEAMS;
/// How long a connection may be idle: practically for ever, since a quiet room is no reason to disconnect.
pub(crate) const IDLE: Duration = Duration::from_secs(365 * 24 * 3600);

/// The node's libp2p behaviours. Their order matters:
///
/// * `refused` and `limits` may deny a connection, so they come first. The others record a connection at once, and would
///   keep that record after a denial.
/// * `limits` comes after `refused`, because it may close another connection in exchange for the one that it admits.
#[derive(NetworkBehaviour)]
pub(super) struct Behaviour {
    pub(super) refused: allow_block_list::Behaviour<BlockedPeers>,
    limits: Limits,
    pub(super) chat: Scoped<Chat>,
    pub(super) link: Scoped<RelayClient>,
    pub(super) punch: Punch,
    ping: Pings,
}

/// What a node speaks with a relay.
#[derive(NetworkBehaviour)]
pub(super) struct RelayClient {
    circuits: client::Behaviour,
    pub(super) requests: relay::Requests,
}

/// What a node speaks with its peers.
#[derive(NetworkBehaviour)]
pub(super) struct Chat {
    pub(super) gossip: Gossip,
    pub(super) sync: request_response::Behaviour<Codec>,
    pub(super) probe: request_response::Behaviour<ProbeCodec>,
    pub(super) echo: request_response::Behaviour<EchoCodec>,
    pub(super) members: request_response::Behaviour<MembersCodec>,
    pub(super) away: request_response::Behaviour<AwayCodec>,
    pub(super) files: request_response::Behaviour<FileCodec>,
    pub(super) presence: request_response::Behaviour<PresenceCodec>,
    pub(super) devices: request_response::Behaviour<DevicesCodec>,
    pub(super) teams: request_response::Behaviour<TeamCodec>,
    pub(super) near: request_response::Behaviour<NearCodec>,
    pub(super) gaps: request_response::Behaviour<GapsCodec>,
    identify: identify::Behaviour,
}

impl Behaviour {
    pub(super) fn new(
        keypair: &Keypair,
        entered: Entered,
        gate: Option<Gate>,
        counting: Arc<LiveCounters>,
        relays: RelayIds,
        circuits: client::Behaviour,
    ) -> Result<Self, String> {
        let link = RelayClient { circuits, requests: relay::requests(ProtocolSupport::Outbound) };
        let relays_for_chat = relays.clone();
        Ok(Self {
            refused: allow_block_list::Behaviour::default(),
            limits: Limits::new(entered, Arc::clone(&counting)),
            chat: Scoped::new(Chat::new(keypair, gate, counting)?, move |peer, _| !relays_for_chat.has(peer)),
            // The QUIC connection to a relay carries nothing. It only shows the relay this node's UDP port.
            link: Scoped::new(link, move |peer, address| relays.has(peer) && tcp(address).is_some()),
            punch: Punch::new(keypair.public().to_peer_id()),
            ping: Pings::default(),
        })
    }
}

impl Chat {
    fn new(keypair: &Keypair, gate: Option<Gate>, counting: Arc<LiveCounters>) -> Result<Self, String> {
        let identify = identify::Config::new(PROTOCOL_VERSION.to_owned(), keypair.public())
            .with_agent_version(concat!("distchat/", env!("CARGO_PKG_VERSION")).to_owned())
            // No node dials the addresses in an identify message. A machine may have so many that the message would be too
            // long, and others would take it for a node that does not identify itself.
            .with_hide_listen_addrs(true)
            // Only the first answer on a connection is used.
            .with_interval(IDLE)
            .with_cache_size(0);
        // Both directions count. The margin is for requests that are still open after their fetch has ended.
        let file_streams = 2 * REQUESTS_PER_PEER + 8;
        Ok(Self {
            gossip: Gossip::new(gate, counting)?,
            sync: requests(codec::protocol(), REQUEST_TIMEOUT, transport::MAX_SYNC_REQUESTS),
            probe: requests(probe::protocol(), SHORT_TIMEOUT, SHORT_REQUESTS),
            echo: requests(ECHO_PROTOCOL, SHORT_TIMEOUT, SHORT_REQUESTS),
            members: requests(StreamProtocol::new(members::PROTOCOL), SHORT_TIMEOUT, SHORT_REQUESTS),
            away: requests(away::PROTOCOL, SHORT_TIMEOUT, SHORT_REQUESTS),
            files: requests(StreamProtocol::new(FILE_PROTOCOL), REQUEST_TIMEOUT, file_streams),
            presence: requests(StreamProtocol::new(presence::wire::PROTOCOL), SHORT_TIMEOUT, PRESENCE_REQUESTS),
            devices: requests(devices::PROTOCOL, SHORT_TIMEOUT, SHORT_REQUESTS),
            teams: requests(teams::PROTOCOL, SHORT_TIMEOUT, TEAM_REQUESTS),
            near: requests(far::PROTOCOL, SHORT_TIMEOUT, SHORT_REQUESTS),
            gaps: requests(gaps::PROTOCOL, SHORT_TIMEOUT, SHORT_REQUESTS),
            identify: identify::Behaviour::new(identify),
        })
    }
}

fn requests<C>(protocol: StreamProtocol, timeout: Duration, streams: usize) -> request_response::Behaviour<C>
where
    C: request_response::Codec<Protocol = StreamProtocol> + Default + Clone + Send + 'static,
{
    let config = request_response::Config::default().with_request_timeout(timeout).with_max_concurrent_streams(streams);
    request_response::Behaviour::new([(protocol, ProtocolSupport::Full)], config)
}

#[cfg(test)]
mod tests {
    use libp2p::{
        Multiaddr, PeerId,
        core::ConnectedPoint,
        swarm::{ConnectionId, FromSwarm, behaviour::ConnectionEstablished},
    };

    use super::*;
    use crate::net::limits::admission::MAX_INBOUND;

    /// A node with as many incoming connections as it admits, each from another address.
    struct FullNode {
        behaviour: Behaviour,
        counting: Arc<LiveCounters>,
        attempts: usize,
    }

    impl FullNode {
        fn begin() -> Self {
            let counting = Arc::<LiveCounters>::default();
            let keypair = Keypair::generate_ed25519();
            let behaviour = Behaviour::new(
                &keypair,
                Entered::default(),
                None,
                Arc::clone(&counting),
                RelayIds::default(),
                client::new(PeerId::random()).1,
            )
            .unwrap();
            let mut node = Self { behaviour, counting, attempts: 0 };
            for _ in 0..MAX_INBOUND {
                assert!(node.connect(PeerId::random()));
            }
            assert_eq!(node.evicted(), 0);
            node
        }

        /// Opens a connection from a new address. Returns whether it is admitted.
        fn connect(&mut self, peer: PeerId) -> bool {
            let from = format!("/ip4/10.0.{}.{}/tcp/1", self.attempts / 256, self.attempts % 256);
            let local_addr = "/ip4/10.1.0.1/tcp/1".parse().unwrap();
            let send_back_addr = from.parse().unwrap();
            let connection_id = ConnectionId::new_unchecked(self.attempts);
            self.attempts += 1;
            let accepted =
                self.behaviour.handle_established_inbound_connection(connection_id, peer, &local_addr, &send_back_addr);
            if accepted.is_err() {
                return false;
            }
            let failed_addresses: &[Multiaddr] = &[];
            self.behaviour.on_swarm_event(FromSwarm::ConnectionEstablished(ConnectionEstablished {
                peer_id: peer,
                connection_id,
                endpoint: &ConnectedPoint::Listener { local_addr, send_back_addr },
                failed_addresses,
                other_established: 0,
            }));
            true
        }

        /// How many connections were closed to make way for others.
        fn evicted(&self) -> u64 {
            self.counting.snapshot().evicted
        }
    }

    #[test]
    fn refused_connection_displaces_nobody() {
        let mut node = FullNode::begin();
        let refused = PeerId::random();
        node.behaviour.refused.block_peer(refused);
        for _ in 0..100 {
            assert!(!node.connect(refused));
        }
        assert_eq!(node.evicted(), 0);
        assert!(node.connect(PeerId::random()), "for others there is a place");
        assert_eq!(node.evicted(), 1);
    }

    #[test]
    fn peer_over_its_connection_limit_displaces_nobody() {
        let mut node = FullNode::begin();
        let one = PeerId::random();
        let mut let_in = 0;
        for _ in 0..100 {
            if node.connect(one) {
                let_in += 1;
            }
        }
        assert_eq!((let_in, node.evicted()), (4, 4));
    }
}
