//! The history on disk: the messages of all rooms and the state each room starts from, in one SQLite database.
//!
//! One thread writes and commits in groups, two threads read, and one maintains the search index. All are reached
//! through bounded queues; a caller waits while the queue is full.
//!
//! | Term | Means here |
//! | --- | --- |
//! | head | a message to which no other message refers |
//! | tip | a message to which no other message of its author refers; only an author who has forked has several |
//! | claim | the record that an author refers to a message that is not held; that message is a *hole* |
//! | log | SQLite's write-ahead log, unless it is called the arrival log, or an author's log of sequence numbers |
//! | horizon | the present time plus a margin; edits, reactions, pins and topics with a later time do not count yet |
//! | to judge | to validate a room's stored messages by merging them into an empty room, as if a peer had sent them |
//! | to scrub | to look for damage in the background; a room with damage is *suspect* until it has been judged |
//! | outbox | the table of own messages that have yet to be delivered: see [`mail`] |

mod about;
mod apply;
pub(crate) mod arrivals;
mod authors;
mod checksums;
mod devices;
mod disk;
mod erasures;
mod error;
mod files;
mod guard;
mod keys;
mod layout;
mod mail;
mod periods;
mod query;
mod queue;
mod reader;
mod repair;
mod revisions;
mod rooms;
mod rows;
mod schema;
mod search;
mod size;
pub(crate) mod teams;
#[cfg(test)]
mod tests;
pub(crate) mod threads;
mod tokens;
mod writer;

use std::{
    collections::BTreeSet,
    io,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::Instant,
};

use distchat_crdt::{AuthorId, Commit, Key, RoomName, Snapshot, index::Index};
use rusqlite::Connection;
use tokio::sync::{Semaphore, mpsc, oneshot, watch};

pub(crate) use self::files::{Selection, StoredFile};
use self::queue::{Queued, WriterTask};
use self::repair::{file_watch::FileWatch, scrub::Step, suspects::SuspectRooms};
use self::rows::RoomReader;
pub(crate) use self::schema::SCHEMA_VERSION;
use crate::model::{error::SearchError, post::PostToken};
pub(crate) use erasures::NewRevision;
pub(crate) use error::{Closed, StoreError};
pub(crate) use mail::{MessageLocation, Stage};
pub(crate) use periods::{PERIODS, PeriodId, PeriodStores};
pub(crate) use query::{MAX_NAMES, StoredNick};
pub(crate) use repair::audit::Audit;
pub(crate) use repair::check::check;
pub(crate) use repair::copy::copy;
pub(crate) use repair::mend::Mended;
pub(crate) use repair::salvage::open;
pub(crate) use search::{ParsedQuery, StoredHit, StoredHits};

/// How many jobs may wait for the writer, and for the readers. Further callers wait for a free place.
const QUEUE: usize = 256;
/// How many KiB of messages may wait for the writer. This bounds the same queue by size.
const QUEUE_KIB: usize = 32 << 10;
const READERS: usize = 2;
/// How many messages make a history long. Loading that many takes some tens of milliseconds.
const LONG: usize = if cfg!(test) { 100 } else { 20_000 };

/// Work for one of the store's threads. It sends its result itself.
type Job = Box<dyn FnOnce(&Connection) + Send>;

/// A job with a result. It is boxed so that the code which runs it is not compiled again for each query.
type Work<T> = Box<dyn FnOnce(&Connection) -> Result<T, StoreError> + Send>;

/// A room's number in this store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct RoomNo(i64);

/// The changes of one merge, to be written in one transaction.
pub(crate) struct CommitJob {
    /// The room that changed.
    pub(crate) room: RoomNo,
    /// The node's own author.
    pub(crate) own: AuthorId,
    pub(crate) commit: Arc<Commit>,
    /// When the messages arrived at this node, in milliseconds since 1970.
    pub(crate) arrived_ms: u64,
    /// The room's frontier before this commit.
    pub(crate) frontier: Frontier,
    /// Whether the messages go into the outbox, because they were written here in a conversation.
    pub(crate) is_outgoing: bool,
    /// Whether the messages came by gossip, whose sender does not wait for this commit.
    pub(crate) is_gossip: bool,
    /// The tokens with which messages were posted.
    pub(crate) tokens: Vec<(PostToken, Key)>,
    /// Called once the commit is durable or has failed. It runs on the writer's thread, so it must neither block nor
    /// panic. After a failure every later commit of the room fails too, until the room is loaded again.
    pub(crate) done: Box<dyn FnOnce(Result<(), StoreError>) + Send>,
}

