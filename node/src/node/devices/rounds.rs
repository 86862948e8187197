//! The task that keeps the user's decisions the same on all devices, through the own room.
//!
//! A round reads the new decisions, and has each part of the profile post its news and follow the rest: see
//! [`crate::model::devices::ledger`]. With one device there are no rounds.

use std::time::Duration;

use distchat_crdt::{Key, kind, sync::SyncState};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::{
    model::{
        devices::{
            decision::Decision,
            ledger::{Follower, Ledger},
        },
        error::RoomError,
        private::PrivateError,
    },
    node::Node,
    room::Room,
};

/// The pause after a round, and after one that has failed or had to wait.
const PAUSE: Duration = Duration::from_millis(100);
const RETRY: Duration = Duration::from_millis(500);
/// The time between two posts of reading positions. While the user goes on reading, it doubles up to the longest.
const POSITIONS: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(60));
/// How long a shutdown waits until a connected device has the last decisions.
const PARTING: Duration = Duration::from_secs(1);
/// How many decisions are read, and posted, at once.
const PAGE: usize = 512;

#[derive(Debug, Default)]
pub(super) struct Rounds {
    ledger: Ledger,
    /// How many messages the ledger was made of, and the last of them.
    read: (u64, Option<Key>),
    /// When positions were last posted, and how long the next ones must wait.
    positions: Option<(Instant, Duration)>,
    /// Whether any wait for that.
    has_positions: bool,
    last_posted: Option<Key>,
}

pub(super) async fn run(node: Node) {
    let (own_peers, mut failure) = (&node.0.shared.own_peers, None);
    let mut changes =
        (node.0.shared.state.changes(), node.0.private.directory.changes(), node.0.homes.book.0.changes());
    loop {
        while !own_peers.are_several() {
            own_peers.decided.notified().await;
        }
        let mut rounds = node.0.devices.rounds.lock().await;
        let result = Box::pin(rounds.round(&node)).await;
        let is_waiting = rounds.has_positions && !own_peers.devices().is_empty();
        let due =
            if result == Ok(true) { is_waiting.then(|| rounds.positions_at()) } else { Some(Instant::now() + RETRY) };
        drop(rounds);
        let error = result.err();
        if let Some(error) = error.as_ref().filter(|_| error != failure) {
            node.warn("decisions-unsent", format!("your other devices do not learn what you decide here: {error}"));
        }
        failure = error;
        sleep(PAUSE).await;
        tokio::select! {
            () = own_peers.decided.notified() => {}
            _ = changes.0.changed() => {}
            _ = changes.1.changed() => {}
            _ = changes.2.changed() => {}
            () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {}
        }
    }
}

impl Node {
    /// Posts what the user has decided here, and applies what has come from their other devices. The node does this by itself
    /// within a moment. A failure is only logged: the next round tries again.
    pub async fn agree_now(&self) {
        if !self.0.shared.own_peers.are_several() {
            return;
        }
        // A round holds locks, and must not stop half way with its caller.
        let node = self.clone();
        let round = tokio::spawn(async move { Box::pin(node.0.devices.rounds.lock().await.round(&node)).await });
        if let Err(error) = round.await.unwrap_or(Err(RoomError::Closed.into())) {
            tracing::warn!(%error, "decisions wait for the next round");
        }
    }

    /// Posts the last decisions. The tasks have ended.
    pub(in crate::node) async fn stop_devices(&self) {
        let (devices, own_peers) = (&self.0.devices, &self.0.shared.own_peers);
        devices.rounds.lock().await.hurry();
        self.agree_now().await;
        let last = devices.rounds.lock().await.last_posted.filter(|_| !own_peers.devices().is_empty());
        if let Some((last, room)) = last.zip(self.0.private.own_alias().and_then(|own| self.room(&own))) {
            // Either way they are on disk, and are sent when this profile runs again.
            let _ = timeout(PARTING, room.on_disks(last, 1)).await;
        }
        let saw = devices.book.change(|book| own_peers.all().values().for_each(|own| book.saw(&own.id)));
        if let Err(error) = saw.await {
            tracing::warn!(%error, "it is not noted when the other devices were last seen");
        }
        devices.book.close().await;
    }
}

