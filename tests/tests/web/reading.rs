//! What counts as read, and how the page tells of the rest.

use std::ops::Range;

use distchat_tests::{
    Browser, Machine,
    helpers::{
        command::{offline, run_plain},
        page::{DESKTOP, Server, assert_accessible},
        socket::ask_socket,
        wait::{ask_until, eventually},
    },
    skip,
};
use serde_json::json;

use super::join;

/// Puts the tab into the background, or brings it back. A headless browser has no such thing by itself.
fn set_hidden(browser: &mut Browser, is_hidden: bool) {
    browser.run_with("reading.setHidden", json!([is_hidden]));
}

/// Waits until the rule above this line is near the top of the transcript.
#[track_caller]
fn wait_first_unread(browser: &mut Browser, text: &str) {
    browser.run_with("reading.waitForFirstUnread", json!([text]));
}

/// Waits until the title counts just the lines below the screen, and returns how many those are.
#[track_caller]
fn wait_unseen_counted(browser: &mut Browser) -> u64 {
    let count = browser.run("reading.waitUntilTitleCountsUnseen");
    count.as_u64().unwrap()
}

/// Waits until Ann's node has a text.
fn wait_stored(machine: &Machine, text: &str) {
    let terminal = machine.chat("ann").room("general").start();
    ask_until(&terminal, "/history", "history", |history| history.to_string().contains(text));
}

fn wait_title(browser: &mut Browser, start: &str) {
    browser.run_with("reading.waitForTitle", json!([start]));
}

#[test]
#[ignore = "slow"]
fn room_opens_at_the_first_unread_and_only_what_was_seen_is_read() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let say = |word: &str, count: u32| {
        for number in 1..=count {
            bob.say(&format!("{word} {number}"));
        }
    };
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    ann.wait_text_in("#people", "bob");
    say("old", 40);
    ann.wait_line("old 40");
    ann.say("/join other");
    ann.wait_text_in("#room-name", "other");
    say("new", 61);
    wait_title(&mut ann, "(61) other");
    ann.run("reading.enterGeneral");
    wait_first_unread(&mut ann, "new 1");
    let unseen = wait_unseen_counted(&mut ann);
    assert!((20..50).contains(&unseen), "{unseen}");
    assert_accessible(&mut ann);

    ann.reload();
    wait_first_unread(&mut ann, &format!("new {}", 62 - unseen));
    assert!(wait_unseen_counted(&mut ann) < unseen);
    ann.click("Newest messages ↓");
    wait_title(&mut ann, "general");

    // More than the page holds arrives while the tab is in the background.
    set_hidden(&mut ann, true);
    say("away", 450);
    wait_title(&mut ann, "(99+) general");
    wait_first_unread(&mut ann, "away 1");
    set_hidden(&mut ann, false);
    ann.click("Newest messages ↓");
    ann.wait_line("away 450");
    wait_title(&mut ann, "general");

    // A phone is locked, and has no connection meanwhile.
    ann.run("common.interceptConnection");
    ann.reload();
    ann.wait_line("away 450");
    ann.run("common.cutConnection");
    ann.wait_visible("#offline");
    say("missed", 61);
    wait_stored(&machine, "missed 61");
    ann.say("typed meanwhile");
    ann.run("common.restoreConnection");
    ann.wait_detached("#pending p");
    wait_first_unread(&mut ann, "missed 1");
    ann.run("reading.waitUntilTitleCounts20To49");
}

#[test]
#[ignore = "slow"]
fn guest_in_the_background_gets_a_count_a_sound_and_a_highlight() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut cem = Browser::open(&machine, &server.guest_url, DESKTOP);
    join(&mut cem, "Cem");
    cem.run("reading.countSounds");
    cem.say("a question");
    cem.wait_line("a question");
    bob.wait_text("a question");
    set_hidden(&mut cem, true);
    bob.send("/reply an answer");
    wait_title(&mut cem, "(1) general");
    cem.wait_text_in(".mentions", "an answer");
    cem.expect("reading.soundCount", 1);
    bob.say("about something else");
    wait_title(&mut cem, "(2) general");
    cem.click("Settings");
    cem.click("Sound");
    cem.click("Close");
    bob.say("Cem, are you there?");
    wait_title(&mut cem, "(3) general");
    cem.expect_count(".mentions", 2);
    cem.expect("reading.soundCount", 1);
    set_hidden(&mut cem, false);
    wait_title(&mut cem, "general");

    cem.goto("about:blank");
    for number in 1..=61 {
        bob.say(&format!("new {number}"));
    }
    wait_stored(&machine, "new 61");
    cem.goto(&server.guest_url);
    cem.click("Settings");
    cem.wait_visible("[aria-label=Sound][aria-pressed=false]");
    cem.click("Close");
    wait_first_unread(&mut cem, "new 1");
    assert!(wait_unseen_counted(&mut cem) >= 20);
}

