//! One honest peer among a thousand that are all the same attacker. What it says still arrives.

use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::atomic::{AtomicUsize, Ordering},
};

use distchat_crdt::{Keypair, RoomId, RoomName, sync::Request};
use distchat_hostile::{Answers, Member};
use distchat_tests::{
    PATIENCE,
    helpers::{
        chats::{heavy, tcp_address},
        hostile::{meanwhile, meanwhile_on},
        wait::settle_with_holes,
    },
    skip,
};
use futures::future::join_all;
use tokio::time::sleep;

use super::{Scene, liars::a_tree_without_end, talk, wait_connections};

const ADDRESSES: u8 = 20;
const OF_EACH: usize = 50;
const MOST_OF_EACH: usize = 4 * OF_EACH;
const ALL: usize = ADDRESSES as usize * OF_EACH;

/// Connects with a thousand identities from twenty addresses. Each enters the room, takes part in its gossip, and
/// claims to hold what nobody else has. Asked for that, half of them answer without end, and the others not at all.
async fn besiege(node: SocketAddr, own: impl Fn(u8) -> Ipv4Addr, tried: &AtomicUsize, entered: &AtomicUsize) {
    let room = RoomId::of(&RoomName::parse("general").unwrap());
    let addresses = (0..ADDRESSES).map(|address| {
        let own = IpAddr::from(own(address));
        async move {
            let mut members = Vec::new();
            // One after the other, because the node does not begin more handshakes at once.
            for n in 0..MOST_OF_EACH {
                // How many the node turns away depends on their order, so further ones make up for those.
                let are_enough = n >= OF_EACH && entered.load(Ordering::Relaxed) >= ALL / 2;
                if are_enough {
                    break;
                }
                let lie = a_tree_without_end();
                let answers = Answers::of(room, &Keypair::from_seed(rand::random()), move |request| {
                    if n % 2 == 0 && matches!(request, Request::Nodes(_)) { None } else { lie(request) }
                });
                let member = Member::answering_from(Some(own), node, answers).await;
                tried.fetch_add(1, Ordering::Relaxed);
                let Ok(member) = member else { continue };
                let Ok(gossip) = member.gossip().await else { continue };
                entered.fetch_add(1, Ordering::Relaxed);
                members.push((member, gossip));
            }
            members
        }
    });
    let _members = join_all(addresses).await;
    sleep(2 * PATIENCE).await;
}

#[test]
#[ignore = "slow"]
fn honest_peer_syncs_among_a_thousand_sybils() {
    let Scene { _alone, _machine, ann, mut bob, node, memory: _ } = Scene::begin();
    let tried = AtomicUsize::new(0);
    let entered = AtomicUsize::new(0);
    meanwhile(besiege(node, |n| Ipv4Addr::new(127, 0, 1, n + 1), &tried, &entered), || {
        wait_connections("have entered", &entered, ALL / 2);
        talk(&bob, &ann, "during the siege", 200);
        // Bob was away, and says something before he is connected to anybody.
        bob.stop();
        bob.restart();
        bob.say("said before anybody was met");
        ann.wait_text("said before anybody was met");
        talk(&ann, &bob, "and back", 100);
        settle_with_holes(&[&ann, &bob]);
        wait_connections("have tried", &tried, ALL);
        eprintln!("{entered:?} of {tried:?} have entered");
        talk(&bob, &ann, "among all of them", 100);
        settle_with_holes(&[&ann, &bob]);
    });
}

/// Bob must be found by multicast, and be let in, while the attackers are already there.
#[test]
#[ignore = "slow"]
fn newcomer_syncs_on_a_lan_of_a_thousand_sybils() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let _alone = heavy();
    let own = |n: u8| Ipv4Addr::new(10, 77, 0, 100 + n);
    let add: Vec<_> = (0..ADDRESSES).map(|n| format!("address add {}/24 dev eth0", own(n))).collect();
    lan.ip(2, &add.join("\n"));
    let mut bob = lan.host(1).chat("bob").room("general").start();
    for n in 0..300 {
        bob.say(&format!("said alone {n}"));
    }
    bob.wait_text("said alone 299");
    bob.stop();
    let ann = lan.host(0).chat("ann").room("general").start();
    let tried = AtomicUsize::new(0);
    let entered = AtomicUsize::new(0);
    meanwhile_on(&lan, 2, besiege(tcp_address(&ann), own, &tried, &entered), || {
        wait_connections("have entered", &entered, ALL / 2);
        bob.restart();
        ann.wait_text("said alone 299");
        settle_with_holes(&[&ann, &bob]);
        talk(&bob, &ann, "during the siege", 200);
        wait_connections("have tried", &tried, ALL);
        eprintln!("{entered:?} of {tried:?} have entered");
        talk(&ann, &bob, "among all of them", 100);
        settle_with_holes(&[&ann, &bob]);
    });
}
