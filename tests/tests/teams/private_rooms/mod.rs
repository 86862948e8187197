//! A team's private rooms and group messages, with the real program. Ann owns `acme`, and Bob is in the room with her.
//! Dan is a colleague whom nobody adds, and Eve is removed from the team.

mod commands;
mod copies;
mod leaving;
mod page;
mod relays;
mod screen;
mod secrecy;

use distchat_crdt::{RoomId, RoomName};
use distchat_tests::{
    Chat, Launch, Machine,
    helpers::{
        command::run,
        disk::is_on_disk,
        team::create_team,
        wait::{ask_until, eventually},
    },
};
use serde_json::Value;

/// Starts a chat for each name. The first creates `acme`, and the others join.
fn team_on<const N: usize>(machine: &Machine, names: [&str; N]) -> [Chat; N] {
    let chats = names.map(|name| machine.chat(name).start());
    create_team(&chats.each_ref(), "");
    chats
}

#[track_caller]
fn post(launch: &Launch, room: &str, text: &str) {
    run(launch, &["send", room, text]);
}

/// Waits until a chat lists a private room, and `wanted` accepts what it says about that room.
fn wait_described(chat: &Chat, room: &str, wanted: impl Fn(&Value) -> bool) {
    ask_until(chat, "/team", "teams", |list| {
        let Some(rooms) = list["teams"][0]["private_rooms"].as_array() else { return false };
        rooms.iter().any(|described| described["room"] == room && wanted(described))
    });
}

/// Waits until a chat lists exactly these members of a private room.
fn wait_members(chat: &Chat, room: &str, expected: &[&Chat]) {
    wait_described(chat, room, |described| {
        let members = described["members"].as_array().unwrap();
        let is_listed = |author: String| members.iter().any(|member| member["author"] == author);
        members.len() == expected.len() && expected.iter().map(|member| member.author()).all(is_listed)
    });
}

/// Checks that a direct message arrives, so that what the reader lacks is not merely waiting for a connection.
#[track_caller]
fn assert_reachable(writer: &Launch, reader: &Chat) {
    let text = format!("are you there? {}", rand::random::<u64>());
    post(writer, &format!("dm/{}", reader.author()), &text);
    reader.wait_text(&text);
    assert!(is_on_disk(reader.launch(), &text));
}

/// Reads a private room's full name, which has its secret, from a member's history.
#[track_caller]
fn full_name(member: &Launch, room: &str) -> RoomName {
    let (_, digits) = room.rsplit_once('-').unwrap();
    let history = rusqlite::Connection::open(member.profile_dir().join("history.sqlite3")).unwrap();
    let mut query = history.prepare("SELECT name FROM room WHERE name LIKE '%/%~%'").unwrap();
    let rows = query.query_map([], |row| row.get::<_, String>(0)).unwrap();
    let names: Vec<RoomName> = rows.map(|name| name.unwrap().parse().unwrap()).collect();
    let has_digits = |name: &RoomName| RoomId::of(name).topic().to_string().starts_with(digits);
    names.into_iter().find(has_digits).expect("a member has stored the room")
}

#[track_caller]
fn secret_of(member: &Launch, room: &str) -> String {
    let name = full_name(member, room);
    let (_, secret) = name.as_str().rsplit_once('~').unwrap();
    secret.to_owned()
}

/// Checks that a room's secret and a text of it are in a member's files, and in none of an outsider's.
#[track_caller]
pub(super) fn assert_never_learned(member: &Launch, outsider: &Launch, room: &str, text: &str) {
    assert_withheld(member, outsider, &secret_of(member, room));
    assert_withheld(member, outsider, text);
}

/// Checks that a text is in the holder's files, and in none of the other's.
#[track_caller]
fn assert_withheld(holder: &Launch, other: &Launch, text: &str) {
    eventually(&format!("the holder has {text:?}"), || is_on_disk(holder, text));
    assert!(!is_on_disk(other, text), "{} has {text:?}", other.profile_dir().display());
}
