//! Public rooms on a command line whose names suggest other readers.

use std::collections::BTreeSet;

use distchat_node::RoomName;

use crate::features::private::secret;
use crate::features::team::{groups, lookup, titles};
use crate::model::question::switch;
use crate::rpc::{Client, Problem};

/// A public room whose name suggests other readers.
pub(super) struct Lookalike {
    pub(super) warning: String,
    /// Whether the profile has no message of it.
    pub(super) is_new: bool,
    /// Whether it is named like a group message. That is a likely slip, even if the room has messages.
    pub(super) is_like_group: bool,
    /// Whether its name fits a private room or a group message that the user has in a team.
    pub(super) fits_unlisted: bool,
}

/// Finds the public rooms whose name looks like one of these:
///
/// - an invitation
/// - a list of people
/// - a room that is not public
/// - a person, if the profile has no message of the room yet
pub(super) async fn find(node: &Client, mut rooms: Vec<RoomName>) -> Result<Vec<Lookalike>, Problem> {
    rooms.retain(RoomName::is_public);
    if rooms.is_empty() {
        return Ok(Vec::new());
    }
    let stored = node.stored_rooms().await?;
    let mut found = Vec::new();
    for room in rooms {
        let is_new = !stored.iter().any(|stored| stored.name == room && stored.messages > 0);
        let is_like_group = Box::pin(groups::resembles_list(node, &room)).await;
        let namesake = switch::namesake(&room, stored.iter().map(|stored| &stored.name));
        let hint = if secret::has_invitation(room.as_str()) {
            // `secret::check_room` has refused most such names, but not a stored room, nor a secret without its label.
            Some("if it is an invitation, it has a typo: `accept` checks one".to_owned())
        } else if is_like_group {
            Some("a group message in your team goes to dm/WHO,WHO".to_owned())
        } else if let Some(alias) = namesake {
            Some(point_to(alias))
        } else if is_new {
            Box::pin(unopened_namesake(node, &room)).await
        } else {
            None
        };
        if let Some(hint) = hint {
            let warning = format!("{room} is a public room, which anybody on the network can read; {hint}");
            let fits_unlisted = Box::pin(lookup::fits_unlisted(node, &room)).await;
            found.push(Lookalike { warning, is_new, is_like_group, fits_unlisted });
        }
    }
    Ok(found)
}

fn point_to(alias: &RoomName) -> String {
    match alias.team() {
        Some(_) => format!("your team's room is {alias}"),
        None if alias.is_conversation() => format!("your room for direct messages is {alias}"),
        None => format!("your private room is {alias}"),
    }
}

/// Points to a team's room or a person of this name, even if nothing is stored for them yet.
async fn unopened_namesake(node: &Client, room: &RoomName) -> Option<String> {
    let teams = node.teams().await.unwrap_or_default();
    if let Some(alias) = switch::namesake(room, teams.iter().flat_map(|team| &team.rooms)) {
        return Some(point_to(alias));
    }
    if let Some(titled) = titles::namesake(node, room).await {
        return Some(point_to(&titled));
    }
    let name = room.as_str().trim_matches(|c: char| c.is_ascii_punctuation());
    let is_known = match node.find_person(name.to_owned()).await {
        Ok(person) => person.author != node.author(),
        // Each of these errors shows that somebody has the name.
        Err(problem) => ["ambiguous-person", "blocked", "retired"].contains(&&*problem.code),
    };
    if let Some(direct) = RoomName::direct(name).ok().filter(|direct| is_known || direct.is_notes()) {
        return Some(format!("a direct message goes to {direct}"));
    }
    // The name may be one word of a team member's name, such as `ana` for Ana Lopez.
    let mut conversations = BTreeSet::new();
    for member in teams.iter().flat_map(|team| &team.members).filter(|member| !member.own) {
        let nick = member.person.nick.as_deref().unwrap_or_default().to_lowercase();
        let words: Vec<&str> = nick.split_whitespace().collect();
        if words.contains(&name) {
            conversations.insert(format!("dm/{}", words.join("-")));
        }
    }
    let conversations: Vec<String> = conversations.into_iter().collect();
    if conversations.is_empty() {
        return None;
    }
    Some(format!("a direct message goes to {}", conversations.join(" or ")))
}
