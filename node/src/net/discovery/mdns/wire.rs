//! The mDNS packets about nodes: the service from libp2p's specification, in the format of RFC 6762.

use std::{collections::BTreeSet, net::IpAddr, sync::Arc};

use hickory_proto::{
    op::{Message, MessageType, OpCode},
    rr::{Name, RData, Record, rdata},
};
use libp2p::{Multiaddr, PeerId, multiaddr::Protocol};

/// The service name that all libp2p programs ask for.
const SERVICE: &str = "_p2p._udp.local.";
/// The name under which DNS-SD browsers ask which services there are.
const SERVICE_ENUMERATION: &str = "_services._dns-sd._udp.local.";
/// The service name as it is encoded in a packet.
const SERVICE_LABELS: &[u8] = b"\x04_p2p\x04_udp\x05local\0";
/// The prefix of an address in a TXT record.
const DNSADDR: &str = "dnsaddr=";
/// The prefix of the string with marks in a TXT record, and how many it has at most.
const MARKS: &[u8] = b"marks=";
pub(super) const MAX_MARKS: usize = 64;
/// The greatest length of an mDNS packet, in bytes.
pub(super) const MAX_PACKET: usize = 9000;
/// How many addresses are read from a packet, and how many are announced in one.
pub(super) const MAX_ADDRESSES: usize = 32;
const MAX_ANNOUNCED: usize = 8;
/// The time to live of an answer, in seconds.
const TTL: u32 = 6 * 60;
/// The lengths of the shortest question and the shortest record, in bytes.
const MIN_QUESTION_LEN: usize = 5;
const MIN_RECORD_LEN: usize = 11;
/// The length of a DNS header, in bytes.
const HEADER_LEN: usize = 12;
/// The header of a query after its id: no flags, one question, and no records.
const ONE_QUESTION: [u8; 10] = [0, 0, 0, 1, 0, 0, 0, 0, 0, 0];
/// The type of a record that points to a name, and the class of all records, "Internet".
const TYPE_PTR: u16 = 12;
const CLASS_IN: u16 = 1;

/// A short hash by which a node in a hall shows an interest to those who share it.
pub(crate) type Mark = [u8; 3];

/// A claim that this peer is at this address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Announcement {
    pub(crate) peer: PeerId,
    pub(crate) address: Multiaddr,
    /// `None` unless the peer takes the network for a hall.
    pub(crate) marks: Option<Arc<[Mark]>>,
}

/// What a packet says about nodes.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Packet {
    /// The packet with this id asks which nodes there are.
    Asks(u16),
    /// The packet asks the same, but lists nodes that need not answer (RFC 6762, section 7.1). This node is not listed.
    Browses,
    /// The packet asks for the records of this node.
    Resolves,
    /// The packet asks which services there are.
    Enumerates,
    /// The packet announces these peers at these addresses.
    Announces(Vec<Announcement>),
}

/// Whether a packet may be about nodes, or about the node called `name`. Most are about printers and the like.
pub(super) fn is_about_nodes(packet: &[u8], name: &str) -> bool {
    // DNS may replace the end of a name by a pointer, so only the first label of each name is searched for.
    let labels = [b"\x04_p2p", &b"\x09_services"[..], name.as_bytes()];
    labels.iter().any(|label| packet.windows(label.len()).any(|window| window == *label))
}

/// Parses a packet for the node called `name`. Returns `None` if the packet does not concern it.
pub(super) fn parse(packet: &[u8], name: &str) -> Option<Packet> {
    if packet.len() > MAX_PACKET || !could_hold_what_it_counts(packet) {
        return None;
    }
    let message = Message::from_vec(packet).ok()?;
    if message.metadata.op_code != OpCode::Query {
        return None;
    }
    match message.metadata.message_type {
        MessageType::Query => parse_query(&message, name),
        MessageType::Response => {
            let announced = announcements(&message);
            if announced.is_empty() { None } else { Some(Packet::Announces(announced)) }
        }
    }
}

fn parse_query(message: &Message, name: &str) -> Option<Packet> {
    let is_own = |full: &Name| full.iter().next().is_some_and(|label| label.eq_ignore_ascii_case(name.as_bytes()));
    let asks = |wanted: &str| message.queries.iter().any(|query| query.name().to_utf8() == wanted);
    // A query lists the answers that the asker knows already. This node repeats such an answer only once half of its
    // time to live is over.
    let asker_knows = |is_wanted: &dyn Fn(&Name) -> bool| {
        let mut fresh = message.answers.iter().filter(|record| record.ttl >= TTL / 2);
        fresh.any(|record| matches!(&record.data, RData::PTR(pointer) if is_wanted(&pointer.0)))
    };
    if message.queries.iter().any(|query| is_own(query.name())) {
        Some(Packet::Resolves)
    } else if asks(SERVICE) && message.answers.is_empty() {
        Some(Packet::Asks(message.metadata.id))
    } else if asks(SERVICE) && !asker_knows(&is_own) {
        Some(Packet::Browses)
    } else if asks(SERVICE_ENUMERATION) && !asker_knows(&|service| service.to_utf8() == SERVICE) {
        Some(Packet::Enumerates)
    } else {
        None
    }
}

