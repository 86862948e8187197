//! The indexer's thread. It does the tasks in its queue and, in between and at its own pace, takes in missing messages.
//!
//! A room is *marked* if it has commits that the indexer was not told of. A *walk* through its keys then finds what is
//! missing, in short *steps*. It ends when index and history have the same *tally* of messages: see [`super::work`].

use std::{
    collections::BTreeSet,
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant},
};

use distchat_crdt::Key;
use tokio::sync::mpsc;

use super::{
    IndexerTask, Marks, Pace, StoredHits,
    history::History,
    index::{self, Index},
    words::ParsedQuery,
    work::{IndexBuilder, IndexError},
};
use crate::{
    model::error::SearchError,
    store::{RoomNo, StoreError},
    util::sorted_map::SortedMap,
};

/// How many messages are collected before they are taken in unasked. A transaction writes over 20 KB, even for one.
const BATCH: usize = 500;
/// How many messages from the queue may wait to be taken in. If there are more, their rooms are walked instead.
const MAX_WAITING: usize = 1000;
/// How many steps a search waits for if the index is nearly complete. After a kill, each room that had waiting
/// messages needs two steps. Unit tests take the steps themselves.
const QUICK_STEPS: usize = if cfg!(test) { 0 } else { 256 };
/// How long to leave the index alone after a failure, or if it was damaged more than once.
const PAUSE: Duration = Duration::from_secs(60);

/// The state of the indexer's thread.
pub(super) struct Indexer {
    path: Option<PathBuf>,
    history: History,
    marks: Arc<Marks>,
    pace: Pace,
    /// `None` before the start and after a failure. Comparing tallies finds whatever was lost with it.
    builder: Option<IndexBuilder>,
    /// Messages that the indexer was told of and has not taken in.
    waiting: SortedMap<RoomNo, BTreeSet<Key>>,
    /// Since when the waiting messages should be taken in: they fill a batch, or one is a revision, which must erase words.
    ready_since: Option<Instant>,
    /// When there was last nothing to catch up with.
    behind_since: Instant,
    /// When the last step ended, and how long it took.
    last_step_end: Instant,
    last_step_duration: Duration,
    /// Until then the indexer does nothing on its own.
    pause_until: Option<Instant>,
    discarded_indexes: u32,
}

impl Indexer {
    pub(super) fn new(path: Option<PathBuf>, history: History, marks: Arc<Marks>, pace: Pace) -> Self {
        Self {
            path,
            history,
            marks,
            pace,
            builder: None,
            waiting: SortedMap::new(),
            ready_since: None,
            behind_since: Instant::now(),
            last_step_end: Instant::now(),
            last_step_duration: Duration::ZERO,
            pause_until: None,
            discarded_indexes: 0,
        }
    }

    /// Runs until it is told to close.
    pub(super) fn run(mut self, mut queue: mpsc::Receiver<IndexerTask>) {
        let runtime = match tokio::runtime::Builder::new_current_thread().enable_time().build() {
            Ok(runtime) => runtime,
            Err(error) => return tracing::error!(%error, "the search indexer cannot start"),
        };
        loop {
            if !self.marks.erased().is_empty() {
                self.ready_since.get_or_insert_with(Instant::now);
            }
            let step_due = self.step_due();
            let due = [self.take_in_due(), step_due].into_iter().flatten().min();
            // Queued tasks come before work that is due.
            let received = runtime.block_on(async {
                match due {
                    Some(due) => tokio::time::timeout_at(due.into(), queue.recv()).await,
                    None => Ok(queue.recv().await),
                }
            });
            if step_due.is_none() {
                self.behind_since = Instant::now();
            }
            match received {
                Err(_timed_out) => self.work(),
                Ok(Some(IndexerTask::Committed { room, keys, revises })) => self.committed(room, keys, revises),
                // The marks are checked when the next step is due.
                Ok(Some(IndexerTask::Marked)) => {}
                Ok(Some(IndexerTask::Find { question, limit, reply })) => {
                    if !reply.is_closed() {
                        // The caller may have stopped waiting.
                        let _ = reply.send(self.find(&question, limit));
                    }
                }
                Ok(Some(IndexerTask::Reset(done))) => {
                    self.close_index();
                    if let Some(path) = &self.path {
                        index::remove(path);
                    }
                    done.send(()).ok();
                }
                Ok(None | Some(IndexerTask::Close)) => break,
                #[cfg(test)]
                Ok(Some(IndexerTask::Steps(steps, done))) => {
                    for _ in 0..steps {
                        self.attempt(Self::step);
                    }
                    done.send(()).unwrap();
                }
                #[cfg(test)]
                Ok(Some(IndexerTask::Sql(script, done))) => {
                    self.open().unwrap();
                    self.builder.as_ref().unwrap().sql(script);
                    done.send(()).unwrap();
                }
                #[cfg(test)]
                Ok(Some(IndexerTask::Panic)) => panic!("as the test wants"),
            }
        }
        if !self.waiting.is_empty() || !self.marks.erased().is_empty() {
            self.attempt(Self::take_in);
        }
    }

