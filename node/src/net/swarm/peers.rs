//! The connected peers, and their connections.

use std::time::{Duration, Instant};

use libp2p::{Multiaddr, PeerId, swarm::ConnectionId};

use crate::{
    net::address::{ip, tcp},
    util::{sorted_map::SortedMap, token_bucket::TokenBucket},
};

/// How long a peer may take to identify itself.
const IDENTIFY_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a prober may stay, which is a peer that only tests the network.
const MAX_PROBER_STAY: Duration = Duration::from_secs(60);
/// A connection that has lasted this long is *settled*: it was not merely the loser of a race between two dials.
const SETTLED_AFTER: Duration = Duration::from_secs(3);
/// On a circuit of this age, libp2p's hole punching (DCUtR) has used up its tries.
const PUNCHING_TIME: Duration = Duration::from_secs(18);

/// The connected peers.
#[derive(Debug, Default)]
pub(super) struct Peers(SortedMap<PeerId, Peer>);

/// A connected peer.
#[derive(Debug, Default)]
pub(super) struct Peer {
    connections: SortedMap<ConnectionId, Connection>,
    /// The peer has shown that it speaks the protocol.
    pub(super) ready: bool,
    /// The peer does not speak the protocol, and has connected only to test the network.
    prober: bool,
    /// The addresses of its member record, until one of them is remembered as that of a VPN.
    pub(super) record_addresses: Vec<Multiaddr>,
    /// How many more signs of presence it may send, once it has sent any.
    pub(super) signs: Option<TokenBucket>,
}

#[derive(Debug)]
pub(super) struct Connection {
    pub(super) address: Multiaddr,
    pub(super) since: Instant,
    pub(super) path: Path,
    pub(super) is_inbound: bool,
}

impl Connection {
    /// The lowest is kept: the best path, then TCP before QUIC, then the oldest.
    fn rank(&self) -> (Path, bool, Instant) {
        let is_quic = tcp(&self.address).is_none();
        (self.path, is_quic, self.since)
    }

    /// Whether this connection has overlapped with the far connection `gone`, also as the peer sees it. If so, the peer was
    /// never without a connection, and no [`End::Reset`] is needed.
    fn takes_over_from(&self, gone: &Self) -> bool {
        match self.path {
            // Punching needs a circuit that works.
            Path::Punched => true,
            // `gone` was not settled yet when this one opened, so the peer cannot have given it up as dead.
            Path::Ordinary => !gone.is_settled(self.since),
            // The peer may have opened it because it had lost `gone`.
            Path::Circuit => false,
        }
    }

    fn is_settled(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.since) >= SETTLED_AFTER
    }
}

/// How a connection has come about. The best comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Path {
    /// By discovery or an address.
    Ordinary,
    /// Direct, through holes in the routers that were punched over a circuit.
    Punched,
    /// Through a relay.
    Circuit,
}

/// What the end of a connection means for its peer.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum End {
    /// Other connections remain.
    Remains,
    /// Other connections remain, and must be closed too, so that both sides begin anew. There are two reasons:
    ///
    /// * The peer was near, and is far now. It must not keep its admissions.
    /// * The oldest connection has ended. The peer may have noticed that earlier, forgotten this node's topics, and
    ///   reconnected. gossipsub has not sent them again, because it does so only on what it takes for the first
    ///   connection.
    Reset,
    /// It was the peer's last connection.
    Last {
        /// The peer had shown that it speaks the protocol.
        ready: bool,
        /// The address of that connection.
        address: Multiaddr,
    },
}

impl Peers {
    pub(super) fn get_mut(&mut self, peer: &PeerId) -> Option<&mut Peer> {
        self.0.get_mut(peer)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn contains(&self, peer: &PeerId) -> bool {
        self.0.contains_key(peer)
    }

    pub(super) fn address(&self, peer: &PeerId) -> Option<Multiaddr> {
        self.0.get(peer)?.address()
    }

    /// The peers that speak the protocol, with their addresses.
    pub(super) fn ready(&self) -> impl Iterator<Item = (PeerId, Multiaddr)> + '_ {
        self.0.iter().filter(|(_, peer)| peer.ready).filter_map(|(id, peer)| Some((*id, peer.address()?)))
    }

    /// All connected peers.
    pub(super) fn all(&self) -> impl Iterator<Item = &PeerId> {
        self.0.keys()
    }

