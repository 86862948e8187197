//! New public rooms whose names suggest other readers.

use std::collections::BTreeSet;

use distchat_node::{Code, RoomName};

use crate::base::room_kind::RoomKind;
use crate::features::private::secret;
use crate::features::team::{groups, titles};
use crate::model::question::switch;
use crate::rpc::{Client, Problem};

/// Says what a public room's name looks like, if it is one of these:
///
/// - an invitation
/// - a list of people
/// - a room that is not public
/// - a person
pub(super) async fn hint(node: &Client, room: &RoomName) -> Result<Option<String>, Problem> {
    // `secret::check_room` has refused most such names, but not a secret without its label.
    if secret::has_invitation(room.as_str()) {
        return Ok(Some("if it is an invitation, it has a typo: `accept` checks one".to_owned()));
    }
    if Box::pin(groups::resembles_list(node, room)).await {
        return Ok(Some("a group message in your team goes to dm/WHO,WHO".to_owned()));
    }
    let mut stored = node.stored_rooms().await?;
    // A team's name fits all its rooms, and rather means an open one.
    stored.sort_by_key(|stored| RoomKind::of(&stored.name).is_unlisted());
    if let Some(alias) = switch::namesake(room, stored.iter().map(|stored| &stored.name)) {
        return Ok(Some(point_to(alias)));
    }
    Ok(Box::pin(unopened_namesake(node, room)).await)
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
        Err(problem) => matches!(problem.code, Code::AmbiguousPerson | Code::Blocked | Code::WrongReader),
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
