//! The task that scans rooms as lines arrive. The scans notify the user.

use std::{sync::Arc, time::Duration};

use distchat_crdt::{RoomName, Topic, sync::SyncState};
use tokio::time::{Instant, sleep, timeout};

use super::{rooms_with_inbox, scan::Scanner};
use crate::{
    node::{registry::OpenRooms, wiring::Wiring},
    room::{ChangedRooms, Room},
    util::sorted_map::SortedMap,
};

/// A room is scanned once nothing has arrived there for this long, so that a burst is not slowed, and notifies once.
const QUIET_TIME: Duration = Duration::from_millis(100);
/// How long a scan waits at most for its room to become quiet: normally, and while the room catches up.
const MAX_BUSY_WAIT: Duration = Duration::from_secs(2);
const MAX_CATCH_UP_WAIT: Duration = Duration::from_secs(30);
/// How often a room is scanned while it has lines that cannot be judged yet, or cannot be read.
const RETRY: Duration = Duration::from_secs(20);

pub(super) struct Notifier {
    scanner: Arc<Scanner>,
    rooms: OpenRooms,
    arrived: Arc<ChangedRooms<()>>,
}

/// A room that waits for its scan.
#[derive(Clone, Copy)]
struct PendingScan {
    /// The first arrival since the last scan.
    since: Instant,
    /// When the room counts as quiet, unless more arrives.
    quiet_at: Instant,
}

impl PendingScan {
    fn is_due(self, sync: SyncState, now: Instant) -> bool {
        let deadline = match sync {
            // The pages of a catch-up come with gaps, so the room must be quiet for longer.
            SyncState::CatchingUp { .. } => (self.quiet_at + MAX_BUSY_WAIT).min(self.since + MAX_CATCH_UP_WAIT),
            _ => self.quiet_at.min(self.since + MAX_BUSY_WAIT),
        };
        now >= deadline
    }
}

impl Notifier {
    pub(super) fn new(wiring: &Wiring, scanner: &Arc<Scanner>) -> Self {
        Self { scanner: scanner.clone(), rooms: wiring.rooms.clone(), arrived: wiring.shared.arrived.clone() }
    }

    pub(super) async fn run(self: Arc<Self>) {
        let mut waiting = SortedMap::<RoomName, PendingScan>::new();
        loop {
            let next_quiet = waiting.values().map(|wait| wait.quiet_at).min();
            let pause = match next_quiet {
                Some(quiet_at) => quiet_at.saturating_duration_since(Instant::now()),
                None => Duration::MAX,
            };
            let arrived = timeout(pause, self.arrived.take()).await.unwrap_or_default();
            let now = Instant::now();
            let mut waiting_before = std::mem::take(&mut waiting);
            for room in rooms_with_inbox(&self.rooms) {
                let mut wait = waiting_before.remove(room.name());
                if has_arrival(&room, &arrived) {
                    // While a retry is pending, `since` lies in the future.
                    let since = match wait {
                        Some(wait) => wait.since.min(now),
                        None => now,
                    };
                    wait = Some(PendingScan { since, quiet_at: now + QUIET_TIME });
                }
                let Some(mut wait) = wait else { continue };
                if wait.is_due(room.info().sync, now) {
                    let is_done = self.scan(&room).await;
                    if is_done {
                        continue;
                    }
                    wait = PendingScan { since: now + RETRY, quiet_at: now + RETRY };
                }
                waiting.insert(room.name().clone(), wait);
            }
            // A room that catches up is not due at `quiet_at`, so without this pause the loop would spin.
            if !waiting.is_empty() {
                sleep(QUIET_TIME).await;
            }
        }
    }

    /// Returns false if the room must be scanned again.
    async fn scan(&self, room: &Room) -> bool {
        match Box::pin(self.scanner.scan(room)).await {
            Ok(is_done) => is_done,
            Err(error) => {
                tracing::debug!(room = %room.name(), %error, "the room is scanned for the inbox again later");
                false
            }
        }
    }
}

/// Whether something has arrived in a room, or in one of its earlier rooms.
fn has_arrival(room: &Room, arrived: &SortedMap<Topic, ()>) -> bool {
    let lineage = &room.slot().access.lineage;
    let is_in_earlier = lineage.earlier.iter().any(|earlier| arrived.contains_key(&earlier.full_name.topic));
    is_in_earlier || arrived.contains_key(&lineage.topic)
}
