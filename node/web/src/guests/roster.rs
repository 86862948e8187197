//! Everybody who has ever been a guest of this profile. A guest's key follows from their id, so with the roster the host
//! can still delete the lines of one who has gone. It has nothing to do with a team's roster.
//!
//! It has a file of its own, because users delete `web.json` to log everybody out, and releases drop the fields of that file
//! which they do not know.

use std::collections::BTreeMap;
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use distchat_client::base::system::owner_only;
use distchat_client::features::files::blocking;
use distchat_client::rpc::Problem;
use distchat_node::{AuthorId, Code, GuestId, RoomName};
use serde::{Deserialize, Serialize};

use crate::lock;
use crate::saved::{SavedGuest, WebStore};

const FILE: &str = "guests.jsonl";

/// What never changes about a guest.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Identity {
    pub id: GuestId,
    pub(crate) author: AuthorId,
    pub room: RoomName,
}

impl Identity {
    pub(super) fn of(guest: &SavedGuest) -> Self {
        Self { id: guest.id, author: guest.author, room: guest.room.clone() }
    }
}

pub(crate) struct GuestRoster {
    /// `None` for a profile in memory.
    path: Option<PathBuf>,
    known: Mutex<BTreeMap<AuthorId, Identity>>,
}

impl GuestRoster {
    /// Reads the roster, and adds the guests whom an older release has saved only in `web.json`.
    pub(crate) async fn load(profile: Option<&Path>, saved: &WebStore) -> Result<Self, Problem> {
        let path = profile.map(|profile| profile.join(FILE));
        let from = path.clone();
        let load = move || match from {
            Some(path) => read(&path).map_err(unusable(&path)),
            None => Ok(BTreeMap::new()),
        };
        let known = blocking(load).await?;
        let roster = Self { path, known: Mutex::new(known) };

        let current_guests = saved.read(|saved| saved.guests.iter().map(Identity::of).collect());
        roster.add(current_guests).await?;
        Ok(roster)
    }

    pub(super) fn find(&self, author: AuthorId) -> Option<Identity> {
        lock(&self.known).get(&author).cloned()
    }

    /// Returns once they are on disk.
    pub(super) async fn add(&self, mut guests: Vec<Identity>) -> Result<(), Problem> {
        guests.retain(|guest| self.find(guest.author).is_none());
        if !guests.is_empty()
            && let Some(path) = self.path.clone()
        {
            let guests = guests.clone();
            blocking(move || append(&path, &guests).map_err(unusable(&path))).await?;
        }
        lock(&self.known).extend(guests.into_iter().map(|guest| (guest.author, guest)));
        Ok(())
    }
}

fn read(path: &Path) -> std::io::Result<BTreeMap<AuthorId, Identity>> {
    let bytes = match std::fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
        read => read?,
    };
    let mut known = BTreeMap::new();
    for line in bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
        match serde_json::from_slice::<Identity>(line) {
            Ok(guest) => {
                known.insert(guest.author, guest);
            }
            Err(error) => tracing::warn!(path = %path.display(), %error, "a damaged line is skipped"),
        }
    }
    Ok(known)
}

fn append(path: &Path, guests: &[Identity]) -> std::io::Result<()> {
    let mut lines = Vec::new();
    for guest in guests {
        // The break comes first, so that a line which a crash has cut short spoils no other.
        lines.push(b'\n');
        serde_json::to_writer(&mut lines, guest)?;
    }
    let mut file = owner_only::file().append(true).open(path)?;
    file.write_all(&lines)?;
    file.sync_all()
}

fn unusable(path: &Path) -> impl FnOnce(std::io::Error) -> Problem + '_ {
    move |error| Problem::new(Code::WebState, format!("{} cannot be used ({error})", path.display()))
}
