//! Rooms with disappearing messages.

mod clocks;
mod expiry;
mod front_ends;

use std::{
    fs,
    time::{SystemTime, UNIX_EPOCH},
};

use distchat_tests::{
    Chat, Launch, Machine, PATIENCE,
    clock::Clock,
    helpers::{
        command::{attempt, run},
        wait::{eventually, greet},
    },
    is, is_message,
};
use serde_json::Value;

const MINUTE: i64 = 60;
/// The period of a room that keeps lines for an hour, in seconds.
const PERIOD: i64 = 15 * MINUTE;

#[track_caller]
pub(super) fn search_hits(launch: &Launch, room: &str, word: &str) -> usize {
    let finished = attempt(launch, &["search", word, "--room", room]);
    let answer: Value = serde_json::from_str(&finished.stdout[0]).unwrap();
    answer["messages"].as_array().unwrap().len()
}

/// A clock that counts minutes from the start of a period of a room that keeps lines for an hour.
#[derive(Clone)]
struct PeriodClock {
    clock: Clock,
    offset: i64,
}

impl PeriodClock {
    fn new(machine: &Machine, name: &str) -> Self {
        let folder = machine.directory().join(name);
        fs::create_dir(&folder).unwrap();
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        let seconds_into_period = now.as_secs().cast_signed() % PERIOD;
        let minutes = Self { clock: Clock::new(&folder), offset: -seconds_into_period };
        minutes.set(1);
        minutes
    }

    /// Another clock that shows the same.
    fn copy(&self, machine: &Machine, name: &str) -> Self {
        let copy = Self { offset: self.offset, ..Self::new(machine, name) };
        copy.set(1);
        copy
    }

    fn set(&self, minute: i64) {
        self.clock.set(&format!("{:+}", self.offset + minute * MINUTE));
    }

    fn chat(&self, machine: &Machine, name: &str) -> Launch {
        machine.chat(name).room(name).set_by(&self.clock)
    }
}

/// Makes `p/team`, which keeps lines for an hour, on the first chat, and lets the others join. Returns its invitation.
fn forgetting_team(chats: &[&Chat]) -> String {
    chats[0].ask("/private team --keep 1h", "joined");
    let report = run(chats[0].launch(), &["invite", "p/team"]).remove(0);
    assert_eq!(report["lifetime"], "1h");
    let invitation = report["invitation"].as_str().unwrap().to_owned();
    for chat in &chats[1..] {
        chat.ask(&format!("/accept {invitation}"), "joined");
    }
    greet(chats);
    invitation
}

/// Posts a line after all clocks have jumped. The node refuses it until it has heard its peers' new time.
fn say_after_jump(chat: &Chat, typed: &str, text: &str) {
    eventually(text, || {
        let mark = chat.mark();
        chat.send(typed);
        let is_end = |event: &Value| is_message(event, text) || event["code"] == "room-paused";
        is(&chat.wait_from(mark, text, PATIENCE, is_end), "message")
    });
}
