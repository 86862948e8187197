//! What goes over the socket: lines of JSON.
//!
//! The side that accepts the connection sends a [`Hello`] first. Then the other side sends requests, one [`Asked`] a
//! line. Each gets one answer, [`FromNode::Answer`] or [`FromNode::Problem`], which carries the request's number.
//! Answers come in any order. After [`Request::Watch`], the node's events and state changes are sent in between.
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
    AuthorId, Contact, Counters, Event, FileStatus, FingerprintInfo, Found, GuestId, HeldPeer, HomeGuard, Homes,
    Imported, Invitation, Key, LineCount, Member, Message, Move, Multiaddr, PeerInfo, Person, Post, Query, Reaction,
    Receipt, Remembered, Revision, RoomInfo, RoomName, RoomTopic, SharedFile, Statistics, StoredRoom, Timestamp,
    Update,
};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;

use super::base64;
use super::files::wire::FileRequest;
use super::homes::wire::HomeRequest;
use super::private_wire::PrivateRequest;
use super::problem::Problem;
use super::verified::Step;

/// The protocol's version. Increased by every change that an older version would not understand.
pub(super) const VERSION: u32 = 1;
/// Maximum length of a request in bytes. Enough for a text of maximum length with every character escaped.
pub(super) const MAX_QUESTION: usize = 1 << 20;
/// Maximum length of a line from the node in bytes. More than [`MAX_FOUND`] messages of maximum length take.
pub(super) const MAX_ANSWER: usize = 256 << 20;
/// Maximum size of the messages in one exported page, in bytes. As base64 they take a third more.
pub(super) const EXPORT_PAGE: usize = 512 << 10;
/// Maximum size of the messages in one import request, in bytes of JSON as counted by [`base64::listed_len`]. This equals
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
pub(crate) enum FrontEnd {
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
    #[serde(rename = "face")]
    pub(super) front_end: FrontEnd,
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
#[serde(from = "EncodedState", into = "EncodedState")]
pub(super) struct State {
    pub(super) peer_id: String,
    pub(super) rooms: Vec<RoomInfo>,
    pub(super) peers: Vec<PeerInfo>,
    pub(super) listen: Vec<Multiaddr>,
}

/// Release 0.4 cannot decode an alias. So `rooms` and `peers` leave them out, and `private` has the whole lists.
#[derive(Serialize, Deserialize)]
struct EncodedState {
    peer_id: String,
    rooms: Vec<RoomInfo>,
    peers: Vec<PeerInfo>,
    listen: Vec<Multiaddr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    private: Option<Lists>,
}

#[derive(Serialize, Deserialize)]
struct Lists {
    rooms: Vec<RoomInfo>,
    peers: Vec<PeerInfo>,
}

impl From<State> for EncodedState {
    fn from(State { peer_id, mut rooms, mut peers, listen }: State) -> Self {
        let mut names = rooms.iter().map(|room| &room.name).chain(peers.iter().flat_map(|peer| &peer.rooms));
        let private = names.any(RoomName::is_alias).then(|| Lists { rooms: rooms.clone(), peers: peers.clone() });
        rooms.retain(|room| !room.name.is_alias());
        peers.iter_mut().for_each(|peer| peer.rooms.retain(|room| !room.is_alias()));
        Self { peer_id, rooms, peers, listen, private }
    }
}

impl From<EncodedState> for State {
    fn from(EncodedState { peer_id, rooms, peers, listen, private }: EncodedState) -> Self {
        let Lists { rooms, peers } = private.unwrap_or(Lists { rooms, peers });
        Self { peer_id, rooms, peers, listen }
    }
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
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "Value")]
pub(super) struct Asked {
    pub(super) id: u64,
    pub(super) request: Request,
}

#[derive(Serialize, Deserialize)]
struct Numbered<T> {
    id: u64,
    #[serde(flatten)]
    request: T,
}

#[derive(Serialize)]
struct InRoom<'a> {
    room: &'a RoomName,
    #[serde(flatten)]
    post: &'a Post,
}

#[derive(Deserialize)]
struct Addressed {
    room: RoomName,
}

#[derive(Deserialize)]
struct Nothing {}

impl Serialize for Asked {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        match &self.request {
            Request::Post { room, post } => Numbered { id: self.id, request: InRoom { room, post } }.serialize(s),
            Request::Private(request) => Numbered { id: self.id, request }.serialize(s),
            Request::Home(request) => Numbered { id: self.id, request }.serialize(s),
            Request::File(request) => Numbered { id: self.id, request }.serialize(s),
            request => Numbered { id: self.id, request }.serialize(s),
        }
    }
}