    /// Returns the first wanted address in each peer's member record. That peer is then left out until it sends a new
    /// record.
    pub(super) fn take_record_addresses(&mut self, is_wanted: impl Fn(&Multiaddr) -> bool) -> Vec<(PeerId, Multiaddr)> {
        let mut taken = Vec::new();
        for (id, peer) in &mut self.0 {
            if let Some(address) = peer.record_addresses.iter().find(|address| is_wanted(address)) {
                taken.push((*id, address.clone()));
                peer.record_addresses.clear();
            }
        }
        taken
    }

    /// Records a new connection. Returns true if it is the peer's first.
    pub(super) fn add_connection(&mut self, id: PeerId, connection: ConnectionId, opened: Connection) -> bool {
        let first = !self.0.contains_key(&id);
        self.0.entry(id).or_default().connections.insert(connection, opened);
        first
    }

    /// Returns the addresses that a peer seems to have left, now that it has connected from `address`. A peer does not dial
    /// while it has an ordinary connection that works. So a settled one at another IP address leads nowhere any more.
    pub(super) fn abandoned_addresses(
        &self,
        now: Instant,
        id: &PeerId,
        address: &Multiaddr,
    ) -> impl Iterator<Item = Multiaddr> {
        let settled = move |connection: &&Connection| connection.path == Path::Ordinary && connection.is_settled(now);
        let left =
            self.connections(id).filter(settled).filter(move |connection| ip(&connection.address) != ip(address));
        left.map(|connection| connection.address.clone())
    }

    /// Removes a connection that has ended.
    pub(super) fn remove_connection(&mut self, now: Instant, id: &PeerId, connection: ConnectionId) -> End {
        let Some(peer) = self.0.get_mut(id) else { return End::Remains };
        let Some(gone) = peer.connections.remove(&connection) else { return End::Remains };
        if peer.connections.is_empty() {
            let ready = peer.ready;
            self.0.remove(id);
            return End::Last { ready, address: gone.address };
        }
        if gone.path == Path::Ordinary {
            let is_far_now = peer.connections.values().all(|other| other.path != Path::Ordinary);
            if is_far_now {
                return End::Reset;
            }
        } else if peer.connections.values().any(|other| other.takes_over_from(&gone)) {
            return End::Remains;
        }
        let was_oldest = peer.connections.values().all(|remaining| remaining.since >= gone.since);
        // An unsettled connection has merely lost a race between two dials.
        if gone.is_settled(now) && was_oldest { End::Reset } else { End::Remains }
    }

