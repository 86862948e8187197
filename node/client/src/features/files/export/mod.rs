//! Exports a team: its rooms as web pages and as JSON lines, with their files.
//!
//! The invariant: an export has only what a chat would show now, and overwrites no file. It appears once it is whole. A room is
//! read once, from its oldest line on, and only one page of it is in memory.

mod destination;
mod entry;
mod html;
mod index;
mod pages;
mod reading;
mod sources;
mod summary;

use std::path::PathBuf;
use std::time::Duration;

use distchat_node::{Code, RoomName, Team};
use futures::future::join_all;
use tokio::sync::watch;

use self::destination::Destination;
use self::reading::TeamReader;
use self::sources::Sources;
pub use self::summary::ExportSummary;
use self::summary::LeftOut;
use super::blocking;
use crate::features::catch_up;
use crate::features::private::via::gaps;
use crate::rpc::{Client, Problem, Room};

/// How long connected computers get to enter a room that has just been opened.
const FIRST_MEMBER_WAIT: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExportRequest {
    pub team: String,
    /// Whether the user has asked for their private rooms and group messages, which other colleagues cannot read.
    pub includes_private: bool,
    /// `None` for a new folder among the user's downloads.
    pub folder: Option<PathBuf>,
}

/// How many lines have been read, and about how many there are.
#[derive(Clone, Copy, Debug, Default)]
pub struct ExportProgress {
    pub done: u64,
    pub of: u64,
    /// How many bytes of files have been downloaded or saved. Only this grows during a large file.
    pub bytes: u64,
}

/// Exports a team. If this fails or is cancelled, nothing of the export stays. `download_dir` is `None` for the usual folder.
pub async fn run(
    node: &Client,
    request: ExportRequest,
    download_dir: Option<PathBuf>,
    progress: &watch::Sender<ExportProgress>,
) -> Result<ExportSummary, Problem> {
    let mut team = node.team(request.team).await?;
    check_exportable(&team)?;
    let folder = request.folder;
    let destination = blocking(move || Destination::begin(folder, download_dir)).await?;

    let mut left_out = LeftOut::new(&team);
    if !request.includes_private {
        left_out.has_unasked_rooms = team.private_rooms.iter().any(|private| !private.is_left);
        team.private_rooms.clear();
    }
    let rooms = open_rooms(node, &team, &mut left_out).await?;
    // This is read only now, because the node notes a room's lifetime when it opens the room.
    let disappearing: Vec<RoomName> = node.profile_state().await?.lifetimes().map(|(room, _)| room.clone()).collect();
    let sources = Sources::of(node, &team).await?;
    left_out.rooms_behind = Box::pin(catch_up_rooms(node, &team, &rooms, sources)).await;
    for room in &rooms {
        gaps::settle(node, room.name()).await?;
    }
    let mut open_gaps = node.gaps().await?;
    open_gaps.retain(|gap| rooms.iter().any(|room| *room.name() == gap.room) && !disappearing.contains(&gap.room));
    left_out.missing_days = gaps::days(&open_gaps);
    left_out.rooms_with_gaps = open_gaps.into_iter().map(|gap| gap.room).collect();
    let is_unfinished = |room: &RoomName| node.room_info(room).is_some_and(|info| info.peers > 0);
    let has_stalled = left_out.rooms_behind.iter().any(is_unfinished);
    left_out.may_come_later = has_stalled || (sources.has_others && !left_out.rooms_with_gaps.is_empty());
    let mut total = 0;
    for room in &rooms {
        let counts = node.line_counts(Some(room.name().clone())).await.unwrap_or_default();
        total += counts.iter().map(|count| count.lines).sum::<u64>();
    }
    progress.send_replace(ExportProgress { done: 0, of: total, bytes: 0 });

    let mut reader = TeamReader::new(&team, sources, destination.output(), disappearing, progress, &mut left_out);
    let mut exported = Vec::new();
    for room in &rooms {
        exported.push(Box::pin(reader.export(room)).await?);
    }
    blocking(move || {
        index::write(&destination.output(), &team, &exported, &left_out)?;
        let folder = destination.finish(&team.name)?;
        Ok(ExportSummary::new(team.name, &folder, &exported, left_out))
    })
    .await
}

fn check_exportable(team: &Team) -> Result<(), Problem> {
    if team.rooms.is_empty() {
        return Err(Problem::new(Code::NoSuchRoom, format!("this computer has no room of {} to export", team.name)));
    }
    Ok(())
}

/// Returns the rooms that this profile has, and notes the others.
async fn open_rooms(node: &Client, team: &Team, left_out: &mut LeftOut) -> Result<Vec<Room>, Problem> {
    let stored = node.stored_rooms().await?;
    let mut rooms = Vec::new();
    let mut names = team.rooms.clone();
    for private in &team.private_rooms {
        if private.is_left {
            // Opening it would fetch what the others have written since.
            left_out.left_private_rooms += 1;
        } else {
            names.push(private.room.clone());
        }
    }
    for name in &names {
        let is_open = node.room_info(name).is_some();
        let has_messages = stored.iter().any(|room| room.name == *name && room.messages > 0);
        if is_open || has_messages {
            rooms.push(node.visit_room(name).await?);
        } else {
            // Opening a room that the user has forgotten would fetch it again.
            left_out.absent_rooms.push(name.clone());
        }
    }
    Ok(rooms)
}

/// Fetches what the other members and the relay have. Returns the rooms that may still lack something.
async fn catch_up_rooms(node: &Client, team: &Team, rooms: &[Room], sources: Sources) -> Vec<RoomName> {
    if !sources.has_others {
        return Vec::new();
    }
    let patience = if node.peers().is_empty() { Duration::ZERO } else { FIRST_MEMBER_WAIT };
    let mut shared = Vec::new();
    let mut waits = Vec::new();
    for room in rooms {
        let is_alone =
            team.private_rooms.iter().any(|private| private.room == *room.name() && private.members.len() == 1);
        if is_alone && !sources.has_other_devices {
            continue;
        }
        shared.push(room);
        waits.push(catch_up::wait(node, room.name(), patience));
    }
    let results = join_all(waits).await;
    let failed = shared.into_iter().zip(results).filter(|(_, result)| result.is_err());
    failed.map(|(room, _)| room.name().clone()).collect()
}
