//! The results of a search.

use distchat_crdt::RoomName;
use serde::{Deserialize, Serialize};

use super::event::Message;

/// What [`crate::Node::search`] has found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    /// The lines, the newest first.
    pub hits: Vec<Hit>,
    /// How far the search index is, if it is incomplete. Then there may be more lines, usually older ones.
    pub indexing: Option<Indexing>,
}

/// A line that contains the words.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hit {
    /// The room with the line. It may not be open.
    pub room: RoomName,
    /// The line, as in [`crate::Room::messages`], except that `nick_shared` is never set, because a search does not
    /// read all nicks of the room.
    pub message: Message,
}

/// How much of a profile's messages the search index has taken in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Indexing {
    /// How many messages, of all kinds, it has taken in.
    pub done: u64,
    /// How many messages there are.
    pub of: u64,
}
