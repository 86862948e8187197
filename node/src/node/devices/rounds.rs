//! The task that keeps the user's decisions the same on all devices, through the own room.
//!
//! A round reads the new decisions, and has each part of the profile post its news and follow the rest: see
//! [`crate::model::devices::ledger`]. With one device there are no rounds.

use std::{sync::Arc, time::Duration};

use distchat_crdt::{Key, Timestamp, kind, sync::SyncState};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::{
    account::{Input, devices::DeviceInput, marks::Following, sharing},
    model::{
        devices::{
            decision::{Decision, Field},
            ledger::{Follower, Ledger, Values},
        },
        error::RoomError,
        private::PrivateError,
        state::StoredState,
    },
    node::{Node, account::commit, state::apply_and_report},
    room::Room,
};

/// The pause after a round, and after one that has failed or had to wait.
const PAUSE: Duration = Duration::from_millis(100);
const RETRY: Duration = Duration::from_millis(500);
/// The time between two posts of reading positions. While the user goes on reading, it doubles up to the longest.
const POSITIONS: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(60));
/// How long a shutdown waits until a connected device has the last decisions.
const PARTING: Duration = Duration::from_secs(1);
/// How long a copy gives the original to post its first decisions.
const SETTLE: Duration = Duration::from_secs(2);
/// How many decisions are read, and posted, at once.
const PAGE: usize = 512;

#[derive(Debug, Default)]
pub(super) struct Rounds {
    ledger: Arc<Ledger>,
    /// Since when the own room of a copy has been in sync.
    in_sync: Option<Instant>,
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
    let mut changes = (node.0.shared.state.changes(), node.0.account.changes(), node.0.homes.rooms.changes());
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

/// Runs a round. It holds locks, and so must not stop half way with its caller.
pub(super) async fn agree(node: &Node) {
    let node = node.clone();
    let round = tokio::spawn(async move { Box::pin(node.0.devices.rounds.lock().await.round(&node)).await });
    if let Err(error) = round.await.unwrap_or(Err(RoomError::Closed.into())) {
        tracing::warn!(%error, "decisions wait for the next round");
    }
}

fn open_own_room(node: &Node) -> Option<Room> {
    node.room(&node.0.account.read().rooms.with(node.author())?.alias)
}

pub(super) async fn has_decisions(node: &Node) -> bool {
    let Some(room) = open_own_room(node) else { return false };
    node.0.shared.store.count_decisions(room.slot().number, Key::last_of(Timestamp::MAX)).await.is_ok_and(|it| it > 0)
}

/// Posts the last decisions. The tasks have ended.
pub(in crate::node) async fn stop(node: &Node) {
    let (rounds, own_peers) = (&node.0.devices.rounds, &node.0.shared.own_peers);
    rounds.lock().await.release_positions();
    node.agree_now().await;
    let last = rounds.lock().await.last_posted.filter(|_| !own_peers.devices().is_empty());
    if let Some((last, room)) = last.zip(open_own_room(node)) {
        // Either way they are on disk, and are sent when this profile runs again.
        let _ = timeout(PARTING, room.on_disks(last, 1)).await;
    }
    if let Err(error) = note_connected(node).await {
        tracing::warn!(%error, "it is not noted when the other devices were last seen");
    }
}

async fn note_connected(node: &Node) -> Result<(), RoomError> {
    let connected = node.0.shared.own_peers.all().values().map(|own| own.id).collect();
    node.0.account.note(Input::Device(DeviceInput::Saw(connected))).await
}

/// Works on the state as a follower of the ledger.
fn marks<T>(node: &Node, stored: &mut StoredState, work: impl FnOnce(&mut Following<'_>) -> T) -> T {
    let apply = |stored: &mut StoredState, change| {
        if let Err(error) = apply_and_report(stored, change, node.hub()) {
            tracing::warn!(%error, "a decision of another device does not hold here");
        }
    };
    work(&mut Following { stored, rooms: &node.0.account.read().rooms, apply: &apply })
}

pub(super) fn state_news(node: &Node, ledger: &Ledger) -> (Values, Vec<Decision>) {
    let mut stored = node.0.shared.state.read().clone();
    marks(node, &mut stored, |marks| marks.news(ledger))
}

impl Rounds {
    /// Lets reading positions go out with the next round.
    pub(super) fn release_positions(&mut self) {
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
        let (homes, state) = (&node.0.homes.rooms, &node.0.shared.state);
        if node.0.account.read().is_behind() {
            let is_in_sync = room.info().sync == SyncState::InSync;
            self.in_sync = self.in_sync.or_else(|| Some(Instant::now())).filter(|_| is_in_sync);
            if self.in_sync.is_none_or(|since| since.elapsed() < SETTLE) {
                return Ok(node.0.shared.own_peers.devices().is_empty());
            }
            homes.edit(|homes| homes.yield_to(&self.ledger));
            state.edit(|stored| marks(node, stored, |marks| marks.yield_to(&self.ledger)));
            commit(node, Input::CaughtUp(self.ledger.clone())).await?;
        }

        let before = node.0.account.read();
        let (posted, news) = sharing::news(&before, &self.ledger);
        let has_moved = news.iter().any(|decision| matches!(decision.field, Field::Replaced(_)));
        self.post(&room, news).await?;
        commit(node, Input::Agree(posted, self.ledger.clone())).await?;
        if has_moved || node.0.account.read().rooms != before.rooms {
            // A device that is here now needs no earlier room to be found.
            note_connected(node).await?;
        }

        let (posted, news) = homes.read().clone().news(&self.ledger);
        self.post(&room, news).await?;
        homes.edit(|homes| homes.agree(&posted, &self.ledger));
        if homes.read().values() != posted {
            node.0.shared.network.gate().inspect(|gate| gate.notify());
        }

        let (posted, mut news) = state_news(node, &self.ledger);
        self.pace(&mut news, !node.0.shared.own_peers.devices().is_empty());
        self.post(&room, news).await?;
        state.edit(|stored| marks(node, stored, |marks| marks.agree(&posted, &self.ledger)));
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
                    Arc::make_mut(&mut self.ledger).add(stored.key, decision);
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
