//! What can be found out without a peer's help: whether multicast works, and who is there.
//!
//! On every interface the doctor sends a few packets, which the system loops back. A packet that does not come back was
//! dropped by this machine itself. The doctor also sends the query of libp2p's mDNS, which every node on a LAN answers
//! by multicast.
//!
//! A [`Link`] is an IPv4 address of an interface, with its subnet. [`call`] sends a packet there by multicast. A *reflector* is
//! a router that passes mDNS on between networks.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    time::Duration,
};

use distchat_node::{
    Multiaddr, PeerId,
    probe::{Link, PERIOD, Prober, browse, call, nonce_of, packet},
};
use hickory_proto::{op::Message, rr::RData};
use libp2p::multiaddr::Protocol;
use tokio::time::Instant;

use super::{
    listeners::{Listeners, one_per_interface},
    observed::MulticastCheck,
};

/// The service name in queries and answers.
const SERVICE: &str = "_p2p._udp.local.";
/// The query as a packet: id 0, one question, type PTR, class IN.
const QUESTION: &[u8] = b"\0\0\0\0\0\x01\0\0\0\0\0\0\x04_p2p\x04_udp\x05local\0\0\x0c\0\x01";
/// The same query for the type TXT, which nodes answer, too. It is needed behind Avahi's reflector, which answers the PTR
/// query from its cache, without addresses, but passes this one on.
const UNCACHED_QUESTION: &[u8] = b"\0\0\0\0\0\x01\0\0\0\0\0\0\x04_p2p\x04_udp\x05local\0\0\x10\0\x01";
/// The time between the two questions.
const QUESTION_GAP: Duration = Duration::from_millis(170);
/// How long to listen at first.
const FIRST_LISTEN: Duration = Duration::from_millis(2500);
/// How long to listen if nobody answers. A node that hears nothing sends a query each half minute.
const LONG_LISTEN: Duration = Duration::from_secs(33);
/// How many nodes are remembered, and how many addresses of each.
const MAX_FOUND: usize = 64;
const MAX_ADDRESSES: usize = 8;

/// What was heard.
#[derive(Debug, Default)]
pub(super) struct Listened {
    pub(super) multicast_checks: Vec<MulticastCheck>,
    pub(super) found: BTreeMap<PeerId, DiscoveredNode>,
    /// Hosts that look for nodes, and the interface on which they were heard.
    pub(super) callers: BTreeSet<(IpAddr, String)>,
    /// Hosts of other subnets that were announced, each with the reflector that did it.
    pub(super) reflected: BTreeMap<IpAddr, IpAddr>,
}

/// A node that answered.
#[derive(Clone, Debug)]
pub(super) struct DiscoveredNode {
    pub(super) ip: IpAddr,
    /// Where it was heard by mDNS over IPv4. `None` if it was heard only in another way.
    pub(super) interface: Option<String>,
    pub(super) addresses: Vec<Multiaddr>,
}

