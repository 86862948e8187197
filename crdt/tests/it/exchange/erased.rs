//! For an erased message, a peer sends the erasure. That is no offence, however often it happens.

use std::time::Duration;

use distchat_crdt::{Message, kind, sync::Input};

use crate::world::World;

/// Returns a world in which host 0 has said and erased so many texts.
fn world_with_erased(count: usize) -> World {
    let mut world = World::new(2);
    let said = (0..count).map(|number| (kind::TEXT, format!("secret {number}").into_bytes())).collect();
    world.input(0, Input::Say { ticket: 0, said });
    world.run_for(Duration::from_secs(1));
    let erasures = world.hosts[0].stored.iter().filter_map(Message::erasure_body);
    let said = erasures.map(|body| (kind::ERASURE, body)).collect();
    world.input(0, Input::Say { ticket: 0, said });
    world.run_for(Duration::from_secs(1));
    world
}

#[test]
fn newcomer_gets_thousands_of_erased_messages_without_their_texts() {
    for count in [1, 10_000] {
        let mut world = world_with_erased(count);
        world.connect(0, 1);
        // A peer that is taken for a liar is left alone for a minute.
        world.run_until_equal(Duration::from_secs(20));
        world.assert_no_offences();
        assert_eq!(world.message_counts()[1], 2 * count as u64);
        assert!(world.hosts[1].stored.iter().all(|message| !message.body().starts_with(b"secret")));
    }
}

#[test]
fn hole_is_filled_by_the_erasure_of_its_message() {
    let mut world = World::new(2);
    world.connect(0, 1);
    world.run_for(Duration::from_secs(5));
    world.gossip = false;
    world.say(0, "secret");
    world.run_for(Duration::from_millis(50));
    let body = world.hosts[0].stored[0].erasure_body().unwrap();
    world.gossip = true;
    world.input(0, Input::Say { ticket: 0, said: vec![(kind::TEXT, b"next".to_vec())] });
    world.input(0, Input::Say { ticket: 0, said: vec![(kind::ERASURE, body)] });
    world.run_until_equal(Duration::from_secs(20));
    world.assert_no_offences();
    assert_eq!(world.hosts[1].replica.room().missing(), 0);
}