/// The newest message that users have been shown. A message that arrives now and sorts before it is late.
///
/// The frontier stands still during a *catch-up*, in which a room fetches what it has missed, newest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Frontier {
    pub(crate) key: Key,
    pub(crate) is_catching_up: bool,
}

impl Frontier {
    /// The frontier of a room that was just loaded: that of an interrupted catch-up, or else its newest message.
    pub(crate) fn restore(interrupted: Option<Key>, newest: Key) -> Self {
        match interrupted {
            Some(key) => Self { key, is_catching_up: true },
            None => Self { key: newest, is_catching_up: false },
        }
    }
}

/// The state that a room starts from.
#[derive(Debug)]
pub(crate) struct LoadedRoom {
    /// The keys of all messages.
    pub(crate) index: Index,
    /// Everything else. The snapshot's own list of keys is empty, because `index` has them.
    pub(crate) snapshot: Snapshot,
    /// The frontier of a catch-up that was interrupted.
    pub(crate) interrupted_frontier: Option<Key>,
    /// The damage that was found and repaired, if any.
    pub(crate) mended: Option<Mended>,
}

/// A message, and how it has arrived.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoredMessage {
    /// Its place in the transcript.
    pub(crate) key: Key,
    /// Who wrote it.
    pub(crate) author: AuthorId,
    /// Its sequence number: how many messages the author wrote before it.
    pub(crate) seq: u64,
    pub(crate) kind: u32,
    /// When it arrived at this node, in milliseconds since 1970.
    pub(crate) arrived_ms: u64,
    /// Whether newer messages had been shown when it arrived.
    pub(crate) late: bool,
    /// The body's bytes, which may not be valid.
    pub(crate) body: Vec<u8>,
}

/// A handle on the open store. The threads end when [`Store::close`] is called or the last handle is dropped.
#[derive(Clone)]
pub(crate) struct Store {
    shared: Arc<SharedStore>,
}

struct SharedStore {
    writer: mpsc::Sender<WriterTask>,
    /// `None` for a period, and for a store in memory. These are read through the writer's connection.
    readers: Option<mpsc::Sender<reader::ReaderTask>>,
    /// Only the history of a period has a cache.
    period_cache: Option<Arc<periods::Cache>>,
    /// One permit for each KiB of commits that may wait for the writer.
    queue_space: Arc<Semaphore>,
    /// Held while a room is loaded.
    loading: tokio::sync::Mutex<()>,
    search: search::Search,
    disk: Arc<disk::Disk>,
    file_watch: Arc<FileWatch>,
    retry: guard::DamageRetry,
    suspects: SuspectRooms,
    filters: teams::Filters,
    /// Rooms that have been scrubbed to the end, or found damaged, since the store was opened. A scrub holds the lock,
    /// so only one runs at a time.
    scrubbed: tokio::sync::Mutex<BTreeSet<RoomNo>>,
    /// The writer's thread first, then the others.
    threads: tokio::sync::Mutex<Vec<JoinHandle<()>>>,
    /// Whether reports of damage that was found at the start may have yet to be delivered to the user.
    has_reports: AtomicBool,
    path: Option<PathBuf>,
}

impl Store {
    /// Opens the history, or creates it. With `None` it is in memory, and gone when the store is closed. Blocks.
    pub(crate) fn open(path: Option<&Path>) -> Result<Self, StoreError> {
        Self::open_at(path, search::Pace::default()).map_err(|error| error.at(path))
    }

