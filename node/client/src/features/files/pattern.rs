//! Names and patterns as people type them. It does not matter whether an accent is a character of its own, or which kind
//! of space a name has. Case is ignored, too, except in a pattern that chooses files to share: see `Pattern::for_disk`.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use unicode_normalization::UnicodeNormalization;

use super::readable_entries;

/// A name with `*`, `?` or `[a-z]`. None of these stands for a `/`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pattern {
    glob: glob::Pattern,
    ignores_case: bool,
}

impl Pattern {
    pub(super) fn new(text: &str) -> Option<Self> {
        Some(Self { glob: glob::Pattern::new(&fold(text)).ok()?, ignores_case: true })
    }

    /// Returns the pattern that a word is, if it has a wildcard.
    pub(super) fn in_word(word: &str) -> Option<Self> {
        let has_wildcard = word.contains(['*', '?', '[']);
        if has_wildcard { Self::new(word) } else { None }
    }

    /// Like [`Self::in_word`], for the user's own files. Case is ignored only on Windows and macOS, as their file systems do.
    fn for_disk(word: &str) -> Option<Self> {
        let pattern = Self::in_word(word)?;
        if cfg!(any(windows, target_os = "macos")) {
            return Some(pattern);
        }
        Some(Self { glob: glob::Pattern::new(&as_typed(word)).ok()?, ignores_case: false })
    }

    pub(super) fn matches(&self, name: &str) -> bool {
        let options = glob::MatchOptions { require_literal_separator: true, ..glob::MatchOptions::new() };
        let name = if self.ignores_case { fold(name) } else { as_typed(name) };
        self.glob.matches_with(&name, options)
    }
}

/// Returns a name in lower case and as it would be typed, for comparisons.
pub fn fold(name: &str) -> String {
    as_typed(&name.to_lowercase())
}

/// Returns what somebody types who reads a name. macOS has a narrow space in the name of every screenshot.
fn as_typed(name: &str) -> String {
    let on_keyboard = |c: char| match c {
        // The soft hyphen, and characters without width.
        '\u{ad}' | '\u{200b}' | '\u{2060}' | '\u{feff}' => None,
        // Hyphens, dashes and the minus sign.
        '\u{2010}'..='\u{2014}' | '\u{2212}' => Some('-'),
        // Curly apostrophes.
        '\u{2018}' | '\u{2019}' => Some('\''),
        _ if c.is_whitespace() => Some(' '),
        _ => Some(c),
    };
    name.chars().filter_map(on_keyboard).nfc().collect()
}

/// For a path that does not exist, returns the only file whose name looks the same. Blocks.
pub(super) fn lookalike(path: &Path) -> Option<PathBuf> {
    let typed = as_typed(path.file_name()?.to_str()?);
    let names = names_in(path.parent()?);
    let mut alike = names.filter(|name| name.to_str().is_some_and(|name| as_typed(name) == typed));
    let found = path.with_file_name(alike.next()?);
    let is_unique = alike.next().is_none();
    if is_unique && found.is_file() { Some(found) } else { None }
}

/// Returns the files that a path with wildcards stands for, sorted by name. As in a shell, a hidden name needs its dot.
/// Folders are left out, because a folder is shared only if the user names it. Blocks.
pub fn files(path: &Path) -> Vec<PathBuf> {
    let mut found = vec![PathBuf::new()];
    for component in path.components() {
        let word = component.as_os_str().to_string_lossy();
        let pattern = Pattern::for_disk(&word);
        let includes_hidden = word.starts_with('.');
        let mut below = Vec::new();
        for folder in &found {
            let literal = folder.join(component);
            match &pattern {
                // A name that exists is no pattern, even if it looks like one.
                Some(pattern) if !literal.exists() => below.extend(matching_entries(folder, pattern, includes_hidden)),
                _ => below.push(literal),
            }
        }
        found = below;
    }
    found.retain(|path| path.is_file());
    found.sort();
    found
}

fn matching_entries(folder: &Path, pattern: &Pattern, includes_hidden: bool) -> Vec<PathBuf> {
    let fits = |name: &str| pattern.matches(name) && (includes_hidden || !name.starts_with('.'));
    names_in(folder).filter(|name| fits(&name.to_string_lossy())).map(|name| folder.join(name)).collect()
}

/// Lists a folder. The empty path stands for the current one.
fn names_in(folder: &Path) -> impl Iterator<Item = OsString> + use<> {
    readable_entries(&Path::new(".").join(folder)).map(|entry| entry.file_name())
}