/// Sends and listens. With `waits_long`, listens for longer if nobody answers. `own` are this machine's addresses.
pub(super) async fn observe(
    links: &[Link],
    own: BTreeSet<IpAddr>,
    waits_long: bool,
    progress: &mut (dyn FnMut(&str) + Send),
) -> Listened {
    let distinct_links = one_per_interface(links);
    let mut listeners = Listeners::open(&distinct_links);
    let mut collector = Collector { own, links: links.to_vec(), ..Collector::default() };

    let mut calls = Vec::new();
    for link in &distinct_links {
        let nonce = rand::random::<u64>();
        collector.nonces.insert(nonce, link.name.clone());
        calls.push(async move { (link.name.clone(), send_probes(link, nonce).await) });
    }
    let calling = futures::future::join_all(calls);
    let (send_errors, (), browsed) = futures::join!(
        calling,
        collector.listen(&mut listeners, Instant::now() + FIRST_LISTEN.max(PERIOD)),
        browse(FIRST_LISTEN)
    );
    // `browse` also finds nodes by broadcast and over IPv6. Add those that mDNS over IPv4 has missed.
    for (peer, address) in browsed {
        if let Some((ip, _)) = Prober::destination(&address)
            && collector.found.get(&peer).is_none_or(|found| found.interface.is_none())
            && !collector.own.contains(&ip)
        {
            collector.record_answers(ip, None, vec![(peer, address.with(Protocol::P2p(peer)))]);
        }
    }

    if waits_long && collector.found.is_empty() && !distinct_links.is_empty() {
        progress("no answer yet; listening for other computers for half a minute");
        let until = Instant::now() + LONG_LISTEN;
        while collector.has_heard_nobody() && Instant::now() < until {
            collector.listen(&mut listeners, until.min(Instant::now() + Duration::from_secs(1))).await;
        }
    }
    let multicast_checks = send_errors.into_iter().map(|(interface, mute)| MulticastCheck {
        deaf: listeners.errors.get(&interface).cloned(),
        mute,
        echo: collector.echoes.contains(&interface),
        others: collector.others.contains(&interface),
        interface,
    });
    let multicast_checks = multicast_checks.collect();
    let Collector { found, callers, reflected, .. } = collector;
    Listened { multicast_checks, found, callers, reflected }
}

/// Sends a packet that should come back, and both questions. Returns the first error, if the system refuses any of them.
async fn send_probes(link: &Link, nonce: u64) -> Option<String> {
    let own = packet(nonce);
    // The second question is sent later, or a reflector would join both in one packet.
    let again = async {
        tokio::time::sleep(QUESTION_GAP).await;
        call(link, UNCACHED_QUESTION).await
    };
    let (called, asked, again) = futures::join!(call(link, &own), call(link, QUESTION), again);
    let sent = called.and(asked).and(again);
    sent.err().map(|error| error.to_string())
}

#[derive(Default)]
struct Collector {
    own: BTreeSet<IpAddr>,
    links: Vec<Link>,
    reflected: BTreeMap<IpAddr, IpAddr>,
    /// The random number in each test packet, and the interface on which it was sent.
    nonces: BTreeMap<u64, String>,
    /// The interfaces on which the test packet came back.
    echoes: BTreeSet<String>,
    /// The interfaces on which another host was heard.
    others: BTreeSet<String>,
    found: BTreeMap<PeerId, DiscoveredNode>,
    callers: BTreeSet<(IpAddr, String)>,
}

impl Collector {
    fn has_heard_nobody(&self) -> bool {
        self.found.is_empty() && self.callers.is_empty() && self.reflected.is_empty()
    }

    async fn listen(&mut self, listeners: &mut Listeners, until: Instant) {
        while let Some(packet) = listeners.next(until).await {
            if let Some(interface) = nonce_of(&packet.bytes).and_then(|nonce| self.nonces.get(&nonce)) {
                if *interface == packet.interface {
                    self.echoes.insert(packet.interface);
                }
                continue;
            }
            if self.own.contains(&packet.from) {
                continue;
            }
            self.others.insert(packet.interface.clone());
            match parse(&packet.bytes) {
                Some(MdnsPacket::Asks) if self.callers.len() < MAX_FOUND => {
                    self.callers.insert((packet.from, packet.interface));
                }
                Some(MdnsPacket::Answers(answers)) => {
                    self.record_answers(packet.from, Some(&packet.interface), answers)
                }
                _ => {}
            }
        }
    }