    fn open_at(path: Option<&Path>, pace: search::Pace) -> Result<Self, StoreError> {
        let failed = |error| StoreError::io(path.unwrap_or(Path::new("-")), &error);
        let mut threads = Vec::new();

        let has_leftover_log = path.is_some_and(writer::has_log);
        let conn = schema::open_writer(path)?;
        let reader_connections = path.map(|path| [(); READERS].map(|()| schema::open_reader(path)));
        let (writer, queue) = mpsc::channel(QUEUE);
        let suspects = SuspectRooms::default();
        let retry = guard::DamageRetry::default();
        let filters = teams::Filters::default();
        let (search, search_thread) =
            start_search(path, &writer, pace, suspects.clone(), filters.clone(), retry.clone())?;
        let disk = Arc::new(disk::Disk::new(None));
        let file_watch = Arc::new(FileWatch::new(&conn, path, disk.clone()));
        let mut work =
            writer::StoreWriter::new(conn, path, disk.clone(), file_watch.clone(), retry.clone(), search.clone());
        if has_leftover_log {
            // The last run may have been killed just after an erasure.
            work.plan_to_clear_log();
        }
        threads.push(thread::Builder::new().name("store-writer".into()).spawn(|| work.run(queue)).map_err(failed)?);

        let mut readers = None;
        if let Some(conns) = reader_connections {
            let (sender, queue) = mpsc::channel(QUEUE);
            let queue = Arc::new(Mutex::new(queue));
            for conn in conns {
                let conn = conn?;
                let queue = Arc::clone(&queue);
                let builder = thread::Builder::new().name("store-reader".into());
                threads.push(builder.spawn(move || reader::run(&conn, &queue)).map_err(failed)?);
            }
            readers = Some(sender);
        }
        match search_thread {
            Ok(thread) => threads.push(thread),
            Err(error) => tracing::error!(%error, "the search indexer cannot start"),
        }
        let shared = Arc::new(SharedStore {
            writer,
            readers,
            period_cache: None,
            queue_space: Arc::new(Semaphore::new(QUEUE_KIB)),
            loading: tokio::sync::Mutex::new(()),
            search,
            disk,
            file_watch,
            retry,
            suspects,
            filters,
            scrubbed: tokio::sync::Mutex::default(),
            threads: threads.into(),
            has_reports: AtomicBool::new(true),
            path: path.map(Path::to_owned),
        });
        Ok(Self { shared })
    }

    /// Marks the reports of damage that was found at the start as delivered, so that no later start repeats them. Does not
    /// block.
    pub(crate) fn clear_reports(&self) {
        let Some(path) = self.shared.path.clone() else { return };
        if self.shared.has_reports.swap(false, Ordering::Relaxed) {
            let forget = Box::new(move |_: &Connection| repair::salvage::clear_reports(&path));
            // If the writer's queue is full, the next call removes them, or the next start repeats them.
            let is_queued = self.shared.writer.try_send(WriterTask::Run(forget)).is_ok();
            self.shared.has_reports.store(!is_queued, Ordering::Relaxed);
        }
    }

    /// Returns the room's number. Adds the room if it is new.
    pub(crate) async fn room(&self, name: &RoomName) -> Result<RoomNo, StoreError> {
        let name = name.clone();
        self.on_writer(move |conn| query::room(conn, &name)).await
    }

    /// Waits until every commit submitted before is done, and its `done` has been called.
    pub(crate) async fn settle(&self) -> Result<(), StoreError> {
        let (sender, done) = oneshot::channel();
        self.shared.writer.send(WriterTask::Settle(sender)).await.map_err(|_| Closed)?;
        Ok(done.await.map_err(|_| Closed)?)
    }

    /// Waits like [`Self::settle`], and then lets a room commit again after a failed commit. The caller must load the
    /// room again, so that its next commits build on what is on disk.
    pub(crate) async fn reload(&self, room: RoomNo) -> Result<(), StoreError> {
        let (sender, done) = oneshot::channel();
        self.shared.writer.send(WriterTask::Reload(room, sender)).await.map_err(|_| Closed)?;
        Ok(done.await.map_err(|_| Closed)?)
    }