impl TryFrom<Value> for Asked {
    type Error = serde_json::Error;

    fn try_from(line: Value) -> Result<Self, Self::Error> {
        if let Some(post) = if_known(Post::deserialize(&line))? {
            let Numbered { id, request: Addressed { room } } = Numbered::deserialize(&line)?;
            return Ok(Self { id, request: Request::Post { room, post } });
        }
        let private = if_known(PrivateRequest::deserialize(&line))?.map(Request::Private);
        let home = if_known(HomeRequest::deserialize(&line))?.map(Request::Home);
        if let Some(request) = private.or(home).or(if_known(FileRequest::deserialize(&line))?.map(Request::File)) {
            let Numbered { id, request: Nothing {} } = Numbered::deserialize(&line)?;
            return Ok(Self { id, request });
        }
        Numbered::deserialize(&line).map(|Numbered { id, request }| Self { id, request })
    }
}

/// Tells a verb of another enum from a request that is wrong.
fn if_known<T>(parsed: Result<T, serde_json::Error>) -> Result<Option<T>, serde_json::Error> {
    match parsed {
        Err(error) if error.to_string().starts_with("unknown variant") => Ok(None),
        parsed => parsed.map(Some),
    }
}

/// A request to the node. Most variants correspond to a method of [`distchat_node::Node`] or [`distchat_node::Room`].
///
/// Without `private`, an answer leaves out private rooms and conversations, whose aliases release 0.4 cannot decode.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case")]
pub(super) enum Request {
    /// From now on, send events and state changes.
    Watch {
        /// Whether to send all updates, instead of the events that release 0.4 can decode. That release ignores this.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        updates: bool,
        /// Whether the updates include `held` and `moved`, which the 0.5 preview cannot decode.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        alerts: bool,
    },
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
    /// The post names the verb itself: see [`Asked`].
    #[serde(skip)]
    Post {
        room: RoomName,
        post: Post,
    },
    #[serde(skip)]
    Private(PrivateRequest),
    #[serde(skip)]
    Home(HomeRequest),
    #[serde(skip)]
    File(FileRequest),
    /// Is answered with the guest's author.
    Guest {
        guest: GuestId,
    },
    /// Is answered with the message's key.
    PostAs {
        guest: GuestId,
        room: RoomName,
        post: Post,
    },
    Statistics {
        room: RoomName,
    },
    Revisions {
        room: RoomName,
        of: Vec<Key>,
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
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        private: bool,
    },
    /// A search with filters. It has a verb of its own, because release 0.4 would ignore them.
    Find {
        query: Query,
        limit: usize,
    },
    LineCounts {
        room: Option<RoomName>,
    },
    ForgetRoom {
        room: RoomName,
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
    StoredRooms {
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        private: bool,
    },
    SeenRooms {
        at_most: usize,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        private: bool,
    },
    /// Gets a page of at most [`EXPORT_PAGE`] bytes, newest messages first.
    Export {
        room: RoomName,
        before: Option<Key>,
    },
    /// Takes at most [`IMPORT_PAGE`] bytes of JSON.
    Import {
        room: RoomName,
        #[serde(with = "base64")]
        messages: Vec<Vec<u8>>,
    },
    /// Starts or continues the verification of the whole history. At its end the answer is `Answer::Verified(None)`.
    VerifyStep {
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        private: bool,
    },
}

/// What a request does to the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    /// Nothing. It can be repeated, and cancelled when its program has gone.
    None,
    /// It can be repeated when nobody knows whether it was carried out.
    Idempotent,
    /// It must not be repeated.
    Once,
}

impl Request {
    pub(super) const WATCH: Self = Self::Watch { updates: true, alerts: true };

