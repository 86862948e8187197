//! A day's work shows no key, prefix or command.

use distchat_tests::{
    Browser, Machine,
    helpers::{
        command::author,
        page::{DESKTOP, Server},
        team::{create_team, invite},
    },
    skip,
};
use serde_json::json;

#[test]
#[ignore = "slow"]
fn page_shows_plain_names_until_two_people_share_one() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::start(machine.chat("ann"), &["--port", "0"]);
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.run("words.leaveLastRoomAndReturn");

    let anns_chat = machine.chat("ann").room("general").start();
    let bob = machine.chat("bob").nick("Bob Stone").room("general").start();
    create_team(&[&anns_chat, &bob], "");
    bob.say("good morning");
    ann.run("words.workWithBob");

    let namesake = machine.chat("eve").nick("Bob Stone").room("general").start();
    namesake.say("me again");
    ann.click_on("#rooms [data-id='general']");
    ann.wait_line("me again");
    namesake.send(&format!("/msg {} it is me", author(&machine.chat("ann"))));
    ann.run_with("words.tellNamesakesApart", json!([&namesake.author()[..8]]));

    // This name has a Cyrillic letter, and Ann sees it only in the team.
    let lookalike = machine.chat("cyd").nick("B\u{43e}b Stone").room("kitchen").start();
    lookalike.ask(&format!("/accept {}", invite(&anns_chat)), "joined");
    lookalike.say("new here");
    ann.run_with("words.tellLookalikeColleagueApart", json!([&lookalike.author()[..8]]));

    let notice = json!({"parts": [
        {"part": "room", "room": "dm/bob-stone", "text": "dm/bob-stone"},
        {"part": "key", "text": " (0123abcd)"},
        {"part": "words", "text": " wrote “ask dm/eve (4567cdef)”"},
    ]});
    ann.expect_with("words.plainWords", json!([notice]), "Bob Stone wrote “ask dm/eve (4567cdef)”");
}
