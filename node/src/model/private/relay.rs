//! What users see of relays. None of it contains a token: a relay is named by `HOST:PORT`.

use distchat_crdt::{Key, RoomName};
use libp2p::PeerId;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::Person;
use crate::model::serial;

/// How many relays the open rooms of a node can use.
pub(crate) const MAX_RELAYS: usize = 8;
/// By how much a relay's clock may differ without a warning. This is more than a delay on the network can explain,
/// and less than the error at which disappearing messages stop reaching others.
pub(crate) const CLOCK_TOLERANCE_MS: u64 = 3 * 60_000;

/// The relay of an open private room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RoomRelay {
    /// The room.
    pub room: RoomName,
    /// The relay's host and port.
    pub relay: String,
    /// Whether the relay serves this node.
    pub state: RelayState,
    /// What is wrong and what to do, for people. A connected relay may have a problem, too, such as a full mailbox.
    pub problem: Option<String>,
    /// Whether the relay's mailbox has all that was posted here.
    pub is_deposited: bool,
    /// Whether this node has read the room's mailbox to its end.
    pub is_fetched: bool,
    /// How many other nodes at the relay have any room in common with this one.
    pub peers: usize,
    /// What the relay sees of this node's router.
    pub nat: Option<Nat>,
    /// How long the relay took to answer when this node came.
    pub round_trip_ms: Option<u64>,
    /// How far the relay's clock is ahead of this computer's, if they differ by more than 3 minutes.
    pub clock_offset_ms: Option<i64>,
}

impl RoomRelay {
    /// Says that the clocks differ, if they do. The relay's clock decides nothing. But while there are no peers, only it can
    /// show that this computer's clock is wrong.
    pub fn clock_warning(&self) -> Option<String> {
        self.clock_offset_ms.map(|offset_ms| clock_warning(&self.relay, offset_ms))
    }
}

pub(crate) fn clock_warning(place: &str, offset_ms: i64) -> String {
    let minutes = CLOCK_TOLERANCE_MS / 60_000;
    // The offset is the relay's, and the sentence is about this computer.
    let direction = if offset_ms < 0 { "ahead of" } else { "behind" };
    format!(
        "this computer's clock is more than {minutes} minutes {direction} that of the relay {place}; if it is wrong, \
         set it, or others may see your messages late, and your disappearing messages not at all"
    )
}

/// Whether a relay serves this node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum RelayState {
    /// The node was started without a network.
    Offline,
    /// The first attempt is under way.
    #[default]
    Connecting,
    /// It does.
    Connected,
    /// It does not answer.
    Unreachable,
    /// A relay with another key answers in its place.
    WrongKey,
    /// Its token was replaced.
    WrongToken,
    /// It runs a release with another protocol.
    OtherVersion,
    /// It is at one of its limits, or this node uses too many relays.
    Full,
}

/// What a node's router does to UDP, as a relay sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Nat {
    /// The port stays. There may be no router at all.
    KeepsPort,
    /// The router changes the port. If it chooses a new one for each destination, only a public peer can be reached directly.
    ChangesPort,
    /// UDP does not reach the relay, or the node does not listen by QUIC.
    NoUdp,
}

impl Nat {
    /// `keeps_port` is as the relay reports it: `None` if it has seen no UDP from the node.
    pub(crate) fn of(keeps_port: Option<bool>) -> Self {
        match keeps_port {
            Some(true) => Self::KeepsPort,
            Some(false) => Self::ChangesPort,
            None => Self::NoUdp,
        }
    }
}

/// A connected peer that was met through a relay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FarPeer {
    /// The peer.
    #[serde(with = "serial::as_text")]
    pub peer_id: PeerId,
    /// Whether the relay carries the connection. Otherwise a hole was punched, and it is direct.
    pub is_relayed: bool,
    /// Why the connection is relayed. `None` during the first attempt to punch, which takes 5 s at most.
    pub punch_failure: Option<PunchFailure>,
}

/// The likely reason why no hole could be punched.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum PunchFailure {
    /// This node has [`Nat::NoUdp`].
    #[error("no UDP from here reaches the relay: a firewall here or there drops it, or --listen names no QUIC address")]
    OwnUdp,
    /// The peer has [`Nat::NoUdp`].
    #[error("no UDP from the peer reaches the relay: its network drops it, or it does not listen by QUIC")]
    PeerUdp,
    /// Both have one public address.
    #[error("both are behind one router, which does not pass packets between them")]
    SameRouter,
    /// Only this node has [`Nat::ChangesPort`].
    #[error("the router here seems to choose a new port for each destination (symmetric NAT)")]
    OwnNat,
    /// Only the peer has [`Nat::ChangesPort`].
    #[error("the peer's router seems to choose a new port for each destination (symmetric NAT)")]
    PeerNat,
    /// Both have [`Nat::ChangesPort`].
    #[error("both routers change ports, and one seems to choose a new one for each destination (symmetric NAT)")]
    BothNats,
    /// Nothing that the relay sees explains it.
    #[error("both routers keep ports, so a firewall seems to drop the packets between them")]
    Firewall,
}

/// A member has chosen a relay for a private room, and this profile does not use that relay there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RelayProposal {
    /// The room.
    pub room: RoomName,
    /// Identifies it for [`crate::Node::answer_relay`].
    pub key: Key,
    /// The member.
    pub by: Person,
    /// The relay's host and port. `None` proposes to use no relay.
    pub relay: Option<String>,
    /// The relay that the room has here.
    pub current: Option<String>,
    /// Whether only the token differs from the current relay's.
    pub is_new_token: bool,
    /// Whether the user has said no. They can still say yes.
    pub is_declined: bool,
}
