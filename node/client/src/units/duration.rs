//! Durations: `90m`, `24 hrs`, `1.5 Days`, `a week`, `2h 30m`.

use std::time::Duration;

use distchat_node::Lifetime;
use jiff::Span;

use super::Unread;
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

/// A duration: numbers with their units, the largest unit first.
pub(super) struct Terms(Vec<(Number, u64)>);

impl Terms {
    pub(super) fn read(text: &str) -> Result<Self, Unread> {
        let word = |word| match &*str::to_lowercase(word) {
            "a" | "an" | "one" => "1",
            "two" => "2",
            "three" => "3",
            "and" => "",
            _ => word,
        };
        let text = text.split_whitespace().map(word).collect::<Vec<_>>().join(" ");
        let (mut terms, mut rest) = (Vec::new(), &*text);
        while terms.is_empty() || !rest.is_empty() {
            let (number, after) = Number::read(rest)?;
            let (name, after) = after.split_at(after.find(|c: char| !c.is_alphabetic()).unwrap_or(after.len()));
            if matches!((name, terms.last()), ("M", None) | ("M" | "m", Some((_, YEAR)))) {
                return Err(Unread::Ambiguous("min for minutes".to_owned(), "mo for months".to_owned()));
            }
            let name = name.to_lowercase();
            let find = |name: &str| UNITS.iter().find(|(names, _)| names.contains(&name));
            terms.push((number, find(&name).or_else(|| find(name.strip_suffix('s')?)).ok_or(Unread::Malformed)?.1));
            rest = after.trim_start_matches([',', ' ']);
        }
        terms.is_sorted_by(|(_, one), (_, next)| one > next).then_some(Self(terms)).ok_or(Unread::Malformed)
    }

    /// Its length, with months of 30 days and years of 365.
    fn millis(&self) -> Result<u64, Unread> {
        self.0.iter().try_fold(0_u64, |sum, (number, unit)| Ok(sum.saturating_add(number.times(*unit)?)))
    }

    /// Its length in the calendar, where days and months vary.
    pub(super) fn span(&self) -> Option<Span> {
        let (mut months, mut days, mut millis) = (0_i64, 0, 0);
        for &(number, unit) in &self.0 {
            let (sum, factor) = match unit {
                _ if number.has_decimals() => (&mut millis, unit),
                MONTH.. => (&mut months, unit / MONTH),
                DAY.. => (&mut days, unit / DAY),
                _ => (&mut millis, unit),
            };
            *sum = i64::checked_add_unsigned(*sum, number.times(factor).ok()?)?;
        }
        Span::new().try_months(months).ok()?.try_days(days).ok()?.try_milliseconds(millis).ok()
    }
}

/// Reads a time to wait. A number without a unit is seconds.
pub fn seconds(text: &str) -> Result<Duration, String> {
    const USAGE: &str = "give a number of seconds from 0 to 86400, or a duration such as 5m";
    let has_unit = text.contains(char::is_alphabetic);
    let typed = || Terms::read(&format!("{text}{}", if has_unit { "" } else { "s" }))?.millis();
    let seconds = text.parse().or_else(|_| typed().map(|millis| millis as f64 / 1000.));
    let seconds: f64 = seconds.map_err(|why| why.explain(USAGE))?;
    if (0.0..=86_400.0).contains(&seconds) { Ok(Duration::from_secs_f64(seconds)) } else { Err(USAGE.to_owned()) }
}

/// Reads for how long messages are kept.
pub fn lifetime(text: &str) -> Result<Lifetime, String> {
    let typed = || format!("{}m", Terms::read(text)?.millis()? / MINUTE).parse().map_err(|_| Unread::Malformed);
    // The library's own form comes first: there, `90M` is minutes.
    let usage = "give a time with its unit, from 1h to 3650d: such as 90m, 12h, 7d or 4w";
    text.parse().or_else(|_| typed()).map_err(|why| why.explain(usage))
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
