//! The owner's page.

use distchat_tests::{
    Browser, Chat, Machine,
    helpers::{
        page::{DESKTOP, Server, assert_accessible},
        wait::{ask_until, wait_event},
    },
    is_message, skip,
};
use serde_json::json;

use super::file;

fn scene(machine: &Machine) -> (Server, Chat, Browser) {
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let ann = Browser::open(machine, &server.url, DESKTOP);
    (server, bob, ann)
}

#[test]
#[ignore = "slow"]
fn replies_reactions_edits_rooms_and_the_network_view_work() {
    if !skip::browser_or_skip() {
        return;
    }
    let (_server, bob, mut ann) = scene(&Machine::loopback());

    bob.say("lunch, ann? see https://example.org/menu. `ls`");
    ann.hover_line("lunch");
    ann.click("Thumbs up");
    ann.wait_visible(".reactions");
    ann.say("/reply at nono");
    ann.wait_visible(".quote");
    ann.press_in("#text", "ArrowUp");
    ann.say("at noon");
    ann.run("chat.waitForReceiptOfEdit");
    assert_eq!(wait_event(&bob, "edited")["text"], "at noon");
    ann.expect("chat.linkTarget", "https://example.org/menu");

    for (step, name) in [("chat.dropFile", "dataTransfer"), ("chat.pasteFile", "clipboardData")] {
        ann.run_with(step, json!([name]));
        ann.click("Share");
        ann.wait_hidden("dialog");
        bob.wait_text(&format!("[file] {name} (7 B)"));
    }

    // Enter ends a composition, and does not send.
    ann.run("chat.composeJapanese");
    ann.reload();
    ann.wait_line("at noon");
    ann.expect_with("common.inputValue", json!(["#text"]), "日本");
    ann.expect_count(".line .text", 2);
    for scheme in ["dark", "light"] {
        ann.run_with("common.setColourScheme", json!([scheme]));
        ann.hover_line("lunch");
        assert_accessible(&mut ann);
    }
    ann.run("chat.selectLineByKeyboard");
    ann.click("More actions");
    ann.click("Delete");
    ann.click("Delete");
    ann.wait_line("was deleted");

    ann.run("common.collectNotifications");
    bob.send("/msg ann just for you");
    ann.run("chat.waitForNotificationFromBob");
    ann.run("chat.waitForUnreadFromBob");
    ann.click("Accept");
    ann.wait_detached("#inbox .card");
    bob.ask("/private team", "joined");
    bob.say("the plan");
    bob.send("/invite ann");
    ann.wait_text("invites you to");
    ann.click("Accept");
    ann.wait_line("the plan");
    let html = ann.run("chat.htmlOfPrivateRoom");
    assert!(!html.as_str().unwrap().contains("team~"));

    ann.fill("#words", "lunch");
    ann.press_in("#words", "Enter");
    ann.wait_visible(".hit");
    assert_accessible(&mut ann);

    ann.click_on(".hit");
    ann.wait_containing(".line:focus", "lunch");
    ann.click("Settings");
    ann.click("Network");
    ann.run("chat.waitForPeerInGraph");
    ann.click("Test crash recovery");
    ann.wait_text("1restarts");
    let figures = ann.run_with("common.textsOf", json!([".figures b"]));
    let number = |at: usize| figures[at].as_str().unwrap().parse::<u64>().unwrap();
    assert!((2..=4).contains(&(number(1) + number(2))), "Bob's name and text have arrived, once: {figures}");
    ann.run("chat.waitForGraphDescription");
    assert_eq!(number(0), 4, "two texts and two files count; names, the reaction and the edit do not");
    assert_accessible(&mut ann);
}

