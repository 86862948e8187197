//! Names and patterns as people type them: case does not matter, nor whether an accent is a character of its own.

use std::fs;
use std::path::{Path, PathBuf};

use unicode_normalization::UnicodeNormalization;

use crate::client::rpc::Problem;

/// A name with `*`, `?` or `[a-z]`. None of these stands for a `/`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Pattern(glob::Pattern);

impl Pattern {
    pub(crate) fn new(text: &str) -> Result<Self, Problem> {
        let wrong = |error: glob::PatternError| Problem::new("usage", format!("{text} is no pattern: {}", error.msg));
        glob::Pattern::new(&fold(text)).map(Self).map_err(wrong)
    }

    /// Returns the pattern that a word is, if it has a wildcard.
    pub(super) fn in_word(word: &str) -> Option<Self> {
        word.contains(['*', '?', '[']).then(|| Self::new(word).ok()).flatten()
    }

    pub(super) fn hidden() -> Self {
        Self(glob::Pattern::new(".*").unwrap_or_default())
    }

    pub(super) fn matches(&self, name: &str) -> bool {
        let options = glob::MatchOptions { require_literal_separator: true, ..glob::MatchOptions::new() };
        self.0.matches_with(&fold(name), options)
    }
}

pub(crate) fn fold(name: &str) -> String {
    name.to_lowercase().nfc().collect()
}

/// Returns the files that a path with wildcards stands for, by name. As in a shell, a hidden name needs its dot. Folders
/// are left out, because they are never guessed. Blocks.
pub(crate) fn files(path: &Path) -> Vec<PathBuf> {
    let mut found = vec![PathBuf::new()];
    for part in path.components() {
        let word = part.as_os_str().to_string_lossy();
        let pattern = Pattern::in_word(&word);
        let below = |folder: &PathBuf| match &pattern {
            Some(pattern) if !folder.join(part).exists() => {
                let entries = fs::read_dir(Path::new(".").join(folder)).into_iter().flatten().flatten();
                let fits = |name: &str| pattern.matches(name) && (word.starts_with('.') || !name.starts_with('.'));
                let names = entries.map(|entry| entry.file_name()).filter(|name| fits(&name.to_string_lossy()));
                names.map(|name| folder.join(name)).collect()
            }
            _ => vec![folder.join(part)],
        };
        found = found.iter().flat_map(below).collect();
    }
    found.retain(|path| path.is_file());
    found.sort();
    found
}
