//! What a chat knows of the rooms of the user's teams, so that it can judge a typed line without asking the node.

use std::collections::{BTreeMap, BTreeSet};

use distchat_node::{PrivateTeamRoom, RoomName, Team, TeamStanding};

use super::lookup;
use super::private::may_be_private;
use super::titles::Titles;
use crate::rpc::Client;

/// The rooms of all teams of a profile.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TeamRooms {
    pub titles: Titles,
    /// Also those that the user has closed or left.
    names: Vec<RoomName>,
    /// The teams in which the user cannot act, for example because they were removed.
    read_only_teams: Vec<String>,
    /// The rooms that a whole team has, also a team in which the user cannot act.
    listed: BTreeSet<RoomName>,
    private: BTreeMap<RoomName, PrivateName>,
}

/// What stands in for the local name of a private room or a group message, which ends in digits.
#[derive(Clone, Debug, PartialEq, Eq)]
enum PrivateName {
    /// The name that a person types.
    Room { typed: RoomName },
    /// `dm/Bo, Cy`, like the name of a direct message.
    Group { shown: String },
}

impl PrivateName {
    fn new(team: &Team, private: &PrivateTeamRoom) -> Self {
        let title = team.titles.get(&private.room).unwrap_or(&private.label);
        if private.is_group {
            return Self::Group { shown: format!("dm/{title}") };
        }
        let words: Vec<&str> = title.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
        let short_name = RoomName::parse_local(&format!("{}/{}", team.name, words.join("-").to_lowercase())).ok();
        let is_unambiguous = |name: &RoomName| !team.rooms.contains(name) && lookup::fitting(team, name) == [private];
        let typed = short_name.filter(is_unambiguous).unwrap_or_else(|| private.room.clone());
        Self::Room { typed }
    }
}

impl TeamRooms {
    /// Returns `None` if the node cannot tell.
    pub(crate) async fn read(node: &Client) -> Option<Self> {
        let teams = node.teams().await.ok()?;
        let titles = Titles::new(teams.iter().flat_map(|team| &team.titles));
        let mut names = Vec::new();
        let mut read_only_teams = Vec::new();
        let mut listed = BTreeSet::new();
        let mut private = BTreeMap::new();
        for team in teams {
            listed.extend(team.rooms.iter().cloned());
            for room in &team.private_rooms {
                private.insert(room.room.clone(), PrivateName::new(&team, room));
            }
            if team.standing == TeamStanding::Member {
                names.extend(team.rooms);
            } else {
                read_only_teams.push(team.name);
            }
        }
        Some(Self { titles, names, read_only_teams, listed, private })
    }

    /// Whether a room is known to be a team's private room. A group message is none.
    pub fn is_private(&self, room: &RoomName) -> bool {
        matches!(self.private.get(room), Some(PrivateName::Room { .. }))
    }

    pub fn is_group(&self, room: &RoomName) -> bool {
        matches!(self.private.get(room), Some(PrivateName::Group { .. }))
    }

    /// Whether a room is a private one or a group message, or looks like one that has arrived since the teams were read.
    pub fn is_unlisted(&self, room: &RoomName) -> bool {
        may_be_private(room) && !self.listed.contains(room)
    }

    /// Returns what a chat calls a room. Not yet escaped.
    pub fn shown<'a>(&'a self, room: &'a RoomName) -> &'a str {
        match self.private.get(room) {
            Some(PrivateName::Group { shown }) => shown.as_str(),
            None if self.is_unlisted(room) => without_digits(room),
            _ => self.titles.shown(room),
        }
    }

    /// Like [`Titles::with_name`], but a private room's title stands alone.
    pub fn with_name(&self, room: &RoomName) -> String {
        if self.is_unlisted(room) { self.shown(room).to_owned() } else { self.titles.with_name(room) }
    }

    /// Returns the name to type for a room. A group message has none: it is opened by naming its people.
    pub fn typed<'a>(&'a self, room: &'a RoomName) -> Option<&'a str> {
        match self.private.get(room) {
            Some(PrivateName::Room { typed }) => Some(typed.as_str()),
            Some(PrivateName::Group { .. }) => None,
            None => Some(room.as_str()),
        }
    }

    /// Puts the titles of private rooms in place of their names in a notice. Commands between backticks keep the names.
    pub fn with_titles(&self, text: &str) -> String {
        let mut parts: Vec<String> = text.split('`').map(str::to_owned).collect();
        for prose in parts.iter_mut().step_by(2) {
            // In this order, a name comes before a shorter one with which it begins.
            for room in self.private.keys().rev() {
                if prose.contains(room.as_str()) {
                    *prose = prose.replace(room.as_str(), self.shown(room));
                }
            }
        }
        parts.join("`")
    }

    /// The rooms of the teams in which the user can act.
    pub(crate) fn names(&self) -> &[RoomName] {
        &self.names
    }

    pub(crate) fn is_read_only(&self, team: &str) -> bool {
        self.read_only_teams.iter().any(|name| name == team)
    }
}

/// Returns what a private room or a group message is called until its title is known.
fn without_digits(room: &RoomName) -> &str {
    let name = room.as_str();
    let short_name = name.rsplit_once('-').map_or(name, |(start, _)| start);
    if short_name.ends_with("/dm-group") { "a group message" } else { short_name }
}
