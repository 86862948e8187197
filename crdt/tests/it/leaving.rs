//! Peers that leave the room, while their programs run on and their connections stay open.

use std::time::Duration;

use distchat_crdt::sync::SyncState;

use crate::world::World;

const SECOND: Duration = Duration::from_secs(1);

/// Two hosts in a room. The second one leaves it, and then the first one writes a message.
fn left() -> World {
    let mut world = World::new(2);
    world.connect(0, 1);
    world.say(1, "good night");
    world.run_until_equal(SECOND);
    world.run_for(SECOND * 5);
    assert_eq!(world.hosts[0].replica.peers().count(), 1);
    world.set_away(1, true);
    world.say(0, "good night");
    world
}

#[test]
fn departed_peer_is_neither_asked_nor_counted() {
    let mut world = left();
    world.run_for(SECOND * 5);
    let now = world.now(0);
    let host = &world.hosts[0].replica;
    assert_eq!((host.peers().count(), host.sync_state()), (0, SyncState::Alone));
    assert_eq!(host.clock_offset_ms(now, &world.hosts[1].peer), None);
    assert!(host.is_settled());
    world.requests = 0;
    world.run_for(SECOND * 300);
    assert_eq!(world.requests, 0);
    // It comes back, and both learn what the other one has said.
    world.set_away(1, false);
    world.run_until_equal(SECOND);
    world.run_for(SECOND);
    assert!(world.hosts.iter().all(|host| host.replica.peers().count() == 1));
    world.assert_no_offences();
}

#[test]
fn an_answer_from_before_the_return_does_not_count() {
    let mut world = left();
    // Host 1 asks nothing by itself, and its refusals take a while.
    world.liars = vec![1];
    world.liar_delay = SECOND * 5;
    world.run_for(SECOND * 4);
    world.set_away(1, false);
    world.run_for(SECOND);
    assert_eq!(world.hosts[0].replica.peers().count(), 1);
    world.run_for(SECOND * 10);
    assert_eq!(world.hosts[0].replica.peers().count(), 1, "it was refused before the other one came back");
    world.assert_no_offences();
}
