//! The task that runs the attempts to fetch files.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use futures::{StreamExt, stream::FuturesUnordered};

use super::{
    FileService,
    copy::{CopyRole, KEEP_RANK},
    fetch::{self, AttemptEnd},
    lock,
    wants::{FetchCause, FetchJob},
};
use crate::{
    model::file::{FileError, FileState},
    room::FileChange,
};

/// While files are wanted: how often the task checks whether a peer has come, or a pause is over.
const TICK: Duration = Duration::from_millis(200);
/// How long a file's sender gets to answer a call in a hall, before users are told that nobody has the file.
const CALL_WAIT: Duration = Duration::from_secs(7);

pub(super) async fn run(service: Arc<FileService>) {
    lock(&service.wants).reset();
    let mut running = FuturesUnordered::new();
    loop {
        let due = lock(&service.wants).begin_due_attempts(Instant::now(), &service.shared);
        for job in due {
            let stop = job.stop.clone();
            running.push(stop.run_until_cancelled_owned(attempt(&service, job)));
        }
        let is_idle = lock(&service.wants).is_empty();
        tokio::select! {
            Some(_) = running.next() => {}
            () = service.wanted.notified() => {}
            () = tokio::time::sleep(TICK), if !is_idle => {}
        }
    }
}

async fn attempt(service: &Arc<FileService>, job: FetchJob) {
    let end = Box::pin(fetch::attempt(service, &job)).await;
    let may_sender_come = service.shared.network.is_in_hall() && job.wanted_at.elapsed() < CALL_WAIT;
    if let Ok(AttemptEnd::NoHolder { done, .. }) = end
        && !may_sender_come
    {
        service.report(&job, FileState::Waiting { done });
    }
    let Some(result) = lock(&service.wants).end_attempt(Instant::now(), &job, end) else { return };
    if result.is_err() {
        // What has arrived is kept, in a role that the next start does not resume. A copy without content is removed.
        let id = job.id;
        let kept = service.blocking(move |service| match service.catalog.get(&id) {
            Some(copy) if copy.state().is_allocated => copy.update(CopyRole::Partial, KEEP_RANK),
            _ => service.catalog.remove(&id),
        });
        if let Err(error) = kept.await {
            tracing::warn!(%error, "a failed fetch may be tried again at the next start");
        }
    }
    let is_whole = result.is_ok();
    service.end(&job.id, result);
    if is_whole && job.file.author == service.shared.signer.author() {
        // The device that has shared it may not have deposited it.
        service.shared.changed_files.mark(job.id.topic, FileChange::Shared);
    }
}

impl FileService {
    pub(super) fn want(&self, job: FetchJob, cause: FetchCause) -> Result<(), FileError> {
        lock(&self.wants).add(Instant::now(), job, cause)?;
        self.wanted.notify_one();
        Ok(())
    }

    /// Notes the state of a fetch, and tells the users if more than its numbers has changed.
    pub(super) fn report(&self, job: &FetchJob, state: FileState) {
        let update = lock(&self.wants).report(job, state);
        if let Some(update) = update {
            self.emit(job, update);
        }
    }

    /// Ends a fetch, and tells the users.
    pub(super) fn end(&self, id: &super::CopyId, result: Result<(), FileError>) {
        let failure = match &result {
            // `Unknown` means that the file was deleted. It may be shared again, so its fetch is not remembered as failed.
            Ok(()) | Err(FileError::Unknown) => None,
            Err(error) => Some(error.clone()),
        };
        let Some(job) = lock(&self.wants).remove(id, failure) else { return };
        let state = match result {
            Ok(()) => FileState::Held,
            Err(error) => FileState::from(error),
        };
        self.emit(&job, job.update(state));
    }

    fn emit(&self, job: &FetchJob, update: crate::model::update::Update) {
        self.shared.events.emit(update);
        if self.shared.events.has_subscribers() {
            job.slot.line_changed(job.file.key);
        }
    }
}
