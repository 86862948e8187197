//! The kinds of room, and what follows from each. ARCHITECTURE.md has them as a table.

use distchat_node::{RoomName, RoomRef};

/// With how many hexadecimal digits the local name of an unlisted room ends, at least.
const UNLISTED_DIGITS: usize = 6;
/// The label that the node gives every group message.
pub(crate) const GROUP_LABEL: &str = "dm-group";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoomKind {
    Public,
    /// A private room outside of teams.
    Private,
    /// The direct messages with one other person.
    Conversation,
    /// `dm/me`.
    Notes,
    TeamOpen,
    TeamPrivate,
    /// A group message of colleagues.
    Group,
}

/// Which relay serves a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RelayUse {
    None,
    /// The one that its members have chosen, if any.
    Own,
    /// Its team's, if that has one.
    Team,
    /// Those of the rooms that its authors have in common.
    Borrowed,
}

/// Which room can take the place of a room, with other members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Successor {
    None,
    /// A private room under another name.
    Renamed,
    /// A private room that takes over the name. So the name may come to mean another room.
    SameName,
    /// A fresh private room of the team, without the history.
    Fresh,
}

impl RoomKind {
    /// Tells the kind by a room's name. This takes a team's open room that is named like `acme/build-3fa9c1` for a private
    /// one. `TeamRooms::kind` knows better.
    pub fn of(room: &RoomName) -> Self {
        match room.to_ref() {
            RoomRef::Public(_) => Self::Public,
            RoomRef::Direct(_) if room.is_notes() => Self::Notes,
            RoomRef::Direct(_) => Self::Conversation,
            RoomRef::Private(label) if room.team().is_some() => match without_digits(label) {
                None => Self::TeamOpen,
                Some(GROUP_LABEL) => Self::Group,
                Some(_) => Self::TeamPrivate,
            },
            RoomRef::Private(_) | RoomRef::Secret => Self::Private,
        }
    }

    /// Whether only some members of a team know the room.
    pub fn is_unlisted(self) -> bool {
        matches!(self, Self::TeamPrivate | Self::Group)
    }

    /// Whether people get in by an invitation, to the room or to its team.
    pub fn has_invitation(self) -> bool {
        match self {
            Self::Private | Self::TeamOpen | Self::TeamPrivate | Self::Group => true,
            Self::Public | Self::Conversation | Self::Notes => false,
        }
    }

    /// Names a room of this kind, and says who can read it.
    pub fn audience(self, room: &RoomName) -> String {
        match self {
            Self::Public => format!("{room}, which is open to this network"),
            Self::Private => format!("{room}, which all who are ever invited can read"),
            Self::Conversation => format!("{room}, which the two of you can read"),
            // An older release may have given `dm/me` to a contact called "me", so no privacy is promised.
            Self::Notes => room.to_string(),
            Self::TeamOpen => format!("{room}, which the whole team can read"),
            Self::TeamPrivate | Self::Group => format!("{room}, which all its members can read"),
        }
    }

    pub fn relay(self) -> RelayUse {
        match self {
            Self::Public | Self::Notes => RelayUse::None,
            Self::Private => RelayUse::Own,
            Self::Conversation => RelayUse::Borrowed,
            Self::TeamOpen | Self::TeamPrivate | Self::Group => RelayUse::Team,
        }
    }

    pub fn successor(self) -> Successor {
        match self {
            Self::Public => Successor::Renamed,
            Self::Private => Successor::SameName,
            Self::TeamPrivate => Successor::Fresh,
            Self::Conversation | Self::Notes | Self::TeamOpen | Self::Group => Successor::None,
        }
    }
}

/// Returns a name without the digits that end the local name of an unlisted room, or `None` if it has none.
pub(crate) fn without_digits(name: &str) -> Option<&str> {
    let (start, ending) = name.rsplit_once('-')?;
    let has_digits = ending.len() >= UNLISTED_DIGITS && ending.bytes().all(|byte| byte.is_ascii_hexdigit());
    has_digits.then_some(start)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kind_follows_from_the_name() {
        for (name, kind) in [
            ("general", RoomKind::Public),
            ("build-3fa9c1", RoomKind::Public),
            ("p/plans-3fa9c1", RoomKind::Private),
            ("dm/ana", RoomKind::Conversation),
            ("dm/me", RoomKind::Notes),
            ("acme/dev", RoomKind::TeamOpen),
            ("acme/dev-2027", RoomKind::TeamOpen),
            ("acme/deal-3fa9c1", RoomKind::TeamPrivate),
            ("acme/dm-group-3fa9c1", RoomKind::Group),
        ] {
            assert_eq!(RoomKind::of(&RoomName::parse_local(name).unwrap()), kind, "{name}");
        }
    }
}
