//! An honest peer among many identities of one attacker is heard within a bounded time, whatever the attacker does.

use std::time::Duration;

use distchat_crdt::{
    Keypair, Message,
    sync::{Blob, List, Page, Response},
};

use crate::{
    liars::{greeting_that_claims_more, talk},
    world::World,
};

const SECOND: Duration = Duration::from_secs(1);
const SYBILS: usize = 40;

/// Two hosts that gossip does not reach.
fn two_without_gossip() -> World {
    let mut world = World::new(2);
    world.gossip = false;
    world
}

/// Connects many identities of one attacker to the hosts. Each answers a request with a single new message, as late as
/// it can, and always has another one.
fn besiege(world: &mut World, hosts: &[usize]) {
    let mut trickle = talk(&Keypair::from_seed([97; 32]), 20_000).into_iter();
    world.liar_delay = SECOND * 14;
    world.falsify = Some(Box::new(move |_, response| match response {
        Response::Page(_) => {
            let messages = Blob::cut(trickle.next().as_ref().map_or(&[][..], Message::bytes).to_vec());
            Response::Page(Page { done: 0, messages, cuts: List::default(), lacks: Blob::default() })
        }
        Response::Hello(greeting) => greeting_that_claims_more(greeting),
        other => other,
    }));
    for _ in 0..SYBILS {
        let liar = world.add_host();
        world.liars.push(liar);
        for host in hosts {
            world.connect(*host, liar);
        }
    }
}

/// Lets host 1 write a message, and returns how long it takes to reach host 0.
fn time_until_heard(world: &mut World, limit: Duration) -> Duration {
    world.say(1, "let me in");
    let author = world.hosts[1].replica.room().own_author();
    let count = |world: &World, host: usize| {
        world.hosts[host].replica.room().authors().get(&author).map_or(0, distchat_crdt::AuthorLog::count)
    };
    let mut waited = Duration::ZERO;
    while count(world, 0) < count(world, 1) {
        assert!(waited < limit, "not heard after {limit:?}");
        world.run_for(SECOND);
        waited += SECOND;
    }
    waited
}

#[test]
fn established_peer_syncs_amid_sybils() {
    let mut world = two_without_gossip();
    world.connect(0, 1);
    world.run_for(SECOND);
    besiege(&mut world, &[0, 1]);
    world.run_for(SECOND * 10);
    for _ in 0..5 {
        time_until_heard(&mut world, SECOND * 90);
    }
}

#[test]
fn new_peer_syncs_amid_sybils_eventually() {
    let mut world = two_without_gossip();
    besiege(&mut world, &[0, 1]);
    world.run_for(SECOND * 10);
    world.connect(0, 1);
    for _ in 0..2 {
        time_until_heard(&mut world, SECOND * 400);
    }
}
