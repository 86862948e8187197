//! Private rooms and direct messages. The usual room is `p/team`.

use super::{
    chats::talk,
    command::run,
    wait::{greet, wait_event},
};
use crate::{Chat, Launch, Machine};

/// Lets Ann remove Eve, and Bob follow.
pub fn remove_eve(ann: &Chat, bob: &Chat) {
    ann.ask("/remove eve yes", "moved");
    wait_event(bob, "invited");
    bob.ask("/accept", "joined");
    talk(ann, bob, "without eve");
}

/// Returns the invitation to a private room.
#[track_caller]
pub fn invitation_to(launch: &Launch, room: &str) -> String {
    let printed = run(launch, &["invite", room]);
    printed[0]["invitation"].as_str().unwrap().to_owned()
}

/// Makes `p/team` on the first chat, and lets the others join it by its invitation. Returns that.
pub fn create_private_team(chats: &[&Chat]) -> String {
    assert_eq!(chats[0].ask("/private team", "joined")["room"], "p/team");
    let invitation = invitation_to(chats[0].launch(), "p/team");
    for chat in &chats[1..] {
        assert_eq!(chat.ask(&format!("/accept {invitation}"), "joined")["room"], "p/team");
    }
    invitation
}

/// Starts chats that share only `p/team`.
pub fn members<const N: usize>(machine: &Machine, names: [&str; N]) -> [Chat; N] {
    let chats = names.map(|name| machine.chat(name).room(name).start());
    create_private_team(&chats.each_ref());
    greet(&chats.each_ref());
    chats
}

/// Returns the invitation to `p/team`.
#[track_caller]
pub fn invitation(launch: &Launch) -> String {
    invitation_to(launch, "p/team")
}

/// Starts `lab`, `lab two`, and the node of `ann`, who knows both.
pub fn namesakes(machine: &Machine) -> [Chat; 3] {
    let chats = [("lab", "lab"), ("two", "lab two"), ("ann", "ann")]
        .map(|(profile, nick)| machine.chat(profile).nick(nick).room("general").start());
    greet(&chats.each_ref());
    chats
}

pub fn has_contacts(chat: &Chat) -> bool {
    !chat.ask("/contacts", "contacts")["contacts"].as_array().unwrap().is_empty()
}

/// Makes `p/LABEL`, and returns its invitation.
pub fn private_room(launch: &Launch, label: &str) -> String {
    run(launch, &["private", label, "--linger", "0"]);
    invitation_to(launch, &format!("p/{label}"))
}
