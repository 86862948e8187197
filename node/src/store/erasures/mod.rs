//! Erasing texts from the history, and finding the own texts that are to be erased.
//!
//! The invariant: the transaction that stores a valid erasure also puts its stand-in into the row of the target. That row
//! keeps its key, kind and sequence number, and gets the erasure's bytes.

mod due;

use distchat_crdt::{Key, Message, file::ContentId, kind};
use rusqlite::{Connection, OptionalExtension, params};

pub(crate) use self::due::NewRevision;
pub(super) use self::due::note as note_superseded;
use super::{RoomNo, Store, apply::Row, error::StoreError, mail::withdrawals, query, rows::at, size};
use crate::model::file::SharedFile;

/// A stored message that a stand-in replaces.
pub(super) struct Replacement {
    pub(super) room: RoomNo,
    stand_in: Message,
    stored_len: usize,
    /// `None` if the row is damaged.
    pub(super) original: Option<Message>,
}

/// Returns what the erasures among new rows have yet to replace.
pub(super) fn replacements(conn: &Connection, inserted: &[&Row<'_>]) -> Result<Vec<Replacement>, StoreError> {
    let mut replacements = Vec::new();
    for row in inserted {
        let Some(stand_in) = row.message.stand_in() else { continue };
        forget_set_aside(conn, row.room, &stand_in.key())?;
        replacements.extend(Replacement::read(conn, row.room, stand_in)?);
    }
    // Two devices may have erased the same message.
    replacements.sort_by_key(Replacement::location);
    replacements.dedup_by_key(|replacement| replacement.location());
    Ok(replacements)
}

/// Makes sure that an erasure and its stand-in both have their rows. A repair may have found only one, or the original.
/// The room's derived data must be rewritten afterwards.
pub(super) fn restore(conn: &Connection, room: RoomNo, erasure: &Message) -> Result<(), StoreError> {
    let Some(stand_in) = erasure.stand_in() else { return Ok(()) };
    forget_set_aside(conn, room, &stand_in.key())?;
    for message in [erasure, &stand_in] {
        // The repair marks the own messages.
        let row =
            Row { room, message, own: false, arrived_ms: message.time().millis(), late: false, is_outgoing: false };
        row.insert(&mut *conn.prepare_cached(Row::INSERT)?)?;
    }
    if let Some(replacement) = Replacement::read(conn, room, stand_in)? {
        replacement.write(conn)?;
    }
    Ok(())
}

/// A damaged copy may still have the text.
fn forget_set_aside(conn: &Connection, room: RoomNo, key: &Key) -> Result<(), StoreError> {
    conn.prepare_cached("DELETE FROM set_aside WHERE room = ? AND time = ? AND id = ?")?.execute(at(room, key))?;
    Ok(())
}

impl Replacement {
    /// Returns `None` if the row has a stand-in already.
    fn read(conn: &Connection, room: RoomNo, stand_in: Message) -> Result<Option<Self>, StoreError> {
        let key = stand_in.key();
        let Some(bytes) = query::bytes(conn, room, &key)? else { return Ok(None) };
        let original = Message::decode(&bytes).ok().and_then(|message| message.for_key(&key));
        if original.as_ref().is_some_and(Message::is_stand_in) {
            return Ok(None);
        }
        Ok(Some(Self { room, stand_in, stored_len: bytes.len(), original }))
    }

    fn location(&self) -> (RoomNo, Key) {
        (self.room, self.stand_in.key())
    }

    pub(super) fn write(&self, conn: &Connection) -> Result<(), StoreError> {
        let Self { room, stand_in, stored_len, original } = self;
        let key = stand_in.key();
        let (number, time, id) = at(*room, &key);

        let growth = stand_in.bytes().len() as i64 - *stored_len as i64;
        let overwrite =
            "UPDATE message SET bytes = ?, body_at = ? WHERE room = ? AND time = ? AND id = ? RETURNING own";
        let is_own = size::changing(conn, *room, stand_in.author(), growth, || {
            let values = params![stand_in.bytes(), stand_in.body_at() as i64, number, time, id];
            Ok(conn.prepare_cached(overwrite)?.query_row(values, |row| Ok(row.get(0) == Ok(true)))?)
        })?;

        if let Some(file) = original.as_ref().and_then(SharedFile::of) {
            let note = "INSERT OR IGNORE INTO erased_file VALUES (?, ?)";
            conn.prepare_cached(note)?.execute(params![number, file.content().to_bytes()])?;
        }
        if is_own {
            due::forget(conn, *room, &key)?;
            withdrawals::enqueue_if_sent(conn, *room, key)?;
        }
        if is_own && stand_in.kind() == kind::ENVELOPE {
            withdrawals::unseal(conn, (*room, key))?;
        }
        Ok(())
    }
}

impl Store {
    /// Whether the manifest of a file with this content was erased here.
    pub(crate) async fn is_file_erased(&self, room: RoomNo, content: ContentId) -> Result<bool, StoreError> {
        self.on_reader(move |conn| {
            let mut find = conn.prepare_cached("SELECT 1 FROM erased_file WHERE room = ? AND content = ?")?;
            Ok(find.query_row(params![room.0, content.to_bytes()], |_| Ok(())).optional()?.is_some())
        })
        .await
    }
}
