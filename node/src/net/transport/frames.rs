//! Checks every frame on its way between a connection and yamux, the multiplexer that carries many *streams* on it. A
//! stream's *window* is how many bytes may have arrived unread.
//!
//! yamux (0.14) accepts three things that let a peer fill memory:
//! * It keeps data that arrives after the end of a stream as long as this side has not dropped the stream, though nobody
//!   reads it.
//! * It stores each frame separately, so a frame of one byte takes as much memory as one of sixty.
//! * When the other side breaks its rules it says so, and reads on.
//!
//! So this module ends the connection if data arrives after the end of a stream or in too many tiny frames, before yamux
//! gets the frame. It also does so when yamux complains.
//!
//! The frames of both sides tell what a stream may carry: it is open from its first frame (`SYN`) until the other side has
//! closed its direction (`FIN`) or either side has reset the stream (`RST`). Only headers are copied. [`super::unread`]
//! limits what all streams of a connection may carry together.
//!
//! yamux pings whenever a connection is used after 10 s of silence, which costs as much as a chat message. It needs the
//! round-trip time only to enlarge windows, which happens only on a link to a relay, and there the first measurement has
//! to do. So the second ping is swallowed. yamux waits for its answer for ever, and sends no further ones.

use std::{
    collections::{BTreeMap, VecDeque},
    io,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use futures::{AsyncRead, AsyncWrite};
use thiserror::Error;
use tracing::debug;

use super::{muxer::WINDOW, unread::Unread};
use crate::net::counters::LiveCounters;

/// The length of a frame's header in bytes: version, type, flags, stream and length.
const HEADER_LEN: usize = 12;
/// Frame types.
const DATA: u8 = 0;
const WINDOW_UPDATE: u8 = 1;
const PING: u8 = 2;
/// Announces the end of the connection. Its length field is the reason.
const GO_AWAY: u8 = 3;
/// The reason if no rules were broken.
const NORMAL_END: u32 = 0;
/// Flags of a stream's frames. The `ACK` flag makes no difference here.
const SYN: u16 = 1;
const FIN: u16 = 4;
const RST: u16 = 8;
/// How many streams are tracked that are not closed in both directions. yamux allows fewer, but it
/// forgets a stream when this side drops it; the other side may close its direction somewhat later.
const MAX_OPEN: usize = 512;
/// How many streams are remembered that this side has reset. Data that the other side sent before it noticed the reset is
/// legitimate.
const MAX_RESET: usize = 512;
/// How many data frames may arrive on a stream before this side sends a window update, which it does after reading half a
/// window. If a whole window arrived in that many frames, each would have 16 bytes. No protocol here has messages that
/// short.
const MAX_DATA_FRAMES: u32 = 16 * 1024;

/// What is wrong with a received frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
enum Fault {
    #[error("data after the end of a stream")]
    DataAfterEnd,
    #[error("a frame longer than a stream's window")]
    TooLong,
    #[error("too many tiny frames")]
    TinyFrames,
    #[error("too many open streams")]
    TooManyStreams,
    #[error("yamux reported a protocol error")]
    ReportedByYamux,
}

/// The connection as yamux sees it.
pub(super) struct Frames<S> {
    io: S,
    read: HeaderScanner,
    written: HeaderScanner,
    streams: Streams,
    unread: Unread,
    counting: Arc<LiveCounters>,
    /// The fault after which nothing more is read or written.
    fault: Option<Fault>,
    has_pinged: bool,
}

impl<S> Frames<S> {
    pub(super) fn new(io: S, unread: Unread, counting: Arc<LiveCounters>) -> Self {
        let read = HeaderScanner::default();
        let written = HeaderScanner::default();
        let extra_windows = u32::try_from(unread.growth()).unwrap_or(u32::MAX) / WINDOW;
        let streams = Streams { extra_windows, ..Streams::default() };
        Self { io, read, written, streams, unread, counting, fault: None, has_pinged: false }
    }

    fn check_fault(&self) -> io::Result<()> {
        match self.fault {
            Some(fault) => Err(io::Error::new(io::ErrorKind::InvalidData, fault)),
            None => Ok(()),
        }
    }

    /// Records a fault. The connection then fails at its next read or write.
    fn record_fault(&mut self, result: Result<(), Fault>) {
        if let Err(fault) = result {
            debug!(%fault, "a connection is ended for what is on its streams");
            self.counting.bad_streams.add();
            self.fault = Some(fault);
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Frames<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut [u8]) -> Poll<io::Result<usize>> {
        let this = &mut *self;
        this.check_fault()?;
        // A frame that has begun to arrive is always read to its end, because `unread` counts all of it by its header.
        if this.read.is_between_frames() {
            ready!(this.unread.poll_space(cx));
        }
        let count = ready!(Pin::new(&mut this.io).poll_read(cx, buf))?;
        let result = this.read.scan(buf.get(..count).unwrap_or_default(), |frame| {
            this.streams.on_received(frame)?;
            // yamux keeps no data of a reset, nor of a frame that belongs to no stream.
            if frame.is_of_a_stream() && !frame.has(RST) {
                this.unread.received(frame.stream, frame.has(SYN), frame.body_len());
            }
            Ok(())
        });
        this.record_fault(result);
        this.check_fault()?;
        Poll::Ready(Ok(count))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Frames<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let this = &mut *self;
        this.check_fault()?;
        let is_ping = this.written.is_between_frames() && is_ping_request(buf);
        if is_ping && this.has_pinged {
            // yamux is told that the ping was written.
            return Poll::Ready(Ok(HEADER_LEN));
        }
        let count = ready!(Pin::new(&mut this.io).poll_write(cx, buf))?;
        this.has_pinged |= is_ping;
        let result = this.written.scan(buf.get(..count).unwrap_or_default(), |frame| this.streams.on_sent(frame));
        this.record_fault(result);
        // The bytes are already sent, even if a fault was found in them.
        Poll::Ready(Ok(count))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(cx)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_close(cx)
    }
}

/// Whether these bytes are exactly one ping, as opposed to the answer to one.
fn is_ping_request(bytes: &[u8]) -> bool {
    let Ok(header) = <[u8; HEADER_LEN]>::try_from(bytes) else { return false };
    let frame = FrameHeader::of(header);
    frame.kind == PING && frame.has(SYN)
}

/// The fields of a frame's header that matter here.
#[derive(Clone, Copy)]
struct FrameHeader {
    kind: u8,
    flags: u16,
    stream: u32,
    length: u32,
}

impl FrameHeader {
    fn of([_, kind, f0, f1, s0, s1, s2, s3, l0, l1, l2, l3]: [u8; HEADER_LEN]) -> Self {
        Self {
            kind,
            flags: u16::from_be_bytes([f0, f1]),
            stream: u32::from_be_bytes([s0, s1, s2, s3]),
            length: u32::from_be_bytes([l0, l1, l2, l3]),
        }
    }

    fn has(&self, flag: u16) -> bool {
        self.flags & flag != 0
    }

    fn is_of_a_stream(&self) -> bool {
        matches!(self.kind, DATA | WINDOW_UPDATE)
    }

    /// How many bytes follow the header. Only in data frames does the length field mean that.
    fn body_len(&self) -> u32 {
        if self.kind == DATA { self.length } else { 0 }
    }
}

/// Finds the frame headers in one direction, however the bytes are split.
#[derive(Default)]
struct HeaderScanner {
    header: [u8; HEADER_LEN],
    /// How many bytes of the header have arrived.
    header_filled: usize,
    /// How many bytes of the current body are still to come.
    body_left: usize,
}

impl HeaderScanner {
    /// Whether the next byte begins a frame.
    fn is_between_frames(&self) -> bool {
        self.header_filled == 0 && self.body_left == 0
    }

    fn scan(
        &mut self,
        mut bytes: &[u8],
        mut on_frame: impl FnMut(FrameHeader) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        while !bytes.is_empty() {
            let skipped = self.body_left.min(bytes.len());
            self.body_left -= skipped;
            let (_, after_body) = bytes.split_at(skipped);
            let missing = self.header.get_mut(self.header_filled..).unwrap_or_default();
            let (part, rest) = after_body.split_at(missing.len().min(after_body.len()));
            for (to, from) in missing.iter_mut().zip(part) {
                *to = *from;
            }
            self.header_filled += part.len();
            if self.header_filled == HEADER_LEN {
                let frame = FrameHeader::of(self.header);
                self.header_filled = 0;
                self.body_left = usize::try_from(frame.body_len()).unwrap_or(usize::MAX);
                on_frame(frame)?;
            }
            bytes = rest;
        }
        Ok(())
    }
}

/// The streams of a connection.
#[derive(Default)]
struct Streams {
    open: BTreeMap<u32, OpenStream>,
    /// The streams that this side has reset, newest last.
    reset: VecDeque<u32>,
    /// By how much a stream's window can grow, in multiples of its initial size.
    extra_windows: u32,
}

/// A stream that is not closed in both directions.
struct OpenStream {
    /// Whether the other side's direction and this side's are still open.
    peer_may_send: bool,
    may_send: bool,
    /// How many data frames have arrived since this side's last window update.
    data_frames: u32,
}

impl Streams {
    /// Handles a frame from the other side.
    fn on_received(&mut self, frame: FrameHeader) -> Result<(), Fault> {
        if !frame.is_of_a_stream() {
            return Ok(());
        }
        let body_len = frame.body_len();
        if body_len > WINDOW {
            return Err(Fault::TooLong);
        }
        if frame.has(RST) {
            self.open.remove(&frame.stream);
            return Ok(());
        }
        if frame.has(SYN) {
            self.begin(frame.stream)?;
        }
        let Some(stream) = self.open.get_mut(&frame.stream).filter(|stream| stream.peer_may_send) else {
            // Data may still arrive on streams that this side has reset. yamux has forgotten those, and discards the data.
            return if body_len == 0 || self.reset.contains(&frame.stream) { Ok(()) } else { Err(Fault::DataAfterEnd) };
        };
        if body_len > 0 {
            stream.data_frames += 1;
        }
        if stream.data_frames > MAX_DATA_FRAMES * (1 + self.extra_windows) {
            return Err(Fault::TinyFrames);
        }
        stream.peer_may_send = !frame.has(FIN);
        self.forget_ended(frame.stream);
        Ok(())
    }

    /// Handles a frame from this side.
    fn on_sent(&mut self, frame: FrameHeader) -> Result<(), Fault> {
        match frame.kind {
            DATA | WINDOW_UPDATE => {}
            GO_AWAY if frame.length != NORMAL_END => return Err(Fault::ReportedByYamux),
            _ => return Ok(()),
        }
        if frame.has(RST) {
            let removed = self.open.remove(&frame.stream);
            if removed.is_some_and(|stream| stream.peer_may_send) {
                if self.reset.len() == MAX_RESET {
                    self.reset.pop_front();
                }
                self.reset.push_back(frame.stream);
            }
            return Ok(());
        }
        if frame.has(SYN) {
            self.begin(frame.stream)?;
        }
        if let Some(stream) = self.open.get_mut(&frame.stream) {
            if frame.kind == WINDOW_UPDATE {
                stream.data_frames = 0;
            }
            if frame.has(FIN) {
                stream.may_send = false;
            }
            self.forget_ended(frame.stream);
        }
        Ok(())
    }

    /// Starts tracking a stream, replacing one with the same id: yamux has then either dropped its end of the old one, or
    /// rejects the new one itself.
    fn begin(&mut self, id: u32) -> Result<(), Fault> {
        self.open.insert(id, OpenStream { peer_may_send: true, may_send: true, data_frames: 0 });
        if self.open.len() > MAX_OPEN { Err(Fault::TooManyStreams) } else { Ok(()) }
    }

    fn forget_ended(&mut self, id: u32) {
        if self.open.get(&id).is_some_and(|stream| !stream.peer_may_send && !stream.may_send) {
            self.open.remove(&id);
        }
    }
}

#[cfg(test)]
#[path = "frames_tests.rs"]
mod tests;