#[test]
#[ignore = "slow"]
fn markup_stays_text_and_files_run_nothing() {
    if !skip::browser_or_skip() {
        return;
    }
    const MARKUP: &str = "<img src=x onerror=alert(1)>";
    let machine = Machine::loopback();
    let (_server, bob, mut ann) = scene(&machine);
    let room = "<b>&amp;'\"#?";
    bob.ask(&format!("/join {room}"), "room");
    ann.say(&format!("/join {room}"));
    ann.run("chat.waitForCompany");
    let script = "<svg xmlns='http://www.w3.org/2000/svg'><script>alert(2)</script></svg>";
    let files = ["a&lt;'.svg", "b.html", "c.png"].map(|name| file(bob.launch(), name, script.as_bytes()));
    let text = format!(
        "{MARKUP} javascript:alert(3) [a](javascript:alert(4)) https://x.org/\"onmouseover=alert(5) ```</pre>{MARKUP}```"
    );
    for line in &[format!("/nick {MARKUP}"), format!("/topic {MARKUP}"), text] {
        bob.send(line);
    }
    for path in &files {
        bob.send(&format!("/share {} {MARKUP}", path.display()));
    }

    ann.run("chat.waitForFilesTopicAndName");
    ann.expect("chat.roomTopicNameAndCode", json!([room, MARKUP, MARKUP, format!("</pre>{MARKUP}")]));
    let found = ann.run("chat.elementsMadeFromText");
    assert_eq!(found, json!(["https://x.org/"]));
    // Opened as pages, they are only saved.
    let saved = ann.run("chat.openFilesAsPages");
    assert_eq!(saved, json!(["a&lt;'.svg", "b.html", "c.png"]));
}

#[test]
#[ignore = "slow"]
fn scrollback_is_bounded_and_late_messages_move_nothing() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = |name| machine.chat(name).room("general");
    let lines = |range: std::ops::Range<usize>| range.map(|number| format!("line {number}\n")).collect::<String>();
    let write =
        |name, input: String| assert_eq!(launch(name).options(["--linger", "0"]).run(input.as_bytes()).code, Some(0));
    write("ann", lines(0..500));
    write("bob", "late one\nlate two\n".to_owned());
    write("ann", lines(500..1200));
    let server = Server::on_loopback(machine.chat("ann"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    assert!(ann.run_with("chat.scrollUpTo", json!(["line 480"])).as_u64().unwrap() <= 300);

    ann.run("chat.scrollToLine530");
    let before = ann.run("chat.positionOfLine530");
    let _bob = launch("bob").start();
    ann.run("chat.waitForLateLines");
    let after = ann.run("chat.positionOfLine530");
    assert!((after.as_f64().unwrap() - before.as_f64().unwrap()).abs() <= 1.);
    assert!(ann.run("common.lineTexts").to_string().contains(r#""line 499","late one","late two","line 500""#));
    assert!(ann.run("chat.scrollUpToFirstLine").as_u64().unwrap() <= 300);
    // The window scrolls before the newest lines are loaded.
    ann.run("chat.scrollDownOnClick");
    ann.click("Newest messages ↓");
    ann.wait_line("line 1199");
}

#[test]
#[ignore = "slow"]
fn lost_answer_repeats_nothing_and_missed_lines_appear() {
    if !skip::browser_or_skip() {
        return;
    }
    let (_server, bob, mut ann) = scene(&Machine::loopback());

    // The first connection ends as soon as it has passed on a post.
    ann.wait_any("#text");
    ann.run("chat.loseAnswerToFirstPost");
    ann.reload();
    ann.say("once");
    ann.say("after");
    bob.wait_text("once");
    bob.say("meanwhile");
    ask_until(&bob, "/history", "history", |history| history.to_string().contains("after"));
    assert_eq!(bob.events().iter().filter(|event| is_message(event, "once")).count(), 1);
    ann.wait_line("meanwhile");
    ann.wait_line("after");
    ann.expect_count(".line .text", 3);
}

#[test]
#[ignore = "slow"]
fn lines_behind_a_switch_are_given_back_and_an_unconfirmed_command_is_not_repeated() {
    if !skip::browser_or_skip() {
        return;
    }
    let (_server, bob, mut ann) = scene(&Machine::loopback());

    // Commands wait for `releaseCommand`, and the answer to `/msg` is lost.
    ann.wait_any("#text");
    ann.run("chat.holdCommandsAndLoseAnswerToMsg");
    ann.reload();
    ann.wait_text_in("#people", "bob");
    for (command, room, draft) in
        [("/join p/none", "general", "/join p/none\nsecret\nhalf"), ("/private team", "team", "secret\nhalf")]
    {
        ann.say(command);
        ann.say("secret");
        ann.fill("#text", "half");
        ann.run("chat.releaseCommand");
        ann.wait_draft(draft);
        ann.wait_text_in("#room-name", room);
    }
    ann.click("general");
    ann.expect_with("common.inputValue", json!(["#text"]), "");
    ann.say("/msg bob once");
    ann.wait_text("check whether it was done");
    ann.say("last");
    bob.wait_text("once");
    bob.wait_text("last");
    let count = |text| bob.events().iter().filter(|event| is_message(event, text)).count();
    assert_eq!([count("secret"), count("once")], [0, 1]);
}
