//! The data of private rooms and conversations. None of it contains a secret.

pub(crate) mod gap;
pub(crate) mod relay;
mod wrong_reader;

use distchat_crdt::{
    AuthorId, Key, RoomName,
    private::{Lifetime, MAX_INVITED, MAX_LABEL},
    relay::RelayAddressError,
};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use self::relay::MAX_RELAYS;
pub use self::wrong_reader::{Objection, WrongReader};
use super::error::RoomError;
pub use super::person::{Acquaintance, Person};
use crate::model::error::Code;

/// Whether an author's direct messages are wanted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Standing {
    /// The author has written first. A limited amount is taken in, until the user accepts or answers.
    Request,
    /// They are wanted.
    Accepted,
    /// They are refused.
    Blocked,
}

/// The result of comparing the [safety code](crate::safety_code) with a person.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Trust {
    /// It was not compared.
    #[default]
    Unverified,
    /// Both saw the same code.
    Verified,
    /// The codes differed: the key is not that person's.
    Mismatch,
}

/// The other author of a conversation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Contact {
    /// The author.
    pub author: AuthorId,
    /// The conversation's alias.
    pub room: RoomName,
    /// Whether their messages are wanted.
    pub standing: Standing,
    /// Whether their key was verified.
    pub trust: Trust,
    /// Other authors who go by the same name. [`crate::Node::contacts`] leaves this empty.
    pub namesakes: Vec<AuthorId>,
}

/// An invitation that has come in a conversation, and was not accepted yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Invitation {
    /// Identifies it for [`crate::Node::accept_invitation`].
    pub key: Key,
    /// The conversation in which it came.
    pub via: RoomName,
    /// Who sent it.
    pub from: Person,
    /// The label of the private room.
    pub label: String,
    /// The private room that the new one replaces.
    pub replaces: Option<RoomName>,
    /// Whether the new room is a [rival](Move::is_rival) of the one that it replaces. Dismissing does not change that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_rival: bool,
    /// Whom this rival keeps as members, although they were removed in the move to the room that it replaces.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<Person>,
    /// Who is invited, as the sender says.
    pub invited: Vec<Person>,
    /// For how long the room keeps a line, if it forgets.
    #[serde(default)]
    pub lifetime: Option<Lifetime>,
    /// The host and port of the relay that this node uses if it accepts.
    #[serde(default)]
    pub relay: Option<String>,
    /// Whether it is to a team, which the label names.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_team: bool,
    /// For a team's private room or group message: why the node has not accepted it by itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<String>,
    /// The [code](crate::TeamError::code) of `obstacle`, for programs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle_code: Option<Code>,
}

/// A successor that another member has made of a private room. All of this is as that member says.
///
/// In a team, it is a fresh room, and may be the user's own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Move {
    /// The room whose alias the successor would take over.
    pub room: RoomName,
    /// Who has moved on.
    pub by: Person,
    /// The members who are not invited. This node's author may be among them.
    pub left_out: Vec<Person>,
    /// Identifies the invitation for [`crate::Node::accept_invitation`], once it has come.
    pub invitation: Option<Key>,
    /// Whether this successor is a *rival* of `room`: both continue the same earlier room, so the members are split.
    pub is_rival: bool,
    /// Whether this rival was made before `room`. If everybody chooses the earlier one, all end up together.
    pub is_earlier: bool,
    /// Whom this rival keeps as members, although they were removed in the move to `room`.
    pub kept: Vec<Person>,
    /// The host and port of the relay that the invitation names, unless `room` has that already.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub relay: Option<String>,
    /// In a team: the new room, if the user was added to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fresh_room: Option<RoomName>,
    /// Whether `room` refuses posts until the user has followed or dismissed this move.
    #[serde(default)]
    pub stops_posts: bool,
}

/// Why a member is not invited to a successor: see [`crate::Node::candidates`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Exclusion {
    /// The user has blocked them.
    Blocked,
    /// Their key is retired.
    Retired,
    /// Their key was offered in place of a retired one, and the user has not accepted it. A thief could make that offer.
    Unconfirmed,
    /// A [`Move`] that the user has not dismissed leaves them out.
    Removed,
    /// A guest takes no invitation.
    Guest,
    /// They have left the user's team, and the user has not dismissed that in this room.
    LeftTeam,
    /// Their safety code was wrong, and the user has not dismissed that in this room.
    FailedVerification,
}

/// A room that the user has moved on from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Succession {
    /// The current room, which shows its lines.
    pub room: RoomName,
    /// The earlier room.
    pub earlier: RoomName,
    /// Its members who are invited to the current room, and have not followed.
    pub awaited: Vec<Person>,
}

