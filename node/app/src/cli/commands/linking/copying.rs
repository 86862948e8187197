//! Gives a new device what only the old one may have, since the user may wipe the old one next.

use std::time::Duration;

use distchat_client::features::catch_up;
use distchat_client::rpc::{Client, Problem};
use distchat_node::{FileState, RoomName, SharedFile, Standing, SyncState};
use futures::future::join_all;
use tokio::time::{Instant, sleep};

const POLL: Duration = Duration::from_millis(50);
/// How long a file may be without a connected peer that has it.
const NO_HOLDER_TIMEOUT: Duration = Duration::from_secs(3);
/// The old device is known to be connected, so it gets this long to enter a room even if `--linger` is shorter.
const ENTER_TIMEOUT: Duration = Duration::from_secs(3);
const PAGE: usize = 200;

/// Copies decisions, teams, rooms and files. `joined` and `left` are the public rooms. Describes what is still missing.
pub(in crate::cli::commands) async fn copy_all(
    node: &Client,
    joined: &[RoomName],
    left: &[RoomName],
    timeout: Duration,
    linger: Duration,
) -> Result<Vec<String>, Problem> {
    // Contacts come first, from the user's own room. Otherwise, their envelopes in public rooms would appear as requests
    // from strangers.
    let own_room = node.contact("me".to_owned()).await?.room;
    let until = Instant::now() + timeout;
    while node.room_info(&own_room).is_none_or(|info| info.sync != SyncState::InSync) && Instant::now() < until {
        sleep(POLL).await;
    }
    // This applies the decisions that have arrived in the own room.
    node.agree_now().await?;
    for room in joined {
        node.visit_room(room).await?;
    }
    if let Err(why) = catch_up::wait(node, &own_room, until.saturating_duration_since(Instant::now())).await {
        return Err(Problem::unconfirmed(format!("{why}: the rest follows when both devices run")));
    }
    // More decisions may have come meanwhile.
    node.agree_now().await?;
    for team in node.teams().await? {
        distchat_client::features::team::sync::wait(node, &team.name, until.saturating_duration_since(Instant::now()))
            .await?;
    }
    let rooms = [joined.to_vec(), left.to_vec(), node.aliases().await?].concat();
    copy(node, &rooms, linger).await
}

/// Catches up with these rooms, and fetches the user's own files in them. Describes what is still missing.
async fn copy(node: &Client, rooms: &[RoomName], linger: Duration) -> Result<Vec<String>, Problem> {
    let peer_timeout = linger.max(ENTER_TIMEOUT);
    for room in rooms {
        node.visit_room(room).await?;
    }
    let contacts = node.contacts().await?;
    let is_blocked =
        |room: &RoomName| contacts.iter().any(|contact| contact.room == *room && contact.standing == Standing::Blocked);
    let (mut behind, served): (Vec<_>, Vec<_>) = rooms.iter().partition(|room| is_blocked(room));
    behind.extend(catch_up_all(node, served, peer_timeout).await);

    let mut missing: Vec<String> = behind.iter().map(|room| format!("any messages of {room}")).collect();
    let mut files = Vec::new();
    for room in rooms {
        for file in own_missing_files(node, room).await? {
            files.push((room, file));
        }
    }
    for (room, file) in files {
        let has_come = fetch(node, room, &file).await.unwrap_or(false);
        if !has_come {
            missing.push(format!("your file {} in {room}", file.name));
        }
    }
    Ok(missing)
}

/// Returns the rooms that could not catch up. The old device needs time to enter many rooms, so the wait goes on for as
/// long as further ones catch up.
async fn catch_up_all<'a>(node: &Client, mut rooms: Vec<&'a RoomName>, peer_timeout: Duration) -> Vec<&'a RoomName> {
    loop {
        let results = join_all(rooms.iter().map(|room| catch_up::wait(node, room, peer_timeout))).await;
        if !results.iter().any(Result::is_ok) {
            return rooms;
        }
        let failures = rooms.into_iter().zip(results).filter(|(_, result)| result.is_err());
        rooms = failures.map(|(room, _)| room).collect();
    }
}

/// Returns the files that the user has shared in a room, and that this device lacks.
async fn own_missing_files(node: &Client, room: &RoomName) -> Result<Vec<SharedFile>, Problem> {
    let mut files = Vec::new();
    let mut before = None;
    loop {
        let page = node.file_page(room.clone(), before, PAGE).await?;
        let Some(last) = page.last() else { return Ok(files) };
        before = Some(last.file.key);
        for status in page {
            let is_own = status.file.author == node.author();
            let is_of_earlier_room = status.earlier.is_some();
            if is_own && !is_of_earlier_room && status.state != FileState::Held {
                files.push(status.file);
            }
        }
    }
}

/// Returns whether the file has come. If not, the node fetches it later, once a peer has it.
async fn fetch(node: &Client, room: &RoomName, file: &SharedFile) -> Result<bool, Problem> {
    node.fetch_file(room.clone(), file.key).await?;
    let mut last_active = Instant::now();
    while last_active.elapsed() < NO_HOLDER_TIMEOUT {
        match node.files_among(room.clone(), vec![file.key]).await?.pop().map(|status| status.state) {
            Some(FileState::Held) => return Ok(true),
            Some(FileState::Fetching { .. } | FileState::Queued) => last_active = Instant::now(),
            // No connected peer has the file, so the timeout keeps running.
            Some(FileState::Waiting { .. }) => {}
            _ => break,
        }
        sleep(POLL).await;
    }
    Ok(false)
}