    /// Loads the state that the room starts from. Commits that were submitted and are not done may or may not be in it.
    pub(crate) async fn load(&self, room: RoomNo, own: AuthorId) -> Result<LoadedRoom, StoreError> {
        // One load at a time: a long history takes a while, and meanwhile the other reader serves everybody else.
        let _loading = self.shared.loading.lock().await;
        let mut loaded = if self.shared.suspects.contains(room) { None } else { self.try_load(room, own).await? };
        // Own messages are not marked as such if they arrived while the profile had another key.
        if loaded.as_ref().is_some_and(|loaded| query::misses_own(&loaded.snapshot, own)) {
            self.on_writer(move |conn| query::mark_own(conn, room, own)).await?;
            // If own messages are still missing, they are lost, and the room must be judged.
            loaded = self.try_load(room, own).await?.filter(|loaded| !query::misses_own(&loaded.snapshot, own));
        }
        if let Some(loaded) = loaded {
            return Ok(loaded);
        }
        self.repair_and_load(room, own).await
    }

    /// Validates all of the room's messages again, rewrites the data derived from them, and loads the result.
    async fn repair_and_load(&self, room: RoomNo, own: AuthorId) -> Result<LoadedRoom, StoreError> {
        let judged = self.on_reader(move |conn| repair::mend::judge(conn, room, own)).await?;
        let damaged_indexes = self.on_reader(move |conn| repair::indexes::lacking(conn, room, None)).await?;
        for index in damaged_indexes {
            // Rebuilding reads the messages of all rooms. Each index is a job of its own, so that other rooms can commit in
            // between.
            self.on_writer(move |conn| repair::indexes::rebuild(conn, index)).await?;
        }
        let mended = self.on_writer(move |conn| repair::mend::rewrite(conn, room, own, &judged)).await?;
        // The room stays suspect until here, so that it is judged again if the disk fails before the rewrite is done. The
        // repair also covers damage that was noticed in the meantime.
        self.shared.suspects.remove(room);
        let loaded = self.try_load(room, own).await?;
        let mut loaded = loaded.ok_or_else(|| StoreError::damaged("what was just written is missing"))?;
        loaded.mended = (mended != Mended::default()).then_some(mended);
        Ok(loaded)
    }

    /// Returns `None` if the room must be judged again.
    async fn try_load(&self, room: RoomNo, own: AuthorId) -> Result<Option<LoadedRoom>, StoreError> {
        self.on_reader(move |conn| match query::load(conn, room, own) {
            Err(StoreError::Row { .. }) => Ok(None),
            other => other,
        })
        .await
    }

    /// Scrubs the room, and waits until damage is found in it. Returns the error with which the room's task should end,
    /// so that the room is loaded again.
    pub(crate) async fn wait_for_damage(&self, room: RoomNo, own: AuthorId) -> StoreError {
        let scrub = async {
            if let Err(error) = self.scrub(room, own).await {
                return error;
            }
            std::future::pending().await
        };
        tokio::select! {
            error = scrub => error,
            () = self.shared.suspects.wait_for(room) => StoreError::row("a message on disk has changed"),
        }
    }

    /// Checks all of the room's messages in the background, slowly enough not to disturb anything else.
    async fn scrub(&self, room: RoomNo, own: AuthorId) -> Result<(), StoreError> {
        let is_in_memory = self.shared.path.is_none();
        if is_in_memory {
            return Ok(());
        }
        let mut from = Key::MIN;
        let mut has_warned = false;
        loop {
            match self.scrub_from(&mut from, room, own).await {
                // A failed read does not mean that the data is damaged, so the room stays in use.
                Err(error) if error.is_of_disk() => {
                    if !has_warned {
                        has_warned = true;
                        tracing::warn!(room = room.0, %error, "part of the history cannot be read: trying again");
                    }
                    tokio::time::sleep(repair::scrub::RETRY_DELAY).await;
                }
                done => return done,
            }
        }
    }

