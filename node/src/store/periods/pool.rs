//! What the periods of a node share: threads, a bound on open files, and a stand-in for those without a file.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use distchat_crdt::RoomName;
use rusqlite::Connection;
use tokio::{
    sync::{Notify, OwnedSemaphorePermit, Semaphore},
    time::{sleep, timeout},
};

use crate::store::{Closed, Job, StoreError, guard::catch_panic, query, schema};

/// How many periods work at once.
const THREADS: usize = 3;
/// How many periods are open at most. Each takes four descriptors.
pub(super) const MAX_OPEN: usize = 32;
/// A period keeps its place for this long after a job, because the next one often follows.
const GRACE: Duration = Duration::from_millis(5);

pub(super) struct Pool {
    threads: Semaphore,
    places: Arc<Semaphore>,
    /// Held by the first period that waits for a place.
    turn: tokio::sync::Mutex<()>,
    /// Wakes the period that has been idle for longest.
    evict: Notify,
    /// An empty history in memory.
    blank: Mutex<Option<Connection>>,
}

impl Pool {
    pub(super) fn new() -> Self {
        Self {
            threads: Semaphore::new(THREADS),
            places: Semaphore::new(MAX_OPEN).into(),
            turn: tokio::sync::Mutex::default(),
            evict: Notify::new(),
            blank: Mutex::default(),
        }
    }

    pub(super) async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Closed> {
        let _thread = self.threads.acquire().await;
        tokio::task::spawn_blocking(work).await.map_err(|_| Closed)
    }

    /// Waits for a *place*: the permit to keep one more period open.
    pub(super) async fn place(&self) -> Result<OwnedSemaphorePermit, Closed> {
        let _turn = self.turn.lock().await;
        loop {
            if self.places.available_permits() == 0 {
                self.evict.notify_one();
            }
            // No period may have been idle just now, so the eviction is repeated.
            if let Ok(place) = timeout(GRACE, self.places.clone().acquire_owned()).await {
                return place.map_err(|_| Closed);
            }
        }
    }

    pub(super) fn is_place_awaited(&self) -> bool {
        self.places.available_permits() == 0 && self.turn.try_lock().is_err()
    }

    /// Waits until an idle period should close: after this time, or when its place is needed.
    pub(super) async fn idle(&self, at_most: Duration) {
        sleep(GRACE).await;
        timeout(at_most, self.evict.notified()).await.ok();
    }

    /// Runs a query on the empty history. Blocks the first time.
    pub(super) fn read_blank(&self, room: &RoomName, job: Job) -> Result<(), StoreError> {
        let mut blank = self.blank.lock().unwrap_or_else(PoisonError::into_inner);
        let conn = match &mut *blank {
            Some(conn) => conn,
            None => {
                let conn = schema::open_writer(None)?;
                query::room(&conn, room)?;
                // All periods without a file share this history, so it must not keep the name of the first.
                conn.execute_batch("UPDATE room SET name = 'blank', id = x''; PRAGMA query_only = ON")?;
                blank.insert(conn)
            }
        };
        catch_panic(|| job(conn));
        Ok(())
    }

    /// Whether [`Self::read_blank`] takes only microseconds.
    pub(super) fn has_blank(&self) -> bool {
        self.blank.try_lock().is_ok_and(|blank| blank.is_some())
    }
}
