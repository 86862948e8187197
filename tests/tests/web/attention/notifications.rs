//! When the page notifies, and when it takes a message for read.

use distchat_tests::{Browser, Machine, helpers::page::Server, skip};
use serde_json::json;

use super::{LAPTOP, scene};
use crate::web::join;

#[test]
#[ignore = "slow"]
fn unfocused_touch_laptop_notifies_of_each_message_and_a_phone_reads_it() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, bob, mut ann) = scene(&machine);
    let systems = [
        ("Windows NT 10.0; Win64; x64", "Linux; Android 10; K"),
        ("X11; Linux x86_64", "iPhone; Mobile/15E148"),
        // The second is an iPad.
        ("X11; CrOS x86_64", "Macintosh; Intel Mac OS X 10_15_7"),
    ];

    let mut texts = Vec::new();
    for (number, (laptop, phone)) in systems.into_iter().enumerate() {
        ann.run_with("notifications.unfocusOnTouchScreen", json!([laptop]));
        let text = format!("@ann question {number}");
        bob.say(&text);
        texts.push(text.clone());
        ann.expect("notifications.banners", json!(texts));
        ann.expect("notifications.stillOpen", json!([text]));
        ann.wait_containing("#inbox-count", "1");

        ann.run_with("notifications.unfocusOnTouchScreen", json!([phone]));
        ann.wait_hidden("#inbox-count");
    }
}

#[test]
#[ignore = "slow"]
fn guest_is_notified_by_first_name_also_beyond_the_limit() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut max = Browser::open(&machine, &server.guest_url, LAPTOP);
    join(&mut max, "Max Roth");
    max.say("hello");
    bob.wait_text("hello");
    max.run("common.collectNotifications");
    max.run_with("notifications.unfocusOnTouchScreen", json!(["X11; Linux x86_64"]));

    bob.say("Max retries exceeded");
    let texts = ["hi Max", "Max schau mal", "Max, lunch", "thanks Max"];
    for (index, text) in texts.into_iter().enumerate() {
        bob.say(text);
        max.expect("notifications.mentions", json!(texts[..=index]));
    }
    max.run("notifications.skipMinute");
    max.run_with("common.waitForNotifications", json!([4]));

    max.run("notifications.burstWithNewestRead");
    max.run("notifications.skipMinute");
    max.run_with("common.waitForNotifications", json!([8]));

    bob.send("/nick Max Berg");
    max.expect("notifications.mentions", json!([]));
}
