//! This node's copy of a file in one room, whole or in part.
//!
//! On disk it is one blob, `TOPIC/ROOT-SIZE.ROLE`. That file's modification time is the copy's *rank*, which decides the
//! order of eviction. An empty file beside it, the *unsent mark*, says that neither a peer nor a relay has ever had the content.

use std::{
    fs::{self, OpenOptions},
    io,
    ops::Range,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::{Duration, UNIX_EPOCH},
};

use distchat_crdt::{FileRoot, Topic, file::ContentId};
use tokio_util::sync::CancellationToken;

use super::{
    blob::{self, Blob},
    lock,
    medium::Medium,
    ranges::{self, ByteRanges},
};
use crate::{
    model::file::FileError,
    util::{durable, private},
};

/// [`Blob::read`] or [`Blob::encode`].
pub(super) type ReadFn = fn(&Blob, &Range<u64>) -> Result<Vec<u8>, Range<u64>>;

/// The extension of the unsent mark.
pub(super) const UNSENT: &str = "unsent";

/// For [`FileCopy::update`], which never lowers a rank.
pub(super) const KEEP_RANK: u64 = 0;
/// The rank of a *spare* copy, which was fetched only to be read once. It is the year 2000: before any file was shared, and
/// a time that every file system can store.
pub(super) const SPARE_RANK: u64 = 946_684_800_000;

/// A copy belongs to one room, so that no other room can get at it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CopyId {
    pub(super) topic: Topic,
    pub(super) content: ContentId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CopyRole {
    /// Unfinished: it is fetched automatically, or its fetch has failed.
    Partial,
    /// Unfinished, and the user has asked for it.
    Wanted,
    /// Unfinished, and fetched with [`SPARE_RANK`]. It does not count towards the quota yet, and a restart removes it.
    WantedOnce,
    /// Finished, and shared by somebody else.
    Fetched,
    /// Shared by this node's user.
    Own,
}

impl CopyId {
    pub(super) fn path(&self, folder: &Path, role: CopyRole) -> PathBuf {
        let name = format!("{}-{}", self.content.root, self.content.size);
        folder.join(self.topic.to_string()).join(name).with_extension(role.extension())
    }

    pub(super) fn parse(path: &Path) -> Option<(Self, CopyRole)> {
        let folder_name = path.parent()?.file_name()?.to_str()?;
        let topic = Topic::from_hex(folder_name)?;
        let (root, size) = path.file_stem()?.to_str()?.split_once('-')?;
        let content = ContentId { root: FileRoot::from_hex(root)?, size: size.parse().ok()? };
        let extension = path.extension()?.to_str()?;
        let role = CopyRole::from_extension(extension)?;
        Some((Self { topic, content }, role))
    }
}

impl CopyRole {
    fn extension(self) -> &'static str {
        match self {
            Self::Partial => "part",
            Self::Wanted => "wanted",
            Self::WantedOnce => "spare",
            Self::Fetched => "fetched",
            Self::Own => "own",
        }
    }

    fn from_extension(extension: &str) -> Option<Self> {
        [Self::Partial, Self::Wanted, Self::WantedOnce, Self::Fetched, Self::Own]
            .into_iter()
            .find(|role| role.extension() == extension)
    }

    pub(super) fn is_finished(self) -> bool {
        matches!(self, Self::Fetched | Self::Own)
    }
}

#[derive(Clone, Debug)]
pub(super) enum Location {
    Disk(PathBuf),
    Memory(Medium),
    Removed,
}

