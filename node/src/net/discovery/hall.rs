//! The terms of a *hall*: a LAN with so many hosts that a node no longer dials all of them.
//!
//! A node there announces a *mark* for each of its *interests*, and dials a few peers with the same interest. mDNS finds
//! out whether the node is in a hall, and the dialler chooses the peers.

use libp2p::PeerId;
use ring::digest::{Context, SHA256};

use super::mdns::Mark;

/// The numbers that tests lower, so that a few hosts make a hall.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct HallRules {
    /// A node that hears more hosts than this is in a hall.
    pub(crate) max_office_hosts: usize,
    /// How many members of each room a node dials at random.
    pub(crate) dials_per_room: usize,
}

impl Default for HallRules {
    fn default() -> Self {
        Self { max_office_hosts: 64, dials_per_room: 6 }
    }
}

/// What makes peers worth a connection: the secret id of a room or a team, or what is derived from a secret.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Interest(pub(crate) [u8; 32]);

impl Interest {
    /// Returns the mark by which a peer shows this interest. It tells nothing to those who lack the secret.
    pub(crate) fn mark(&self, peer: &PeerId) -> Mark {
        let [first, second, third, ..] = self.hash(b"distchat/1/mark\0", &peer.to_bytes());
        [first, second, third]
    }

    /// Returns the interest by which a member of this room *calls* the author with this key, whose node then dials the caller.
    pub(crate) fn call(&self, author: &[u8]) -> Self {
        Self(self.hash(b"distchat/1/call\0", author))
    }

    fn hash(&self, purpose: &[u8], input: &[u8]) -> [u8; 32] {
        let mut hasher = Context::new(&SHA256);
        hasher.update(purpose);
        hasher.update(&self.0);
        hasher.update(input);
        let mut hash = [0; 32];
        hash.copy_from_slice(hasher.finish().as_ref());
        hash
    }
}

impl std::fmt::Debug for Interest {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("Interest(secret)")
    }
}

/// What a node does about an interest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// It announces the mark, and dials a few peers that have it.
    Member,
    /// The same, but it does not try unmarked peers while it is alone: envelopes reach the partner.
    Partner,
    /// It announces the mark, and dials one peer after another, also unmarked ones.
    Seeker,
    /// It only announces the mark.
    Caller,
    /// It dials everybody who has the mark, and does not announce it.
    Called,
}

impl Role {
    pub(crate) fn is_announced(self) -> bool {
        self != Self::Called
    }
}
