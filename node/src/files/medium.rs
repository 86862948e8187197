//! The file or memory that holds a blob, and buffers on it. Everything here blocks.

use std::{
    cell::RefCell,
    fs::File,
    io::{self, IoSlice},
    ops::Range,
    sync::{Arc, PoisonError, RwLock},
};

use bao_tree::io::sync::{ReadAt, WriteAt};

use crate::model::file::FileError;

/// How many bytes of a hash tree are read or written at once. A single node of the tree has only 64 bytes.
const PAGE: usize = 4096;
/// How much of the disk files must leave free, so that messages can still be stored.
const RESERVED_DISK_BYTES: u64 = 32 << 20;

/// Where the bytes of a blob are.
#[derive(Clone, Debug)]
pub(super) enum Medium {
    Disk(Arc<File>),
    Memory(Arc<RwLock<Vec<u8>>>),
}

impl Medium {
    pub(super) fn write(&self, at: u64, bytes: &[u8]) -> io::Result<()> {
        match self {
            #[cfg(unix)]
            Self::Disk(file) => std::os::unix::fs::FileExt::write_all_at(&**file, bytes, at),
            #[cfg(windows)]
            Self::Disk(file) => match std::os::windows::fs::FileExt::seek_write(&**file, bytes, at)? {
                written if written == bytes.len() => Ok(()),
                _ => Err(io::ErrorKind::StorageFull.into()),
            },
            Self::Memory(memory) => memory.write().unwrap_or_else(PoisonError::into_inner).write_all_at(at, bytes),
        }
    }

    /// Writes slices one after the other.
    pub(super) fn write_parts(&self, at: u64, mut parts: &mut [IoSlice<'_>]) -> io::Result<()> {
        // Linux can write the parts without joining them, but may stop early. Whatever is left is joined, and written below.
        let written = match self {
            #[cfg(target_os = "linux")]
            Self::Disk(file) => rustix::io::retry_on_intr(|| rustix::io::pwritev(file, parts, at))?,
            _ => 0,
        };
        IoSlice::advance_slices(&mut parts, written);
        let rest: Vec<&[u8]> = parts.iter().map(|part| &**part).collect();
        self.write(at + written as u64, &rest.concat())
    }

    pub(super) fn sync(&self) -> io::Result<()> {
        match self {
            Self::Disk(file) => file.sync_all(),
            Self::Memory(_) => Ok(()),
        }
    }

    /// Fails if `bytes` more would leave too little free space. Only Unix checks; elsewhere the write itself fails.
    pub(super) fn check_space(&self, bytes: u64) -> Result<(), FileError> {
        let free = match self {
            #[cfg(unix)]
            Self::Disk(file) => {
                // A file system that reports no blocks at all does not know its free space.
                let disk = rustix::fs::fstatvfs(file).ok().filter(|disk| disk.f_blocks > 0);
                disk.map(|disk| disk.f_bavail.saturating_mul(disk.f_frsize))
            }
            _ => None::<u64>,
        };
        if free.is_some_and(|free| free < bytes + RESERVED_DISK_BYTES) { Err(FileError::DiskFull) } else { Ok(()) }
    }
}

impl ReadAt for Medium {
    fn read_at(&self, at: u64, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Disk(file) => file.read_at(at, buffer),
            Self::Memory(memory) => memory.read().unwrap_or_else(PoisonError::into_inner).read_at(at, buffer),
        }
    }
}

/// A medium from an offset on, with a buffer. It is either read, or written and then flushed.
pub(super) struct Buffered<'a> {
    medium: &'a Medium,
    start: u64,
    buffer: RefCell<Buffer>,
}

#[derive(Default)]
struct Buffer {
    /// Where the bytes belong, counted from [`Buffered::start`].
    offset: u64,
    bytes: Vec<u8>,
}

impl Buffer {
    fn range(&self) -> Range<u64> {
        self.offset..self.offset + self.bytes.len() as u64
    }
}

impl<'a> Buffered<'a> {
    pub(super) fn new(medium: &'a Medium, start: u64) -> Self {
        Self { medium, start, buffer: RefCell::default() }
    }
}

impl ReadAt for Buffered<'_> {
    fn read_at(&self, at: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let mut cached = self.buffer.borrow_mut();
        if !cached.range().contains(&at) {
            let mut bytes = vec![0; PAGE];
            let length = self.medium.read_at(self.start + at, &mut bytes)?;
            bytes.truncate(length);
            *cached = Buffer { offset: at, bytes };
        }
        cached.bytes.read_at(at - cached.offset, buffer)
    }
}

impl WriteAt for Buffered<'_> {
    fn write_at(&mut self, at: u64, bytes: &[u8]) -> io::Result<usize> {
        let buffer = self.buffer.get_mut();
        let can_append = at == buffer.range().end && buffer.bytes.len() < PAGE;
        if !can_append {
            self.flush()?;
            self.buffer.get_mut().offset = at;
        }
        self.buffer.get_mut().bytes.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let Buffer { offset, bytes } = self.buffer.take();
        if bytes.is_empty() { Ok(()) } else { self.medium.write(self.start + offset, &bytes) }
    }
}
