//! The copy that a node makes of its open history when the files were deleted, moved, replaced or overwritten.
//!
//! The invariant: a file with the name of a copy is complete, or else an [empty marker](write_empty_marker). It is removed
//! only once the history has its messages.
//!
//! A copy is `history-rescued-<when>.sqlite3` in the profile's directory. If the directory is gone or replaced, the copy
//! goes into its parent, as `<profile>.history-rescued-<when>.sqlite3`. The directory is not created again, because it would
//! look like a profile without a key.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use distchat_crdt::AuthorId;
use rusqlite::Connection;

use super::{beside, is_absent};
use crate::{
    store::{error::Displacement, repair::copy, schema},
    util::{durable, time::now_ms},
};

const PREFIX: &str = "history-rescued-";
const SUFFIX: &str = ".sqlite3";

/// A directory for copies, and how their names begin there.
struct RescueFolder {
    dir: PathBuf,
    prefix: String,
}

impl RescueFolder {
    fn inside(history: &Path) -> Self {
        Self { dir: history.with_file_name("."), prefix: PREFIX.to_owned() }
    }

    fn outside(history: &Path) -> Option<Self> {
        let profile = history.parent()?;
        let prefix = format!("{}.{PREFIX}", profile.file_name()?.to_str()?);
        Some(Self { dir: profile.with_file_name("."), prefix })
    }

    fn file(&self, name: &str) -> PathBuf {
        // Collecting the components removes the `.` from the path, which users get to see.
        self.dir.join(name).components().collect()
    }

    /// Lists the copies, the oldest first.
    fn copies(&self) -> io::Result<Vec<PathBuf>> {
        let entries = match fs::read_dir(&self.dir) {
            Err(error) if is_absent(&error) || error.kind() == io::ErrorKind::PermissionDenied => return Ok(Vec::new()),
            entries => entries?,
        };
        let mut copies = Vec::new();
        for entry in entries {
            let name = entry?.file_name();
            let name = name.to_str().filter(|name| name.starts_with(&self.prefix) && name.ends_with(SUFFIX));
            copies.extend(name.map(|name| self.file(name)));
        }
        copies.sort();
        Ok(copies)
    }
}

/// Saves what the connection reads, where the next start of this history looks for it. Returns the file.
pub(in crate::store) fn save(
    conn: &Connection,
    history: &Path,
    is_profile_dir_intact: bool,
    what: Displacement,
) -> io::Result<PathBuf> {
    let folder = match RescueFolder::outside(history) {
        Some(outside) if !is_profile_dir_intact => outside,
        _ => RescueFolder::inside(history),
    };
    let file = folder.file(&format!("{}{}{SUFFIX}", folder.prefix, now_ms()));
    let part = folder.file(&format!("{}part.tmp", folder.prefix));
    let clear = || durable::remove(&beside(&part, "-journal")).and(durable::remove(&part));
    clear()?;
    let written = match copy::write(conn, &part) {
        Err(_) if what == Displacement::Overwritten => clear().and_then(|()| write_empty_marker(&part)),
        written => written,
    };
    if let Err(error) = written.and_then(|()| fs::rename(&part, &file)) {
        // If this fails, the next attempt does it.
        let _ = clear();
        return Err(error);
    }
    durable::sync_dir(&folder.dir)?;
    Ok(file)
}

/// Stands in for the copy of an overwritten history that cannot be copied. Its file and log are still in place, and any
/// copy, even an empty one, makes the next start recover the messages that are left in them.
fn write_empty_marker(path: &Path) -> io::Result<()> {
    schema::create_private(path)
}

/// Returns the copies in the profile's directory.
pub(super) fn in_profile(history: &Path) -> io::Result<Vec<PathBuf>> {
    RescueFolder::inside(history).copies()
}

/// Returns the copies that belong into this history. One outside of the profile must be this author's, because a new
/// profile may have got the name of the old one.
pub(super) fn all(history: &Path, own: AuthorId) -> io::Result<Vec<PathBuf>> {
    let mut copies = match RescueFolder::outside(history) {
        Some(folder) => folder.copies()?,
        None => Vec::new(),
    };
    copies.retain(|copy| owner(copy) == Some(own));
    copies.extend(in_profile(history)?);
    Ok(copies)
}

pub(super) fn owner(copy: &Path) -> Option<AuthorId> {
    let conn = schema::open_reader(copy).ok()?;
    conn.query_row("SELECT author FROM owner", [], |row| row.get(0).map(AuthorId)).ok()
}
