//! Members who meet only through a relay.

use distchat_tests::{
    Chat, Machine,
    Nat::Symmetric,
    helpers::{
        chats::talk,
        command::{run, run_plain},
        disk::is_on_disk,
        relay::{LocalRelay, remote},
        team::{GENERAL, accept, create_team, invite},
    },
    skip,
};
use serde_json::Value;

use super::{SECRET, assert_kept, post, remove, team_on, wait_line, wait_team};

#[test]
#[ignore = "slow"]
fn removal_holds_over_circuits() {
    let Some(net) = skip::internet_or_skip(&[(Symmetric, 1); 3]) else { return };
    let relay = net.relay(&[]);
    let [ann, bob, eve] = [(0, "ann"), (1, "bob"), (2, "eve")].map(|(at, name)| net.host(at).chat(name).start());
    create_team(&[&ann, &bob, &eve], &format!("--via {}", relay.address));
    // This room keeps them connected afterwards.
    relay.team(&[&bob, &eve]);
    talk(&bob, &eve, "in private");
    for chat in [&ann, &bob] {
        chat.wait_route(&eve, "relayed");
    }

    remove(&ann, "eve");
    post(&ann, SECRET);
    wait_team(&eve, "standing", "removed");
    assert_kept(&bob, &eve);
}

#[test]
#[ignore = "slow"]
fn mailbox_alone_carries_a_removal_and_tells_the_removed() {
    let relay = LocalRelay::start();
    let mut chats = ["ann", "bob", "eve"].map(|name| remote(name).start());
    create_team(&chats.each_ref(), &format!("--via {}", relay.address));
    for chat in &mut chats {
        chat.stop();
    }
    let [mut ann, bob, mut eve] = chats;
    let fetches = |chat: &Chat, text: &str| {
        run(chat.launch(), &["history", GENERAL, "--sync"]).iter().any(|line| line["text"] == text)
    };
    post(&ann, "by mail");
    assert!(fetches(&eve, "by mail"));

    run(ann.launch(), &["team", "remove", "acme", "eve", "--yes"]);
    post(&ann, SECRET);
    // Bob's node fetches the roster before it deposits.
    let answer = format!("{SECRET}, too");
    post(&bob, &answer);
    assert!(fetches(&bob, "by mail") && fetches(&bob, SECRET));
    eve.restart();
    wait_team(&eve, "standing", "removed");
    eve.stop();
    assert!(is_on_disk(eve.launch(), "by mail") && !is_on_disk(eve.launch(), SECRET));
    ann.restart();
    wait_line(&ann, GENERAL, &answer);
}

#[test]
#[ignore = "slow"]
fn members_follow_the_relay_that_an_admin_sets() {
    let relay = LocalRelay::start();
    let [mut ann, bob] = team_on(&Machine::loopback(), ["ann", "bob"]);
    run_plain(ann.launch(), &["team", "via", "acme", "-"], &relay.address, 0);
    let place = ann.ask("/team via acme", "team_relay")["relay"].as_str().unwrap().to_owned();
    wait_team(&bob, "relay", place);
    let invitation = invite(&ann);
    ann.stop();

    let dan = remote("dan").start();
    accept(&dan, &invitation);
    talk(&bob, &dan, "from afar");
    run(ann.launch(), &["team", "via", "acme", "off"]);
    wait_team(&bob, "relay", Value::Null);
}
