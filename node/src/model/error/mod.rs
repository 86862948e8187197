//! Errors, worded so that users know what to do.

mod code;

use distchat_crdt::RoomName;
use thiserror::Error;

pub use self::code::Code;

/// An invalid nick. A valid one has 1 to 32 characters besides the blanks around it, and no control character.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("your name has 1 to {max} characters, and no control characters: choose another", max = super::limits::MAX_NICK)]
pub struct NickError;

/// Why a room did not do what it was asked to. Nothing was changed, unless the method says otherwise.
///
/// Some methods save the user's decision first: those that create, join or accept a private room, decline an invitation or
/// dismiss a move. If writing the history fails afterwards, the decision still holds, and the node does the rest later.
/// [`crate::Node::aliases`] shows whether a new room is there.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RoomError {
    /// The text is longer than a message's body can be.
    #[error("the message has {len} bytes, and the limit is {max}: send it in parts")]
    TooLong {
        /// The text's length in bytes.
        len: usize,
        /// The maximum length in bytes.
        max: usize,
    },
    /// The text is empty.
    #[error("the message is empty")]
    Empty,
    /// The nick is invalid.
    #[error(transparent)]
    Nick(#[from] NickError),
    /// These are more bytes than can be imported at once.
    #[error("these messages have {bytes} bytes, and the limit is {max}: import them in parts")]
    PageTooLong {
        /// How many bytes there are.
        bytes: usize,
        /// The maximum number of bytes.
        max: usize,
    },
    /// No more rooms can be open at the same time.
    #[error("{max} rooms are open, which is the limit: leave one before you join another")]
    TooManyRooms {
        /// The maximum number of open rooms.
        max: usize,
    },
    /// The room's task crashed too often.
    #[error("room `{0}` has failed, but no messages are lost")]
    Failed(RoomName),
    /// The room is paused, and takes in nothing new. A message that it refuses does not appear when the room resumes.
    /// There is one exception: if the disk fails without saying what it has saved, and the process is killed before the
    /// room resumes, the message may be there after all.
    #[error("room `{room}` accepts no new messages: {why}")]
    Paused {
        /// The room.
        room: RoomName,
        /// Why, and what to do.
        why: String,
    },
    /// Somebody would read the post who is known not to be meant: see [`crate::Node::wrong_readers`] and [`crate::Node::moves`].
    #[error("nothing goes to {room}: {why}")]
    WrongReader {
        /// The room.
        room: RoomName,
        /// Who would read it, and what to do.
        why: String,
    },
    /// The room was left, or never opened.
    #[error("room `{0}` is not open: join it first")]
    Left(RoomName),
    /// The room's task crashed again and again while doing this.
    #[error("room `{0}` crashed on this request: it was not carried out")]
    Crashed(RoomName),
    /// Receipts were requested for a message that this node does not have.
    #[error("it is not known who has received this message, because it is not on this computer")]
    NoReceipt,
    /// The token has posted something else.
    #[error("this token was used for another message, so nothing was posted: take a new one")]
    TokenReused,
    /// The post is about a line that has expired, or has not arrived.
    #[error("this message has disappeared, or is not on this computer")]
    TargetGone,
    /// The post is about a line from before a move.
    #[error("this message was written in {room}: it can only be deleted, and only there")]
    TargetInEarlierRoom {
        /// The room that has the line.
        room: RoomName,
    },
    /// The user is no admin.
    #[error("only an admin of the room's team can hide a message, or show it again")]
    MayNotHide,
    /// The user has given the line as many emoji as are allowed.
    #[error("you can give a message at most {max} reactions: take one back first", max = super::limits::MAX_REACTIONS)]
    TooManyReactions,
    /// A reaction in words would stand beside another.
    #[error("a reaction in words cannot be combined with another one: take yours back first")]
    TextAmongReactions,
    /// The request does not fit the profile, as when a limit is reached.
    #[error("{why}")]
    Refused {
        /// What kind of refusal it is.
        code: Code,
        /// What is wrong and what to do.
        why: String,
    },
    /// The node has shut down.
    #[error("distchat has shut down")]
    Closed,
    /// The system's clock is out of range, so no message can be dated.
    #[error("this machine's clock is out of range: set it")]
    Clock,
    /// The history could not be read or written. A few refusals come as this, too.
    #[error("{0}")]
    Store(String),
}

impl RoomError {
    /// A short name for programs.
    pub fn code(&self) -> Code {
        match self {
            Self::TooLong { .. } => Code::TooLong,
            Self::Empty => Code::Empty,
            Self::Nick(_) => Code::BadNick,
            Self::PageTooLong { .. } => Code::PageTooLong,
            Self::TooManyRooms { .. } => Code::TooManyRooms,
            Self::Failed(_) => Code::RoomFailed,
            Self::Paused { .. } => Code::RoomPaused,
            Self::WrongReader { .. } => Code::WrongReader,
            Self::Left(_) => Code::RoomNotOpen,
            Self::Crashed(_) => Code::RoomCrashed,
            Self::NoReceipt => Code::NoReceipt,
            Self::Closed => Code::Closed,
            Self::Clock => Code::Clock,
            Self::TokenReused => Code::TokenReused,
            Self::TargetGone => Code::NoSuchMessage,
            Self::TargetInEarlierRoom { .. } | Self::MayNotHide | Self::TooManyReactions | Self::TextAmongReactions => {
                Code::NotAllowed
            }
            Self::Refused { code, .. } => *code,
            Self::Store(_) => Code::Store,
        }
    }
}

/// Why a search failed. Nothing was changed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum SearchError {
    /// There is no word to search for.
    #[error("there is no word to search for: give at least one that contains a letter, a digit or an emoji")]
    Empty,
    /// There are too many words.
    #[error("these are more than {max} words: search for fewer")]
    TooMany {
        /// The maximum number of words.
        max: usize,
    },
    /// The search index's thread has crashed.
    #[error("the search index has crashed: restart distchat; no messages are lost")]
    Stopped,
    /// The node has shut down.
    #[error("distchat has shut down")]
    Closed,
    /// The index or the history could not be read or written.
    #[error(
        "the search index cannot be used ({0}): check that there is space on the disk and that the files in the \
             profile's directory belong to you; if the error persists, delete search.sqlite3: no messages are lost"
    )]
    Failed(String),
}

impl SearchError {
    /// A short name for programs.
    pub fn code(&self) -> Code {
        match self {
            Self::Empty => Code::NoWords,
            Self::TooMany { .. } => Code::TooManyWords,
            Self::Stopped => Code::SearchCrashed,
            Self::Closed => Code::Closed,
            Self::Failed(_) => Code::Search,
        }
    }
}
