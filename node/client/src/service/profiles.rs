//! Which profiles a data directory has, and which process keeps each online. Everything here blocks.

use std::path::Path;
use std::{fmt, fs};

use serde::Serialize;

use super::folder;

/// A process that holds a profile.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Holder {
    /// Windows lets nobody read a locked file, so the id may be unknown.
    pub(super) process: Option<u32>,
}

impl Holder {
    pub(super) fn of(profile: &Path) -> Option<Self> {
        let lock = profile.join("lock");
        let process = || fs::read_to_string(&lock).ok()?.trim().parse().ok();
        folder::is_held(&lock).then(|| Self { process: process() })
    }

    /// Says how to end it.
    pub fn remedy(self) -> String {
        format!("close its terminal, or {}", how_to_end(self.process, "kill"))
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a chat, daemon or command")?;
        self.process.map_or(Ok(()), |process| write!(f, " (process {process})"))
    }
}

/// `kill` is the command for Unix.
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
    let entries = fs::read_dir(data_dir).into_iter().flatten().flatten();
    let has_data = |entry: &fs::DirEntry| ["key", "history.sqlite3"].iter().any(|it| entry.path().join(it).exists());
    let mut profiles = Vec::from_iter(entries.filter(has_data).map(|entry| Profile {
        name: entry.file_name().display().to_string(),
        directory: entry.path().display().to_string(),
        holder: Holder::of(&entry.path()),
    }));
    profiles.sort_by(|a, b| a.name.cmp(&b.name));
    profiles
}
