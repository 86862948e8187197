//! Whole rooms: their lines and authors, and deleting them.

use std::sync::LazyLock;

use distchat_crdt::{
    AuthorId, KEY_LEN, Key, MessageId, RoomName, Timestamp,
    kind::{INVITATION, NICK, REACTION, RETIRED, TEXT, TOPIC},
};
use rusqlite::{Connection, OptionalExtension, Row, Transaction, TransactionBehavior, params};

use super::{
    RoomNo, Store,
    error::StoreError,
    layout::{AUTHOR, IN_KIND_INDEX, body_start},
    mail::CONVERSATIONS,
    query::IS_LINE,
    rows::{collect, read_key, read_tip},
};
use crate::model::{limits::NICK_BYTES, team::added::UPDATE_HINT};

/// How many of an author's retirements stay when their messages are deleted.
const KEPT_RETIREMENTS: usize = 8;

/// The tables with rows of a room. `message` is last, so that its triggers find nothing to do.
const TABLES: [&str; 19] = [
    "sums",
    "key_page",
    "author",
    "author_page",
    "head",
    "claim",
    "withheld",
    "set_aside",
    "outbox",
    "unopened",
    "post_token",
    "mailbox",
    "arrival",
    "inbox",
    "inbox_scan",
    "unerased",
    "withdrawal",
    "erased_file",
    "message",
];

/// The number of messages in each room, from the cheapest source that it has: checksums, key pages, or the messages.
const SIZES: &str = "SELECT name, coalesce(
        (SELECT messages FROM sums WHERE sums.room = no),
        (SELECT sum(length(keys)) / ?1 FROM key_page WHERE key_page.room = no),
        (SELECT count(*) FROM message WHERE message.room = no))
    FROM room ORDER BY name";

/// The number of lines of each author: all their messages, less one for each that is no line. The latter are all in
/// indexes, so this need not read the whole room. Only conversations with an invitation are read, for an [`UPDATE_HINT`].
static LINES: LazyLock<String> = LazyLock::new(|| {
    let is_line = &*IS_LINE;
    let body = body_start(UPDATE_HINT.len() + 1);
    format!("WITH chosen AS (SELECT no FROM room WHERE ?1 IS NULL OR name = ?1)
    SELECT name, author, sum(count) FROM (
        SELECT room, author, count FROM author WHERE room IN chosen
        UNION ALL SELECT room, {AUTHOR}, -1 FROM message INDEXED BY message_nick WHERE room IN chosen AND kind = {NICK}
        UNION ALL SELECT room, {AUTHOR}, -1 FROM message INDEXED BY message_reaction WHERE room IN chosen AND kind = {REACTION}
        UNION ALL SELECT room, {AUTHOR}, -1 FROM message INDEXED BY message_topic WHERE room IN chosen AND kind = {TOPIC}
        UNION ALL SELECT room, {AUTHOR}, -1 FROM message INDEXED BY message_kind WHERE room IN chosen AND {IN_KIND_INDEX} AND NOT {is_line}
        UNION ALL SELECT room, {AUTHOR}, -1 FROM message WHERE room IN (SELECT no FROM room WHERE no IN chosen AND {CONVERSATIONS}
                AND EXISTS (SELECT 1 FROM message INDEXED BY message_kind WHERE room = no AND {IN_KIND_INDEX} AND kind = {INVITATION}))
            AND kind = {TEXT} AND {body} = CAST('{UPDATE_HINT}' AS BLOB)
    ) JOIN room ON no = room GROUP BY no, author")
});

/// Each room with each of its authors, and the author's last nick there.
static AUTHORS: LazyLock<String> = LazyLock::new(|| {
    // Both tables have a column `bytes`. In the inner query, it is that of the message.
    let nick = body_start(NICK_BYTES);
    format!(
        "SELECT name, a.author, (
        SELECT {nick} FROM message AS m INDEXED BY message_nick
        WHERE m.room = no AND kind = {NICK} AND {AUTHOR} = a.author ORDER BY time DESC, m.id DESC LIMIT 1
    ) FROM room CROSS JOIN author AS a ON a.room = no"
    )
});

/// How much of a room one author has written.
#[derive(Debug)]
pub(crate) struct AuthorShare {
    pub(crate) author: AuthorId,
    pub(crate) messages: u64,
    pub(crate) bytes: u64,
}

/// An author who has written in a room.
#[derive(Debug)]
pub(crate) struct RoomAuthor {
    pub(crate) room: RoomName,
    pub(crate) author: AuthorId,
    /// Their newest name in the room. Empty if they have none.
    pub(crate) nick: Vec<u8>,
}

/// How many lines an author has written in a room.
#[derive(Debug)]
pub(crate) struct AuthorLines {
    pub(crate) room: RoomName,
    pub(crate) author: AuthorId,
    pub(crate) lines: u64,
}

