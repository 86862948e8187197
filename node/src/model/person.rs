//! People, as reports name them.

use distchat_crdt::{AuthorId, RoomName};
use serde::{Deserialize, Serialize};

/// An author, and their name if this profile knows one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Person {
    /// The author.
    pub author: AuthorId,
    /// The name, which is raw.
    pub nick: Option<String>,
}

impl Person {
    /// The raw name, or else the first digits of the key.
    pub(crate) fn nick_or_digits(&self) -> String {
        self.nick.clone().unwrap_or_else(|| self.author.short())
    }
}

/// A person, and from where the user knows them. This tells apart people of the same name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Acquaintance {
    /// Who.
    pub person: Person,
    /// The user's teams that they are in.
    pub teams: Vec<String>,
    /// The user's teams that they have left, or were removed from.
    pub former_teams: Vec<String>,
    /// The user's teams to which they have an open invitation.
    pub invited_to: Vec<String>,
    /// The earliest time at which they joined one of `teams`, in milliseconds since 1970.
    pub joined_ms: Option<u64>,
    /// The alias of the user's conversation with them.
    pub conversation: Option<RoomName>,
    /// The rooms that they share with the user outside of teams.
    pub rooms: Vec<RoomName>,
}
