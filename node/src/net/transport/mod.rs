//! The transports: TCP with Noise and yamux, QUIC, and circuits through a relay.

pub(super) mod frames;
mod link_local;
pub(super) mod muxer;
mod packing;
mod stall;
pub(super) mod teardown;
pub(super) mod throttle;
pub(super) mod unread;

use std::{
    io,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
    time::Duration,
};

use futures::{AsyncRead, AsyncWrite, future::Either};
use libp2p::{
    PeerId, Transport,
    core::{
        muxing::StreamMuxerBox,
        transport::{Boxed, OrTransport},
        upgrade,
    },
    identity::Keypair,
    noise, ping, quic, relay, tcp,
};
#[cfg(target_os = "linux")]
use socket2::{SockRef, TcpKeepalive};
use tokio::{
    net::TcpStream,
    time::{Instant, Sleep, sleep},
};

use self::{
    link_local::LinkLocal,
    muxer::Muxing,
    stall::Watched,
    teardown::{Lifeline, Teardown},
    throttle::{Bandwidth, Throttled},
};
use super::{counters::Counting, limits::handshakes::Handshakes, relay::RelayIds};

/// How long the setup of a connection may take.
const SETUP: Duration = Duration::from_secs(5);
/// How long a connection may go without a sign of life from the other host, or without accepting any written data.
const PATIENCE: Duration = Duration::from_secs(9);
/// A connection is congested if its first bytes, the handshake and a little more, take this long. Its limits are then
/// multiplied, because TCP's pauses between retransmissions soon exceed [`PATIENCE`] there.
const CONGESTED: (usize, Duration) = (512, Duration::from_millis(1500));
const CONGESTED_TIMES: u32 = 6;
/// Where the system watches TCP connections: after how much silence it sends probes, how many, and how far apart. Together
/// that takes no longer than [`PATIENCE`]. A probe and its answer are 132 bytes, a ping with everything that goes with it is
/// 350, and in a quiet room with 25 hosts there is hardly any other traffic.
#[cfg(target_os = "linux")]
const PROBES: (Duration, u32, Duration) = (Duration::from_secs(6), 3, Duration::from_secs(1));
/// How often a connection is pinged. Where the system watches the connection, pings only detect a program that hangs on a
/// host that is alive.
const PING_INTERVAL: Duration = Duration::from_secs(if cfg!(target_os = "linux") { 90 } else { 3 });
/// How long a ping may take. It only provokes a sign of life.
const PING_TIMEOUT: Duration = Duration::from_secs(6);
/// How long nothing may be read from a connection. Both sides send pings. It is a multiple of their interval,
/// so that its timer needs no wake-up of its own.
const SILENCE: Duration = Duration::from_secs(if cfg!(target_os = "linux") { 2 } else { 3 } * PING_INTERVAL.as_secs());
/// How many unread bytes a stream and a connection may hold over QUIC. Over TCP, a stream may hold 256 KiB (see
/// [`self::muxer`]) and a connection as much as here (see [`self::unread`]).
const UNREAD: (u32, u32) = (512 * 1024, 2 * 1024 * 1024);
/// How many streams a connection may have: twice as many as there may be open requests. Gossip and the rest need few, and
/// further requests are dropped without ending the connection. Each stream may hold a window of unread bytes.
pub(super) const MAX_STREAMS: usize = 128;

type Transports = Boxed<(PeerId, StreamMuxerBox)>;

pub(crate) fn pings() -> ping::Behaviour {
    ping::Behaviour::new(ping::Config::new().with_interval(PING_INTERVAL).with_timeout(PING_TIMEOUT))
}

/// Returns the transports of a swarm that has nothing to do with relays.
pub(super) fn build(keypair: &Keypair, ends: Teardown, counting: Arc<Counting>) -> Result<Transports, String> {
    direct(keypair, ends, counting, |_| false, None)
}

pub(super) fn for_node(
    keypair: &Keypair,
    ends: Teardown,
    counting: Arc<Counting>,
    relays: RelayIds,
    circuits: relay::client::Transport,
) -> Result<Transports, String> {
    let direct = direct(keypair, ends, counting.clone(), move |peer| relays.has(peer), None)?;
    let direct = Handshakes::new(direct, counting.clone());
    let circuits = circuits
        .upgrade(upgrade::Version::V1Lazy)
        .authenticate(noise::Config::new(keypair).map_err(|e| e.to_string())?)
        .multiplex(Muxing::new(counting.clone()))
        .timeout(2 * SETUP)
        .map(move |(peer, muxer), _| (peer, StreamMuxerBox::new(Watched::new(muxer, counting))));
    Ok(OrTransport::new(circuits, direct).map(|either, _| either.into_inner()).boxed())
}

pub(crate) fn for_relay(keypair: &Keypair, ends: Teardown, bandwidth: Bandwidth) -> Result<Transports, String> {
    Ok(Handshakes::new(direct(keypair, ends, Arc::default(), |_| true, Some(bandwidth))?, Arc::default()).boxed())
}

