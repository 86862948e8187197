//! The data that a node gives to its users. The types implement serde's traits, so that programs can pass them on.

use distchat_crdt::{AuthorId, Fingerprint, Key, RoomName, Timestamp, sync::SyncState};
use libp2p::{Multiaddr, PeerId};
use serde::{Deserialize, Serialize};

use super::{guest::GuestId, serial::as_text};

/// An author's reaction to a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reaction {
    /// The reaction's place in the transcript. An author's last reaction to a message replaces the earlier ones.
    pub key: Key,
    /// Who reacted.
    pub author: AuthorId,
    /// The message reacted to, which this node may not hold.
    pub to: Key,
    /// Usually an emoji, or up to six with spaces between them. An empty text withdraws the author's earlier reaction.
    pub emoji: String,
}

/// The topic of a room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomTopic {
    /// The place in the transcript where the topic was set. The last topic is the current one.
    pub key: Key,
    /// Who set it.
    pub author: AuthorId,
    /// The topic. Empty if the author removed it.
    pub text: String,
}

impl RoomTopic {
    /// Returns the topic, unless it was removed.
    pub fn current(&self) -> Option<&str> {
        if self.text.is_empty() { None } else { Some(&*self.text) }
    }
}

/// The state of a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RoomState {
    /// The room runs.
    Open,
    /// The room runs again after a crash. Nothing was lost.
    Restarted,
    /// The room accepts no new messages for now: the disk cannot be written to, or the room has reached its size limit
    /// ([`crate::Builder::room_limit`]). Its messages can still be read, and peers still get them. Once the disk works
    /// again, the room goes on by itself.
    Paused,
    /// The room crashed too often, or its history is damaged. It stays down until [`crate::Room::restart`].
    Failed,
    /// The room was left. Its history stays on disk.
    Left,
}

/// A summary of a room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomInfo {
    /// The room's name.
    pub name: RoomName,
    /// How many messages of all kinds the room holds.
    pub messages: u64,
    /// How many connected peers are in the room.
    pub peers: usize,
    /// The room's state.
    pub state: RoomState,
    /// Equal to another node's fingerprint if and only if the transcripts are equal.
    pub fingerprint: Fingerprint,
    /// The display name of this node's author in this room, or the one that it will use once it writes something.
    /// `None` if it has no name, and the first digits of its key are shown.
    pub nick: Option<String>,
    /// How far the room is in sync with the peers in it.
    pub sync: SyncState,
    /// How many messages are missing here that others refer to.
    pub missing: u64,
    /// Messages dated later than this count as future-dated.
    pub horizon: Timestamp,
}

/// An author who has written in a room, or is in it now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The author.
    pub author: AuthorId,
    /// The author's current display name, or the first digits of the key. Never empty.
    pub nick: String,
    /// Whether the nick may be mistaken for another author: see [`crate::Line::nick_shared`].
    pub nick_shared: bool,
    /// Whether a node of this author is in the room, and connected to this node or to one of its peers. Always true for
    /// this node's author. A guest is online while their host says so. The host is this node or a peer.
    pub online: bool,
    /// Whether this is this node's author.
    pub own: bool,
    /// Whether the author's key was used in two places: see [`crate::Update::Forked`].
    pub forked: bool,
    /// How many messages of this author, of all kinds, are here.
    pub messages: u64,
    /// How many messages are missing here that this author's messages refer to.
    pub missing: u64,
}

impl Member {
    /// Whether this is a guest of some node, who takes no direct messages.
    pub fn is_guest(&self) -> bool {
        GuestId::is_nick(self.nick.as_bytes())
    }
}

/// Which other authors have a message on disk. Only confirmations by their nodes count, each bound to the author's key.
/// That the message was sent to a node does not count.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// The authors whose nodes have confirmed that they have the message.
    pub on: Vec<AuthorId>,
    /// How many authors could have the message: those in `on`, and those in the room now.
    pub of: usize,
    /// Whether the message was written elsewhere, or before the node started. Then more authors may have it, because
    /// earlier confirmations are not remembered.
    pub said_before: bool,
}

/// A fingerprint of all messages that a room holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FingerprintInfo {
    /// How many messages of all kinds the room holds.
    pub messages: u64,
    /// Equal to another node's fingerprint if and only if the transcripts are equal.
    pub fingerprint: Fingerprint,
    /// How many messages are missing here that others refer to.
    pub missing: u64,
}

/// What has happened in a room since it was opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Statistics {
    /// How many new messages came by gossip.
    pub by_gossip: u64,
    /// How many came by anti-entropy.
    pub by_anti_entropy: u64,
    /// How often the room's task was restarted.
    pub restarts: u64,
}

/// A connected peer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerInfo {
    /// The peer's transport identity, new for each process.
    #[serde(with = "as_text")]
    pub peer_id: PeerId,
    /// The peer's author, once proven in a room that both nodes are in.
    pub author: Option<AuthorId>,
    /// The peer's address.
    pub address: Multiaddr,
    /// The rooms that both nodes are in.
    pub rooms: Vec<RoomName>,
    /// How far the peer's clock is ahead of this node's, in milliseconds.
    pub clock_offset_ms: Option<i64>,
}
