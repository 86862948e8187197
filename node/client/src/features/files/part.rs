//! A *part* is the hidden folder in which a file, or an unpacked archive, grows. Everything here blocks.
//!
//! The invariant: a download gets its name only when it is whole, and replaces nothing. Once the [`PartFolder`] is dropped, the folder is
//! removed, even if another thread still writes. Dropping does not block. What a killed program has left is removed by
//! the next one that saves something there.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};

use tempfile::TempDir;

use super::readable_entries;

/// The most permissions that a saved file gets on Unix.
pub(super) const READ_WRITE_FOR_ALL: u32 = 0o666;
#[cfg(unix)]
const READ_WRITE_FOR_OWNER: u32 = 0o600;
/// How many numbered names are tried if a name is taken.
const MAX_NUMBERED_NAMES: usize = 10_000;
const PREFIX: &str = ".distchat-";
const SUFFIX: &str = ".part";
/// The file within the folder that its program holds a lock on. It gets one byte once it is locked.
const LOCK: &str = "lock";

/// The folder that was last searched for abandoned parts. Saving many files into one folder searches it only once.
static LAST_SWEPT: Mutex<Option<PathBuf>> = Mutex::new(None);

/// The threads that remove the folders of cancelled transfers. Unlike those of the runtime, they are waited for at the end.
static REMOVING: Mutex<Vec<JoinHandle<()>>> = Mutex::new(Vec::new());

/// Removes the folder when it is dropped.
pub(super) struct PartFolder {
    writer: FolderWriter,
}

/// Creates things in the folder, as long as that exists.
#[derive(Clone)]
pub(super) struct FolderWriter {
    /// `None` once the folder is removed.
    folder: Arc<Mutex<Option<LockedFolder>>>,
}

/// The order of the fields closes the lock first, because some file systems cannot remove an open file.
struct LockedFolder {
    _lock: File,
    folder: TempDir,
}

impl PartFolder {
    pub(super) fn create(target: &Path) -> io::Result<Self> {
        let swept = LAST_SWEPT.lock().unwrap_or_else(PoisonError::into_inner).replace(target.to_owned());
        if swept.as_deref() != Some(target) {
            remove_abandoned(target);
        }
        let folder = tempfile::Builder::new().prefix(PREFIX).suffix(SUFFIX).tempdir_in(target)?;
        let mut lock = File::create(folder.path().join(LOCK))?;
        // Not every volume has locks. The byte tells `remove_abandoned` that this one does, so a free lock means an ended
        // program. Without the byte, no other program removes the part.
        let is_locked = lock.try_lock().is_ok();
        if is_locked {
            lock.write_all(b"\n")?;
        }
        let locked = LockedFolder { _lock: lock, folder };
        let writer = FolderWriter { folder: Arc::new(Mutex::new(Some(locked))) };
        Ok(Self { writer })
    }

    pub(super) fn writer(&self) -> FolderWriter {
        self.writer.clone()
    }

    pub(super) fn remove(&self) {
        self.writer.remove();
    }
}

impl Drop for PartFolder {
    fn drop(&mut self) {
        let is_removed = self.writer.folder.try_lock().is_ok_and(|folder| folder.is_none());
        if is_removed {
            return;
        }
        // The folder may have a million files, and this may be the thread that draws the screen.
        let writer = self.writer();
        let Ok(thread) = thread::Builder::new().spawn(move || writer.remove()) else { return self.remove() };
        let mut removing = REMOVING.lock().unwrap_or_else(PoisonError::into_inner);
        removing.retain(|thread| !thread.is_finished());
        removing.push(thread);
    }
}

/// Removes the parts whose program has ended. A part that was never locked, as in earlier releases, may be in use, and stays.
fn remove_abandoned(target: &Path) {
    for entry in readable_entries(target) {
        let is_part = entry.file_name().to_str().is_some_and(|name| name.starts_with(PREFIX) && name.ends_with(SUFFIX));
        let part = entry.path();
        let lock = entry.path().join(LOCK);
        let was_locked = is_part && lock.symlink_metadata().is_ok_and(|lock| lock.is_file() && lock.len() > 0);
        let is_abandoned = was_locked && can_lock(&lock);
        if !is_abandoned {
            continue;
        }
        if let Err(error) = fs::remove_dir_all(&part) {
            tracing::warn!(path = %part.display(), %error, "an unfinished download cannot be removed");
        }
    }
}

fn can_lock(path: &Path) -> bool {
    let Ok(file) = File::options().write(true).open(path) else { return false };
    file.try_lock().is_ok()
}

/// Waits until the folders of all dropped parts are gone.
pub fn wait_removed() {
    let removing = std::mem::take(&mut *REMOVING.lock().unwrap_or_else(PoisonError::into_inner));
    for thread in removing {
        // A panic has been reported by its hook.
        let _ = thread.join();
    }
}

