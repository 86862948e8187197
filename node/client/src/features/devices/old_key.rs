//! What `retire` has left with the user's old key: direct messages, files, and teams that it has yet to leave.
//!
//! The profiles and the teams are read from the disk, so they are also known if an older release has replaced the key,
//! or runs the node.

use std::fs;
use std::path::Path;

use distchat_node::{AuthorId, Node, Team};
use serde::Deserialize;
use serde::de::IgnoredAny;
use tokio::task::spawn_blocking;

use crate::features::team::files;
use crate::rpc::Client;

/// The file in the new profile that says what `retire` has yet to do.
pub const RETIRING_FILE: &str = "retiring.json";
/// The longest name of a profile. `retire` shortens PROFILE so that `PROFILE-retired` fits.
const MAX_PROFILE_NAME: usize = 64;

/// The part of [`RETIRING_FILE`] of which the user is reminded.
#[derive(Deserialize)]
struct Pending {
    old: AuthorId,
    rooms: Vec<IgnoredAny>,
    #[serde(default)]
    teams: Vec<String>,
}

impl Pending {
    /// Also returns `None` if the file cannot be read, which `retire` itself reports.
    async fn read(node: &Client) -> Option<Self> {
        let path = node.directory()?.join(RETIRING_FILE);
        let bytes = spawn_blocking(move || fs::read(path)).await.ok()?.ok()?;
        serde_json::from_slice(&bytes).ok()
    }

    async fn waiting_teams(&self, node: &Client) -> Vec<String> {
        let mut waiting = Vec::new();
        for name in &self.teams {
            let is_done = node.team(name.clone()).await.is_ok_and(|team| is_known_to_lack(&team, self.old));
            if !is_done {
                waiting.push(name.clone());
            }
        }
        waiting
    }
}

/// Whether `retire` has waited only for teams, and their members have taken the old key out since.
pub async fn is_finished_by_others(node: &Client) -> bool {
    let Some(pending) = Pending::read(node).await else { return false };
    let has_only_teams = pending.rooms.is_empty() && !pending.teams.is_empty();
    has_only_teams && pending.waiting_teams(node).await.is_empty()
}

/// Says how to finish `retire`, if it waits for a team. Deletes [`RETIRING_FILE`] once others have finished it.
pub async fn teams_reminder(node: &Client) -> Option<String> {
    let directory = node.directory()?;
    if is_finished_by_others(node).await {
        let path = directory.join(RETIRING_FILE);
        let deleted = spawn_blocking(move || fs::remove_file(path)).await.ok()?;
        if let Err(error) = deleted {
            tracing::warn!(%error, "the file of a finished retirement stays until the next check");
        }
        return None;
    }
    let pending = Pending::read(node).await?;
    let waiting = pending.waiting_teams(node).await;
    if waiting.is_empty() {
        return None;
    }
    let teams = waiting.join(", ");
    let options = profile_options(directory)?;
    Some(format!(
        "your old key may still be in {teams}: when another member is online, stop DistributedChat here, and run \
         `distchat retire {options}` again"
    ))
}

/// Only a member learns who is in a team.
fn is_known_to_lack(team: &Team, key: AuthorId) -> bool {
    team.role.is_some() && team.members.iter().all(|member| member.person.author != key)
}

/// Says where the direct messages of the user's earlier keys are, if those profiles are on this computer.
pub async fn messages_hint(node: &Client) -> Option<String> {
    let directory = node.directory()?;
    let own_profile = directory.to_owned();
    let profiles = spawn_blocking(move || retired_profiles(&own_profile)).await.ok()??;
    if profiles.is_empty() {
        return None;
    }
    let mut commands = Vec::new();
    for name in profiles {
        let options = profile_options(&directory.with_file_name(name))?;
        commands.push(format!("`distchat {options}`"));
    }
    Some(format!(
        "direct messages and notes from before you replaced your key are kept apart: read and search them with {}; add \
         `web` to use a browser",
        commands.join(" or ")
    ))
}

/// Names the files that a team loses with the key of the node `old`, and the rooms that could not be checked.
pub async fn files_warnings(old: &Client, team: &Team) -> Vec<String> {
    let survey = files::survey(old, team, &[old.author()]).await;
    let lost = lost_files_warning(old, team, &survey.at_risk);
    lost.into_iter().chain(survey.unchecked_notice()).collect()
}

fn lost_files_warning(old: &Client, team: &Team, at_risk: &[files::FileAtRisk]) -> Option<String> {
    if at_risk.is_empty() {
        return None;
    }
    let names = files::names(at_risk);
    let options = profile_options(old.directory()?)?;
    Some(format!(
        "without your old key, {} lacks these files of yours, unless a colleague has downloaded them: {names}. Save those \
         that this computer has with `distchat get ROOM FILE {options}`, and share them again",
        team.name
    ))
}

/// Returns the options that choose the profile in a directory. Even the default name is given, since a setting may name another.
pub fn profile_options(directory: &Path) -> Option<String> {
    let name = directory.file_name()?.to_str()?;
    let data_dir = std::path::absolute(directory.parent()?).ok()?;
    let default_profile = Node::builder().directory().ok().flatten();
    let is_default_place = default_profile.is_some_and(|profile| profile.parent() == Some(data_dir.as_path()));
    if is_default_place {
        return Some(format!("--name {name}"));
    }
    let quote = if data_dir.to_string_lossy().contains(' ') { "\"" } else { "" };
    Some(format!("--name {name} --data-dir {quote}{}{quote}", data_dir.display()))
}

/// Returns the names of the profiles that `retire` has set aside next to this one, or `None` if that folder cannot be
/// read. Blocks.
pub fn retired_profiles(directory: &Path) -> Option<Vec<String>> {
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
