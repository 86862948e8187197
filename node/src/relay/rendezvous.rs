//! The nodes that are connected to a relay, their tags, and what each has yet to be told. This does no I/O.
//!
//! A node is a *stranger* until it has said hello with the relay's secret token, and is *welcomed*. A welcome holds for one
//! TCP connection. A QUIC connection only shows from which address the node's UDP packets come.
//!
//! A node's *group* is itself and the nodes that have a tag in common with it. A stranger has none.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, Instant},
};

use distchat_crdt::{
    relay::Tag,
    sync::{Blob, List},
};
use libp2p::{Multiaddr, PeerId, multiaddr::Protocol, swarm::ConnectionId};

use crate::{
    net::{
        relay::wire::{Listed, MAX_PEERS, News},
        tcp,
    },
    util::{sorted_map::SortedMap, time::now_ms},
};

/// How many nodes may be connected without having been welcomed, and for how long.
const MAX_STRANGERS: usize = 256;
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) struct Connection {
    pub(super) id: ConnectionId,
    pub(super) remote: Multiaddr,
}

#[derive(Default)]
pub(super) struct Rendezvous {
    nodes: SortedMap<PeerId, ConnectedNode>,
    by_tag: BTreeMap<Tag, BTreeSet<PeerId>>,
    /// The nodes whose peers or own addresses have changed.
    changed: BTreeSet<PeerId>,
}

struct ConnectedNode {
    tcp: Option<Connection>,
    quic: Option<Connection>,
    /// When it last became a stranger, or was welcomed.
    since: Instant,
    /// `None` until it is welcomed.
    tags: Option<BTreeSet<Tag>>,
    /// The UDP port on which it says that it listens.
    port: Option<u16>,
    /// The tags with new items, of which it has not been told yet.
    mail: BTreeSet<Tag>,
}

impl ConnectedNode {
    fn is_welcomed(&self) -> bool {
        self.tags.is_some()
    }

    /// Whether the node's UDP packets arrive from the port on which it listens, if both are known.
    fn keeps_port(&self) -> Option<bool> {
        let quic = self.quic.as_ref()?;
        // The address is `/ip4/HOST/udp/PORT/quic-v1`, or the same with `ip6`.
        let observed_port = quic.remote.iter().nth(1)?;
        Some(observed_port == Protocol::Udp(self.port?))
    }

    fn host(&self) -> Option<Protocol<'_>> {
        self.tcp.as_ref()?.remote.iter().next()
    }
}

impl Rendezvous {
    /// Adds a connection, and returns the one that it replaces. A node dials again only if it has given up the old one.
    pub(super) fn add_connection(&mut self, now: Instant, peer: PeerId, connection: Connection) -> Option<Connection> {
        let is_tcp = tcp(&connection.remote).is_some();
        self.mark_group_changed(peer);
        if is_tcp {
            // The node must say hello again on the new connection.
            self.dismiss(now, peer);
        }
        let new = ConnectedNode { tcp: None, quic: None, since: now, tags: None, port: None, mail: BTreeSet::new() };
        let node = self.nodes.entry(peer).or_insert(new);
        if is_tcp { node.tcp.replace(connection) } else { node.quic.replace(connection) }
    }

    pub(super) fn remove_connection(&mut self, now: Instant, peer: PeerId, id: ConnectionId) {
        self.mark_group_changed(peer);
        let Some(node) = self.nodes.get_mut(&peer) else { return };
        node.quic.take_if(|quic| quic.id == id);
        let was_tcp = node.tcp.take_if(|tcp| tcp.id == id).is_some();
        let is_gone = node.tcp.is_none() && node.quic.is_none();
        if was_tcp {
            self.dismiss(now, peer);
        }
        if is_gone {
            self.nodes.remove(&peer);
        }
    }

    /// Welcomes a node, or replaces its tags. Both its old group and its new one will be told.
    pub(super) fn welcome(&mut self, now: Instant, peer: PeerId, tags: &[Tag], port: Option<u16>) {
        self.mark_group_changed(peer);
        // This takes the node out of its old group.
        self.dismiss(now, peer);
        let Some(node) = self.nodes.get_mut(&peer).filter(|node| node.tcp.is_some()) else { return };
        let tags = node.tags.insert(tags.iter().copied().collect());
        node.mail.retain(|tag| tags.contains(tag));
        for tag in tags.iter() {
            self.by_tag.entry(*tag).or_default().insert(peer);
        }
        node.port = port;
        node.since = now;
        self.mark_group_changed(peer);
    }

    /// Makes a node a stranger again.
    fn dismiss(&mut self, now: Instant, peer: PeerId) {
        self.changed.remove(&peer);
        let Some(node) = self.nodes.get_mut(&peer) else { return };
        node.since = now;
        for tag in node.tags.take().into_iter().flatten() {
            let Some(peers) = self.by_tag.get_mut(&tag) else { continue };
            peers.remove(&peer);
            if peers.is_empty() {
                self.by_tag.remove(&tag);
            }
        }
    }

