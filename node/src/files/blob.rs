//! A file's content, followed by its hash tree. Everything here blocks.
//!
//! The invariant: bytes are written only after they were verified, and are verified again whenever they are read. So a
//! blob needs no record of what it holds, and a crash cannot make it wrong.

use std::{
    fs::File,
    io::{self, Read, Write},
    ops::Range,
    sync::{Arc, PoisonError, RwLock},
};

use bao_tree::{
    BaoTree, BlockSize, ByteRanges, ChunkNum, ChunkRanges,
    io::{
        BaoContentItem, EncodeError,
        outboard::PreOrderOutboard,
        sync::{DecodeResponseIter, OutboardMut, ReadAt, WriteAt, encode_ranges_validated, outboard},
    },
};
use distchat_crdt::{
    FileRoot,
    file::{BLOCK, ContentId},
};
use tokio_util::sync::CancellationToken;

use crate::model::file::FileError;

const BLOCK_SIZE: BlockSize = BlockSize::from_chunk_log(4);
const _: () = assert!(BLOCK_SIZE.bytes() as u64 == BLOCK);
/// How much is read at once when a whole blob is read.
const STEP: u64 = 64 * BLOCK;
/// How much of the disk is left for the history.
const RESERVE: u64 = 32 << 20;

/// Where the bytes of a blob are.
#[derive(Clone, Debug)]
pub(super) enum Medium {
    Disk(Arc<File>),
    Memory(Arc<RwLock<Vec<u8>>>),
}

impl Medium {
    pub(super) fn write(&self, at: u64, bytes: &[u8]) -> io::Result<()> {
        Part { medium: self, start: 0 }.write_all_at(at, bytes)
    }

    pub(super) fn sync(&self) -> io::Result<()> {
        match self {
            Self::Disk(file) => file.sync_all(),
            Self::Memory(_) => Ok(()),
        }
    }

    /// Fails if so many more bytes would leave too little of the disk. Elsewhere than on Unix, only the write tells.
    pub(super) fn check_space(&self, bytes: u64) -> Result<(), FileError> {
        let free = match self {
            #[cfg(unix)]
            Self::Disk(file) => {
                let disk = rustix::fs::fstatvfs(file).ok().filter(|disk| disk.f_blocks > 0);
                disk.map(|disk| disk.f_bavail.saturating_mul(disk.f_frsize))
            }
            _ => None::<u64>,
        };
        if free.is_some_and(|free| free < bytes + RESERVE) { Err(FileError::DiskFull) } else { Ok(()) }
    }
}

/// A medium from an offset on.
struct Part<'a> {
    medium: &'a Medium,
    start: u64,
}

impl ReadAt for Part<'_> {
    fn read_at(&self, at: u64, buffer: &mut [u8]) -> io::Result<usize> {
        match self.medium {
            Medium::Disk(file) => file.read_at(self.start + at, buffer),
            Medium::Memory(bytes) => {
                bytes.read().unwrap_or_else(PoisonError::into_inner).read_at(self.start + at, buffer)
            }
        }
    }
}

impl WriteAt for Part<'_> {
    fn write_at(&mut self, at: u64, buffer: &[u8]) -> io::Result<usize> {
        match self.medium {
            #[cfg(unix)]
            Medium::Disk(file) => std::os::unix::fs::FileExt::write_at(&**file, buffer, self.start + at),
            #[cfg(windows)]
            Medium::Disk(file) => std::os::windows::fs::FileExt::seek_write(&**file, buffer, self.start + at),
            Medium::Memory(bytes) => {
                bytes.write().unwrap_or_else(PoisonError::into_inner).write_at(self.start + at, buffer)
            }
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads a medium from its start, until it is told to stop.
struct Reader<'a>(Part<'a>, &'a CancellationToken);

impl Read for Reader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.1.is_cancelled() {
            return Err(io::Error::other("the node has shut down"));
        }
        let read = self.0.read_at(0, buffer)?;
        self.0.start += read as u64;
        Ok(read)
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
        let mut blob = Self { medium, content: ContentId { root: FileRoot([0; 32]), size } };
        let reader = Reader(blob.data(), stop);
        blob.content.root = FileRoot(outboard(reader, tree(blob.content), blob.outboard())?.into());
        Ok(blob)
    }

    fn data(&self) -> Part<'_> {
        Part { medium: &self.medium, start: 0 }
    }

    fn outboard(&self) -> PreOrderOutboard<Part<'_>> {
        let data = Part { medium: &self.medium, start: self.content.size };
        PreOrderOutboard { root: self.content.root.0.into(), tree: tree(self.content), data }
    }

    /// Returns a range with its proof, or else the bytes that are damaged.
    pub(super) fn encode(&self, range: &Range<u64>) -> Result<Vec<u8>, Range<u64>> {
        let mut encoded = Vec::with_capacity((range.end - range.start) as usize + 8192);
        self.encode_to(range, &mut encoded).map(|()| encoded)
    }

    fn encode_to(&self, range: &Range<u64>, to: impl Write) -> Result<(), Range<u64>> {
        let chunks = chunks(self.content, range);
        let damaged = match encode_ranges_validated(self.data(), self.outboard(), &chunks, to) {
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
        let mut outboard = self.outboard();
        let data = decode(self.content, range, encoded, |parent| outboard.save(parent.node, &parent.pair))?;
        self.medium.check_space(data.len() as u64)?;
        Ok(self.medium.write(range.start, &data)?)
    }

    /// Finds out which ranges are intact. Returns `None` if it is told to stop.
    pub(super) fn scan(&self, stop: &CancellationToken) -> Option<ByteRanges> {
        let (mut held, mut at) = (ByteRanges::empty(), 0);
        while at < self.content.size {
            let range = at..self.content.size.min(at + STEP);
            let damaged = self.encode_to(&range, io::sink()).err().unwrap_or(range.end..range.end);
            held |= ByteRanges::from(at..damaged.start.max(at));
            at = damaged.end.max(at + BLOCK);
            if stop.is_cancelled() {
                return None;
            }
        }
        Some(held)
    }
}

/// Verifies an encoded range, and returns its content. `verified` gets the hashes in it.
pub(super) fn decode(
    content: ContentId,
    range: &Range<u64>,
    encoded: &[u8],
    mut verified: impl FnMut(bao_tree::io::Parent) -> io::Result<()>,
) -> Result<Vec<u8>, FileError> {
    let (chunks, mut data) = (chunks(content, range), Vec::with_capacity(encoded.len()));
    for item in DecodeResponseIter::new(content.root.0.into(), tree(content), encoded, &chunks) {
        match item.map_err(|_| FileError::WrongBytes)? {
            BaoContentItem::Parent(parent) => verified(parent)?,
            BaoContentItem::Leaf(leaf) => data.extend_from_slice(&leaf.data),
        }
    }
    Ok(data)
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

/// The last range is open, so that the last block is encoded like any other.
fn chunks(content: ContentId, range: &Range<u64>) -> ChunkRanges {
    let start = ChunkNum::full_chunks(range.start);
    if range.end == content.size { (start..).into() } else { (start..ChunkNum::chunks(range.end)).into() }
}

#[cfg(test)]
#[path = "blob_tests.rs"]
mod tests;
