//! When the indexer works. Rooms have priority: while commits keep coming, the indexer nearly stands still. When none
//! has come for a moment, it works half of the time.

use std::time::{Duration, Instant};

/// How long there must have been no commit before the indexer works. Its other delays are multiples of this.
#[derive(Clone, Copy, Debug)]
pub(in crate::store) struct Pace {
    quiet: Duration,
}

impl Default for Pace {
    fn default() -> Self {
        Self { quiet: Duration::from_millis(300) }
    }
}

impl Pace {
    /// Returns when to begin work that has waited `since`: when commits pause, or have gone on for long.
    pub(super) fn after_burst(self, last_commit: Instant, since: Instant) -> Instant {
        (last_commit + self.quiet).min(since + 30 * self.quiet)
    }

    /// Returns when to do the next step of catching up, if the last one ended at `ended` and took `cost`.
    pub(super) fn step(self, last_commit: Instant, ended: Instant, cost: Duration) -> Instant {
        let due_if_quiet = (last_commit + self.quiet).max(ended + cost);
        // If commits never stop, the indexer uses 2 % of a core.
        let due_if_busy = ended + (50 * cost).max(4 * self.quiet);
        due_if_quiet.min(due_if_busy)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Pace {
        /// Works only when asked to.
        pub(in crate::store) fn when_asked() -> Self {
            Self { quiet: Duration::from_secs(100_000) }
        }
    }

    #[test]
    fn indexer_yields_to_commits() {
        let pace = Pace::default();
        let ms = Duration::from_millis;
        let start = Instant::now();
        // Without commits, it rests for as long as it works.
        assert_eq!(pace.step(start, start + ms(1000), ms(20)), start + ms(1020));
        // A commit has just come: it works after a quiet moment, or after a long time.
        assert_eq!(pace.step(start + ms(1000), start + ms(1000), ms(20)), start + ms(1300));
        assert_eq!(pace.step(start + ms(1990), start + ms(1000), ms(20)), start + ms(2200));
        assert_eq!(pace.step(start + ms(9990), start + ms(1000), ms(100)), start + ms(6000));
        // Work begins when people stop writing, or when they have gone on for long.
        assert_eq!(pace.after_burst(start + ms(500), start), start + ms(800));
        assert_eq!(pace.after_burst(start + ms(20_000), start), start + ms(9000));
    }
}
