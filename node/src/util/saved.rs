//! Loads and saves the state of a profile that is not in its history. Each part is a small CBOR file, which is replaced
//! as a whole. So damage, or a part that changes often, does not affect the others.

use std::{
    fs::{self, OpenOptions},
    io::{self, BufReader, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use serde::{Serialize, de::DeserializeOwned};
use tokio::{
    sync::{Mutex, watch},
    task::spawn_blocking,
    time::{Instant, sleep_until},
};
use tokio_util::sync::CancellationToken;

use super::{durable, private};

/// How long after a failure a file is written again.
const RETRY: Duration = Duration::from_secs(20);

/// Reads a file, or returns the default if there is none. Damage is [`ErrorKind::InvalidData`]. Blocks.
pub(crate) fn read<T: DeserializeOwned + Default>(path: &Path) -> io::Result<T> {
    match private::open(OpenOptions::new().read(true), path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(T::default()),
        opened => ciborium::from_reader(BufReader::new(opened?)).map_err(|error| match error {
            ciborium::de::Error::Io(error) if error.kind() != ErrorKind::UnexpectedEof => error,
            _ => io::Error::new(ErrorKind::InvalidData, "it is damaged"),
        }),
    }
}

/// Replaces a file durably. Blocks.
pub(crate) fn write(path: &Path, value: &impl Serialize) -> io::Result<()> {
    let mut bytes = Vec::new();
    ciborium::into_writer(value, &mut bytes).map_err(io::Error::other)?;
    durable::write(path, &bytes)
}

/// Renames a file that cannot be read, so that it is not overwritten. Returns a warning that ends in `consequence`. Blocks.
pub(crate) fn set_aside(path: &Path, error: &io::Error, consequence: &str) -> String {
    if let Err(error) = fs::rename(path, path.with_extension("damaged")) {
        tracing::warn!(path = %path.display(), %error, "an unreadable file cannot be kept");
    }
    format!("{} cannot be read ({error}): {consequence}", path.display())
}

/// A value whose changes take effect at once, and reach its file in the background. Clones share the value.
#[derive(Clone, Debug, Default)]
pub(crate) struct Saved<T> {
    value: watch::Sender<T>,
    /// When the file must be written, if there are unsaved changes.
    due: watch::Sender<Option<Instant>>,
    /// Held during a write, so that an older value cannot replace a newer one.
    writing: Arc<Mutex<()>>,
    /// `None` if the profile is kept only in memory.
    path: Option<PathBuf>,
}

impl<T: Clone + Default + Serialize + DeserializeOwned + Send + 'static> Saved<T> {
    /// Reads a file of a profile. If that fails, begins with the default, and returns a warning that ends in `consequence`. Blocks.
    pub(crate) fn load(directory: Option<&Path>, file: &str, consequence: &str) -> (Self, Option<String>) {
        let path = directory.map(|directory| directory.join(file));
        let mut value = T::default();
        let mut warning = None;
        if let Some(path) = &path {
            match read(path) {
                Ok(stored) => value = stored,
                Err(error) => warning = Some(set_aside(path, &error, consequence)),
            }
        }
        (
            Self { value: watch::Sender::new(value), due: watch::Sender::default(), writing: Arc::default(), path },
            warning,
        )
    }

    /// Returns the value. Edits wait until the result is dropped.
    pub(crate) fn read(&self) -> watch::Ref<'_, T> {
        self.value.borrow()
    }

    /// Returns a receiver that learns of each change.
    pub(crate) fn changes(&self) -> watch::Receiver<T> {
        self.value.subscribe()
    }

    /// Changes the value. The closure must return whether it has changed anything, and this returns the same.
    pub(crate) fn edit(&self, edit: impl FnOnce(&mut T) -> bool) -> bool {
        self.edit_within(Duration::ZERO, edit)
    }

    /// Like [`Self::edit`], but the write may wait for `delay`, so that many changes cost one write.
    pub(crate) fn edit_within(&self, delay: Duration, edit: impl FnOnce(&mut T) -> bool) -> bool {
        let has_changed = self.value.send_if_modified(edit);
        if has_changed {
            self.save_within(delay);
        }
        has_changed
    }

    fn save_within(&self, delay: Duration) {
        let at = Instant::now() + delay;
        self.due.send_modify(|due| {
            if due.is_none_or(|planned| at < planned) {
                *due = Some(at);
            }
        });
    }

    /// Returns once the present value is on disk.
    pub(crate) async fn write_now(&self) -> io::Result<()> {
        let Some(path) = self.path.clone() else { return Ok(()) };
        let turn = self.writing.clone().lock_owned().await;
        let value = self.read().clone();
        let writing = spawn_blocking(move || {
            let _turn = turn;
            write(&path, &value)
        });
        writing.await?
    }

    /// Writes the changes until `stop`, and then the last ones. Passes the first of consecutive failures to `warn`.
    pub(crate) async fn save(&self, stop: &CancellationToken, warn: impl Fn(String)) {
        let Some(path) = &self.path else { return };
        let mut due = self.due.subscribe();
        let mut is_failing = false;
        let mut is_last = false;
        while !is_last {
            let deadline = *due.borrow_and_update();
            is_last = tokio::select! {
                biased;
                () = stop.cancelled() => true,
                () = sleep_until(deadline.unwrap_or_else(Instant::now)), if deadline.is_some() => false,
                _ = due.changed() => continue,
            };
            // The deadline is cleared before the value is read, so that an edit during the write sets a new one.
            let has_unsaved_changes = self.due.send_replace(None).is_some();
            if !has_unsaved_changes {
                continue;
            }

            let written = self.write_now().await;
            let was_failing = is_failing;
            is_failing = written.is_err();
            if let Err(error) = written {
                self.save_within(RETRY);
                if !was_failing {
                    warn(format!("{}: {error}", path.display()));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn failed_write_is_reported_and_repeated() {
        let directory = tempfile::tempdir().unwrap();
        let (saved, _) = Saved::<Vec<u8>>::load(Some(directory.path()), "file", "lost");
        let obstacle = directory.path().join("file.tmp");
        fs::create_dir(&obstacle).unwrap();
        saved.edit(|value| {
            value.push(1);
            true
        });
        let stop = CancellationToken::new();
        let warn = |why: String| {
            assert!(why.contains("file"), "{why}");
            fs::remove_dir(&obstacle).unwrap();
            stop.cancel();
        };
        saved.save(&stop, warn).await;
        assert_eq!(read::<Vec<u8>>(&directory.path().join("file")).unwrap(), [1]);
    }

    #[tokio::test]
    async fn delayed_change_is_written_when_it_is_due() {
        let directory = tempfile::tempdir().unwrap();
        let (saved, _) = Saved::<u8>::load(Some(directory.path()), "file", "lost");
        let start = Instant::now();
        let delay = Duration::from_millis(200);
        saved.edit_within(delay, |value| {
            *value = 7;
            true
        });
        let stop = CancellationToken::new();
        let check = async {
            while read::<u8>(&directory.path().join("file")).unwrap() != 7 {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            assert!(start.elapsed() >= delay);
            stop.cancel();
        };
        tokio::join!(saved.save(&stop, |why| panic!("{why}")), check);
    }
}
