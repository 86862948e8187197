//! Notifications without a window, and the inbox together with other features.

mod desktop;
mod history;

use std::{fs, os::unix::fs::PermissionsExt};

use distchat_tests::{
    Chat, Machine, PATIENCE,
    helpers::{
        command::{run, texts},
        devices::link,
        socket::{ask_socket, post_on_socket},
        team::{GENERAL, create_team},
        wait::{eventually, greet, wait_lines},
    },
};
use serde_json::{Value, json};

fn items(chat: &Chat) -> Vec<Value> {
    ask_socket(chat.launch(), "inbox", json!({"at_most": 9}))["items"].as_array().unwrap().clone()
}

#[test]
#[ignore = "slow"]
fn daemon_notifies_the_desktop_and_a_command_once() {
    let machine = Machine::loopback();
    let [program, desktop, events] = ["notify-send", "desktop", "events"].map(|name| machine.directory().join(name));
    fs::write(&program, format!("#!/bin/sh\necho \"$3\" >> {desktop:?}\n")).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    let path = format!("{}:{}", machine.directory().display(), std::env::var("PATH").unwrap());
    let launch = machine.chat("ann").env("PATH", &path).env("DISTCHAT_NOTIFY_COMMAND", &format!("cat >> {events:?}"));
    let mut daemon = launch.clone().options(["daemon"]).start();
    let mut ann = launch.clone().room("general").start();
    let bob = machine.chat("bob").nick("$(bob)").room("general").start();
    greet(&[&ann, &bob]);
    let event = |nth: usize| serde_json::from_str::<Value>(&wait_lines(&events, nth)[nth - 1]).unwrap();

    bob.say("@ann swordfish");
    let mention = event(1);
    assert_eq!(mention["reason"], "mention");
    assert_eq!(mention["room"], "general");
    assert_eq!(mention["nick"], "$(bob)");
    assert!(!mention.to_string().contains("swordfish"));
    run(bob.launch(), &["private", "plans"]);
    run(bob.launch(), &["invite", "p/plans", "ann"]);
    assert_eq!(event(2)["reason"], "invitation");
    assert_eq!(wait_lines(&desktop, 2), ["$(bob) in general", "$(bob) invites you to plans"]);

    ask_socket(&launch, "change-state", json!({"change": {"joined": "general"}}));
    ann.stop();
    daemon.stop();
    bob.say_and_wait("@all while you were away");
    daemon.restart_as(|launch| launch.options(["--notify-text"]));
    assert_eq!(event(3)["text"], "@all while you were away", "{:?}", wait_lines(&events, 3));

    daemon.stop();
    daemon.restart_as(|launch| launch.options(["--notify-command", "no-such-program"]));
    bob.say("@ann again");
    daemon.wait_told("a program that was not found", PATIENCE);
}

#[test]
#[ignore = "slow"]
fn bots_command_is_not_run_for_replies_after_its_mention() {
    let machine = Machine::loopback();
    let events = machine.directory().join("events");
    let launch = machine.chat("bot").env("DISTCHAT_NOTIFY_COMMAND", &format!("cat >> {events:?}"));
    let _daemon = launch.clone().options(["daemon", "--notify-text"]).room("general").start();
    let bob = machine.chat("bob").room("general").start();
    run(&launch, &["send", "general", "ready"]);
    bob.wait_text("ready");
    let root = bob.say_and_wait("lunch?").id;
    let reply = |text: &str| {
        let post = json!({"do": "reply", "to": root, "text": text});
        ask_socket(bob.launch(), "post", json!({"room": "general", "post": post}))
    };

    reply("@bot roll");
    wait_lines(&events, 1);
    reply("pizza");
    eventually("the reply has arrived", || texts(&launch, "general").contains(&"pizza".to_owned()));
    let listed = ask_socket(&launch, "inbox", json!({"at_most": 9}));
    assert!(!listed.to_string().contains("pizza"), "{listed}");
    bob.say("@bot again");
    let second: Value = serde_json::from_str(&wait_lines(&events, 2)[1]).unwrap();
    assert_eq!(second["text"], "@bot again");

    // Once a person has opened the inbox, a mention follows its thread.
    ask_socket(&launch, "inbox-cards", json!({"at_most": 9}));
    reply("@bot which one?");
    reply("salami");
    eventually("the reply is listed", || {
        ask_socket(&launch, "inbox", json!({"at_most": 9})).to_string().contains("salami")
    });
}

