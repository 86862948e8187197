//! The sequence numbers held of each author: as ranges in the author's row or, if there are many ranges, in pages.
//!
//! A malicious author can skip every other sequence number. It then has one range for each message, and each new
//! message changes only one of them. Therefore only up to [`MAX_RANGES_IN_ROW`] ranges are stored in the author's row. If there are
//! more, the row's list is empty, and the ranges are in pages: rows with up to [`MAX_RANGES_IN_PAGE`] ranges, for the numbers
//! from the page's first one up to that of the next page. The first page begins at zero. A message then changes only
//! the page where its number belongs.
//!
//! Pages beside a non-empty list are left over from when there were more ranges. They are ignored, also by the room's
//! checksums.

mod ranges;

use distchat_crdt::{AuthorId, AuthorLog};
use rusqlite::{Connection, OptionalExtension, params};

use super::{
    RoomNo,
    checksums::{Checksums, RowChange},
    error::StoreError,
};

/// How many ranges an author's row holds at most.
pub(super) const MAX_RANGES_IN_ROW: usize = 64;
/// How many ranges a page holds at most.
const MAX_RANGES_IN_PAGE: usize = 128;

/// The page where a number belongs, and the begin of the page after it.
pub(super) const AT: &str =
    "SELECT first, ranges FROM author_page WHERE room = ? AND author = ? AND first <= ? ORDER BY first DESC LIMIT 1";
pub(super) const NEXT_PAGE: &str =
    "SELECT first FROM author_page WHERE room = ? AND author = ? AND first > ? ORDER BY first LIMIT 1";

/// Writes which sequence numbers are held of an author, and updates the room's checksums. `new` has the numbers that
/// were added since it was last written; they are needed if the ranges are in pages.
pub(super) fn write(
    conn: &Connection,
    room: RoomNo,
    author: &AuthorId,
    log: &AuthorLog,
    new: &[u64],
    sums: &mut Checksums,
) -> Result<(), StoreError> {
    let fits_in_row = log.range_count() <= MAX_RANGES_IN_ROW;
    let mut select = conn.prepare_cached("SELECT forked, count, ranges FROM author WHERE room = ? AND author = ?")?;
    let before = select.query_row(params![room.0, author.0], |row| {
        Ok((row.get::<_, bool>(0)?, row.get::<_, i64>(1)?, row.get::<_, Vec<u8>>(2)?))
    });
    let mut was_in_pages = false;
    if let Some((forked, count, list)) = before.optional()? {
        sums.author(RowChange::Removed, author, forked, count.cast_unsigned(), &list);
        was_in_pages = list.is_empty();
    }
    let list = if fits_in_row { ranges::encode(log.ranges()) } else { Vec::new() };
    sums.author(RowChange::Added, author, log.is_forked(), log.count(), &list);
    let mut upsert = conn.prepare_cached(
        "INSERT INTO author (room, author, forked, count, ranges) VALUES (?, ?, ?, ?, ?)
        ON CONFLICT DO UPDATE SET forked = excluded.forked, count = excluded.count, ranges = excluded.ranges",
    )?;
    upsert.execute(params![room.0, author.0, log.is_forked(), log.count().cast_signed(), list])?;
    if fits_in_row && !was_in_pages {
        Ok(())
    } else if fits_in_row {
        // The pages stay in the table, but count no more.
        checksum_pages(conn, room, author, RowChange::Removed, sums)
    } else if was_in_pages {
        add(conn, room, author, new, sums)
    } else {
        // The ranges move from the row into pages. Left-over pages are not in the checksums, so they are just deleted.
        let mut delete = conn.prepare_cached("DELETE FROM author_page WHERE room = ? AND author = ?")?;
        delete.execute(params![room.0, author.0])?;
        let all: Vec<(u64, u64)> = log.ranges().collect();
        write_pages(conn, room, author, 0, all.chunks(MAX_RANGES_IN_PAGE), sums)
    }
}

