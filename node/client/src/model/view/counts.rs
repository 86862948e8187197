//! Asks the node to count unread lines, in rounds, so that a busy room does not keep the others waiting.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use distchat_node::{RoomName, Unread};
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use tokio::time::Instant;

use crate::rpc::Client;

/// How many rooms are counted in one round.
const ROOMS_PER_ROUND: usize = 16;
/// How long changes gather once all rooms are counted.
const GATHER_PAUSE: Duration = Duration::from_millis(200);
/// A round that takes longer than this is followed by a pause, so that the rooms keep most of their time.
const SLOW_ROUND: Duration = Duration::from_millis(5);
/// The pause is this multiple of the time beyond [`SLOW_ROUND`], so slow counting takes about a tenth of the time.
const PAUSE_FACTOR: u32 = 9;
const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// What is unread in a room.
#[derive(Debug)]
pub struct UnreadCount {
    pub room: RoomName,
    pub unread: Unread,
    /// Whether the room has changed while it was counted. Another count follows then.
    pub is_outdated: bool,
}

pub(super) struct Counts {
    node: Client,
    /// The rooms that are counted.
    rooms: BTreeSet<RoomName>,
    queue: VecDeque<RoomName>,
    /// The rooms in `queue`, to look them up.
    queued: BTreeSet<RoomName>,
    round: FuturesUnordered<BoxFuture<'static, Option<(RoomName, Unread)>>>,
    round_began: Instant,
    /// Whether the round has left rooms in the queue.
    has_backlog: bool,
    next_round: Instant,
}

impl Counts {
    pub(super) fn new(node: Client) -> Self {
        let now = Instant::now();
        Self {
            node,
            rooms: BTreeSet::new(),
            queue: VecDeque::new(),
            queued: BTreeSet::new(),
            round: FuturesUnordered::new(),
            round_began: now,
            has_backlog: false,
            next_round: now,
        }
    }

    pub(super) fn add(&mut self, room: RoomName) {
        self.rooms.insert(room.clone());
        self.invalidate(&room);
    }

    pub(super) fn invalidate(&mut self, room: &RoomName) {
        if self.rooms.contains(room) && !self.queued.contains(room) {
            self.queued.insert(room.clone());
            self.queue.push_back(room.clone());
        }
    }

    pub(super) fn invalidate_all(&mut self) {
        for room in self.rooms.clone() {
            self.invalidate(&room);
        }
    }

    /// Waits for the next count. Cancel safe.
    pub(super) async fn next(&mut self) -> UnreadCount {
        loop {
            if self.round.is_empty() {
                self.begin_round().await;
            }
            let counted = self.round.next().await.flatten();
            if self.round.is_empty() {
                self.end_round();
            }
            if let Some((room, unread)) = counted {
                let is_outdated = self.queued.contains(&room);
                return UnreadCount { room, unread, is_outdated };
            }
        }
    }

    async fn begin_round(&mut self) {
        // The queue can only be filled after the caller has dropped this future, so nothing needs to wake it.
        if self.queue.is_empty() {
            std::future::pending::<()>().await;
        }
        if self.next_round > Instant::now() {
            tokio::time::sleep_until(self.next_round).await;
        }
        for room in self.queue.drain(..ROOMS_PER_ROUND.min(self.queue.len())) {
            self.queued.remove(&room);
            self.round.push(count(self.node.clone(), room).boxed());
        }
        self.has_backlog = !self.queue.is_empty();
        self.round_began = Instant::now();
    }

    fn end_round(&mut self) {
        let excess = self.round_began.elapsed().saturating_sub(SLOW_ROUND);
        let shortest = if self.has_backlog { Duration::ZERO } else { GATHER_PAUSE };
        self.next_round = Instant::now() + (PAUSE_FACTOR * excess).clamp(shortest, LONGEST_PAUSE);
    }
}

/// A count is only a convenience, so a failure is not reported. A room that is closed is counted when it opens again.
async fn count(node: Client, room: RoomName) -> Option<(RoomName, Unread)> {
    let unread = node.folded_unread(room.clone()).await.ok()?;
    Some((room, unread))
}
