//! A new user's first minutes on the page.

use distchat_tests::{
    Browser, Machine,
    helpers::page::{DESKTOP, PHONE, Server, assert_accessible},
    skip,
};
use serde_json::json;

#[test]
#[ignore = "slow"]
fn newcomer_writes_at_once_under_the_login_name_or_chooses_another() {
    if !skip::browser_or_skip() {
        return;
    }
    for (choice, name) in [(None, "annie"), (Some("Ann"), "Ann")] {
        let machine = Machine::loopback();
        let server = Server::start(machine.chat("default").env("USER", "annie"), &["--port", "0"]);
        let bob = machine.chat("bob").room("general").start();
        let mut ann = Browser::open(&machine, &server.url, DESKTOP);
        ann.wait_text("You will appear as annie.");
        ann.wait_text("Online · 2");
        assert_accessible(&mut ann);
        assert!(!bob.ask("/who", "members").to_string().contains("annie"));
        if let Some(choice) = choice {
            ann.click("Choose a name");
            ann.fill("dialog input", choice);
            ann.press("Enter");
            ann.wait_text(&format!("You are {choice}"));
        }
        ann.say("hello");
        ann.wait_hidden("#name-note");
        assert_eq!(bob.wait_text("hello").nick, name);
    }
}

#[test]
#[ignore = "slow"]
fn leaving_a_room_and_a_name_with_spaces_need_no_question() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::start(machine.chat("ann"), &["--port", "0"]);
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    ann.say("/private Our Plans");
    ann.wait_entered("p/our-plans", "our-plans");
    ann.say("kept");
    ann.wait_line("kept");
    ann.click("Leave");
    ann.wait_text("The messages of our-plans stay");
    ann.click("Join or create a room");
    ann.click("our-plans (private)");
    ann.wait_line("kept");
}

#[test]
#[ignore = "slow"]
fn user_is_shown_the_rooms_of_others() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let _bob = machine.chat("bob").room("generals").room("lobby").room("secret-plan").start();
    let server = Server::start(machine.chat("ann"), &["--port", "0"]);
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    ann.wait_button("Join generals (1)");
    assert_accessible(&mut ann);

    ann.click("Join generals (1)");
    ann.wait_room("generals");
    ann.wait_detached("#hint .banner");

    // The dialog lists them also for a user who has company.
    ann.click("Join or create a room");
    ann.wait_any("#nearby li");
    ann.expect_with("common.textsOf", json!(["#nearby bdi"]), json!(["lobby"]));
    assert_accessible(&mut ann);

    ann.click_on("#nearby button");
    ann.wait_room("lobby");
    ann.click("Join or create a room");
    ann.fill("dialog input", "notes");
    ann.press("Enter");
    ann.wait_room("notes");
}

#[test]
#[ignore = "slow"]
fn user_who_stays_alone_is_told_of_the_doctor() {
    let Some(lan) = skip::lan_or_skip(1) else { return };
    if !skip::browser_or_skip() {
        return;
    }
    let server = Server::start(lan.host(0).chat("ann"), &[]);
    let mut ann = Browser::open(lan.host(0), &server.url, PHONE);

    ann.wait_text_in("#hint", "Nobody else was found");
    assert_accessible(&mut ann);
    ann.click("Expecting somebody?");
    ann.click_on("#dialog summary");
    ann.wait_text_in("#dialog", "distchat doctor");
    assert_accessible(&mut ann);
    ann.click("Close");

    ann.click("Dismiss this hint");
    ann.wait_detached("#hint .banner");
}
