//! Waits for a desktop that takes no notifications yet. At login, this program may be running before it.

use std::time::{Duration, Instant};

use super::desktop::ShowError;

/// For how long a notification is tried, including the time that it waits behind others.
const PATIENCE: Duration = Duration::from_secs(5 * 60);
const SHORTEST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// When one notification is tried again.
pub(super) struct Retry {
    began: Instant,
}

impl Retry {
    pub(super) fn new(now: Instant) -> Self {
        Self { began: now }
    }

    /// Returns the pause before the next attempt, or `None` if it is time to give up.
    pub(super) fn pause_after(&self, failure: &ShowError, now: Instant) -> Option<Duration> {
        let waited = now.duration_since(self.began);
        if failure.is_permanent || waited >= PATIENCE {
            return None;
        }
        // Pausing for as long as has passed doubles the pause each time.
        Some(waited.clamp(SHORTEST_PAUSE, LONGEST_PAUSE))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pause_at(second: u64, is_permanent: bool) -> Option<u64> {
        let began = Instant::now();
        let failure = ShowError { cause: String::new(), is_permanent };
        let pause = Retry::new(began).pause_after(&failure, began + Duration::from_secs(second));
        pause.map(|pause| pause.as_secs())
    }

    #[test]
    fn pauses_grow_and_end_after_five_minutes() {
        for (second, pause) in [(0, Some(1)), (4, Some(4)), (16, Some(10)), (299, Some(10)), (300, None)] {
            assert_eq!(pause_at(second, false), pause, "after {second} seconds");
        }
    }

    #[test]
    fn missing_program_is_not_tried_again() {
        assert_eq!(pause_at(0, true), None);
    }
}
