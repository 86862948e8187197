//! Accounts for what each peer's gossip costs this node.
//!
//! gossipsub takes in data as fast as it arrives, and cannot slow down a peer. It processes all of that data before the
//! network task can do anything else. So each connection is read at a limited rate (see [`ReadLimit`]), and a peer is
//! charged extra for frames that were not worth reading.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    sync::Arc,
    time::Instant,
};

use distchat_crdt::sync::Verdict;
use libp2p::{PeerId, swarm::ConnectionId};

use super::{
    GossipTicket,
    author_limits::PublishLimit,
    read_limit::{READ_COST, ReadLimit, Strangers, USELESS_COST},
};

/// By what the charge for a frame is multiplied if its sender is its author, and publishes faster than a correct node
/// ever does.
const FLOOD_FACTOR: u64 = 4;

/// The limits of all connected peers.
pub(super) struct PeerLimits {
    connections: BTreeMap<ConnectionId, LimitedConnection>,
    /// The peers that have entered a room, and how much each says as an author.
    members: BTreeMap<PeerId, PublishLimit>,
    strangers: Strangers,
}

struct LimitedConnection {
    peer: PeerId,
    limit: Arc<ReadLimit>,
}

impl PeerLimits {
    pub(super) fn new(now: Instant) -> Self {
        Self { connections: BTreeMap::new(), members: BTreeMap::new(), strangers: Strangers::new(now) }
    }

    /// Returns the limit that the new connection's handler must obey.
    pub(super) fn add_connection(&mut self, id: ConnectionId, peer: PeerId) -> Arc<ReadLimit> {
        let now = Instant::now();
        let limit = Arc::new(ReadLimit::new(now, self.strangers.clone()));
        if self.members.contains_key(&peer) {
            limit.promote_to_member(now);
        }
        self.connections.insert(id, LimitedConnection { peer, limit: limit.clone() });
        limit
    }

    pub(super) fn remove_connection(&mut self, id: ConnectionId) {
        self.connections.remove(&id);
    }

    /// Raises the limits of a peer that has entered a room.
    pub(super) fn add_member(&mut self, peer: PeerId) {
        let Entry::Vacant(vacant) = self.members.entry(peer) else { return };
        let now = Instant::now();
        vacant.insert(PublishLimit::new(now));
        for connection in self.connections.values().filter(|connection| connection.peer == peer) {
            connection.limit.promote_to_member(now);
        }
    }

    pub(super) fn remove_member(&mut self, peer: &PeerId) {
        self.members.remove(peer);
    }

    /// Counts bytes that were read from a connection.
    pub(super) fn count_read(&self, id: ConnectionId, bytes: u64) {
        if let Some(connection) = self.connections.get(&id) {
            connection.limit.spend(Instant::now(), bytes);
        }
    }

    /// Counts a frame that its author has sent directly, and notes in the ticket whether the author floods.
    pub(super) fn count_published(&mut self, now: Instant, ticket: &mut GossipTicket) {
        if ticket.is_from_author
            && let Some(limit) = self.members.get_mut(&ticket.from)
        {
            ticket.floods = limit.spend_and_check_excess(now, ticket.bytes);
        }
    }

    /// Charges for a frame that does not decrypt.
    pub(super) fn charge_unreadable(&self, now: Instant, peer: &PeerId) {
        // An honest peer decrypts a frame before forwarding it.
        let is_to_blame = true;
        self.charge(now, peer, USELESS_COST, is_to_blame);
    }

    /// Charges for a frame beyond its author's share. That share depends on which authors this node hears, which the sender
    /// need not know. So the charge is multiplied only if the sender also exceeds the fixed [`PublishLimit`].
    pub(super) fn charge_excess(&self, now: Instant, ticket: &GossipTicket) {
        let factor = if ticket.floods { FLOOD_FACTOR } else { 1 };
        let cost = factor * (READ_COST + ticket.bytes as u64);
        self.charge(now, &ticket.from, cost, ticket.is_from_author);
    }

    /// Charges for a frame that its room has ignored or rejected.
    pub(super) fn charge_useless(&self, now: Instant, ticket: &GossipTicket, verdict: Verdict) {
        // Old messages use up none of their author's share, so a flood of them has to be charged here.
        let cost = if ticket.floods { FLOOD_FACTOR * (READ_COST + ticket.bytes as u64) } else { USELESS_COST };
        let is_to_blame = ticket.is_from_author || verdict == Verdict::Reject;
        self.charge(now, &ticket.from, cost, is_to_blame);
    }

    /// Slows down the reading of a peer. If the peer is to blame, the cost also counts towards [`Self::flooding`].
    ///
    /// A member that only forwards is not to blame. An attacker can send the same messages to two honest nodes in
    /// different frames. Each would find the other's frames useless, and they would refuse each other. A stranger is to
    /// blame for everything.
    fn charge(&self, now: Instant, peer: &PeerId, cost: u64, is_to_blame: bool) {
        let is_to_blame = is_to_blame || !self.members.contains_key(peer);
        for connection in self.connections.values().filter(|connection| connection.peer == *peer) {
            if is_to_blame {
                connection.limit.spend(now, cost);
            } else {
                connection.limit.spend_without_blame(now, cost);
            }
        }
    }

    pub(super) fn has_connections(&self) -> bool {
        !self.connections.is_empty()
    }

    pub(super) fn connection_to(&self, peer: PeerId) -> Option<ConnectionId> {
        let (id, _) = self.connections.iter().find(|(_, connection)| connection.peer == peer)?;
        Some(*id)
    }

    /// Returns the peers that keep sending more than they may.
    pub(super) fn flooding(&self, now: Instant) -> BTreeSet<PeerId> {
        let flooded = self.connections.values().filter(|connection| connection.limit.floods(now));
        flooded.map(|connection| connection.peer).collect()
    }

    /// Returns the connections that gossipsub no longer uses.
    pub(super) fn given_up(&self) -> Vec<ConnectionId> {
        let given_up = self.connections.iter().filter(|(_, connection)| connection.limit.is_given_up());
        given_up.map(|(id, _)| *id).collect()
    }
}
