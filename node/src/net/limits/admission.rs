//! Decides which incoming connections are accepted, and which one is closed when there are too many. Admission to a room is
//! another matter, and that of the gate.
//!
//! The number of incoming connections is limited. If the first ones could keep their places, a stranger with two hundred
//! keys would shut everybody else out, and two nodes besieged like that could never meet. So a newcomer takes the place of
//! another connection: of a peer that has entered no room for a while, or else of a peer from the address with the most
//! connections. Among equals chance decides. Some connections are never closed: those of the room members that have stayed
//! longest, each from another address.
//!
//! The number of connection attempts from each address is limited before that, because a handshake is work.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr},
    time::{Duration, Instant},
};

use libp2p::{Multiaddr, PeerId, multiaddr::Protocol, swarm::ConnectionId};
use rand::{RngExt, SeedableRng, rngs::SmallRng};
use thiserror::Error;

use super::origin::Origin;
use crate::net::entered::Entered;
use crate::util::sorted_map::SortedMap;
use crate::util::token_bucket::{Rate, TokenBucket};

/// How many connections opened by others there may be.
pub(crate) const MAX_INBOUND: usize = 192;
/// How many of them may be over QUIC. Its implementation keeps up to 10 MB for each until the peer has confirmed their arrival
/// (quinn-proto 0.11, `send_window`), which a peer may put off for ever. Nodes that can also connect over TCP prefer that.
pub(super) const MAX_OVER_QUIC: usize = 32;
/// How many of them may come from one address. Many machines may share one (containers, a router).
const MAX_PER_ORIGIN: usize = 64;
/// How long a peer may stay without entering a room before its connection is the first to be closed.
const TIME_TO_ENTER: Duration = Duration::from_secs(5);
/// How many connections of room members are never closed.
const KEPT_MEMBERS: usize = 16;
/// How often a member that is alone at its address makes way for a newcomer. It would dial again and displace the next
/// one, so without a limit the connections of a large network would never settle.
const ROTATION: Duration = Duration::from_secs(60);
/// How many handshakes an address may begin at once, and how many a second after that.
const ATTEMPT_RATE: Rate = Rate { burst: 64, per_second: 8 };
/// How many addresses are remembered for that.
const MAX_ORIGINS: usize = 1024;

/// The origin under which circuits through a relay are counted. They have no address, and a whole team may come that way.
const CIRCUIT_ORIGIN: Origin = Origin(IpAddr::V4(Ipv4Addr::UNSPECIFIED));

/// Why a connection is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(super) enum Denied {
    #[error("this address opens too many connections at once")]
    TooManyAttempts,
    #[error("too many connections from this address")]
    TooManyFromAddress,
    #[error("too many connections")]
    Full,
    #[error("too many connections with this peer")]
    TooManyWithPeer,
    #[error("too many outgoing connections")]
    TooManyDialled,
}

/// Limits the connection attempts of each address with a token bucket.
#[derive(Debug, Default)]
struct AttemptLimiter(SortedMap<Origin, TokenBucket>);

impl AttemptLimiter {
    /// Whether this address may begin another handshake.
    fn try_attempt(&mut self, now: Instant, origin: Origin) -> bool {
        if self.0.len() >= MAX_ORIGINS && !self.0.contains_key(&origin) {
            self.0.retain(|_, bucket| !bucket.is_full(now));
            if self.0.len() >= MAX_ORIGINS {
                // So many addresses at once can only be an attack. A forgotten address starts with a full bucket again.
                let fullest = self.0.iter_mut().map(|(origin, bucket)| (bucket.left(now), *origin)).max();
                if let Some((_, fullest)) = fullest {
                    self.0.remove(&fullest);
                }
            }
        }
        self.0.entry(origin).or_insert_with(|| TokenBucket::full(ATTEMPT_RATE, now)).take(now)
    }
}

/// An incoming connection.
#[derive(Clone, Copy, Debug)]
struct InboundConnection {
    peer: PeerId,
    origin: Origin,
    /// Whether it counts towards [`MAX_OVER_QUIC`].
    is_quic: bool,
    since: Instant,
}

/// A connection that makes way for another.
pub(super) type Evicted = (PeerId, ConnectionId);

/// The incoming connections.
#[derive(Debug)]
struct InboundConnections {
    places: usize,
    connections: SortedMap<ConnectionId, InboundConnection>,
    /// When a member that is alone at its address last made way: see [`ROTATION`].
    rotated: Option<Instant>,
    rng: SmallRng,
}

/// The connection with the highest rank is closed first. The fields are compared in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct EvictionRank {
    /// Whether the peer has entered no room within [`TIME_TO_ENTER`].
    is_idle: bool,
    /// How many connections come from the same address.
    from_origin: usize,
}

impl InboundConnections {
    /// Admits a connection. Returns the connection that must be closed in exchange, if any.
    fn admit(
        &mut self,
        id: ConnectionId,
        newcomer: InboundConnection,
        entered: impl Fn(&PeerId) -> bool,
    ) -> Result<Option<Evicted>, Denied> {
        let mut by_origin: SortedMap<Origin, usize> = SortedMap::new();
        for other in self.connections.values() {
            *by_origin.entry(other.origin).or_default() += 1;
        }
        let count = |origin: &Origin| by_origin.get(origin).copied().unwrap_or(0);
        if count(&newcomer.origin) >= MAX_PER_ORIGIN && newcomer.origin != CIRCUIT_ORIGIN {
            return Err(Denied::TooManyFromAddress);
        }
        let too_much_quic =
            newcomer.is_quic && self.connections.values().filter(|other| other.is_quic).count() >= MAX_OVER_QUIC;

        let mut evicted = None;
        if self.connections.len() >= self.places || too_much_quic {
            let (peer, connection) = self.choose_evicted(&newcomer, too_much_quic, count, entered)?;
            self.connections.remove(&connection);
            evicted = Some((peer, connection));
        }
        self.connections.insert(id, newcomer);
        Ok(evicted)
    }