/// Adds all pages of an author to the checksums, or removes them.
fn checksum_pages(
    conn: &Connection,
    room: RoomNo,
    author: &AuthorId,
    change: RowChange,
    sums: &mut Checksums,
) -> Result<(), StoreError> {
    let mut pages = conn.prepare_cached("SELECT first, ranges FROM author_page WHERE room = ? AND author = ?")?;
    let mut rows = pages.query(params![room.0, author.0])?;
    while let Some(row) = rows.next()? {
        sums.page(change, author, row.get(0)?, row.get_ref(1)?.as_blob().map_err(rusqlite::Error::from)?);
    }
    Ok(())
}

/// Adds numbers to the pages where they belong.
fn add(
    conn: &Connection,
    room: RoomNo,
    author: &AuthorId,
    new: &[u64],
    sums: &mut Checksums,
) -> Result<(), StoreError> {
    let mut new = new.to_vec();
    new.sort_unstable();
    let mut new = &new[..];
    let mut at = conn.prepare_cached(AT)?;
    let mut next_page = conn.prepare_cached(NEXT_PAGE)?;
    while let Some(first) = new.first() {
        let page = at.query_row(params![room.0, author.0, first.cast_signed()], |row| {
            Ok((row.get::<_, i64>(0)?, row.get::<_, Vec<u8>>(1)?))
        });
        let (begin, encoded) = page.optional()?.ok_or_else(|| StoreError::row("an author's ranges are missing"))?;
        sums.page(RowChange::Removed, author, begin, &encoded);
        let end: Option<i64> = next_page.query_row(params![room.0, author.0, begin], |row| row.get(0)).optional()?;
        let count_in_page = match end {
            Some(end) => new.partition_point(|number| *number < end.cast_unsigned()),
            None => new.len(),
        };
        let (numbers, rest) = new.split_at(count_in_page);
        new = rest;
        let mut held = ranges::decode(&encoded).ok_or_else(|| StoreError::row("an author's ranges cannot be read"))?;
        let grows_up = end.is_none() && held.last().is_some_and(|(_, high)| high < first);
        held.extend(numbers.iter().map(|number| (*number, *number)));
        held.sort_unstable();
        join(&mut held);
        let page_count = held.len().div_ceil(MAX_RANGES_IN_PAGE);
        // If the numbers grow at the end, only the last page will get more, so the others are filled. Otherwise all get
        // equal shares.
        let size = if grows_up { MAX_RANGES_IN_PAGE } else { held.len().div_ceil(page_count) };
        write_pages(conn, room, author, begin, held.chunks(size), sums)?;
        // No number was used up, which only damaged pages cause. Going on would loop for ever.
        if count_in_page == 0 {
            break;
        }
    }
    Ok(())
}

/// Writes consecutive pages, the first of which begins at `begin`.
fn write_pages<'a>(
    conn: &Connection,
    room: RoomNo,
    author: &AuthorId,
    begin: i64,
    pages: impl Iterator<Item = &'a [(u64, u64)]>,
    sums: &mut Checksums,
) -> Result<(), StoreError> {
    let mut replace = conn.prepare_cached("INSERT OR REPLACE INTO author_page VALUES (?, ?, ?, ?)")?;
    for (n, page) in pages.enumerate() {
        let begin = match page.first() {
            Some((low, _)) if n > 0 => low.cast_signed(),
            _ => begin,
        };
        let page = ranges::encode(page.iter().copied());
        sums.page(RowChange::Added, author, begin, &page);
        replace.execute(params![room.0, author.0, begin, page])?;
    }
    Ok(())
}

/// Merges ranges that touch or overlap. They must be sorted.
fn join(ranges: &mut Vec<(u64, u64)>) {
    ranges.dedup_by(|(low, high), (_, before)| {
        let joined = *low <= before.saturating_add(1);
        if joined {
            *before = (*before).max(*high);
        }
        joined
    });
}

