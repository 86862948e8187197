//! Says when a command reaches other people than it was probably meant to. Scripts rely on it, so only a person is asked.

use std::collections::BTreeSet;

use distchat_client::exit::Failure;
use distchat_client::homes::held_in;
use distchat_client::homes::report::HomeReport;
use distchat_client::private::report::Private;
use distchat_client::private::via;
use distchat_client::private::via::report::RelayReport;
use distchat_client::private::{retired_reader, secret};
use distchat_client::question::switch;
use distchat_client::rpc::Client;
use distchat_client::text::Wording;
use distchat_node::{AuthorId, RoomName};

use super::Context;
use crate::cli::terminal::prompt::Prompt;

/// Warns of each public room whose name looks like an invitation, a room that is not public, or, if it is new, a person.
pub(in crate::cli::commands) async fn of_rooms(context: &mut Context, rooms: Vec<RoomName>) -> Result<(), Failure> {
    check_rooms(context, rooms, false).await
}

/// Like [`of_rooms`]. With `asks`, whoever typed the command can stop it if such a room is new.
pub(in crate::cli::commands) async fn check_rooms(
    context: &mut Context,
    mut rooms: Vec<RoomName>,
    asks: bool,
) -> Result<(), Failure> {
    rooms.retain(|room| room.is_public());
    if rooms.is_empty() {
        return Ok(());
    }
    let stored = context.client.stored_rooms().await?;
    for room in rooms {
        let is_new = !stored.iter().any(|it| it.name == room && it.messages > 0);
        let hint = match switch::namesake(&room, stored.iter().map(|it| &it.name)) {
            // A new room of this name is refused. This one was made before that was so, or lacks the `~`.
            _ if has_invitation(room.as_str()) => {
                Some("if it is an invitation, it has a typo: `accept` checks one".to_owned())
            }
            Some(alias) => Some(point_to(alias)),
            None if is_new => Box::pin(unopened_namesake(&context.client, &room)).await,
            None => None,
        };
        let Some(hint) = hint else { continue };
        context.notice(format!("{room} is a public room, which anybody on the network can read; {hint}")).await?;
        if asks && is_new && context.is_watched() {
            let prompt = Prompt { question: "post in the public room anyway?", fallback: "it is posted there" };
            context.confirm_if_answered(prompt, "nothing was sent").await?;
        }
    }
    Ok(())
}

pub(in crate::cli::commands) fn new_room(room: &RoomName) -> String {
    format!("{room} is a new room, which anybody on the network can read")
}

fn point_to(alias: &RoomName) -> String {
    match alias.team() {
        Some(_) => format!("your team's room is {alias}"),
        None if alias.is_conversation() => format!("your room for direct messages is {alias}"),
        None => format!("your private room is {alias}"),
    }
}

/// Points to a team's room or a person of this name, with whom nothing is stored yet. A node of an older release knows of none.
async fn unopened_namesake(node: &Client, room: &RoomName) -> Option<String> {
    let teams = node.teams().await.unwrap_or_default();
    if let Some(alias) = switch::namesake(room, teams.iter().flat_map(|team| &team.rooms)) {
        return Some(point_to(alias));
    }
    let name = room.as_str().trim_matches(|c: char| c.is_ascii_punctuation());
    let is_known = match node.find_person(name.to_owned()).await {
        Ok(person) => person.author != node.author(),
        Err(problem) => ["ambiguous-person", "blocked", "retired"].contains(&&*problem.code),
    };
    if let Some(direct) = RoomName::direct(name).ok().filter(|direct| is_known || direct.is_notes()) {
        return Some(format!("a direct message goes to {direct}"));
    }
    // `ana` for Ana Lopez.
    let rooms = teams.iter().flat_map(|team| &team.members).filter(|member| !member.own).filter_map(|member| {
        let nick = member.person.nick.as_ref()?.to_lowercase();
        let words = Vec::from_iter(nick.split_whitespace());
        words.contains(&name).then(|| format!("dm/{}", words.join("-")))
    });
    let rooms = Vec::from_iter(BTreeSet::from_iter(rooms));
    (!rooms.is_empty()).then(|| format!("a direct message goes to {}", rooms.join(" or ")))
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
    let hint = match via::invitation::to_team(text) {
        Ok(Some(_)) => "`team cancel TEAM INVITATION` cancels it",
        _ => "`invite ROOM WHO` sends one to one person",
    };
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
