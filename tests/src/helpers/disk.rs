//! What a profile's folder contains.

use std::{
    fs,
    path::{Path, PathBuf},
};

use crate::Launch;

pub fn contains(bytes: &[u8], part: &str) -> bool {
    bytes.windows(part.len()).any(|window| window == part.as_bytes())
}

/// Whether the chat's memory has a text in it.
pub fn is_remembered(launch: &Launch, text: &str) -> bool {
    contains(&fs::read(launch.profile_dir().join("chat.cbor")).unwrap_or_default(), text)
}

/// Returns the files below a folder. Some may be gone by the time they are read.
pub fn files_below(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(folder) else { return Vec::new() };
    let mut paths = Vec::new();
    for entry in entries.flatten() {
        let path = entry.path();
        if path.is_dir() {
            paths.extend(files_below(&path));
        } else {
            paths.push(path);
        }
    }
    paths
}

pub fn size_of_folder(folder: &Path) -> u64 {
    files_below(folder).iter().filter_map(|file| file.metadata().ok()).map(|metadata| metadata.len()).sum()
}

/// Whether a word is in any file of a profile.
pub fn is_on_disk(launch: &Launch, word: &str) -> bool {
    let has_it = |bytes: Vec<u8>| bytes.windows(word.len()).any(|window| window == word.as_bytes());
    files_below(&launch.profile_dir()).iter().filter_map(|file| fs::read(file).ok()).any(has_it)
}
