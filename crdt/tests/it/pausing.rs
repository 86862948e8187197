//! A replica that accepts no messages for a while, and then continues where it was.

use std::time::Duration;

use distchat_crdt::{
    Keypair,
    sync::{Input, SyncState},
};

use crate::{liars::talk, world::World};

const SECOND: Duration = Duration::from_secs(1);

/// Three hosts: the first is paused, the second holds messages that the first lacks, and the third lacks those that the
/// first holds.
fn paused() -> World {
    let mut world = World::new(3);
    world.give(0, &talk(&Keypair::from_seed([51; 32]), 200));
    world.give(1, &talk(&Keypair::from_seed([52; 32]), 300));
    world.input(0, Input::Pause(true));
    world.connect(0, 1);
    world.connect(0, 2);
    world
}

#[test]
fn paused_replica_serves_and_accepts_nothing() {
    let mut world = paused();
    world.run_for(60 * SECOND);
    assert_eq!(world.message_counts(), [200, 500, 200], "what it has is anybody's, what others have is not for it");
    world.say(1, "live");
    world.run_for(10 * SECOND);
    assert_eq!(world.message_counts(), [200, 501, 200], "gossip is not passed on by who cannot keep it");
    world.assert_no_offences();
}

#[test]
fn resumed_replica_catches_up_at_once() {
    let mut world = paused();
    world.run_for(300 * SECOND);
    world.input(0, Input::Pause(false));
    let took = world.run_until_equal_of(&[0, 1], 5 * SECOND);
    assert!(took < 2 * SECOND, "{took:?}");
    // The third host only learns of the messages through the first host's rounds, so it takes a little longer.
    world.run_until_equal(60 * SECOND);
    assert_eq!(world.message_counts(), [500; 3]);
    world.assert_no_offences();
}

#[test]
fn paused_replica_does_not_claim_to_be_in_sync() {
    let state = |world: &World| world.hosts[0].replica.sync_state();
    let mut world = World::new(2);
    world.connect(0, 1);
    world.run_for(5 * SECOND);
    assert_eq!(state(&world), SyncState::InSync);
    world.input(0, Input::Pause(true));
    world.say(1, "missed");
    world.run_for(5 * SECOND);
    assert_eq!(world.message_counts(), [0, 1]);
    assert_eq!(state(&world), SyncState::Comparing);
    world.input(0, Input::Pause(false));
    world.run_for(5 * SECOND);
    assert_eq!(world.message_counts(), [1, 1]);
    assert_eq!(state(&world), SyncState::InSync);
}

#[test]
fn pause_aborts_the_running_session() {
    let mut world = World::new(2);
    world.give(1, &talk(&Keypair::from_seed([52; 32]), 5000));
    world.connect(0, 1);
    while world.message_counts()[0] == 0 {
        world.run_for(Duration::from_millis(1));
    }
    world.input(0, Input::Pause(true));
    let [held, _] = world.message_counts()[..] else { unreachable!() };
    world.run_for(30 * SECOND);
    assert_eq!(world.message_counts()[0], held);
    assert_eq!(world.hosts[0].replica.sync_state(), SyncState::Comparing, "it is not catching up");
    world.input(0, Input::Pause(false));
    world.run_until_equal(10 * SECOND);
    world.assert_no_offences();
}

/// An offer is a whole page. A peer that cannot take it must not be sent another one every second.
#[test]
fn offers_to_a_paused_peer_back_off() {
    let mut world = paused();
    world.run_for(10 * SECOND);
    let in_ten = world.hosts[1].refused;
    world.run_for(290 * SECOND);
    let in_300 = world.hosts[1].refused;
    assert!((2..=6).contains(&in_ten) && in_300 <= in_ten + 14, "{in_ten} {in_300}");
}

#[test]
fn peer_that_takes_nothing_is_not_offered_the_same_for_ever() {
    let mut world = World::new(2);
    let all = talk(&Keypair::from_seed([53; 32]), 1000);
    let length: usize = all.iter().map(|message| message.bytes().len()).sum();
    world.give(0, &all);
    world.give(1, &all[990..]);
    world.input(1, Input::Pause(true));
    world.connect(0, 1);
    world.run_for(600 * SECOND);
    assert!(world.hosts[0].offered < 20 * length, "{} times", world.hosts[0].offered / length);
    world.assert_no_offences();
}
