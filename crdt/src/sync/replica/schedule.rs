//! When a replica contacts its peers, and which one it chooses.
//!
//! A *round* is a regular moment at which the replica greets some peers. Apart from the rounds, it greets a particular peer
//! when there is a reason: the peer has just entered, was busy, or lacks a message. Rounds are *busy* while some peer may
//! hold something else, and *quiet* otherwise.

use std::{collections::VecDeque, time::Duration};

use rand::{RngExt, rngs::StdRng};

use super::requests::Requests;
use super::{
    MAX_UNCOMMITTED,
    asking::{Asking, HoleAsk, PeerState},
    crowd::GOSSIP_GRACE,
    requests::InFlight,
};
use crate::{
    Key, Timestamp,
    clock::Now,
    plant::Bug,
    sync::{
        Fetch, Hello, List, MAX_FETCH_ITEMS, Peer, Replica, Request, Wanted,
        session::{Session, SessionRequest},
    },
};

/// The interval of rounds while some peer may hold something else, and while none does.
const BUSY_ROUND: Duration = Duration::from_secs(2);
pub(super) const QUIET_ROUND: Duration = Duration::from_secs(30);
/// In each round, one in this many of the peers that may hold something else is greeted.
pub(super) const PEERS_PER_HELLO: usize = 8;
/// How many of the peers that have been in the room longest are *seniors*. Among many peers, these get turns of their own.
const MAX_SENIORS: usize = 8;
/// How long a peer is left alone after it was busy, failed to answer, or was running a session of its own.
pub(super) const SHORT_WAIT: Duration = Duration::from_secs(1);
/// How long a peer that has more to fetch is left to do so. On a slow link, its next request may take that long.
const FETCHING_TIME: Duration = Duration::from_secs(30);
/// How long a peer is left alone that was seen to catch up through others.
pub(super) const CATCHING_UP_TIME: Duration = Duration::from_secs(8);
/// How long to wait for a missing message that others refer to before requesting it. It may already be on its way.
const HOLE_PATIENCE: Duration = Duration::from_millis(300);
/// How many requests for holes may wait, to all peers and to one. Anti-entropy finds the remaining messages.
const MAX_HOLE_ASKS: usize = 64;
const MAX_HOLE_ASKS_OF_ONE: usize = 16;

/// Varies a duration randomly between 3/4 and 5/4 of its length, so that nodes do not fall into step.
pub(super) fn jittered(time: Duration, rng: &mut StdRng) -> Duration {
    time * rng.random_range(75..125) / 100
}

impl Asking {
    pub(super) fn new(now: Now, rng: &mut StdRng) -> Self {
        Self {
            in_flight: Requests::default(),
            transfer: None,
            may_differ: true,
            next_round: now.mono + jittered(BUSY_ROUND, rng),
            last_turn_was_by_seniority: false,
            last_gossip_at: None,
            hole_asks: VecDeque::new(),
        }
    }

    /// Whether no request is in flight or waiting to be sent.
    pub(super) fn is_idle(&self) -> bool {
        self.in_flight.is_empty() && self.transfer.is_none() && self.hole_asks.is_empty()
    }
}

impl Replica {
    /// Notes that the room has changed, which brings the next round forward.
    pub(super) fn note_room_changed(&mut self) {
        if !self.asking.may_differ {
            self.asking.may_differ = true;
            // If sync has brought a message before gossip did, look soon: nobody else in a crowd may notice that gossip failed.
            let wait = if self.crowd.awaits_gossip() { GOSSIP_GRACE } else { jittered(BUSY_ROUND, &mut self.rng) };
            self.asking.next_round = self.asking.next_round.min(self.now.mono + wait);
        }
    }

    /// Whether the peer is presumed to hold what this replica holds. See [`super::crowd`].
    pub(super) fn is_presumed_equal(&self, peer: &Peer, state: &PeerState) -> bool {
        // A receipt names an author. It is known to be from this peer only if the author has no other node here.
        let has_one_node = |author| self.peers().filter(|(_, other)| *other == author).count() == 1;
        let has_confirmed_own_messages = || {
            state
                .entered
                .as_ref()
                .is_some_and(|entered| self.receipts.has_all(&entered.author) && has_one_node(entered.author))
        };
        state
            .agreed_through
            .is_some_and(|agreed| self.crowd.is_presumed_equal(peer, agreed, has_confirmed_own_messages))
    }

