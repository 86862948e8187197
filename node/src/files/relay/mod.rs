//! Decides which files go to a room's relay, and come from there. [`super::transfer`] moves them.
//!
//! The invariant: no deposit depends on a record of it. The history says which files are the user's, and the relay says which of
//! them it has, or has evicted. So a kill, a restored backup, a second device and a wiped relay need no handling of their own.
//!
//! [`deposits`] lists the user's recent files, and runs a [`job`] for each whenever its room's [`route`] changes. The [`table`] has
//! the results. Readers [`search`] the relay.

pub(super) mod deposits;
mod job;
mod reason;
pub(super) mod route;
pub(super) mod search;
mod table;

use std::time::Duration;

use distchat_crdt::Key;

use crate::{account::DAY_MS, util::time::now_ms};

/// An older file is not deposited, because its line is not either.
pub(super) const MAX_AGE: Duration = Duration::from_millis(30 * DAY_MS);

pub(super) fn age(line: Key) -> Duration {
    Duration::from_millis(now_ms().saturating_sub(line.time.millis()))
}
