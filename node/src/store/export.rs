//! Reading for the export of rooms, and for the list of rooms.

use distchat_crdt::{KEY_LEN, Key, RoomName};
use rusqlite::{Connection, params};

use super::{RoomNo, Store, error::StoreError, query::MAX_KEY, repair::suspects::SuspectRooms};

impl Store {
    /// Returns the bytes of the newest messages before a key, newest first. Stops before exceeding `max_bytes`, but
    /// returns at least one. If there are older messages, also returns the last one's key, to continue from.
    pub(crate) async fn page_down(
        &self,
        room: RoomNo,
        before: Option<Key>,
        max_bytes: usize,
    ) -> Result<(Vec<Vec<u8>>, Option<Key>), StoreError> {
        let suspects = self.suspects();
        self.on_reader(move |conn| page_down(conn, room, before, max_bytes, &suspects)).await
    }

    /// Returns the rooms on disk, and how many messages each has.
    pub(crate) async fn rooms(&self) -> Result<Vec<(RoomName, u64)>, StoreError> {
        self.on_reader(rooms).await
    }
}

/// All messages below a key, descending.
pub(super) const BEFORE: &str = "SELECT time, id, bytes FROM message
    WHERE room = ? AND (time, id) < (?, ?) ORDER BY time DESC, id DESC";

/// See [`Store::page_down`].
fn page_down(
    conn: &Connection,
    room: RoomNo,
    before: Option<Key>,
    max_bytes: usize,
    suspects: &SuspectRooms,
) -> Result<(Vec<Vec<u8>>, Option<Key>), StoreError> {
    // No real message has an id of all ones, so everything is "before" this key.
    let before = before.map_or(MAX_KEY, |key| key.min(MAX_KEY));
    let mut statement = conn.prepare_cached(BEFORE)?;
    let mut rows = statement.query(params![room.0, before.time.0.cast_signed(), before.id.0])?;
    let (mut messages, mut left, mut last) = (Vec::new(), max_bytes, None);
    while let Some(row) = rows.next()? {
        let bytes = row.get_ref(2)?.as_blob().map_err(rusqlite::Error::from)?;
        if bytes.len() > left && !messages.is_empty() {
            return Ok((messages, last));
        }
        left = left.saturating_sub(bytes.len());
        let key = super::query::read_key(row)?;
        last = Some(key);
        messages.extend(suspects.check(room, &key, bytes).map(|message| message.bytes().to_vec()));
    }
    Ok((messages, None))
}

/// Returns all rooms by name, with the number of their messages. Rooms with an invalid name are left out; `verify`
/// reports them.
fn rooms(conn: &Connection) -> Result<Vec<(RoomName, u64)>, StoreError> {
    // A room without checksums has to be counted. The key pages are much shorter than the messages.
    let mut statement = conn.prepare_cached(
        "SELECT name, coalesce(
            (SELECT messages FROM sums WHERE sums.room = no),
            (SELECT sum(length(keys)) / ?1 FROM key_page WHERE key_page.room = no),
            (SELECT count(*) FROM message WHERE message.room = no))
        FROM room ORDER BY name",
    )?;
    let mut rows = statement.query([KEY_LEN as i64])?;
    let mut rooms = Vec::new();
    while let Some(row) = rows.next()? {
        if let Ok(name) = RoomName::parse(row.get_ref(0)?.as_str().unwrap_or_default()) {
            rooms.push((name, row.get::<_, i64>(1)?.cast_unsigned()));
        }
    }
    Ok(rooms)
}
