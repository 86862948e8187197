//! Records which of the user's teams the newest backup has, so that the page knows when to remind them of a new one.
//! Everything here blocks.

use std::fs;
use std::io;
use std::path::Path;

use distchat_node::durable;
use distchat_node::{AuthorId, inspect};
use serde::{Deserialize, Serialize};

/// The record's name in the profile.
pub const FILE: &str = "backed-up.json";

/// The key and the teams in a backup. A backup restores a membership only if it has both the team and today's key.
#[derive(Debug, Serialize, Deserialize)]
pub struct BackupRecord {
    author: AuthorId,
    teams: Vec<String>,
}

impl BackupRecord {
    /// Describes a backup of the profile as it is now. `None` if it has no team, or its account is damaged.
    pub fn of_profile(profile: &Path) -> Option<Self> {
        let (author, teams) = inspect::memberships(profile).ok().flatten()?;
        Some(Self { author, teams })
    }

    /// A damaged record counts as none, which only brings the reminder back.
    pub fn load(profile: &Path) -> Option<Self> {
        let json = fs::read(profile.join(FILE)).ok()?;
        serde_json::from_slice(&json).ok()
    }

    /// A failure is only logged, because the backup itself is complete.
    pub fn save(&self, profile: &Path) {
        if let Err(error) = self.write(&profile.join(FILE)) {
            tracing::warn!(%error, "the backup cannot be noted in the profile, so the page may go on asking for one");
        }
    }

    fn write(&self, path: &Path) -> io::Result<()> {
        let json = serde_json::to_vec(self)?;
        durable::write(path, &json)
    }

    pub fn covers(&self, author: AuthorId, team: &str) -> bool {
        self.author == author && self.teams.iter().any(|name| name == team)
    }
}
