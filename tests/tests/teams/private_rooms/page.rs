//! Private rooms and group messages on the page.

use distchat_tests::{
    Browser, Machine,
    helpers::{page::Server, team::create_room},
    skip,
};
use serde_json::json;

use super::{post, team_on};

const DESKTOP: (u32, u32) = (1280, 800);
const DIRECT_MESSAGES: &str = "#rooms h2:text-is('Direct messages') + ul";
const PEOPLE: &str = "#people li";

#[track_caller]
fn wait_entered(page: &mut Browser, title: &str) {
    page.wait_containing("#room-name", title);
    page.wait_hidden("#dialog");
}

#[track_caller]
fn assert_accessible_without_digits(page: &mut Browser) {
    page.expect("unlisted.shownDigits", json!([]));
    assert_eq!(page.violations(), json!([]));
}

#[test]
#[ignore = "slow"]
fn page_makes_private_rooms_and_group_messages() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let _chats = team_on(&machine, ["ann", "bob", "cyd"]);
    let anns_server = Server::start(machine.chat("ann"), &["--port", "0"]);
    let bobs_server = Server::start(machine.chat("bob"), &["--port", "0"]);
    let mut ann = Browser::open(&machine, &anns_server.url, DESKTOP);
    let mut bob = Browser::open_on_phone(&machine, &bobs_server.url);

    // The team's name in the field does not overrule the answer, and Enter behind a person's name only ticks them.
    ann.click("Join or create a room");
    ann.click_text_in("#audiences", "Only people I choose");
    ann.fill_labelled("Room name, or an invitation", "acme/Deal");
    ann.fill_labelled("Find colleagues", "bo");
    ann.press("Enter");
    ann.expect_count(".choices input:checked", 1);
    assert_eq!(ann.violations(), json!([]));
    ann.click("Create the room");
    wait_entered(&mut ann, "deal");
    ann.wait_visible("#rooms [aria-current][data-id^='acme/'] .lock");
    ann.wait_containing("#room-state", "Only people who were added");
    ann.expect_count(PEOPLE, 2);
    ann.say("the price is nine");
    ann.wait_line("the price is nine");
    assert_accessible_without_digits(&mut ann);

    // Bob gets the room without accepting anything, and adds a colleague.
    bob.tap("#show-sidebar");
    bob.tap("#rooms button:has(.lock)");
    bob.wait_line("the price is nine");
    bob.tap("#show-members");
    bob.click("Add people");
    bob.wait_text_in("#dialog", "They get all earlier messages, for good.");
    bob.click_text_in(".choices", "cyd");
    assert_accessible_without_digits(&mut bob);
    bob.click("Add");
    ann.expect_count(PEOPLE, 3);

    ann.click_text_in("#people", "cyd");
    ann.click("New room without cyd…");
    ann.wait_text_in("#dialog", "cyd can still read");
    assert_accessible_without_digits(&mut ann);
    ann.click_text_in("#dialog", "New room without cyd");
    ann.expect_count("#rooms .lock", 2);
    ann.expect_count(PEOPLE, 2);
    ann.wait_text_detached("the price is nine");

    bob.expect_count("#rooms .lock", 2);
    bob.wait_containing("body", "ann removed cyd and made a new room");
    bob.say("by mistake");
    bob.wait_containing("#dialog", "can still read the old one");
    bob.click("Cancel");
    bob.wait_draft("by mistake");
    bob.tap("#show-members");
    bob.click("Leave");
    bob.click("Leave the room");
    bob.wait_hidden("#dialog");
    bob.expect_count("#rooms .lock", 1);

    ann.click("Write to people");
    ann.click_text_in(".choices", "bob");
    ann.click_text_in(".choices", "cyd");
    ann.click("Write");
    wait_entered(&mut ann, "bob, cyd");
    ann.wait_button("Close this group message");
    ann.expect_count("#members button:text-is('Add people')", 0);
    ann.say("lunch at noon?");
    bob.tap("#show-sidebar");
    bob.click_text_in(DIRECT_MESSAGES, "ann, cyd");
    bob.wait_line("lunch at noon?");
    assert_accessible_without_digits(&mut bob);

    // The inbox and a search name a room by its title, too.
    let cyd = machine.chat("cyd");
    let party = create_room(&cyd, "acme/party", &["ann"]);
    post(&cyd, &party, "@ann bring a cake");
    ann.click_on("#show-inbox");
    ann.wait_containing("#panel", "Mention · party");
    assert_accessible_without_digits(&mut ann);
    ann.fill("#words", "price");
    ann.press_in("#words", "Enter");
    ann.wait_containing("#panel", "the price is nine");
    assert_accessible_without_digits(&mut ann);
}
