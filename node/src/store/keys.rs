//! A room's keys, stored a second time in pages, so that a room can be opened without reading its messages.
//!
//! A page is a row with up to [`MAX_KEYS`] keys of a room in ascending order. The row's own key is the page's *begin*,
//! and the page has the keys from there up to the begin of the next page. A room's first page begins at the least
//! possible key. Pages are written in the same transaction as the messages, and can be rebuilt from them. If a user
//! deletes messages by hand, a trigger discards the room's pages.

use distchat_crdt::{KEY_LEN, Key, Timestamp, index::Index};
use rusqlite::{Connection, OptionalExtension, params};

use super::{
    RoomNo,
    checksums::Checksums,
    error::StoreError,
    rows::{at, collect, read_key},
};

/// How many keys a page holds at most. Four such rows fill one of SQLite's own pages, and none overflows. The
/// releases up to 0.5 wrote up to 48.
const MAX_KEYS: usize = 23;

/// A page, as stored.
struct KeyPage {
    begin: Key,
    keys: Vec<Key>,
}

/// The page where a key belongs, and the begin of the page after it.
pub(super) const AT: &str = "SELECT time, id, keys FROM key_page
    WHERE room = ? AND (time, id) <= (?, ?) ORDER BY time DESC, id DESC LIMIT 1";
pub(super) const NEXT_PAGE: &str = "SELECT time, id FROM key_page
    WHERE room = ? AND (time, id) > (?, ?) ORDER BY time, id LIMIT 1";

/// Adds the keys of messages that have just been written. They must ascend.
pub(super) fn insert(conn: &Connection, room: RoomNo, mut new: &[Key]) -> Result<(), StoreError> {
    let mut page_at = conn.prepare_cached(AT)?;
    let mut next_page = conn.prepare_cached(NEXT_PAGE)?;
    while let Some(first) = new.first() {
        let found = page_at.query_row(at(room, first), |row| Ok((read_key(row)?, row.get::<_, Vec<u8>>(2)?)));
        let Some((begin, bytes)) = found.optional()? else {
            // These are the room's first messages, or a user has deleted some.
            return rebuild(conn, room).map(drop);
        };
        let page = KeyPage { begin, keys: decode(&bytes)?.collect() };
        let end = next_page.query_row(at(room, &begin), read_key).optional()?;
        let in_page = match end {
            Some(end) => new.partition_point(|key| *key < end),
            None => new.len(),
        };
        let (here, beyond) = new.split_at(in_page);
        add(conn, room, page, here)?;
        new = beyond;
    }
    Ok(())
}

/// Rebuilds a room's pages from its messages, and returns the checksums of the keys.
pub(super) fn rebuild(conn: &Connection, room: RoomNo) -> Result<Checksums, StoreError> {
    conn.execute("DELETE FROM key_page WHERE room = ?", [room.0])?;
    let mut statement = conn.prepare_cached("SELECT time, id FROM message WHERE room = ? ORDER BY time, id")?;
    let mut rows = statement.query([room.0])?;
    let mut page = KeyPage { begin: Key::MIN, keys: Vec::with_capacity(MAX_KEYS) };
    let mut sums = Checksums::default();
    while let Some(row) = rows.next()? {
        let key = read_key(row)?;
        sums.message(&key);
        if page.keys.len() == MAX_KEYS {
            write(conn, room, &page)?;
            page.begin = key;
            page.keys.clear();
        }
        page.keys.push(key);
    }
    write(conn, room, &page)?;
    Ok(sums)
}

/// Builds the index of all the room's keys, hashes included, and returns it with the checksums of the keys. Returns
/// `None` if the room has messages but no pages.
pub(super) fn load(conn: &Connection, room: RoomNo) -> Result<Option<(Index, Checksums)>, StoreError> {
    let mut index = <Index>::default();
    let mut statement = conn.prepare_cached("SELECT keys FROM key_page WHERE room = ? ORDER BY time, id")?;
    let mut rows = statement.query([room.0])?;
    let mut run = Vec::with_capacity(KEYS_PER_RUN + MAX_KEYS);
    let mut sums = Checksums::default();
    while let Some(row) = rows.next()? {
        let page = keys_in_column(row, 0)?;
        for key in page {
            sums.message(&key);
            run.push(key);
        }
        if run.len() >= KEYS_PER_RUN {
            add_run(&mut index, &mut run);
        }
    }
    add_run(&mut index, &mut run);
    let lacks_pages =
        index.is_empty() && conn.prepare_cached("SELECT 1 FROM message WHERE room = ? LIMIT 1")?.exists([room.0])?;
    // Compute the hashes here, not on first use: this thread has nothing else to do.
    index.root();
    Ok((!lacks_pages).then_some((index, sums)))
}

/// How many keys are inserted into the index at once.
const KEYS_PER_RUN: usize = 4096;

fn add_run(index: &mut Index, run: &mut Vec<Key>) {
    if run.is_sorted_by(|a, b| a < b) {
        index.insert_ascending(run);
    } else {
        // Not in order: another program has written these pages.
        for key in run.iter() {
            index.insert(*key);
        }
    }
    run.clear();
}