impl Store {
    /// Returns all rooms by name, with the number of their messages. Rooms with an invalid name are left out; `verify`
    /// reports them.
    pub(crate) async fn rooms(&self) -> Result<Vec<(RoomName, u64)>, StoreError> {
        self.cached(|conn| {
            let mut statement = conn.prepare_cached(SIZES)?;
            let mut rows = statement.query([KEY_LEN as i64])?;
            let mut rooms = Vec::new();
            while let Some(row) = rows.next()? {
                if let Some(name) = name_in(row, 0) {
                    rooms.push((name, row.get::<_, i64>(1)?.cast_unsigned()));
                }
            }
            Ok(rooms)
        })
        .await
    }

    /// Returns a room's number, without adding the room.
    pub(crate) async fn find_room(&self, name: &RoomName) -> Result<Option<RoomNo>, StoreError> {
        let name = name.clone();
        self.on_reader(move |conn| {
            let mut statement = conn.prepare_cached("SELECT no FROM room WHERE name = ?")?;
            Ok(statement.query_row([name.as_str()], |row| row.get(0)).optional()?.map(RoomNo))
        })
        .await
    }

    /// Returns how many messages and bytes each author has in a room. Call [`Self::size`] first: that counts what is unknown.
    pub(crate) async fn shares(&self, room: RoomNo) -> Result<Vec<AuthorShare>, StoreError> {
        self.on_reader(move |conn| {
            collect(conn, "SELECT author, count, ifnull(bytes, 0) FROM author WHERE room = ?", [room.0], |row| {
                let number = |column| row.get::<_, i64>(column).map(i64::cast_unsigned);
                Ok(AuthorShare { author: AuthorId(row.get(0)?), messages: number(1)?, bytes: number(2)? })
            })
        })
        .await
    }

    /// Returns who has written in which room, and under which name last: all authors, or only one.
    pub(crate) async fn authors(&self, only: Option<AuthorId>) -> Result<Vec<RoomAuthor>, StoreError> {
        self.on_reader(move |conn| {
            // `? IS NULL` is true, and uses up the parameter.
            let filter = if only.is_some() { "a.author = ?" } else { "? IS NULL" };
            let mut statement = conn.prepare_cached(&format!("{} WHERE {filter}", *AUTHORS))?;
            let mut rows = statement.query([only.map(|author| author.0)])?;
            let mut authors = Vec::new();
            while let Some(row) = rows.next()? {
                if let (Some(name), Ok(author)) = (name_in(row, 0), row.get(1)) {
                    let nick = row.get_ref(2)?.as_blob().unwrap_or_default().to_vec();
                    authors.push(RoomAuthor { room: name, author: AuthorId(author), nick });
                }
            }
            Ok(authors)
        })
        .await
    }

    /// Whether a room holds a message of this author.
    pub(crate) async fn has_author(&self, room: RoomNo, author: AuthorId) -> Result<bool, StoreError> {
        self.on_reader(move |conn| has_author(conn, room, author)).await
    }

    /// Whether any author of a room meets a condition on their key and last name.
    pub(crate) async fn any_author(
        &self,
        room: RoomNo,
        is_wanted: impl Fn(AuthorId, &[u8]) -> bool + Send + Sync + 'static,
    ) -> Result<bool, StoreError> {
        self.on_reader(move |conn| {
            let mut statement = conn.prepare_cached(&format!("{} WHERE no = ?", *AUTHORS))?;
            let mut rows = statement.query([room.0])?;
            while let Some(row) = rows.next()? {
                if is_wanted(AuthorId(row.get(1)?), row.get_ref(2)?.as_blob().unwrap_or_default()) {
                    return Ok(true);
                }
            }
            Ok(false)
        })
        .await
    }

    /// Returns the key and sequence number of an author's last message. This reads all newer messages of the room.
    pub(crate) async fn tip(&self, room: RoomNo, author: AuthorId) -> Result<Option<(Key, u64)>, StoreError> {
        self.on_reader(move |conn| {
            if !has_author(conn, room, author)? {
                return Ok(None);
            }
            let last =
                format!("SELECT time, id, seq FROM message WHERE room = ? AND {AUTHOR} = ? ORDER BY time DESC LIMIT 1");
            Ok(conn.query_row(&last, params![room.0, author.0], read_tip).optional()?)
        })
        .await
    }

    /// Searches for a message by its id between two times, the newest first.
    pub(crate) async fn key_of(
        &self,
        room: RoomNo,
        id: MessageId,
        (from, to): (Timestamp, Timestamp),
    ) -> Result<Option<Key>, StoreError> {
        let query =
            "SELECT time, id FROM message WHERE room = ? AND time BETWEEN ? AND ? AND id = ? ORDER BY time DESC";
        let [from, to] = [from, to].map(|time| i64::try_from(time.0).unwrap_or(i64::MAX));
        self.on_reader(move |conn| {
            Ok(conn.prepare_cached(query)?.query_row(params![room.0, from, to, id.0], read_key).optional()?)
        })
        .await
    }

