//! What a chat knows of the rooms of the user's teams, so that it can judge a typed line without asking the node.

use distchat_node::{RoomName, TeamStanding};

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
}

impl TeamRooms {
    /// Returns `None` if the node cannot tell.
    pub(crate) async fn read(node: &Client) -> Option<Self> {
        let teams = node.teams().await.ok()?;
        let titles = Titles::new(teams.iter().flat_map(|team| &team.titles));
        let mut names = Vec::new();
        let mut read_only_teams = Vec::new();
        for team in teams {
            if team.standing == TeamStanding::Member {
                names.extend(team.rooms);
            } else {
                read_only_teams.push(team.name);
            }
        }
        Some(Self { titles, names, read_only_teams })
    }

    /// The rooms of the teams in which the user can act.
    pub(crate) fn names(&self) -> &[RoomName] {
        &self.names
    }

    pub(crate) fn is_read_only(&self, team: &str) -> bool {
        self.read_only_teams.iter().any(|name| name == team)
    }
}
