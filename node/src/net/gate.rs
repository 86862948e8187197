//! Holds peers back from rooms until they are admitted.
//!
//! The invariant: nothing of a guarded room passes to or from a peer that was not admitted to it.
//!
//! * Sync, member records and files require an *enter*: the request with which a peer proves that it knows a room. A held
//!   peer is sent no enter, and its own is answered as if the room were not open.
//! * Gossip requires only the room's name. So gossipsub is not told that a held peer has subscribed.
//!
//! A held peer that has subscribed to a room *waits* for it. A peer is *inside* if anything of the room can reach it.
//!
//! The gate decides nothing. It lists who waits and who is inside, and the node admits and revokes. gossipsub cannot be made to
//! forget a subscription, so revoking closes the connection.

use std::{
    collections::BTreeSet,
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Instant,
};

use distchat_crdt::{
    AuthorId, Topic, Zip215,
    sync::{Enter, Peer, verify_peer},
    team::TeamId,
};
use libp2p::{Multiaddr, PeerId};
use tokio::sync::Notify;

use super::teams::clearance::Clearances;
use crate::util::sorted_map::SortedMap;

/// A member *endorses* an author by passing on that author's member record. This many such authors are remembered, in all
/// rooms together. Beyond that, the list begins anew.
const MAX_ENDORSED: usize = 32 * 1024;

/// Whom a room holds back until they are admitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Guard {
    Nobody,
    /// A public room holds back far peers. If the node keeps rooms to home networks, it holds back all but local ones.
    Public,
    /// A room that has a successor holds back all peers, because the removed members still know its name.
    Earlier,
    /// A team's room holds back all peers that are not inside the team. A stale peer is still inside: see [`Clearances`].
    /// In a period, `room` is the topic of its anchor.
    Team {
        team: TeamId,
        room: Topic,
    },
}

/// A peer and a guarded room that it waits for or is inside. See [`Gate::admission_cases`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct AdmissionCase {
    pub(crate) peer: PeerId,
    pub(crate) topic: Topic,
    pub(crate) author: Option<AuthorId>,
    pub(crate) is_far: bool,
    pub(crate) is_waiting: bool,
    /// Whether anything of the room can reach the peer. The peer may be waiting as well: closing and reopening a room ends
    /// its admissions, but gossipsub keeps the subscriptions.
    pub(crate) is_inside: bool,
}

/// How a peer is connected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Route {
    pub(crate) address: Multiaddr,
    pub(crate) remote: IpAddr,
    /// This host's end of the connection. Not known for QUIC.
    pub(crate) local: Option<IpAddr>,
    /// Whether the peer has dialled, and this node has not.
    pub(crate) is_inbound: bool,
    /// Whether discovery has found the peer. It is then on the same LAN, though perhaps in another subnet.
    pub(crate) is_discovered: bool,
    /// Whether the peer was met through a relay.
    pub(crate) is_far: bool,
    pub(crate) since: Instant,
}

/// What the node needs to know of a connected peer to decide on its admission.
#[derive(Clone, Debug)]
pub(crate) struct PeerAtGate {
    pub(crate) peer: PeerId,
    pub(crate) route: Route,
    /// Known from the peer's first enter, for whichever room.
    pub(crate) author: Option<AuthorId>,
    /// The address that the user gave, if the peer has answered at one.
    pub(crate) given: Option<Multiaddr>,
    /// The guarded rooms to which it has subscribed without being admitted.
    pub(crate) waits_for: BTreeSet<Topic>,
}

/// An *arrival*: a way in which the messages of others have reached a public room. The node learns a room's homes from
/// its arrivals.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ArrivalRoute {
    /// `is_away`: the peer has said that this network is no home of the room.
    Peer {
        topic: Topic,
        author: AuthorId,
        route: Route,
        is_away: bool,
    },
    Import(Topic),
}

/// The gate of all rooms, shared by the network task, the rooms and the node.
#[derive(Clone, Debug)]
pub(crate) struct Gate {
    state: Arc<Mutex<GateState>>,
    changed: Arc<Notify>,
    pub(crate) teams: Clearances,
}

#[derive(Debug, Default)]
struct GateState {
    has_homes: bool,
    /// The open rooms with gossip, and their guards.
    rooms: SortedMap<Topic, Guard>,
    peers: SortedMap<PeerId, PeerAccess>,
    /// At most one for each admission, and one import for each room.
    arrivals: Vec<ArrivalRoute>,
    /// The authors whose member record a member of the room has passed on.
    endorsed: BTreeSet<(Topic, AuthorId)>,
}

