//! The task that applies the rules to the peers at the gate, and keeps the list of those who are held.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

use distchat_crdt::{AuthorId, Topic};
use libp2p::PeerId;

use super::{
    HomeNetworks, admission,
    rules::{Rules, Verdict},
    survey::{self, Place, Survey},
};
use crate::{
    model::{
        error::RoomError,
        home::{HomeGuard, NetworkId},
        update::Update,
    },
    net::{Arrival, Candidate, Gate},
    node::{Node, open_slots},
    room::Slot,
};

/// How long a peer is held before the user is asked. A member may vouch for it meanwhile.
const GRACE: Duration = Duration::from_secs(2);
/// The shortest and the longest pause before a network that cannot be told is surveyed again.
const UNRESOLVED: (Duration, Duration) = (Duration::from_millis(10), Duration::from_millis(500));
/// How often held peers are reviewed: a gateway can change without a sign.
const HELD: Duration = Duration::from_secs(5);
/// By then, the transport has ended a connection that leads nowhere.
const LINGERS: Duration = Duration::from_secs(15);

/// What the task keeps from one review to the next.
#[derive(Debug, Default)]
pub(super) struct Review {
    pub(super) survey: Survey,
    /// The addresses on which the node listened at the last survey.
    listeners: Vec<libp2p::Multiaddr>,
    /// Arrivals whose network cannot be told yet.
    pub(super) unplaced: Vec<Arrival>,
    pub(super) rules: Rules,
    placed: BTreeMap<PeerId, Placed>,
    pub(super) held: BTreeMap<(Topic, PeerId), Held>,
    /// The rooms and networks for which held peers were reported in this run.
    told: BTreeSet<(Topic, NetworkId)>,
    /// Those for which strangers were warned of, while the guard was undecided.
    warned: BTreeSet<(Topic, NetworkId)>,
}

/// Where a peer was found when its connection was made.
#[derive(Debug)]
struct Placed {
    connected: Instant,
    place: Place,
    /// Since when the survey says otherwise.
    doubted: Option<Instant>,
}

#[derive(Clone, Debug)]
pub(super) struct Held {
    pub(super) slot: std::sync::Weak<Slot>,
    pub(super) author: AuthorId,
    pub(super) address: libp2p::Multiaddr,
    pub(super) place: Place,
    since: Instant,
}

impl Held {
    /// The network under which it is noted that the user was asked.
    pub(super) fn network(&self) -> NetworkId {
        self.place.network().cloned().unwrap_or_default()
    }

    pub(super) fn is_past_grace(&self) -> bool {
        self.since.elapsed() >= GRACE
    }
}

pub(super) async fn run(node: Node) {
    let Some(gate) = node.0.shared.network.gate().cloned() else { return };
    let mut retry = UNRESOLVED.0;
    loop {
        let mut review = node.0.homes.review.lock().await;
        let is_unresolved = review.run(&node, &gate).await.unwrap_or_else(|error| {
            tracing::warn!(%error, "peers wait, because it is not known whether they are members");
            true
        });
        retry = if is_unresolved { (2 * retry).min(UNRESOLVED.1) } else { UNRESOLVED.0 };
        let next = |held: &Held| GRACE.checked_sub(held.since.elapsed()).unwrap_or(HELD);
        let pause = review.held.values().map(next).chain(is_unresolved.then_some(retry)).min();
        drop(review);
        let is_due = tokio::time::timeout(pause.unwrap_or(Duration::MAX), gate.changed()).await.is_err();
        if (is_due || is_unresolved) && gate.has_homes() {
            node.0.homes.review.lock().await.refresh(&node.0.homes).await;
        }
    }
}

impl Review {
    /// Surveys the interfaces again.
    pub(super) async fn refresh(&mut self, homes: &HomeNetworks) {
        let (now, known) = (Instant::now(), homes.rooms.read().gateways());
        // After a failure no network is known, so that strangers are held.
        let interfaces = tokio::task::spawn_blocking(move || survey::interfaces(&known)).await.unwrap_or_default();
        self.survey.update(now, interfaces);
    }

