use std::{net::Ipv4Addr, time::Duration};

use super::{super::link::Medium, *};

const SECOND: Duration = Duration::from_secs(1);
const ANN: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
const BOB: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);

fn tcp(ip: Ipv4Addr, port: u16) -> Multiaddr {
    format!("/ip4/{ip}/tcp/{port}").parse().unwrap()
}

fn link(ip: Ipv4Addr) -> Link {
    let interface = "eth0".to_owned();
    let address = ip.into();
    Link {
        medium: Medium::Multicast,
        interface,
        index: None,
        address,
        prefix: 24,
        announced: vec![address],
        essential: true,
    }
}

fn answer(name: &str, peer: PeerId, addresses: &[Multiaddr]) -> Vec<u8> {
    wire::answer(name, peer, addresses, None, false).unwrap()
}

/// A node with one link.
fn node(now: Instant, ip: Ipv4Addr, seed: u64) -> Core {
    let mut node = Core::new(now, PeerId::random(), 64, seed);
    node.set_listening(now, vec![tcp(Ipv4Addr::LOCALHOST, 4001), tcp(ip, 4001)]);
    node.set_links(now, &[link(ip)]);
    node
}

struct Host {
    ip: Ipv4Addr,
    core: Core,
}

impl Host {
    fn new(now: Instant, ip: Ipv4Addr, seed: u64) -> Self {
        Self { ip, core: node(now, ip, seed) }
    }
}

/// The node with the index `by` has found an address after `ms` milliseconds.
#[derive(Debug, PartialEq)]
struct Sighting {
    ms: u64,
    by: usize,
    address: Multiaddr,
}

/// Lets time pass and delivers all packets to all nodes.
fn talk(start: Instant, ms: std::ops::Range<u64>, nodes: &mut [Host]) -> Vec<Sighting> {
    let mut found = Vec::new();
    for ms in ms {
        let now = start + Duration::from_millis(ms);
        for n in 0..nodes.len() {
            while let Some(output) = nodes[n].core.next(now) {
                match output {
                    Output::Found(Announcement { address, .. }) => found.push(Sighting { ms, by: n, address }),
                    Output::Send(from, packet) => {
                        assert_eq!(from, link(nodes[n].ip));
                        // The sender receives its own packet, too.
                        for host in nodes.iter_mut() {
                            assert!(host.core.on_packet(now, &link(host.ip), from.address, &packet));
                        }
                    }
                }
            }
        }
    }
    found
}

#[test]
fn two_nodes_discover_each_other_at_once_and_repeatedly() {
    let start = Instant::now();
    let mut nodes = [Host::new(start, ANN, 1), Host::new(start, BOB, 2)];
    let found = talk(start, 0..300, &mut nodes);
    assert_eq!(found.len(), 2, "{found:?}");
    let ann_finds_bob = Sighting { ms: found[0].ms, by: 0, address: tcp(BOB, 4001) };
    let bob_finds_ann = Sighting { ms: found[0].ms, by: 1, address: tcp(ANN, 4001) };
    assert!(found.contains(&ann_finds_bob) || found.contains(&bob_finds_ann));
    for host in &mut nodes {
        host.core.set_connected(start, [PeerId::random()].into());
    }
    let again = talk(start, 300..120_000, &mut nodes);
    for node in 0..2 {
        let count = again.iter().filter(|sighting| sighting.by == node).count();
        assert!((1..=4).contains(&count), "{again:?}");
    }
}

#[test]
fn late_node_is_discovered_at_once() {
    let start = Instant::now();
    let mut nodes = vec![Host::new(start, ANN, 1)];
    talk(start, 0..60_000, &mut nodes);
    nodes.push(Host::new(start + 60 * SECOND, BOB, 2));
    let found = talk(start, 60_000..60_300, &mut nodes);
    assert_eq!(found.len(), 2, "{found:?}");
}

#[test]
fn new_address_is_announced_unless_on_no_link() {
    let start = Instant::now();
    let mut nodes = [Host::new(start, ANN, 1), Host::new(start, BOB, 2)];
    talk(start, 0..20_000, &mut nodes);
    let now = start + 20 * SECOND;
    nodes[0].core.set_listening(now, vec![tcp(ANN, 4002), tcp(Ipv4Addr::new(192, 168, 0, 1), 4002)]);
    let found = talk(start, 20_000..21_500, &mut nodes);
    let found: Vec<_> = found.into_iter().map(|sighting| (sighting.by, sighting.address)).collect();
    assert_eq!(found, [(1, tcp(ANN, 4002))]);
}

#[test]
fn packet_cannot_point_to_another_host_of_the_subnet() {
    let now = Instant::now();
    let mut ann = node(now, ANN, 1);
    let victim = Ipv4Addr::new(10, 0, 0, 66);
    let addresses =
        [tcp(victim, 80), tcp(Ipv4Addr::LOCALHOST, 80), tcp(BOB, 1), "/dns4/example.org/tcp/80".parse().unwrap()];
    let packet = answer("somebody", PeerId::random(), &addresses);
    assert!(ann.on_packet(now, &link(ANN), BOB.into(), &packet));
    // Packets are ignored if they arrive on an unknown link, or speak in the name of this node.
    assert!(ann.on_packet(now, &link(BOB), victim.into(), &packet));
    assert!(ann.on_packet(now, &link(ANN), BOB.into(), &answer("ann", ann.me, &[tcp(BOB, 2)])));
    let found: Vec<_> = std::iter::from_fn(|| ann.next(now)).collect();
    assert!(
        matches!(&found[..], [Output::Found(Announcement { address, .. })] if *address == tcp(BOB, 1)),
        "{found:?}"
    );
}

