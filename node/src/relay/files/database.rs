//! The sealed parts of files, in SQLite.
//!
//! The invariant: a whole file is on disk. Only the commit that completes a file waits for the disk. That covers the earlier
//! commits, because they precede it in the write-ahead log.

use std::{fs::OpenOptions, io, path::Path};

use distchat_crdt::relay::Tag;
use rusqlite::{Connection, ErrorCode, OptionalExtension, params};
use thiserror::Error;

use crate::{
    net::relay::wire::{MAX_PART_EXTRA, PART_LEN, Part, part_count},
    util::{durable, private},
};

/// What a part counts for beside its bytes: its row, its entry in the index, and the unused ends of pages.
const PART_OVERHEAD: u64 = 640;
/// How many evicted files are remembered. They take about 12 MB.
const MAX_EVICTED: i64 = 100_000;
/// For how long after its expiry a file is remembered. By then, its sender no longer offers it.
const REMEMBER_SECS: u64 = 30 * 24 * 60 * 60;
const VERSION: i64 = 1;
/// SQLite's `user_version` of a database without a schema.
const NEW_DATABASE: i64 = 0;
/// How many pages one commit gives back to the file system. This bounds the write-ahead log.
const SHRINK_PAGES: u64 = 1024;

/// With these settings, deleting a file writes next to nothing, and new parts reuse its pages.
const SETTINGS: &str = "
PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL; PRAGMA fullfsync = ON; PRAGMA secure_delete = FAST;";
/// - `total` has one row: the number of files, and the number and bytes of their parts. The triggers keep it up to date.
/// - `file` has the files, oldest first. `expires` is in seconds since 1970, and `parts` is as in [`StoredFile`].
/// - `evicted` names the whole files that were deleted, early or not. So their senders do not deposit them again.
const SCHEMA: &str = "
BEGIN;
CREATE TABLE total AS SELECT 0 AS files, 0 AS parts, 0 AS bytes;
CREATE TABLE file (
    id INTEGER PRIMARY KEY, tag BLOB NOT NULL, size INTEGER NOT NULL, expires INTEGER NOT NULL, parts INTEGER NOT NULL,
    UNIQUE (tag, size)
);
CREATE INDEX file_expiry ON file (expires);
CREATE TABLE part (file INTEGER NOT NULL, number INTEGER NOT NULL, sealed BLOB NOT NULL, UNIQUE (file, number));
CREATE TABLE evicted (
    id INTEGER PRIMARY KEY, tag BLOB NOT NULL, size INTEGER NOT NULL, expires INTEGER NOT NULL, UNIQUE (tag, size)
);
CREATE INDEX evicted_expiry ON evicted (expires);
CREATE TRIGGER file_added AFTER INSERT ON file BEGIN
    UPDATE total SET files = files + 1;
END;
CREATE TRIGGER part_added AFTER INSERT ON part BEGIN
    UPDATE total SET parts = parts + 1, bytes = bytes + length(NEW.sealed);
END;
CREATE TRIGGER file_removed AFTER DELETE ON file BEGIN
    UPDATE total SET files = files - 1,
        parts = parts - (SELECT count(*) FROM part WHERE file = OLD.id),
        bytes = bytes - (SELECT coalesce(sum(length(sealed)), 0) FROM part WHERE file = OLD.id);
    DELETE FROM part WHERE file = OLD.id;
END;
PRAGMA user_version = 1;
COMMIT;";

#[derive(Debug, Error)]
pub(super) enum DatabaseError {
    #[error(transparent)]
    Sqlite(#[from] rusqlite::Error),
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("a newer release has written it")]
    Newer,
}

impl DatabaseError {
    pub(super) fn is_damage(&self) -> bool {
        matches!(self.code(), Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase))
    }

    pub(super) fn is_disk_full(&self) -> bool {
        self.code() == Some(ErrorCode::DiskFull)
    }

    fn code(&self) -> Option<ErrorCode> {
        let Self::Sqlite(error) = self else { return None };
        error.sqlite_error_code()
    }
}

/// How nodes name a file.
#[derive(Clone, Copy)]
pub(super) struct FileName {
    pub(super) tag: Tag,
    pub(super) size: u64,
}

#[derive(Clone, Copy)]
pub(super) struct StoredFile {
    id: i64,
    size: u64,
    /// How many parts are there before the first gap.
    pub(super) parts: u64,
}

