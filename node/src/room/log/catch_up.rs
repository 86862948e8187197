//! Waiting until a room has what others have.

use std::time::Duration;

use distchat_crdt::sync::SyncState;
use tokio::time::{sleep, timeout};

use crate::{model::error::RoomError, room::Room};

/// How often the state is read. A room that forgets has one for each period, so no single change can be awaited.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// For how long a room must be in sync. Peers are found at about the same time, and a later one may hold more.
const SETTLE_TIME: Duration = Duration::from_millis(500);

impl Room {
    /// Waits until this node has on disk what the room's peers have. If no peer is online, a [relay](crate::relay)'s mail counts.
    ///
    /// Returns `false` if the time is over first. That is usual while no other node runs, and the room goes on trying.
    /// Cancel safe.
    ///
    /// # Errors
    /// If the room has failed or was left.
    pub async fn catch_up(&self, limit: Duration) -> Result<bool, RoomError> {
        match timeout(limit, self.await_sync()).await {
            Ok(result) => result.map(|()| true),
            Err(_) => self.check_usable().map(|()| false),
        }
    }

    async fn await_sync(&self) -> Result<(), RoomError> {
        loop {
            while !self.is_in_sync().await? {
                sleep(POLL_INTERVAL).await;
            }
            sleep(SETTLE_TIME).await;
            if self.is_in_sync().await? {
                // The room answers this only once the peers' messages are on disk.
                return self.fingerprint().await.map(drop);
            }
        }
    }

    async fn is_in_sync(&self) -> Result<bool, RoomError> {
        self.check_usable()?;
        let node = self.shared.overlay().ok_or(RoomError::Closed)?;
        Ok(match self.info().sync {
            SyncState::InSync => true,
            SyncState::Alone => node.has_fetched_mail(self.name()).await,
            SyncState::Comparing | SyncState::CatchingUp { .. } => false,
        })
    }
}
