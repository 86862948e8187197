//! The peers that were announced by the network, by this machine or by members.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, VecDeque},
    net::IpAddr,
    time::{Duration, Instant},
};

use libp2p::{Multiaddr, PeerId};
use rand::{RngExt, rngs::StdRng};

use super::{Dial, Failure, Source, Target, jittered, penalty::Penalties};
use crate::net::address::{ip, tcp};

/// How many found peers are remembered, and how many unconnected ones on one host.
pub(super) const MAX_KNOWN: usize = 256;
pub(super) const MAX_ON_HOST: usize = 16;
/// How many addresses of a found peer are remembered.
pub(super) const MAX_ADDRESSES: usize = 8;
/// How many dials may be in progress to peers that this node has never reached.
pub(super) const MAX_UNSURE: usize = 16;
/// The same once [`WELL_CONNECTED`] peers are connected. The rest is not urgent, and in a crowd that starts together,
/// more handshakes at once would only time out.
const MAX_UNSURE_LATER: usize = 2;
const WELL_CONNECTED: usize = 8;
/// Such a node also pauses after each new connection: for this many times as long as that took, and at most. So a crowd
/// fills its mesh no faster than its machines and its network can, and chats meanwhile.
const REST: (u32, Duration) = (20, Duration::from_secs(10));
/// It also dials a new peer only after a random delay, of at most this for each further peer. Otherwise a whole crowd would
/// dial a newcomer at once, and no handshake would finish before all do.
const SPREAD: Duration = Duration::from_millis(25);
/// A connection that ends sooner than this was refused. The pause after it doubles each time, up to [`REFUSED_PAUSE`].
const BRIEF: Duration = Duration::from_secs(1);
const REFUSED_PAUSE: Duration = Duration::from_secs(60);
/// How long the node with the higher peer id waits for the other one to dial.
pub(super) const WAIT: Duration = Duration::from_secs(3);
/// How long a node that has just started on this machine is left to finish its own dial.
pub(super) const NEWCOMER: Duration = Duration::from_millis(250);
/// The first and the longest pause between attempts.
const PAUSE: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(5));
/// How long a peer is remembered of which nothing is heard, and how long a peer that was connected is assumed to be at the
/// same address.
pub(super) const FORGET: Duration = Duration::from_secs(10 * 60);

/// All found peers.
#[derive(Debug)]
pub(super) struct FoundPeers {
    me: PeerId,
    peers: BTreeMap<PeerId, Found>,
    penalties: Penalties,
    /// The hosts that are being dialled though they may have no peer, and the peer that was announced there.
    unsure: BTreeMap<IpAddr, PeerId>,
    /// The end of the pause: see [`REST`].
    rest_until: Option<Instant>,
    dropped: u64,
}

#[derive(Debug)]
struct Found {
    /// The addresses, best first.
    addresses: VecDeque<Address>,
    /// How many addresses failed since the last pause, and how many dials since the peer was last connected.
    tried: usize,
    vain: u32,
    next: Instant,
    pause: Duration,
    seen: Instant,
    /// When the peer was last connected.
    met: Option<Instant>,
    /// On which host, if that is known.
    met_on: Option<IpAddr>,
    /// How many connections in a row ended at once.
    refusals: u32,
    dialing: bool,
    /// When the last dial began, until its outcome is known.
    dialled_at: Option<Instant>,
}

#[derive(Debug)]
struct Address {
    address: Multiaddr,
    source: Source,
    /// The peer was reached at this address.
    reached: bool,
}

impl FoundPeers {
    pub(super) fn new(me: PeerId) -> Self {
        Self {
            me,
            peers: BTreeMap::new(),
            penalties: Penalties::default(),
            unsure: BTreeMap::new(),
            rest_until: None,
            dropped: 0,
        }
    }

    pub(super) fn take_dropped(&mut self) -> u64 {
        std::mem::take(&mut self.dropped)
    }

