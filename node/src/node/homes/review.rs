//! The task that decides about the peers at the gate, and gives rooms their first home.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

use distchat_crdt::{AuthorId, Topic};
use libp2p::PeerId;

use super::{
    book::{RoomEntry, Stage},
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
    unplaced: Vec<Arrival>,
    placed: BTreeMap<PeerId, Placed>,
    pub(super) held: BTreeMap<(Topic, PeerId), Held>,
    /// The rooms and networks of which users were told in this run.
    told: BTreeSet<(Topic, NetworkId)>,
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

enum Verdict {
    Admit,
    /// The peer's author or network is not known yet.
    Wait,
    Hold(AuthorId),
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
        if tokio::time::timeout(pause.unwrap_or(Duration::MAX), gate.changed()).await.is_err() || is_unresolved {
            node.0.homes.review.lock().await.refresh().await;
        }
    }
}

impl Review {
    /// Surveys the interfaces again.
    pub(super) async fn refresh(&mut self) {
        let now = Instant::now();
        // After a failure no network is known, so that strangers are held.
        let interfaces = tokio::task::spawn_blocking(survey::interfaces).await.unwrap_or_default();
        self.survey.update(now, interfaces);
    }

    /// Handles everything at the gate. Returns whether anything waits for its network to be told.
    pub(super) async fn run(&mut self, node: &Node, gate: &Gate) -> Result<bool, RoomError> {
        let (candidates, arrivals, listeners) = (gate.candidates(), gate.take_arrivals(), node.listeners());
        let is_stale = self.listeners != listeners
            || candidates.iter().any(|it| !it.waits_for.is_empty() && Some(it.route.since) > self.survey.taken)
            || arrivals.iter().any(|arrival| matches!(arrival, Arrival::Import(_)));
        self.unplaced.extend(arrivals);
        self.listeners = listeners;
        if is_stale {
            self.refresh().await;
        }
        self.unplaced.retain(|arrival| !node.note_arrival(arrival, &self.survey));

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
            let is_given = given.is_some_and(|(address, author)| node.0.homes.book.is_first_at(address, author));
            let place = self.place(candidate);
            for (topic, slot) in candidate.waits_for.iter().filter_map(|topic| Some((*topic, slots.get(topic)?))) {
                let verdict = if is_given { Verdict::Admit } else { node.judge(slot, candidate, &place).await? };
                match verdict {
                    Verdict::Wait => is_unresolved |= place == Place::Unresolved,
                    Verdict::Hold(author) if node.home_guard() == HomeGuard::On => {
                        let since = self.held.get(&(topic, candidate.peer)).map_or_else(Instant::now, |it| it.since);
                        let (slot, address) = (Arc::downgrade(slot), candidate.route.address.clone());
                        held.insert(
                            (topic, candidate.peer),
                            Held { slot, author, address, place: place.clone(), since },
                        );
                    }
                    Verdict::Hold(_) => {
                        self.warn_unguarded(node, slot, &place);
                        node.0.shared.network.admit(candidate.peer, topic).await;
                    }
                    Verdict::Admit => node.0.shared.network.admit(candidate.peer, topic).await,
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
            && self.told.insert((slot.id.topic(), network.clone()))
        {
            let message = format!(
                "a stranger on a new network, {network}, now shares the whole history of {}; `distchat here --guard on` \
                 holds back strangers outside of a room's home networks",
                slot.name
            );
            node.warn("new-network", message);
        }
    }
}

impl Node {
    /// Notes who has entered a room, and gives it its first home. Returns false if that has to wait.
    fn note_arrival(&self, arrival: &Arrival, survey: &Survey) -> bool {
        let (topic, author, networks) = match arrival {
            Arrival::Import(topic) => (*topic, None, survey.networks()),
            Arrival::Peer { topic, author, route } => match survey.place(route) {
                Place::ThisHost => {
                    self.0.homes.book.edit_room(*topic, |entry| entry.add_author(*author));
                    return true;
                }
                Place::Unresolved => (*topic, Some(*author), None),
                place => (*topic, Some(*author), Some(place.network().into_iter().cloned().collect())),
            },
        };
        let mut is_done = true;
        self.0.homes.book.edit_room(topic, |entry| {
            author.into_iter().for_each(|author| entry.add_author(author));
            let is_first = entry.stage != Stage::Settled;
            entry.stage = entry.stage.max(Stage::Shared);
            is_done = networks.is_some() || !is_first;
            for network in networks.iter().flatten() {
                if is_first || entry.is_home(network) {
                    entry.add_home(network);
                }
            }
        });
        is_done
    }

    async fn judge(&self, slot: &Slot, candidate: &Candidate, place: &Place) -> Result<Verdict, RoomError> {
        let (guard, entry) = (self.home_guard(), self.0.homes.book.room(&slot.id.topic()));
        let is_home = matches!(place, Place::On(network) if entry.is_home(network));
        if guard == HomeGuard::Off || *place == Place::ThisHost || is_home {
            return Ok(Verdict::Admit);
        }
        let is_alone = self.is_alone_in(slot, &entry).await?;
        if is_alone && (matches!(place, Place::On(_)) || guard == HomeGuard::Undecided) {
            return Ok(Verdict::Admit);
        }
        let Some(author) = candidate.author else { return Ok(Verdict::Wait) };
        // Colleagues behind a router open new rooms together, too.
        let is_colleague = || self.0.homes.book.read(|book| book.rooms.values().any(|it| it.authors.contains(&author)));
        let is_known = entry.authors.contains(&author)
            || (is_alone && is_colleague())
            || self.0.shared.network.present(slot.handle()).iter().any(|member| member.author == author)
            || self.0.shared.store.has_author(slot.number, author).await?;
        Ok(match place {
            _ if is_known => Verdict::Admit,
            Place::Unresolved => Verdict::Wait,
            _ => Verdict::Hold(author),
        })
    }

    /// Whether nobody from another host has entered a room so far.
    async fn is_alone_in(&self, slot: &Slot, entry: &RoomEntry) -> Result<bool, RoomError> {
        if entry.stage != Stage::Alone {
            return Ok(false);
        }
        if self.home_guard() != HomeGuard::On || self.0.homes.book.read(|book| book.is_complete) {
            return Ok(true);
        }
        // The room may be older than the guard. Then only its messages tell.
        let authors = self.0.shared.store.authors_in(slot.number, entry.authors.len() + 2).await?;
        Ok(authors.iter().all(|author| *author == self.author() || entry.authors.contains(author)))
    }
}
