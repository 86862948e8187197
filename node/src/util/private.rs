//! Directories and files that only this user can access.
//!
//! The invariant: once [`directory`] has succeeded, nobody but this user and root can add anything to the directory,
//! remove anything from it, or make its path lead elsewhere. So a file that was checked is the file that is used, no
//! matter when and by which code. This matters because SQLite, too, opens its files by name.
//!
//! - The directory belongs to this user, and is closed to others.
//! - Its parent, and the parent of each symbolic link on the path, belong to this user or to root. So do the links.
//! - No directory on the path is writable for everybody, except places like `/tmp`, where nobody can move the files of
//!   others. If a group can write to the parent, the user is only warned, because some groups have a single member.
//!
//! Files may have been put into the directory while it was open to others. So each entry is checked: none may be a
//! symbolic link, a pipe or a device, and all must belong to this user or to root. Who else owns directories further up
//! is the administrator's business, as it is for `sshd`. On systems other than Unix, a directory inherits permissions
//! that are right for a user's own files.

#[cfg(unix)]
mod system;
#[cfg(not(unix))]
#[path = "private/elsewhere.rs"]
mod system;

use std::{
    fs::{self, File, OpenOptions},
    io,
    path::{Path, PathBuf},
};

/// An unsafe file or directory: what is wrong with it, and what to do.
#[derive(Debug)]
pub(crate) struct Unsafe {
    pub(crate) path: PathBuf,
    pub(crate) why: String,
}

/// Why a file or directory cannot be used.
#[derive(Debug)]
pub(crate) enum Refused {
    /// Other users could have tampered with it.
    Unsafe(Unsafe),
    /// The system's error.
    Io(PathBuf, io::Error),
}

/// Creates the directory if it does not exist, and checks it and everything in it. Permissions that are too wide are
/// corrected. Returns warnings about that, and about anything else that the user should know. Blocks.
pub(crate) fn directory(dir: &Path) -> Result<Vec<String>, Refused> {
    create_dir(dir).map_err(|error| Refused::Io(dir.to_owned(), error))?;
    let mut warnings = Vec::new();
    warnings.extend(system::check_path(dir)?);
    let was_open = system::make_private(dir, 0o700).map_err(|error| Refused::Io(dir.to_owned(), error))?;
    if was_open {
        warnings.push(format!("other users had access to {}: it is now private", dir.display()));
    }
    warnings.extend(system::secure_entries(dir)?);
    Ok(warnings)
}

/// Whether the directory exists, and only its user and root can have put anything into it. Changes nothing.
/// Blocks.
///
/// The directory may belong to another user if this user is root, who can use the nodes of others.
pub(crate) fn is_tamper_proof(dir: &Path) -> bool {
    system::is_tamper_proof(dir)
}

/// Opens a file in a private directory. A new file is accessible to its owner only.
pub(crate) fn open(options: &mut OpenOptions, path: &Path) -> io::Result<File> {
    system::restrict(options);
    options.open(path)
}

/// Creates a directory and its parents, accessible to their owner only. An existing directory is left as it is.
pub(crate) fn create_dir(dir: &Path) -> io::Result<()> {
    let mut builder = fs::DirBuilder::new();
    builder.recursive(true);
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.create(dir)
}

#[cfg(test)]
mod tests;

/// Makes the test report show that the tests for Unix are left out.
#[cfg(not(unix))]
#[test]
#[ignore = "skipped: needs Unix"]
fn tests() {}
