//! What systemd and launchd have in common: an entry is a file, and a tool controls it. Everything here blocks.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::entry::{LoginEntry, MARK};
use super::{failed, folder, unusable};
use crate::base::system::System;
use crate::rpc::Problem;

pub(super) fn home() -> Result<PathBuf, Problem> {
    std::env::home_dir().filter(|home| home.is_absolute()).ok_or_else(|| failed("there is no home folder: set HOME"))
}

pub(super) fn find(path: &Path) -> Option<String> {
    path.exists().then(|| path.display().to_string())
}

/// Fails if the user has put a file of their own in the entry's place.
pub(super) fn check_own(path: &Path) -> Result<(), Problem> {
    if path.exists() && !fs::read_to_string(path).map_err(unusable(path))?.contains(MARK) {
        return Err(failed(format!("{} was not written by distchat, and stays: move it away first", path.display())));
    }
    Ok(())
}

pub(super) fn write(path: &Path, entry: &LoginEntry) -> Result<(), Problem> {
    check_own(path)?;
    fs::create_dir_all(path.parent().unwrap_or(path)).map_err(unusable(path))?;
    folder::replace(path, &entry.text(System::CURRENT)?)
}

/// Runs a tool, and returns its output.
pub(super) fn run(tool: &str, arguments: &[&str]) -> Result<String, Problem> {
    let output = Command::new(tool).args(arguments).output().map_err(|error| failed(format!("{tool}: {error}")))?;
    let out = String::from_utf8_lossy(&output.stdout);
    if output.status.success() {
        return Ok(out.into_owned());
    }
    let error = String::from_utf8_lossy(&output.stderr);
    let said = error.lines().chain(out.lines()).collect::<Vec<_>>().join(" ");
    let cause = if said.is_empty() { output.status.to_string() } else { said };
    Err(failed(format!("{tool}: {cause}")))
}
