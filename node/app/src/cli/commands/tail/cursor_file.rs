//! The file of `tail --cursor`.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use distchat_client::base::encoding;
use distchat_client::rpc::Problem;
use distchat_node::durable::{Readers, Replacement};
use distchat_node::{Code, Cursor};

/// A longer file is no cursor.
const MAX_BYTES: u64 = 512 << 10;
/// How long the `tail` of a pipeline that was just restarted may take to end.
const LOCK_WAIT: Duration = Duration::from_secs(2);
const LOCK_POLL: Duration = Duration::from_millis(50);

/// A cursor's file, which no other `tail` uses. Opening and saving block.
pub(super) struct CursorFile {
    path: PathBuf,
    saved: Option<Cursor>,
    /// The lock is on a separate file, because each save replaces the cursor's file.
    _lock: File,
}

impl CursorFile {
    /// The file may be missing or empty. Fails if it holds anything but a cursor, or if its folder cannot be written.
    pub(super) fn open(path: &Path) -> Result<Self, Problem> {
        let unusable = |error| Problem::usage(format!("cannot use {} for the cursor: {error}", path.display()));
        // This first read only checks the file, so that no lock is created beside one that was named by mistake.
        read(path).map_err(unusable)?;
        let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
        let lock = File::options().create(true).write(true).truncate(false).open(beside(&path, "lock"));
        let lock = lock.map_err(unusable)?;
        let start = Instant::now();
        while let Err(error) = lock.try_lock() {
            match error {
                TryLockError::WouldBlock if start.elapsed() < LOCK_WAIT => std::thread::sleep(LOCK_POLL),
                TryLockError::WouldBlock => {
                    let message = format!("another `tail` uses {}: give each its own cursor file", path.display());
                    return Err(Problem { message, code: Code::InUse });
                }
                TryLockError::Error(error) => return Err(unusable(error)),
            }
        }
        let saved = read(&path).map_err(unusable)?;
        // Find out before anything is printed whether saving will work.
        let part = beside(&path, "part");
        fs::write(&part, "\n").and_then(|()| fs::remove_file(&part)).map_err(unusable)?;
        Ok(Self { path, saved, _lock: lock })
    }

    pub(super) fn saved(&self) -> Option<&Cursor> {
        self.saved.as_ref()
    }

    /// After a crash, the file has this cursor or an earlier one.
    pub(super) fn save(&mut self, cursor: Cursor) -> Result<(), Problem> {
        replace(&self.path, &cursor).map_err(|error| {
            let path = self.path.display();
            Problem::unexpected(format!("cannot save the cursor in {path}: {error}; the last messages will come again"))
        })?;
        self.saved = Some(cursor);
        Ok(())
    }
}

fn replace(path: &Path, cursor: &Cursor) -> io::Result<()> {
    let replacement = Replacement::begin(path, beside(path, "part"), Readers::Usual)?;
    replacement.file().write_all(format!("{cursor}\n").as_bytes())?;
    replacement.finish()
}

/// Returns `.FILE.EXTENSION`. The dot in front avoids the `FILE.lock` that a script may hold itself.
fn beside(path: &Path, extension: &str) -> PathBuf {
    path.with_file_name(format!(".{}.{extension}", path.file_name().unwrap_or_default().display()))
}

fn read(path: &Path) -> io::Result<Option<Cursor>> {
    let names_folder = path.to_string_lossy().ends_with(std::path::is_separator);
    match fs::metadata(path) {
        Ok(metadata) if metadata.is_file() => {}
        Err(error) if error.kind() == ErrorKind::NotFound && !names_folder => return Ok(None),
        Err(error) => return Err(error),
        Ok(_) => return Err(io::Error::other("it is not a regular file")),
    }
    let mut bytes = Vec::new();
    File::open(path)?.take(MAX_BYTES).read_to_end(&mut bytes)?;
    let text = encoding::decode(&bytes, None)
        .map_err(|error| io::Error::other(format!("{error}, and was left as it is; name a new file")))?;
    let text = text.trim();
    if text.is_empty() {
        return Ok(None);
    }
    match text.parse() {
        Ok(cursor) => Ok(Some(cursor)),
        Err(_) => Err(io::Error::other("its content is not a cursor, and was left as it is; name a new file")),
    }
}
