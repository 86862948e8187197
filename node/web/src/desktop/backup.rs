//! Making a backup. It contains the user's secret key, so it goes straight to this computer's disk, and never to a browser.

use std::path::Path;

use distchat_client::features::backup;
use distchat_client::features::backup::record::BackupRecord;
use distchat_client::features::files::blocking;
use distchat_client::rpc::{Client, Problem, operations};
use distchat_node::{Role, Team, TeamStanding};

use crate::calls::Caller;
use crate::lines::escaped;

operations! {
    impl Caller, without stubs;

    /// Returns the path of the new file. A phone is refused.
    #[operation("make-backup", Once, page = Owner)]
    fn make_backup(&self) -> String {
        let service = self.service()?.clone();
        let path = blocking(move || backup::save_to_downloads(&service)).await?;
        Ok(escaped(&path.display().to_string()))
    }
}

/// Returns the names of the teams that the user owns, and that no backup would give back to them.
pub(crate) async fn teams_at_risk(node: &Client, teams: &[Team]) -> Result<Vec<String>, Problem> {
    let Some(profile) = node.directory().map(Path::to_owned) else { return Ok(Vec::new()) };
    let record = blocking(move || Ok(BackupRecord::load(&profile))).await?;
    let mut at_risk = Vec::new();
    for team in teams {
        let is_owner = team.standing == TeamStanding::Member && team.role == Some(Role::Owner);
        let is_covered = record.as_ref().is_some_and(|record| record.covers(node.author(), &team.name));
        if is_owner && !is_covered {
            at_risk.push(team.name.clone());
        }
    }
    Ok(at_risk)
}