impl FolderWriter {
    fn remove(&self) {
        self.folder.lock().unwrap_or_else(PoisonError::into_inner).take();
    }

    /// Runs a short step on the folder, which is not removed meanwhile.
    pub(super) fn with_folder<T>(&self, step: impl FnOnce(&Path) -> io::Result<T>) -> io::Result<T> {
        let folder = self.folder.lock().unwrap_or_else(PoisonError::into_inner);
        let locked = folder.as_ref().ok_or_else(|| io::Error::other("the transfer has ended"))?;
        step(locked.folder.path())
    }

    /// Creates a file at a path within the folder. It is marked as a download, and is not executable.
    pub(super) fn file(&self, within: &Path, mode: u32) -> io::Result<(PathBuf, File)> {
        let mut options = File::options();
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, (mode & READ_WRITE_FOR_ALL) | READ_WRITE_FOR_OWNER);
        #[cfg(not(unix))]
        let _ = mode;
        self.with_folder(|folder| {
            let path = folder.join(within);
            let file = options.write(true).create_new(true).open(&path)?;
            mark_as_download(&path);
            Ok((path, file))
        })
    }

    /// Gives a file or a folder its name, unless that is taken.
    pub(super) fn move_out(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.with_folder(|_| {
            if to.symlink_metadata().is_ok() {
                return Err(ErrorKind::AlreadyExists.into());
            }
            if from.is_dir() {
                mark_as_download(from);
                return fs::rename(from, to);
            }
            // Unlike a rename, a link fails if the name was taken meanwhile. Where there are no hard links, an empty file
            // reserves the name.
            if fs::hard_link(from, to).is_ok() {
                return Ok(());
            }
            File::create_new(to)?;
            let renamed = fs::rename(from, to);
            if renamed.is_err() {
                fs::remove_file(to)?;
            }
            renamed
        })
    }
}

/// Tells the system that a file came from another machine, so that running it gives a warning. Not every volume can record that.
fn mark_as_download(path: &Path) {
    #[cfg(windows)]
    let marked = {
        let mut stream = path.as_os_str().to_owned();
        stream.push(":Zone.Identifier");
        // Zone 3 is the internet.
        if path.is_dir() { Ok(()) } else { fs::write(stream, "[ZoneTransfer]\r\nZoneId=3\r\n") }
    };
    #[cfg(target_os = "macos")]
    let marked = {
        // The fields are flags, time, program, and an optional id.
        let value = format!("0081;{:08x};distchat;", jiff::Timestamp::now().as_second());
        rustix::fs::setxattr(path, "com.apple.quarantine", value.as_bytes(), rustix::fs::XattrFlags::empty())
    };
    #[cfg(any(windows, target_os = "macos"))]
    if let Err(error) = marked {
        tracing::info!(path = %path.display(), %error, "a saved file is not marked as a download");
    }
    #[cfg(not(any(windows, target_os = "macos")))]
    let _ = path;
}

/// Calls `create` with a name, and then with numbered ones for as long as they are taken.
pub(super) fn with_free_name<T>(name: &str, mut create: impl FnMut(String) -> io::Result<T>) -> io::Result<T> {
    for candidate in numbered(name) {
        match create(candidate) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            result => return result,
        }
    }
    Err(ErrorKind::AlreadyExists.into())
}

/// Returns a name, and then the same with a number before the extension: `a (1).tar.gz`.
pub(super) fn numbered(name: &str) -> impl Iterator<Item = String> {
    let (stem, extension) = name.split_at(name.rfind(".tar.").or(name.rfind('.')).unwrap_or(name.len()));
    std::iter::once(name.to_owned())
        .chain((1..MAX_NUMBERED_NAMES).map(move |number| format!("{stem} ({number}){extension}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_abandoned_parts_are_removed() {
        let target = tempfile::tempdir().unwrap();
        let elsewhere = tempfile::tempdir().unwrap();
        let running = PartFolder::create(target.path()).unwrap();
        let (content, _) = running.writer().file(Path::new("content"), 0o666).unwrap();
        let [killed, never_locked] =
            ["killed", "never_locked"].map(|name| target.path().join(format!("{PREFIX}{name}{SUFFIX}")));
        for part in [&killed, &never_locked] {
            fs::create_dir(part).unwrap();
            fs::write(part.join("content"), "half").unwrap();
        }
        fs::write(killed.join(LOCK), "\n").unwrap();
        // The detour changes `LAST_SWEPT`, so that the target is searched again.
        for folder in [&elsewhere, &target] {
            PartFolder::create(folder.path()).unwrap().remove();
        }
        assert_eq!([content, killed, never_locked].map(|path| path.exists()), [true, false, true]);
        running.remove();
    }
}
