//! A long thread in the panel and in the inbox.

use std::ops::RangeInclusive;

use distchat_tests::{Browser, Chat, Machine, skip};

use crate::web::{DESKTOP, Server, join};

/// Answers the newest message of somebody else. Only reply 21 has the word "needle".
fn post_replies(chat: &Chat, numbers: RangeInclusive<u32>) {
    for number in numbers {
        let word = if number == 21 { "needle" } else { "point" };
        chat.send(&format!("/reply {word} {number}"));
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
    ann.say("<b>agenda</b>");
    bob.wait_text("<b>agenda</b>");
    ann.say("/join other");
    ann.wait_room("other");

    bob.say("@ann look");
    post_replies(&bob, 1..=40);
    ann.run("panel.filterTwoCards");
    ann.run("panel.readThreadOnce");
    ann.run("panel.muteThread");

    post_replies(&bob, 41..=150);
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
