//! The peers that were announced by the network, by this machine or by members.
//!
//! Announcements may be forged. So an address is *unsure* unless this machine's run directory names it, or the peer was
//! connected there lately. Dials to unsure addresses are limited.

use std::{
    cmp::Reverse,
    collections::{BTreeSet, VecDeque},
    net::IpAddr,
    time::{Duration, Instant},
};

use libp2p::{Multiaddr, PeerId};
use rand::{RngExt, rngs::StdRng};

use super::{
    AnnouncedBy, Dial, Failure, Target, jittered,
    penalty::{HostRank, Penalties},
};
use crate::net::address::{ip, tcp};
use crate::util::sorted_map::SortedMap;

/// How many found peers are remembered, and how many unconnected ones on one host.
pub(super) const MAX_KNOWN: usize = 256;
pub(super) const MAX_ON_HOST: usize = 16;
/// How many addresses of a found peer are remembered.
pub(super) const MAX_ADDRESSES: usize = 8;
/// How many dials may be in progress to unsure addresses: see [`FoundPeer::is_sure`].
pub(super) const MAX_UNSURE: usize = 16;
/// The same once [`WELL_CONNECTED`] peers are connected. More peers are not urgent, and if many nodes start together,
/// more handshakes at once would only time out.
const MAX_UNSURE_LATER: usize = 2;
/// With fewer peers than this, a node always answers a newcomer's mDNS question.
pub(super) const WELL_CONNECTED: usize = 8;
/// A well connected node also *rests* after each successful dial, for this many times as long as the handshake took.
/// Handshakes slow down under load, so nodes that start together keep enough capacity for the chat.
const REST_FACTOR: u32 = 20;
const MAX_REST: Duration = Duration::from_secs(10);
/// A well connected node dials a new peer after a random delay, of at most this for each peer beyond
/// [`WELL_CONNECTED`]. Otherwise all nodes would dial a newcomer at once, and no handshake would finish before all do.
const SPREAD_PER_PEER: Duration = Duration::from_millis(25);
/// A connection that ends sooner than this was turned down by the peer. The pause after it doubles each time, up to
/// [`MAX_PAUSE_AFTER_BRIEF`].
pub(super) const BRIEF_CONNECTION: Duration = Duration::from_secs(1);
const MAX_PAUSE_AFTER_BRIEF: Duration = Duration::from_secs(60);
/// How long the node with the higher peer id waits for the other one to dial, after a lost connection or a failed dial.
pub(super) const YIELD_DELAY: Duration = Duration::from_secs(3);
/// The same after an announcement. The other node may be unable to dial, as through a firewall, and one of the two may be a
/// command that ends within a second.
pub(super) const FIRST_YIELD_DELAY: Duration = Duration::from_millis(200);
/// How long a node that has just started on this machine is left to finish its own dial.
pub(super) const NEWCOMER_DELAY: Duration = Duration::from_millis(250);
/// The first and the longest pause between attempts.
const FIRST_PAUSE: Duration = Duration::from_millis(500);
const MAX_PAUSE: Duration = Duration::from_secs(5);
/// How long a peer is remembered of which nothing is heard, and how long a peer that was connected is assumed to be at the
/// same address.
pub(super) const FORGET_AFTER: Duration = Duration::from_secs(10 * 60);

/// All found peers.
#[derive(Debug)]
pub(super) struct FoundPeers {
    me: PeerId,
    peers: SortedMap<PeerId, FoundPeer>,
    penalties: Penalties,
    /// The peers with a dial to an unsure address in progress, and the host of that address.
    unsure: SortedMap<PeerId, IpAddr>,
    /// The end of the rest: see [`REST_FACTOR`].
    rest_until: Option<Instant>,
    /// How many peers had no space since [`Self::take_dropped`].
    dropped: u64,
}

#[derive(Debug)]
struct FoundPeer {
    /// The addresses, best first.
    addresses: VecDeque<KnownAddress>,
    /// How many addresses have failed since the last pause. The next pause begins when all have.
    tried: usize,
    /// How many dials have failed since the peer was last connected.
    failed_dials: u32,
    /// The earliest time of the next dial.
    next: Instant,
    pause: Duration,
    /// When the peer was last announced or connected.
    last_heard: Instant,
    /// When its present connection began, or its last one ended.
    last_connected: Option<Instant>,
    /// The host of that connection, if that is known.
    last_host: Option<IpAddr>,
    /// How many connections in a row ended at once.
    brief_connections: u32,
    dialing: bool,
    /// Whether its next dial disregards the other dials to its host: see [`Penalties::take_exemption`].
    is_exempt: bool,
    /// When the last dial began. It is kept to measure the handshake: see [`REST_FACTOR`].
    dialled_at: Option<Instant>,
}

