//! What a device does for a new one that it links.

use std::time::Duration;

use distchat_node::{Device, DeviceError, DeviceId, LinkState, RoomName, SyncState};
use tokio::time::{Instant, sleep};

use crate::rpc::{Client, Problem};

const POLL: Duration = Duration::from_millis(25);
/// How long the node goes on for a new device that stays connected, once nothing is sent to it.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// A room does not show whether its files are being sent. So the node also stays for as long as all files would take at
/// this rate.
const SLOW_BYTES_PER_SECOND: u64 = 500_000;
/// How many public rooms a new device is told of.
pub const MAX_GRANTED_ROOMS: usize = 200;

/// The rooms that must be open while a new device copies them.
pub struct RoomsToCopy {
    pub rooms: Vec<RoomName>,
    /// Whether the public rooms that the user has left are missing, because there are too many.
    pub omits_left: bool,
}

pub async fn rooms_to_copy(node: &Client) -> Result<RoomsToCopy, Problem> {
    let mut rooms = node.rooms_for_devices().await?;
    // Rooms that the user has left are copied, too. If listing the aliases fails, the running node is of an older
    // release. It would not name these rooms to the new device.
    let Ok(aliases) = node.aliases().await else { return Ok(RoomsToCopy { rooms, omits_left: false }) };
    let stored = node.stored_rooms().await?.into_iter().map(|room| room.name);
    let left: Vec<_> = stored.filter(|room| room.is_public() && !rooms.contains(room)).collect();
    let omits_left = rooms.len() + left.len() > MAX_GRANTED_ROOMS;
    if !omits_left {
        rooms.extend(left);
    }
    rooms.extend(aliases);
    Ok(RoomsToCopy { rooms, omits_left })
}

/// Gives the key to the device that asks. Returns its id if it comes back with the key in time.
pub async fn give_key(node: &Client, timeout: Duration) -> Result<Option<DeviceId>, Problem> {
    let allow = true;
    node.answer_link(allow).await?;
    let Some(LinkState::Allowed(id)) = node.link_state().await? else { return Err(DeviceError::Gone.into()) };
    let until = Instant::now() + timeout;
    while listed_device(node, id).await?.is_none() {
        if Instant::now() > until {
            return Ok(None);
        }
        sleep(POLL).await;
    }
    Ok(Some(id))
}

async fn listed_device(node: &Client, id: DeviceId) -> Result<Option<Device>, Problem> {
    Ok(node.devices().await?.into_iter().find(|device| device.id == Some(id)))
}

/// Keeps the node running, and its rooms open, while the new device catches up.
pub async fn serve(node: &Client, id: DeviceId) -> Result<(), Problem> {
    // If another process runs the node, the states of its rooms stay current only during a subscription.
    let _notices = node.notices().await;
    let mut last_busy = Instant::now();
    let bytes: u64 = node.usage().await?.iter().map(|room| room.file_bytes).sum();
    let idle_limit = IDLE_TIMEOUT + Duration::from_secs(bytes / SLOW_BYTES_PER_SECOND);
    loop {
        sleep(4 * POLL).await;
        if node.rooms().iter().any(|room| matches!(room.sync, SyncState::Comparing | SyncState::CatchingUp { .. })) {
            last_busy = Instant::now();
        }
        let is_online = listed_device(node, id).await?.is_some_and(|device| device.online);
        if !is_online || last_busy.elapsed() >= idle_limit {
            return Ok(());
        }
    }
}
