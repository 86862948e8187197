//! Waiting for a deadline that may not be set.

use std::time::Instant;

/// Sleeps until the deadline, or for ever if there is none.
pub(super) async fn sleep_until_some(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => tokio::time::sleep_until(deadline.into()).await,
        None => std::future::pending().await,
    }
}
