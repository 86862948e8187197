//! What users write into a room.

use distchat_crdt::{AuthorId, Key};
use serde::{Deserialize, Serialize};

use super::event::Message;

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
    /// Takes back a line for good. It has no effect on another author's line. The signed bytes stay on members' disks.
    #[serde(rename = "delete")]
    Retraction {
        /// The line.
        to: Key,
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
            Self::Reply { to, .. } | Self::Reaction { to, .. } | Self::Edit { to, .. } | Self::Retraction { to } => {
                Some(to)
            }
            Self::Text { .. } | Self::Action { .. } | Self::Topic { .. } | Self::Nick { .. } => None,
        }
    }
}

/// A post that is on this node's disk.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Posted {
    /// Its place in the transcript.
    pub key: Key,
    /// The post as a line of the transcript, if it is one.
    pub line: Option<Message>,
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
}
