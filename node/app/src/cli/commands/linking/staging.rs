//! The folder in which the page links a new profile, while the present one goes on running. What touches the disk blocks.
//!
//! The invariant: the present profile is only ever renamed, and a linked one is deleted only at the user's request.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use distchat_node::RoomName;
use distchat_node::durable::{self, sync_name};
use serde::{Deserialize, Serialize};

use super::free_path;

/// No profile's name begins with a dot, so this cannot collide with the new profile beside it.
const RECORD_FILE: &str = ".granted.json";

/// What the other device has sent with the key. It is stored so that copying can be repeated after a kill.
#[derive(Serialize, Deserialize)]
pub(super) struct GrantRecord {
    pub(super) from: String,
    pub(super) joined: Vec<RoomName>,
    pub(super) left: Vec<RoomName>,
    /// What could not be copied. `None` until copying has ended.
    pub(super) missing: Option<Vec<String>>,
}

pub(super) struct Staging {
    present: PathBuf,
    /// A data directory of its own, so that the new profile has its final name from the start.
    data_dir: PathBuf,
    new: PathBuf,
}

impl Staging {
    pub(super) fn beside(present: PathBuf, name: &str) -> Self {
        let data_dir = present.with_file_name(format!(".{name}.linking"));
        let new = data_dir.join(name);
        Self { present, data_dir, new }
    }

    pub(super) fn data_dir(&self) -> &Path {
        &self.data_dir
    }

    /// Whether a profile with the user's key waits here.
    pub(super) fn is_linked(&self) -> bool {
        self.new.exists() && self.data_dir.join(RECORD_FILE).exists()
    }

    pub(super) fn read_record(&self) -> io::Result<GrantRecord> {
        let json = fs::read(self.data_dir.join(RECORD_FILE))?;
        Ok(serde_json::from_slice(&json)?)
    }

    pub(super) fn write_record(&self, record: &GrantRecord) -> io::Result<()> {
        let json = serde_json::to_vec(record)?;
        durable::write(&self.data_dir.join(RECORD_FILE), &json)
    }

    /// The record goes first, so that a half-deleted profile never counts as linked.
    pub(super) fn discard(&self) -> io::Result<()> {
        unless_missing(fs::remove_file(self.data_dir.join(RECORD_FILE)))?;
        unless_missing(fs::remove_dir_all(&self.data_dir))
    }

    /// Puts the new profile in the place of the present one, and returns where that is kept. Neither may be running.
    pub(super) fn swap(&self) -> io::Result<PathBuf> {
        distchat_web::hand_over_page(&self.present, &self.new)?;
        let kept = free_path(&self.present, "before-link");
        fs::rename(&self.present, &kept)?;
        if let Err(error) = fs::rename(&self.new, &self.present) {
            fs::rename(&kept, &self.present)?;
            return Err(error);
        }
        if let Err(error) = sync_name(&self.present) {
            tracing::warn!(%error, "after a power failure, linking may have to be finished again");
        }
        Ok(kept)
    }
}

fn unless_missing(removed: io::Result<()>) -> io::Result<()> {
    match removed {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
