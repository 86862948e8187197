//! Noticing that the history's files were replaced, deleted, moved or overwritten while they are open.
//!
//! SQLite goes on writing to a file that was deleted or replaced, and everything in that file is gone when the process ends.
//!
//! The invariant: a commit is acknowledged only if, after it is durable, the next start would find it. Either the names
//! still lead to the open files, or a [rescue copy](super::salvage::rescue) has it. While a file is out of place, nothing
//! is written, so the copy stays complete.
//!
//! If the history's file shrinks other than by [`FileWatch::shrinking`], somebody has overwritten it with an older version.
//! The older pages do not lead to those that SQLite adds, so the file then counts as out of place, too.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use rusqlite::Connection;

use super::{
    copy,
    salvage::{beside, is_absent, rescue},
};
use crate::{
    store::{
        Store,
        disk::Disk,
        error::{Displacement, StoreError},
    },
    util::durable,
};

/// How long after a failure the copy is tried again. Each attempt may fill the disk for a moment.
const COPY_RETRY_DELAY: Duration = Duration::from_secs(15);

/// A file's device and inode. No other file gets them while it is open.
type FileIdentity = (u64, u64);

/// The files that the store has open, and where they must be.
pub(in crate::store) struct FileWatch {
    /// The history, and then its log. Empty in memory.
    files: Vec<(PathBuf, FileIdentity)>,
    /// The profile's directory. It is kept open, so that no other gets its inode.
    directory: Option<fs::File>,
    /// How long the history's file is at least. Only the writer's thread changes it. Once the file was found shorter,
    /// this is `u64::MAX`, so that it counts as overwritten even if it grows again.
    min_length: AtomicU64,
    disk: Arc<Disk>,
    /// The last attempt at a copy, while a file is out of place. Only the writer's thread uses it.
    attempt: Mutex<Option<Attempt>>,
}

enum Attempt {
    Saved(PathBuf),
    Failed { at: Instant, why: String },
}

impl FileWatch {
    /// Remembers the files of a history that has just been opened.
    pub(in crate::store) fn new(conn: &Connection, path: Option<&Path>, disk: Arc<Disk>) -> Self {
        let paths = path.into_iter().flat_map(|path| [path.to_owned(), beside(path, "-wal")]);
        let files =
            paths.map_while(|path| fs::metadata(&path).ok().map(|metadata| (path, identity(&metadata)))).collect();
        let directory = path.and_then(|path| fs::File::open(path.with_file_name(".")).ok());
        let file_watch = Self { files, directory, min_length: 0.into(), disk, attempt: Mutex::default() };
        file_watch.raise_min_length(conn);
        file_watch
    }

    /// For the store of a period, whose driver has a watch of its own while the files are open.
    pub(in crate::store) fn without_files(disk: Arc<Disk>) -> Self {
        Self { files: Vec::new(), directory: None, min_length: 0.into(), disk, attempt: Mutex::default() }
    }

    /// Returns the first file that is out of place, and what has happened to it.
    fn displaced(&self) -> Option<(&Path, Displacement)> {
        // Read before the file's length. Otherwise the writer could grow both in between, and the file would seem too short.
        let min_length = self.min_length.load(Ordering::SeqCst);
        self.files.iter().enumerate().find_map(|(number, (path, open))| {
            let is_history = number == 0;
            let what = match fs::metadata(path) {
                Ok(found) if identity(&found) != *open => Some(Displacement::Replaced),
                Ok(found) if is_history && found.len() < min_length => Some(Displacement::Overwritten),
                Err(error) if is_absent(&error) => Some(Displacement::Gone),
                // Any other error says nothing about the file.
                _ => None,
            };
            what.map(|what| (&**path, what))
        })
    }

    /// Whether the history's path still leads into the same directory. A new directory of that name may be another author's.
    fn is_in_own_directory(&self, history: &Path) -> bool {
        let own = self.directory.as_ref().and_then(|directory| directory.metadata().ok());
        let found = fs::metadata(history.with_file_name("."));
        found.is_ok_and(|found| own.is_none_or(|own| identity(&own) == identity(&found)))
    }

    /// Follows the growth of the history's file. Pages past the end of the database do not count, because a checkpoint
    /// cuts them off.
    fn raise_min_length(&self, conn: &Connection) {
        let Some(Ok(file)) = self.files.first().map(|(history, _)| fs::metadata(history)) else { return };
        if file.len() > self.min_length.load(Ordering::SeqCst)
            && let Ok(size) = copy::size(conn)
        {
            self.min_length.fetch_max(size.min(file.len()), Ordering::SeqCst);
        }
    }

