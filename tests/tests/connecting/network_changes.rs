//! The network fails and comes back, changes, or is slept through. The chats are connected again within seconds, and
//! nobody restarts anything.
//!
//! The durations here are not timeouts. That a sleep is long is part of the scenario, and that the chats are together
//! again within [`SOON`] is what is promised.

use std::{
    thread,
    time::{Duration, Instant},
};

use distchat_tests::{
    Chat, Lan, PATIENCE,
    converge::{converged, reported},
    gauge,
    helpers::budget::time,
    is, is_message, skip,
};

/// How soon after the change everything works as before.
const SOON: Duration = time(Duration::from_secs(15));
/// Longer than a connection survives without a sign of life.
const A_WHILE: Duration = Duration::from_secs(12);
/// An address that no host has at first.
const ELSEWHERE: &str = "10.77.0.201";

fn start(lan: &Lan, hosts: usize) -> Vec<Chat> {
    let names = ["ann", "bob", "cid"];
    let chats: Vec<_> =
        names.iter().take(hosts).enumerate().map(|(n, name)| lan.host(n).chat(name).room("general").start()).collect();
    for chat in &chats {
        chat.wait_peers(1);
    }
    chats
}

/// Waits until a chat has noticed that it has lost a peer.
fn wait_lost(chat: &Chat) {
    chat.wait_for("somebody to be gone", PATIENCE, |event| is(event, "peer") && event["state"] == "disconnected");
}

/// Waits until each has received what the other says, which must happen within [`SOON`].
#[track_caller]
fn together_again(what: &str, one: &Chat, other: &Chat) {
    let since = Instant::now();
    let question = "and are you back?";
    let answer = "so am I";
    let one_mark = one.mark();
    let other_mark = other.mark();
    one.say(question);
    other.say(answer);
    one.wait_from(one_mark, answer, PATIENCE, |event| is_message(event, answer));
    other.wait_from(other_mark, question, PATIENCE, |event| is_message(event, question));
    // A live line may overtake what was said meanwhile.
    converged(&[one, other], &reported([one, other]), PATIENCE);
    let took = since.elapsed();
    eprintln!("{what}: together again after {took:?}");
    assert!(took < SOON, "{what}: it took {took:?}\n{}\n{}", one.report(), other.report());
}

fn a_cable_out_and_in_again() {
    let Some(lan) = skip::lan_or_skip(2) else {
        return;
    };
    let chats = start(&lan, 2);
    lan.cut(0);
    wait_lost(&chats[0]);
    wait_lost(&chats[1]);
    chats[0].say_and_wait("said to nobody");
    lan.join(0);
    together_again("cable", &chats[0], &chats[1]);
}

fn a_network_that_fails_where_no_interface_shows_it() {
    let Some(lan) = skip::lan_or_skip(2) else {
        return;
    };
    let chats = start(&lan, 2);
    lan.split(&[0], &[1]);
    wait_lost(&chats[0]);
    wait_lost(&chats[1]);
    chats[1].say_and_wait("said to nobody");
    lan.heal();
    together_again("switch", &chats[0], &chats[1]);
}

fn another_address() {
    let Some(lan) = skip::lan_or_skip(2) else {
        return;
    };
    let chats = start(&lan, 2);
    lan.move_to(0, ELSEWHERE);
    together_again("address", &chats[0], &chats[1]);
    chats[1].wait_for("where the other is now", PATIENCE, |event| {
        let has_moved = event["address"].as_str().is_some_and(|address| address.contains(ELSEWHERE));
        is(event, "peer") && event["state"] == "connected" && has_moved
    });
}

fn one_more_interface() {
    let Some(lan) = skip::lan_or_skip(3) else {
        return;
    };
    let chats = start(&lan, 2);
    lan.cut(2);
    let cid = lan.host(2).chat("cid").room("general").start();
    cid.say_and_wait("is there anybody out here?");
    lan.wire(0, 2);
    // The room's home is the first network.
    chats[0].wait_for("the stranger to be held", PATIENCE, |event| is(event, "held"));
    chats[0].ask("/here", "home_added");
    converged(&[&chats[0], &cid], &reported([&cid]), SOON);
    together_again("interface", &chats[0], &cid);
    chats[1].wait_text("is there anybody out here?");
}

/// One of two computers sleeps for that long, while the other goes on.
fn sleep_for(time: Duration) {
    let Some(lan) = skip::lan_or_skip(2) else {
        return;
    };
    let chats = start(&lan, 2);
    gauge::stop(chats[0].pid());
    thread::sleep(time / 2);
    chats[1].say_and_wait("said to somebody asleep");
    thread::sleep(time / 2);
    gauge::resume(chats[0].pid());
    together_again("sleep", &chats[0], &chats[1]);
}

/// All scenarios run at once, each on a LAN of its own, because most of their time is waiting.
#[test]
#[ignore = "slow"]
fn peers_reconnect_after_network_changes() {
    if !skip::namespaces_or_skip() {
        return;
    }
    thread::scope(|scope| {
        scope.spawn(a_cable_out_and_in_again);
        scope.spawn(a_network_that_fails_where_no_interface_shows_it);
        scope.spawn(another_address);
        scope.spawn(one_more_interface);
        scope.spawn(|| sleep_for(A_WHILE));
    });
}

#[cfg(feature = "full")]
#[test]
#[ignore = "it takes ten minutes"]
fn peers_reconnect_after_ten_minutes_of_suspend() {
    sleep_for(Duration::from_secs(600));
}