/// Why something could not be done with a private room or a conversation.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum PrivateError {
    /// The label is too long, or reserved.
    #[error(
        "a private room's label has at most {MAX_LABEL} characters, a few less with disappearing messages, and is not \
         `dm`: choose another"
    )]
    Label,
    /// The text is no invitation.
    #[error("this is not an invitation, or it has a typo: it looks like `team~` and 32 letters and digits")]
    Invitation,
    /// The invitation is unknown, or was accepted.
    #[error("there is no such invitation")]
    NoInvitation,
    /// The room is public, or a conversation.
    #[error("{} is not a private room: those begin with `p/`", without_secret(.0))]
    NotPrivate(RoomName),
    /// No room has this alias.
    #[error("this profile has no room {}: create it with `private`, or `accept` an invitation", without_secret(.0))]
    UnknownRoom(RoomName),
    /// Nobody has this name or key.
    #[error(
        "nobody is known as {}: use a name from a room that you share, or the key that `distchat id` prints",
        without_secret(.0)
    )]
    UnknownPerson(String),
    /// Several authors have this name, or keys that begin with these digits.
    #[error("there is more than one {who}: use a key instead, one of {}", keys(.authors))]
    Ambiguous {
        /// What was asked for.
        who: String,
        /// The authors that it fits.
        authors: Vec<AuthorId>,
    },
    /// The key is this node's own, or not a valid one.
    #[error("you cannot send direct messages to {}: it is your own key, or not a valid one", .0.short())]
    Key(AuthorId),
    /// The author is a guest, whom no node would give the message.
    #[error("{0} is a guest, and cannot get direct messages")]
    Guest(String),
    /// A name cannot move to a key that has never gone by it.
    #[error("the key {} does not go by the name {nick}: check both, or let its owner take that name first", .author.short())]
    NoNamesake {
        /// The name that was to move.
        nick: String,
        /// The key that was to get it.
        author: AuthorId,
    },
    /// The contact is blocked.
    #[error("{0} is blocked: `unblock` undoes that")]
    Blocked(RoomName),
    /// The author has given up their key.
    #[error("the key {} was replaced, and gets no more messages: `rebind` uses that person's new key", .0.short())]
    Retired(AuthorId),
    /// The name leads to somebody who should get nothing. Only their key means them.
    #[error("{0}: if you do mean them, give the key {key} instead of the name", key = .0.person.author.short())]
    WrongReader(Box<WrongReader>),
    /// The conversation's other author is unknown.
    #[error("these direct messages are not yours, or the other person is not known in this profile")]
    ForeignConversation,
    /// There is no place for a further contact request.
    #[error(
        "too many people have asked to send you direct messages: further ones are refused until you accept or block \
         some"
    )]
    TooManyRequests,
    /// An invitation cannot list that many.
    #[error("at most {MAX_INVITED} members can move to a new room together")]
    TooManyMembers,
    /// A successor cannot have this label, because the alias means another room.
    #[error("you already have a room {0}: choose another label")]
    LabelTaken(RoomName),
    /// An author's messages can be deleted (*thinned out*) only in a room that has a successor. In any other room, peers
    /// would send them again.
    #[error(
        "{0} is still in use, so the other computers would send everything again: name the old room, such as \
         p/team-old, or `move` to a new room first"
    )]
    NotMoved(RoomName),
    /// The room cannot be thinned out: it forgets, or the author is this node's own.
    #[error("this cannot delete your own messages, or disappearing messages")]
    NotThinnable,
    /// The node was started without [`crate::Builder::conversations`].
    #[error("distchat was started without direct messages")]
    Off,
    /// A room refused.
    #[error(transparent)]
    Room(#[from] RoomError),
    /// The relay's address is not valid.
    #[error(transparent)]
    Relay(#[from] RelayAddressError),
    /// The open rooms use as many relays as they can.
    #[error(
        "the open rooms use {MAX_RELAYS} relays, which is the limit: leave a room, or give it the relay of another"
    )]
    TooManyRelays,
    /// The proposal is unknown, or not the newest.
    #[error("there is no such proposal in {0}: `via` shows the newest")]
    NoProposal(RoomName),
    /// Whoever was left out of a move would read the relay's address.
    #[error(
        "{0} has the address now, but its members are not told: they have moved to a new room, and whoever they \
         removed would read it; `accept` joins the new room"
    )]
    MovedOn(RoomName),
    /// The relay has another token or key than the address, or is at a limit.
    #[error("nothing was changed: {0}")]
    RelayRefuses(String),
    /// A team refused.
    #[error(transparent)]
    Team(#[from] super::team::TeamError),
}

/// Repeats what the user has typed, but not what may be the secret of an invitation.
fn without_secret(typed: &impl ToString) -> String {
    // A secret has 32 digits. About half of them count as one, because it may be cut off.
    const MIN_SECRET_DIGITS: usize = 17;
    let typed = typed.to_string();
    match typed.split_once('~') {
        Some((label, rest)) if rest.len() >= MIN_SECRET_DIGITS => format!("{label}~…"),
        _ => typed,
    }
}

fn keys(authors: &[AuthorId]) -> String {
    const MAX_LISTED: usize = 8;
    let keys: Vec<_> = authors.iter().take(MAX_LISTED).map(AuthorId::short).collect();
    keys.join(", ")
}

impl PrivateError {
    /// A short name for programs.
    pub fn code(&self) -> Code {
        match self {
            Self::Label | Self::LabelTaken(_) => Code::BadLabel,
            Self::Invitation => Code::BadInvitation,
            Self::NoInvitation => Code::NoInvitation,
            Self::NotPrivate(_) => Code::NotPrivate,
            Self::UnknownRoom(_) => Code::NoSuchRoom,
            Self::UnknownPerson(_) => Code::UnknownPerson,
            Self::Ambiguous { .. } => Code::AmbiguousPerson,
            Self::Key(_) | Self::Guest(_) | Self::NoNamesake { .. } => Code::BadKey,
            Self::Blocked(_) => Code::Blocked,
            Self::Retired(_) => Code::Retired,
            Self::WrongReader(_) => Code::WrongReader,
            Self::ForeignConversation => Code::ForeignConversation,
            Self::TooManyRequests => Code::TooManyRequests,
            Self::TooManyMembers => Code::TooManyMembers,
            Self::NotMoved(_) => Code::NotMoved,
            Self::NotThinnable => Code::NotThinnable,
            Self::Relay(_) | Self::RelayRefuses(_) => Code::BadRelay,
            Self::TooManyRelays => Code::TooManyRelays,
            Self::NoProposal(_) => Code::NoProposal,
            Self::MovedOn(_) => Code::MovedOn,
            Self::Off => Code::NoConversations,
            Self::Room(error) => error.code(),
            Self::Team(error) => error.code(),
        }
    }
}
