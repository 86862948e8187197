//! Chooses whom to dial in a [hall](crate::net::discovery::hall), at one moment.
//!
//! Marks can be forged, so a peer counts for a room only once it has entered, or for the short time in which it is *on
//! trial*. Peers that have dialled this node do not count, because anybody can do that.

use std::{
    cmp::Reverse,
    collections::BTreeSet,
    net::IpAddr,
    ops::Bound::{Excluded, Unbounded},
    time::{Duration, Instant},
};

use libp2p::PeerId;
use rand::{RngExt, rngs::StdRng};

use super::{
    MAX_FOUND_DIALLED,
    directory::{Directory, Listing},
};
use crate::{
    net::discovery::hall::{Interest, Role},
    util::sorted_map::SortedMap,
};

/// How many connections a node wants even if it shares no room, so that it sees which rooms there are.
const MIN_CONNECTIONS: usize = 3;
/// Searches and answers to calls end at so many dialled peers, so that there is space for rooms that the user joins later.
const MAX_DIALLED_IN_SEARCH: usize = MAX_FOUND_DIALLED / 2;
const MAX_DIALLED_FOR_CALLERS: usize = MAX_FOUND_DIALLED / 4 * 3;
/// If this many dialled members of a room have not entered, they probably hold this node back, and so would further ones.
const MAX_NOT_ENTERED: usize = 12;
/// A search chooses this many peers within this time.
const SEARCH_BATCH: usize = 6;
const SEARCH_PAUSE: Duration = Duration::from_secs(2);
/// How long a newcomer gets to announce its marks, before it counts as unmarked.
const MARKS_WAIT: Duration = Duration::from_secs(5);
/// A node that is new itself waits less, because a command may give up after three seconds.
const NEWCOMERS_MARKS_WAIT: Duration = Duration::from_millis(1300);
/// How many unmarked peers are dialled: usually, and while they may be the ones that the node lacks.
const MAX_UNMARKED: usize = 4;
const MAX_UNMARKED_IN_NEED: usize = 32;
const MAX_UNMARKED_ON_TRIAL: usize = 4;

/// The peers that share an interest, by their marks or member records.
#[derive(Debug)]
pub(super) struct Sharers {
    pub(super) role: Role,
    pub(super) peers: BTreeSet<PeerId>,
    /// Whether the last of them that was tried has failed. Many may then be gone or forged, so the newest is tried next.
    pub(super) has_failed: bool,
}

/// A node's connections.
pub(super) struct Connections<'a> {
    pub(super) all: &'a BTreeSet<PeerId>,
    /// The found peers that this node has dialled.
    pub(super) dialled: &'a BTreeSet<PeerId>,
    pub(super) has_entered: &'a dyn Fn(&Interest, &PeerId) -> bool,
}

pub(super) struct Choice<'a> {
    pub(super) me: PeerId,
    pub(super) now: Instant,
    pub(super) dials_per_room: usize,
    /// Whether this node has only just entered the hall.
    pub(super) is_newcomer: bool,
    pub(super) directory: &'a Directory,
    pub(super) connections: &'a Connections<'a>,
    /// When each peer on trial was chosen. New choices are added.
    pub(super) on_trial: &'a mut SortedMap<PeerId, Instant>,
    pub(super) random: &'a mut StdRng,
    pub(super) chosen: Vec<PeerId>,
}

