//! Says when a command in a shell reaches other people than it was probably meant to. A chat shows that on its screen.

use std::collections::BTreeSet;

use distchat_node::{RoomName, TeamError, TeamStanding};

use crate::base::hints::Hints;
use crate::base::wording::Wording;
use crate::features::homes::held_in;
use crate::features::homes::report::HomeReport;
use crate::features::private::report::PrivateReport;
use crate::features::private::via::report::RelayReport;
use crate::features::private::{retired_reader, secret, via};
use crate::features::team::{groups, lookup, titles};
use crate::model::question::switch;
use crate::rpc::{Client, Problem};

/// A public room whose name suggests other readers.
pub struct Lookalike {
    pub warning: String,
    /// Whether the profile has no message of it.
    pub is_new: bool,
    /// Whether it is named like a group message. That is a likely slip, even if the room has messages.
    pub is_like_group: bool,
    /// Whether its name fits a private room or a group message that the user has in a team.
    pub fits_unlisted: bool,
}

/// Finds the public rooms whose name looks like one of these:
///
/// - an invitation
/// - a list of people
/// - a room that is not public
/// - a person, if the profile has no message of the room yet
pub async fn lookalikes(node: &Client, mut rooms: Vec<RoomName>) -> Result<Vec<Lookalike>, Problem> {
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
        let hint = if has_invitation(room.as_str()) {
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

pub fn new_room(room: &RoomName) -> String {
    format!("{room} is a new room, which anybody on the network can read")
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

/// Warns of a text with an invitation or a relay's address, unless it goes to one person.
pub fn of_text(room: &RoomName, text: &str) -> Option<String> {
    if room.is_conversation() {
        return None;
    }
    if has_invitation(text) {
        let hint = match via::invitation::to_team(text) {
            Ok(Some(_)) => "`team cancel TEAM INVITATION` cancels it",
            _ => "`invite ROOM WHO` sends one to one person",
        };
        return Some(format!("this text has an invitation, which everybody who reads {room} can use; {hint}"));
    }
    secret::has_relay_address(text)
        .then(|| format!("this text has a relay's address, which everybody who reads {room} can use"))
}

/// Says who is held back from a room, has moved on from it, proposes a relay, or reads it with a retired key. A node of an
/// older release knows of none.
pub async fn of_alerts(node: &Client, room: &RoomName) -> Vec<String> {
    let mut warnings = Vec::new();
    if let Some(retired) = retired_reader(node, room).await {
        let key = retired.short();
        let remedy = match room.team() {
            Some(team) => format!("`distchat team remove {team} {key}` removes it"),
            None => format!("`distchat remove {room} {key}` removes it"),
        };
        warnings.push(format!("the replaced key {key} can still read {room}: {remedy}"));
    }
    if let Some(twins) = titles::twins_of(node, room).await {
        warnings.push(twins.to_string());
    }
    warnings.extend(Box::pin(groups::twin_notices(node, room)).await);
    if room.is_alias() {
        for news in undecided_in(node, room).await {
            let (_rows, notice) = news.text(Hints::Shell);
            warnings.extend(notice);
        }
    } else if let Some(peer) = held_in(node, room).await.unwrap_or_default().into_iter().next() {
        let (_rows, notice) = HomeReport::Held(peer.into()).text(Hints::Shell, Wording::Plain);
        warnings.extend(notice);
    }
    warnings
}

/// Returns the moves and the proposed relays of a private room.
async fn undecided_in(node: &Client, room: &RoomName) -> Vec<PrivateReport> {
    let mut undecided = Vec::new();
    for moved in node.moves().await.unwrap_or_default() {
        if moved.room == *room {
            undecided.push(PrivateReport::MovedOn(moved.into()));
        }
    }
    for proposal in via::open_proposals(node).await {
        if proposal.room == *room {
            undecided.push(PrivateReport::Relay(RelayReport::Proposed(proposal.into())));
        }
    }
    undecided
}

/// Fails if the user is no longer in the room's team. A node that has just started may hear of that only after a post.
pub async fn check_membership(node: &Client, room: &RoomName) -> Result<(), Problem> {
    let Some(team) = room.team() else { return Ok(()) };
    // A node that was running before knows of a removal, and has refused the post itself.
    if node.is_attached() {
        return Ok(());
    }
    let standing = node.team(team.to_owned()).await?.standing;
    if matches!(standing, TeamStanding::Removed | TeamStanding::Left) {
        let problem = Problem::from(TeamError::Outside(team.to_owned()));
        return Err(Problem { message: format!("this was not delivered: {problem}"), ..problem });
    }
    Ok(())
}

fn has_invitation(text: &str) -> bool {
    secret::find(text).is_some() || secret::has_digits(text)
}
