//! The task that works off a period's queue. It creates the history for the first change, opens it for a job, and closes it when idle.
//!
//! An open history takes a *place*: one of the [`Pool`]'s permits, which bound the number of open files.
//!
//! The invariant: a history that has changed while it was closed is checked for damage as at the node's start, and its
//! room is loaded again before it commits.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};

use distchat_crdt::{AuthorId, RoomName};
use tokio::sync::mpsc;

use super::{Cache, ROOM, pool::Pool};
use crate::{
    store::{
        Closed, StoreError,
        disk::{self, Disk},
        guard::DamageRetry,
        query,
        queue::{Queued, WriterTask},
        repair::{file_watch::FileWatch, salvage, suspects::SuspectRooms},
        schema,
        search::Search,
        writer::{MAX_GROUP_BYTES, StoreWriter},
    },
    util::{durable, private},
};

/// How long a history stays open: after it was loaded at the start, after a later query, and after a commit.
const IDLE_AFTER_LOAD: Duration = Duration::from_millis(200);
const IDLE_AFTER_QUERY: Duration = Duration::from_secs(10);
const IDLE_AFTER_COMMIT: Duration = Duration::from_secs(300);
/// How long a busy period keeps its place while another waits for one.
const TIME_SLICE: Duration = Duration::from_secs(1);

/// The length of a closed history, and the time of its last change.
type Stamp = (u64, SystemTime);

pub(super) enum HistoryState {
    /// Nothing was ever written, so there is no file.
    Blank,
    /// The period has a folder, which this process has not checked yet.
    Unexamined,
    Open(Box<StoreWriter>),
    /// Without a stamp, the file counts as changed.
    Closed(Option<Stamp>),
}

pub(super) struct Driver {
    /// `None` for a profile in memory, whose periods stay open.
    pub(super) path: Option<PathBuf>,
    pub(super) name: RoomName,
    pub(super) own: AuthorId,
    pub(super) state: HistoryState,
    /// The error that all commits get until the room is loaded again.
    pub(super) commit_failure: Option<StoreError>,
    pub(super) pool: Arc<Pool>,
    pub(super) cache: Arc<Cache>,
    pub(super) disk: Arc<Disk>,
    pub(super) suspects: SuspectRooms,
    pub(super) retry: DamageRetry,
    pub(super) search: Search,
}

impl Driver {
    pub(super) async fn run(mut self: Box<Self>, mut queue: mpsc::Receiver<WriterTask>) -> Result<(), Closed> {
        let pool = self.pool.clone();
        // The permit to keep the history open, and when it was granted.
        let mut place: Option<(_, Instant)> = None;
        let mut idle_timeout = IDLE_AFTER_LOAD;
        // A task that was taken from the queue, and has not been run yet.
        let mut next = None;
        loop {
            let must_yield =
                place.as_ref().is_some_and(|(_, since)| since.elapsed() > TIME_SLICE && pool.is_place_awaited());
            if next.is_none() && !must_yield {
                tokio::select! {
                    biased;
                    task = queue.recv() => match task {
                        Some(task) => next = Some(task),
                        None => return self.blocking(Self::close).await.map(drop),
                    },
                    () = pool.idle(idle_timeout), if place.is_some() => {}
                }
            }
            let task = if must_yield { None } else { next.take() };
            let Some(task) = task else {
                // The period is idle, or another one needs its place.
                self = self.blocking(Self::close).await?;
                place = None;
                // This holds when the history is next opened, unless a commit raises it.
                idle_timeout = IDLE_AFTER_QUERY;
                continue;
            };
            // These tasks need no open history.
            let task = match task {
                WriterTask::Close => {
                    queue.close();
                    continue;
                }
                WriterTask::Reload(_, done) => {
                    self.commit_failure = None;
                    done.send(()).ok();
                    continue;
                }
                WriterTask::Settle(done) => {
                    done.send(()).ok();
                    continue;
                }
                task => task,
            };
            let reads_blank = matches!((&self.state, &task), (HistoryState::Blank, WriterTask::Run(_)));
            let needs_file = self.path.is_some() && !reads_blank;
            if needs_file && place.is_none() {
                place = Some((pool.place().await?, Instant::now()));
            }
            match task {
                WriterTask::Commit(first) => {
                    let (group, following) = gather(first, &mut queue);
                    next = following;
                    idle_timeout = IDLE_AFTER_COMMIT;
                    self = self.blocking(|driver| driver.commit(group)).await?;
                }
                // A query on the pool's empty history takes microseconds, and so needs no thread.
                task if reads_blank && pool.has_blank() => self.work(task),
                task => self = self.blocking(|driver| driver.work(task)).await?,
            }
        }
    }

    async fn blocking(mut self: Box<Self>, work: impl FnOnce(&mut Self) + Send + 'static) -> Result<Box<Self>, Closed> {
        let pool = self.pool.clone();
        let work = move || {
            work(&mut self);
            self
        };
        pool.blocking(work).await
    }

