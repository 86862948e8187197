//! What is never shared or overwritten: a profile, and its backup. Everything here that takes a path blocks.
//!
//! A profile holds a key, secrets, and the upload that is being written. It is recognised by its files, so this holds for all
//! profiles, wherever they are and whichever process uses them.
//!
//! The invariant: a path is checked before it is opened. It may be this process's own SQLite file, and a process that
//! closes any descriptor of a file loses its POSIX locks on it. Another program would then delete the write-ahead log of
//! the running history.

use std::fs::{self, File, Metadata};
use std::io::{self, Read};
use std::path::Path;

use super::readable_entries;
use super::source::unreadable;
use crate::rpc::Problem;
use distchat_node::Code;

/// A key is 64 digits, and perhaps the end of a line.
const KEY_SIZES: std::ops::RangeInclusive<u64> = 64..=66;
/// A backup is a tar archive, which begins with the name of its first entry.
const BACKUP_START: &[u8] = b"distchat-backup.json\0";

/// Refuses a path that leads to a profile, or into one.
pub(super) fn check_outside(path: &Path) -> Result<(), Problem> {
    // A pipe has no real path.
    let Ok(real) = path.canonicalize() else { return Ok(()) };
    for folder in real.ancestors() {
        check_no_profile(folder)?;
    }
    Ok(())
}

/// Refuses an upload that has the name and size of a key, or of a file of this profile. A browser does not tell the path.
pub fn check_upload(profile: Option<&Path>, name: &str, size: u64) -> Result<(), Problem> {
    let mut files = profile.into_iter().flat_map(readable_entries);
    let is_same_file =
        |file: fs::DirEntry| file.file_name() == name && file.metadata().is_ok_and(|file| file.len() == size);
    if (name == "key" && KEY_SIZES.contains(&size)) || files.any(is_same_file) {
        return Err(Problem::new(
            Code::InProfile,
            format!("{name} is a file of a profile, with its key and its private rooms"),
        ));
    }
    Ok(())
}

pub fn check_no_profile(folder: &Path) -> Result<(), Problem> {
    let has = |name| folder.join(name).is_file();
    let is_key = |file: Metadata| file.is_file() && KEY_SIZES.contains(&file.len());
    let has_key = fs::metadata(folder.join("key")).is_ok_and(is_key);
    let is_profile = has_key && ["lock", "history.sqlite3", "account.cbor", "private.cbor"].into_iter().any(has);
    if !is_profile {
        return Ok(());
    }
    let why = format!(
        "{} is a profile, with its key and its private rooms, so nothing was shared: choose something outside of it, or a \
         folder without it",
        folder.display()
    );
    Err(Problem::new(Code::InProfile, why))
}

/// Reads enough for [`check_start`].
pub(super) fn read_start(from: impl Read) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    from.take(BACKUP_START.len() as u64).read_to_end(&mut start)?;
    Ok(start)
}

/// Refuses content that begins as a backup does.
pub fn check_start(name: impl std::fmt::Display, start: &[u8]) -> Result<(), Problem> {
    if !start.starts_with(BACKUP_START) {
        return Ok(());
    }
    let why = format!("{name} is a backup of a profile, with its key and its private rooms, so nothing was shared");
    Err(Problem::new(Code::InProfile, why))
}

/// Whether a path leads to a backup. This opens the file, so the caller must have checked that it is in no profile.
pub fn is_backup(path: &Path) -> io::Result<bool> {
    if !path.is_file() {
        return Ok(false);
    }
    let start = read_start(File::open(path)?)?;
    Ok(start == BACKUP_START)
}

/// Refuses to write over a backup, or over a file of a profile. Either may be the only copy of a key.
pub fn check_replaceable(path: &Path) -> Result<(), Problem> {
    if !path.is_file() {
        return Ok(());
    }
    let what = if check_outside(path).is_err() {
        "a file of a profile"
    } else if is_backup(path).map_err(unreadable(path))? {
        "a backup of a profile"
    } else {
        return Ok(());
    };
    Err(Problem::new(
        Code::InProfile,
        format!("{} is {what}, and is not replaced: choose another name", path.display()),
    ))
}

/// Refuses a file that is a backup. This opens the file, so the caller must have checked that it is in no profile.
pub(super) fn check_no_backup(file: &Path) -> Result<(), Problem> {
    check_start(file.display(), &File::open(file).and_then(read_start).map_err(unreadable(file))?)
}