    fn committed(&mut self, room: RoomNo, keys: Vec<Key>, revises: bool) {
        self.waiting.entry(room).or_default().extend(keys);
        let count: usize = self.waiting.values().map(BTreeSet::len).sum();
        if count > MAX_WAITING {
            self.ready_since = None;
            self.marks.rooms().extend(std::mem::take(&mut self.waiting).into_keys());
        } else if revises || count >= BATCH {
            self.ready_since.get_or_insert_with(Instant::now);
        }
    }

    /// Returns when the waiting messages are to be taken in.
    fn take_in_due(&self) -> Option<Instant> {
        let due = self.pace.after_burst(self.marks.last_commit(), self.ready_since?);
        Some(self.pause_until.map_or(due, |until| due.max(until)))
    }

    /// Returns when the next step is due, if there is anything to catch up with.
    fn step_due(&self) -> Option<Instant> {
        let behind = self.builder.as_ref().is_none_or(IndexBuilder::is_walking) || !self.marks.rooms().is_empty();
        if !behind {
            return None;
        }
        let last_commit = self.marks.last_commit();
        let earliest = self.pace.after_burst(last_commit, self.behind_since);
        let due = self.pace.step(last_commit, self.last_step_end, self.last_step_duration).max(earliest);
        Some(self.pause_until.map_or(due, |until| due.max(until)))
    }

    /// Does what is due.
    fn work(&mut self) {
        let now = Instant::now();
        let is_due = |due: Option<Instant>| due.is_some_and(|due| due <= now);
        // The waiting messages go before a step. Otherwise the tally would stay short, and the walk would go on to the
        // room's first message.
        if is_due(self.take_in_due()) || (is_due(self.step_due()) && !self.waiting.is_empty()) {
            self.attempt(Self::take_in);
        }
        if is_due(self.step_due()) {
            self.attempt(Self::step);
            self.last_step_end = Instant::now();
            self.last_step_duration = self.last_step_end - now;
        }
    }

    /// Searches an index that has no thread. What is missing after a second is left for the next search.
    pub(super) fn catch_up_and_find(
        &mut self,
        question: &ParsedQuery,
        limit: usize,
    ) -> Result<StoredHits, SearchError> {
        self.pause_until = None;
        self.attempt(Self::take_up_marks);
        let end = Instant::now() + Duration::from_secs(1);
        while self.step_due().is_some() && self.pause_until.is_none() && Instant::now() < end {
            self.attempt(Self::step);
        }
        self.find(question, limit)
    }

    fn find(&mut self, question: &ParsedQuery, limit: usize) -> Result<StoredHits, SearchError> {
        let trouble = match self.try_find(question, limit) {
            Ok(found) => return Ok(found),
            Err(trouble) => trouble,
        };
        let was_damaged = self.recover(&trouble);
        if !was_damaged {
            return Err(SearchError::Failed(trouble.to_string()));
        }
        // The damaged index was replaced by an empty one: search again.
        self.try_find(question, limit).map_err(|trouble| SearchError::Failed(trouble.to_string()))
    }

    fn try_find(&mut self, question: &ParsedQuery, limit: usize) -> Result<StoredHits, IndexError> {
        match self.take_in() {
            // Search what is there. The answer says that the index is incomplete.
            Err(trouble) if trouble.is_lack_of_space() => {
                self.recover(&trouble);
            }
            taken_in => taken_in?,
        }
        self.take_up_marks()?;
        #[cfg_attr(test, expect(clippy::reversed_empty_ranges, reason = "unit tests take the steps themselves"))]
        for _ in 0..QUICK_STEPS {
            if self.pause_until.is_none() && self.builder.as_ref().is_some_and(IndexBuilder::is_nearly_complete) {
                self.attempt(Self::step);
            }
        }

        // A failed step has closed the index.
        self.open()?;
        let builder = self.builder.as_mut().ok_or(StoreError::Closed)?;
        builder.find(&self.history, question, limit)
    }

