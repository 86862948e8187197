//! Who is typing, and which guests are online, between pages and terminals.

use std::time::{Duration, Instant};

use distchat_tests::{
    Browser, Key, Machine,
    helpers::{
        budget::time,
        page::{DESKTOP, Server, assert_accessible},
        screen::{bar, enter, sit, stop, wait_company, wait_gone, wait_room, wait_typed},
        wait::ask_until,
    },
    skip,
};
use serde_json::{Value, json};

use super::join;

/// Wide enough for the list of members.
const WIDE: (u16, u16) = (120, 24);

#[track_caller]
fn wait_indicator(browser: &mut Browser, text: &str) {
    browser.run_with("presence.waitForIndicator", json!([text]));
}

#[test]
#[ignore = "slow"]
fn page_guest_and_terminal_see_each_other_type() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = sit(machine.chat("bob").room("general"), WIDE);
    wait_company(&bob);
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    let mut cem = Browser::open_on_phone(&machine, &server.guest_url);
    join(&mut cem, "<i>Cem</i>");
    bob.wait_text("● <i>Cem");
    let before = cem.run("presence.transcriptBox");

    ann.run("presence.keepTyping");
    bob.wait("ann's sign", |screen| bar(screen).contains("ann is typing"));
    wait_indicator(&mut cem, "ann is typing");
    assert_eq!(cem.run("presence.transcriptBox"), before);
    cem.expect_count(":is([aria-live], [role=status]) #typing, #typing[role]", 0);
    assert_accessible(&mut cem);

    cem.run("presence.keepTyping");
    wait_indicator(&mut ann, "<i>Cem</i> (guest) is typing");
    bob.wait_text("are typing");
    ann.run("presence.stopTyping");
    wait_indicator(&mut cem, "");

    // The host's switch is not the guests'.
    ann.click("Settings");
    ann.click("Typing indicators");
    ann.wait_visible("[aria-label='Typing indicators'][aria-pressed=false]");
    wait_indicator(&mut ann, "");
    bob.wait_text("(guest) is typing");
    cem.run("presence.stopTyping");
    bob.type_text("hello");
    wait_indicator(&mut cem, "bob is typing");
    bob.key(Key::Enter);
    cem.wait_line("hello");
    wait_indicator(&mut cem, "");
    assert_eq!(machine.chat("ann").room("general").run(b"/typing on\n").code, Some(0));
    ann.wait_visible("[aria-label='Typing indicators'][aria-pressed=true]");

    cem.tap("#show-sidebar");
    cem.click("Settings");
    cem.click("Typing indicators");
    cem.reload();
    cem.tap("#show-sidebar");
    cem.click("Settings");
    cem.wait_visible("[aria-label='Typing indicators'][aria-pressed=false]");
    drop(cem);
    bob.wait_text("○ <i>Cem");
}

#[test]
#[ignore = "slow"]
fn page_tells_only_of_keys_that_write_a_message() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann").room("other"));
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    ann.run("presence.recordTypingCalls");
    ann.reload();
    ann.run("presence.typeAndSwitchRooms");
    ann.say("sent");
    ann.wait_line("sent");

    let expected = ["general true", "general false", "general true", "general false", "other true", "other false"];
    ann.expect("presence.recordedTypingCalls", json!(expected));
}

#[test]
#[ignore = "slow"]
fn terminal_tells_only_of_messages_and_keeps_its_switch() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann").options(["--linger", "0"]).room("general").room("other");
    let mut ann = sit(launch.clone(), WIDE);
    let bob = sit(machine.chat("bob").room("general"), WIDE);
    let script = machine.chat("cem").room("general").start();
    ann.key(Key::Alt('1'));
    wait_room(&ann, "general");
    bob.wait_text("● ann");
    for end in [Key::Ctrl('u'), Key::Alt('2')] {
        ann.wait_text("● bob");
        ann.type_text("a draft");
        bob.wait_text("ann is typing");
        ann.key(end);
        wait_gone(&bob, "is typing");
    }
    let signs = || String::from_utf8_lossy(&bob.raw()).matches("typing").count();
    let before = signs();
    ann.key(Key::Alt('1'));
    wait_typed(&ann, "a draft");
    ann.key(Key::Ctrl('u'));
    enter(&ann, "/typing off");
    ann.wait_text("typing indicators are off");
    stop(&mut ann);

    let ann = sit(launch, WIDE);
    ann.key(Key::Alt('1'));
    ann.wait_text("● bob");
    ann.type_text("unseen");
    script.say("of a script");
    ann.wait_text("of a script");
    enter(&ann, "");
    enter(&ann, "/typing");
    ann.wait_text("typing indicators are off");
    bob.wait_text("unseen");
    assert_eq!(signs(), before);
}

#[test]
#[ignore = "slow"]
fn guest_who_leaves_the_network_is_away_within_a_minute_and_a_frozen_tab_is_not() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    if !skip::browser_or_skip() {
        return;
    }
    let server = Server::start(lan.host(0).chat("ann"), &["--guests", "general"]);
    let [mut dee, mut cem] = [1, 2].map(|host| Browser::open_on_phone(lan.host(host), &server.guest_url));
    join(&mut dee, "Dee");
    // A tab in the background runs hardly any script. This one runs none.
    dee.run("presence.freezeTab");
    join(&mut cem, "Cem");
    let online = |members: &Value| -> Vec<String> {
        let members = members["members"].as_array().unwrap().iter().filter(|member| member["online"] == true);
        members.filter_map(|member| Some(member["nick"].as_str()?.strip_suffix(" (guest)")?.to_owned())).collect()
    };
    let bob = lan.host(1).chat("bob").room("general").start();
    ask_until(&bob, "/who", "members", |members| online(members).len() == 2);

    lan.cut(2);
    let cut = Instant::now();
    ask_until(&bob, "/who", "members", |members| {
        assert!(online(members).contains(&"Dee".to_owned()), "{members}");
        online(members).len() == 1
    });
    assert!(cut.elapsed() < time(Duration::from_secs(60)));
    lan.join(2);
    ask_until(&bob, "/who", "members", |members| online(members).len() == 2);
}