/// Whether a packet is long enough for as many records as its header claims. The parser would allocate memory for all of
/// them.
fn could_hold_what_it_counts(packet: &[u8]) -> bool {
    let Some((header, rest)) = packet.split_first_chunk::<HEADER_LEN>() else { return false };
    let count = |at: usize| usize::from(u16::from_be_bytes([header[at], header[at + 1]]));
    // The header ends with four counts: of questions, answers, authority records and additional records.
    let questions = count(4);
    let records = count(6) + count(8) + count(10);
    questions * MIN_QUESTION_LEN + records * MIN_RECORD_LEN <= rest.len()
}

/// Returns the nodes that an answer announces. Withdrawn records, with a time to live of zero, are ignored: their sender is
/// not to be believed about others, and a node that is gone is noticed anyway.
fn announcements(message: &Message) -> Vec<Announcement> {
    let instances: BTreeSet<&Name> = message
        .answers
        .iter()
        .filter(|record| record.ttl > 0)
        .filter_map(|record| match &record.data {
            RData::PTR(pointer) if record.name.to_utf8() == SERVICE => Some(&pointer.0),
            _ => None,
        })
        .take(MAX_ADDRESSES)
        .collect();
    let records = message.answers.iter().chain(&message.additionals);
    // An instance is a node's name within the service. A reflector may pass on its TXT record without the PTR record that
    // names it.
    let is_instance = |name: &Name| instances.contains(name) || name.base_name().to_utf8() == SERVICE;
    let of_instances = records.filter(|record| record.ttl > 0 && is_instance(&record.name));
    let texts = of_instances.filter_map(|record| match &record.data {
        RData::TXT(text) => Some(&text.txt_data),
        _ => None,
    });
    let mut announcements = Vec::new();
    let mut unread = MAX_ADDRESSES;
    for strings in texts {
        let strings = strings.get(..unread).unwrap_or(strings);
        unread -= strings.len();
        let marks = strings.iter().find_map(|text| marks(text));
        for (peer, address) in strings.iter().filter_map(|text| address(text)) {
            announcements.push(Announcement { peer, address, marks: marks.clone() });
        }
    }
    announcements
}

/// Returns the marks in a TXT record's string.
fn marks(text: &[u8]) -> Option<Arc<[Mark]>> {
    let (marks, _rest) = text.strip_prefix(MARKS)?.as_chunks();
    Some(marks.get(..MAX_MARKS).unwrap_or(marks).into())
}

/// Returns the peer and the address in a TXT record's string.
fn address(text: &[u8]) -> Option<(PeerId, Multiaddr)> {
    // Old programs put some strings in quotes.
    let text = text.strip_prefix(b"\"").and_then(|text| text.strip_suffix(b"\"")).unwrap_or(text);
    let mut address: Multiaddr = std::str::from_utf8(text).ok()?.strip_prefix(DNSADDR)?.parse().ok()?;
    let Some(Protocol::P2p(peer)) = address.pop() else { return None };
    Some((peer, address))
}

/// Encodes the question which nodes there are.
pub(super) fn question(id: u16) -> Vec<u8> {
    let mut packet = id.to_be_bytes().to_vec();
    packet.extend_from_slice(&ONE_QUESTION);
    packet.extend_from_slice(SERVICE_LABELS);
    packet.extend_from_slice(&TYPE_PTR.to_be_bytes());
    packet.extend_from_slice(&CLASS_IN.to_be_bytes());
    packet
}

