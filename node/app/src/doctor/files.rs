//! Examines the profile's files without changing them.

use std::{
    fs::{self, File, TryLockError},
    io,
    path::{Path, PathBuf},
    time::Duration,
};

use distchat_node::{Builder, inspect};

use super::observed::{Files, KeyFile, ProfileLock};

/// The time limit for checking a history.
const HISTORY_CHECK_TIMEOUT: Duration = Duration::from_secs(20);
/// The permission bits of everybody but a file's owner.
const GROUP_AND_OTHERS: u32 = 0o077;

/// Examines all of the files. Returns `None` for a profile in memory. Blocks.
///
/// # Errors
/// If there is no place for the files; the text says what to do.
pub(crate) fn observe(config: &Builder) -> Result<Option<Files>, String> {
    let Some(dir) = config.directory().map_err(|error| error.for_command_line())? else { return Ok(None) };
    let place = nearest_existing(&dir);
    Ok(Some(Files {
        exists: dir.exists(),
        unwritable: why_unwritable(&place),
        free: free_bytes(&place),
        key: examine_key(&dir.join("key")),
        history: inspect::history(&dir.join("history.sqlite3"), HISTORY_CHECK_TIMEOUT),
        aside: histories_moved_aside(&dir),
        lock: examine_lock(&dir.join("lock")),
        dir,
    }))
}

/// Returns the histories that were moved aside because they could not be used.
fn histories_moved_aside(dir: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(dir) else { return Vec::new() };
    let files = entries.flatten().map(|entry| entry.path());
    let is_aside = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        name.starts_with("history-") && name.ends_with(".sqlite3")
    };
    let mut aside: Vec<PathBuf> = files.filter(is_aside).collect();
    aside.sort();
    aside
}

/// Returns the directory, or the existing one in which it will be created.
fn nearest_existing(dir: &Path) -> PathBuf {
    dir.ancestors().find(|place| place.exists()).unwrap_or(dir).to_owned()
}

#[cfg(unix)]
fn why_unwritable(place: &Path) -> Option<String> {
    use rustix::fs::{Access, access};
    if !place.is_dir() {
        return Some("it is not a directory".to_owned());
    }
    access(place, Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK).err().map(|error| error.to_string())
}

#[cfg(not(unix))]
fn why_unwritable(place: &Path) -> Option<String> {
    match fs::metadata(place) {
        Ok(metadata) if !metadata.is_dir() => Some("it is not a directory".to_owned()),
        Ok(metadata) if metadata.permissions().readonly() => Some("it is read-only".to_owned()),
        Ok(_) => None,
        Err(error) => Some(error.to_string()),
    }
}

#[cfg(unix)]
fn free_bytes(place: &Path) -> Option<u64> {
    let volume = rustix::fs::statvfs(place).ok()?;
    Some(volume.f_bavail.saturating_mul(volume.f_frsize))
}

#[cfg(windows)]
fn free_bytes(place: &Path) -> Option<u64> {
    let mut bytes = 0;
    winsafe::GetDiskFreeSpaceEx(Some(place.to_str()?), Some(&mut bytes), None, None).ok()?;
    Some(bytes)
}

fn examine_key(path: &Path) -> KeyFile {
    // Anything else with that name, such as a link or a pipe, is not opened.
    if fs::symlink_metadata(path).is_ok_and(|metadata| !metadata.is_file()) {
        return KeyFile::Bad("it is not a file".to_owned());
    }
    match fs::read(path) {
        // `NotADirectory` belongs to the finding about the directory.
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => KeyFile::Absent,
        Err(error) => KeyFile::Bad(error.to_string()),
        Ok(text) => {
            let digits = text.trim_ascii_end();
            if digits.len() != 64 || !digits.iter().all(u8::is_ascii_hexdigit) {
                return KeyFile::Bad("it is not 64 hex digits".to_owned());
            }
            match mode(path) {
                Some(mode) if mode & GROUP_AND_OTHERS != 0 => KeyFile::Exposed(mode),
                _ => KeyFile::Good,
            }
        }
    }
}

#[cfg(unix)]
fn mode(path: &Path) -> Option<u32> {
    use std::os::unix::fs::PermissionsExt;
    Some(fs::metadata(path).ok()?.permissions().mode() & 0o777)
}

