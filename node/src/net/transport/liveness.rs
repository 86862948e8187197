//! Ends TCP connections whose other host shows no sign of life.

use std::{
    io,
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};

use futures::{AsyncRead, AsyncWrite};
use libp2p::tcp;
#[cfg(target_os = "linux")]
use socket2::{SockRef, TcpKeepalive};
use tokio::time::{Instant, Sleep, sleep, sleep_until};

use super::teardown::Lifeline;

/// A connection is congested if its first bytes, the handshake and a little more, take this long. Its timeouts are then
/// lengthened, because TCP's pauses between retransmissions soon exceed [`super::UNRESPONSIVE_LIMIT`] there.
const CONGESTED_AFTER: Duration = Duration::from_millis(1500);
const FIRST_BYTES: usize = 512;
const CONGESTION_FACTOR: u32 = 6;
/// How much too early the timer for silence may be, before it is replaced.
const TIMER_SLACK: Duration = Duration::from_secs(1);
/// Where the system watches TCP connections: after how much silence it sends probes, how many, and how far apart. Together
/// that takes no longer than [`super::UNRESPONSIVE_LIMIT`]. Probes are cheaper than pings (132 bytes instead of 350),
/// which matters because a quiet room has hardly any other traffic.
#[cfg(target_os = "linux")]
const PROBE_AFTER: Duration = Duration::from_secs(6);
#[cfg(target_os = "linux")]
const PROBE_COUNT: u32 = 3;
#[cfg(target_os = "linux")]
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

pub(super) trait Socket {
    /// Makes the system notice that the other host is gone, whether or not there is data to send. Only Linux does this;
    /// elsewhere pings do.
    fn enable_keepalive(&self, _timeout: Duration) {}
}

impl Socket for tcp::tokio::TcpStream {
    #[cfg(target_os = "linux")]
    fn enable_keepalive(&self, timeout: Duration) {
        let keepalive =
            TcpKeepalive::new().with_time(PROBE_AFTER).with_retries(PROBE_COUNT).with_interval(PROBE_INTERVAL);
        let socket = SockRef::from(&self.0);
        let enabled = socket.set_tcp_keepalive(&keepalive).and_then(|()| socket.set_tcp_user_timeout(Some(timeout)));
        if let Err(error) = enabled {
            tracing::warn!(%error, "cannot set TCP keepalive: a lost connection will be noticed late");
        }
    }
}

/// A stream that fails if nothing is read from it for too long, if it accepts no data for too long, or if the node *cuts* its
/// [`Lifeline`], because it knows that the connection is dead.
///
/// If a host is gone, the system keeps a TCP connection to it for a quarter of an hour. Closing the connection gracefully
/// does not help, because that waits for unsent data, and until then the peer counts as connected. A failure ends the
/// connection at once.
pub(super) struct SocketTimeout<S> {
    stream: S,
    silence_limit: Duration,
    stall_limit: Duration,
    /// When data was last read.
    last_read: Instant,
    opened: Instant,
    /// How many of the [`FIRST_BYTES`] are still to come.
    first_bytes_left: usize,
    silence: Pin<Box<Sleep>>,
    /// Runs while the stream accepts no data.
    stall: Option<Pin<Box<Sleep>>>,
    lifeline: Option<Lifeline>,
}

impl<S: Socket> SocketTimeout<S> {
    pub(super) fn new(stream: S, silence_limit: Duration, stall_limit: Duration, lifeline: Option<Lifeline>) -> Self {
        let silence = Box::pin(sleep(silence_limit));
        Self {
            stream,
            silence_limit,
            stall_limit,
            last_read: Instant::now(),
            opened: Instant::now(),
            first_bytes_left: FIRST_BYTES,
            silence,
            stall: None,
            lifeline,
        }
    }

    fn is_cut(&mut self, cx: &mut Context<'_>) -> bool {
        self.lifeline.as_mut().is_some_and(|lifeline| lifeline.poll_cut(cx).is_ready())
    }

    fn note_first_bytes(&mut self, bytes: usize) {
        let is_congested = self.first_bytes_left > 0 && self.last_read - self.opened > CONGESTED_AFTER;
        self.first_bytes_left = self.first_bytes_left.saturating_sub(bytes);
        if is_congested {
            // The timeouts are lengthened only once.
            self.first_bytes_left = 0;
            self.stall_limit *= CONGESTION_FACTOR;
            self.silence_limit = self.silence_limit.max(self.stall_limit);
            self.stream.enable_keepalive(self.stall_limit);
        }
    }