/// Encodes the answer of a node that calls itself `name`, which is a single label. With `names_service`, it also answers
/// [`Packet::Enumerates`]. Returns `None` if there is nothing to announce.
pub(super) fn answer(
    name: &str,
    me: PeerId,
    addresses: &[Multiaddr],
    marks: Option<&[Mark]>,
    names_service: bool,
) -> Option<Vec<u8>> {
    let addresses = addresses.get(..MAX_ANNOUNCED).unwrap_or(addresses);
    let endpoints: Vec<(IpAddr, u16)> = addresses.iter().filter_map(host_and_port).collect();
    let (_, port) = *endpoints.first()?;
    let service = Name::from_ascii(SERVICE).ok()?;
    let instance = service.prepend_label(name).ok()?;
    let host = Name::from_ascii("local.").ok()?.prepend_label(name).ok()?;
    let mut message = Message::new(0, MessageType::Response, OpCode::Query);
    message.metadata.authoritative = true;
    message.add_answer(Record::from_rdata(service.clone(), TTL, RData::PTR(rdata::PTR(instance.clone()))));
    if names_service {
        message.add_answer(Record::from_rdata(
            Name::from_ascii(SERVICE_ENUMERATION).ok()?,
            TTL,
            RData::PTR(rdata::PTR(service)),
        ));
    }
    let mut texts: Vec<Vec<u8>> =
        addresses.iter().map(|address| format!("{DNSADDR}{address}/p2p/{me}").into_bytes()).collect();
    texts.extend(marks.map(|marks| [MARKS, marks.as_flattened()].concat()));
    let text = rdata::TXT::try_new(texts.into_iter()).ok()?;
    let mut own =
        vec![(instance.clone(), RData::TXT(text)), (instance, RData::SRV(rdata::SRV::new(0, 0, port, host.clone())))];
    let hosts: BTreeSet<IpAddr> = endpoints.iter().map(|(ip, _)| *ip).collect();
    own.extend(hosts.into_iter().map(|ip| (host.clone(), RData::from(ip))));
    for (name, data) in own {
        let mut record = Record::from_rdata(name, TTL, data);
        // No other node has records with these names.
        record.mdns_cache_flush = true;
        message.add_additional(record);
    }
    message.to_vec().ok()
}

