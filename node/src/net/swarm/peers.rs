//! The connected peers, and their connections.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use libp2p::{Multiaddr, PeerId, swarm::ConnectionId};

use crate::{net::address::ip, util::token_bucket::TokenBucket};

/// How long a peer may take to identify itself.
const INTRODUCTION: Duration = Duration::from_secs(10);
/// How long a prober may stay, which is a peer that only tests the network.
const VISIT: Duration = Duration::from_secs(60);
/// A connection that has lasted this long was not merely the loser of a race between two dials.
const SETTLED: Duration = Duration::from_secs(3);

/// The connected peers.
#[derive(Debug, Default)]
pub(super) struct Peers(BTreeMap<PeerId, Peer>);

/// A connected peer.
#[derive(Debug, Default)]
pub(super) struct Peer {
    connections: BTreeMap<ConnectionId, Connection>,
    /// The peer has shown that it speaks the protocol.
    pub(super) ready: bool,
    /// The peer does not speak the protocol, and has connected only to test the network.
    prober: bool,
    /// The addresses of its member record, until one of them is remembered as that of a VPN.
    pub(super) claimed: Vec<Multiaddr>,
    /// Earlier releases do not, and are sent no signs.
    pub(super) speaks_presence: bool,
    /// How many more signs of presence it may send, once it has sent any.
    pub(super) signs: Option<TokenBucket>,
}

#[derive(Debug)]
struct Connection {
    address: Multiaddr,
    since: Instant,
}

/// What the end of a connection means for its peer.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum End {
    /// Other connections remain.
    Remains,
    /// Younger connections remain, and must be closed too. gossipsub sends a peer its topics on the first connection only.
    /// If the other side noticed the end of the old connection earlier and reconnected, this side still counted the old one,
    /// and did not send its topics again.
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
    pub(super) fn get(&mut self, peer: &PeerId) -> Option<&mut Peer> {
        self.0.get_mut(peer)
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

    /// Returns for each peer the first address that it claims and that is wanted, once for each record.
    pub(super) fn take_claimed(&mut self, is_wanted: impl Fn(&Multiaddr) -> bool) -> Vec<(PeerId, Multiaddr)> {
        let take = |(id, peer): (&PeerId, &mut Peer)| {
            let address = peer.claimed.iter().find(|address| is_wanted(address))?.clone();
            peer.claimed.clear();
            Some((*id, address))
        };
        self.0.iter_mut().filter_map(take).collect()
    }

    /// Records a new connection. Returns true if it is the peer's first.
    pub(super) fn opened(&mut self, now: Instant, id: PeerId, connection: ConnectionId, address: Multiaddr) -> bool {
        let first = !self.0.contains_key(&id);
        self.0.entry(id).or_default().connections.insert(connection, Connection { address, since: now });
        first
    }

    /// Returns the addresses that a peer seems to have left, now that it has connected from `address`. Two peers settle on
    /// one connection at once. So if one opens another later, and from another host, the old connection leads nowhere any
    /// more.
    pub(super) fn left(&self, now: Instant, id: &PeerId, address: &Multiaddr) -> impl Iterator<Item = Multiaddr> {
        let settled = move |connection: &&Connection| now.saturating_duration_since(connection.since) >= SETTLED;
        let connections = self.0.get(id).into_iter().flat_map(|peer| peer.connections.values());
        let left = connections.filter(settled).filter(move |connection| ip(&connection.address) != ip(address));
        left.map(|connection| connection.address.clone())
    }

    /// Removes a connection that has ended.
    pub(super) fn closed(&mut self, now: Instant, id: &PeerId, connection: ConnectionId) -> End {
        let Some(peer) = self.0.get_mut(id) else { return End::Remains };
        let Some(gone) = peer.connections.remove(&connection) else { return End::Remains };
        if peer.connections.is_empty() {
            let ready = peer.ready;
            self.0.remove(id);
            return End::Last { ready, address: gone.address };
        }
        let settled = now.saturating_duration_since(gone.since) >= SETTLED;
        let oldest = peer.connections.values().all(|remaining| remaining.since >= gone.since);
        if settled && oldest { End::Reset } else { End::Remains }
    }

    /// Records that a peer only wants to test the network.
    pub(super) fn welcome(&mut self, id: &PeerId) {
        if let Some(peer) = self.0.get_mut(id) {
            peer.prober = true;
        }
    }

    /// Whether the peer has identified itself as speaking this protocol.
    pub(super) fn is_ready(&self, id: &PeerId) -> bool {
        self.0.get(id).is_some_and(|peer| peer.ready)
    }

    /// Returns the remote address of a connection.
    pub(super) fn far_end(&self, id: &PeerId, connection: ConnectionId) -> Option<&Multiaddr> {
        self.0.get(id)?.connections.get(&connection).map(|connection| &connection.address)
    }

    /// The peers that have not identified themselves in time, and the probers whose time is over.
    pub(super) fn strangers(&self, now: Instant) -> Vec<PeerId> {
        let late = |peer: &Peer| {
            let since = peer.connections.values().map(|connection| connection.since).min();
            let limit = if peer.prober { VISIT } else { INTRODUCTION };
            !peer.ready && since.is_some_and(|since| now.saturating_duration_since(since) >= limit)
        };
        self.0.iter().filter(|(_, peer)| late(peer)).map(|(id, _)| *id).collect()
    }
}

