//! Deciding whether a history must be replaced.
//!
//! The invariant: a history is replaced only for damage that this start has found itself. SQLite reports a failed read
//! as damage, and a disk may fail for just a moment, so SQLite is believed only if it says the same a little later.
//! What was noticed while the history was in use is a reason to check all of it, and no more.

use std::{
    fs::{self, File},
    io::{self, Read},
    path::Path,
};

use distchat_crdt::AuthorId;
use rusqlite::{Connection, OptionalExtension};

use super::{Reason, beside, carve::be32, creation, damage_note, last_change, length, log, reports, rooms};
use crate::{
    store::{error::StoreError, guard::DamageRetry, layout::AUTHOR, repair::mend, schema},
    util::durable::remove,
};

/// Up to this size a history is checked at each start, which takes some milliseconds a megabyte. In a larger one,
/// damage is noticed when the damaged part is read.
const MAX_FULLY_CHECKED_BYTES: u64 = 8 << 20;

/// Returns why the history must be replaced, if it must. Records any other reports for the user.
pub(super) fn reason(path: &Path, own: AuthorId) -> Result<Option<Reason>, StoreError> {
    let noted_detail = fs::read_to_string(damage_note(path)).ok();
    match DamageRetry::default().run(|| examine(path, own, noted_detail.is_some())) {
        Ok(owner) => {
            if let Some(detail) = noted_detail {
                tracing::warn!(detail, "the history looked damaged while it was in use, but it is not");
                remove(&damage_note(path)).map_err(|error| StoreError::io(path, &error))?;
            }
            Ok(owner.filter(|owner| *owner != own).map(Reason::OtherOwner))
        }
        Err(StoreError::Damaged { detail, .. } | StoreError::Row { detail, .. }) => Ok(Some(Reason::Damaged(detail))),
        Err(error) => Err(error),
    }
}

/// Checks a history, and returns its owner, if it had one.
///
/// The files are checked first, because SQLite removes the evidence when it opens them. Reports for the user, and the
/// messages of a last change in doubt, are saved at that point. Then SQLite checks a small history. With `check_all`, it
/// checks one of any size, and each room is judged.
///
/// # Errors
/// [`StoreError::Damaged`] if SQLite or the disk reports damage, which the caller checks a second time.
/// [`StoreError::Row`] if the bytes of the files show it, which needs no second check.
fn examine(path: &Path, own: AuthorId, check_all: bool) -> Result<Option<AuthorId>, StoreError> {
    let tell = |what: String| reports::add(path, &what).map_err(|error| StoreError::io(path, &error));
    // Checked first, because SQLite truncates a broken log, whatever the reason.
    let log = beside(path, "-wal");
    let state = log::state(&log).map_err(|error| read_error(&log, error))?;
    if let log::LogState::Changed(detail) = state {
        return Err(StoreError::row(detail));
    }
    match creation::state(path).map_err(|error| StoreError::io(path, &error))? {
        // A search index shows that there has been a history.
        creation::FileState::Empty if path.with_file_name("search.sqlite3").exists() => tell(format!(
            "the history {} was missing or empty, although there had been one: its messages are fetched from \
             computers that have them",
            path.display()
        ))?,
        creation::FileState::Empty => {}
        creation::FileState::HasContent => check_header(path)?,
        creation::FileState::Lost(detail) => return Err(StoreError::damaged(detail)),
    }
    if let log::LogState::Doubtful { sound, in_one_place } = state {
        tell(format!(
            "the last change to the history {} was not written completely, as in a power failure, or was damaged \
             since: missing messages are recovered from it, or fetched from computers that have them",
            path.display()
        ))?;
        // One wrong place suggests later damage to a change that was acknowledged, and not a power failure.
        if in_one_place {
            last_change::keep(path, &log, sound).map_err(|error| StoreError::io(path, &error))?;
        }
    }
    let conn = schema::open_writer(Some(path))?;
    let size = length(path).and_then(|file| Ok(file + length(&log)?)).map_err(|error| StoreError::io(path, &error))?;
    if check_all || size <= MAX_FULLY_CHECKED_BYTES {
        let verdict: String = conn.query_row("PRAGMA integrity_check(1)", [], |row| row.get(0))?;
        if verdict != "ok" {
            return Err(StoreError::damaged(verdict));
        }
    }
    if check_all {
        // Messages may be missing from tables that SQLite finds in order.
        for (room, _) in rooms(&conn)?.into_iter().filter(|(_, has_name)| *has_name) {
            mend::judge(&conn, room, own)?;
        }
    }
    read_or_set_owner(&conn, own)
}

