//! The asking side: a short-lived peer with a key of its own, so that it does not disturb a running node.

use std::{io, net::IpAddr, sync::Arc, time::Duration};

use distchat_crdt::sync::SYNC_PROTOCOL;
use futures::StreamExt;
use libp2p::{
    Multiaddr, PeerId, Swarm, TransportError, identify,
    identity::Keypair,
    request_response::{self, Event, Message, OutboundFailure, ProtocolSupport},
    swarm::{DialError, NetworkBehaviour, SwarmEvent, dial_opts::DialOpts},
};
use thiserror::Error;
use tokio::time::{Instant, sleep_until, timeout};

use super::{
    codec::{ECHO_PROTOCOL, Echo, EchoCodec, MAX_ECHO, ProbeCodec, protocol},
    wire::{Answer, PROBE_PROTOCOL, Request},
};
use crate::net::{
    address,
    discovery::resolver,
    transport::{self, teardown::Teardown},
};

/// The protocol version in identify.
const PROTOCOL_VERSION: &str = "/distchat/1";
/// How long a peer may take to identify itself, including the dial.
const MEET_TIMEOUT: Duration = Duration::from_secs(8);
/// How long an answer may take. The longest request takes three seconds.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(8);
/// How many of a peer's versions of the sync protocol are reported.
const MAX_VERSIONS: usize = 8;
/// The least time between two echoes, which keeps a test at 80 KiB a second.
const ECHO_PAUSE: Duration = Duration::from_millis(200);
/// How long an echo may take. At 64 kbit/s it takes five seconds.
const ECHO_TIMEOUT: Duration = Duration::from_secs(10);

/// A connection to one peer, made to test the network.
pub struct Prober {
    swarm: Swarm<Behaviour>,
    peer: Option<PeerId>,
}

#[derive(NetworkBehaviour)]
struct Behaviour {
    identify: identify::Behaviour,
    probe: request_response::Behaviour<ProbeCodec>,
    echo: request_response::Behaviour<EchoCodec>,
}

/// The result of [`Prober::transfer`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Transfer {
    /// How many bytes went to the peer and came back.
    pub bytes: u64,
    /// How long the test lasted.
    pub took: Duration,
    /// Whether the transfer ended because no more data came back.
    pub stalled: bool,
    /// Whether the transfer ended because the connection did.
    pub dropped: bool,
}

/// A peer that has identified itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Met {
    /// The peer's id, which changes whenever it is restarted.
    pub peer: PeerId,
    /// The peer's program, such as `distchat/0.1.0`. The peer chooses this text, so escape it before showing it.
    pub agent: String,
    /// The peer's family of protocols, such as `/distchat/1`. The peer chooses this text, too.
    pub family: String,
    /// The versions of the sync protocol that the peer speaks: what follows `/distchat/sync/`. The peer chooses these texts,
    /// too.
    pub versions: Vec<String>,
    /// Whether the peer speaks this program's version of the sync protocol.
    pub speaks: bool,
    /// Whether the peer can help with network tests.
    pub helps: bool,
}

/// Why a peer could not be met.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Unmet {
    /// Nothing listens on that port, or a firewall says so.
    #[error("connection refused")]
    Refused,
    /// Nothing came back.
    #[error("no answer")]
    Silence,
    /// The system has no route to the address, or the host does not answer.
    #[error("{0}")]
    NoWay(String),
    /// Another peer than the address names is there.
    #[error("another peer answered")]
    Other(PeerId),
    /// The peer is connected but does not identify itself, or disconnects at once.
    #[error("it does not identify itself")]
    Mute,
    /// Any other error.
    #[error("{0}")]
    Failed(String),
}

/// Why there is no answer.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum AskError {
    /// The peer does not speak the probe protocol.
    #[error("it does not speak the probe protocol")]
    Unknown,
    /// The connection was lost, or the time is over.
    #[error("it does not answer: {0}")]
    Lost(String),
}

