//! How long to leave a failing disk alone.

use std::time::Duration;

use tokio::time::Instant;

/// The pause before a failing disk is tested. It doubles with each failure, up to [`MAX_PAUSE`].
const PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(15);
/// A failure within this time after a pause makes the next pause longer.
const RECENT: Duration = Duration::from_secs(60);

/// How long to leave a failing disk alone. The pauses get longer until the disk has worked for a while.
#[derive(Debug, Default)]
pub(crate) struct Backoff {
    pause: Duration,
    /// When the latest pause ends.
    pause_end: Option<Instant>,
}

impl Backoff {
    /// Records a failure. Returns how long to wait before the next test.
    pub(crate) fn next_pause(&mut self, now: Instant) -> Duration {
        self.pause = if self.has_failed_recently(now) { (self.pause * 2).clamp(PAUSE, MAX_PAUSE) } else { PAUSE };
        self.pause_end = Some(now + self.pause);
        self.pause
    }

    /// Whether the latest pause has ended less than [`RECENT`] ago, or not at all.
    pub(crate) fn has_failed_recently(&self, now: Instant) -> bool {
        self.pause_end.is_some_and(|end| now < end + RECENT)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The times of failures, in seconds, and how long the disk is left alone after each.
    #[track_caller]
    fn check(failures: &[u64], expect: &[u64]) {
        let start = Instant::now();
        let mut backoff = Backoff::default();
        let mut pauses = Vec::new();
        for second in failures {
            let pause = backoff.next_pause(start + Duration::from_secs(*second));
            pauses.push(pause.as_secs());
        }
        assert_eq!(pauses, expect, "{failures:?}");
    }

    #[test]
    fn backoff_grows_while_the_disk_fails() {
        check(&[0, 1, 3, 7, 15, 30, 45], &[1, 2, 4, 8, 15, 15, 15]);
    }

    #[test]
    fn backoff_resets_after_a_minute_of_success() {
        check(&[0, 60, 62, 125, 200], &[1, 2, 4, 8, 1]);
    }
}