#[derive(Debug)]
struct PeerAccess {
    info: PeerAtGate,
    /// Whether the peer has come over loopback. Home networks never hold such a peer, so it need not wait for the node.
    is_local: bool,
    /// Whether the signature of an enter was checked. A peer gets one try.
    is_checked: bool,
    /// The rooms to which the peer has subscribed, open here or not. Gossip limits their number.
    topics: BTreeSet<Topic>,
    /// Those of `topics` that gossipsub knows of.
    known_to_gossip: BTreeSet<Topic>,
    /// The rooms to which the peer was admitted.
    admitted: SortedMap<Topic, Admission>,
    /// The open rooms of which the peer has said that this network is not their home.
    away: BTreeSet<Topic>,
}

#[derive(Debug)]
struct Admission {
    has_entered: bool,
}

impl PeerAccess {
    fn new(peer: PeerId, route: Route) -> Self {
        Self {
            is_local: route.remote.is_loopback() && !route.is_far,
            info: PeerAtGate { peer, route, author: None, given: None, waits_for: BTreeSet::new() },
            is_checked: false,
            topics: BTreeSet::new(),
            known_to_gossip: BTreeSet::new(),
            admitted: SortedMap::new(),
            away: BTreeSet::new(),
        }
    }
}

impl GateState {
    fn holds(&self, peer: &PeerId, topic: &Topic, teams: &Clearances) -> bool {
        let connected = self.peers.get(peer);
        let is_guarded = match self.rooms.get(topic) {
            Some(Guard::Team { team, room }) => return !teams.is_inside(*team, *peer) || teams.is_lapsed(*room),
            Some(Guard::Earlier) => true,
            Some(Guard::Public) => {
                let is_far = connected.is_some_and(|access| access.info.route.is_far);
                let is_local = connected.is_some_and(|access| access.is_local);
                is_far || (self.has_homes && !is_local)
            }
            Some(Guard::Nobody) | None => false,
        };
        let is_admitted = || connected.is_some_and(|access| access.admitted.contains_key(topic));
        is_guarded && !is_admitted()
    }

    fn is_public(&self, topic: &Topic) -> bool {
        self.rooms.get(topic) == Some(&Guard::Public)
    }
}

impl Gate {
    pub(crate) fn new(has_homes: bool, teams: Clearances) -> Self {
        Self { state: Arc::new(GateState { has_homes, ..GateState::default() }.into()), changed: Arc::default(), teams }
    }

    /// Whether the node was started with home networks.
    pub(crate) fn has_homes(&self) -> bool {
        self.state().has_homes
    }

    /// Whether the gate filters this peer's gossip. The gate knows every peer whose connection has an IP address. Any other
    /// peer cannot be admitted: it is shut out if the node has home networks, and otherwise not filtered.
    pub(super) fn applies_to(&self, peer: &PeerId) -> bool {
        let state = self.state();
        state.has_homes || state.peers.contains_key(peer)
    }

    /// Waits until a decision may have to change.
    pub(crate) async fn changed(&self) {
        self.changed.notified().await;
    }

    /// Ends the wait of [`Gate::changed`].
    pub(crate) fn notify(&self) {
        self.changed.notify_one();
    }

    /// The peers that wait for a public room, or have answered at an address that the user gave.
    pub(crate) fn candidates(&self) -> Vec<PeerAtGate> {
        let state = self.state();
        let mut candidates = Vec::with_capacity(state.peers.len());
        for connected in state.peers.values() {
            let mut candidate = connected.info.clone();
            candidate.waits_for.retain(|topic| state.is_public(topic));
            if !candidate.waits_for.is_empty() || candidate.given.is_some() {
                candidates.push(candidate);
            }
        }
        candidates
    }

    /// The cases that the node decides without regard to home networks:
    ///
    /// * any peer that waits for an earlier private room, or is inside,
    /// * a far peer that waits for a public room, or is inside,
    /// * a near peer that waits for a public room, if the node has no home networks. Such a peer was far before.
    pub(crate) fn admission_cases(&self) -> Vec<AdmissionCase> {
        let state = self.state();
        let earlier_rooms = state.rooms.iter().filter(|(_, guard)| **guard == Guard::Earlier);
        let earlier_topics: BTreeSet<Topic> = earlier_rooms.map(|(topic, _)| *topic).collect();

        let mut cases = Vec::new();
        for PeerAccess { info, known_to_gossip, admitted, .. } in state.peers.values() {
            let PeerAtGate { peer, route, author, waits_for, .. } = info;
            let mut topics = earlier_topics.clone();
            if route.is_far || !state.has_homes {
                topics.extend(waits_for.iter().filter(|topic| state.is_public(topic)));
            }
            if route.is_far {
                topics.extend(known_to_gossip.iter().chain(admitted.keys()).filter(|topic| state.is_public(topic)));
            }
            for topic in topics {
                let is_waiting = waits_for.contains(&topic);
                let is_inside = known_to_gossip.contains(&topic) || admitted.contains_key(&topic);
                let case =
                    AdmissionCase { peer: *peer, topic, author: *author, is_far: route.is_far, is_waiting, is_inside };
                if is_waiting || is_inside {
                    cases.push(case);
                }
            }
        }
        cases
    }

