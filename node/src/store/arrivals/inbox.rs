//! The keys of the lines that may concern the user, and how far the arrival log was searched for them.

use std::collections::BTreeSet;

use distchat_crdt::{KEY_LEN, Key, kind::REPLY};
use rusqlite::{OptionalExtension, Transaction, TransactionBehavior, params};

use super::Position;
use crate::store::{
    RoomNo, Store, StoreError,
    layout::TARGET,
    rows::{at, collect, read_key},
};

/// How many entries a room keeps in any case: the newest.
pub(crate) const MAX_ENTRIES: usize = 1000;
/// How many it keeps while they are recent and not marked as read, so that a long thread does not push out a mention.
const MAX_RECENT_ENTRIES: i64 = 5000;
/// An entry is recent if it is at most this much older than the room's newest.
const RECENT_MS: i64 = 30 * 24 * 60 * 60 * 1000;
/// How many [pending](Mark::Pending) entries a room keeps in addition.
pub(crate) const MAX_PENDING: usize = 128;

/// Whether an entry is read. The column `mark` has these numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mark {
    /// The room's position in the inbox decides.
    None = 0,
    /// The line arrived when the user had already read past its place. It is unread until it has been on a screen.
    Missed = 1,
    Read = 2,
    /// The user has marked the line as unread.
    Unread = 3,
    /// It is not known yet whether the line concerns the user, so the line is not listed.
    Pending = 4,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct InboxEntry {
    pub(crate) key: Key,
    /// Its place in the inbox: when it was written, or when it arrived if that was late.
    pub(crate) at_ms: u64,
    pub(crate) mark: Mark,
}

impl InboxEntry {
    /// `position` is the room's position in the inbox. Without one, an unmarked entry counts as read.
    pub(crate) fn is_unread(&self, position: Option<Key>) -> bool {
        match self.mark {
            Mark::None => position.is_some_and(|read| self.key > read),
            Mark::Read => false,
            Mark::Missed | Mark::Unread | Mark::Pending => true,
        }
    }
}

impl Store {
    pub(crate) async fn inbox(&self, room: RoomNo) -> Result<Vec<InboxEntry>, StoreError> {
        self.cached(move |conn| {
            let rows: Vec<_> = collect(conn, "SELECT time, id, at, mark FROM inbox WHERE room = ?", [room.0], |row| {
                let at_ms = row.get::<_, i64>(2).unwrap_or(0).cast_unsigned();
                let number = row.get(3).unwrap_or(0);
                let mark = [Mark::Missed, Mark::Read, Mark::Unread, Mark::Pending]
                    .into_iter()
                    .find(|mark| *mark as u8 == number);
                Ok(read_key(row).ok().map(|key| InboxEntry { key, at_ms, mark: mark.unwrap_or(Mark::None) }))
            })?;
            Ok(rows.into_iter().flatten().collect())
        })
        .await
    }

    /// Returns the entries that are replies, each with the key of the line that it answers.
    pub(crate) async fn inbox_replies(&self, room: RoomNo) -> Result<Vec<(Key, Key)>, StoreError> {
        self.cached(move |conn| {
            // CROSS JOIN makes SQLite begin with the inbox, which is small.
            let query = format!(
                "SELECT time, id, {TARGET} FROM inbox CROSS JOIN message USING (room, time, id)
                WHERE room = ? AND kind = {REPLY}"
            );
            let rows: Vec<_> = collect(conn, &query, [room.0], |row| {
                let answered = row.get::<_, [u8; KEY_LEN]>(2).ok().map(|bytes| Key::from_bytes(&bytes));
                Ok(read_key(row).ok().zip(answered))
            })?;
            Ok(rows.into_iter().flatten().collect())
        })
        .await
    }

    pub(crate) async fn inbox_position(&self, room: RoomNo) -> Result<Option<Position>, StoreError> {
        self.on_reader(move |conn| {
            let mut statement = conn.prepare_cached("SELECT no, stamp FROM inbox_scan WHERE room = ?")?;
            let found = statement.query_row([room.0], |row| Ok(row.try_into().ok())).optional()?;
            Ok(found.flatten().map(|(number, stamp)| Position { number, stamp }))
        })
        .await
    }

    /// Adds the entries that were found in the arrival log up to `end`. All earlier pending entries are deleted.
    ///
    /// Returns the keys of the new entries that are not pending.
    pub(crate) async fn extend_inbox(
        &self,
        room: RoomNo,
        entries: Vec<InboxEntry>,
        end: Position,
    ) -> Result<BTreeSet<Key>, StoreError> {
        self.on_writer(move |conn| {
            let tx = Transaction::new_unchecked(conn, TransactionBehavior::Immediate)?;
            let mut new = BTreeSet::new();
            let pending = Mark::Pending as i64;
            tx.execute("DELETE FROM inbox WHERE room = ? AND mark = ?", [room.0, pending])?;
            for InboxEntry { key, at_ms, mark } in &entries {
                let (room, time, id) = at(room, key);
                let mut insert = tx.prepare_cached("INSERT OR IGNORE INTO inbox VALUES (?, ?, ?, ?, ?)")?;
                let inserted = insert.execute(params![room, time, id, at_ms.cast_signed(), *mark as u8])?;
                if inserted > 0 && *mark != Mark::Pending {
                    new.insert(*key);
                }
            }
            // Keeps the newest `?2` entries, and all that are pending. To SQLite, a limit of -1 means none.
            let prune = "DELETE FROM inbox WHERE room = ?1 AND (time, id) IN
                (SELECT time, id FROM inbox WHERE room = ?1 AND mark <> ?3 ORDER BY at DESC, time DESC LIMIT -1 OFFSET ?2)";
            let is_dispensable = "mark = ?4 OR at < (SELECT max(at) FROM inbox WHERE room = ?1) - ?5";
            let prune_dispensable = format!("{prune} AND ({is_dispensable})");
            tx.execute(&prune_dispensable, [room.0, MAX_ENTRIES as i64, pending, Mark::Read as i64, RECENT_MS])?;
            tx.execute(prune, [room.0, MAX_RECENT_ENTRIES, pending])?;
            tx.execute("INSERT OR REPLACE INTO inbox_scan VALUES (?, ?, ?)", [room.0, end.number, end.stamp])?;
            tx.commit()?;
            Ok(new)
        })
        .await
    }

    pub(crate) async fn mark_inbox(&self, room: RoomNo, keys: Vec<Key>, mark: Mark) -> Result<(), StoreError> {
        self.on_writer(move |conn| {
            let tx = Transaction::new_unchecked(conn, TransactionBehavior::Immediate)?;
            for (room, time, id) in keys.iter().map(|key| at(room, key)) {
                let update = "UPDATE inbox SET mark = ? WHERE room = ? AND time = ? AND id = ?";
                tx.prepare_cached(update)?.execute(params![mark as u8, room, time, id])?;
            }
            Ok(tx.commit()?)
        })
        .await
    }
}
