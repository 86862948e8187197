//! Moments as people write them: `10m`, `1d`, `today`, `09:00`, `monday`, `2026-11-23 18:00`, `2026-11-23T18:00:00Z`.

use distchat_node::{Key, MessageId, Timestamp};
use jiff::civil::{Date, DateTime, Time};
use jiff::{Span, Zoned};

/// A moment, in milliseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Moment(u64);

impl Moment {
    /// Parses a moment, for clap.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        Self::read(text, &Zoned::now())
    }

    fn read(text: &str, now: &Zoned) -> Result<Self, String> {
        let text = text.trim();
        let moment = if let Ok(ago) = text.parse::<Span>() {
            now.checked_sub(ago.abs()).ok().map(|zoned| zoned.timestamp())
        } else if let Ok(moment) = text.parse::<jiff::Timestamp>() {
            Some(moment)
        } else if let Some(seconds) = text.strip_prefix('@') {
            seconds.parse().ok().and_then(|seconds| jiff::Timestamp::from_second(seconds).ok())
        } else if text.eq_ignore_ascii_case("now") {
            Some(now.timestamp())
        } else {
            let civil = text.replace('/', "-").parse().ok().or_else(|| local(&text.to_lowercase(), now.datetime()));
            civil.and_then(|civil| now.time_zone().to_timestamp(civil).ok())
        };
        let millis = moment.and_then(|moment| u64::try_from(moment.as_millisecond()).ok());
        let wrong = "give a duration like 10m, 2h or 1d, or a time like today, 09:00, 2026-11-23 or 2026-11-23T18:00";
        millis.map(Self).ok_or_else(|| wrong.to_owned())
    }

    pub(crate) fn millis(self) -> u64 {
        self.0
    }

    /// Returns the place in a transcript before everything that was written from this moment on.
    pub(crate) fn place(self) -> Key {
        Key { time: Timestamp::from_millis(self.0), id: MessageId([0; 32]) }
    }
}

/// Reads a day, a time of day, or both. A time alone is the last one that has passed.
fn local(text: &str, now: DateTime) -> Option<DateTime> {
    if let Some(time) = time_of_day(text) {
        let day = if time <= now.time() { now.date() } else { now.date().yesterday().ok()? };
        return Some(day.to_datetime(time));
    }
    let (name, time) = text.split_once(' ').unwrap_or((text, "0:00"));
    Some(day(name, now.date())?.to_datetime(time_of_day(time)?))
}

fn day(name: &str, today: Date) -> Option<Date> {
    let is_named = |day: &Date| ["%A", "%a"].iter().any(|form| day.strftime(form).to_string().to_lowercase() == name);
    match name {
        "today" => Some(today),
        "yesterday" => today.yesterday().ok(),
        _ => name.parse().ok().or_else(|| today.series(Span::new().days(-1)).take(7).find(is_named)),
    }
}

fn time_of_day(text: &str) -> Option<Time> {
    let text = text.replace(' ', "");
    ["%H:%M", "%H:%M:%S", "%I%p", "%I:%M%p"].iter().find_map(|form| Time::strptime(form, &text).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moments_are_read_in_the_ways_people_write_them() {
        let now: Zoned = "2026-11-23T12:00:00+01:00[+01:00]".parse().unwrap();
        let at = |text: &str| Moment::read(text, &now).map(|moment| moment.0);
        let utc = |text: &str| u64::try_from(text.parse::<jiff::Timestamp>().unwrap().as_millisecond()).unwrap();
        for (text, expect) in [
            ("10m", "2026-11-23T10:50:00Z"),
            ("2h", "2026-11-23T09:00:00Z"),
            ("2h 30m", "2026-11-23T08:30:00Z"),
            ("24h", "2026-11-22T11:00:00Z"),
            ("1d", "2026-11-22T11:00:00Z"),
            ("1w", "2026-11-16T11:00:00Z"),
            ("2 days ago", "2026-11-21T11:00:00Z"),
            ("1 month", "2026-10-23T11:00:00Z"),
            ("now", "2026-11-23T11:00:00Z"),
            ("Today", "2026-11-22T23:00:00Z"),
            ("yesterday", "2026-11-21T23:00:00Z"),
            ("yesterday 6pm", "2026-11-22T17:00:00Z"),
            ("friday", "2026-11-19T23:00:00Z"),
            ("Sat 9:30", "2026-11-21T08:30:00Z"),
            ("09:00", "2026-11-23T08:00:00Z"),
            ("9:15 am", "2026-11-23T08:15:00Z"),
            ("18:00", "2026-11-22T17:00:00Z"),
            ("@1795000000", "2026-11-18T11:06:40Z"),
            ("2026/11/22", "2026-11-21T23:00:00Z"),
            ("2026-11-22", "2026-11-21T23:00:00Z"),
            ("2026-11-22T18:00", "2026-11-22T17:00:00Z"),
            ("2026-11-22 18:00", "2026-11-22T17:00:00Z"),
            ("2026-11-22T18:00:00Z", "2026-11-22T18:00:00Z"),
            ("2026-11-22T18:00:00+03:00", "2026-11-22T15:00:00Z"),
        ] {
            assert_eq!(at(text), Ok(utc(expect)), "{text}");
        }
        for wrong in ["", "soon", "10", "25:00", "today soon", "1900-01-01", "99999999999h"] {
            assert!(at(wrong).unwrap_err().contains("10m"), "{wrong}");
        }
    }
}