/// Loads the logs of all authors, and adds their rows to the checksums. An author whose ranges cannot be read has no
/// log.
pub(super) fn load(
    conn: &Connection,
    room: RoomNo,
    sums: &mut Checksums,
) -> Result<Vec<(AuthorId, Option<AuthorLog>)>, StoreError> {
    let mut statement = conn.prepare_cached("SELECT author, forked, count, ranges FROM author WHERE room = ?")?;
    let mut rows = statement.query([room.0])?;
    let mut authors = Vec::new();
    while let Some(row) = rows.next()? {
        let author = AuthorId(row.get(0)?);
        let list = row.get_ref(3)?.as_blob().ok();
        let forked = row.get(1).ok();
        let count = row.get::<_, i64>(2).ok();
        if let (Some(list), Some(forked), Some(count)) = (list, forked, count) {
            sums.author(RowChange::Added, &author, forked, count.cast_unsigned(), list);
        }
        let ranges = match list {
            // An empty list says that the ranges are in pages.
            Some([]) => {
                checksum_pages(conn, room, &author, RowChange::Added, sums)?;
                read_pages(conn, room, &author)?
            }
            list => list.and_then(ranges::decode),
        };
        let log = match (ranges, forked, count) {
            (Some(ranges), Some(forked), Some(count)) => AuthorLog::from_parts(ranges, forked, count.cast_unsigned()),
            _ => None,
        };
        authors.push((author, log));
    }
    Ok(authors)
}

fn read_pages(conn: &Connection, room: RoomNo, author: &AuthorId) -> Result<Option<Vec<(u64, u64)>>, StoreError> {
    let mut pages =
        conn.prepare_cached("SELECT ranges FROM author_page WHERE room = ? AND author = ? ORDER BY first")?;
    let mut rows = pages.query(params![room.0, author.0])?;
    let mut all = Vec::new();
    while let Some(row) = rows.next()? {
        let Some(page) = row.get_ref(0)?.as_blob().ok().and_then(ranges::decode) else { return Ok(None) };
        all.extend(page);
    }
    // A range may continue on the next page.
    join(&mut all);
    Ok(Some(all))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;
    use crate::store::schema;

    const ROOM: RoomNo = RoomNo(1);
    const ANN: AuthorId = AuthorId([7; 32]);

    /// The log of an author with these numbers.
    fn log(held: &BTreeSet<u64>) -> AuthorLog {
        let mut ranges: Vec<(u64, u64)> = held.iter().map(|number| (*number, *number)).collect();
        join(&mut ranges);
        AuthorLog::from_parts(ranges, false, held.len() as u64).unwrap()
    }

    fn longest(conn: &Connection) -> usize {
        let mut pages = conn.prepare("SELECT ranges FROM author_page").unwrap();
        let lengths = pages.query_map([], |row| row.get::<_, Vec<u8>>(0)).unwrap();
        lengths.map(|page| ranges::decode(&page.unwrap()).unwrap().len()).max().unwrap_or(0)
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 48, ..ProptestConfig::default() })]

        #[test]
        fn author_pages_round_trip(
            batches in prop::collection::vec((0..600_u64, 1..4_u64, prop::collection::vec(0..600_u64, 1..200)), 1..20)
        ) {
            let conn = schema::open_writer(None).unwrap();
            let mut held = BTreeSet::new();
            let mut sums = Checksums::default();
            for (at, step, offsets) in batches {
                let new: Vec<u64> = offsets.into_iter().map(|offset| at + step * offset).collect();
                held.extend(&new);
                let now = log(&held);
                write(&conn, ROOM, &ANN, &now, &new, &mut sums).unwrap();
                let mut loaded = Checksums::default();
                prop_assert_eq!(load(&conn, ROOM, &mut loaded).unwrap(), [(ANN, Some(now))]);
                prop_assert_eq!(loaded, sums);
                prop_assert!(longest(&conn) <= MAX_RANGES_IN_PAGE);
            }
        }
    }

    #[test]
    fn a_gap_at_every_number_costs_one_page_a_commit() {
        let conn = schema::open_writer(None).unwrap();
        let mut held: BTreeSet<u64> = (0..100_000).map(|n| 2 * n).collect();
        let mut sums = Checksums::default();
        write(&conn, ROOM, &ANN, &log(&held), &held.iter().copied().collect::<Vec<_>>(), &mut sums).unwrap();
        for number in [200_000, 200_002, 77, 100_001, 5_000_000_000] {
            held.insert(number);
            let before = conn.total_changes();
            write(&conn, ROOM, &ANN, &log(&held), &[number], &mut sums).unwrap();
            // The author's row, and one page, or the two that it was split into.
            assert!(conn.total_changes() - before <= 3);
        }
        assert_eq!(load(&conn, ROOM, &mut Checksums::default()).unwrap(), [(ANN, Some(log(&held)))]);
    }
}
