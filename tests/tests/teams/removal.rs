//! What a node writes after it knows of a removal never reaches the removed, on a LAN.

use distchat_tests::{
    Chat, Machine, PATIENCE, gauge,
    helpers::{
        command::{assert_has, attempt, first_of_kind, latest_own_id, run},
        files::{get, share},
        team::{GENERAL, accept, invite},
        wait::{eventually, wait_event, wait_open},
    },
    is, is_message, skip,
};
use serde_json::json;

use super::{
    SECRET, assert_kept, intruder::Intruder, members, post, remove, team, team_on, wait_line, wait_members, wait_team,
};

#[test]
#[ignore = "slow"]
fn removed_member_keeps_the_past_and_gets_nothing_new() {
    let [ann, bob, eve] = team_on(&Machine::loopback(), ["ann", "bob", "eve"]);
    bob.ask("/team room acme/dev", "joined");
    bob.say("before");
    eve.wait_text("before");
    assert_has(&ann.ask("/team remove acme eve", "error").to_string(), "--yes");
    remove(&ann, "eve");
    ann.say(SECRET);
    bob.wait_for("the news", PATIENCE, |event| event["change"]["message"] == "ann removed eve");
    bob.say_and_wait(SECRET);

    wait_team(&eve, "standing", "removed");
    assert_kept(&ann, &eve);
    assert_kept(&bob, &eve);
    assert_has(&eve.ask("may I?", "error").to_string(), "you were removed");
    wait_line(&eve, "acme/dev", "before");
}

#[test]
#[ignore = "slow"]
fn frozen_member_who_is_the_only_link_passes_nothing_on() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    lan.split(&[0], &[2]);
    let [ann, bob, eve] = team([(0, "ann"), (1, "bob"), (2, "eve")].map(|(at, name)| lan.host(at).chat(name)));
    gauge::stop(bob.pid());
    ann.send("/team remove acme eve --yes");
    // The chat still waits for Bob when this is written.
    wait_members(&ann, &["ann", "bob"]);
    post(&ann, SECRET);
    assert_has(&wait_event(&ann, "team_removed").to_string(), &eve.author());
    post(&ann, SECRET);
    let unaware = || members(ann.launch(), |member| member["unaware"] == true);
    assert_eq!(unaware(), ["bob"]);

    gauge::resume(bob.pid());
    wait_team(&eve, "standing", "removed");
    assert_kept(&bob, &eve);
    eventually("Bob is known to have heard", || unaware().is_empty());
}

#[test]
#[ignore = "slow"]
fn transfer_in_progress_ends() {
    const SIZE: usize = 12_000_000;
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let [ann, bob, eve] = team([(0, "ann"), (0, "bob"), (1, "eve")].map(|(at, name)| lan.host(at).chat(name)));
    // At this rate it would take longer than any wait.
    lan.limit(1, 1_000);
    let content = vec![7; SIZE];
    share(bob.launch(), GENERAL, "plans.iso", &content);
    eve.wait_for("the file", PATIENCE, |event| is(event, "file"));
    let before = lan.received(1);
    eve.send("/get plans.iso");
    eventually("the transfer runs", || lan.received(1) > before + 200_000);

    let mark = eve.mark();
    remove(&ann, "eve");
    share(ann.launch(), GENERAL, "small.txt", SECRET.as_bytes());
    eve.wait_from(mark, "its end", PATIENCE, |event| {
        is(event, "transfer") && (event["state"] == "waiting" || event["state"] == "failed")
    });
    assert!(get(ann.launch(), GENERAL, "plans.iso") == content);
    assert_kept(&bob, &eve);
    let fetched = attempt(eve.launch(), &["get", GENERAL, "plans.iso", "--timeout", "1"]);
    assert!(fetched.code != Some(0) && lan.received(1) < before + SIZE as u64, "{fetched:?}");
}

#[test]
#[ignore = "slow"]
fn member_back_after_a_year_learns_from_a_newcomer_and_passes_nothing_on() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let [mut ann, mut bob, mut eve] = team_on(&machine, ["ann", "bob", "eve"]);
    bob.stop();
    eve.stop();
    let intruder = Intruder::of(&eve);
    let mut dan = machine.chat("dan").start();
    remove(&ann, "eve");
    post(&ann, SECRET);
    accept(&dan, &invite(&ann));
    dan.wait_text(SECRET);
    ann.stop();
    dan.stop();

    for chat in [&mut bob, &mut eve] {
        chat.restart_as(|launch| launch.clock("+365d"));
    }
    post(&bob, "he has not heard");
    eve.wait_text("he has not heard");
    dan.restart_as(|launch| launch.clock("+365d"));
    wait_members(&bob, &["ann", "bob", "dan"]);
    assert_kept(&bob, &eve);
    intruder.assert_held_back(&bob);
    wait_line(&dan, GENERAL, "he has not heard");
}

