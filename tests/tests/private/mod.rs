//! Private rooms, direct messages and edits, with the real program.

mod direct;
mod edits;
mod inviting;
mod mailed;
mod naming;
mod reinstall;
pub(crate) mod removal;
mod requests;
mod rooms;
mod screen;
mod storage;
mod traces;
mod typos;
mod warnings;

use std::sync::Arc;

use distchat_tests::{Chat, Launch, PATIENCE, is, is_message};
use serde_json::Value;

pub(crate) use crate::common::{objects, run, wait_complete};

/// Returns the texts of a room's history.
#[track_caller]
pub(crate) fn texts(launch: &Launch, room: &str) -> Vec<String> {
    let messages = run(launch, &["history", room, "-n", "10000"]);
    messages.iter().map(|message| message["text"].as_str().unwrap().to_owned()).collect()
}

pub(crate) fn author(launch: &Launch) -> String {
    run(launch, &["id"])[0]["author"].as_str().unwrap().to_owned()
}

pub(crate) fn wait_event(chat: &Chat, kind: &str) -> Arc<Value> {
    chat.wait_for(kind, PATIENCE, |event| is(event, kind))
}

/// Waits for a message, and returns its room.
pub(crate) fn room_of(chat: &Chat, text: &str) -> String {
    chat.wait_for(text, PATIENCE, |event| is_message(event, text))["room"].as_str().unwrap().to_owned()
}

/// Lets each chat say hello in its current room, and waits until all have heard all, under their names.
pub(crate) fn greet(chats: &[&Chat]) {
    let hello = |chat: &Chat| format!("hello from {}", chat.author());
    for chat in chats {
        chat.say(&hello(chat));
    }
    for chat in chats {
        for other in chats {
            chat.wait_text(&hello(other));
        }
        wait_complete(chat);
    }
}

/// Returns the invitation to a private room.
#[track_caller]
pub(crate) fn invitation_to(launch: &Launch, room: &str) -> String {
    let printed = run(launch, &["invite", room]);
    printed[0]["invitation"].as_str().unwrap().to_owned()
}

/// Returns an invitation with another last letter.
pub(crate) fn with_typo(invitation: &str) -> String {
    let wrong_letter = if invitation.ends_with('a') { 'b' } else { 'a' };
    format!("{}{wrong_letter}", &invitation[..invitation.len() - 1])
}

/// Makes `p/team` on the first chat, and lets the others join it by its invitation. Returns that.
pub(crate) fn team(chats: &[&Chat]) -> String {
    assert_eq!(chats[0].ask("/private team", "joined")["room"], "p/team");
    let invitation = invitation_to(chats[0].launch(), "p/team");
    for chat in &chats[1..] {
        assert_eq!(chat.ask(&format!("/accept {invitation}"), "joined")["room"], "p/team");
    }
    invitation
}

/// Returns the part of an invitation that must never be shown.
fn secret(invitation: &str) -> &str {
    let (_label, secret) = invitation.rsplit_once('~').unwrap();
    secret
}
