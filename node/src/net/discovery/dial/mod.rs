//! Decides which peers to dial, and when. It does no I/O and has no clock of its own.
//!
//! There are two kinds of targets:
//! * [`found`] peers were announced by the network, the run directory or a room's member. Of two that see each other,
//!   the one with the lower peer id dials at once and the other after a while, so that they do not end up with two
//!   connections. A lost peer is dialled again, and forgotten when nothing has been heard of it for long.
//! * [`wanted`] addresses were given by the user, or are remembered. They are dialled however often that fails.
//!
//! An attacker can forge announcements to make this node dial a third party. So three limits apply to an address at which
//! this node has not reached the peer lately, an *unsure* one:
//! * Few dials go to that address, whichever peer is announced there ([`penalty`]).
//! * Only one dial at a time goes to that host.
//! * Few such dials are in progress at once, so that they do not delay the dials to other peers.
//!
//! A few peers on each host are exempt from the first two limits, because a restarted program looks the same.
//!
//! A node dials a limited number of found peers. At that limit it keeps its connections, and now and then trades one for a
//! peer that waits, so that a large network does not stay divided.
//!
//! In a [`hall`], the peers of the LAN go into a [`directory`] instead, and only a [`choice`] of them become found peers.
//!
//! Every dial tries one address. Trying several at once would be faster if some of them are dead. But each one that succeeds
//! is a connection that the other side must process, and all but one would be closed again at once. Only a dial over
//! TCP that gets no answer at all has a [fallback](Dialer::fall_back).

mod choice;
mod directory;
mod found;
mod hall;
mod penalty;
mod wanted;

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use libp2p::{Multiaddr, PeerId};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IteratorRandom};

use self::{choice::Connections, directory::Listing, found::FoundPeers, hall::Hall, wanted::WantedPeers};
use super::{
    hall::{Interest, Role},
    mdns::Announcement,
};
use crate::net::{
    address::{Dialable, dialable, dialable_or_named},
    error::ConnectError,
    limits::dials::MAX_FOUND_DIALLED,
};
use crate::util::sorted_map::SortedMap;

pub(crate) use wanted::{MAX_WANTED, Reason};

/// How many dials may be in progress.
const MAX_IN_FLIGHT: usize = 24;
/// How often a node that has dialled as many found peers as it may trades one connection for another.
const ROTATION: Duration = Duration::from_secs(10 * 60);
/// How many refused peers are remembered.
const MAX_REFUSED: usize = 256;

/// What a dial is for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    /// A found peer.
    Found(PeerId),
    /// A wanted address, without a peer id.
    Wanted(Multiaddr),
}

/// A dial to be made now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Dial {
    pub(crate) target: Target,
    pub(crate) peer: Option<PeerId>,
    pub(crate) address: Multiaddr,
}

/// Where an announcement of a peer came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AnnouncedBy {
    /// The run directory, in which this user's nodes on this machine list themselves. No other user can write there.
    Machine,
    /// The network, where anybody can announce anything.
    Network,
    /// A member record, in which a member can name any address.
    Member,
}

/// Why a dial did not lead to a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Failure {
    /// Nobody answers there, or not in time.
    Unreachable,
    /// Another peer answers there.
    OtherPeer,
    /// The address belongs to this node itself.
    Myself,
    /// The peer is already connected or being dialled, or this node has too many connections to dial at all.
    Unneeded,
}

/// The state of the dialling policy. Its maps are sorted, so that the same events lead to the same dials.
#[derive(Debug)]
pub(crate) struct Dialer {
    me: PeerId,
    found: FoundPeers,
    wanted: WantedPeers,
    hall: Hall,
    connected: BTreeSet<PeerId>,
    /// The found peers that this node has dialled, and when it next trades one of them.
    dialled: BTreeSet<PeerId>,
    rotate_at: Option<Instant>,
    /// Until when each refused peer is not dialled.
    refused: SortedMap<PeerId, Instant>,
    in_flight: usize,
    /// Whether the run directory has been read before.
    has_listing: bool,
    random: StdRng,
    cached_deadline: CachedDeadline,
}

/// The result of [`Dialer::deadline`], which the network task needs in every iteration. Any event outdates it.
#[derive(Clone, Copy, Debug)]
enum CachedDeadline {
    Outdated,
    Known(Option<Instant>),
}

