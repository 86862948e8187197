//! Durable file operations: syncing directories, and writing small files completely or not at all.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, ErrorKind, Write},
    path::Path,
};

use super::private;

/// Makes the names of the files in a directory durable (fsync). Some file systems cannot do that; they are used all the
/// same, because refusing them would help nobody.
pub(crate) fn sync_dir(dir: &Path) -> io::Result<()> {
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

/// Writes a file atomically and durably, for its owner only, in place of any file with that name. After a crash there
/// is either the old file or the new one.
pub(crate) fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut temporary = path.as_os_str().to_owned();
    temporary.push(".tmp");
    let temporary = Path::new(&temporary);
    remove(temporary)?;
    let mut file = private::open(OpenOptions::new().write(true).create_new(true), temporary)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    drop(file);
    fs::rename(temporary, path)?;
    match path.parent() {
        Some(directory) => sync_dir(directory),
        None => Ok(()),
    }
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
