//! Why something could not be done with a team.

use distchat_crdt::{RoomName, private::MAX_LABEL};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::{Code, GROUP_LABEL, MAX_MEMBERS, MAX_ROOMS, MAX_TEAMS, MAX_TITLE_CHARS, MAX_UNLISTED, MIN_ALIAS_DIGITS};

/// Why a member does not let somebody in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum JoinRefusal {
    /// Somebody has joined by the invitation.
    #[error(
        "this invitation was already used, and each is for one person: ask an admin for a new one, or `link` a second computer of yours"
    )]
    Used,
    /// It is older than a week.
    #[error("this invitation has expired, as each does after a week: ask an admin for a new one")]
    Expired,
    /// It was cancelled, or its author is no admin any more.
    #[error("this invitation was cancelled: ask an admin for a new one")]
    Cancelled,
    /// It was sent to somebody else.
    #[error("this invitation is for somebody else: ask an admin for your own")]
    Foreign,
    /// It was made before its holder left or was removed.
    #[error("this invitation is from before you left or were removed: ask an admin for a new one")]
    Outdated,
    /// The team is at its limit.
    #[error("the team is full: it can have {MAX_MEMBERS} members")]
    Full,
}

/// Why something could not be done with a team. Nothing has changed, unless the variant says otherwise.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum TeamError {
    /// The name is not valid.
    #[error("a team's name has 1 to {MAX_LABEL} letters, digits and `-`, and is neither `p` nor `dm`: choose another")]
    Name,
    /// No team has this name.
    #[error("this profile has no team {0}, and only a team's rooms have its name and a slash: `team` lists yours")]
    Unknown(String),
    /// The team has no such room.
    #[error("there is no room {0}: `team` lists your rooms, and a member of a private one can add you{how}", how = how_to_create(.0))]
    UnknownRoom(RoomName),
    /// The name is not of the form `TEAM/ROOM`.
    #[error("{0} is not a team's room: write TEAM/ROOM, such as acme/dev")]
    NotTeamRoom(RoomName),
    /// A command for private rooms was given a team's room.
    #[error("{0} belongs to a team: use `team invite`, `team remove` or `team via`, which apply to all its rooms")]
    TeamRoom(RoomName),
    /// A team or a room has this name already.
    #[error("{0} exists already: choose another name")]
    Taken(String),
    /// The history of this room cannot be brought along.
    #[error(
        "{0} cannot be brought into the team: name a current room of yours that is not yet in this team, and no direct messages"
    )]
    Source(RoomName),
    /// The room belongs to a team in which the user is no admin.
    #[error("only an admin of its team can take {0} to another one; if that team has no admin left, leave it first")]
    ForeignSource(RoomName),
    /// The user is a member already, so the invitation was not used up.
    #[error(
        "you are in {0} already, so this invitation was not used, and still lets one person in: pass it on, or have an admin cancel it"
    )]
    Unused(String),
    /// The user is not in this team.
    #[error("you are not a member of {0}: an admin can invite you")]
    Outside(String),
    /// See [`super::TeamStanding::Behind`].
    #[error(
        "this computer does not know who is in {0} now, so its rooms stay offline: connect to a member who is up to date, or `forget` a room that you have imported"
    )]
    Behind(String),
    /// An admin wants to step down, but this node may lack their entries from another device or from after a backup. Stepping
    /// down would void those, so the node must hear from a member first.
    #[error(
        "this would undo what you have done in the team on another device, or since this backup: try again when a member is online"
    )]
    Unheard,
    /// Somebody is not in the team.
    #[error("the team has no member {0}: `team members` lists them")]
    NoMember(String),
    /// Somebody is in the team already.
    #[error("{0} is a member already")]
    IsMember(String),
    /// The user is no admin.
    #[error("only an admin can do that: `team members` shows whom to ask")]
    NeedsAdmin,
    /// The user is not the owner.
    #[error("only the owner can change roles or remove an admin: `team members` shows whom to ask")]
    NeedsOwner,
    /// The team would have no owner.
    #[error("the owner cannot leave, step down or be removed: `team owner` hands the team over first")]
    IsOwner,
    /// The text is no invitation.
    #[error("this invitation to a team has a typo, or is cut off: copy all of it again")]
    Invitation,
    /// No member has answered. The node keeps the invitation, also across restarts, and joins as soon as one does.
    #[error(
        "you have not joined {0} yet, because no member who knows this invitation is online; it is saved, and you \
         join automatically once you are both online"
    )]
    Waiting(String),
    /// A member has refused.
    #[error(transparent)]
    Refused(JoinRefusal),
    /// The profile has as many teams as it can.
    #[error("a profile can have {MAX_TEAMS} teams: leave one, and `forget` its rooms")]
    TooManyTeams,
    /// The team has as many members and open invitations as it can.
    #[error("a team can have {MAX_MEMBERS} members, and open invitations count: cancel one, or remove somebody")]
    TooManyMembers,
    /// The team has as many rooms as it can.
    #[error("a team can have {MAX_ROOMS} rooms, and archived ones count: create a second team")]
    TooManyRooms,
    /// The roster is full.
    #[error("this team has had too many changes: create a new one, and bring the rooms along with `--from`")]
    TooManyChanges,
    /// The text cannot be a room's title.
    #[error("a title has 1 to {MAX_TITLE_CHARS} characters, and no control characters: choose another")]
    Title,
    /// This other room has the wanted title as its name or title.
    #[error("{0} has this name or title already: choose another")]
    TitleTaken(RoomName),
    /// A room that is to be brought into this team has hidden lines, which the user cannot hide there.
    #[error(
        "that room has hidden messages, and only an admin of {0} can keep them hidden: ask its owner for that role"
    )]
    HiddenInSource(String),
    /// A team's private room cannot be moved or archived, and has no printed invitation or relay of its own.
    #[error(
        "{0} is a private room of a team, and uses that team's relay: `invite {0} NAME` adds a colleague, `leave` leaves it, and `team room --private` makes a new room for other people"
    )]
    PrivateRoom(RoomName),
    /// The history of a team's private room or group message cannot be brought along.
    #[error("{0} is private, and a whole team would read it: create the room without `--from`")]
    PrivateSource(RoomName),
    /// The members of a group message are fixed.
    #[error("the people in a group message cannot change: begin a new one, with `/msg` and all their names")]
    FixedGroup,
    /// A group message needs two other people.
    #[error("a group message is for you and at least two others: name more people, or send a direct message")]
    SmallGroup,
    /// No team has the user and everybody who is to be in a group message.
    #[error("a group message is for members of one team, and none of yours has all these people: see `team members`")]
    NoCommonTeam,
    /// The name is that of group messages.
    #[error("the name {GROUP_LABEL} is reserved for group messages: choose another")]
    ReservedLabel,
    /// The user is in as many private rooms and group messages of teams as they can.
    #[error(
        "you can be in {MAX_UNLISTED} private rooms and group messages of teams: first leave such a room, or `forget` a group message"
    )]
    TooManyPrivateRooms,
    /// With one more private room, the user's rooms might be too many for a relay.
    #[error(
        "you are in as many rooms as a relay can serve, and one with disappearing messages counts as seven: leave or `forget` a private room first"
    )]
    TooManyForRelay,
    /// Whoever has added the user to a private room has left this team since, or was removed.
    #[error("its sender is no longer in the team {0}")]
    FormerSender(String),
    /// Whoever has added the user to a private room has retired that key, which a thief may have.
    #[error("its sender has replaced their key, so ask them whether it is theirs")]
    RetiredSender,
}

