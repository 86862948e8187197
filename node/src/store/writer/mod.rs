//! The writer's thread. It commits everything that is waiting in one transaction, so that one fsync serves many
//! commits.

mod group;

use std::{
    collections::HashMap,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};

use rusqlite::{Connection, Transaction, TransactionBehavior};
use tokio::sync::mpsc;

use self::group::Group;
use super::{
    Job, RoomNo,
    apply::{self, Erased},
    disk::{self, Disk},
    error::StoreError,
    guard::{DamageRetry, catch_panic, roll_back_on_panic},
    queue::{Queued, WriterTask},
    repair::{file_watch::FileWatch, salvage},
    schema,
    search::Search,
};

/// A transaction takes no more commits once it has this many bytes of messages. Larger ones gain nothing, and make the
/// first caller wait longer.
pub(super) const MAX_GROUP_BYTES: usize = 4 << 20;
/// How often the writer looks at its queue while it gathers a burst.
const GATHER_POLL: Duration = Duration::from_millis(5);

/// How long the log keeps erased texts. Many erasures in a row then share the cost of emptying it.
const LOG_CLEARING_DELAY: Duration = Duration::from_millis(500);
/// How long emptying the log waits for readers. Commits wait meanwhile.
const READERS_WAIT: Duration = Duration::from_millis(20);

/// Whether a history that is not open has a write-ahead log with content. A clean end leaves none.
pub(super) fn has_log(path: &Path) -> bool {
    std::fs::metadata(salvage::beside(path, "-wal")).is_ok_and(|log| log.len() > 0)
}

/// The writing connection, on its thread.
pub(super) struct StoreWriter {
    conn: Connection,
    path: Option<PathBuf>,
    /// Rooms with a failed commit, and the error that their later commits get. Those build on the failed one: if they
    /// were written without it, the room would come back with messages whose predecessors it never asks for. So nothing
    /// of the room is written until it is loaded again.
    failed_rooms: HashMap<RoomNo, StoreError>,
    disk: Arc<Disk>,
    file_watch: Arc<FileWatch>,
    retry: DamageRetry,
    /// Told of every commit that is on disk.
    search: Search,
    /// When the write-ahead log is to be emptied, because it may have erased texts.
    log_clearing_due: Option<Instant>,
}

impl StoreWriter {
    pub(super) fn new(
        conn: Connection,
        path: Option<&Path>,
        disk: Arc<Disk>,
        file_watch: Arc<FileWatch>,
        retry: DamageRetry,
        search: Search,
    ) -> Self {
        Self {
            conn,
            path: path.map(Path::to_owned),
            failed_rooms: HashMap::new(),
            disk,
            file_watch,
            retry,
            search,
            log_clearing_due: None,
        }
    }

    /// Works until the queue is closed and empty.
    pub(super) fn run(mut self, mut queue: mpsc::Receiver<WriterTask>) {
        while let Some(first) = self.next_task(&mut queue) {
            let (commits, other_task) = gather(first, &mut queue);
            self.commit(commits);
            if let Some(task) = other_task {
                self.run_task(task, &mut queue);
            }
        }
        self.finish();
    }

    /// Waits for a task, and empties the log meanwhile when that is due.
    fn next_task(&mut self, queue: &mut mpsc::Receiver<WriterTask>) -> Option<WriterTask> {
        while let Some(due) = self.log_clearing_due {
            if due > Instant::now() {
                // A runtime with only a timer costs microseconds, and can always be built.
                let Ok(timer) = tokio::runtime::Builder::new_current_thread().enable_time().build() else { break };
                if let Ok(task) = timer.block_on(async { tokio::time::timeout_at(due.into(), queue.recv()).await }) {
                    return task;
                }
            }
            self.clear_log_if_planned();
        }
        queue.blocking_recv()
    }

    pub(super) fn plan_to_clear_log(&mut self) {
        self.log_clearing_due.get_or_insert_with(|| Instant::now() + LOG_CLEARING_DELAY);
    }

    /// Empties the log if it may have erased texts. If a reader or the disk prevents that, it is planned again.
    pub(super) fn clear_log_if_planned(&mut self) {
        if self.log_clearing_due.take().is_none() {
            return;
        }
        match self.clear_log() {
            Ok(true) => {}
            Ok(false) => self.plan_to_clear_log(),
            Err(error) => {
                tracing::debug!(%error, "the history's log is not emptied yet");
                self.plan_to_clear_log();
            }
        }
    }

