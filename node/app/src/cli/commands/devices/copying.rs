//! Gives a new device what only the old one may have, since that may be wiped next.

use std::time::Duration;

use distchat_client::catch_up;
use distchat_client::rpc::{Client, Problem};
use distchat_node::{FileState, RoomName, SharedFile, Standing};
use futures::future::join_all;
use tokio::time::{Instant, sleep};

const POLL: Duration = Duration::from_millis(50);
/// How long a file may be without a holder.
const UNHELD: Duration = Duration::from_secs(3);
/// How long the old device may take to enter a room, whatever `--linger` says: it is connected already.
const ENTERING: Duration = Duration::from_secs(3);
const PAGE: usize = 200;

/// Catches up with these rooms, and fetches the user's own files in them. Returns what is missing.
pub(super) async fn copy(node: &Client, rooms: &[RoomName], linger: Duration) -> Result<Vec<String>, Problem> {
    let alone = linger.max(ENTERING);
    for room in rooms {
        node.visit_room(room).await?;
    }
    let (contacts, mut missing, mut files) = (node.contacts().await?, Vec::new(), Vec::new());
    let is_blocked = |room: &RoomName| contacts.iter().any(|it| it.room == *room && it.standing == Standing::Blocked);
    let wait = async |room| !is_blocked(room) && catch_up::wait(node, room, alone).await.is_ok();
    for (room, has_it) in rooms.iter().zip(join_all(rooms.iter().map(wait)).await) {
        missing.extend((!has_it).then(|| format!("any messages of {room}")));
        let mut before = None;
        loop {
            let page = node.file_page(room.clone(), before, PAGE).await?;
            let Some(last) = page.last() else { break };
            before = Some(last.file.key);
            let own = page.into_iter().filter(|it| it.file.author == node.author() && it.earlier.is_none());
            files.extend(own.filter(|it| it.state != FileState::Held).map(|it| (room, it.file)));
        }
    }
    for (room, file) in files {
        if fetch(node, room, &file).await != Ok(true) {
            missing.push(format!("your file {} in {room}", file.name));
        }
    }
    Ok(missing)
}

/// Returns whether the file has come. If not, it is fetched whenever a holder is there.
async fn fetch(node: &Client, room: &RoomName, file: &SharedFile) -> Result<bool, Problem> {
    node.fetch_file(room.clone(), file.key).await?;
    let mut active = Instant::now();
    while active.elapsed() < UNHELD {
        match node.files_among(room.clone(), vec![file.key]).await?.pop().map(|status| status.state) {
            Some(FileState::Held) => return Ok(true),
            Some(FileState::Fetching { .. } | FileState::Queued) => active = Instant::now(),
            Some(FileState::Waiting { .. }) => {}
            _ => break,
        }
        sleep(POLL).await;
    }
    Ok(false)
}