#[test]
#[ignore = "slow"]
fn devices_share_the_level_and_what_is_unread() {
    let machine = Machine::loopback();
    let [desk, bob] = ["ann", "bob"].map(|name| machine.chat(name).room("general").start());
    greet(&[&desk, &bob]);
    let laptop = machine.chat("laptop").room("general");
    link(desk.launch(), &laptop);
    let laptop = laptop.start();
    let change = |chat: &Chat, change: Value| ask_socket(chat.launch(), "change-state", json!({"change": change}));
    let wait_item = |chat: &Chat, unread: bool, notifies: bool| {
        eventually(&format!("unread: {unread}, notifies: {notifies}"), || {
            items(chat).iter().any(|item| item["unread"] == unread && (item["line"]["notifies"] == true) == notifies)
        });
    };
    bob.say("@ann look");
    for chat in [&desk, &laptop] {
        wait_item(chat, true, true);
    }
    let key = items(&desk)[0]["line"]["key"].clone();

    change(&desk, json!({"notify": {"room": "general", "level": "none"}}));
    change(&desk, json!({"read": {"room": "general", "up_to": key}}));
    ask_socket(desk.launch(), "inbox-seen", json!({"room": "general", "keys": [key]}));
    wait_item(&laptop, false, false);
    change(&laptop, json!({"unread": {"room": "general", "from": key}}));
    change(&laptop, json!({"notify": {"room": "general", "level": "mentions"}}));
    wait_item(&desk, true, true);
    ask_socket(desk.launch(), "inbox-read", json!({}));
    wait_item(&laptop, false, true);

    let wait_thread = |chat: &Chat, field: &str, value: Value| {
        eventually(&format!("the thread's {field} is {value}"), || {
            ask_socket(chat.launch(), "thread-status", json!({"room": "general", "key": key}))["status"][field] == value
        });
    };
    ask_socket(desk.launch(), "thread-level", json!({"room": "general", "key": key, "level": "followed"}));
    wait_thread(&laptop, "following", json!(true));
    let reply = || post_on_socket(bob.launch(), "general", json!({"do": "reply", "to": key, "text": "a reply"}));
    reply();
    let last = reply()["message"]["key"].clone();
    for chat in [&desk, &laptop] {
        wait_thread(chat, "unread", json!(2));
    }
    // The laptop has never read in this room itself.
    change(&desk, json!({"read": {"room": "general", "up_to": last}}));
    change(&desk, json!({"seen": {"room": "general", "up_to": last}}));
    eventually("the room's position has arrived", || items(&laptop).iter().all(|item| item["unread"] == false));
    wait_thread(&laptop, "unread", json!(2));
    ask_socket(desk.launch(), "thread-read", json!({"room": "general", "key": key}));
    wait_thread(&laptop, "unread", json!(0));
    ask_socket(laptop.launch(), "reply-unread", json!({"room": "general", "key": last}));
    wait_thread(&desk, "first_unread", last);

    // A mention in the user's own thread outlasts reading the room on the other device.
    let root =
        ask_socket(desk.launch(), "say", json!({"room": "general", "text": "second topic"}))["message"]["key"].clone();
    bob.wait_text("second topic");
    let [_, mention, newest] = ["one", "@ann please sign", "three"].map(|text| {
        post_on_socket(bob.launch(), "general", json!({"do": "reply", "to": root, "text": text}))["message"]["key"]
            .clone()
    });
    let card =
        |chat: &Chat| ask_socket(chat.launch(), "inbox-cards", json!({"at_most": 1}))["inbox"]["cards"][0].clone();
    for chat in [&desk, &laptop] {
        eventually("the replies are unread", || card(chat)["unread"] == 3);
    }
    change(&desk, json!({"read": {"room": "general", "up_to": newest}}));
    change(&desk, json!({"seen": {"room": "general", "up_to": newest}}));
    for chat in [&desk, &laptop] {
        eventually("the room is read", || {
            items(chat).iter().any(|item| item["line"]["key"] == newest && item["unread"] == false)
        });
        assert_eq!(card(chat)["unread"], 3);
        assert_eq!(card(chat)["mention"]["key"], mention);
    }
}

#[test]
fn inbox_has_disappearing_messages_and_those_from_before_a_removal() {
    let machine = Machine::loopback();
    let [mut ann, eve] = ["ann", "eve"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &eve], "");
    ann.kill9();
    run(eve.launch(), &["team", "room", "acme/brief", "--keep", "1d"]);
    for room in [GENERAL, "acme/brief"] {
        run(eve.launch(), &["send", room, "@ann look"]);
    }
    ann.restart();
    eventually("both are unread", || items(&ann).iter().filter(|item| item["unread"] == true).count() == 2);
    ann.ask("/team remove acme eve --yes", "team_removed");
    assert_eq!(
        items(&ann).iter().filter(|item| item["unread"] == true && item["line"]["notifies"].is_null()).count(),
        2
    );
    let refused = ann.launch().clone().options(["team", "room", "acme/Big Launch"]).run(b"");
    assert!(refused.stderr.concat().contains("acme/big-launch"), "{refused:?}");
}
