use futures::{AsyncReadExt, AsyncWriteExt, executor::block_on};

use super::*;

/// Yields the prepared bytes and accepts all data, a few bytes at a time.
struct Script {
    coming: Vec<u8>,
    at_once: usize,
}

impl AsyncRead for Script {
    fn poll_read(mut self: Pin<&mut Self>, _: &mut Context<'_>, buf: &mut [u8]) -> Poll<io::Result<usize>> {
        let count = self.at_once.min(buf.len()).min(self.coming.len());
        buf[..count].copy_from_slice(&self.coming[..count]);
        self.coming.drain(..count);
        Poll::Ready(Ok(count))
    }
}

impl AsyncWrite for Script {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Poll::Ready(Ok(self.at_once.min(buf.len())))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_close(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

/// A connection that transfers a limited number of bytes at a time.
struct ChunkedIo {
    frames: Frames<Script>,
}

impl ChunkedIo {
    fn cut(at_once: usize) -> Self {
        let script = Script { coming: Vec::new(), at_once };
        Self { frames: Frames::new(script, Unread::default(), Arc::default()) }
    }

    fn whole() -> Self {
        Self::cut(usize::MAX)
    }

    /// Receives frames from the other side.
    fn receive(&mut self, frames: &[Vec<u8>]) -> Result<(), Fault> {
        let bytes = frames.concat();
        self.frames.io.coming.extend_from_slice(&bytes);
        let mut read = Vec::new();
        let result = block_on(self.frames.read_to_end(&mut read));
        assert!(bytes.starts_with(&read), "it is changed");
        assert!(result.is_err() || read.len() == bytes.len());
        result.map(drop).map_err(|error| *error.get_ref().unwrap().downcast_ref().unwrap())
    }

    fn send(&mut self, frames: &[Vec<u8>]) {
        block_on(self.frames.write_all(&frames.concat())).unwrap();
    }

    fn counted(&self) -> u64 {
        self.frames.counting.snapshot().bad_streams
    }
}

fn frame(kind: u8, flags: u16, stream: u32, length: u32) -> Vec<u8> {
    [&[0, kind][..], &flags.to_be_bytes(), &stream.to_be_bytes(), &length.to_be_bytes()].concat()
}

/// A data frame of this length. Its content looks like frames that end a stream.
fn data(flags: u16, stream: u32, length: u32) -> Vec<u8> {
    let mut bytes = frame(DATA, flags, stream, length);
    bytes.extend(frame(DATA, FIN, 1, 0).into_iter().cycle().take(length as usize));
    bytes
}

#[test]
fn data_after_stream_end_is_refused_at_any_split() {
    for at_once in 1..50 {
        let mut wire = ChunkedIo::cut(at_once);
        let begun = [data(SYN, 1, 40), frame(2, SYN, 0, 7), data(SYN, 3, 5), data(0, 1, 99)];
        assert_eq!(wire.receive(&begun), Ok(()));
        assert_eq!(
            wire.receive(&[data(FIN, 1, 3), frame(WINDOW_UPDATE, 0, 1, 1000), data(0, 3, 10), data(FIN, 1, 0)]),
            Ok(())
        );
        assert_eq!(wire.receive(&[data(0, 1, 1)]), Err(Fault::DataAfterEnd));
        assert_eq!(wire.receive(&[]), Err(Fault::DataAfterEnd), "it stays ended");
        assert!(block_on(wire.frames.write_all(&[0])).is_err());
        assert_eq!(wire.counted(), 1);
    }
}

#[test]
fn fin_and_rst_from_either_side_end_a_stream() {
    for end in [
        data(FIN, 1, 0),
        data(FIN, 1, 9),
        frame(WINDOW_UPDATE, FIN, 1, 0),
        data(RST, 1, 0),
        frame(WINDOW_UPDATE, RST, 1, 0),
    ] {
        for first in [true, false] {
            let mut wire = ChunkedIo::whole();
            wire.receive(&[frame(WINDOW_UPDATE, SYN, 1, 0), data(0, 1, 9)]).unwrap();
            if first {
                wire.send(&[data(FIN, 1, 0)]);
                assert_eq!(wire.receive(&[data(0, 1, 9)]), Ok(()), "only this side has ended");
            }
            wire.receive(std::slice::from_ref(&end)).unwrap();
            if !first {
                wire.send(&[data(FIN, 1, 0)]);
            }
            assert!(wire.frames.streams.open.is_empty());
            assert_eq!(wire.receive(&[data(0, 1, 1)]), Err(Fault::DataAfterEnd));
        }
    }
    let mut wire = ChunkedIo::whole();
    assert_eq!(
        wire.receive(&[data(SYN | FIN, 1, 20), data(0, 1, 1)]),
        Err(Fault::DataAfterEnd),
        "it may be the first frame"
    );
}

#[test]
fn own_streams_are_checked_like_the_peers() {
    let mut wire = ChunkedIo::whole();
    wire.send(&[data(SYN | FIN, 2, 50), frame(WINDOW_UPDATE, SYN, 4, 10)]);
    assert_eq!(wire.receive(&[data(2, 2, 9), data(FIN, 2, 9), data(0, 4, 9)]), Ok(()));
    assert_eq!(wire.frames.streams.open.keys().collect::<Vec<_>>(), [&4]);
    assert_eq!(wire.receive(&[data(0, 2, 1)]), Err(Fault::DataAfterEnd));
    assert_eq!(ChunkedIo::whole().receive(&[data(0, 2, 1)]), Err(Fault::DataAfterEnd), "nobody has opened it");
}

#[test]
fn data_in_flight_before_a_reset_is_accepted() {
    let mut wire = ChunkedIo::whole();
    wire.receive(&[data(SYN, 1, 9)]).unwrap();
    wire.send(&[data(RST, 1, 0)]);
    assert_eq!(wire.receive(&[data(0, 1, 9), frame(WINDOW_UPDATE, 0, 1, 9), data(FIN, 1, 9)]), Ok(()));
    // Ending an unknown stream is harmless, because a stream may be dropped before anything was sent on it.
    assert_eq!(wire.receive(&[data(RST, 5, 0), data(FIN, 7, 0)]), Ok(()));
    for n in 0..10 * MAX_RESET as u32 {
        wire.receive(&[data(SYN, 2 * n + 9, 1)]).unwrap();
        wire.send(&[data(RST, 2 * n + 9, 0)]);
        wire.send(&[data(RST, 2 * n, 0)]);
    }
    assert_eq!(wire.frames.streams.reset.len(), MAX_RESET);
}

#[test]
fn open_streams_are_bounded_on_both_sides() {
    let opened = |count: u32| -> Vec<_> { (0..count).map(|n| data(SYN, 2 * n + 1, 1)).collect() };
    let mut wire = ChunkedIo::whole();
    assert_eq!(wire.receive(&opened(MAX_OPEN as u32)), Ok(()));
    wire.send(&[data(SYN, 2, 1)]);
    assert_eq!(wire.receive(&[]), Err(Fault::TooManyStreams));
    assert_eq!(ChunkedIo::whole().receive(&opened(MAX_OPEN as u32 + 1)), Err(Fault::TooManyStreams));
    let mut wire = ChunkedIo::whole();
    for n in 0..10 * MAX_OPEN as u32 {
        wire.receive(&[data(SYN, 2 * n + 1, 1)]).unwrap();
        wire.send(&[data(FIN, 2 * n + 1, 1)]);
        wire.receive(&[data(FIN, 2 * n + 1, 1)]).unwrap();
    }
    assert!(wire.frames.streams.open.is_empty());
}

#[test]
fn tiny_frames_of_a_stream_are_bounded() {
    let tiny_frames = |count: u32| -> Vec<_> { (0..count).map(|_| data(0, 1, 1)).collect() };
    let mut wire = ChunkedIo::whole();
    wire.receive(&[data(SYN, 1, 0)]).unwrap();
    wire.receive(&tiny_frames(MAX_DATA_FRAMES)).unwrap();
    // The data is read, and a window update says so.
    wire.frames.unread = Unread::default();
    wire.send(&[frame(WINDOW_UPDATE, 0, 1, 100)]);
    assert_eq!(wire.receive(&tiny_frames(MAX_DATA_FRAMES)), Ok(()), "what was read counts no more");
    assert_eq!(wire.receive(&tiny_frames(1)), Err(Fault::TinyFrames));
}

#[test]
fn no_frame_is_longer_than_a_window() {
    let mut wire = ChunkedIo::whole();
    assert_eq!(wire.receive(&[data(SYN, 1, WINDOW)]), Ok(()));
    for flags in [0, SYN, RST, SYN | RST] {
        assert_eq!(ChunkedIo::whole().receive(&[frame(DATA, flags, 3, WINDOW + 1)]), Err(Fault::TooLong));
    }
}

#[test]
fn yamux_protocol_error_ends_the_connection() {
    let mut wire = ChunkedIo::whole();
    wire.send(&[frame(GO_AWAY, 0, 0, 0)]);
    assert_eq!(wire.receive(&[data(SYN, 1, 1)]), Ok(()), "this side goes in good order");
    wire.send(&[frame(GO_AWAY, 0, 0, 1)]);
    assert_eq!((wire.receive(&[data(0, 1, 1)]), wire.counted()), (Err(Fault::ReportedByYamux), 1));
}

#[test]
fn only_the_first_ping_is_sent() {
    let mut frames = Frames::new(Vec::new(), Unread::default(), Arc::default());
    let header = |kind, flags, length| [0, kind, 0, flags, 0, 0, 0, 0, 0, 0, 0, length];
    let ping = header(PING, 1, 0);
    let pong = header(PING, 2, 0);
    let data = header(DATA, 0, 12);
    // The last is the body of the data frame.
    for bytes in [ping, ping, pong, data, ping] {
        block_on(frames.write_all(&bytes)).unwrap();
    }
    assert_eq!(frames.io, [ping, pong, data, ping].concat());
}