#[test]
#[ignore = "slow"]
fn long_text_unfolds_and_stays_so() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    let rows = (1..=37).map(|row| format!("row {row}\n")).collect::<String>();
    let prose = "some words ".repeat(100);
    ann.say(&prose);
    ann.say(&rows);
    ann.wait_text("Show more");

    assert!(ann.run("reading.foldedHeight").as_u64().unwrap() > 100);
    assert_accessible(&mut ann);

    ann.click("Show more");
    bob.wait_text(rows.trim_end());
    bob.send("/react 👍");
    ann.wait_visible(".reactions");
    ann.expect("reading.foldedHeight", 0);
    ann.click("Show less");
    ann.wait_text("Show more");
    // What is too long depends on the width.
    for (width, cut) in [(320, 2), (1280, 1)] {
        ann.run_with("reading.setWidth", json!([width]));
        ann.expect_count("#log .more", cut);
    }
}

#[test]
#[ignore = "slow"]
fn row_that_grows_by_itself_moves_nothing() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let lines: String = (0..90).map(|number| format!("line {number} {}\n", "word ".repeat(40))).collect();
    assert_eq!(machine.chat("ann").room("general").options(["--linger", "0"]).run(lines.as_bytes()).code, Some(0));
    let server = Server::on_loopback(machine.chat("ann"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    // Like an image that has loaded: above the screen while reading, and on it while following.
    ann.wait_line("line 89 ");
    let moved = ann.run("reading.growRows");
    assert_eq!(moved, json!({"following": false, "reading": false}));
}

#[test]
#[ignore = "slow"]
fn messages_that_arrive_after_the_page_stop_it_and_no_mention_is_read_unseen() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let mut bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.say("hello");
    bob.wait_text("hello");
    bob.say("hello, too");
    ann.wait_line("hello, too");
    let wait_unread = |counts: Range<u64>| {
        eventually(&format!("{counts:?} are unread"), || {
            let answer = ask_socket(&machine.chat("ann"), "unread", json!({"room": "general"}));
            counts.contains(&answer["unread"]["lines"].as_u64().unwrap())
        });
    };
    let mut write_while_away = |ann: &mut Browser, word: &str| {
        bob.stop();
        let line = |number| if number % 125 == 0 { format!("@ann {word}\n") } else { format!("{word} {number}\n") };
        run_plain(&offline(&bob), &["send", "general", "--lines"], &(1..=300).map(line).collect::<String>(), 0);
        bob.restart();
        wait_first_unread(ann, &format!("{word} 1"));
        wait_unread(250..300);
    };

    write_while_away(&mut ann, "first");
    ann.wait_containing("#inbox-count", "2");
    ann.say("good morning");
    ann.wait_line("good morning");
    wait_unread(0..1);
    ann.wait_containing("#inbox-count", "2");

    write_while_away(&mut ann, "second");
    ann.click("Newest messages ↓");
    ann.wait_line("second 300");
    wait_unread(0..1);
    ann.wait_containing("#inbox-count", "4");
}

#[test]
#[ignore = "slow"]
fn change_is_not_delivered_until_somebody_has_it() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let mut bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.say("at nine");
    ann.wait_in_line("at nine", "✓");
    for (command, shown) in [("/edit at ten", "at ten"), ("/delete", "deleted")] {
        bob.stop();
        ann.say(command);
        ann.wait_in_line(shown, "○");
        bob.restart();
        ann.wait_in_line(shown, "✓");
    }
}

#[test]
#[ignore = "slow"]
fn search_shows_its_match_in_a_long_message() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let text = format!("{}the needle\n{}", "hay\n".repeat(90), "hay\n".repeat(90));
    run_plain(&machine.chat("ann"), &["send", "general", "--linger", "0"], &text, 0);
    run_plain(&machine.chat("ann"), &["search", "needle", "--linger", "0"], "", 0);
    let server = Server::on_loopback(machine.chat("ann"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.fill("#words", "needle");
    ann.press_in("#words", "Enter");
    ann.click_on(".hit");
    ann.run_with("reading.waitUntilTextIsOnScreen", json!(["the needle", "#log"]));

    let post = |post| ask_socket(&machine.chat("ann"), "post", json!({"room": "general", "post": post}));
    let root = post(json!({"do": "say", "text": "what else?"}));
    post(json!({"do": "reply", "to": root["message"]["key"], "text": text.replace("needle", "thimble")}));
    run_plain(&machine.chat("ann"), &["search", "thimble", "--linger", "0"], "", 0);
    ann.fill("#words", "thimble");
    ann.press_in("#words", "Enter");
    ann.click_text_in(".hit", "thimble");
    ann.run_with("reading.waitUntilTextIsOnScreen", json!(["the thimble", "#thread"]));
}
