//! People who can read a room, although the user has a reason not to write to them.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Person;

/// Somebody who can read a private room or a conversation, and whom the user must remove or dismiss before they post there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct WrongReader {
    /// Who it is.
    pub person: Person,
    /// What speaks against them.
    pub objection: Objection,
}

/// What speaks against writing to a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Objection {
    /// The key is retired, so a thief may have it.
    Retired,
    /// The key is out of this team, and in no other team of the user.
    LeftTeam(String),
    /// The user has compared the [safety code](crate::safety_code), and it was wrong.
    FailedVerification,
}

/// The name in this text is as its author wrote it.
impl fmt::Display for WrongReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = self.person.author.short();
        let who = match &self.person.nick {
            Some(nick) if *nick != key => format!("{nick} ({key})"),
            _ => key,
        };
        match &self.objection {
            Objection::Retired => write!(f, "{who} is a replaced key"),
            Objection::LeftTeam(team) => write!(f, "{who} has left the team {team}"),
            Objection::FailedVerification => write!(f, "{who} has failed verification"),
        }
    }
}
