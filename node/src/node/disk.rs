//! Watching the disk: testing whether a failing one works again, noticing a replaced history, and warning the user.

use std::sync::Arc;

use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::util::{backoff::Backoff, poller::Poller};
use crate::{model::error::Code, model::update::Update, room::RoomContext, store::StoreError};

/// Notices when another program replaces, moves or deletes the history's files, even if nothing is being written. The
/// store then saves the history, and the user gets a warning. Never returns.
pub(crate) async fn watch_for_replacement(shared: &RoomContext, poller: &Poller) {
    let mut reported = None;
    while shared.store.has_place() {
        let is_displaced = shared.store.displacement_check();
        // After a replacement, each poll checks again, to notice when the history is back.
        let was_displaced = reported.is_some();
        poller.until(move || (was_displaced || is_displaced()).then_some(())).await;
        let displaced = shared.store.check_place().await.err().filter(StoreError::is_displaced);
        if displaced != reported
            && let Some(error) = &displaced
        {
            let message = format!("{error}. Until then no new messages are accepted; stored ones can be read");
            shared.events.emit(Update::Warning { code: Code::HistoryReplaced, message });
        }
        reported = displaced;
    }
    // A history in memory has no files to watch.
    std::future::pending().await
}

/// Tests a failing disk until it takes writes again, and warns the user. The rooms themselves report when they resume.
/// Runs until it is stopped.
pub(crate) async fn watch(shared: Arc<RoomContext>, stop: CancellationToken) {
    let mut disk_error = shared.store.disk_error();
    let mut backoff = Backoff::default();
    loop {
        let failing = tokio::select! {
            () = stop.cancelled() => return,
            failing = disk_error.wait_for(Option::is_some) => failing.ok().and_then(|failing| failing.clone()),
        };
        let Some(error) = failing else { return };
        // A disk may work and fail by turns. If it has failed recently, warn again only if a test write fails as well.
        let mut has_warned = false;
        if !backoff.has_failed_recently(Instant::now()) {
            warn_of_failure(&shared, &error);
            has_warned = true;
        }
        loop {
            tokio::select! {
                () = stop.cancelled() => return,
                () = sleep(backoff.next_pause(Instant::now())) => {}
            }
            match shared.store.try_disk().await {
                Ok(()) => break,
                Err(StoreError::Closed) => return,
                Err(error) => tracing::debug!(%error, "the disk still takes no writes"),
            }
            if !has_warned {
                warn_of_failure(&shared, &error);
                has_warned = true;
            }
        }
    }
}

fn warn_of_failure(shared: &RoomContext, error: &StoreError) {
    // `watch_for_replacement` warns of a replaced history.
    if error.is_displaced() {
        return;
    }
    let message = format!("{error}. Until then no new messages are accepted; stored ones can be read");
    shared.events.emit(Update::Warning { code: Code::Disk, message });
}
