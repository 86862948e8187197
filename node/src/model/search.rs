//! A search, and its results.

use distchat_crdt::RoomName;
use serde::{Deserialize, Serialize};

use super::line::Line;

/// What [`crate::Node::find`] looks for. A message must pass all filters.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Query {
    /// Words as for [`crate::Node::search`]. May be empty if there is a filter.
    pub words: String,
    /// Only these rooms. An empty list stands for all rooms.
    pub rooms: Vec<RoomName>,
    /// Only authors who have had this name, or whose key begins with these digits, at least 4.
    pub author: Option<String>,
    /// Only messages written from this time on, in milliseconds since 1970.
    pub since_ms: Option<u64>,
    /// Only messages written before this time.
    pub until_ms: Option<u64>,
    /// Only messages before this place, such as the last hit of the previous page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<distchat_crdt::Key>,
}

impl Query {
    /// A query without filters.
    pub fn new(words: impl Into<String>) -> Self {
        Self { words: words.into(), ..Self::default() }
    }

    /// Returns where the words begin in a text, in bytes and in order, to mark them in a hit.
    pub fn matches(&self, text: &str) -> Vec<std::ops::Range<usize>> {
        super::text::word_starts(text, &self.words)
    }

    /// Whether the query has more than words.
    pub fn has_filter(&self) -> bool {
        *self != Self::new(&*self.words)
    }
}

/// What [`crate::Node::search`] has found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    /// The lines, the newest first.
    pub hits: Vec<Hit>,
    /// The progress of the search index, if it is incomplete. Then there may be more lines, usually older ones.
    pub indexing: Option<Indexing>,
}

/// A line that contains the words.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hit {
    /// The room with the line. It may not be open.
    pub room: RoomName,
    /// The line, with its current text. It has nothing that takes reading the room, such as reactions or `nick_shared`.
    pub message: Line,
}

/// How much of a profile's messages the search index has taken in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Indexing {
    /// How many messages, of all kinds, it has taken in.
    pub done: u64,
    /// How many messages there are.
    pub of: u64,
}
