//! The data of home networks, which keep a public room from merging with one of the same name elsewhere.

use std::{collections::BTreeSet, fmt};

use distchat_crdt::RoomName;
use libp2p::Multiaddr;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::{error::RoomError, private::Person, serial::is_default};
use crate::model::error::Code;

/// Whether public rooms hold back strangers outside of their home networks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum HomeGuard {
    /// Everybody enters.
    Off,
    /// As a setting, the same as `On`. No node reports it.
    Undecided,
    /// Strangers are held back.
    #[default]
    On,
}

/// What tells one network from another.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NetworkId {
    /// The hardware address of the gateway, if there is one.
    pub gateway: Option<String>,
    /// The subnets, such as `192.168.1.0/24`. Link-local ones are listed only if there is no other.
    pub subnets: BTreeSet<String>,
    /// Whether it has a gateway whose hardware address the system does not tell. Other networks may then look the same, so
    /// a room trusts it only until this host leaves it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_gateway_hidden: bool,
}

impl NetworkId {
    /// Whether both are the same network: they have the same gateway, a hidden one or none, and a subnet in common.
    pub fn matches(&self, other: &Self) -> bool {
        let has_same_gateway = self.gateway == other.gateway && self.is_gateway_hidden == other.is_gateway_hidden;
        // Equal ids without any subnet match, too.
        self == other || (has_same_gateway && !self.subnets.is_disjoint(&other.subnets))
    }
}

impl fmt::Display for NetworkId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let subnets: Vec<&str> = self.subnets.iter().map(String::as_str).collect();
        f.write_str(&subnets.join(", "))?;
        if let Some(gateway) = &self.gateway {
            write!(f, " (router {gateway})")?;
        }
        Ok(())
    }
}

/// A connected peer that is in a public room of the same name, and is held back from it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct HeldPeer {
    /// The room.
    pub room: RoomName,
    /// The peer's author.
    pub person: Person,
    /// Where the peer is connected.
    pub address: Multiaddr,
    /// The network that must become a home to admit the peer. `None` if this node has dialled the peer beyond a router.
    pub network: Option<NetworkId>,
    /// Whether it is time to ask the user: they were never asked about this room on this network.
    pub is_new: bool,
}

/// The home networks of a public room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Homes {
    /// The room.
    pub room: RoomName,
    /// Its homes, oldest first.
    pub homes: Vec<NetworkId>,
    /// The networks that [`crate::Node::add_home`] would add now. They may be homes already.
    pub here: Vec<NetworkId>,
}

/// Why the home networks of a room were not changed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum HomeError {
    /// The room is private, or a conversation.
    #[error("{0} needs no trusted networks: only those who were invited can join it, anywhere")]
    NotPublic(RoomName),
    /// The node was started offline, or with [`HomeGuard::Off`].
    #[error("nobody needs approval here: distchat was started with --any-network")]
    Off,
    /// No interface is up, or its gateway is not known yet.
    #[error("this computer is on no network, or is still joining one: try again once it is connected")]
    NoNetwork,
    /// The room has no such home.
    #[error("this is not a trusted network of {0}")]
    NoSuchHome(RoomName),
    /// The node could not do it.
    #[error(transparent)]
    Room(#[from] RoomError),
}

impl HomeError {
    /// A short name for programs.
    pub fn code(&self) -> Code {
        match self {
            Self::NotPublic(_) => Code::NotPublic,
            Self::Off => Code::AnyNetwork,
            Self::NoNetwork => Code::NoNetwork,
            Self::NoSuchHome(_) => Code::NoSuchHome,
            Self::Room(error) => error.code(),
        }
    }
}