/// Visits all of a room's keys. They are read from the pages or, if there are none, from the messages.
pub(super) fn each(conn: &Connection, room: RoomNo, mut take: impl FnMut(Key)) -> Result<(), StoreError> {
    let mut statement = conn.prepare_cached("SELECT keys FROM key_page WHERE room = ?")?;
    let mut rows = statement.query([room.0])?;
    let mut paged = false;
    while let Some(row) = rows.next()? {
        paged = true;
        let page = keys_in_column(row, 0)?;
        for key in page {
            take(key);
        }
    }
    if !paged {
        let mut statement = conn.prepare_cached("SELECT time, id FROM message WHERE room = ?")?;
        let mut rows = statement.query([room.0])?;
        while let Some(row) = rows.next()? {
            take(read_key(row)?);
        }
    }
    Ok(())
}

/// How many pages [`below`] and [`at_or_above`] read at once. Without pages, `below` reads the keys that would fill them.
const PAGES_PER_READ: usize = if cfg!(test) { 1 } else { 32 };

/// A room's pages below a key, and, for a room without pages, its keys below a key.
pub(super) const BELOW: &str = "SELECT time, id, keys FROM key_page
    WHERE room = ? AND (time, id) < (?, ?) ORDER BY time DESC, id DESC LIMIT ?";
pub(super) const BELOW_UNPAGED: &str = "SELECT time, id FROM message
    WHERE room = ? AND (time, id) < (?, ?) ORDER BY time DESC, id DESC LIMIT ?";

/// Returns some of the room's keys below `from`, descending, and the key from which to continue. At the end there are
/// no keys.
pub(super) fn below(conn: &Connection, room: RoomNo, from: Key) -> Result<(Vec<Key>, Key), StoreError> {
    let from = from.min(Key::last_of(Timestamp::MAX));
    let time = from.time.0.cast_signed();
    let id = from.id.0;
    let mut keys = Vec::new();
    let mut next = from;
    let mut statement = conn.prepare_cached(BELOW)?;
    let mut rows = statement.query(params![room.0, time, id, PAGES_PER_READ as i64])?;
    while let Some(row) = rows.next()? {
        next = read_key(row)?;
        let page_start = keys.len();
        keys.extend(keys_in_column(row, 2)?);
        keys.get_mut(page_start..).unwrap_or_default().reverse();
    }
    if keys.is_empty() {
        keys = collect(conn, BELOW_UNPAGED, params![room.0, time, id, (PAGES_PER_READ * MAX_KEYS) as i64], read_key)?;
        next = keys.last().copied().unwrap_or(from);
    }
    Ok((keys, next))
}

/// A page and those after it.
const FROM: &str = "SELECT time, id, keys FROM key_page
    WHERE room = ? AND (time, id) >= (?, ?) ORDER BY time, id LIMIT ?";

/// Returns some of the room's keys, ascending, from a page's begin on, and the begin of the next page, if there is one.
pub(super) fn at_or_above(conn: &Connection, room: RoomNo, from: Key) -> Result<(Vec<Key>, Option<Key>), StoreError> {
    let mut statement = conn.prepare_cached(FROM)?;
    // One more page is read, only for its begin.
    let limit = PAGES_PER_READ as i64 + 1;
    let mut rows = statement.query(params![room.0, from.time.0.cast_signed(), from.id.0, limit])?;
    let mut keys = Vec::new();
    let mut pages = 0;
    while let Some(row) = rows.next()? {
        if pages == PAGES_PER_READ {
            return Ok((keys, Some(read_key(row)?)));
        }
        pages += 1;
        keys.extend(keys_in_column(row, 2)?);
    }
    Ok((keys, None))
}

/// Whether a room has at least `count` keys. This is an estimate from the number of pages, which may not be full, so
/// a smaller room may pass as well. The bytes count too, because older releases wrote larger pages.
pub(super) fn are_at_least(conn: &Connection, room: RoomNo, count: usize) -> Result<bool, StoreError> {
    let pages = count.div_ceil(MAX_KEYS) as i64;
    let mut statement = conn.prepare_cached(
        "SELECT count(*) >= ?2 OR total(bytes) >= ?3 FROM (SELECT length(keys) AS bytes FROM key_page WHERE room = ?1 LIMIT ?2)",
    )?;
    Ok(statement.query_row([room.0, pages, (count * KEY_LEN) as i64], |row| row.get(0))?)
}

