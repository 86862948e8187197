//! The team `acme`, and its private rooms.

use serde_json::Value;

use super::{command::run, wait::greet};
use crate::{Chat, Launch};

pub const GENERAL: &str = "acme/general";

/// Creates `acme` on the first chat, and lets the others join.
pub fn create_team(chats: &[&Chat], options: &str) {
    assert_eq!(chats[0].ask(&format!("/team create acme {options}"), "joined")["room"], GENERAL);
    for chat in &chats[1..] {
        accept(chat, &invite(chats[0]));
    }
    greet(chats);
}

/// Creates `acme` with a relay, and lets the others join. Afterwards all know each other, and no program of theirs runs.
#[cfg(unix)]
pub fn create_remote_team(relay_address: &str, owner: &Launch, others: &[&Launch]) {
    run(owner, &["team", "create", "acme", "--via", relay_address]);
    let mut owners_chat = owner.clone().start();
    for &member in others {
        let mut chat = member.clone().start();
        accept(&chat, &invite(&owners_chat));
        chat.stop();
    }
    owners_chat.stop();
    for member in others {
        fetch(member, GENERAL);
    }
}

/// Returns the texts of a room, after catching up with the relay.
#[track_caller]
pub fn fetch(reader: &Launch, room: &str) -> Vec<String> {
    let printed = run(reader, &["history", room, "--sync"]);
    printed.iter().filter_map(|object| object["text"].as_str()).map(str::to_owned).collect()
}

pub fn invite(admin: &Chat) -> String {
    admin.ask("/team invite acme", "team_invitation")["invitation"].as_str().unwrap().to_owned()
}

pub fn accept(chat: &Chat, invitation: &str) {
    assert_eq!(chat.ask(&format!("/accept {invitation}"), "joined")["room"], GENERAL);
}

/// Creates a private room such as `acme/deal`, and adds colleagues. Returns its local name, which is the same for all.
#[track_caller]
pub fn create_room(creator: &Launch, short_name: &str, colleagues: &[&str]) -> String {
    let room = room_in(&run(creator, &["team", "room", short_name, "--private"]));
    if !colleagues.is_empty() {
        let mut command = vec!["invite", room.as_str()];
        command.extend(colleagues);
        run(creator, &command);
    }
    room
}

/// Returns the first room that a command's output names.
#[track_caller]
pub fn room_in(printed: &[Value]) -> String {
    let Some(room) = printed.iter().find_map(|object| object["room"].as_str()) else {
        panic!("no room in {printed:#?}")
    };
    room.to_owned()
}