    /// Returns the full names of the private rooms and conversations.
    pub(crate) async fn secret_rooms(&self) -> Result<Vec<RoomName>, StoreError> {
        let query = "SELECT name FROM room WHERE name GLOB '*~*' ORDER BY no";
        let names: Vec<_> = self.on_reader(|conn| collect(conn, query, [], |row| Ok(name_in(row, 0)))).await?;
        Ok(names.into_iter().flatten().filter(RoomName::is_secret).collect())
    }

    /// Returns how many lines each author has written in a room, or in each room.
    pub(crate) async fn line_counts(&self, room: Option<RoomName>) -> Result<Vec<AuthorLines>, StoreError> {
        self.on_reader(move |conn| {
            let mut statement = conn.prepare_cached(&LINES)?;
            let mut rows = statement.query([room.as_ref().map(RoomName::as_str)])?;
            let mut counts = Vec::new();
            while let Some(row) = rows.next()? {
                if let Some(name) = name_in(row, 0) {
                    let author = AuthorId(row.get(1)?);
                    let lines = row.get::<_, i64>(2)?.try_into().unwrap_or(0);
                    counts.push(AuthorLines { room: name, author, lines });
                }
            }
            Ok(counts)
        })
        .await
    }

    /// Deletes a room, which must not be open, and frees its space. Returns whether there was such a room.
    pub(crate) async fn forget(&self, name: RoomName) -> Result<bool, StoreError> {
        let Some(room) = self.on_writer(move |conn| delete(conn, &name)).await? else { return Ok(false) };
        // The next new room may get this number, and must not inherit a failed commit or a suspicion.
        self.reload(room).await?;
        self.shared.suspects.remove(room);
        self.free_space().await;
        Ok(true)
    }

    /// Deletes an author's messages in a room, which must not be open, and frees their space. Returns how many they were.
    /// The first retirements stay, because without them the author's key would no longer count as retired.
    pub(crate) async fn thin(&self, room: RoomNo, author: AuthorId, own: AuthorId) -> Result<u64, StoreError> {
        let delete = format!(
            "DELETE FROM message WHERE room = ?1 AND {AUTHOR} = ?2 AND id NOT IN (SELECT id FROM message
            WHERE room = ?1 AND {AUTHOR} = ?2 AND kind = ?3 ORDER BY time LIMIT {KEPT_RETIREMENTS})"
        );
        let deleted =
            self.on_writer(move |conn| Ok(conn.execute(&delete, params![room.0, author.0, RETIRED])?)).await?;
        // The triggers have discarded the room's checksums, so loading it derives everything from the rest.
        self.load(room, own).await?;
        self.free_space().await;
        Ok(deleted as u64)
    }

    /// Rewrites the history's file, and discards the search index.
    async fn free_space(&self) {
        self.shared.search.reset().await;
        let file_watch = self.shared.file_watch.clone();
        if let Err(error) = self.on_writer_once(move |conn| file_watch.shrinking(conn, shrink)).await {
            tracing::warn!(%error, "the messages are deleted, but the history's file keeps its size; new ones reuse the space");
        }
    }
}

/// Reads a room's name. Returns `None` for a damaged one, which `verify` reports.
pub(super) fn name_in(row: &Row<'_>, column: usize) -> Option<RoomName> {
    RoomName::parse(row.get_ref(column).ok()?.as_str().ok()?).ok()
}

fn has_author(conn: &Connection, room: RoomNo, author: AuthorId) -> Result<bool, StoreError> {
    Ok(conn.prepare_cached("SELECT 1 FROM author WHERE room = ? AND author = ?")?.exists(params![room.0, author.0])?)
}

fn delete(conn: &Connection, name: &RoomName) -> Result<Option<RoomNo>, StoreError> {
    let tx = Transaction::new_unchecked(conn, TransactionBehavior::Immediate)?;
    let room = tx.query_row("DELETE FROM room WHERE name = ? RETURNING no", [name.as_str()], |row| row.get(0));
    let Some(room) = room.optional()?.map(RoomNo) else { return Ok(None) };
    for table in TABLES {
        tx.execute(&format!("DELETE FROM {table} WHERE room = ?"), [room.0])?;
    }
    tx.commit()?;
    Ok(Some(room))
}

fn shrink(conn: &Connection) -> Result<(), StoreError> {
    // The copy that `VACUUM` makes may not fit into memory.
    let shrunk = conn.execute_batch("PRAGMA temp_store = FILE; VACUUM; PRAGMA wal_checkpoint(TRUNCATE);");
    conn.execute_batch("PRAGMA temp_store = MEMORY")?;
    Ok(shrunk?)
}