    fn group(&self, peer: &PeerId) -> BTreeSet<PeerId> {
        let Some(tags) = self.nodes.get(peer).and_then(|node| node.tags.as_ref()) else { return BTreeSet::new() };
        tags.iter().filter_map(|tag| self.by_tag.get(tag)).flatten().chain([peer]).copied().collect()
    }

    fn mark_group_changed(&mut self, peer: PeerId) {
        self.changed.extend(self.group(&peer));
    }

    pub(super) fn serves(&self, peer: &PeerId) -> bool {
        self.nodes.get(peer).is_some_and(ConnectedNode::is_welcomed)
    }

    pub(super) fn tag_count(&self) -> usize {
        self.by_tag.len()
    }

    /// Returns the strangers who have to go. If there are too many, the oldest go, so that they cannot keep a member out.
    pub(super) fn overdue(&self, now: Instant) -> Vec<PeerId> {
        let strangers = self.nodes.iter().filter(|(_, node)| !node.is_welcomed());
        let by_age: BTreeSet<_> = strangers.map(|(peer, node)| (now - node.since, *peer)).collect();
        let mut overdue = Vec::new();
        for (younger_strangers, (age, peer)) in by_age.into_iter().enumerate() {
            if younger_strangers >= MAX_STRANGERS || age >= HELLO_TIMEOUT {
                overdue.push(peer);
            }
        }
        overdue
    }

    /// Notes that the nodes with this tag have a new item in the mailbox.
    pub(super) fn deposited(&mut self, tag: Tag) {
        for peer in self.by_tag.get(&tag).into_iter().flatten() {
            if let Some(node) = self.nodes.get_mut(peer) {
                node.mail.insert(tag);
            }
        }
    }

    pub(super) fn has_changed(&self, peer: &PeerId) -> bool {
        self.changed.contains(peer)
    }

    pub(super) fn has_mail(&self, peer: &PeerId) -> bool {
        self.nodes.get(peer).is_some_and(|node| !node.mail.is_empty())
    }

    /// Returns what a node has not been told yet.
    pub(super) fn take_news(&mut self, peer: &PeerId) -> Option<News> {
        let mail = std::mem::take(&mut self.nodes.get_mut(peer)?.mail);
        let has_changed = self.changed.remove(peer);

        let node = self.nodes.get(peer)?;
        let peers = if has_changed { Some(self.list_others(peer, node)) } else { None };
        let connections = node.tcp.iter().chain(&node.quic);
        let observed = connections.filter_map(|connection| Blob::new(connection.remote.to_vec())).collect();
        Some(News {
            observed: List::cut(observed),
            keeps_port: node.keeps_port(),
            peers,
            mail: List::cut(mail.into_iter().collect()),
            time: Some(now_ms()),
        })
    }

    /// Lists the other nodes of a node's group. If they are too many, each node gets those that follow it in a ring, so that
    /// nobody is left out.
    fn list_others(&self, peer: &PeerId, node: &ConnectedNode) -> List<Listed, MAX_PEERS> {
        let describe = |id: &PeerId| {
            let other = self.nodes.get(id)?;
            Some(Listed {
                peer: Blob::new(id.to_bytes())?,
                earlier: other.since < node.since,
                keeps_port: other.keeps_port(),
                same_address: other.host() == node.host(),
            })
        };
        let group = self.group(peer);
        let ring = group.range(*peer..).chain(group.range(..*peer));
        let others = ring.filter(|id| *id != peer);
        List::cut(others.filter_map(describe).take(MAX_PEERS).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_hears_only_of_its_own_tags_and_leaves_nothing_behind() {
        let mut rendezvous = Rendezvous::default();
        let now = Instant::now();
        let all: [PeerId; 4] = std::array::from_fn(|_| PeerId::random());
        let [ann, bob, eve, stranger] = all;
        let connections = || all.into_iter().zip((0..).map(ConnectionId::new_unchecked));
        for (peer, id) in connections() {
            rendezvous.add_connection(now, peer, Connection { id, remote: "/ip4/192.0.2.1/tcp/1".parse().unwrap() });
        }
        for (peer, tag) in [(ann, 1), (bob, 1), (eve, 2)] {
            rendezvous.welcome(now, peer, &[Tag([tag; 32])], None);
        }
        rendezvous.deposited(Tag([1; 32]));
        let heard = [ann, eve, ann].map(|peer| rendezvous.take_news(&peer).unwrap());
        let heard = heard.map(|news| (news.peers.map(|peers| peers.len()), news.mail.len()));
        assert_eq!(heard, [(Some(1), 1), (Some(0), 0), (None, 0)]);
        assert_eq!([now, now + HELLO_TIMEOUT].map(|at| rendezvous.overdue(at)), [vec![], vec![stranger]]);
        for (peer, id) in connections() {
            rendezvous.remove_connection(now, peer, id);
        }
        assert!(rendezvous.nodes.is_empty() && rendezvous.by_tag.is_empty() && rendezvous.changed.is_empty());
    }
}
