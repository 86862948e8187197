//! Holds peers back from rooms until they are admitted.
//!
//! The invariant: nothing of a guarded room passes to or from a peer that was not admitted to it. Such a peer gets no
//! enter, and its own is answered as if the room were not open. So it never enters, which sync, member records and files
//! require. Gossip requires only the room's name, so gossipsub is not told that the peer has subscribed.
//!
//! The gate decides nothing. It lists who waits, and the node admits them by its home networks. Without those, it holds only far
//! peers, and knows nothing of the others.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Instant,
};

use distchat_crdt::{
    AuthorId, Topic, Zip215,
    sync::{Enter, Peer, verify_peer},
};
use libp2p::{Multiaddr, PeerId};
use tokio::sync::Notify;

/// How many authors that members have vouched for are remembered, in all rooms. Beyond that, the list begins anew.
const MAX_VOUCHED: usize = 32 * 1024;

/// How a peer is connected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Route {
    pub(crate) address: Multiaddr,
    pub(crate) remote: IpAddr,
    /// This host's end of the connection. Not known for QUIC.
    pub(crate) local: Option<IpAddr>,
    /// Whether the peer has dialled, and this node has not.
    pub(crate) is_inbound: bool,
    /// Whether discovery has found the peer. It is then on the link, though perhaps in another subnet.
    pub(crate) is_discovered: bool,
    /// Whether the peer was met through a relay.
    pub(crate) is_far: bool,
    pub(crate) since: Instant,
}

/// A connected peer, and the guarded rooms that it is in without being admitted.
#[derive(Clone, Debug)]
pub(crate) struct Candidate {
    pub(crate) peer: PeerId,
    pub(crate) route: Route,
    /// Known from the peer's first enter, for whichever room.
    pub(crate) author: Option<AuthorId>,
    /// The address that the user gave, if the peer has answered at one.
    pub(crate) given: Option<Multiaddr>,
    pub(crate) waits_for: BTreeSet<Topic>,
}

/// A way in which the messages of others have reached a guarded room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Arrival {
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
    state: Arc<Mutex<State>>,
    changed: Arc<Notify>,
}

#[derive(Debug, Default)]
struct State {
    has_homes: bool,
    /// The open rooms with gossip, and whether each is guarded.
    rooms: BTreeMap<Topic, bool>,
    peers: BTreeMap<PeerId, Connected>,
    /// At most one for each admission, and one import for each room.
    arrivals: Vec<Arrival>,
    /// The authors whose member record an entered peer has relayed.
    vouched: BTreeSet<(Topic, AuthorId)>,
}

#[derive(Debug)]
struct Connected {
    candidate: Candidate,
    /// Whether the signature of an enter was checked. A peer gets one try.
    is_checked: bool,
    /// The rooms that the peer is in, open here or not. Gossip limits their number.
    topics: BTreeSet<Topic>,
    /// The rooms to which it was admitted, and whether it has entered each.
    admitted: BTreeMap<Topic, bool>,
    /// The open rooms of which it has said that this network is not their home.
    away: BTreeSet<Topic>,
}

impl State {
    fn holds(&self, peer: &PeerId, topic: &Topic) -> bool {
        self.rooms.get(topic) == Some(&true)
            && self.peers.get(peer).map_or(self.has_homes, |connected| !connected.admitted.contains_key(topic))
    }
}

impl Gate {
    pub(crate) fn new(has_homes: bool) -> Self {
        Self { state: Arc::new(State { has_homes, ..State::default() }.into()), changed: Arc::default() }
    }

    /// Whether the node was started with home networks.
    pub(crate) fn has_homes(&self) -> bool {
        self.state().has_homes
    }

    /// Whether this peer has to pass the gate at all.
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

    /// The peers that wait for a room, or have answered at an address that the user gave.
    pub(crate) fn candidates(&self) -> Vec<Candidate> {
        let state = self.state();
        let candidates = state.peers.values().map(|connected| &connected.candidate);
        candidates.filter(|it| !it.waits_for.is_empty() || it.given.is_some()).cloned().collect()
    }

    pub(crate) fn take_arrivals(&self) -> Vec<Arrival> {
        std::mem::take(&mut self.state().arrivals)
    }

    /// Notes that a peer has entered a room as this author.
    pub(crate) fn entered(&self, peer: &PeerId, topic: Topic, author: AuthorId) {
        let mut state = self.state();
        let Some(Connected { candidate, admitted, away, .. }) = state.peers.get_mut(peer) else { return };
        // A far peer is on no network here.
        if !candidate.route.is_far
            && admitted.get_mut(&topic).is_some_and(|has_entered| !std::mem::replace(has_entered, true))
        {
            let (route, is_away) = (candidate.route.clone(), away.contains(&topic));
            state.arrivals.push(Arrival::Peer { topic, author, route, is_away });
            self.notify();
        }
    }

    /// Notes that a room has got new messages by an import.
    pub(crate) fn imported(&self, topic: Topic) {
        let (mut state, import) = (self.state(), Arrival::Import(topic));
        if state.rooms.get(&topic) == Some(&true) && !state.arrivals.contains(&import) {
            state.arrivals.push(import);
            self.notify();
        }
    }

    /// Whether a member has relayed this author's record since the room was opened.
    pub(crate) fn is_vouched(&self, topic: Topic, author: AuthorId) -> bool {
        self.state().vouched.contains(&(topic, author))
    }

