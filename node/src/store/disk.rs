//! Whether the disk takes writes, and how that is tested.
//!
//! A full or failing disk is no bug, and the same write may succeed a minute later. So the first failed write marks the
//! disk as failing for all rooms. The mark stays until a test write succeeds, which has nothing to do with any message.
//! The test write is larger than a message, because a disk with space for just the next message is still full.
//!
//! A failed write may leave pages of its transaction in the write-ahead log. The next start could take them for an
//! unfinished change, and messages in them that were refused could come back if the history is damaged. So the log is
//! emptied before the disk counts as working. That is skipped while somebody reads the database. Nothing is lost by
//! skipping it, or if the process ends first: see `salvage/log.rs`.

use std::{
    fs::{self, OpenOptions},
    io::{self, Write},
    path::Path,
    time::Duration,
};

use rusqlite::Connection;
use tokio::sync::watch;

use super::{error::StoreError, schema};

/// How many bytes must fit before the disk counts as having space again: a transaction in the log, and its checkpoint
/// into the database file.
const HEADROOM: usize = 16 << 20;
const CHUNK: usize = 64 << 10;
/// How long to wait for those who read the database. Meanwhile nothing is written.
const READER_TIMEOUT: Duration = Duration::from_millis(200);

/// Why the disk takes no writes; `None` as long as it takes them, as far as is known.
pub(super) type Disk = watch::Sender<Option<StoreError>>;

/// Marks the disk as failing, unless it is marked already.
pub(super) fn mark_failing(disk: &Disk, error: &StoreError) {
    disk.send_if_modified(|failing| {
        let is_first_failure = failing.is_none();
        if is_first_failure {
            *failing = Some(error.clone());
        }
        is_first_failure
    });
}

/// Writes test data and makes it durable, first in a file beside the database, then in the database itself. In between,
/// empties the log by moving it into the database file.
pub(super) fn try_writing(conn: &Connection, path: Option<&Path>) -> Result<(), StoreError> {
    if let Some(path) = path {
        let test_file = path.with_file_name("space.tmp");
        let written = fill(&test_file);
        let removed = fs::remove_file(&test_file);
        written.and(removed).map_err(|error| StoreError::io(path, &error))?;
    }
    // The log cannot be emptied while somebody reads the database. SQLite then returns no error, but a row that says "busy".
    // The row is ignored: a long verification, or a user's own query, must not keep the rooms paused.
    conn.busy_timeout(READER_TIMEOUT)?;
    let checkpoint = conn.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(()));
    conn.busy_timeout(schema::BUSY)?;
    checkpoint?;
    // The test write to the database: its version, unchanged.
    let version: i64 = conn.pragma_query_value(None, "user_version", |row| row.get(0))?;
    Ok(conn.pragma_update(None, "user_version", version)?)
}

fn fill(path: &Path) -> io::Result<()> {
    schema::create_private(path)?;
    let mut file = OpenOptions::new().write(true).truncate(true).open(path)?;
    // Random bytes, which a file system cannot compress.
    let chunk: Vec<u8> = (0..CHUNK).map(|_| rand::random()).collect();
    for _ in 0..HEADROOM / CHUNK {
        file.write_all(&chunk)?;
    }
    file.sync_all()
}
