//! What the user has decided, as their devices tell each other. PROTOCOL.md specifies the bytes.

use distchat_crdt::{AuthorId, DeviceId, Key, RoomName, Topic, relay::RelayAddress};
use serde::{Deserialize, Serialize};

use crate::model::secret::Secret;

/// The body of a message in the own room: one field has a new value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Decision {
    pub(crate) field: Field,
    /// `None` takes the field's value away.
    pub(crate) value: Option<Value>,
    /// The earlier decisions about this field that the deciding device had applied. This one overrides them.
    pub(crate) replaces: Vec<Key>,
}

/// A room, by a name that is the same on all devices. An alias is not.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RoomKey {
    Public(RoomName),
    Private(Topic),
}

/// A setting that the user's devices share. Each comment describes the field's [`Value`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Field {
    /// The name of a device.
    Device(DeviceId),
    /// When the user took a device off the list, in milliseconds since 1970.
    #[serde(rename = "unlisted")]
    DeviceUnlisted(DeviceId),
    /// The full name of a private or unlisted room that the user has.
    Room(Topic),
    /// The full name of its successor.
    Replaced(Topic),
    /// When the room got its successor, in milliseconds since 1970.
    MovedAt(Topic),
    /// When the user moved from this public room to a private one, in milliseconds since 1970.
    Continues(Topic, RoomName),
    /// 0 for a contact request, and 1 once the user has answered it.
    Contact(AuthorId),
    /// Whether the user has blocked this author.
    Blocked(AuthorId),
    /// 1 if verified, and 2 after a mismatch.
    Trust(AuthorId),
    /// A further alias of the conversation with this author.
    Called(AuthorId),
    /// Whether the second key has had this contact's name before.
    Former(AuthorId, AuthorId),
    /// The alias that a device prefers when it learns of a private room or a conversation. A forgotten room has none.
    Alias(Topic),
    /// Whether the node opens a private room or a conversation by itself.
    Member(Topic),
    /// The address of a private room's relay.
    Relay(Topic),
    /// The last proposal of a relay that the user has answered there.
    Answered(Topic),
    /// Whether the user has declined the invitation with this key.
    Declined(Topic, Key),
    /// Whether the user has dismissed a move or an objection in this room. The second value is no topic, but its mark.
    /// For an unlisted room, it is the id of an invitation that is spent.
    Dismissed(Topic, Topic),
    /// The name that a device prefers when it learns of a team.
    Team(distchat_crdt::team::TeamId),
    /// Whether the user has left this room of a team, so that it is not received. Despite the stored name, a room that the
    /// user has *closed* is [`Self::OffList`].
    #[serde(rename = "closed")]
    Left(Topic),
    /// Whether a network is a home of this public room: the hardware address of its gateway, and one of its subnets.
    Home(Topic, Option<String>, String),
    /// The user's name.
    Nick,
    /// Whether the user neither tells nor sees who is typing.
    TypingOff,
    /// Whether the room is on the user's list.
    Joined(RoomKey),
    /// Whether this author is muted there.
    Muted(RoomKey, AuthorId),
    /// The key up to which the room is read.
    Read(RoomKey),
    /// How many messages a conversation had when it was left.
    LeftAt(RoomKey),
    /// 1 if all lines notify, and 0 if none does.
    Notify(RoomKey),
    /// The first line that is marked as unread.
    Unread(RoomKey),
    /// The key up to which the room's items in the inbox are read.
    InboxRead(RoomKey),
    /// Whether the user has closed this room of a team, which is still received.
    OffList(RoomKey),
    /// The key up to which the thread with this root is read.
    ThreadRead(RoomKey, Key),
    /// Its first reply that is marked as unread.
    ThreadUnread(RoomKey, Key),
    /// 1 if the user follows it, and 0 if they have muted it.
    ThreadLevel(RoomKey, Key),
    /// The key up to which the room was read before threads were folded.
    ReadUnfolded(RoomKey),
    /// The key up to which the room's items in the inbox were seen.
    Seen(RoomKey),
}

/// The file of the profile that holds a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProfilePart {
    Account,
    Homes,
    State,
}

impl Field {
    pub(crate) fn part(&self) -> ProfilePart {
        match self {
            Self::Home(..) => ProfilePart::Homes,
            Self::Nick | Self::TypingOff | Self::Joined(_) | Self::OffList(_) | Self::Muted(..) => ProfilePart::State,
            Self::Read(_) | Self::InboxRead(_) | Self::LeftAt(_) | Self::Notify(_) | Self::Unread(_) => {
                ProfilePart::State
            }
            Self::ThreadRead(..) | Self::ThreadUnread(..) | Self::ThreadLevel(..) => ProfilePart::State,
            Self::ReadUnfolded(_) | Self::Seen(_) => ProfilePart::State,
            _ => ProfilePart::Account,
        }
    }

    /// Whether it changes as the user reads.
    pub(crate) fn is_position(&self) -> bool {
        matches!(self, Self::Read(_) | Self::ReadUnfolded(_) | Self::Seen(_) | Self::ThreadRead(..))
    }

    /// Whether its value never goes back, so that the greater one is the newer one.
    pub(super) fn only_grows(&self) -> bool {
        matches!(
            self,
            Self::Device(_)
                | Self::Room(_)
                | Self::Contact(_)
                | Self::Declined(..)
                | Self::Dismissed(..)
                | Self::Read(_)
                | Self::ReadUnfolded(_)
                | Self::Seen(_)
                | Self::InboxRead(_)
                | Self::ThreadRead(..)
                | Self::LeftAt(_)
                | Self::MovedAt(_)
                | Self::Continues(..)
                | Self::DeviceUnlisted(_)
        )
    }

    /// Whether the greatest of concurrent values wins, and not the last. Any value is greater than none. So if one
    /// device blocks a contact while another unblocks them, the block holds.
    pub(super) fn is_ranked(&self) -> bool {
        self.only_grows() || matches!(self, Self::Replaced(_) | Self::Blocked(_) | Self::Trust(_))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Value {
    /// The "yes" of a field that says whether something holds. Its "no" is to have no value.
    Set,
    Number(u64),
    Text(String),
    Key(Key),
    Name(Secret<RoomName>),
    Relay(RelayAddress),
}
