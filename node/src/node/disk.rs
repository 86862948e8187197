//! Watching a failing disk: testing whether it works again, and warning the user.

use std::sync::Arc;

use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::util::backoff::Backoff;
use crate::{model::event::Event, room::Shared, store::StoreError};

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
    let Some(error) = untold else { return };
    let message = format!("{error}. Until then no new messages are accepted; stored ones can be read");
    shared.events.emit(Event::Warning { code: "disk".into(), message });
}