impl StoredFile {
    pub(super) fn is_whole(&self) -> bool {
        self.parts == part_count(self.size)
    }
}

/// What a file counts for beside its size, at most.
pub(super) fn overhead(size: u64) -> u64 {
    part_count(size) * (MAX_PART_EXTRA as u64 + PART_OVERHEAD)
}

/// What a part counts for.
pub(super) fn part_cost(part: &[u8]) -> u64 {
    part.len() as u64 + PART_OVERHEAD
}

pub(super) struct Database {
    conn: Connection,
}

impl Database {
    pub(super) fn open(path: &Path) -> Result<Self, DatabaseError> {
        // Create the file before SQLite does, so that only this user can read it.
        private::open(OpenOptions::new().write(true).create(true).truncate(false), path)?;
        let conn = Connection::open(path)?;
        let version: i64 = conn.pragma_query_value(None, "user_version", |row| row.get(0))?;
        match version {
            NEW_DATABASE => conn.execute_batch(&[SETTINGS, SCHEMA].concat())?,
            VERSION => conn.execute_batch(SETTINGS)?,
            _ => return Err(DatabaseError::Newer),
        }
        let database = Self { conn };
        // The last run may have been killed while it waited for the disk.
        database.empty_log()?;
        Ok(database)
    }

    /// Deletes a database that is not open.
    pub(super) fn delete(path: &Path) -> io::Result<()> {
        for extension in ["db", "db-wal", "db-shm"] {
            durable::remove(&path.with_extension(extension))?;
        }
        Ok(())
    }

    fn empty_log(&self) -> rusqlite::Result<()> {
        self.conn.execute_batch("PRAGMA wal_checkpoint(TRUNCATE)")
    }

    /// Says whether the following commits wait for the disk.
    fn set_durable(&self, is_durable: bool) -> rusqlite::Result<()> {
        self.conn.execute_batch(if is_durable { "PRAGMA synchronous = FULL" } else { "PRAGMA synchronous = NORMAL" })
    }

    fn number(&self, query: &str) -> rusqlite::Result<u64> {
        let number: i64 = self.conn.prepare_cached(query)?.query_row([], |row| row.get(0))?;
        Ok(number.try_into().unwrap_or(0))
    }

    pub(super) fn file_count(&self) -> rusqlite::Result<u64> {
        self.number("SELECT files FROM total")
    }

    /// What all parts count for.
    pub(super) fn used_bytes(&self) -> rusqlite::Result<u64> {
        Ok(self.number("SELECT bytes FROM total")? + self.number("SELECT parts FROM total")? * PART_OVERHEAD)
    }

    /// The space of deleted files that [`Self::shrink`] has yet to give back.
    pub(super) fn spare_bytes(&self) -> rusqlite::Result<u64> {
        Ok(self.number("PRAGMA freelist_count")? * self.number("PRAGMA page_size")?)
    }

    /// Looks for a file that has not expired.
    pub(super) fn find(&self, now_secs: u64, name: FileName) -> rusqlite::Result<Option<StoredFile>> {
        let query = "SELECT id, parts FROM file WHERE tag = ? AND size = ? AND expires > ?";
        let mut statement = self.conn.prepare_cached(query)?;
        let found = statement.query_row(params![name.tag.0, name.size.cast_signed(), now_secs.cast_signed()], |row| {
            let parts: i64 = row.get(1)?;
            Ok(StoredFile { id: row.get(0)?, size: name.size, parts: parts.cast_unsigned() })
        });
        found.optional()
    }

    /// Adds a file without parts.
    pub(super) fn add_file(&self, name: FileName, expires_secs: u64) -> rusqlite::Result<StoredFile> {
        self.set_durable(false)?;
        let mut statement = self.conn.prepare_cached("INSERT INTO file VALUES (NULL, ?, ?, ?, 0)")?;
        let id = statement.insert(params![name.tag.0, name.size.cast_signed(), expires_secs.cast_signed()])?;
        Ok(StoredFile { id, size: name.size, parts: 0 })
    }

    pub(super) fn has_part(&self, file: StoredFile, number: u64) -> rusqlite::Result<bool> {
        let mut statement = self.conn.prepare_cached("SELECT 1 FROM part WHERE file = ? AND number = ?")?;
        statement.exists([file.id, number.cast_signed()])
    }