    /// A job that cannot run is dropped. Its caller then finds the cause in the cache.
    fn work(&mut self, task: WriterTask) {
        let job = match task {
            WriterTask::Run(job) if matches!(self.state, HistoryState::Blank) => {
                let failure = self.pool.read_blank(&self.name, job).err();
                self.cache.lock().failure = failure;
                return;
            }
            WriterTask::Run(job) => job,
            WriterTask::Change(job) => {
                self.cache.lock().answers.clear();
                if self.is_displaced() {
                    // The files were moved or replaced, and a copy was saved. Opening the history again restores that copy.
                    self.close();
                }
                job
            }
            // `run` handles all other tasks.
            _ => return,
        };
        let failure = self.open().err();
        self.cache.lock().failure = failure;
        if let HistoryState::Open(writer) = &self.state {
            writer.run_job(job);
        }
    }

    fn commit(&mut self, group: Vec<Queued>) {
        self.cache.lock().answers.clear();
        if let Err(error) = self.open() {
            if error.is_of_disk() {
                disk::mark_failing(&self.disk, &error);
            }
            self.commit_failure = Some(error);
        }
        match (&mut self.state, self.commit_failure.clone()) {
            (HistoryState::Open(writer), None) => {
                writer.commit(group);
                // A period has no other connection to wait for.
                writer.clear_log_if_planned();
                self.commit_failure = writer.take_failure(ROOM);
            }
            (_, failure) => {
                let error = failure.unwrap_or(StoreError::Stale);
                for queued in group {
                    queued.finish(Err(error.clone()));
                }
            }
        }
    }

    fn open(&mut self) -> Result<(), StoreError> {
        let path = self.path.as_deref();
        let conn = match (&self.state, path) {
            (HistoryState::Open(_), _) => return Ok(()),
            // The file is as this process has left it, and needs no check.
            (HistoryState::Closed(Some(at_close)), Some(path)) if stamp(path) == Some(*at_close) => {
                schema::reopen(path)
            }
            // No new file is created, because the old one may come back. If not, the next start fetches its messages again.
            (HistoryState::Closed(_), Some(path)) if !path.exists() => {
                Err(StoreError::io(path, &std::io::Error::other("it was moved or deleted; put it back, or restart")))
            }
            (state, _) => {
                if let Some(path) = path {
                    examine(path, self.own)?;
                }
                let has_changed_while_closed = matches!(state, HistoryState::Closed(_));
                if has_changed_while_closed {
                    self.cache.lock().answers.clear();
                    self.suspects.add(ROOM, None);
                    self.commit_failure = Some(StoreError::Stale);
                }
                self.connect()
            }
        };
        let conn = conn.map_err(|error| error.at(path))?;
        let file_watch = FileWatch::new(&conn, path, self.disk.clone()).into();
        let writer =
            StoreWriter::new(conn, path, self.disk.clone(), file_watch, self.retry.clone(), self.search.clone());
        self.state = HistoryState::Open(writer.into());
        Ok(())
    }

    /// Opens a history that was examined, and checks that it belongs to this period's room.
    fn connect(&self) -> Result<rusqlite::Connection, StoreError> {
        let conn = match &self.path {
            Some(path) => schema::reopen(path)?,
            None => schema::open_writer(None)?,
        };
        let room = query::room(&conn, &self.name)?;
        if room != ROOM {
            return Err(StoreError::damaged("it has another room"));
        }
        Ok(conn)
    }

    fn is_displaced(&self) -> bool {
        self.disk.borrow().as_ref().is_some_and(StoreError::is_displaced)
    }

    fn close(&mut self) {
        self.state = match std::mem::replace(&mut self.state, HistoryState::Blank) {
            HistoryState::Open(writer) => {
                writer.finish();
                match &self.path {
                    Some(path) if !self.is_displaced() => HistoryState::Closed(stamp(path)),
                    _ => HistoryState::Closed(None),
                }
            }
            other => other,
        };
    }
}

/// Returns the commits at the front of the queue, and the task after them.
fn gather(first: Queued, queue: &mut mpsc::Receiver<WriterTask>) -> (Vec<Queued>, Option<WriterTask>) {
    let mut weight = first.weight;
    let mut group = vec![first];
    loop {
        match queue.try_recv().ok() {
            Some(WriterTask::Commit(queued)) if weight < MAX_GROUP_BYTES => {
                weight += queued.weight;
                group.push(queued);
            }
            other => return (group, other),
        }
    }
}

fn stamp(path: &Path) -> Option<Stamp> {
    let metadata = fs::metadata(path).ok()?;
    let modified = metadata.modified().ok()?;
    Some((metadata.len(), modified))
}

/// Creates a period's folder durably.
/// It is `<profile>/periods/<period>`.
fn create_folder(folder: &Path) -> std::io::Result<()> {
    // Fail if the profile was moved away. Otherwise its directory would be created again, without its key.
    let profile = folder.ancestors().nth(2).unwrap_or(folder);
    fs::metadata(profile)?;

    private::create_dir(folder)?;
    // `periods`, and the profile.
    for parent in folder.ancestors().skip(1).take(2) {
        durable::sync_dir(parent)?;
    }
    Ok(())
}

/// Creates, migrates or repairs a history.
fn examine(path: &Path, own: AuthorId) -> Result<(), StoreError> {
    if let Some(folder) = path.parent().filter(|folder| !folder.exists()) {
        create_folder(folder).map_err(|error| StoreError::io(folder, &error))?;
    }
    salvage::prepare(path, own)?;
    let reports = salvage::reports::read(path);
    if !reports.is_empty() {
        for report in &reports {
            tracing::warn!("{report}");
        }
        salvage::clear_reports(path);
    }
    Ok(())
}
