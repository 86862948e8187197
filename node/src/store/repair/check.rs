//! A read-only check of a history's file, without a store.

use std::{
    path::Path,
    sync::mpsc::{RecvTimeoutError, sync_channel},
    thread,
    time::Duration,
};

use rusqlite::ErrorCode;

use super::salvage::creation;
use crate::store::{
    error::StoreError,
    schema::{open_reader, version_of},
};

/// Runs SQLite's check on a history, which is opened read-only. Returns false if there was no time to finish. A history that
/// does not exist, or whose creation was interrupted, counts as sound. Blocks.
///
/// # Errors
/// If the history cannot be read, is damaged, or belongs to another program or version.
pub(crate) fn check(path: &Path, time_limit: Duration) -> Result<bool, StoreError> {
    quick_check(path, time_limit).map_err(|error| error.at(Some(path)))
}

fn quick_check(path: &Path, time_limit: Duration) -> Result<bool, StoreError> {
    match creation::state(path).map_err(|error| StoreError::io(path, &error))? {
        creation::FileState::Empty => return Ok(true),
        creation::FileState::HasContent => {}
        creation::FileState::Lost(detail) => return Err(StoreError::damaged(detail)),
    }
    let conn = open_reader(path)?;
    version_of(&conn, Some(path))?;
    let interrupt = conn.get_interrupt_handle();
    // Nothing is sent. Dropping `done` ends the other thread's wait.
    let (done, waiting) = sync_channel::<()>(0);
    thread::scope(|scope| {
        scope.spawn(move || {
            if waiting.recv_timeout(time_limit) == Err(RecvTimeoutError::Timeout) {
                interrupt.interrupt();
            }
        });
        let verdict = conn.query_row("PRAGMA quick_check(1)", [], |row| row.get::<_, String>(0));
        drop(done);
        match verdict {
            Ok(verdict) if verdict == "ok" => Ok(true),
            Ok(verdict) => Err(StoreError::damaged(verdict)),
            Err(error) if error.sqlite_error_code() == Some(ErrorCode::OperationInterrupted) => Ok(false),
            Err(error) => Err(error.into()),
        }
    })
}
