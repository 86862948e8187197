//! What the writer's queue holds.

use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::{CommitJob, Job, RoomNo, error::StoreError, guard::catch_panic};

/// A task for the writer. Tasks are done in order.
pub(super) enum WriterTask {
    /// Writes a commit, in one transaction with its neighbours in the queue.
    Commit(Queued),
    /// Reports when everything before it is done, and lets a room commit again after a failure.
    Reload(RoomNo, oneshot::Sender<()>),
    /// Reports when everything before it is done.
    Settle(oneshot::Sender<()>),
    /// Runs a query, once everything before it is committed.
    Run(Job),
    /// Likewise, for a job that may write. Only a period tells the two apart: it creates its file, and clears its cache.
    Change(Job),
    /// Closes the queue. The thread ends when everything queued is done.
    Close,
}

/// A commit with its share of the queue's capacity.
pub(super) struct Queued {
    pub(super) job: CommitJob,
    /// The commit's approximate size in bytes.
    pub(super) weight: usize,
    /// Released when the commit is done.
    pub(super) _queue_space: OwnedSemaphorePermit,
}

impl Queued {
    pub(super) fn finish(self, result: Result<(), StoreError>) {
        catch_panic(move || (self.job.done)(result));
    }
}