#[derive(Debug)]
struct KnownAddress {
    address: Multiaddr,
    source: AnnouncedBy,
    /// The peer was reached at this address.
    reached: bool,
}

/// When a peer can be dialled, and at which address.
struct DialOption<'a> {
    at: Instant,
    address: &'a Multiaddr,
    /// Whether the peer is known to be there, so that the limits against forged announcements do not apply.
    is_sure: bool,
}

/// The peer with the highest rank is forgotten first. The fields are compared in this order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct EvictionRank {
    was_never_connected: bool,
    peers_on_host: usize,
    failed_dials: u32,
    /// Highest for the host that would be dialled last, so that a flood cannot push out a peer that waits for its turn.
    host_rank: HostRank,
    /// Highest for the peer that was heard of longest ago.
    age: Reverse<Instant>,
}

impl FoundPeers {
    pub(super) fn new(me: PeerId) -> Self {
        Self {
            me,
            peers: SortedMap::new(),
            penalties: Penalties::default(),
            unsure: SortedMap::new(),
            rest_until: None,
            dropped: 0,
        }
    }

    pub(super) fn take_dropped(&mut self) -> u64 {
        std::mem::take(&mut self.dropped)
    }

    /// Whether the peer was announced nearby, and not only named by a member.
    pub(super) fn is_announced_nearby(&self, peer: &PeerId) -> bool {
        self.peers
            .get(peer)
            .is_some_and(|found| found.addresses.iter().any(|known| known.source != AnnouncedBy::Member))
    }

    /// Whether a peer waits for which no dial has failed.
    pub(super) fn any_untried(&self, connected: &BTreeSet<PeerId>) -> bool {
        self.peers.iter().any(|(peer, found)| found.is_idle(peer, connected) && found.failed_dials == 0)
    }

    pub(super) fn remove(&mut self, peer: &PeerId) {
        self.peers.remove(peer);
        self.unsure.remove(peer);
    }

    /// Forgets a peer that a hall no longer wants dialled, unless it runs on this machine, or a dial is in progress.
    pub(super) fn release(&mut self, peer: &PeerId) {
        if self.peers.get(peer).is_some_and(FoundPeer::can_be_released) {
            self.peers.remove(peer);
        }
    }

    /// Does that for all peers that are not connected.
    pub(super) fn release_all(&mut self, connected: &BTreeSet<PeerId>) {
        self.peers.retain(|peer, found| connected.contains(peer) || !found.can_be_released());
    }

    /// Whether a peer has further addresses to try before its next pause.
    pub(super) fn has_untried_address(&self, peer: &PeerId) -> bool {
        self.peers.get(peer).is_some_and(|found| found.tried > 0)
    }

    /// Notes an announcement of a peer. A new address ends the peer's pause.
    pub(super) fn note_announced(
        &mut self,
        now: Instant,
        source: AnnouncedBy,
        peer: PeerId,
        address: Multiaddr,
        connected: &BTreeSet<PeerId>,
        random: &mut StdRng,
    ) {
        let is_new = !self.peers.contains_key(&peer);
        if is_new {
            let has_space = self.make_space(source, &address, connected);
            if !has_space {
                return;
            }
        }
        if source != AnnouncedBy::Machine
            && let Some(host) = ip(&address)
        {
            self.penalties.announced(now, host);
        }
        let is_restart = is_new && self.peers.values().any(|found| found.has_address(&address));
        let is_exempt = if is_restart { self.penalties.take_exemption(&address) } else { false };

        let next = now + self.delay_of_first_dial(&peer, connected.len(), random);
        let found = self.peers.entry(peer).or_insert_with(|| FoundPeer {
            addresses: VecDeque::new(),
            tried: 0,
            failed_dials: 0,
            next,
            pause: FIRST_PAUSE,
            last_heard: now,
            last_connected: connected.contains(&peer).then_some(now),
            last_host: None,
            brief_connections: 0,
            dialing: false,
            is_exempt,
            dialled_at: None,
        });
        found.last_heard = now;

        if let Some(known) = found.addresses.iter_mut().find(|known| known.address == address) {
            // The most trusted source is kept: this machine, then the network, then a member.
            if source == AnnouncedBy::Machine || known.source == AnnouncedBy::Member {
                known.source = source;
            }
            return;
        }
        let has_space = found.make_space();
        if !has_space {
            return;
        }
        found.insert(KnownAddress { address, source, reached: false });
        found.next = found.next.min(next);
        found.pause = FIRST_PAUSE;
    }

