//! Paths of Windows between double quotes, where TOML reads `\t` as a tab, and `\U` as the start of a number.

use std::path::Path;

use toml::de::DeTable;

use super::file::ConfigEntry;
use crate::cli::tilde;

pub(super) const ADVICE: &str = r"between double quotes, a backslash begins an escape such as \n: put the value in single quotes, as in 'C:\Users\ana', or double each backslash";

/// The options that name a folder.
const FOLDERS: [&str; 3] = [PROFILES, "run-dir", "download-dir"];
const PROFILES: &str = "data-dir";

/// What to do with a folder whose backslashes have become control characters. Each variant has the message for the user.
pub(super) enum GarbledFolder {
    /// It exists under that name, and may hold the user's files.
    Use(String),
    /// The default does no harm, and commands that never need this folder keep working.
    Ignore(String),
    /// The default would lead to another profile.
    Refuse(String),
}

impl GarbledFolder {
    /// Returns `None` if the entry is no folder, or not garbled. Blocks.
    pub(super) fn of(file: &Path, entry: &ConfigEntry) -> Option<Self> {
        let ConfigEntry { key, line, value } = entry;
        let folder = value.texts().next()?;
        if !FOLDERS.contains(&key.as_str()) || !folder.contains(char::is_control) {
            return None;
        }
        let problem = format!("{}, line {line}: `{key}` has a tab, a line break or the like", file.display());
        let folder = Path::new(&folder);
        let exists = folder.is_dir() || tilde::expand(folder).is_some_and(|expanded| expanded.is_dir());
        Some(if exists {
            Self::Use(format!("{problem}, and is used since such a folder exists; {ADVICE}"))
        } else if key == PROFILES {
            Self::Refuse(format!("{problem}; {ADVICE}"))
        } else {
            Self::Ignore(format!("{problem}, and is ignored; {ADVICE}"))
        })
    }
}

/// Whether a line that is not TOML has no other fault than its backslashes.
pub(super) fn are_only_fault(line: &str) -> bool {
    let doubled = line.replace('\\', r"\\");
    DeTable::parse(line).is_err() && DeTable::parse(&doubled).is_ok()
}
