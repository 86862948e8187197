//! Reading which edit or retraction holds for a line.
//!
//! The invariant: the result depends only on the set of messages and the horizon. Only the line's own author counts. The
//! first retraction holds, whatever its time; otherwise the last edit up to the horizon.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{
    Key, MAX_BODY, Timestamp,
    kind::{self, EDIT},
};
use rusqlite::OptionalExtension;

use super::{
    RoomNo, Store,
    about::{Scan, key_in},
    error::StoreError,
    layout::{AUTHOR, TARGET},
    query::IS_LINE,
    rows::{RoomReader, at},
};
use crate::model::{kinds::Annotation, post::Revision};

impl Store {
    /// Returns the revisions that hold for these lines, by line.
    pub(crate) async fn revisions(
        &self,
        room: RoomNo,
        line_keys: BTreeSet<Key>,
        horizon: Timestamp,
    ) -> Result<BTreeMap<Key, Revision>, StoreError> {
        self.read_room(room, move |reader| read(reader, &line_keys, horizon)).await
    }

    /// Like [`Self::revisions`], but ignores the edits that `counts` rejects. It is not asked about retractions.
    pub(crate) async fn revisions_within(
        &self,
        room: RoomNo,
        line_keys: BTreeSet<Key>,
        horizon: Timestamp,
        counts: impl Fn(&Annotation<&[u8]>) -> bool + Send + Sync + 'static,
    ) -> Result<BTreeMap<Key, Revision>, StoreError> {
        self.read_room(room, move |reader| read_within(reader, &line_keys, horizon, &counts)).await
    }
}

pub(super) fn read(
    reader: &RoomReader<'_>,
    line_keys: &BTreeSet<Key>,
    horizon: Timestamp,
) -> Result<BTreeMap<Key, Revision>, StoreError> {
    read_within(reader, line_keys, horizon, &|_| true)
}

fn read_within(
    reader: &RoomReader<'_>,
    line_keys: &BTreeSet<Key>,
    horizon: Timestamp,
    counts: &dyn Fn(&Annotation<&[u8]>) -> bool,
) -> Result<BTreeMap<Key, Revision>, StoreError> {
    let mut found = BTreeMap::<Key, Revision>::new();
    let Some(&first) = line_keys.first() else { return Ok(found) };
    let Some(&last) = line_keys.last() else { return Ok(found) };
    let author_query = format!("SELECT {AUTHOR} FROM message WHERE room = ? AND time = ? AND id = ? AND {}", *IS_LINE);
    let mut author_of = reader.conn.prepare_cached(&author_query)?;
    for (kind, horizon) in [(kind::RETRACTION, Timestamp::MAX), (EDIT, horizon)] {
        // Rows are not limited: otherwise many revisions by others could push out the author's own.
        let scan = Scan { kind, keys: first..=last, horizon, max_bytes: MAX_BODY, max_rows: None };
        scan.run(reader, |revision @ Annotation { key, author, to, text, .. }| {
            // Rows come newest first. The oldest retraction holds, so each replaces the one found before. The newest edit
            // holds, so an edit is ignored once anything was found.
            let deleted = kind == kind::RETRACTION;
            let text = if deleted {
                Some("")
            } else if !counts(&revision) || found.contains_key(&to) {
                None
            } else {
                std::str::from_utf8(text).ok().filter(|text| !text.is_empty())
            };
            let Some(text) = text else { return Ok(()) };
            if !line_keys.contains(&to) {
                return Ok(());
            }
            let written_by = author_of.query_row(at(reader.room, &to), |row| Ok(row.get(0).ok())).optional()?;
            if written_by.flatten() == Some(author.0) {
                let text = text.to_owned();
                found.insert(to, Revision { key, to, author, text, deleted });
            }
            Ok(())
        })?;
    }
    Ok(found)
}

/// Returns the line that a message edits, if it is an edit.
pub(super) fn edited_by(reader: &RoomReader<'_>, key: Key) -> Result<Option<Key>, StoreError> {
    let mut statement = reader.conn.prepare_cached(&format!(
        "SELECT {TARGET} FROM message WHERE room = ? AND time = ? AND id = ? AND kind = {EDIT}"
    ))?;
    Ok(statement.query_row(at(reader.room, &key), |row| Ok(key_in(row))).optional()?.flatten())
}
