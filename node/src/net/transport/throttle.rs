//! Limits how fast a relay reads from all its connections together. After a read, a connection pauses until
//! its bytes are within the common rate. So the connections take turns, and a file does not starve the chat.

use std::{
    io,
    pin::Pin,
    sync::{Arc, Mutex, PoisonError},
    task::{Context, Poll, ready},
    time::Duration,
};

use futures::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, Sleep, sleep_until};

/// How far reading may be ahead of the rate.
const BURST: Duration = Duration::from_millis(100);

#[derive(Clone, Debug)]
pub(crate) struct Bandwidth {
    bytes_per_second: u64,
    usage: Arc<Mutex<Usage>>,
}

#[derive(Debug)]
struct Usage {
    total_bytes: u64,
    /// When the bytes that were read so far will be within the rate.
    paid_until: Instant,
}

impl Bandwidth {
    pub(crate) fn new(bytes_per_second: u64) -> Self {
        let usage = Usage { total_bytes: 0, paid_until: Instant::now() };
        Self { bytes_per_second: bytes_per_second.max(1), usage: Arc::new(Mutex::new(usage)) }
    }

    pub(crate) fn received(&self) -> u64 {
        self.usage.lock().unwrap_or_else(PoisonError::into_inner).total_bytes
    }

    /// Returns until when the reader of these bytes must pause.
    pub(crate) fn spend(&self, now: Instant, bytes: usize) -> Option<Instant> {
        let Usage { total_bytes, paid_until } = &mut *self.usage.lock().unwrap_or_else(PoisonError::into_inner);
        *total_bytes += bytes as u64;
        *paid_until = now.max(*paid_until) + Duration::from_secs_f64(bytes as f64 / self.bytes_per_second as f64);
        if *paid_until > now + BURST { Some(*paid_until - BURST) } else { None }
    }
}

pub(super) struct Throttled<S> {
    stream: S,
    bandwidth: Option<Bandwidth>,
    pause: Option<Pin<Box<Sleep>>>,
}

impl<S> Throttled<S> {
    pub(super) fn new(stream: S, bandwidth: Option<Bandwidth>) -> Self {
        Self { stream, bandwidth, pause: None }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Throttled<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut [u8]) -> Poll<io::Result<usize>> {
        if let Some(pause) = &mut self.pause {
            ready!(pause.as_mut().poll(cx));
        }
        let bytes = ready!(Pin::new(&mut self.stream).poll_read(cx, buf))?;
        self.pause = None;
        if let Some(bandwidth) = &self.bandwidth
            && let Some(until) = bandwidth.spend(Instant::now(), bytes)
        {
            self.pause = Some(Box::pin(sleep_until(until)));
        }
        Poll::Ready(Ok(bytes))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Throttled<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_close(cx)
    }
}

#[cfg(test)]
mod tests {
    use futures::{AsyncReadExt, FutureExt};

    use super::*;

    #[tokio::test]
    async fn connections_share_one_rate() {
        let bandwidth = Bandwidth::new(1000);
        let now = Instant::now();
        assert_eq!(bandwidth.spend(now, 100), None);
        assert_eq!(bandwidth.spend(now, 600_000), Some(now + Duration::from_secs(600)));
        let mut other = Throttled::new(futures::io::repeat(0), Some(bandwidth.clone()));
        assert!(other.read(&mut [0; 10]).now_or_never().is_some());
        assert!(other.read(&mut [0; 10]).now_or_never().is_none());
        assert_eq!(bandwidth.received(), 600_110);
    }
}
