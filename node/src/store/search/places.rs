//! Where messages are in the index. A message's place is its time, so descending places go back in time. If that place
//! is taken, the message gets the next free one above or, if there is none, below.
//!
//! Anybody can send any number of messages with the same time. So runs of taken places are remembered; otherwise each
//! new message would have to search past all the others.

use std::collections::BTreeMap;

use rusqlite::Connection;

/// How many runs are remembered at most.
const MAX_RUNS: usize = 4096;

const UP: &str = "SELECT place FROM entry WHERE place >= ? ORDER BY place";
const DOWN: &str = "SELECT place FROM entry WHERE place <= ? ORDER BY place DESC";

/// Runs of places known to be taken, from the first place to the last. A place never becomes free again.
#[derive(Debug, Default)]
pub(super) struct Runs(BTreeMap<i64, i64>);

impl Runs {
    /// Returns a free place for a message whose own place, `time`, is taken. The free place then counts as taken.
    pub(super) fn take(&mut self, conn: &Connection, time: i64) -> rusqlite::Result<i64> {
        let (low, high) = self.around(time);
        if let Some(above) = first_free_place(conn, UP, high, 1)? {
            self.remember(low, above);
            return Ok(above);
        }
        // All places up to `i64::MAX` are taken, so go down. That cannot fail: no index has 2^64 entries.
        let below = first_free_place(conn, DOWN, low, -1)?.unwrap_or(i64::MIN);
        self.remember(below, i64::MAX);
        Ok(below)
    }

    /// Returns the known run of taken places around a place that is taken.
    fn around(&self, place: i64) -> (i64, i64) {
        match self.0.range(..=place).next_back() {
            Some((&begin, &end)) if end >= place => (begin, end),
            _ => (place, place),
        }
    }

    fn remember(&mut self, begin: i64, mut end: i64) {
        // Merge all runs that the new one reaches. No run begins before it and reaches into it.
        while let Some((&next, &next_end)) = self.0.range(begin..=end.saturating_add(1)).next() {
            self.0.remove(&next);
            end = end.max(next_end);
        }
        if self.0.len() >= MAX_RUNS {
            self.0.clear();
        }
        self.0.insert(begin, end);
    }
}

/// Returns the first free place in the direction of `step`, or `None` if the numbers end first. The place `start` is taken.
fn first_free_place(conn: &Connection, query: &str, start: i64, step: i64) -> rusqlite::Result<Option<i64>> {
    let mut statement = conn.prepare_cached(query)?;
    let mut rows = statement.query([start])?;
    let mut expected = Some(start);
    while let Some(place) = expected
        && let Some(row) = rows.next()?
        && row.get::<_, i64>(0)? == place
    {
        expected = place.checked_add(step);
    }
    Ok(expected)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

        /// The result is the same as from trying one number after the other.
        #[test]
        fn the_next_free_place_is_taken(
            times in prop::collection::vec(prop_oneof![0..40_i64, i64::MAX - 9..=i64::MAX], 1..80),
            forget in 0..100_usize,
        ) {
            let conn = Connection::open_in_memory().unwrap();
            conn.execute("CREATE TABLE entry (place INTEGER PRIMARY KEY)", []).unwrap();
            let mut runs = Runs::default();
            let mut taken = BTreeSet::new();
            for (n, time) in times.into_iter().enumerate() {
                let up = (time..=i64::MAX).find(|place| !taken.contains(place));
                let expect = up.unwrap_or_else(|| (0..time).rev().find(|place| !taken.contains(place)).unwrap());
                let place = if taken.contains(&time) { runs.take(&conn, time).unwrap() } else { time };
                prop_assert_eq!(place, expect);
                conn.execute("INSERT INTO entry VALUES (?)", [place]).unwrap();
                taken.insert(place);
                if n == forget {
                    runs = Runs::default();
                }
            }
        }
    }
}