    /// Chooses the connection that makes way for `newcomer`. `count` tells how many connections an address has.
    /// With `too_much_quic`, it must be one over QUIC.
    fn choose_evicted(
        &mut self,
        newcomer: &InboundConnection,
        too_much_quic: bool,
        count: impl Fn(&Origin) -> usize,
        entered: impl Fn(&PeerId) -> bool,
    ) -> Result<Evicted, Denied> {
        let now = newcomer.since;
        let kept = self.kept(&entered);
        let rank = |other: &InboundConnection| {
            let age = now.saturating_duration_since(other.since);
            EvictionRank { is_idle: age >= TIME_TO_ENTER && !entered(&other.peer), from_origin: count(&other.origin) }
        };
        let frees_a_place = |other: &InboundConnection| other.is_quic || !too_much_quic;
        let candidates = self.connections.iter().filter(|(id, other)| !kept.contains(id) && frees_a_place(other));
        let worst = candidates.clone().map(|(_, other)| rank(other)).max().ok_or(Denied::Full)?;
        let mut from_newcomers_origin = count(&newcomer.origin);
        if too_much_quic {
            // For the few QUIC places, the newcomer counts towards its address. So it cannot displace a member that is alone
            // at its own address: honest peers would do that to each other for ever.
            from_newcomers_origin += 1;
        }
        // If no address has more connections than the newcomer's own, the newcomer itself is the one too many.
        if !worst.is_idle && from_newcomers_origin >= worst.from_origin {
            return Err(Denied::Full);
        }

        let mut equals: Vec<_> = candidates.filter(|(_, other)| rank(other) == worst).collect();
        // All candidates are alone at their addresses, and none is idle: see `ROTATION`.
        let is_rotation = !worst.is_idle && worst.from_origin == 1;
        if is_rotation {
            let has_rotated_lately = self.rotated.is_some_and(|at| now.saturating_duration_since(at) < ROTATION);
            if has_rotated_lately {
                // Only a peer that has not entered a room yet can still make way.
                equals.retain(|(_, other)| !entered(&other.peer));
            } else {
                self.rotated = Some(now);
            }
        }
        if equals.is_empty() {
            return Err(Denied::Full);
        }
        let at = self.rng.random_range(0..equals.len());
        let (id, chosen) = equals.swap_remove(at);
        Ok((chosen.peer, *id))
    }

    /// The connections that are never closed: those of the longest-staying room members, one from each address.
    fn kept(&self, entered: impl Fn(&PeerId) -> bool) -> BTreeSet<ConnectionId> {
        let mut members: Vec<_> = self.connections.iter().filter(|(_, inbound)| entered(&inbound.peer)).collect();
        members.sort_by_key(|(_, inbound)| inbound.since);
        let mut origins = BTreeSet::new();
        // `insert` is true only for the first member from an address.
        members.retain(|(_, inbound)| origins.insert(inbound.origin));
        members.into_iter().take(KEPT_MEMBERS).map(|(id, _)| *id).collect()
    }
}

/// The limits on incoming connections. [`super::connections::Limits`] enforces them.
#[derive(Debug)]
pub(super) struct Admission {
    entered: Entered,
    attempts: AttemptLimiter,
    inbound: InboundConnections,
}

impl Admission {
    pub(super) fn new(entered: Entered) -> Self {
        let rng = SmallRng::seed_from_u64(rand::random());
        let inbound = InboundConnections { places: MAX_INBOUND, connections: SortedMap::new(), rotated: None, rng };
        Self { entered, attempts: AttemptLimiter::default(), inbound }
    }

    /// Counts the beginning of a handshake.
    pub(super) fn attempt(&mut self, remote: &Multiaddr) -> Result<(), Denied> {
        // A circuit has no address to count by.
        let Some(origin) = Origin::of(remote) else { return Ok(()) };
        let is_allowed = self.attempts.try_attempt(Instant::now(), origin);
        if is_allowed { Ok(()) } else { Err(Denied::TooManyAttempts) }
    }

    /// Admits a connection. Returns the connection that must be closed in exchange, if any.
    pub(super) fn admit(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        remote: &Multiaddr,
        has_circuit: bool,
    ) -> Result<Option<Evicted>, Denied> {
        let origin = Origin::of(remote).unwrap_or(CIRCUIT_ORIGIN);
        // A peer that has a circuit is punching a hole and cannot choose TCP, so the limit on QUIC does not apply.
        let is_quic = !has_circuit && remote.iter().any(|part| part == Protocol::QuicV1);
        let inbound = InboundConnection { peer, origin, is_quic, since: Instant::now() };
        self.inbound.admit(id, inbound, |peer| self.entered.is_member(peer))
    }

    pub(super) fn closed(&mut self, id: &ConnectionId) {
        self.inbound.connections.remove(id);
    }
}

#[cfg(test)]
#[path = "admission_tests.rs"]
mod tests;
