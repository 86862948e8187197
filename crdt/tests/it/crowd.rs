//! What a message costs where everybody is connected to everybody, and how soon a lost frame is made up for there.

use std::{collections::BTreeSet, time::Duration};

use distchat_crdt::{
    clock::Now,
    sync::{Greeting, Input, List, Output, Peer, Replica, Response, RoomGreeting},
};

use crate::world::World;

/// The longest time between two rounds of a room that has changed, and a little more.
const ROUND: Duration = Duration::from_millis(2600);

/// Hosts that have all met. The ring has the order of their numbers.
fn crowd(hosts: usize) -> World {
    let mut world = World::new(hosts);
    world.crowd = true;
    world.connect_all();
    world.run_for(Duration::from_secs(6));
    world.requests = 0;
    world
}

#[test]
fn message_costs_each_host_as_much_in_a_larger_crowd() {
    for hosts in [12, 48] {
        let mut world = crowd(hosts);
        world.say(0, "hello");
        world.run_for(Duration::from_secs(20));
        assert!(world.all_equal());
        assert!(world.requests <= 2 * hosts + 2, "{} requests of {hosts} hosts", world.requests);
    }
}

#[test]
fn receipts_of_a_crowd_replace_the_hellos_of_the_author() {
    let mut world = crowd(30);
    world.say(0, "hello");
    world.input(0, Input::WatchReceipts { of: Vec::new() });
    world.run_for(Duration::from_millis(200));
    assert_eq!(world.hosts[0].receipts.len(), 29);
    world.run_for(Duration::from_secs(20));
    assert!(world.requests <= 2 * 30 + 8, "{} requests", world.requests);
    assert!(world.hosts.iter().all(|host| host.replica.is_settled()));
}

#[test]
fn lost_frame_is_made_up_for_within_a_round() {
    let mut world = crowd(30);
    for host in [1, 7, 20, 29] {
        world.without_gossip = [host].into();
        world.say(0, "hello");
        world.run_until_equal(ROUND);
        world.run_for(Duration::from_secs(40));
    }
}

#[test]
fn frame_that_most_of_a_crowd_lose_is_made_up_for_within_three_rounds() {
    for without_gossip in [10..20, 1..30] {
        let mut world = crowd(30);
        world.without_gossip = without_gossip.collect();
        world.say(0, "hello");
        world.run_until_equal(3 * ROUND);
    }
}

#[test]
fn author_finds_a_peer_whose_neighbours_are_silent() {
    let mut world = crowd(30);
    world.liars = vec![9, 11];
    world.without_gossip = [10].into();
    world.say(0, "hello");
    world.run_until_equal(Duration::from_secs(45));
}

#[test]
fn sync_that_overtakes_gossip_costs_no_further_hellos() {
    let mut world = crowd(30);
    world.without_gossip = [15].into();
    world.say(0, "hello");
    world.run_until_equal(ROUND);
    let peer = world.hosts[0].peer.clone();
    let bytes = world.hosts[0].stored[0].bytes().to_vec();
    world.input(15, Input::Frame { peer, ticket: 0, bytes });
    world.run_for(Duration::from_secs(18));
    let sessions = world.hosts[15].synced.len();
    let first_meetings = 29;
    let max_later_sessions = 4;
    assert!(sessions <= first_meetings + max_later_sessions, "{sessions} sessions");
}

#[test]
fn replica_that_awaits_gossip_is_settled_once_it_is_alone() {
    let mut world = crowd(12);
    world.without_gossip = [5].into();
    world.say(0, "hello");
    world.run_until_equal(ROUND);
    for other in (0..12).filter(|other| *other != 5) {
        world.cut(5, other);
    }
    world.run_for(Duration::from_secs(60));
    assert!(world.hosts[5].replica.is_settled());
}

#[test]
fn replicas_with_one_rhythm_greet_the_same_peer_together_and_all_in_time() {
    // Hosts 0 and 1 stand for two rooms of one node: they have the same peers, and different pasts.
    let mut world = World::new(8);
    for room in 0..2 {
        world.hosts[room].replica.set_rhythm(Some(77_777));
        for peer in 2..8 {
            world.connect(room, peer);
        }
        world.run_for(Duration::from_secs(7));
    }
    let start = world.now(0);
    let one = next_hellos(&mut world.hosts[0].replica, start);
    let other = next_hellos(&mut world.hosts[1].replica, start);
    assert_eq!(one, other);
    assert!(one.windows(2).all(|pair| pair[1].at - pair[0].at == Duration::from_secs(30)));
    let greeted: BTreeSet<&Peer> = one.iter().map(|hello| &hello.to).collect();
    assert_eq!(greeted.len(), 6);
}

#[derive(Debug, PartialEq)]
struct SentHello {
    at: Duration,
    to: Peer,
}

/// Runs a replica for 100 rounds, and answers each hello with "equal".
fn next_hellos(replica: &mut Replica, start: Now) -> Vec<SentHello> {
    let mut hellos = Vec::new();
    for _ in 0..100 {
        let mono = replica.next_deadline().unwrap();
        let now = Now { mono, wall_ms: start.wall_ms + (mono - start.mono).as_millis() as u64 };
        let [Output::Ask { peer, id, .. }] = &replica.handle(now, Input::Tick)[..] else {
            unreachable!("a round sends exactly one hello")
        };
        let equal = Response::Hello(Greeting { clock: now.wall_ms, rooms: List::cut(vec![RoomGreeting::Equal(0)]) });
        replica.handle(now, Input::Answered { peer: peer.clone(), id: *id, response: Some(equal) });
        hellos.push(SentHello { at: mono, to: peer.clone() });
    }
    hellos
}