    /// Of two nodes on this machine, the one that started later dials. `is_older` says that the peer started first.
    pub(super) fn note_start_order(&mut self, now: Instant, peer: &PeerId, is_older: bool) {
        if let Some(found) = self.peers.get_mut(peer) {
            found.next = if is_older { now } else { found.next.max(now + NEWCOMER_DELAY) };
        }
    }

    /// Dials a peer without leaving it the time to dial first.
    pub(super) fn hurry(&mut self, now: Instant, peer: &PeerId) {
        if let Some(found) = self.peers.get_mut(peer) {
            found.next = now;
        }
    }

    /// Returns the QUIC address on the host of a TCP address that does not answer.
    pub(super) fn fall_back(&mut self, peer: &PeerId, silent: &Multiaddr) -> Option<Multiaddr> {
        let found = self.peers.get_mut(peer)?;
        // The time that this dial takes says nothing about the load.
        found.dialled_at = None;
        let mut addresses = found.addresses.iter().map(|known| &known.address);
        addresses.find(|address| tcp(address).is_none() && ip(address) == ip(silent)).cloned()
    }

    /// Notes a new connection, whichever side has dialled.
    pub(super) fn connected(&mut self, now: Instant, peer: &PeerId, address: &Multiaddr) {
        self.penalties.host_answered(address);
        // A dial that a firewall drops may go on for seconds, but the announcement has proved true.
        self.unsure.remove(peer);
        if let Some(found) = self.peers.get_mut(peer) {
            found.last_heard = now;
            found.last_connected = Some(now);
            found.last_host = ip(address);
            found.pause = FIRST_PAUSE;
            found.tried = 0;
            found.failed_dials = 0;
            if let Some(began) = found.dialled_at.take() {
                let handshake = now.saturating_duration_since(began);
                self.rest_until = Some(now + (handshake * REST_FACTOR).min(MAX_REST));
            }
        }
    }

    pub(super) fn disconnected(&mut self, now: Instant, peer: &PeerId, random: &mut StdRng) {
        let yield_delay = self.yield_delay(peer);
        if let Some(found) = self.peers.get_mut(peer) {
            let was_brief = found
                .last_connected
                .is_some_and(|last_connected| now.saturating_duration_since(last_connected) < BRIEF_CONNECTION);
            found.brief_connections = if was_brief { found.brief_connections.saturating_add(1) } else { 0 };
            let doublings = found.brief_connections.saturating_sub(1);
            let pause = FIRST_PAUSE.saturating_mul(2_u32.saturating_pow(doublings));
            let next = now + jittered(random, pause.min(MAX_PAUSE_AFTER_BRIEF)) + yield_delay;
            found.last_heard = now;
            found.last_connected = Some(now);
            found.tried = 0;
            found.next = next;
        }
    }

    /// Notes that this node's own dial has succeeded. [`Self::connected`] is called as well.
    pub(super) fn reached(&mut self, peer: &PeerId, address: &Multiaddr) {
        self.unsure.remove(peer);
        self.penalties.answered(address);
        let Some(found) = self.peers.get_mut(peer) else { return };
        found.dialing = false;
        // The address that worked is tried first the next time.
        if let Some(known) = found.take(address) {
            found.addresses.push_front(KnownAddress { reached: true, ..known });
        }
    }

    pub(super) fn on_failure(
        &mut self,
        now: Instant,
        peer: &PeerId,
        address: &Multiaddr,
        failure: Failure,
        random: &mut StdRng,
    ) {
        let was_unsure = self.unsure.remove(peer).is_some();
        // A dial that this node has called off says nothing about the address.
        let is_address_at_fault = failure != Failure::Unneeded;
        if was_unsure && is_address_at_fault {
            self.penalties.on_failure(now, address, random);
        }

        let yield_delay = self.yield_delay(peer);
        let Some(found) = self.peers.get_mut(peer) else { return };
        found.dialing = false;
        found.dialled_at = None;
        match failure {
            Failure::OtherPeer | Failure::Myself => found.addresses.retain(|known| known.address != *address),
            // Moved to the end, so that the next address is tried first.
            Failure::Unreachable => {
                if let Some(known) = found.take(address) {
                    found.addresses.push_back(known);
                }
            }
            Failure::Unneeded => {}
        }
        if found.addresses.is_empty() {
            self.peers.remove(peer);
            return;
        }

        found.tried += 1;
        if is_address_at_fault {
            found.failed_dials = found.failed_dials.saturating_add(1);
        }
        let needs_next_address = is_address_at_fault && found.tried < found.addresses.len();
        if needs_next_address {
            found.next = now;
        } else {
            found.tried = 0;
            found.next = now + jittered(random, found.pause) + yield_delay;
            found.pause = (found.pause * 2).min(MAX_PAUSE);
        }
    }

