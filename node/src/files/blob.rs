//! A *blob* is a file's content, followed by its hash tree. Everything here blocks.
//!
//! The invariant: bytes are written only after they were verified, and are verified again whenever they are read. So a
//! blob needs no record of what it holds, and a crash cannot make it wrong.

use std::{
    io::{self, IoSlice, Read, Write},
    ops::Range,
};

use bao_tree::{
    BaoTree, BlockSize, ByteRanges, ChunkNum, ChunkRanges,
    io::{
        BaoContentItem, EncodeError,
        outboard::PreOrderOutboard,
        sync::{DecodeResponseIter, OutboardMut, ReadAt, encode_ranges_validated, outboard},
    },
};
use distchat_crdt::{
    FileRoot,
    file::{BLOCK, ContentId},
};
use tokio_util::sync::CancellationToken;

use super::medium::{Buffered, Medium};
use crate::model::file::FileError;

/// A block is 2^4 of BLAKE3's *chunks*, which have 1 KiB each.
const BLOCK_SIZE: BlockSize = BlockSize::from_chunk_log(4);
const _: () = assert!(BLOCK_SIZE.bytes() as u64 == BLOCK);
/// How much is read at once when a whole blob is read.
const SCAN_STEP_BYTES: u64 = 64 * BLOCK;
/// How many bytes are reserved for the hashes of an encoded range.
const PROOF_CAPACITY: usize = 8192;

/// Reads a medium from an offset on, until it is told to stop.
struct CancellableReader<'a> {
    medium: &'a Medium,
    at: u64,
    stop: &'a CancellationToken,
}

impl Read for CancellableReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.stop.is_cancelled() {
            return Err(io::Error::other("distchat has shut down"));
        }
        let read = self.medium.read_at(self.at, buffer)?;
        self.at += read as u64;
        Ok(read)
    }
}

/// Bytes that stand at an offset of the content.
struct Excerpt<'a> {
    start: u64,
    bytes: &'a [u8],
}

impl ReadAt for Excerpt<'_> {
    fn read_at(&self, at: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let offset = at.checked_sub(self.start).ok_or(io::ErrorKind::InvalidInput)?;
        self.bytes.read_at(offset, buffer)
    }
}

#[derive(Debug)]
pub(super) struct Blob {
    pub(super) medium: Medium,
    pub(super) content: ContentId,
}

impl Blob {
    /// Hashes the first `size` bytes of a medium, and appends their tree.
    pub(super) fn hash(medium: Medium, size: u64, stop: &CancellationToken) -> io::Result<Self> {
        // The root is a placeholder until the hashing has found it.
        let mut blob = Self { medium, content: ContentId { root: FileRoot([0; 32]), size } };
        let reader = CancellableReader { medium: &blob.medium, at: 0, stop };
        let mut hashes = blob.outboard();
        let root = outboard(reader, tree(blob.content), &mut hashes)?;
        hashes.sync()?;
        blob.content.root = FileRoot(root.into());
        Ok(blob)
    }

