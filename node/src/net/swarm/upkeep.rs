//! When the network task does its periodic work.
//!
//! Most of that work concerns peers. So a node that has none hardly sets a timer for it, and does it whenever something else
//! has woken the task.

use std::time::{Duration, Instant};

use tokio::time::Interval;

use crate::util::time::ticker;

/// How often the work is done, and how often at least while nothing needs it.
const TICK: Duration = Duration::from_secs(1);
const RESTING: Duration = Duration::from_secs(60);

pub(super) struct Upkeep {
    tick: Interval,
    resting: Interval,
    done: Instant,
}

impl Upkeep {
    pub(super) fn new(now: Instant) -> Self {
        Self { tick: ticker(TICK), resting: ticker(RESTING), done: now }
    }

    /// Waits until the work is due. Cancel safe.
    pub(super) async fn due(&mut self, is_needed: bool) {
        if is_needed {
            self.tick.tick().await;
        } else if self.done.elapsed() < TICK {
            self.resting.tick().await;
        }
        self.done = Instant::now();
    }
}

/// Work that is done in only some of the ticks.
pub(super) struct Every {
    period: Duration,
    done: Instant,
}

impl Every {
    pub(super) fn new(now: Instant, period: Duration) -> Self {
        Self { period, done: now }
    }

    /// Whether the work is to be done now.
    pub(super) fn take(&mut self, now: Instant) -> bool {
        let is_due = now.saturating_duration_since(self.done) >= self.period;
        if is_due {
            self.done = now;
        }
        is_due
    }
}
