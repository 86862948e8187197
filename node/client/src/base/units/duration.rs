//! Durations: `90m`, `24 hrs`, `1.5 Days`, `a week`, `2h 30m`.

use std::time::Duration;

use distchat_node::Lifetime;
use jiff::Span;

use super::ParseError;
use super::number::Number;

const MINUTE: u64 = 60_000;
const DAY: u64 = 24 * 60 * MINUTE;
const MONTH: u64 = 30 * DAY;
const YEAR: u64 = 365 * DAY;
/// The names of each unit in the singular, and its milliseconds.
const UNITS: [(&[&str], u64); 8] = [
    (&["ms", "msec", "millisecond"], 1),
    (&["s", "sec", "second"], 1000),
    (&["m", "min", "minute"], MINUTE),
    (&["h", "hr", "hour"], 60 * MINUTE),
    (&["d", "day"], DAY),
    (&["w", "wk", "week"], 7 * DAY),
    (&["mo", "mth", "month"], MONTH),
    (&["y", "yr", "year"], YEAR),
];

/// A duration: numbers, each with the milliseconds of its unit. The largest unit comes first.
pub(super) struct Terms(Vec<(Number, u64)>);

impl Terms {
    pub(super) fn read(text: &str) -> Result<Self, ParseError> {
        let in_digits = |word| match &*str::to_lowercase(word) {
            "a" | "an" | "one" => "1",
            "two" => "2",
            "three" => "3",
            "and" => "",
            _ => word,
        };
        let text = text.split_whitespace().map(in_digits).collect::<Vec<_>>().join(" ");
        let mut terms = Vec::new();
        let mut rest = &*text;
        while terms.is_empty() || !rest.is_empty() {
            let (number, after) = Number::read(rest)?;
            let (name, after) = after.split_at(after.find(|c: char| !c.is_alphabetic()).unwrap_or(after.len()));
            // `6M` and `1y 6m` may mean months, but `1H30M` cannot.
            if matches!((name, terms.last()), ("M", None) | ("M" | "m", Some((_, YEAR)))) {
                return Err(ParseError::Ambiguous("min for minutes".to_owned(), "mo for months".to_owned()));
            }
            let unit = unit_millis(&name.to_lowercase()).ok_or(ParseError::Malformed)?;
            terms.push((number, unit));
            rest = after.trim_start_matches([',', ' ']);
        }
        let is_descending = terms.is_sorted_by(|(_, one), (_, next)| one > next);
        if is_descending { Ok(Self(terms)) } else { Err(ParseError::Malformed) }
    }

    /// Returns the duration's length, with months of 30 days and years of 365.
    fn millis(&self) -> Result<u64, ParseError> {
        let mut sum = 0_u64;
        for (number, unit) in &self.0 {
            sum = sum.saturating_add(number.times(*unit)?);
        }
        Ok(sum)
    }

    /// Returns the duration's length in the calendar, where days and months vary.
    pub(super) fn span(&self) -> Option<Span> {
        let mut months = 0_i64;
        let mut days = 0;
        let mut millis = 0;
        for &(number, unit) in &self.0 {
            let (sum, factor) = match unit {
                // The calendar counts only whole days and months.
                _ if number.has_decimals() => (&mut millis, unit),
                // A year becomes 12 months, and a week 7 days.
                MONTH.. => (&mut months, unit / MONTH),
                DAY.. => (&mut days, unit / DAY),
                _ => (&mut millis, unit),
            };
            let amount = number.times(factor).ok()?;
            *sum = i64::checked_add_unsigned(*sum, amount)?;
        }
        Span::new().try_months(months).ok()?.try_days(days).ok()?.try_milliseconds(millis).ok()
    }
}

/// Returns the length of the unit with this lower-case name, which may be a plural.
fn unit_millis(name: &str) -> Option<u64> {
    let find = |name: &str| UNITS.iter().find(|(names, _)| names.contains(&name));
    let (_, millis) = find(name).or_else(|| find(name.strip_suffix('s')?))?;
    Some(*millis)
}

/// Reads a time to wait. A number without a unit is seconds.
pub fn seconds(text: &str) -> Result<Duration, String> {
    const USAGE: &str = "give a number of seconds from 0 to 86400, or a duration such as 5m";
    let seconds = if let Ok(seconds) = text.parse::<f64>() {
        seconds
    } else {
        let missing_unit = if text.contains(char::is_alphabetic) { "" } else { "s" };
        let terms = Terms::read(&format!("{text}{missing_unit}")).map_err(|why| why.explain(USAGE))?;
        let millis = terms.millis().map_err(|why| why.explain(USAGE))?;
        millis as f64 / 1000.
    };
    if (0.0..=86_400.0).contains(&seconds) { Ok(Duration::from_secs_f64(seconds)) } else { Err(USAGE.to_owned()) }
}

/// Reads for how long messages are kept.
pub fn lifetime(text: &str) -> Result<Lifetime, String> {
    // The library's own form comes first: there, `90M` is minutes.
    if let Ok(lifetime) = text.parse() {
        return Ok(lifetime);
    }
    let usage = "give a time with its unit, from 1h to 3650d: such as 90m, 12h, 7d or 4w";
    let terms = Terms::read(text).map_err(|why| why.explain(usage))?;
    let millis = terms.millis().map_err(|why| why.explain(usage))?;
    // The library's parser checks the range.
    format!("{}m", millis / MINUTE).parse().map_err(|_| usage.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lifetimes_are_read_as_typed() {
        for (text, expect) in [
            ("90M", "90m"),
            ("1y", "365d"),
            ("24 hrs", "1d"),
            ("1.5 Days", "36h"),
            ("1,5h", "90m"),
            ("1H30M", "90m"),
            ("a week", "7d"),
            ("2 wks, 1 day and 12 hours", "372h"),
            ("3\u{a0}months", "90d"),
        ] {
            assert_eq!(lifetime(text).unwrap().to_string(), expect, "{text}");
        }
        for wrong in ["", "7", "59m", "11y", "-7d", "7d ago", "1d 1d", "1 2d", "forever", "99999999999999999999d"] {
            assert!(lifetime(wrong).unwrap_err().contains("from 1h"), "{wrong}");
        }
        for text in ["6M", "1y 6m"] {
            assert_eq!(lifetime(text).unwrap_err(), "this is ambiguous: write min for minutes, or mo for months");
        }
    }

    #[test]
    fn seconds_need_no_unit() {
        for (text, millis) in
            [("0", 0), ("1e1", 10_000), ("0,5", 500), ("30s", 30_000), ("250ms", 250), ("2 Min", 120_000)]
        {
            assert_eq!(seconds(text), Ok(Duration::from_millis(millis)), "{text}");
        }
        for wrong in ["", "-1s", "2d", "inf", "1m 30"] {
            assert!(seconds(wrong).unwrap_err().contains("86400"), "{wrong}");
        }
    }
}
