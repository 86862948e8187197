use std::{
    net::IpAddr,
    time::{Duration, Instant},
};

use distchat_crdt::{Keypair, RoomId, Zip215, sync::List};
use libp2p::{Multiaddr, identity};

use super::wire::{Record, Update};
use super::*;
use crate::net::sync::codec::{decode, encode};

const ROOM: RoomId = RoomId([7; 32]);
const NOW_MS: u64 = 1_790_000_000_000;

struct TestMember {
    peer: PeerId,
    table: MemberTable,
}

/// Nodes in one room. Node n has the nick `n`.
struct Group {
    nodes: Vec<TestMember>,
    now: Instant,
    requests: usize,
}

impl Group {
    fn new(count: u8) -> Self {
        let node = |n| {
            let peer = PeerId::random();
            let mut table = MemberTable::new(peer);
            table.set_identity(1, ROOM, Arc::new(Keypair::from_seed([n; 32])), &n.to_string());
            TestMember { peer, table }
        };
        Self { nodes: (0..count).map(node).collect(), now: Instant::now(), requests: 0 }
    }

    fn connect(&mut self, a: usize, b: usize) {
        for (at, other) in [(a, b), (b, a)] {
            let peer = self.nodes[other].peer;
            self.nodes[at].table.connected(self.now, peer, IpAddr::from([10, 0, 0, other as u8]));
            self.nodes[at].table.entered(1, peer);
        }
    }

    fn settle(&mut self) {
        for _ in 0..100 {
            self.now += Duration::from_secs(1);
            for n in 0..self.nodes.len() {
                let from = self.nodes[n].peer;
                for (to, updates) in self.nodes[n].table.take_due(self.now, NOW_MS) {
                    let frame = encode(&updates).unwrap();
                    assert!(frame.len() <= MAX_FRAME);
                    let updates: Updates = decode(&frame[4..]).unwrap();
                    let receiver = self.nodes.iter_mut().find(|node| node.peer == to).unwrap();
                    let mut accepted = Vec::new();
                    for update in updates.into_inner() {
                        accepted.push(receiver.table.apply(1, from, update).is_some());
                    }
                    self.nodes[n].table.on_response(self.now, &to, &accepted);
                    self.requests += 1;
                }
            }
        }
        assert!(self.nodes.iter().all(|node| !node.table.is_busy()), "updates never end");
    }

    fn nicks(&self, at: usize, now_ms: u64) -> Vec<String> {
        let present = self.nodes[at].table.present(1, now_ms).into_iter();
        let mut nicks: Vec<_> = present.map(|member| String::from_utf8(member.nick).unwrap()).collect();
        nicks.sort();
        nicks.dedup();
        nicks
    }
}

#[test]
fn hub_relays_arrivals_changes_and_departures() {
    let mut group = Group::new(3);
    for n in 1..3 {
        group.connect(0, n);
    }
    group.settle();
    assert_eq!(group.nicks(1, NOW_MS), ["0", "2"]);
    assert_eq!(group.nicks(1, NOW_MS + 25 * 3_600_000), ["0"], "the relayed record has expired");

    group.nodes[2].table.set_identity(1, ROOM, Arc::new(Keypair::from_seed([2; 32])), "two");
    group.settle();
    assert_eq!(group.nicks(1, NOW_MS), ["0", "two"]);

    let gone = group.nodes[2].peer;
    group.nodes[0].table.disconnected(&gone);
    group.settle();
    assert_eq!(group.nicks(1, NOW_MS), ["0"]);
}

#[test]
fn crowd_has_the_peers_that_everybody_is_connected_to() {
    let mut group = Group::new(13);
    for a in 0..12 {
        for b in 0..a {
            group.connect(a, b);
        }
    }
    group.connect(0, 12);
    group.settle();
    assert_eq!(group.nodes[1].table.crowd(1).unwrap().len(), 11);
    let leaf = group.nodes[12].peer;
    assert!(group.nodes[0].table.crowd(1).is_none_or(|crowd| !crowd.contains(&leaf)));
}

