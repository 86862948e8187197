//! A contact has reinstalled, and the user moves their name to the new key.

use std::fs;

use distchat_tests::{
    Browser, Chat, Key, Machine, Terminal,
    helpers::{
        chats::pair,
        command::{run, texts},
        page::Server,
        screen::{enter, wait_room},
        wait::{greet, room_of, wait_event},
    },
    skip,
};

/// Returns ann, bob with his second key, and the digits of his two keys. She has written to the first, and verified it.
fn reinstalled(machine: &Machine) -> (Chat, Chat, [String; 2]) {
    let (ann, mut bob) = pair(machine, &["general"]);
    greet(&[&ann, &bob]);
    ann.send("/msg bob before");
    bob.wait_text("before");
    ann.ask("/verify bob yes", "contact");
    let old = bob.author();
    bob.stop();
    fs::remove_dir_all(bob.launch().profile_dir()).unwrap();
    bob.restart();
    greet(&[&ann, &bob]);
    let keys = [old, bob.author()].map(|key| key[..8].to_owned());
    (ann, bob, keys)
}

#[test]
#[ignore = "slow"]
fn command_in_the_warning_moves_the_name_but_not_the_trust() {
    let (mut ann, bob, [old, new]) = reinstalled(&Machine::loopback());
    let script = ann.launch().clone().without_rooms().plain();
    let warned = script.clone().options(["send", "dm/bob", "lost"]).run(b"").stderr.concat();
    assert!(warned.contains(&format!("`distchat rebind bob {new}`")), "{warned}");
    for wrong in [["bbo", &new], ["bob", "00000000"], ["bob", &ann.author()]] {
        assert_ne!(script.clone().options(["rebind"]).options(wrong).run(b"").code, Some(0), "{wrong:?}");
    }
    let rebound = &run(ann.launch(), &["rebind", "bob", &new])[0];
    assert_eq!((&rebound["contact"]["room"], &rebound["contact"]["trust"]), (&"dm/bob".into(), &"unverified".into()));
    assert_eq!(rebound["old"], format!("dm/bob-{old}"));
    ann.send("/msg bob after");
    bob.wait_text("after");
    ann.restart();
    assert!(!script.options(["send", "dm/bob", "again"]).run(b"").stderr.concat().contains("another key"));
    bob.wait_text("again");
    assert_eq!(texts(ann.launch(), "dm/bob"), ["after", "again"]);
    assert_eq!(texts(ann.launch(), &format!("dm/bob-{old}")), ["before", "lost"]);

    // A repetition changes nothing, and a mistake can be undone.
    assert_eq!(ann.ask(&format!("/rebind bob {new}"), "rebound")["old"], serde_json::Value::Null);
    assert_eq!(ann.ask(&format!("/rebind bob bob-{old}"), "rebound")["contact"]["trust"], "verified");
    assert_eq!(texts(ann.launch(), "dm/bob"), ["before", "lost"]);
    assert_eq!(texts(ann.launch(), &format!("dm/bob-{new}")), ["after", "again"]);
}

#[test]
fn name_that_was_never_used_is_bound_too() {
    let machine = Machine::loopback();
    let (_ann, bob, [_, new]) = reinstalled(&machine);
    let cem = machine.chat("cem").room("general").start();
    greet(&[&bob, &cem]);
    assert_eq!(cem.ask(&format!("/rebind bob {new}"), "rebound")["contact"]["room"], "dm/bob");
    cem.send("/msg bob hi");
    assert_eq!(room_of(&bob, "hi"), "dm/cem");
}

#[test]
#[ignore = "slow"]
fn chat_stays_in_the_conversation_that_gets_the_name() {
    let machine = Machine::loopback();
    let (mut ann, bob, [old, new]) = reinstalled(&machine);
    bob.send("/msg ann it is me");
    wait_event(&ann, "request");
    ann.stop();
    // `sit` would wait for the shortened names to go. The notice must fit in one row, also beside the longest name of a room.
    let ann = Terminal::start(machine.chat("ann").room("general"), (320, 30));
    ann.wait_text(&format!("`/rebind bob {new}`"));
    enter(&ann, &format!("/join dm/bob-{new}"));
    wait_room(&ann, &format!("dm/bob-{new}"));
    enter(&ann, &format!("/rebind bob {new}"));
    ann.wait_text(&format!("your earlier messages are in dm/bob-{old}"));
    let screen = ann.wait("his line", |screen| screen.contains("it is me") && screen.contains("not verified"));
    assert!(!screen.contains("│ before"), "{screen}");
    enter(&ann, "welcome back");
    assert_eq!(room_of(&bob, "welcome back"), "dm/ann");
    enter(&ann, &format!("/join dm/bob-{old}"));
    ann.wait_text("│ before");

    // The name moves while she types.
    enter(&ann, "/join dm/bob");
    ann.wait_text("│ welcome back");
    ann.type_text("zq");
    ann.wait_text("zq");
    run(&machine.chat("ann"), &["rebind", "bob", &old]);
    ann.wait_text("Check what you have typed");
    ann.key(Key::Enter);
    ann.wait("her draft", |screen| !screen.contains("Esc cancels") && screen.contains("zq"));
    assert_eq!(texts(&machine.chat("ann"), "dm/bob"), ["before"]);
}

#[test]
#[ignore = "slow"]
fn page_offers_to_move_the_name_and_to_choose_among_invitations() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_ann, bob, _) = reinstalled(&machine);
    let server = Server::start(machine.chat("ann"), &["--port", "0"]);
    let mut ann = Browser::open(&machine, &server.url, (1280, 800));

    bob.send("/msg ann it is me");
    ann.click("Use their new key…");
    ann.run("reinstall.confirmNewKey");
    ann.wait_detached("#inbox .card");
    ann.say("/msg bob hello again");
    bob.wait_text("hello again");
    for label in ["team", "board", "party"] {
        bob.ask(&format!("/private {label}"), "joined");
        bob.ask("/invite ann", "invitation_sent");
    }
    ann.run("reinstall.declineBoardAndAcceptTeam");
}

#[test]
#[ignore = "slow"]
fn page_gives_back_what_waited_for_the_old_key_and_follows_the_new_one() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (chat, bob, [old, new]) = reinstalled(&machine);
    bob.send("/msg ann it is me");
    wait_event(&chat, "request");
    let server = Server::start(machine.chat("ann"), &["--port", "0"]);
    let mut ann = Browser::open(&machine, &server.url, (1280, 800));

    ann.wait_any("#text");
    ann.run("common.interceptConnection");
    ann.reload();
    ann.wait_visible("#inbox .card");
    ann.say("/join dm/bob");
    ann.wait_room("bob");
    ann.wait_line("before");
    // The page loses its connection, and so misses the change.
    ann.run("common.cutConnection");
    ann.wait_visible("#offline");
    ann.say("for the old key");
    ann.say("this too");
    run(chat.launch(), &["rebind", "bob", &new]);
    ann.run("common.restoreConnection");
    ann.wait_text(&format!("earlier ones are under bob ({old})"));
    ann.wait_draft("for the old key\nthis too");
    ann.say("on purpose");
    ann.wait_line("on purpose");
    ann.say(&format!("/join dm/bob-{old}"));
    ann.wait_room(&format!("bob ({old})"));
    ann.fill("#text", "a draft");
    assert_eq!(texts(chat.launch(), "dm/bob"), ["it is me", "on purpose"]);
    run(chat.launch(), &["rebind", "bob", &old]);
    ann.wait_text(&format!("earlier ones are under bob ({new})"));
    ann.wait_line("before");
    ann.wait_room("bob");
    ann.wait_draft("a draft");
}