/// Adds keys to a page, and splits it if there are too many.
fn add(conn: &Connection, room: RoomNo, page: KeyPage, new: &[Key]) -> Result<(), StoreError> {
    let KeyPage { begin, keys: mut all } = page;
    let held = all.len();
    let first_held = all.first().copied();
    let last_held = all.last().copied();
    all.extend_from_slice(new);
    all.sort_unstable();
    all.dedup();
    if all.len() == held {
        return Ok(());
    }
    // If the room grows at one end, fill all pages but the one at that end: the others will not grow any more.
    let grows_up = new.first().is_some_and(|first| last_held.is_none_or(|last| *first > last));
    let grows_down = first_held.is_some_and(|first| new.last().is_some_and(|last| *last < first));
    let pieces: Vec<&[Key]> = if grows_up {
        all.chunks(MAX_KEYS).collect()
    } else if grows_down {
        all.rchunks(MAX_KEYS).rev().collect()
    } else {
        let page_count = all.len().div_ceil(MAX_KEYS);
        let keys_per_page = all.len().div_ceil(page_count).max(1);
        all.chunks(keys_per_page).collect()
    };
    for (n, piece) in pieces.into_iter().enumerate() {
        let begin = if n == 0 { begin } else { piece.first().copied().unwrap_or(begin) };
        write(conn, room, &KeyPage { begin, keys: piece.to_vec() })?;
    }
    Ok(())
}

fn write(conn: &Connection, room: RoomNo, page: &KeyPage) -> Result<(), StoreError> {
    let mut statement = conn.prepare_cached("INSERT OR REPLACE INTO key_page VALUES (?, ?, ?, ?)")?;
    let keys: Vec<u8> = page.keys.iter().flat_map(Key::to_bytes).collect();
    statement.execute(params![room.0, page.begin.time.0.cast_signed(), page.begin.id.0, keys])?;
    Ok(())
}

fn keys_in_column(row: &rusqlite::Row<'_>, column: usize) -> Result<impl Iterator<Item = Key>, StoreError> {
    let bytes = row.get_ref(column)?.as_blob().map_err(rusqlite::Error::from)?;
    decode(bytes)
}

fn decode(bytes: &[u8]) -> Result<impl Iterator<Item = Key>, StoreError> {
    let (keys, rest) = bytes.as_chunks::<KEY_LEN>();
    if rest.is_empty() {
        Ok(keys.iter().map(Key::from_bytes))
    } else {
        Err(StoreError::row("a page of keys has an invalid length"))
    }
}

#[cfg(test)]
mod tests {
    use distchat_crdt::MessageId;

    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;
    use crate::store::schema;

    fn key(time: u64) -> Key {
        Key { time: Timestamp(time), id: MessageId([time as u8; 32]) }
    }

    fn rebuilt(held: &BTreeSet<Key>) -> Checksums {
        let mut sums = Checksums::default();
        for key in held {
            sums.message(key);
        }
        sums
    }

    /// Batches that grow the room upwards, downwards and in between.
    fn batches() -> impl Strategy<Value = Vec<BTreeSet<u64>>> {
        let batch = (0..4_u64, 0..1000_u64, prop::collection::btree_set(0..300_u64, 1..150));
        let batch = batch.prop_map(|(way, at, offsets)| match way {
            0 => offsets.into_iter().map(|offset| 100_000 + 300 * at + offset).collect(),
            1 => offsets.into_iter().map(|offset| 100_000 - 100 * at + offset).collect(),
            _ => offsets.into_iter().map(|offset| 100_000 + 37 * offset + at).collect(),
        });
        prop::collection::vec(batch, 1..12)
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 32, ..ProptestConfig::default() })]

        #[test]
        fn key_pages_round_trip(batches in batches()) {
            let conn = schema::open_writer(None).unwrap();
            let mut held = BTreeSet::new();
            rebuild(&conn, RoomNo(1)).unwrap();
            for batch in batches {
                let new: Vec<Key> = batch.into_iter().map(key).collect();
                insert(&conn, RoomNo(1), &new).unwrap();
                held.extend(new);
                let (index, sums) = load(&conn, RoomNo(1)).unwrap().unwrap();
                prop_assert_eq!(sums, rebuilt(&held));
                let mut keys = index.newest(&Key::MIN, &Key::last_of(Timestamp::MAX), usize::MAX);
                keys.reverse();
                prop_assert_eq!(&keys, &held.iter().copied().collect::<Vec<_>>());
                let longest: i64 =
                    conn.query_row("SELECT max(length(keys)) FROM key_page", [], |row| row.get(0)).unwrap();
                prop_assert!(longest as usize <= MAX_KEYS * KEY_LEN);
            }
        }
    }

    #[test]
    fn a_room_that_grows_at_one_end_leaves_full_pages() {
        for upwards in [true, false] {
            let conn = schema::open_writer(None).unwrap();
            rebuild(&conn, RoomNo(1)).unwrap();
            for n in 0..200 {
                let at = if upwards { 15 * n } else { 10_000 - 15 * n };
                let new: Vec<Key> = (at..at + 15).map(|time| key(time + 1)).collect();
                insert(&conn, RoomNo(1), &new).unwrap();
            }
            let pages: i64 = conn.query_row("SELECT count(*) FROM key_page", [], |row| row.get(0)).unwrap();
            assert_eq!(pages, 3000_u64.div_ceil(MAX_KEYS as u64) as i64, "upwards: {upwards}");
        }
    }
}