impl TeamError {
    /// A short name for programs.
    pub fn code(&self) -> Code {
        match self {
            Self::Name | Self::ReservedLabel | Self::Taken(_) | Self::Title | Self::TitleTaken(_) => Code::BadLabel,
            Self::Unknown(_) => Code::NoSuchTeam,
            Self::UnknownRoom(_) => Code::NoSuchRoom,
            Self::NotTeamRoom(_) | Self::Source(_) | Self::PrivateSource(_) => Code::BadRoom,
            Self::TeamRoom(_) | Self::PrivateRoom(_) | Self::FixedGroup => Code::TeamRoom,
            Self::SmallGroup | Self::NoCommonTeam => Code::BadGroup,
            Self::Outside(_) | Self::FormerSender(_) | Self::RetiredSender => Code::NotAMember,
            Self::Behind(_) | Self::Unheard => Code::TeamBehind,
            Self::NoMember(_) => Code::UnknownPerson,
            Self::IsMember(_) | Self::Unused(_) => Code::AlreadyMember,
            Self::ForeignSource(_) | Self::HiddenInSource(_) | Self::NeedsAdmin | Self::NeedsOwner | Self::IsOwner => {
                Code::NotAllowed
            }
            Self::Invitation => Code::BadInvitation,
            Self::Waiting(_) => Code::TeamWaiting,
            Self::Refused(_) => Code::InvitationRefused,
            Self::TooManyTeams
            | Self::TooManyMembers
            | Self::TooManyRooms
            | Self::TooManyChanges
            | Self::TooManyPrivateRooms
            | Self::TooManyForRelay => Code::TeamLimit,
        }
    }
}

/// Says nothing for the local name of a private room: the command would make an open room that passes for it.
fn how_to_create(room: &RoomName) -> String {
    let (_, suffix) = room.as_str().rsplit_once('-').unwrap_or_default();
    let is_local_name = suffix.len() >= MIN_ALIAS_DIGITS && suffix.chars().all(|c| c.is_ascii_hexdigit());
    if is_local_name { String::new() } else { format!("; `team room {room}` creates one that the whole team can read") }
}
