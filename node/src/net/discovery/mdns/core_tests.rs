use std::{net::Ipv4Addr, time::Duration};

use super::{super::link::Medium, *};

const SECOND: Duration = Duration::from_secs(1);
const ANN: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
const BOB: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);

fn tcp(ip: Ipv4Addr, port: u16) -> Multiaddr {
    format!("/ip4/{ip}/tcp/{port}").parse().unwrap()
}

fn link(ip: Ipv4Addr) -> Link {
    let (interface, address) = ("eth0".to_owned(), ip.into());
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
    wire::answer(name, peer, addresses, false).unwrap()
}

/// A node with one link.
fn node(now: Instant, ip: Ipv4Addr, seed: u64) -> Core {
    let mut node = Core::new(now, PeerId::random(), seed);
    node.listening(now, vec![tcp(Ipv4Addr::LOCALHOST, 4001), tcp(ip, 4001)]);
    node.links(now, &[link(ip)]);
    node
}

/// Lets time pass and delivers all packets to all nodes. Returns when each node found which address, in milliseconds.
fn talk(start: Instant, ms: std::ops::Range<u64>, nodes: &mut [(Ipv4Addr, Core)]) -> Vec<(u64, usize, Multiaddr)> {
    let mut found = Vec::new();
    for ms in ms {
        let now = start + Duration::from_millis(ms);
        for n in 0..nodes.len() {
            while let Some(output) = nodes[n].1.next(now) {
                match output {
                    Output::Found(_, address) => found.push((ms, n, address)),
                    Output::Send(from, packet) => {
                        assert_eq!(from, link(nodes[n].0));
                        // The sender receives its own packet, too.
                        for (on, node) in nodes.iter_mut() {
                            assert!(node.on_packet(now, &link(*on), from.address, &packet));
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
    let mut nodes = [(ANN, node(start, ANN, 1)), (BOB, node(start, BOB, 2))];
    let found = talk(start, 0..300, &mut nodes);
    assert_eq!(found.iter().map(|(_, n, address)| (*n, address.clone())).collect::<Vec<_>>().len(), 2, "{found:?}");
    assert!(found.contains(&(found[0].0, 0, tcp(BOB, 4001))) || found.contains(&(found[0].0, 1, tcp(ANN, 4001))));
    for (_, node) in &mut nodes {
        node.connected(start, [PeerId::random()].into());
    }
    let again = talk(start, 300..120_000, &mut nodes);
    for node in 0..2 {
        assert!((1..=4).contains(&again.iter().filter(|(_, n, _)| *n == node).count()), "{again:?}");
    }
}

#[test]
fn late_node_is_discovered_at_once() {
    let start = Instant::now();
    let mut nodes = vec![(ANN, node(start, ANN, 1))];
    talk(start, 0..60_000, &mut nodes);
    nodes.push((BOB, node(start + 60 * SECOND, BOB, 2)));
    let found = talk(start, 60_000..60_300, &mut nodes);
    assert_eq!(found.len(), 2, "{found:?}");
}

#[test]
fn new_address_is_announced_unless_on_no_link() {
    let start = Instant::now();
    let mut nodes = [(ANN, node(start, ANN, 1)), (BOB, node(start, BOB, 2))];
    talk(start, 0..20_000, &mut nodes);
    let now = start + 20 * SECOND;
    nodes[0].1.listening(now, vec![tcp(ANN, 4002), tcp(Ipv4Addr::new(192, 168, 0, 1), 4002)]);
    let found = talk(start, 20_000..21_500, &mut nodes);
    assert_eq!(found.iter().map(|(_, n, address)| (*n, address)).collect::<Vec<_>>(), [(1, &tcp(ANN, 4002))]);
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
    assert!(matches!(&found[..], [Output::Found(_, address)] if *address == tcp(BOB, 1)), "{found:?}");
}

#[test]
fn reflector_is_believed_only_about_private_addresses_of_other_subnets() {
    let is_believed = |from: Ipv4Addr, hosts: &[&str]| {
        let now = Instant::now();
        let mut ann = node(now, ANN, 1);
        let addresses: Vec<_> = hosts.iter().map(|host| tcp(host.parse().unwrap(), 7650)).collect();
        assert!(ann.on_packet(now, &link(ANN), from.into(), &answer("far", PeerId::random(), &addresses)));
        std::iter::from_fn(|| ann.next(now)).any(|output| matches!(output, Output::Found(_, at) if at == addresses[0]))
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
            if matches!(output, Output::Found(_, address) if address == honest) {
                when.get_or_insert(ms - 3000);
            }
        }
    }
    assert!(when.is_some_and(|ms| ms < 5000), "{when:?}");
}

#[test]
fn quiet_links_send_at_the_same_moments() {
    let (start, links) = (Instant::now(), [link(ANN), Link { medium: Medium::Broadcast, ..link(ANN) }]);
    let mut ann = Core::new(start, PeerId::random(), 1);
    ann.listening(start, vec![tcp(ANN, 4001)]);
    ann.links(start, &links);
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
    let mut nodes = [(ANN, node(start, ANN, 1)), (BOB, node(start, BOB, 2))];
    talk(start, 0..20_000, &mut nodes);
    let now = start + 20 * SECOND;
    nodes[0].1.connected(now, [PeerId::random()].into());
    nodes[0].1.connected(now, BTreeSet::new());
    let found = talk(start, 20_000..20_300, &mut nodes);
    assert!(found.iter().any(|(_, n, _)| *n == 0), "{found:?}");
}

#[test]
fn idle_crowd_sends_few_packets_and_finds_a_newcomer() {
    const HOSTS: u32 = 60;
    let start = Instant::now();
    let host = |n: u32| Ipv4Addr::from(0x0a00_0001 + n);
    let mut nodes: Vec<_> = (0..HOSTS).map(|n| (host(n), node(start, host(n), n.into()))).collect();
    let all: BTreeSet<PeerId> = nodes.iter().map(|(_, node)| node.me).collect();
    for (_, node) in &mut nodes {
        node.connected(start, all.iter().copied().filter(|peer| *peer != node.me).collect());
    }
    let (mut now, mut packets) = (start, 0);
    while now < start + 140 * SECOND {
        for n in 0..nodes.len() {
            while let Some(output) = nodes[n].1.next(now) {
                let Output::Send(from, packet) = output else { continue };
                packets += u32::from(now > start + 20 * SECOND);
                nodes.iter_mut().for_each(|(on, node)| _ = node.on_packet(now, &link(*on), from.address, &packet));
            }
        }
        now = nodes.iter().filter_map(|(_, node)| node.deadline(now)).min().unwrap();
    }
    assert!((10..60).contains(&packets), "{packets} packets in 120 s");

    nodes.push((host(HOSTS), node(now, host(HOSTS), 99)));
    let found = talk(now, 0..1500, &mut nodes);
    let found_it = found.iter().filter(|(_, _, address)| *address == tcp(host(HOSTS), 4001)).count();
    let it_found = found.iter().filter(|(_, n, _)| *n == HOSTS as usize).count();
    assert!(found_it == HOSTS as usize && it_found >= 8, "{found_it} found it, and it found {it_found}");
}
