//! Reading the messages of a kind that are about other messages, such as reactions and edits. Their body begins with
//! the other message's key: their *target*.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

use distchat_crdt::{AuthorId, KEY_LEN, Key, Timestamp, kind};
use rusqlite::{Connection, OptionalExtension, params};

use super::{
    RoomNo, Store,
    error::StoreError,
    layout::{AUTHOR, IN_KIND_INDEX, MAX_CHECKED_BYTES, TARGET, body_start},
    query::MAX_KEY,
    rows::{RoomReader, read_key},
};
use crate::model::{
    kinds::{Annotation, KINDS},
    limits::{EMOJI_BYTES, text_start},
};

/// How many of the newest messages about one key are read. Anybody can write any number of them.
const MAX_ROWS: u32 = 1000;

impl Store {
    /// Returns the readable messages of a kind about these keys as of `horizon`: by key, and then in the transcript's order.
    /// Each text is cut to the greatest length of a reaction.
    pub(crate) async fn about(
        &self,
        room: RoomNo,
        kind: u32,
        keys: BTreeSet<Key>,
        horizon: Timestamp,
    ) -> Result<BTreeMap<Key, Vec<Annotation>>, StoreError> {
        self.read_room(room, move |reader| {
            let mut found = BTreeMap::new();
            let mut next = keys.last();
            // Few lines are targets. So instead of one query for each key, this jumps down from one target to the next.
            while let Some(at_most) = next
                && let Some(to) = last_target(reader.conn, room, kind, *at_most)?
            {
                if keys.contains(&to) {
                    found.insert(to, read(reader, kind, to, horizon)?);
                }
                // `to` is above `at_most` only in a damaged index. The loop must end even then.
                next = keys.range(..to.min(*at_most)).next_back();
            }
            Ok(found)
        })
        .await
    }

    /// Like [`Self::about`], but returns for each key only the last message that `counts` accepts. Without `keys`, all
    /// targets are read.
    pub(crate) async fn last_about(
        &self,
        room: RoomNo,
        kind: u32,
        keys: Option<BTreeSet<Key>>,
        horizon: Timestamp,
        counts: impl Fn(&Annotation<&[u8]>) -> bool + Send + Sync + 'static,
    ) -> Result<Vec<Annotation>, StoreError> {
        let first = keys.as_ref().and_then(BTreeSet::first).copied().unwrap_or(Key::MIN);
        let last = keys.as_ref().and_then(BTreeSet::last).copied().unwrap_or(MAX_KEY);
        self.read_room(room, move |reader| {
            let mut found: Vec<Annotation> = Vec::new();
            // Rows are not limited: otherwise many messages that do not count could push out the one that does.
            let scan = Scan { kind, keys: first..=last, horizon, max_bytes: EMOJI_BYTES, max_rows: None };
            scan.run(reader, |message| {
                let Annotation { key, author, seq, to, text } = message;
                // The messages about a key come together, newest first. So the first one that counts decides.
                let is_decided = found.last().is_some_and(|newer| newer.to == to);
                let is_wanted = keys.as_ref().is_none_or(|keys| keys.contains(&to));
                if is_decided || !is_wanted || !counts(&message) {
                    return Ok(());
                }
                if let Some(text) = text_start(text, EMOJI_BYTES) {
                    found.push(Annotation { key, author, seq, to, text: text.to_owned() });
                }
                Ok(())
            })?;
            Ok(found)
        })
        .await
    }

    /// Returns the greatest key that any message is about.
    pub(crate) async fn newest_referred_key(&self, room: RoomNo) -> Result<Option<Key>, StoreError> {
        self.on_reader(move |conn| {
            let mut greatest = None;
            for (kind, role) in KINDS.iter() {
                if role.has_target() {
                    let target = last_target(conn, room, *kind, MAX_KEY)?;
                    greatest = greatest.max(target);
                }
            }
            Ok(greatest)
        })
        .await
    }
}

