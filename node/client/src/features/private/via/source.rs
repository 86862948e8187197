//! How a user names a relay: by its address, or by a team that uses it.

use distchat_crdt::team::is_label;
use distchat_node::{Code, RelayAddress, RoomName, Secret, Team};

use crate::rpc::{Client, Problem};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RelaySource {
    Address(Box<RelayAddress>),
    /// A word that may be the name of a team.
    Team {
        /// It may also be a piece of an address, so no error repeats it.
        name: Secret<String>,
        /// What the user is told if they have no such team.
        complaint: String,
    },
}

impl RelaySource {
    /// The error does not repeat the text.
    pub fn parse(text: &str) -> Result<Self, String> {
        match super::address(text) {
            Ok(address) => Ok(Self::Address(address)),
            Err(complaint) => Self::team(text, complaint),
        }
    }

    /// Fails with the complaint if no team can have this name.
    pub(super) fn team(text: &str, complaint: String) -> Result<Self, String> {
        match RoomName::parse(text.trim().trim_end_matches('/')) {
            Ok(name) if is_label(name.as_str()) => Ok(Self::Team { name: name.as_str().to_owned().into(), complaint }),
            _ => Err(complaint),
        }
    }

    /// Returns the address. `code` is the command's error code for a wrong address, which a wrong team gets, too.
    pub(crate) async fn resolve(&self, node: &Client, code: Code) -> Result<RelayAddress, Problem> {
        let (name, complaint) = match self {
            Self::Address(address) => return Ok(RelayAddress::clone(address)),
            Self::Team { name, complaint } => (name.expose(), complaint),
        };
        let teams = node.teams().await?;
        let is_known = teams.iter().any(|team| team.name == *name);
        if !is_known {
            return Err(Problem::new(code, with_usable_teams(complaint, &teams)));
        }
        match node.team_relay_address(name.clone()).await {
            Ok(Some(address)) => Ok(address),
            Ok(None) => Err(Problem::new(code, format!("{name} has no relay; `team via {name} ADDRESS` sets one"))),
            Err(problem) => Err(Problem::new(code, format!("the relay of {name} cannot be used: {problem}"))),
        }
    }

    /// Says what it means that a room or another team has got a team's relay.
    pub(crate) fn access_notice(&self, receiver: &str) -> Option<String> {
        let Self::Team { name, .. } = self else { return None };
        let team = name.expose();
        if team == receiver {
            return None;
        }
        Some(format!(
            "everybody in {receiver} gets access to the relay of {team}, but not to its rooms; if {team} changes its \
             relay, {receiver} does not follow"
        ))
    }
}

/// Adds to a complaint which teams have a relay, if any has.
fn with_usable_teams(complaint: &str, teams: &[Team]) -> String {
    let usable = teams.iter().filter(|team| team.role.is_some() && team.relay.is_some());
    let names: Vec<&str> = usable.map(|team| team.name.as_str()).collect();
    if names.is_empty() {
        return complaint.to_owned();
    }
    format!("{complaint}; to use a team's relay, give the team's name: {}", names.join(" or "))
}
