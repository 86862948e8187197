//! The interface of releases 0.4 and 0.5 preview, as projections of today's. It stays, and does not grow.
//!
//! | Instead of | New programs use |
//! | --- | --- |
//! | [`Room::broadcast`](crate::Room::broadcast) and the other shorthands | [`Room::post`](crate::Room::post) |
//! | [`Room::messages`](crate::Room::messages), [`Room::reactions`](crate::Room::reactions), [`Room::revisions`](crate::Room::revisions) | [`Room::lines`](crate::Room::lines) |
//! | [`Node::events`](crate::Node::events), [`Node::updates`](crate::Node::updates) | [`Room::subscribe`](crate::Room::subscribe), [`Node::subscribe`](crate::Node::subscribe) |
//!
//! Where a [`Line`] has types, a [`Message`] has conventions: an empty text was deleted, and a file's text begins with
//! [`FILE_MARK`]. This module translates between the two.

mod shorthands;
mod updates;

use crate::model::{
    event::{Form, Member, Message, RoomTopic},
    guest::GuestId,
    line::{Body, Line, Quote},
};
pub use updates::{Events, Updates};

/// What the text of a file's [`Message`] begins with.
pub const FILE_MARK: &str = "[file] ";
/// What a guest's nick ends with.
pub const GUEST_MARK: &str = " (guest)";

impl From<&Line> for Message {
    fn from(line: &Line) -> Self {
        let Line { key, author, nick_shared, seq, own, late, delay, future, .. } = *line;
        let form = match &line.quote {
            Some(quote) => Form::Reply(quote.key),
            None if line.body.is_action() => Form::Action,
            None => Form::Text,
        };
        let text = match &line.body {
            Body::File(_) | Body::Unknown { .. } => line.body.to_string(),
            body => body.text().to_owned(),
        };
        let nick = line.nick.clone();
        Self { id: key.id, key, author, nick, nick_shared, seq, time: key.time, form, text, own, late, delay, future }
    }
}

/// The line has no more than the message tells: a file stays a text.
impl From<Message> for Line {
    fn from(message: Message) -> Self {
        let Message { key, author, nick, nick_shared, seq, form, text, own, late, delay, future, .. } = message;
        let is_action = form == Form::Action;
        let body = if text.is_empty() {
            Body::Deleted { action: is_action }
        } else if is_action {
            Body::Action(text)
        } else {
            Body::Text(text)
        };
        let quote = if let Form::Reply(key) = form { Some(Quote { key, line: None }) } else { None };
        Self { nick_shared, quote, own, late, delay, future, ..Self::new(key, author, nick, seq, body) }
    }
}

/// Earlier releases recognise a guest only by [`GUEST_MARK`], so a guest's nick carries that mark on the wire.
impl GuestId {
    /// Returns the nick that a guest with this name posts first.
    pub fn nick(name: &str) -> String {
        format!("{name}{GUEST_MARK}")
    }

    pub(crate) fn is_nick(nick: &[u8]) -> bool {
        nick.ends_with(GUEST_MARK.as_bytes())
    }
}

impl Member {
    /// Whether this is a guest of some node, who takes no direct messages.
    pub fn is_guest(&self) -> bool {
        GuestId::is_nick(self.nick.as_bytes())
    }
}

impl RoomTopic {
    /// Returns the topic, unless it was removed.
    pub fn current(&self) -> Option<&str> {
        if self.text.is_empty() { None } else { Some(&*self.text) }
    }
}