impl Choice<'_> {
    /// Returns the peers to dial now.
    pub(super) fn make(mut self, interests: &SortedMap<Interest, Sharers>) -> Vec<PeerId> {
        for (interest, sharers) in interests {
            let has_unconnected = sharers.peers.iter().any(|peer| self.is_available(peer));
            if !has_unconnected {
                continue;
            }
            let is_member = matches!(sharers.role, Role::Member | Role::Partner | Role::Seeker);
            if is_member && !self.is_held_back(interest, sharers) {
                self.choose_at_random(interest, sharers);
                self.choose_next_in_ring(interest, sharers);
            }
            let max_dialled = match sharers.role {
                Role::Seeker => MAX_DIALLED_IN_SEARCH,
                Role::Called => MAX_DIALLED_FOR_CALLERS,
                Role::Member | Role::Partner | Role::Caller => 0,
            };
            if self.connections.dialled.len() < max_dialled {
                self.choose_further(sharers);
            }
        }
        self.choose_unmarked(interests);
        self.choose_anybody();
        self.chosen
    }

    /// Each host counts once, so that a forger with many nodes does not make a node give up.
    fn is_held_back(&self, interest: &Interest, sharers: &Sharers) -> bool {
        let tried = self.connections.dialled.iter().filter(|peer| !self.on_trial.contains_key(peer));
        let outside =
            tried.filter(|peer| sharers.peers.contains(peer) && !(self.connections.has_entered)(interest, peer));
        let hosts: BTreeSet<Option<IpAddr>> = outside.map(|peer| self.host_of(peer)).collect();
        hosts.len() >= MAX_NOT_ENTERED
    }

    /// Chooses until enough hosts count for a room. So a small room is fully meshed.
    fn choose_at_random(&mut self, interest: &Interest, sharers: &Sharers) {
        let entered = self.connections.dialled.iter().filter(|peer| (self.connections.has_entered)(interest, peer));
        let on_trial = self.on_trial.keys().filter(|peer| sharers.peers.contains(peer));
        let mut hosts: BTreeSet<Option<IpAddr>> = entered.chain(on_trial).map(|peer| self.host_of(peer)).collect();
        let mut prefers_newest = sharers.has_failed;
        while hosts.len() < self.dials_per_room {
            let Some(peer) = self.choose_one(sharers.peers.iter(), &hosts, prefers_newest) else { return };
            hosts.insert(self.host_of(&peer));
            prefers_newest = false;
        }
    }

    /// Chooses the member whose peer id follows this node's. This ring keeps a large room together, and brings each newcomer
    /// one connection without its asking.
    fn choose_next_in_ring(&mut self, interest: &Interest, sharers: &Sharers) {
        let after_me = sharers.peers.range((Excluded(self.me), Unbounded));
        for peer in after_me.chain(sharers.peers.range(..self.me)) {
            if self.on_trial.contains_key(peer) || (self.connections.has_entered)(interest, peer) {
                return;
            }
            if self.is_available(peer) {
                return self.choose(*peer);
            }
        }
    }

    fn choose_further(&mut self, sharers: &Sharers) {
        let is_recent = |chosen_at: Instant| self.now < chosen_at + SEARCH_PAUSE;
        let recent = self.on_trial.iter().filter(|(peer, at)| is_recent(**at) && sharers.peers.contains(peer));
        for _ in recent.count()..SEARCH_BATCH {
            self.choose_one(sharers.peers.iter(), &BTreeSet::new(), false);
        }
    }

    /// A peer that has not noticed the hall yet dials whomever it hears, but hears of few. Usually it is left to
    /// the nodes to which it is closer in the ring than all their peers, so that not the whole hall dials it.
    fn choose_unmarked(&mut self, interests: &SortedMap<Interest, Sharers>) {
        let wait = if self.is_newcomer { NEWCOMERS_MARKS_WAIT } else { MARKS_WAIT };
        let has_waited = |listing: &Listing| listing.first_heard + wait <= self.now;
        let unmarked = self.directory.iter().filter(|(_, listing)| listing.is_unmarked() && has_waited(listing));
        let mut candidates: Vec<PeerId> = unmarked.map(|(peer, _)| *peer).collect();
        candidates.retain(|peer| self.is_available(peer));
        if candidates.is_empty() {
            return;
        }

        let is_in_need = interests.iter().any(|(interest, sharers)| self.lacks_somebody(interest, sharers.role));
        if !is_in_need {
            // The ring begins after this node's id.
            let distance = |peer: &PeerId| (*peer < self.me, *peer);
            let closest = self.connections.all.iter().map(distance).min();
            candidates.retain(|peer| closest.is_none_or(|closest| distance(peer) < closest));
        }
        let is_unmarked = |peer: &&PeerId| self.directory.get(peer).is_some_and(Listing::is_unmarked);
        let dialled = self.connections.dialled.iter().filter(is_unmarked).count();
        let unreached = self.on_trial.keys().filter(|peer| !self.connections.all.contains(peer));
        let dialling = unreached.filter(is_unmarked).count();
        let max_dialled = if is_in_need { MAX_UNMARKED_IN_NEED } else { MAX_UNMARKED };
        let free_places = max_dialled.saturating_sub(dialled);
        let max_dialling = free_places.min(MAX_UNMARKED_ON_TRIAL);
        for _ in dialling..max_dialling {
            self.choose_one(candidates.iter(), &BTreeSet::new(), true);
        }
    }

    fn lacks_somebody(&self, interest: &Interest, role: Role) -> bool {
        match role {
            Role::Member => !self.connections.all.iter().any(|peer| (self.connections.has_entered)(interest, peer)),
            Role::Seeker => true,
            Role::Partner | Role::Caller | Role::Called => false,
        }
    }

    fn choose_anybody(&mut self) {
        let unreached = self.on_trial.keys().filter(|peer| !self.connections.all.contains(peer));
        let expected = self.connections.all.len() + unreached.count();
        let directory = self.directory;
        for _ in expected..MIN_CONNECTIONS.min(self.dials_per_room) {
            let marked = directory.iter().filter(|(_, listing)| listing.is_marked());
            self.choose_one(marked.map(|(peer, _)| peer), &BTreeSet::new(), false);
        }
    }

    /// Chooses an available peer: one with the fewest failures, and if possible on none of the `used_hosts`.
    fn choose_one<'p>(
        &mut self,
        peers: impl Iterator<Item = &'p PeerId>,
        used_hosts: &BTreeSet<Option<IpAddr>>,
        prefers_newest: bool,
    ) -> Option<PeerId> {
        let mut best = None;
        for peer in peers {
            let Some(listing) = self.directory.get(peer).filter(|_| self.is_available(peer)) else { continue };
            let age = prefers_newest.then_some(Reverse(listing.first_heard));
            let lot: u32 = self.random.random();
            let rank = (listing.failures, used_hosts.contains(&listing.host), age, lot);
            if best.is_none_or(|(best_rank, _)| rank < best_rank) {
                best = Some((rank, *peer));
            }
        }
        let (_, peer) = best?;
        self.choose(peer);
        Some(peer)
    }

    fn choose(&mut self, peer: PeerId) {
        self.on_trial.insert(peer, self.now);
        self.chosen.push(peer);
    }

    fn is_available(&self, peer: &PeerId) -> bool {
        let is_due = self.directory.get(peer).is_some_and(|listing| listing.retry_at <= self.now);
        is_due && !self.connections.all.contains(peer) && !self.on_trial.contains_key(peer)
    }

    fn host_of(&self, peer: &PeerId) -> Option<IpAddr> {
        self.directory.get(peer)?.host
    }
}
