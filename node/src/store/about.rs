//! Reading the messages of a kind that are about other messages, such as reactions and edits. Their body begins with a key.

use std::{collections::BTreeMap, ops::RangeInclusive};

use distchat_crdt::{AuthorId, Key, Timestamp, kind};
use rusqlite::{Connection, params};

use super::{
    RoomNo, Store,
    error::StoreError,
    query::{is_sound, read_key},
    repair::doubts::Doubts,
};
use crate::model::limits::text_start;

/// How many of the newest messages about one key are read. Anybody can write any number of them.
const MAX_ROWS: u32 = 1000;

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
pub(crate) struct Annotation<Text = String> {
    pub(crate) key: Key,
    pub(crate) author: AuthorId,
    pub(crate) to: Key,
    pub(crate) text: Text,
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

/// The one query for messages of a kind about a range of keys: by key, and then newest first.
///
/// The kind is a literal, because the indexes are partial. A message is also read whole, to check its hash, unless it
/// is much longer than the text that is needed.
pub(super) fn query(kind: u32) -> String {
    let (index, of_index) =
        if kind == kind::REACTION { ("message_reaction", "") } else { ("message_kind", "kind > 5 AND") };
    format!(
        "SELECT time, id, substr(bytes, 39, 32), substr(bytes, body_at + 1, min(length(bytes) - 66 - body_at, 40 + ?1)),
            iif(typeof(bytes) = 'blob' AND length(bytes) > 1024 + ?1, NULL, bytes)
        FROM message INDEXED BY {index}
        WHERE room = ?2 AND {of_index} kind = {kind} AND substr(bytes, body_at + 1, 40) BETWEEN ?3 AND ?4 AND time <= ?5
        ORDER BY substr(bytes, body_at + 1, 40) DESC, time DESC, id DESC LIMIT ?6"
    )
}

/// A search for the messages of a kind that are about a range of keys.
pub(super) struct Scan {
    pub(super) kind: u32,
    pub(super) keys: RangeInclusive<Key>,
    /// Later messages are left out.
    pub(super) horizon: Timestamp,
    /// How many bytes of each text are needed.
    pub(super) max_bytes: usize,
    pub(super) max_rows: Option<u32>,
}

impl Scan {
    /// Visits the intact messages, by key and then newest first. The text is what follows the key in the body.
    pub(super) fn run(
        &self,
        conn: &Connection,
        room: RoomNo,
        doubts: &Doubts,
        mut visit: impl FnMut(Annotation<&[u8]>) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let mut statement = conn.prepare_cached(&query(self.kind))?;
        let (first, last) = (self.keys.start().to_bytes(), self.keys.end().to_bytes());
        let until = self.horizon.min(Timestamp::MAX).0.cast_signed();
        let limit = self.max_rows.map_or(-1, i64::from);
        let mut rows = statement.query(params![self.max_bytes as i64, room.0, first, last, until, limit])?;
        while let Some(row) = rows.next()? {
            if is_sound(row, 4, room, doubts)?
                && let Some((to, text)) = row.get_ref(3)?.as_blob().unwrap_or_default().split_first_chunk()
            {
                visit(Annotation {
                    key: read_key(row)?,
                    author: AuthorId(row.get(2)?),
                    to: Key::from_bytes(to),
                    text,
                })?;
            }
        }
        Ok(())
    }
}

fn read(
    conn: &Connection,
    room: RoomNo,
    about: &About,
    horizon: Timestamp,
    doubts: &Doubts,
) -> Result<Vec<Annotation>, StoreError> {
    let About { kind, ref keys, max_bytes } = *about;
    let mut found = Vec::new();
    for &to in keys {
        let mut last = BTreeMap::new();
        let scan = Scan { kind, keys: to..=to, horizon, max_bytes, max_rows: Some(MAX_ROWS) };
        scan.run(conn, room, doubts, |Annotation { key, author, to, text }| {
            if let Some(text) = text_start(text, max_bytes) {
                // The rows come newest first, so the first one of an author counts.
                last.entry(author).or_insert_with(|| Annotation { key, author, to, text: text.to_owned() });
            }
            Ok(())
        })?;
        let mut here: Vec<Annotation> = last.into_values().collect();
        here.sort_by_key(|annotation| annotation.key);
        found.append(&mut here);
    }
    Ok(found)
}