    pub(crate) fn take_arrivals(&self) -> Vec<ArrivalRoute> {
        std::mem::take(&mut self.state().arrivals)
    }

    /// Notes that a peer has entered a room as this author. The first time after an admission to a public room is an
    /// arrival.
    pub(crate) fn entered(&self, peer: &PeerId, topic: Topic, author: AuthorId) {
        let mut state = self.state();
        let is_public = state.is_public(&topic);
        let Some(PeerAccess { info, is_local, admitted, away, .. }) = state.peers.get_mut(peer) else { return };
        // A far peer is on none of this machine's networks, so it cannot make one a home.
        if !is_public || info.route.is_far {
            return;
        }
        if *is_local {
            admitted.entry(topic).or_insert_with(|| Admission { has_entered: false });
        }
        let Some(Admission { has_entered }) = admitted.get_mut(&topic) else { return };
        if !*has_entered {
            *has_entered = true;
            let route = info.route.clone();
            let is_away = away.contains(&topic);
            state.arrivals.push(ArrivalRoute::Peer { topic, author, route, is_away });
            self.notify();
        }
    }

    /// Notes that a room has got new messages by an import.
    pub(crate) fn imported(&self, topic: Topic) {
        let mut state = self.state();
        let import = ArrivalRoute::Import(topic);
        if state.is_public(&topic) && !state.arrivals.contains(&import) {
            state.arrivals.push(import);
            self.notify();
        }
    }

    /// Whether a member has passed on this author's record since the room was opened.
    pub(crate) fn is_endorsed(&self, topic: Topic, author: AuthorId) -> bool {
        self.state().endorsed.contains(&(topic, author))
    }

    pub(super) fn endorse(&self, topic: Topic, author: AuthorId) {
        let endorsed = &mut self.state().endorsed;
        if endorsed.len() >= MAX_ENDORSED {
            endorsed.clear();
        }
        if endorsed.insert((topic, author)) {
            self.notify();
        }
    }

    /// Notes that for a peer, this network is no home of these rooms.
    pub(super) fn note_away(&self, peer: &PeerId, topics: &[Topic]) {
        let GateState { rooms, peers, .. } = &mut *self.state();
        if let Some(connected) = peers.get_mut(peer) {
            connected.away.extend(topics.iter().filter(|topic| rooms.contains_key(topic)));
        }
    }

    /// Whether a peer is held back from a room.
    pub(super) fn holds(&self, peer: &PeerId, topic: &Topic) -> bool {
        self.state().holds(peer, topic, &self.teams)
    }

    /// Whether a peer inside a team's room has yet to confirm the team's new epoch.
    pub(super) fn is_stale(&self, peer: PeerId, topic: &Topic) -> bool {
        matches!(self.state().rooms.get(topic), Some(Guard::Team { team, .. }) if self.teams.is_stale(*team, peer))
    }

    /// The open rooms that admit the peers inside a team.
    pub(super) fn rooms_of(&self, id: TeamId) -> Vec<Topic> {
        let admits = |guard: &Guard| match *guard {
            Guard::Team { team, room } => team == id && !self.teams.is_lapsed(room),
            _ => false,
        };
        self.state().rooms.iter().filter(|(_, guard)| admits(guard)).map(|(topic, _)| *topic).collect()
    }

    /// Notes that a room is open. Returns the peers that have subscribed to it and need no admission. The others now wait.
    pub(super) fn open(&self, topic: Topic, guard: Guard) -> Vec<PeerId> {
        let mut state = self.state();
        state.rooms.insert(topic, guard);
        let subscribers = state.peers.iter().filter(|(_, connected)| connected.topics.contains(&topic));
        let peers: Vec<PeerId> = subscribers.map(|(peer, _)| *peer).collect();
        drop(state);

        let mut passed = Vec::new();
        for peer in peers {
            let may_pass = self.add_subscription(&peer, topic);
            if may_pass {
                passed.push(peer);
            }
        }
        passed
    }

    pub(super) fn close(&self, topic: &Topic) {
        let mut state = self.state();
        state.rooms.remove(topic);
        let all_authors = (*topic, AuthorId([0; 32]))..=(*topic, AuthorId([u8::MAX; 32]));
        state.endorsed.extract_if(all_authors, |_| true).for_each(drop);
        for connected in state.peers.values_mut() {
            connected.admitted.remove(topic);
            connected.away.remove(topic);
            if connected.info.waits_for.remove(topic) {
                self.notify();
            }
        }
    }

