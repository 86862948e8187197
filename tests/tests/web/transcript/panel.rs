//! A long thread in the panel and in the inbox.

use std::ops::RangeInclusive;

use distchat_tests::{
    Browser, Chat, Machine,
    helpers::{
        page::{DESKTOP, Server},
        socket::{ask_socket, post_on_socket},
    },
    skip,
};
use serde_json::{Value, json};

use crate::web::join;

/// Only reply 21 has the word "needle".
fn post_replies(chat: &Chat, root: &Value, numbers: RangeInclusive<u32>) {
    for number in numbers {
        let word = if number == 21 { "needle" } else { "point" };
        let text = format!("{word} {number}");
        post_on_socket(chat.launch(), "general", json!({"do": "reply", "to": root, "text": text}));
    }
}

#[test]
#[ignore = "slow"]
fn long_thread_has_one_card_and_is_read_found_and_edited_in_the_panel() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.wait_containing("#people", "bob");
    let posted = ask_socket(server.process.launch(), "say", json!({"room": "general", "text": "<b>agenda</b>"}));
    let root = &posted["message"]["key"];
    ann.wait_line("agenda");
    bob.wait_text("<b>agenda</b>");
    ann.say("/join other");
    ann.wait_room("other");

    bob.say_and_wait("@ann look");
    post_replies(&bob, root, 1..=39);
    let last = post_on_socket(bob.launch(), "general", json!({"do": "reply", "to": root, "text": "point 40"}));
    ann.run("panel.filterTwoCards");
    ann.run("panel.readThreadOnce");
    ask_socket(server.process.launch(), "reply-unread", json!({"room": "general", "key": last["message"]["key"]}));
    ann.wait_visible("#inbox-count");
    post_replies(&bob, root, 41..=41);
    ann.run("panel.keepMarkFromElsewhere");
    ann.run("panel.muteThreadAndLeaveDraft");

    post_replies(&bob, root, 42..=150);
    bob.say("@ann done");
    ann.run("panel.findOnlyTheMentionUnread");
    ann.run("panel.openReplyFromSearch");
    ann.run("panel.answerAndEditByKeys");
    ann.run("panel.editAndMarkOnNarrowScreen");

    let mut cem = Browser::open_on_phone(&machine, &server.guest_url);
    join(&mut cem, "Cem");
    cem.run("panel.openReplyFromSearch");
    cem.run("panel.scrollToBothEnds");
}

#[test]
#[ignore = "slow"]
fn late_report_of_the_panel_keeps_a_mark_from_elsewhere() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.wait_containing("#people", "bob");
    let posted = ask_socket(server.process.launch(), "say", json!({"room": "general", "text": "agenda"}));
    let root = &posted["message"]["key"];
    bob.wait_text("agenda");
    ann.say("/join other");
    ann.wait_room("other");
    post_replies(&bob, root, 1..=2);
    let last = post_on_socket(bob.launch(), "general", json!({"do": "reply", "to": root, "text": "point 3"}));
    let last_key = &last["message"]["key"];

    ann.run("panel.readThreadWithLateTimer");
    ask_socket(server.process.launch(), "reply-unread", json!({"room": "general", "key": last_key}));
    post_replies(&bob, root, 4..=4);
    ann.wait_containing("#thread", "point 4");
    ann.wait_visible("#inbox-count");
    let thread = ask_socket(server.process.launch(), "thread-status", json!({"room": "general", "key": root}));
    assert_eq!(thread["status"]["marked"], *last_key);
}
