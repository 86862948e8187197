//! Answers that a period remembers until it changes, so that routine questions need not open it.

use std::{
    any::{Any, TypeId},
    sync::{Mutex, MutexGuard, PoisonError},
};

use distchat_crdt::{Key, Timestamp};
use rusqlite::{Connection, OptionalExtension};

use crate::store::{
    RoomNo, Store, StoreError,
    query::IS_LINE,
    rows::{at, read_key},
};
use crate::util::sorted_map::SortedMap;

/// Answers are added and cleared only by jobs of the period's driver, which run one at a time. So no answer outlives a
/// change.
#[derive(Default)]
pub(in crate::store) struct Cache(Mutex<CachedAnswers>);

#[derive(Default)]
pub(in crate::store) struct CachedAnswers {
    /// Each closure in the source has a type of its own, so that type identifies the query.
    pub(super) answers: SortedMap<TypeId, Box<dyn Any + Send>>,
    /// Why the history could not be opened for the last job, which was therefore dropped.
    pub(in crate::store) failure: Option<StoreError>,
}

impl Cache {
    pub(in crate::store) fn lock(&self) -> MutexGuard<'_, CachedAnswers> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Store {
    /// Like [`Self::on_reader`], but a period caches the answer. `work` may capture nothing but the room's number, which
    /// is always the same in a period.
    pub(in crate::store) async fn cached<T: Clone + Send + 'static>(
        &self,
        work: impl Fn(&Connection) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        self.cached_if(|_| true, work).await
    }

    async fn cached_if<T: Clone + Send + 'static>(
        &self,
        is_valid: impl Fn(&T) -> bool,
        work: impl Fn(&Connection) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let Some(cache) = self.shared.period_cache.clone() else { return self.on_reader(work).await };
        let query = work.type_id();
        let cached: Option<T> = cache.lock().answers.get(&query).and_then(|answer| answer.downcast_ref().cloned());
        if let Some(answer) = cached.filter(is_valid) {
            return Ok(answer);
        }

        self.on_reader(move |conn| {
            let answer = work(conn)?;
            cache.lock().answers.insert(query, Box::new(answer.clone()));
            Ok(answer)
        })
        .await
    }

    /// Returns the key of the first line after a key, or the greatest possible key if there is none.
    pub(crate) async fn next_line(&self, room: RoomNo, after: Key) -> Result<Key, StoreError> {
        let find = move |conn: &Connection| {
            let query = format!(
                "SELECT time, id FROM message WHERE room = ? AND (time, id) > (?, ?) AND {} ORDER BY time, id",
                *IS_LINE
            );
            let next = conn.query_row(&query, at(room, &after), read_key).optional()?;
            let end = next.unwrap_or(Key::last_of(Timestamp::MAX));
            Ok(after..end)
        };
        // The stretch without lines is cached, because the answer is the same for every place in it.
        let gap = self.cached_if(|gap: &std::ops::Range<Key>| gap.contains(&after), find).await?;
        Ok(gap.end)
    }
}