    /// Whether the peer was announced nearby, and not only named by a member.
    pub(super) fn has(&self, peer: &PeerId) -> bool {
        self.peers.get(peer).is_some_and(|found| found.addresses.iter().any(|known| known.source != Source::Member))
    }

    /// Whether a peer waits for which no dial has failed.
    pub(super) fn any_untried(&self, connected: &BTreeSet<PeerId>) -> bool {
        self.peers.iter().any(|(peer, found)| found.idle(peer, connected) && found.vain == 0)
    }

    pub(super) fn remove(&mut self, peer: &PeerId) {
        self.peers.remove(peer);
        self.unsure.retain(|_, dialled| dialled != peer);
    }

    pub(super) fn seen(
        &mut self,
        now: Instant,
        source: Source,
        peer: PeerId,
        address: Multiaddr,
        connected: &BTreeSet<PeerId>,
        random: &mut StdRng,
    ) {
        if !self.peers.contains_key(&peer) && !self.make_room(source, &address, connected) {
            return;
        }
        if let Some(host) = ip(&address).filter(|_| source != Source::Machine) {
            self.penalties.announced(now, host);
        }
        let spread = SPREAD.mul_f64(connected.len().saturating_sub(WELL_CONNECTED) as f64 * random.random::<f64>());
        let next = now + self.dial_delay(&peer) + spread;
        let found = self.peers.entry(peer).or_insert_with(|| Found {
            addresses: VecDeque::new(),
            tried: 0,
            vain: 0,
            next,
            pause: PAUSE.0,
            seen: now,
            met: connected.contains(&peer).then_some(now),
            met_on: None,
            refusals: 0,
            dialing: false,
            dialled_at: None,
        });
        found.seen = now;
        if let Some(known) = found.addresses.iter_mut().find(|known| known.address == address) {
            if source == Source::Machine || known.source == Source::Member {
                known.source = source;
            }
            return;
        }
        if !found.make_room() {
            return;
        }
        found.insert(Address { address, source, reached: false });
        found.next = found.next.min(next);
        found.pause = PAUSE.0;
    }

    pub(super) fn listed(&mut self, now: Instant, peer: &PeerId, is_older: bool) {
        if let Some(found) = self.peers.get_mut(peer) {
            found.next = if is_older { now } else { found.next.max(now + NEWCOMER) };
        }
    }

    pub(super) fn connected(&mut self, now: Instant, peer: &PeerId, address: &Multiaddr) {
        self.penalties.host_answered(address);
        if let Some(found) = self.peers.get_mut(peer) {
            found.seen = now;
            (found.met, found.met_on) = (Some(now), ip(address));
            found.pause = PAUSE.0;
            found.tried = 0;
            found.vain = 0;
            if let Some(began) = found.dialled_at.take() {
                self.rest_until = Some(now + (now.saturating_duration_since(began) * REST.0).min(REST.1));
            }
        }
    }

    pub(super) fn disconnected(&mut self, now: Instant, peer: &PeerId, random: &mut StdRng) {
        let polite = self.dial_delay(peer);
        if let Some(found) = self.peers.get_mut(peer) {
            let refused = found.met.is_some_and(|met| now.saturating_duration_since(met) < BRIEF);
            found.refusals = if refused { found.refusals.saturating_add(1) } else { 0 };
            let pause = PAUSE.0.saturating_mul(2_u32.saturating_pow(found.refusals.saturating_sub(1)));
            let next = now + jittered(random, pause.min(REFUSED_PAUSE)) + polite;
            found.seen = now;
            found.met = Some(now);
            found.tried = 0;
            found.next = next;
        }
    }

    pub(super) fn reached(&mut self, peer: &PeerId, address: &Multiaddr) {
        self.unsure.retain(|_, dialled| dialled != peer);
        self.penalties.answered(address);
        let Some(found) = self.peers.get_mut(peer) else { return };
        found.dialing = false;
        // The address that worked is tried first the next time.
        if let Some(address) = found.take(address) {
            found.addresses.push_front(Address { reached: true, ..address });
        }
    }

