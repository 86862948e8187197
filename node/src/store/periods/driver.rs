//! The task that works off a period's queue. It creates the history for the first change, opens it for a job, and closes it when idle.
//!
//! The invariant: a history that has changed while it was closed is examined as at a start, and its room is loaded again before it commits.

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
        guard::Patience,
        query,
        repair::{anchor::Anchor, salvage, suspects::SuspectRooms},
        schema,
        search::Search,
        writer::{MAX_GROUP_BYTES, Queued, Task, Writer},
    },
    util::{durable, private},
};

/// How long a history stays open: after it was loaded at the start, after a later query, and after a commit.
const AFTER_LOAD: Duration = Duration::from_millis(200);
const AFTER_QUERY: Duration = Duration::from_secs(10);
const AFTER_COMMIT: Duration = Duration::from_secs(300);
/// How long a busy period keeps its place while another waits for one.
const SLICE: Duration = Duration::from_secs(1);

/// The length of a closed history, and the time of its last change.
type Stamp = Option<(u64, SystemTime)>;

pub(super) enum State {
    /// Nothing was ever written, so there is no file.
    Blank,
    Unexamined,
    Open(Box<Writer>),
    Closed(Stamp),
}

pub(super) struct Driver {
    /// `None` for a profile in memory, whose periods stay open.
    pub(super) path: Option<PathBuf>,
    pub(super) name: RoomName,
    pub(super) own: AuthorId,
    pub(super) state: State,
    /// The error of a failed commit, until the room is loaded again.
    pub(super) stale: Option<StoreError>,
    pub(super) pool: Arc<Pool>,
    pub(super) cache: Arc<Cache>,
    pub(super) disk: Arc<Disk>,
    pub(super) suspects: SuspectRooms,
    pub(super) patience: Patience,
    pub(super) search: Search,
}

