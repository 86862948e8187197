//! What `retire` has left with the user's old key: direct messages, and teams that it has yet to leave.
//!
//! Both are read from the disk, so they are also known if an older release has replaced the key, or runs the node.

use std::fs;
use std::path::Path;

use serde::Deserialize;
use tokio::task::spawn_blocking;

use crate::rpc::Client;

/// The file in the new profile that says what `retire` has yet to do.
pub const RETIRING_FILE: &str = "retiring.json";
/// The longest name of a profile. `retire` shortens PROFILE so that `PROFILE-retired` fits.
const MAX_PROFILE_NAME: usize = 64;

/// The part of [`RETIRING_FILE`] of which the user is reminded.
#[derive(Deserialize)]
struct Pending {
    #[serde(default)]
    teams: Vec<String>,
}

/// Says how to finish `retire`, if it waits for a team.
pub async fn teams_reminder(node: &Client) -> Option<String> {
    let path = node.directory()?.join(RETIRING_FILE);
    // `retire` itself reports a file that cannot be read.
    let bytes = spawn_blocking(move || fs::read(path)).await.ok()?.ok()?;
    let Pending { teams } = serde_json::from_slice(&bytes).ok()?;
    if teams.is_empty() {
        return None;
    }
    Some(format!(
        "your old key is still in {}: when another member is online, stop DistributedChat here, and run `distchat \
         retire` again",
        teams.join(", ")
    ))
}

/// Says where the direct messages of the user's earlier keys are, if those profiles are on this computer.
pub async fn messages_hint(node: &Client) -> Option<String> {
    let directory = node.directory()?.to_owned();
    let profiles = spawn_blocking(move || retired_profiles(&directory)).await.ok()??;
    if profiles.is_empty() {
        return None;
    }
    let commands: Vec<String> = profiles.iter().map(|name| format!("`distchat --name {name}`")).collect();
    Some(format!(
        "direct messages and notes from before you replaced your key are kept apart: read and search them with {}",
        commands.join(" or ")
    ))
}

/// Returns the names of the profiles that `retire` has set aside next to this one, or `None` if that folder cannot be
/// read. Blocks.
fn retired_profiles(directory: &Path) -> Option<Vec<String>> {
    let profile = directory.file_name()?.to_str()?;
    let siblings = fs::read_dir(directory.parent()?).ok()?.flatten();
    let names = siblings.filter_map(|sibling| sibling.file_name().into_string().ok());
    let mut retired: Vec<String> = names.filter(|name| is_retired_from(name, profile)).collect();
    retired.sort();
    Some(retired)
}

/// Whether a name is `PROFILE-retired`, `PROFILE-retired-2` and so on.
fn is_retired_from(name: &str, profile: &str) -> bool {
    let Some((stem, ending)) = name.rsplit_once("-retired") else { return false };
    let is_numbered = ending.strip_prefix('-').is_some_and(|number| number.parse::<u32>().is_ok());
    let is_shortened = name.chars().count() == MAX_PROFILE_NAME && profile.starts_with(stem) && name != profile;
    (ending.is_empty() || is_numbered) && (stem == profile || is_shortened)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retired_profiles_are_known_by_name() {
        for name in ["ann-retired", "ann-retired-2"] {
            assert!(is_retired_from(name, "ann"), "{name}");
        }
        for name in ["ann", "an-retired", "anna-retired", "ann-retired.service", "ann-retired-bot"] {
            assert!(!is_retired_from(name, "ann"), "{name}");
        }
        assert!(is_retired_from(&format!("{}-retired", "a".repeat(56)), &"a".repeat(60)));
    }
}
