//! A retirement that is under way, in the new profile's `retiring.json`. All of this blocks.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use distchat_client::features::devices::old_key::RETIRING_FILE as FILE;
use distchat_node::durable::{self, sync_name};
use distchat_node::{Acquaintance, AuthorId, Person, RoomName, inspect};
use serde::{Deserialize, Serialize};

use crate::cli::commands::linking::free_path;
use distchat_client::rpc::Problem;

/// The remembered addresses. Without them, members on other networks would not hear of the retirement.
const ADDRESSES: &str = "addresses.cbor";

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Retiring {
    pub(super) old: AuthorId,
    pub(super) new: AuthorId,
    /// The name under which the old key's profile is kept.
    pub(super) old_profile: String,
    /// In reverse order: the last one is next.
    rooms: Vec<PendingRoom>,
    /// The teams that the old key cannot leave yet. Front ends read this to remind the user. Each run tries all teams.
    #[serde(default)]
    teams: Vec<String>,
    /// Who has left the user's teams. They are noted here because only a key that is in those teams can tell.
    #[serde(default)]
    former_colleagues: Vec<Acquaintance>,
}

/// A private room that has yet to move on.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct PendingRoom {
    pub(super) alias: String,
    /// The people invited to the room. They are noted here because only the old key's conversations show them.
    pub(super) invited: Vec<Person>,
}

fn failed(path: &Path) -> impl FnOnce(io::Error) -> Problem {
    move |error| Problem::unexpected(format!("your key is only partly replaced: {}: {error}", path.display()))
}

/// Takes disappearing files and messages out of the old profile, which might never run again to erase them. The new profile
/// gets the files, and has the messages already.
fn hand_over_expiring(profile: &Path, next: &Path) -> io::Result<()> {
    for folder in inspect::expiring(profile)? {
        let from = profile.join(&folder);
        let to = next.join(&folder);
        if !from.exists() {
            continue;
        }
        if folder.starts_with("files")
            && let Some(files) = to.parent()
        {
            fs::create_dir_all(files)?;
            // The new folder must be as private as the one that moves into it.
            fs::set_permissions(files, from.metadata()?.permissions())?;
            fs::rename(from, to)?;
        } else {
            fs::remove_dir_all(from)?;
        }
    }
    Ok(())
}

impl Retiring {
    pub(super) fn rooms(&self) -> Vec<RoomName> {
        self.rooms.iter().flat_map(|room| RoomName::parse_local(&room.alias)).collect()
    }

    pub(super) fn read(profile: &Path) -> Result<Option<Self>, Problem> {
        let path = profile.join(FILE);
        match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            read => read.and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)).map_err(failed(&path)),
        }
    }

    /// Notes that the profile `next` is ready to replace `profile`.
    pub(super) fn begin(
        old: AuthorId,
        new: AuthorId,
        rooms: Vec<PendingRoom>,
        former_colleagues: Vec<Acquaintance>,
        profile: &Path,
        next: &Path,
    ) -> Result<Self, Problem> {
        if profile.join(ADDRESSES).exists() {
            fs::copy(profile.join(ADDRESSES), next.join(ADDRESSES)).map_err(failed(next))?;
        }
        let old_profile = free_path(profile, "retired").file_name().unwrap_or_default().to_string_lossy().into_owned();
        let retiring = Self {
            old,
            new,
            old_profile,
            rooms: rooms.into_iter().rev().collect(),
            teams: Vec::new(),
            former_colleagues,
        };
        retiring.write(next)?;
        Ok(retiring)
    }

    /// Moves `profile` aside, and gives `next` its name.
    pub(super) fn swap(profile: &Path, next: &Path) -> Result<(), Problem> {
        hand_over_expiring(profile, next).map_err(failed(profile))?;
        // This is usually `old_profile`. But after a crash between the two renames that name is taken, and `profile` is an
        // empty one that the repeated command has created.
        fs::rename(profile, free_path(profile, "retired")).map_err(failed(profile))?;
        fs::rename(next, profile).and_then(|()| sync_name(profile)).map_err(failed(next))
    }

    pub(super) fn next_room(&self) -> Option<(RoomName, Vec<Person>)> {
        let PendingRoom { alias, invited } = self.rooms.last()?;
        Some((RoomName::parse_local(alias).ok()?, invited.clone()))
    }

    pub(super) fn mark_room_done(&mut self, profile: &Path) -> Result<(), Problem> {
        self.rooms.pop();
        self.write(profile)
    }

    pub(super) fn former_colleague(&self, author: AuthorId) -> Option<&Acquaintance> {
        self.former_colleagues.iter().find(|known| known.person.author == author)
    }

    /// They are saved with the next change.
    pub(super) fn add_former_colleagues(&mut self, found: Vec<Acquaintance>) {
        for known in found {
            if self.former_colleague(known.person.author).is_none() {
                self.former_colleagues.push(known);
            }
        }
    }

    pub(super) fn waiting_teams(&self) -> &[String] {
        &self.teams
    }

    pub(super) fn set_waiting_teams(&mut self, teams: Vec<String>, profile: &Path) -> Result<(), Problem> {
        self.teams = teams;
        self.write(profile)
    }

    pub(super) fn end(profile: &Path) -> Result<(), Problem> {
        let path = profile.join(FILE);
        fs::remove_file(&path).and_then(|()| sync_name(&path)).map_err(failed(&path))
    }

    fn write(&self, profile: &Path) -> Result<(), Problem> {
        let path = profile.join(FILE);
        self.replace_file(&path).map_err(failed(&path))
    }

    fn replace_file(&self, path: &Path) -> io::Result<()> {
        let json = serde_json::to_vec(self)?;
        durable::write(path, &json)
    }
}