impl Driver {
    pub(super) async fn run(mut self: Box<Self>, mut queue: mpsc::Receiver<Task>) -> Result<(), Closed> {
        let (pool, mut place, mut keep, mut next) = (self.pool.clone(), None::<(_, Instant)>, AFTER_LOAD, None);
        loop {
            let must_yield = place.as_ref().is_some_and(|(_, since)| since.elapsed() > SLICE && pool.is_crowded());
            if next.is_none() && !must_yield {
                tokio::select! {
                    biased;
                    task = queue.recv() => match task {
                        Some(task) => next = Some(task),
                        None => return self.blocking(Self::close).await.map(drop),
                    },
                    () = pool.idle(keep), if place.is_some() => {}
                }
            }
            let task = match next.take_if(|_| !must_yield) {
                Some(Task::Close) => {
                    queue.close();
                    continue;
                }
                Some(Task::Reload(_, done)) => {
                    self.stale = None;
                    done.send(()).ok();
                    continue;
                }
                Some(Task::Settle(done)) => {
                    done.send(()).ok();
                    continue;
                }
                Some(task) => task,
                None => {
                    self = self.blocking(Self::close).await?;
                    (place, keep) = (None, AFTER_QUERY);
                    continue;
                }
            };
            let reads_blank = matches!((&self.state, &task), (State::Blank, Task::Run(_)));
            if place.is_none() && self.path.is_some() && !reads_blank {
                place = Some((pool.place().await?, Instant::now()));
            }
            match task {
                Task::Commit(first) => {
                    let group;
                    ((group, next), keep) = (gather(first, &mut queue), AFTER_COMMIT);
                    self = self.blocking(|it| it.commit(group)).await?;
                }
                task if reads_blank && pool.has_blank() => self.work(task),
                task => self = self.blocking(|it| it.work(task)).await?,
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
    fn work(&mut self, task: Task) {
        let job = match task {
            Task::Run(job) if matches!(self.state, State::Blank) => {
                let failure = self.pool.read_blank(&self.name, job).err();
                return self.cache.lock().failure = failure;
            }
            Task::Run(job) => job,
            Task::Change(job) => {
                self.cache.lock().answers.clear();
                if self.is_displaced() {
                    // Opening it again puts the rescued copy in its place.
                    self.close();
                }
                job
            }
            _ => return,
        };
        let failure = self.open().err();
        self.cache.lock().failure = failure;
        if let State::Open(writer) = &self.state {
            writer.run_job(job);
        }
    }

    fn commit(&mut self, group: Vec<Queued>) {
        self.cache.lock().answers.clear();
        if let Err(error) = self.open() {
            error.is_of_disk().then(|| disk::refused(&self.disk, &error));
            self.stale = Some(error);
        }
        match (&mut self.state, self.stale.clone()) {
            (State::Open(writer), None) => {
                writer.commit(group);
                self.stale = writer.take_failure(ROOM);
            }
            (_, why) => group.into_iter().for_each(|it| it.finish(Err(why.clone().unwrap_or(StoreError::Stale)))),
        }
    }

    fn open(&mut self) -> Result<(), StoreError> {
        let path = self.path.as_deref();
        let conn = match (&self.state, path) {
            (State::Open(_), _) => return Ok(()),
            (State::Closed(closed @ Some(_)), Some(path)) if stamp(path) == *closed => schema::reopen(path),
            // It may come back. Otherwise the next start fetches its messages again.
            (State::Closed(_), Some(path)) if !path.exists() => {
                Err(StoreError::io(path, &std::io::Error::other("it was moved or deleted; put it back, or restart")))
            }
            (state, _) => {
                path.map_or(Ok(()), |path| examine(path, self.own))?;
                if matches!(state, State::Closed(_)) {
                    self.cache.lock().answers.clear();
                    self.suspects.add(ROOM, None);
                    self.stale = Some(StoreError::Stale);
                }
                path.map_or_else(|| schema::open_writer(None), schema::reopen).and_then(|conn| {
                    let is_only_room = query::room(&conn, &self.name)? == ROOM;
                    is_only_room.then_some(conn).ok_or_else(|| StoreError::damaged("it has another room"))
                })
            }
        };
        let conn = conn.map_err(|error| error.at(path))?;
        let anchor = Anchor::new(&conn, path, self.disk.clone()).into();
        let writer = Writer::new(conn, path, self.disk.clone(), anchor, self.patience.clone(), self.search.clone());
        self.state = State::Open(writer.into());
        Ok(())
    }

    fn is_displaced(&self) -> bool {
        self.disk.borrow().as_ref().is_some_and(StoreError::is_displaced)
    }

    fn close(&mut self) {
        self.state = match std::mem::replace(&mut self.state, State::Blank) {
            State::Open(writer) => {
                writer.finish();
                State::Closed(self.path.as_deref().filter(|_| !self.is_displaced()).and_then(stamp))
            }
            other => other,
        };
    }
}

/// Returns the commits at the front of the queue, and the task behind them.
fn gather(first: Queued, queue: &mut mpsc::Receiver<Task>) -> (Vec<Queued>, Option<Task>) {
    let (mut weight, mut group) = (first.weight, vec![first]);
    loop {
        match queue.try_recv().ok() {
            Some(Task::Commit(queued)) if weight < MAX_GROUP_BYTES => {
                weight += queued.weight;
                group.push(queued);
            }
            other => return (group, other),
        }
    }
}

fn stamp(path: &Path) -> Stamp {
    fs::metadata(path).and_then(|it| Ok((it.len(), it.modified()?))).ok()
}

/// Creates, migrates or repairs a history.
fn examine(path: &Path, own: AuthorId) -> Result<(), StoreError> {
    if let Some(folder) = path.parent().filter(|folder| !folder.exists()) {
        // A profile that was moved away must not come back without its key.
        let profile = folder.ancestors().nth(2).unwrap_or(folder);
        let created = fs::metadata(profile).and_then(|_| private::create_dir(folder));
        let synced = created.and_then(|()| folder.ancestors().skip(1).take(2).try_for_each(durable::sync_dir));
        synced.map_err(|error| StoreError::io(folder, &error))?;
    }
    salvage::prepare(path, own)?;
    let reports = salvage::reports::read(path);
    if !reports.is_empty() {
        reports.iter().for_each(|report| tracing::warn!("{report}"));
        salvage::clear_reports(path);
    }
    Ok(())
}
