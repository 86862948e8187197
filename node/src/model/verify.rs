//! What the verification of a history reports.

use crate::model::error::Code;
use distchat_crdt::{AuthorId, Fingerprint, Key, RoomName};
use thiserror::Error;

/// How many problems of a room, or of the database as a whole, are reported one by one. Further problems of a room are
/// only counted.
pub const MAX_PROBLEMS: usize = 100;

/// The result of one step of a [`crate::Verification`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verified {
    /// The problems of the database as a whole, apart from the messages of its rooms. Comes once, and first.
    Store {
        /// The problems; usually there are none. At most [`MAX_PROBLEMS`] are reported.
        problems: Vec<Problem>,
    },
    /// The progress within a room.
    Progress {
        /// The room.
        room: RoomName,
        /// How many messages have been judged.
        done: u64,
        /// How many there are.
        of: u64,
    },
    /// The report on a room that is finished.
    Room(RoomReport),
}

/// The result of verifying one room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomReport {
    /// The room.
    pub room: RoomName,
    /// How many messages of all kinds there are.
    pub messages: u64,
    /// How many of them are valid and stored correctly.
    pub fine: u64,
    /// The room's fingerprint, computed only from the bytes of the valid messages.
    pub fingerprint: Fingerprint,
    /// The problems, at most [`MAX_PROBLEMS`] of them.
    pub problems: Vec<Problem>,
    /// How many more problems there are.
    pub untold: u64,
}

impl RoomReport {
    /// Whether there are no problems.
    pub fn is_fine(&self) -> bool {
        self.problems.is_empty()
    }
}

/// A problem in a history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The message that it concerns, if it concerns one.
    pub at: Option<Key>,
    /// What is wrong.
    pub fault: Fault,
}

impl std::fmt::Display for Problem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.at {
            Some(key) => write!(f, "message {} (time {} ms): {}", key.id.short(), key.time.millis(), self.fault),
            None => self.fault.fmt(f),
        }
    }
}

/// What can be wrong in a history.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum Fault {
    /// SQLite finds the file itself damaged.
    #[error("the database is damaged: {0}")]
    Database(String),
    /// A row that this program could not have written.
    #[error("a row cannot be read: {0}")]
    Row(String),
    /// Messages exist, but could not be read.
    #[error("{0} messages cannot be read")]
    Unread(u64),
    /// A room has an invalid name, so its messages cannot be judged.
    #[error("room number {0} has an invalid name: its messages are not checked")]
    RoomName(i64),
    /// A room's id does not match its name.
    #[error("the id of room `{0}` does not match its name")]
    RoomId(RoomName),
    /// Messages belong to a room that does not exist.
    #[error("there are messages of room number {0}, which does not exist")]
    NoRoom(i64),
    /// The bytes are not a message.
    #[error("its bytes are not a message ({0})")]
    Malformed(String),
    /// The message belongs to another room.
    #[error("it belongs to another room")]
    OtherRoom,
    /// The bytes do not match the message's key.
    #[error("its bytes were changed: their hash or time does not match")]
    Changed,
    /// The signature is wrong, and no valid message vouches for this one.
    #[error("its signature is invalid, and no valid message vouches for it")]
    Unauthentic,
    /// A column does not match the message's bytes.
    #[error("its column `{0}` does not match its bytes")]
    Column(&'static str),
    /// According to the rest of the history, the message was here once. Now it is missing.
    #[error("it was stored here, but is missing")]
    Missing,
    /// The fingerprint computed from the list of keys is not that of the valid messages.
    #[error("the fingerprint of the list of keys is {listed}, but that of the messages is {messages}")]
    Fingerprint {
        /// The fingerprint from the list of keys. The room starts with it.
        listed: Fingerprint,
        /// The fingerprint of the valid messages.
        messages: Fingerprint,
    },
    /// The list of keys contains a key without a message.
    #[error("it is in the list of keys, but there is no such message")]
    Listed,
    /// The list of keys lacks this message.
    #[error("it is not in the list of keys")]
    Unlisted,
    /// The list of heads is wrong about this message.
    #[error("the list of heads is wrong about it")]
    Head,
    /// The stored references to missing messages are wrong about this one.
    #[error("it is wrongly recorded as referred to and missing")]
    Claim,
    /// The stored sequence numbers of an author are wrong.
    #[error("the stored sequence numbers of author {} are wrong", .0.short())]
    Author(AuthorId),
    /// The mark of how far the room had been shown cannot be read.
    #[error("the record of how far the room has been shown cannot be read")]
    Frontier,
    /// The message was damaged and set aside for a person to look at. It has not come back from other nodes.
    #[error("it was damaged ({why}) and set aside, and room `{room}` has not received an intact copy since")]
    SetAside {
        /// The room that the message was in.
        room: RoomName,
        /// The code of the fault in it.
        why: String,
    },
    /// The message crashed the program whenever it was shown.
    #[error("it crashes the program, so it is not shown in room `{0}`, but it is kept and passed on")]
    Withheld(RoomName),
    /// A file of the history was replaced, deleted or moved while the node had it open. The text says what to do.
    #[error("{0}")]
    Replaced(String),
}

impl Fault {
    /// A short name for programs.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Database(_) => "database",
            Self::Row(_) => "row",
            Self::Unread(_) => "unread",
            Self::RoomName(_) => "room-name",
            Self::RoomId(_) => "room-id",
            Self::NoRoom(_) => "no-room",
            Self::Malformed(_) => "malformed",
            Self::OtherRoom => "other-room",
            Self::Changed => "changed",
            Self::Unauthentic => "unauthentic",
            Self::Column(_) => "column",
            Self::Missing => "missing",
            Self::Fingerprint { .. } => "fingerprint",
            Self::Listed => "listed",
            Self::Unlisted => "unlisted",
            Self::Head => "head",
            Self::Claim => "claim",
            Self::Author(_) => "author",
            Self::Frontier => "frontier",
            Self::SetAside { .. } => "set-aside",
            Self::Withheld(_) => "withheld",
            Self::Replaced(_) => "replaced",
        }
    }
}

/// Why a verification did not finish. Nothing was changed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum VerifyError {
    /// The node has shut down.
    #[error("distchat has shut down")]
    Closed,
    /// An earlier step was cancelled.
    #[error("the verification was interrupted: start it again")]
    Interrupted,
    /// The history could not be read at all.
    #[error("{0}")]
    Store(String),
}

impl VerifyError {
    /// A short name for programs.
    pub fn code(&self) -> Code {
        match self {
            Self::Closed => Code::Closed,
            Self::Interrupted => Code::Interrupted,
            Self::Store(_) => Code::Store,
        }
    }
}
