//! What goes over the socket: lines of JSON.
//!
//! The side that accepts the connection sends a [`Hello`] first. Then the other side sends requests, one [`RpcRequest`] a
//! line. Each gets one answer, [`FromNode::Answer`] or [`FromNode::Problem`], which carries the request's number.
//! Answers come in any order. After `watch`, the node's events and state changes are sent in between.
//!
//! ```text
//! < {"distchat":1,"version":"0.1.0","face":"daemon","pid":4711,"author":"c499…","profile":"default", …}
//! > {"id":1,"do":"open","room":"general"}
//! < {"id":1,"answer":"done"}
//! > {"id":2,"do":"post","room":"general","post":{"do":"say","text":"hello"}}
//! < {"id":2,"answer":{"message":{"id":"8a31…","text":"hello", …}}}
//! > {"id":3,"do":"topic","room":"rust"}
//! < {"id":3,"problem":{"code":"room-not-open","message":"room `rust` is not open: join it first"}}
//! ```

use std::{borrow::Cow, cmp::Ordering, collections::BTreeMap, path::PathBuf, sync::Arc};

use distchat_node::{
    AuthorId, Change, Code, Key, Line, MessageId, Multiaddr, PeerInfo, RoomInfo, RoomName, Timestamp, Update,
};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Value, value::RawValue};

use super::operation::{OperationEffect, verb_of};
use super::problem::Problem;
use crate::base::base64::Bytes;
use crate::base::start_options::StartOptions;

/// The protocol's version. Increased by every change that an older version would not understand.
pub(super) const VERSION: u32 = 1;
/// Increased by each release that adds or changes a request or an event. The program attaches only to a node of its own level.
pub(super) const LEVEL: u32 = 5;
/// Maximum length of a request in bytes. Enough for a text of maximum length with every character escaped.
pub(super) const MAX_REQUEST: usize = 1 << 20;
/// Maximum length of a line from the node in bytes. More than [`MAX_FOUND`] messages of maximum length take.
pub(super) const MAX_ANSWER: usize = 256 << 20;
/// Maximum size of the messages in one exported page, in bytes. As base64 they take a third more.
pub(super) const EXPORT_PAGE: usize = 512 << 10;
/// Maximum size of the messages in one import request, in bytes of JSON as counted by [`super::listed_len`]. This equals
/// one exported page. The limit applies to the JSON text because a list of many tiny messages consists mostly of quotes
/// and commas.
pub const IMPORT_PAGE: usize = EXPORT_PAGE / 3 * 4;
/// Maximum number of messages in an answer. The client requests further pages.
pub(super) const PAGE: usize = 256;
/// Maximum number of search results. Even with messages of maximum length, fully escaped, they fit well into
/// [`MAX_ANSWER`].
pub const MAX_FOUND: usize = 1_000;

/// The verb by which a daemon asks for the node.
pub(super) const GIVE_WAY: &str = "give-way";

/// The kind of program that runs the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FrontEnd {
    /// A chat, on a screen or in lines. It ends when its user leaves.
    Chat,
    /// The server of the page. On the socket it is a chat, and [`Hello::page`] tells it apart.
    #[serde(rename = "chat", skip_deserializing)]
    Page,
    /// A single command, which ends soon.
    Command,
    /// A service, which only runs the node.
    Daemon,
}

/// The first line that the node sends.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Hello {
    /// The protocol's version: [`VERSION`].
    pub(super) distchat: u32,
    /// See [`LEVEL`].
    #[serde(default)]
    pub(super) level: u32,
    /// The program's version.
    pub(super) version: String,
    #[serde(rename = "face")]
    pub(super) front_end: FrontEnd,
    /// Whether the front end is the server of the page.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) page: bool,
    pub(super) pid: u32,
    pub(super) author: AuthorId,
    pub(super) profile: String,
    pub(super) directory: Option<PathBuf>,
    pub(super) warnings: Vec<String>,
    pub(super) state: NodeSummary,
    /// What the node was started with, unless it stays offline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) options: Option<StartOptions>,
    /// If a stand-in runs the node: its own options, without those that it has kept from an earlier node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) stand_in: Option<StartOptions>,
}

impl Hello {
    /// Fails if another release runs the node.
    pub(super) fn check_level(&self) -> Result<(), Problem> {
        let pid = self.pid;
        let message = match self.level.cmp(&LEVEL) {
            Ordering::Equal => return Ok(()),
            Ordering::Less => format!(
                "an older distchat still runs this profile, as process {pid}: restart it (`distchat service stop` ends \
                 it, or says how)"
            ),
            Ordering::Greater => format!("a newer distchat runs this profile, as process {pid}: use that version"),
        };
        Err(Problem::new(Code::Attach, message))
    }

    /// Fails if the node does not satisfy a program's options: see [`StartOptions::conflicts`].
    pub(super) fn check(&self, wanted: &StartOptions, given: &[&str]) -> Result<(), Problem> {
        let Some(running) = &self.options else { return Ok(()) };
        let conflicts = wanted.conflicts(running, &self.state.listen, given);
        if conflicts.is_empty() { Ok(()) } else { Err(self.conflict(&conflicts)) }
    }