/// `is_link` says whether a connection with this peer is between a node and a relay.
fn direct(
    keypair: &Keypair,
    ends: Teardown,
    counting: Arc<Counting>,
    is_link: impl Fn(&PeerId) -> bool + Send + Sync + 'static,
    bandwidth: Option<Bandwidth>,
) -> Result<Transports, String> {
    let is_link: Arc<dyn Fn(&PeerId) -> bool + Send + Sync> = Arc::new(is_link);
    let (muxing, widens) = (Muxing::new(Arc::clone(&counting)), Arc::clone(&is_link));
    let noise = noise::Config::new(keypair).map_err(|e| e.to_string())?;
    let tcp = OrTransport::new(LinkLocal, tcp::tokio::Transport::new(tcp::Config::default().nodelay(true)))
        .map(move |stream, _| {
            let stream = stream.into_inner();
            stream.watch_over(PATIENCE);
            let lifeline = lifeline(&ends, &stream.0);
            Throttled::new(StallTimeout::new(stream, SILENCE, PATIENCE, lifeline), bandwidth)
        })
        .upgrade(upgrade::Version::V1Lazy)
        .authenticate(noise)
        .multiplex_ext(move |peer, _| muxing.of_link(widens(peer)))
        .timeout(SETUP);
    let mut config = quic::Config::new(keypair);
    config.handshake_timeout = SETUP;
    config.max_idle_timeout = u32::try_from(PATIENCE.as_millis()).map_err(|e| e.to_string())?;
    config.keep_alive_interval = Duration::from_secs(3);
    (config.max_stream_data, config.max_connection_data) = UNREAD;
    config.max_concurrent_stream_limit = u32::try_from(MAX_STREAMS).map_err(|e| e.to_string())?;
    let quic = quic::tokio::Transport::new(config);
    let either = OrTransport::new(quic, tcp).map(move |output, _| match output {
        Either::Left((peer, muxer)) => (peer, StreamMuxerBox::new(Watched::new(muxer, Arc::clone(&counting)))),
        // One stalled circuit must not end the others.
        Either::Right((peer, muxer)) if is_link(&peer) => (peer, StreamMuxerBox::new(muxer)),
        Either::Right((peer, muxer)) => (peer, StreamMuxerBox::new(Watched::new(muxer, Arc::clone(&counting)))),
    });
    Ok(either.boxed())
}

/// Registers a stream with [`Teardown`]. A stream without addresses is about to fail anyway.
fn lifeline(ends: &Teardown, stream: &TcpStream) -> Option<Lifeline> {
    Some(ends.note(stream.local_addr().ok()?.ip(), stream.peer_addr().ok()?))
}

trait Socket {
    /// Makes the system notice that the other host is gone, whether or not there is data to send. Only Linux does this;
    /// elsewhere pings do.
    fn watch_over(&self, _patience: Duration) {}
}

impl Socket for tcp::tokio::TcpStream {
    #[cfg(target_os = "linux")]
    fn watch_over(&self, patience: Duration) {
        let (idle, retries, interval) = PROBES;
        let keepalive = TcpKeepalive::new().with_time(idle).with_retries(retries).with_interval(interval);
        let socket = SockRef::from(&self.0);
        let watched = socket.set_tcp_keepalive(&keepalive).and_then(|()| socket.set_tcp_user_timeout(Some(patience)));
        if let Err(error) = watched {
            tracing::warn!(%error, "cannot set TCP keepalive: a lost connection will be noticed late");
        }
    }
}

/// A stream that fails if nothing is read from it for too long, if it accepts no data for too long, or if its lifeline is
/// cut.
///
/// If a host is gone, the system keeps a TCP connection to it for a quarter of an hour. Closing the connection gracefully
/// does not help, because that waits for unsent data, and until then the peer counts as connected. A failure ends the
/// connection at once.
struct StallTimeout<S> {
    stream: S,
    silence_limit: Duration,
    stall_limit: Duration,
    /// When data was last read.
    heard: Instant,
    /// When the stream was opened, and how many of its first bytes are still to come: see [`CONGESTED`].
    opened: (Instant, usize),
    silence: Pin<Box<Sleep>>,
    /// Runs while the stream accepts no data.
    stall: Option<Pin<Box<Sleep>>>,
    lifeline: Option<Lifeline>,
}

impl<S: Socket> StallTimeout<S> {
    fn new(stream: S, silence_limit: Duration, stall_limit: Duration, lifeline: Option<Lifeline>) -> Self {
        let silence = Box::pin(sleep(silence_limit));
        Self {
            stream,
            silence_limit,
            stall_limit,
            heard: Instant::now(),
            opened: (Instant::now(), CONGESTED.0),
            silence,
            stall: None,
            lifeline,
        }
    }

    fn is_cut(&mut self, cx: &mut Context<'_>) -> bool {
        self.lifeline.as_mut().is_some_and(|lifeline| lifeline.poll_cut(cx).is_ready())
    }

