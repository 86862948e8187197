//! Finds the [gaps](crate::model::private::gap) of rooms with a relay, and ends them.
//!
//! The invariant: a room's last reading and its gaps are saved together, and only after the messages are on disk. So a kill
//! can bring a gap back, but loses none.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use distchat_crdt::{
    AuthorId, Timestamp, Topic,
    sync::{List, SyncState},
    team::{Action, Team},
};
use futures::future::join_all;
use libp2p::PeerId;
use tokio::{
    sync::Mutex,
    time::{sleep, timeout},
};

use crate::{
    account::DAY_MS,
    model::{
        error::RoomError,
        private::gap::{Coverage, Evidence, Gap, Reading, Span},
        update::Update,
    },
    net::relay::gaps::{GapsRequest, PeerGaps},
    node::{registry::OpenRooms, wiring::Wiring},
    room::{RoomContext, Slot},
    util::time::now_ms,
};

/// How long a later reading may wait for its write, so that those of all rooms cost one.
const WRITE_DELAY: Duration = Duration::from_secs(1);
/// The pause between two comparisons with the peers, in which further syncs gather.
const PAUSE: Duration = Duration::from_secs(1);
/// How long a peer may take to tell its gaps.
const ANSWER_WAIT: Duration = Duration::from_secs(5);

pub(super) struct Gaps {
    /// Held while peers are asked, so that each has one request at a time.
    turn: Mutex<()>,
    shared: Arc<RoomContext>,
    rooms: OpenRooms,
}

impl Gaps {
    pub(super) fn new(wiring: &Wiring) -> Self {
        Self { turn: Mutex::default(), shared: wiring.shared.clone(), rooms: wiring.rooms.clone() }
    }

    /// See [`crate::Node::gaps`].
    pub(super) fn list(&self) -> Vec<Gap> {
        let account = self.shared.account();
        let plan = self.shared.plan();
        let mut gaps = Vec::new();
        for (topic, coverage) in self.incomplete() {
            let Some(entry) = account.rooms.get(topic) else { continue };
            // A successor shows the lines of its earlier rooms.
            let shown_in = account.rooms.last_of(topic).unwrap_or(entry);
            let is_in_use = shown_in.is_joined() || self.rooms.is_open(&shown_in.alias);
            if !is_in_use || plan.relay(&account, entry).is_none() {
                continue;
            }
            let lifetime = entry.name.expose().lifetime();
            let expired_ms = lifetime.map(|lifetime| now_ms().saturating_sub(lifetime.millis()));
            let carries_envelopes = lifetime.is_none() && !account.is_unlisted(topic);
            gaps.extend(coverage.describe(&shown_in.alias.name(), expired_ms, carries_envelopes));
        }
        gaps
    }

    /// Returns the rooms with gaps.
    fn incomplete(&self) -> Vec<(Topic, Coverage)> {
        let stored = self.shared.state.read();
        let with_gaps = stored.coverage.iter().filter(|(_, coverage)| coverage.has_gaps());
        with_gaps.map(|(topic, coverage)| (*topic, coverage.clone())).collect()
    }

    fn coverage(&self, topic: Topic) -> Option<Coverage> {
        self.shared.state.read().coverage.get(&topic).cloned()
    }

    /// Changes a room's coverage, and tells front ends if its gaps are others now.
    fn edit(&self, slot: &Slot, delay: Duration, change: impl FnOnce(&mut Coverage)) {
        let topic = slot.id.topic();
        let mut has_other_gaps = false;
        self.shared.state.edit_within(delay, |stored| {
            let is_new = !stored.coverage.contains_key(&topic);
            let coverage = stored.coverage.entry(topic).or_default();
            let before = coverage.clone();
            change(coverage);
            has_other_gaps = !coverage.has_same_gaps(&before);
            is_new || *coverage != before
        });
        if has_other_gaps {
            self.shared.events.emit(Update::Gaps { room: slot.name.clone() });
            self.shared.gap_work.notify_one();
        }
    }

    /// Drops the coverage of the rooms that the account no longer has.
    pub(super) fn drop_forgotten(&self) {
        let account = self.shared.account();
        self.shared.state.edit(|stored| {
            let count = stored.coverage.len();
            stored.coverage.retain(|topic, _| account.rooms.get(*topic).is_some());
            stored.coverage.len() != count
        });
    }

