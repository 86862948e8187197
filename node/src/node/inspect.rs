//! Examining a profile, and the nodes of a machine, without starting a node. Nothing here changes anything that is in
//! use.
//!
//! ```
//! # #[tokio::main]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! use std::time::Duration;
//!
//! use distchat_node::{Node, inspect};
//!
//! # let directory = tempfile::tempdir()?;
//! let config = Node::builder().data_dir(directory.path()).offline(true);
//! let file = config.directory()?.ok_or("on disk")?.join("history.sqlite3");
//! assert_eq!(inspect::history(&file, Duration::from_secs(5)), inspect::History::Absent);
//!
//! let node = config.start().await?;
//! assert_eq!(inspect::history(&file, Duration::from_secs(5)), inspect::History::Sound);
//! # node.shutdown().await;
//! # Ok(())
//! # }
//! ```

use std::{
    io,
    path::{Path, PathBuf},
    time::Duration,
};

use distchat_crdt::{AuthorId, RoomName};
use libp2p::{Multiaddr, PeerId};

use super::{Builder, account_file::peek, builder::default_run_dir};
use crate::{
    account::{plan, teams},
    model::devices::{Device, DeviceKind},
    net, store,
    util::time::now_ms,
};

/// The state of a history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum History {
    /// It does not exist yet.
    Absent,
    /// It was checked completely, and is sound.
    Sound,
    /// It can be opened, and no damage was found in the time available.
    Unfinished,
    /// It is damaged: the next start of a node moves it aside and takes over what can still be read. The text says more.
    Damaged(String),
    /// It cannot be used. The text says why and what to do.
    Unusable(String),
}

/// Checks a history, even if a node has it open. Blocks, but not much longer than `patience`.
pub fn history(path: &Path, patience: Duration) -> History {
    match store::check(path, patience) {
        // This is tested only after the check: if the file is gone, its `-wal` file may still hold everything.
        Ok(_) if !path.exists() => History::Absent,
        Ok(true) => History::Sound,
        Ok(false) => History::Unfinished,
        Err(error) if error.is_damage() => History::Damaged(error.to_string()),
        Err(error) => History::Unusable(error.to_string()),
    }
}

/// Returns the folders of a profile, relative to it, that have lines or files of rooms that forget. Blocks.
///
/// # Errors
/// If the profile cannot be read.
pub fn expiring(profile: &Path) -> io::Result<Vec<PathBuf>> {
    let copies = store::PeriodId::all(profile)?.into_iter().map(|id| Path::new("files").join(id.topic.to_string()));
    Ok(copies.chain([store::PERIODS.into()]).collect())
}

/// Returns the aliases of the rooms that forget, in the profile in a directory. Blocks.
///
/// # Errors
/// If the profile cannot be read.
pub fn forgetting(profile: &Path) -> io::Result<Vec<RoomName>> {
    let account = peek(profile)?;
    let mut aliases = Vec::new();
    for room in account.rooms.sorted() {
        let has_successor = room.departure().is_some();
        let forgets = room.name.expose().lifetime().is_some();
        if forgets && !has_successor {
            aliases.push(room.alias.name());
        }
    }
    Ok(aliases)
}

/// Returns the author of the profile in a directory and the teams that they are in, or `None` if there is none. Blocks.
///
/// This serves the program's backups, and is no part of the library's interface.
///
/// # Errors
/// If the profile cannot be read.
#[doc(hidden)]
pub fn memberships(profile: &Path) -> io::Result<Option<(AuthorId, Vec<String>)>> {
    let account = peek(profile)?;
    let joined = account.teams.iter().filter(|team| team.role(account.me).is_some());
    let names: Vec<String> = joined.map(|team| team.alias.clone()).collect();
    Ok(if names.is_empty() { None } else { Some((account.me, names)) })
}

/// Copies a history to a new file, as it is at one moment, even if a node has it open. The copy keeps the history's version,
/// and only its owner can read it. Returns `false` if there is no history. Blocks.
///
/// `goes_on` is called now and then with the bytes written so far and those expected, and returns `false` to give up.
///
/// # Errors
/// If the history cannot be read, the copy cannot be written, or the caller has given up. The caller must then remove `to`.
/// [`io::ErrorKind::InvalidData`] means that the history needs the repair that the start of a node gives it.
pub fn copy_history(path: &Path, to: &Path, goes_on: impl FnMut(u64, u64) -> bool + Send) -> io::Result<bool> {
    store::copy(path, to, goes_on)
}

/// Returns the clones that the profile in a directory has met in the last week. Blocks.
///
/// # Errors
/// If its list of devices cannot be read.
pub fn clones(profile: &Path) -> io::Result<Vec<Device>> {
    let devices = peek(profile)?.devices.list(now_ms());
    Ok(devices.into_iter().filter(|device| device.kind == DeviceKind::Clone).collect())
}

/// Whether a joined room of the profile in a directory has a relay. `false` if that cannot be read. Blocks.
pub fn has_relays(profile: &Path) -> bool {
    let Ok(account) = peek(profile) else { return false };
    let team_has_relay = account.teams.iter().any(|team| teams::mail::relay(team, account.me).is_some());
    if team_has_relay {
        return true;
    }
    account.rooms.iter().any(|room| room.via.relay.is_some() && plan::is_open(&account, room, now_ms()))
}

/// Returns the nodes of this user on this machine, with their addresses. Blocks for a moment.
///
/// # Errors
/// If the directory where they find each other cannot be used. The text says where it is, why, and what to do.
pub fn neighbours(config: &Builder) -> Result<Vec<(PeerId, Vec<Multiaddr>)>, String> {
    if !config.same_machine {
        return Ok(Vec::new());
    }
    let dir = config.run_dir.clone().unwrap_or_else(default_run_dir);
    match net::neighbours(&dir) {
        Ok(neighbours) => Ok(neighbours.into_iter().collect()),
        Err(why) => Err(format!("{}: {why}", dir.display())),
    }
}
