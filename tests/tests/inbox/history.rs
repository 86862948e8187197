//! What was written before the user joined is not news.

use distchat_node::Key;
use distchat_tests::{
    Chat, Machine,
    helpers::{
        command::run,
        devices::link,
        socket::ask_socket,
        team::{GENERAL, invite},
        wait::eventually,
    },
    skip,
};
use serde_json::json;

use super::items;

/// Waits for four old calls and a new one, of which only the new one may be unread.
fn assert_one_is_news(chat: &Chat) {
    eventually("all five are listed, and one is unread", || {
        let items = items(chat);
        items.len() == 5 && items.iter().filter(|item| item["unread"] == true).count() == 1
    });
    assert_eq!(items(chat)[0]["line"]["concern"], "mention");
    assert_eq!(ask_socket(chat.launch(), "unread", json!({"room": GENERAL}))["unread"]["mentions"], 1);
}

#[test]
#[ignore = "slow"]
fn only_mentions_since_the_join_are_unread_also_on_a_later_device() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let mut ann = machine.chat("ann").clock("-2h").start();
    ann.ask("/team create acme", "joined");
    for text in ["@all one", "@here three"] {
        run(ann.launch(), &["send", GENERAL, text, "--linger", "0"]);
    }
    ann.stop();
    ann.restart_as(|launch| launch.clock("-1h"));
    run(ann.launch(), &["send", GENERAL, "@bob just before the invitation", "--linger", "0"]);
    let invitation = invite(&ann);
    run(ann.launch(), &["send", GENERAL, "@all just before the join", "--linger", "0"]);

    let mut bob = machine.chat("bob").clock("-1h").start();
    bob.ask(&format!("/accept {invitation}"), "joined");
    // A window does this when it shows the room before the history has come.
    ask_socket(bob.launch(), "change-state", json!({"change": {"read": {"room": GENERAL, "up_to": Key::MIN}}}));
    run(ann.launch(), &["send", GENERAL, "@bob welcome", "--linger", "0"]);
    assert_one_is_news(&bob);

    ann.stop();
    bob.stop();
    bob.restart_as(|launch| launch.right_clock());
    let laptop = machine.chat("laptop");
    link(bob.launch(), &laptop);
    assert_one_is_news(&laptop.room(GENERAL).start());
}
