//! The reader threads. With them, no query waits for a commit.

use std::sync::{Arc, Mutex, PoisonError};

use rusqlite::Connection;
use tokio::sync::mpsc;

use super::{Job, guard::catch_panic};

/// A task for a reader.
pub(super) enum ReaderTask {
    /// Runs a job.
    Run(Job),
    /// Closes the queue. Both readers end when everything queued is done.
    Close,
}

/// The queue that both threads take tasks from.
pub(super) type Queue = Arc<Mutex<mpsc::Receiver<ReaderTask>>>;

/// Works until the queue is closed and empty.
pub(super) fn run(conn: &Connection, queue: &Queue) {
    loop {
        // Release the lock before running the job, so that the other reader does not wait for the job.
        let task = {
            let mut queue = queue.lock().unwrap_or_else(PoisonError::into_inner);
            let task = queue.blocking_recv();
            if matches!(task, Some(ReaderTask::Close)) {
                queue.close();
            }
            task
        };
        match task {
            Some(ReaderTask::Run(job)) => catch_panic(|| job(conn)),
            Some(ReaderTask::Close) => {}
            None => return,
        }
    }
}
