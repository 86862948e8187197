//! The task that keeps the user's decisions the same on all devices, through the own room.
//!
//! A round reads the new decisions, and has each part of the profile post its news and follow the rest: see
//! [`crate::model::devices::ledger`]. With one device there are no rounds.
//!
//! The parts are the account, the homes and the state. A *copy* is a profile that was restored or copied by hand. It posts
//! no decisions until it has those of its *original*.

use std::{sync::Arc, time::Duration};

use distchat_crdt::{Key, Timestamp, kind, sync::SyncState};
use tokio::{
    sync::Mutex,
    time::{Instant, sleep, sleep_until, timeout},
};

use crate::{
    account::{AccountInput, devices::DeviceInput, homes::PublicRooms, marks::Following, sharing},
    model::error::Code,
    model::{
        devices::{
            decision::{Decision, Field},
            ledger::{Follower, Ledger, Values},
        },
        error::RoomError,
        private::PrivateError,
        state::StoredState,
        update::EventHub,
    },
    net::Network,
    node::{
        account::Committer, account_file::AccountFile, error::NodeError, private::Conversations, registry::OpenRooms,
        state::apply_and_report, wiring::Wiring,
    },
    room::{OwnPeers, Retirements, Room},
    store::Store,
    util::saved::Saved,
};

/// The pause after a round, and after one that has failed or had to wait.
const PAUSE: Duration = Duration::from_millis(100);
const RETRY: Duration = Duration::from_millis(500);
/// The time between two posts of reading positions. While the user goes on reading, it doubles up to the longest.
const POSITIONS_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_POSITIONS_PAUSE: Duration = Duration::from_secs(60);
/// How long a shutdown waits until a connected device has the last decisions.
const SHUTDOWN_WAIT: Duration = Duration::from_secs(1);
/// How long a copied profile gives the original to post its first decisions.
const SETTLE_TIME: Duration = Duration::from_secs(2);
/// How many decisions are read, and posted, at once.
const PAGE: usize = 512;

pub(super) struct Decisions {
    /// Held during a round.
    rounds: Mutex<Rounds>,
    account: Arc<AccountFile>,
    committer: Arc<Committer>,
    homes: Saved<PublicRooms>,
    state: Saved<StoredState>,
    conversations: Arc<Conversations>,
    rooms: OpenRooms,
    store: Store,
    network: Network,
    own_peers: Arc<OwnPeers>,
    retirements: Arc<Retirements>,
    events: Arc<EventHub>,
}

/// How a round has ended.
#[derive(PartialEq)]
enum RoundOutcome {
    /// Nothing is left to do until something changes.
    Done,
    /// Only a part of the other devices' decisions may be here, so the round must be repeated.
    Postponed,
}

/// What one round leaves to the next.
#[derive(Debug, Default)]
struct Rounds {
    ledger: Arc<Ledger>,
    /// How many messages the ledger was made of, and the last of them.
    read_count: u64,
    last_read: Option<Key>,
    /// Since when the own room of a copy has been in sync.
    in_sync_since: Option<Instant>,
    last_positions: Option<PositionsPost>,
    /// Whether reading positions are waiting to be posted.
    has_waiting_positions: bool,
    /// The last decision that this device has posted in this run.
    last_posted: Option<Key>,
}

/// When reading positions were last posted, and how long the next ones must wait.
#[derive(Clone, Copy, Debug)]
struct PositionsPost {
    at: Instant,
    wait: Duration,
}

impl Decisions {
    pub(super) fn new(wiring: &Wiring, committer: &Arc<Committer>, conversations: &Arc<Conversations>) -> Self {
        Self {
            rounds: Mutex::default(),
            account: wiring.account.clone(),
            committer: committer.clone(),
            homes: wiring.public_rooms.clone(),
            state: wiring.shared.state.clone(),
            conversations: conversations.clone(),
            rooms: wiring.rooms.clone(),
            store: wiring.shared.store.clone(),
            network: wiring.shared.network.clone(),
            own_peers: wiring.shared.own_peers.clone(),
            retirements: wiring.shared.retirements.clone(),
            events: wiring.shared.events.clone(),
        }
    }

    pub(super) async fn run(self: Arc<Self>) {
        let mut state_changes = self.state.changes();
        let mut account_changes = self.account.changes();
        let mut home_changes = self.homes.changes();
        let mut last_error = None;
        loop {
            while !self.own_peers.are_several() {
                self.own_peers.decided.notified().await;
            }
            let mut rounds = self.rounds.lock().await;
            let result = Box::pin(self.round(&mut rounds)).await;
            let next_round_at = if result != Ok(RoundOutcome::Done) {
                Some(Instant::now() + RETRY)
            } else if rounds.has_waiting_positions && self.is_device_connected() {
                Some(rounds.next_positions_at())
            } else {
                None
            };
            drop(rounds);
            let error = result.err();
            if error != last_error
                && let Some(error) = &error
            {
                let message = format!("your other devices do not learn what you decide here: {error}");
                self.events.warn(Code::DecisionsUnsent, message);
            }
            last_error = error;
            sleep(PAUSE).await;
            tokio::select! {
                () = self.own_peers.decided.notified() => {}
                _ = state_changes.changed() => {}
                _ = account_changes.changed() => {}
                _ = home_changes.changed() => {}
                () = sleep_until(next_round_at.unwrap_or_else(Instant::now)), if next_round_at.is_some() => {}
            }
        }
    }

