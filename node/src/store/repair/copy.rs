//! Copying a history as it is at one moment, with everything in its log.

use std::{
    fs::{self, File},
    io::{self, ErrorKind},
    path::Path,
    sync::mpsc::{RecvTimeoutError, sync_channel},
    thread,
    time::Duration,
};

use rusqlite::Connection;

use super::salvage::{self, creation};
use crate::store::{error::StoreError, schema};

/// How often the progress is reported.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// Writes what the connection reads to a new file, durably and for its owner only. Damage is [`ErrorKind::InvalidData`].
pub(super) fn write(conn: &Connection, to: &Path) -> io::Result<()> {
    schema::create_private(to)?;
    // A relative name could begin with `file:`, which SQLite takes for a URI.
    let name = std::path::absolute(to)?;
    // The copy inherits this. It may become a history, whose pages must have no leftovers of texts that are erased later.
    conn.pragma_update(None, "secure_delete", true).map_err(io::Error::other)?;
    conn.execute("VACUUM INTO CAST(? AS TEXT)", [name.as_os_str().as_encoded_bytes()]).map_err(|error| {
        let text = error.to_string();
        match StoreError::from(error) {
            StoreError::Full { .. } => ErrorKind::StorageFull.into(),
            error if error.is_damage() => io::Error::new(ErrorKind::InvalidData, text),
            _ => io::Error::other(text),
        }
    })?;
    File::options().write(true).open(to)?.sync_all()
}

/// Copies a history's file, without a store: see [`crate::inspect::copy_history`]. Returns `false` if there is no history.
///
/// `should_continue` gets the bytes written so far, and the history's size.
pub(crate) fn copy(
    path: &Path,
    to: &Path,
    mut should_continue: impl FnMut(u64, u64) -> bool + Send,
) -> io::Result<bool> {
    if salvage::is_pending(path)? {
        return Err(io::Error::new(ErrorKind::InvalidData, "it was replaced or damaged, and is not repaired yet"));
    }
    match creation::state(path)? {
        creation::FileState::Empty => return Ok(false),
        creation::FileState::HasContent => {}
        creation::FileState::Lost(detail) => return Err(io::Error::new(ErrorKind::InvalidData, detail)),
    }
    let (conn, size) = open(path).map_err(|error| match error.at(Some(path)) {
        StoreError::Damaged { detail, .. } => io::Error::new(ErrorKind::InvalidData, detail),
        error => io::Error::other(error),
    })?;
    let interrupt = conn.get_interrupt_handle();
    // Nothing is sent. Dropping `done` ends the other thread's loop.
    let (done, waiting) = sync_channel::<()>(0);
    thread::scope(|scope| {
        scope.spawn(move || {
            while waiting.recv_timeout(PROGRESS_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                if !should_continue(fs::metadata(to).map_or(0, |metadata| metadata.len()), size) {
                    interrupt.interrupt();
                }
            }
        });
        let written = write(&conn, to);
        drop(done);
        written.map(|()| true)
    })
}

/// Opens a history read-only, whatever its version. Also returns its size in bytes.
fn open(path: &Path) -> Result<(Connection, u64), StoreError> {
    let conn = schema::open_reader(path)?;
    // `query_only` would also forbid writing the copy.
    conn.pragma_update(None, "query_only", false)?;
    size(&conn).map(|size| (conn, size))
}

/// Returns how many bytes the database has, with what is in its log.
pub(super) fn size(conn: &Connection) -> Result<u64, StoreError> {
    let number = |name| conn.pragma_query_value(None, name, |row| row.get::<_, u32>(0)).map(u64::from);
    Ok(number("page_count")? * number("page_size")?)
}
