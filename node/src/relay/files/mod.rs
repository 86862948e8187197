//! The sealed files that a relay keeps: which it takes, and which it evicts.
//!
//! The invariant: files never stand in the way of messages. They have a [`database`] and a lock of their own, their failures
//! stop nothing else, and they give up the space that messages need.

mod ballast;
mod database;
#[cfg(test)]
mod tests;

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use distchat_crdt::relay::Tag;
use tokio::{
    sync::{Mutex, watch},
    task::spawn_blocking,
};
use tracing::warn;

use self::database::{Database, DatabaseError, FileName, StoredFile, overhead, part_cost};
use super::{Limits, Metrics};
use crate::{
    net::relay::wire::{FileRequest, MAX_PART_EXTRA, Refusal, Response, part_len},
    util::time::now_ms,
};

/// How much of the disk files leave free, for messages.
const RESERVED_DISK_BYTES: u64 = 100_000_000;

/// Returns the size of the largest file that the limits allow, or `None` if they allow none.
pub(super) fn max_file(limits: &Limits) -> Option<u64> {
    let quota = limits.stored_files.unwrap_or(limits.stored);
    let largest = quota.saturating_sub(overhead(quota)).min(limits.file);
    // Without its message, nobody finds a file.
    let keeps_messages = limits.stored > 0 && limits.stored_per_tag > 0;
    (keeps_messages && largest > 0).then_some(largest)
}

#[derive(Clone)]
pub(super) struct Files {
    store: Arc<Mutex<FileStore>>,
}

impl Files {
    /// Opens or creates the database, with blocking I/O. If that fails, each use tries again.
    pub(super) fn open(directory: &Path, limits: Limits, metrics: watch::Sender<Metrics>) -> Self {
        let mut store = FileStore::new(directory, limits, metrics);
        if let Err(error) = store.with_database(|_, _| Ok(())) {
            warn!("{error}");
        }
        Self { store: Arc::new(Mutex::new(store)) }
    }

    /// Runs `work` on a thread, with the time in seconds, after all earlier work.
    pub(super) async fn with<T: Send + 'static>(
        self,
        work: impl FnOnce(&mut FileStore, u64) -> Result<T, String> + Send + 'static,
    ) -> Result<T, String> {
        let mut store = self.store.lock_owned().await;
        let done = spawn_blocking(move || work(&mut store, now_ms() / 1000)).await;
        done.map_err(|error| error.to_string())?
    }

    /// Waits until all earlier work is done.
    pub(super) async fn wait_until_idle(&self) {
        drop(self.store.lock().await);
    }
}

pub(super) struct FileStore {
    path: PathBuf,
    /// `None` after a failure.
    database: Option<Database>,
    limits: Limits,
    reserved_disk_bytes: u64,
    metrics: watch::Sender<Metrics>,
}

/// How many bytes all files may count for at present, and what a node is told whose file needs more.
struct Space {
    bytes: u64,
    refusal: Refusal,
}

impl FileStore {
    fn new(directory: &Path, limits: Limits, metrics: watch::Sender<Metrics>) -> Self {
        let path = directory.join("files.db");
        Self { path, database: None, limits, reserved_disk_bytes: RESERVED_DISK_BYTES, metrics }
    }

    pub(super) fn answer(
        &mut self,
        now_secs: u64,
        tag: Tag,
        size: u64,
        request: FileRequest,
    ) -> Result<Response, String> {
        let name = FileName { tag, size };
        self.with_database(|store, database| match request {
            FileRequest::Status => store.status(database, now_secs, name),
            FileRequest::Deposit { number, keep, part } => store.deposit(database, now_secs, name, number, keep, &part),
            FileRequest::Fetch { number } => match database.find(now_secs, name)? {
                Some(file) => database.part(file, number).map(Response::Part),
                None => Ok(Response::Part(None)),
            },
        })
    }

    /// Deletes the files that have expired, and those whose space is needed for messages.
    pub(super) fn clean(&mut self, now_secs: u64) -> Result<(), String> {
        self.with_database(|store, database| {
            let has_expired = database.remove_expired(now_secs)?;
            let space = store.space(database)?;
            store.evict_down_to(database, space.bytes, None)?;
            if has_expired || database.spare_bytes()? > 0 {
                database.shrink()?;
            }
            Ok(())
        })
    }

    fn with_database<T>(&mut self, work: impl FnOnce(&Self, &Database) -> rusqlite::Result<T>) -> Result<T, String> {
        self.attempt(work).map_err(|error| self.recover(error))
    }

    /// A failure closes the database.
    fn attempt<T>(&mut self, work: impl FnOnce(&Self, &Database) -> rusqlite::Result<T>) -> Result<T, DatabaseError> {
        let database = match self.database.take() {
            Some(database) => database,
            None => Database::open(&self.path)?,
        };
        let result = work(self, &database)?;
        self.report_stored(database.file_count()?, database.used_bytes()?);
        self.database = Some(database);
        Ok(result)
    }

    /// Deletes the database if nothing else helps: it has only copies of what senders hold. Returns the text for the log.
    fn recover(&mut self, mut error: DatabaseError) -> String {
        if error.is_disk_full() {
            match self.free_disk() {
                Ok(()) => return "the disk was full, so the oldest files were deleted".to_owned(),
                Err(next) => error = next,
            }
        }
        let trouble = format!("{} cannot be used: {error}", self.path.display());
        if !error.is_damage() && !error.is_disk_full() {
            return format!("{trouble}; files are refused meanwhile");
        }
        if let Err(error) = Database::delete(&self.path) {
            return format!("{trouble}; it cannot be deleted either: {error}");
        }
        self.report_stored(0, 0);
        format!("{trouble}; it was deleted, so its files must come from their senders")
    }

