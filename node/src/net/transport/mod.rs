//! The transports: TCP with Noise and yamux, QUIC, and circuits through a relay.
//!
//! Four mechanisms end a connection that has stopped working. QUIC has an idle timeout in place of the first three.
//!
//! * TCP keepalive, if the other host is gone. It is used only on Linux.
//! * [`SocketTimeout`], if nothing arrives for too long, or the socket accepts no data.
//! * [`Teardown`], if this node knows that it is dead, as after a change of address. It also cuts off an expelled peer.
//! * [`StreamTimeout`], if the peer is alive but does not read one of the streams.

pub(super) mod frames;
mod link_local;
mod liveness;
pub(super) mod muxer;
mod packing;
pub(super) mod ping;
mod stall;
pub(super) mod teardown;
pub(super) mod throttle;
pub(super) mod unread;

use std::{sync::Arc, time::Duration};

use futures::future::Either;
use libp2p::{
    PeerId, Transport,
    core::{
        muxing::StreamMuxerBox,
        transport::{Boxed, OrTransport},
        upgrade,
    },
    identity::Keypair,
    noise, quic, relay, tcp,
};
use tokio::net::TcpStream;

use self::{
    link_local::LinkLocal,
    liveness::{Socket, SocketTimeout},
    muxer::Muxing,
    stall::StreamTimeout,
    teardown::{Lifeline, Teardown},
    throttle::{Bandwidth, Throttled},
};
use super::{counters::LiveCounters, limits::handshakes::Handshakes, relay::RelayIds};

/// How long the setup of a connection may take.
const SETUP_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a connection may go without a sign of life from the other host, or without accepting any written data.
const UNRESPONSIVE_LIMIT: Duration = Duration::from_secs(9);
/// How often a connection is pinged. On Linux, TCP keepalive notices a host that is gone, so pings need only detect a
/// program that hangs.
const PING_INTERVAL: Duration = Duration::from_secs(if cfg!(target_os = "linux") { 90 } else { 3 });
/// For how long a connection may be silent, although it is pinged.
const SILENCE_LIMIT: Duration = Duration::from_secs(SILENT_PING_INTERVALS * PING_INTERVAL.as_secs());
const SILENT_PING_INTERVALS: u64 = if cfg!(target_os = "linux") { 2 } else { 3 };
/// How many unread bytes a stream and a connection may hold over QUIC. Over TCP, a stream may hold 256 KiB (see
/// [`self::muxer`]) and a connection as much as here (see [`self::unread`]).
const QUIC_STREAM_WINDOW: u32 = 512 * 1024;
const QUIC_CONNECTION_WINDOW: u32 = 2 * 1024 * 1024;
/// How many sync requests may be open on a connection, in both directions together. libp2p drops further ones, and the
/// connection goes on.
pub(super) const MAX_SYNC_REQUESTS: usize = 64;
/// How many streams a connection may have: one for each sync request, and as many again for the other protocols. Each may
/// hold a window of unread bytes.
pub(super) const MAX_STREAMS: usize = 2 * MAX_SYNC_REQUESTS;

type Transports = Boxed<(PeerId, StreamMuxerBox)>;

/// Returns the transports of a swarm that has nothing to do with relays.
pub(super) fn build(keypair: &Keypair, teardown: Teardown, counting: Arc<LiveCounters>) -> Result<Transports, String> {
    let is_relay_link = |_: &PeerId| false;
    direct(keypair, teardown, counting, is_relay_link, None)
}

pub(super) fn for_node(
    keypair: &Keypair,
    teardown: Teardown,
    counting: Arc<LiveCounters>,
    relays: RelayIds,
    circuits: relay::client::Transport,
) -> Result<Transports, String> {
    let direct = direct(keypair, teardown, counting.clone(), move |peer| relays.has(peer), None)?;
    let direct = Handshakes::new(direct, counting.clone());
    let circuits = circuits
        .upgrade(upgrade::Version::V1Lazy)
        .authenticate(noise::Config::new(keypair).map_err(|error| error.to_string())?)
        .multiplex(Muxing::new(counting.clone()))
        .timeout(2 * SETUP_TIMEOUT)
        .map(move |(peer, muxer), _| (peer, StreamMuxerBox::new(StreamTimeout::new(muxer, counting))));
    Ok(OrTransport::new(circuits, direct).map(|either, _| either.into_inner()).boxed())
}

