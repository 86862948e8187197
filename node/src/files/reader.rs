//! Reading a node's copy of a file from another process, which is faster than having the node pass it on.

use std::{
    fs::File,
    io,
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
};

use distchat_crdt::file::BLOCK;
use serde::{Deserialize, Serialize};

use super::{MAX_READ, blob::Blob, medium::Medium};
use crate::model::file::{FileError, SharedFile};

/// A node's copy of a file, whole or in part: see [`Files::on_disk`](super::Files::on_disk).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CopyOnDisk {
    /// What to give to [`CopyReader::open`]. It changes when the fetch ends.
    pub path: PathBuf,
    /// The bytes that have arrived, in ascending order.
    pub held: Vec<Range<u64>>,
}

/// An open copy. It trusts nothing but the file's hash, and stays valid while the node fetches more.
#[derive(Debug)]
pub struct CopyReader(Blob);

impl CopyReader {
    /// Opens the copy of a file, for reading only. Blocks.
    ///
    /// # Errors
    /// If it has been renamed or removed, or this process may not read it.
    pub fn open(path: &Path, file: &SharedFile) -> io::Result<Self> {
        let medium = Medium::Disk(Arc::new(File::open(path)?));
        Ok(Self(Blob { medium, content: file.content() }))
    }

    /// Returns what [`Files::read`](super::Files::read) would. Blocks.
    ///
    /// # Errors
    /// If these bytes have not arrived, or are damaged. Only `Files::read` has the node repair them.
    pub fn read(&self, offset: u64) -> Result<Vec<u8>, FileError> {
        let Some(range) = blocks_at(offset, self.0.content.size) else { return Ok(Vec::new()) };
        let mut bytes = self.0.read(&range).map_err(|_| FileError::Damaged)?;
        bytes.drain(..(offset - range.start) as usize);
        Ok(bytes)
    }
}

/// Returns the blocks that are verified for a read at an offset, or `None` at the end.
pub(super) fn blocks_at(offset: u64, size: u64) -> Option<Range<u64>> {
    if offset >= size {
        return None;
    }
    let start = offset / BLOCK * BLOCK;
    let end = size.min(start.saturating_add(MAX_READ as u64));
    Some(start..end)
}
