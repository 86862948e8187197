//! The size of a room: the bytes of its messages.
//!
//! The invariant: the size is stored twice, for each author in the authors' rows, and for the room in the row of its
//! checksums. A commit changes both rows anyway. If the two differ, the size is not known, and the messages are counted
//! when the room is next opened. This happens after damage, and if older programs did not count, or users have changed
//! their history by hand. Without this check, a changed bit could close a room for good, because it seems to be full.

use std::collections::BTreeMap;

use distchat_crdt::AuthorId;
use rusqlite::{Connection, OptionalExtension, params};

use super::{
    RoomNo,
    error::StoreError,
    layout::{AUTHOR, AUTHOR_END},
};

/// The size of a room, stored or just counted.
pub(super) enum Size {
    Known(u64),
    /// The sizes of its authors, counted and not yet saved.
    Counted(BTreeMap<AuthorId, u64>),
}

/// Returns how many bytes of messages the room has. If that is not known, all messages are counted, except for damaged
/// ones that do not even name an author.
pub(super) fn of(conn: &Connection, room: RoomNo) -> Result<Size, StoreError> {
    let tx = conn.unchecked_transaction()?;
    let stored_size_query = "SELECT bytes FROM sums
        WHERE room = ?1 AND bytes = (SELECT ifnull(sum(bytes), 0) FROM author WHERE room = ?1)";
    if let Some(bytes) =
        tx.prepare_cached(stored_size_query)?.query_row([room.0], |row| row.get::<_, i64>(0)).optional()?
    {
        return Ok(Size::Known(bytes.cast_unsigned()));
    }
    // The lengths are added up here, because SQLite would group the rows by sorting them with their messages, which takes
    // ten times as long and much memory.
    let lengths_query = format!(
        "SELECT {AUTHOR}, length(bytes) FROM message
        WHERE room = ? AND typeof(bytes) = 'blob' AND length(bytes) >= {AUTHOR_END}"
    );
    let mut statement = tx.prepare(&lengths_query)?;
    let mut rows = statement.query([room.0])?;
    let mut counted: BTreeMap<AuthorId, u64> = BTreeMap::new();
    while let Some(row) = rows.next()? {
        *counted.entry(AuthorId(row.get(0)?)).or_default() += row.get::<_, i64>(1)?.cast_unsigned();
    }
    Ok(Size::Counted(counted))
}

/// Adds new messages to the sizes of their authors, whose rows must exist, and of their rooms. An unknown size stays
/// unknown.
pub(super) fn grow(conn: &Connection, grown: &BTreeMap<(RoomNo, AuthorId), usize>) -> Result<(), StoreError> {
    let mut grow_author = conn.prepare_cached("UPDATE author SET bytes = bytes + ? WHERE room = ? AND author = ?")?;
    let mut grow_room = conn.prepare_cached("UPDATE sums SET bytes = bytes + ? WHERE room = ?")?;
    for ((room, author), bytes) in grown.iter().filter(|(_, bytes)| **bytes > 0) {
        grow_author.execute(params![*bytes as i64, room.0, author.0])?;
        grow_room.execute(params![*bytes as i64, room.0])?;
    }
    Ok(())
}

/// Runs a change of an author's stored message, by which it grows or shrinks. The trigger `message_changed` would otherwise have
/// the whole room counted again.
pub(super) fn changing<T>(
    conn: &Connection,
    room: RoomNo,
    author: AuthorId,
    growth: i64,
    change: impl FnOnce() -> Result<T, StoreError>,
) -> Result<T, StoreError> {
    let mut read = conn.prepare_cached("SELECT bytes FROM author WHERE room = ? AND author = ?")?;
    let before = read.query_row(params![room.0, author.0], |row| Ok(row.get::<_, i64>(0).ok())).optional()?.flatten();
    let result = change()?;
    let mut set_author = conn.prepare_cached("UPDATE author SET bytes = ? + ? WHERE room = ? AND author = ?")?;
    set_author.execute(params![before, growth, room.0, author.0])?;
    conn.prepare_cached("UPDATE sums SET bytes = bytes + ? WHERE room = ?")?.execute([growth, room.0])?;
    Ok(result)
}

/// Marks the size of the room as unknown, because its messages have changed.
pub(super) fn forget(conn: &Connection, room: RoomNo) -> Result<(), StoreError> {
    conn.execute("UPDATE sums SET bytes = NULL WHERE room = ?", [room.0])?;
    Ok(())
}

/// Counts the room's messages, and saves the sizes.
pub(super) fn count_and_save(conn: &Connection, room: RoomNo) -> Result<(), StoreError> {
    let Size::Counted(counted) = of(conn, room)? else { return Ok(()) };
    let tx = conn.unchecked_transaction()?;
    // Authors whose messages are all gone still have a row.
    tx.execute("UPDATE author SET bytes = 0 WHERE room = ?", [room.0])?;
    let mut update = tx.prepare("UPDATE author SET bytes = ? WHERE room = ? AND author = ?")?;
    for (author, bytes) in counted {
        update.execute(params![bytes.cast_signed(), room.0, author.0])?;
    }
    drop(update);
    let total = "UPDATE sums SET bytes = (SELECT ifnull(sum(bytes), 0) FROM author WHERE room = ?1) WHERE room = ?1";
    tx.execute(total, [room.0])?;
    Ok(tx.commit()?)
}
