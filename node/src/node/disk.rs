//! Watching the disk: testing whether a failing one works again, noticing a replaced history, and warning the user.

use std::sync::Arc;

use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::util::{backoff::Backoff, poller::Poller};
use crate::{model::event::Event, room::Shared, store::StoreError};

/// Has the history saved soon after its files were replaced, even if nothing is written, and warns the user. Never returns.
pub(crate) async fn watch_place(shared: &Shared, poller: &Poller) {
    let mut told = None;
    while shared.store.has_place() {
        let (is_displaced, was_displaced) = (shared.store.displacement_check(), told.is_some());
        poller.until(move || (was_displaced || is_displaced()).then_some(())).await;
        let displaced = shared.store.check_place().await.err().filter(StoreError::is_displaced);
        if let Some(error) = displaced.as_ref().filter(|_| displaced != told) {
            let message = format!("{error}. Until then no new messages are accepted; stored ones can be read");
            shared.events.emit(Event::Warning { code: "history-replaced".into(), message });
        }
        told = displaced;
    }
    std::future::pending().await
}

/// Tests a failing disk until it takes writes again, and warns the user. The rooms themselves report when they resume.
/// Runs until it is stopped.
pub(crate) async fn watch(shared: Arc<Shared>, stop: CancellationToken) {
    let mut disk = shared.store.disk();
    let mut backoff = Backoff::default();
    loop {
        let failing = tokio::select! {
            () = stop.cancelled() => return,
            failing = disk.wait_for(Option::is_some) => failing.ok().and_then(|failing| failing.clone()),
        };
        let Some(error) = failing else { return };
        // If the disk works and fails by turns, warn once. Within a spell, warn again only if a test fails as well.
        let mut untold = Some(error);
        if !backoff.is_spell(Instant::now()) {
            tell(&shared, untold.take());
        }
        loop {
            tokio::select! {
                () = stop.cancelled() => return,
                () = sleep(backoff.failed(Instant::now())) => {}
            }
            match shared.store.try_disk().await {
                Ok(()) => break,
                Err(StoreError::Closed) => return,
                Err(error) => tracing::debug!(%error, "the disk still takes no writes"),
            }
            tell(&shared, untold.take());
        }
    }
}

fn tell(shared: &Shared, untold: Option<StoreError>) {
    // `watch_place` warns of a replaced history.
    let Some(error) = untold.filter(|error| !error.is_displaced()) else { return };
    let message = format!("{error}. Until then no new messages are accepted; stored ones can be read");
    shared.events.emit(Event::Warning { code: "disk".into(), message });
}
