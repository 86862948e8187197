//! Paths of Windows between double quotes, where TOML reads `\t` as a tab, and `\U` as the start of a number.

use std::path::Path;

use toml::de::DeTable;

use super::file::ConfigEntry;
use crate::cli::tilde;

pub(super) const ADVICE: &str = r"between double quotes, a backslash begins an escape such as \n: put the value in single quotes, as in 'C:\Users\ana', or double each backslash";

/// What to do with a path whose backslashes have become control characters. Each variant has the message for the user.
pub(super) enum GarbledPath {
    Use(String),
    Ignore(String),
    Refuse(String),
}

impl GarbledPath {
    /// Returns `None` if the entry is no path, or not garbled. Blocks.
    pub(super) fn of(file: &Path, entry: &ConfigEntry) -> Option<Self> {
        let ConfigEntry { key, line, value } = entry;
        let path = value.texts().next()?;
        if !path.contains(char::is_control) {
            return None;
        }
        let problem = format!("{}, line {line}: `{key}` has a tab, a line break or the like", file.display());
        let is_garbled_drive = path.get(1..).is_some_and(|rest| rest.starts_with(':'));
        let folder = Path::new(&path);
        let exists = folder.is_dir() || tilde::expand(folder).is_some_and(|expanded| expanded.is_dir());
        match key.as_str() {
            // The default would lead to another profile.
            "data-dir" if !exists => Some(Self::Refuse(format!("{problem}; {ADVICE}"))),
            // Commands that save no file must keep working.
            "download-dir" if !exists => Some(Self::Ignore(format!("{problem}, and is ignored; {ADVICE}"))),
            // A run directory keeps its profiles apart from others, and may be gone after each reboot.
            "data-dir" | "download-dir" | "run-dir" => Some(Self::Use(format!("{problem}; {ADVICE}"))),
            // A command may have several lines, so only a path such as `C:\tools` gets the warning.
            "notify-command" if is_garbled_drive => Some(Self::Use(format!("{problem}; {ADVICE}"))),
            _ => None,
        }
    }
}

/// Whether a line that is not TOML has no other fault than its backslashes.
pub(super) fn are_only_fault(line: &str) -> bool {
    let doubled = line.replace('\\', r"\\");
    DeTable::parse(line).is_err() && DeTable::parse(&doubled).is_ok()
}
