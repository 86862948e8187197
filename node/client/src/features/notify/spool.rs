//! Remembers across a restart which notifications the desktop has yet to show. The node reports each only once.
//!
//! Each is an empty file that is named by its message's key, so no text or name outlives its message. The program that will show
//! it keeps the file locked, so an unlocked file is from a program that has ended.

use std::collections::BTreeSet;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use distchat_crdt::KEY_LEN;
use distchat_node::Key;

use crate::base::system::owner_only;

const FOLDER: &str = "notifications";

pub(super) struct Spool {
    /// `None` for a profile in memory.
    folder: Option<PathBuf>,
}

impl Spool {
    pub(super) fn new(profile: Option<&Path>) -> Self {
        Self { folder: profile.map(|profile| profile.join(FOLDER)) }
    }

    /// Returns the locked file, unless it cannot be stored. Keep it until after [`Self::remove`].
    pub(super) async fn add(&self, key: Key) -> Option<File> {
        self.in_folder(move |folder| create_file(folder, key).map(lock)).await
    }

    /// Like [`Self::add`], for a file that exists. Returns `None` if another program has locked or removed it.
    pub(super) async fn take_over(&self, key: Key) -> Option<File> {
        self.in_folder(move |folder| lock_existing(&folder.join(file_name(key)))).await
    }

    pub(super) async fn remove(&self, key: Key) {
        self.in_folder(move |folder| fs::remove_file(folder.join(file_name(key)))).await;
    }

    pub(super) async fn keys(&self) -> BTreeSet<Key> {
        self.in_folder(read_keys).await
    }

    /// Runs blocking work. A failure is only logged, because a full disk must not keep a notification from being shown.
    async fn in_folder<T: Default + Send + 'static>(
        &self,
        work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> T {
        let Some(folder) = self.folder.clone() else { return T::default() };
        let finished = tokio::task::spawn_blocking(move || work(&folder)).await;
        let result = finished.unwrap_or_else(|error| Err(error.into()));
        if let Err(error) = &result
            && error.kind() != ErrorKind::NotFound
        {
            tracing::warn!("a restart may lose or repeat a notification: the profile's folder `{FOLDER}`: {error}");
        }
        result.unwrap_or_default()
    }
}

fn create_file(folder: &Path, key: Key) -> io::Result<File> {
    if let Err(error) = owner_only::folder().create(folder)
        && error.kind() != ErrorKind::AlreadyExists
    {
        return Err(error);
    }
    owner_only::file().write(true).truncate(true).open(folder.join(file_name(key)))
}

fn lock_existing(path: &Path) -> io::Result<Option<File>> {
    let locked = lock(File::options().write(true).open(path)?);
    // Its holder may have finished between the opening and the locking.
    Ok(if path.exists() { locked } else { None })
}

fn lock(file: File) -> Option<File> {
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => None,
        // On a volume without locks, a repeated notification is better than a lost one.
        Ok(()) | Err(TryLockError::Error(_)) => Some(file),
    }
}

fn read_keys(folder: &Path) -> io::Result<BTreeSet<Key>> {
    let mut keys = BTreeSet::new();
    for entry in fs::read_dir(folder)? {
        let name = entry?.file_name();
        keys.extend(name.to_str().and_then(key_of));
    }
    Ok(keys)
}

fn file_name(key: Key) -> String {
    HEXLOWER.encode(&key.to_bytes())
}

fn key_of(name: &str) -> Option<Key> {
    let bytes = HEXLOWER.decode(name.as_bytes()).ok()?;
    let bytes: [u8; KEY_LEN] = bytes.try_into().ok()?;
    Some(Key::from_bytes(&bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn notification_that_another_program_holds_or_has_shown_is_not_taken_over() {
        let profile = tempfile::tempdir().unwrap();
        let spool = Spool::new(Some(profile.path()));
        let held = spool.add(Key::MIN).await.unwrap();
        assert!(spool.take_over(Key::MIN).await.is_none());

        // On Unix, the child of another test may share the file for a moment. Under Wine, `unlock` reports an error.
        #[cfg(unix)]
        held.unlock().unwrap();
        drop(held);
        assert!(spool.take_over(Key::MIN).await.is_some());
        spool.remove(Key::MIN).await;
        assert!(spool.take_over(Key::MIN).await.is_none());
    }
}
