//! Waiting until a chat or a profile is in some state.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use serde_json::Value;

use super::command::attempt;
use crate::{Chat, Fingerprint, Launch, Mark, PATIENCE, is, is_message};

/// Waits until the chat has reported all these lines as its own, and stored, since the mark.
pub fn wait_reported(chat: &Chat, since: Mark, lines: &[&str]) {
    let mut missing: BTreeSet<_> = lines.iter().copied().collect();
    if missing.is_empty() {
        return;
    }
    chat.wait_from(since, "its own lines", PATIENCE, |event| {
        if is(event, "message") && event["own"] == true {
            missing.remove(event["text"].as_str().unwrap_or_default());
        }
        missing.is_empty()
    });
}

/// Repeats a command until its answer, an event of this kind, is as wanted. For states whose change no event reports.
pub fn ask_until(chat: &Chat, command: &str, kind: &str, wanted: impl Fn(&Value) -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !wanted(&chat.ask(command, kind)) {
        if Instant::now() > deadline {
            chat.fail(&format!("{command} never gives the wanted answer"));
        }
        chat.pause(chat.mark(), Duration::from_millis(200));
    }
}

/// Waits for something that no event reports.
#[track_caller]
pub fn eventually(what: &str, mut is_so: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_so() {
        assert!(start.elapsed() < PATIENCE, "{what}");
        thread::sleep(Duration::from_millis(20));
    }
}

/// Waits until these chats hold the same messages in their current rooms, and all that came before those, such as their
/// authors' names. Returns the room's fingerprint.
pub fn settle(chats: &[&Chat]) -> Fingerprint {
    wait_equal(chats, |held| held.missing == 0)
}

/// Like [`settle`], for a room in which a hostile peer may have referred to messages that never arrive.
pub fn settle_with_holes(chats: &[&Chat]) -> Fingerprint {
    wait_equal(chats, |_| true)
}

fn wait_equal(chats: &[&Chat], is_wanted: fn(&Fingerprint) -> bool) -> Fingerprint {
    let deadline = Instant::now() + PATIENCE;
    let first = chats[0];
    loop {
        let mut held: Vec<Fingerprint> = chats.iter().map(|chat| chat.fingerprint()).collect();
        let are_equal = held.iter().all(|each| *each == held[0]);
        if are_equal && is_wanted(&held[0]) {
            return held.swap_remove(0);
        }
        if Instant::now() > deadline {
            first.fail(&format!("the chats do not settle: {held:?}"));
        }
        first.pause(first.mark(), Duration::from_millis(100));
    }
}

pub fn wait_open(chat: &Chat, room: &str) {
    ask_until(chat, "/rooms", "rooms", |list| {
        list["rooms"].as_array().unwrap().iter().any(|open| open["room"] == room)
    });
}

pub fn wait_lines(file: &Path, count: usize) -> Vec<String> {
    let text = || fs::read_to_string(file).unwrap_or_default();
    eventually(&format!("{file:?} has {count} lines"), || text().matches('\n').count() >= count);
    text().lines().map(str::to_owned).collect()
}

pub fn wait_event(chat: &Chat, kind: &str) -> Arc<Value> {
    chat.wait_for(kind, PATIENCE, |event| is(event, kind))
}

/// Waits for a message, and returns its room.
pub fn room_of(chat: &Chat, text: &str) -> String {
    chat.wait_for(text, PATIENCE, |event| is_message(event, text))["room"].as_str().unwrap().to_owned()
}

/// Lets each chat say hello in its current room, and waits until all have heard all, under their names.
pub fn greet(chats: &[&Chat]) {
    let hello = |chat: &Chat| format!("hello from {}", chat.author());
    for chat in chats {
        chat.say(&hello(chat));
    }
    for chat in chats {
        for other in chats {
            chat.wait_text(&hello(other));
        }
        settle(&[chat]);
    }
}

/// Waits until a running profile has a room, and in it a message. Returns the message.
#[track_caller]
pub fn wait_line(launch: &Launch, room: &str, text: &str) -> Value {
    let mut found = None;
    eventually(&format!("{room} has {text:?}"), || {
        let lines = attempt(launch, &["history", room, "-n", "10000"]).stdout;
        let mut messages = lines.iter().map(|line| serde_json::from_str::<Value>(line).unwrap());
        found = messages.find(|message| message["text"] == text);
        found.is_some()
    });
    found.unwrap()
}