    /// Makes a room's coverage agree with its history, which may be new, restored, or from an earlier release. This must
    /// precede the exchange, which overwrites the time of the last one.
    pub(super) async fn prepare(&self, slot: &Slot, upcoming: Reading) -> Result<(), RoomError> {
        if !is_tracked(slot) {
            return Ok(());
        }
        let is_known = self.coverage(slot.id.topic()).is_some();
        let initial = match slot.store.last_renewal(slot.number).await? {
            Some((_, renewed_ms)) if is_known => {
                self.edit(slot, Duration::ZERO, |coverage| coverage.limit_to(renewed_ms.saturating_add(DAY_MS)));
                return Ok(());
            }
            Some((mailbox, renewed_ms)) => Coverage::up_to(Reading { mailbox, at_ms: renewed_ms, ..upcoming }),
            None => {
                let added_ms = slot.store.added_ms(vec![slot.access.full_name.expose().clone()]).await?;
                // A room that has been here for long without a relay has its history from peers.
                let is_new_here = now_ms().saturating_sub(added_ms) < upcoming.keep_ms;
                if is_new_here { Coverage::default() } else { Coverage::up_to(upcoming) }
            }
        };
        self.edit(slot, Duration::ZERO, |coverage| *coverage = initial);
        Ok(())
    }

    /// Whether a reading that has brought no mail says anything new.
    pub(super) fn is_news(&self, slot: &Slot, reading: Reading) -> bool {
        is_tracked(slot) && self.coverage(slot.id.topic()).is_some_and(|coverage| coverage.last() != Some(reading))
    }

    /// Notes that a room has fetched its mail to the end, and found that of the `depositors`.
    pub(super) async fn note_reading(
        &self,
        slot: &Arc<Slot>,
        reading: Reading,
        depositors: BTreeSet<AuthorId>,
    ) -> Result<(), RoomError> {
        if !is_tracked(slot) {
            return Ok(());
        }
        let Some(coverage) = self.coverage(slot.id.topic()) else { return Ok(()) };
        let now = now_ms();
        let missed = coverage.missed_by(reading, now);
        let mut evidence = Evidence { depositors, ..Evidence::default() };
        // The user's own deposits and messages may be this device's, and so say nothing about another one.
        let own = self.shared.signer.author();
        evidence.depositors.remove(&own);
        if missed.is_some() || coverage.has_gaps() {
            evidence.begun_ms = self.begun_ms(slot).await?;
            evidence.members = self.members(slot).await?;
            let mut last_written = slot.store.last_written_ms(slot.number, now).await?;
            last_written.remove(&own);
            // Each message refers to its author's previous one. An anchor has none of its room's lines.
            let may_prove = !slot.access.is_anchor() && !last_written.is_empty();
            if may_prove && self.rooms.handle(slot.clone()).fingerprint().await?.missing == 0 {
                evidence.complete_until = last_written;
            }
        }
        let delay = if missed.is_some() { Duration::ZERO } else { WRITE_DELAY };
        self.edit(slot, delay, |coverage| coverage.note_reading(reading, &evidence, now));
        Ok(())
    }

    /// Members deposit their names again each day, so even a newcomer has messages from the room's early days.
    async fn begun_ms(&self, slot: &Slot) -> Result<Option<u64>, RoomError> {
        let written_ms = slot.store.first_written_ms(slot.number).await?;
        let account = self.shared.account();
        let record = slot.access.team().and_then(|team| account.teams.get(team));
        let listed_ms = record.and_then(|record| listed_ms(record.roster.team(), slot));
        Ok(written_ms.into_iter().chain(listed_ms).min())
    }

    /// Returns everybody who can write in a room on another computer.
    async fn members(&self, slot: &Slot) -> Result<BTreeSet<AuthorId>, RoomError> {
        let account = self.shared.account();
        let record = slot.access.team().and_then(|team| account.teams.get(team));
        let mut members: BTreeSet<AuthorId> = match record {
            Some(record) => record.roster.team().members.keys().copied().collect(),
            None => slot.store.shares(slot.number).await?.iter().map(|share| share.author).collect(),
        };
        if let Some(record) = record
            && account.is_unlisted(slot.id.topic())
        {
            let names = vec![slot.access.full_name.expose().clone()];
            let horizon = Timestamp::from_millis(now_ms() + DAY_MS);
            let facts = slot.store.unlisted_facts(names, record.roster.clone(), horizon).await?;
            members.retain(|member| facts.iter().any(|facts| facts.people.contains(member)));
        }
        if !self.shared.own_peers.are_several() {
            members.remove(&self.shared.signer.author());
        }
        Ok(members)
    }