impl Dialer {
    pub(crate) fn new(me: PeerId, dials_per_room: usize, seed: u64) -> Self {
        Self {
            me,
            found: FoundPeers::new(me),
            wanted: WantedPeers::default(),
            hall: Hall::new(me, dials_per_room),
            connected: BTreeSet::new(),
            dialled: BTreeSet::new(),
            rotate_at: None,
            refused: SortedMap::new(),
            in_flight: 0,
            has_listing: false,
            random: StdRng::seed_from_u64(seed),
            cached_deadline: CachedDeadline::Outdated,
        }
    }

    /// Returns how many found peers were forgotten since the last call because the list was full.
    pub(crate) fn take_dropped(&mut self) -> u64 {
        self.found.take_dropped()
    }

    /// Adds an address to which the user always wants a connection.
    pub(crate) fn want(&mut self, now: Instant, address: &Multiaddr, reason: Reason) -> Result<(), ConnectError> {
        let Dialable { address: bare, peer } =
            dialable_or_named(address).ok_or_else(|| ConnectError::Unsupported(address.clone()))?;
        if peer == Some(self.me) {
            return Err(ConnectError::Own(address.clone()));
        }
        self.cached_deadline = CachedDeadline::Outdated;
        self.wanted.want(now, bare, peer, reason)
    }

    /// Stops dialling an address, given without a peer id. Returns whether it was wanted.
    pub(crate) fn unwant(&mut self, bare: &Multiaddr) -> bool {
        self.cached_deadline = CachedDeadline::Outdated;
        self.wanted.remove(bare)
    }

    /// The wanted addresses whose peers are connected.
    pub(crate) fn working(&self) -> impl Iterator<Item = (&Multiaddr, PeerId, Reason)> {
        self.wanted.peers().filter(|(_, peer, _)| self.connected.contains(peer))
    }

    /// Returns a peer to disconnect from, if it is time to trade a connection.
    pub(crate) fn rotate(&mut self, now: Instant) -> Option<PeerId> {
        if self.dialled.len() < MAX_FOUND_DIALLED || !self.found.any_untried(&self.connected) {
            self.rotate_at = None;
            return None;
        }
        let rotate_at = *self.rotate_at.get_or_insert_with(|| now + jittered(&mut self.random, ROTATION));
        if now < rotate_at {
            return None;
        }
        self.rotate_at = None;
        let peer = *self.dialled.iter().choose(&mut self.random)?;
        // Otherwise the same peer would be dialled again first.
        self.found.remove(&peer);
        Some(peer)
    }

    fn may_dial_found(&self) -> bool {
        self.dialled.len() + self.in_flight < MAX_FOUND_DIALLED
    }

    /// Handles the announcement that this peer is at this address.
    pub(crate) fn note_announced(&mut self, now: Instant, source: AnnouncedBy, peer: PeerId, address: &Multiaddr) {
        let Some(Dialable { address, .. }) = dialable(address) else { return };
        if !self.may_dial(now, &peer) {
            return;
        }
        self.cached_deadline = CachedDeadline::Outdated;
        self.found.note_announced(now, source, peer, address, &self.connected, &mut self.random);
    }

    fn may_dial(&self, now: Instant, peer: &PeerId) -> bool {
        *peer != self.me && self.refused.get(peer).is_none_or(|until| *until <= now)
    }

    /// Handles a result of mDNS.
    pub(crate) fn note_heard(&mut self, now: Instant, announcement: &Announcement) {
        let Announcement { peer, address, .. } = announcement;
        if dialable(address).is_none() || !self.may_dial(now, peer) {
            return;
        }
        self.hall.note_announced(now, announcement, &self.connected);
        if !self.is_in_hall() {
            self.note_announced(now, AnnouncedBy::Network, *peer, address);
        }
    }

    /// Handles the member record of a peer on this LAN, in a hall.
    pub(crate) fn note_hall_member(&mut self, now: Instant, room: &Interest, peer: PeerId, address: &Multiaddr) {
        if dialable(address).is_some() && self.may_dial(now, &peer) {
            self.hall.note_member(now, room, (peer, address), &self.connected);
        }
    }

