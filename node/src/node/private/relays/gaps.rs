//! Finds the [gaps](crate::model::private::gap) of rooms with a relay, and ends them.
//!
//! The invariant: a room's last checkpoint and its gaps are saved together, and only after the messages are on disk. So a kill
//! can bring a gap back, but loses none, as long as the state can be written.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use distchat_crdt::{
    AuthorId, RoomName, Timestamp, Topic,
    sync::List,
    team::{Action, Team},
};
use futures::future::join_all;
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};

use crate::{
    account::{Account, DAY_MS, plan::carries_envelopes},
    model::{
        error::RoomError,
        private::gap::{Checkpoint, Coverage, Evidence, Gap, Lacked},
        team::TeamStanding,
        update::Update,
    },
    net::relay::gaps::GapsRequest,
    node::{observer::Observer, registry::OpenRooms, wiring::Wiring},
    room::{RoomContext, Slot},
    util::{sorted_map::SortedMap, time::now_ms},
};

/// How long a later checkpoint may wait for its write, so that those of all rooms cost one.
const WRITE_DELAY: Duration = Duration::from_secs(1);
/// The pause between two comparisons with the peers, in which further syncs gather.
const PAUSE: Duration = Duration::from_secs(1);
/// How long a peer may take to tell its gaps.
const ANSWER_WAIT: Duration = Duration::from_secs(5);
/// How often in a row a comparison is repeated for lack of an answer. In a quiet room, no sync would start another.
const MAX_REPEATS: u32 = 5;

pub(super) struct Gaps {
    /// The account as of the last [`Self::note_new_relays`].
    seen_account: watch::Sender<Arc<Account>>,
    shared: Arc<RoomContext>,
    rooms: OpenRooms,
    observer: Arc<Observer>,
}

impl Gaps {
    pub(super) fn new(wiring: &Wiring) -> Self {
        Self {
            seen_account: watch::Sender::new(wiring.account.read()),
            shared: wiring.shared.clone(),
            rooms: wiring.rooms.clone(),
            observer: wiring.observer.clone(),
        }
    }

    /// See [`crate::Node::gaps`].
    pub(super) fn list(&self) -> Vec<Gap> {
        self.incomplete().iter().flat_map(|(topic, coverage)| self.describe(*topic, coverage)).collect()
    }