    /// Opens the index, if it is not open. After this, `builder` is always set.
    fn open(&mut self) -> Result<(), IndexError> {
        if self.builder.is_none() {
            // Opening the index compares the tallies of all rooms, so the marks are not needed any more.
            self.marks.take_rooms();
            self.builder = Some(IndexBuilder::begin(Index::open(self.path.as_deref())?, &self.history)?);
        }
        Ok(())
    }

    fn drop_erased_words(&mut self) -> Result<(), IndexError> {
        self.open()?;
        let Some(builder) = &mut self.builder else { return Ok(()) };
        let erased = self.marks.erased().take();
        builder.drop_words(&erased)
    }

    /// Takes in the waiting messages.
    fn take_in(&mut self) -> Result<(), IndexError> {
        self.drop_erased_words()?;
        self.ready_since = None;
        let waiting = std::mem::take(&mut self.waiting);
        let Some(builder) = &mut self.builder else { return Ok(()) };
        for (room, keys) in &waiting {
            if let Err(error) = builder.take_in(&self.history, *room, keys) {
                self.marks.rooms().extend(waiting.keys().copied());
                return Err(error);
            }
        }
        Ok(())
    }

    /// Makes the builder look for missing messages in the marked rooms.
    fn take_up_marks(&mut self) -> Result<(), IndexError> {
        self.open()?;
        let marked = self.marks.take_rooms();
        let Some(builder) = &mut self.builder else { return Ok(()) };
        for room in marked {
            builder.note_unreported_commits(&self.history, room)?;
        }
        Ok(())
    }

    fn step(&mut self) -> Result<(), IndexError> {
        self.drop_erased_words()?;
        self.take_up_marks()?;
        let Some(builder) = &mut self.builder else { return Ok(()) };
        builder.step(&self.history)
    }

    fn attempt(&mut self, work: impl FnOnce(&mut Self) -> Result<(), IndexError>) {
        if let Err(trouble) = work(self) {
            self.recover(&trouble);
        }
    }

    /// Closes the index. Opening it again finds the messages that were waiting.
    fn close_index(&mut self) {
        self.builder = None;
        self.waiting.clear();
        self.ready_since = None;
    }

    /// Handles a failure: starts over, with an empty index if the old one was damaged. Returns whether it was.
    fn recover(&mut self, trouble: &IndexError) -> bool {
        if trouble.is_lack_of_space() {
            if self.pause_until.is_none_or(|until| until < Instant::now()) {
                tracing::warn!(%trouble, "there is no space for the search index: trying again in a minute");
            }
            self.pause_until = Some(Instant::now() + PAUSE);
            return false;
        }
        self.close_index();
        // The store is shutting down, which needs no warning.
        if matches!(trouble, IndexError::History(StoreError::Closed)) {
            self.pause_until = Some(Instant::now() + PAUSE);
            return false;
        }
        if matches!(trouble, IndexError::ErasedWords) {
            // The words may have come while the erasure was read.
            if self.marks.erased().is_empty()
                && let Some(path) = &self.path
            {
                index::remove(path);
            }
            return true;
        }
        let is_damaged = trouble.is_damage();
        if is_damaged {
            tracing::warn!(%trouble, "the search index is damaged and is being rebuilt");
            if let Some(path) = &self.path {
                index::remove(path);
            }
            self.discarded_indexes += 1;
        } else {
            tracing::warn!(%trouble, "the search index could not be read or written: trying again in a minute");
        }
        let must_pause = !is_damaged || self.discarded_indexes > 1;
        self.pause_until = must_pause.then(|| Instant::now() + PAUSE);
        is_damaged
    }
}

#[cfg(test)]
mod tests {
    use distchat_crdt::Timestamp;

    use super::*;
    use crate::store::{
        guard::DamageRetry, repair::suspects::SuspectRooms, schema, search::HistoryConnection, teams::Filters,
    };

    #[test]
    fn messages_wait_for_a_full_batch_or_a_revision() {
        for (count, revises, is_due) in [(BATCH - 1, false, false), (BATCH, false, true), (1, true, true)] {
            let history = History {
                source: HistoryConnection::Own(schema::open_writer(None).unwrap()),
                suspects: SuspectRooms::default(),
                filters: Filters::default(),
                retry: DamageRetry::default(),
                path: None,
            };
            let mut indexer = Indexer::new(None, history, Arc::new(Marks::new()), Pace::default());
            let keys = (0..count as u64).map(|time| Key::last_of(Timestamp(time)));
            indexer.committed(RoomNo(1), keys.collect(), revises);
            assert_eq!(indexer.take_in_due().is_some(), is_due, "{count}");
        }
    }
}
