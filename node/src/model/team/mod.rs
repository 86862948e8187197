//! The data of teams. None of it contains a secret.

pub(crate) mod added;
mod error;
pub(crate) mod greeting;
pub(crate) mod returns;
pub(crate) mod tenure;
pub(crate) mod titles;

use std::{collections::BTreeMap, fmt};

use distchat_crdt::{AuthorId, RoomName, private::Lifetime, relay::RelayAddress, team::Role};
use serde::{Deserialize, Serialize};

pub use self::error::{JoinRefusal, TeamError};
pub use self::titles::TwinRooms;
use super::error::Code;
use super::person::Person;

/// How many teams a profile can have, and how many members and rooms a team can have. Archived rooms count.
pub(crate) const MAX_TEAMS: usize = 16;
pub(crate) const MAX_MEMBERS: usize = 300;
pub(crate) const MAX_ROOMS: usize = 128;
/// In how many unlisted rooms a profile can be, in all its teams together.
pub(crate) const MAX_UNLISTED: usize = 200;
/// The label of the unlisted rooms that are group messages.
pub(crate) const GROUP_LABEL: &str = "dm-group";
/// How many digits of its topic the alias of an unlisted room has. It gets more only if it would be another room's.
pub(crate) const MIN_ALIAS_DIGITS: usize = 6;
const MAX_TITLE_CHARS: usize = 64;

/// Whether an alias is that of a conversation or a group message, where every line is addressed to the user.
pub(crate) fn is_direct(room: &RoomName) -> bool {
    if room.team().is_none() {
        return room.is_conversation();
    }
    let Some((label, digits)) = room.label().rsplit_once('-') else { return false };
    label == GROUP_LABEL && digits.len() >= MIN_ALIAS_DIGITS && digits.chars().all(|c| c.is_ascii_hexdigit())
}

/// A team, as far as this node knows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Team {
    /// What this profile calls it: `acme` in `acme/general`.
    pub name: String,
    /// Whether the user is in it.
    pub standing: TeamStanding,
    /// How far the user's request has come, while the standing is [`TeamStanding::Joining`]. `None` if it waits here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub join_progress: Option<JoinProgress>,
    /// Whether only the user's retired key has been in it. The standing is [`TeamStanding::Left`] then.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_inherited: bool,
    /// The user's role, while they are a member.
    pub role: Option<Role>,
    /// The owner comes first, then the admins.
    pub members: Vec<TeamMember>,
    /// The aliases of the rooms that every member has, the oldest first.
    pub rooms: Vec<RoomName>,
    /// The private rooms and group messages that the user was added to, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub private_rooms: Vec<PrivateTeamRoom>,
    /// The rooms that are read-only.
    pub archived: Vec<RoomName>,
    /// The raw titles that people see in place of rooms' names. No two are the same: digits are added to titles that
    /// clash, and a [twin](TwinRooms) that no member has renamed gets a title such as `hr (by ann)`. Each of the
    /// `private_rooms` has a title, and gives way in a clash: `hr (private)`.
    #[serde(default)]
    pub titles: BTreeMap<RoomName, String>,
    /// The rooms that were created under one name, until a member renames or archives them.
    #[serde(default)]
    pub twins: Vec<TwinRooms>,
    /// The invitations that can still be used.
    pub invitations: Vec<OpenInvitation>,
    /// The host and port of its relay.
    pub relay: Option<String>,
    /// The latest 50 changes, the oldest first. [`crate::Teams::log`] returns all.
    pub log: Vec<TeamEvent>,
    /// What an admin should look at: removals that were undone, and invitations that several people have used.
    pub alerts: Vec<TeamEvent>,
    /// Whether another member or the relay is known to have all changes that this node has, and no exchange of changes is
    /// under way.
    pub is_in_sync: bool,
}

/// A team's room that only some of its members have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PrivateTeamRoom {
    /// Its alias, which ends in digits: `acme/deal-3fa9c1`. People see its [title](Team::titles).
    pub room: RoomName,
    /// The name under which it was created: `deal`.
    pub label: String,
    /// Whether it is a group message, to which nobody can be added.
    pub is_group: bool,
    /// Whether the user has left it.
    pub is_left: bool,
    /// For how long it keeps messages, unless for good.
    pub lifetime: Option<Lifetime>,
    /// The user, and the team's members who were added or have written there, by name.
    pub members: Vec<Person>,
    /// Those who were in it until they left the team. Whoever returns to the team stays here until they are added again.
    pub former: Vec<Person>,
    /// Those of `former` whose departure or return the user has not [dismissed](crate::Node::dismiss_moves).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub undismissed: Vec<FormerMember>,
    /// Whether the user gets nothing new of it, because they have left the team and returned since they were added.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_lapsed: bool,
}

/// Somebody who was in a team's private room until they left the team.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FormerMember {
    /// Who they are.
    pub person: Person,
    /// Whether they are in the team again.
    pub has_returned: bool,
}