    /// Remembers nodes, with only those addresses that a node would dial: a packet must not make the doctor dial others.
    fn record_answers(&mut self, from: IpAddr, interface: Option<&str>, answers: Vec<(PeerId, Multiaddr)>) {
        let host = |address: &Multiaddr| Prober::destination(address).map(|(ip, _)| ip);
        // The nodes that run on the packet's sender. If these also have addresses in other subnets, that is no sign of a reflector.
        let senders: BTreeSet<PeerId> =
            answers.iter().filter(|(_, address)| host(address) == Some(from)).map(|(peer, _)| *peer).collect();
        let is_on_link = |ip| self.links.iter().any(|link| link.holds(ip));
        for (peer, address) in answers {
            let Some(ip) = host(&address) else { continue };
            let is_reflected = ip.is_ipv4() && is_on_link(from) && !is_on_link(ip) && !senders.contains(&peer);
            if is_reflected && self.reflected.len() < MAX_FOUND {
                self.reflected.insert(ip, from);
            }
            let is_believed = ip == from || (is_reflected && matches!(ip, IpAddr::V4(ip) if ip.is_private()));
            let has_space = self.found.len() < MAX_FOUND || self.found.contains_key(&peer);
            if !is_believed || !has_space {
                continue;
            }
            let new = || DiscoveredNode { ip, interface: interface.map(str::to_owned), addresses: Vec::new() };
            let found = self.found.entry(peer).or_insert_with(new);
            if !found.addresses.contains(&address) && found.addresses.len() < MAX_ADDRESSES {
                found.addresses.push(address);
            }
        }
    }
}

/// What an mDNS packet says about nodes.
#[derive(Debug, PartialEq, Eq)]
enum MdnsPacket {
    Asks,
    Answers(Vec<(PeerId, Multiaddr)>),
}

fn parse(bytes: &[u8]) -> Option<MdnsPacket> {
    let message = Message::from_vec(bytes).ok()?;
    if message.queries.iter().any(|query| query.name().to_utf8() == SERVICE) {
        return Some(MdnsPacket::Asks);
    }
    // A reflector may pass on a TXT record without its PTR record.
    if !message.answers.iter().any(|record| record.name.to_utf8().ends_with(SERVICE)) {
        return None;
    }
    let texts = message.answers.iter().chain(&message.additionals).filter_map(|record| match &record.data {
        RData::TXT(text) => Some(&text.txt_data),
        _ => None,
    });
    let addresses = texts.flatten().filter_map(|text| {
        // A record reads `dnsaddr=ADDRESS/p2p/ID`, perhaps in quotes.
        let text = text.strip_prefix(b"\"").and_then(|text| text.strip_suffix(b"\"")).unwrap_or(text);
        let written = text.strip_prefix(b"dnsaddr=")?;
        let address: Multiaddr = std::str::from_utf8(written).ok()?.parse().ok()?;
        let Some(Protocol::P2p(peer)) = address.iter().last() else { return None };
        Some((peer, address))
    });
    Some(MdnsPacket::Answers(addresses.take(MAX_FOUND).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn questions_and_answers_are_told_apart() {
        assert_eq!(parse(QUESTION), Some(MdnsPacket::Asks));
        assert_eq!(parse(&packet(1)), None);
        assert_eq!(parse(b""), None);
        assert_eq!(parse(&[0xff; 100]), None);
    }

    #[test]
    fn mdns_answer_cannot_point_to_other_addresses_of_its_sender() {
        let mut collector = Collector::default();
        let peer = PeerId::random();
        let address = |ip: &str| format!("/ip4/{ip}/tcp/4001/p2p/{peer}").parse::<Multiaddr>().unwrap();
        let answers = ["10.0.0.1", "10.0.0.2", "203.0.113.9"].map(|ip| (peer, address(ip))).to_vec();
        collector.record_answers("10.0.0.1".parse().unwrap(), Some("eth0"), answers);
        assert_eq!(collector.found[&peer].addresses, [address("10.0.0.1")]);
        for _ in 0..2 * MAX_FOUND {
            let peer = PeerId::random();
            collector.record_answers("10.0.0.1".parse().unwrap(), Some("eth0"), vec![(peer, address("10.0.0.1"))]);
        }
        assert_eq!(collector.found.len(), MAX_FOUND);
    }
}
