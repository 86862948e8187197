//! Telling a history whose creation was interrupted from one that was damaged.
//!
//! SQLite begins a new file with its first page, which says that there is a write-ahead log. As there is no log yet, it
//! writes this page under a rollback journal. The journal is durable before the page is written, the page before the
//! journal is removed, and the removal before the log is begun (`schema.rs`, EXTRA). So after a kill or a power failure
//! the file is empty and has no log, or it has any part of its first page and that journal, or it has the whole page.
//! The journal records how many pages the file had before, and only for the very first transaction is that none. Such a
//! journal therefore proves that nothing in the page was ever acknowledged. SQLite empties the file when it opens it.
//!
//! Any other file that is empty or ends within its first page was cut off later, and had contents. SQLite does not
//! notice. It deletes the log and journal beside a file of zero or one bytes, even if it opens the file read-only, and
//! it applies a journal to whatever file is beside it. So this check comes before anything opens the file. On a disk
//! that does not support a log, the first transaction has more pages. If it was interrupted there, this counts as
//! damage, but nothing is lost.
//!
//! The format is that of sqlite.org/fileformat2.html, "The Rollback Journal".

use std::{
    fs::File,
    io::{self, Read},
    path::Path,
};

use super::{beside, carve::be32, diagnose::unreadable, is_absent, length};
use crate::store::schema::OLD_PAGE;

/// The first bytes of a valid journal.
const MAGIC: [u8; 8] = [0xd9, 0xd5, 0x05, 0xf9, 0x20, 0xa1, 0x63, 0xd7];
/// The offset of the number of pages that the file had before.
const PAGES_BEFORE: usize = 16;
/// The length of the header. SQLite ignores a shorter journal.
const HEADER: usize = 512;

/// The state of a history's files.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::store) enum FileState {
    /// The history does not exist, or has nothing but the remains of its interrupted first transaction.
    Empty,
    /// The history has contents.
    HasContent,
    /// The history had contents that are gone, or that opening it would destroy.
    Lost(String),
}

/// Returns the state of a history's files, without opening them as a database.
///
/// # Errors
/// If the files exist and cannot be examined. A journal that the disk cannot read is damage, not an error.
pub(in crate::store) fn state(path: &Path) -> io::Result<FileState> {
    let file_len = length(path)?;
    let log_len = length(&beside(path, "-wal"))?;
    let lost = |what: &str| Ok(FileState::Lost(what.to_owned()));
    let pages_before = match pages_before(path) {
        Ok(pages_before) => pages_before,
        Err(error) => return unreadable(error).map(|what| FileState::Lost(format!("its journal: {what}"))),
    };
    // SQLite takes a file of one byte for an empty one. `pages_before` is `None` without a journal.
    match (file_len, pages_before) {
        (0 | 1, _) if log_len > 0 => lost("it is missing or empty, but its log exists"),
        (0 | 1, Some(1..)) => lost("it is missing or empty, but its journal exists"),
        (0, _) => Ok(FileState::Empty),
        // The first transaction writes one page, and no log.
        (_, Some(0)) if file_len > OLD_PAGE as u64 || log_len > 0 => {
            lost("the journal beside it belongs to another file")
        }
        (_, Some(0)) => Ok(FileState::Empty),
        _ => Ok(FileState::HasContent),
    }
}

/// Returns how many pages the file had before the transaction in its journal, if there is a journal.
fn pages_before(path: &Path) -> io::Result<Option<u32>> {
    let mut journal = match File::open(beside(path, "-journal")) {
        Err(error) if is_absent(&error) => return Ok(None),
        journal => journal?,
    };
    let mut header = [0; HEADER];
    match journal.read_exact(&mut header) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
        read => read?,
    }
    if !header.starts_with(&MAGIC) {
        return Ok(None);
    }
    Ok(be32(&header, PAGES_BEFORE))
}
