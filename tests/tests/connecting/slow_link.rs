//! Catching up and chatting on a link of little bandwidth. `examples/figures` measures the speed.

use distchat_tests::{
    Launch, PATIENCE,
    helpers::{
        command::{assert_has, command},
        wait::{eventually, settle, wait_reported},
    },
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

/// Runs a command that must succeed, and returns what it says on stderr.
fn warnings(launch: &Launch, words: &[&str], input: &str) -> String {
    let finished = command(launch, words).plain().run(input.as_bytes());
    assert_eq!(finished.code, Some(0), "{words:?}: {:?}", finished.stderr);
    finished.stderr.join("\n")
}

/// Like [`warnings`], for a command that must exit with 7.
fn incomplete(launch: &Launch, words: &[&str], input: &str) -> String {
    let finished = command(launch, words).plain().run(input.as_bytes());
    assert_eq!(finished.code, Some(7), "{words:?}: {:?}", finished.stderr);
    finished.stderr.join("\n")
}

fn long_lines() -> String {
    (0..MESSAGES).map(|n| format!("{n:.<1000}\n")).collect()
}

#[test]
#[ignore = "slow"]
fn reading_a_partial_history_warns_and_sync_fails() {
    const PARTIAL: &str = "some messages of general are still missing";
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let ann = lan.host(0).chat("ann");
    warnings(&ann, &["--linger", "0", "send", "general", "--lines"], &long_lines());
    // Holes are placed by the millisecond, which the lines of one batch share.
    warnings(&ann, &["--linger", "0", "send", "general", "newest"], "");
    let _link = lan.slow_link(0, KILOBITS, 0);
    let mut ann = ann.room("general").start();
    let bob = lan.host(1).chat("bob").room("general").start();
    bob.wait_text(&format!("{:.<1000}", MESSAGES - 30));
    for reading in [["history", "general"], ["search", "999"]] {
        assert_has(&warnings(bob.launch(), &reading, ""), "general is still catching up");
    }

    ann.kill9();
    let cy = lan.host(2).chat("cy");
    let sync = ["--linger", "60", "history", "general", "--sync"];
    assert_has(&incomplete(&cy, &[&sync[..], &["--since", "1d"]].concat(), ""), PARTIAL);
    // The newest messages have no hole among them.
    assert_has(&warnings(&cy, &[&sync[..], &["-n", "1"]].concat(), ""), PARTIAL);
    eventually("bob gives up on ann", || warnings(bob.launch(), &["search", "999"], "").contains(PARTIAL));

    ann.restart();
    settle(&[&ann, &bob]);
    let said = warnings(&cy, &sync, "");
    assert!(!said.contains("missing"), "{said}");
}

#[test]
#[ignore = "slow"]
fn leaving_before_a_peer_has_all_messages_warns() {
    const CUT_SHORT: &str = "nobody in general has confirmed all your messages";
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let _link = lan.slow_link(0, KILOBITS, 0);
    let _bob = lan.host(1).chat("bob").room("general").start();
    let ann = lan.host(0).chat("ann");
    let said = warnings(&ann, &["--linger", "60", "send", "general", "hello"], "");
    assert!(!said.contains(CUT_SHORT), "{said}");

    let said = incomplete(&ann, &["--linger", "8", "send", "general", "--lines"], &long_lines());
    assert_has(&said, "nobody else in general has it yet");
    let line_mode = ["--linger", "8", "--room", "general"];
    assert_has(&warnings(&ann, &line_mode, &long_lines()), CUT_SHORT);
}

#[test]
#[ignore = "slow"]
fn newcomer_reads_no_deleted_text_and_hears_of_each_deletion_once() {
    const DELETED: usize = 300;
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let ann = lan.host(0).chat("ann").start();
    ann.say("first");
    for n in 0..DELETED {
        ann.say(&format!("secret {n:.<1000}"));
        ann.send("/delete");
    }
    ann.say_and_wait("last");
    let _link = lan.slow_link(0, KILOBITS, 0);

    let bob = lan.host(1).chat("bob").start();
    bob.wait_text("first");
    settle(&[&bob, &ann]);
    let events = bob.events();
    let shown = events.iter().filter(|event| event.to_string().contains("secret"));
    assert_eq!(shown.count(), 0);
    let deletions = events.iter().filter(|event| is(event, "deleted"));
    assert_eq!(deletions.count(), DELETED);
}
