//! What the full-screen chat remembers from one run to the next: the typed lines, each room's draft, and the room on the
//! screen. What all front ends share is the node's: see [`distchat_node::ProfileState`].
//!
//! It is kept in the profile's directory, and is only a convenience: if the file cannot be read, the user is told, and
//! a new one begins. Several chats of one profile share the file. Each writes what it has changed itself, and leaves
//! the rest as it is.

pub mod erase;

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use distchat_node::durable;
use distchat_node::{Key, RoomName};
use serde::{Deserialize, Serialize};

/// How many typed lines are remembered.
pub const MOST_TYPED: usize = 500;
const FILE: &str = "chat.cbor";
/// The lock file. A chat holds its lock while it changes the memory.
const LOCK_FILE: &str = "chat.lock";
/// The maximum size of the file in bytes. A larger one was not written by this program.
const MAX_FILE_BYTES: u64 = 16 << 20;

/// What the chat remembers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Memory {
    /// The lines that were typed, oldest first.
    pub typed: Vec<String>,
    /// The rooms, by name.
    pub rooms: BTreeMap<String, RoomMemory>,
    /// The room that was on the screen.
    pub current: Option<String>,
}

/// What this chat has last written to the file, and whether the last attempt failed. What is missing is written the
/// next time.
#[derive(Clone, Debug)]
pub struct MemoryWriter {
    last_written: Arc<Mutex<Memory>>,
    has_failed: Arc<AtomicBool>,
}

impl MemoryWriter {
    pub fn new(memory: Memory) -> Self {
        Self { last_written: Arc::new(Mutex::new(memory)), has_failed: Arc::default() }
    }

    /// Whether the last attempt to write failed.
    pub fn is_behind(&self) -> bool {
        self.has_failed.load(Ordering::Relaxed)
    }

    /// Returns the lines that another program has erased from the file. Blocks.
    pub fn erased(&self, directory: &Path) -> Vec<String> {
        let last_written = self.last_written.lock().unwrap_or_else(PoisonError::into_inner);
        let Ok(file) = Memory::read(directory) else { return Vec::new() };
        last_written.typed.iter().filter(|line| !file.typed.contains(line)).cloned().collect()
    }

    /// Writes what has changed since the last time. Blocks.
    ///
    /// # Errors
    /// Of several failures in a row, only the first is returned, so that the user is told once.
    pub fn write(&self, memory: &Memory, directory: &Path) -> Result<(), String> {
        // A poisoned value can be used: it changes only after everything that may fail.
        let mut last_written = self.last_written.lock().unwrap_or_else(PoisonError::into_inner);
        let written = memory.write(&last_written, directory);
        if written.is_ok() {
            last_written.clone_from(memory);
        }
        let had_failed = self.has_failed.swap(written.is_err(), Ordering::Relaxed);
        if had_failed { Ok(()) } else { written }
    }
}

/// What the chat remembers of a room.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RoomMemory {
    /// The text that was being typed.
    pub draft: String,
    /// The selected message, which the text may answer.
    pub selected: Option<Key>,
    /// The thread in which the text was being typed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub thread: Option<Key>,
    /// Fields that earlier releases wrote. They are preserved, because the node may not have migrated them yet.
    #[serde(flatten)]
    released: BTreeMap<String, ciborium::Value>,
}

