//! The index as a database: which messages it has taken in, and their words.
//!
//! One transaction takes in a message completely: its entry, its words, and its room's tally. So after any crash the
//! tally matches the entries, and no message has been taken in twice or in part. Messages without text are taken in as
//! well, without words. Otherwise nobody would know whether they had been looked at.
//!
//! Erased words are overwritten: FTS5 takes them out of its pages, SQLite zeroes free space, and the log is emptied.

use std::{path::Path, time::Duration};

use distchat_crdt::{Key, MessageId, Timestamp};
use rusqlite::{Connection, ErrorCode, OpenFlags, OptionalExtension, Row, Transaction, TransactionBehavior, params};

use super::{history::Text, places::Runs, tokens};
use crate::store::{RoomNo, schema};
use crate::util::durable;

/// Marks the file as an index of this program ("DChs").
const APPLICATION: i64 = 0x4443_6873;
/// An index of any other version is built anew.
pub(super) const VERSION: i64 = 4;

/// An entry's [place](super::places) is its time, unless that was taken. Only then is its column `time` set, and the entry
/// in the index `moved`.
///
/// The texts are in the history, and results are not ranked, so FTS5 stores neither texts nor their lengths. It does store
/// the position of each word: `don't` is two adjacent words. It gets text that is split into tokens already.
const SCHEMA: &str = "
CREATE TABLE room (
    no INTEGER PRIMARY KEY,
    name TEXT NOT NULL,
    count INTEGER NOT NULL,
    sum INTEGER NOT NULL
);
CREATE TABLE entry (
    place INTEGER PRIMARY KEY,
    room INTEGER NOT NULL,
    time INTEGER,
    id BLOB NOT NULL
);
CREATE UNIQUE INDEX moved ON entry (room, time, id) WHERE time IS NOT NULL;
CREATE VIRTUAL TABLE line USING fts5(
    text, content = '', columnsize = 0, tokenize = 'ascii tokenchars ''@#$+<=>|~'''
);
INSERT INTO line (line, rank) VALUES ('secure-delete', 1);
";

/// The newest entries with these words, from a place downwards. FTS5 returns rows in descending order by itself, so
/// nothing is sorted.
pub(super) const FIND: &str = "SELECT entry.place, entry.room, coalesce(entry.time, entry.place), entry.id
    FROM line CROSS JOIN entry ON entry.place = line.rowid
    WHERE line MATCH ?1 AND line.rowid BETWEEN ?2 AND ?3 ORDER BY line.rowid DESC LIMIT ?4";
/// The same without any words.
const ALL: &str = "SELECT place, room, coalesce(time, place), id
    FROM entry WHERE place BETWEEN ?2 AND ?3 ORDER BY place DESC LIMIT ?4";
const INSERT: &str = "INSERT INTO line (rowid, text) VALUES (?, ?)";
const DELETE: &str = "INSERT INTO line (line, rowid, text) VALUES ('delete', ?, ?)";
const AT: &str = "SELECT room, time, id FROM entry WHERE place = ?";
pub(super) const MOVED: &str = "SELECT place FROM entry INDEXED BY moved WHERE room = ? AND time = ? AND id = ?";

/// The number of a room's messages, and a sum over their ids. The sum tells sets of the same size apart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Tally {
    pub(super) count: u64,
    sum: u64,
}

impl Tally {
    /// Reads a row that begins with count and sum.
    fn read(row: &Row<'_>) -> rusqlite::Result<Self> {
        Ok(Self { count: row.get::<_, i64>(0)?.cast_unsigned(), sum: row.get::<_, i64>(1)?.cast_unsigned() })
    }

    pub(super) fn add(&mut self, id: &MessageId) {
        self.count += 1;
        let part = id.0.first_chunk().map_or(0, |part| u64::from_le_bytes(*part));
        self.sum = self.sum.wrapping_add(part);
    }
}

