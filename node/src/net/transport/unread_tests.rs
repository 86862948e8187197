use std::{
    sync::atomic::{AtomicBool, Ordering},
    task::Wake,
};

use futures::{AsyncReadExt, executor::block_on, io::Cursor};
use libp2p::core::{muxing::StreamMuxer, upgrade::InboundConnectionUpgrade};

use super::*;
use crate::net::transport::muxer::{Muxer, Muxing};

const DATA: u8 = 0;
const WINDOW_UPDATE: u8 = 1;
const PING: u8 = 2;
const SYN: u8 = 1;
const RST: u8 = 8;

/// How many bytes arrive on each stream.
const OF_EACH: usize = 100_000;
/// How many such streams arrive before any data must be read.
const AT_ONCE: usize = MAX_UNREAD.div_ceil(OF_EACH + FRAME_OVERHEAD);

/// Yields the prepared bytes as fast as they are read, and accepts all data.
struct PreparedIo(Cursor<Vec<u8>>);

impl AsyncRead for PreparedIo {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut [u8]) -> Poll<io::Result<usize>> {
        match ready!(Pin::new(&mut self.0).poll_read(cx, buf))? {
            // The connection stays open after the prepared bytes.
            0 => Poll::Pending,
            count => Poll::Ready(Ok(count)),
        }
    }
}

impl AsyncWrite for PreparedIo {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Poll::Ready(Ok(buf.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_close(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

#[derive(Default)]
struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// A connection whose other side sends as much as the windows allow, and the streams that arrived on it.
struct FloodedConnection {
    muxer: Muxer<PreparedIo>,
    woken: Arc<Woken>,
    arrived: Vec<Stream>,
}

/// A frame from the other side.
fn frame(kind: u8, flags: u8, stream: u32, length: usize) -> Vec<u8> {
    let header = [&[0, kind, 0, flags][..], &stream.to_be_bytes(), &(length as u32).to_be_bytes()].concat();
    [&header[..], &vec![7; if kind == DATA { length } else { 0 }]].concat()
}

/// Returns the frames that open this many streams, each with [`OF_EACH`] bytes.
fn streams(count: u32) -> impl Iterator<Item = Vec<u8>> {
    (0..count).map(|n| frame(DATA, SYN, 2 * n + 1, OF_EACH))
}

impl FloodedConnection {
    fn of(frames: impl Iterator<Item = Vec<u8>>) -> Self {
        let wire = PreparedIo(Cursor::new(frames.flatten().collect()));
        let muxer = block_on(Muxing::new(Arc::default()).upgrade_inbound(wire, "")).unwrap();
        Self { muxer, woken: Arc::default(), arrived: Vec::new() }
    }

    /// Accepts everything that arrives now. Returns how many streams did.
    fn accept_all(&mut self) -> usize {
        let before = self.arrived.len();
        let waker = Arc::clone(&self.woken).into();
        let mut cx = Context::from_waker(&waker);
        loop {
            self.woken.0.store(false, Ordering::Relaxed);
            while let Poll::Ready(stream) = Pin::new(&mut self.muxer).poll_inbound(&mut cx) {
                self.arrived.push(stream.unwrap());
            }
            if !self.woken.0.load(Ordering::Relaxed) {
                return self.arrived.len() - before;
            }
        }
    }
}

#[test]
fn unread_data_blocks_the_connection_until_read_or_dropped() {
    let mut fixture = FloodedConnection::of(streams(100));
    assert_eq!(fixture.accept_all(), AT_ONCE);
    assert_eq!(fixture.accept_all(), 0);
    block_on(fixture.arrived[3].read_exact(&mut [0; OF_EACH])).unwrap();
    assert!(fixture.woken.0.load(Ordering::Relaxed), "there is room again");
    assert_eq!(fixture.accept_all(), 1);
    fixture.arrived.drain(..4);
    assert_eq!(fixture.accept_all(), 3, "of one of them nothing was left to read");
    // In the end all streams arrive.
    let mut came = AT_ONCE + 4;
    while came < 100 {
        fixture.arrived.clear();
        came += fixture.accept_all();
    }
    fixture.arrived.clear();
    assert_eq!((fixture.accept_all(), came), (0, 100));
}

#[test]
fn partial_read_frees_part_of_the_budget() {
    let mut fixture = FloodedConnection::of(streams(100));
    fixture.accept_all();
    for _ in 0..3 {
        for stream in &mut fixture.arrived[..5] {
            block_on(stream.read_exact(&mut [0; OF_EACH / 5])).unwrap();
        }
        assert_eq!(fixture.accept_all(), 1);
    }
}

#[test]
fn tiny_frames_count_with_their_overhead() {
    const CRUMBS: usize = 10_000;
    let stream = |n: u32| (0..CRUMBS).map(move |crumb| frame(DATA, if crumb == 0 { SYN } else { 0 }, 2 * n + 1, 1));
    assert_eq!(
        FloodedConnection::of((0..50).flat_map(stream)).accept_all(),
        MAX_UNREAD.div_ceil(CRUMBS * (1 + FRAME_OVERHEAD))
    );
}

#[test]
fn frames_without_a_stream_take_no_budget() {
    let none = [(DATA, SYN | RST, OF_EACH), (DATA, RST, OF_EACH), (WINDOW_UPDATE, SYN | RST, 1), (PING, SYN, 1)];
    let frames = (0..400).map(|n: u32| {
        let (kind, flags, length) = none[n as usize % none.len()];
        frame(kind, flags, 2 * n + 1001, length)
    });
    let mut fixture = FloodedConnection::of(frames.chain(streams(100)));
    assert_eq!(fixture.accept_all(), AT_ONCE);
    assert_eq!(fixture.muxer.unread().lock().streams.len(), AT_ONCE);
    fixture.arrived.clear();
    assert!(fixture.muxer.unread().lock().streams.is_empty());
}
