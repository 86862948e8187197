//! The indexes of the message table: finding out which are damaged, and rebuilding those.
//!
//! The invariant: each message is in every index that covers it, with the columns that its row has. SQLite relies on
//! this. Without an entry a message is not found, and its row can neither be changed nor removed.
//!
//! An index is derived data, so it can be rebuilt from the table at any time. The table itself is never rebuilt: its rows
//! are in the order of its key, so `REINDEX message` would write all messages of all rooms anew, and would leave out those
//! that SQLite cannot reach because of other damage.

use distchat_crdt::Key;
use rusqlite::{Connection, params, types::Value};

use crate::store::{RoomNo, error::StoreError};

const NAMES: [&str; 6] =
    ["message_own", "message_nick", "message_reaction", "message_topic", "message_kind", "message_reply"];

/// Whether each of the indexes lacks one of a room's rows from one key up to another, which is excluded.
pub(in crate::store) const LACKING: &str = "SELECT
        max(CASE WHEN own = 1 THEN NOT EXISTS (
            SELECT 1 FROM message AS i INDEXED BY message_own
            WHERE i.room = m.room AND i.own = 1 AND substr(i.bytes, 39, 32) = substr(m.bytes, 39, 32)
                AND i.time = m.time AND i.id = m.id AND i.seq = m.seq) END),
        max(CASE WHEN kind = 1 THEN NOT EXISTS (
            SELECT 1 FROM message AS i INDEXED BY message_nick
            WHERE i.room = m.room AND i.kind = 1 AND substr(i.bytes, 39, 32) = substr(m.bytes, 39, 32)
                AND i.time = m.time AND i.id = m.id) END),
        max(CASE WHEN kind = 4 THEN NOT EXISTS (
            SELECT 1 FROM message AS i INDEXED BY message_reaction
            WHERE i.room = m.room AND i.kind = 4
                AND substr(i.bytes, i.body_at + 1, 40) = substr(m.bytes, m.body_at + 1, 40)
                AND i.time = m.time AND i.id = m.id) END),
        max(CASE WHEN kind = 5 THEN NOT EXISTS (
            SELECT 1 FROM message AS i INDEXED BY message_topic
            WHERE i.room = m.room AND i.kind = 5 AND i.time = m.time AND i.id = m.id) END),
        max(CASE WHEN kind > 5 THEN NOT EXISTS (
            SELECT 1 FROM message AS i INDEXED BY message_kind
            WHERE i.room = m.room AND i.kind > 5 AND i.kind = m.kind
                AND substr(i.bytes, i.body_at + 1, 40) = substr(m.bytes, m.body_at + 1, 40)
                AND i.time = m.time AND i.id = m.id) END),
        max(CASE WHEN kind = 3 THEN NOT EXISTS (
            SELECT 1 FROM message AS i INDEXED BY message_reply
            WHERE i.room = m.room AND i.kind = 3
                AND substr(i.bytes, i.body_at + 1, 40) = substr(m.bytes, m.body_at + 1, 40)
                AND i.time = m.time AND i.id = m.id) END)
    FROM message AS m WHERE room = ? AND (time, id) >= (?, ?) AND (time, id) < (?, ?)";

/// Returns the indexes that lack one of a room's rows: those from one key up to another, which is excluded, or all.
pub(crate) fn lacking(
    conn: &Connection,
    room: RoomNo,
    between: Option<(Key, Key)>,
) -> Result<Vec<&'static str>, StoreError> {
    let bounds = |key: Key| (Value::Integer(key.time.0.cast_signed()), Value::Blob(key.id.0.to_vec()));
    // In a damaged row, the time may have any type. SQLite sorts blobs last.
    let all =
        || ((Value::Integer(i64::MIN), Value::Blob(Vec::new())), (Value::Blob(Vec::new()), Value::Blob(Vec::new())));
    let (from, to) = between.map_or_else(all, |(from, to)| (bounds(from), bounds(to)));
    let mut statement = conn.prepare_cached(LACKING)?;
    let lacks: [Option<bool>; 6] = statement.query_row(params![room.0, from.0, from.1, to.0, to.1], |row| {
        Ok([row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?, row.get(4)?, row.get(5)?])
    })?;
    Ok(NAMES.into_iter().zip(lacks).filter(|(_, lacks)| *lacks == Some(true)).map(|(name, _)| name).collect())
}

/// Rebuilds an index. This takes 0.3 s for a million messages, of all rooms together.
pub(crate) fn rebuild(conn: &Connection, index: &str) -> Result<(), StoreError> {
    Ok(conn.execute_batch(&format!("REINDEX {index}"))?)
}