impl Rounds {
    /// Lets reading positions go out with the next round.
    pub(super) fn hurry(&mut self) {
        self.positions = None;
    }

    fn positions_at(&self) -> Instant {
        self.positions.map_or_else(Instant::now, |(at, wait)| at + wait)
    }

    /// Returns false if it has to wait, because only a part of the other devices' decisions is here.
    async fn round(&mut self, node: &Node) -> Result<bool, PrivateError> {
        let room = node.own_room().await?;
        if matches!(room.info().sync, SyncState::CatchingUp { .. }) {
            return Ok(false);
        }
        // What a thief decides must not reach this device.
        if node.0.shared.retirements.has(&node.author()) {
            return Ok(true);
        }
        self.refresh(&room).await?;
        let (book, homes) = (&node.0.devices.book, &node.0.homes.book.0);

        let (posted, news) = book.read().clone().news(&self.ledger);
        self.post(&room, news).await?;
        book.change(|book| book.agree(&posted, &self.ledger)).await?;

        let (posted, news) = node.directory_news(&self.ledger);
        self.post(&room, news).await?;
        node.follow_in_directory(posted, &self.ledger).await?;

        let (posted, news) = homes.read().clone().news(&self.ledger);
        self.post(&room, news).await?;
        homes.edit(|book| book.agree(&posted, &self.ledger));
        if homes.read().values() != posted {
            node.0.shared.network.gate().inspect(|gate| gate.notify());
        }

        let (posted, mut news) = node.state_news(&self.ledger);
        self.pace(&mut news, !node.0.shared.own_peers.devices().is_empty());
        self.post(&room, news).await?;
        node.follow_in_state(&posted, &self.ledger);
        Ok(true)
    }

    /// Holds back reading positions, unless another device can take them now, and none were posted lately.
    fn pace(&mut self, news: &mut Vec<Decision>, is_heard: bool) {
        self.has_positions = news.iter().any(|decision| decision.field.is_position());
        if self.has_positions && is_heard && self.positions_at() <= Instant::now() {
            let recent = self.positions.filter(|(at, wait)| at.elapsed() < 2 * *wait);
            let wait = recent.map_or(POSITIONS.0, |(_, wait)| (2 * wait).min(POSITIONS.1));
            (self.positions, self.has_positions) = (Some((Instant::now(), wait)), false);
        } else {
            news.retain(|decision| !decision.field.is_position());
        }
    }

    async fn post(&mut self, room: &Room, news: Vec<Decision>) -> Result<(), RoomError> {
        for news in news.chunks(PAGE) {
            let bodies = news.iter().map(encode).collect::<Result<_, _>>()?;
            let posted = room.post_bodies(kind::DECISION, bodies, None).await?;
            self.last_posted = posted.last().map(distchat_crdt::Message::key);
            self.refresh(room).await?;
        }
        Ok(())
    }

    /// Reads the decisions that are new. If one has arrived in between older ones, reads all again.
    async fn refresh(&mut self, room: &Room) -> Result<(), RoomError> {
        let (store, number) = (room.store()?, room.slot().number);
        if let (count, Some(last)) = self.read
            && store.count_decisions(number, last).await? != count
        {
            (self.ledger, self.read) = Default::default();
        }
        loop {
            let page = store.of_kind(number, kind::DECISION, self.read.1.unwrap_or(Key::MIN), PAGE).await?;
            let Some(last) = page.last() else { return Ok(()) };
            self.read = (self.read.0 + page.len() as u64, Some(last.key));
            for stored in page.iter().filter(|stored| room.slot().access.admits(&stored.author)) {
                // A later release may know more fields.
                if let Ok(decision) = ciborium::from_reader(&*stored.body) {
                    self.ledger.add(stored.key, decision);
                }
            }
        }
    }
}

pub(super) fn encode(decision: &Decision) -> Result<Vec<u8>, RoomError> {
    let mut body = Vec::new();
    ciborium::into_writer(decision, &mut body).map_err(|error| RoomError::Store(error.to_string()))?;
    Ok(body)
}
