//! The files that a team loses when somebody goes, because no other member has fetched them.
//!
//! The invariant: a silent peer delays nothing here by more than a few seconds. It may be the one who is being removed.

use std::time::Duration;

use distchat_node::{
    AUTO_FETCH, AuthorId, ByteSize, FileError, FileState, FileStatus, Key, Role, RoomName, SharedFile, Team,
};
use futures::future::join_all;
use tokio::time::{Instant, sleep, timeout_at};

use crate::base::enumeration::join_first;
use crate::rpc::{Client, Problem};

/// How long the peers may take, in all, to say which files they hold.
const ASKING_TIME: Duration = Duration::from_secs(3);
/// How many files the peers are asked about at once.
const FILES_PER_ROUND: usize = 32;
/// After how long without a new byte the fetches are no longer waited for.
const STALL_TIME: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How many files or rooms a sentence names.
const MAX_NAMED: usize = 10;

/// A file of a departing member that nobody who stays is known to hold. A member who is offline may hold it.
#[derive(Clone, Debug)]
pub struct FileAtRisk {
    pub(crate) room: RoomName,
    pub(crate) file: SharedFile,
    /// What people call the room.
    place: String,
}

/// The result of looking for files at risk.
#[derive(Default)]
pub(crate) struct Survey {
    pub(crate) at_risk: Vec<FileAtRisk>,
    /// The departing members' files that are safe because this computer holds them.
    held: Vec<(RoomName, Key)>,
    /// The rooms that are not open here, or could not be read, or whose peers have not answered in time.
    unchecked: Vec<String>,
}

impl Survey {
    /// Makes the held files rank as new downloads. Otherwise, those from an export would be the first to be evicted.
    pub(crate) async fn keep_held(&self, node: &Client) {
        for (room, key) in &self.held {
            if let Err(problem) = node.fetch_file(room.clone(), *key).await {
                tracing::warn!(%problem, "a departing member's file may be evicted early");
            }
        }
    }

    /// Names the rooms that the survey has left out, if there are any.
    pub(crate) fn unchecked_notice(&self) -> Option<String> {
        if self.unchecked.is_empty() {
            return None;
        }
        let rooms = join_first(self.unchecked.clone(), MAX_NAMED);
        Some(format!("This computer could not check who has the files of {rooms}."))
    }
}

/// Returns the members with these keys, and those who are removed along with them.
pub(crate) fn departing(team: &Team, keys: &[String]) -> Vec<AuthorId> {
    let is_named = |author: AuthorId| keys.contains(&author.to_string());
    let mut departing = Vec::new();
    for member in &team.members {
        let goes_along = member.role == Role::Member && member.came_with.iter().any(|other| is_named(other.author));
        if is_named(member.person.author) || goes_along {
            departing.push(member.person.author);
        }
    }
    departing
}

/// Whether the departing members' files may be available now, from them or from the relay.
pub(crate) fn has_source(team: &Team, departing: &[AuthorId]) -> bool {
    let is_any_online = team.members.iter().any(|member| member.online && departing.contains(&member.person.author));
    is_any_online || team.relay.is_some()
}

/// Finds the files at risk. It cannot fail, because no error here may prevent a removal.
pub(crate) async fn survey(node: &Client, team: &Team, departing: &[AuthorId]) -> Survey {
    let mut survey = Survey::default();
    let mut candidates = Vec::new();
    for (room, place) in &rooms_of(team, departing) {
        let Some(files) = list(node, room).await else {
            survey.unchecked.push(place.clone());
            continue;
        };
        for status in files {
            if !departing.contains(&status.file.author) {
                continue;
            }
            if needs_other_holder(&status, node.author()) {
                candidates.push(FileAtRisk { room: room.clone(), file: status.file, place: place.clone() });
            } else if status.file.author != node.author() {
                survey.held.push((room.clone(), status.file.key));
            }
        }
    }

    let deadline = Instant::now() + ASKING_TIME;
    for round in candidates.chunks(FILES_PER_ROUND) {
        let mut questions = Vec::new();
        for candidate in round {
            questions.push(holders(node, candidate, deadline));
        }
        let answers = join_all(questions).await;
        for (candidate, holders) in round.iter().zip(answers) {
            if holders.is_none() && !survey.unchecked.contains(&candidate.place) {
                survey.unchecked.push(candidate.place.clone());
            }
            // Without an answer, the file counts as at risk.
            if holders.unwrap_or_default().iter().all(|holder| departing.contains(holder)) {
                survey.at_risk.push(candidate.clone());
            }
        }
    }
    survey
}

