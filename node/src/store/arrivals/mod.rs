//! The arrival log: the order in which each room's messages reached this history.
//!
//! A commit appends its new keys in its own transaction. A row packs several entries, and has the number of its last one. The
//! row with the number 0 has no entries, and says when the room was added.
//!
//! The invariant: a [`Position`] is accepted only by a log that has the same entry, with the same time of arrival, at that number.
//! So a position is known to be stale after a repair has rewritten the log, or an older backup was restored.

pub(crate) mod inbox;

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, KEY_LEN, Key, RoomName};
use rusqlite::{Connection, OptionalExtension, Row, params};

use super::{
    RoomNo, Store, apply,
    error::StoreError,
    layout::{AUTHOR_START, TRAILER_LEN},
    rows::{at, read_key},
};
pub(crate) use crate::model::cursor::Position;
use crate::util::time::now_ms;

/// An entry is the start of a key: its time, and 8 bytes of its id.
type KeyPrefix = [u8; KEY_PREFIX_LEN];
const KEY_PREFIX_LEN: usize = 16;
/// A row with more entries would need an overflow page.
const ENTRIES_PER_ROW: usize = 60;
/// How many unwanted rows [`look_up`] steps over before it starts a new query for the next entry.
const MAX_STEPS: usize = 8;
/// The columns of a [`Logged`].
const COLUMNS: &str = "time, id, kind, own, arrived, body_at, bytes";

impl Position {
    /// The position after an entry. The stamp differs if another log has another entry at this number.
    fn after(number: i64, arrived_ms: i64, entry: &KeyPrefix) -> Self {
        let id_prefix = entry.last_chunk().copied().map_or(0, i64::from_be_bytes);
        Self { number, stamp: arrived_ms ^ id_prefix }
    }
}

/// A message as its row has it. Its hash is not checked, so it serves only to choose which messages to read properly.
pub(crate) struct Logged<'a> {
    pub(crate) key: Key,
    pub(crate) author: AuthorId,
    pub(crate) kind: u32,
    pub(crate) own: bool,
    pub(crate) arrived_ms: u64,
    pub(crate) body: &'a [u8],
}

impl<'a> Logged<'a> {
    fn of(row: &'a Row<'_>) -> Option<Self> {
        let bytes = row.get_ref(6).ok()?.as_blob().ok()?;
        let body_start = row.get::<_, u32>(5).ok()? as usize;
        let body_end = bytes.len().checked_sub(TRAILER_LEN)?;
        Some(Self {
            key: read_key(row).ok()?,
            author: AuthorId(*bytes.get(AUTHOR_START..)?.first_chunk()?),
            kind: row.get(2).ok()?,
            own: row.get(3).ok()?,
            arrived_ms: row.get::<_, i64>(4).ok()?.cast_unsigned(),
            body: bytes.get(body_start..body_end)?,
        })
    }
}

/// A stretch of the log.
pub(crate) struct Stretch<T> {
    /// What was made of the chosen messages, each with the position after its message.
    pub(crate) chosen: Vec<(Position, T)>,
    pub(crate) end: Position,
    pub(crate) has_more: bool,
}

/// Writes the row with the number 0.
pub(super) fn begin(conn: &Connection, room: RoomNo) -> Result<(), StoreError> {
    conn.execute("INSERT OR IGNORE INTO arrival VALUES (?, 0, ?, x'')", [room.0, now_ms().cast_signed()])?;
    Ok(())
}

