//! The requests about private rooms and conversations.

use distchat_node::{AuthorId, Key, RoomName, Trust};
use serde::{Deserialize, Serialize};

/// Each variant corresponds to the method of [`distchat_node::Node`] with its name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case")]
pub(crate) enum PrivateRequest {
    Resolve {
        room: RoomName,
        #[serde(default)]
        authors: Vec<AuthorId>,
    },
    CreatePrivate {
        label: RoomName,
    },
    /// See [`distchat_node::Room::full_name`].
    FullName {
        room: RoomName,
    },
    Invite {
        room: RoomName,
        author: AuthorId,
    },
    Accept {
        invitation: String,
    },
    Invitations,
    AcceptInvitation {
        key: Key,
    },
    ReplacePrivate {
        room: RoomName,
        members: Vec<AuthorId>,
    },
    Invited {
        room: RoomName,
    },
    Moves,
    DismissMoves {
        room: RoomName,
    },
    Contact {
        who: String,
    },
    Contacts,
    Allow {
        author: AuthorId,
    },
    Block {
        author: AuthorId,
    },
    SetTrust {
        author: AuthorId,
        trust: Trust,
    },
    Carried {
        room: RoomName,
    },
    HandOver,
}