    /// Returns the next dial. Sure addresses come first, then those on the host with the lowest
    /// [rank](Penalties::rank).
    pub(super) fn next(&mut self, now: Instant, connected: &BTreeSet<PeerId>) -> Option<Dial> {
        let idle = self.peers.iter().filter(|(peer, found)| found.is_idle(peer, connected));
        let options = idle.filter_map(|(peer, found)| Some((*peer, self.earliest_dial(now, found, connected.len())?)));
        let due = options.filter(|(_, option)| option.at <= now);
        let (peer, option) = due.min_by_key(|(_, option)| {
            // `None` sorts before every rank.
            let host_rank = if option.is_sure { None } else { Some(self.penalties.rank(ip(option.address))) };
            (host_rank, option.at)
        })?;

        let address = option.address.clone();
        if !option.is_sure
            && let Some(ip) = ip(&address)
        {
            self.unsure.insert(peer, ip);
        }
        let found = self.peers.get_mut(&peer)?;
        found.dialing = true;
        found.is_exempt = false;
        found.dialled_at = Some(now);
        Some(Dial { target: Target::Found(peer), peer: Some(peer), address })
    }

    pub(super) fn deadline(&self, now: Instant, connected: &BTreeSet<PeerId>) -> Option<Instant> {
        let idle = self.peers.iter().filter(|(peer, found)| found.is_idle(peer, connected));
        idle.filter_map(|(_, found)| self.earliest_dial(now, found, connected.len())).map(|option| option.at).min()
    }

    /// The address of a peer that can be dialled soonest; of equals, the best. `None` if other dials have to end first.
    fn earliest_dial<'a>(&self, now: Instant, found: &'a FoundPeer, peer_count: usize) -> Option<DialOption<'a>> {
        let options = found.addresses.iter().filter_map(|known| {
            let is_sure = found.is_sure(now, known);
            let at = if is_sure { found.next } else { self.unsure_dial_at(found, &known.address, peer_count)? };
            Some(DialOption { at, address: &known.address, is_sure })
        });
        options.min_by_key(|option| option.at)
    }

    /// When an address that may be forged can be dialled. `None` if another dial has to end first.
    fn unsure_dial_at(&self, found: &FoundPeer, address: &Multiaddr, peer_count: usize) -> Option<Instant> {
        let is_well_connected = peer_count >= WELL_CONNECTED;
        let max_unsure = if is_well_connected { MAX_UNSURE_LATER } else { MAX_UNSURE };
        if self.unsure.len() >= max_unsure {
            return None;
        }

        let mut at = found.next;
        if !found.is_exempt {
            let is_host_busy = self.unsure.values().any(|host| ip(address) == Some(*host));
            if is_host_busy {
                return None;
            }
            if let Some(until) = self.penalties.until(address) {
                at = at.max(until);
            }
        }
        if is_well_connected && let Some(until) = self.rest_until {
            at = at.max(until);
        }
        Some(at)
    }

    pub(super) fn forget_expired(&mut self, now: Instant, connected: &BTreeSet<PeerId>) {
        self.peers.retain(|peer, found| {
            !found.is_idle(peer, connected) || now.saturating_duration_since(found.last_heard) < FORGET_AFTER
        });
        self.penalties.forget_expired(now);
    }

    /// How long after its announcement a peer is dialled.
    fn delay_of_first_dial(&self, peer: &PeerId, peer_count: usize, random: &mut StdRng) -> Duration {
        let further_peers = peer_count.saturating_sub(WELL_CONNECTED);
        let spread = SPREAD_PER_PEER.mul_f64(further_peers as f64 * random.random::<f64>());
        self.yield_delay(peer).min(FIRST_YIELD_DELAY) + spread
    }

    /// How long this node waits for the other one to dial.
    fn yield_delay(&self, peer: &PeerId) -> Duration {
        if self.me < *peer { Duration::ZERO } else { YIELD_DELAY }
    }

    /// Makes space for another peer at this address. Returns false if that is impossible.
    ///
    /// Peers that are connected or being dialled stay, and so do those announced by this machine. Of the others, the one
    /// with the highest [`EvictionRank`] is forgotten. If the new peer's host has too many, that must be one of them.
    fn make_space(&mut self, source: AnnouncedBy, address: &Multiaddr, connected: &BTreeSet<PeerId>) -> bool {
        let mut on_host: SortedMap<IpAddr, usize> = SortedMap::new();
        let idle = || self.peers.iter().filter(|(peer, found)| found.is_idle(peer, connected));
        for host in idle().filter_map(|(_, found)| found.announced_host()) {
            *on_host.entry(host).or_default() += 1;
        }
        let host = if source == AnnouncedBy::Machine { None } else { ip(address) };
        let full_host = host.filter(|host| on_host.get(host).is_some_and(|count| *count >= MAX_ON_HOST));
        if full_host.is_none() && self.peers.len() < MAX_KNOWN {
            return true;
        }

        let evictable = idle().filter_map(|(peer, found)| Some((peer, found, found.announced_host()?)));
        let evictable = evictable.filter(|(.., host)| full_host.is_none_or(|full_host| full_host == *host));
        let peers_on = |host: &IpAddr| on_host.get(host).copied().unwrap_or_default();
        let worst = evictable.max_by_key(|(_, found, host)| EvictionRank {
            was_never_connected: found.last_connected.is_none(),
            peers_on_host: peers_on(host),
            failed_dials: found.failed_dials,
            host_rank: self.penalties.rank(Some(*host)),
            age: Reverse(found.last_heard),
        });
        let evicted = worst.map(|(peer, ..)| *peer);
        // Either that peer is dropped, or the new one.
        self.dropped += 1;
        let Some(evicted) = evicted else { return false };
        self.peers.remove(&evicted);
        true
    }
}

