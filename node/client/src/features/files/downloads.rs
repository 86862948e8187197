//! The user's folder for downloads.

use std::env;
use std::path::{Path, PathBuf};

const VARIABLE: &str = "XDG_DOWNLOAD_DIR";

/// Returns the folder that the environment or the desktop names, or else `~/Downloads`, or else the current one. Blocks.
pub(crate) fn folder() -> PathBuf {
    find().unwrap_or_else(|| ".".into())
}

/// Like [`folder`], but falls back to the home folder. That is for private data, since the current folder might be shared,
/// or under version control. Blocks.
pub(crate) fn folder_or_home() -> Option<PathBuf> {
    find().filter(|folder| folder.is_absolute()).or_else(env::home_dir)
}

fn find() -> Option<PathBuf> {
    let home = env::home_dir().unwrap_or_default();
    if let Ok(value) = env::var(VARIABLE)
        && let Some(folder) = absolute_path(&value, &home)
    {
        return Some(folder);
    }
    if let Some(folder) = of_desktop(&home)
        && folder.is_dir()
    {
        return Some(folder);
    }
    let usual = home.join("Downloads");
    usual.is_dir().then_some(usual)
}

/// Reads `user-dirs.dirs`, which has the assignments of a shell. A folder that is set to the home directory is switched off.
fn of_desktop(home: &Path) -> Option<PathBuf> {
    let config = env::var_os("XDG_CONFIG_HOME").map(PathBuf::from).filter(|folder| folder.is_absolute());
    let text = std::fs::read(config.unwrap_or_else(|| home.join(".config")).join("user-dirs.dirs")).ok()?;
    let text = String::from_utf8_lossy(&text);
    let value = text.lines().rev().find_map(|line| line.trim().strip_prefix(VARIABLE)?.strip_prefix('='))?;
    absolute_path(&unquote(value), home).filter(|folder| folder != home)
}

fn unquote(value: &str) -> String {
    let mut unquoted = String::new();
    let mut chars = value.strip_prefix('"').unwrap_or(value).chars();
    while let Some(character) = chars.next() {
        match character {
            '"' => break,
            '\\' => unquoted.extend(chars.next()),
            _ => unquoted.push(character),
        }
    }
    unquoted
}

fn absolute_path(value: &str, home: &Path) -> Option<PathBuf> {
    let below_home = ["$HOME", "${HOME}", "~"].iter().find_map(|start| Path::new(value).strip_prefix(start).ok());
    let path = match below_home {
        Some(rest) => home.join(rest),
        None => PathBuf::from(value),
    };
    path.is_absolute().then_some(path)
}