    /// Runs a job on the writer's connection that may make the history smaller.
    pub(in crate::store) fn shrinking(
        &self,
        conn: &Connection,
        job: impl FnOnce(&Connection) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        self.check(conn)?;
        self.min_length.store(0, Ordering::SeqCst);
        let done = job(conn);
        self.raise_min_length(conn);
        done
    }

    /// Whether the history's own file is out of place, and not only its log.
    pub(in crate::store) fn is_history_displaced(&self) -> bool {
        let Some((file, _)) = self.displaced() else { return false };
        self.files.first().is_some_and(|(history, _)| file == history)
    }

    /// Checks that the files are in place. If not, saves a copy, ends all writing, and marks the disk as failing. `conn`
    /// is the writer's connection, outside of a transaction.
    ///
    /// # Errors
    /// [`StoreError::Displaced`].
    pub(in crate::store) fn check(&self, conn: &Connection) -> Result<(), StoreError> {
        let mut attempt = self.attempt.lock().unwrap_or_else(PoisonError::into_inner);
        let Some((history, _)) = self.files.first() else { return Ok(()) };
        let Some((file, what)) = self.displaced() else {
            self.raise_min_length(conn);
            let Some(last) = attempt.take() else { return Ok(()) };
            // Somebody has moved the files back.
            if let Attempt::Saved(copy) = last
                && let Err(error) = durable::remove(&copy)
            {
                tracing::warn!(?copy, %error, "a copy of the history that is not needed cannot be removed");
            }
            return Ok(conn.pragma_update(None, "query_only", false)?);
        };
        if what == Displacement::Overwritten {
            self.min_length.store(u64::MAX, Ordering::SeqCst);
        }
        let last = match attempt.take() {
            // The tool that has replaced the history may delete the copy, too.
            Some(Attempt::Saved(copy)) if copy.exists() => Attempt::Saved(copy),
            Some(Attempt::Failed { at, why }) if at.elapsed() < COPY_RETRY_DELAY => Attempt::Failed { at, why },
            _ => {
                // `query_only` would also forbid writing the copy.
                conn.pragma_update(None, "query_only", false)?;
                match rescue::save(conn, history, self.is_in_own_directory(history), what) {
                    Ok(copy) => Attempt::Saved(copy),
                    Err(error) => Attempt::Failed { at: Instant::now(), why: error.to_string() },
                }
            }
        };
        let copy = match attempt.insert(last) {
            Attempt::Saved(copy) => Ok(copy.clone()),
            Attempt::Failed { why, .. } => Err(why.clone()),
        };
        conn.pragma_update(None, "query_only", true)?;
        let error = StoreError::Displaced { file: file.to_owned(), what, copy };
        self.disk.send_if_modified(|failing| {
            let previous = failing.replace(error.clone());
            previous.as_ref() != Some(&error)
        });
        Err(error)
    }

    /// Like [`Self::check`], but tries a failed copy again at once, because the files are about to be closed.
    pub(in crate::store) fn check_at_close(&self, conn: &Connection) -> Result<(), StoreError> {
        let mut attempt = self.attempt.lock().unwrap_or_else(PoisonError::into_inner);
        if matches!(*attempt, Some(Attempt::Failed { .. })) {
            *attempt = None;
        }
        drop(attempt);
        self.check(conn)
    }
}

impl Store {
    /// Checks that the history's files are in place: see [`FileWatch::check`]. If they are, this does not wait for the writer.
    pub(crate) async fn check_place(&self) -> Result<(), StoreError> {
        let file_watch = self.shared.file_watch.clone();
        let look = move || file_watch.displaced().is_some();
        let is_displaced = tokio::task::spawn_blocking(look).await.map_err(|_| StoreError::Closed)?;
        if !is_displaced {
            return Ok(());
        }
        let file_watch = self.shared.file_watch.clone();
        self.on_writer_once(move |conn| file_watch.check(conn)).await
    }

    /// Returns a function that says whether a file of the history is out of place. It blocks, and keeps nothing open.
    pub(crate) fn displacement_check(&self) -> impl Fn() -> bool + Send + use<> {
        let file_watch = Arc::downgrade(&self.shared.file_watch);
        move || file_watch.upgrade().is_some_and(|file_watch| file_watch.displaced().is_some())
    }

    /// Whether the history has files that could be replaced.
    pub(crate) fn has_place(&self) -> bool {
        !self.shared.file_watch.files.is_empty()
    }
}

#[cfg(unix)]
fn identity(metadata: &fs::Metadata) -> FileIdentity {
    use std::os::unix::fs::MetadataExt;
    (metadata.dev(), metadata.ino())
}

/// Windows lets nobody replace, delete or move a file that SQLite has open.
#[cfg(not(unix))]
fn identity(_: &fs::Metadata) -> FileIdentity {
    (0, 0)
}
