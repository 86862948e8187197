//! Holds a frame in pieces while it arrives.
//!
//! A single buffer would have to grow, and would then take up to twice as much memory as the frame, or three times as much
//! while it is copied. Pieces take as much as has arrived, and each is freed once it is decoded.

use std::{
    collections::VecDeque,
    io::{self, Cursor, Read},
};

/// The part of a frame that has arrived and has not been decoded.
#[derive(Debug, Default)]
pub(super) struct Buffer {
    pieces: VecDeque<Cursor<Vec<u8>>>,
    arrived: usize,
}

impl Buffer {
    /// How many bytes have arrived.
    pub(super) fn arrived(&self) -> usize {
        self.arrived
    }

    pub(super) fn push(&mut self, piece: Vec<u8>) {
        self.arrived += piece.len();
        self.pieces.push_back(Cursor::new(piece));
    }
}

impl Read for Buffer {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while let Some(first) = self.pieces.front_mut() {
            let read = first.read(into)?;
            if read > 0 || into.is_empty() {
                return Ok(read);
            }
            self.pieces.pop_front();
        }
        Ok(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fragments_are_read_as_one_frame() {
        let mut pieces = Buffer::default();
        for piece in [&b"a"[..], b"", b"bcde", b"f"] {
            pieces.push(piece.to_vec());
        }
        assert_eq!(pieces.arrived(), 6);
        let mut read = [0; 3];
        pieces.read_exact(&mut read).unwrap();
        assert_eq!((&read, pieces.pieces.len()), (b"abc", 2), "what has been read is freed");
        let mut rest = String::new();
        pieces.read_to_string(&mut rest).unwrap();
        assert_eq!((rest.as_str(), pieces.read(&mut read).unwrap()), ("def", 0));
    }
}
