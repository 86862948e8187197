//! Display names.

use distchat_crdt::Message;

use super::Arrival;
use crate::{
    model::{error::NickError, event::Event, limits::MAX_NICK, update::Update},
    room::lines::view::View,
};

/// Checks a display name. Returns it without the whitespace around it.
///
/// # Errors
/// If it has no or more than 32 characters, or a control character.
pub fn check_nick(nick: &str) -> Result<&str, NickError> {
    let nick = nick.trim();
    let fits = (1..=MAX_NICK).contains(&nick.chars().count()) && !nick.chars().any(char::is_control);
    if fits { Ok(nick) } else { Err(NickError) }
}

pub(super) fn arrived(view: &mut View, message: &Message, arrival: &Arrival<'_>) -> Update {
    let (author, from) = (message.author(), message.key());
    Event::Named { room: arrival.room.clone(), author, from, nick: view.renamed(author, from, message.body()) }.into()
}
