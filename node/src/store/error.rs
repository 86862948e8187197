//! Errors of the history, worded so that users know what to do.

use std::{
    fmt,
    io::ErrorKind,
    path::{Path, PathBuf},
};

use rusqlite::{ErrorCode, ffi};
use thiserror::Error;

use crate::model::{error::RoomError, verify::VerifyError};

/// Why the store could not do what it was asked to.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub(crate) enum StoreError {
    /// The history was written by a newer program.
    #[error("the history {} has format {found}, but this program supports only formats up to {known}: \
             use the newer version that wrote it", path.display())]
    Newer { path: PathBuf, found: i64, known: i64 },
    /// The file is not a database, or a broken one.
    #[error(
        "the history {place} is damaged ({detail}): the next start of the program checks it and, if that is \
         confirmed, moves it aside, recovers what can be read, and fetches the rest from computers that have it"
    )]
    Damaged { place: HistoryLocation, detail: String },
    /// The database can be read, but something in it is not as this program writes it.
    #[error("part of the history {place} is damaged ({detail}): run `distchat verify` for details")]
    Row { place: HistoryLocation, detail: String },
    /// The file cannot be opened, read or written.
    #[error(
        "the history {place} cannot be used ({detail}): check that its file and directory belong to you \
         and are writable, that there is space on the disk, and that the disk works"
    )]
    Unusable { place: HistoryLocation, detail: String },
    /// The disk is full.
    #[error("no space is left for the history {place}: free some on that disk")]
    Full { place: HistoryLocation },
    /// Another program is writing to the history, or has locked it.
    #[error("the history {place} is locked by another program: close that program")]
    Busy { place: HistoryLocation },
    /// The name of a file of the history no longer leads to the file that is open.
    #[error("{} was {what} while distchat had it open, perhaps by a sync tool: {}", file.display(), rescue_advice(*what, copy))]
    Displaced {
        file: PathBuf,
        what: Displacement,
        /// Where the open history was saved, or why it was not.
        copy: Result<PathBuf, String>,
    },
    /// An earlier commit of the room failed, and this one builds on it.
    #[error("an earlier change to this room could not be saved, so this one was not saved either: reload the room")]
    Stale,
    /// Anything else that SQLite reports.
    #[error("the history {place} could not be used: {detail}")]
    Failed { place: HistoryLocation, detail: String },
    /// The job panicked on the store's thread.
    #[error("the history's thread crashed on this request: it was not carried out")]
    Crashed,
    /// The store was closed, or its thread is gone.
    #[error("the history is closed")]
    Closed,
}

/// What has happened to a file that is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(crate) enum Displacement {
    #[error("replaced")]
    Replaced,
    #[error("deleted or moved")]
    Gone,
    #[error("overwritten")]
    Overwritten,
}

fn rescue_advice(what: Displacement, copy: &Result<PathBuf, String>) -> String {
    match copy {
        Ok(_) if what == Displacement::Overwritten => {
            "restart distchat, which recovers what is left, and fetches the rest from computers that have it".to_owned()
        }
        Ok(copy) => format!(
            "all its messages are saved in {}; restart distchat to go on with them, but if the profile's folder is \
             gone, first move it back or restore a backup: the key is in it",
            copy.display()
        ),
        Err(why) => format!(
            "its messages cannot be saved ({why}), and may be lost if distchat ends; correct that, and distchat saves \
             them"
        ),
    }
}

/// Where the store is. Unknown until the error reaches code that knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct HistoryLocation(Option<PathBuf>);

impl fmt::Display for HistoryLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Some(path) => path.display().fmt(f),
            None => f.write_str("in memory"),
        }
    }
}

/// The store was closed, or its writer has ended: nothing can be submitted any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the history is closed")]
pub(crate) struct Closed;

impl From<Closed> for StoreError {
    fn from(_: Closed) -> Self {
        Self::Closed
    }
}

impl StoreError {
    /// A database that this program cannot use.
    pub(super) fn damaged(detail: impl Into<String>) -> Self {
        Self::Damaged { place: HistoryLocation::default(), detail: detail.into() }
    }

    /// Whether the disk or the system is to blame, not the data. The same operation may succeed later.
    pub(crate) fn is_of_disk(&self) -> bool {
        matches!(self, Self::Unusable { .. } | Self::Full { .. } | Self::Busy { .. } | Self::Displaced { .. })
    }

    /// Whether the history's files were replaced, moved, deleted or overwritten. Waiting does not help then.
    pub(crate) fn is_displaced(&self) -> bool {
        matches!(self, Self::Displaced { .. })
    }

    /// Something in the database that is not as this program writes it.
    pub(super) fn row(detail: impl Into<String>) -> Self {
        Self::Row { place: HistoryLocation::default(), detail: detail.into() }
    }

    /// Whether the contents of the history are to blame, not the disk or the system.
    pub(crate) fn is_damage(&self) -> bool {
        matches!(self, Self::Damaged { .. } | Self::Row { .. })
    }

    /// Turns an unreadable row into `None`. Returns all other errors.
    pub(super) fn none_if_bad_row<T>(self) -> Result<Option<T>, Self> {
        if matches!(self, Self::Row { .. }) { Ok(None) } else { Err(self) }
    }

    /// A file system error.
    pub(super) fn io(path: &Path, error: &std::io::Error) -> Self {
        if matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded) {
            return Self::Full { place: HistoryLocation(Some(path.to_owned())) };
        }
        Self::Unusable { place: HistoryLocation(Some(path.to_owned())), detail: error.to_string() }
    }

    /// Adds the path of the history to the error.
    pub(super) fn at(mut self, path: Option<&Path>) -> Self {
        if let Self::Damaged { place, .. }
        | Self::Row { place, .. }
        | Self::Unusable { place, .. }
        | Self::Full { place }
        | Self::Busy { place }
        | Self::Failed { place, .. } = &mut self
        {
            place.0 = path.map(Path::to_owned);
        }
        self
    }
}

impl From<rusqlite::Error> for StoreError {
    fn from(error: rusqlite::Error) -> Self {
        let place = HistoryLocation::default();
        let detail = error.to_string();
        // The file is shorter than it should be. The disk is not to blame.
        if error.sqlite_error().is_some_and(|error| error.extended_code.get() == ffi::SQLITE_IOERR_SHORT_READ) {
            return Self::Damaged { place, detail };
        }
        match error.sqlite_error_code() {
            Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => Self::Damaged { place, detail },
            Some(ErrorCode::DiskFull) => Self::Full { place },
            Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked) => Self::Busy { place },
            Some(
                ErrorCode::CannotOpen | ErrorCode::PermissionDenied | ErrorCode::ReadOnly | ErrorCode::SystemIoFailure,
            ) => Self::Unusable { place, detail },
            Some(_) => Self::Failed { place, detail },
            // Not from SQLite, but from reading a row: the value has a type or size that this program does not write.
            None => Self::Row { place, detail },
        }
    }
}

impl From<StoreError> for RoomError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Closed => Self::Closed,
            error => Self::Store(error.to_string()),
        }
    }
}

impl From<StoreError> for VerifyError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Closed => Self::Closed,
            error => Self::Store(error.to_string()),
        }
    }
}