    /// Says hello to a peer as soon as [`PeerState::next_hello_at`] allows, which may be now.
    pub(super) fn greet(&mut self, peer: &Peer) {
        if let Some(state) = self.peers.get_mut(peer) {
            state.greet_at = Some(self.now.mono);
        }
        self.greet_due();
    }

    /// Like [`Self::greet`], when the peer has just entered or this replica has just resumed.
    pub(super) fn greet_anew(&mut self, peer: &Peer) {
        if let Some(state) = self.peers.get_mut(peer) {
            state.has_just_met = true;
        }
        self.greet(peer);
    }

    pub(super) fn greet_later(&mut self, peer: &Peer, wait: Duration) {
        let at = self.now.mono + jittered(wait, &mut self.rng);
        if let Some(state) = self.peers.get_mut(peer) {
            state.greet_at = Some(state.greet_at.map_or(at, |due| due.min(at)));
        }
    }

    fn greet_due(&mut self) {
        let now = self.now.mono;
        let due: Vec<Peer> = self
            .peers
            .iter()
            .filter(|(_, state)| state.next_hello_at().is_some_and(|at| at <= now))
            .map(|(peer, _)| peer.clone())
            .collect();
        for peer in due {
            self.start_session(&peer);
        }
    }

    /// Begins a session with a hello. If an enter is still needed, sends that instead. A paused replica begins no session.
    pub(super) fn start_session(&mut self, peer: &Peer) {
        let nonce = self.random();
        let horizon = self.clock(self.now).horizon;
        let Some(state) = self.peers.get_mut(peer) else { return };
        state.greet_at = None;
        state.greeted_at = self.now.mono;
        // Nothing is presumed of the peer until the two are found equal again, even if this session breaks off.
        state.agreed_through = None;
        // The first hello normally leaves out future-dated messages. After a failed session it includes them, because they may
        // vouch for the messages that could not be accepted.
        let careful = state.careful_until > self.now.mono;
        let needs_future = state.futile_sessions > 0 || careful;
        let upper = if needs_future && !Bug::OnlyToTheHorizon.is_planted() { Timestamp::MAX } else { horizon };
        let Some(handle) = state.handle() else { return self.enter(peer) };
        if self.paused {
            return;
        }
        let has_just_met = std::mem::take(&mut state.has_just_met);
        let debt = state.take_debt(self.now.mono);
        let mut session = Session::new(handle, nonce, upper, debt, self.now.mono);
        session.has_just_met = has_just_met;
        session.careful = careful;
        state.session = Some(session);
        self.send_hello(peer, upper);
    }

    pub(super) fn send_hello(&mut self, peer: &Peer, upper: Timestamp) {
        let Some(session) = self.peers.get_mut(peer).and_then(|state| state.session.as_mut()) else { return };
        match session.next_hello(&self.room, upper) {
            // The session has used up its hellos. A later round goes on.
            None => self.end_session(peer),
            Some(hello) => {
                session.in_flight += 1;
                let request = Request::Hello(Hello { clock: self.now.wall_ms, rooms: List::cut(vec![hello]) });
                self.ask(peer, InFlight::Session(SessionRequest::Hello), request);
            }
        }
    }

    /// Notes that the peer is running a session of its own.
    pub(super) fn note_asking(&mut self, peer: &Peer) {
        if let Some(state) = self.peers.get_mut(peer) {
            state.asking_at = Some(self.now.mono);
        }
    }

    /// Notes that the peer was sent only a part of what it lacks. Offering it the rest would send that twice, so no
    /// session is started until it says hello again.
    pub(super) fn note_fetching(&mut self, peer: &Peer) {
        if let Some(state) = self.peers.get_mut(peer) {
            state.fetching_until = self.now.mono + FETCHING_TIME;
        }
    }

