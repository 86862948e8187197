//! Reading the messages of a kind that are about other messages, such as reactions. Their body begins with a key.

use std::collections::BTreeMap;

use distchat_crdt::{AuthorId, Key, Timestamp, kind};
use rusqlite::{Connection, params};

use super::{
    RoomNo, Store,
    error::StoreError,
    query::{is_sound, read_key},
    repair::doubts::Doubts,
};
use crate::model::limits::text_start;

/// The index of each kind that can be asked for. A migration creates it.
const INDEXES: [(u32, &str); 1] = [(kind::REACTION, "message_reaction")];
/// How many of the newest messages about one key are read. Anybody can write any number of them.
const MAX_ROWS: i64 = 1000;

/// Which messages to read.
#[derive(Clone, Debug)]
pub(crate) struct About {
    pub(crate) kind: u32,
    pub(crate) keys: Vec<Key>,
    /// How many bytes of each text are needed.
    pub(crate) max_bytes: usize,
}

/// A message about another one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Annotation {
    pub(crate) key: Key,
    pub(crate) author: AuthorId,
    pub(crate) to: Key,
    pub(crate) text: String,
}

impl Store {
    /// Returns each author's last readable message about each key, as of `horizon`. They are grouped by key in the order
    /// given, and then in the transcript's order.
    pub(crate) async fn about(
        &self,
        room: RoomNo,
        about: About,
        horizon: Timestamp,
    ) -> Result<Vec<Annotation>, StoreError> {
        let doubts = self.doubts();
        self.on_reader(move |conn| read(conn, room, &about, horizon, &doubts)).await
    }
}

/// The kind is a literal, because the indexes are partial. Short messages are also read whole, to check their hash.
pub(super) fn query(kind: u32) -> String {
    let index = INDEXES.iter().find(|(of, _)| *of == kind).map(|(_, index)| format!("INDEXED BY {index}"));
    format!(
        "SELECT time, id, substr(bytes, 39, 32), substr(bytes, body_at + 41, min(length(bytes) - 106 - body_at, ?)),
            iif(typeof(bytes) = 'blob' AND length(bytes) > 1024, NULL, bytes)
        FROM message {} WHERE room = ? AND kind = {kind} AND substr(bytes, body_at + 1, 40) = ? AND time <= ?
        ORDER BY time DESC, id DESC LIMIT {MAX_ROWS}",
        index.unwrap_or_default()
    )
}

fn read(
    conn: &Connection,
    room: RoomNo,
    about: &About,
    horizon: Timestamp,
    doubts: &Doubts,
) -> Result<Vec<Annotation>, StoreError> {
    let mut statement = conn.prepare_cached(&query(about.kind))?;
    let until = horizon.min(Timestamp::MAX).0.cast_signed();
    let mut found = Vec::new();
    for to in &about.keys {
        let mut rows = statement.query(params![about.max_bytes as i64, room.0, to.to_bytes(), until])?;
        let mut last = BTreeMap::new();
        while let Some(row) = rows.next()? {
            if is_sound(row, 4, room, doubts)?
                && let Some(text) = text_start(&row.get::<_, Vec<u8>>(3)?, about.max_bytes)
            {
                // The rows come newest first, so the first one of an author counts.
                let (key, author) = (read_key(row)?, AuthorId(row.get(2)?));
                last.entry(author).or_insert_with(|| Annotation { key, author, to: *to, text: text.to_owned() });
            }
        }
        let mut here: Vec<Annotation> = last.into_values().collect();
        here.sort_by_key(|annotation| annotation.key);
        found.append(&mut here);
    }
    Ok(found)
}
