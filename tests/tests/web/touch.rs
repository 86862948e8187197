//! The page on a phone.

use distchat_tests::{
    Browser, Machine,
    helpers::page::{Server, assert_accessible},
    skip,
};
use serde_json::json;

#[test]
#[ignore = "slow"]
fn first_tap_only_shows_the_actions_and_back_closes_overlays() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open_on_phone(&machine, &server.url);

    for text in ["first", "second", "third"] {
        bob.say(text);
    }
    // Twice on each spot of the upper right: the toolbar comes, and goes.
    ann.wait_line("third");
    let effects = ann.run("touch.countEffectsOfTaps");
    assert_eq!(effects, json!([0]));
    ann.run("touch.tapThirdLine");
    ann.wait_visible(".toolbar");
    assert_accessible(&mut ann);

    ann.run("touch.tapThumbsUp");
    ann.expect_count(".reactions, .toolbar", 1);

    for panel in ["sidebar", "members"] {
        ann.tap(&format!("#show-{panel}"));
        ann.wait_visible(&format!("#{panel}"));
        ann.run("touch.goBack");
        ann.wait_hidden(&format!("#{panel}"));
    }
    ann.tap("#show-sidebar");
    ann.tap("#add-room");
    ann.wait_visible("dialog");
    ann.run("touch.goBack");
    ann.wait_hidden("dialog");
    ann.wait_line("third");
    // A tap beside a drawer closes it, and presses nothing. One Back then leaves, as if the drawer had never been open.
    ann.tap("#show-members");
    ann.run("touch.tapReactionBesideDrawer");
    ann.wait_hidden("#members");
    ann.fill("#text", "last");
    ann.click("Send");
    ann.wait_line("last");
    ann.expect_count(".reactions", 1);
    ann.run("touch.goBack");
    ann.run("touch.waitUntilPageIsLeft");
}