    /// Evicts enough for a new ballast, and as much again for messages.
    fn free_disk(&mut self) -> Result<(), DatabaseError> {
        ballast::release(&self.path)?;
        self.attempt(|store, database| {
            let kept_bytes = database.used_bytes()?.saturating_sub(2 * ballast::BYTES);
            store.evict_down_to(database, kept_bytes, None)?;
            database.shrink()?;
            if database.file_count()? > 0 {
                store.hold_ballast();
            }
            Ok(())
        })
    }

    fn hold_ballast(&self) {
        if let Err(error) = ballast::hold(&self.path) {
            tracing::info!(%error, "no space is set aside for a full disk; the next file tries again");
        }
    }

    fn report_stored(&self, files: u64, bytes: u64) {
        self.metrics.send_modify(|metrics| {
            metrics.stored_files = files;
            metrics.stored_file_bytes = bytes;
        });
    }

    fn space(&self, database: &Database) -> rusqlite::Result<Space> {
        let left_by_messages = self.limits.stored.saturating_sub(self.metrics.borrow().stored_bytes);
        let quota = self.limits.stored_files.unwrap_or(left_by_messages);
        if let Some(free) = free_disk_bytes(&self.path) {
            let held = database.used_bytes()? + database.spare_bytes()?;
            let on_disk = free.saturating_add(held).saturating_sub(self.reserved_disk_bytes);
            if on_disk < quota {
                return Ok(Space { bytes: on_disk, refusal: Refusal::Disk });
            }
        }
        Ok(Space { bytes: quota, refusal: Refusal::Stored })
    }

    /// Says why a file cannot be kept, even if all others were evicted.
    fn refusal(&self, size: u64, space: &Space) -> Option<Refusal> {
        if max_file(&self.limits).is_none_or(|largest| size > largest) {
            return Some(Refusal::FileSize);
        }
        (size + overhead(size) > space.bytes).then_some(space.refusal)
    }

    fn status(&self, database: &Database, now_secs: u64, name: FileName) -> rusqlite::Result<Response> {
        if let Some(file) = database.find(now_secs, name)? {
            return Ok(stored(file));
        }
        if database.was_whole(name)? {
            return Ok(Response::Evicted);
        }
        match self.refusal(name.size, &self.space(database)?) {
            Some(refusal) => Ok(Response::Refused(refusal)),
            None => Ok(Response::Stored { parts: 0, whole: false }),
        }
    }

    fn deposit(
        &self,
        database: &Database,
        now_secs: u64,
        name: FileName,
        number: u64,
        keep: Option<u32>,
        part: &[u8],
    ) -> rusqlite::Result<Response> {
        let space = self.space(database)?;
        if let Some(refusal) = self.refusal(name.size, &space) {
            return Ok(Response::Refused(refusal));
        }
        let lengths = part_len(name.size, number).map(|len| len..=len + MAX_PART_EXTRA);
        let has_right_length = lengths.is_some_and(|lengths| lengths.contains(&part.len()));
        if !has_right_length {
            return Ok(Response::Refused(Refusal::Part));
        }
        let file = match database.find(now_secs, name)? {
            Some(file) => file,
            None => self.begin_file(database, now_secs, name, keep)?,
        };
        if database.has_part(file, number)? {
            return Ok(stored(file));
        }
        // Space is made part by part, so that announcing a large file evicts nothing.
        self.evict_down_to(database, space.bytes - part_cost(part), Some(file))?;
        let file = database.add_part(file, number, part)?;
        if file.is_whole() {
            self.metrics.send_modify(|metrics| metrics.file_deposits += 1);
        }
        Ok(stored(file))
    }

    fn begin_file(
        &self,
        database: &Database,
        now_secs: u64,
        name: FileName,
        keep: Option<u32>,
    ) -> rusqlite::Result<StoredFile> {
        // An expired file may have the same name.
        if database.remove_expired(now_secs)? {
            database.shrink()?;
        }
        self.hold_ballast();
        let wanted_secs = u64::from(keep.unwrap_or(u32::MAX));
        database.add_file(name, now_secs + self.limits.keep.as_secs().min(wanted_secs))
    }

    fn evict_down_to(&self, database: &Database, bytes: u64, spared: Option<StoredFile>) -> rusqlite::Result<()> {
        while database.used_bytes()? > bytes {
            let has_evicted = database.remove_oldest(spared)?;
            if !has_evicted {
                break;
            }
            self.metrics.send_modify(|metrics| metrics.evicted_files += 1);
        }
        Ok(())
    }
}

fn stored(file: StoredFile) -> Response {
    Response::Stored { parts: file.parts, whole: file.is_whole() }
}

#[cfg(unix)]
fn free_disk_bytes(file: &Path) -> Option<u64> {
    let disk = rustix::fs::statvfs(file.parent()?).ok()?;
    // A file system that reports no blocks at all does not know its free space.
    (disk.f_blocks > 0).then_some(disk.f_bavail.saturating_mul(disk.f_frsize))
}

#[cfg(not(unix))]
fn free_disk_bytes(_: &Path) -> Option<u64> {
    None
}
