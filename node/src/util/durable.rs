//! Durable file operations: syncing directories, and replacing files completely or not at all.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, ErrorKind, Write},
    path::{Path, PathBuf},
};

use super::private;

/// Makes the names of the files in a directory durable (fsync). Some file systems cannot do that; they are used all the
/// same, because refusing them would help nobody.
pub fn sync_dir(dir: &Path) -> io::Result<()> {
    // Elsewhere, a directory cannot be opened like a file.
    if !cfg!(unix) {
        return Ok(());
    }
    match File::open(dir)?.sync_all() {
        Err(error) if matches!(error.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported) => {
            tracing::debug!(dir = %dir.display(), %error, "whether a directory outlasts a power cut is not known");
            Ok(())
        }
        synced => synced,
    }
}

/// Makes the name of a file durable. It is no error if its directory can be written to but not opened, as a drop box
/// can: the file is there all the same.
pub fn sync_name(path: &Path) -> io::Result<()> {
    let dir = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    match sync_dir(dir) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            tracing::debug!(dir = %dir.display(), %error, "a directory cannot be synced");
            Ok(())
        }
        synced => synced,
    }
}

/// Who can read a new file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readers {
    /// Only its owner.
    Owner,
    /// Whoever can read other new files there.
    Usual,
}

/// A new file that is to take the place of any other with its name. After a crash, there is either the old file or the
/// whole new one. If this is dropped unfinished, the old file stays and the draft is removed.
#[derive(Debug)]
pub struct Replacement {
    /// Declared before `draft`, so that it is closed before the draft is removed.
    file: File,
    draft: Draft,
    path: PathBuf,
}

/// The temporary name of a file.
#[derive(Debug)]
struct Draft {
    path: PathBuf,
    is_renamed: bool,
}

impl Drop for Draft {
    fn drop(&mut self) {
        if !self.is_renamed {
            // The caller reports what has gone wrong before. A draft that stays is never read.
            let _ = fs::remove_file(&self.path);
        }
    }
}

impl Replacement {
    /// Creates the draft, in place of what a crash has left. It must be in the directory of `path`, and have no other
    /// writer.
    pub fn begin(path: &Path, draft: PathBuf, readers: Readers) -> io::Result<Self> {
        // A file that exists would keep its permissions.
        remove(&draft)?;
        let mut options = OpenOptions::new();
        options.write(true).create_new(true);
        let file = match readers {
            Readers::Owner => private::open(&mut options, &draft)?,
            Readers::Usual => options.open(&draft)?,
        };
        Ok(Self { file, draft: Draft { path: draft, is_renamed: false }, path: path.to_owned() })
    }

    /// Returns the draft, to write to.
    pub fn file(&self) -> &File {
        &self.file
    }

    /// Puts the file in its place. When this returns, its content and its name are on disk.
    pub fn finish(self) -> io::Result<()> {
        let Self { file, mut draft, path } = self;
        let synced = file.sync_all();
        drop(file);
        synced?;
        fs::rename(&draft.path, &path)?;
        draft.is_renamed = true;
        sync_name(&path)
    }
}

/// Returns a path with a suffix after its file name.
pub fn suffixed(path: &Path, suffix: &str) -> PathBuf {
    let mut longer = path.as_os_str().to_owned();
    longer.push(suffix);
    longer.into()
}

/// Replaces a file that has one writer at a time, for its owner only.
pub fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let replacement = Replacement::begin(path, suffixed(path, ".tmp"), Readers::Owner)?;
    replacement.file().write_all(bytes)?;
    replacement.finish()
}

/// Removes a file, if it exists.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_replaced_and_nothing_else_is_left() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("file");
        // The remains of a crash.
        fs::write(temp.path().join("file.tmp"), "half").unwrap();
        for text in ["first", "second"] {
            write(&path, text.as_bytes()).unwrap();
            assert_eq!(fs::read_to_string(&path).unwrap(), text);
        }
        let files: Vec<_> = fs::read_dir(temp.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
        assert_eq!(files, ["file"]);
        remove(&path).unwrap();
        remove(&path).unwrap();
        write(&temp.path().join("not").join("there"), b"").unwrap_err();
    }

    #[test]
    fn unfinished_replacement_leaves_only_the_old_file() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("file");
        write(&path, b"old").unwrap();
        let replacement = Replacement::begin(&path, temp.path().join("draft"), Readers::Usual).unwrap();
        replacement.file().write_all(b"half").unwrap();
        drop(replacement);
        assert_eq!(fs::read_to_string(&path).unwrap(), "old");
        assert_eq!(fs::read_dir(temp.path()).unwrap().count(), 1);
    }

    /// `/proc` returns the same error as some file systems on which users keep files.
    #[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
    #[test]
    fn a_file_system_that_cannot_sync_its_directories_can_be_used() {
        let refused = File::open("/proc").unwrap().sync_all().unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::InvalidInput);
        sync_dir(Path::new("/proc")).unwrap();
        assert_eq!(sync_dir(Path::new("/not there")).unwrap_err().kind(), ErrorKind::NotFound);
    }
}