impl Prober {
    /// Creates a peer that does not listen.
    ///
    /// # Errors
    /// If the keys cannot be created.
    pub fn new() -> io::Result<Self> {
        let keypair = Keypair::generate_ed25519();
        let transport = transport::build(&keypair, Teardown::default(), Arc::default()).map_err(io::Error::other)?;
        let identify = identify::Config::new(PROTOCOL_VERSION.to_owned(), keypair.public())
            .with_agent_version(concat!("distchat-doctor/", env!("CARGO_PKG_VERSION")).to_owned())
            .with_cache_size(0);
        let probe = request_response::Config::default().with_request_timeout(ANSWER_TIMEOUT);
        let behaviour = Behaviour {
            identify: identify::Behaviour::new(identify),
            // The prober answers no requests. But nodes would take a peer that does not list this protocol for a foreign
            // program.
            probe: request_response::Behaviour::new([(protocol(), ProtocolSupport::Full)], probe),
            echo: request_response::Behaviour::new(
                [(ECHO_PROTOCOL, ProtocolSupport::Outbound)],
                request_response::Config::default().with_request_timeout(ECHO_TIMEOUT),
            ),
        };
        let settings = libp2p::swarm::Config::with_tokio_executor().with_idle_connection_timeout(2 * ANSWER_TIMEOUT);
        let swarm = Swarm::new(transport, behaviour, keypair.public().to_peer_id(), settings);
        Ok(Self { swarm, peer: None })
    }

    /// Connects to a peer, and waits until it has identified itself, for 8 seconds at most. Use a new prober for each peer,
    /// and for each address of a peer.
    ///
    /// # Errors
    /// If the connection fails, or if the peer does not identify itself.
    pub async fn meet(&mut self, address: &Multiaddr) -> Result<Met, Unmet> {
        if address::dialable(address).is_none() {
            return Err(Unmet::Failed("it is not an address to dial".to_owned()));
        }
        let opts = DialOpts::unknown_peer_id().address(address.clone()).allocate_new_port().build();
        self.swarm.dial(opts).map_err(|error| cause(&error))?;
        let mut connected = false;
        let met = async {
            loop {
                match self.swarm.select_next_some().await {
                    SwarmEvent::ConnectionEstablished { .. } => connected = true,
                    SwarmEvent::Behaviour(BehaviourEvent::Identify(identify::Event::Received {
                        peer_id,
                        info,
                        ..
                    })) => return Ok((peer_id, info)),
                    SwarmEvent::OutgoingConnectionError { error, .. } => return Err(cause(&error)),
                    SwarmEvent::ConnectionClosed { .. } => return Err(Unmet::Mute),
                    _ => {}
                }
            }
        };
        let met = timeout(MEET_TIMEOUT, met).await;
        let (peer, info) = match met {
            Ok(identified) => identified?,
            Err(_) if connected => return Err(Unmet::Mute),
            Err(_) => return Err(Unmet::Silence),
        };
        self.peer = Some(peer);
        let speaks = |name: &str| info.protocols.iter().any(|protocol| protocol.as_ref() == name);
        let before_version = SYNC_PROTOCOL.trim_end_matches(|c: char| c != '/');
        let versions = info.protocols.iter().filter_map(|protocol| protocol.as_ref().strip_prefix(before_version));
        Ok(Met {
            peer,
            speaks: speaks(SYNC_PROTOCOL),
            helps: speaks(PROBE_PROTOCOL),
            versions: versions.map(str::to_owned).take(MAX_VERSIONS).collect(),
            agent: info.agent_version,
            family: info.protocol_version,
        })
    }

    /// Sends a request to the peer that was met, and waits for the answer, for 16 seconds at most.
    ///
    /// # Errors
    /// If there is no answer, or if no peer was met.
    pub async fn ask(&mut self, request: Request) -> Result<Answer, AskError> {
        let peer = self.peer.ok_or_else(|| AskError::Lost("no peer was met".to_owned()))?;
        let id = self.swarm.behaviour_mut().probe.send_request(&peer, request);
        let answered = async {
            loop {
                let SwarmEvent::Behaviour(BehaviourEvent::Probe(event)) = self.swarm.select_next_some().await else {
                    continue;
                };
                match event {
                    Event::Message { message: Message::Response { request_id, response }, .. } if request_id == id => {
                        return Ok(response);
                    }
                    Event::OutboundFailure { request_id, error, .. } if request_id == id => {
                        return Err(match error {
                            OutboundFailure::UnsupportedProtocols => AskError::Unknown,
                            other => AskError::Lost(other.to_string()),
                        });
                    }
                    _ => {}
                }
            }
        };
        // libp2p's own timeout begins only once the request has a stream.
        timeout(2 * ANSWER_TIMEOUT, answered).await.unwrap_or_else(|_| Err(AskError::Lost("timed out".to_owned())))
    }