/// Describes a read fault as damage, and returns any other error as it is. If the whole disk is unreadable, the attempt
/// to recover the messages fails later.
pub(super) fn unreadable(error: io::Error) -> io::Result<String> {
    // EIO, and ERROR_CRC.
    const READ_FAULT: i32 = if cfg!(windows) { 23 } else { 5 };
    match error.raw_os_error() {
        Some(READ_FAULT) => Ok(format!("part of it cannot be read: {error}")),
        _ => Err(error),
    }
}

fn read_error(path: &Path, error: io::Error) -> StoreError {
    unreadable(error).map_or_else(|error| StoreError::io(path, &error), StoreError::damaged)
}

/// Checks the header fields that SQLite does not verify. Some wrong values would make the file read-only, or a database
/// of another kind. In a file whose first tables are only in the log so far, some fields are still zero.
///
/// The offsets are those of sqlite.org/fileformat2.html, "The Database Header".
fn check_header(path: &Path) -> Result<(), StoreError> {
    let mut header = [0; 100];
    match File::open(path).and_then(|mut file| file.read_exact(&mut header)) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
            return Err(StoreError::row("it ends within its header"));
        }
        read => read.map_err(|error| read_error(path, error))?,
    }
    // SQLite stores a page size of 65,536 as 1. No history has either.
    let page_size = u64::from(u16::from_be_bytes([header[16], header[17]]));
    let length = |suffix| length(&beside(path, suffix)).map_err(|error| StoreError::io(path, &error));
    let file_len = length("")?;
    if file_len < page_size {
        return Err(StoreError::row("it ends within its first page"));
    }
    let has_magic = header.starts_with(b"SQLite format 3\0");
    let write_and_read_versions = &header[18..20];
    let has_known_versions = matches!(write_and_read_versions, [1, 1] | [2, 2]);
    let reserved_bytes_per_page = header[20];
    let payload_fractions = &header[21..24];
    let has_usual_page_layout = reserved_bytes_per_page == 0 && payload_fractions == [64, 32, 32];

    let field = |at| be32(&header, at).unwrap_or(0);
    let has_no_schema_yet = header[40..60] == [0; 20];
    let schema_format = field(44);
    let uses_auto_vacuum = field(52) != 0;
    let is_utf8 = field(56) == 1;
    let has_usual_schema_format = has_no_schema_yet || (schema_format == 4 && !uses_auto_vacuum && is_utf8);
    let uses_incremental_vacuum = field(64) != 0;
    let reserved = &header[72..92];
    let are_unused_fields_zero = !uses_incremental_vacuum && reserved == [0; 20];
    let is_sound =
        has_magic && has_known_versions && has_usual_page_layout && has_usual_schema_format && are_unused_fields_zero;
    if !is_sound {
        return Err(StoreError::row("its header is not that of a history"));
    }
    // SQLite fills a last page that was cut off with zeros. A log or a journal may have the rest.
    let pages = u64::from(field(28));
    let missing_bytes = (pages * page_size).saturating_sub(file_len);
    let is_last_page_cut = (1..page_size).contains(&missing_bytes);
    if is_last_page_cut && length("-wal")? + length("-journal")? == 0 {
        return Err(StoreError::row("it ends within its last page"));
    }
    Ok(())
}

/// Returns the history's owner: the recorded one, or else the author of the messages marked as own. If none is recorded,
/// records `own`, unless those messages show another owner.
fn read_or_set_owner(conn: &Connection, own: AuthorId) -> Result<Option<AuthorId>, StoreError> {
    let kept = conn.query_row("SELECT author FROM owner", [], |row| row.get(0).map(AuthorId));
    if let Some(owner) = kept.optional()? {
        return Ok(Some(owner));
    }
    // Older programs did not record the owner, but they marked the owner's messages. Of several authors, `own` wins.
    let query = format!(
        "SELECT {AUTHOR} FROM message INDEXED BY message_own
        WHERE own = 1 GROUP BY 1 ORDER BY {AUTHOR} = ? DESC LIMIT 1"
    );
    let marked_author = conn.query_row(&query, [own.0], |row| row.get(0).map(AuthorId)).optional()?;
    if marked_author.is_none_or(|marked_author| marked_author == own) {
        conn.execute("INSERT INTO owner VALUES (?)", [own.0])?;
    }
    Ok(marked_author)
}
