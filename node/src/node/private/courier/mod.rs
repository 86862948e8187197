//! The task that sends and opens envelopes.
//!
//! Its work is listed in the store, so it goes on where it was after a crash. It sleeps until a room has something for it.

mod incoming;
mod outgoing;

use std::time::Duration;

use self::outgoing::Unreachable;
pub(super) use self::{
    incoming::open_envelopes,
    outgoing::{Urgency, send_envelopes},
};
use crate::node::Node;

/// The pause between two rounds. While work waits and nothing happens, it doubles up to the longest.
const PAUSE: Duration = Duration::from_millis(200);
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

pub(super) async fn run(node: Node) {
    let mut unreachable = Unreachable::default();
    let (mut pause, mut failure) = (PAUSE, None);
    loop {
        let results = [open_envelopes(&node).await, send_envelopes(&node, Urgency::Overdue(&mut unreachable)).await];
        let work_waits = results.iter().any(|result| *result != Ok(false));
        let error = results.into_iter().find_map(Result::err);
        if let Some(error) = error.as_ref().filter(|_| error != failure) {
            tracing::warn!(%error, "direct messages wait, and are tried again");
        }
        failure = error;
        tokio::time::sleep(PAUSE).await;
        tokio::select! {
            () = node.0.shared.mail.notified() => pause = PAUSE,
            () = tokio::time::sleep(pause), if work_waits => pause = (2 * pause).min(LONGEST_PAUSE),
        }
    }
}