    /// Continues a scrub at a key, and moves the key along with the progress.
    async fn scrub_from(&self, from: &mut Key, room: RoomNo, own: AuthorId) -> Result<(), StoreError> {
        let mut scrubbed = self.shared.scrubbed.lock().await;
        while !scrubbed.contains(&room) {
            let begun = Instant::now();
            let at = *from;
            let step = self.on_reader(move |conn| repair::scrub::step(conn, room, own, at)).await;
            let step = match step {
                Err(StoreError::Row { .. }) => Step::Wrong(None),
                other => other?,
            };
            match step {
                Step::To(next) => *from = next,
                Step::End => {
                    scrubbed.insert(room);
                }
                Step::Wrong(key) => {
                    // The whole room will be judged, so there is no need to go on.
                    scrubbed.insert(room);
                    self.shared.suspects.add(room, key.as_ref());
                }
            }
            tokio::time::sleep(begun.elapsed() * repair::scrub::PAUSE_FACTOR).await;
        }
        Ok(())
    }

    /// Returns how many bytes of messages the room holds.
    pub(crate) async fn size(&self, room: RoomNo) -> Result<u64, StoreError> {
        let counted = match self.on_reader(move |conn| size::of(conn, room)).await? {
            size::Size::Known(bytes) => return Ok(bytes),
            size::Size::Counted(counted) => counted,
        };
        // The writer counts again, because commits may have come since. If the disk fails, saving waits for the next call.
        match self.on_writer(move |conn| size::count_and_save(conn, room)).await {
            Err(error) if !error.is_of_disk() => Err(error),
            _ => Ok(counted.into_values().sum()),
        }
    }

    /// Whether loading the room takes long enough for users to notice.
    pub(crate) async fn is_long(&self, room: RoomNo) -> Result<bool, StoreError> {
        self.on_reader(move |conn| keys::are_at_least(conn, room, LONG)).await
    }

    /// Watches whether the disk takes writes: the reason why not, or `None`.
    pub(crate) fn disk_error(&self) -> watch::Receiver<Option<StoreError>> {
        self.shared.disk.subscribe()
    }

    /// Tests whether the disk takes writes, and clears the failure if it does.
    pub(crate) async fn try_disk(&self) -> Result<(), StoreError> {
        let disk = self.shared.disk.clone();
        let file_watch = self.shared.file_watch.clone();
        let path = self.shared.path.clone();
        self.on_writer(move |conn| {
            file_watch.check(conn)?;
            disk::try_writing(conn, path.as_deref())?;
            disk.send_replace(None);
            Ok(())
        })
        .await
    }

    /// Gives a period its folder, which it otherwise gets with its first commit.
    pub(crate) async fn create(&self) -> Result<(), StoreError> {
        // Any change creates the folder, even an empty one.
        if self.is_period() { self.on_writer_once(|_| Ok(())).await } else { Ok(()) }
    }

    /// Whether this is the history of a period. It is closed when idle, so a cached answer spares opening it.
    fn is_period(&self) -> bool {
        self.shared.period_cache.is_some()
    }

    /// Queues a commit; waits while the queue is full. Once queued, a commit is carried out whatever happens. If the
    /// future is dropped before that, or the store is closed, the job is dropped together with its `done`.
    pub(crate) async fn submit(&self, job: CommitJob) -> Result<(), Closed> {
        let weight = weight(&job.commit);
        let kib = u32::try_from(weight.div_ceil(1024).clamp(1, QUEUE_KIB)).unwrap_or(1);
        let space = Arc::clone(&self.shared.queue_space).acquire_many_owned(kib).await.map_err(|_| Closed)?;
        let queued = Queued { job, weight, _queue_space: space };
        self.shared.writer.send(WriterTask::Commit(queued)).await.map_err(|_| Closed)
    }

    /// Finds the newest lines with these words in all rooms, newest first.
    pub(crate) async fn find(&self, question: ParsedQuery, limit: usize) -> Result<StoredHits, SearchError> {
        let found = self.shared.search.find(question, limit).await;
        if self.shared.writer.is_closed() { Err(SearchError::Closed) } else { found }
    }

    /// Returns for each key whether its message is held durably.
    #[cfg(test)]
    pub(crate) async fn holds(&self, room: RoomNo, keys: Vec<Key>) -> Result<Vec<bool>, StoreError> {
        self.on_reader(move |conn| query::holds(conn, room, &keys)).await
    }

