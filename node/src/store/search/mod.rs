//! The search index: which words are in which messages. It is a database of its own, beside the history.
//!
//! The index is a cache, and can be deleted at any time. It keeps a tally of the messages that it has taken in of each
//! room; comparing that with the history shows what is missing. So the history is written as if there were no index.
//! Once new messages are on disk, the indexer's thread is told of them through a bounded queue. Messages that it is not
//! told of, it finds by itself.
//!
//! A period has an index of its own, in memory and without a thread. That index catches up when it is searched.

mod erased;
mod find;
mod history;
mod index;
mod indexer;
mod pace;
mod places;
mod superseded;
mod tokens;
mod words;
mod work;

use std::{
    collections::BTreeSet,
    io, mem,
    panic::{AssertUnwindSafe, catch_unwind},
    path::PathBuf,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use distchat_crdt::{Key, Message};
use tokio::sync::{mpsc, oneshot};

use super::RoomNo;
use crate::model::{error::SearchError, kinds::KindRole, search::Indexing};
use erased::ErasedQueue;
pub(super) use erased::ErasedWords;
pub(crate) use history::StoredHit;
#[cfg(test)]
pub(super) use history::hit_query;
pub(super) use history::{History, HistoryConnection};
use indexer::Indexer;
pub(super) use pace::Pace;
pub(crate) use words::ParsedQuery;

/// How many commits and searches may wait for the indexer.
const QUEUE: usize = 256;
/// A commit with more messages than this is part of a catch-up. Its room is *marked* instead: the indexer later
/// looks there for what it lacks.
const MAX_LIVE: usize = 64;

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoredHits {
    /// The newest first.
    pub(crate) hits: Vec<StoredHit>,
    /// How far the index is, if it is incomplete.
    pub(crate) indexing: Option<Indexing>,
}

/// Where to send the result of a search.
type SearchReply = oneshot::Sender<Result<StoredHits, SearchError>>;

/// A task for the indexer.
enum IndexerTask {
    /// Messages of a room are on disk. `revises` says whether an edit or a retraction is among them.
    Committed { room: RoomNo, keys: Vec<Key>, revises: bool },
    /// A room was marked, or words were erased. Wakes the indexer.
    Marked,
    /// Search for lines with these words.
    Find { question: ParsedQuery, limit: usize, reply: SearchReply },
    /// Delete the index, and build it anew.
    Reset(oneshot::Sender<()>),
    /// Take in the waiting messages, and end.
    Close,
    /// Do a number of steps at once.
    #[cfg(test)]
    Steps(usize, oneshot::Sender<()>),
    /// Run a script. It simulates what happens to disks.
    #[cfg(test)]
    Sql(&'static str, oneshot::Sender<()>),
    #[cfg(test)]
    Panic,
}

/// A handle on the indexer. Its thread ends when it is closed or the last handle is dropped.
#[derive(Clone)]
pub(super) struct Search {
    mode: IndexerMode,
    marks: Arc<Marks>,
}

#[derive(Clone)]
enum IndexerMode {
    /// The indexer has a thread, which takes tasks from this queue.
    Thread(mpsc::Sender<IndexerTask>),
    /// The indexer of a period, which works only during a search.
    OnDemand(Arc<Mutex<Indexer>>),
}

/// What the indexer learns without using up space in its queue.
struct Marks {
    started: Instant,
    /// When the last commit was written, in milliseconds since `started`.
    last_commit: AtomicU64,
    /// Rooms with messages that the indexer was not told of.
    rooms: Mutex<BTreeSet<RoomNo>>,
    erased: Mutex<ErasedQueue>,
}

impl Marks {
    fn new() -> Self {
        Self {
            started: Instant::now(),
            last_commit: AtomicU64::new(0),
            rooms: Mutex::default(),
            erased: Mutex::default(),
        }
    }

    /// The lock is only held briefly, and nothing can panic meanwhile. So the data is intact even if the lock is
    /// poisoned.
    fn rooms(&self) -> MutexGuard<'_, BTreeSet<RoomNo>> {
        self.rooms.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn erased(&self) -> MutexGuard<'_, ErasedQueue> {
        self.erased.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn take_rooms(&self) -> BTreeSet<RoomNo> {
        mem::take(&mut *self.rooms())
    }

    fn last_commit(&self) -> Instant {
        self.started + Duration::from_millis(self.last_commit.load(Ordering::Relaxed))
    }
}

impl Search {
    /// Starts the indexer. With `None` the index is in memory. If the index cannot be opened, the first search reports
    /// it.
    pub(super) fn start(path: Option<PathBuf>, history: History, pace: Pace) -> (Self, io::Result<JoinHandle<()>>) {
        let (sender, queue) = mpsc::channel(QUEUE);
        let marks = Arc::new(Marks::new());
        let indexer = Indexer::new(path, history, marks.clone(), pace);
        let work = move || {
            // The queue is dropped with the thread, so anybody who searches learns that there will be no answer.
            if catch_unwind(AssertUnwindSafe(|| indexer.run(queue))).is_err() {
                tracing::error!("the search index has crashed: search will not work until distchat is restarted");
            }
        };
        let thread = thread::Builder::new().name("store-search".into()).spawn(work);
        (Self { mode: IndexerMode::Thread(sender), marks }, thread)
    }

    /// Returns an index in memory that catches up only when it is searched.
    pub(super) fn on_demand(history: History) -> Self {
        let marks = Arc::new(Marks::new());
        let indexer = Indexer::new(None, history, marks.clone(), Pace::default());
        Self { mode: IndexerMode::OnDemand(Arc::new(Mutex::new(indexer))), marks }
    }

    /// Gives the indexer the words of messages that were just erased on disk. Does not block.
    pub(super) fn erased(&self, all_words: Vec<ErasedWords>) {
        if all_words.is_empty() {
            return;
        }
        for words in all_words {
            self.marks.erased().add(words);
        }
        if let IndexerMode::Thread(queue) = &self.mode {
            // If the queue is full, the indexer is awake anyway.
            let _ = queue.try_send(IndexerTask::Marked);
        }
    }

    /// Tells the indexer of a room's messages that are on disk. Does not block.
    pub(super) fn committed(&self, room: RoomNo, messages: &[Message]) {
        let at = u64::try_from(self.marks.started.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.marks.last_commit.store(at, Ordering::Relaxed);
        if messages.is_empty() {
            return;
        }
        let IndexerMode::Thread(queue) = &self.mode else {
            self.marks.rooms().insert(room);
            return;
        };
        if messages.len() <= MAX_LIVE {
            let revises = messages.iter().any(|message| KindRole::of(message.kind()).is_revision());
            let keys = messages.iter().map(Message::key).collect();
            let sent = queue.try_send(IndexerTask::Committed { room, keys, revises });
            if sent.is_ok() {
                return;
            }
        }

        // The indexer needs to be woken only when the room is first marked.
        let is_newly_marked = self.marks.rooms().insert(room);
        if is_newly_marked {
            // If the queue is full, the indexer is awake anyway, and checks the marks when it has emptied the queue.
            let _ = queue.try_send(IndexerTask::Marked);
        }
    }

    /// Finds the newest lines with these words.
    pub(super) async fn find(&self, question: ParsedQuery, limit: usize) -> Result<StoredHits, SearchError> {
        match &self.mode {
            IndexerMode::Thread(queue) => {
                let (reply, answer) = oneshot::channel();
                queue.send(IndexerTask::Find { question, limit, reply }).await.map_err(|_| SearchError::Stopped)?;
                answer.await.map_err(|_| SearchError::Stopped)?
            }
            IndexerMode::OnDemand(indexer) => {
                let indexer = indexer.clone();
                let find =
                    move || indexer.lock().map_err(|_| SearchError::Stopped)?.catch_up_and_find(&question, limit);
                tokio::task::spawn_blocking(find).await.map_err(|_| SearchError::Stopped)?
            }
        }
    }

    /// Deletes the index, which is built anew in the background. That of a period has no file, and is left alone.
    pub(super) async fn reset(&self) {
        let IndexerMode::Thread(queue) = &self.mode else { return };
        let (sender, done) = oneshot::channel();
        // If the thread has ended, the next start finds that the index does not match the history.
        if queue.send(IndexerTask::Reset(sender)).await.is_ok() {
            done.await.ok();
        }
    }

    /// Makes the indexer's thread, if there is one, take in the waiting messages and end.
    pub(super) async fn close(&self) {
        let IndexerMode::Thread(queue) = &self.mode else { return };
        // Fails only if the thread has ended already.
        let _ = queue.send(IndexerTask::Close).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Search {
        fn queue(&self) -> &mpsc::Sender<IndexerTask> {
            let IndexerMode::Thread(queue) = &self.mode else { panic!("the indexer has no thread") };
            queue
        }

        /// Makes the indexer do a number of steps now.
        pub(in crate::store) async fn steps(&self, steps: usize) {
            let (sender, done) = oneshot::channel();
            self.queue().send(IndexerTask::Steps(steps, sender)).await.ok();
            done.await.unwrap();
        }

        pub(in crate::store) async fn sql(&self, script: &'static str) {
            let (sender, done) = oneshot::channel();
            self.queue().send(IndexerTask::Sql(script, sender)).await.ok();
            done.await.unwrap();
        }

        pub(in crate::store) async fn panic(&self) {
            self.queue().send(IndexerTask::Panic).await.ok();
            self.queue().closed().await;
        }
    }
}
