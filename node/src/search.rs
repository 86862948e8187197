//! The results of a search.

use distchat_crdt::{AuthorId, RoomName, Timestamp};
use serde::{Deserialize, Serialize};

use crate::{event::Message, room, store};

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

impl Found {
    /// Converts what the store has found into what users are shown.
    pub(crate) fn new(found: store::Found, own: AuthorId, horizon: Timestamp) -> Self {
        let hits = found.hits.into_iter().map(|hit| {
            let message = room::shown(own, &hit.message, hit.nick, horizon);
            Hit { room: hit.room, message }
        });
        Self { hits: hits.collect(), indexing: found.indexing }
    }
}