    fn connections<'a>(&'a self, id: &PeerId) -> impl Iterator<Item = &'a Connection> + use<'a> {
        self.0.get(id).into_iter().flat_map(|peer| peer.connections.values())
    }

    /// The best path to a peer.
    pub(super) fn path(&self, id: &PeerId) -> Option<Path> {
        self.connections(id).map(|connection| connection.path).min()
    }

    pub(super) fn is_far(&self, id: &PeerId) -> bool {
        matches!(self.path(id), Some(Path::Punched | Path::Circuit))
    }

    pub(super) fn has_far_connection(&self, id: &PeerId) -> bool {
        self.connections(id).any(|connection| connection.path != Path::Ordinary)
    }

    /// When the peer's oldest circuit was opened. `None` if it has a direct connection.
    pub(super) fn relayed_since(&self, id: &PeerId) -> Option<Instant> {
        self.0.get(id)?.best().filter(|best| best.path == Path::Circuit).map(|best| best.since)
    }

    pub(super) fn direct_addresses(&self, id: &PeerId) -> impl Iterator<Item = &Multiaddr> {
        self.connections(id).filter(|connection| connection.path != Path::Circuit).map(|connection| &connection.address)
    }

    pub(super) fn is_settled_directly(&self, now: Instant, id: &PeerId) -> bool {
        self.connections(id).any(|connection| connection.path != Path::Circuit && connection.is_settled(now))
    }

    pub(super) fn is_newly_dialled(&self, now: Instant, id: &PeerId) -> bool {
        self.connections(id).any(|connection| {
            connection.path == Path::Ordinary && !connection.is_inbound && !connection.is_settled(now)
        })
    }

    /// Takes the peer's word that one of its incoming connections was not punched. The peer does not say which, so this
    /// guesses. Returns the address of that connection, unless it counted as ordinary already.
    pub(super) fn make_ordinary(&mut self, id: &PeerId) -> Option<Multiaddr> {
        let connections = self.0.get_mut(id)?.connections.values_mut();
        let incoming = connections.filter(|connection| connection.is_inbound && connection.path != Path::Circuit);
        // Ordinary dials prefer TCP.
        let likeliest = incoming.max_by_key(|connection| (tcp(&connection.address).is_some(), connection.since))?;
        if likeliest.path == Path::Ordinary {
            return None;
        }
        likeliest.path = Path::Ordinary;
        Some(likeliest.address.clone())
    }

    /// Returns the far connections that are no longer needed. Only one side `chooses` among equally good connections:
    /// otherwise each side might close the one that the other keeps.
    pub(super) fn replaced(&self, now: Instant, peer: &PeerId, chooses: bool) -> Vec<ConnectionId> {
        let Some(Peer { connections, .. }) = self.0.get(peer) else { return Vec::new() };
        let Some((kept, best)) = connections.iter().min_by_key(|(_, connection)| connection.rank()) else {
            return Vec::new();
        };
        // The other side may still refuse a new connection.
        if !best.is_settled(now) {
            return Vec::new();
        }
        let is_replaced = |connection: &Connection| match (best.path, connection.path) {
            (_, Path::Ordinary) => false,
            // The side that has dialled the ordinary connection closes the rest. The other side may take it for punched.
            (Path::Ordinary, _) => connections.values().any(|other| other.path == Path::Ordinary && !other.is_inbound),
            (Path::Punched, Path::Circuit) => true,
            (Path::Punched, Path::Punched) => chooses,
            // A further circuit serves for punching, and stays until that is over.
            (Path::Circuit, _) => chooses && now.saturating_duration_since(connection.since) >= PUNCHING_TIME,
        };
        connections
            .iter()
            .filter(|(id, connection)| *id != kept && is_replaced(connection))
            .map(|(id, _)| *id)
            .collect()
    }

    /// Records that a peer only wants to test the network.
    pub(super) fn note_prober(&mut self, id: &PeerId) {
        if let Some(peer) = self.0.get_mut(id) {
            peer.prober = true;
        }
    }

    /// Whether the peer has identified itself as speaking this protocol.
    pub(super) fn is_ready(&self, id: &PeerId) -> bool {
        self.0.get(id).is_some_and(|peer| peer.ready)
    }

    /// Returns the remote address of a connection.
    pub(super) fn remote_address(&self, id: &PeerId, connection: ConnectionId) -> Option<&Multiaddr> {
        self.0.get(id)?.connections.get(&connection).map(|connection| &connection.address)
    }

    /// The peers that have not identified themselves in time, and the probers whose time is over.
    pub(super) fn overdue(&self, now: Instant) -> Vec<PeerId> {
        let late = |peer: &Peer| {
            let since = peer.connections.values().map(|connection| connection.since).min();
            let limit = if peer.prober { MAX_PROBER_STAY } else { IDENTIFY_TIMEOUT };
            !peer.ready && since.is_some_and(|since| now.saturating_duration_since(since) >= limit)
        };
        self.0.iter().filter(|(_, peer)| late(peer)).map(|(id, _)| *id).collect()
    }
}

impl Peer {
    /// The oldest connection on the best path.
    fn best(&self) -> Option<&Connection> {
        self.connections.values().min_by_key(|connection| (connection.path, connection.since))
    }