    pub(super) fn conflict(&self, options: &[&str]) -> Problem {
        let pid = self.pid;
        let options = options.join(" and --");
        let message = format!(
            "process {pid} already runs this profile, with other settings for --{options}: end that process \
             (`distchat service stop` ends the one in the background), or use its settings"
        );
        Problem::new(Code::Attach, message)
    }
}

/// The first and only line that a program gets when too many are attached already.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Full {
    pub(super) distchat: u32,
    pub(super) pid: u32,
    /// How many programs are attached.
    pub(super) full: usize,
}

/// The part of the first line that all protocol versions have in common.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct AnyHello {
    pub(super) distchat: u32,
    #[serde(default)]
    pub(super) pid: u32,
    /// Present if the line is a [`Full`].
    pub(super) full: Option<usize>,
}

/// A summary of the node's current state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeSummary {
    pub(super) peer_id: String,
    pub(super) rooms: Vec<RoomInfo>,
    pub(super) peers: Vec<PeerInfo>,
    pub(super) listen: Vec<Multiaddr>,
    #[serde(rename = "offline", default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_offline: bool,
}

impl NodeSummary {
    /// Returns a copy without the fields that change as time passes.
    pub(super) fn without_times(&self) -> Self {
        let mut state = self.clone();
        for room in &mut state.rooms {
            room.horizon = Timestamp::default();
        }
        for peer in &mut state.peers {
            peer.clock_offset_ms = None;
        }
        state
    }
}

/// A request, without its number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RpcRequest {
    pub(super) effect: OperationEffect,
    pub(super) verb: Cow<'static, str>,
    /// An object with the verb and the arguments. It stays text, because a tree of values would double a post's cost.
    pub(super) json: Arc<str>,
}

impl RpcRequest {
    pub(super) fn new(effect: OperationEffect, fields: &Value) -> Self {
        Self { effect, verb: verb_of(fields).to_owned().into(), json: fields.to_string().into() }
    }

    pub(super) fn fields(&self) -> Value {
        serde_json::from_str(&self.json).unwrap_or_default()
    }

    pub(super) fn room(&self) -> Option<RoomName> {
        RoomName::deserialize(&self.fields()["room"]).ok()
    }
}

/// A [`FromNode::Answer`] whose result is left as text, for the caller to decode.
#[derive(Debug, Deserialize)]
pub(super) struct RawAnswer<'a> {
    pub(super) id: u64,
    #[serde(borrow)]
    pub(super) answer: BTreeMap<&'a str, &'a RawValue>,
}

/// A page of a room's messages, in their encoding between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Exported {
    pub messages: Vec<Bytes>,
    /// The key before which the next page begins.
    pub next: Option<Key>,
}

/// A line from the node, after the first one.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum FromNode {
    Answer {
        id: u64,
        /// `"done"`, or an object whose one field is the result.
        answer: Value,
    },
    Problem {
        id: u64,
        problem: Problem,
    },
    Event {
        event: WireEvent,
    },
    State {
        state: NodeSummary,
    },
    /// The node is shutting down, and this is the last request that it took up. It has not carried out later ones.
    /// Earlier ones that have no answer by now get none.
    Bye {
        // Without this, serde would take a missing field for `None`, and so any other object for a good-bye.
        #[serde(deserialize_with = "Option::deserialize")]
        bye: Option<u64>,
        /// Whether it gives way to a daemon, for which clients should wait.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        daemon: bool,
    },
}

/// An [`Update`] on the socket. A new line has a name of its own, because it is all that most programs want.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WireEvent {
    Message {
        room: RoomName,
        message: WireLine,
    },
    #[serde(untagged)]
    Other(Update),
}

impl From<Update> for WireEvent {
    fn from(update: Update) -> Self {
        match update {
            Update::Line { room, change: Change::Added(line) } => Self::Message { room, message: WireLine(line) },
            other => Self::Other(other),
        }
    }
}

impl From<WireEvent> for Update {
    fn from(event: WireEvent) -> Self {
        match event {
            WireEvent::Message { room, message } => Self::Line { room, change: Change::Added(message.0) },
            WireEvent::Other(update) => update,
        }
    }
}

/// A new line. Its JSON also has `id` and `text`, so that a short program need not take `key` and `body` apart.
#[derive(Clone, Debug)]
pub struct WireLine(Arc<Line>);

impl From<Line> for WireLine {
    fn from(line: Line) -> Self {
        Self(line.into())
    }
}

impl From<WireLine> for Line {
    fn from(line: WireLine) -> Self {
        Arc::unwrap_or_clone(line.0)
    }
}

impl Serialize for WireLine {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Fields<'a> {
            id: MessageId,
            text: Cow<'a, str>,
            #[serde(flatten)]
            line: &'a Line,
        }
        let line = &*self.0;
        Fields { id: line.key.id, text: line.body.flat_text(), line }.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for WireLine {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Line::deserialize(deserializer).map(Self::from)
    }
}
