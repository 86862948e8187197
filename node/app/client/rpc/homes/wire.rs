//! The requests about home networks.

use distchat_node::{AuthorId, NetworkId, RoomName};
use serde::{Deserialize, Serialize};

/// Each variant corresponds to the method of [`distchat_node::Node`] with its name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case")]
pub(crate) enum HomeRequest {
    HomeGuard,
    SetHomeGuard { on: bool },
    HeldPeers,
    KeepHeld { room: RoomName },
    AdmitAuthor { room: RoomName, author: AuthorId },
    Homes { room: RoomName },
    AddHome { room: RoomName },
    RemoveHome { room: RoomName, home: NetworkId },
}