    fn note_first_bytes(&mut self, bytes: usize) {
        let (opened, left) = self.opened;
        self.opened.1 = left.saturating_sub(bytes);
        if left > 0 && self.heard - opened > CONGESTED.1 {
            self.opened.1 = 0;
            self.stall_limit *= CONGESTED_TIMES;
            self.silence_limit = self.silence_limit.max(self.stall_limit);
            self.stream.watch_over(self.stall_limit);
        }
    }

    fn after_write<T>(&mut self, cx: &mut Context<'_>, result: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        if result.is_ready() {
            self.stall = None;
            return result;
        }
        let limit = self.stall_limit;
        ready!(self.stall.get_or_insert_with(|| Box::pin(sleep(limit))).as_mut().poll(cx));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl<S: AsyncRead + Socket + Unpin> AsyncRead for StallTimeout<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut [u8]) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.stream).poll_read(cx, buf);
        if let Poll::Ready(read) = &result {
            self.heard = Instant::now();
            self.note_first_bytes(read.as_ref().map_or(0, |bytes| *bytes));
            return result;
        }
        if self.is_cut(cx) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        // Resetting the timer at every read would be expensive. Instead, the last read is checked when the timer expires.
        loop {
            ready!(self.silence.as_mut().poll(cx));
            let due = self.heard + self.silence_limit;
            if due <= Instant::now() {
                return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
            }
            self.silence.as_mut().reset(due);
        }
    }
}

impl<S: AsyncWrite + Socket + Unpin> AsyncWrite for StallTimeout<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.stream).poll_write(cx, buf);
        self.after_write(cx, result)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        // A task that does not read for a while still flushes, so a cut must be reported here as well.
        if self.is_cut(cx) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        // A successful flush does not show that the other side takes data, so it does not stop the stall timer.
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let result = Pin::new(&mut self.stream).poll_close(cx);
        self.after_write(cx, result)
    }
}

#[cfg(test)]
mod tests {
    use futures::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    /// Accepts `.0` bytes, and yields `.1` bytes one at a time. After that it blocks.
    struct Narrow(usize, usize);

    impl Socket for Narrow {}

    impl AsyncRead for Narrow {
        fn poll_read(mut self: Pin<&mut Self>, _: &mut Context<'_>, buf: &mut [u8]) -> Poll<io::Result<usize>> {
            if self.1 == 0 || buf.is_empty() {
                return Poll::Pending;
            }
            self.1 -= 1;
            Poll::Ready(Ok(1))
        }
    }

    impl AsyncWrite for Narrow {
        fn poll_write(mut self: Pin<&mut Self>, _: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
            let taken = self.0.min(buf.len());
            self.0 -= taken;
            if taken == 0 { Poll::Pending } else { Poll::Ready(Ok(taken)) }
        }

        fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }

        fn poll_close(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Pending
        }
    }

    fn stream(takes: usize, gives: usize) -> StallTimeout<Narrow> {
        let limit = Duration::from_millis(20);
        StallTimeout::new(Narrow(takes, gives), limit, limit, None)
    }

    #[tokio::test]
    async fn a_stream_that_takes_nothing_fails() {
        let mut narrow = stream(1000, 0);
        narrow.write_all(&[0; 1000]).await.unwrap();
        narrow.flush().await.unwrap();
        assert_eq!(narrow.write_all(&[0; 1]).await.unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert_eq!(stream(0, 0).close().await.unwrap_err().kind(), io::ErrorKind::TimedOut);
    }

    #[tokio::test]
    async fn a_stream_that_is_cut_fails() {
        let (ends, limit, here) = (Teardown::default(), Duration::from_secs(60), std::net::IpAddr::from([10, 0, 0, 1]));
        let lifeline = ends.note(here, (here, 1).into());
        let mut narrow = StallTimeout::new(Narrow(0, 0), limit, limit, Some(lifeline));
        let mut byte = [0; 1];
        let (read, ()) = futures::join!(narrow.read(&mut byte), async { ends.cut_from(here) });
        assert_eq!(read.unwrap_err().kind(), io::ErrorKind::ConnectionAborted);
    }

    #[tokio::test]
    async fn slow_handshake_earns_longer_limits() {
        let mut narrow = stream(0, 1000);
        let limit = narrow.silence_limit;
        narrow.opened.0 -= 2 * CONGESTED.1;
        narrow.read_exact(&mut [0; 1000]).await.unwrap();
        let heard = narrow.heard;
        assert_eq!(narrow.read(&mut [0; 1]).await.unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert!(heard.elapsed() >= CONGESTED_TIMES * limit);
    }

    #[tokio::test]
    async fn a_silent_stream_fails() {
        let mut narrow = stream(0, 1000);
        narrow.read_exact(&mut [0; 1000]).await.unwrap();
        let heard = narrow.heard;
        assert_eq!(narrow.read(&mut [0; 1]).await.unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert!(heard.elapsed() >= narrow.silence_limit);
    }
}
