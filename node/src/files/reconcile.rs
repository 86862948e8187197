//! The task that keeps copies, fetches and deposits in step with the rooms' manifests.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use distchat_crdt::{Key, Topic};

use super::{
    FileService,
    copy::{CopyId, CopyRole, KEEP_RANK},
    lock,
    relay::deposits,
    wants::{FetchCause, FetchJob},
};
use crate::{
    model::{error::RoomError, file::FileError, private::Standing},
    room::{FileChange, HiddenLines, Slot},
    store::{Selection, StoredFile},
    util::time::now_ms,
};

/// How many of a room's newest files are fetched unasked. A node that fetches all files reads them in pages of this size.
const NEWEST_FILES: usize = 200;
/// The pause between two rounds, in which the changes of a busy room gather.
const PAUSE: Duration = Duration::from_millis(50);
/// After how long a room is looked at again if that has failed.
const RETRY_DELAY: Duration = Duration::from_secs(30);

pub(super) async fn run(service: Arc<FileService>) {
    let changed = &service.shared.changed_files;
    let mut failed = BTreeSet::<Topic>::new();
    loop {
        let rooms = tokio::select! {
            rooms = changed.take() => rooms,
            () = tokio::time::sleep(RETRY_DELAY), if !failed.is_empty() => {
                failed.iter().map(|topic| (*topic, FileChange::Any)).collect()
            }
        };
        for (topic, change) in rooms {
            let listed = Box::pin(deposits::list_files(&service, topic)).await;
            let reconciled = reconcile(&service, topic, change).await;
            match reconciled.and(listed) {
                Ok(()) => {
                    failed.remove(&topic);
                }
                Err(error) => {
                    let is_first_failure = failed.insert(topic);
                    if is_first_failure {
                        report_failure(&service, error);
                    }
                }
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
}

fn report_failure(service: &FileService, error: FileError) {
    match error {
        // The room itself reports a history that cannot be read.
        FileError::Room(error) => tracing::debug!(%error, "files wait"),
        error => service.warn(error.code(), format!("files wait: {error}")),
    }
}

async fn reconcile(service: &Arc<FileService>, topic: Topic, change: FileChange) -> Result<(), FileError> {
    // The files of a room that forgets are in its periods, and not in its anchor.
    let Some(slot) = service.slot(&topic).filter(|slot| !slot.access.is_anchor()) else { return Ok(()) };
    let may_affect_copies = change == FileChange::Any;
    if may_affect_copies {
        let mut ids: BTreeSet<CopyId> = service.catalog.in_room(topic).iter().map(|copy| copy.id).collect();
        ids.extend(lock(&service.wants).in_room(topic));
        for id in ids {
            review(service, &slot, id).await?;
        }
    }
    let fetches_unasked =
        service.settings.fetch_up_to > 0 && slot.access.standing() == Standing::Accepted && !slot.access.is_thinned;
    if fetches_unasked {
        fetch_unasked(service, &slot).await?;
    }
    Ok(())
}

/// Removes a copy whose file was deleted, resumes one that the user has asked for, and repairs a damaged one.
/// The fetch of a hidden file ends, and what has arrived is kept.
async fn review(service: &Arc<FileService>, slot: &Arc<Slot>, id: CopyId) -> Result<(), FileError> {
    let _posting = service.posting.lock().await;
    let copy = service.catalog.get(&id);
    let role = copy.as_ref().map(|copy| copy.state().role);
    let files = service.stored_in_parts(slot, Selection::Content(id.content)).await?;
    let mut files: Vec<StoredFile> = files.into_iter().map(|found| found.stored).collect();
    if role == Some(CopyRole::Own) {
        // An own copy is removed when the user deletes the file, even if others have shared the same content.
        files.retain(|stored| stored.file.author == service.shared.signer.author());
    }

    // A copy whose manifest is merely missing is kept: a damaged history gets its messages back from peers.
    if files.is_empty() && !service.is_erased(slot, id.content).await? {
        return Ok(());
    }
    files.retain(|stored| !stored.is_deleted);
    if files.is_empty() {
        return service.remove_deleted(id).await;
    }
    let keys: BTreeSet<Key> = files.iter().map(|stored| stored.file.key).collect();
    let hidden = HiddenLines::in_slot(slot, &service.shared, &keys).await.map_err(RoomError::from)?;
    let Some(StoredFile { file, .. }) = files.into_iter().find(|stored| !hidden.contains(stored.file.key)) else {
        service.end(&id, Err(FileError::Unknown));
        return Ok(());
    };

    let Some(copy) = copy else { return Ok(()) };
    // A copy that is partial, or wanted only once, is left to `fetch_unasked`, or to the user.
    let should_be_whole = !matches!(role, Some(CopyRole::Partial | CopyRole::WantedOnce));
    if should_be_whole && !copy.is_whole() {
        // In any role but `Wanted`, the copy was finished, and has been damaged since.
        let cause = if role == Some(CopyRole::Wanted) { FetchCause::UserRequest } else { FetchCause::Automatic };
        service.want(FetchJob::new(slot, file, copy.state().rank_ms), cause)
    } else if role == Some(CopyRole::Fetched) && file.author == service.shared.signer.author() {
        // Release 0.5 stores the user's own file from another device as fetched, so the quota could evict it.
        service.blocking(move |_| copy.update(CopyRole::Own, KEEP_RANK)).await
    } else {
        Ok(())
    }
}

async fn fetch_unasked(service: &Arc<FileService>, slot: &Arc<Slot>) -> Result<(), FileError> {
    let mut before = None;
    loop {
        let page = service.stored(slot, Selection::Before(before, NEWEST_FILES)).await?;
        let Some(last) = page.last() else { return Ok(()) };
        before = Some(last.file.key);
        let keys: BTreeSet<Key> = page.iter().map(|stored| stored.file.key).collect();
        let hidden = HiddenLines::in_slot(slot, &service.shared, &keys).await.map_err(RoomError::from)?;
        for StoredFile { file, .. } in page.into_iter().filter(|stored| !stored.is_deleted) {
            if hidden.contains(file.key) {
                continue;
            }
            // A date in the future must not protect a copy from eviction.
            let rank_ms = file.key.time.millis().min(now_ms());
            let job = FetchJob::new(slot, file, rank_ms);
            let is_here = service.catalog.has_whole(&job.id);
            if !is_here && (1..=service.settings.fetch_up_to).contains(&job.id.content.size) {
                service.want(job, FetchCause::Automatic)?;
            }
        }
        let includes_old_files = service.settings.fetch_up_to == u64::MAX;
        if !includes_old_files {
            return Ok(());
        }
    }
}
