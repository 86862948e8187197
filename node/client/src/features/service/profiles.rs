//! Which profiles a data directory has, and which process keeps each online. Everything here blocks.

use std::path::Path;
use std::{fmt, fs};

use serde::Serialize;

use super::folder;
use crate::features::files::readable_entries;

/// A process that holds a profile.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Holder {
    /// Windows lets nobody read a locked file, so the id may be unknown.
    pub(super) process: Option<u32>,
}

impl Holder {
    pub(super) fn of(profile: &Path) -> Option<Self> {
        let lock = profile.join("lock");
        if !folder::is_held(&lock) {
            return None;
        }
        let text = fs::read_to_string(&lock).unwrap_or_default();
        Some(Self { process: text.trim().parse().ok() })
    }

    /// Says how to end it.
    pub fn remedy(self) -> String {
        format!("close its terminal, or {}", how_to_end(self.process, "kill"))
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a chat, daemon or command")?;
        if let Some(process) = self.process {
            write!(f, " (process {process})")?;
        }
        Ok(())
    }
}

/// Tells the user how to end a process. `kill` is the command to suggest on Unix.
pub(super) fn how_to_end(process: Option<u32>, kill: &str) -> String {
    match process {
        Some(process) if cfg!(windows) => format!("run `taskkill /F /PID {process}`"),
        Some(process) => format!("run `{kill} {process}`"),
        None => "end distchat in your system's task manager".to_owned(),
    }
}

#[derive(Debug, Serialize)]
pub struct Profile {
    pub name: String,
    pub directory: String,
    pub holder: Option<Holder>,
}

/// Returns the profiles of a data directory, by name.
pub(super) fn list(data_dir: &Path) -> Vec<Profile> {
    let entries = readable_entries(data_dir);
    let has_data =
        |entry: &fs::DirEntry| ["key", "history.sqlite3"].iter().any(|file| entry.path().join(file).exists());
    let mut profiles = Vec::new();
    for entry in entries.filter(has_data) {
        profiles.push(Profile {
            name: entry.file_name().display().to_string(),
            directory: entry.path().display().to_string(),
            holder: Holder::of(&entry.path()),
        });
    }
    profiles.sort_by(|a, b| a.name.cmp(&b.name));
    profiles
}
