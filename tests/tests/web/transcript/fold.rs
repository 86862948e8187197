//! A thread in the transcript: the count under its first message, and a row for unread replies that concern the reader.

use distchat_tests::{
    Browser, Machine,
    helpers::{
        page::{DESKTOP, Server, assert_accessible},
        socket::{ask_socket, post_on_socket},
    },
    skip,
};
use serde_json::json;

use crate::web::join;

#[test]
#[ignore = "slow"]
fn thread_is_a_count_and_has_a_row_only_for_unread_mentions() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.wait_text_in("#people", "bob");
    let say_forty = |word: &str| {
        let texts: Vec<String> = (1..=40).map(|number| format!("{word} {number}")).collect();
        ask_socket(bob.launch(), "post-texts", json!({"room": "general", "texts": texts}));
    };
    say_forty("earlier");
    let root =
        ask_socket(bob.launch(), "say", json!({"room": "general", "text": "<b>plan</b>"}))["message"]["key"].take();
    let reply = |text: &str| {
        post_on_socket(bob.launch(), "general", json!({"do": "reply", "to": root, "text": text}));
    };

    reply("answer 1");
    ann.wait_visible("#log .quote");
    for number in 2..=40 {
        reply(&format!("answer {number}"));
    }
    ann.wait_text_in("#log .replies", "40 replies");
    ann.expect("fold.rows", json!([]));
    // The first reply has been on the screen, and stays.
    ann.expect_count("#log .quote", 1);

    say_forty("later");
    ann.wait_line("later 40");
    let place = ann.run("fold.scrollToThread");
    reply("@ann look");
    // The replies now fill more than a page of lines.
    for number in 42..=150 {
        reply(&format!("answer {number}"));
    }
    ann.expect("fold.rows", json!([["150 replies to bob: <b>plan</b>", "110 new · bob: @ann look"]]));
    ann.expect_with("fold.hasKeptPlace", json!([place]), true);
    ann.expect_count("#log .thread-row:last-child", 1);
    ann.expect_count("#log .quote", 1);
    ann.wait_visible(".thread-row .symbol");
    assert_accessible(&mut ann);

    let mut cem = Browser::open_on_phone(&machine, &server.guest_url);
    join(&mut cem, "Cem");
    cem.expect_count("#log .line", 81);
    cem.expect("fold.rows", json!([]));

    reply("@Cem your turn");
    reply("answer 152");
    let with_mention = json!([["152 replies to bob: <b>plan</b>", "1 new · bob: answer 152"]]);
    cem.expect("fold.rows", with_mention.clone());
    cem.reload();
    cem.expect("fold.rows", with_mention);
    cem.run("fold.tapRow");
    cem.wait_containing("#thread .found", "your turn");
    cem.expect("fold.rows", json!([]));
    post_on_socket(bob.launch(), "general", json!({"do": "delete", "to": root}));
    ann.expect("fold.rows", json!([["152 replies to a deleted message", "112 new · bob: @ann look"]]));
}