    /// Runs a round. It holds locks, so it has its own task, which goes on if the caller stops waiting.
    pub(super) async fn sync(self: &Arc<Self>) {
        let decisions = self.clone();
        let round = tokio::spawn(async move {
            let mut rounds = decisions.rounds.lock().await;
            Box::pin(decisions.round(&mut rounds)).await
        });
        if let Err(error) = round.await.unwrap_or(Err(RoomError::Closed.into())) {
            tracing::warn!(%error, "decisions wait for the next round");
        }
    }

    /// Runs a round if the user has another device.
    pub(super) async fn sync_if_several(self: &Arc<Self>) {
        if self.own_peers.are_several() {
            self.sync().await;
        }
    }

    /// Whether the own room is open, and has decisions.
    pub(super) async fn are_stored(&self) -> bool {
        let Some(room) = self.own_room_if_open() else { return false };
        let count = self.store.count_decisions(room.slot().number, Key::last_of(Timestamp::MAX)).await;
        count.is_ok_and(|count| count > 0)
    }

    /// Lets reading positions go out with the next round.
    pub(super) async fn unthrottle_positions(&self) {
        self.rounds.lock().await.last_positions = None;
    }

    /// Posts the last decisions. Call this after the tasks have ended.
    pub(super) async fn stop(self: &Arc<Self>) {
        self.unthrottle_positions().await;
        self.sync_if_several().await;
        let last_posted = self.rounds.lock().await.last_posted;
        if let Some(last_posted) = last_posted
            && self.is_device_connected()
            && let Some(room) = self.own_room_if_open()
        {
            // After a timeout, the decisions are sent when this profile runs again.
            let _ = timeout(SHUTDOWN_WAIT, room.on_disks(last_posted, 1)).await;
        }
        if let Err(error) = self.note_connected().await {
            tracing::warn!(%error, "it is not noted when the other devices were last seen");
        }
    }

    fn is_device_connected(&self) -> bool {
        !self.own_peers.devices().is_empty()
    }

    fn own_room_if_open(&self) -> Option<Room> {
        let account = self.account.read();
        let entry = account.rooms.conversation_with(self.account.me())?;
        self.rooms.get(&entry.alias)
    }

    async fn note_connected(&self) -> Result<(), RoomError> {
        // Clones do not count: the account ignores ids that are not those of its other devices.
        let connected = self.own_peers.all().values().map(|peer| peer.id).collect();
        self.account.note(AccountInput::Device(DeviceInput::Saw(connected))).await
    }

    async fn round(&self, rounds: &mut Rounds) -> Result<RoundOutcome, PrivateError> {
        let room = self.conversations.own_room().await?;
        if matches!(room.info().sync, SyncState::CatchingUp { .. }) {
            return Ok(RoundOutcome::Postponed);
        }
        // A retired key may be stolen, and what a thief decides must not reach this device.
        if self.retirements.has(&self.account.me()) {
            return Ok(RoundOutcome::Done);
        }
        rounds.refresh(&room).await?;
        if self.account.read().awaits_original() {
            rounds.note_sync(room.info().sync);
            if !rounds.has_settled() {
                // A copy can catch up only while its original is connected.
                return Ok(if self.is_device_connected() { RoundOutcome::Postponed } else { RoundOutcome::Done });
            }
            self.yield_to(&rounds.ledger).await?;
        }
        self.agree_on_account(rounds, &room).await?;
        self.agree_on_homes(rounds, &room).await?;
        self.agree_on_state(rounds, &room).await?;
        Ok(RoundOutcome::Done)
    }

    /// Lets a copied profile take the decisions of the original.
    async fn yield_to(&self, ledger: &Arc<Ledger>) -> Result<(), PrivateError> {
        self.homes.edit(|homes| homes.yield_to(ledger));
        self.state.edit(|stored| self.with_marks(stored, |marks| marks.yield_to(ledger)));
        self.committer.commit(AccountInput::CaughtUp(ledger.clone())).await?;
        Ok(())
    }

    async fn agree_on_account(&self, rounds: &mut Rounds, room: &Room) -> Result<(), PrivateError> {
        let before = self.account.read();
        let (posted, news) = sharing::news(&before, &rounds.ledger);
        let has_moved = news.iter().any(|decision| matches!(decision.field, Field::Replaced(_)));
        rounds.post(room, news).await?;
        self.committer.commit(AccountInput::Agree(posted, rounds.ledger.clone())).await?;
        if has_moved || self.account.read().rooms != before.rooms {
            // An earlier room keeps its relay for the devices that were not seen since the move. Those here now need
            // not be waited for.
            self.note_connected().await?;
        }
        Ok(())
    }

