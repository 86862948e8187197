//! How much memory and time a test allows.
//!
//! A *budget* is what the program needs on a quiet machine. Tests run beside other work, so they add a margin that only
//! unbounded growth or a hang exceeds. The benchmark `.ci/full budgets` runs them one at a time, without the margin.

use std::time::Duration;

use crate::PATIENCE;

const IS_EXACT: bool = cfg!(feature = "full");
const MEMORY_MARGIN: u64 = 30 << 20;

pub const fn memory(bytes: u64) -> u64 {
    if IS_EXACT { bytes } else { 2 * bytes + MEMORY_MARGIN }
}

pub const fn time(time: Duration) -> Duration {
    if IS_EXACT { time } else { time.saturating_add(PATIENCE) }
}