/// A message that was found in the index.
#[derive(Clone, Copy, Debug)]
pub(super) struct IndexEntry {
    pub(super) place: i64,
    pub(super) room: RoomNo,
    pub(super) key: Key,
}

/// The open index.
#[derive(Debug)]
pub(super) struct Index {
    conn: Connection,
    runs: Runs,
    /// The log is SQLite's write-ahead log.
    log_may_have_erased_words: bool,
}

impl Index {
    /// Opens the index, or creates it. An index that cannot be used is replaced. With `None` it is in memory.
    pub(super) fn open(path: Option<&Path>) -> rusqlite::Result<Self> {
        let conn = match path {
            None => {
                let conn = Connection::open_in_memory()?;
                prepare(&conn)?;
                conn
            }
            Some(path) => open_file(path).or_else(|error| {
                let is_earlier_version = error.sqlite_error_code() == Some(ErrorCode::SchemaChanged);
                if !is_earlier_version {
                    tracing::warn!(path = %path.display(), %error, "the search index cannot be used: rebuilding it");
                }
                remove(path);
                open_file(path)
            })?,
        };
        // The last run may have been killed after it had erased words.
        Ok(Self { conn, runs: Runs::default(), log_may_have_erased_words: true })
    }

    /// Returns the number, the name and the tally of each room in the index.
    pub(super) fn rooms(&self) -> rusqlite::Result<Vec<(RoomNo, String, Tally)>> {
        let mut statement = self.conn.prepare_cached("SELECT count, sum, no, name FROM room")?;
        statement.query_map([], |row| Ok((RoomNo(row.get(2)?), row.get(3)?, Tally::read(row)?)))?.collect()
    }

