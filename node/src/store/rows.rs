//! Keys and messages in rows. A key is two columns: `time` and `id`.

use distchat_crdt::{Key, Message, MessageId, Timestamp};
use rusqlite::{Connection, Params, Row, types::ValueRef};

use super::{RoomNo, error::StoreError, repair::suspects::SuspectRooms};

/// What the table `claim` stores for a claim that vouches for no sequence number.
pub(super) const NO_VOUCHED_SEQ: i64 = -1;

/// Returns the parameters for the columns `room`, `time` and `id`.
pub(super) fn at(room: RoomNo, key: &Key) -> (i64, i64, [u8; 32]) {
    (room.0, key.time.0.cast_signed(), key.id.0)
}

/// Reads the key from a row that begins with time and id.
pub(super) fn read_key(row: &Row<'_>) -> rusqlite::Result<Key> {
    Ok(Key { time: Timestamp(row.get::<_, i64>(0)?.cast_unsigned()), id: MessageId(row.get(1)?) })
}

/// Reads a row (time, id, seq).
pub(super) fn read_tip(row: &Row<'_>) -> rusqlite::Result<(Key, u64)> {
    Ok((read_key(row)?, row.get::<_, i64>(2)?.cast_unsigned()))
}

/// Returns what `read` makes of each row of a query.
pub(super) fn collect<T, C: FromIterator<T>>(
    conn: &Connection,
    query: &str,
    params: impl Params,
    read: impl FnMut(&Row<'_>) -> rusqlite::Result<T>,
) -> Result<C, StoreError> {
    Ok(conn.prepare_cached(query)?.query_map(params, read)?.collect::<Result<_, _>>()?)
}

/// Reads the messages of a room. One whose bytes do not match its key is left out, and makes the room *suspect*:
/// it is then checked and repaired.
pub(super) struct RoomReader<'a> {
    pub(super) conn: &'a Connection,
    pub(super) room: RoomNo,
    pub(super) suspects: &'a SuspectRooms,
    pub(super) filter: Option<super::teams::Filter>,
}

impl RoomReader<'_> {
    /// Whether an edit, a retraction, a reaction, a pin, a hide or a topic counts. In a team's room, it does only if its
    /// author is a member, or was one when they wrote it.
    pub(super) fn has_effect(&self, author: distchat_crdt::AuthorId, key: Key, seq: u64) -> bool {
        self.filter.as_ref().is_none_or(|filter| filter(author, key.time, seq))
    }

    /// Decodes the message of this key, or its stand-in.
    pub(super) fn decode(&self, key: &Key, bytes: &[u8]) -> Option<Message> {
        let message = Message::decode(bytes).ok().and_then(|message| message.for_key(key));
        if message.is_none() {
            self.suspects.add(self.room, Some(key));
        }
        message
    }

    /// Reads the message from a row that begins with time and id, and has the bytes in this column.
    pub(super) fn message(&self, row: &Row<'_>, column: usize) -> Option<Message> {
        let bytes = row.get_ref(column).ok().and_then(|value| value.as_blob().ok());
        match (read_key(row).ok(), bytes) {
            (Some(key), Some(bytes)) => self.decode(&key, bytes),
            (key, _) => {
                self.suspects.add(self.room, key.as_ref());
                None
            }
        }
    }

    /// Whether the bytes in this column match the row's key. A query that needs only the start of a body, such as
    /// [`NICKS`](super::query::NICKS), selects NULL in place of a long message's bytes. That message counts as sound.
    pub(super) fn is_sound(&self, row: &Row<'_>, column: usize) -> Result<bool, StoreError> {
        Ok(row.get_ref(column)? == ValueRef::Null || self.message(row, column).is_some())
    }
}