    pub(super) fn part(&self, file: StoredFile, number: u64) -> rusqlite::Result<Option<Part>> {
        let mut statement = self.conn.prepare_cached("SELECT sealed FROM part WHERE file = ? AND number = ?")?;
        let sealed: Option<Vec<u8>> =
            statement.query_row([file.id, number.cast_signed()], |row| row.get(0)).optional()?;
        Ok(sealed.map(Part::cut))
    }

    /// Adds a part that the file lacks. Returns the file as it is then.
    pub(super) fn add_part(&self, mut file: StoredFile, number: u64, part: &[u8]) -> rusqlite::Result<StoredFile> {
        while file.parts == number || self.has_part(file, file.parts)? {
            file.parts += 1;
        }
        self.set_durable(file.is_whole())?;
        let mut insert = self.conn.prepare_cached("INSERT INTO part VALUES (?, ?, ?)")?;
        let mut update = self.conn.prepare_cached("UPDATE file SET parts = ? WHERE id = ?")?;
        let transaction = self.conn.unchecked_transaction()?;
        insert.execute(params![file.id, number.cast_signed(), part])?;
        update.execute([file.parts.cast_signed(), file.id])?;
        transaction.commit()?;
        Ok(file)
    }

    /// Deletes the oldest file other than `spared`. Returns false if there is none.
    pub(super) fn remove_oldest(&self, spared: Option<StoredFile>) -> rusqlite::Result<bool> {
        let mut select = self.conn.prepare_cached("SELECT id FROM file WHERE id IS NOT ? ORDER BY id LIMIT 1")?;
        let oldest: Option<i64> = select.query_row([spared.map(|file| file.id)], |row| row.get(0)).optional()?;
        match oldest {
            Some(id) => self.remove_where("id = ?", id),
            None => Ok(false),
        }
    }

    /// Deletes files, and remembers the whole ones. Returns whether there were any.
    fn remove_where(&self, condition: &'static str, value: i64) -> rusqlite::Result<bool> {
        let whole =
            format!("SELECT NULL, tag, size, expires FROM file WHERE {condition} AND parts * {PART_LEN} >= size");
        let transaction = self.conn.unchecked_transaction()?;
        transaction.execute(&format!("INSERT OR REPLACE INTO evicted {whole}"), [value])?;
        transaction.execute("DELETE FROM evicted WHERE id <= (SELECT max(id) FROM evicted) - ?", [MAX_EVICTED])?;
        let removed = transaction.execute(&format!("DELETE FROM file WHERE {condition}"), [value])?;
        transaction.commit()?;
        Ok(removed > 0)
    }

    /// Whether the relay has had all of a file. That includes one which has expired, and is not deleted yet.
    pub(super) fn was_whole(&self, name: FileName) -> rusqlite::Result<bool> {
        let query = "SELECT 1 FROM evicted WHERE tag = ?1 AND size = ?2
            UNION ALL SELECT 1 FROM file WHERE tag = ?1 AND size = ?2 AND parts = ?3";
        let mut statement = self.conn.prepare_cached(query)?;
        statement.exists(params![name.tag.0, name.size.cast_signed(), part_count(name.size).cast_signed()])
    }

    /// Returns whether any file had expired.
    pub(super) fn remove_expired(&self, now_secs: u64) -> rusqlite::Result<bool> {
        let forgotten_secs = now_secs.saturating_sub(REMEMBER_SECS);
        self.conn.prepare_cached("DELETE FROM evicted WHERE expires <= ?")?.execute([forgotten_secs.cast_signed()])?;
        self.remove_where("expires <= ?", now_secs.cast_signed())
    }

    /// Gives the space of deleted files back, so that neither the database nor its log has their bytes.
    pub(super) fn shrink(&self) -> rusqlite::Result<()> {
        let steps = self.number("PRAGMA freelist_count")?.div_ceil(SHRINK_PAGES);
        for _ in 0..steps {
            let mut statement = self.conn.prepare(&format!("PRAGMA incremental_vacuum({SHRINK_PAGES})"))?;
            // Each row frees one page.
            let mut rows = statement.query([])?;
            while rows.next()?.is_some() {}
        }
        self.empty_log()
    }
}