/// Returns the host and port of an address.
fn host_and_port(address: &Multiaddr) -> Option<(IpAddr, u16)> {
    let mut parts = address.iter();
    match (parts.next()?, parts.next()?) {
        (Protocol::Ip4(ip), Protocol::Tcp(port) | Protocol::Udp(port)) => Some((ip.into(), port)),
        (Protocol::Ip6(ip), Protocol::Tcp(port) | Protocol::Udp(port)) => Some((ip.into(), port)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(packet: &[u8]) -> Option<Packet> {
        super::parse(packet, "a-name")
    }

    fn addr(text: &str) -> Multiaddr {
        text.parse().unwrap()
    }

    fn unmarked(peer: PeerId, address: Multiaddr) -> Announcement {
        Announcement { peer, address, marks: None }
    }

    #[test]
    fn marks_round_trip_and_none_is_not_the_same_as_no_marks() {
        let peer = PeerId::random();
        let address = addr("/ip4/10.0.0.1/tcp/4001");
        for marks in [Vec::new(), vec![*b"\"=\xff"], vec![[0; 3]; MAX_MARKS]] {
            let packet = answer("a-name", peer, std::slice::from_ref(&address), Some(&marks), false).unwrap();
            let expected = Announcement { peer, address: address.clone(), marks: Some(marks.into()) };
            assert_eq!(parse(&packet), Some(Packet::Announces(vec![expected])));
        }
    }

    #[test]
    fn announcement_round_trips() {
        let me = PeerId::random();
        let addresses = [addr("/ip4/10.0.0.1/tcp/4001"), addr("/ip4/10.0.0.1/udp/4001/quic-v1")];
        let packet = answer("a-name", me, &addresses, None, false).unwrap();
        assert_eq!(parse(&packet), Some(Packet::Announces(addresses.map(|address| unmarked(me, address)).to_vec())));
        assert_eq!(parse(&question(7)), Some(Packet::Asks(7)));
        assert_eq!(answer("a-name", me, &[], None, false), None);
    }

    #[test]
    fn text_without_its_pointer_is_read() {
        let me = PeerId::random();
        let address = addr("/ip4/10.0.0.1/tcp/4001");
        let packet = answer("a-name", me, std::slice::from_ref(&address), None, false).unwrap();
        let mut message = Message::from_vec(&packet).unwrap();
        message.answers = std::mem::take(&mut message.additionals);
        assert_eq!(parse(&message.to_vec().unwrap()), Some(Packet::Announces(vec![unmarked(me, address)])));
    }

    #[test]
    fn answer_has_srv_and_address_records() {
        let addresses = [addr("/ip4/10.0.0.1/tcp/4001"), addr("/ip6/fd00::1/tcp/4001")];
        let message = Message::from_vec(&answer("a-name", PeerId::random(), &addresses, None, true).unwrap()).unwrap();
        let records = message.answers.iter().chain(&message.additionals[1..]);
        let records: Vec<_> = records.map(|record| format!("{} {}", record.name, record.data)).collect();
        let expected = [
            "_p2p._udp.local. a-name._p2p._udp.local.",
            "_services._dns-sd._udp.local. _p2p._udp.local.",
            "a-name._p2p._udp.local. 0 0 4001 a-name.local.",
            "a-name.local. 10.0.0.1",
            "a-name.local. fd00::1",
        ];
        assert_eq!(records, expected);
    }

    #[test]
    fn browsers_are_answered_unless_they_know_the_answer() {
        let ask = |asked: &str, known: Option<(&str, u32)>| {
            let name = |text| Name::from_ascii(text).unwrap();
            let mut message = Message::new(0, MessageType::Query, OpCode::Query);
            message.add_query(hickory_proto::op::Query::query(name(asked), hickory_proto::rr::RecordType::ANY));
            if let Some((known, ttl)) = known {
                message.add_answer(Record::from_rdata(name(asked), ttl, RData::PTR(rdata::PTR(name(known)))));
            }
            let packet = message.to_vec().unwrap();
            if is_about_nodes(&packet, "a-name") { parse(&packet) } else { None }
        };
        assert_eq!(ask(SERVICE, Some(("other._p2p._udp.local.", TTL))), Some(Packet::Browses));
        assert_eq!(ask(SERVICE, Some(("a-name._p2p._udp.local.", TTL))), None);
        assert_eq!(ask(SERVICE, Some(("a-name._p2p._udp.local.", TTL / 4))), Some(Packet::Browses));
        assert_eq!(ask("a-name._p2p._udp.local.", None), Some(Packet::Resolves));
        assert_eq!(ask("a-name.local.", None), Some(Packet::Resolves));
        assert_eq!(ask("other._p2p._udp.local.", None), None);
        assert_eq!(ask(SERVICE_ENUMERATION, None), Some(Packet::Enumerates));
        assert_eq!(ask(SERVICE_ENUMERATION, Some((SERVICE, TTL))), None);
    }

    /// A packet as libp2p 0.57's mDNS writes it: an instance of one label, without compression.
    #[test]
    fn older_programs_are_understood() {
        let peer = PeerId::random();
        let name = b"\x20abcdefghijklmnopqrstuvwxyz012345\0";
        let mut packet =
            b"\x12\x34\x84\0\0\0\0\x01\0\0\0\x01\x04_p2p\x04_udp\x05local\0\0\x0c\0\x01\0\0\x01\x68".to_vec();
        packet.extend_from_slice(&(name.len() as u16).to_be_bytes());
        packet.extend_from_slice(name);
        packet.extend_from_slice(name);
        packet.extend_from_slice(b"\0\x10\x80\x01\0\0\x01\x68");
        let text = format!("dnsaddr=/ip4/10.0.0.1/tcp/4001/p2p/{peer}");
        packet.extend_from_slice(&(text.len() as u16 + 1).to_be_bytes());
        packet.push(text.len() as u8);
        packet.extend_from_slice(text.as_bytes());
        assert_eq!(parse(&packet), Some(Packet::Announces(vec![unmarked(peer, addr("/ip4/10.0.0.1/tcp/4001"))])));
        for n in 0..packet.len() {
            assert_eq!(parse(&packet[..n]), None, "the first {n} bytes of it");
        }
        // The record is withdrawn.
        let ttl = packet.windows(4).position(|bytes| bytes == b"\0\0\x01\x68").unwrap();
        packet[ttl..ttl + 4].fill(0);
        assert_eq!(parse(&packet), None);
    }

    #[test]
    fn unrelated_packets_are_ignored() {
        let printer = b"\0\0\0\0\0\x01\0\0\0\0\0\0\x04_ipp\x04_tcp\x05local\0\0\x0c\0\x01";
        for packet in [&b""[..], &[0; 12], &[0xff; 100], printer] {
            assert_eq!(parse(packet), None);
        }
        let mut counts_too_many = question(7);
        counts_too_many[10..12].fill(0xff);
        assert_eq!(parse(&counts_too_many), None);
        let mut too_long = question(7);
        too_long.resize(MAX_PACKET + 1, 0);
        assert_eq!(parse(&too_long), None);
    }

    #[test]
    fn only_a_few_peers_of_one_packet_are_read() {
        let mut message = Message::new(0, MessageType::Response, OpCode::Query);
        let service = Name::from_ascii(SERVICE).unwrap();
        for n in 0..24 {
            let instance = service.prepend_label(n.to_string()).unwrap();
            let pointer = RData::PTR(rdata::PTR(instance.clone()));
            message.add_answer(Record::from_rdata(service.clone(), u32::MAX, pointer));
            let text = format!("dnsaddr=/ip4/10.0.0.1/tcp/{}/p2p/{}", n + 1, PeerId::random());
            let text = RData::TXT(rdata::TXT::try_new([text.as_bytes(); 4].into_iter()).unwrap());
            message.add_additional(Record::from_rdata(instance, u32::MAX, text));
        }
        let Some(Packet::Announces(announced)) = parse(&message.to_vec().unwrap()) else { panic!("not understood") };
        assert_eq!(announced.len(), MAX_ADDRESSES);
    }
}