    pub(super) fn deadline(&self) -> Option<Duration> {
        let round = (!self.peers.is_empty()).then_some(self.asking.next_round);
        let hellos = self.peers.values().filter_map(|state| state.next_hello_at());
        let answers = self.asking.in_flight.deadline();
        let holes = self.asking.hole_asks.front().map(|ask| ask.due);
        let receipts = self.receipts_deadline();
        hellos.chain(answers).chain(round).chain(holes).chain(receipts).min()
    }

    pub(super) fn tick(&mut self) {
        let now = self.now.mono;
        // A tick this late means that the computer was asleep. The peers are not to blame that nothing arrived meanwhile.
        if now > self.asking.next_round + BUSY_ROUND {
            for session in self.peers.values_mut().filter_map(|state| state.session.as_mut()) {
                session.excuse_delay(now);
            }
        }
        for (id, peer) in self.asking.in_flight.overdue(now) {
            self.on_response(&peer, id, None);
        }
        self.abort_stuck_sessions();
        self.pass_turn_if_due();
        self.ask_for_holes();
        if self.asking.next_round <= now {
            self.start_round();
        }
        self.greet_due();
        self.ask_receipts();
    }

    /// Says hello to a random peer that may hold something else, or to several if there are many of them. Once there
    /// are none, quiet rounds say hello to any one peer. In a crowd, the neighbours in the ring are greeted in addition.
    ///
    /// Many peers may all belong to one attacker. So if several are greeted, the first is one of those that have been
    /// here longest, and the others are those greeted longest ago. This way every peer is greeted within a bounded
    /// time, however many there are.
    fn start_round(&mut self) {
        let now = self.now.mono;
        self.crowd.expire(now);
        let (equal_peers, mut candidates) = self.available_peers_by_agreement();

        let was_quiet = !self.asking.may_differ;
        self.asking.may_differ = !candidates.is_empty() || self.crowd.awaits_gossip();
        // A peer that is fetching keeps the rounds busy, but is left to finish.
        candidates.retain(|peer| self.peers.get(peer).is_some_and(|state| state.fetching_until <= now));
        let neighbours: Vec<Peer> = candidates.extract_if(.., |peer| self.crowd.is_neighbour(peer)).collect();
        for peer in &neighbours {
            self.start_session(peer);
        }

        // In a crowd that keeps posting, no round is quiet, and only the neighbours are greeted. Both may lie, so another
        // peer is checked now and then.
        let is_spot_check_due = self.crowd.is_large() && now >= self.crowd.spot_checked_at + QUIET_ROUND;
        let is_quiet = was_quiet && !self.asking.may_differ;
        if !equal_peers.is_empty() && (is_spot_check_due || is_quiet) {
            self.greet_one_of(&equal_peers);
        }

        self.asking.next_round = self.time_of_next_round();
        self.greet_some_of(candidates);
    }

    /// Returns the available peers that are believed to hold the same messages, and those that may hold something else.
    fn available_peers_by_agreement(&self) -> (Vec<Peer>, Vec<Peer>) {
        let root = self.room.fingerprint();
        let mut equal_peers = Vec::new();
        let mut others = Vec::new();
        for (peer, state) in self.peers.iter().filter(|(_, state)| state.is_available(self.now.mono)) {
            let agreed = state.agreed == Some(root) || (Bug::AgreedForEver.is_planted() && state.agreed.is_some());
            if agreed || self.is_presumed_equal(peer, state) {
                equal_peers.push(peer.clone());
            } else {
                others.push(peer.clone());
            }
        }
        (equal_peers, others)
    }

    fn time_of_next_round(&mut self) -> Duration {
        let now = self.now.mono;
        if self.asking.may_differ {
            return now + jittered(BUSY_ROUND, &mut self.rng);
        }
        match self.rhythm {
            Some(rhythm) => rhythm.next(now),
            None => now + jittered(QUIET_ROUND, &mut self.rng),
        }
    }

    /// Greets one of the peers that are believed to hold the same messages, as a spot check.
    fn greet_one_of(&mut self, equal_peers: &[Peer]) {
        let now = self.now.mono;
        self.crowd.spot_checked_at = now;
        let shared_choice = self.rhythm.and_then(|rhythm| rhythm.choose(now, equal_peers));
        let at = shared_choice.unwrap_or_else(|| self.random_position(equal_peers));
        self.start_session(&equal_peers[at]);
    }

