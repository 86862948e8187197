//! The page shares the profile's state with other pages and with the terminal.

use distchat_tests::{
    Browser, Chat, Machine, PATIENCE,
    helpers::{
        command::run,
        page::{DESKTOP, Server, assert_accessible},
        screen::{SIZE, enter, sit},
    },
    is, skip,
};
use serde_json::json;

use super::address_of;

/// Ann's page is in `general`, and has joined `kitchen`, where Bob is.
fn scene(machine: &Machine) -> (Server, Chat, Browser) {
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("kitchen").start();
    let mut ann = Browser::open(machine, &server.url, DESKTOP);

    ann.say("/join kitchen");
    ann.wait_text_in("#room-name", "kitchen");
    bob.say("hello");
    ann.wait_line("hello");
    ann.click("general");
    (server, bob, ann)
}

#[test]
#[ignore = "slow"]
fn reading_in_one_browser_clears_the_count_in_another() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (server, bob, mut ann) = scene(&machine);
    let mut second = Browser::open(&machine, &server.url, DESKTOP);

    second.run("state.enterKitchen");
    second.wait_line("hello");
    second.run("state.waitUntilKitchenIsRead");
    second.click("general");
    bob.say("one");
    bob.say("two, ann");
    for page in [&mut ann, &mut second] {
        page.run("state.waitForMentionInKitchen");
    }
    second.run("state.enterKitchen");
    ann.run("state.waitUntilKitchenIsRead");
}

#[test]
#[ignore = "slow"]
fn tab_keeps_its_room_until_that_is_left() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (server, _bob, mut ann) = scene(&machine);

    ann.run("state.enterKitchen");
    ann.wait_text_in("#room-name", "kitchen");
    ann.run_with("state.reloadWhileAnotherTabIsInGeneral", json!([server.url]));
    let terminal = machine.chat("ann").room("kitchen").start();
    terminal.send("/leave");
    ann.wait_text_in("#room-name", "Choose a room");
    ann.wait_text("You have left kitchen");
}

#[test]
#[ignore = "slow"]
fn mute_from_the_terminal_folds_lines_and_is_not_counted() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, bob, mut ann) = scene(&machine);

    ann.run("common.collectNotifications");
    let terminal = sit(machine.chat("ann").room("kitchen"), SIZE);
    terminal.wait_text("hello");
    enter(&terminal, "/mute bob");
    terminal.wait_text("hidden now");
    drop(terminal);
    bob.say("spam for ann");
    let cem = machine.chat("cem").room("kitchen").start();
    cem.wait_text("spam for ann");
    cem.say("tea, ann?");
    // The count may come first, and a line on the screen causes no notification.
    ann.run_with("common.waitForNotifications", json!([1]));
    ann.run_with("state.waitForUnreadInKitchen", json!([1]));
    ann.run("state.enterKitchen");
    ann.wait_line("tea");
    ann.run("state.waitForTwoMutedLines");
    ann.expect("common.lineTexts", json!(["tea, ann?"]));
    ann.expect("state.notificationTitles", json!(["cem in kitchen"]));
    assert_accessible(&mut ann);

    ann.say("/unmute bob");
    ann.wait_line("spam for ann");
}

#[test]
#[ignore = "slow"]
fn joined_rooms_and_the_name_survive_a_restart() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (mut server, bob, mut ann) = scene(&machine);

    ann.say("/nick Annie");
    ann.wait_text_in("#own-nick", "Annie");
    server.process.stop();
    let server = Chat::start(machine.chat("ann").options(["web", "--no-open", "--port", "0"]));
    let url = server.wait_for("its URL", PATIENCE, |event| is(event, "web"))["url"].clone();
    ann.goto(url.as_str().unwrap());
    ann.run("state.waitForKitchenInList");
    ann.say("/join garden");
    ann.wait_text_in("#room-name", "garden");
    ann.say("hi");
    bob.send("/join garden");
    assert_eq!(bob.wait_text("hi").nick, "Annie");
}

#[test]
#[ignore = "slow"]
fn position_of_the_preview_is_taken_over() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server =
        Chat::start(machine.chat("ann").room("general").room("kitchen").options(["web", "--no-open", "--port", "0"]));
    let url = server.wait_for("its URL", PATIENCE, |event| is(event, "web"))["url"].as_str().unwrap().to_owned();
    let bob = machine.chat("bob").room("kitchen").start();
    bob.wait_peers(1);
    for text in ["one", "two"] {
        run(bob.launch(), &["send", "kitchen", "--wait", "1", text]);
    }
    let me = run(&machine.chat("ann"), &["id"])[0]["author"].take();
    let first = "0".repeat(80);
    let me = me.as_str().unwrap();
    let mut ann = Browser::open(&machine, &format!("http://{}/icon.svg", address_of(&url)), DESKTOP);

    ann.run_with("state.storeAsThePreviewDid", json!([me, first]));
    ann.goto(&url);
    ann.run_with("state.waitForUnreadInKitchen", json!([2]));
    ann.expect_with("state.storedReadPosition", json!([me]), "");
}

#[test]
#[ignore = "slow"]
fn bot_causes_a_few_notifications_and_hides_nobody() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, bot, mut ann) = scene(&machine);

    ann.run("common.collectNotifications");
    // Lines that arrive together notify once anyway.
    for count in 1..=5 {
        for number in 0..8 {
            bot.say(&format!("ann: build {count}.{number} has failed"));
        }
        ann.run_with("state.waitForUnreadInKitchen", json!([8 * count]));
    }
    let cem = machine.chat("cem").room("kitchen").start();
    cem.say("tea, ann?");
    ann.run("state.waitForNotificationNotFromBob");
    let told = ann.run("state.notificationTitles");
    assert_eq!(told, json!(["bob in kitchen", "bob in kitchen", "bob in kitchen", "cem in kitchen"]));
}

#[test]
#[ignore = "slow"]
fn page_follows_the_time_zone() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, bob, mut ann) = scene(&machine);
    let minute: u32 = bob.wait_text("hello").time[14..16].parse().unwrap();
    ann.run("state.enterKitchen");
    ann.wait_line("hello");
    ann.run("state.travelToKathmandu");
    ann.run_with("state.waitForMinuteOfHello", json!([format!("{:02}", (minute + 45) % 60)]));
}