    fn describe(&self, topic: Topic, coverage: &Coverage) -> Vec<Gap> {
        let account = self.shared.account();
        let Some(entry) = account.rooms.get(topic) else { return Vec::new() };
        // A successor shows the lines of its earlier rooms, which still sync after they have left the relay.
        let shown_in = account.rooms.last_of(topic).unwrap_or(entry);
        let is_in_use = shown_in.is_joined() || self.rooms.is_open(&shown_in.alias);
        let has_relay = self.shared.plan().relay(&account, shown_in).is_some();
        if !is_in_use || !has_relay || account.thinned.contains(&topic) {
            return Vec::new();
        }
        let lifetime = entry.name.expose().lifetime();
        let expired_ms = lifetime.map(|lifetime| now_ms().saturating_sub(lifetime.millis()));
        coverage.describe(&shown_in.alias.name(), expired_ms, carries_envelopes(&account, entry))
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

    /// Changes a room's coverage, and tells front ends if its gaps are others now. Returns whether anything has changed.
    fn edit(&self, slot: &Slot, delay: Duration, change: impl FnOnce(&mut Coverage)) -> bool {
        let topic = slot.id.topic();
        let mut has_other_gaps = false;
        let has_changed = self.shared.state.edit_within(delay, |stored| {
            let is_new = !stored.coverage.contains_key(&topic);
            let coverage = stored.coverage.entry(topic).or_default();
            let before = coverage.clone();
            change(coverage);
            has_other_gaps = !coverage.has_same_gaps(&before);
            is_new || *coverage != before
        });
        if has_other_gaps {
            self.shared.events.emit(Update::Gaps { room: slot.name.clone() });
            self.shared.gap_work.mark(topic, ());
        }
        has_changed
    }

    /// Starts the coverage of the rooms that had no relay at the last call, and have one now.
    pub(super) fn note_new_relays(&self) {
        let account = self.shared.account();
        let before = self.seen_account.send_replace(account.clone());
        if Arc::ptr_eq(&before, &account) {
            return;
        }
        for entry in account.rooms.iter().filter(|entry| entry.via.relay.is_some()) {
            if was_used_without_relay(&before, entry.topic()) {
                self.shared.state.edit(|stored| {
                    stored.coverage.entry(entry.topic()).or_default().start_at(now_ms());
                    true
                });
            }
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
    /// be on disk before the exchange, which overwrites the time of the last one.
    pub(super) async fn prepare(&self, slot: &Slot, upcoming: Checkpoint) -> Result<(), RoomError> {
        if !is_tracked(slot) {
            return Ok(());
        }
        let topic = slot.id.topic();
        let renewal = slot.store.last_renewal(slot.number).await?;
        let is_first_relay_on_trial =
            self.shared.account().rooms.get(topic).is_some_and(|entry| entry.via.relay.is_none());
        self.note_new_relays();
        let is_known = self.coverage(topic).is_some();
        let has_changed = self.edit(slot, WRITE_DELAY, |coverage| match renewal {
            Some((_, renewed_ms)) if is_known => coverage.limit_to(renewed_ms.saturating_add(DAY_MS)),
            Some((mailbox, at_ms)) => *coverage = Coverage::up_to(Checkpoint { mailbox, at_ms, ..upcoming }),
            None if is_first_relay_on_trial => coverage.start_at(now_ms()),
            None => coverage.forget_checkpoint(),
        });
        // Mail matters more than the notice. The background write tries again, and warns the user.
        if has_changed && let Err(error) = self.shared.state.write_now().await {
            tracing::debug!(room = %slot.name, %error, "the time of the last exchange is saved later");
        }
        Ok(())
    }

    /// Whether a checkpoint that has brought no mail says anything new.
    pub(super) fn is_news(&self, slot: &Slot, checkpoint: Checkpoint) -> bool {
        is_tracked(slot) && self.coverage(slot.id.topic()).is_some_and(|coverage| coverage.last() != Some(checkpoint))
    }

    /// Notes that a room has fetched its mail to the end.
    pub(super) async fn note_checkpoint(&self, slot: &Slot, checkpoint: Checkpoint) -> Result<(), RoomError> {
        if !is_tracked(slot) {
            return Ok(());
        }
        let Some(coverage) = self.coverage(slot.id.topic()) else { return Ok(()) };
        let now = now_ms();
        let missed = coverage.missed_by(checkpoint, now);
        let mut evidence = Evidence::default();
        if missed.is_some() || coverage.has_blank_past() {
            evidence.oldest_ms = slot.store.first_written_ms(slot.number).await?;
        }
        let may_open_gap = missed.is_some() || coverage.is_older_than_known(evidence.oldest_ms);
        if may_open_gap || coverage.has_gaps() {
            evidence.members = self.members(slot).await?;
        }
        if missed.is_some() {
            evidence.named_ms = self.named_ms(slot).await?;
        }
        let delay = if may_open_gap { Duration::ZERO } else { WRITE_DELAY };
        self.edit(slot, delay, |coverage| coverage.note_checkpoint(checkpoint, &evidence, now));
        Ok(())
    }

    /// Members deposit their names again each day, so a newcomer usually has messages from the room's early days. If none
    /// has been online for long, the roster or an invitation shows the room's age.
    async fn named_ms(&self, slot: &Slot) -> Result<Option<u64>, RoomError> {
        let account = self.shared.account();
        let record = slot.access.team().and_then(|team| account.teams.get(team));
        let listed_ms = record.and_then(|record| listed_ms(record.roster.team(), slot));
        let observed = Box::pin(self.observer.messages()).await?;
        let invited_ms = observed.first_invited_ms(slot.id.topic());
        Ok([listed_ms, invited_ms].into_iter().flatten().min())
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
        if let Some(earlier) = self.shared.plan().earlier.get(&slot.id.topic()) {
            members.retain(|member| earlier.admitted.contains(member));
        }
        if !self.shared.own_peers.are_several() {
            members.remove(&self.shared.signer.author());
        }
        Ok(members)
    }

    /// Compares a room whenever its gaps have changed, or a sync has had a new result.
    pub(super) async fn follow_syncs(self: Arc<Self>) {
        let mut repeats_by_room: SortedMap<Topic, u32> = SortedMap::new();
        loop {
            for topic in self.shared.gap_work.take().await.into_keys() {
                let is_done = self.compare(topic).await;
                let repeats = repeats_by_room.remove(&topic).unwrap_or(0);
                if !is_done && repeats < MAX_REPEATS {
                    repeats_by_room.insert(topic, repeats + 1);
                    self.shared.gap_work.mark(topic, ());
                }
            }
            sleep(PAUSE).await;
        }
    }

    /// Compares the rooms whose gaps this room or conversation shows.
    pub(super) async fn settle(&self, room: &RoomName) {
        for (topic, coverage) in self.incomplete() {
            let gaps = self.describe(topic, &coverage);
            let is_shown = gaps.iter().any(|gap| gap.room == *room || (room.is_conversation() && gap.affects_direct));
            if is_shown {
                self.compare(topic).await;
            }
        }
    }

    /// Narrows a room's gaps to what the peers lack, too, with whom it is in sync. Returns false if an answer is missing.
    async fn compare(&self, topic: Topic) -> bool {
        let Some(slot) = self.slot(topic) else { return true };
        let has_gaps = self.coverage(topic).is_some_and(|coverage| coverage.has_gaps());
        if !has_gaps {
            return true;
        }
        Box::pin(self.ask_peers(&slot)).await.unwrap_or_else(|error| {
            tracing::debug!(room = %slot.name, %error, "gaps are compared later");
            false
        })
    }

    /// Returns whether each peer has given an answer that could be used.
    async fn ask_peers(&self, slot: &Arc<Slot>) -> Result<bool, RoomError> {
        let peers = slot.status.borrow().peers.clone();
        if peers.is_empty() {
            return Ok(true);
        }
        let mut requests = Vec::new();
        for peer in &peers {
            requests.push(timeout(ANSWER_WAIT, self.shared.network.ask_gaps(peer.peer, slot.id.topic())));
        }
        let answers = join_all(requests).await;
        // The room answers this only once the peers' messages are on disk.
        let fingerprint = self.rooms.handle(slot.clone()).fingerprint().await?.fingerprint;
        let members = self.members(slot).await?;
        let oldest_ms = slot.store.first_written_ms(slot.number).await?;
        let mut used_answers = 0;
        for (peer, answer) in peers.iter().zip(answers) {
            let Ok(Some(lacked)) = answer else { continue };
            if lacked.fingerprint != fingerprint {
                continue;
            }
            let settled = lacked.only_device.then_some(peer.author);
            self.edit(slot, Duration::ZERO, |coverage| {
                coverage.note_oldest_message(oldest_ms);
                coverage.note_sync(settled, &lacked.spans, &members, now_ms());
            });
            used_answers += 1;
        }
        Ok(used_answers == peers.len())
    }

    /// Tells members what this node may lack.
    pub(super) async fn answer_peers(self: Arc<Self>) {
        let Some(links) = self.shared.network.links() else { return };
        let mut requests = links.gaps_requests();
        while let Some(GapsRequest { peer, topic, reply }) = requests.recv().await {
            let Some(slot) = self.slot(topic) else { continue };
            let author =
                slot.status.borrow().peers.iter().find(|entered| entered.peer == peer).map(|entered| entered.author);
            let Some(author) = author else { continue };
            // An earlier room also lets in those who were removed, to tell them so.
            let is_removed =
                self.shared.plan().earlier.get(&topic).is_some_and(|earlier| !earlier.admitted.contains(&author));
            if !is_removed && let Ok(Ok(lacked)) = timeout(ANSWER_WAIT, self.lacked(slot)).await {
                // The peer may be gone.
                reply.send(lacked).ok();
            }
        }
    }

    async fn lacked(&self, slot: Arc<Slot>) -> Result<Lacked, RoomError> {
        let coverage = self.coverage(slot.id.topic()).unwrap_or_default();
        let mut spans = coverage.spans();
        // Nobody writes in an earlier room, so its last checkpoint is final.
        let is_final = slot.access.is_replaced && coverage.last().is_some();
        if !is_final {
            spans.push(coverage.unread());
        }
        // This comes second, so that it includes the messages that have ended a gap.
        let fingerprint = self.rooms.handle(slot).fingerprint().await?.fingerprint;
        Ok(Lacked { spans: List::cut(spans), fingerprint, only_device: !self.shared.own_peers.are_several() })
    }

    fn slot(&self, topic: Topic) -> Option<Arc<Slot>> {
        let account = self.shared.account();
        let entry = account.rooms.get(topic)?;
        let room = self.rooms.get(entry.name.expose())?;
        Some(room.slot().clone())
    }
}

/// Whether the others in a room had no relay either. While the user is out of a team, or their room has lapsed, only they lack it.
fn was_used_without_relay(account: &Account, room: Topic) -> bool {
    let Some(entry) = account.rooms.get(room) else { return false };
    let team = entry.team.and_then(|team| account.teams.get(team));
    let is_out_of_team = team.is_some_and(|team| team.standing(account.me) != TeamStanding::Member);
    let is_shut_out = is_out_of_team || account.is_lapsed(room);
    entry.is_joined() && entry.via.relay.is_none() && !is_shut_out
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