impl Memory {
    /// Reads the memory from `directory`. Blocks.
    ///
    /// # Errors
    /// If the file exists but cannot be read. The text says why.
    pub fn read(directory: &Path) -> Result<Self, String> {
        let path = directory.join(FILE);
        let read = || {
            let file = std::fs::File::open(&path)?;
            if file.metadata()?.len() > MAX_FILE_BYTES {
                return Err(ErrorKind::FileTooLarge.into());
            }
            ciborium::from_reader(std::io::BufReader::new(file))
                .map_err(|error| std::io::Error::other(error.to_string()))
        };
        match read() {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Self::default()),
            read => read.map(Self::with_aliases).map_err(|error| {
                format!("{} cannot be read ({error}): drafts and typed lines are lost", path.display())
            }),
        }
    }

    /// Replaces the full names that release 0.4 has stored, which must not be shown. A full name displays as its alias.
    fn with_aliases(mut self) -> Self {
        let alias = |name: String| match RoomName::parse(&name) {
            Ok(room) if room.is_secret() => room.to_string(),
            _ => name,
        };
        self.rooms = self.rooms.into_iter().map(|(name, room)| (alias(name), room)).collect();
        self.current = self.current.map(alias);
        self
    }

    /// Writes what has changed since `before`. Whatever happens, either the old or the new file is there afterwards.
    /// Blocks, also while another chat writes.
    pub fn write(&self, before: &Self, directory: &Path) -> Result<(), String> {
        let path = directory.join(FILE);
        self.merge_into_file(before, directory)
            .map_err(|error| format!("{} cannot be written: {error}", path.display()))
    }

    fn merge_into_file(&self, before: &Self, directory: &Path) -> std::io::Result<()> {
        let lock = create_private(&directory.join(LOCK_FILE))?;
        lock.lock()?;
        let memory = match Self::read(directory) {
            Ok(in_file) => self.apply_changes_since(before, in_file),
            // If the file cannot be read, the user was told when the chat began. Everything known here replaces it.
            Err(_) => self.clone(),
        };
        let mut bytes = Vec::new();
        ciborium::into_writer(&memory, &mut bytes).map_err(|error| std::io::Error::other(error.to_string()))?;
        durable::write(&directory.join(FILE), &bytes)
    }

    /// Returns what the file has now, with the changes that this chat has made since `before`.
    fn apply_changes_since(&self, before: &Self, mut in_file: Self) -> Self {
        let (staying, erased): (Vec<_>, Vec<_>) =
            before.typed.iter().cloned().partition(|line| self.typed.contains(line));
        in_file.typed.retain(|line| !erased.contains(line));
        in_file.typed.extend_from_slice(typed_since(&self.typed, &staying));
        let too_many = in_file.typed.len().saturating_sub(MOST_TYPED);
        in_file.typed.drain(..too_many);
        if self.current != before.current {
            in_file.current.clone_from(&self.current);
        }
        let was_removed_here = |name: &String| before.rooms.contains_key(name) && !self.rooms.contains_key(name);
        in_file.rooms.retain(|name, _| !was_removed_here(name));
        let nothing = RoomMemory::default();
        for (name, room) in &self.rooms {
            let before = before.rooms.get(name).unwrap_or(&nothing);
            if room != before {
                let room_in_file = in_file.rooms.entry(name.clone()).or_default();
                if room.draft != before.draft {
                    room_in_file.draft.clone_from(&room.draft);
                }
                if room.selected != before.selected {
                    room_in_file.selected = room.selected;
                }
                if room.thread != before.thread {
                    room_in_file.thread = room.thread;
                }
            }
        }
        in_file
    }
}

/// Returns the lines typed since `before`. The oldest may have been dropped: from `[a, b]` to `[b, c]`, it is `[c]`.
fn typed_since<'a>(now: &'a [String], before: &[String]) -> &'a [String] {
    for forgotten in 0..before.len() {
        if let Some(new_lines) = now.strip_prefix(&before[forgotten..]) {
            return new_lines;
        }
    }
    now
}

