//! Writing and reading text on the page: markup, links, completion, emoji and the Enter key.

use distchat_tests::{
    Browser, Machine,
    helpers::page::{DESKTOP, Server, assert_accessible},
    skip,
};
use serde_json::{Value, json};

use super::join;

/// Types into the empty input, and waits for an option.
#[track_caller]
fn type_until_offered(browser: &mut Browser, typed: &str, option: &str) {
    browser.fill("#text", "");
    browser.type_text(typed);
    browser.run_with("text.waitForOption", json!([option]));
}

/// Presses keys, and returns what the input holds then.
#[track_caller]
fn draft_after(browser: &mut Browser, keys: &[&str]) -> Value {
    browser.run_with("text.draftAfterKeys", json!([keys]))
}

#[test]
#[ignore = "slow"]
fn markup_and_links_are_drawn_and_stored_as_typed() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    let text = "*one* **a<b>c** _two_ ~three~ ~~four~~ `*five*`\n> <i>six\n- a\n- b\n7. c\n7) d\n```sh\nls *\n```";
    ann.say(text);
    ann.wait_line("three");
    bob.wait_text(text);
    let drawn = ann.run("text.textsByTag");
    let expected = json!([
        ["one", "a<b>c"],
        ["two"],
        ["three", "four"],
        ["*five*"],
        ["<i>six\n"],
        ["• a", "• b"],
        ["7. c", "7) d"],
        ["sh\nls *"],
        []
    ]);
    assert_eq!(drawn, expected);

    let plain = "snake_case 2*3*4 __init__ rm *.o *.a ~/a ~/b >_< -1";
    bob.say(plain);
    assert_eq!(ann.run("text.textWithSnakeCase"), plain);
    bob.say("Https://example.org (see https://x.org/Blur_(band)) 见https://x.org/东京。«https://x.org/a» ftp://x.org");
    ann.wait_line("Blur");
    let links = ann.run("text.linksWithTargets");
    let expected = ["Https://example.org", "https://x.org/Blur_(band)", "https://x.org/东京", "https://x.org/a"];
    assert_eq!(links, json!(expected.map(|link| [link, link])));
    assert_accessible(&mut ann);
}

#[test]
#[ignore = "slow"]
fn keyboard_completes_picks_emoji_and_shows_who_reacted() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    bob.send("/nick <b>ob");
    bob.say("lunch?");
    ann.wait_line("lunch");

    type_until_offered(&mut ann, "hi @<", "<b>ob");
    ann.expect("text.activeOption", "completion-0");
    assert_accessible(&mut ann);
    assert_eq!(draft_after(&mut ann, &["Enter"]), "hi @<b>ob ");
    type_until_offered(&mut ann, "yes :tad", ":tada:");
    assert_eq!(draft_after(&mut ann, &["Tab"]), "yes 🎉 ");
    type_until_offered(&mut ann, "/", "/join ROOM");
    ann.expect("text.countTerminalCommands", 0);
    assert_accessible(&mut ann);
    assert_eq!(draft_after(&mut ann, &["ArrowDown", "ArrowDown", "Enter"]), "/leave ");

    // Enter ends a composition, and takes no option.
    type_until_offered(&mut ann, ":tad", ":tada:");
    ann.run("text.pressEnterOfComposition");
    assert_eq!(draft_after(&mut ann, &[]), ":tad");
    assert_eq!(draft_after(&mut ann, &["Escape", "Enter"]), "");
    bob.wait_text(":tad");
    type_until_offered(&mut ann, "thanks @<b>ob", "<b>ob");
    assert_eq!(draft_after(&mut ann, &["Enter"]), "");
    bob.wait_text("thanks @<b>ob");
    for text in ["fine :)", "at 10:30", "ha :D", "ha :-p", "port :100", "me@a", "`a :tad"] {
        ann.type_text(text);
        ann.press("Enter");
        bob.wait_text(text);
    }

    ann.type_text("ab");
    ann.press("ArrowLeft");
    ann.click("Insert an emoji");
    ann.wait_button("Food");
    ann.type_text("pizz");
    assert_accessible(&mut ann);
    assert_eq!(draft_after(&mut ann, &["Enter", "c"]), "a🍕cb");
    ann.hover_line("lunch");
    ann.click("React");
    ann.wait_button("Food");
    ann.press("ArrowDown");
    ann.press("ArrowRight");
    ann.press("Enter");
    ann.wait_button("👍 1");
    bob.say("agreed");
    ann.wait_line("agreed");
    ann.say("pizza then");
    bob.wait_text("pizza then");
    bob.send("/react :pizza:");
    ann.run("text.hoverOverPizza");
    ann.wait_visible(".reactions [title=\"<b>ob\"]");
    ann.run("text.openMenuOfLunchByKeyboard");
    ann.click("Who reacted");
    ann.expect("text.reactors", "👍 ann (you)");
    assert_accessible(&mut ann);
}

#[test]
#[ignore = "slow"]
fn guest_on_a_phone_writes_lines_and_completes_by_touch() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut cem = Browser::open_on_phone(&machine, &server.guest_url);
    join(&mut cem, "Cem");
    bob.say("welcome @cem");
    cem.wait_containing(".mentions", "welcome");
    cem.tap("#text");
    assert_eq!(draft_after(&mut cem, &["a", "Enter", "b"]), "a\nb");
    cem.run("text.watchFocusOfInput");
    cem.tap("#send");
    bob.wait_text("a\nb");
    assert_eq!(draft_after(&mut cem, &["c", "Control+Enter"]), "");
    bob.wait_text("c");

    type_until_offered(&mut cem, "/", "/me ACTION");
    cem.expect("text.countOwnerCommands", 0);
    type_until_offered(&mut cem, "@b", "bob");
    cem.run("text.tapOptionBob");
    assert_eq!(draft_after(&mut cem, &[]), "@bob ");
    assert_eq!(cem.run("text.hasInputKeptFocus"), true, "the keyboard stays open");

    for name in ["Insert an emoji", "Food", "🍇"] {
        cem.run_with("text.tapButton", json!([name]));
    }
    assert_eq!(draft_after(&mut cem, &[]), "@bob 🍇");
    bob.send("/react :+1:");
    cem.tap(".line:has(.reactions) .text");
    cem.run_with("text.tapButton", json!(["More actions"]));
    cem.run_with("text.tapButton", json!(["Who reacted"]));
    cem.expect("text.reactors", "👍 bob");
    assert_accessible(&mut cem);
}