    fn after_write<T>(&mut self, cx: &mut Context<'_>, result: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        if result.is_ready() {
            self.stall = None;
            return result;
        }
        // A connection that is closing only writes.
        if self.is_cut(cx) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        let limit = self.stall_limit;
        let timer = self.stall.get_or_insert_with(|| Box::pin(sleep(limit)));
        ready!(timer.as_mut().poll(cx));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl<S: AsyncRead + Socket + Unpin> AsyncRead for SocketTimeout<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut [u8]) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.stream).poll_read(cx, buf);
        if let Poll::Ready(read) = &result {
            self.last_read = Instant::now();
            self.note_first_bytes(read.as_ref().copied().unwrap_or(0));
            return result;
        }
        if self.is_cut(cx) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        // A new timer for every read would be expensive, but an old one would wake an idle node for nothing. So would one that is
        // merely reset to a later time.
        let due = self.last_read + self.silence_limit;
        if due > self.silence.deadline() + TIMER_SLACK {
            self.silence.set(sleep_until(due));
        }
        loop {
            ready!(self.silence.as_mut().poll(cx));
            if due <= Instant::now() {
                return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
            }
            self.silence.as_mut().reset(due);
        }
    }
}

impl<S: AsyncWrite + Socket + Unpin> AsyncWrite for SocketTimeout<S> {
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
    use crate::net::transport::teardown::Teardown;

    /// Accepts `takes` bytes, and yields `gives` bytes one at a time. After that it blocks.
    struct Narrow {
        takes: usize,
        gives: usize,
    }

    impl Socket for Narrow {}

    impl AsyncRead for Narrow {
        fn poll_read(mut self: Pin<&mut Self>, _: &mut Context<'_>, buf: &mut [u8]) -> Poll<io::Result<usize>> {
            if self.gives == 0 || buf.is_empty() {
                return Poll::Pending;
            }
            self.gives -= 1;
            Poll::Ready(Ok(1))
        }
    }

    impl AsyncWrite for Narrow {
        fn poll_write(mut self: Pin<&mut Self>, _: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
            let taken = self.takes.min(buf.len());
            self.takes -= taken;
            if taken == 0 { Poll::Pending } else { Poll::Ready(Ok(taken)) }
        }

        fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }

        fn poll_close(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Pending
        }
    }

    fn stream(takes: usize, gives: usize) -> SocketTimeout<Narrow> {
        let limit = Duration::from_millis(20);
        SocketTimeout::new(Narrow { takes, gives }, limit, limit, None)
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
        let ends = Teardown::default();
        let limit = Duration::from_secs(60);
        let here = std::net::IpAddr::from([10, 0, 0, 1]);
        let lifeline = ends.register(here, (here, 1).into());
        let mut narrow = SocketTimeout::new(Narrow { takes: 0, gives: 0 }, limit, limit, Some(lifeline));
        let mut byte = [0; 1];
        let (read, ()) = futures::join!(narrow.read(&mut byte), async { ends.cut_from(here) });
        assert_eq!(read.unwrap_err().kind(), io::ErrorKind::ConnectionAborted);
    }

    #[tokio::test]
    async fn slow_handshake_earns_longer_limits() {
        let mut narrow = stream(0, 1000);
        let limit = narrow.silence_limit;
        narrow.opened -= 2 * CONGESTED_AFTER;
        narrow.read_exact(&mut [0; 1000]).await.unwrap();
        let last_read = narrow.last_read;
        assert_eq!(narrow.read(&mut [0; 1]).await.unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert!(last_read.elapsed() >= CONGESTION_FACTOR * limit);
    }

    #[tokio::test]
    async fn a_silent_stream_fails() {
        let mut narrow = stream(0, 1000);
        narrow.read_exact(&mut [0; 1000]).await.unwrap();
        let last_read = narrow.last_read;
        assert_eq!(narrow.read(&mut [0; 1]).await.unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert!(last_read.elapsed() >= narrow.silence_limit);
    }
}
