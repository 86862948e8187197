//! The user's folder for downloads.

use std::env;
use std::path::{Path, PathBuf};

const VARIABLE: &str = "XDG_DOWNLOAD_DIR";

/// Returns the folder that the environment or the desktop names, or else `~/Downloads`, or else the current one. Blocks.
pub(super) fn folder() -> PathBuf {
    let home = env::home_dir().unwrap_or_default();
    let given = env::var(VARIABLE).ok().and_then(|value| path(&value, &home));
    let usual = || of_desktop(&home).into_iter().chain([home.join("Downloads")]).find(|folder| folder.is_dir());
    given.or_else(usual).unwrap_or_else(|| ".".into())
}

/// Reads `user-dirs.dirs`, which has the assignments of a shell. There, the home directory means "none".
fn of_desktop(home: &Path) -> Option<PathBuf> {
    let config = env::var_os("XDG_CONFIG_HOME").map(PathBuf::from).filter(|folder| folder.is_absolute());
    let text = std::fs::read(config.unwrap_or_else(|| home.join(".config")).join("user-dirs.dirs")).ok()?;
    let text = String::from_utf8_lossy(&text);
    let value = text.lines().rev().find_map(|line| line.trim().strip_prefix(VARIABLE)?.strip_prefix('='))?;
    let (mut chars, mut unquoted) = (value.strip_prefix('"').unwrap_or(value).chars(), String::new());
    while let Some(c) = chars.next().filter(|c| *c != '"') {
        unquoted.extend(if c == '\\' { chars.next() } else { Some(c) });
    }
    path(&unquoted, home).filter(|folder| folder != home)
}

fn path(value: &str, home: &Path) -> Option<PathBuf> {
    let below_home = ["$HOME", "${HOME}", "~"].iter().find_map(|start| Path::new(value).strip_prefix(start).ok());
    Some(below_home.map_or_else(|| value.into(), |rest| home.join(rest))).filter(|path| path.is_absolute())
}
