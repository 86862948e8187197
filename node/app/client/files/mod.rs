//! What users do with files, in a chat or with a command.

pub(crate) mod get;
pub(crate) mod paths;
mod plan;
pub(crate) mod report;
pub(crate) mod share;
pub(crate) mod source;
pub(crate) mod transfers;

use std::collections::BTreeMap;

use distchat_node::{FileState, SharedFile};

use self::plan::Plan;
use self::report::FileReport;
use super::rpc::{Problem, Room};

/// How many of a room's newest files are searched for a name or an id.
const SEARCHED: usize = 100_000;
/// How many members are looked at for the names of senders.
const MEMBERS: usize = 1_000;

/// A command of the chat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Paths as typed or dropped, and perhaps a caption.
    Share(String),
    /// A share that the user has confirmed.
    Send(Plan),
    /// Fetch and save the file with this name or id, or else the newest.
    Get(Option<String>),
    /// Stop the fetch of this file, or else all transfers in the room.
    Cancel(Option<String>),
    List,
}

/// How far a transfer has come.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    /// So many bytes of a file that is being shared were read.
    Reading(u64),
    Hashing,
    Fetching(FileState),
    /// No holder has been online for a while.
    NoHolder,
    /// So many bytes were saved.
    Saving(u64),
}

/// Finds the newest file with this name, or with an id that begins with these digits. Without either: the newest file,
/// by others if there is one.
pub(crate) async fn find(room: &Room, which: Option<&str>) -> Result<SharedFile, Problem> {
    let files = room.files(SEARCHED).await?.into_iter().map(|status| status.file);
    let Some(which) = which else {
        let found = files.min_by_key(|file| file.author == room.own_author());
        return found.ok_or_else(|| Problem::new("no-such-file", format!("{} has no files", room.name())));
    };
    let folded = which.to_lowercase();
    let (mut by_id, mut by_name): (Vec<_>, Vec<_>) =
        files.partition(|file| which.len() >= 8 && file.key.id.to_string().starts_with(&folded));
    by_name.retain(|file| file.name.to_lowercase() == folded);
    if by_name.iter().any(|file| file.name == which) {
        by_name.retain(|file| file.name == which);
    }
    let found = if by_id.is_empty() { &mut by_name } else { &mut by_id };
    match &found[..] {
        [] => Err(Problem::new("no-such-file", format!("{} has no file {which}; `files` lists them", room.name()))),
        // Anybody can share something else under the same name.
        [newest, older @ ..] if older.iter().any(|file| file.author != newest.author && file.root != newest.root) => {
            let ids: Vec<String> = found.iter().take(10).map(|file| file.key.id.short()).collect();
            let why = format!("several people have shared a file {which}: give one of the ids {}", ids.join(", "));
            Err(Problem::new("ambiguous-file", why))
        }
        _ => Ok(found.swap_remove(0)),
    }
}

/// Lists the newest files of a room, the oldest of them first.
pub(crate) async fn list(room: &Room, newest: usize) -> Result<FileReport, Problem> {
    let mut files = room.files(newest).await?;
    files.reverse();
    let nicks: BTreeMap<_, _> =
        room.members(MEMBERS).await?.into_iter().map(|member| (member.author, member.nick)).collect();
    Ok(FileReport::List { room: room.name().clone(), files, nicks })
}

pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Problem> + Send + 'static,
) -> Result<T, Problem> {
    tokio::task::spawn_blocking(work).await.map_err(|error| Problem::new("crashed", error.to_string()))?
}
