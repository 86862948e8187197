//! Follows the user's files to the relay. The node deposits them by itself, and this only waits and tells.

pub mod words;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use distchat_node::{Change, FileDeposit, FileStatus, Key, RelayState, RoomName, Update};
use futures::future::{join, join_all};
use tokio::time::{Instant, sleep, timeout};

use super::report::FileReport;
use crate::features::private::via::mailbox;
use crate::rpc::{Client, OrLog, Problem, Room};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The same for a command that is about to end.
const BRIEF_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// After how long without progress a deposit is no longer waited for.
const STALL_TIME: Duration = Duration::from_secs(30);
/// The same if its relay cannot be reached. One attempt may fail by chance.
const RECONNECT_TIME: Duration = Duration::from_secs(2);
/// How long a program that ends gives the node to list the files.
const LIST_TIMEOUT: Duration = Duration::from_secs(5);
/// How many files the node is asked about at once.
const FILES_PER_REQUEST: usize = 100;
/// How many rooms list their files at once.
const ROOMS_PER_ROUND: usize = 32;
/// How many unfinished deposits [`DepositNews`] remembers.
const MAX_FOLLOWED: usize = 10_000;

type FilesByRoom = BTreeMap<RoomName, Vec<Key>>;

/// For which deposits a chat that ends waits longer than `--linger`.
#[derive(Clone, Copy, Debug)]
pub enum AwaitedDeposits {
    None,
    /// The time is in milliseconds since 1970.
    SharedSince(u64),
    All,
}

impl AwaitedDeposits {
    fn includes(self, file: Key) -> bool {
        match self {
            Self::None => false,
            Self::SharedSince(start_ms) => file.time.millis() >= start_ms,
            Self::All => true,
        }
    }
}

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

/// Asks the relay whether it still has these files.
pub(super) async fn confirm(room: &Room, files: &[Key]) -> Result<(), Problem> {
    for keys in files.chunks(FILES_PER_REQUEST) {
        room.confirm_deposits(keys.to_vec()).await?;
    }
    Ok(())
}

/// Waits while these files get on towards the relay, and tells `progress` how many of their bytes are there. Cancel safe.
pub async fn wait(room: &Room, files: &[Key], progress: impl FnMut(u64)) -> Result<(), Problem> {
    let awaited = FilesByRoom::from([(room.name().clone(), files.to_vec())]);
    let queue = under_way(room.client()).await;
    Box::pin(wait_in_queue(room.client(), &awaited, &queue, progress)).await
}

/// Files take turns, so the `awaited` ones have not stalled while any of the `queue` gets on.
async fn wait_in_queue(
    node: &Client,
    awaited: &FilesByRoom,
    queue: &FilesByRoom,
    mut progress: impl FnMut(u64),
) -> Result<(), Problem> {
    let mut most_bytes = 0;
    let mut last_progress = Instant::now();
    loop {
        let current = Progress::read(node, awaited).await;
        let bytes = current.bytes + Progress::read(node, queue).await.bytes;
        if bytes > most_bytes {
            most_bytes = bytes;
            last_progress = Instant::now();
        }
        if last_progress.elapsed() >= current.patience {
            break;
        }
        progress(current.bytes);
        sleep(POLL_INTERVAL).await;
    }
    // A later file may have evicted an earlier one.
    for (name, files) in awaited {
        confirm(&Room::new(node.clone(), name.clone()), files).await?;
    }
    Ok(())
}

#[derive(Default)]
struct Progress {
    bytes: u64,
    /// How long more bytes are worth waiting for. It is zero if no file is under way.
    patience: Duration,
}

impl Progress {
    async fn read(node: &Client, files: &FilesByRoom) -> Self {
        let mut progress = Self::default();
        for (name, keys) in files {
            let room = Room::new(node.clone(), name.clone());
            // A room that has failed sends nothing, and must not end the wait for the others.
            let current = statuses(&room, keys).await.unwrap_or_default();
            progress.bytes += current.iter().map(settled_bytes).sum::<u64>();
            if current.iter().any(is_under_way) {
                let patience = if has_relay_failed(&room).await { RECONNECT_TIME } else { STALL_TIME };
                progress.patience = progress.patience.max(patience);
            }
        }
        progress
    }
}