    /// Returns `false` if a reader still needs the log.
    fn clear_log(&self) -> Result<bool, StoreError> {
        // A checkpoint must not move messages into a file that was deleted or replaced.
        self.file_watch.check(&self.conn)?;
        self.conn.busy_timeout(READERS_WAIT)?;
        let is_busy = self.conn.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get::<_, bool>(0));
        self.conn.busy_timeout(schema::BUSY)?;
        Ok(!is_busy?)
    }

    /// Does a task other than a commit.
    fn run_task(&mut self, task: WriterTask, queue: &mut mpsc::Receiver<WriterTask>) {
        match task {
            WriterTask::Reload(room, done) => {
                self.failed_rooms.remove(&room);
                // The caller may have stopped waiting.
                let _ = done.send(());
            }
            WriterTask::Settle(done) => {
                let _ = done.send(());
            }
            WriterTask::Run(job) | WriterTask::Change(job) => self.run_job(job),
            WriterTask::Close => queue.close(),
            // `gather` takes these.
            WriterTask::Commit(_) => {}
        }
    }

    pub(super) fn run_job(&self, job: Job) {
        catch_panic(|| job(&self.conn));
    }

    /// Returns and forgets the error of a room's failed commit. The caller must then refuse the later commits itself.
    pub(super) fn take_failure(&mut self, room: RoomNo) -> Option<StoreError> {
        self.failed_rooms.remove(&room)
    }

    pub(super) fn commit(&mut self, group: Vec<Queued>) {
        let (refused, group): (Vec<_>, Vec<_>) =
            group.into_iter().partition(|queued| self.failed_rooms.contains_key(&queued.job.room));
        for queued in refused {
            let why = self.failed_rooms.get(&queued.job.room).cloned().unwrap_or(StoreError::Stale);
            queued.finish(Err(why));
        }
        if group.is_empty() {
            return;
        }
        match self.retry.run(|| self.write(&group)) {
            Ok(erased) => {
                self.note_written(&group, erased);
                for queued in group {
                    queued.finish(Ok(()));
                }
            }
            // Retrying each commit alone would fail as well, and take time.
            Err(error) if error.is_of_disk() => self.fail(group, &error),
            Err(error) => self.commit_each(group, error),
        }
    }

    fn fail(&mut self, group: Vec<Queued>, error: &StoreError) {
        tracing::warn!(jobs = group.len(), %error, "the disk refused a transaction");
        // Mark the disk as failing before the callers learn of the failure, so that they can find out why.
        disk::mark_failing(&self.disk, error);
        for queued in group {
            self.failed_rooms.insert(queued.job.room, error.clone());
            queued.finish(Err(error.clone()));
        }
    }

    /// Writes the commits of a failed group one by one, so that a bad one does not make the others fail.
    fn commit_each(&mut self, group: Vec<Queued>, error: StoreError) {
        tracing::warn!(jobs = group.len(), %error, "a transaction failed");
        if let Some(path) = &self.path {
            salvage::note_damage(path, &error);
        }
        let is_only_commit = group.len() == 1;
        for queued in group {
            let room = queued.job.room;
            let result = if let Some(why) = self.failed_rooms.get(&room) {
                Err(why.clone())
            } else if is_only_commit {
                Err(error.clone())
            } else {
                let group = std::slice::from_ref(&queued);
                self.write(group).map(|erased| self.note_written(group, erased))
            };
            if let Err(error) = &result {
                let of_disk = error.is_of_disk();
                if of_disk {
                    disk::mark_failing(&self.disk, error);
                }
                // A failing disk also explains why the room's later commits fail. Any other error concerns only this
                // one.
                self.failed_rooms
                    .entry(room)
                    .or_insert_with(|| if of_disk { error.clone() } else { StoreError::Stale });
            }
            queued.finish(result);
        }
    }

    fn write(&self, group: &[Queued]) -> Result<Erased, StoreError> {
        let write = |conn: &Connection| -> Result<Erased, StoreError> {
            let tx = Transaction::new_unchecked(conn, TransactionBehavior::Immediate)?;
            let erased = apply::apply(&tx, group.iter().map(|queued| &queued.job))?;
            tx.commit()?;
            Ok(erased)
        };
        self.file_watch.check(&self.conn)?;
        let erased = roll_back_on_panic(&self.conn, write).map_err(|error| error.at(self.path.as_deref()))?;
        match self.file_watch.check(&self.conn) {
            // The files were moved during the transaction. The rescue copy was made afterwards, so the commits are safe.
            Err(StoreError::Displaced { copy: Ok(_), .. }) => {}
            checked => checked?,
        }
        Ok(erased)
    }

    /// Tells the search index. This comes before the callers are told, so that a message can be found once it is acknowledged.
    fn note_written(&mut self, group: &[Queued], erased: Erased) {
        if erased.is_any {
            self.plan_to_clear_log();
        }
        self.search.erased(erased.words);
        for Queued { job, .. } in group {
            self.search.committed(job.room, &job.commit.messages);
        }
    }

    /// Moves the log into the database file, so that users can copy a single file.
    pub(super) fn finish(self) {
        if let Err(error) = self.file_watch.check_at_close(&self.conn) {
            tracing::warn!(%error, "the history is closed");
            if matches!(error, StoreError::Displaced { copy: Err(_), .. }) && self.file_watch.is_history_displaced() {
                // The log may still be in the directory. A checkpoint would move its messages into a file that was
                // deleted or replaced.
                return;
            }
        }
        let checkpoint = self.conn.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(()));
        let closed = checkpoint.and(self.conn.close().map_err(|(_, error)| error));
        if let Err(error) = closed {
            tracing::warn!(%error, "the history was not closed cleanly; nothing is lost");
        }
    }
}

/// Takes the commits of one transaction from the queue. Also returns the task of another kind that has ended them, if any.
fn gather(first: WriterTask, queue: &mut mpsc::Receiver<WriterTask>) -> (Vec<Queued>, Option<WriterTask>) {
    let mut group = Group::new(Instant::now());
    let mut next = Some(first);
    loop {
        match next {
            Some(WriterTask::Commit(queued)) => group.push(queued),
            Some(other) => return (group.into_commits(), Some(other)),
            None if group.awaits_more(Instant::now()) => std::thread::sleep(GATHER_POLL),
            None => break,
        }
        if group.is_full() {
            break;
        }
        next = queue.try_recv().ok();
    }
    (group.into_commits(), None)
}