#[test]
fn isolated_clients_of_several_servers_are_no_crowd() {
    let mut group = Group::new(25);
    group.nodes.sort_by_key(|node| node.peer);
    let servers = [0, 5, 10, 15, 20];
    for a in &servers {
        for b in servers.iter().filter(|b| *b < a) {
            group.connect(*a, *b);
        }
    }
    group.settle();
    for client in (0..25).filter(|n| n % 5 != 0) {
        for server in &servers {
            group.connect(*server, client);
        }
    }
    group.settle();
    assert!(group.nodes.iter_mut().all(|node| node.table.crowd(1).is_none()));
}

#[test]
fn hub_relays_more_records_than_fit_a_frame() {
    let mut group = Group::new(60);
    for n in 1..60 {
        group.connect(0, n);
    }
    group.settle();
    assert_eq!(group.nicks(7, NOW_MS).len(), 59);
}

#[test]
fn newcomer_to_a_full_mesh_costs_few_requests_for_each_member() {
    let mut group = Group::new(31);
    for a in 0..30 {
        for b in 0..a {
            group.connect(a, b);
        }
    }
    group.settle();
    group.requests = 0;
    for n in 0..30 {
        group.connect(30, n);
    }
    group.settle();
    assert!(group.requests <= 8 * 30, "{} requests", group.requests);
}

#[test]
fn peer_connected_by_address_is_introduced_to_members_that_do_not_watch() {
    let mut group = Group::new(8);
    for a in 0..7 {
        for b in 0..a {
            group.connect(a, b);
        }
    }
    group.settle();
    group.connect(6, 7);
    group.settle();
    assert!(!group.nicks(0, NOW_MS).contains(&"7".to_owned()), "node 0 watches others");
    let far = group.nodes[7].peer;
    group.nodes[6].table.tick([far].into());
    group.settle();
    assert!(group.nicks(0, NOW_MS).contains(&"7".to_owned()));
}

#[test]
fn member_that_rejoins_gets_the_records_again() {
    let mut group = Group::new(3);
    for n in 1..3 {
        group.connect(0, n);
    }
    group.settle();
    let hub = group.nodes[0].peer;
    group.nodes[1].table.close(1);
    group.nodes[1].table.set_identity(1, ROOM, Arc::new(Keypair::from_seed([1; 32])), "1");
    group.nodes[1].table.entered(1, hub);
    group.settle();
    assert_eq!(group.nicks(1, NOW_MS), ["0", "2"]);
}

fn example() -> Record {
    let peer = identity::Keypair::ed25519_from_bytes([3; 32]).unwrap().public().to_peer_id();
    let address: Multiaddr = "/ip4/192.168.1.5/tcp/7650".parse().unwrap();
    Record::sign(&ROOM, &Keypair::from_seed([1; 32]), peer, NOW_MS, b"ann", &[address]).unwrap()
}

#[test]
fn record_is_valid_only_unchanged_and_in_its_room() {
    let record = example();
    let verifier = Zip215::new([0; 32]);
    assert_eq!(Record::verify(&ROOM, &verifier, record.signed.clone()).as_ref(), Some(&record));
    assert_eq!(Record::verify(&RoomId([8; 32]), &verifier, record.signed.clone()), None);
    let frame = encode(&record.signed).unwrap();
    for at in 4..frame.len() {
        let mut changed = frame.clone();
        changed[at] ^= 1;
        let verified = decode(&changed[4..]).ok().and_then(|signed| Record::verify(&ROOM, &verifier, signed));
        // The first byte is the array's head, which is not signed.
        assert!(verified.is_none_or(|verified| at == 4 && verified == record), "byte {at}");
    }
}

#[test]
fn update_is_encoded_as_the_protocol_says() {
    let records = List::cut(vec![example().signed]);
    let update =
        Update { topic: ROOM.topic(), reset: true, resend: false, watch: true, records, gone: List::default() };
    let frame: String = encode(&Updates::cut(vec![update])).unwrap().iter().map(|byte| format!("{byte:02x}")).collect();
    let protocol = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../PROTOCOL.md")).unwrap();
    assert!(protocol.split_whitespace().collect::<String>().contains(&frame), "{frame}");
}
