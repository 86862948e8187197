//! The supervisor: when the room task crashes, it starts a new one.
//!
//! The history is lost with the crashed task, and anti-entropy fetches it again from the peers. The mailbox belongs to
//! the supervisor, so the commands that wait in it survive.

use std::{
    panic::AssertUnwindSafe,
    time::{Duration, Instant},
};

use anyhow::{Result, bail};
use futures::FutureExt;

use crate::{
    room::{self, Mailbox},
    terminal,
};

/// A task that needs more restarts than this within [`RESTART_WINDOW`] has a fault that restarting does not cure.
const MAX_RESTARTS: usize = 3;
const RESTART_WINDOW: Duration = Duration::from_secs(5);

/// Runs the room until it ends normally, or crashes too often.
pub(crate) async fn supervise(mut mailbox: Mailbox) -> Result<()> {
    let mut recent_crashes: Vec<Instant> = Vec::new();
    loop {
        // The task is awaited here and not spawned, so that it can borrow the mailbox.
        // `AssertUnwindSafe` promises that nobody sees a history that a panic left half changed: it is dropped.
        let task = AssertUnwindSafe(room::run(&mut mailbox));
        let outcome = task.catch_unwind().await;
        if outcome.is_ok() {
            return Ok(());
        }

        recent_crashes.push(Instant::now());
        recent_crashes.retain(|crash| crash.elapsed() < RESTART_WINDOW);
        if recent_crashes.len() > MAX_RESTARTS {
            bail!("the room crashed {} times within {RESTART_WINDOW:?}", recent_crashes.len());
        }
        terminal::show_notice("the room crashed and restarts empty; messages that a peer has will come back");
    }
}
