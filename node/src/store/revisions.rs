//! Reading which edit or retraction holds for a line.
//!
//! The invariant: the result depends only on the set of messages and the horizon. Only the line's own author counts. The
//! first retraction holds, whatever its time; otherwise the last edit up to the horizon.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{AuthorId, Key, Message, Timestamp, kind};
use rusqlite::{Connection, OptionalExtension, params};

use super::{
    RoomNo, Store,
    error::StoreError,
    query::{is_line, whole},
    repair::doubts::Doubts,
};
use crate::model::post::Revision;

/// The messages of a kind about a range of keys. There is no limit, or others could bury an author's retraction.
pub(super) const IN_RANGE: &str = "SELECT time, id, bytes FROM message INDEXED BY message_kind
    WHERE room = ? AND kind > 5 AND kind = ? AND substr(bytes, body_at + 1, 40) BETWEEN ? AND ?";
const AUTHOR_OF_LINE: &str =
    concat!("SELECT substr(bytes, 39, 32) FROM message WHERE room = ? AND time = ? AND id = ? AND ", is_line!());
const LAST_TARGET: &str = "SELECT substr(bytes, body_at + 1, 40) FROM message INDEXED BY message_kind
    WHERE room = ? AND kind > 5 AND kind = ? ORDER BY substr(bytes, body_at + 1, 40) DESC LIMIT 1";

impl Store {
    /// Returns the revisions that hold for these lines, by line.
    pub(crate) async fn revisions(
        &self,
        room: RoomNo,
        of: BTreeSet<Key>,
        horizon: Timestamp,
    ) -> Result<BTreeMap<Key, Revision>, StoreError> {
        let doubts = self.doubts();
        self.on_reader(move |conn| read(conn, room, &of, horizon, &doubts)).await
    }

    /// Returns the greatest key that any edit or retraction is about.
    pub(crate) async fn last_revised(&self, room: RoomNo) -> Result<Option<Key>, StoreError> {
        self.on_reader(move |conn| {
            let mut statement = conn.prepare_cached(LAST_TARGET)?;
            let mut last = |kind| statement.query_row(params![room.0, kind], |row| Ok(key_in(row))).optional();
            Ok(last(kind::EDIT)?.max(last(kind::RETRACTION)?).flatten())
        })
        .await
    }
}

fn key_in(row: &rusqlite::Row<'_>) -> Option<Key> {
    row.get(0).ok().map(|bytes| Key::from_bytes(&bytes))
}

pub(super) fn read(
    conn: &Connection,
    room: RoomNo,
    of: &BTreeSet<Key>,
    horizon: Timestamp,
    doubts: &Doubts,
) -> Result<BTreeMap<Key, Revision>, StoreError> {
    let mut found = BTreeMap::<Key, Revision>::new();
    let Some((first, last)) = of.first().zip(of.last()) else { return Ok(found) };
    let (mut in_range, mut author_of) = (conn.prepare_cached(IN_RANGE)?, conn.prepare_cached(AUTHOR_OF_LINE)?);
    for kind in [kind::RETRACTION, kind::EDIT] {
        let mut rows = in_range.query(params![room.0, kind, first.to_bytes(), last.to_bytes()])?;
        while let Some(row) = rows.next()? {
            let revision = whole(row, 2, room, doubts).and_then(|(_, message)| revision(&message, horizon));
            let Some(revision) = revision.filter(|revision| of.contains(&revision.to)) else { continue };
            let place = params![room.0, revision.to.time.0.cast_signed(), revision.to.id.0];
            let author = author_of.query_row(place, |row| Ok(row.get(0).ok().map(AuthorId))).optional()?.flatten();
            if author == Some(revision.author) && found.get(&revision.to).is_none_or(|known| replaces(&revision, known))
            {
                found.insert(revision.to, revision);
            }
        }
    }
    Ok(found)
}

fn replaces(new: &Revision, known: &Revision) -> bool {
    match (new.text.is_empty(), known.text.is_empty()) {
        (true, true) => new.key < known.key,
        (false, false) => new.key > known.key,
        (is_retraction, _) => is_retraction,
    }
}

/// Reads an edit or a retraction. Returns `None` for a malformed one, and for an edit whose time has not come.
fn revision(message: &Message, horizon: Timestamp) -> Option<Revision> {
    let (to, text) = message.body().split_first_chunk()?;
    let text = match message.kind() {
        kind::RETRACTION => "",
        kind::EDIT if message.time() <= horizon && !text.is_empty() => std::str::from_utf8(text).ok()?,
        _ => return None,
    };
    Some(Revision { key: message.key(), to: Key::from_bytes(to), author: message.author(), text: text.to_owned() })
}

/// Returns the line that a message edits, if it is an edit.
pub(super) fn edited_by(conn: &Connection, room: RoomNo, key: Key) -> Result<Option<Key>, StoreError> {
    let mut statement = conn.prepare_cached(
        "SELECT substr(bytes, body_at + 1, 40) FROM message WHERE room = ? AND time = ? AND id = ? AND kind = 6",
    )?;
    let place = params![room.0, key.time.0.cast_signed(), key.id.0];
    Ok(statement.query_row(place, |row| Ok(key_in(row))).optional()?.flatten())
}
