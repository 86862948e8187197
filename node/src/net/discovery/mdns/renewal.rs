//! Decides when to reopen sockets, because a socket does not report that it no longer receives anything.

use std::time::{Duration, Instant, SystemTime};

/// How often sockets are reopened while the node has no peers.
const RENEW_WHEN_ALONE: Duration = Duration::from_secs(60);
/// How soon an interface that is not served is tried again, and how often this time is doubled. That way a permanent failure
/// is not retried all the time.
const FIRST_RETRY: Duration = Duration::from_secs(2);
const MAX_DOUBLINGS: u32 = 5;
/// A gap between two checks that is longer than this means that the machine or the process was asleep.
const SLEEP_GAP: Duration = Duration::from_secs(6);

/// What to do now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SocketRepair {
    Nothing,
    /// Try again to serve the interfaces that have no socket.
    Retry,
    /// Reopen all sockets.
    Renew,
}

/// Keeps track of the time since the last checks and repairs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Renewal {
    checked_at: Instant,
    /// What the calendar clock showed at that check.
    checked_clock: SystemTime,
    alone_since: Option<Instant>,
    /// Set while some interfaces are not served.
    outage: Option<Outage>,
}

#[derive(Clone, Copy, Debug)]
struct Outage {
    /// When the outage began, or a repair was last tried.
    since: Instant,
    retries: u32,
}

impl Renewal {
    pub(super) fn new(now: Instant, clock: SystemTime) -> Self {
        Self { checked_at: now, checked_clock: clock, alone_since: None, outage: None }
    }

    /// Returns what is due. It must be called every few seconds, because a longer gap between calls is taken for sleep. On
    /// some systems only the calendar clock runs during sleep, so that is checked as well.
    pub(super) fn due(&mut self, now: Instant, clock: SystemTime, alone: bool, has_failed_links: bool) -> SocketRepair {
        let has_slept = now.saturating_duration_since(self.checked_at) >= SLEEP_GAP
            || clock.duration_since(self.checked_clock).is_ok_and(|gap| gap >= SLEEP_GAP);
        self.checked_at = now;
        self.checked_clock = clock;

        if !alone {
            self.alone_since = None;
        } else if self.alone_since.is_none() {
            self.alone_since = Some(now);
        }
        let is_alone_for_long =
            self.alone_since.is_some_and(|since| now.saturating_duration_since(since) >= RENEW_WHEN_ALONE);

        // A renewal tries the failed interfaces as well, so the attempt is counted either way.
        let is_retry_due = self.take_retry(now, has_failed_links);
        if has_slept || is_alone_for_long {
            if alone {
                self.alone_since = Some(now);
            }
            SocketRepair::Renew
        } else if is_retry_due {
            SocketRepair::Retry
        } else {
            SocketRepair::Nothing
        }
    }

    /// Returns whether the failed interfaces are to be tried now, and counts that attempt.
    fn take_retry(&mut self, now: Instant, has_failed_links: bool) -> bool {
        if !has_failed_links {
            self.outage = None;
            return false;
        }
        let outage = self.outage.get_or_insert(Outage { since: now, retries: 0 });
        let pause = FIRST_RETRY * 2_u32.pow(outage.retries.min(MAX_DOUBLINGS));
        let is_due = now.saturating_duration_since(outage.since) >= pause;
        if is_due {
            outage.since = now;
            outage.retries = outage.retries.saturating_add(1);
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds within the first five minutes at which this is due.
    fn times(what: SocketRepair, alone: bool, has_failed_links: impl Fn(u64) -> bool) -> Vec<u64> {
        let start = Instant::now();
        let clock = SystemTime::now();
        let mut renewal = Renewal::new(start, clock);
        let mut seconds = Vec::new();
        for second in 0..300 {
            let passed = Duration::from_secs(second);
            let due = renewal.due(start + passed, clock + passed, alone, has_failed_links(second));
            if due == what {
                seconds.push(second);
            }
        }
        seconds
    }

    #[test]
    fn healthy_socket_is_not_renewed() {
        assert!(times(SocketRepair::Renew, false, |_| false).is_empty());
        assert!(times(SocketRepair::Retry, false, |_| false).is_empty());
    }

    #[test]
    fn isolated_node_renews_its_socket_every_minute() {
        assert_eq!(times(SocketRepair::Renew, true, |_| false), [60, 120, 180, 240]);
    }

    #[test]
    fn failing_socket_is_renewed_with_backoff() {
        assert_eq!(times(SocketRepair::Retry, false, |_| true), [2, 6, 14, 30, 62, 126, 190, 254]);
        assert_eq!(times(SocketRepair::Retry, false, |n| n % 10 < 3), (0..30).map(|n| 10 * n + 2).collect::<Vec<_>>());
    }

    #[test]
    fn socket_is_renewed_after_suspend() {
        let start = Instant::now();
        let clock = SystemTime::now();
        let second = Duration::from_secs(1);
        let mut renewal = Renewal::new(start, clock);
        assert_eq!(renewal.due(start + 2 * second, clock + 2 * second, false, false), SocketRepair::Nothing);
        assert_eq!(
            renewal.due(start + 600 * second, clock + 600 * second, false, false),
            SocketRepair::Renew,
            "stopped"
        );
        assert_eq!(
            renewal.due(start + 602 * second, clock + 1200 * second, false, false),
            SocketRepair::Renew,
            "suspended"
        );
        assert_eq!(renewal.due(start + 604 * second, clock, false, false), SocketRepair::Nothing, "a clock set back");
        assert_eq!(renewal.due(start + 606 * second, clock + 2 * second, false, false), SocketRepair::Nothing);
    }
}
