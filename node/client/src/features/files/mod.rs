//! What users do with files, in a chat or with a command.
//!
//! A *holder* of a file is a node that has its content. The user's node *fetches* a file from holders, and this program then
//! *saves* it in one of the user's folders.

pub mod batch;
pub mod deposit;
pub(crate) mod downloads;
mod exclusion;
pub mod export;
mod extract;
pub mod find;
pub mod get;
pub mod part;
pub mod paths;
pub mod pattern;
pub mod photo;
mod pieces;
pub(crate) mod plan;
pub mod report;
pub mod secrets;
pub mod selection;
pub mod share;
pub mod source;
pub mod untar;

use std::collections::BTreeMap;
use std::fs::{self, DirEntry};
use std::path::Path;

use distchat_node::{Code, FileState, Key, RelayState, SharedFile};

use self::plan::SharePlan;
use self::report::FileReport;
use crate::rpc::{OrLog, Problem, Room};

/// How many members are looked at for the names of senders.
const MEMBERS: usize = 1_000;

/// A command of the chat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileAction {
    /// Paths as typed or dropped, and perhaps a caption. With `thread`, the files are replies to that line.
    Share {
        text: String,
        thread: Option<Key>,
    },
    /// A share that the user has confirmed.
    Send(SharePlan),
    /// Fetch and save the files that this text names, or else the newest.
    Get(Option<String>),
    /// Stop the fetch of this file, or else all transfers in the room.
    Cancel(Option<String>),
    /// Export a team.
    Export(export::ExportRequest),
    List,
}

/// How far a fetch has come.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransferProgress {
    Fetching(FileState),
    /// No holder has been online for a while.
    NoHolder,
    /// No holder is online, and the file's sender is not in the room's team, so perhaps none ever will be.
    SenderGone,
    /// The number of bytes that were saved so far.
    Saving(u64),
}

/// Lists the newest `limit` files of a room, the oldest of them first.
pub async fn list(room: &Room, limit: usize) -> Result<FileReport, Problem> {
    let mut files = room.files(limit).await?;
    let relayed: Vec<Key> =
        files.iter().filter(|status| status.relay.is_some()).map(|status| status.file.key).collect();
    if !relayed.is_empty() {
        deposit::confirm(room, &relayed).await?;
        files = room.files(limit).await?;
    }
    files.reverse();
    let nicks: BTreeMap<_, _> =
        room.members(MEMBERS).await?.into_iter().map(|member| (member.author, member.nick)).collect();
    Ok(FileReport::List { room: room.name().clone(), files, nicks })
}

/// Returns the report that a fetch waits, and for whom.
pub async fn no_holder_report(room: &Room, file: &SharedFile) -> FileReport {
    // If the room cannot be read, the fetch says so.
    let members = room.members(MEMBERS).await.unwrap_or_default();
    let sender = match members.into_iter().find(|member| member.author == file.author) {
        Some(member) if member.own => report::OWN_DEVICE.to_owned(),
        Some(member) => member.nick,
        None => "its sender".to_owned(),
    };
    let relays = room.client().relays().await.or_log();
    let has_relay = relays.iter().any(|relay| relay.room == *room.name() && relay.state == RelayState::Connected);
    FileReport::NoHolder { room: room.name().clone(), file: file.clone(), sender, has_relay }
}

/// Returns the entries of a folder, without those that cannot be read. An unreadable folder has none. Blocks.
pub(crate) fn readable_entries(folder: &Path) -> impl Iterator<Item = DirEntry> + use<> {
    fs::read_dir(folder).into_iter().flatten().filter_map(Result::ok)
}

/// Runs `work` on a thread that may block.
pub async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Problem> + Send + 'static,
) -> Result<T, Problem> {
    tokio::task::spawn_blocking(work).await.map_err(|error| Problem::new(Code::Crashed, error.to_string()))?
}