    pub(super) fn vouch(&self, topic: Topic, author: AuthorId) {
        let vouched = &mut self.state().vouched;
        if vouched.len() >= MAX_VOUCHED {
            vouched.clear();
        }
        if vouched.insert((topic, author)) {
            self.notify();
        }
    }

    /// Notes that for a peer, this network is no home of these rooms.
    pub(super) fn note_away(&self, peer: &PeerId, topics: &[Topic]) {
        let State { rooms, peers, .. } = &mut *self.state();
        if let Some(connected) = peers.get_mut(peer) {
            connected.away.extend(topics.iter().filter(|topic| rooms.contains_key(topic)));
        }
    }

    /// Whether a peer is held back from a room.
    pub(super) fn holds(&self, peer: &PeerId, topic: &Topic) -> bool {
        self.state().holds(peer, topic)
    }

    /// Notes that a room is open. Returns the peers that are in it and need no admission.
    pub(super) fn open(&self, topic: Topic, is_guarded: bool) -> Vec<PeerId> {
        let mut state = self.state();
        state.rooms.insert(topic, is_guarded);
        let mut free = Vec::new();
        for connected in state.peers.values_mut().filter(|connected| connected.topics.contains(&topic)) {
            if is_guarded && !connected.admitted.contains_key(&topic) {
                connected.candidate.waits_for.insert(topic);
                self.notify();
            } else {
                free.push(connected.candidate.peer);
            }
        }
        free
    }

    pub(super) fn close(&self, topic: &Topic) {
        let mut state = self.state();
        state.rooms.remove(topic);
        state
            .vouched
            .extract_if((*topic, AuthorId([0; 32]))..=(*topic, AuthorId([u8::MAX; 32])), |_| true)
            .for_each(drop);
        for connected in state.peers.values_mut() {
            connected.admitted.remove(topic);
            connected.away.remove(topic);
            if connected.candidate.waits_for.remove(topic) {
                self.notify();
            }
        }
    }

    /// Admits a peer to a room. Returns false if it does not wait for that.
    pub(super) fn admit(&self, peer: &PeerId, topic: Topic) -> bool {
        let mut state = self.state();
        let Some(connected) = state.peers.get_mut(peer) else { return false };
        let waited = connected.candidate.waits_for.remove(&topic);
        if waited {
            connected.admitted.insert(topic, false);
        }
        waited
    }

    /// Notes that a peer is in a room. Returns whether gossipsub may know that: the room is open, and does not hold it.
    pub(super) fn subscribed(&self, peer: &PeerId, topic: Topic) -> bool {
        let mut state = self.state();
        let (is_open, is_held) = (state.rooms.contains_key(&topic), state.holds(peer, &topic));
        if let Some(connected) = state.peers.get_mut(peer) {
            connected.topics.insert(topic);
            if is_held && connected.candidate.waits_for.insert(topic) {
                self.notify();
            }
        }
        is_open && !is_held
    }

    pub(super) fn unsubscribed(&self, peer: &PeerId, topic: &Topic) {
        if let Some(connected) = self.state().peers.get_mut(peer) {
            connected.topics.remove(topic);
            if connected.candidate.waits_for.remove(topic) {
                self.notify();
            }
        }
    }

    /// Each peer with each room that it is in.
    pub(super) fn subscribers(&self) -> Vec<(PeerId, Topic)> {
        let state = self.state();
        state.peers.iter().flat_map(|(peer, it)| it.topics.iter().map(|topic| (*peer, *topic))).collect()
    }

    /// Learns a peer's author from an enter. Returns whether the peer is held back from that enter's room.
    pub(super) fn holds_enter(&self, peer: &PeerId, enter: &Enter) -> bool {
        if let Some(connected) = self.state().peers.get_mut(peer)
            && !std::mem::replace(&mut connected.is_checked, true)
            && verify_peer(&Zip215::new(rand::random()), &enter.author, &Peer::new(&peer.to_bytes()), &enter.signature)
        {
            connected.candidate.author = Some(enter.author);
            self.notify();
        }
        self.holds(peer, &enter.topic) && !self.subscribed(peer, enter.topic)
    }

    /// Notes a new connection, which may not be the peer's first.
    pub(super) fn connected(&self, peer: PeerId, route: Route) {
        let mut state = self.state();
        if let Some(Connected { candidate, .. }) = state.peers.get_mut(&peer) {
            let is_inbound = route.is_inbound && (candidate.route.is_inbound || candidate.route.is_far);
            candidate.route = Route { is_inbound, ..route };
            return self.notify();
        }
        if !state.has_homes && !route.is_far {
            return;
        }
        let candidate = Candidate { peer, route, author: None, given: None, waits_for: BTreeSet::new() };
        let (topics, admitted, away) = Default::default();
        state.peers.insert(peer, Connected { candidate, is_checked: false, topics, admitted, away });
    }

    /// Notes that a peer has answered at an address that the user gave.
    pub(super) fn answered(&self, peer: &PeerId, given: &Multiaddr) {
        if let Some(connected) = self.state().peers.get_mut(peer) {
            connected.candidate.given = Some(given.clone());
            self.notify();
        }
    }

    pub(super) fn retain(&self, is_connected: impl Fn(&PeerId) -> bool) {
        self.state().peers.retain(|peer, _| is_connected(peer));
        self.notify();
    }

    // No change of the state can panic half-way, so a poisoned lock can be used.
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
