//! The profile's state: all front ends share it, and scripts are not affected by it.

use distchat_tests::{
    Key, Launch, Machine, Terminal,
    helpers::{
        page::open_page,
        screen::{SIZE, enter, sit, stop, wait_company, wait_gone, wait_room},
    },
    skip,
};
use serde_json::{Value, json};

#[track_caller]
fn run(launch: &Launch, command: &[&str]) -> Vec<Value> {
    let finished = launch.clone().without_rooms().options(["--linger", "0"]).options(command).run(b"");
    assert_eq!(finished.code, Some(0), "{command:?}: {finished:?}");
    finished.stdout.iter().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Posts with `send`, and returns the name under which the history shows that.
#[track_caller]
fn nick_in(launch: &Launch, room: &str) -> String {
    run(launch, &["send", room, "who am I?"]);
    run(launch, &["history", room]).pop().unwrap()["nick"].as_str().unwrap().to_owned()
}

#[test]
#[ignore = "slow"]
fn page_keeps_its_rooms_and_name_across_a_restart() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (mut server, mut ann) = open_page(&machine, machine.chat("default"));
    ann.say("/nick Ann");
    ann.wait_text("your name is now Ann");
    for room in ["rust", "attic"] {
        ann.say(&format!("/join {room}"));
        ann.wait_text_in("[aria-current=page]", room);
    }
    ann.say("hello");
    ann.wait_in_line("hello", "Ann");
    ann.say("/leave");
    ann.run("profile.waitUntilAtticIsLeft");
    drop(ann);
    server.stop();

    let (_server, mut ann) = open_page(&machine, machine.chat("default"));
    ann.expect_with("common.textsOf", json!(["#rooms .entry bdi"]), Value::from(["lobby", "rust"]));
    sit(machine.chat("default"), SIZE).wait_text("2 rust");
}

#[test]
#[ignore = "slow"]
fn name_holds_in_rooms_that_are_joined_on_another_day() {
    let machine = Machine::loopback();
    let launch = machine.chat("default");
    let mut ann = sit(launch.clone(), SIZE);
    enter(&ann, "/nick Ann");
    ann.wait_text("your name is now Ann");
    stop(&mut ann);
    assert_eq!(nick_in(&launch, "new"), "Ann");

    assert_eq!(nick_in(&launch.clone().nick("bot"), "alerts"), "Ann", "a command renames nobody");
    stop(&mut sit(launch.clone().nick("Anna"), SIZE));
    assert_eq!([nick_in(&launch, "new"), nick_in(&launch, "newer")], ["Anna"; 2]);
}

#[test]
fn scripts_name_stays_out_of_other_rooms() {
    let machine = Machine::loopback();
    let launch = machine.chat("default");
    let ann = sit(launch.clone().nick("Ann"), SIZE);
    let mut bot = launch.clone().room("builds").nick("bot").start();
    bot.ask("/join logs", "room");
    assert_eq!(bot.say_and_wait("built").nick, "Ann", "`--nick` renames no person");
    bot.send("/nick robot");
    bot.ask("/join alerts", "room");
    assert_eq!(bot.say_and_wait("failed").nick, "robot");
    bot.stop();
    assert_eq!(nick_in(&launch, "new"), "Ann");
    drop(ann);
}

#[test]
fn mute_holds_for_people_and_not_for_scripts() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann").room("general");
    let script = launch.clone().start();
    let bob = machine.chat("bob").room("general").start();
    let chat = sit(launch.clone(), SIZE);
    let lines = Terminal::start(launch.clone().env("TERM", "dumb"), (200, 50));
    lines.wait_text("general");
    wait_company(&chat);
    bob.say("buy this");
    chat.wait_text("buy this");
    enter(&lines, "/mute bob");
    lines.wait_text("hidden now");
    wait_gone(&chat, "buy this");

    bob.say("buy that");
    script.wait_text("buy that");
    script.say("marker");
    lines.wait_text("marker");
    enter(&lines, "/history");
    lines.wait("the marker, live and in the history", |screen| screen.to_string().matches("marker").count() == 2);
    for screen in [chat.wait_text("marker"), lines.screen()] {
        assert!(!screen.contains("buy that"), "{screen}");
    }
    assert_eq!(script.ask("/unmute bob", "error")["code"], "only-on-screen");
    assert_eq!([script.history().len(), run(&launch, &["history", "general"]).len()], [3; 2]);

    bob.say("buy more");
    script.wait_text("buy more");
    run(&launch, &["pin", "general"]);
    assert_eq!(run(&launch, &["pins", "general"])[0]["messages"][0]["text"], "buy more");
}

#[test]
fn two_chats_share_their_unread_counts() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann").room("general").room("rust");
    let bob = machine.chat("bob").room("rust").start();
    let one = sit(launch.clone(), SIZE);
    let two = sit(launch.clone(), SIZE);
    one.key(Key::Alt('2'));
    wait_company(&one);
    one.key(Key::Alt('1'));
    wait_room(&one, "general");
    bob.say("ann: look");
    one.wait_text("2 rust 1@1");
    two.wait_text("2 rust 1@1");

    // Scripts neither read nor join.
    run(&launch, &["send", "rust", "from a script"]);
    run(&launch, &["tail", "rust"]);
    machine.chat("ann").room("builds").start().ask("/join logs", "room");
    bob.say("and this");
    two.wait_text("2 rust 2@1");
    one.key(Key::Alt('2'));
    wait_gone(&two, "2 rust 2");
    for mut chat in [two, one] {
        stop(&mut chat);
    }
    let screen = sit(machine.chat("ann"), SIZE).wait_text("2 rust");
    assert!(!screen.contains("builds"), "{screen}");
    assert!(!screen.contains("logs"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn page_and_chat_share_mutes_and_unread_counts() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = machine.chat("ann").room("general").room("rust");
    let bob = machine.chat("bob").room("rust").start();
    let (_server, mut page) = open_page(&machine, launch.clone());
    let chat = sit(launch, SIZE);
    chat.key(Key::Alt('2'));
    wait_company(&chat);
    chat.key(Key::Alt('1'));
    wait_room(&chat, "general");
    bob.say("buy this");
    chat.wait_text("2 rust 1");
    page.run("profile.enterUnreadRust");
    wait_gone(&chat, "2 rust 1");

    chat.key(Key::Alt('2'));
    chat.wait_text("buy this");
    page.say("/mute bob");
    page.wait_text("is muted");
    wait_gone(&chat, "buy this");
    enter(&chat, "/unmute bob");
    page.wait_text_detached("is muted");
    page.wait_line("buy this");
}
