//! What commands need to know about a team's private rooms and group messages.

use std::collections::BTreeMap;

use distchat_node::{AuthorId, Code, Person, PrivateTeamRoom, RoomName, Team};

use super::report::name;
use crate::base::room_kind::RoomKind;
use crate::features::private::{invitees, people};
use crate::rpc::{Client, OrLog, Problem};

/// A private room or a group message, with its team.
pub(crate) struct PrivateRoom {
    pub(crate) team: Team,
    pub(crate) details: PrivateTeamRoom,
}

impl PrivateRoom {
    /// Returns `None` for any other room.
    pub(crate) async fn find(node: &Client, room: &RoomName) -> Result<Option<Self>, Problem> {
        if !RoomKind::of(room).is_unlisted() {
            return Ok(None);
        }
        let team = node.team(super::team_of(room)?).await?;
        let details = team.private_rooms.iter().find(|private| private.room == *room).cloned();
        Ok(details.map(|details| Self { team, details }))
    }

    /// Returns what people call the room. Not yet escaped.
    pub(crate) fn shown(&self) -> String {
        shown(&self.team, &self.details)
    }

    /// Returns the members other than the user.
    pub(crate) fn others(&self, user: AuthorId) -> Vec<Person> {
        self.details.members.iter().filter(|member| member.author != user).cloned().collect()
    }
}

pub(super) fn shown(team: &Team, private: &PrivateTeamRoom) -> String {
    let title = team.titles.get(&private.room).unwrap_or(&private.label);
    if private.is_group { format!("the group message with {title}") } else { format!("{}/{title}", team.name) }
}

/// Returns what people call each private room of the user's teams.
pub(crate) async fn private_titles(node: &Client) -> BTreeMap<RoomName, String> {
    let mut titles = BTreeMap::new();
    for team in node.teams().await.or_log() {
        for private in &team.private_rooms {
            titles.insert(private.room.clone(), shown(&team, private));
        }
    }
    titles
}

/// Returns a warning for each private room of the user that one of these people was in before they left the team.
pub(crate) fn return_warnings(team: &Team, invited: &[AuthorId]) -> Vec<String> {
    let mut warnings = Vec::new();
    for private in &team.private_rooms {
        for person in private.former.iter().filter(|person| invited.contains(&person.author)) {
            let room = shown(team, private);
            warnings.push(format!(
                "{} stays out of {room} after joining, unless their distchat is out of date: then they read all of it",
                name(person)
            ));
        }
    }
    warnings
}

/// Fails if this is a private room of a team. `reason` goes on after "ROOM is private, and".
pub(crate) async fn refuse(node: &Client, room: &RoomName, reason: &str) -> Result<(), Problem> {
    match PrivateRoom::find(node, room).await? {
        Some(private) => Err(Problem::new(Code::BadRoom, format!("{} is private, and {reason}", private.shown()))),
        None => Ok(()),
    }
}

/// Finds each of these members once, or fails if one of the names is wrong. The user is left out.
pub(crate) async fn colleagues(node: &Client, team: &str, names: &[String]) -> Result<Vec<Person>, Problem> {
    let mut found = Vec::new();
    for name in names {
        let person = people::team_member(node, team, name.trim_end_matches(',')).await?;
        if person.author != node.author() && !found.contains(&person) {
            found.push(person);
        }
    }
    Ok(found)
}

/// Like [`colleagues`], for a text such as `bo smith`, which may be one name or several.
pub(crate) async fn typed_colleagues(node: &Client, team: &str, text: &str) -> Result<Vec<Person>, Problem> {
    let parts = invitees::parts(text);
    let several = colleagues(node, team, &parts).await;
    if parts.len() < 2 {
        return several;
    }
    let one = match people::team_member(node, team, text).await {
        Ok(one) => one,
        Err(problem) if problem.code == Code::AmbiguousPerson => return Err(problem),
        Err(_) => return several,
    };
    if several.is_ok() {
        let why = format!("this may mean {} ({}), or several people: give keys", name(&one), one.author.short());
        return Err(Problem::new(Code::AmbiguousPerson, why));
    }
    Ok(vec![one])
}
