//! Waiting until a room has what others have.

use std::time::Duration;

use distchat_crdt::sync::SyncState;
use tokio::time::sleep;

use crate::{
    model::error::RoomError,
    room::{Room, RoomCommand},
};

/// How often the state is read. A room that forgets has one for each period, so no single change can be awaited.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long further peers may take. They are found at about the same time, and a later one may hold more.
const SETTLE_TIME: Duration = Duration::from_millis(500);

impl Room {
    /// Asks the room's peers, and waits until this node has on disk what they have. If no peer is online, it is enough that a
    /// [relay](crate::relay) has delivered its mail.
    ///
    /// Returns `false` if the time is over first. That is usual while no other node runs, and the room goes on trying.
    /// Cancel safe.
    ///
    /// # Errors
    /// If the room has failed or was left.
    pub async fn catch_up(&self, limit: Duration) -> Result<bool, RoomError> {
        let deadline = sleep(limit);
        let compare_anew = |room: Self| async move { room.call(|reply| RoomCommand::CompareAnew { reply }).await };
        compare_anew(self.clone()).await?;
        self.ask_periods(compare_anew).await?;
        let has_caught_up = tokio::select! {
            synced = self.await_peers() => synced.map(|()| true)?,
            () = self.await_mail() => true,
            () = deadline => self.is_in_sync()?,
        };
        if has_caught_up {
            // The room answers this only once the peers' messages are on disk.
            self.fingerprint().await?;
        }
        Ok(has_caught_up)
    }

    fn is_in_sync(&self) -> Result<bool, RoomError> {
        self.check_usable()?;
        Ok(self.info().sync == SyncState::InSync)
    }

    async fn await_peers(&self) -> Result<(), RoomError> {
        loop {
            while !self.is_in_sync()? {
                sleep(POLL_INTERVAL).await;
            }
            sleep(SETTLE_TIME).await;
            if self.is_in_sync()? {
                return Ok(());
            }
        }
    }

    /// Never returns in a room without a relay.
    async fn await_mail(&self) {
        let is_alone = || self.info().sync == SyncState::Alone;
        loop {
            let has_mail = match self.shared.overlay() {
                Some(node) if is_alone() => node.fetch_mail(self.name()).await,
                _ => false,
            };
            sleep(SETTLE_TIME).await;
            if has_mail && is_alone() {
                return;
            }
        }
    }
}
