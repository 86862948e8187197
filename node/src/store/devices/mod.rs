//! The queries for decisions, and for retired keys.

use std::{collections::BTreeSet, sync::Arc};

use distchat_crdt::{AuthorId, Key, Message, kind};
use rusqlite::params;

use super::{
    RoomNo, Store,
    error::StoreError,
    layout::IN_KIND_INDEX,
    rows::{RoomReader, at},
};

/// How many retirements are read, of one room or of all.
const MAX_RETIREMENTS: i64 = 4096;

impl Store {
    /// Returns how many decisions a room has up to a key.
    pub(crate) async fn count_decisions(&self, room: RoomNo, up_to: Key) -> Result<u64, StoreError> {
        // The `+` keeps SQLite from searching by time and id, so that it searches the index by kind.
        let query = format!(
            "SELECT count(*) FROM message INDEXED BY message_kind
            WHERE room = ? AND {IN_KIND_INDEX} AND kind = {} AND (+time, +id) <= (?, ?)",
            kind::DECISION
        );
        self.on_reader(move |conn| {
            Ok(conn.query_row(&query, at(room, &up_to), |row| row.get::<_, i64>(0))?.cast_unsigned())
        })
        .await
    }

    /// Whether the history has a message that is no name.
    pub(crate) async fn has_more_than_names(&self) -> Result<bool, StoreError> {
        self.on_reader(|conn| Ok(conn.prepare("SELECT 1 FROM message WHERE kind <> ?")?.exists([kind::NICK])?)).await
    }

    /// Returns the messages that retire a key, of one room or of all.
    pub(crate) async fn retirements(&self, room: Option<RoomNo>) -> Result<Vec<Message>, StoreError> {
        let suspects = self.shared.suspects.clone();
        self.on_reader(move |conn| {
            let mut statement = conn.prepare_cached(&format!(
                "SELECT time, m.id, bytes, no FROM room CROSS JOIN message AS m INDEXED BY message_kind
                WHERE no BETWEEN ? AND ? AND m.room = no AND {IN_KIND_INDEX} AND kind = {} LIMIT ?",
                kind::RETIRED
            ))?;
            let first = room.map_or(i64::MIN, |room| room.0);
            let last = room.map_or(i64::MAX, |room| room.0);
            let mut rows = statement.query(params![first, last, MAX_RETIREMENTS])?;
            let mut found = Vec::new();
            while let Some(row) = rows.next()? {
                let reader = RoomReader { conn, room: RoomNo(row.get(3)?), suspects: &suspects, filter: None };
                found.extend(reader.message(row, 2));
            }
            Ok(found)
        })
        .await
    }

    /// Returns the keys in `from` and their ancestors, whether or not these are held.
    ///
    /// Only the references in this author's messages are followed, and none that leads to a `known` key.
    pub(crate) async fn ancestry(
        &self,
        room: RoomNo,
        author: AuthorId,
        from: Vec<Key>,
        known: Arc<BTreeSet<Key>>,
    ) -> Result<BTreeSet<Key>, StoreError> {
        self.read_room(room, move |reader| {
            let query = "SELECT time, id, bytes FROM message WHERE room = ? AND time = ? AND id = ?";
            let mut statement = reader.conn.prepare_cached(query)?;
            let mut next = from.clone();
            let mut found: BTreeSet<Key> = from.iter().copied().collect();
            while let Some(key) = next.pop() {
                let mut rows = statement.query(at(room, &key))?;
                let message = rows.next()?.and_then(|row| reader.message(row, 2));
                if let Some(message) = message.filter(|message| message.author() == author) {
                    for parent in message.refs().filter(|parent| !known.contains(parent)) {
                        let is_new = found.insert(parent);
                        if is_new {
                            next.push(parent);
                        }
                    }
                }
            }
            Ok(found)
        })
        .await
    }

    /// Returns the own messages up to a key that no other such message refers to, newest first.
    pub(crate) async fn own_tips(&self, room: RoomNo, up_to: Key) -> Result<Vec<Key>, StoreError> {
        self.read_room(room, move |reader| {
            let mut statement = reader.conn.prepare_cached(
                "SELECT time, id, bytes FROM message WHERE room = ? AND own = 1 AND (time, id) <= (?, ?)
                ORDER BY time DESC, id DESC",
            )?;
            let mut rows = statement.query(at(room, &up_to))?;
            let mut tips = Vec::new();
            let mut referred = BTreeSet::new();
            while let Some(row) = rows.next()? {
                let Some(message) = reader.message(row, 2) else { continue };
                if !referred.contains(&message.key()) {
                    tips.push(message.key());
                }
                // The rows descend, so references to this key or later ones are not needed any more.
                referred.split_off(&message.key());
                referred.extend(message.refs());
            }
            Ok(tips)
        })
        .await
    }
}
