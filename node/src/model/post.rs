//! What users write into a room.

use distchat_crdt::{AuthorId, Key};
use serde::{Deserialize, Serialize};

use super::{error::NickError, limits::MAX_NICK, line::Line};

/// How many [`PostToken`]s a profile remembers: those of its latest posts that had one.
pub(crate) const MAX_TOKENS: usize = 16_384;

/// Something to write into a room with [`crate::Room::post`]. Later releases add kinds.
///
/// Its serialized form is that of the requests on a node's socket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "do")]
#[non_exhaustive]
pub enum Post {
    /// A plain text.
    #[serde(rename = "say")]
    Text {
        /// The text, which is not empty.
        text: String,
    },
    /// What the author does, in the third person: `waves`.
    #[serde(rename = "act")]
    Action {
        /// The text, which is not empty.
        text: String,
    },
    /// A reply to a message.
    #[serde(rename = "reply")]
    Reply {
        /// The message that is answered.
        to: Key,
        /// The text, which is not empty.
        text: String,
    },
    /// The author's reaction to a message, which replaces their earlier one.
    #[serde(rename = "react")]
    Reaction {
        /// The message reacted to.
        to: Key,
        /// Usually an emoji. An empty text withdraws the reaction.
        emoji: String,
    },
    /// The room's topic.
    #[serde(rename = "set-topic")]
    Topic {
        /// The topic. An empty text removes it.
        text: String,
    },
    /// The author's display name in this room.
    #[serde(rename = "set-nick")]
    Nick {
        /// 1 to 32 characters, none of them a control character. Whitespace around them is removed.
        nick: String,
    },
    /// A new text for a line. It has no effect on another author's line, or a deleted one.
    #[serde(rename = "edit")]
    Edit {
        /// The line.
        to: Key,
        /// The new text, which is not empty.
        text: String,
    },
    /// Takes back a line for good. It has no effect on another author's line. Its text is erased from members' disks.
    #[serde(rename = "delete")]
    Retraction {
        /// The line.
        to: Key,
    },
    /// Pins anybody's line for all members, or unpins it. The last of these in the room's order holds.
    #[serde(rename = "pin")]
    Pin {
        /// The line.
        to: Key,
        /// Whether it is pinned from now on.
        pinned: bool,
    },
    /// An application's own data. It is replicated and ordered like every message, and no chat shows it: see
    /// [`crate::Room::log`] and [`crate::Room::records`].
    #[serde(rename = "post-record")]
    Record {
        /// Chosen by the application, to tell its records from each other and from those of other applications.
        kind: u16,
        /// Any bytes.
        body: Vec<u8>,
    },
    /// Hides anybody's line in a team's room for all members, or shows it again. Only an admin can post this, and the last
    /// one in the room's order holds. Nothing is erased.
    #[serde(rename = "hide")]
    Hide {
        /// The line.
        to: Key,
        /// Whether it is hidden from now on.
        hidden: bool,
    },
    /// Adds an emoji to the author's reactions to a line, or takes it back, and keeps their others: up to six in all. It is
    /// stored as a [`Post::Reaction`] with all of them, which [`crate::Line::split_reactions`] takes apart.
    ///
    /// The line is read first, so such posts keep their order only among themselves.
    #[serde(rename = "set-emoji")]
    Emoji {
        /// The line, which this node must hold.
        to: Key,
        /// An emoji. Any other text must be the author's only reaction to the line.
        emoji: String,
        /// Whether it is among the author's reactions from now on.
        given: bool,
    },
}

impl Post {
    /// A plain text.
    pub fn text(text: impl Into<String>) -> Self {
        Self::Text { text: text.into() }
    }

    /// Whether this appears as a line of the transcript.
    pub fn is_line(&self) -> bool {
        matches!(self, Self::Text { .. } | Self::Action { .. } | Self::Reply { .. })
    }

    /// Whether this changes a line of the same author.
    pub fn is_revision(&self) -> bool {
        matches!(self, Self::Edit { .. } | Self::Retraction { .. })
    }

    /// The key of the message that this is about, if it is about one.
    pub fn target_mut(&mut self) -> Option<&mut Key> {
        match self {
            Self::Reply { to, .. }
            | Self::Reaction { to, .. }
            | Self::Emoji { to, .. }
            | Self::Edit { to, .. }
            | Self::Retraction { to }
            | Self::Pin { to, .. }
            | Self::Hide { to, .. } => Some(to),
            _ => None,
        }
    }
}

/// Checks a display name. Returns it without the whitespace around it.
///
/// # Errors
/// If it is empty, longer than 32 characters, or has a control character.
pub fn check_nick(nick: &str) -> Result<&str, NickError> {
    let nick = nick.trim();
    let fits = (1..=MAX_NICK).contains(&nick.chars().count()) && !nick.chars().any(char::is_control);
    if fits { Ok(nick) } else { Err(NickError) }
}

/// Identifies a post across attempts: see [`crate::Room::post_once`]. Serialized as 32 hex digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct PostToken(pub(crate) [u8; 16]);

impl PostToken {
    /// Returns a token that nobody has used.
    pub fn random() -> Self {
        Self(rand::random())
    }
}

impl From<PostToken> for String {
    fn from(PostToken(bytes): PostToken) -> Self {
        format!("{:032x}", u128::from_be_bytes(bytes))
    }
}

impl TryFrom<String> for PostToken {
    type Error = &'static str;

    fn try_from(hex: String) -> Result<Self, Self::Error> {
        match u128::from_str_radix(&hex, 16) {
            Ok(number) if hex.len() == 32 => Ok(Self(number.to_be_bytes())),
            _ => Err("a token has 32 hex digits"),
        }
    }
}

/// An application's own data in a room: see [`Post::Record`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Record {
    /// Its place in the room's order.
    pub key: Key,
    /// Who posted it.
    pub author: AuthorId,
    /// The application's kind.
    pub kind: u16,
    /// Whatever the author has posted: any member can post any bytes.
    pub body: Vec<u8>,
}

/// A post that is on this node's disk.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Posted {
    /// Its place in the transcript.
    pub key: Key,
    /// The post as a line of the transcript, if it is one.
    pub line: Option<Line>,
}

/// The edit or retraction that holds for a line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Revision {
    /// Its own place in the transcript.
    pub key: Key,
    /// The line.
    pub to: Key,
    /// The author of both.
    pub author: AuthorId,
    /// The line's text now. Empty if the line is deleted.
    pub text: String,
    /// Whether the line is deleted.
    #[serde(default, skip_serializing_if = "super::serial::is_default")]
    pub deleted: bool,
}
