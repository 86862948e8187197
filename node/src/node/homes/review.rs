//! The task that applies the rules to the peers at the gate, and keeps the list of those who are held.
//!
//! The *gate* is the part of the network that keeps a peer out of a room until it is admitted. A peer is *held* if the
//! rules do not admit it, so that the user has to decide.
//!
//! A *candidate* is a peer that waits at the gate. An *arrival* is a peer that has entered a room, or an import into
//! it: either may give the room its first home. A *survey* lists the networks that this host is on.
//!
//! The *guard* is the user's setting `--guard`.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};

use distchat_crdt::{AuthorId, Topic};
use libp2p::{PeerId, multiaddr::Protocol};

use super::{
    HomeNetworks, admission,
    rules::{GateDecision, Rules},
    stays,
    survey::{self, PeerLocation, Survey},
};
use crate::{
    model::{
        error::RoomError,
        home::{HomeGuard, NetworkId},
        update::Update,
    },
    net::{ArrivalRoute, Gate, PeerAtGate},
    room::Slot,
    util::sorted_map::SortedMap,
};

/// How long a peer is held before the user is asked. Meanwhile, a member may pass on the peer's member record, which
/// gets it admitted.
const GRACE: Duration = Duration::from_secs(2);
/// The shortest and the longest pause before a network that cannot be identified is surveyed again.
const SHORTEST_RETRY: Duration = Duration::from_millis(10);
const LONGEST_RETRY: Duration = Duration::from_millis(500);
/// How often held peers are reviewed: nothing reports that a gateway has changed.
const REVIEW_INTERVAL: Duration = Duration::from_secs(5);
/// How long the transport may take to end a connection from a network that this host has left.
const MAX_DISCONNECT_DELAY: Duration = Duration::from_secs(15);

/// What the task keeps from one review to the next.
#[derive(Debug, Default)]
pub(super) struct Review {
    pub(super) survey: Survey,
    /// The addresses on which the node listened at the last survey.
    listeners: Vec<libp2p::Multiaddr>,
    /// Arrivals whose network cannot be identified yet.
    pub(super) unplaced: Vec<ArrivalRoute>,
    pub(super) rules: Rules,
    locations: SortedMap<PeerId, KnownLocation>,
    pub(super) held: BTreeMap<(Topic, PeerId), Held>,
    /// The rooms and networks for which held peers were reported in this run.
    reported: BTreeSet<(Topic, NetworkId)>,
}

/// Where a peer was found when its connection was made.
#[derive(Debug)]
struct KnownLocation {
    connected: Instant,
    place: PeerLocation,
    /// Since when the survey has placed the peer elsewhere.
    doubted: Option<Instant>,
}

#[derive(Clone, Debug)]
pub(super) struct Held {
    pub(super) slot: std::sync::Weak<Slot>,
    pub(super) author: AuthorId,
    pub(super) address: libp2p::Multiaddr,
    pub(super) place: PeerLocation,
    since: Instant,
}

impl Held {
    /// The network under which it is noted that the user was asked. All unknown networks share the empty id.
    pub(super) fn network(&self) -> NetworkId {
        self.place.network().cloned().unwrap_or_default()
    }

    pub(super) fn is_on(&self, network: &NetworkId) -> bool {
        matches!(&self.place, PeerLocation::On(own) if own.matches(network))
    }

    pub(super) fn is_past_grace(&self) -> bool {
        self.since.elapsed() >= GRACE
    }
}

pub(super) async fn run(homes: Arc<HomeNetworks>) {
    let Some(gate) = homes.network.gate() else { return };
    let mut retry = SHORTEST_RETRY;
    loop {
        let mut review = homes.review.lock().await;
        let is_unresolved = match review.run(&homes, gate).await {
            Ok(is_unresolved) => is_unresolved,
            Err(error) => {
                tracing::warn!(%error, "peers wait, because it is not known whether they are members");
                true
            }
        };
        let until_review = |held: &Held| GRACE.checked_sub(held.since.elapsed()).unwrap_or(REVIEW_INTERVAL);
        let mut pause = review.held.values().map(until_review).min().unwrap_or(Duration::MAX);
        drop(review);
        if !homes.stays().is_empty() {
            pause = pause.min(stays::SURVEY_INTERVAL);
        }
        if is_unresolved {
            retry = (2 * retry).min(LONGEST_RETRY);
            pause = pause.min(retry);
        } else {
            retry = SHORTEST_RETRY;
        }

        let is_due = tokio::time::timeout(pause, gate.changed()).await.is_err();
        let must_renew_stays = homes.stays().needs_survey(SystemTime::now());
        if (is_due || is_unresolved || must_renew_stays) && gate.has_homes() {
            let mut review = homes.review.lock().await;
            review.refresh(&homes).await;
        }
    }
}