/// The tables and the condition for a room's messages of a kind. The kind is a literal, because the indexes are partial.
fn of_kind(kind: u32) -> String {
    match kind {
        kind::REPLY => format!("message INDEXED BY message_reply WHERE kind = {kind}"),
        kind::REACTION => format!("message INDEXED BY message_reaction WHERE kind = {kind}"),
        _ => format!("message INDEXED BY message_kind WHERE {IN_KIND_INDEX} AND kind = {kind}"),
    }
}

/// Returns the greatest target of the messages of a kind, up to a key.
pub(super) fn last_target(conn: &Connection, room: RoomNo, kind: u32, at_most: Key) -> Result<Option<Key>, StoreError> {
    let query =
        format!("SELECT {TARGET} FROM {} AND room = ? AND {TARGET} <= ? ORDER BY 1 DESC LIMIT 1", of_kind(kind));
    let found = conn.prepare_cached(&query)?.query_row(params![room.0, at_most.to_bytes()], |row| Ok(key_in(row)));
    Ok(found.optional()?.flatten())
}

/// Reads a whole key from the first column. Returns `None` if the column has anything else.
pub(super) fn key_in(row: &rusqlite::Row<'_>) -> Option<Key> {
    row.get(0).ok().map(|bytes| Key::from_bytes(&bytes))
}

/// The query for messages of a kind about a range of keys: by descending target, and then newest first.
///
/// `?1` is how many bytes of each text are needed. The fifth column has the whole message, so that its hash can be checked,
/// or NULL if the message is much longer than that.
pub(super) fn query(kind: u32) -> String {
    let target_and_text = body_start(format!("{KEY_LEN} + ?1"));
    format!(
        "SELECT time, id, {AUTHOR}, {target_and_text},
            iif(typeof(bytes) = 'blob' AND length(bytes) > {MAX_CHECKED_BYTES} + ?1, NULL, bytes), seq
        FROM {} AND room = ?2 AND {TARGET} BETWEEN ?3 AND ?4 AND time <= ?5
        ORDER BY {TARGET} DESC, time DESC, id DESC LIMIT ?6",
        of_kind(kind)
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
    /// Visits the intact messages, by descending target and then newest first. The text is what follows the target.
    pub(super) fn run(
        &self,
        reader: &RoomReader<'_>,
        mut visit: impl FnMut(Annotation<&[u8]>) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let mut statement = reader.conn.prepare_cached(&query(self.kind))?;
        let first = self.keys.start().to_bytes();
        let last = self.keys.end().to_bytes();
        let until = self.horizon.min(Timestamp::MAX).0.cast_signed();
        // To SQLite, a limit of -1 means none.
        let limit = self.max_rows.map_or(-1, i64::from);
        let mut rows = statement.query(params![self.max_bytes as i64, reader.room.0, first, last, until, limit])?;
        while let Some(row) = rows.next()? {
            if reader.is_sound(row, 4)?
                && let Some((to, text)) = row.get_ref(3)?.as_blob().unwrap_or_default().split_first_chunk()
            {
                let key = read_key(row)?;
                let author = AuthorId(row.get(2)?);
                let seq = row.get::<_, i64>(5)?.cast_unsigned();
                if reader.has_effect(author, key, seq) {
                    visit(Annotation { key, author, seq, to: Key::from_bytes(to), text })?;
                }
            }
        }
        Ok(())
    }
}

/// Returns the readable messages of a kind about one key, in the transcript's order.
fn read(reader: &RoomReader<'_>, kind: u32, to: Key, horizon: Timestamp) -> Result<Vec<Annotation>, StoreError> {
    let mut found = Vec::new();
    let scan = Scan { kind, keys: to..=to, horizon, max_bytes: EMOJI_BYTES, max_rows: Some(MAX_ROWS) };
    scan.run(reader, |Annotation { key, author, seq, to, text }| {
        if let Some(text) = text_start(text, EMOJI_BYTES) {
            found.push(Annotation { key, author, seq, to, text: text.to_owned() });
        }
        Ok(())
    })?;
    found.reverse();
    Ok(found)
}