pub(crate) fn for_relay(keypair: &Keypair, teardown: Teardown, bandwidth: Bandwidth) -> Result<Transports, String> {
    let is_relay_link = |_: &PeerId| true;
    let direct = direct(keypair, teardown, Arc::default(), is_relay_link, Some(bandwidth))?;
    Ok(Handshakes::new(direct, Arc::default()).boxed())
}

/// Returns TCP and QUIC. `is_relay_link` says whether a connection with this peer is between a node and a relay. Without a
/// `bandwidth`, reading is not throttled.
fn direct(
    keypair: &Keypair,
    teardown: Teardown,
    counting: Arc<LiveCounters>,
    is_relay_link: impl Fn(&PeerId) -> bool + Send + Sync + 'static,
    bandwidth: Option<Bandwidth>,
) -> Result<Transports, String> {
    let is_relay_link: Arc<dyn Fn(&PeerId) -> bool + Send + Sync> = Arc::new(is_relay_link);
    let muxing = Muxing::new(Arc::clone(&counting));
    let is_relay_link_for_muxer = Arc::clone(&is_relay_link);
    let noise = noise::Config::new(keypair).map_err(|error| error.to_string())?;
    let tcp = OrTransport::new(LinkLocal, tcp::tokio::Transport::new(tcp::Config::default().nodelay(true)))
        .map(move |stream, _| {
            let stream = stream.into_inner();
            stream.enable_keepalive(UNRESPONSIVE_LIMIT);
            let lifeline = register_for_teardown(&teardown, &stream.0);
            Throttled::new(SocketTimeout::new(stream, SILENCE_LIMIT, UNRESPONSIVE_LIMIT, lifeline), bandwidth)
        })
        .upgrade(upgrade::Version::V1Lazy)
        .authenticate(noise)
        .multiplex_ext(move |peer, _| muxing.with_relay_link(is_relay_link_for_muxer(peer)))
        .timeout(SETUP_TIMEOUT);
    let quic = quic::tokio::Transport::new(quic_config(keypair)?);
    let both = OrTransport::new(quic, tcp).map(move |output, _| match output {
        // Circuits go only over TCP, so QUIC needs no exception for relays.
        Either::Left((peer, quic)) => (peer, StreamMuxerBox::new(StreamTimeout::new(quic, Arc::clone(&counting)))),
        // Each circuit is a stream of a relay link. If one stalled, `StreamTimeout` would end all the others, too.
        Either::Right((peer, yamux)) if is_relay_link(&peer) => (peer, StreamMuxerBox::new(yamux)),
        Either::Right((peer, yamux)) => (peer, StreamMuxerBox::new(StreamTimeout::new(yamux, Arc::clone(&counting)))),
    });
    Ok(both.boxed())
}

fn quic_config(keypair: &Keypair) -> Result<quic::Config, String> {
    let mut config = quic::Config::new(keypair);
    config.handshake_timeout = SETUP_TIMEOUT;
    config.max_idle_timeout = u32::try_from(UNRESPONSIVE_LIMIT.as_millis()).map_err(|error| error.to_string())?;
    config.keep_alive_interval = Duration::from_secs(3);
    config.max_stream_data = QUIC_STREAM_WINDOW;
    config.max_connection_data = QUIC_CONNECTION_WINDOW;
    config.max_concurrent_stream_limit = u32::try_from(MAX_STREAMS).map_err(|error| error.to_string())?;
    Ok(config)
}

/// Returns `None` for a stream without addresses, which is about to fail anyway.
fn register_for_teardown(teardown: &Teardown, stream: &TcpStream) -> Option<Lifeline> {
    let local = stream.local_addr().ok()?;
    let remote = stream.peer_addr().ok()?;
    Some(teardown.register(local.ip(), remote))
}
