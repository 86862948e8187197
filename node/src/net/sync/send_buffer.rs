//! Responses that were handed to a connection, but not taken by the peer yet.
//!
//! They stay in memory until the peer reads them, or until its connection ends.

use std::collections::{BTreeMap, btree_map::Entry};

use libp2p::PeerId;

/// How many bytes of responses may be under way: to one peer, and to all peers. A peer that catches up has six pages of a
/// mebibyte under way to it.
const MAX_LEAVING: u64 = 8 * 1024 * 1024;
const MAX_LEAVING_TO_ALL: u64 = 64 * 1024 * 1024;
/// How many bytes may be under way to a peer in any case. Otherwise a few peers that read nothing could keep all others from
/// getting any responses.
const GUARANTEED: u64 = 256 * 1024;

/// The responses by the ids of their requests.
#[derive(Debug)]
pub(super) struct SendBuffer<Id> {
    answers: BTreeMap<Id, (PeerId, u64)>,
    by_peer: BTreeMap<PeerId, u64>,
    total: u64,
}

impl<Id> Default for SendBuffer<Id> {
    fn default() -> Self {
        Self { answers: BTreeMap::new(), by_peer: BTreeMap::new(), total: 0 }
    }
}

impl<Id: Ord> SendBuffer<Id> {
    /// How long the next response to a peer should be. A response may turn out somewhat longer, so only half of
    /// [`GUARANTEED`] is promised. The limit for one peer shortens no response: [`Self::add`] refuses what exceeds it.
    pub(super) fn space(&self, peer: &PeerId) -> u64 {
        let shared = MAX_LEAVING_TO_ALL.saturating_sub(self.total);
        let guaranteed = (GUARANTEED / 2).saturating_sub(self.bytes_to(peer));
        shared.max(guaranteed)
    }

    fn bytes_to(&self, peer: &PeerId) -> u64 {
        self.by_peer.get(peer).copied().unwrap_or(0)
    }

    /// Adds a response. Returns false if there is no space for it.
    pub(super) fn add(&mut self, id: Id, peer: PeerId, bytes: u64) -> bool {
        let to_peer = self.bytes_to(&peer) + bytes;
        let exceeds_shared = self.total + bytes > MAX_LEAVING_TO_ALL && to_peer > GUARANTEED;
        if to_peer > MAX_LEAVING || exceeds_shared {
            return false;
        }
        self.answers.insert(id, (peer, bytes));
        self.by_peer.insert(peer, to_peer);
        self.total += bytes;
        true
    }

    /// Removes a response that was taken, or never will be. Returns its peer and length.
    pub(super) fn remove(&mut self, id: &Id) -> Option<(PeerId, u64)> {
        let (peer, bytes) = self.answers.remove(id)?;
        self.total -= bytes;
        if let Entry::Occupied(mut entry) = self.by_peer.entry(peer) {
            *entry.get_mut() -= bytes;
            if *entry.get() == 0 {
                entry.remove();
            }
        }
        Some((peer, bytes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn peer_that_does_not_read_leaves_space_for_others() {
        let mut leaving = SendBuffer::default();
        let deaf = PeerId::random();
        let other = PeerId::random();
        for n in 0..8 {
            assert!(leaving.add(n, deaf, 1024 * 1024));
        }
        assert!(!leaving.add(8, deaf, 1));
        assert!(leaving.add(9, other, 1024 * 1024));
        assert_eq!(leaving.remove(&3), Some((deaf, 1024 * 1024)));
        assert_eq!(leaving.remove(&3), None);
        assert!(leaving.add(10, deaf, 1024 * 1024));
        for n in (0..8).chain([9, 10]) {
            leaving.remove(&n);
        }
        assert!(leaving.total == 0 && leaving.by_peer.is_empty() && leaving.answers.is_empty());
    }

    #[test]
    fn total_of_all_peers_is_bounded() {
        let mut leaving = SendBuffer::default();
        let taken = (0..100).filter(|n| leaving.add(*n, PeerId::random(), 1024 * 1024)).count() as u64;
        assert_eq!(taken * 1024 * 1024, MAX_LEAVING_TO_ALL);
        let newcomer = PeerId::random();
        assert_eq!(leaving.space(&newcomer), GUARANTEED / 2, "whatever others do not take");
        assert!(leaving.add(100, newcomer, GUARANTEED) && !leaving.add(101, newcomer, 1));
    }
}
