//! What goes over the socket: lines of JSON.
//!
//! The side that accepts the connection sends a [`Hello`] first. Then the other side sends requests, one [`Asked`] a
//! line. Each gets one answer, [`Told::Answer`] or [`Told::Problem`], which carries the request's number. Answers come
//! in any order. After [`Request::Watch`], the node's events and state changes are sent in between.
//!
//! ```text
//! < {"distchat":1,"version":"0.1.0","face":"daemon","pid":4711,"author":"c499…","profile":"default", …}
//! > {"id":1,"do":"open","room":"general"}
//! < {"id":1,"answer":"done"}
//! > {"id":2,"do":"say","room":"general","text":"hello"}
//! < {"id":2,"answer":{"message":{"id":"8a31…","text":"hello", …}}}
//! > {"id":3,"do":"say","room":"rust","text":"hello"}
//! < {"id":3,"problem":{"code":"room-not-open","message":"room `rust` is not open: join it first"}}
//! ```

use std::path::PathBuf;

use distchat_node::{
    AuthorId, Counters, Event, FingerprintInfo, Found, Imported, Key, Member, Message, Multiaddr, PeerInfo, Reaction,
    Receipt, Remembered, RoomInfo, RoomName, RoomTopic, StoredRoom, Timestamp,
};
use serde::{Deserialize, Serialize};

use super::carried::{Bytes, Exported, Seen, Step};
use super::problem::Problem;

/// The protocol's version. Increased by every change that an older version would not understand.
pub(super) const VERSION: u32 = 1;
/// Maximum length of a request in bytes. Enough for a text of maximum length with every character escaped.
pub(super) const MAX_QUESTION: usize = 1 << 20;
/// Maximum length of a line from the node in bytes. More than [`MAX_FOUND`] messages of maximum length take.
pub(super) const MAX_ANSWER: usize = 256 << 20;
/// Maximum size of the messages in one exported page, in bytes. As base64 they take a third more.
pub(super) const EXPORT_PAGE: usize = 512 << 10;
/// Maximum size of the messages in one import request, in bytes of JSON as counted by [`Bytes::written`]. This equals
/// one exported page. The limit applies to the JSON text because a list of many tiny messages consists mostly of quotes
/// and commas.
pub(crate) const IMPORT_PAGE: usize = EXPORT_PAGE / 3 * 4;
/// Maximum number of messages in an answer. The client requests further pages.
pub(super) const PAGE: usize = 256;
/// Maximum number of search results. Even with messages of maximum length, fully escaped, they fit well into
/// [`MAX_ANSWER`].
pub(crate) const MAX_FOUND: usize = 1_000;

/// The kind of program that runs the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Face {
    /// A chat, on a screen or in lines. It ends when its user leaves.
    Chat,
    /// A single command, which ends soon.
    Command,
    /// A service, which only runs the node.
    Daemon,
}

/// The first line that the node sends.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Hello {
    /// The protocol's version: [`VERSION`].
    pub(super) distchat: u32,
    /// The program's version.
    pub(super) version: String,
    pub(super) face: Face,
    pub(super) pid: u32,
    pub(super) author: AuthorId,
    pub(super) profile: String,
    pub(super) directory: Option<PathBuf>,
    pub(super) warnings: Vec<String>,
    pub(super) state: State,
}

/// The first and only line that a program gets when all places are taken.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Full {
    pub(super) distchat: u32,
    pub(super) pid: u32,
    /// How many programs are attached.
    pub(super) full: usize,
}

/// The part of the first line that all protocol versions have in common.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(super) struct AnyHello {
    pub(super) distchat: u32,
    #[serde(default)]
    pub(super) pid: u32,
    /// Present if the line is a [`Full`].
    pub(super) full: Option<usize>,
}

/// A summary of the node's current state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct State {
    pub(super) peer_id: String,
    pub(super) rooms: Vec<RoomInfo>,
    pub(super) peers: Vec<PeerInfo>,
    pub(super) listen: Vec<Multiaddr>,
}

impl State {
    /// Returns a copy without the fields that change as time passes.
    pub(super) fn timeless(&self) -> Self {
        let mut state = self.clone();
        state.rooms.iter_mut().for_each(|room| room.horizon = Timestamp::default());
        state.peers.iter_mut().for_each(|peer| peer.clock_offset_ms = None);
        state
    }
}

/// A request, with the number that its answer will carry.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Asked {
    pub(super) id: u64,
    #[serde(flatten)]
    pub(super) request: Request,
}