#[test]
#[ignore = "slow"]
fn bot_and_daemon_follow_untouched_and_ignore_what_a_lagging_member_brings() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let people = [(0, "ann"), (0, "bot"), (0, "box"), (1, "bob"), (1, "eve")];
    let [ann, mut bot, mut daemon, mut bob, mut eve] = team(people.map(|(at, name)| lan.host(at).chat(name)));
    bot.stop();
    daemon.stop();
    let tail = Chat::start(bot.launch().clone().options(["tail", "-f", GENERAL]));
    let _running = daemon.launch().clone().options(["daemon"]).start();
    eve.say("deploy one");
    for chat in [&ann, &bob, &tail] {
        chat.wait_text("deploy one");
    }

    lan.split(&[0], &[1]);
    remove(&ann, "eve");
    for chat in [&bot, &daemon] {
        wait_members(chat, &["ann", "bob", "bot", "box"]);
    }
    post(&bot, SECRET);
    let edited = latest_own_id(eve.launch(), GENERAL);
    run(eve.launch(), &["edit", GENERAL, "--id", &edited, "deploy two"]);
    run(eve.launch(), &["pin", GENERAL]);
    eve.say("deploy three");
    bob.wait_text("deploy three");
    assert_eq!(wait_line(&bob, GENERAL, "deploy two")["pinned"], true);

    bob.stop();
    eve.stop();
    lan.heal();
    bob.restart();
    for chat in [&ann, &bot, &daemon, &bob] {
        assert_eq!(wait_line(chat, GENERAL, "deploy three")["after_removal"], true);
        // The edit has erased the old text, and its own is not shown.
        let old = run(chat.launch(), &["history", GENERAL]).into_iter().find(|line| line["id"] == edited).unwrap();
        assert!(old["deleted"] == true && old["text"] == "", "{old}");
        assert!(old["after_removal"].is_null() && old["pinned"].is_null(), "{old}");
        assert_eq!(first_of_kind(&run(chat.launch(), &["pins", GENERAL]), "pins")["messages"], json!([]));
    }
    post(&bob, "the end");
    tail.wait_text("the end");
    assert!(!tail.events().iter().any(|event| event["text"] == "deploy two" || is_message(event, "deploy three")));
    eve.restart();
    assert_kept(&bot, &eve);
    assert_kept(&daemon, &eve);
}

#[test]
#[ignore = "slow"]
fn removals_of_two_admins_apart_both_hold() {
    let mut chats = team_on(&Machine::loopback(), ["ann", "bob", "eve", "fay"]);
    chats[0].ask("/team admin acme bob", "team_changed");
    wait_team(&chats[1], "role", "admin");
    for chat in &mut chats {
        chat.stop();
    }
    let [mut ann, mut bob, eve, fay] = chats;
    for (admin, who) in [(&ann, "eve"), (&bob, "fay")] {
        first_of_kind(
            &run(admin.launch(), &["team", "remove", "acme", who, "--yes", "--linger", "0"]),
            "team_undelivered",
        );
    }

    ann.restart();
    bob.restart();
    for admin in [&ann, &bob] {
        wait_members(admin, &["ann", "bob"]);
    }
    post(&ann, SECRET);
    for (admin, mut removed) in [(&ann, fay), (&bob, eve)] {
        removed.restart();
        wait_team(&removed, "standing", "removed");
        assert_kept(admin, &removed);
    }
}

#[test]
#[ignore = "slow"]
fn newcomer_after_ten_removals_has_the_same_fingerprints() {
    let machine = Machine::loopback();
    let [ann, bob] = team_on(&machine, ["ann", "bob"]);
    bob.ask("/team room acme/dev", "joined");
    let names: Vec<_> = (0..10).map(|number| format!("temp{number}")).collect();
    for name in &names {
        let temp = machine.chat(name).start();
        accept(&temp, &invite(&ann));
        temp.say(name);
        ann.wait_text(name);
        remove(&ann, name);
        bob.say_and_wait(name);
    }

    let dan = machine.chat("dan").start();
    accept(&dan, &invite(&ann));
    for room in [GENERAL, "acme/dev"] {
        wait_open(&dan, room);
        for chat in [&ann, &bob, &dan] {
            chat.send(&format!("/join {room}"));
        }
        for name in &names {
            assert!(wait_line(&dan, room, name)["after_removal"].is_null());
        }
        eventually("the fingerprints are equal", || {
            [&ann, &bob].iter().all(|chat| chat.fingerprint() == dan.fingerprint())
        });
    }
}
