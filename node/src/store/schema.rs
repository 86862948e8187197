//! Opening a history: connection settings, tables, and versions of the schema.

use std::{
    collections::BTreeMap,
    fs::OpenOptions,
    path::Path,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use rusqlite::{Connection, OpenFlags, TransactionBehavior, config::DbConfig};

use super::error::StoreError;
use crate::util::private;

/// Marks the file as a history of this program ("DCht"), for `file` and for our own check.
const APPLICATION: i64 = 0x4443_6874;

/// One script for each version, in order. A script that was released is never edited; changes go into a new one. No two
/// versions have the same schema, so [`version_of`] can recognise one whose number was damaged.
///
/// The numbers in the scripts:
///
/// | SQL | Means |
/// | --- | --- |
/// | `substr(bytes, 39, 32)` | the author's key |
/// | `length(bytes) - 66` | the end of the body, which the signature and its CBOR header follow |
/// | `substr(bytes, body_at + 1, 40)` | the key of the message that a reply, a reaction or an edit refers to |
/// | `40 * (kind = 3)` | skips that key in a reply, to get to its text |
/// | `time >> 16` | milliseconds since 1970, without the clock's counter |
/// | `kind` | 0 text, 1 nick, 2 action, 3 reply, 4 reaction, 5 topic, 6 edit, 8 envelope: see [`distchat_crdt::kind`] |
pub(super) const VERSIONS: [&str; 15] = [V1, V2, V3, V4, V5, V6, V7, V8, V9, V10, V11, V12, V13, V14, V15];
/// The version of the newest schema, which is also that of the whole profile: see `node/migrate/`.
pub(crate) const SCHEMA_VERSION: u32 = VERSIONS.len() as u32;
const NEWEST: i32 = VERSIONS.len() as i32;

/// The first tables.
///
/// - `room` gives each room its number, `no`, which the column `room` of the other tables has.
/// - `message` has each message's `bytes` under its key, `time` and `id`. `body_at` is the offset of the body, `own` says
///   whether the profile's author wrote it, and `arrived` is in milliseconds since 1970. WITHOUT ROWID reads ranges three
///   times as fast as a rowid and an index.
/// - `head` lists the messages to which no other refers.
/// - `claim` lists who refers to a message that is not held. `vouched_seq` is the sequence number that the message must
///   have if the reference is a `prev`, and otherwise -1.
/// - `author` has the `ranges` of sequence numbers that are held of each author, encoded as in `authors/ranges.rs`.
/// - `chat` is for users' own queries.
const V1: &str = "
CREATE TABLE room (
    no INTEGER PRIMARY KEY,
    name TEXT NOT NULL UNIQUE,
    id BLOB NOT NULL
);
CREATE TABLE message (
    room INTEGER NOT NULL,
    time INTEGER NOT NULL,
    id BLOB NOT NULL,
    kind INTEGER NOT NULL,
    seq INTEGER NOT NULL,
    body_at INTEGER NOT NULL,
    own INTEGER NOT NULL,
    arrived INTEGER NOT NULL,
    bytes BLOB NOT NULL,
    PRIMARY KEY (room, time, id)
) WITHOUT ROWID;
CREATE INDEX message_own ON message (room, own, substr(bytes, 39, 32), time, id, seq) WHERE own = 1;
CREATE INDEX message_nick ON message (room, substr(bytes, 39, 32), time, id) WHERE kind = 1;
CREATE TABLE head (
    room INTEGER NOT NULL,
    time INTEGER NOT NULL,
    id BLOB NOT NULL,
    PRIMARY KEY (room, time, id)
) WITHOUT ROWID;
CREATE TABLE claim (
    room INTEGER NOT NULL,
    time INTEGER NOT NULL,
    id BLOB NOT NULL,
    author BLOB NOT NULL,
    vouched_seq INTEGER NOT NULL,
    PRIMARY KEY (room, time, id, author, vouched_seq)
) WITHOUT ROWID;
CREATE TABLE author (
    room INTEGER NOT NULL,
    author BLOB NOT NULL,
    forked INTEGER NOT NULL,
    count INTEGER NOT NULL,
    ranges BLOB NOT NULL,
    PRIMARY KEY (room, author)
) WITHOUT ROWID;
CREATE VIEW chat AS
SELECT
    room.name AS room,
    strftime('%Y-%m-%dT%H:%M:%fZ', (m.time >> 16) / 1000.0, 'unixepoch') AS time,
    lower(hex(substr(m.bytes, 39, 4))) AS author,
    (
        SELECT CAST(substr(n.bytes, n.body_at + 1, length(n.bytes) - 66 - n.body_at) AS TEXT)
        FROM message AS n INDEXED BY message_nick
        WHERE n.kind = 1 AND n.room = m.room AND substr(n.bytes, 39, 32) = substr(m.bytes, 39, 32)
            AND (n.time, n.id) < (m.time, m.id)
        ORDER BY n.time DESC, n.id DESC
        LIMIT 1
    ) AS nick,
    CAST(substr(m.bytes, m.body_at + 1, length(m.bytes) - 66 - m.body_at) AS TEXT) AS text
FROM message AS m JOIN room ON room.no = m.room
WHERE m.kind = 0
ORDER BY m.room, m.time, m.id;
";

/// Adds the key pages, see `keys.rs`. A room without pages gets them when it is next opened.
///
/// They list all keys ten times as fast as an index would, which would also slow down every insertion.
const V2: &str = "
CREATE TABLE key_page (
    room INTEGER NOT NULL,
    time INTEGER NOT NULL,
    id BLOB NOT NULL,
    keys BLOB NOT NULL,
    PRIMARY KEY (room, time, id)
) WITHOUT ROWID;
CREATE TRIGGER message_removed AFTER DELETE ON message BEGIN
    DELETE FROM key_page WHERE room = OLD.room;
END;
CREATE TRIGGER message_moved AFTER UPDATE OF room, time, id ON message BEGIN
    DELETE FROM key_page WHERE room IN (OLD.room, NEW.room);
END;
";

/// Adds reactions, topics, actions and replies, and which messages came late. A room's `frontier` is null unless a
/// catch-up with peers was interrupted; then it is the newest key that had been shown before.
const V3: &str = "
ALTER TABLE message ADD COLUMN late INTEGER NOT NULL DEFAULT 0;
ALTER TABLE room ADD COLUMN frontier BLOB;
CREATE INDEX message_reaction ON message (room, substr(bytes, body_at + 1, 40), time, id) WHERE kind = 4;
CREATE INDEX message_topic ON message (room, time, id) WHERE kind = 5;
DROP VIEW chat;
CREATE VIEW chat AS
SELECT
    room.name AS room,
    strftime('%Y-%m-%dT%H:%M:%fZ', (m.time >> 16) / 1000.0, 'unixepoch') AS time,
    lower(hex(substr(m.bytes, 39, 4))) AS author,
    (
        SELECT CAST(substr(n.bytes, n.body_at + 1, length(n.bytes) - 66 - n.body_at) AS TEXT)
        FROM message AS n INDEXED BY message_nick
        WHERE n.kind = 1 AND n.room = m.room AND substr(n.bytes, 39, 32) = substr(m.bytes, 39, 32)
            AND (n.time, n.id) < (m.time, m.id)
        ORDER BY n.time DESC, n.id DESC
        LIMIT 1
    ) AS nick,
    CAST(substr(m.bytes, m.body_at + 1 + 40 * (m.kind = 3), length(m.bytes) - 66 - m.body_at - 40 * (m.kind = 3)) AS TEXT) AS text,
    CASE m.kind WHEN 0 THEN 'text' WHEN 2 THEN 'action' ELSE 'reply' END AS kind
FROM message AS m JOIN room ON room.no = m.room
WHERE m.kind IN (0, 2, 3)
ORDER BY m.room, m.time, m.id;
";

/// Adds pages for the ranges of authors with many gaps in their sequence numbers, see `authors/`. An author without
/// pages has all ranges in its row.
const V4: &str = "
CREATE TABLE author_page (
    room INTEGER NOT NULL,
    author BLOB NOT NULL,
    first INTEGER NOT NULL,
    ranges BLOB NOT NULL,
    PRIMARY KEY (room, author, first)
) WITHOUT ROWID;
";

/// Adds how many bytes of messages each author has, see `size.rs`; null if that is not known.
const V5: &str = "
ALTER TABLE author ADD COLUMN bytes INTEGER DEFAULT 0;
UPDATE author SET bytes = NULL;
CREATE TRIGGER message_shrunk AFTER DELETE ON message BEGIN
    UPDATE author SET bytes = NULL WHERE room = OLD.room AND author = substr(OLD.bytes, 39, 32);
END;
CREATE TRIGGER message_changed AFTER UPDATE OF room, bytes ON message BEGIN
    UPDATE author SET bytes = NULL WHERE room IN (OLD.room, NEW.room)
        AND author IN (substr(OLD.bytes, 39, 32), substr(NEW.bytes, 39, 32));
END;
";

/// Adds what is needed to detect damage, and to deal with it.
///
/// - `sums` has a room's checksums, over its keys and the data derived from its messages, see `checksums.rs`. A room without
///   them is judged when it is next opened. Deleting messages by hand discards them, together with the key pages.
/// - `set_aside` keeps messages whose bytes do not match their key, for a person to look at.
/// - `withheld` lists messages that are stored and passed on, but not shown, because showing them crashes the program.
/// - `owner` records whose history this is.
const V6: &str = "
CREATE TABLE sums (
    room INTEGER PRIMARY KEY,
    messages INTEGER NOT NULL,
    keys INTEGER NOT NULL,
    heads INTEGER NOT NULL,
    claims INTEGER NOT NULL,
    authors INTEGER NOT NULL
);
CREATE TABLE set_aside (
    room INTEGER NOT NULL,
    time INTEGER,
    id BLOB,
    bytes BLOB,
    why TEXT NOT NULL,
    at INTEGER NOT NULL
);
CREATE TABLE withheld (
    room INTEGER NOT NULL,
    time INTEGER NOT NULL,
    id BLOB NOT NULL,
    why TEXT NOT NULL,
    PRIMARY KEY (room, time, id)
) WITHOUT ROWID;
CREATE TABLE owner (author BLOB NOT NULL);
CREATE INDEX room_id ON room (id);
DROP TRIGGER message_removed;
DROP TRIGGER message_moved;
CREATE TRIGGER message_removed AFTER DELETE ON message BEGIN
    DELETE FROM key_page WHERE room = OLD.room;
    DELETE FROM sums WHERE room = OLD.room;
END;
CREATE TRIGGER message_moved AFTER UPDATE OF room, time, id ON message BEGIN
    DELETE FROM key_page WHERE room IN (OLD.room, NEW.room);
    DELETE FROM sums WHERE room IN (OLD.room, NEW.room);
END;
";

/// Adds how many bytes of messages a room has, so that damage to the sizes of its authors is noticed, see `size.rs`;
/// null if that is not known.
const V7: &str = "
ALTER TABLE sums ADD COLUMN bytes INTEGER DEFAULT 0;
UPDATE sums SET bytes = (
    SELECT iif(count(*) = count(author.bytes), ifnull(sum(author.bytes), 0), NULL) FROM author WHERE author.room = sums.room
);
";

/// Adds one index for all later kinds, and the queues of direct messages, see `mail/`. It also keeps release 0.4 from
/// opening a conversation as an ordinary room.
///
/// - `outbox` lists own messages that have yet to be delivered, each with its [`Stage`](super::Stage). Once one is sealed,
///   `carrier` is the room with its envelope, and `envelope` that one's key.
/// - `unopened` lists the envelopes that have yet to be tried, at first all. `kind > 5` looks redundant beside `kind = 8`,
///   but SQLite uses a partial index only if the query repeats its condition.
const V8: &str = "
CREATE INDEX message_kind ON message (room, kind, substr(bytes, body_at + 1, 40), time, id) WHERE kind > 5;
CREATE TABLE outbox (
    room INTEGER NOT NULL,
    time INTEGER NOT NULL,
    id BLOB NOT NULL,
    stage INTEGER NOT NULL DEFAULT 0,
    carrier INTEGER,
    envelope BLOB,
    PRIMARY KEY (room, time, id)
) WITHOUT ROWID;
CREATE TABLE unopened (
    room INTEGER NOT NULL,
    time INTEGER NOT NULL,
    id BLOB NOT NULL,
    PRIMARY KEY (room, time, id)
) WITHOUT ROWID;
INSERT INTO unopened SELECT room, time, id FROM message INDEXED BY message_kind WHERE kind > 5 AND kind = 8;
";

/// Adds the replies by their target, and the tokens of posts, see `tokens.rs`. This script must be harmless if it
/// runs again: one changed bit turns the stored version 9 into 8, and [`version_of`] allows additional tables.
const V9: &str = "
CREATE INDEX IF NOT EXISTS message_reply ON message (room, substr(bytes, body_at + 1, 40), time, id) WHERE kind = 3;
CREATE TABLE IF NOT EXISTS post_token (
    room INTEGER NOT NULL,
    token BLOB NOT NULL,
    time INTEGER NOT NULL,
    id BLOB NOT NULL
);
";

/// Adds each room's place in a relay's mailbox, see `mail/relay.rs`. This, too, must be harmless if it runs again.
///
/// `id` identifies the mailbox, `position` is how far it was fetched, and `nick_ms` when the user's name was last deposited.
const V10: &str = "
CREATE TABLE IF NOT EXISTS mailbox (
    room INTEGER PRIMARY KEY, id INTEGER NOT NULL, position INTEGER NOT NULL, nick_ms INTEGER NOT NULL
);
";

/// Keeps the releases up to 0.5 from opening the profile. They do not read `account.cbor`, and so would unblock everybody.
const V11: &str = "
CREATE VIEW IF NOT EXISTS account_format AS SELECT 1 AS version;
";

/// The [copies of rosters](super::teams).
const V12: &str = "
CREATE TABLE IF NOT EXISTS roster (no INTEGER PRIMARY KEY, team BLOB NOT NULL, bytes BLOB NOT NULL);
";

/// The [arrival log](super::arrivals), and the inbox that is made from it.
///
/// - A row of `arrival` has several entries in `keys`, the number of the last one in `no`, and their time in `arrived`.
///   Row 0 has no entries, and says when the room was added. For the existing rooms that is unknown, and so 0.
/// - `inbox` lists the lines that may concern the user. `at` is the time by which they are sorted, and `mark` says whether
///   they are read.
/// - `inbox_scan` says up to which entry, `no`, the log was searched for such lines. `stamp` identifies that entry, so that
///   a rewritten log is noticed.
const V13: &str = "
CREATE TABLE IF NOT EXISTS arrival (
    room INTEGER NOT NULL,
    no INTEGER NOT NULL,
    arrived INTEGER NOT NULL,
    keys BLOB NOT NULL,
    PRIMARY KEY (room, no)
) WITHOUT ROWID;
INSERT OR IGNORE INTO arrival SELECT no, 0, 0, x'' FROM room;
CREATE TABLE IF NOT EXISTS inbox (
    room INTEGER NOT NULL,
    time INTEGER NOT NULL,
    id BLOB NOT NULL,
    at INTEGER NOT NULL,
    mark INTEGER NOT NULL,
    PRIMARY KEY (room, time, id)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS inbox_scan (room INTEGER PRIMARY KEY, no INTEGER NOT NULL, stamp INTEGER NOT NULL);
";

/// From here on, the account and the state have the schema's version. The view only tells this schema from the previous one.
const V14: &str = "
CREATE VIEW IF NOT EXISTS shared_version AS SELECT 14 AS since;
";

/// Adds what [erasing](super::erasures) needs. The row of an erased message has no text, so `chat` shows its last edit, if any.
/// The line's key is taken from the erasure's body, where it precedes a copy of the first 70 bytes: many users' `sqlite3` lacks `unhex`.
///
/// - `unerased` lists the own messages whose erasure has yet to be signed.
/// - `withdrawal` lists the erased own messages that a relay or an envelope may still have, see `mail/withdrawals.rs`.
/// - `erased_file` has the content of each erased manifest. Without it, nobody would know which copy to remove.
const V15: &str = "
CREATE TABLE IF NOT EXISTS unerased (
    room INTEGER NOT NULL, time INTEGER NOT NULL, id BLOB NOT NULL, PRIMARY KEY (room, time, id)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS withdrawal (
    room INTEGER NOT NULL, time INTEGER NOT NULL, id BLOB NOT NULL, PRIMARY KEY (room, time, id)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS erased_file (room INTEGER NOT NULL, content BLOB NOT NULL, PRIMARY KEY (room, content)) WITHOUT ROWID;
DROP VIEW chat;
CREATE VIEW chat AS
SELECT
    room.name AS room,
    strftime('%Y-%m-%dT%H:%M:%fZ', (m.time >> 16) / 1000.0, 'unixepoch') AS time,
    lower(hex(substr(m.bytes, 39, 4))) AS author,
    (
        SELECT CAST(substr(n.bytes, n.body_at + 1, length(n.bytes) - 66 - n.body_at) AS TEXT)
        FROM message AS n INDEXED BY message_nick
        WHERE n.kind = 1 AND n.room = m.room AND substr(n.bytes, 39, 32) = substr(m.bytes, 39, 32)
            AND (n.time, n.id) < (m.time, m.id)
        ORDER BY n.time DESC, n.id DESC
        LIMIT 1
    ) AS nick,
    coalesce(
        nullif(CAST(substr(m.bytes, m.body_at + 1 + 40 * (m.kind = 3), length(m.bytes) - 66 - m.body_at - 40 * (m.kind = 3)) AS TEXT), ''),
        (
            SELECT CAST(substr(e.bytes, e.body_at + 41, length(e.bytes) - 106 - e.body_at) AS TEXT)
            FROM message AS e
            WHERE e.kind > 5 AND e.kind = 6 AND e.room = m.room AND substr(e.bytes, 39, 32) = substr(m.bytes, 39, 32)
                AND substr(e.bytes, e.body_at + 1, 40) = substr(m.bytes, instr(substr(m.bytes, 2), substr(m.bytes, 1, 70)) - 39, 40)
                AND length(e.bytes) - 106 > e.body_at
            ORDER BY e.time DESC, e.id DESC
            LIMIT 1
        )
    ) AS text,
    CASE m.kind WHEN 0 THEN 'text' WHEN 2 THEN 'action' ELSE 'reply' END AS kind
FROM message AS m JOIN room ON room.no = m.room
WHERE m.kind IN (0, 2, 3) AND text IS NOT NULL
ORDER BY m.room, m.time, m.id;
";

/// The page size of a new history. One message changes a page in each of six to eight tables and indexes, so this decides what
/// it costs the disk. With smaller pages, ordinary messages would need overflow pages.
pub(super) const PAGE: usize = 4096;
/// The page size of a history that a release up to 0.5 has created. It keeps that size.
pub(super) const OLD_PAGE: usize = 8192;

/// How long to wait for a lock. Users may open their history with another program, which may lock it for a moment.
pub(super) const BUSY: Duration = Duration::from_secs(10);

/// Opens the writing connection, and creates or migrates the tables. With `None` the database is in memory.
pub(super) fn open_writer(path: Option<&Path>) -> Result<Connection, StoreError> {
    let mut conn = match path {
        Some(path) => {
            create_private(path).map_err(|error| StoreError::io(path, &error))?;
            Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX)?
        }
        None => Connection::open_in_memory()?,
    };
    // Check before changing anything: a file of a newer program or of another one must stay as it is.
    let version = version_of(&conn, path)?;
    configure(&conn, path)?;
    // A new history gets all its tables in one transaction.
    let missing = VERSIONS.get(version..).unwrap_or_default();
    let mut reached = version;
    let scripts_per_transaction = if version == 0 { VERSIONS.len() } else { 1 };
    for scripts in missing.chunks(scripts_per_transaction) {
        let tx = conn.transaction_with_behavior(TransactionBehavior::Immediate)?;
        for script in scripts {
            tx.execute_batch(script)?;
        }
        reached += scripts.len();
        tx.pragma_update(None, "application_id", APPLICATION)?;
        tx.pragma_update(None, "user_version", reached as i64)?;
        tx.commit()?;
    }
    // Corrects a version number that was damaged.
    if stored_version(&conn)? != NEWEST {
        conn.pragma_update(None, "user_version", NEWEST)?;
    }
    fix_query_plans(&conn)?;
    Ok(conn)
}

/// Like [`open_writer`], for a file that this process has checked.
pub(super) fn reopen(path: &Path) -> Result<Connection, StoreError> {
    let open = |locking: &str| {
        let conn =
            Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX)?;
        conn.pragma_update(None, "locking_mode", locking)?;
        configure(&conn, Some(path))?;
        fix_query_plans(&conn).map(|()| conn)
    };
    // Normal locking needs a `-shm` file, for which a full disk has no space. The history must stay readable then.
    open("NORMAL").or_else(|error| if error.is_of_disk() { open("EXCLUSIVE") } else { Err(error) })
}

fn configure(conn: &Connection, path: Option<&Path>) -> Result<(), StoreError> {
    conn.busy_timeout(BUSY)?;
    let number = |name| conn.pragma_query_value(None, name, |row| row.get::<_, u32>(0));
    if number("page_count")? == 0 {
        conn.pragma_update(None, "page_size", PAGE as u32)?;
    }
    // A negative cache size is in KiB. SQLite moves rows between pages, so without `secure_delete` from the start, an erased
    // text could have left copies.
    conn.execute_batch(
        "PRAGMA cache_size = -16384;
         PRAGMA secure_delete = ON;
         PRAGMA temp_store = MEMORY;
         PRAGMA cell_size_check = ON;
         PRAGMA trusted_schema = OFF;",
    )?;
    if path.is_some() {
        // Set before anything is written, so that each commit is durable. With a write-ahead log FULL would do. With a
        // rollback journal (for the very first transaction, and on disks that do not support a log) a commit counts
        // only once the journal's removal is durable, which EXTRA waits for. On macOS only fullfsync waits for the
        // disk.
        conn.execute_batch("PRAGMA synchronous = EXTRA; PRAGMA fullfsync = ON;")?;
        let mode: String = conn.query_row("PRAGMA journal_mode = WAL", [], |row| row.get(0))?;
        if mode != "wal" {
            tracing::warn!(mode, "the disk does not support a write-ahead log: saving will be slower");
        }
        // Checkpoint every 16 MiB, and truncate a log that has grown beyond 64 MiB.
        conn.execute_batch("PRAGMA checkpoint_fullfsync = ON; PRAGMA journal_size_limit = 67108864;")?;
        conn.pragma_update(None, "wal_autocheckpoint", (16 << 20) / number("page_size")?)?;
        // Each period is a database of its own. A write-ahead log of 16 MiB for each would take far more disk than its
        // messages, so it gets 1 MiB.
        if path.is_some_and(|path| path.ends_with(super::periods::HISTORY)) {
            conn.execute_batch("PRAGMA wal_autocheckpoint = 256; PRAGMA journal_size_limit = 1048576;")?;
        }
    }
    Ok(())
}

/// Opens a read-only connection. The writer must be open already.
pub(super) fn open_reader(path: &Path) -> Result<Connection, StoreError> {
    let conn = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX)?;
    conn.busy_timeout(BUSY)?;
    conn.execute_batch(
        "PRAGMA query_only = ON;
         PRAGMA cache_size = -8192;
         PRAGMA temp_store = MEMORY;
         PRAGMA cell_size_check = ON;
         PRAGMA trusted_schema = OFF;",
    )?;
    fix_query_plans(&conn)?;
    Ok(conn)
}

/// Keeps query plans fixed. Statements are prepared once. Without SQLite's query planner stability guarantee, a range
/// of (time, id) is planned again whenever its bounds are bound, which took a third of a lookup's time.
fn fix_query_plans(conn: &Connection) -> Result<(), StoreError> {
    conn.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    conn.set_prepared_statement_cache_capacity(64);
    Ok(())
}

/// Returns how many of the version scripts have been applied to the file.
///
/// The file says so itself, in a number that no checksum covers. A changed bit must not make the history look like that
/// of a newer program, which nobody has. So if the number does not match the tables, but differs in a single bit from
/// that of a version with exactly these tables, the history has that version.
pub(super) fn version_of(conn: &Connection, path: Option<&Path>) -> Result<usize, StoreError> {
    let application: i64 = conn.pragma_query_value(None, "application_id", |row| row.get(0))?;
    let number = stored_version(conn)?;
    let found_objects = objects(conn)?;
    if application == 0 && number == 0 && found_objects.is_empty() {
        return Ok(0);
    }
    if application != APPLICATION {
        return Err(StoreError::damaged("it is a database of another program"));
    }
    // Users may add tables.
    let has_all = |expected: Objects| expected.iter().all(|(name, object)| found_objects.get(name) == Some(object));
    if (1..=NEWEST).contains(&number) && has_all(objects_of_version(number)?) {
        return Ok(number as usize);
    }
    for version in (1..=NEWEST).filter(|version| (version ^ number).count_ones() == 1) {
        if found_objects == objects_of_version(version)? {
            return Ok(version as usize);
        }
    }
    if number > NEWEST {
        let path = path.map(Path::to_owned).unwrap_or_default();
        return Err(StoreError::Newer { path, found: number.into(), known: NEWEST.into() });
    }
    Err(StoreError::damaged("its tables do not match its version"))
}

/// Returns the number of the version, as the file has it.
fn stored_version(conn: &Connection) -> Result<i32, StoreError> {
    Ok(conn.pragma_query_value(None, "user_version", |row| row.get(0))?)
}

/// Tables, indexes, triggers and views by name, with their type and SQL.
type Objects = BTreeMap<String, (String, Option<String>)>;

/// Returns what the scripts up to that version make.
fn objects_of_version(version: i32) -> Result<Objects, StoreError> {
    // Running the scripts takes longer than all else in opening a period.
    static KNOWN: Mutex<BTreeMap<i32, Objects>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(objects) = known.get(&version) {
        return Ok(objects.clone());
    }
    let made = Connection::open_in_memory()?;
    for script in VERSIONS.iter().take(version as usize) {
        made.execute_batch(script)?;
    }
    let objects = objects(&made)?;
    known.insert(version, objects.clone());
    Ok(objects)
}

fn objects(conn: &Connection) -> Result<Objects, StoreError> {
    let mut statement = conn.prepare("SELECT name, type, sql FROM sqlite_schema")?;
    let rows = statement.query_map([], |row| Ok((row.get(0)?, (row.get(1)?, row.get(2)?))))?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// Creates the file if it does not exist, accessible to its owner only. SQLite gives its other files the same mode.
pub(super) fn create_private(path: &Path) -> std::io::Result<()> {
    private::open(OpenOptions::new().write(true).create(true).truncate(false), path).map(drop)
}