/// Whether the user is in a team. Its rooms are online only while the user is a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum TeamStanding {
    /// They are in the team.
    Member,
    /// They have an invitation, and wait for a member to answer.
    Joining,
    /// A member has refused their invitation.
    Refused(JoinRefusal),
    /// This node's roster may be outdated, for example after an import. It must hear from a member first.
    Behind,
    /// They were removed.
    Removed,
    /// They have left.
    Left,
}

/// How far a request to join a team has come. `Display` tells the user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum JoinProgress {
    /// The team's relay has it, so a member can answer while this node is offline.
    AtRelay,
    /// No answer has come for a week, so the invitation has expired.
    Overdue,
}

impl fmt::Display for JoinProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::AtRelay => {
                "your request to join waits at the relay until a member is online; you need not stay online"
            }
            Self::Overdue => "your request to join has had no answer for a week: ask an admin for a new invitation",
        })
    }
}

/// A member of a team.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TeamMember {
    /// Who.
    pub person: Person,
    /// What they may do.
    pub role: Role,
    /// Whether they are the user.
    pub own: bool,
    /// Whether they are connected to this node.
    pub online: bool,
    /// Whether this member may not have heard of the last removal. Until they do, the removed can read what this member writes.
    pub is_unaware: bool,
    /// The others who have used the same invitation. Removing this member also removes those of them who are no admins.
    pub came_with: Vec<Person>,
}

/// A team of which this node may lack the user's own changes: see [`crate::Teams::outdated`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OutdatedTeam {
    /// The [`Team::name`].
    pub name: String,
    /// The only member who has answered, if any has. This node knows all that they know. But they may have been away, or
    /// have been removed without knowing it.
    pub witness: Option<Person>,
}

/// An invitation to a team that nobody has used yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct OpenInvitation {
    /// Identifies it for [`TeamChange::Cancel`].
    pub id: AuthorId,
    /// Who has made it.
    pub by: Person,
    /// To whom it was sent.
    pub to: Option<Person>,
    /// When it expires, in milliseconds since 1970.
    pub expires_ms: u64,
}

/// What the user can change about a team.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum TeamChange {
    /// Removes a member from all rooms.
    Remove(AuthorId),
    /// Gives a member a role. A former owner stays an admin.
    Role(AuthorId, Role),
    /// The user leaves, and keeps what they have.
    Leave,
    /// Ends an [`OpenInvitation`].
    Cancel(AuthorId),
    /// Makes a room read-only, or undoes that.
    Archive(RoomName, bool),
    /// Sets the relay, or none. If the user is no admin, the address applies only to this device.
    Relay(Option<RelayAddress>),
}

/// Something that has happened in a team. `Display` gives a sentence, in which the names are raw.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TeamEvent {
    /// When, as its author says, in milliseconds since 1970.
    pub time_ms: u64,
    /// Who has acted.
    pub by: Person,
    /// What they have done.
    pub kind: TeamEventKind,
}

/// See [`TeamEvent`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum TeamEventKind {
    /// They have founded it.
    Created,
    /// They have joined.
    Joined,
    /// They have joined by the same invitation as this person.
    SharedInvitation(Person),
    /// They have left, or retired their key.
    Left,
    /// They have removed this person.
    Removed(Person),
    /// Their removal of this person does not count, because the role of either has changed at the same time.
    RemovalUndone(Person),
    /// They have given this person a role.
    Role(Person, Role),
    /// They have created this room.
    Room(RoomName),
    /// They have archived this room, or undone that.
    Archived(RoomName, bool),
    /// They have set the relay at this host and port, or none.
    Relay(Option<String>),
    /// They have added people to a private room. Those in it get this as an update; the team's log lacks it.
    Added {
        /// The room's alias.
        room: RoomName,
        /// Its raw title, or else its label.
        title: String,
        /// Whom.
        people: Vec<Person>,
    },
}

impl fmt::Display for TeamEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use TeamEventKind as Kind;
        let name = Person::nick_or_digits;
        let deed = match &self.kind {
            Kind::Created => "created the team".to_owned(),
            Kind::Joined => "joined".to_owned(),
            Kind::SharedInvitation(other) => {
                format!("and {} joined with the same invitation; removing one removes both", name(other))
            }
            Kind::Left => "left".to_owned(),
            Kind::Removed(who) => format!("removed {}", name(who)),
            Kind::RemovalUndone(who) => format!(
                "removed {0}, but roles changed at the same time, so {0} is still a member and reads along; the owner can remove {0} again",
                name(who)
            ),
            Kind::Role(who, Role::Owner) => format!("made {} the owner", name(who)),
            Kind::Role(who, Role::Admin) => format!("made {} an admin", name(who)),
            Kind::Role(who, _) => format!("made {} an ordinary member", name(who)),
            Kind::Room(room) => format!("created {room}"),
            Kind::Archived(room, true) => format!("archived {room}"),
            Kind::Archived(room, false) => format!("unarchived {room}"),
            Kind::Relay(Some(place)) => format!("set the relay to {place}"),
            Kind::Relay(None) => "turned the relay off".to_owned(),
            Kind::Added { title, people, .. } => {
                let names: Vec<String> = people.iter().map(name).collect();
                format!("added {} to the private room {title}", names.join(", "))
            }
        };
        write!(f, "{} {deed}", name(&self.by))
    }
}
