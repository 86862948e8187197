//! Catching up and chatting on a link of little bandwidth. `examples/figures` measures the speed.

use distchat_tests::{
    PATIENCE,
    helpers::wait::{settle, wait_reported},
    is, is_message, skip,
};

/// A mebibyte of messages, which takes 17 s at this rate: longer than any timeout of a request that makes no progress.
const MESSAGES: usize = 1000;
const KILOBITS: u64 = 512;

#[test]
#[ignore = "slow"]
fn slow_link_catches_up_without_waste_while_people_chat() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let ann = lan.host(0).chat("ann").start();
    let lines: Vec<String> = (0..MESSAGES).map(|n| format!("{n:.<1000}")).collect();
    let mark = ann.mark();
    for line in &lines {
        ann.say(line);
    }
    wait_reported(&ann, mark, &lines.iter().map(String::as_str).collect::<Vec<_>>());
    let _link = lan.slow_link(0, KILOBITS, 0);

    let bob = lan.host(1).chat("bob").start();
    bob.wait_text(&lines[MESSAGES * 3 / 4]);
    ann.say("live");
    bob.wait_for("the live message", PATIENCE, |event| is_message(event, "live"));
    bob.wait_text(&lines[0]);
    let events = bob.events();
    let position_of = |text: &str| events.iter().position(|event| is_message(event, text));
    assert!(position_of("live") < position_of(&lines[0]), "the live message overtakes the history");
    settle(&[&bob, &ann]);

    let received = lan.received(1);
    assert!(received < 1400 * MESSAGES as u64, "{received} bytes: messages came twice");
    for chat in [&ann, &bob] {
        let trouble = |event: &serde_json::Value| is(event, "error") || event["state"] == "disconnected";
        assert!(!chat.events().iter().any(|event| trouble(event)), "{}", chat.report());
    }
}
