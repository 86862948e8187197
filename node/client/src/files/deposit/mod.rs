//! Follows the user's files to the relay. The node deposits them by itself, and this only waits and tells.

pub mod words;

use std::collections::BTreeSet;
use std::time::Duration;

use distchat_node::{Change, FileDeposit, FileStatus, Key, RelayState, Update};
use futures::future::join_all;
use tokio::time::{Instant, sleep};

use super::report::FileReport;
use crate::private::via::mailbox;
use crate::report::Report;
use crate::rpc::{Client, Problem, Room};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// After how long without progress a deposit is no longer waited for.
const STALL_TIME: Duration = Duration::from_secs(30);
/// How many files the node is asked about at once.
const FILES_PER_REQUEST: usize = 100;
/// How many rooms list their files at once. Each may wait for its relay.
const ROOMS_PER_ROUND: usize = 32;
/// How many unfinished deposits [`DepositNews`] remembers.
const MAX_FOLLOWED: usize = 10_000;

pub fn is_safe(status: &FileStatus) -> bool {
    status.relay == Some(FileDeposit::Deposited)
}

/// Whether the relay is expected to take a file that it does not have yet.
pub fn is_under_way(status: &FileStatus) -> bool {
    matches!(status.relay, Some(FileDeposit::Waiting | FileDeposit::Depositing { .. }))
}

/// Returns how many bytes of a file need not be sent any more.
fn settled_bytes(status: &FileStatus) -> u64 {
    match status.relay {
        Some(FileDeposit::Waiting) => 0,
        Some(FileDeposit::Depositing { done }) => done,
        _ => status.file.size,
    }
}

/// Reads any number of files, the oldest first. Deleted ones are left out.
pub async fn statuses(room: &Room, files: &[Key]) -> Result<Vec<FileStatus>, Problem> {
    let mut statuses = Vec::new();
    for keys in files.chunks(FILES_PER_REQUEST) {
        statuses.extend(room.files_among(keys.to_vec()).await?);
    }
    statuses.sort_by_key(|status| status.file.key);
    Ok(statuses)
}

/// Waits while these files get on towards the relay, and tells `progress` how many of their bytes are there. Cancel safe.
pub async fn wait(room: &Room, files: &[Key], mut progress: impl FnMut(u64)) -> Result<(), Problem> {
    let mut most_bytes = 0;
    let mut last_progress = Instant::now();
    while last_progress.elapsed() < STALL_TIME {
        let current = statuses(room, files).await?;
        let is_finished = !current.iter().any(is_under_way);
        if is_finished || has_relay_failed(room).await {
            break;
        }
        let bytes: u64 = current.iter().map(settled_bytes).sum();
        if bytes > most_bytes {
            most_bytes = bytes;
            last_progress = Instant::now();
        }
        progress(bytes);
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

async fn has_relay_failed(room: &Room) -> bool {
    let relays = mailbox::of(room.client(), room.name()).await;
    relays.iter().any(|relay| !matches!(relay.state, RelayState::Connecting | RelayState::Connected))
}

/// Returns the files that [need the user](words::needs_sender) to stay online, among the newest of each room.
pub async fn needing_sender(node: &Client) -> Vec<(Room, FileStatus)> {
    let mut found = Vec::new();
    // A node of an older release has no relays.
    let relays = node.relays().await.unwrap_or_default();
    if relays.is_empty() {
        return found;
    }
    let mut rooms = Vec::new();
    for info in node.rooms() {
        let may_use_relay = info.name.is_conversation() || relays.iter().any(|relay| relay.room == info.name);
        if may_use_relay {
            rooms.push(Room::new(node.clone(), info.name));
        }
    }
    for round in rooms.chunks(ROOMS_PER_ROUND) {
        let listing: Vec<_> = round.iter().map(|room| room.files(FILES_PER_REQUEST)).collect();
        let lists = join_all(listing).await;
        for (room, list) in round.iter().zip(lists) {
            // A room that has failed sends nothing, whether the user stays or not.
            let files = list.unwrap_or_default().into_iter().filter(words::needs_sender);
            found.extend(files.map(|status| (room.clone(), status)));
        }
    }
    found
}

/// Lets the deposits of all rooms finish, if the node ends with this program.
pub(crate) async fn finish_all(node: Client) {
    if node.is_attached() {
        return;
    }
    let mut remaining = needing_sender(&node).await;
    while let Some((room, _)) = remaining.first().cloned() {
        // A room's files are awaited together, so that one which waits for its turn does not seem to have stalled.
        let keys: Vec<Key> = remaining
            .extract_if(.., |(other, _)| other.name() == room.name())
            .map(|(_, status)| status.file.key)
            .collect();
        if let Err(problem) = wait(&room, &keys, |_| {}).await {
            tracing::warn!(%problem, "files stay here until the next start");
        }
    }
}

/// For a chat that cannot redraw a line: reports once that a file is under way, and once what has come of it.
#[derive(Default)]
pub struct DepositNews {
    under_way: BTreeSet<Key>,
}

impl DepositNews {
    pub fn follow(&mut self, update: &Update) -> Option<Report> {
        let Update::Line { room, change } = update else { return None };
        let (Change::Added(line) | Change::Changed(line)) = change else { return None };
        let status = line.body.file().filter(|status| status.relay.is_some())?;
        let is_added = matches!(change, Change::Added(_));
        let is_news = if is_under_way(status) {
            // After a start, old files wait until the relay has been asked. That is no news.
            let matters = is_added || words::needs_sender(status);
            matters && self.under_way.insert(line.key)
        } else {
            let was_under_way = self.under_way.remove(&line.key);
            was_under_way || is_added
        };
        if self.under_way.len() > MAX_FOLLOWED {
            self.under_way.pop_first();
        }
        is_news.then(|| Report::File(FileReport::Deposit { room: room.clone(), status: status.clone() }.into()))
    }
}
