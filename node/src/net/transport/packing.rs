//! Sends yamux's short frames in few packets.
//!
//! yamux (0.14) flushes after every frame, so a short request leaves in four packets, each with 84 bytes of headers and a
//! system call on both sides. But yamux always tries to read when it has nothing more to write. So flushing waits for
//! that read.
//!
//! On a fast network, long frames are gathered too, because there the system calls limit a transfer.

use std::{
    io,
    pin::Pin,
    task::{Context, Poll, ready},
    time::{Duration, Instant},
};

use futures::{AsyncRead, AsyncWrite};

/// This many bytes fill a packet, and are flushed at once. Waiting for more would delay them on a slow link, because
/// the peer can decrypt a Noise message only when all of it has arrived.
const PACKET: usize = 1200;
/// How many bytes are gathered on a fast link: three of yamux's longest frames, which fit into one Noise message.
const BURST: usize = 48 * 1024;
/// A link that takes this many bytes within one [`FAST_PERIOD`] counts as fast for the next period. No socket buffers
/// that much, so most of them have really left.
const FAST_BYTES: usize = 8 * 1024 * 1024;
const FAST_PERIOD: Duration = Duration::from_millis(500);

/// A connection whose short writes are flushed by the next read.
pub(super) struct Packing<S> {
    io: S,
    unflushed: usize,
    /// How many bytes were written `since` this measurement began. It ends at [`FAST_BYTES`].
    written: usize,
    since: Instant,
    fast_until: Instant,
}

impl<S> Packing<S> {
    pub(super) fn new(io: S) -> Self {
        let now = Instant::now();
        Self { io, unflushed: 0, written: 0, since: now, fast_until: now }
    }

    fn note_written(&mut self, bytes: usize, now: impl FnOnce() -> Instant) {
        self.unflushed += bytes;
        self.written += bytes;
        if self.written >= FAST_BYTES {
            let now = now();
            if now < self.since + FAST_PERIOD {
                self.fast_until = now + FAST_PERIOD;
            }
            self.written = 0;
            self.since = now;
        }
    }

    /// Whether a flush is put off. `now` is a function, so that the clock is read only if it matters.
    fn waits_for_more(&self, now: impl FnOnce() -> Instant) -> bool {
        match self.unflushed {
            1..PACKET => true,
            PACKET..BURST => now() < self.fast_until,
            _ => false,
        }
    }
}

impl<S: AsyncWrite + Unpin> Packing<S> {
    fn flush(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(Pin::new(&mut self.io).poll_flush(cx))?;
        self.unflushed = 0;
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for Packing<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut [u8]) -> Poll<io::Result<usize>> {
        // Reading must not wait for the flush: the other side may be waiting for its own.
        if self.unflushed > 0
            && let Poll::Ready(Err(error)) = Self::flush(&mut self, cx)
        {
            return Poll::Ready(Err(error));
        }
        Pin::new(&mut self.io).poll_read(cx, buf)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Packing<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let count = ready!(Pin::new(&mut self.io).poll_write(cx, buf))?;
        self.note_written(count, Instant::now);
        Poll::Ready(Ok(count))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.waits_for_more(Instant::now) { Poll::Ready(Ok(())) } else { Self::flush(&mut self, cx) }
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_close(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::{
        sync::{Arc, Mutex},
        task::Waker,
    };

    use yamux::{Config, Connection, Mode};

    use super::*;

    /// Receives nothing, and notes how many bytes each flush sends.
    struct FlushRecorder {
        unflushed: usize,
        packets: Arc<Mutex<Vec<usize>>>,
    }

    impl AsyncRead for FlushRecorder {
        fn poll_read(self: Pin<&mut Self>, _: &mut Context<'_>, _: &mut [u8]) -> Poll<io::Result<usize>> {
            Poll::Pending
        }
    }

    impl AsyncWrite for FlushRecorder {
        fn poll_write(mut self: Pin<&mut Self>, _: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
            self.unflushed += buf.len();
            Poll::Ready(Ok(buf.len()))
        }

        fn poll_flush(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            let bytes = std::mem::take(&mut self.unflushed);
            if bytes > 0 {
                self.packets.lock().unwrap().push(bytes);
            }
            Poll::Ready(Ok(()))
        }

        fn poll_close(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
            self.poll_flush(cx)
        }
    }

    /// Returns the packets in which yamux sends frames of these lengths.
    fn packets(frames: &[usize]) -> Vec<usize> {
        let packets = Arc::default();
        let mut cx = Context::from_waker(Waker::noop());
        let wire = FlushRecorder { unflushed: 0, packets: Arc::clone(&packets) };
        let mut yamux = Connection::new(Packing::new(wire), Config::default(), Mode::Client);
        let Poll::Ready(Ok(mut stream)) = yamux.poll_new_outbound(&mut cx) else { panic!("no stream") };
        for length in frames {
            assert!(Pin::new(&mut stream).poll_write(&mut cx, &vec![0; *length]).is_ready());
        }
        assert!(yamux.poll_next_inbound(&mut cx).is_pending());
        packets.lock().unwrap().clone()
    }

    #[test]
    fn short_frames_share_a_packet() {
        // The first header is a ping.
        assert_eq!(packets(&[10, 20, 30]), [4 * 12 + 60]);
    }

    #[test]
    fn long_frames_wait_only_while_the_link_is_fast() {
        for (took, is_fast) in [(FAST_PERIOD / 2, true), (FAST_PERIOD, false)] {
            let mut packing = Packing::new(());
            let now = packing.since + took;
            packing.note_written(FAST_BYTES, || now);
            assert!(!packing.waits_for_more(|| now));
            packing.unflushed = PACKET;
            assert_eq!([now, now + FAST_PERIOD].map(|at| packing.waits_for_more(|| at)), [is_fast, false]);
        }
    }

    #[test]
    fn long_frames_leave_one_by_one() {
        assert_eq!(packets(&[2000, 2000, 10]), [2024, 2012, 22]);
    }
}
