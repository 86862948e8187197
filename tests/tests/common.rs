//! Helpers for several tests.

use std::{
    collections::BTreeSet,
    sync::{Mutex, MutexGuard, PoisonError},
    thread,
    time::{Duration, Instant},
};

use distchat_tests::{Chat, Finished, Launch, Machine, Mark, PATIENCE, is};
use serde_json::Value;

/// Returns a lock for tests that keep the whole computer busy, so that only one of them runs at a time.
pub(crate) fn heavy() -> MutexGuard<'static, ()> {
    static HEAVY: Mutex<()> = Mutex::new(());
    // A heavy test that has failed is over, too, so a poisoned lock is fine.
    HEAVY.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts two chats on one machine, in these rooms, and waits until they are connected.
pub(crate) fn pair(machine: &Machine, rooms: &[&str]) -> (Chat, Chat) {
    let start = |name| rooms.iter().fold(machine.chat(name), |launch, room| launch.room(room)).start();
    let ann = start("ann");
    let bob = start("bob");
    ann.wait_peers(1);
    bob.wait_peers(1);
    (ann, bob)
}

/// Types the lines one by one, spread evenly over the time `over`. How fast people type is part of what is tested.
pub(crate) fn post(chat: &Chat, lines: &[&str], over: Duration) {
    let start = Instant::now();
    for (number, line) in lines.iter().enumerate() {
        let due = start + over.mul_f64(number as f64 / lines.len() as f64);
        thread::sleep(due.saturating_duration_since(Instant::now()));
        chat.say(line);
    }
}

/// Waits until the chat has reported all these lines as its own, and stored, since the mark.
pub(crate) fn wait_reported(chat: &Chat, since: Mark, lines: &[&str]) {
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

/// Returns the texts of the messages, in order.
pub(crate) fn texts(history: &[distchat_tests::Message]) -> Vec<&str> {
    history.iter().map(|message| message.text.as_str()).collect()
}

/// Repeats a command until its answer, an event of this kind, is as wanted. For states whose change no event reports.
pub(crate) fn ask_until(chat: &Chat, command: &str, kind: &str, wanted: impl Fn(&Value) -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !wanted(&chat.ask(command, kind)) {
        if Instant::now() > deadline {
            chat.fail(&format!("{command} never gives the wanted answer"));
        }
        chat.pause(chat.mark(), Duration::from_millis(200));
    }
}

/// Checks that what each of two chats says reaches the other.
pub(crate) fn talk(one: &Chat, other: &Chat, about: &str) {
    for (from, to, text) in [(one, other, format!("{about}?")), (other, one, format!("{about}!"))] {
        let sent = from.say_and_wait(&text);
        let received = to.wait_text(&text);
        // Only the ids are compared, because the author's nick may arrive after the message.
        assert_eq!(sent.id, received.id);
    }
}

/// Waits for something that no event reports.
#[track_caller]
pub(crate) fn eventually(what: &str, mut is_so: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_so() {
        assert!(start.elapsed() < PATIENCE, "{what}");
        thread::sleep(Duration::from_millis(20));
    }
}

/// Waits until a chat's current room has all that came before the messages it shows, such as their authors' names.
pub(crate) fn wait_complete(chat: &Chat) {
    ask_until(chat, "/fingerprint", "fingerprint", |answer| answer["missing"] == 0);
}

/// Runs a command that must succeed, and returns the objects that it prints.
#[track_caller]
pub(crate) fn run(launch: &Launch, command: &[&str]) -> Vec<Value> {
    objects(&launch.clone().without_rooms().options(command).run(b""))
}

#[track_caller]
pub(crate) fn objects(finished: &Finished) -> Vec<Value> {
    assert_eq!(finished.code, Some(0), "{finished:?}");
    finished.stdout.iter().map(|line| serde_json::from_str(line).unwrap()).collect()
}