    pub(super) fn failed(
        &mut self,
        now: Instant,
        peer: &PeerId,
        address: &Multiaddr,
        failure: Failure,
        random: &mut StdRng,
    ) {
        let sure = !self.unsure.values().any(|dialled| dialled == peer);
        self.unsure.retain(|_, dialled| dialled != peer);
        if !sure && failure != Failure::Unneeded {
            self.penalties.failed(now, address, random);
        }
        let polite = self.dial_delay(peer);
        let Some(found) = self.peers.get_mut(peer) else { return };
        (found.dialing, found.dialled_at) = (false, None);
        match failure {
            Failure::OtherPeer | Failure::Myself => found.addresses.retain(|known| known.address != *address),
            // Moved to the end, so that the next address is tried first.
            Failure::Unreachable => {
                if let Some(address) = found.take(address) {
                    found.addresses.push_back(address);
                }
            }
            Failure::Unneeded => found.tried = found.addresses.len(),
        }
        if found.addresses.is_empty() {
            self.peers.remove(peer);
            return;
        }
        found.tried += 1;
        if failure != Failure::Unneeded {
            found.vain = found.vain.saturating_add(1);
        }
        if found.tried < found.addresses.len() {
            found.next = now;
        } else {
            found.tried = 0;
            found.next = now + jittered(random, found.pause) + polite;
            found.pause = (found.pause * 2).min(PAUSE.1);
        }
    }

    /// Returns the next dial. Peers that were reached before come first, then those on the host with the lowest
    /// [rank](Penalties::rank).
    pub(super) fn next(&mut self, now: Instant, connected: &BTreeSet<PeerId>) -> Option<Dial> {
        let idle = self.peers.iter().filter(|(peer, found)| found.idle(peer, connected));
        let due = idle.filter_map(|(peer, found)| {
            let (at, address, sure) = self.ready(now, found, connected.len())?;
            let rank = (!sure, (!sure).then(|| self.penalties.rank(ip(&address.address))), at);
            (at <= now).then(|| (rank, *peer, address.address.clone(), sure))
        });
        let (_, peer, address, sure) = due.min_by_key(|(rank, ..)| *rank)?;
        if let Some(ip) = ip(&address).filter(|_| !sure) {
            self.unsure.insert(ip, peer);
        }
        let found = self.peers.get_mut(&peer)?;
        (found.dialing, found.dialled_at) = (true, Some(now));
        Some(Dial { target: Target::Found(peer), peer: Some(peer), address })
    }

    pub(super) fn deadline(&self, now: Instant, connected: &BTreeSet<PeerId>) -> Option<Instant> {
        let idle = self.peers.iter().filter(|(peer, found)| found.idle(peer, connected));
        idle.filter_map(|(_, found)| Some(self.ready(now, found, connected.len())?.0)).min()
    }