impl Review {
    pub(super) fn held_from(&self, room: Topic) -> impl Iterator<Item = &Held> {
        self.held.iter().filter(move |((topic, _), _)| *topic == room).map(|(_, held)| held)
    }

    /// Surveys the interfaces again.
    pub(super) async fn refresh(&mut self, homes: &HomeNetworks) {
        let now = Instant::now();
        let known = homes.rooms.read().gateways();
        // After a failure no network is known, so that strangers are held.
        let interfaces = tokio::task::spawn_blocking(move || survey::interfaces(&known)).await.unwrap_or_default();
        self.survey.update(now, interfaces);
        homes.stays().renew(&self.survey, SystemTime::now());
    }

    /// Handles everything at the gate. Returns whether anything waits for its network to be identified.
    pub(super) async fn run(&mut self, homes: &HomeNetworks, gate: &Gate) -> Result<bool, RoomError> {
        admission::review(homes, gate).await?;
        if !gate.has_homes() {
            return Ok(false);
        }
        let mut candidates = gate.candidates();
        // `admission::review` has dealt with the far ones.
        candidates.retain(|candidate| !candidate.route.is_far);
        self.place_arrivals(homes, gate.take_arrivals(), &candidates).await;
        let has_unresolved_candidates = self.judge_all(homes, &candidates).await?;
        self.report_held(homes).await?;
        if homes.network.is_in_hall() {
            self.close_rooms_in_hall(homes);
        }
        Ok(has_unresolved_candidates || !self.unplaced.is_empty())
    }

    /// Keeps the public rooms that hold back strangers on this network from being announced and dialled for.
    fn close_rooms_in_hall(&self, homes: &HomeNetworks) {
        let mut closed = BTreeSet::new();
        let networks = self.survey.networks().unwrap_or_default();
        for slot in homes.open_rooms.slots().iter().filter(|slot| slot.name.is_public()) {
            if self.rules.is_closed_on(homes, slot.id.topic(), &networks) {
                closed.insert(slot.id.topic());
            }
        }
        homes.network.interests().set_closed(closed);
    }

    /// Brings the survey up to date, and notes the arrivals whose network can be identified.
    async fn place_arrivals(&mut self, homes: &HomeNetworks, arrivals: Vec<ArrivalRoute>, candidates: &[PeerAtGate]) {
        let listeners = homes.network.listeners();
        let has_newer_candidate = candidates
            .iter()
            .any(|candidate| !candidate.waits_for.is_empty() && self.survey.is_older_than(candidate.route.since));
        let has_import = arrivals.iter().any(|arrival| matches!(arrival, ArrivalRoute::Import(_)));
        // A node that stays on this host looks at no network until it has to.
        let has_moved = self.listeners != listeners && !listeners.iter().all(is_loopback);
        let is_stale = has_moved || has_newer_candidate || has_import;
        self.unplaced.extend(arrivals);
        self.listeners = listeners;
        if is_stale {
            self.refresh(homes).await;
        }
        for arrival in std::mem::take(&mut self.unplaced) {
            let is_noted = self.rules.try_note_arrival(homes, &arrival, &self.survey);
            if !is_noted {
                self.unplaced.push(arrival);
            }
        }
    }

