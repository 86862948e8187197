//! The file or memory that holds a blob, and buffers on it. Everything here blocks.

use std::{
    cell::RefCell,
    fs::File,
    io::{self, IoSlice},
    sync::{Arc, PoisonError, RwLock},
};

use bao_tree::io::sync::{ReadAt, WriteAt};

use crate::model::file::FileError;

/// How many bytes of a hash tree are read or written at once. Its nodes have only 64.
const PAGE: usize = 4096;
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

    /// Writes parts one behind the other.
    pub(super) fn write_parts(&self, at: u64, mut parts: &mut [IoSlice<'_>]) -> io::Result<()> {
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
    /// The buffer's offset, and its bytes.
    page: RefCell<(u64, Vec<u8>)>,
}

impl<'a> Buffered<'a> {
    pub(super) fn new(medium: &'a Medium, start: u64) -> Self {
        Self { medium, start, page: RefCell::default() }
    }
}

impl ReadAt for Buffered<'_> {
    fn read_at(&self, at: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let (offset, page) = &mut *self.page.borrow_mut();
        if !(*offset..*offset + page.len() as u64).contains(&at) {
            let mut read = vec![0; PAGE];
            let length = self.medium.read_at(self.start + at, &mut read)?;
            read.truncate(length);
            (*offset, *page) = (at, read);
        }
        page.read_at(at - *offset, buffer)
    }
}

impl WriteAt for Buffered<'_> {
    fn write_at(&mut self, at: u64, bytes: &[u8]) -> io::Result<usize> {
        let (offset, page) = self.page.get_mut();
        if at != *offset + page.len() as u64 || page.len() >= PAGE {
            self.flush()?;
            self.page.get_mut().0 = at;
        }
        self.page.get_mut().1.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let (offset, page) = self.page.take();
        if page.is_empty() { Ok(()) } else { self.medium.write(self.start + offset, &page) }
    }
}
