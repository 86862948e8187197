//! A relay joins the private room of two offices and nothing else, and takes nothing from those who share a LAN.

use distchat_tests::{
    Chat,
    Nat::{self, Preserving, Symmetric},
    helpers::{chats::talk, command::run},
    skip,
};

use super::{converse, pair, pass_file, wait_routes, wait_warning};

fn enter(chats: &[&Chat], room: &str) {
    for chat in chats {
        chat.send(&format!("/join {room}"));
        assert_eq!(chat.ask("/fingerprint", "fingerprint")["room"], room);
    }
}

/// A script whose profile has a private room starts a public one only with a yes.
fn start_public_room(chats: &[&Chat], room: &str) {
    for chat in chats {
        run(chat.launch(), &["send", room, "--yes", "hungry"]);
    }
    enter(chats, room);
}

/// Ann and Cem are in one office, Bob is in the other. Bob's `general` has no home yet, so it would take anybody on a LAN.
fn general_stays_apart(nat: Nat, route: &str) {
    let Some(net) = skip::internet_or_skip(&[(Preserving, 2), (nat, 2)]) else { return };
    let relay = net.relay(&[]);
    let launch = |host, name| net.host(host).chat(name).room("general");
    let mut ann = launch(0, "ann").start();
    let cem = launch(1, "cem").start();
    let mut bob = launch(2, "bob").start();
    talk(&ann, &cem, "west");
    bob.say_and_wait("east");
    relay.team(&[&ann, &bob]);

    let restarts: [&[&str]; 3] = [&[], &["--any-network"], &["--no-mdns"]];
    assert_apart(&ann, &bob, route, "at first");
    for options in restarts {
        // A clean end stores what the node has learned of its peers.
        ann.stop();
        bob.stop();
        ann.restart_as(|_| launch(0, "ann").room("p/team").options(options));
        bob.restart_as(|_| launch(2, "bob").room("p/team").options(options));
        assert_apart(&ann, &bob, route, &format!("with {options:?}"));
    }

    // Each office's own room still works, also for a newcomer.
    bob.restart_as(|_| launch(2, "bob").room("p/team"));
    let dan = launch(3, "dan").start();
    dan.wait_text("east");
    cem.wait_text("west at first");
    assert_only(&cem, "west");
    assert_only(&dan, "east");
}

/// What each says in `general` precedes several round trips between the two, so it would have arrived.
fn assert_apart(ann: &Chat, bob: &Chat, route: &str, when: &str) {
    wait_routes(ann, bob, route);
    enter(&[ann, bob], "general");
    ann.say_and_wait(&format!("west {when}"));
    bob.say_and_wait(&format!("east {when}"));
    enter(&[ann, bob], "p/team");
    talk(ann, bob, &format!("team {when}"));
    converse(ann, bob, &format!("psst {when}"));
    enter(&[ann, bob], "general");
    for (chat, other, office) in [(ann, bob, "west"), (bob, ann, "east")] {
        assert_only(chat, office);
        let members = chat.ask("/who", "members");
        assert!(!members.to_string().contains(&other.author()), "{when}: {members}");
    }
}

fn assert_only(chat: &Chat, office: &str) {
    assert!(chat.history().iter().all(|message| message.text.starts_with(office)), "merged: {}", chat.report());
}

#[test]
#[ignore = "slow"]
fn general_stays_apart_over_a_circuit() {
    general_stays_apart(Symmetric, "relayed");
}

#[test]
#[ignore = "slow"]
fn general_stays_apart_after_a_punch() {
    general_stays_apart(Preserving, "direct");
}

#[test]
#[ignore = "slow"]
fn neighbours_share_new_public_rooms_and_need_no_relay() {
    let Some(net) = skip::internet_or_skip(&[(Preserving, 2)]) else { return };
    let mut relay = net.relay(&[]);
    let (mut ann, mut bob) = pair(&net, &relay);
    talk(&ann, &bob, "hello");
    // Now the relay and the LAN both name the other, in either order.
    bob.restart_as(|launch| launch.room("p/team"));
    wait_routes(&ann, &bob, "direct");
    start_public_room(&[&ann, &bob], "lunch");
    talk(&ann, &bob, "noodles");

    relay.process.kill9();
    enter(&[&ann, &bob], "p/team");
    talk(&ann, &bob, "the relay is down");
    ann.restart_as(|launch| launch.room("p/team"));
    talk(&ann, &bob, "and still down");
    converse(&ann, &bob, "psst");
    pass_file(&ann, &bob, "menu", b"noodles");
    wait_warning(&ann, "relay-unreachable");
    relay.restart();
    wait_warning(&ann, "relay-back");
}

#[test]
#[ignore = "slow"]
fn neighbours_who_met_at_the_relay_first_share_public_rooms() {
    let Some(net) = skip::internet_or_skip(&[(Preserving, 2)]) else { return };
    let relay = net.relay(&[]);
    net.lan().isolate(&[0, 1], true);
    let (ann, bob) = pair(&net, &relay);
    wait_routes(&ann, &bob, "relayed");
    net.lan().isolate(&[0, 1], false);
    wait_routes(&ann, &bob, "direct");
    start_public_room(&[&ann, &bob], "lunch");
    talk(&ann, &bob, "noodles");
}
