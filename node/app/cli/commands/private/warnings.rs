//! Says when a command reaches other people than it was probably meant to. Scripts rely on it, so it is done all the same.

use distchat_node::{AuthorId, RoomName};

use super::Context;
use crate::client::homes::{held_in, report::HomeReport};
use crate::client::private::via::{self, report::RelayReport};
use crate::client::private::{report::Private, retired_reader, secret};
use crate::client::question::switch;
use crate::client::text::Wording;
use crate::process::exit::Failure;

/// Warns of each public room whose name looks like an invitation, or like a private room or a conversation of the profile.
pub(in crate::cli::commands) async fn of_rooms(context: &mut Context, mut rooms: Vec<RoomName>) -> Result<(), Failure> {
    rooms.retain(|room| room.is_public());
    if rooms.is_empty() {
        return Ok(());
    }
    let mut aliases: Vec<_> = context.client.stored_rooms().await?.into_iter().map(|room| room.name).collect();
    aliases.retain(RoomName::is_alias);
    for room in rooms {
        let public = format!("{room} is a public room, which anybody on the network can read");
        // A new room of this name is refused. This one was made before that was so, or lacks the `~`.
        if has_invitation(room.as_str()) {
            context.notice(format!("{public}; if it is an invitation, it has a typo: `accept` checks one")).await?;
        } else if let Some(alias) = switch::namesake(&room, &aliases) {
            let kind = if alias.is_conversation() { "room for direct messages" } else { "private room" };
            context.notice(format!("{public}; your {kind} is {alias}")).await?;
        }
    }
    Ok(())
}

/// Warns of a text with an invitation, unless it goes to one person.
pub(in crate::cli::commands) async fn of_text(
    context: &mut Context,
    room: &RoomName,
    text: &str,
) -> Result<(), Failure> {
    if !room.is_conversation() && !has_invitation(text) && secret::has_token(text) {
        return context
            .notice(format!("this text has a relay's address, which everybody who reads {room} can use"))
            .await;
    }
    if room.is_conversation() || !has_invitation(text) {
        return Ok(());
    }
    let hint = "`invite ROOM WHO` sends one to one person";
    context.notice(format!("this text has an invitation, which everybody who reads {room} can use; {hint}")).await
}

/// Says who is held back from a room, has moved on from it, proposes a relay, or reads it with a retired key. A node of an
/// older release knows of none.
pub(in crate::cli::commands) async fn of_alerts(context: &mut Context, room: &RoomName) -> Result<(), Failure> {
    if let Some(key) = retired_reader(&context.client, room).await.as_ref().map(AuthorId::short) {
        let remedy = match room.team() {
            Some(team) => format!("`distchat team remove {team} {key}` removes it"),
            None => format!("`distchat remove {room} {key}` removes it"),
        };
        context.notice(format!("the replaced key {key} can still read {room}: {remedy}")).await?;
    }
    let texts: Vec<_> = if room.is_alias() {
        let moves = context.client.moves().await.unwrap_or_default().into_iter().filter(|moved| moved.room == *room);
        let proposals = via::open_proposals(&context.client).await.into_iter().filter(|it| it.room == *room);
        let proposals = proposals.map(|it| Private::Relay(RelayReport::Proposed(it.into())));
        moves.map(|moved| Private::MovedOn(moved.into())).chain(proposals).map(|it| it.text("distchat ")).collect()
    } else {
        let held = held_in(&context.client, room).await.unwrap_or_default().into_iter().take(1);
        held.map(|peer| HomeReport::Held(peer.into()).text("distchat ", Wording::Plain)).collect()
    };
    for text in texts.into_iter().filter_map(|(_, notice)| notice) {
        context.notice(text).await?;
    }
    Ok(())
}

fn has_invitation(text: &str) -> bool {
    secret::find(text).is_some() || secret::has_digits(text)
}