fn create_private(path: &PathBuf) -> std::io::Result<std::fs::File> {
    crate::base::system::owner_only::file().write(true).truncate(true).open(path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use distchat_samples::line;

    #[test]
    fn memory_round_trips() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(Memory::read(directory.path()), Ok(Memory::default()));
        let room =
            RoomMemory { draft: "half a".to_owned(), selected: Some(line(1, "ana", "x").key), ..RoomMemory::default() };
        let memory = Memory {
            typed: vec!["one".to_owned()],
            rooms: [("general".to_owned(), room)].into(),
            current: Some("general".to_owned()),
        };
        memory.write(&Memory::default(), directory.path()).unwrap();
        assert_eq!(Memory::read(directory.path()), Ok(memory.clone()));
        std::fs::write(directory.path().join(FILE), b"\xff").unwrap();
        assert!(Memory::read(directory.path()).unwrap_err().contains(FILE));
        memory.write(&Memory::default(), directory.path()).unwrap();
        assert_eq!(Memory::read(directory.path()), Ok(memory));
    }

    #[test]
    fn failed_write_is_retried_later() {
        let directory = tempfile::tempdir().unwrap();
        let typed =
            |lines: &[&str]| Memory { typed: lines.iter().map(ToString::to_string).collect(), ..Memory::default() };
        let kept = MemoryWriter::new(Memory::default());
        let blocked = directory.path().join(format!("{FILE}.tmp"));
        std::fs::create_dir(&blocked).unwrap();
        assert!(kept.write(&typed(&["one"]), directory.path()).unwrap_err().contains(FILE));
        assert_eq!(kept.write(&typed(&["one", "two"]), directory.path()), Ok(()), "it is told once");
        assert!(kept.is_behind());
        std::fs::remove_dir(&blocked).unwrap();
        assert_eq!(kept.write(&typed(&["one", "two"]), directory.path()), Ok(()));
        assert!(!kept.is_behind());
        assert_eq!(Memory::read(directory.path()), Ok(typed(&["one", "two"])));
    }

    #[test]
    fn state_of_a_released_chat_stays_in_the_file() {
        let directory = tempfile::tempdir().unwrap();
        let released = include_bytes!("../../../../../tests/data/release-0.4/profile/chat.cbor");
        std::fs::write(directory.path().join(FILE), released).unwrap();
        let before = Memory::read(directory.path()).unwrap();
        let mut after = before.clone();
        let room = after.rooms.get_mut("general").unwrap();
        assert!(room.released.keys().eq(["muted", "place", "read"]));
        room.draft = "another".to_owned();
        after.write(&before, directory.path()).unwrap();
        assert_eq!(Memory::read(directory.path()), Ok(after));
    }

    #[test]
    fn two_chats_of_one_profile_merge_their_memory() {
        let directory = tempfile::tempdir().unwrap();
        let room = |draft: &str| RoomMemory { draft: draft.to_owned(), ..RoomMemory::default() };
        let memory = |typed: &[&str], rooms: &[(&str, RoomMemory)]| Memory {
            typed: typed.iter().map(ToString::to_string).collect(),
            rooms: rooms.iter().map(|(name, room)| (name.to_string(), room.clone())).collect(),
            current: None,
        };
        let both = memory(&["one"], &[("a", room("")), ("b", room("b")), ("c", room("c"))]);
        both.write(&Memory::default(), directory.path()).unwrap();
        // One of them forgets a room.
        let left = memory(&["one", "left"], &[("a", room("to a")), ("b", room("b"))]);
        let right = memory(&["one", "right"], &[("a", room("")), ("b", room("to b")), ("c", room("c"))]);
        left.write(&both, directory.path()).unwrap();
        right.write(&both, directory.path()).unwrap();
        let expect = memory(&["one", "left", "right"], &[("a", room("to a")), ("b", room("to b"))]);
        assert_eq!(Memory::read(directory.path()), Ok(expect));
    }

    #[test]
    fn new_input_history_is_found_after_old_lines_are_dropped() {
        let lines = |lines: &str| lines.chars().map(String::from).collect::<Vec<_>>();
        for (before, now, since) in
            [("", "ab", "ab"), ("ab", "ab", ""), ("ab", "abc", "c"), ("abc", "bcd", "d"), ("abc", "xyz", "xyz")]
        {
            assert_eq!(typed_since(&lines(now), &lines(before)), lines(since), "{before:?} {now:?}");
        }
    }
}
