//! Limits the unread data on all streams of a TCP connection together.
//!
//! QUIC has a flow-control window for a whole connection besides those of its streams; yamux has only the latter. 128 unread
//! streams would hold 32 MiB for each connection, and 6 GiB for all connections that strangers can have. So while a
//! connection holds [`MAX_UNREAD`] or more, the next frame is not read from it, and the sender must wait.
//!
//! This also delays the other side's window updates. That is acceptable because honest peers hardly ever reach the limit:
//! what they send is read as it arrives. The exceptions are gossip, of which one window is read slowly on purpose, and
//! long requests that wait for memory, for seconds at most (see [`crate::net::sync::codec`]).

use std::{
    collections::BTreeMap,
    io,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll, Waker, ready},
};

use futures::{AsyncRead, AsyncWrite};

/// How many unread bytes all streams of a connection may hold, not counting the last frame. It is the same as over QUIC.
pub(super) const MAX_UNREAD: usize = 2 * 1024 * 1024;
/// The overhead of a frame in bytes, which lasts as long as any byte of the frame is unread.
const FRAME_OVERHEAD: usize = 64;

/// The unread data on a connection's streams.
#[derive(Clone, Debug, Default)]
pub(crate) struct Unread(Arc<Mutex<UnreadBytes>>);

#[derive(Debug, Default)]
struct UnreadBytes {
    /// The unread data of each stream that is in use here, or not accepted yet.
    streams: BTreeMap<u32, StreamBytes>,
    /// The memory that all of it takes.
    memory: usize,
    /// By how much windows can grow. The limit is that much higher, so that one stalled stream does not reach it.
    growth: usize,
    /// The task that waits until `memory` is below the limit.
    waiting: Option<Waker>,
}

/// The unread data of one stream.
#[derive(Debug, Default)]
struct StreamBytes {
    bytes: usize,
    /// The memory that these bytes take, including the overhead of their frames.
    memory: usize,
}

impl StreamBytes {
    /// Accounts for this many bytes that were read. Returns how much memory that frees. Where frames end is not known, so
    /// their overhead is assumed to be spread evenly. At the latest, the result is exact once everything has been read.
    fn release(&mut self, read: usize) -> usize {
        let freed = if read < self.bytes { self.memory * read / self.bytes } else { self.memory };
        self.bytes = self.bytes.saturating_sub(read);
        self.memory -= freed;
        freed
    }
}

impl UnreadBytes {
    fn release(&mut self, by: usize) {
        self.memory = self.memory.saturating_sub(by);
        if self.memory < MAX_UNREAD + self.growth
            && let Some(waiting) = self.waiting.take()
        {
            waiting.wake();
        }
    }
}

impl Unread {
    pub(super) fn with_growth(growth: usize) -> Self {
        Self(Arc::new(Mutex::new(UnreadBytes { growth, ..UnreadBytes::default() })))
    }

    pub(super) fn growth(&self) -> usize {
        self.lock().growth
    }

    /// The lock is held only for moments, and nothing can panic meanwhile. So the data is intact even if the lock is
    /// poisoned.
    fn lock(&self) -> MutexGuard<'_, UnreadBytes> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Accounts for data that arrives on a stream. `begins` says that its frame opens the stream. Data for a stream that
    /// this side has dropped does not count, because yamux discards it.
    pub(crate) fn received(&self, stream: u32, begins: bool, bytes: u32) {
        let mut lock = self.lock();
        let bytes = bytes as usize;
        if begins {
            lock.streams.entry(stream).or_default();
        }
        if bytes > 0
            && let Some(held) = lock.streams.get_mut(&stream)
        {
            held.bytes += bytes;
            held.memory += bytes + FRAME_OVERHEAD;
            lock.memory += bytes + FRAME_OVERHEAD;
        }
    }

    fn read(&self, stream: u32, bytes: usize) {
        let mut lock = self.lock();
        if let Some(held) = lock.streams.get_mut(&stream) {
            let freed = held.release(bytes);
            lock.release(freed);
        }
    }

    fn dropped(&self, stream: u32) {
        let mut lock = self.lock();
        if let Some(held) = lock.streams.remove(&stream) {
            lock.release(held.memory);
        }
    }

    /// Waits until another frame may be read.
    pub(super) fn poll_space(&self, cx: &mut Context<'_>) -> Poll<()> {
        let mut lock = self.lock();
        if lock.memory < MAX_UNREAD + lock.growth {
            return Poll::Ready(());
        }
        lock.waiting = Some(cx.waker().clone());
        Poll::Pending
    }
}

/// A yamux stream that accounts for the data that is read from it.
#[derive(Debug)]
pub(super) struct Stream {
    inner: yamux::Stream,
    unread: Unread,
}

impl Stream {
    pub(super) fn new(inner: yamux::Stream, unread: &Unread) -> Self {
        // A stream that this side opens has no entry yet.
        unread.lock().streams.entry(inner.id().val()).or_default();
        Self { inner, unread: unread.clone() }
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        self.unread.dropped(self.inner.id().val());
    }
}

impl AsyncRead for Stream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut [u8]) -> Poll<io::Result<usize>> {
        let count = ready!(Pin::new(&mut self.inner).poll_read(cx, buf))?;
        self.unread.read(self.inner.id().val(), count);
        Poll::Ready(Ok(count))
    }
}

impl AsyncWrite for Stream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.inner).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_flush(cx)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_close(cx)
    }
}

#[cfg(test)]
#[path = "unread_tests.rs"]
mod tests;