/// A request to the node. Most variants correspond to a method of [`distchat_node::Node`] or [`distchat_node::Room`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case")]
pub(super) enum Request {
    /// From now on, send events and state changes.
    Watch,
    Open {
        room: RoomName,
        /// Whether the program only reads the room, which is then left after the last visit. Older versions do not know
        /// this, and open the room for good.
        #[serde(default)]
        visit: bool,
    },
    Leave {
        room: RoomName,
    },
    Say {
        room: RoomName,
        text: String,
    },
    Act {
        room: RoomName,
        text: String,
    },
    Reply {
        room: RoomName,
        to: Key,
        text: String,
    },
    React {
        room: RoomName,
        to: Key,
        emoji: String,
    },
    SetTopic {
        room: RoomName,
        text: String,
    },
    SetNick {
        room: RoomName,
        nick: String,
    },
    /// Gets a page of at most [`PAGE`] messages.
    Messages {
        room: RoomName,
        which: Which,
        count: usize,
    },
    Reactions {
        room: RoomName,
        to: Vec<Key>,
    },
    Topic {
        room: RoomName,
    },
    Members {
        room: RoomName,
        at_most: usize,
    },
    Fingerprint {
        room: RoomName,
    },
    Delivered {
        room: RoomName,
    },
    Receipts {
        room: RoomName,
        of: Vec<Key>,
    },
    /// Is answered once `others` other authors have the message on disk.
    OnDisks {
        room: RoomName,
        key: Key,
        others: usize,
    },
    Crash {
        room: RoomName,
    },
    Restart {
        room: RoomName,
    },
    /// Returns at most [`MAX_FOUND`] messages.
    Search {
        words: String,
        limit: usize,
    },
    Connect {
        address: Multiaddr,
        /// Whether later runs dial the address, too, once it has worked. Release 0.4 ignores this.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        remember: bool,
    },
    /// Lists the remembered addresses.
    Addresses,
    Forget {
        address: Multiaddr,
    },
    Counters,
    StoredRooms,
    SeenRooms {
        at_most: usize,
    },
    /// Gets a page of at most [`EXPORT_PAGE`] bytes, newest messages first.
    Export {
        room: RoomName,
        before: Option<Key>,
    },
    /// Takes at most [`IMPORT_PAGE`] bytes of JSON.
    Import {
        room: RoomName,
        messages: Vec<Bytes>,
    },
    /// Starts or continues the verification of the whole history. At its end the answer is `Answer::Verified(None)`.
    VerifyStep,
}

impl Request {
    /// Whether the request may be sent again when nobody knows whether it was carried out.
    pub(super) fn may_be_repeated(&self) -> bool {
        !matches!(
            self,
            Self::Say { .. }
                | Self::Act { .. }
                | Self::Reply { .. }
                | Self::React { .. }
                | Self::SetTopic { .. }
                | Self::SetNick { .. }
                | Self::Leave { .. }
                | Self::Forget { .. }
                | Self::Crash { .. }
                | Self::Restart { .. }
        )
    }

    /// Whether the request changes nothing. Such a request can be cancelled when the program that sent it has gone.
    pub(super) fn only_looks(&self) -> bool {
        match self {
            Self::Messages { .. }
            | Self::Reactions { .. }
            | Self::Topic { .. }
            | Self::Members { .. }
            | Self::Fingerprint { .. }
            | Self::Delivered { .. }
            | Self::Receipts { .. }
            | Self::OnDisks { .. }
            | Self::Search { .. }
            | Self::Addresses
            | Self::Counters
            | Self::StoredRooms
            | Self::SeenRooms { .. }
            | Self::Export { .. }
            | Self::VerifyStep => true,
            Self::Watch
            | Self::Open { .. }
            | Self::Leave { .. }
            | Self::Say { .. }
            | Self::Act { .. }
            | Self::Reply { .. }
            | Self::React { .. }
            | Self::SetTopic { .. }
            | Self::SetNick { .. }
            | Self::Crash { .. }
            | Self::Restart { .. }
            | Self::Connect { .. }
            | Self::Forget { .. }
            | Self::Import { .. } => false,
        }
    }
}

/// Selects messages of a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Which {
    Newest,
    Before(Key),
    After(Key),
}

/// The result of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Answer {
    Done,
    Message(Message),
    Messages(Vec<Message>),
    Reactions(Vec<Reaction>),
    Topic(Option<RoomTopic>),
    Members(Vec<Member>),
    Fingerprint(FingerprintInfo),
    Delivered(bool),
    Receipts(Vec<Option<Receipt>>),
    Receipt(Receipt),
    Found(Found),
    Addresses(Vec<Remembered>),
    Counters(Counters),
    StoredRooms(Vec<StoredRoom>),
    SeenRooms(Vec<Seen>),
    Exported(Exported),
    Imported(Imported),
    Verified(Option<Step>),
}

/// A line from the node, after the first one.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum Told {
    Answer {
        id: u64,
        answer: Answer,
    },
    Problem {
        id: u64,
        problem: Problem,
    },
    Event {
        event: Event,
    },
    State {
        state: State,
    },
    /// The node is shutting down, and this is the last request that it took up. It has not carried out later ones.
    /// Earlier ones that have no answer by now get none.
    Bye {
        // Without this, serde would take a missing field for `None`, and so any other object for a good-bye.
        #[serde(deserialize_with = "Option::deserialize")]
        bye: Option<u64>,
    },
}