impl Location {
    pub(super) fn open(&self, options: &mut OpenOptions) -> io::Result<Medium> {
        match self {
            Self::Disk(path) => {
                let file = private::open(options.read(true).write(true), path)?;
                Ok(Medium::Disk(Arc::new(file)))
            }
            Self::Memory(medium) => Ok(medium.clone()),
            Self::Removed => Err(io::Error::other("the copy was removed")),
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct CopyState {
    pub(super) role: CopyRole,
    /// The bytes that are here. `None` until an unfinished copy from an earlier run has been scanned.
    pub(super) held: Option<ByteRanges>,
    /// Whether its space on disk is reserved. From then on it counts towards the quota, unless its role is
    /// [`CopyRole::Own`] or [`CopyRole::WantedOnce`].
    pub(super) is_allocated: bool,
    /// When it was shared or asked for, in milliseconds since 1970. The lowest rank is evicted first.
    pub(super) rank_ms: u64,
}

#[derive(Debug)]
pub(super) struct FileCopy {
    pub(super) id: CopyId,
    /// Held during file operations, so only on blocking threads.
    location: Mutex<Location>,
    state: Mutex<CopyState>,
    /// Of a file that was shared since the node started, or had the unsent mark then: the bytes that no peer has fetched.
    unserved: Mutex<ByteRanges>,
}

impl FileCopy {
    pub(super) fn new(id: CopyId, location: Location, state: CopyState) -> Arc<Self> {
        Arc::new(Self { id, location: location.into(), state: state.into(), unserved: Mutex::new(ByteRanges::empty()) })
    }

    pub(super) fn mark_unserved(&self) {
        *lock(&self.unserved) = ByteRanges::from(0..self.id.content.size);
    }

    pub(super) fn mark_served(&self, range: Range<u64>) {
        /// A peer that asks for scattered blocks must not make the set grow without limit.
        const MAX_BOUNDARIES: usize = 4096;

        let mut unserved = lock(&self.unserved);
        let mut rest = unserved.clone();
        rest -= ByteRanges::from(range);
        if rest.boundaries().len() <= MAX_BOUNDARIES {
            *unserved = rest;
        }
    }

    pub(super) fn has_unserved(&self) -> bool {
        !lock(&self.unserved).is_empty()
    }

    /// Lets the next start know that nobody else has the content. It is only for advice, and so not synced. Blocks.
    pub(super) fn add_unsent_mark(&self) -> Result<(), FileError> {
        if let Location::Disk(path) = &*lock(&self.location) {
            private::open(OpenOptions::new().append(true).create(true), &path.with_extension(UNSENT))?;
        }
        Ok(())
    }

    /// Blocks.
    pub(super) fn remove_unsent_mark(&self) -> io::Result<()> {
        let location = lock(&self.location);
        let Location::Disk(path) = &*location else { return Ok(()) };
        match fs::remove_file(path.with_extension(UNSENT)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed,
        }
    }

    pub(super) fn state(&self) -> CopyState {
        lock(&self.state).clone()
    }

    pub(super) fn held(&self) -> ByteRanges {
        self.state().held.unwrap_or_else(ByteRanges::empty)
    }

    /// Whether the copy is finished, and no damage has been found in it since.
    pub(super) fn is_whole(&self) -> bool {
        self.state().role.is_finished() && ranges::covers(&self.held(), &(0..self.id.content.size))
    }

    /// Returns `None` for a copy that is in memory, or removed. Blocks.
    pub(super) fn path(&self) -> Option<PathBuf> {
        match &*lock(&self.location) {
            Location::Disk(path) => std::path::absolute(path).ok(),
            Location::Memory(_) | Location::Removed => None,
        }
    }

    fn open(&self) -> io::Result<Blob> {
        self.open_with(&mut OpenOptions::new())
    }

    fn open_or_create(&self) -> io::Result<Blob> {
        self.open_with(OpenOptions::new().create(true))
    }

    fn open_with(&self, options: &mut OpenOptions) -> io::Result<Blob> {
        let medium = lock(&self.location).open(options)?;
        Ok(Blob { medium, content: self.id.content })
    }

    /// Returns what is held, and first finds that out if necessary. Blocks.
    pub(super) fn scan(&self, stop: &CancellationToken) -> Result<ByteRanges, FileError> {
        if self.state().held.is_none() {
            let held = self.open_or_create()?.scan(stop).ok_or(FileError::Cancelled)?;
            lock(&self.state).held.get_or_insert(held);
        }
        Ok(self.held())
    }

    /// Creates the file, and fails if what is missing does not fit on the disk. Blocks.
    pub(super) fn check_space(&self) -> Result<(), FileError> {
        let held = match self.state().held {
            Some(held) => ranges::bytes(&held),
            // It has not been scanned, so nothing is known to be missing.
            None => self.id.content.size,
        };
        self.open_or_create()?.medium.check_space(blob::stored_size(self.id.content) - held)
    }

    /// Gives the file its full length, as a sparse file where the system allows that. Blocks.
    pub(super) fn allocate(&self) -> Result<(), FileError> {
        self.check_space()?;
        #[cfg(windows)]
        if let Location::Disk(path) = &*lock(&self.location) {
            make_sparse(path, self.id.content.size);
        }
        if let Medium::Disk(file) = self.open_or_create()?.medium {
            file.set_len(blob::stored_size(self.id.content))?;
        }
        lock(&self.state).is_allocated = true;
        Ok(())
    }

    /// Verifies an encoded range, and stores it. Blocks.
    pub(super) fn store(&self, range: &Range<u64>, encoded: &[u8]) -> Result<(), FileError> {
        self.open()?.store(range, encoded)?;
        *lock(&self.state).held.get_or_insert_with(ByteRanges::empty) |= ByteRanges::from(range.clone());
        Ok(())
    }

    /// Reads a range with `read_fn`. Bytes that turn out to be damaged no longer count as held. Blocks.
    pub(super) fn read(&self, range: &Range<u64>, read_fn: ReadFn) -> Result<Vec<u8>, FileError> {
        if !ranges::covers(&self.held(), range) {
            return Err(FileError::NotHeld);
        }
        let damaged = match self.open() {
            Ok(blob) => match read_fn(&blob, range) {
                Ok(bytes) => return Ok(bytes),
                Err(damaged) => damaged,
            },
            Err(error) if error.kind() == io::ErrorKind::NotFound => 0..self.id.content.size,
            Err(error) => return Err(error.into()),
        };
        *lock(&self.state).held.get_or_insert_with(ByteRanges::empty) -= ByteRanges::from(damaged);
        Err(FileError::Damaged)
    }

    /// Makes what was stored durable. Blocks.
    pub(super) fn sync(&self) -> Result<(), FileError> {
        Ok(self.open()?.medium.sync()?)
    }

    /// Changes the role, and raises the rank. A finished copy can only change to [`CopyRole::Own`]. Blocks.
    pub(super) fn update(&self, role: CopyRole, rank_ms: u64) -> Result<(), FileError> {
        let mut location = lock(&self.location);
        let old = self.state();
        let stays_finished = old.role.is_finished() && role != CopyRole::Own;
        let stays_wanted = old.role == CopyRole::Wanted && role == CopyRole::WantedOnce;
        let role = if stays_finished || stays_wanted { old.role } else { role };
        let rank_ms = rank_ms.max(old.rank_ms);

        if let Medium::Disk(file) = location.open(OpenOptions::new().create(true))? {
            file.set_modified(UNIX_EPOCH + Duration::from_millis(rank_ms))?;
        }
        if let Location::Disk(path) = &mut *location
            && role != old.role
        {
            let renamed = path.with_extension(role.extension());
            fs::rename(&path, &renamed)?;
            *path = renamed;
            if let Some(folder) = path.parent() {
                durable::sync_dir(folder)?;
            }
        }

        let mut state = lock(&self.state);
        state.role = role;
        state.rank_ms = rank_ms;
        Ok(())
    }

    /// Blocks.
    pub(super) fn remove(&self) -> io::Result<()> {
        self.remove_unsent_mark()?;
        match std::mem::replace(&mut *lock(&self.location), Location::Removed) {
            Location::Disk(path) => durable::remove(&path),
            Location::Memory(_) | Location::Removed => Ok(()),
        }
    }
}

/// Lets a large file have holes. Otherwise NTFS fills it with zeros up to the first write, which is at its end. The system
/// call needs unsafe code, so `fsutil` makes it. If that fails, the fetch waits for the zeros. Blocks.
#[cfg(windows)]
fn make_sparse(path: &Path, size: u64) {
    use std::os::windows::process::CommandExt;

    /// Below this size, the zeros take less time than starting a program.
    const LARGE: u64 = 32 << 20;
    const CREATE_NO_WINDOW: u32 = 0x0800_0000;

    if size < LARGE {
        return;
    }
    let Some(system) = std::env::var_os("SystemRoot") else { return };
    let mut tool = std::process::Command::new(Path::new(&system).join(r"System32\fsutil.exe"));
    let ended = tool.args(["sparse", "setflag"]).arg(path).creation_flags(CREATE_NO_WINDOW).output();
    if !ended.as_ref().is_ok_and(|ended| ended.status.success()) {
        tracing::info!(path = %path.display(), ?ended, "a copy cannot be made sparse");
    }
}