    /// Greets one in [`PEERS_PER_HELLO`] of the peers that may hold something else.
    fn greet_some_of(&mut self, mut candidates: Vec<Peer>) {
        let hello_count = candidates.len().div_ceil(PEERS_PER_HELLO);
        for n in 0..hello_count {
            let waiting_since = |state: &PeerState| state.greeted_at;
            let at = if hello_count == 1 {
                self.random_position(&candidates)
            } else {
                let seniors_only = n == 0;
                self.longest_waiting(&candidates, seniors_only, waiting_since)
            };
            let peer = candidates.swap_remove(at);
            self.start_session(&peer);
        }
    }

    fn random_position(&mut self, peers: &[Peer]) -> usize {
        self.rng.random_range(0..peers.len())
    }

    /// Returns the position of the peer whose turn it is: the one that has waited longest. If `seniors_only` is set, only
    /// the peers that have been here longest are considered. Ties are broken at random.
    pub(super) fn longest_waiting(
        &mut self,
        peers: &[Peer],
        seniors_only: bool,
        waiting_since: impl Fn(&PeerState) -> Duration,
    ) -> usize {
        let random_offset = self.random_position(peers);
        let mut places: Vec<usize> = (0..peers.len()).collect();
        let state = |at: &usize| peers.get(*at).and_then(|peer| self.peers.get(peer));
        if seniors_only {
            // The peer's id breaks ties, so that the same peers are considered each time even if many arrived at once.
            places.sort_by_key(|at| state(at).map(|state| (state.entered_at, peers.get(*at))));
            places.truncate(MAX_SENIORS);
        }
        // `min_by_key` takes the first of equals, so a random rotation breaks ties.
        let start = random_offset % places.len().max(1);
        places.rotate_left(start);
        places.into_iter().min_by_key(|at| state(at).map(|state| waiting_since(state))).unwrap_or_default()
    }

    /// Schedules a request for messages that a peer's messages refer to, in case they do not arrive by themselves.
    pub(super) fn plan_hole_ask(&mut self, peer: Peer, mut keys: Vec<Key>) {
        // During a session the older messages are on their way anyway.
        let can_be_asked =
            self.peers.get(&peer).is_some_and(|state| state.entered.is_some() && state.session.is_none());
        let asks_of_peer = self.asking.hole_asks.iter().filter(|ask| ask.peer == peer).count();
        let has_space = self.asking.hole_asks.len() < MAX_HOLE_ASKS && asks_of_peer < MAX_HOLE_ASKS_OF_ONE;
        if can_be_asked && !Bug::HoleNeverAsked.is_planted() && has_space {
            keys.truncate(MAX_FETCH_ITEMS);
            self.asking.hole_asks.push_back(HoleAsk { due: self.now.mono + HOLE_PATIENCE, peer, keys });
        }
    }

    fn ask_for_holes(&mut self) {
        while let Some(ask) = self.asking.hole_asks.pop_front_if(|ask| ask.due <= self.now.mono) {
            let HoleAsk { peer, mut keys, .. } = ask;
            let Some(state) = self.peers.get(&peer).filter(|state| state.avoid_until <= self.now.mono) else {
                continue;
            };
            let Some(entered) = &state.entered else { continue };
            let handle = entered.handle;
            let busy = self.asking.in_flight.awaits_holes(&peer) || self.commits.bytes() >= MAX_UNCOMMITTED;
            if busy {
                self.asking.hole_asks.push_back(HoleAsk { due: self.now.mono + HOLE_PATIENCE, peer, keys });
                continue;
            }
            keys.sort_unstable_by(|a, b| b.cmp(a));
            keys.retain(|key| self.room.is_missing(key));
            if !keys.is_empty() {
                let items = List::cut(keys.iter().copied().map(Wanted::Key).collect());
                // Single keys need no upper end, and no nonce for short hashes.
                let fetch = Fetch { handle, upper: Timestamp::MAX, nonce: 0, items };
                self.ask(&peer, InFlight::Holes(keys), Request::Fetch(fetch));
            }
        }
    }
}
