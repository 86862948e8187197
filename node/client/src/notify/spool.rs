//! Remembers across a restart which notifications the desktop has yet to show. The node reports each only once.
//!
//! Each is an empty file that is named by its message's key. So programs that share a profile need no lock, and no text or name
//! outlives its message.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use distchat_crdt::KEY_LEN;
use distchat_node::Key;

use crate::system::owner_only;

const FOLDER: &str = "notifications";

pub(super) struct Spool {
    /// `None` for a profile in memory.
    folder: Option<PathBuf>,
}

impl Spool {
    pub(super) fn new(profile: Option<&Path>) -> Self {
        Self { folder: profile.map(|profile| profile.join(FOLDER)) }
    }

    pub(super) async fn add(&self, key: Key) {
        self.in_folder(move |folder| create_file(folder, key)).await;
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

fn create_file(folder: &Path, key: Key) -> io::Result<()> {
    if let Err(error) = owner_only::folder().create(folder)
        && error.kind() != ErrorKind::AlreadyExists
    {
        return Err(error);
    }
    owner_only::file().write(true).truncate(true).open(folder.join(file_name(key)))?;
    Ok(())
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