    /// The peer's address: the remote one of its best connection.
    pub(super) fn address(&self) -> Option<Multiaddr> {
        self.best().map(|connection| connection.address.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address() -> Multiaddr {
        "/ip4/10.0.0.1/tcp/1".parse().unwrap()
    }

    fn connection(n: usize) -> ConnectionId {
        ConnectionId::new_unchecked(n)
    }

    fn by(path: Path, since: Instant) -> Connection {
        Connection { address: address(), since, path, is_inbound: false }
    }

    #[test]
    fn late_punch_replaces_the_circuit_and_outlives_it() {
        let mut peers = Peers::default();
        let now = Instant::now();
        let peer = PeerId::random();
        let later = now + 3 * SETTLED_AFTER;
        peers.add_connection(peer, connection(1), by(Path::Circuit, now));
        peers.add_connection(peer, connection(2), by(Path::Punched, later));
        assert_eq!(peers.replaced(later, &peer, true), [], "the other side may still refuse it");
        assert_eq!(peers.replaced(later + SETTLED_AFTER, &peer, false), [connection(1)]);
        assert_eq!(peers.remove_connection(later + SETTLED_AFTER, &peer, connection(1)), End::Remains);
        assert!(peers.is_far(&peer));
    }

    #[test]
    fn near_peer_does_not_become_far_with_its_admissions() {
        let mut peers = Peers::default();
        let now = Instant::now();
        let peer = PeerId::random();
        peers.add_connection(peer, connection(1), Connection { is_inbound: true, ..by(Path::Circuit, now) });
        assert_eq!(peers.make_ordinary(&peer), None, "a circuit is never ordinary");
        peers.add_connection(peer, connection(2), by(Path::Ordinary, now));
        assert_eq!(peers.remove_connection(now, &peer, connection(2)), End::Reset);
    }

    #[test]
    fn the_last_connection_takes_the_peer_with_it() {
        let mut peers = Peers::default();
        let now = Instant::now();
        let peer = PeerId::random();
        assert!(peers.add_connection(peer, connection(1), by(Path::Ordinary, now)));
        assert!(!peers.add_connection(peer, connection(2), by(Path::Ordinary, now)));
        peers.get_mut(&peer).unwrap().ready = true;
        assert_eq!(peers.ready().count(), 1);
        assert_eq!(peers.remove_connection(now, &peer, connection(1)), End::Remains, "it lost a race");
        assert_eq!(peers.remove_connection(now, &peer, connection(1)), End::Remains, "it is not there");
        assert_eq!(peers.remove_connection(now, &peer, connection(2)), End::Last { ready: true, address: address() });
        assert_eq!(peers.ready().count(), 0);
    }

    #[test]
    fn younger_connections_go_with_a_settled_one() {
        let mut peers = Peers::default();
        let now = Instant::now();
        let peer = PeerId::random();
        let later = now + 100 * SETTLED_AFTER;
        peers.add_connection(peer, connection(1), by(Path::Ordinary, now));
        peers.add_connection(peer, connection(2), by(Path::Ordinary, later));
        peers.add_connection(peer, connection(3), by(Path::Ordinary, later));
        assert_eq!(
            peers.remove_connection(later + SETTLED_AFTER, &peer, connection(3)),
            End::Remains,
            "the older one is still there"
        );
        assert_eq!(peers.remove_connection(later + SETTLED_AFTER, &peer, connection(1)), End::Reset);
    }

    #[test]
    fn connection_from_a_new_address_replaces_the_old_one() {
        let mut peers = Peers::default();
        let now = Instant::now();
        let peer = PeerId::random();
        let elsewhere: Multiaddr = "/ip4/10.0.0.2/tcp/1".parse().unwrap();
        peers.add_connection(peer, connection(1), by(Path::Ordinary, now));
        assert_eq!(peers.abandoned_addresses(now, &peer, &elsewhere).count(), 0, "both are just coming");
        assert_eq!(peers.abandoned_addresses(now + SETTLED_AFTER, &peer, &elsewhere).collect::<Vec<_>>(), [address()]);
        assert_eq!(peers.abandoned_addresses(now + SETTLED_AFTER, &peer, &address()).count(), 0, "from the same host");
        assert_eq!(
            peers.abandoned_addresses(now + SETTLED_AFTER, &PeerId::random(), &elsewhere).count(),
            0,
            "somebody else"
        );
    }

    #[test]
    fn peer_without_identify_is_a_stranger() {
        let mut peers = Peers::default();
        let now = Instant::now();
        let peer = PeerId::random();
        peers.add_connection(peer, connection(1), by(Path::Ordinary, now));
        assert_eq!(peers.overdue(now), []);
        assert_eq!(peers.overdue(now + IDENTIFY_TIMEOUT), [peer]);
        peers.note_prober(&peer);
        assert_eq!(peers.overdue(now + IDENTIFY_TIMEOUT), [], "a prober may stay for a while");
        assert_eq!(peers.overdue(now + MAX_PROBER_STAY), [peer]);
        peers.get_mut(&peer).unwrap().ready = true;
        assert_eq!(peers.overdue(now + MAX_PROBER_STAY), []);
    }
}
