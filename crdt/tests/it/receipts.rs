//! Finding out which nodes have messages on disk.

use std::{sync::Arc, time::Duration};

use distchat_crdt::{
    AuthorId, Key, Keypair, Message, Room, Signature, Signer, Verifier,
    clock::Now,
    kind,
    sync::{Blob, Enter, Input, MAX_LOOKED_UP, Output, Peer, Replica, ReplicaConfig, Request, Response, proof},
};

use crate::world::{START_MS, World, room_id};

const SECOND: Duration = Duration::from_secs(1);

fn all_keys(world: &World, host: usize) -> Vec<Key> {
    let mut keys: Vec<Key> = world.hosts[host].stored.iter().map(Message::key).collect();
    keys.sort_unstable();
    keys
}

/// Five hosts that agree. Then the first writes a message and asks who has it.
fn said_among_five(write_time: impl Fn(usize) -> Duration) -> World {
    let mut world = World::new(5);
    world.connect_all();
    world.run_for(SECOND * 5);
    for (number, host) in world.hosts.iter_mut().enumerate() {
        host.write_time = write_time(number);
    }
    world.requests = 0;
    world.input(0, Input::WatchReceipts { of: Vec::new() });
    world.say(0, "where is it?");
    world
}

#[test]
fn receipt_is_not_requested_before_the_message_is_on_disk() {
    let mut world = said_among_five(|host| if host == 0 { SECOND * 4 } else { SECOND / 1000 });
    world.run_for(SECOND * 3);
    // The requests of one or two rounds.
    assert!(world.requests < 8, "{} requests", world.requests);
    assert!(!world.hosts[0].replica.delivered());
    world.run_for(SECOND * 2);
    assert!(world.hosts[0].replica.delivered());
}

#[test]
fn peers_whose_disks_are_slow_are_not_pestered() {
    let mut world = said_among_five(|host| if host == 0 { SECOND / 1000 } else { SECOND * 4 });
    world.run_for(SECOND * 3);
    assert!(!world.hosts[0].replica.delivered());
    assert!(world.requests < 80, "{} requests", world.requests);
    world.run_for(SECOND * 4);
    assert!(world.hosts[0].replica.delivered());
}

#[test]
fn receipts_are_counted_by_author() {
    let mut world = World::new(3);
    // The second author runs two processes.
    world.add_host_of(1);
    world.connect_all();
    world.run_for(SECOND * 5);
    world.input(0, Input::WatchReceipts { of: Vec::new() });
    world.say(0, "one");
    world.say(0, "two");
    world.run_for(SECOND * 5);
    let said: Vec<Key> = world.hosts[0].stored.iter().map(Message::key).collect();
    assert_eq!(said.len(), 2);
    let author = |host: usize| Signer::author(&world.hosts[host].keys);
    let mut others = vec![author(1), author(2)];
    others.sort_unstable();
    for key in &said {
        assert_eq!(world.hosts[0].replica.holders(*key).unwrap().collect::<Vec<_>>(), others);
    }
    for other in others {
        let told: Vec<Key> =
            world.hosts[0].receipts.iter().filter(|(author, _)| *author == other).map(|(_, key)| *key).collect();
        assert!(told.is_sorted_by(|a, b| a < b) && told.last() == said.last(), "{told:?}");
    }
    // Nobody asked for receipts on the second host.
    assert_eq!(world.hosts[1].replica.holders(said[0]).map(Iterator::count), Some(0));
    // The room does not hold this message, so it does not know who does.
    let unheard_of = Key { time: said[1].time, id: said[0].id };
    assert_eq!(world.hosts[0].replica.holders(unheard_of).map(Iterator::count), None);
}

#[test]
fn holders_of_earlier_messages_are_looked_up_by_key() {
    let mut world = World::new(3);
    world.connect_all();
    world.run_for(SECOND * 5);
    world.say(0, "one");
    world.say(1, "two");
    world.run_for(SECOND * 5);
    world.cut(0, 2);
    world.restart(0);
    world.cut(1, 2);
    world.say(1, "three");
    world.connect(0, 1);
    world.run_until_equal_of(&[0, 1], SECOND * 60);
    let of = all_keys(&world, 0);
    assert_eq!(of.len(), 3);
    let author = |host: usize| Signer::author(&world.hosts[host].keys);
    let second = author(1);
    let third = author(2);
    let holders = |world: &World| -> Vec<Vec<AuthorId>> {
        of.iter().map(|key| world.hosts[0].replica.holders(*key).unwrap().collect()).collect()
    };
    world.input(0, Input::WatchReceipts { of: of.clone() });
    world.run_for(SECOND);
    assert_eq!(holders(&world), vec![vec![second]; 3]);
    // A peer that connects later is asked too, and asked again if it first had to receive the messages.
    world.connect(0, 2);
    world.input(0, Input::WatchReceipts { of: of.clone() });
    world.run_for(SECOND * 9);
    let mut both = vec![second, third];
    both.sort_unstable();
    assert_eq!(holders(&world), vec![both; 3]);
    // Once all peers have confirmed everything, they are no longer asked.
    world.requests = 0;
    world.input(0, Input::WatchReceipts { of });
    assert_eq!(world.requests, 0);
    world.assert_no_offences();
}

