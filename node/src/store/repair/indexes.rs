//! The indexes of the message table: finding out which are damaged, and rebuilding those.
//!
//! The invariant: each message is in every index that covers it, with the columns that its row has. SQLite relies on
//! this. Without an entry a message is not found, and its row can neither be changed nor removed.
//!
//! An index is derived data, so it can be rebuilt from the table at any time. The table itself is never rebuilt: its rows
//! are in the order of its key, so `REINDEX message` would write all messages of all rooms anew, and would leave out those
//! that SQLite cannot reach because of other damage.

use std::sync::LazyLock;

use distchat_crdt::Key;
use rusqlite::{Connection, params, types::Value};

use crate::store::{RoomNo, error::StoreError};

/// The author's key is the 32 bytes from byte 39 of a message. SQL counts from 1.
const SAME_AUTHOR: &str = "substr(i.bytes, 39, 32) = substr(m.bytes, 39, 32)";
/// The body of a reply, reaction or edit begins with the 40-byte key of the message that it refers to.
const SAME_TARGET: &str = "substr(i.bytes, i.body_at + 1, 40) = substr(m.bytes, m.body_at + 1, 40)";

/// A partial index of the message table.
struct MessageIndex {
    name: &'static str,
    /// The condition for the rows that the index covers, exactly as the schema has it. The numbers are those of
    /// [`distchat_crdt::kind`].
    covers: &'static str,
    /// What an entry `i` shares with its row `m`, besides the room and the key.
    shared: &'static [&'static str],
}

const INDEXES: [MessageIndex; 6] = [
    MessageIndex { name: "message_own", covers: "own = 1", shared: &[SAME_AUTHOR, "i.seq = m.seq"] },
    MessageIndex { name: "message_nick", covers: "kind = 1", shared: &[SAME_AUTHOR] },
    MessageIndex { name: "message_reaction", covers: "kind = 4", shared: &[SAME_TARGET] },
    MessageIndex { name: "message_topic", covers: "kind = 5", shared: &[] },
    MessageIndex { name: "message_kind", covers: "kind > 5", shared: &["i.kind = m.kind", SAME_TARGET] },
    MessageIndex { name: "message_reply", covers: "kind = 3", shared: &[SAME_TARGET] },
];

/// Whether each of the indexes lacks one of a room's rows from one key up to another, which is excluded.
pub(in crate::store) static LACKING: LazyLock<String> = LazyLock::new(|| {
    let columns = INDEXES.map(|MessageIndex { name: index, covers, shared }| {
        let same = [&["i.room = m.room"], shared, &["i.time = m.time", "i.id = m.id"]].concat().join(" AND ");
        let entry = format!("SELECT 1 FROM message AS i INDEXED BY {index} WHERE i.{covers} AND {same}");
        format!("max(CASE WHEN {covers} THEN NOT EXISTS ({entry}) END)")
    });
    let rows = "room = ? AND (time, id) >= (?, ?) AND (time, id) < (?, ?)";
    format!("SELECT {} FROM message AS m WHERE {rows}", columns.join(", "))
});

/// Returns the indexes that lack one of a room's rows: those from one key up to another, which is excluded, or all.
pub(crate) fn lacking(
    conn: &Connection,
    room: RoomNo,
    between: Option<(Key, Key)>,
) -> Result<Vec<&'static str>, StoreError> {
    let bounds = |key: Key| (Value::Integer(key.time.0.cast_signed()), Value::Blob(key.id.0.to_vec()));
    // In a damaged row, the time may have any type. SQLite sorts blobs last.
    let (from_time, from_id) = match between {
        Some((from, _)) => bounds(from),
        None => (Value::Integer(i64::MIN), Value::Blob(Vec::new())),
    };
    let (to_time, to_id) = match between {
        Some((_, to)) => bounds(to),
        None => (Value::Blob(Vec::new()), Value::Blob(Vec::new())),
    };

    let mut statement = conn.prepare_cached(&LACKING)?;
    // A column is null if the index covers none of these rows.
    let lacks: Vec<Option<bool>> = statement.query_row(params![room.0, from_time, from_id, to_time, to_id], |row| {
        (0..INDEXES.len()).map(|column| row.get(column)).collect()
    })?;
    let damaged = INDEXES.into_iter().zip(lacks).filter(|(_, lacks)| *lacks == Some(true));
    Ok(damaged.map(|(index, _)| index.name).collect())
}

/// Rebuilds an index. This takes 0.3 s for a million messages, of all rooms together.
pub(crate) fn rebuild(conn: &Connection, index: &str) -> Result<(), StoreError> {
    Ok(conn.execute_batch(&format!("REINDEX {index}"))?)
}