    /// Admits or holds each candidate. Returns whether any waits for its network to be identified.
    async fn judge_all(&mut self, homes: &HomeNetworks, candidates: &[PeerAtGate]) -> Result<bool, RoomError> {
        let mut slots = SortedMap::new();
        if !candidates.is_empty() {
            slots.extend(homes.open_rooms.slots().into_iter().map(|slot| (slot.id.topic(), slot)));
        }
        let connected: BTreeSet<PeerId> = homes.network.peers().into_iter().map(|(peer, _)| peer).collect();
        self.locations.retain(|peer, _| connected.contains(peer));
        let mut is_unresolved = false;
        let mut all_held = BTreeMap::new();
        for candidate in candidates {
            let peer = candidate.peer;
            if !connected.contains(&peer) {
                continue;
            }
            note_given_address(homes, candidate);
            let is_chosen_by_user = was_first_at_given_address(homes, candidate);
            let place = self.locate(candidate);
            for &topic in &candidate.waits_for {
                let Some(slot) = slots.get(&topic) else { continue };
                let verdict = if is_chosen_by_user {
                    GateDecision::Admit
                } else {
                    self.rules.judge(homes, slot, candidate, &place).await?
                };
                match verdict {
                    GateDecision::Wait => is_unresolved |= place == PeerLocation::Unresolved,
                    GateDecision::Hold(author) => {
                        let since = match self.held.get(&(topic, peer)) {
                            Some(held) => held.since,
                            None => Instant::now(),
                        };
                        let address = candidate.route.address.clone();
                        let held = Held { slot: Arc::downgrade(slot), author, address, place: place.clone(), since };
                        all_held.insert((topic, peer), held);
                    }
                    GateDecision::Admit => {
                        // A peer that is told that this node is away from home does not make this network a home.
                        let is_away = matches!(&place, PeerLocation::On(network) if homes.is_away(topic, network));
                        let is_guarded = homes.guard() != HomeGuard::Off;
                        homes.network.admit(peer, topic, is_away && is_guarded).await;
                    }
                }
            }
        }
        self.held = all_held;
        Ok(is_unresolved)
    }

    /// Asks the user about held peers, once for each room and network.
    async fn report_held(&mut self, homes: &HomeNetworks) -> Result<(), RoomError> {
        for ((topic, _), held) in &self.held {
            if !held.is_past_grace() {
                continue;
            }
            let is_first = self.reported.insert((*topic, held.network()));
            if is_first
                && let Some(peer) = homes.describe_held(held).await?
                && peer.is_new
            {
                homes.events.emit(Update::Held(peer.into()));
            }
        }
        Ok(())
    }

    /// Returns where a peer is. After this host has changed networks, a connection from the old network stays open
    /// for a while, and must not pass for one on the new network.
    fn locate(&mut self, candidate: &PeerAtGate) -> PeerLocation {
        let place = self.survey.place(&candidate.route);
        let connected = candidate.route.since;
        if let Some(before) = self.locations.get_mut(&candidate.peer)
            && before.connected == connected
            && let Some(old) = before.place.network()
            && !place.network().is_some_and(|new| new.matches(old))
        {
            let doubted_since = before.doubted.get_or_insert_with(Instant::now);
            if doubted_since.elapsed() < MAX_DISCONNECT_DELAY {
                return before.place.clone();
            }
        }
        self.locations.insert(candidate.peer, KnownLocation { connected, place: place.clone(), doubted: None });
        place
    }
}

fn is_loopback(address: &libp2p::Multiaddr) -> bool {
    match address.iter().next() {
        Some(Protocol::Ip4(ip)) => ip.is_loopback(),
        Some(Protocol::Ip6(ip)) => ip.is_loopback(),
        _ => false,
    }
}

/// Notes who has answered at an address that the user has given.
fn note_given_address(homes: &HomeNetworks, candidate: &PeerAtGate) {
    if let Some(address) = &candidate.given
        && let Some(author) = candidate.author
    {
        homes.rooms.edit(|rooms| rooms.note_answer(address, author));
    }
}

/// By giving an address, the user means whoever answers there first, and nobody who gets the address later.
fn was_first_at_given_address(homes: &HomeNetworks, candidate: &PeerAtGate) -> bool {
    let Some(address) = &candidate.given else { return false };
    let Some(author) = candidate.author else { return false };
    homes.rooms.read().first_at(address) == Some(author)
}