    pub(crate) fn is_in_hall(&self) -> bool {
        self.hall.is_entered()
    }

    /// Stops dialling all peers of the LAN. Members on other networks must be announced again.
    pub(crate) fn enter_hall(&mut self, now: Instant) {
        self.hall.enter(now);
        self.found.release_all(&self.connected);
        self.cached_deadline = CachedDeadline::Outdated;
    }

    /// From now on, whoever is heard is dialled. The directory's peers are not, because the node may be on another network.
    pub(crate) fn leave_hall(&mut self) {
        self.hall.leave();
    }

    pub(crate) fn set_interests(&mut self, now: Instant, roles: &SortedMap<Interest, Role>) {
        self.hall.set_interests(now, roles);
    }

    /// When [`Self::review_hall`] is due. `None` outside of a hall.
    pub(crate) fn hall_deadline(&self) -> Option<Instant> {
        self.hall.review_at()
    }

    /// Chooses whom to dial in a hall. Returns whether this node should announce itself, because a newcomer cannot be dialled.
    pub(crate) fn review_hall(&mut self, now: Instant, has_entered: &dyn Fn(&Interest, &PeerId) -> bool) -> bool {
        let connections = Connections { all: &self.connected, dialled: &self.dialled, has_entered };
        for peer in self.hall.end_trials(now, &connections) {
            self.found.release(&peer);
        }
        for peer in self.hall.choose(now, &connections, &mut self.random) {
            let Some(listing) = self.hall.directory.get(&peer) else { continue };
            let Listing { source, has_parted, .. } = *listing;
            for address in listing.addresses.clone() {
                self.note_announced(now, source, peer, &address);
            }
            if !has_parted {
                self.found.hurry(now, &peer);
            }
        }
        self.cached_deadline = CachedDeadline::Outdated;
        self.hall.take_wants_announcement()
    }

    /// Leaves it to the hall whether a peer of the LAN is dialled again.
    fn release_to_hall(&mut self, peer: &PeerId) {
        if self.is_in_hall() && self.hall.directory.get(peer).is_some() {
            self.found.release(peer);
        }
    }

    /// Notes that the run directory has been read. Returns true for the first listing, whose nodes have started before
    /// this one.
    pub(crate) fn begin_listing(&mut self) -> bool {
        let is_first = !self.has_listing;
        self.has_listing = true;
        is_first
    }

    /// Notes whether a peer that the run directory has announced was there before this node. The younger of two
    /// nodes dials, because it reads the directory as it starts, and the older one only once a second.
    pub(crate) fn note_start_order(&mut self, now: Instant, peer: &PeerId, is_older: bool) {
        self.cached_deadline = CachedDeadline::Outdated;
        self.found.note_start_order(now, peer, is_older);
    }

    /// Whether the peer was announced by the network or this machine. A member record alone does not count.
    pub(crate) fn has_found(&self, peer: &PeerId) -> bool {
        let listing = self.hall.directory.get(peer).filter(|_| self.is_in_hall());
        self.found.is_announced_nearby(peer) || listing.is_some_and(|listing| listing.source == AnnouncedBy::Network)
    }

    /// Stops dialling a peer until the given time, because it speaks another protocol or has misbehaved.
    pub(crate) fn refuse(&mut self, now: Instant, peer: PeerId, until: Instant) {
        self.refused.retain(|_, until| *until > now);
        if self.refused.len() >= MAX_REFUSED {
            // The one whose refusal ends first.
            let first = self.refused.iter().min_by_key(|(_, until)| **until).map(|(peer, _)| *peer);
            if let Some(peer) = first {
                self.refused.remove(&peer);
            }
        }
        self.refused.insert(peer, until);
        self.cached_deadline = CachedDeadline::Outdated;
        self.found.remove(&peer);
        self.wanted.refuse(&peer, until);
    }

    /// Notes a new connection to this peer, whichever side dialled. `address` is its remote address.
    pub(crate) fn connected(&mut self, now: Instant, peer: PeerId, address: &Multiaddr) {
        self.connected.insert(peer);
        self.cached_deadline = CachedDeadline::Outdated;
        self.found.connected(now, &peer, address);
        self.hall.note_connected(now, peer);
        self.wanted.connected(&peer);
    }

