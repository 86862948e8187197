//! Handling jobs that panic or meet a failing disk. The job gets an error, and the thread, which serves everybody, goes
//! on.

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::Duration,
};

use rusqlite::Connection;

use super::error::StoreError;

/// How long a disk may fail to read before the history counts as damaged. Unit tests and fuzzing damage many histories.
const RETRY_DELAY: Duration = if cfg!(any(test, fuzzing)) { Duration::from_millis(20) } else { Duration::from_secs(2) };

/// Repeats work after a pause if the history looks damaged. Once damage is confirmed, it pauses no more, because the
/// thread serves everybody.
#[derive(Clone, Debug, Default)]
pub(super) struct DamageRetry {
    is_damaged: Arc<AtomicBool>,
}

impl DamageRetry {
    /// Does something, and does it again a little later if the history looks damaged. SQLite reports a failed read as a
    /// corrupt file (sqlite.org/rescode.html, `SQLITE_IOERR_CORRUPTFS`), and a disk that fails for a moment is no reason
    /// to give up a room.
    pub(super) fn run<T>(&self, work: impl Fn() -> Result<T, StoreError>) -> Result<T, StoreError> {
        let error = match work() {
            Err(error @ StoreError::Damaged { .. }) => error,
            done => return done,
        };
        self.wait_after(&error);
        let done = work();
        if matches!(done, Err(StoreError::Damaged { .. })) {
            self.is_damaged.store(true, Ordering::Relaxed);
        }
        done
    }

    fn wait_after(&self, error: &StoreError) {
        if !self.is_damaged.load(Ordering::Relaxed) {
            tracing::warn!(%error, "part of the history cannot be read: trying again in a moment");
            thread::sleep(RETRY_DELAY);
        }
    }
}

/// Runs a job. If it panics, its unfinished transaction is rolled back.
pub(super) fn roll_back_on_panic<T>(
    conn: &Connection,
    work: impl FnOnce(&Connection) -> Result<T, StoreError>,
) -> Result<T, StoreError> {
    let done = catch_unwind(AssertUnwindSafe(|| work(conn)));
    done.unwrap_or_else(|_| {
        roll_back(conn);
        Err(StoreError::Crashed)
    })
}

/// Rolls back a transaction that was begun with a plain `BEGIN`. Others roll back when they are dropped.
fn roll_back(conn: &Connection) {
    if !conn.is_autocommit()
        && let Err(error) = conn.execute_batch("ROLLBACK")
    {
        tracing::error!(%error, "the transaction of a crashed job could not be rolled back");
    }
}

/// Runs a job without a result, and logs it if the job panics.
pub(super) fn catch_panic(work: impl FnOnce()) {
    if catch_unwind(AssertUnwindSafe(work)).is_err() {
        tracing::error!("a job of the history crashed");
    }
}

#[cfg(test)]
mod tests {
    use std::{
        cell::{Cell, OnceCell},
        time::Instant,
    };

    use super::*;

    #[test]
    fn a_disk_that_cannot_be_read_for_a_moment_is_no_damage() {
        let begun = OnceCell::new();
        let tries = Cell::new(0);
        let read = || {
            tries.set(tries.get() + 1);
            let now = Instant::now();
            if now < *begun.get_or_init(|| now) + RETRY_DELAY {
                Err(StoreError::damaged("as it seems"))
            } else {
                Ok(())
            }
        };
        assert_eq!((DamageRetry::default().run(read), tries.get()), (Ok(()), 2));
    }

    #[test]
    fn damage_is_waited_for_once() {
        let retry = DamageRetry::default();
        let begun = Instant::now();
        for _ in 0..1000 {
            assert!(retry.run(|| Err::<(), _>(StoreError::damaged("for good"))).is_err());
        }
        assert!(begun.elapsed() < 500 * RETRY_DELAY);
    }
}