#[test]
fn own_posts_do_not_use_up_receipt_lookups() {
    let mut world = World::new(2);
    for n in 0..MAX_LOOKED_UP {
        world.say(0, &format!("line {n}"));
    }
    world.run_for(SECOND);
    world.say(1, "the last line");
    world.connect_all();
    world.run_until_equal(SECOND * 60);
    let all = all_keys(&world, 0);
    world.input(0, Input::WatchReceipts { of: all.clone() });
    world.run_for(SECOND);
    assert!(all.iter().all(|key| world.hosts[0].replica.holders(*key).unwrap().count() == 1));
}

#[test]
fn receipt_lookups_are_bounded() {
    let mut world = World::new(2);
    for n in 0..MAX_LOOKED_UP + 10 {
        world.say(1, &format!("line {n}"));
    }
    world.connect_all();
    world.run_until_equal(SECOND * 60);
    let all = all_keys(&world, 0);
    let known =
        |world: &World| all.iter().filter(|key| world.hosts[0].replica.holders(**key).unwrap().count() == 1).count();
    world.input(0, Input::WatchReceipts { of: all.clone() });
    world.run_for(SECOND);
    assert_eq!(known(&world), MAX_LOOKED_UP);
    // Now peers are asked about the newly requested messages, and the others make room for them.
    world.input(0, Input::WatchReceipts { of: all[MAX_LOOKED_UP..].to_vec() });
    world.run_for(SECOND);
    assert_eq!(known(&world), MAX_LOOKED_UP);
    assert!(all[MAX_LOOKED_UP..].iter().all(|key| world.hosts[0].replica.holders(*key).unwrap().count() == 1));
    // Peers are asked about dropped messages again when these are requested again.
    for _ in 0..3 {
        for of in [&all[..MAX_LOOKED_UP], &all[10..]] {
            world.input(0, Input::WatchReceipts { of: of.to_vec() });
            world.run_for(SECOND);
            assert!(of.iter().all(|key| world.hosts[0].replica.holders(*key).unwrap().count() == 1));
        }
    }
    world.requests = 0;
    world.input(0, Input::WatchReceipts { of: all[10..].to_vec() });
    assert_eq!(world.requests, 0);
}

/// Accepts every signature.
struct AcceptAllVerifier;

impl Verifier for AcceptAllVerifier {
    fn verify(&self, _: &AuthorId, _: &[u8], _: &Signature) -> bool {
        true
    }
}

/// Receipts are kept for a limited number of authors. Further ones are not asked again and again.
#[test]
fn each_confirming_author_is_asked_once() {
    let keys = Keypair::from_seed([1; 32]);
    let me = Peer::new(b"me");
    let room = Room::new(room_id(), keys.author(), Arc::new(AcceptAllVerifier));
    let config = ReplicaConfig { me: me.clone(), handle: 1, signer: Arc::new(keys), seed: [3; 32], said: Vec::new() };
    let mut now = Now { wall_ms: START_MS, ..Now::default() };
    let mut replica = Replica::new(room, config, now);
    replica.handle(now, Input::Say { ticket: 0, said: vec![(kind::TEXT, b"where is it?".to_vec())] });
    replica.handle(now, Input::Committed { through: u64::MAX });
    for n in 0..20_000_u32 {
        now.mono += SECOND * 3;
        let mut author = [0; 32];
        author[..4].copy_from_slice(&n.to_be_bytes());
        let peer = Peer::new(&author);
        let enter = Enter {
            topic: room_id().topic(),
            handle: 1,
            proof: proof(&room_id(), &peer, &me),
            author: AuthorId(author),
            signature: Signature([0; 64]),
        };
        replica.handle(now, Input::Asked { peer: peer.clone(), ticket: 0, request: Request::Enter(enter) });
        let mut outputs = replica.handle(now, Input::WatchReceipts { of: Vec::new() });
        let mut asked = 0;
        while let Some(output) = outputs.pop() {
            if let Output::Ask { id, request: Request::Have(_), .. } = output {
                asked += 1;
                assert_eq!(asked, 1, "author {n}");
                let response = Some(Response::Have(Blob::cut(vec![1])));
                outputs.extend(replica.handle(now, Input::Answered { peer: peer.clone(), id, response }));
            }
        }
        replica.handle(now, Input::PeerDown(peer));
    }
}
