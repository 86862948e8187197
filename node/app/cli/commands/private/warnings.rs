//! Says when a command reaches other people than it was probably meant to. Scripts rely on it, so it is done all the same.

use distchat_node::RoomName;

use super::Context;
use crate::client::homes::{held_in, report::HomeReport};
use crate::client::private::{MEMBERS, report::Private, secret};
use crate::client::question::switch;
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
            let kind = if alias.is_conversation() { "conversation" } else { "private room" };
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
    if room.is_conversation() || !has_invitation(text) {
        return Ok(());
    }
    let hint = "`invite ROOM WHO` sends one to one person";
    context.notice(format!("this text has an invitation, which everybody who reads {room} can use; {hint}")).await
}

/// Says that a retired key can read a private room.
async fn of_retired(context: &mut Context, room: &RoomName) -> Result<(), Failure> {
    let retirements = context.client.retirements().await.unwrap_or_default();
    if retirements.is_empty() || !context.client.rooms().iter().any(|open| open.name == *room) {
        return Ok(());
    }
    let members = context.client.visit_room(room).await?.members(MEMBERS).await?;
    let Some(retired) = members.iter().find(|it| !it.own && retirements.iter().any(|key| key.author == it.author))
    else {
        return Ok(());
    };
    let key = retired.author.short();
    context.notice(format!("the retired key {key} still reads {room}: `distchat remove {room} {key}` moves on")).await
}

/// Says who is held back from a room, or has moved on from it. A node of an older release knows of neither.
pub(in crate::cli::commands) async fn of_alerts(context: &mut Context, room: &RoomName) -> Result<(), Failure> {
    if room.is_private() {
        of_retired(context, room).await?;
    }
    let texts: Vec<_> = if room.is_alias() {
        let moves = context.client.moves().await.unwrap_or_default().into_iter().filter(|moved| moved.room == *room);
        moves.map(|moved| Private::MovedOn(moved.into()).text("distchat ")).collect()
    } else {
        let held = held_in(&context.client, room).await.unwrap_or_default().into_iter().take(1);
        held.map(|peer| HomeReport::Held(peer.into()).text("distchat ")).collect()
    };
    for text in texts.into_iter().filter_map(|(_, notice)| notice) {
        context.notice(text).await?;
    }
    Ok(())
}

fn has_invitation(text: &str) -> bool {
    secret::find(text).is_some() || secret::has_digits(text)
}