    /// Sends data to the peer that was met, and has it sent back, for about this time. Returns `None` if no peer was met,
    /// or if it does not take part.
    pub async fn transfer(&mut self, time: Duration) -> Option<Transfer> {
        let peer = self.peer?;
        let began = Instant::now();
        let mut transfer = Transfer::default();
        while transfer.took < time && !transfer.stalled && !transfer.dropped {
            let sent = Instant::now();
            let outcome = self.echo(peer).await;
            match outcome {
                Ok(()) => {
                    transfer.bytes += MAX_ECHO as u64;
                    sleep_until(sent + ECHO_PAUSE).await;
                }
                Err(OutboundFailure::UnsupportedProtocols) => return None,
                // A stall need not show as a timeout, because the transport may end the stalled connection first. So any
                // failure after a long wait counts as one.
                Err(_) if sent.elapsed() > ECHO_TIMEOUT / 2 => transfer.stalled = true,
                Err(_) => transfer.dropped = true,
            }
            transfer.took = began.elapsed();
        }
        Some(transfer)
    }

    /// Sends one echo, and waits until it has come back.
    async fn echo(&mut self, peer: PeerId) -> Result<(), OutboundFailure> {
        // Random bytes, because a link may compress others.
        let echo = Echo::cut(rand::random_iter().take(MAX_ECHO).collect());
        self.swarm.behaviour_mut().echo.send_request(&peer, echo);
        loop {
            let SwarmEvent::Behaviour(BehaviourEvent::Echo(event)) = self.swarm.select_next_some().await else {
                continue;
            };
            match event {
                Event::Message { .. } => return Ok(()),
                Event::OutboundFailure { error, .. } => return Err(error),
                _ => {}
            }
        }
    }

    /// Returns the addresses that an address with a host name stands for, or the address itself if it has no name.
    ///
    /// # Errors
    /// If the system's resolver does not know the name.
    pub async fn resolve(address: &Multiaddr) -> io::Result<Vec<Multiaddr>> {
        resolver::resolve(address).await
    }

    /// Returns where an address leads, if this program can dial it.
    pub fn destination(address: &Multiaddr) -> Option<(IpAddr, Option<PeerId>)> {
        let dialable = address::dialable(address)?;
        Some((address::ip(&dialable.address)?, dialable.peer))
    }

    /// Returns this machine's calendar clock, in milliseconds since 1970.
    pub fn now_ms() -> u64 {
        crate::util::time::now_ms()
    }
}

/// Returns why a dial failed. The system's error decides, which the transports have wrapped in others.
fn cause(error: &DialError) -> Unmet {
    let errors = match error {
        DialError::WrongPeerId { obtained, .. } => return Unmet::Other(*obtained),
        DialError::Transport(errors) => errors,
        other => return Unmet::Failed(other.to_string()),
    };
    let Some((_, TransportError::Other(error))) = errors.last() else { return Unmet::Failed(error.to_string()) };
    let (kind, text) = innermost(error);
    match kind {
        io::ErrorKind::ConnectionRefused => Unmet::Refused,
        io::ErrorKind::TimedOut => Unmet::Silence,
        io::ErrorKind::HostUnreachable | io::ErrorKind::NetworkUnreachable | io::ErrorKind::PermissionDenied => {
            Unmet::NoWay(text)
        }
        _ if mentions_timeout(&text) => Unmet::Silence,
        _ => Unmet::Failed(text),
    }
}

/// Timeouts of the transports and of QUIC have no error kind of their own.
fn mentions_timeout(error: &str) -> bool {
    let error = error.to_lowercase();
    error.contains("timeout") || error.contains("timed out")
}

/// Returns the kind of the innermost system error, and the text of the innermost error of any type.
fn innermost(error: &io::Error) -> (io::ErrorKind, String) {
    let mut kind = error.kind();
    let mut source: Option<&(dyn std::error::Error + 'static)> = Some(error);
    let mut text = error.to_string();
    while let Some(current) = source {
        text = current.to_string();
        source = match current.downcast_ref::<io::Error>() {
            Some(system) => {
                if system.kind() != io::ErrorKind::Other {
                    kind = system.kind();
                }
                system.get_ref().map(|inner| inner as &(dyn std::error::Error + 'static))
            }
            None => current.source(),
        };
    }
    if kind == io::ErrorKind::Other
        && let Some(code) = os_error_code(&text)
    {
        // The error of a combined transport does not expose its source, but its text includes the code.
        kind = io::Error::from_raw_os_error(code).kind();
    }
    (kind, text)
}

/// Returns the number in a text such as "Connection refused (os error 111)".
fn os_error_code(text: &str) -> Option<i32> {
    let (_, rest) = text.rsplit_once("(os error ")?;
    rest.strip_suffix(')')?.parse().ok()
}
