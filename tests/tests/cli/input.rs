//! How the program reacts to bad input.

use distchat_tests::{
    Chat, Machine, PATIENCE,
    converge::{converged, reported},
    helpers::chats::{pair, texts},
    is,
};
use serde_json::Value;

/// The longest message, in bytes.
const MAX_MESSAGE_BYTES: usize = 16_384;

#[test]
fn a_line_that_is_too_long_is_refused_and_nothing_is_sent() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    let longest = "x".repeat(MAX_MESSAGE_BYTES);
    let too_long = "y".repeat(MAX_MESSAGE_BYTES + 1);
    ann.say_and_wait(&longest);
    let mark = ann.mark();
    ann.say(&too_long);
    let error = ann.wait_from(mark, "a refusal", PATIENCE, |event| is(event, "error"));
    let told = error["message"].as_str().unwrap_or_default();
    assert!(
        told.contains("16384") || told.contains("16 KiB") || told.contains("16,384"),
        "it says what the limit is: {error}"
    );
    // Much longer than any buffer. It must not be cut into pieces either.
    let mark = ann.mark();
    ann.say(&"z".repeat(5_000_000));
    ann.wait_from(mark, "a refusal", PATIENCE, |event| is(event, "error"));
    ann.say_and_wait("and on it goes");
    bob.wait_text("and on it goes");
    assert_eq!(texts(&converged(&[&ann, &bob], &reported([&ann]), PATIENCE)), [&longest, "and on it goes"]);
}

#[test]
fn line_that_is_not_utf8_is_refused_and_the_chat_goes_on() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    for line in [&b"caf\xe9\n"[..], b"caf\xc3\xa9 cut \xc3\n"] {
        let mark = ann.mark();
        ann.send_bytes(line);
        let error = ann.wait_from(mark, "a refusal", PATIENCE, |event| is(event, "error"));
        assert_eq!(error["code"], "not-utf8");
    }
    ann.say_and_wait("café");
    bob.wait_text("café");
    assert_eq!(texts(&converged(&[&ann, &bob], &reported([&ann]), PATIENCE)), ["café"]);
}

#[test]
fn double_slash_posts_a_literal_slash() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    ann.send("//etc/fstab is a file");
    bob.wait_text("/etc/fstab is a file");
    ann.send("///");
    bob.wait_text("//");
}

#[test]
fn invalid_commands_are_refused_and_the_chat_continues() {
    let ann = Machine::loopback().chat("ann").start();
    for command in
        ["/frobnicate", "/history many", "/connect nowhere", "/join", "/crash nosuchroom", "/restart nosuchroom", "/"]
    {
        let mark = ann.mark();
        ann.send(command);
        let error = ann.wait_from(mark, &format!("a refusal of {command:?}"), PATIENCE, |event| is(event, "error"));
        assert!(error["code"].is_string() && error["message"].is_string(), "{error}");
    }
    ann.say_and_wait("never mind");
    assert_eq!(texts(&ann.history()), ["never mind"]);
}

#[test]
fn rooms_of_bad_names_are_not_joined() {
    let ann = Machine::loopback().chat("ann").start();
    let too_long = "x".repeat(65);
    for name in [too_long.as_str(), "two words", "a/b", "bell\u{7}", "\u{378}"] {
        let mark = ann.mark();
        ann.send(&format!("/join {name}"));
        ann.wait_from(mark, &format!("a refusal of {name:?}"), PATIENCE, |event| is(event, "error"));
    }
    ann.send(&format!("/join {}", "x".repeat(64)));
    ann.wait_for("the longest name", PATIENCE, |event| is(event, "room") && event["room"] == "x".repeat(64).as_str());
}

#[test]
fn empty_lines_are_not_messages() {
    let ann = Machine::loopback().chat("ann").start();
    ann.send("");
    ann.send("");
    ann.say_and_wait("something");
    assert_eq!(texts(&ann.history()), ["something"]);
}

#[test]
fn windows_line_ends_are_not_part_of_a_message() {
    let ann = Machine::loopback().chat("ann").start();
    ann.send_bytes(b"from windows\r\n");
    ann.wait_text("from windows");
}

#[test]
fn control_characters_are_escaped_in_text_output() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").start();
    let bob = machine.chat("bob").plain().start();
    ann.wait_peers(1);
    // Such a nick may be refused or escaped, but no terminal may be affected.
    ann.send("/nick e\u{202e}ve\u{1b}]0;owned\u{7}");
    let evil = "start\u{1b}[31mred\u{7}\u{8}\u{9b}2J\u{202e}desrever\u{2066}\u{200b}\u{85}end\rover";
    ann.say(evil);
    ann.say("the end");
    bob.wait_for("the last line", PATIENCE, |line| contains(line, "the end"));
    // The last line may come by gossip, ahead of the sync that brings the first.
    bob.wait_for("the first line", PATIENCE, |line| contains(line, "desrever"));
    let shown: Vec<_> = lines(&bob).into_iter().filter(|line| line.contains("start")).collect();
    assert_eq!(shown.len(), 1, "it is one line: {shown:?}");
    for part in ["red", "desrever", "end", "over"] {
        assert!(shown[0].contains(part), "{part:?} can be read in {:?}", shown[0]);
    }
    for line in lines(&bob).iter().chain(&bob.stderr()) {
        assert!(!line.chars().any(drives_terminals), "{line:?}");
    }
    // Programs get the text as it is.
    ann.wait_text(evil);
}

fn drives_terminals(character: char) -> bool {
    let hidden =
        matches!(character, '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    hidden || (character.is_control() && character != '\t')
}

fn contains(line: &Value, text: &str) -> bool {
    line.as_str().is_some_and(|line| line.contains(text))
}

/// Returns the lines of a chat that writes for people.
fn lines(chat: &Chat) -> Vec<String> {
    chat.events().iter().filter_map(|line| line.as_str().map(str::to_owned)).collect()
}
