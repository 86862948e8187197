//! Messages without a valid signature that other messages vouch for. A peer that delivers them in good faith is not
//! charged.

use std::time::Duration;

use distchat_crdt::{Draft, Key, Keypair, Message, Timestamp, kind, sync::Input};

use crate::{
    liars::{talk, unsigned},
    world::{START_MS, World, room_id},
};

const SECOND: Duration = Duration::from_secs(1);
const YEAR_MS: u64 = 365 * 86_400_000;

fn liar() -> Keypair {
    Keypair::from_seed([99; 32])
}

/// A chain of `count` long messages without valid signatures, written from `from_ms` on, and a signed message of the
/// time `voucher_ms` that vouches for them. Newest first.
fn chain(count: u64, from_ms: u64, voucher_ms: u64) -> Vec<Message> {
    let mut chain: Vec<Message> = Vec::new();
    let draft = |seq, ms, prev, body| Draft {
        room: room_id(),
        seq,
        time: Timestamp::from_millis(ms),
        prev,
        seen: Vec::new(),
        kind: kind::TEXT,
        body,
    };
    for seq in 0..count {
        let prev = chain.last().map(Message::key);
        chain.push(unsigned(&draft(seq, from_ms + seq, prev, vec![b'x'; 16_000]), &liar()));
    }
    let voucher = draft(count, voucher_ms, chain.last().map(Message::key), b"voucher".to_vec());
    chain.push(voucher.sign(&liar()).unwrap());
    chain.reverse();
    chain
}

/// Gives the whole chain to host 0 only, connects host 1, and returns how long it takes until both are equal.
fn meet(world: &mut World, chain: &[Message]) -> Duration {
    for message in chain {
        world.give(0, std::slice::from_ref(message));
    }
    let before = world.message_counts()[1];
    world.gossip = false;
    world.connect(0, 1);
    let took = world.run_until_equal(SECOND * 120);
    assert!(world.message_counts()[1] >= before + chain.len() as u64);
    world.assert_no_offences();
    took
}

#[test]
fn chain_with_future_dated_voucher_syncs_quickly() {
    let mut world = World::new(2);
    let took = meet(&mut world, &chain(300, START_MS - 5000, START_MS + YEAR_MS));
    assert!(took < SECOND * 15, "took {took:?}");
}

#[test]
fn chain_with_voucher_amid_shared_messages_syncs_quickly() {
    let mut world = World::new(2);
    // So many shared messages that they are not listed key by key. Therefore the chain, of which host 1 holds nothing,
    // is found before the message that vouches for it.
    let shared = talk(&Keypair::from_seed([50; 32]), 2000);
    world.give(0, &shared);
    world.give(1, &shared);
    let own = talk(&Keypair::from_seed([51; 32]), 3);
    world.give(1, &own);
    let took = meet(&mut world, &chain(300, START_MS - 4_000_000, START_MS - 1_000_500));
    assert!(took < SECOND * 15, "took {took:?}");
}

#[test]
fn holder_of_referenced_unsigned_messages_is_not_charged() {
    let mut world = World::new(2);
    for message in &chain(300, START_MS - 5000, START_MS + YEAR_MS) {
        world.give(0, std::slice::from_ref(message));
    }
    world.connect(0, 1);
    world.run_for(Duration::from_millis(30));
    // The chain without the message that vouches for it. Host 0 holds these messages, and host 1 will request them.
    let named: Vec<Key> = (0..300).filter_map(|at| world.hosts[0].replica.room().index().select(at)).collect();
    let other = Keypair::from_seed([98; 32]);
    let peer = world.hosts[0].peer.clone();
    for (seq, seen) in named.chunks(8).enumerate() {
        let draft = Draft {
            room: room_id(),
            seq: 0,
            time: Timestamp::from_millis(START_MS + seq as u64),
            prev: None,
            seen: seen.to_vec(),
            kind: kind::TEXT,
            body: b"look at these".to_vec(),
        };
        let bytes = draft.sign(&other).unwrap().bytes().to_vec();
        for host in [0, 1] {
            world.input(host, Input::Frame { peer: peer.clone(), ticket: 0, bytes: bytes.clone() });
        }
        world.run_for(Duration::from_millis(500));
    }
    let took = world.run_until_equal(SECOND * 15);
    world.assert_no_offences();
    println!("took {took:?}");
}
