//! Forged mDNS records. Anybody on the network can claim that any peer is anywhere, in any host's name.

use std::{
    net::{Ipv4Addr, TcpListener},
    sync::atomic::{AtomicUsize, Ordering},
    thread,
    time::{Duration, Instant},
};

use distchat_hostile::Forger;
use distchat_tests::{
    Lan, PATIENCE,
    helpers::{chats::heavy, hostile::meanwhile_on},
    skip,
};
use libp2p::{Multiaddr, PeerId};
use tokio::time::sleep;

use super::{GROWTH, Memory, talk, warm_up};

/// How many forged records are sent.
const RECORDS: usize = 100_000;
/// How many of them are in a packet.
const AT_ONCE: usize = 20;

fn ip(lan: &Lan, host: usize) -> Ipv4Addr {
    lan.address(host).parse().unwrap()
}

/// Returns records of peers that do not exist, on one host.
fn forged(host: Ipv4Addr, ports: impl Iterator<Item = u16>) -> Vec<(PeerId, Multiaddr)> {
    ports.map(|port| (random_peer(), format!("/ip4/{host}/tcp/{port}").parse().unwrap())).collect()
}

/// Returns a peer id in the format for an Ed25519 key.
fn random_peer() -> PeerId {
    let mut bytes = [0; 38];
    bytes[..6].copy_from_slice(&[0, 36, 8, 1, 18, 32]);
    bytes[6..].copy_from_slice(&PeerId::random().to_bytes()[2..34]);
    PeerId::from_bytes(&bytes).unwrap()
}

/// Whether an mDNS socket of a host has a backlog.
fn has_unread_packets(lan: &Lan, host: usize) -> bool {
    let sockets = lan.on(host, || std::fs::read_to_string("/proc/thread-self/net/udp")).unwrap();
    let mut rows = sockets.lines().map(|row| row.split_whitespace().collect::<Vec<_>>());
    rows.any(|row| {
        let is_mdns = row[1].ends_with(&format!(":{:04X}", 5353));
        let queue_is_empty = row[4].ends_with(":00000000");
        is_mdns && !queue_is_empty
    })
}

#[test]
#[ignore = "slow"]
fn hundred_thousand_forged_records_do_not_block_discovery() {
    let Some(lan) = skip::lan_or_skip(4) else {
        return;
    };
    let _alone = heavy();
    let start = |host: usize, name| lan.host(host).chat(name).room("general").start();
    let ann = start(0, "ann");
    let cid = start(1, "cid");
    ann.wait_peers(1);
    warm_up(&cid, &ann);
    let memory = Memory::of(&ann);
    let sent = AtomicUsize::new(0);
    let by = ip(&lan, 3);
    let wait_sent = |records| {
        let deadline = Instant::now() + 5 * PATIENCE;
        while sent.load(Ordering::Relaxed) < records {
            assert!(Instant::now() < deadline, "the flood has dried up");
            thread::sleep(Duration::from_millis(20));
        }
    };
    let flood = async {
        // In the name of every possible host, except those that exist.
        let hosts = (5..=254).map(|n| Ipv4Addr::new(10, 77, 0, n));
        let forgers: Vec<_> = hosts.map(|host| (host, Forger::of(host, by).unwrap())).collect();
        for n in 0..usize::MAX {
            let (host, forger) = &forgers[n % forgers.len()];
            let first = 1 + (n * AT_ONCE % 60_000) as u16;
            forger.tell(&forged(*host, first..first + AT_ONCE as u16)).unwrap();
            sent.fetch_add(AT_ONCE, Ordering::Relaxed);
            sleep(Duration::from_millis(1)).await;
            // On a busy machine, the kernel would drop real and forged packets alike before a node sees them.
            while n % 8 == 0 && (0..3).any(|host| has_unread_packets(&lan, host)) {
                sleep(Duration::from_millis(5)).await;
            }
        }
    };
    meanwhile_on(&lan, 3, flood, || {
        wait_sent(RECORDS / 4);
        let bob = start(2, "bob");
        bob.wait_peers(2);
        talk(&bob, &ann, "met in the flood", 200);
        talk(&ann, &bob, "and answered", 200);
        wait_sent(RECORDS);
        talk(&cid, &ann, "afterwards", 10);
    });
    memory.peak_is_within(GROWTH);
}

#[test]
#[ignore = "slow"]
fn host_announced_for_hundreds_of_peers_is_not_flooded() {
    let Some(lan) = skip::lan_or_skip(3) else {
        return;
    };
    let ann = lan.host(0).chat("ann").room("general").start();
    let by = ip(&lan, 1);
    let victim = ip(&lan, 2);
    let listener = lan.on(2, || TcpListener::bind((victim, 7000))).unwrap();
    listener.set_nonblocking(true).unwrap();
    let forge = async {
        let forger = Forger::of(victim, by).unwrap();
        loop {
            forger.tell(&forged(victim, std::iter::repeat_n(7000, AT_ONCE))).unwrap();
            sleep(Duration::from_millis(20)).await;
        }
    };
    let mut came = 0;
    meanwhile_on(&lan, 1, forge, || {
        let mut left = PATIENCE;
        // Watch for eight seconds after the first connection. This is how long the test observes, not a wait for
        // something.
        while !left.is_zero() {
            while listener.accept().is_ok() {
                if came == 0 {
                    left = Duration::from_secs(8);
                }
                came += 1;
            }
            left = left.saturating_sub(Duration::from_millis(10));
            thread::sleep(Duration::from_millis(10));
        }
    });
    assert!((1..=8).contains(&came), "{came} connections: {}", ann.report());
}
