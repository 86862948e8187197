//! When the network task does its periodic work.
//!
//! Most of that work follows from what peers do. So a node whose peers are quiet, or that has none, hardly sets a timer for it,
//! and does it whenever something else has woken the task.

use std::{
    pin::Pin,
    time::{Duration, Instant},
};

use tokio::time::{Sleep, sleep_until};

/// The shortest time between two turns.
const TICK: Duration = Duration::from_secs(1);

/// How urgent the work is.
#[derive(Clone, Copy)]
pub(super) enum Pace {
    Busy,
    Quiet,
    Alone,
}

impl Pace {
    /// The longest time between two turns.
    fn pause(self) -> Duration {
        match self {
            Self::Busy => TICK,
            // Gossip can become lively without an event for the task. This is half the time in which a flood is recognised.
            Self::Quiet => Duration::from_secs(5),
            Self::Alone => Duration::from_secs(60),
        }
    }
}

pub(super) struct Upkeep {
    timer: Pin<Box<Sleep>>,
    last_run: Option<Instant>,
}

impl Upkeep {
    pub(super) fn new(now: Instant) -> Self {
        Self { timer: Box::pin(sleep_until(now.into())), last_run: None }
    }

    /// Waits until the work is due. Cancel safe.
    pub(super) async fn due(&mut self, pace: Pace) {
        if let Some(last_run) = self.last_run.filter(|last_run| last_run.elapsed() < TICK) {
            let at = (last_run + pace.pause()).into();
            // A timer that is merely reset to a later time still wakes the runtime at the earlier one.
            if self.timer.deadline() != at {
                self.timer.set(sleep_until(at));
            }
            self.timer.as_mut().await;
        }
        self.last_run = Some(Instant::now());
    }
}

/// Work that is done in only some of the ticks.
pub(super) struct Every {
    period: Duration,
    last_run: Instant,
}

impl Every {
    pub(super) fn new(now: Instant, period: Duration) -> Self {
        Self { period, last_run: now }
    }

    /// Whether the work is to be done now.
    pub(super) fn take(&mut self, now: Instant) -> bool {
        let is_due = now.saturating_duration_since(self.last_run) >= self.period;
        if is_due {
            self.last_run = now;
        }
        is_due
    }
}