    pub(super) fn effect(&self) -> Effect {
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
            | Self::Find { .. }
            | Self::LineCounts { .. }
            | Self::Addresses
            | Self::Counters
            | Self::Guest { .. }
            | Self::Statistics { .. }
            | Self::Revisions { .. }
            | Self::StoredRooms { .. }
            | Self::SeenRooms { .. }
            | Self::Export { .. }
            | Self::VerifyStep { .. } => Effect::None,
            Self::Private(
                PrivateRequest::CreatePrivate { .. }
                | PrivateRequest::Invite { .. }
                | PrivateRequest::AcceptInvitation { .. }
                | PrivateRequest::ReplacePrivate { .. },
            ) => Effect::Once,
            Self::Private(_) | Self::Home(_) => Effect::Idempotent,
            Self::File(
                FileRequest::Files { .. }
                | FileRequest::FilesAmong { .. }
                | FileRequest::ReadFile { .. }
                | FileRequest::FileHolders { .. },
            ) => Effect::None,
            Self::File(
                FileRequest::BeginUpload { .. }
                | FileRequest::DropUpload { .. }
                | FileRequest::FetchFile { .. }
                | FileRequest::CancelFetch { .. },
            ) => Effect::Idempotent,
            Self::File(FileRequest::WriteUpload { .. } | FileRequest::ShareUpload { .. }) => Effect::Once,
            Self::Watch { .. } | Self::Open { .. } | Self::Connect { .. } | Self::Import { .. } => Effect::Idempotent,
            Self::Post { .. }
            | Self::PostAs { .. }
            | Self::Leave { .. }
            | Self::Forget { .. }
            | Self::ForgetRoom { .. }
            | Self::Crash { .. }
            | Self::Restart { .. } => Effect::Once,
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
    LineCounts(Vec<LineCount>),
    SeenRooms(Vec<Seen>),
    Exported {
        #[serde(with = "base64")]
        messages: Vec<Vec<u8>>,
        next: Option<Key>,
    },
    Imported(Imported),
    Verified(Option<Step>),
    Revisions(Vec<Revision>),
    Room(RoomName),
    Contact(Contact),
    Contacts(Vec<Contact>),
    Invitations(Vec<Invitation>),
    Keys(Vec<Key>),
    Author(AuthorId),
    Key(Key),
    Statistics(Statistics),
    Upload(u32),
    File(SharedFile),
    Files(Vec<FileStatus>),
    Bytes(base64::Bytes),
    Authors(Vec<AuthorId>),
    Persons(Vec<Person>),
    Moves(Vec<Move>),
    HomeGuard(HomeGuard),
    HeldPeers(Vec<HeldPeer>),
    Homes(Homes),
}

/// A room that connected peers are in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Seen {
    /// The first digits of the room's network name.
    pub(crate) topic: String,
    pub(crate) name: Option<RoomName>,
    pub(crate) peers: usize,
}

/// A line from the node, after the first one.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum FromNode {
    Answer {
        id: u64,
        answer: Answer,
    },
    Problem {
        id: u64,
        problem: Problem,
    },
    Update {
        update: Update,
    },
    /// What a program gets instead if it has not asked for updates, or the node is of release 0.4.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn posts_keep_the_released_verbs() {
        let to = serde_json::to_string(&Key::MIN).unwrap();
        for (fields, post) in [
            (r#""do":"say","text":"a""#.to_owned(), Post::text("a")),
            (r#""do":"act","text":"a""#.to_owned(), Post::Action { text: "a".into() }),
            (format!(r#""do":"reply","to":{to},"text":"a""#), Post::Reply { to: Key::MIN, text: "a".into() }),
            (format!(r#""do":"react","to":{to},"emoji":"a""#), Post::Reaction { to: Key::MIN, emoji: "a".into() }),
            (r#""do":"set-topic","text":"a""#.to_owned(), Post::Topic { text: "a".into() }),
            (r#""do":"set-nick","nick":"a""#.to_owned(), Post::Nick { nick: "a".into() }),
        ] {
            let line = format!(r#"{{"id":7,"room":"general",{fields}}}"#);
            let asked: Asked = serde_json::from_str(&line).unwrap();
            assert_eq!(asked.request, Request::Post { room: "general".parse().unwrap(), post });
            assert_eq!(asked.request.effect(), Effect::Once);
            assert_eq!(serde_json::to_string(&asked).unwrap(), line);
        }
    }

    #[test]
    fn invalid_request_names_its_cause() {
        for (line, cause) in [
            (r#"{"id":1,"do":"say","room":"general"}"#, "missing field `text`"),
            (r#"{"id":1,"do":"say","text":"a"}"#, "missing field `room`"),
            (r#"{"id":1,"do":"open"}"#, "missing field `room`"),
            (r#"{"id":1,"do":"shout"}"#, "unknown variant `shout`"),
        ] {
            let error = serde_json::from_str::<Asked>(line).unwrap_err().to_string();
            assert!(error.contains(cause), "{line}: {error}");
        }
    }
}
