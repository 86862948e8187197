//! Teams, with the real program. Ann owns `acme`, Bob stays, and Eve is removed.

mod closed;
mod commands;
mod copies;
mod departures;
mod export;
mod first_room;
mod former_colleagues;
mod hiding;
mod intruder;
mod joining;
mod joining_by_mail;
mod killed;
mod limits;
mod lost_computer;
mod page;
mod private_rooms;
mod relays;
mod removal;
mod retiring;
mod socket;
mod titles;

use distchat_tests::{
    Chat, Launch, Machine,
    helpers::{
        command::{assert_has, attempt, first_of_kind, run, run_plain},
        disk::is_on_disk,
        team::{GENERAL, create_team},
        wait::{ask_until, eventually},
    },
};
use serde_json::Value;

/// A text that must never reach the removed member. Only members who know of the removal write it.
const SECRET: &str = "swordfish";

fn team<const N: usize>(launches: [Launch; N]) -> [Chat; N] {
    let chats = launches.map(Launch::start);
    create_team(&chats.each_ref(), "");
    chats
}

fn team_on<const N: usize>(machine: &Machine, names: [&str; N]) -> [Chat; N] {
    team(names.map(|name| machine.chat(name)))
}

fn remove(admin: &Chat, who: &str) {
    admin.ask(&format!("/team remove acme {who} --yes"), "team_removed");
}

/// Posts in `acme/general`, whatever the chat's current room is.
#[track_caller]
fn post(chat: &Chat, text: &str) {
    run(chat.launch(), &["send", GENERAL, text]);
}

/// Returns the sorted names of the members that `wanted` accepts.
#[track_caller]
fn members(launch: &Launch, wanted: impl Fn(&Value) -> bool) -> Vec<String> {
    let list = first_of_kind(&run(launch, &["team", "members", "acme"]), "team_members");
    let members = list["members"].as_array().unwrap().iter().filter(|member| wanted(member));
    let mut names: Vec<_> = members.map(|member| member["nick"].as_str().unwrap_or_default().to_owned()).collect();
    names.sort();
    names
}

#[track_caller]
fn wait_members(chat: &Chat, names: &[&str]) {
    eventually(&format!("the members are {names:?}"), || members(chat.launch(), |_| true) == names);
}

/// Waits until a field of the chat's only team has a value.
fn wait_team(chat: &Chat, field: &str, value: impl Into<Value>) {
    let value = value.into();
    ask_until(chat, "/team", "teams", |list| list["teams"][0][field] == value);
}

/// Waits until a room or an earlier one has a line, even if that came before the chat started.
#[track_caller]
fn wait_line(chat: &Chat, room: &str, text: &str) -> Value {
    let mut found = None;
    eventually(&format!("{room} has {text:?}"), || {
        let lines = attempt(chat.launch(), &["history", room, "--earlier", "-n", "10000"]).stdout;
        let mut messages = lines.iter().map(|line| serde_json::from_str::<Value>(line).unwrap());
        found = messages.find(|message| message["text"] == text);
        found.is_some()
    });
    found.unwrap()
}

/// Checks that the holder has the secret and Eve has not, although a later direct message reaches her.
#[track_caller]
fn assert_kept(holder: &Chat, eve: &Chat) {
    eventually("the holder has the secret", || is_on_disk(holder.launch(), SECRET));
    let later = format!("later {}", rand::random::<u64>());
    run(holder.launch(), &["send", &format!("dm/{}", eve.author()), &later]);
    eve.wait_text(&later);
    assert!(is_on_disk(eve.launch(), &later));
    assert!(!is_on_disk(eve.launch(), SECRET), "{}", eve.report());
}

#[track_caller]
fn assert_refused(launch: &Launch, command: &[&str], why: &str) {
    assert_has(&run_plain(launch, command, "", 2), why);
}