#[test]
fn reflector_is_believed_only_about_private_addresses_of_other_subnets() {
    let is_believed = |from: Ipv4Addr, hosts: &[&str]| {
        let now = Instant::now();
        let mut ann = node(now, ANN, 1);
        let addresses: Vec<_> = hosts.iter().map(|host| tcp(host.parse().unwrap(), 7650)).collect();
        assert!(ann.on_packet(now, &link(ANN), from.into(), &answer("far", PeerId::random(), &addresses)));
        std::iter::from_fn(|| ann.next(now))
            .any(|output| matches!(output, Output::Found(found) if found.address == addresses[0]))
    };
    for host in ["10.0.1.5", "172.16.0.5", "192.168.7.5"] {
        assert!(is_believed(BOB, &[host]), "{host}");
    }
    for host in ["203.0.113.5", "100.64.0.5", "169.254.0.5", "127.0.0.1", "10.0.0.66"] {
        assert!(!is_believed(BOB, &[host]), "{host}");
    }
    assert!(!is_believed(BOB, &["172.17.0.1", "10.0.0.2"]), "another interface of the sender");
    assert!(!is_believed(Ipv4Addr::new(10, 0, 9, 9), &["10.0.1.5"]), "a reflector is on the subnet");
}

#[test]
#[ignore = "slow"]
fn a_crowd_of_forged_hosts_hides_nobody() {
    let start = Instant::now();
    let mut ann = node(start, ANN, 1);
    let honest = tcp(BOB, 4001);
    let mut when = None;
    for ms in 0..10_000_u64 {
        let now = start + Duration::from_millis(ms);
        for n in 0..10_u32 {
            let host = Ipv4Addr::from(0x0a00_0003 + (ms as u32 * 10 + n) % 250);
            let addresses: Vec<_> = (1..=8).map(|port| tcp(host, port)).collect();
            ann.on_packet(now, &link(ANN), host.into(), &answer("fake", PeerId::random(), &addresses));
        }
        if ms == 3000 {
            let packet = answer("bob", PeerId::random(), std::slice::from_ref(&honest));
            assert!(ann.on_packet(now, &link(ANN), BOB.into(), &packet));
        }
        while let Some(output) = ann.next(now) {
            if matches!(output, Output::Found(Announcement { address, .. }) if address == honest) {
                when.get_or_insert(ms - 3000);
            }
        }
    }
    assert!(when.is_some_and(|ms| ms < 5000), "{when:?}");
}

#[test]
fn quiet_links_send_at_the_same_moments() {
    let start = Instant::now();
    let links = [link(ANN), Link { medium: Medium::Broadcast, ..link(ANN) }];
    let mut ann = Core::new(start, PeerId::random(), 64, 1);
    ann.set_listening(start, vec![tcp(ANN, 4001)]);
    ann.set_links(start, &links);
    let mut now = start;
    for round in 0..40 {
        if round == 20 {
            ann.begin(now);
        }
        now = ann.deadline(now).unwrap();
        let sent: Vec<_> = std::iter::from_fn(|| ann.next(now)).collect();
        let on = |link: &Link| sent.iter().filter(|sent| matches!(sent, Output::Send(on, _) if on == link)).count();
        assert!(on(&links[0]) > 0 && on(&links[0]) == on(&links[1]), "{sent:?}");
    }
}

#[test]
fn isolated_node_queries_again() {
    let start = Instant::now();
    let mut nodes = [Host::new(start, ANN, 1), Host::new(start, BOB, 2)];
    talk(start, 0..20_000, &mut nodes);
    let now = start + 20 * SECOND;
    nodes[0].core.set_connected(now, [PeerId::random()].into());
    nodes[0].core.set_connected(now, BTreeSet::new());
    let found = talk(start, 20_000..20_300, &mut nodes);
    assert!(found.iter().any(|sighting| sighting.by == 0), "{found:?}");
}

#[test]
fn idle_crowd_sends_few_packets_and_finds_a_newcomer() {
    const HOSTS: u32 = 60;
    let start = Instant::now();
    let host = |n: u32| Ipv4Addr::from(0x0a00_0001 + n);
    let mut nodes: Vec<_> = (0..HOSTS).map(|n| Host::new(start, host(n), n.into())).collect();
    let all: BTreeSet<PeerId> = nodes.iter().map(|node| node.core.me).collect();
    for Host { core: node, .. } in &mut nodes {
        node.set_connected(start, all.iter().copied().filter(|peer| *peer != node.me).collect());
    }
    let mut now = start;
    let mut packets = 0;
    while now < start + 140 * SECOND {
        for n in 0..nodes.len() {
            while let Some(output) = nodes[n].core.next(now) {
                let Output::Send(from, packet) = output else { continue };
                if now > start + 20 * SECOND {
                    packets += 1;
                }
                for node in &mut nodes {
                    node.core.on_packet(now, &link(node.ip), from.address, &packet);
                }
            }
        }
        now = nodes.iter().filter_map(|node| node.core.deadline(now)).min().unwrap();
    }
    assert!((10..60).contains(&packets), "{packets} packets in 120 s");

    nodes.push(Host::new(now, host(HOSTS), 99));
    let found = talk(now, 0..1500, &mut nodes);
    let found_it = found.iter().filter(|sighting| sighting.address == tcp(host(HOSTS), 4001)).count();
    let it_found = found.iter().filter(|sighting| sighting.by == HOSTS as usize).count();
    assert!(found_it == HOSTS as usize && it_found >= 8, "{found_it} found it, and it found {it_found}");
}