    async fn agree_on_homes(&self, rounds: &mut Rounds, room: &Room) -> Result<(), RoomError> {
        let (posted, news) = self.homes.read().clone().news(&rounds.ledger);
        rounds.post(room, news).await?;
        self.homes.edit(|homes| homes.agree(&posted, &rounds.ledger));
        let has_changed = self.homes.read().values() != posted;
        if has_changed && let Some(gate) = self.network.gate() {
            gate.notify();
        }
        Ok(())
    }

    async fn agree_on_state(&self, rounds: &mut Rounds, room: &Room) -> Result<(), RoomError> {
        let (posted, mut news) = self.state_news(&rounds.ledger);
        rounds.pace_positions(&mut news, self.is_device_connected());
        rounds.post(room, news).await?;
        self.state.edit(|stored| self.with_marks(stored, |marks| marks.agree(&posted, &rounds.ledger)));
        Ok(())
    }

    pub(super) fn state_news(&self, ledger: &Ledger) -> (Values, Vec<Decision>) {
        let mut stored = self.state.read().clone();
        self.with_marks(&mut stored, |marks| marks.news(ledger))
    }

    /// Works on the state as a follower of the ledger.
    fn with_marks<T>(&self, stored: &mut StoredState, work: impl FnOnce(&mut Following<'_>) -> T) -> T {
        let apply = |stored: &mut StoredState, change| {
            if let Err(error) = apply_and_report(stored, change, &self.events) {
                tracing::warn!(%error, "a decision of another device does not hold here");
            }
        };
        let account = self.account.read();
        work(&mut Following { stored, rooms: &account.rooms, apply: &apply })
    }
}

impl Rounds {
    fn note_sync(&mut self, sync: SyncState) {
        if sync == SyncState::InSync {
            self.in_sync_since.get_or_insert_with(Instant::now);
        } else {
            self.in_sync_since = None;
        }
    }

    fn has_settled(&self) -> bool {
        self.in_sync_since.is_some_and(|since| since.elapsed() >= SETTLE_TIME)
    }

    fn next_positions_at(&self) -> Instant {
        match self.last_positions {
            Some(last) => last.at + last.wait,
            None => Instant::now(),
        }
    }

    /// Leaves the reading positions in `news` only if a device is connected, and the pause since the last ones is over.
    fn pace_positions(&mut self, news: &mut Vec<Decision>, is_device_connected: bool) {
        self.has_waiting_positions = news.iter().any(|decision| decision.field.is_position());
        if self.has_waiting_positions && is_device_connected && self.next_positions_at() <= Instant::now() {
            // If the last positions were posted only a short while ago, the user is still reading.
            let wait = match self.last_positions {
                Some(last) if last.at.elapsed() < 2 * last.wait => (2 * last.wait).min(LONGEST_POSITIONS_PAUSE),
                _ => POSITIONS_PAUSE,
            };
            self.last_positions = Some(PositionsPost { at: Instant::now(), wait });
            self.has_waiting_positions = false;
        } else {
            news.retain(|decision| !decision.field.is_position());
        }
    }

    async fn post(&mut self, room: &Room, news: Vec<Decision>) -> Result<(), RoomError> {
        for page in news.chunks(PAGE) {
            let bodies = page.iter().map(encode).collect::<Result<_, _>>()?;
            let posted = room.post_bodies(kind::DECISION, bodies, None).await?;
            self.last_posted = posted.last().map(distchat_crdt::Message::key);
            self.refresh(room).await?;
        }
        Ok(())
    }

    /// Reads the decisions that are new. If one has arrived in between older ones, reads all again.
    async fn refresh(&mut self, room: &Room) -> Result<(), RoomError> {
        let store = room.store()?;
        // A room is in sync as soon as it has merged a peer's messages, which may be before they are on disk.
        store.settle().await?;
        let number = room.slot().number;
        if let Some(last_read) = self.last_read {
            let stored_count = store.count_decisions(number, last_read).await?;
            if stored_count != self.read_count {
                self.ledger = Arc::default();
                self.read_count = 0;
                self.last_read = None;
            }
        }
        loop {
            let page = store.of_kind(number, kind::DECISION, self.last_read.unwrap_or(Key::MIN), PAGE).await?;
            let Some(last) = page.last() else { return Ok(()) };
            self.read_count += page.len() as u64;
            self.last_read = Some(last.key);
            for stored in page.iter().filter(|stored| room.slot().access.admits(&stored.author)) {
                // A later release may know more fields.
                if let Ok(decision) = ciborium::from_reader(&*stored.body) {
                    Arc::make_mut(&mut self.ledger).add(stored.key, decision);
                }
            }
        }
    }
}

pub(super) fn encode(decision: &Decision) -> Result<Vec<u8>, NodeError> {
    let mut body = Vec::new();
    ciborium::into_writer(decision, &mut body).map_err(NodeError::Decision)?;
    Ok(body)
}