    /// Returns those of the keys that have not been taken in, in the same order.
    pub(super) fn missing(&self, room: RoomNo, keys: impl IntoIterator<Item = Key>) -> rusqlite::Result<Vec<Key>> {
        // Without a transaction, each lookup locks and unlocks the file.
        let _reading = self.conn.unchecked_transaction()?;
        let mut at = self.conn.prepare_cached(AT)?;
        let mut moved = self.conn.prepare_cached(MOVED)?;
        let mut missing = Vec::new();
        for key in keys {
            let time = key.time.0.cast_signed();
            let is_this_message = |row: &Row<'_>| -> rusqlite::Result<bool> {
                let entry_room = RoomNo(row.get(0)?);
                let was_moved_here = row.get_ref(1)? != rusqlite::types::ValueRef::Null;
                let entry_id = MessageId(row.get(2)?);
                Ok(entry_room == room && entry_id == key.id && !was_moved_here)
            };
            let taken_in = match at.query_row([time], is_this_message).optional()? {
                // Its place is free. A message is moved elsewhere only if its place is taken.
                None => false,
                Some(true) => true,
                // Another message has its place.
                Some(false) => moved.exists(params![room.0, time, key.id.0])?,
            };
            if !taken_in {
                missing.push(key);
            }
        }
        Ok(missing)
    }

    /// Takes in messages, each with its document. They must be missing from the index, and ascend. Returns the room's new
    /// tally.
    pub(super) fn take_in(&mut self, room: RoomNo, name: &str, messages: &[Text]) -> rusqlite::Result<Tally> {
        let tx = Transaction::new_unchecked(&self.conn, TransactionBehavior::Immediate)?;
        let read = "SELECT count, sum FROM room WHERE no = ?";
        let mut tally = tx.prepare_cached(read)?.query_row([room.0], Tally::read).optional()?.unwrap_or_default();

        let mut lines = Vec::with_capacity(messages.len());
        let mut insert_at_time = tx.prepare_cached("INSERT OR IGNORE INTO entry VALUES (?, ?, NULL, ?)")?;
        let mut insert_moved = tx.prepare_cached("INSERT INTO entry VALUES (?, ?, ?, ?)")?;
        for Text { key: Key { time, id }, document, .. } in messages {
            let mut place = time.0.cast_signed();
            let is_place_taken = insert_at_time.execute(params![place, room.0, id.0])? == 0;
            if is_place_taken {
                place = self.runs.take(&tx, place)?;
                insert_moved.execute(params![place, room.0, time.0.cast_signed(), id.0])?;
            }
            tally.add(id);
            if let Some(text) = document {
                lines.push((place, text));
            }
        }
        drop((insert_at_time, insert_moved));

        // FTS5 buffers rows in memory as long as they ascend.
        lines.sort_unstable();
        let mut insert = tx.prepare_cached(INSERT)?;
        for (place, text) in lines {
            insert.execute(params![place, text])?;
        }
        drop(insert);
        let room = params![room.0, name, tally.count.cast_signed(), tally.sum.cast_signed()];
        tx.prepare_cached("INSERT OR REPLACE INTO room VALUES (?, ?, ?, ?)")?.execute(room)?;
        tx.commit()?;
        Ok(tally)
    }

    /// Returns the place of a message, if the index has its words.
    pub(super) fn place_of_words(&self, room: RoomNo, key: Key) -> rusqlite::Result<Option<i64>> {
        let time = key.time.0.cast_signed();
        let moved = self.conn.prepare_cached(MOVED)?.query_row(params![room.0, time, key.id.0], |row| row.get(0));
        let place = moved.optional()?.unwrap_or(time);
        // Every document has its room's token, so this finds any entry that has words.
        let there = self.find(&format!("\"{}\"", tokens::of_room(room)), (place, place), 1)?;
        Ok(there.iter().any(|entry| entry.key == key).then_some(place))
    }

    /// Removes the words at a place. FTS5 stores no texts, so it needs the document again. The entry stays.
    pub(super) fn erase(&mut self, place: i64, document: &str) -> rusqlite::Result<()> {
        self.log_may_have_erased_words = true;
        let document = self.without_name(place, document)?.unwrap_or(document);
        self.conn.prepare_cached(DELETE)?.execute(params![place, document]).map(drop)
    }

    /// Adds the name of a file to its new caption, if that was taken in before the file had arrived.
    pub(super) fn add_name(&mut self, place: i64, document: &str) -> rusqlite::Result<()> {
        let Some(caption) = self.without_name(place, document)? else { return Ok(()) };
        let tx = Transaction::new_unchecked(&self.conn, TransactionBehavior::Immediate)?;
        tx.execute(DELETE, params![place, caption])?;
        tx.execute(INSERT, params![place, document])?;
        tx.commit()
    }

    /// Returns the document without the name of its file, if it was taken in without the name.
    fn without_name<'a>(&self, place: i64, document: &'a str) -> rusqlite::Result<Option<&'a str>> {
        let Some(caption) = tokens::without_name(document) else { return Ok(None) };
        Ok(if self.has_name(place)? { None } else { Some(caption) })
    }

    /// Whether the words at a place include the name of a file.
    pub(super) fn has_name(&self, place: i64) -> rusqlite::Result<bool> {
        let with_name = self.find(&format!("\"{}\"", tokens::NAME), (place, place), 1)?;
        Ok(!with_name.is_empty())
    }

    /// Empties the write-ahead log, if it may have words that were erased.
    pub(super) fn clear_log(&mut self) -> rusqlite::Result<()> {
        if self.log_may_have_erased_words {
            // The first column says whether a reader has prevented it.
            self.log_may_have_erased_words =
                self.conn.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get(0))?;
        }
        Ok(())
    }

    /// Returns the newest entries between two places that match a query of FTS5. All match an empty one.
    pub(super) fn find(
        &self,
        terms: &str,
        (first, last): (i64, i64),
        limit: usize,
    ) -> rusqlite::Result<Vec<IndexEntry>> {
        let mut statement = self.conn.prepare_cached(if terms.is_empty() { ALL } else { FIND })?;
        let limit = i64::try_from(limit).unwrap_or(i64::MAX);
        let rows = statement.query_map(params![terms, first, last, limit], |row| {
            let key = Key { time: Timestamp(row.get::<_, i64>(2)?.cast_unsigned()), id: MessageId(row.get(3)?) };
            Ok(IndexEntry { place: row.get(0)?, room: RoomNo(row.get(1)?), key })
        })?;
        rows.collect()
    }
}