async fn has_relay_failed(room: &Room) -> bool {
    let relays = mailbox::of(room.client(), room.name()).await;
    relays.iter().any(|relay| !matches!(relay.state, RelayState::Connecting | RelayState::Connected))
}

/// Returns the files that [need the user](words::needs_sender) to stay online, among the newest of each room.
pub async fn needing_sender(node: &Client) -> Vec<(Room, FileStatus)> {
    newest_files(node, words::needs_sender).await
}

/// Returns the files that others cannot get once this program has ended.
pub async fn left_behind(node: &Client) -> Vec<FileStatus> {
    if node.attached_to().is_some() {
        return Vec::new();
    }
    let found = timeout(LIST_TIMEOUT, Box::pin(needing_sender(node))).await.unwrap_or_default();
    found.into_iter().map(|(_, status)| status).collect()
}

/// If the node ends with this command, gives its deposits up to `time`, and returns a warning of the unfinished ones.
pub async fn finish_or_warn(node: &Client, time: Duration) -> Option<String> {
    if node.is_attached() {
        return None;
    }
    let mut queue = timeout(LIST_TIMEOUT, Box::pin(under_way(node))).await.unwrap_or_default();
    if queue.is_empty() {
        return None;
    }
    let relays = node.relays().await.or_log();
    queue.retain(|room, _| {
        relays.iter().any(|relay| relay.room == *room && matches!(relay.state, RelayState::Connected))
    });
    let finishing = async {
        while !Progress::read(node, &queue).await.patience.is_zero() {
            sleep(BRIEF_POLL_INTERVAL).await;
        }
    };
    // What takes longer is named.
    let _ = timeout(time, Box::pin(finishing)).await;

    let mut unfinished = left_behind(node).await;
    unfinished.retain(is_under_way);
    if unfinished.is_empty() {
        return None;
    }
    Some(format!(
        "the relay does not have {} yet: stay online, in a chat or with `distchat daemon`",
        words::names(&unfinished)
    ))
}

async fn under_way(node: &Client) -> FilesByRoom {
    let mut files = FilesByRoom::new();
    for (room, status) in newest_files(node, is_under_way).await {
        files.entry(room.name().clone()).or_default().push(status.file.key);
    }
    files
}

async fn newest_files(node: &Client, is_wanted: fn(&FileStatus) -> bool) -> Vec<(Room, FileStatus)> {
    let mut found = Vec::new();
    let relays = node.relays().await.or_log();
    if relays.is_empty() {
        return found;
    }
    // Another process's node reports newly opened rooms only to programs that want its events.
    let _notices = node.more_notices().await;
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
            let files = list.unwrap_or_default().into_iter().filter(is_wanted);
            found.extend(files.map(|status| (room.clone(), status)));
        }
    }
    found
}

/// Lets the deposits of all rooms finish, if the node ends with this program.
pub(crate) async fn finish_all(node: Client, linger: Duration, awaited: AwaitedDeposits) {
    if node.is_attached() {
        return;
    }
    let queue = under_way(&node).await;
    let mut beyond_linger = queue.clone();
    for files in beyond_linger.values_mut() {
        files.retain(|file| awaited.includes(*file));
    }
    let lingering = timeout(linger, Box::pin(wait_in_queue(&node, &queue, &queue, |_| {})));
    let finishing = Box::pin(wait_in_queue(&node, &beyond_linger, &queue, |_| {}));
    // Whatever ends the waits, the chat then names what is left behind.
    let _ = join(lingering, finishing).await;
}

/// For a chat that cannot redraw a line: reports once that a file is under way, and once what has come of it.
#[derive(Default)]
pub struct DepositNews {
    under_way: BTreeSet<Key>,
}

impl DepositNews {
    pub fn follow(&mut self, update: &Update) -> Option<FileReport> {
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
        is_news.then(|| FileReport::Deposit { room: room.clone(), status: status.clone() })
    }
}