    /// Admits a peer to a room. Returns false if it does not wait for that.
    pub(super) fn admit(&self, peer: &PeerId, topic: Topic) -> bool {
        let mut state = self.state();
        let Some(connected) = state.peers.get_mut(peer) else { return false };
        let waited = connected.info.waits_for.remove(&topic);
        if waited {
            connected.admitted.insert(topic, Admission { has_entered: false });
            connected.known_to_gossip.insert(topic);
        }
        waited
    }

    /// Notes a peer's subscription. Returns whether gossipsub may know of it: the room is open, and does not hold the
    /// peer back.
    pub(super) fn add_subscription(&self, peer: &PeerId, topic: Topic) -> bool {
        let mut state = self.state();
        let is_open = state.rooms.contains_key(&topic);
        let is_held = state.holds(peer, &topic, &self.teams);
        if let Some(connected) = state.peers.get_mut(peer) {
            connected.topics.insert(topic);
            if is_held {
                let is_new = connected.info.waits_for.insert(topic);
                if is_new {
                    self.notify();
                }
            } else if is_open {
                connected.known_to_gossip.insert(topic);
            }
        }
        is_open && !is_held
    }

    pub(super) fn remove_subscription(&self, peer: &PeerId, topic: &Topic) {
        if let Some(connected) = self.state().peers.get_mut(peer) {
            connected.topics.remove(topic);
            connected.known_to_gossip.remove(topic);
            if connected.info.waits_for.remove(topic) {
                self.notify();
            }
        }
    }

    /// Each peer with each room to which it has subscribed.
    pub(super) fn subscribers(&self) -> Vec<(PeerId, Topic)> {
        let state = self.state();
        state.peers.iter().flat_map(|(peer, access)| access.topics.iter().map(|topic| (*peer, *topic))).collect()
    }

    /// Learns a peer's author from an enter. Returns whether the peer is held back from that enter's room.
    pub(super) fn on_enter(&self, peer: &PeerId, enter: &Enter) -> bool {
        self.learn_author(peer, enter);
        if !self.holds(peer, &enter.topic) {
            return false;
        }
        // The enter stands in for a subscription that may not have arrived yet. The answer can differ from the one above,
        // because another task may have let the peer inside its team meanwhile.
        let may_pass = self.add_subscription(peer, enter.topic);
        !may_pass
    }

    fn learn_author(&self, peer: &PeerId, enter: &Enter) {
        let mut state = self.state();
        let Some(connected) = state.peers.get_mut(peer) else { return };
        if connected.is_checked {
            return;
        }
        connected.is_checked = true;

        let verifier = Zip215::new(rand::random());
        if verify_peer(&verifier, &enter.author, &Peer::new(&peer.to_bytes()), &enter.signature) {
            connected.info.author = Some(enter.author);
            self.notify();
        }
    }

    /// Notes a new connection, which may not be the peer's first.
    pub(super) fn connected(&self, peer: PeerId, route: Route) {
        self.teams.connected(peer);
        let mut state = self.state();
        let GateState { rooms, peers, .. } = &mut *state;
        let Some(PeerAccess { info, known_to_gossip, admitted, .. }) = peers.get_mut(&peer) else {
            peers.insert(peer, PeerAccess::new(peer, route));
            return;
        };
        if route.is_far {
            // A local peer, or any without home networks, has been inside public rooms without an admission. Now it needs one.
            for topic in known_to_gossip.iter() {
                let is_public = rooms.get(topic) == Some(&Guard::Public);
                if is_public && !admitted.contains_key(topic) {
                    info.waits_for.insert(*topic);
                }
            }
        }
        // The route stays outbound when a peer that this node has dialled dials back. A dial through a relay does not count.
        let was_dialled = !info.route.is_inbound && !info.route.is_far;
        info.route = Route { is_inbound: route.is_inbound && !was_dialled, ..route };
        self.notify();
    }

    /// Notes that a peer has answered at an address that the user gave.
    pub(super) fn note_given_address(&self, peer: &PeerId, given: &Multiaddr) {
        if let Some(connected) = self.state().peers.get_mut(peer) {
            connected.info.given = Some(given.clone());
            self.notify();
        }
    }

    pub(super) fn retain(&self, is_connected: impl Fn(&PeerId) -> bool) {
        self.state().peers.retain(|peer, _| is_connected(peer));
        self.teams.retain(is_connected);
        self.notify();
    }

    // No change of the state can panic half-way, so a poisoned lock can be used.
    fn state(&self) -> MutexGuard<'_, GateState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
