//! The events and the data that a node gives to its users. The data types implement serde's traits, so that programs
//! can pass them on.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use distchat_crdt::{AuthorId, Fingerprint, Key, MessageId, RoomName, Timestamp, sync::SyncState};
use libp2p::{Multiaddr, PeerId};
use serde::{Deserialize, Serialize};

use super::serial::{as_text, shared};

/// The form of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Form {
    /// A plain text.
    Text,
    /// What the author does, in the third person: `waves`.
    Action,
    /// A reply to the message with this key, which this node may not hold.
    Reply(Key),
}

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

/// A text, an action or a reply, as it is shown to users. Texts and nicks are raw: the program that displays them must
/// escape them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// The hash of the message's bytes.
    pub id: MessageId,
    /// The message's place in the transcript, which is sorted by key.
    pub key: Key,
    /// Who wrote it.
    pub author: AuthorId,
    /// The author's display name at this place in the transcript, or the first digits of the author's key. Never empty.
    pub nick: String,
    /// Whether the nick may be mistaken for another author: somebody else uses the same name or one that looks alike
    /// ([`fn@crate::look`]), or it looks like the digits of a key. Then show the author's key, too.
    pub nick_shared: bool,
    /// How many messages the author wrote in this room before this one.
    pub seq: u64,
    /// When the message was written, by the hybrid logical clock.
    pub time: Timestamp,
    /// Whether it is a text, an action or a reply.
    pub form: Form,
    /// The text as last edited; empty if it was deleted. If the message is not valid UTF-8, a note that says so.
    pub text: String,
    /// Whether this node's author wrote it.
    pub own: bool,
    /// Whether messages with a later place had been shown before this one. Only set in [`Event::Message`].
    pub late: bool,
    /// How long after it was written the message arrived here, if newer ones had been shown by then. `None` if it
    /// arrived in time, or while the room was catching up after an absence. A restart of the node does not change this.
    pub delay: Option<Duration>,
    /// Whether the message is dated more than two minutes ahead of the clock.
    pub future: bool,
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
    /// ([`crate::node::config::Config::room_limit`]). Its messages can still be read, and peers still get them. Once the disk works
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
    /// Whether the nick may be mistaken for another author: see [`Message::nick_shared`].
    pub nick_shared: bool,
    /// Whether a node of this author is in the room, and connected to this node or to one of its peers. Always true for
    /// this node's author. A guest is online while their host says so. The host is this node or a peer.
    pub online: bool,
    /// Whether this is this node's author.
    pub own: bool,
    /// Whether the author's key was used in two places: see [`Event::Forked`].
    pub forked: bool,
    /// How many messages of this author, of all kinds, are here.
    pub messages: u64,
    /// How many messages are missing here that this author's messages refer to.
    pub missing: u64,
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

/// Something that happened on a node or in one of its rooms.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Event {
    /// A room was opened, or changed its state.
    Room {
        /// Which room.
        room: RoomName,
        /// How many messages the room holds.
        messages: u64,
        /// The room's fingerprint.
        fingerprint: Fingerprint,
        /// The new state.
        state: RoomState,
    },
    /// A text, an action or a reply is on disk and part of the room.
    Message {
        /// Which room.
        room: RoomName,
        /// The message, which all readers share.
        #[serde(with = "shared")]
        message: Arc<Message>,
    },
    /// An author has a display name from a place in the transcript on. Messages after that place may have been shown
    /// already, because a name can arrive later than the messages written under it.
    Named {
        /// In which room.
        room: RoomName,
        /// Which author.
        author: AuthorId,
        /// The place from which the name applies, until the author's next name.
        from: Key,
        /// The name. Never empty.
        nick: String,
    },
    /// Another author's node has confirmed that it has on disk everything written here since this node started, up to
    /// and including one message. Only sent while receipts are wanted: see [`crate::Room::receipt`].
    Receipt {
        /// In which room.
        room: RoomName,
        /// The author whose node confirmed it.
        author: AuthorId,
        /// The last confirmed message.
        through: Key,
    },
    /// An author reacted to a message, or withdrew a reaction.
    Reacted {
        /// In which room.
        room: RoomName,
        /// The reaction.
        reaction: Reaction,
    },
    /// An author set or removed the topic of a room.
    Topic {
        /// Which room.
        room: RoomName,
        /// The topic. It may be out of date already, if another one has a later place in the transcript.
        topic: RoomTopic,
    },
    /// A peer connected, proved who its author is, or disconnected.
    Peer {
        /// Which peer.
        #[serde(with = "as_text")]
        peer_id: PeerId,
        /// The peer's author, once proven.
        author: Option<AuthorId>,
        /// Whether the peer is connected.
        connected: bool,
        /// The peer's current or last address.
        address: Multiaddr,
    },
    /// This node and a peer were found to hold the same messages of a room.
    Synced {
        /// Which room.
        room: RoomName,
        /// Which peer.
        #[serde(with = "as_text")]
        peer_id: PeerId,
        /// How many messages this node received in the session that found this.
        received: u64,
        /// How many messages it sent.
        sent: u64,
        /// The fingerprint that both have.
        fingerprint: Fingerprint,
    },
    /// This computer's clock is off by more than 30 seconds, or differs by that much from the only other clocks known.
    /// Each offset is reported once a day, or again after the clock was set.
    ClockOff {
        /// How far this computer's clock is ahead, in milliseconds.
        offset_ms: i64,
    },
    /// An author's key was used in two places: two different messages have the same sequence number.
    Forked {
        /// In which room.
        room: RoomName,
        /// Which author.
        author: AuthorId,
    },
    /// This reader was too slow and missed events. The messages can still be read from the rooms.
    Lagged {
        /// How many events it missed.
        missed: u64,
    },
    /// Something that the user should know.
    Warning {
        /// A short name for programs.
        code: Cow<'static, str>,
        /// What is wrong and what to do.
        message: String,
    },
}

impl Event {
    /// The room in which this happened, if it concerns one.
    pub fn room(&self) -> Option<&RoomName> {
        match self {
            Self::Room { room, .. }
            | Self::Message { room, .. }
            | Self::Named { room, .. }
            | Self::Receipt { room, .. }
            | Self::Reacted { room, .. }
            | Self::Topic { room, .. }
            | Self::Synced { room, .. }
            | Self::Forked { room, .. } => Some(room),
            Self::Peer { .. } | Self::ClockOff { .. } | Self::Lagged { .. } | Self::Warning { .. } => None,
        }
    }
}
