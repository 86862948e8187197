//! Checking the history in the background, a little at a time, so that damage is noticed before the data is needed.
//!
//! Each room is scrubbed once after it was loaded. Every message must exist, match its key and columns, and be in the
//! indexes. A scrub takes a twentieth of a core, and there is one at a time.

use std::time::Duration;

use distchat_crdt::{AuthorId, Key, Message};
use rusqlite::{Connection, params};

use super::{audit::StoredRow, indexes};
use crate::store::{RoomNo, error::StoreError, keys, query::MAX_KEY};

/// How long to pause after a step, as a multiple of the time that the step took.
pub(crate) const PAUSE_FACTOR: u32 = 19;

/// How long to wait before retrying a part that could not be read.
pub(crate) const RETRY_DELAY: Duration = Duration::from_secs(60);

/// The result of a step.
pub(crate) enum Step {
    /// Everything is fine up to this key, where the next step continues.
    To(Key),
    /// Everything is fine, and this was the end of the room.
    End,
    /// There is damage, at this key if it is known.
    Wrong(Option<Key>),
}

/// All messages from one key up to another, which is excluded.
pub(super) const BETWEEN: &str = "SELECT time, id, bytes, kind, seq, body_at, arrived, late, own FROM message
    WHERE room = ? AND (time, id) >= (?, ?) AND (time, id) < (?, ?) ORDER BY time, id";

/// Checks some of a room's messages, from a key on.
pub(crate) fn step(conn: &Connection, room: RoomNo, own: AuthorId, from: Key) -> Result<Step, StoreError> {
    let tx = conn.unchecked_transaction()?;
    // The keys that the room should have, according to its key pages.
    let (listed, next) = keys::at_or_above(&tx, room, from)?;
    let end = next.unwrap_or(MAX_KEY);
    let mut statement = tx.prepare_cached(BETWEEN)?;
    let at = |key: Key| (key.time.0.cast_signed(), key.id.0);
    let (time, id) = at(from);
    let (end_time, end_id) = at(end);
    let mut rows = statement.query(params![room.0, time, id, end_time, end_id])?;
    let mut held = Vec::with_capacity(listed.len());
    while let Some(row) = rows.next()? {
        let Ok(stored) = StoredRow::read(row) else { return Ok(Step::Wrong(None)) };
        held.push((stored, row.get_ref(8)?.as_i64().ok()));
    }
    if !listed.iter().eq(held.iter().map(|(stored, _)| &stored.key)) {
        let differs = listed.iter().zip(&held).find(|(key, (stored, _))| **key != stored.key);
        return Ok(Step::Wrong(differs.map(|(key, _)| *key)));
    }
    let bytes: Vec<&[u8]> = held.iter().map(|(stored, _)| &stored.bytes[..]).collect();
    for ((stored, is_own), message) in held.iter().zip(Message::decode_each(&bytes)) {
        let is_sound = |message: Message| {
            let is_own_column_sound = match is_own {
                // The author may be a key that the profile has had before.
                Some(1) => true,
                Some(0) => message.author() != own,
                _ => false,
            };
            stored.wrong_column(&message).is_none() && is_own_column_sound
        };
        if !message.is_ok_and(is_sound) {
            return Ok(Step::Wrong(Some(stored.key)));
        }
    }
    if !indexes::lacking(&tx, room, Some((from, end)))?.is_empty() {
        return Ok(Step::Wrong(None));
    }
    Ok(next.map_or(Step::End, Step::To))
}
