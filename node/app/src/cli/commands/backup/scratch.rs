//! A private folder beside a result, in which that result is made. Everything here blocks.
//!
//! It holds the author's secret key, so it must not stay behind. Its name follows from the result's: what a killed command has left is
//! removed by the next one.

use std::ffi::OsString;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use distchat_client::base::system::owner_only;

/// The folder. Dropping it removes it.
pub(super) struct Scratch {
    path: PathBuf,
    lock: Option<File>,
}

impl Scratch {
    pub(super) fn beside(result: &Path) -> io::Result<Self> {
        let mut name = OsString::from(".");
        name.push(result.file_name().ok_or(ErrorKind::InvalidFilename)?);
        name.push(".distchat-part");
        let path = result.with_file_name(name);
        let lock_path = path.join("lock");
        if let Ok(old_lock) = File::open(&lock_path) {
            let was_free = try_take(&old_lock);
            if !was_free {
                return Err(io::Error::new(ErrorKind::ResourceBusy, "another command is writing it"));
            }
        }
        if let Err(error) = fs::remove_dir_all(&path)
            && error.kind() != ErrorKind::NotFound
        {
            return Err(error);
        }
        owner_only::folder().create(&path)?;
        // From here on, an error removes the folder again.
        let mut scratch = Self { path, lock: None };
        let lock = File::create(lock_path)?;
        if try_take(&lock) {
            scratch.lock = Some(lock);
        }
        Ok(scratch)
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // Some file systems cannot remove a file that is open.
        self.lock = None;
        if let Err(error) = fs::remove_dir_all(&self.path) {
            tracing::warn!(path = %self.path.display(), %error, "a temporary folder cannot be removed");
        }
    }
}

/// Takes the lock. Returns `false` only if another process has it, so that a file system without locks can be used.
fn try_take(lock: &File) -> bool {
    !matches!(lock.try_lock(), Err(TryLockError::WouldBlock))
}
