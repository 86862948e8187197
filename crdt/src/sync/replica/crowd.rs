//! Which peers of a crowd need not be greeted after a message.
//!
//! A *crowd* is a set of peers that are all connected to each other.
//!
//! In a crowd, an author's gossip reaches all. If every replica then greeted every peer, a
//! message would cost each of them as many hellos as it has peers. So a replica *presumes* that such a peer has what gossip
//! has brought here. Three checks remain:
//!
//! - The crowd forms a ring, in the order of the peer ids. A replica presumes nothing of its two neighbours.
//! - An author presumes nothing of its own messages. It needs a receipt or a greeting from each peer.
//! - Nothing is presumed of a message that gossip has not brought here, because others may lack it, too.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use super::Origin;
use crate::{Key, Message, sync::Peer};

/// If sync brings a message first, its gossip has this long to follow. Otherwise gossip counts as having failed.
pub(super) const GOSSIP_GRACE: Duration = Duration::from_millis(500);
/// How many messages may wait for their gossip. With more, it has failed.
const MAX_UNHEARD: usize = 64;
/// How long gossip is given to reach a crowd, for each of its peers, before they are asked for receipts.
const SPREAD_TIME_PER_PEER: Duration = Duration::from_millis(2);

#[derive(Debug, Default)]
pub(super) struct Crowd {
    /// This replica's neighbours in the ring, and the other peers of the crowd.
    neighbours: Vec<Peer>,
    distant: BTreeSet<Peer>,
    /// The messages that sync has brought before gossip did.
    unheard: BTreeMap<Key, Unheard>,
    /// The last commit with a message that gossip has not brought, and the last one with an own message.
    last_missed_commit: u64,
    last_own_commit: u64,
    /// Until then, distant peers are not asked for receipts. They would answer that they lack what is on its way.
    spreading_until: Duration,
    /// When a peer was last greeted although it is believed to hold the same messages.
    pub(super) spot_checked_at: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Unheard {
    synced_at: Duration,
    commit: u64,
}

impl Crowd {
    /// Sets the peers of the crowd.
    pub(super) fn set(&mut self, me: &Peer, mut peers: BTreeSet<Peer>) {
        let next = peers.range(me..).next().or(peers.first()).cloned();
        let previous = peers.range(..me).next_back().or(peers.last()).cloned();
        self.neighbours.clear();
        for peer in [next, previous].into_iter().flatten() {
            // With a single peer, the next one is also the previous one.
            let is_new = peers.remove(&peer);
            if is_new {
                self.neighbours.push(peer);
            }
        }
        self.distant = peers;
    }

    pub(super) fn is_neighbour(&self, peer: &Peer) -> bool {
        self.neighbours.contains(peer)
    }

    /// Whether the crowd has peers besides the neighbours. Only of those is anything presumed.
    pub(super) fn is_large(&self) -> bool {
        !self.distant.is_empty()
    }

    /// Notes the messages of a commit.
    pub(super) fn note_commit(&mut self, now: Duration, number: u64, messages: &[Message], origin: &Origin) {
        let gossip_may_follow = self.is_large() && self.unheard.len() + messages.len() <= MAX_UNHEARD;
        match origin {
            Origin::Gossip(_) => {}
            Origin::Posted(..) => self.last_own_commit = number,
            Origin::Fetched(_) | Origin::Offer(..) if gossip_may_follow => {
                let unheard = Unheard { synced_at: now, commit: number };
                self.unheard.extend(messages.iter().map(|message| (message.key(), unheard)));
            }
            Origin::Fetched(_) | Origin::Offer(..) | Origin::Import => {
                self.last_missed_commit = number;
                // Now nothing is presumed of any peer until it is greeted, so the earlier messages need not wait for gossip.
                self.unheard.clear();
            }
        }
    }

    /// Notes the messages of a gossip frame.
    pub(super) fn note_gossip(&mut self, messages: &[Message]) {
        if self.awaits_gossip() {
            for message in messages {
                self.unheard.remove(&message.key());
            }
        }
    }

    pub(super) fn awaits_gossip(&self) -> bool {
        !self.unheard.is_empty()
    }

    /// Stops waiting for gossip that is overdue.
    pub(super) fn expire(&mut self, now: Duration) {
        let overdue = self.unheard.extract_if(.., |_, unheard| unheard.synced_at + GOSSIP_GRACE <= now);
        for (_, unheard) in overdue {
            self.last_missed_commit = self.last_missed_commit.max(unheard.commit);
        }
    }

    /// Whether a peer is presumed to have everything that was added after the commit `agreed`. `has_own` tells whether it has
    /// confirmed all own messages.
    pub(super) fn is_presumed_equal(&self, peer: &Peer, agreed: u64, has_own: impl FnOnce() -> bool) -> bool {
        self.distant.contains(peer)
            && agreed >= self.last_missed_commit
            && (agreed >= self.last_own_commit || has_own())
    }

    /// Notes that own messages are published now.
    pub(super) fn note_published(&mut self, now: Duration) {
        let time = SPREAD_TIME_PER_PEER * u32::try_from(self.distant.len()).unwrap_or(u32::MAX);
        // Between two waits lies a gap of the same length. Otherwise an author who keeps posting would never get to ask.
        if now >= self.spreading_until + time {
            self.spreading_until = now + time;
        }
    }

    /// From when on a peer may be asked for receipts.
    pub(super) fn earliest_receipt_request(&self, peer: &Peer) -> Duration {
        if self.distant.contains(peer) { self.spreading_until } else { Duration::ZERO }
    }
}
