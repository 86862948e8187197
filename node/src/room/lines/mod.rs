//! The kinds of messages, one file each: how a post is encoded, what users are told when one arrives, and its queries.

mod nick;
mod reaction;
pub(super) mod revision;
pub(super) mod text;
mod topic;
pub(super) mod view;

use distchat_crdt::{Content, Message, RoomName, Timestamp, kind};

use self::view::View;
use crate::{
    model::{error::RoomError, post::Post, update::Update},
    store::Frontier,
};
pub use nick::check_nick;

/// Where and when messages have arrived.
pub(super) struct Arrival<'a> {
    pub(super) room: &'a RoomName,
    /// Messages dated later than this are future-dated.
    pub(super) horizon: Timestamp,
    /// In milliseconds since 1970.
    pub(super) at_ms: u64,
    /// How far the room had been shown by then.
    pub(super) frontier: Frontier,
    /// What holds for the lines among them.
    pub(super) revisions: &'a revision::Revisions,
}

/// Checks a post, and returns the kind and body of its message.
pub(super) fn encode(post: &Post) -> Result<(u32, Vec<u8>), RoomError> {
    let content = match post {
        Post::Text { text } => Content::Text(text::check(text)?),
        Post::Action { text } => Content::Action(text::check(text)?),
        Post::Reply { to, text } => Content::Reply { to: *to, text: text::check(text)? },
        Post::Reaction { to, emoji } => Content::Reaction { to: *to, emoji },
        Post::Topic { text } => Content::Topic(text),
        Post::Nick { nick } => Content::Nick(check_nick(nick)?),
        Post::Edit { to, text } => {
            return Ok((kind::EDIT, [to.to_bytes().as_slice(), text::check(text)?.as_bytes()].concat()));
        }
        Post::Retraction { to } => return Ok((kind::RETRACTION, to.to_bytes().to_vec())),
    };
    Ok((content.kind(), content.body()))
}

/// Takes in a message that has become part of the room. Returns what users are told of it, if anything.
pub(super) fn arrived(view: &mut View, message: &Message, arrival: &Arrival<'_>) -> Option<Update> {
    match message.kind() {
        _ if view.is_withheld(&message.key()) => None,
        kind::TEXT | kind::ACTION | kind::REPLY | kind::FILE => Some(text::arrived(view, message, arrival)),
        kind::NICK => Some(nick::arrived(view, message, arrival)),
        kind::REACTION => reaction::arrived(message, arrival),
        kind::TOPIC => topic::arrived(message, arrival),
        _ => None,
    }
}