    /// Opens a store whose indexer only works when asked to.
    #[cfg(test)]
    pub(crate) fn open_waiting(path: Option<&Path>) -> Self {
        Self::open_at(path, search::Pace::when_asked()).unwrap()
    }

    /// The indexer.
    #[cfg(test)]
    fn indexer(&self) -> &search::Search {
        &self.shared.search
    }

    /// Runs a script after everything that is queued. It simulates what happens to disks.
    #[cfg(test)]
    pub(crate) async fn sql(&self, script: &'static str) {
        self.on_writer(move |conn| Ok(conn.execute_batch(script)?)).await.unwrap();
    }

    /// Prevents rooms from being loaded until the guard is dropped.
    #[cfg(test)]
    pub(crate) async fn hold_loading(&self) -> tokio::sync::MutexGuard<'_, ()> {
        self.shared.loading.lock().await
    }

    /// How many tasks are queued for the writer.
    #[cfg(test)]
    pub(crate) fn queued(&self) -> usize {
        self.shared.writer.max_capacity() - self.shared.writer.capacity()
    }

    /// Blocks the writer, once it has done everything queued, until the other end of the channel sends or is dropped.
    #[cfg(test)]
    pub(crate) async fn hold(&self, until: std::sync::mpsc::Receiver<()>) {
        let (entered, waiting) = oneshot::channel();
        let store = self.clone();
        tokio::spawn(async move {
            let hold = move |_: &Connection| {
                entered.send(()).unwrap();
                let _ = until.recv();
                Ok(())
            };
            store.on_writer_once(hold).await
        });
        waiting.await.unwrap();
    }

    /// Closes the store: commits everything queued, moves the log into the database file, and ends the threads. Later
    /// calls get [`Closed`]. A second call to `close` waits for the first.
    pub(crate) async fn close(&self) {
        let mut threads = self.shared.threads.lock().await;
        // The writer ends last, because it moves the log into the file.
        // At a second call, and in a period, there is no thread.
        let writer_count = 1.min(threads.len());
        let others = threads.split_off(writer_count);
        if let Some(readers) = &self.shared.readers {
            // Here and below: sending fails only if the thread has ended already.
            let _ = readers.send(reader::ReaderTask::Close).await;
        }
        self.shared.search.close().await;
        join(others).await;
        let _ = self.shared.writer.send(WriterTask::Close).await;
        join(std::mem::take(&mut *threads)).await;
    }

    async fn on_writer<T: Send + 'static>(
        &self,
        work: impl Fn(&Connection) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        self.in_order(WriterTask::Change, self.with_retry(work)).await
    }

    /// Like [`Self::on_writer`], for work that cannot be repeated.
    async fn on_writer_once<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Connection) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        self.in_order(WriterTask::Change, Box::new(work)).await
    }

    /// Runs a query that sees all commits which were submitted before.
    async fn after_commits<T: Send + 'static>(
        &self,
        work: impl Fn(&Connection) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        self.in_order(WriterTask::Run, self.with_retry(work)).await
    }

    /// Wraps work so that it runs a second time if the history looks damaged.
    fn with_retry<T>(&self, work: impl Fn(&Connection) -> Result<T, StoreError> + Send + 'static) -> Work<T> {
        let retry = self.shared.retry.clone();
        Box::new(move |conn| retry.run(|| work(conn)))
    }

    /// Runs work on the writer's connection, after everything that is queued there.
    async fn in_order<T: Send + 'static>(&self, task: fn(Job) -> WriterTask, work: Work<T>) -> Result<T, StoreError> {
        let (job, answer) = self.job(work);
        self.shared.writer.send(task(job)).await.map_err(|_| Closed)?;
        match answer.await {
            Ok(Ok(result)) => Ok(result),
            Ok(Err(error)) => Err(self.cause_of(error)),
            Err(_) => Err(self.why_unanswered()),
        }
    }

    fn cause_of(&self, error: StoreError) -> StoreError {
        match &*self.shared.disk.borrow() {
            // If the history's files were moved or replaced, SQLite only says that it is read-only. Report the real cause.
            Some(cause) if cause.is_displaced() && error.is_of_disk() => cause.clone(),
            _ => error,
        }
    }

    /// The writer drops a job if it has ended, or cannot open the history of a period.
    fn why_unanswered(&self) -> StoreError {
        let failure_to_open = self.shared.period_cache.as_ref().and_then(|cache| cache.lock().failure.clone());
        failure_to_open.unwrap_or(StoreError::Closed)
    }

    async fn on_reader<T: Send + 'static>(
        &self,
        work: impl Fn(&Connection) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        self.give_to_reader(self.with_retry(work)).await
    }

    async fn give_to_reader<T: Send + 'static>(&self, work: Work<T>) -> Result<T, StoreError> {
        let Some(readers) = &self.shared.readers else {
            return self.in_order(WriterTask::Run, work).await;
        };
        let (job, answer) = self.job(work);
        readers.send(reader::ReaderTask::Run(job)).await.map_err(|_| Closed)?;
        answer.await.map_err(|_| Closed)?
    }

    /// Runs a query that reads messages of a room.
    async fn read_room<T: Send + 'static>(
        &self,
        room: RoomNo,
        work: impl Fn(&RoomReader<'_>) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let suspects = self.shared.suspects.clone();
        let filter = self.shared.filters.of(room);
        self.on_reader(move |conn| work(&RoomReader { conn, room, suspects: &suspects, filter: filter.clone() })).await
    }

    fn job<T: Send + 'static>(&self, work: Work<T>) -> (Job, oneshot::Receiver<Result<T, StoreError>>) {
        let (sender, answer) = oneshot::channel();
        let path = self.shared.path.clone();
        let job = Box::new(move |conn: &Connection| {
            if !sender.is_closed() {
                let result = guard::roll_back_on_panic(conn, work).map_err(|error| error.at(path.as_deref()));
                if let (Err(error), Some(path)) = (&result, &path) {
                    repair::salvage::note_damage(path, error);
                }
                // The caller may have stopped waiting.
                let _ = sender.send(result);
            }
        });
        (job, answer)
    }
}

