//! Looks for a file at a relay. Its line does not say under which seal it was deposited, so all are tried.

use std::{sync::Arc, time::Duration};

use distchat_crdt::Key;
use futures::future::join_all;
use tokio::time::timeout;

use super::{
    MAX_AGE, age,
    route::{Route, Sealing, relayed_room},
};
use crate::{
    files::{
        FileService,
        transfer::{RelayFile, TransferError},
    },
    model::file::SharedFile,
    room::Slot,
    store::Selection,
};

/// About how many seals the relay is asked at once.
const SEALS_AT_ONCE: usize = 4;
/// Under how many lines a reader looks, if the same content was shared several times.
const MAX_LINES: usize = 4;
/// How long a reader waits for the relay's answers about one line.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) enum Found {
    Whole(RelayFile),
    /// The relay has this many bytes under the seal for new deposits.
    Unfinished(u64),
    Evicted,
}

pub(super) async fn find(
    service: &Arc<FileService>,
    route: &Route,
    line: Key,
    size: u64,
) -> Result<Found, TransferError> {
    let mut done = 0;
    let mut is_evicted = false;
    let mut refusal = None;
    for seals in route.seals.chunks(SEALS_AT_ONCE) {
        let mut questions = Vec::new();
        for seal in seals {
            let is_current = route.sealing == Sealing::Ready(*seal);
            let remote = RelayFile::new(service, route.relay, seal.secret(line), size);
            questions.push(async move {
                let answer = remote.status().await;
                (remote, is_current, answer)
            });
        }
        for (remote, is_current, answer) in join_all(questions).await {
            match answer {
                Ok(status) if status.is_whole => return Ok(Found::Whole(remote)),
                Ok(status) if is_current => done = status.done,
                Ok(_) => {}
                Err(TransferError::Evicted) => is_evicted = true,
                // A relay that takes no new file may have this one under another seal.
                Err(TransferError::Refused(why)) => refusal = Some(why),
                Err(error) => return Err(error),
            }
        }
    }
    if is_evicted {
        return Ok(Found::Evicted);
    }
    match refusal {
        Some(why) => Err(TransferError::Refused(why)),
        None => Ok(Found::Unfinished(done)),
    }
}

/// Returns a whole deposit with a file's content, if the room's relay has one and answers.
pub(in crate::files) async fn whole_deposit(
    service: &Arc<FileService>,
    slot: &Slot,
    file: &SharedFile,
) -> Option<RelayFile> {
    let room = relayed_room(&service.shared, slot)?;
    let route = Route::of(&service.shared, room)?;
    let terms = route.terms.filter(|terms| terms.max_file.is_some())?;
    // One fetch stands for all lines with this content. The room itself reports a history that cannot be read.
    let mut lines = Box::pin(service.stored_in_parts(slot, Selection::Content(file.content()))).await.ok()?;
    lines.retain(|line| !line.stored.is_deleted && age(line.stored.file.key) < MAX_AGE + terms.keep);
    lines.truncate(MAX_LINES);
    for line in lines {
        let finding = find(service, &route, line.stored.file.key, file.size);
        match timeout(ANSWER_TIMEOUT, finding).await.ok()? {
            Ok(Found::Whole(remote)) => return Some(remote),
            Ok(Found::Unfinished(_) | Found::Evicted) => {}
            Err(error) => tracing::debug!(%error, "a file is not found at the relay"),
        }
    }
    None
}
