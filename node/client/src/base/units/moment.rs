//! Moments as people write them: `10m`, `1d`, `today`, `09:00`, `monday`, `2026-11-23 18:00`, `2026-11-23T18:00:00Z`.

use distchat_node::{Key, MessageId, Timestamp};
use jiff::civil::{DateTime, Time};
use jiff::{Span, ZonedDateTime};

use super::duration::Terms;
use super::{ParseError, date};

/// A moment, in milliseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moment(u64);

impl Moment {
    /// Parses a moment, for clap.
    pub fn parse(text: &str) -> Result<Self, String> {
        Self::read(text, &ZonedDateTime::now())
    }

    fn read(text: &str, now: &ZonedDateTime) -> Result<Self, String> {
        let moment = match exact(text.trim(), now) {
            Some(moment) => Ok(moment),
            None => typed(text, now),
        };
        let millis = moment.and_then(|moment| moment.as_millisecond().try_into().map_err(|_| ParseError::Malformed));
        let usage = "give a duration like 10m, 2h or 1d, or a time like today, 09:00, 2026-11-23 or 2026-11-23T18:00";
        millis.map(Self).map_err(|why| why.explain(usage))
    }

    pub fn millis(self) -> u64 {
        self.0
    }

    /// Returns the place in a transcript before everything that was written from this moment on.
    pub fn place(self) -> Key {
        Key { time: Timestamp::from_millis(self.0), id: MessageId([0; 32]) }
    }
}

/// Reads the forms that programs write.
fn exact(text: &str, now: &ZonedDateTime) -> Option<jiff::Timestamp> {
    if let Ok(span) = text.parse() {
        ago(span, now)
    } else if let Some(seconds) = text.strip_prefix('@') {
        jiff::Timestamp::from_second(seconds.parse().ok()?).ok()
    } else if let Ok(timestamp) = text.parse::<jiff::Timestamp>() {
        Some(timestamp)
    } else {
        let local: DateTime = text.replace('/', "-").parse().ok()?;
        now.time_zone().to_timestamp(local).ok()
    }
}

fn typed(text: &str, now: &ZonedDateTime) -> Result<jiff::Timestamp, ParseError> {
    let is = |word: &str, wanted: &str| word.eq_ignore_ascii_case(wanted);
    let words: Vec<&str> = text.split_whitespace().filter(|word| !is(word, "at")).collect();
    let duration = match &words[..] {
        [word] if is(word, "now") => return Ok(now.timestamp()),
        [first, unit] if is(first, "last") && unit.starts_with(char::is_alphabetic) => format!("1 {unit}"),
        [first, rest @ ..] if is(first, "last") => rest.join(" "),
        [start @ .., last] if is(last, "ago") => start.join(" "),
        all => all.join(" "),
    };
    let moment = match Terms::read(&duration) {
        Ok(terms) => terms.span().and_then(|span| ago(span, now)),
        Err(ParseError::Malformed) => {
            // It is no duration, so it may be a day or a time of day.
            let local_time = local(&words.join(" ").to_lowercase(), now.datetime())?;
            now.time_zone().to_timestamp(local_time).ok()
        }
        Err(ambiguous) => return Err(ambiguous),
    };
    moment.ok_or(ParseError::Malformed)
}

fn ago(span: Span, now: &ZonedDateTime) -> Option<jiff::Timestamp> {
    now.checked_sub(span.abs()).ok().map(|zoned| zoned.timestamp())
}

/// Reads a day, a time of day, or both. A time alone is the last one that has passed.
fn local(text: &str, now: DateTime) -> Result<DateTime, ParseError> {
    if let Some(time) = time_of_day(text) {
        let day = if time <= now.time() { Ok(now.date()) } else { now.date().yesterday() };
        return day.map(|day| day.to_datetime(time)).map_err(|_| ParseError::Malformed);
    }
    let (day, time) = split_day_and_time(text);
    Ok(date::read(day, now.date())?.to_datetime(time))
}

/// The time may stand after the day or before it. Without a time, the day's start is meant.
fn split_day_and_time(text: &str) -> (&str, Time) {
    // The shortest end first, so that the day of `nov 1 2pm` does not become part of the time.
    let splits = || text.rmatch_indices(' ').map(|(at, _)| text.split_at(at));
    for (start, end) in splits() {
        if let Some(time) = time_of_day(end) {
            return (start, time);
        }
    }
    for (start, end) in splits() {
        if let Some(time) = time_of_day(start) {
            return (end, time);
        }
    }
    (text, Time::midnight())
}

fn time_of_day(text: &str) -> Option<Time> {
    let text = text.replace(' ', "").replace("noon", "12:00").replace("midnight", "0:00");
    ["%H:%M", "%H:%M:%S", "%I%p", "%I:%M%p"].iter().find_map(|form| Time::strptime(form, &text).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moments_are_read_in_the_ways_people_write_them() {
        let now: ZonedDateTime = "2026-11-23T12:00:00+01:00[+01:00]".parse().unwrap();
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
            ("7 Days", "2026-11-16T11:00:00Z"),
            ("1 Month Ago", "2026-10-23T11:00:00Z"),
            ("1.5 days", "2026-11-21T23:00:00Z"),
            ("an hour ago", "2026-11-23T10:00:00Z"),
            ("last week", "2026-11-16T11:00:00Z"),
            ("last 24 HRS", "2026-11-22T11:00:00Z"),
            ("last Monday", "2026-11-15T23:00:00Z"),
            ("yesterday at noon", "2026-11-22T11:00:00Z"),
            ("6pm yesterday", "2026-11-22T17:00:00Z"),
            ("Sun, 22 Nov 2026", "2026-11-21T23:00:00Z"),
            ("3.4.2026", "2026-04-02T23:00:00Z"),
            ("22/11/2026", "2026-11-21T23:00:00Z"),
            ("11/22/2026 6:00\u{202f}PM", "2026-11-22T17:00:00Z"),
            ("Nov 1 2pm", "2026-11-01T13:00:00Z"),
            ("December 24th", "2025-12-23T23:00:00Z"),
            ("2 Sept, 2026", "2026-09-01T23:00:00Z"),
            ("2026-1-5", "2026-01-04T23:00:00Z"),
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
        for wrong in ["", "soon", "10", "1.5", "31.2.2026", "25:00", "today soon", "1900-01-01", "99999999999h"] {
            assert!(at(wrong).unwrap_err().contains("10m"), "{wrong}");
        }
        assert_eq!(at("3/4/2026").unwrap_err(), "this is ambiguous: write 2026-04-03, or 2026-03-04");
        assert!(at("1M").unwrap_err().contains("mo for months"));
    }
}
