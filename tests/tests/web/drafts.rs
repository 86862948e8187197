//! What is half typed, when the user does something else in between.

use distchat_tests::{
    Browser, Machine,
    helpers::{
        command::run,
        page::{DESKTOP, Server},
        private::invitation_to,
        wait::{ask_until, eventually},
    },
    skip,
};
use serde_json::{Value, json};

use super::join;

/// Only in a direct conversation is a reply written in the room's own input.
const NOTES: &str = "#rooms [data-id='dm/me']";

/// Goes to `kitchen`, and back to `general`.
#[track_caller]
fn visit_kitchen(browser: &mut Browser) {
    browser.click("kitchen");
    browser.run("drafts.waitForKitchen");
    browser.click_on(NOTES);
}

#[test]
#[ignore = "slow"]
fn reply_and_edit_outlive_a_change_of_room_and_a_sent_draft_leaves_other_tabs() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    ann.say("/msg me lunch?");
    ann.wait_visible(NOTES);
    ann.click("Join or create a room");
    ann.fill("dialog input", "#Kitchen");
    ann.click("Join");
    ann.run("drafts.waitForKitchen");
    ann.click_on(NOTES);
    ann.hover_line("lunch?");
    ann.click("Reply");
    ann.fill("#text", "at nono");
    visit_kitchen(&mut ann);
    ann.press_in("#text", "Enter");
    ann.run("drafts.waitForQuote");
    ann.press_in("#text", "ArrowUp");
    ann.fill("#text", "at noon");
    visit_kitchen(&mut ann);
    ann.press_in("#text", "Enter");
    ann.wait_in_line("at noon", "(edited)");
    ann.run("drafts.sendDraftThatAnotherTabShows");
}

#[test]
#[ignore = "slow"]
fn growing_input_keeps_the_newest_line_in_view() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open_on_phone(&machine, &server.url);

    ann.wait_text_in("#room-state", "1 other online");
    for number in 1..=40 {
        bob.say(&format!("line {number}"));
    }
    ann.wait_line("line 40");
    ann.run("drafts.typeFourLines");
    bob.say("newest");
    ann.wait_line("newest");
    ann.expect("drafts.isScrolledToEnd", true);
    ann.expect_with("common.isVisible", json!(["#to-newest"]), false);
}

#[test]
#[ignore = "slow"]
fn search_finds_names_with_spaces_and_guests() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let mut guest = Browser::open(&machine, &server.guest_url, DESKTOP);
    join(&mut guest, "Ana Maria");
    guest.say("hello");
    guest.wait_line("hello");
    let terminal = machine.chat("ann").room("general").start();
    for who in ["\"ana maria\"", "“Ana Maria (guest)”"] {
        let is_found = |found: &Value| found.to_string().contains("\"hello\"");
        ask_until(&terminal, &format!("/search from:{who}"), "found", is_found);
        guest.fill("#words", &format!("from:{who}"));
        guest.press_in("#words", "Enter");
        guest.click_on(".hit");
    }
}

#[test]
#[ignore = "slow"]
fn only_an_invitation_is_kept_out_of_the_browser() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    run(&machine.chat("eve"), &["private", "board"]);
    let invitation = invitation_to(&machine.chat("eve"), "p/board");
    let server = Server::on_loopback(machine.chat("ann").room("general").room("kitchen"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.wait_room("general");
    for text in [
        "https://docs.google.com/document/d/1_abcdefghijkmnopqrstuvwxyz234567abcdefghijk/edit",
        "`AbstractAutowireCapableBeanFactory`",
        "- annabelle\nbartholomew\nchristopher\ndominique\nevangeline",
    ] {
        ann.fill("#text", text);
        ann.wait_detached("#app[data-unsaved]");
        ann.reload();
        ann.wait_draft(text);
    }

    ann.fill("#text", &invitation);
    ann.click_on("#rooms [data-id='kitchen']");
    ann.wait_room("kitchen");
    // The page asks for one verdict at a time, so the invitation has had its own once this draft is stored.
    ann.fill("#text", "`AbstractAutowireCapableBeanFactoryTest`");
    eventually("the later draft is stored", || ann.run("common.stored").to_string().contains("FactoryTest"));
    let stored = ann.run("common.stored").to_string();
    assert!(!stored.contains(&invitation) && !stored.contains("annabelle"), "{stored}");
}

#[test]
#[ignore = "slow"]
fn lookalike_without_a_connection_is_kept_and_no_invitation_is_readable() {
    if !skip::browser_or_skip() {
        return;
    }
    let link = "https://docs.google.com/document/d/1_abcdefghijkmnopqrstuvwxyz234567abcdefghijk/edit";
    let draft = "- annabelle\nbartholomew\nchristopher\ndominique\nevangeline";
    let machine = Machine::loopback();
    run(&machine.chat("eve"), &["private", "board"]);
    let invitation = invitation_to(&machine.chat("eve"), "p/board");
    let mut server = Server::on_loopback(machine.chat("ann").room("kitchen"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.click_on("#rooms [data-id='kitchen']");
    ann.wait_room("kitchen");
    server.process.stop();
    ann.wait_visible("#offline");

    ann.fill("#text", &invitation);
    ann.click_on("#rooms [data-id='general']");
    ann.wait_room("general");
    ann.say(link);
    ann.fill("#text", draft);
    let stored = ann.run("common.stored").to_string();
    assert!(!stored.contains(&invitation[6..]), "{stored}");

    ann.goto("about:blank");
    // Without a port, it takes the last one, and so finds the browser's storage.
    let server = Server::start(machine.chat("ann"), &[]);
    ann.goto(&server.url);
    ann.click_on("#rooms [data-id='general']");
    ann.wait_line(link);
    ann.wait_draft(draft);
}

#[test]
#[ignore = "slow"]
fn edit_outlives_a_reload_and_a_reply_its_deleted_thread() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.say("at nine");
    ann.wait_line("at nine");
    ann.act_on("at nine", "Edit");
    ann.fill("#text", "at ten");
    ann.reload();
    ann.wait_draft("at ten");
    ann.press_in("#text", "Enter");
    ann.wait_in_line("at ten", "(edited)");

    bob.say("who is in?");
    ann.wait_line("who is in?");
    ann.act_on("who is in?", "Reply");
    ann.fill("#thread-text", "I am");
    ann.reload();
    ann.wait_line("who is in?");
    bob.send("/delete");
    ann.wait_draft("I am");
}