    /// Compares whenever a room with gaps has synced.
    pub(super) async fn follow_syncs(self: Arc<Self>) {
        loop {
            self.shared.gap_work.notified().await;
            self.compare().await;
            sleep(PAUSE).await;
        }
    }

    /// Narrows each gap to what the peers lack, too, with whom its room is in sync.
    pub(super) async fn compare(&self) {
        let _turn = self.turn.lock().await;
        let mut silent = BTreeSet::new();
        for (topic, _) in self.incomplete() {
            let Some(slot) = self.slot(topic) else { continue };
            if let Err(error) = Box::pin(self.compare_room(&slot, &mut silent)).await {
                tracing::debug!(room = %slot.name, %error, "gaps are compared after the next sync");
            }
        }
    }

    /// `silent` gathers the peers that have not answered in time, so that they delay no further room.
    async fn compare_room(&self, slot: &Arc<Slot>, silent: &mut BTreeSet<PeerId>) -> Result<(), RoomError> {
        let mut peers = slot.status.borrow().peers.clone();
        peers.retain(|peer| peer.has_synced && !silent.contains(&peer.peer));
        if peers.is_empty() || slot.info().sync != SyncState::InSync {
            return Ok(());
        }
        let mut requests = Vec::new();
        for peer in &peers {
            requests.push(timeout(ANSWER_WAIT, self.shared.network.ask_gaps(peer.peer, slot.id.topic())));
        }
        let answers = join_all(requests).await;
        // The room answers this only once the peers' messages are on disk.
        self.rooms.handle(slot.clone()).fingerprint().await?;
        for (peer, answer) in peers.iter().zip(answers) {
            let lacked = match answer {
                Ok(Some(PeerGaps::Lacked(spans))) => spans.to_vec(),
                // The user's own device has probably been away with them.
                Ok(Some(PeerGaps::Unknown)) if peer.author == self.shared.signer.author() => vec![Span::ALWAYS],
                Ok(Some(PeerGaps::Unknown)) => Vec::new(),
                Ok(None) => continue,
                Err(_) => {
                    silent.insert(peer.peer);
                    continue;
                }
            };
            self.edit(slot, Duration::ZERO, |coverage| coverage.note_sync(peer.author, &lacked, now_ms()));
        }
        Ok(())
    }

    /// Tells peers what this node may lack.
    pub(super) async fn answer_peers(self: Arc<Self>) {
        let Some(links) = self.shared.network.links() else { return };
        let mut requests = links.gaps_requests();
        while let Some(GapsRequest { peer, topic, reply }) = requests.recv().await {
            let Some(slot) = self.slot(topic) else { continue };
            let has_entered = slot.status.borrow().peers.iter().any(|entered| entered.peer == peer);
            if has_entered {
                // The peer may be gone.
                reply.send(List::cut(self.lacked(&slot))).ok();
            }
        }
    }

    fn lacked(&self, slot: &Slot) -> Vec<Span> {
        let topic = slot.id.topic();
        let coverage = self.coverage(topic).unwrap_or_default();
        let has_relay = self.shared.account().rooms.get(topic).is_some_and(|entry| entry.via.relay.is_some());
        let mut spans = coverage.spans();
        if has_relay && is_tracked(slot) {
            spans.push(coverage.unread());
        }
        spans
    }

    fn slot(&self, topic: Topic) -> Option<Arc<Slot>> {
        let account = self.shared.account();
        let entry = account.rooms.get(topic)?;
        let room = self.rooms.get(entry.name.expose())?;
        Some(room.slot().clone())
    }
}

/// Whether a room can get new gaps. An anchor stands for its periods, and nobody writes in an earlier room.
fn is_tracked(slot: &Slot) -> bool {
    slot.access.period.is_none() && !slot.access.is_replaced
}

/// Returns when a team's roster has got this room.
fn listed_ms(team: &Team, slot: &Slot) -> Option<u64> {
    let full_name = slot.access.full_name.expose();
    let creation =
        team.log.iter().find(|entry| matches!(entry.action(), Action::Room(name, _) if name == full_name))?;
    Some(creation.time_ms())
}
