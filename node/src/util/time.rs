//! This computer's clocks.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

#[cfg(any(target_os = "linux", target_vendor = "apple"))]
use rustix::time::{ClockId, clock_gettime};
use tokio::time::{Interval, MissedTickBehavior};

/// This computer's clock, in milliseconds since 1970.
pub(crate) fn now_ms() -> u64 {
    let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(wall.as_millis()).unwrap_or(u64::MAX)
}

/// Returns an interval that does not make up for missed ticks.
pub(crate) fn ticker(period: Duration) -> Interval {
    let mut ticks = tokio::time::interval(period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}

/// How long ago this computer was started, including the time asleep, which [`std::time::Instant`] does not count on Linux and
/// macOS. The node's estimates of its peers' clocks advance with this time, and would otherwise lag after a sleep.
#[cfg(any(target_os = "linux", target_vendor = "apple"))]
pub(crate) fn since_boot() -> Option<Duration> {
    #[cfg(target_os = "linux")]
    const CLOCK: ClockId = ClockId::Boottime;
    #[cfg(target_vendor = "apple")]
    const CLOCK: ClockId = ClockId::Monotonic;
    clock_gettime(CLOCK).try_into().ok()
}

/// On other systems, the caller falls back on [`std::time::Instant`].
#[cfg(not(any(target_os = "linux", target_vendor = "apple")))]
pub(crate) fn since_boot() -> Option<Duration> {
    None
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    /// `/proc/uptime` counts the time asleep.
    #[test]
    fn monotonic_time_goes_on_while_the_computer_sleeps() {
        let uptime = || std::fs::read_to_string("/proc/uptime").unwrap().split(' ').next().unwrap().parse().unwrap();
        let before: f64 = uptime();
        let mono = since_boot().unwrap().as_secs_f64();
        assert!((before - 0.1..uptime() + 0.1).contains(&mono), "{mono} s, but {before} s");
    }
}

/// Makes the test report show that the test above is left out.
#[cfg(not(target_os = "linux"))]
#[test]
#[ignore = "skipped: needs Linux"]
fn tests() {}
