//! Formats times for programs and for people.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;

use crate::base::plural::count;

/// Returns the milliseconds since 1970 by this computer's clock.
pub fn now_millis() -> u64 {
    u64::try_from(Timestamp::now().as_millisecond()).unwrap_or(0)
}

/// Whether this computer's clock was ever set.
pub(crate) fn is_set() -> bool {
    now_millis() >= distchat_crdt::clock::EARLIEST_MS
}

fn timestamp(millis: u64) -> Timestamp {
    // The time of a message always fits: its range ends in the year 6429, and that of `Timestamp` in 9999.
    i64::try_from(millis).ok().and_then(|millis| Timestamp::from_millisecond(millis).ok()).unwrap_or(Timestamp::MAX)
}

/// Formats a time as RFC 3339 in UTC, with milliseconds.
pub fn rfc3339(millis: u64) -> String {
    format!("{:.3}", timestamp(millis))
}

/// Returns the time zone that `TZ` names, or else the system's, which changes when a laptop travels.
fn system_zone() -> TimeZone {
    const CACHED_FOR: Duration = Duration::from_secs(1);
    static KNOWN: Mutex<Option<(Instant, TimeZone)>> = Mutex::new(None);
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    known.take_if(|(since, _)| since.elapsed() >= CACHED_FOR);
    let read = || {
        // Jiff would keep the old time zone for five minutes.
        jiff::tz::reset_system_time_zone_cache();
        (Instant::now(), TimeZone::system())
    };
    let (_since, zone) = known.get_or_insert_with(read);
    zone.clone()
}

/// Formats times in the user's time zone.
#[derive(Clone, Debug)]
pub struct Clock {
    time_zone: fn() -> TimeZone,
}

impl Clock {
    pub fn local() -> Self {
        Self { time_zone: system_zone }
    }

    pub fn utc() -> Self {
        Self { time_zone: || TimeZone::UTC }
    }

    /// Hours and minutes.
    pub fn time(&self, millis: u64) -> String {
        let zone = (self.time_zone)();
        let time = zone.to_datetime(timestamp(millis));
        format!("{:02}:{:02}", time.hour(), time.minute())
    }

    /// The day, hours and minutes.
    pub(crate) fn date_time(&self, millis: u64) -> String {
        format!("{} {}", self.date(millis), self.time(millis))
    }

    /// Returns the day, to find out whether two times are on the same one.
    pub fn date(&self, millis: u64) -> Date {
        let zone = (self.time_zone)();
        timestamp(millis).to_zoned_datetime(zone).date()
    }
}

/// Formats a day in full.
pub fn day(date: Date) -> String {
    date.strftime("%A, %-d %B %Y").to_string()
}

/// Returns a duration in words, rounded down to the largest unit that fits at least twice.
pub fn about(millis: u64) -> String {
    const MINUTE: u64 = 60;
    const HOUR: u64 = 60 * MINUTE;
    const DAY: u64 = 24 * HOUR;
    const YEAR: u64 = 365 * DAY;

    let seconds = millis / 1000;
    for (length, unit) in [(YEAR, "year"), (DAY, "day"), (HOUR, "hour"), (MINUTE, "minute")] {
        if seconds >= 2 * length {
            return count(seconds / length, unit);
        }
    }
    count(seconds, "second")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rfc3339_has_milliseconds_and_utc() {
        for (millis, expect) in [
            (0, "1970-01-01T00:00:00.000Z"),
            (1_700_000_000_001, "2023-11-14T22:13:20.001Z"),
            (951_782_400_000, "2000-02-29T00:00:00.000Z"),
            ((1 << 47) - 1, "6429-10-17T02:45:55.327Z"),
        ] {
            assert_eq!(rfc3339(millis), expect);
        }
        assert!(rfc3339(u64::MAX).starts_with("9999-12-"));
    }

    #[test]
    fn times_show_as_hours_and_days() {
        let clock = Clock::utc();
        assert_eq!(clock.time(1_700_000_000_001), "22:13");
        assert_eq!(day(clock.date(1_700_000_000_001)), "Tuesday, 14 November 2023");
        assert_eq!(clock.time(u64::MAX).len(), 5);
    }

    #[test]
    fn spans_are_in_words() {
        for (millis, expect) in [
            (1_000, "1 second"),
            (31_000, "31 seconds"),
            (200_000, "3 minutes"),
            (7_200_000, "2 hours"),
            (31_536_000_000, "365 days"),
            (80_000_000_000, "2 years"),
        ] {
            assert_eq!(about(millis), expect);
        }
    }
}
