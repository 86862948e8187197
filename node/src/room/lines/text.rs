//! Lines of the transcript: texts, actions, replies and files.

use std::sync::Arc;

use distchat_crdt::{Content, kind};

use super::Arrival;
use crate::{
    model::{
        error::RoomError,
        event::{Event, Form, Message},
        file,
        update::Update,
    },
    room::{Room, lines::view::View},
};

pub(super) fn check(text: &str) -> Result<&str, RoomError> {
    if text.is_empty() { Err(RoomError::Empty) } else { Ok(text) }
}

/// Returns the form and text of a line.
pub(in crate::room) fn read(kind: u32, body: &[u8]) -> (Form, String) {
    match Content::read(kind, body) {
        Some(Content::Action(text)) => (Form::Action, text.to_owned()),
        Some(Content::Reply { to, text }) => (Form::Reply(to), text.to_owned()),
        Some(Content::Text(text)) => (Form::Text, text.to_owned()),
        _ => {
            let file = (kind == kind::FILE).then(|| file::line_text(body)).flatten();
            (Form::Text, file.unwrap_or_else(|| format!("[{} bytes that are not text]", body.len())))
        }
    }
}

pub(super) fn arrived(view: &mut View, message: &distchat_crdt::Message, arrival: &Arrival<'_>) -> Update {
    let line = super::revision::apply(view.arrived(message, arrival), arrival.revisions);
    Event::Message { room: arrival.room.clone(), message: Arc::new(line) }.into()
}

impl Room {
    /// Shows a line that was just written here.
    pub(crate) fn own_line(&self, message: &distchat_crdt::Message) -> Message {
        let (author, (form, text)) = (message.author(), read(message.kind(), message.body()));
        Message {
            id: message.id(),
            key: message.key(),
            author,
            nick: self.slot.status.borrow().own_nick.clone().unwrap_or_else(|| author.short()),
            nick_shared: false,
            seq: message.seq(),
            time: message.time(),
            form,
            text,
            own: true,
            late: false,
            delay: None,
            future: false,
        }
    }
}