    /// Returns the hash tree, which `bao_tree` calls an outboard.
    fn outboard(&self) -> PreOrderOutboard<Buffered<'_>> {
        let data = Buffered::new(&self.medium, self.content.size);
        PreOrderOutboard { root: self.content.root.0.into(), tree: tree(self.content), data }
    }

    /// *Encodes* a range: returns its bytes together with the hashes that prove them. The error is the range that is damaged.
    pub(super) fn encode(&self, range: &Range<u64>) -> Result<Vec<u8>, Range<u64>> {
        let mut encoded = Vec::with_capacity((range.end - range.start) as usize + PROOF_CAPACITY);
        self.encode_to(&self.medium, range, &mut encoded)?;
        Ok(encoded)
    }

    /// Returns the verified content of a range. The error is the range that is damaged.
    pub(super) fn read(&self, range: &Range<u64>) -> Result<Vec<u8>, Range<u64>> {
        let mut bytes = vec![0; (range.end - range.start) as usize];
        self.medium.read_exact_at(range.start, &mut bytes).map_err(|_| range.clone())?;
        // Encoding verifies the bytes. Its output is not needed.
        self.encode_to(Excerpt { start: range.start, bytes: &bytes }, range, io::sink())?;
        Ok(bytes)
    }

    fn encode_to(&self, data: impl ReadAt, range: &Range<u64>, to: impl Write) -> Result<(), Range<u64>> {
        let chunks = chunks(self.content, range);
        let damaged = match encode_ranges_validated(data, self.outboard(), &chunks, to) {
            Ok(()) => return Ok(()),
            Err(EncodeError::LeafHashMismatch(chunk)) => chunk.to_bytes()..chunk.to_bytes() + BLOCK,
            Err(EncodeError::ParentHashMismatch(node)) => {
                node.chunk_range().start.to_bytes()..node.chunk_range().end.to_bytes()
            }
            Err(_) => range.clone(),
        };
        Err(damaged.start..damaged.end.min(self.content.size))
    }

    /// Verifies an encoded range, and stores it.
    pub(super) fn store(&self, range: &Range<u64>, encoded: &[u8]) -> Result<(), FileError> {
        let chunks = chunks(self.content, range);
        let mut hashes = self.outboard();
        // Blocks and hashes are interleaved in `encoded`. Slices of it avoid copying the blocks.
        let mut blocks = Vec::new();
        let mut rest = encoded;
        let mut take = |length| rest.split_off(..length).ok_or(FileError::WrongBytes);
        for item in DecodeResponseIter::new(hashes.root, hashes.tree, encoded, &chunks) {
            match item.map_err(|_| FileError::WrongBytes)? {
                BaoContentItem::Parent(parent) => {
                    // Skip the hashes of its two children.
                    take(2 * bao_tree::blake3::OUT_LEN)?;
                    hashes.save(parent.node, &parent.pair)?;
                }
                BaoContentItem::Leaf(leaf) => blocks.push(IoSlice::new(take(leaf.data.len())?)),
            }
        }
        self.medium.check_space(range.end - range.start)?;
        hashes.sync()?;
        Ok(self.medium.write_parts(range.start, &mut blocks)?)
    }

    /// Finds out which ranges are intact. Returns `None` if it is told to stop.
    pub(super) fn scan(&self, stop: &CancellationToken) -> Option<ByteRanges> {
        let mut held = ByteRanges::empty();
        let mut at = 0;
        while at < self.content.size {
            let range = at..self.content.size.min(at + SCAN_STEP_BYTES);
            // Encoding stops at the first damage, so the bytes before that are intact. Without damage, `damaged` is empty.
            let damaged = match self.encode_to(&self.medium, &range, io::sink()) {
                Ok(()) => range.end..range.end,
                Err(damaged) => damaged,
            };
            // A damaged hash may cover bytes before `at`, too.
            held |= ByteRanges::from(at..damaged.start.max(at));
            at = damaged.end.max(at + BLOCK);
            if stop.is_cancelled() {
                return None;
            }
        }
        Some(held)
    }
}

pub(super) fn empty_root() -> FileRoot {
    FileRoot(bao_tree::blake3::hash(b"").into())
}

/// How many bytes a whole blob takes.
pub(super) fn stored_size(content: ContentId) -> u64 {
    content.size + tree(content).outboard_size()
}

fn tree(content: ContentId) -> BaoTree {
    BaoTree::new(content.size, BLOCK_SIZE)
}

/// Converts bytes to chunks. A range up to the file's end gets no upper bound, so that the last block is encoded like any other.
fn chunks(content: ContentId, range: &Range<u64>) -> ChunkRanges {
    let start = ChunkNum::full_chunks(range.start);
    if range.end == content.size { (start..).into() } else { (start..ChunkNum::chunks(range.end)).into() }
}

#[cfg(test)]
#[path = "blob_tests.rs"]
mod tests;
