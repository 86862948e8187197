//! Ends connections on which the other side stops reading a stream.
//!
//! A peer may read its connection and answer pings, and yet never read one of its streams. Everything that this node wants to
//! send there would stay in memory for as long as the peer likes: gossipsub alone keeps up to 16 MiB for each peer.

use std::{
    io,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Poll, ready},
    time::Duration,
};

use futures::{AsyncRead, AsyncWrite, task::AtomicWaker};
use libp2p::core::muxing::{StreamMuxer, StreamMuxerEvent, StreamMuxerExt};
use tokio::time::{Sleep, sleep};

use crate::net::counters::LiveCounters;

/// How long a stream may take to accept what is written at once, such as a frame. Gossip is read slowly on purpose, but
/// with shorter pauses (see [`crate::net::gossip`]).
const STALL_LIMIT: Duration = Duration::from_secs(20);

/// A connection that fails when one of its streams has stalled.
pub(super) struct StreamTimeout<M> {
    inner: M,
    stalled: Arc<Stalled>,
    stall_limit: Duration,
    counting: Arc<LiveCounters>,
}

/// Whether a stream has stalled.
#[derive(Debug, Default)]
struct Stalled {
    flag: AtomicBool,
    connection_waker: AtomicWaker,
}

impl<M> StreamTimeout<M> {
    pub(super) fn new(inner: M, counting: Arc<LiveCounters>) -> Self {
        Self { inner, stalled: Arc::default(), stall_limit: STALL_LIMIT, counting }
    }

    fn stream<S>(&self, inner: S) -> TimedStream<S> {
        TimedStream { inner, stalled: Arc::clone(&self.stalled), stall_limit: self.stall_limit, stall: None }
    }
}

impl<M: StreamMuxer + Unpin> StreamMuxer for StreamTimeout<M>
where
    M::Substream: Unpin,
    M::Error: Send + Sync + 'static,
{
    type Substream = TimedStream<M::Substream>;
    type Error = io::Error;

    fn poll_inbound(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<Self::Substream>> {
        let stream = ready!(self.inner.poll_inbound_unpin(cx)).map_err(io::Error::other)?;
        Poll::Ready(Ok(self.stream(stream)))
    }

    fn poll_outbound(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<Self::Substream>> {
        let stream = ready!(self.inner.poll_outbound_unpin(cx)).map_err(io::Error::other)?;
        Poll::Ready(Ok(self.stream(stream)))
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.inner.poll_close_unpin(cx).map_err(io::Error::other)
    }

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<StreamMuxerEvent>> {
        self.stalled.connection_waker.register(cx.waker());
        if self.stalled.flag.load(Ordering::Acquire) {
            self.counting.stalled.add();
            return Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, "the peer does not read a stream")));
        }
        self.inner.poll_unpin(cx).map_err(io::Error::other)
    }
}

/// A stream whose connection ends if it accepts data too slowly.
pub(super) struct TimedStream<S> {
    inner: S,
    stalled: Arc<Stalled>,
    stall_limit: Duration,
    /// Runs from the first time that no data is accepted until all of it is.
    stall: Option<Pin<Box<Sleep>>>,
}

impl<S: AsyncRead + Unpin> AsyncRead for TimedStream<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut [u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.inner).poll_read(cx, buf)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for TimedStream<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        if let Poll::Ready(written) = Pin::new(&mut self.inner).poll_write(cx, buf) {
            // A partial write does not stop the timer. A peer that takes a byte now and then would otherwise keep everything
            // queued after this write in memory.
            let is_partial = matches!(written, Ok(bytes) if bytes < buf.len());
            if !is_partial {
                self.stall = None;
            }
            return Poll::Ready(written);
        }
        let stall_limit = self.stall_limit;
        let timer = self.stall.get_or_insert_with(|| Box::pin(sleep(stall_limit)));
        ready!(timer.as_mut().poll(cx));
        self.stalled.flag.store(true, Ordering::Release);
        self.stalled.connection_waker.wake();
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_flush(cx)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_close(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use futures::AsyncWriteExt;
    use libp2p::{
        core::upgrade::{InboundConnectionUpgrade, OutboundConnectionUpgrade},
        tcp::tokio::TcpStream as Io,
    };
    use tokio::net::{TcpListener, TcpStream};

    use super::{super::muxer::Muxing, *};
    use crate::net::tests::help::soon;

    #[tokio::test]
    async fn a_connection_ends_when_one_of_its_streams_is_not_read() {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let dialled = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let accepted = listener.accept().await.unwrap().0;
        let counting = Arc::<LiveCounters>::default();
        let muxing = || Muxing::new(Arc::clone(&counting));
        let mut deaf = muxing().upgrade_inbound(Io(accepted), "").await.unwrap();
        let mut streams = Vec::new();
        // The other side drives its connection, so that it answers pings, but reads no stream.
        let deaf = tokio::spawn(poll_fn(move |cx| {
            while let Poll::Ready(stream) = Pin::new(&mut deaf).poll_inbound(cx) {
                match stream {
                    Ok(stream) => streams.push(stream),
                    Err(_) => return Poll::Ready(()),
                }
            }
            Poll::Pending
        }));
        let muxer = muxing().upgrade_outbound(Io(dialled), "").await.unwrap();
        let mut muxer = StreamTimeout {
            stall_limit: Duration::from_millis(100),
            ..StreamTimeout::new(muxer, Arc::clone(&counting))
        };
        let mut stream = poll_fn(|cx| Pin::new(&mut muxer).poll_outbound(cx)).await.unwrap();
        let writing = tokio::spawn(async move { while stream.write_all(&[0; 4096]).await.is_ok() {} });
        let ended = soon("its end", poll_fn(|cx| Pin::new(&mut muxer).poll(cx))).await;
        assert_eq!(ended.unwrap_err().kind(), io::ErrorKind::TimedOut);
        writing.await.unwrap();
        assert_eq!(counting.snapshot().stalled, 1);
        drop(muxer);
        soon("the other end", deaf).await.unwrap();
    }
}