impl FoundPeer {
    fn is_idle(&self, peer: &PeerId, connected: &BTreeSet<PeerId>) -> bool {
        !self.dialing && !connected.contains(peer)
    }

    fn has_address(&self, address: &Multiaddr) -> bool {
        self.addresses.iter().any(|known| known.address == *address)
    }

    fn can_be_released(&self) -> bool {
        !self.dialing && self.addresses.iter().all(|known| known.source != AnnouncedBy::Machine)
    }

    /// The host of the best address, unless that address comes from this machine's run directory.
    fn announced_host(&self) -> Option<IpAddr> {
        let best = self.addresses.front()?;
        if best.source == AnnouncedBy::Machine { None } else { ip(&best.address) }
    }

    /// Whether the peer is at this address, judging only by what this node knows for itself.
    fn is_sure(&self, now: Instant, address: &KnownAddress) -> bool {
        let was_connected_lately = self
            .last_connected
            .is_some_and(|last_connected| now.saturating_duration_since(last_connected) < FORGET_AFTER);
        // Any address on the host of the last connection counts. Otherwise the failed dials to a node that has ended
        // would penalise its host, and hold up the dials to the node that has started there since.
        let was_there = address.reached || self.last_host.is_some_and(|host| ip(&address.address) == Some(host));
        address.source == AnnouncedBy::Machine || (was_there && was_connected_lately)
    }

    fn take(&mut self, address: &Multiaddr) -> Option<KnownAddress> {
        let at = self.addresses.iter().position(|known| known.address == *address)?;
        self.addresses.remove(at)
    }

    /// Makes space for another address. Returns false if all known ones are better.
    fn make_space(&mut self) -> bool {
        if self.addresses.len() < MAX_ADDRESSES {
            return true;
        }
        let worst = self.addresses.iter().rposition(|known| !known.reached && known.source != AnnouncedBy::Machine);
        let Some(worst) = worst else { return false };
        self.addresses.remove(worst);
        true
    }

    /// Inserts an address after those that were reached. TCP comes before QUIC, because the kernel does more of the work
    /// for it.
    fn insert(&mut self, new: KnownAddress) {
        let is_quic = tcp(&new.address).is_none();
        if is_quic {
            self.addresses.push_back(new);
            return;
        }
        let stays_ahead = |known: &&KnownAddress| known.reached || tcp(&known.address).is_some();
        let at = self.addresses.iter().take_while(stays_ahead).count();
        self.addresses.insert(at, new);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl FoundPeers {
        pub(in crate::net::discovery::dial) fn addresses(&self, peer: &PeerId) -> Option<Vec<Multiaddr>> {
            Some(self.peers.get(peer)?.addresses.iter().map(|known| known.address.clone()).collect())
        }

        pub(in crate::net::discovery::dial) fn failed_dials(&self, peer: &PeerId) -> Option<u32> {
            Some(self.peers.get(peer)?.failed_dials)
        }

        pub(in crate::net::discovery::dial) fn len(&self) -> usize {
            self.peers.len()
        }
    }
}