/// Deletes the index's files. If one cannot be deleted, opening the index again will show it.
pub(super) fn remove(path: &Path) {
    for end in ["", "-wal", "-shm"] {
        let mut file = path.as_os_str().to_owned();
        file.push(end);
        if let Err(error) = durable::remove(file.as_ref()) {
            tracing::warn!(?file, %error, "a file of the search index cannot be removed");
        }
    }
}

fn open_file(path: &Path) -> rusqlite::Result<Connection> {
    schema::create_private(path).map_err(|error| failure(rusqlite::ffi::SQLITE_CANTOPEN, &error.to_string()))?;
    let conn = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX)?;
    conn.busy_timeout(Duration::from_secs(10))?;
    // A power failure may undo the last transactions, but never a part of one, and comparing tallies finds what is
    // missing. So only checkpoints wait for the disk.
    conn.execute_batch(
        "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA journal_size_limit = 16777216;",
    )?;
    conn.pragma_update(None, "secure_delete", true)?;
    prepare(&conn)?;
    Ok(conn)
}

/// Creates the tables of a new index, or checks that those of an existing one are as this program creates them.
fn prepare(conn: &Connection) -> rusqlite::Result<()> {
    conn.execute_batch("PRAGMA cache_size = -4096; PRAGMA temp_store = MEMORY; PRAGMA trusted_schema = OFF;")?;
    conn.set_prepared_statement_cache_capacity(32);
    let number = |name| conn.pragma_query_value(None, name, |row| row.get::<_, i64>(0));
    let application = number("application_id")?;
    let version = number("user_version")?;
    let tables: i64 = conn.query_row("SELECT count(*) FROM sqlite_schema", [], |row| row.get(0))?;
    if tables == 0 {
        let tx = conn.unchecked_transaction()?;
        tx.execute_batch(SCHEMA)?;
        tx.pragma_update(None, "application_id", APPLICATION)?;
        tx.pragma_update(None, "user_version", VERSION)?;
        tx.commit()
    } else if application == APPLICATION && version == VERSION {
        // Fails if a table is missing.
        conn.prepare("SELECT 1 FROM room, entry INDEXED BY moved, line WHERE entry.time = 1 AND entry.room = 1")
            .map(drop)
    } else if application == APPLICATION && version < VERSION {
        Err(failure(rusqlite::ffi::SQLITE_SCHEMA, "it is of an earlier version"))
    } else {
        Err(failure(rusqlite::ffi::SQLITE_NOTADB, "it belongs to another version or program"))
    }
}

fn failure(code: i32, detail: &str) -> rusqlite::Error {
    rusqlite::Error::SqliteFailure(rusqlite::ffi::Error::new(code), Some(detail.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Index {
        pub(in crate::store::search) fn sql(&self, script: &str) {
            self.conn.execute_batch(script).unwrap();
        }
    }

    /// A word in every line is found as quickly as a rare one.
    #[test]
    fn queries_need_no_sorting() {
        let index = Index::open(None).unwrap();
        for (query, expect) in [(FIND, "VIRTUAL TABLE INDEX"), (FIND, "USING INTEGER PRIMARY KEY"), (MOVED, "moved")] {
            let mut statement = index.conn.prepare(&format!("EXPLAIN QUERY PLAN {query}")).unwrap();
            let parameters = vec!["1"; statement.parameter_count()];
            let plan = statement.query_map(rusqlite::params_from_iter(parameters), |row| row.get(3));
            let plan: Vec<String> = plan.unwrap().map(Result::unwrap).collect();
            assert!(plan.iter().any(|step| step.contains(expect)), "{plan:?} for {query}");
            assert!(!plan.iter().any(|step| step.contains("TEMP B-TREE")), "{plan:?} for {query}");
        }
    }
}