#[cfg(not(unix))]
fn mode(_: &Path) -> Option<u32> {
    None
}

/// Does not keep the lock if it is free. A lock that cannot be tested counts as free.
fn examine_lock(path: &Path) -> ProfileLock {
    let Ok(file) = File::open(path) else { return ProfileLock::Free };
    match file.try_lock_shared() {
        Err(TryLockError::WouldBlock) => {
            let text = fs::read_to_string(path).unwrap_or_default();
            ProfileLock::Held { pid: text.trim().parse().ok() }
        }
        Ok(()) | Err(TryLockError::Error(_)) => ProfileLock::Free,
    }
}

#[cfg(test)]
mod tests {
    use distchat_node::inspect::History;

    use super::*;

    fn config(dir: &Path) -> Builder {
        Builder::default().profile("ann").data_dir(dir)
    }

    #[test]
    fn missing_directory_is_checked_at_its_parent() {
        let temp = tempfile::tempdir().unwrap();
        let files = observe(&config(&temp.path().join("not/yet"))).unwrap().unwrap();
        assert!(!files.exists && files.unwritable.is_none() && files.free.is_some());
        assert_eq!((files.key, files.history, files.lock), (KeyFile::Absent, History::Absent, ProfileLock::Free));
        assert_eq!(fs::read_dir(temp.path()).unwrap().count(), 0, "nothing was made");
        assert!(observe(&config(temp.path()).memory(true)).unwrap().is_none());
    }

    #[test]
    fn file_in_place_of_a_directory_is_detected() {
        let temp = tempfile::tempdir().unwrap();
        fs::write(temp.path().join("file"), "").unwrap();
        let files = observe(&config(&temp.path().join("file"))).unwrap().unwrap();
        assert_eq!(files.unwritable.as_deref(), Some("it is not a directory"));
    }

    #[test]
    fn keys_and_histories_are_inspected() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().join("ann");
        fs::create_dir(&dir).unwrap();
        fs::write(dir.join("history.sqlite3"), "not a database, though long enough to be looked at as one").unwrap();
        for (text, good) in [("", false), ("zz", false), (&"a7".repeat(32), true)] {
            fs::write(dir.join("key"), text).unwrap();
            assert_ne!(matches!(examine_key(&dir.join("key")), KeyFile::Bad(_)), good, "{text:?}");
        }
        #[cfg(unix)]
        {
            fs::rename(dir.join("key"), dir.join("elsewhere")).unwrap();
            std::os::unix::fs::symlink("elsewhere", dir.join("key")).unwrap();
            assert!(matches!(examine_key(&dir.join("key")), KeyFile::Bad(why) if why == "it is not a file"));
        }
        let files = observe(&config(temp.path())).unwrap().unwrap();
        assert!(
            matches!(&files.history, History::Damaged(why) if why.contains("moves it aside")),
            "{:?}",
            files.history
        );
        assert_eq!(files.aside, Vec::<PathBuf>::new());
        let moved = dir.join("history-damaged-20260102T030405Z.sqlite3");
        fs::write(&moved, "").unwrap();
        assert_eq!(observe(&config(temp.path())).unwrap().unwrap().aside, [moved]);
        fs::write(dir.join("lock"), "77\n").unwrap();
        let lock = File::open(dir.join("lock")).unwrap();
        lock.lock().unwrap();
        // Windows lets nobody else read a locked file.
        let is_readable = cfg!(unix) || fs::read(dir.join("lock")).is_ok();
        assert_eq!(examine_lock(&dir.join("lock")), ProfileLock::Held { pid: is_readable.then_some(77) });
    }

    #[cfg(unix)]
    #[test]
    fn readable_key_file_is_detected() {
        use std::os::unix::fs::PermissionsExt;
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("key");
        fs::write(&path, "0".repeat(64)).unwrap();
        for (mode, expect) in
            [(0o600, KeyFile::Good), (0o644, KeyFile::Exposed(0o644)), (0o640, KeyFile::Exposed(0o640))]
        {
            fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
            assert_eq!(examine_key(&path), expect);
        }
    }

    #[cfg(not(unix))]
    #[test]
    #[ignore = "skipped: needs Unix"]
    fn readable_key_file_is_detected() {}
}