/// Starts the indexer, which maintains the search index beside the history.
fn start_search(
    path: Option<&Path>,
    writer: &mpsc::Sender<WriterTask>,
    pace: search::Pace,
    suspects: SuspectRooms,
    filters: teams::Filters,
    retry: guard::DamageRetry,
) -> Result<(search::Search, io::Result<JoinHandle<()>>), StoreError> {
    let source = match path {
        Some(path) => {
            let conn = schema::open_reader(path)?;
            // The indexer reads almost everything only once, so a small cache will do. A negative size is in KiB.
            conn.pragma_update(None, "cache_size", -1024)?;
            search::HistoryConnection::Own(conn)
        }
        None => search::HistoryConnection::Writer(writer.downgrade()),
    };
    let history = search::History { source, suspects, filters, retry, path: path.map(Path::to_owned) };
    Ok(search::Search::start(path.map(|path| path.with_file_name("search.sqlite3")), history, pace))
}

async fn join(threads: Vec<JoinHandle<()>>) {
    if threads.is_empty() {
        return;
    }
    let ended = tokio::task::spawn_blocking(move || {
        let mut panicked = 0_usize;
        for thread in threads {
            if thread.join().is_err() {
                panicked += 1;
            }
        }
        panicked
    });
    if !ended.await.is_ok_and(|panicked| panicked == 0) {
        tracing::error!("a thread of the store has panicked");
    }
}

/// The approximate size of a commit in memory, in bytes.
fn weight(commit: &Commit) -> usize {
    const RANGE_BYTES: usize = 16;
    const KEY_BYTES: usize = 40;
    const CLAIM_BYTES: usize = 88;

    let messages: usize = commit.messages.iter().map(|message| message.bytes().len()).sum();
    let ranges: usize = commit.authors.iter().map(|(_, log)| log.range_count().min(authors::MAX_RANGES_IN_ROW)).sum();
    let keys = commit.heads_added.len() + commit.heads_removed.len() + commit.holes_filled.len();
    messages + RANGE_BYTES * ranges + KEY_BYTES * keys + CLAIM_BYTES * commit.claims_added.len()
}
