//! The nodes that are connected to a relay, their tags, and what each has yet to be told. This does no I/O.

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
    util::time::now_ms,
};

/// How many nodes may be connected without having been welcomed, and for how long.
const MAX_STRANGERS: usize = 256;
const INTRODUCTION: Duration = Duration::from_secs(10);

type Connection = (ConnectionId, Multiaddr);

#[derive(Default)]
pub(super) struct Rendezvous {
    nodes: BTreeMap<PeerId, Connected>,
    by_tag: BTreeMap<Tag, BTreeSet<PeerId>>,
    /// The nodes whose peers or own addresses have changed.
    changed: BTreeSet<PeerId>,
}

struct Connected {
    tcp: Option<Connection>,
    quic: Option<Connection>,
    /// When it came, or last said hello.
    since: Instant,
    /// `None` until it is welcomed.
    tags: Option<BTreeSet<Tag>>,
    port: Option<u16>,
    mail: BTreeSet<Tag>,
}

impl Connected {
    fn keeps_port(&self) -> Option<bool> {
        Some(self.quic.as_ref()?.1.iter().nth(1)? == Protocol::Udp(self.port?))
    }

    fn host(&self) -> Option<Protocol<'_>> {
        self.tcp.as_ref()?.1.iter().next()
    }
}

impl Rendezvous {
    /// Returns the connection that the new one replaces. A node dials again only if it has given that up.
    pub(super) fn opened(&mut self, now: Instant, peer: PeerId, connection: Connection) -> Option<Connection> {
        let is_tcp = tcp(&connection.1).is_some();
        self.touch(peer);
        if is_tcp {
            self.dismiss(now, peer);
        }
        let new = Connected { tcp: None, quic: None, since: now, tags: None, port: None, mail: BTreeSet::new() };
        let node = self.nodes.entry(peer).or_insert(new);
        if is_tcp { node.tcp.replace(connection) } else { node.quic.replace(connection) }
    }

    pub(super) fn closed(&mut self, now: Instant, peer: PeerId, id: ConnectionId) {
        self.touch(peer);
        let Some(node) = self.nodes.get_mut(&peer) else { return };
        node.quic.take_if(|(quic, _)| *quic == id);
        let was_link = node.tcp.take_if(|(tcp, _)| *tcp == id).is_some();
        let is_gone = node.tcp.is_none() && node.quic.is_none();
        if was_link {
            self.dismiss(now, peer);
        }
        if is_gone {
            self.nodes.remove(&peer);
        }
    }

    pub(super) fn welcome(&mut self, now: Instant, peer: PeerId, tags: &[Tag], port: Option<u16>) {
        self.touch(peer);
        self.dismiss(now, peer);
        let Some(node) = self.nodes.get_mut(&peer).filter(|node| node.tcp.is_some()) else { return };
        let tags = node.tags.insert(tags.iter().copied().collect());
        node.mail.retain(|tag| tags.contains(tag));
        tags.iter().for_each(|tag| _ = self.by_tag.entry(*tag).or_default().insert(peer));
        (node.port, node.since) = (port, now);
        self.touch(peer);
    }

    /// Makes a node a stranger again.
    fn dismiss(&mut self, now: Instant, peer: PeerId) {
        self.changed.remove(&peer);
        let Some(node) = self.nodes.get_mut(&peer) else { return };
        node.since = now;
        for tag in node.tags.take().into_iter().flatten() {
            if self.by_tag.get_mut(&tag).is_some_and(|peers| peers.remove(&peer) && peers.is_empty()) {
                self.by_tag.remove(&tag);
            }
        }
    }

    /// The nodes with a tag in common, including this one.
    fn group(&self, peer: &PeerId) -> BTreeSet<PeerId> {
        let Some(tags) = self.nodes.get(peer).and_then(|node| node.tags.as_ref()) else { return BTreeSet::new() };
        tags.iter().filter_map(|tag| self.by_tag.get(tag)).flatten().chain([peer]).copied().collect()
    }

    fn touch(&mut self, peer: PeerId) {
        self.changed.extend(self.group(&peer));
    }

    pub(super) fn serves(&self, peer: &PeerId) -> bool {
        self.nodes.get(peer).is_some_and(|node| node.tags.is_some())
    }

    pub(super) fn tags(&self) -> usize {
        self.by_tag.len()
    }

    /// Returns the strangers who have to go. If there are too many, the oldest go, so that they cannot keep a member out.
    pub(super) fn overdue(&self, now: Instant) -> Vec<PeerId> {
        let strangers = self.nodes.iter().filter(|(_, node)| node.tags.is_none());
        let by_age: BTreeSet<_> = strangers.map(|(peer, node)| (now - node.since, *peer)).collect();
        let overdue =
            by_age.into_iter().enumerate().filter(|(nth, (age, _))| *nth >= MAX_STRANGERS || *age >= INTRODUCTION);
        overdue.map(|(_, (_, peer))| peer).collect()
    }

    pub(super) fn deposited(&mut self, tag: Tag) {
        for peer in self.by_tag.get(&tag).into_iter().flatten() {
            self.nodes.entry(*peer).and_modify(|node| _ = node.mail.insert(tag));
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
        let mail = List::cut(std::mem::take(&mut self.nodes.get_mut(peer)?.mail).into_iter().collect());
        let (has_changed, node) = (self.changed.remove(peer), self.nodes.get(peer)?);
        let list = |id: &PeerId| {
            let other = self.nodes.get(id).filter(|_| id != peer)?;
            let (earlier, same_address) = (other.since < node.since, other.host() == node.host());
            Some(Listed { peer: Blob::new(id.to_bytes())?, earlier, keeps_port: other.keeps_port(), same_address })
        };
        let peers = has_changed.then(|| {
            // Of a larger group, each node gets those that follow it in a ring, so that nobody is left out.
            let group = self.group(peer);
            List::cut(group.range(*peer..).chain(group.range(..*peer)).filter_map(list).take(MAX_PEERS).collect())
        });
        let observed = node.tcp.iter().chain(&node.quic).filter_map(|(_, address)| Blob::new(address.to_vec()));
        let (observed, time) = (List::cut(observed.collect()), Some(now_ms()));
        Some(News { observed, keeps_port: node.keeps_port(), peers, mail, time })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_hears_only_of_its_own_tags_and_leaves_nothing_behind() {
        let (mut rendezvous, now) = (Rendezvous::default(), Instant::now());
        let all @ [ann, bob, eve, stranger] = [(); 4].map(|()| PeerId::random());
        let connections = || all.into_iter().zip((0..).map(ConnectionId::new_unchecked));
        for (peer, id) in connections() {
            rendezvous.opened(now, peer, (id, "/ip4/192.0.2.1/tcp/1".parse().unwrap()));
        }
        for (peer, tag) in [(ann, 1), (bob, 1), (eve, 2)] {
            rendezvous.welcome(now, peer, &[Tag([tag; 32])], None);
        }
        rendezvous.deposited(Tag([1; 32]));
        let heard = [ann, eve, ann].map(|peer| rendezvous.take_news(&peer).unwrap());
        let heard = heard.map(|news| (news.peers.map(|peers| peers.len()), news.mail.len()));
        assert_eq!(heard, [(Some(1), 1), (Some(0), 0), (None, 0)]);
        assert_eq!([now, now + INTRODUCTION].map(|at| rendezvous.overdue(at)), [vec![], vec![stranger]]);
        connections().for_each(|(peer, id)| rendezvous.closed(now, peer, id));
        assert!(rendezvous.nodes.is_empty() && rendezvous.by_tag.is_empty() && rendezvous.changed.is_empty());
    }
}