    /// Returns when a peer can be dialled, at which address, and whether the peer is sure to be there.
    fn ready<'a>(&self, now: Instant, found: &'a Found, connected: usize) -> Option<(Instant, &'a Address, bool)> {
        let max_unsure = if connected < WELL_CONNECTED { MAX_UNSURE } else { MAX_UNSURE_LATER };
        let ready = found.addresses.iter().filter_map(|address| {
            if found.is_sure(now, address) {
                return Some((found.next, address, true));
            }
            let busy = ip(&address.address).is_some_and(|ip| self.unsure.contains_key(&ip));
            if busy || self.unsure.len() >= max_unsure {
                return None;
            }
            let rest_until = self.rest_until.filter(|_| connected >= WELL_CONNECTED);
            let until = self.penalties.until(&address.address).max(rest_until);
            Some((until.map_or(found.next, |until| until.max(found.next)), address, false))
        });
        // If several addresses can be dialled at the same time, this returns the first.
        ready.min_by_key(|(at, ..)| *at)
    }

    pub(super) fn forget(&mut self, now: Instant, connected: &BTreeSet<PeerId>) {
        self.peers
            .retain(|peer, found| !found.idle(peer, connected) || now.saturating_duration_since(found.seen) < FORGET);
        self.penalties.forget(now);
    }

    /// How long this node waits for the other one to dial.
    fn dial_delay(&self, peer: &PeerId) -> Duration {
        if self.me < *peer { Duration::ZERO } else { WAIT }
    }

    /// Makes room for another peer at this address. Returns false if that is impossible. Connected peers stay, and so do
    /// those announced by this machine. Of the others, the first to be forgotten are those that were never connected; among
    /// these, those on the host with the most peers; then those with the most failed dials; then those whose host would be
    /// dialled last, so that a flood cannot push out a peer that waits for its turn; then those announced longest ago.
    fn make_room(&mut self, source: Source, address: &Multiaddr, connected: &BTreeSet<PeerId>) -> bool {
        let mut on_host: BTreeMap<IpAddr, usize> = BTreeMap::new();
        let announced_host =
            |found: &Found| ip(&found.addresses.front().filter(|first| first.source != Source::Machine)?.address);
        let idle = || self.peers.iter().filter(|(peer, found)| found.idle(peer, connected));
        for host in idle().filter_map(|(_, found)| announced_host(found)) {
            *on_host.entry(host).or_default() += 1;
        }
        let host = ip(address).filter(|_| source != Source::Machine);
        let full = host.filter(|host| on_host.get(host).is_some_and(|count| *count >= MAX_ON_HOST));
        if full.is_none() && self.peers.len() < MAX_KNOWN {
            return true;
        }
        let evictable = idle().filter_map(|(peer, found)| Some((peer, found, announced_host(found)?)));
        let evictable = evictable.filter(|(.., host)| full.is_none_or(|full| full == *host));
        let crowd = |host: &IpAddr| on_host.get(host).copied().unwrap_or_default();
        let evicted = evictable.max_by_key(|(_, found, host)| {
            (found.met.is_none(), crowd(host), found.vain, self.penalties.rank(Some(*host)), Reverse(found.seen))
        });
        let evicted = evicted.map(|(peer, ..)| *peer);
        self.dropped += 1;
        evicted.is_some_and(|peer| self.peers.remove(&peer).is_some())
    }
}

impl Found {
    fn idle(&self, peer: &PeerId, connected: &BTreeSet<PeerId>) -> bool {
        !self.dialing && !connected.contains(peer)
    }

    /// Whether the peer is at this address, judging only by what this node knows for itself.
    fn is_sure(&self, now: Instant, address: &Address) -> bool {
        let lately = self.met.is_some_and(|met| now.saturating_duration_since(met) < FORGET);
        // Otherwise dials to a program that has ended would hold up those to the next one on its host.
        let was_there = address.reached || self.met_on.is_some_and(|host| ip(&address.address) == Some(host));
        address.source == Source::Machine || (was_there && lately)
    }

    fn take(&mut self, address: &Multiaddr) -> Option<Address> {
        self.addresses.remove(self.addresses.iter().position(|known| known.address == *address)?)
    }

    /// Makes room for another address. Returns false if all known ones are better.
    fn make_room(&mut self) -> bool {
        if self.addresses.len() < MAX_ADDRESSES {
            return true;
        }
        let worst = self.addresses.iter().rposition(|known| !known.reached && known.source != Source::Machine);
        worst.is_some_and(|at| self.addresses.remove(at).is_some())
    }

    /// Inserts an address behind those that were reached. TCP comes before QUIC, because the kernel does more of the work
    /// for it.
    fn insert(&mut self, new: Address) {
        let is_before =
            |known: &&Address| known.reached || tcp(&known.address).is_some() || tcp(&new.address).is_none();
        let at = self.addresses.iter().take_while(is_before).count();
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

        pub(in crate::net::discovery::dial) fn vain(&self, peer: &PeerId) -> Option<u32> {
            Some(self.peers.get(peer)?.vain)
        }

        pub(in crate::net::discovery::dial) fn len(&self) -> usize {
            self.peers.len()
        }
    }
}