    /// Handles everything at the gate. Returns whether anything waits for its network to be told.
    pub(super) async fn run(&mut self, node: &Node, gate: &Gate) -> Result<bool, RoomError> {
        admission::review(node, gate).await?;
        if !gate.has_homes() {
            return Ok(false);
        }
        let (mut candidates, arrivals, listeners) = (gate.candidates(), gate.take_arrivals(), node.listeners());
        candidates.retain(|candidate| !candidate.route.is_far);
        let is_stale = self.listeners != listeners
            || candidates.iter().any(|it| !it.waits_for.is_empty() && Some(it.route.since) > self.survey.taken)
            || arrivals.iter().any(|arrival| matches!(arrival, Arrival::Import(_)));
        self.unplaced.extend(arrivals);
        self.listeners = listeners;
        if is_stale {
            self.refresh(&node.0.homes).await;
        }
        self.unplaced.retain(|arrival| !self.rules.note_arrival(node, arrival, &self.survey));

        let mut is_unresolved = !self.unplaced.is_empty();
        let slots: BTreeMap<Topic, Arc<Slot>> = match candidates.is_empty() {
            true => BTreeMap::new(),
            false => open_slots(&node.0.rooms).into_iter().map(|slot| (slot.id.topic(), slot)).collect(),
        };
        let ready: BTreeSet<PeerId> = node.0.shared.network.peers().into_iter().map(|(peer, _)| peer).collect();
        let mut held = BTreeMap::new();
        self.placed.retain(|peer, _| ready.contains(peer));
        for candidate in candidates.iter().filter(|candidate| ready.contains(&candidate.peer)) {
            let given = candidate.given.as_ref().zip(candidate.author);
            let is_given = given.is_some_and(|(address, author)| {
                node.0.homes.rooms.edit(|rooms| rooms.note_answer(address, author));
                node.0.homes.rooms.read().first_at(address) == Some(author)
            });
            let place = self.place(candidate);
            for (topic, slot) in candidate.waits_for.iter().filter_map(|topic| Some((*topic, slots.get(topic)?))) {
                let verdict =
                    if is_given { Verdict::Admit } else { self.rules.judge(node, slot, candidate, &place).await? };
                match verdict {
                    Verdict::Wait => is_unresolved |= place == Place::Unresolved,
                    Verdict::Hold(author) if self.rules.is_enforced(node, &topic) => {
                        let since = self.held.get(&(topic, candidate.peer)).map_or_else(Instant::now, |it| it.since);
                        let (slot, address) = (Arc::downgrade(slot), candidate.route.address.clone());
                        held.insert(
                            (topic, candidate.peer),
                            Held { slot, author, address, place: place.clone(), since },
                        );
                    }
                    Verdict::Hold(author) => {
                        node.0.homes.edit_room(topic, |entry| entry.add_stranger(author));
                        self.warn_unguarded(node, slot, &place);
                        node.0.shared.network.admit(candidate.peer, topic, false).await;
                    }
                    Verdict::Admit => {
                        let is_away =
                            matches!(&place, Place::On(network) if node.0.homes.room(&topic).is_away(network));
                        let is_away = is_away && node.home_guard() != HomeGuard::Off;
                        node.0.shared.network.admit(candidate.peer, topic, is_away).await;
                    }
                }
            }
        }
        self.held = held;
        for ((topic, _), held) in self.held.iter().filter(|(_, held)| held.is_past_grace()) {
            if self.told.insert((*topic, held.network()))
                && let Some(peer) = node.describe_held(held).await?.filter(|peer| peer.is_new)
            {
                node.0.shared.events.emit(Update::Held(peer.into()));
            }
        }
        Ok(is_unresolved)
    }

    /// Returns where a peer is. After this host has moved, a connection from the old network lingers, and must not pass
    /// for one on the new network.
    fn place(&mut self, candidate: &Candidate) -> Place {
        let (place, connected) = (self.survey.place(&candidate.route), candidate.route.since);
        if let Some(before) = self.placed.get_mut(&candidate.peer).filter(|before| before.connected == connected)
            && let Some(old) = before.place.network()
            && !place.network().is_some_and(|new| new.matches(old))
            && before.doubted.get_or_insert_with(Instant::now).elapsed() < LINGERS
        {
            return before.place.clone();
        }
        self.placed.insert(candidate.peer, Placed { connected, place: place.clone(), doubted: None });
        place
    }

    fn warn_unguarded(&mut self, node: &Node, slot: &Slot, place: &Place) {
        if let Some(network) = place.network()
            && self.warned.insert((slot.id.topic(), network.clone()))
        {
            let message = format!(
                "a stranger now shares the whole history of {}, on {network}, which is not a trusted network; \
                 `distchat here --guard on` makes new people wait for your approval there",
                slot.name
            );
            node.warn("new-network", message);
        }
    }
}
