//! Backups for a front end without a shell, and the record of what has been backed up. Everything here blocks.

pub mod record;

use std::path::{Path, PathBuf};

use crate::features::files::downloads;
use crate::features::service::Service;
use crate::rpc::Problem;
use distchat_node::Code;

/// Writes a backup to a new file among the user's downloads, and returns its path.
///
/// This runs `distchat backup` as a process of its own. The caller's process may run the node, and would lose its POSIX
/// locks by opening and closing the profile's files.
pub fn save_to_downloads(service: &Service) -> Result<PathBuf, Problem> {
    let path = unused_path(&destination()?, service.name());
    let output = service.command("backup").arg(&path).output().map_err(|error| {
        failed(&format!("DistributedChat may have been moved, so quit it and open it again ({error})"))
    })?;
    if output.status.success() {
        return Ok(path);
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    let reason = stderr.lines().rev().find_map(|line| line.strip_prefix("distchat: "));
    Err(failed(reason.unwrap_or("it was interrupted")))
}

/// Returns the folder for downloads, or else the home folder.
fn destination() -> Result<PathBuf, Problem> {
    downloads::folder_or_home().ok_or_else(|| failed("you have no home folder, so run `distchat backup FILE`"))
}

/// The name has no date, so that the attempt after a killed one uses the same name. `distchat backup` then removes the
/// temporary files that were left for that name.
fn unused_path(folder: &Path, profile: &str) -> PathBuf {
    let mut path = folder.join(format!("distchat-{profile}.backup"));
    let mut number = 1_u64;
    while path.symlink_metadata().is_ok() {
        number += 1;
        path = folder.join(format!("distchat-{profile}-{number}.backup"));
    }
    path
}

fn failed(reason: &str) -> Problem {
    Problem::new(Code::Backup, format!("no backup was made: {reason}"))
}
