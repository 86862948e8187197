//! What a node has heard of the peers on its LAN. In a hall it chooses among these, and dials only a few.

use std::{
    net::IpAddr,
    time::{Duration, Instant},
};

use libp2p::{Multiaddr, PeerId};

use super::AnnouncedBy;
use crate::{
    net::{
        address::ip,
        discovery::{hall::Interest, mdns::Mark},
    },
    util::sorted_map::SortedMap,
};

/// How many peers are listed, in all and on one host.
const MAX_LISTED: usize = 2048;
const MAX_ON_HOST: usize = 16;
/// How many addresses and marks of a peer are kept.
const MAX_ADDRESSES: usize = 6;
const MAX_MARKS: usize = 256;
/// When a silent peer is forgotten. In a hall, it has announced itself again by then.
const FORGET_AFTER: Duration = Duration::from_secs(30 * 60);
/// The pause after a peer's first failure. It doubles with each further one, and after the last the peer is forgotten.
const FIRST_PAUSE: Duration = Duration::from_secs(4);
const MAX_FAILURES: u32 = 7;

#[derive(Debug, Default)]
pub(super) struct Directory {
    peers: SortedMap<PeerId, Listing>,
    has_lost_peers: bool,
}

#[derive(Debug)]
pub(super) struct Listing {
    /// The oldest first.
    pub(super) addresses: Vec<Multiaddr>,
    pub(super) host: Option<IpAddr>,
    pub(super) source: AnnouncedBy,
    /// The oldest first. `None` unless the peer has shown that it follows the rules of a hall.
    marks: Option<Vec<Mark>>,
    pub(super) first_heard: Instant,
    last_heard: Instant,
    /// How often it was chosen in vain since its last lasting connection.
    pub(super) failures: u32,
    pub(super) retry_at: Instant,
    /// Whether it was connected before. It then knows this node, and may dial at the same moment.
    pub(super) has_parted: bool,
}

impl Directory {
    pub(super) fn get(&self, peer: &PeerId) -> Option<&Listing> {
        self.peers.get(peer)
    }

    pub(super) fn get_mut(&mut self, peer: &PeerId) -> Option<&mut Listing> {
        self.peers.get_mut(peer)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&PeerId, &Listing)> {
        self.peers.iter()
    }

    /// Notes that a peer is said to be at an address. Returns `None` if there is no space for it. A peer that `is_in_use` is
    /// not forgotten to make space.
    pub(super) fn note(
        &mut self,
        now: Instant,
        source: AnnouncedBy,
        peer: PeerId,
        address: &Multiaddr,
        is_in_use: &dyn Fn(&PeerId) -> bool,
    ) -> Option<&mut Listing> {
        let host = ip(address);
        if !self.peers.contains_key(&peer) && !self.make_space(host, is_in_use) {
            return None;
        }
        let listing = self.peers.entry(peer).or_insert_with(|| Listing {
            addresses: Vec::new(),
            host,
            source,
            marks: None,
            first_heard: now,
            last_heard: now,
            failures: 0,
            retry_at: now,
            has_parted: false,
        });
        listing.last_heard = now;
        if source == AnnouncedBy::Network {
            // The peer itself has spoken, so it may be back.
            listing.source = source;
            listing.retry_at = listing.retry_at.min(now);
        }
        listing.add_address(address);
        Some(listing)
    }

    /// Forgets the peer that has been silent longest, if the directory or the host has too many. Returns false if all are in use.
    fn make_space(&mut self, host: Option<IpAddr>, is_in_use: &dyn Fn(&PeerId) -> bool) -> bool {
        let is_host_full = self.peers.values().filter(|listing| listing.host == host).count() >= MAX_ON_HOST;
        if !is_host_full && self.peers.len() < MAX_LISTED {
            return true;
        }
        let mut oldest: Option<(PeerId, Instant)> = None;
        for (peer, listing) in self.peers.iter().filter(|(_, listing)| !is_host_full || listing.host == host) {
            let is_older = oldest.is_none_or(|(_, heard_at)| listing.last_heard < heard_at);
            if is_older && !is_in_use(peer) {
                oldest = Some((*peer, listing.last_heard));
            }
        }
        let Some((peer, _)) = oldest else { return false };
        self.peers.remove(&peer);
        self.has_lost_peers = true;
        true
    }

    pub(super) fn forget_expired(&mut self, now: Instant, is_in_use: &dyn Fn(&PeerId) -> bool) {
        self.peers.retain(|peer, listing| {
            let is_expired = listing.last_heard + FORGET_AFTER <= now || listing.failures >= MAX_FAILURES;
            let is_kept = !is_expired || is_in_use(peer);
            self.has_lost_peers |= !is_kept;
            is_kept
        });
    }

    /// Whether a peer was forgotten since the last call.
    pub(super) fn take_has_lost_peers(&mut self) -> bool {
        std::mem::take(&mut self.has_lost_peers)
    }
}

impl Listing {
    /// The first addresses stay, because anybody who has heard of the peer can announce others.
    fn add_address(&mut self, address: &Multiaddr) {
        if self.addresses.contains(address) {
            return;
        }
        if self.addresses.len() >= MAX_ADDRESSES {
            self.addresses.pop();
        }
        self.addresses.push(address.clone());
    }

    /// Returns the marks that are new.
    pub(super) fn add_marks(&mut self, marks: &[Mark]) -> Vec<Mark> {
        let known = self.marks.get_or_insert_default();
        let new: Vec<Mark> = marks.iter().filter(|mark| !known.contains(mark)).copied().collect();
        known.extend(&new);
        known.drain(..known.len().saturating_sub(MAX_MARKS));
        new
    }

    pub(super) fn has_mark(&self, peer: &PeerId, interest: &Interest) -> bool {
        self.marks.as_ref().is_some_and(|marks| marks.contains(&interest.mark(peer)))
    }

    pub(super) fn is_marked(&self) -> bool {
        self.marks.is_some()
    }

    /// Whether the peer has announced itself, and never with marks, as a node does until it notices the hall.
    pub(super) fn is_unmarked(&self) -> bool {
        self.marks.is_none() && self.source == AnnouncedBy::Network
    }

    pub(super) fn note_failure(&mut self, now: Instant) {
        self.retry_at = now + FIRST_PAUSE * 2_u32.pow(self.failures.min(MAX_FAILURES));
        self.failures += 1;
    }

    /// Notes the end of a lasting connection, which is as good as an announcement.
    pub(super) fn note_parting(&mut self, now: Instant) {
        self.last_heard = now;
        self.failures = 0;
        self.has_parted = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forged_addresses_do_not_push_out_the_real_one() {
        let mut directory = Directory::default();
        let peer = PeerId::random();
        let addresses: Vec<Multiaddr> =
            (1..50).map(|host| format!("/ip4/10.0.0.{host}/tcp/1").parse().unwrap()).collect();
        for address in &addresses {
            directory.note(Instant::now(), AnnouncedBy::Network, peer, address, &|_| false);
        }
        let kept = &directory.get(&peer).unwrap().addresses;
        assert_eq!((kept.len(), kept.first(), kept.last()), (MAX_ADDRESSES, addresses.first(), addresses.last()));
    }
}