    /// Notes that the last connection to this peer has ended.
    pub(crate) fn disconnected(&mut self, now: Instant, peer: PeerId) {
        self.connected.remove(&peer);
        let was_dialled = self.dialled.remove(&peer);
        self.cached_deadline = CachedDeadline::Outdated;
        self.found.disconnected(now, &peer, &mut self.random);
        self.hall.note_disconnected(now, &peer, was_dialled);
        self.release_to_hall(&peer);
        self.wanted.disconnected(now, &peer, &mut self.random);
    }

    /// Returns the address to try beside a dial over TCP that gets no answer. The two count as one dial.
    ///
    /// QUIC dials from its listening port. So if both nodes do that, each one's firewall takes the other's dial for an answer.
    pub(crate) fn fall_back(&mut self, dial: &Dial) -> Option<Multiaddr> {
        let Target::Found(peer) = &dial.target else { return None };
        if self.connected.contains(peer) {
            return None;
        }
        self.found.fall_back(peer, &dial.address)
    }

    /// Notes that a dial has led to this peer. [`Dialer::connected`] is called as well.
    pub(crate) fn reached(&mut self, target: &Target, peer: PeerId, address: &Multiaddr) {
        self.in_flight = self.in_flight.saturating_sub(1);
        self.cached_deadline = CachedDeadline::Outdated;
        let bare = match dialable(address) {
            Some(dialable) => dialable.address,
            None => address.clone(),
        };
        match target {
            Target::Found(expected) => {
                self.dialled.insert(peer);
                self.found.reached(expected, &bare);
                self.hall.note_reached(expected);
            }
            Target::Wanted(wanted) => self.wanted.reached(wanted, peer),
        }
    }

    /// Notes that a dial has failed. Returns true if the user should be told, which happens once for each outage of an
    /// address that the user gave.
    pub(crate) fn on_failure(&mut self, now: Instant, target: &Target, address: &Multiaddr, failure: Failure) -> bool {
        self.in_flight = self.in_flight.saturating_sub(1);
        self.cached_deadline = CachedDeadline::Outdated;
        match target {
            Target::Found(peer) => {
                self.found.on_failure(now, peer, address, failure, &mut self.random);
                if !self.found.has_untried_address(peer) {
                    self.hall.note_failure(now, peer);
                    self.release_to_hall(peer);
                }
                false
            }
            Target::Wanted(wanted) => self.wanted.on_failure(now, wanted, failure, &mut self.random),
        }
    }

    /// Returns the next dial to make now.
    pub(crate) fn next(&mut self, now: Instant) -> Option<Dial> {
        if self.deadline(now).is_none_or(|due| due > now) {
            return None;
        }
        self.cached_deadline = CachedDeadline::Outdated;
        let dial = match self.wanted.next(now, &self.connected) {
            Some(dial) => dial,
            None if self.may_dial_found() => self.found.next(now, &self.connected)?,
            None => return None,
        };
        self.in_flight += 1;
        Some(dial)
    }

    /// When [`Dialer::next`] may have a dial, if nothing else happens before.
    pub(crate) fn deadline(&mut self, now: Instant) -> Option<Instant> {
        if self.in_flight >= MAX_IN_FLIGHT {
            return None;
        }
        if let CachedDeadline::Known(cached) = self.cached_deadline {
            return cached;
        }
        let found_at = if self.may_dial_found() { self.found.deadline(now, &self.connected) } else { None };
        let wanted_at = self.wanted.deadline(&self.connected);
        let due = [found_at, wanted_at].into_iter().flatten().min();
        self.cached_deadline = CachedDeadline::Known(due);
        due
    }

    /// Forgets found peers of which nothing was heard for long, and old failures.
    pub(crate) fn forget_expired(&mut self, now: Instant) {
        self.cached_deadline = CachedDeadline::Outdated;
        self.found.forget_expired(now, &self.connected);
        self.hall.forget_expired(now, &self.connected);
    }
}

/// Returns between three and five quarters of the pause, so that nodes that lost each other at the same moment do not stay
/// in step.
fn jittered(random: &mut StdRng, pause: Duration) -> Duration {
    pause.mul_f64(random.random_range(0.75..1.25))
}

#[cfg(test)]
mod tests;