/// Logs new messages, which are sorted by room and key.
pub(super) fn append(conn: &Connection, new: &[&apply::Row<'_>]) -> Result<(), StoreError> {
    let mut insert = conn.prepare_cached("INSERT OR REPLACE INTO arrival VALUES (?, ?, ?, ?)")?;
    for rows in new.chunk_by(|a, b| a.room == b.room) {
        let Some(apply::Row { room, arrived_ms, .. }) = rows.first() else { continue };
        let mut number = last_number(conn, *room)?;
        for chunk in rows.chunks(ENTRIES_PER_ROW) {
            let entries: Vec<KeyPrefix> = chunk.iter().map(|row| entry_of(row.message.key())).collect();
            number += entries.len() as i64;
            insert.execute(params![room.0, number, arrived_ms.cast_signed(), entries.as_flattened()])?;
        }
    }
    Ok(())
}

fn entry_of(key: Key) -> KeyPrefix {
    key.to_bytes().first_chunk().copied().unwrap_or_default()
}

impl Store {
    /// Returns when the first of these rooms was added, or 0 if that was before there was a log.
    pub(crate) async fn added_ms(&self, rooms: Vec<RoomName>) -> Result<u64, StoreError> {
        self.on_reader(move |conn| {
            let query = "SELECT arrived FROM room JOIN arrival ON room = room.no WHERE name = ? AND arrival.no = 0";
            let mut statement = conn.prepare_cached(query)?;
            let mut times = Vec::<i64>::new();
            for room in &rooms {
                times.extend(statement.query_row([room.as_str()], |row| Ok(row.get(0).unwrap_or(0))).optional()?);
            }
            Ok(times.into_iter().min().unwrap_or(0).cast_unsigned())
        })
        .await
    }

    /// Returns what `choose` makes of the next `count` messages that arrived after a position, or `None` if the position is stale.
    pub(crate) async fn arrivals<T: Send + 'static>(
        &self,
        room: RoomNo,
        after: Position,
        count: usize,
        choose: impl Fn(&Logged<'_>) -> Option<T> + Send + 'static,
    ) -> Result<Option<Stretch<T>>, StoreError> {
        // `last_arrival` is cached, so a closed period in which nothing is new need not be opened.
        if self.is_period() && self.last_arrival(room).await? == after {
            return Ok(Some(Stretch { chosen: Vec::new(), end: after, has_more: false }));
        }
        self.on_reader(move |conn| {
            let tx = conn.unchecked_transaction()?;
            let (entries, is_known) = entries(&tx, room, after, count)?;
            if !is_known {
                return Ok(None);
            }
            let end = entries.last().map_or(after, |(_, end)| *end);
            let has_more = entries.len() == count;
            let chosen = look_up(&tx, room, entries, &choose)?;
            Ok(Some(Stretch { chosen, end, has_more }))
        })
        .await
    }

    /// Like [`Self::arrivals`], for the entries with these numbers.
    pub(crate) async fn arrivals_at<T: Send + 'static>(
        &self,
        room: RoomNo,
        numbers: BTreeSet<i64>,
        choose: impl Fn(&Logged<'_>) -> Option<T> + Send + 'static,
    ) -> Result<Vec<(Position, T)>, StoreError> {
        if numbers.is_empty() {
            return Ok(Vec::new());
        }
        self.on_reader(move |conn| {
            let found = numbers.iter().filter_map(|number| entry_at(conn, room, *number).transpose());
            look_up(conn, room, found.collect::<Result<_, _>>()?, &choose)
        })
        .await
    }

    /// Returns the position after all entries.
    pub(crate) async fn last_arrival(&self, room: RoomNo) -> Result<Position, StoreError> {
        self.cached(move |conn| {
            let number = last_number(conn, room)?;
            let last = entry_at(conn, room, number)?;
            Ok(last.map(|(_, end)| end).unwrap_or_default())
        })
        .await
    }

    /// Returns what `choose` makes of a room's newest messages, logged or not.
    pub(crate) async fn newest<T: Send + 'static>(
        &self,
        room: RoomNo,
        count: u32,
        choose: impl Fn(&Logged<'_>) -> Option<T> + Send + 'static,
    ) -> Result<Vec<T>, StoreError> {
        self.on_reader(move |conn| {
            let query = format!("SELECT {COLUMNS} FROM message WHERE room = ? ORDER BY time DESC, id DESC LIMIT ?");
            let mut statement = conn.prepare_cached(&query)?;
            let rows =
                statement.query_map(params![room.0, count], |row| Ok(Logged::of(row).as_ref().and_then(&choose)))?;
            Ok(rows.filter_map(Result::transpose).collect::<Result<_, _>>()?)
        })
        .await
    }
}

fn last_number(conn: &Connection, room: RoomNo) -> Result<i64, StoreError> {
    // A huge number is damaged, and is skipped. Counting on from it could overflow, and make all commits fail.
    let mut last = conn.prepare_cached("SELECT no FROM arrival WHERE room = ? AND no < 1 << 62 ORDER BY no DESC")?;
    Ok(last.query_row([room.0], |row| Ok(row.get(0).unwrap_or(0))).optional()?.unwrap_or(0))
}

fn entry_at(conn: &Connection, room: RoomNo, number: i64) -> Result<Option<(KeyPrefix, Position)>, StoreError> {
    // The stamp does not matter, because the result of its check is not used.
    let (mut next, _) = entries(conn, room, Position { number: number.saturating_sub(1), stamp: 0 }, 1)?;
    Ok(next.pop().filter(|(_, position)| position.number == number))
}

/// Returns up to `count` entries after a position's number, and whether the position is one of this log.
fn entries(
    conn: &Connection,
    room: RoomNo,
    after: Position,
    count: usize,
) -> Result<(Vec<(KeyPrefix, Position)>, bool), StoreError> {
    let mut statement =
        conn.prepare_cached("SELECT no, arrived, keys FROM arrival WHERE room = ? AND no >= ? ORDER BY no")?;
    let mut rows = statement.query([room.0, after.number])?;
    let mut found = Vec::new();
    // The default position is the start of any log.
    let mut is_known = after == Position::default();
    while found.len() < count
        && let Some(row) = rows.next()?
    {
        let last: i64 = row.get(0).unwrap_or(0);
        let arrived_ms: i64 = row.get(1).unwrap_or(0);
        let (entries, _) = row.get_ref(2)?.as_blob().unwrap_or_default().as_chunks::<KEY_PREFIX_LEN>();
        for (entry, distance_from_last) in entries.iter().zip((0..entries.len() as i64).rev()) {
            let position = Position::after(last.saturating_sub(distance_from_last), arrived_ms, entry);
            is_known |= position == after;
            if position.number > after.number {
                found.push((*entry, position));
            }
        }
    }
    found.truncate(count);
    Ok((found, is_known))
}

/// Returns what `choose` makes of the entries' messages, in the order of arrival. Deleted messages are left out.
///
/// The entries are sorted like the table of messages, so one query mostly finds several of them.
fn look_up<T>(
    conn: &Connection,
    room: RoomNo,
    mut entries: Vec<(KeyPrefix, Position)>,
    choose: impl Fn(&Logged<'_>) -> Option<T>,
) -> Result<Vec<(Position, T)>, StoreError> {
    entries.sort_unstable_by_key(|(entry, _)| *entry);
    let query = format!("SELECT {COLUMNS} FROM message WHERE room = ? AND (time, id) >= (?, ?) ORDER BY time, id");
    let mut statement = conn.prepare_cached(&query)?;
    let mut wanted = entries.iter().peekable();
    let mut chosen = Vec::new();
    while let Some((start, _)) = wanted.peek().copied() {
        // The least key with this prefix.
        let from: [u8; KEY_LEN] = std::array::from_fn(|at| start.get(at).copied().unwrap_or(0));
        let mut rows = statement.query(at(room, &Key::from_bytes(&from)))?;
        let mut steps = 0;
        while steps < MAX_STEPS
            && wanted.peek().is_some()
            && let Some(row) = rows.next()?
        {
            steps += 1;
            let Some(logged) = Logged::of(row) else { continue };
            let held = entry_of(logged.key);
            while let Some((entry, position)) = wanted.next_if(|(entry, _)| *entry <= held) {
                if *entry == held {
                    if let Some(choice) = choose(&logged) {
                        chosen.push((*position, choice));
                    }
                    steps = 0;
                }
            }
        }
        // If this lookup has not got past its first entry, skip that entry, so that the loop ends.
        wanted.next_if(|(entry, _)| entry == start);
    }
    chosen.sort_unstable_by_key(|(position, _)| position.number);
    Ok(chosen)
}
