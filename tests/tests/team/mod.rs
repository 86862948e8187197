//! Teams, with the real program. Ann owns `acme`, Bob stays, and Eve is removed.

mod closed;
mod commands;
mod copies;
mod intruder;
mod joining;
mod killed;
mod limits;
mod relays;
mod removal;
mod socket;

use distchat_tests::{Chat, Launch, Machine};
use serde_json::Value;

use crate::{
    common::ask_until,
    files::eventually,
    private::{greet, run},
    via::{assert_has, first_of_kind, run_plain},
    years::{attempt, is_on_disk},
};

pub(crate) const GENERAL: &str = "acme/general";
/// A text that must never reach the removed member. Only members who know of the removal write it.
const SECRET: &str = "swordfish";

/// Creates `acme` on the first chat, and lets the others join.
pub(crate) fn create_team(chats: &[&Chat], options: &str) {
    assert_eq!(chats[0].ask(&format!("/team create acme {options}"), "joined")["room"], GENERAL);
    for chat in &chats[1..] {
        accept(chat, &invite(chats[0]));
    }
    greet(chats);
}

fn team<const N: usize>(launches: [Launch; N]) -> [Chat; N] {
    let chats = launches.map(Launch::start);
    create_team(&chats.each_ref(), "");
    chats
}

fn team_on<const N: usize>(machine: &Machine, names: [&str; N]) -> [Chat; N] {
    team(names.map(|name| machine.chat(name)))
}

pub(crate) fn invite(admin: &Chat) -> String {
    admin.ask("/team invite acme", "team_invitation")["invitation"].as_str().unwrap().to_owned()
}

fn accept(chat: &Chat, invitation: &str) {
    assert_eq!(chat.ask(&format!("/accept {invitation}"), "joined")["room"], GENERAL);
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
