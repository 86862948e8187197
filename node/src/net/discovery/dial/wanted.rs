//! The addresses to which the user wants a connection.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use libp2p::{Multiaddr, PeerId};
use rand::rngs::StdRng;

use super::{Dial, Failure, Target, jittered};
use crate::net::error::ConnectError;
use crate::util::sorted_map::SortedMap;

/// How many addresses the user can give.
pub(crate) const MAX_WANTED: usize = 64;
/// The first and the longest pause between attempts.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(15);
/// The pause after a connection was lost.
const PAUSE_AFTER_LOSS: Duration = Duration::from_millis(500);

/// The longest pause for an address that is only remembered. Its host may be on another network for weeks.
const MAX_REMEMBERED_PAUSE: Duration = Duration::from_secs(60);

/// Why an address is dialled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// The user gave it for this run.
    Given,
    /// The address is in the address book. The user is not told if a dial fails.
    Remembered,
    /// The user gave it, and it goes into the address book once it works.
    GivenToRemember,
}

impl Reason {
    /// Whether the user has given the address in this run.
    pub(crate) fn is_given(self) -> bool {
        matches!(self, Self::Given | Self::GivenToRemember)
    }

    pub(crate) fn belongs_in_book(self) -> bool {
        matches!(self, Self::Remembered | Self::GivenToRemember)
    }
}

/// All wanted addresses. The keys are *bare*: they have no peer id.
#[derive(Debug, Default)]
pub(super) struct WantedPeers(SortedMap<Multiaddr, WantedAddress>);

#[derive(Debug)]
struct WantedAddress {
    /// The peer id that was given with the address, or that of the peer reached there.
    peer: Option<PeerId>,
    next: Instant,
    pause: Duration,
    dialing: bool,
    /// The user has been told that nobody answers there.
    warned: bool,
    reason: Reason,
}

impl WantedPeers {
    pub(super) fn want(
        &mut self,
        now: Instant,
        bare: Multiaddr,
        peer: Option<PeerId>,
        reason: Reason,
    ) -> Result<(), ConnectError> {
        if !self.0.contains_key(&bare) && self.0.len() >= MAX_WANTED {
            return Err(ConnectError::TooMany(MAX_WANTED));
        }
        let fresh = WantedAddress { peer, next: now, pause: FIRST_PAUSE, dialing: false, warned: false, reason };
        let wanted = self.0.entry(bare).or_insert(fresh);
        // Reasons add up, and any two different ones amount to both "given" and "remember".
        if wanted.reason != reason {
            wanted.reason = Reason::GivenToRemember;
        }
        wanted.warned = false;
        wanted.next = now;
        // A dial in progress is about to show which peer is really there.
        if peer.is_some() && !wanted.dialing {
            wanted.peer = peer;
        }
        Ok(())
    }

    pub(super) fn remove(&mut self, bare: &Multiaddr) -> bool {
        self.0.remove(bare).is_some()
    }

    /// The addresses whose peers are known.
    pub(super) fn peers(&self) -> impl Iterator<Item = (&Multiaddr, PeerId, Reason)> {
        self.0.iter().filter_map(|(address, wanted)| Some((address, wanted.peer?, wanted.reason)))
    }

    fn addresses_of(&mut self, peer: &PeerId) -> impl Iterator<Item = &mut WantedAddress> {
        self.0.values_mut().filter(move |wanted| wanted.peer.as_ref() == Some(peer))
    }

    pub(super) fn refuse(&mut self, peer: &PeerId, until: Instant) {
        for wanted in self.addresses_of(peer) {
            wanted.next = until;
        }
    }

    pub(super) fn connected(&mut self, peer: &PeerId) {
        for wanted in self.addresses_of(peer) {
            wanted.pause = FIRST_PAUSE;
            wanted.warned = false;
        }
    }

    pub(super) fn disconnected(&mut self, now: Instant, peer: &PeerId, random: &mut StdRng) {
        let next = now + jittered(random, PAUSE_AFTER_LOSS);
        for wanted in self.addresses_of(peer) {
            wanted.next = wanted.next.max(next);
        }
    }

    pub(super) fn reached(&mut self, address: &Multiaddr, peer: PeerId) {
        if let Some(wanted) = self.0.get_mut(address) {
            wanted.dialing = false;
            wanted.peer = Some(peer);
        }
    }

    /// Notes a failed dial. Returns whether to warn the user.
    pub(super) fn on_failure(
        &mut self,
        now: Instant,
        address: &Multiaddr,
        failure: Failure,
        random: &mut StdRng,
    ) -> bool {
        let Some(wanted) = self.0.get_mut(address) else { return false };
        wanted.dialing = false;
        match failure {
            // Accept the peer that is there now, because a node has a new peer id after every start.
            Failure::OtherPeer => {
                wanted.peer = None;
                wanted.next = now;
                return false;
            }
            // The peer is connected or being dialled in another way. Nothing is wrong, so the pause does not grow.
            Failure::Unneeded => {
                wanted.next = now + jittered(random, wanted.pause);
                return false;
            }
            // The address is tried rarely, but not given up: in another network, it may be that of a peer again.
            Failure::Myself => {
                wanted.pause = MAX_PAUSE;
                wanted.back_off(now, random);
            }
            Failure::Unreachable => wanted.back_off(now, random),
        }
        if !wanted.reason.is_given() || wanted.warned {
            return false;
        }
        wanted.warned = true;
        true
    }

    pub(super) fn next(&mut self, now: Instant, connected: &BTreeSet<PeerId>) -> Option<Dial> {
        let due = self.0.iter_mut().filter(|(_, wanted)| wanted.is_idle(connected) && wanted.next <= now);
        let (address, wanted) = due.min_by_key(|(_, wanted)| wanted.next)?;
        wanted.dialing = true;
        let target = Target::Wanted(address.clone());
        Some(Dial { target, peer: wanted.peer, address: address.clone() })
    }

    pub(super) fn deadline(&self, connected: &BTreeSet<PeerId>) -> Option<Instant> {
        self.0.values().filter(|wanted| wanted.is_idle(connected)).map(|wanted| wanted.next).min()
    }
}

impl WantedAddress {
    /// Schedules the next dial, and doubles the pause for the one after it.
    fn back_off(&mut self, now: Instant, random: &mut StdRng) {
        self.next = now + jittered(random, self.pause);
        let max_pause = if self.reason.is_given() { MAX_PAUSE } else { MAX_REMEMBERED_PAUSE };
        self.pause = (self.pause * 2).min(max_pause);
    }

    fn is_idle(&self, connected: &BTreeSet<PeerId>) -> bool {
        let is_connected = self.peer.is_some_and(|peer| connected.contains(&peer));
        !self.dialing && !is_connected
    }
}