/// Returns the user's rooms in which the departing may have shared files, each with what people call it.
fn rooms_of(team: &Team, departing: &[AuthorId]) -> Vec<(RoomName, String)> {
    let mut rooms: Vec<_> = team.rooms.iter().map(|room| (room.clone(), room.to_string())).collect();
    for private in &team.private_rooms {
        // After their removal, they are among the former members.
        let has_departing =
            private.members.iter().chain(&private.former).any(|person| departing.contains(&person.author));
        if private.is_left || !has_departing {
            continue;
        }
        rooms.push((private.room.clone(), super::private::shown(team, private)));
    }
    rooms
}

/// Returns a room's files, or `None` if the room is not open or cannot be read.
async fn list(node: &Client, room: &RoomName) -> Option<Vec<FileStatus>> {
    let room = node.room(room)?;
    room.files(usize::MAX).await.ok()
}

/// Whether a departing member's file is at risk unless a peer holds it.
fn needs_other_holder(status: &FileStatus, user: AuthorId) -> bool {
    let is_user_leaving = status.file.author == user;
    if is_user_leaving {
        // The copy here leaves with the user. A small file is safe all the same, because members fetch those unasked.
        return status.file.size > AUTO_FETCH;
    }
    status.state != FileState::Held
}

/// Returns who else holds a file, or `None` unless all peers answer in time.
async fn holders(node: &Client, candidate: &FileAtRisk, deadline: Instant) -> Option<Vec<AuthorId>> {
    if Instant::now() >= deadline {
        return None;
    }
    timeout_at(deadline, node.file_holders(candidate.room.clone(), candidate.file.key)).await.ok()?.ok()
}

/// Names the first files, with their sizes and rooms.
pub(crate) fn names(files: &[FileAtRisk]) -> String {
    let names = files
        .iter()
        .map(|FileAtRisk { file, place, .. }| format!("{} ({}) in {place}", file.name, ByteSize(file.size)));
    join_first(names.collect(), MAX_NAMED)
}

/// Fetches files, and waits for as long as bytes arrive. Returns a notice for each fetch that has failed.
///
/// A stalled fetch gets none: the next [`survey`] finds its file.
pub(crate) async fn fetch(node: &Client, files: Vec<FileAtRisk>) -> Vec<String> {
    let mut unfinished = Vec::new();
    let mut failures = Vec::new();
    for wanted in files {
        match node.fetch_file(wanted.room.clone(), wanted.file.key).await {
            Ok(()) => unfinished.push(wanted),
            Err(problem) => failures.push(failure(&wanted, &problem.message)),
        }
    }

    let mut finished_bytes: u64 = 0;
    // The highest total so far. Only exceeding it counts as progress.
    let mut most_bytes = 0;
    let mut last_progress = Instant::now();
    while !unfinished.is_empty() && last_progress.elapsed() < STALL_TIME {
        sleep(POLL_INTERVAL).await;
        let mut partial_bytes: u64 = 0;
        for wanted in std::mem::take(&mut unfinished) {
            match state(node, &wanted).await {
                Ok(FileState::Held) => finished_bytes += wanted.file.size,
                Ok(FileState::Fetching { done, .. } | FileState::Waiting { done }) => {
                    partial_bytes += done;
                    unfinished.push(wanted);
                }
                Ok(FileState::Failed { message, .. }) | Err(Problem { message, .. }) => {
                    failures.push(failure(&wanted, &message));
                    // Its bytes no longer count, which must not look like a stall of the others.
                    most_bytes = 0;
                }
                Ok(_) => unfinished.push(wanted),
            }
        }
        let bytes = finished_bytes + partial_bytes;
        if bytes > most_bytes {
            most_bytes = bytes;
            last_progress = Instant::now();
        }
    }
    failures
}

async fn state(node: &Client, wanted: &FileAtRisk) -> Result<FileState, Problem> {
    let mut statuses = node.files_among(wanted.room.clone(), vec![wanted.file.key]).await?;
    let status = statuses.pop().ok_or(FileError::Unknown)?;
    Ok(status.state)
}

fn failure(wanted: &FileAtRisk, why: &str) -> String {
    format!("{} was not downloaded: {why}", wanted.file.name)
}
