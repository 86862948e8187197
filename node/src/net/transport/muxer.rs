//! Multiplexes streams over a TCP connection with yamux.
//!
//! libp2p's own muxer over yamux (libp2p-yamux 0.48) lets yamux decide how much unread data a stream may hold: up to almost
//! 1 GiB, growing with the round-trip time. The other side controls that time, because it is measured by its answer to a
//! ping. So this muxer fixes the limit for each stream, adds one for all streams of a connection, and otherwise does the
//! same.

use std::{
    collections::VecDeque,
    future::{Ready, ready},
    io, iter,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, Waker, ready},
};

use futures::{AsyncRead, AsyncWrite};
use libp2p::core::{
    UpgradeInfo,
    muxing::{StreamMuxer, StreamMuxerEvent},
    upgrade::{InboundConnectionUpgrade, OutboundConnectionUpgrade},
};
use yamux::{Connection, ConnectionError, DEFAULT_CREDIT, Mode};

use super::{
    MAX_STREAMS,
    frames::Frames,
    packing::Packing,
    unread::{Stream, Unread},
};
use crate::net::counters::LiveCounters;

/// The receive window of a stream: how many bytes may have arrived and not been read. It grows only on a link to a relay.
pub(super) const WINDOW: u32 = DEFAULT_CREDIT;
/// By how many bytes the windows of a link to a relay can grow together.
const GROWTH: usize = 4 * 1024 * 1024;

/// The connection upgrade that creates a [`Muxer`].
#[derive(Clone)]
pub(super) struct Muxing {
    counting: Arc<LiveCounters>,
    is_relay_link: bool,
}

impl Muxing {
    pub(super) fn new(counting: Arc<LiveCounters>) -> Self {
        Self { counting, is_relay_link: false }
    }

    /// Says whether the connection is between a node and a relay.
    pub(super) fn with_relay_link(self, is_relay_link: bool) -> Self {
        Self { is_relay_link, ..self }
    }

    fn mux<S: AsyncRead + AsyncWrite + Unpin>(self, io: S, mode: Mode) -> Ready<io::Result<Muxer<S>>> {
        let settings = if self.is_relay_link { link_settings() } else { settings() };
        let unread = if self.is_relay_link { Unread::with_growth(GROWTH) } else { Unread::default() };
        let checked = Frames::new(io, unread.clone(), self.counting);
        let connection = Connection::new(Packing::new(checked), settings, mode);
        ready(Ok(Muxer { connection, unread, arrived: VecDeque::new(), waiting: None }))
    }
}

/// The settings with which windows do not grow. yamux (0.14, `connection/stream/flow_control.rs`) reserves one initial
/// window for each possible stream, and lets windows grow into the rest of the connection's limit. Here there is no rest.
fn settings() -> yamux::Config {
    let mut settings = yamux::Config::default();
    settings.set_max_num_streams(MAX_STREAMS);
    settings.set_max_connection_receive_window(Some(MAX_STREAMS * WINDOW as usize));
    settings
}

/// On a link to a relay, each stream carries a whole connection. One fixed window would limit it to 40 Mbit/s at 50 ms.
fn link_settings() -> yamux::Config {
    // More than the 256 peers that a relay lists, and fewer than the 512 streams that `frames` tracks.
    const STREAMS: usize = 448;
    let mut settings = yamux::Config::default();
    settings.set_max_num_streams(STREAMS);
    settings.set_max_connection_receive_window(Some(STREAMS * WINDOW as usize + GROWTH));
    settings
}

impl UpgradeInfo for Muxing {
    type Info = &'static str;
    type InfoIter = iter::Once<Self::Info>;

    fn protocol_info(&self) -> Self::InfoIter {
        iter::once("/yamux/1.0.0")
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> InboundConnectionUpgrade<S> for Muxing {
    type Output = Muxer<S>;
    type Error = io::Error;
    type Future = Ready<io::Result<Muxer<S>>>;

    fn upgrade_inbound(self, io: S, _: Self::Info) -> Self::Future {
        self.mux(io, Mode::Server)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> OutboundConnectionUpgrade<S> for Muxing {
    type Output = Muxer<S>;
    type Error = io::Error;
    type Future = Ready<io::Result<Muxer<S>>>;

    fn upgrade_outbound(self, io: S, _: Self::Info) -> Self::Future {
        self.mux(io, Mode::Client)
    }
}

/// A connection that carries streams.
pub(super) struct Muxer<S> {
    connection: Connection<Packing<Frames<S>>>,
    unread: Unread,
    /// Streams opened by the other side that were not accepted yet. yamux counts them towards its limit.
    arrived: VecDeque<Stream>,
    /// The task that waits to accept a stream.
    waiting: Option<Waker>,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Muxer<S> {
    /// Drives all streams until the other side has opened another one.
    fn advance(&mut self, cx: &mut Context<'_>) -> Poll<Result<Stream, ConnectionError>> {
        let next = ready!(self.connection.poll_next_inbound(cx)).unwrap_or(Err(ConnectionError::Closed));
        Poll::Ready(next.map(|stream| Stream::new(stream, &self.unread)))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> StreamMuxer for Muxer<S> {
    type Substream = Stream;
    type Error = ConnectionError;

    fn poll_inbound(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Result<Stream, ConnectionError>> {
        if let Some(stream) = self.arrived.pop_front() {
            return Poll::Ready(Ok(stream));
        }
        let stream = self.advance(cx);
        if stream.is_pending() {
            self.waiting = Some(cx.waker().clone());
        }
        stream
    }

    fn poll_outbound(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Result<Stream, ConnectionError>> {
        let opened = ready!(self.connection.poll_new_outbound(cx));
        Poll::Ready(opened.map(|stream| Stream::new(stream, &self.unread)))
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Result<(), ConnectionError>> {
        self.connection.poll_close(cx)
    }

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Result<StreamMuxerEvent, ConnectionError>> {
        let stream = ready!(self.advance(cx))?;
        self.arrived.push_back(stream);
        if let Some(waiting) = self.waiting.take() {
            waiting.wake();
        }
        // There may be more streams, but other tasks get their turn first.
        cx.waker().wake_by_ref();
        Poll::Pending
    }
}

#[cfg(test)]
#[path = "muxer_tests.rs"]
mod tests;
