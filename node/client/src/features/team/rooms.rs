//! What a chat knows of the rooms of the user's teams, so that it can judge a typed line without asking the node.

use std::collections::{BTreeMap, BTreeSet};

use distchat_node::{PrivateTeamRoom, RoomName, Team, TeamStanding};

use super::lookup::{self, Clash};
use super::titles::Titles;
use crate::base::escape::visible;
use crate::base::notice::{KnownName, Notice, NoticePart};
use crate::base::room_kind::{self, RoomKind};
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
    clashes: BTreeMap<RoomName, Clash>,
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
        Self::Room { typed: lookup::name_to_type(team, private) }
    }
}

impl TeamRooms {
    /// Returns `None` if the node cannot tell.
    pub async fn read(node: &Client) -> Option<Self> {
        let teams = node.teams().await.ok()?;
        let titles = Titles::new(teams.iter().flat_map(|team| &team.titles));
        let mut names = Vec::new();
        let mut read_only_teams = Vec::new();
        let mut listed = BTreeSet::new();
        let mut private = BTreeMap::new();
        let mut clashes = BTreeMap::new();
        for team in teams {
            for room in &team.rooms {
                if let Some(clash) = Clash::of(&team, room) {
                    clashes.insert(room.clone(), clash);
                }
            }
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
        Some(Self { titles, names, read_only_teams, listed, private, clashes })
    }

    pub fn clash(&self, open_room: &RoomName) -> Option<&Clash> {
        self.clashes.get(open_room)
    }

    /// A room that has arrived since the teams were read is judged by its name.
    pub fn kind(&self, room: &RoomName) -> RoomKind {
        match self.private.get(room) {
            Some(PrivateName::Room { .. }) => RoomKind::TeamPrivate,
            Some(PrivateName::Group { .. }) => RoomKind::Group,
            None if self.listed.contains(room) => RoomKind::TeamOpen,
            None => RoomKind::of(room),
        }
    }

    /// Returns what a chat calls a room. Not yet escaped.
    pub fn shown<'a>(&'a self, room: &'a RoomName) -> &'a str {
        match self.private.get(room) {
            Some(PrivateName::Group { shown }) => shown.as_str(),
            None if self.kind(room).is_unlisted() => provisional_title(room),
            _ => self.titles.shown(room),
        }
    }

    /// Like [`Titles::with_name`], but a private room's title stands alone.
    pub fn with_name(&self, room: &RoomName) -> String {
        if self.kind(room).is_unlisted() { self.shown(room).to_owned() } else { self.titles.with_name(room) }
    }

    /// Returns the name to type for a room. A group message has none: it is opened by naming its people.
    pub fn typed<'a>(&'a self, room: &'a RoomName) -> Option<&'a str> {
        match self.private.get(room) {
            Some(PrivateName::Room { typed }) => Some(typed.as_str()),
            Some(PrivateName::Group { .. }) => None,
            None => Some(room.as_str()),
        }
    }

    /// Takes a notice apart. It may call a private room by its name or by its title.
    pub fn read_notice(&self, text: &str) -> Notice {
        let titled: Vec<_> = self.listed.iter().map(|room| (self.titles.with_name(room), room)).collect();
        let mut known: Vec<KnownName<'_>> = titled.iter().map(|(name, room)| (name.as_str(), *room)).collect();
        for room in self.private.keys() {
            known.push((room.as_str(), room));
            let title = self.titles.shown(room);
            let is_open_room = self.listed.iter().any(|open| open.as_str() == title);
            if !is_open_room && self.kind(room) == RoomKind::TeamPrivate {
                known.push((title, room));
            }
        }
        Notice::read_with(text, &known)
    }

    /// Words a notice for a terminal: a private room goes by its title, and in a command by the name to type.
    pub fn with_titles(&self, text: &str) -> String {
        let names: Vec<KnownName<'_>> = self.private.keys().map(|room| (room.as_str(), room)).collect();
        let mut worded = String::new();
        for part in &Notice::read_with(text, &names).parts {
            let title = match part {
                NoticePart::Room { room, .. } if self.private.contains_key(room) => Some(self.shown(room)),
                NoticePart::Argument { room, .. } => self.typed(room),
                _ => None,
            };
            match title {
                Some(title) => worded.push_str(&visible(title)),
                None => worded.push_str(part.text()),
            }
        }
        worded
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
fn provisional_title(room: &RoomName) -> &str {
    if RoomKind::of(room) == RoomKind::Group {
        return "a group message";
    }
    room_kind::without_digits(room.as_str()).unwrap_or(room.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notice_loses_digits_but_a_quoted_text_keeps_them() {
        let room = RoomName::parse_local("acme/deal-3fa9c1").unwrap();
        let typed = RoomName::parse_local("acme/big-deal").unwrap();
        let titles = Titles::new([(&room, &"Big Deal".to_owned())]);
        let private = BTreeMap::from([(room, PrivateName::Room { typed })]);
        let teams = TeamRooms { titles, private, ..TeamRooms::default() };
        for (notice, expected) in [
            ("acme/deal-3fa9c1: `invite acme/deal-3fa9c1 WHO`", "acme/Big Deal: `invite acme/big-deal WHO`"),
            ("/join acme/deal-3fa9c1 opens it", "/join acme/big-deal opens it"),
            ("pinned: <bo> use acme/deal-3fa9c1", "pinned: <bo> use acme/deal-3fa9c1"),
        ] {
            assert_eq!(teams.with_titles(notice), expected);
        }
    }
}
