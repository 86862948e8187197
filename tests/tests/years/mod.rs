//! Rooms that are used for years: successors with their history, thinning out, and rooms that forget.

mod clocks;
mod forgetting;
mod front_ends;
mod moving;
mod thinning;

use std::{
    fs,
    path::{Path, PathBuf},
    time::{SystemTime, UNIX_EPOCH},
};

use distchat_tests::{Chat, Finished, Launch, Machine, PATIENCE, clock::Clock, is, is_message};
use serde_json::Value;

use crate::{
    files::eventually,
    private::{greet, run},
};

const MINUTE: i64 = 60;
/// The period of a room that keeps lines for an hour, in seconds.
const PERIOD: i64 = 15 * MINUTE;

pub(crate) fn attempt(launch: &Launch, words: &[&str]) -> Finished {
    launch.clone().without_rooms().options(words).run(b"")
}

#[track_caller]
fn assert_refused(launch: &Launch, words: &[&str], why: &str) {
    let finished = attempt(launch, words);
    assert_ne!(finished.code, Some(0), "{finished:?}");
    assert!(finished.stderr.concat().contains(why), "{finished:?}");
}

/// Returns the lines of a room with those of its earlier rooms.
#[track_caller]
pub(crate) fn whole_history(launch: &Launch, room: &str) -> Vec<Value> {
    run(launch, &["history", room, "--earlier", "-n", "10000"])
}

#[track_caller]
pub(crate) fn line(launch: &Launch, room: &str, text: &str) -> Option<Value> {
    whole_history(launch, room).into_iter().find(|line| line["text"] == text)
}

#[track_caller]
fn search_hits(launch: &Launch, room: &str, word: &str) -> usize {
    let finished = attempt(launch, &["search", word, "--room", room]);
    let answer: Value = serde_json::from_str(&finished.stdout[0]).unwrap();
    answer["messages"].as_array().unwrap().len()
}

#[track_caller]
pub(crate) fn share(launch: &Launch, room: &str, name: &str, content: &[u8]) {
    let shared = launch.clone().without_rooms().options(["share", room, "--as", name]).run(content);
    assert_eq!(shared.code, Some(0), "{shared:?}");
}

#[track_caller]
pub(crate) fn get(launch: &Launch, room: &str, name: &str) -> Vec<u8> {
    let saved = launch.profile_dir().with_extension(name);
    run(launch, &["get", room, name, "-o", saved.to_str().unwrap()]);
    fs::read(saved).unwrap()
}

/// Returns the files below a folder. Some may be gone by the time they are read.
pub(crate) fn files(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(folder) else { return Vec::new() };
    let mut paths = Vec::new();
    for entry in entries.flatten() {
        let path = entry.path();
        if path.is_dir() {
            paths.extend(files(&path));
        } else {
            paths.push(path);
        }
    }
    paths
}

fn size(folder: &Path) -> u64 {
    files(folder).iter().filter_map(|file| file.metadata().ok()).map(|metadata| metadata.len()).sum()
}

/// Whether a word is in any file of a profile.
pub(crate) fn is_on_disk(launch: &Launch, word: &str) -> bool {
    let has_it = |bytes: Vec<u8>| bytes.windows(word.len()).any(|window| window == word.as_bytes());
    files(&launch.profile_dir()).iter().filter_map(|file| fs::read(file).ok()).any(has_it)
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