impl Peer {
    /// The peer's address: the remote one of its oldest connection.
    pub(super) fn address(&self) -> Option<Multiaddr> {
        self.connections.values().min_by_key(|connection| connection.since).map(|connection| connection.address.clone())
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

    #[test]
    fn the_last_connection_takes_the_peer_with_it() {
        let (mut peers, now, peer) = (Peers::default(), Instant::now(), PeerId::random());
        assert!(peers.opened(now, peer, connection(1), address()));
        assert!(!peers.opened(now, peer, connection(2), address()));
        peers.get(&peer).unwrap().ready = true;
        assert_eq!(peers.ready().count(), 1);
        assert_eq!(peers.closed(now, &peer, connection(1)), End::Remains, "it lost a race");
        assert_eq!(peers.closed(now, &peer, connection(1)), End::Remains, "it is not there");
        assert_eq!(peers.closed(now, &peer, connection(2)), End::Last { ready: true, address: address() });
        assert_eq!(peers.ready().count(), 0);
    }

    #[test]
    fn younger_connections_go_with_a_settled_one() {
        let (mut peers, now, peer) = (Peers::default(), Instant::now(), PeerId::random());
        let later = now + 100 * SETTLED;
        peers.opened(now, peer, connection(1), address());
        peers.opened(later, peer, connection(2), address());
        peers.opened(later, peer, connection(3), address());
        assert_eq!(peers.closed(later + SETTLED, &peer, connection(3)), End::Remains, "the older one is still there");
        assert_eq!(peers.closed(later + SETTLED, &peer, connection(1)), End::Reset);
    }

    #[test]
    fn connection_from_a_new_address_replaces_the_old_one() {
        let (mut peers, now, peer) = (Peers::default(), Instant::now(), PeerId::random());
        let elsewhere: Multiaddr = "/ip4/10.0.0.2/tcp/1".parse().unwrap();
        peers.opened(now, peer, connection(1), address());
        assert_eq!(peers.left(now, &peer, &elsewhere).count(), 0, "both are just coming");
        assert_eq!(peers.left(now + SETTLED, &peer, &elsewhere).collect::<Vec<_>>(), [address()]);
        assert_eq!(peers.left(now + SETTLED, &peer, &address()).count(), 0, "from the same host");
        assert_eq!(peers.left(now + SETTLED, &PeerId::random(), &elsewhere).count(), 0, "somebody else");
    }

    #[test]
    fn peer_without_identify_is_a_stranger() {
        let (mut peers, now, peer) = (Peers::default(), Instant::now(), PeerId::random());
        peers.opened(now, peer, connection(1), address());
        assert_eq!(peers.strangers(now), []);
        assert_eq!(peers.strangers(now + INTRODUCTION), [peer]);
        peers.welcome(&peer);
        assert_eq!(peers.strangers(now + INTRODUCTION), [], "a prober may stay for a while");
        assert_eq!(peers.strangers(now + VISIT), [peer]);
        peers.get(&peer).unwrap().ready = true;
        assert_eq!(peers.strangers(now + VISIT), []);
    }
}
