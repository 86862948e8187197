//! Days: `yesterday`, `last friday`, `2026-11-23`, `23.11.2026`, `Nov 23rd`.

use jiff::Span;
use jiff::civil::Date;

use super::ParseError;

/// The `strftime` formats of the two names that a day has.
const WEEKDAY_NAME: &str = "%A";
const MONTH_NAME: &str = "%B";

/// Reads a day from lower-case text. Without a year, it is the last such day up to today.
pub(super) fn read(text: &str, today: Date) -> Result<Date, ParseError> {
    let words: Vec<&str> = text.split([' ', '-', '/', '.', ',']).filter(|word| !matches!(*word, "" | "of")).collect();
    // Beside a date, as in `sun, 22 nov`, the weekday adds nothing.
    let has_weekday = words.len() > 2 && latest_weekday(words[0], today).is_some();
    let date_start = if has_weekday { 1 } else { 0 };
    match words[date_start..] {
        ["today"] => Ok(today),
        ["yesterday"] => today.yesterday().map_err(|_| ParseError::Malformed),
        ["tomorrow"] => today.tomorrow().map_err(|_| ParseError::Malformed),
        ["last", name] => {
            let yesterday = today.yesterday().map_err(|_| ParseError::Malformed)?;
            latest_weekday(name, yesterday).ok_or(ParseError::Malformed)
        }
        [word] => word.parse().ok().or_else(|| latest_weekday(word, today)).ok_or(ParseError::Malformed),
        [year, month, day] if is_year(year) => date(day, month, Some(year), today).ok_or(ParseError::Malformed),
        [one, other, year] if is_year(year) => in_either_order(text, one, other, Some(year), today),
        // `1 may`, `1/5` and `1.5.` are days, but `1.5` is rather a duration without its unit.
        [one, other] if text.contains(|c: char| c.is_alphabetic() || c == '/') || text.ends_with('.') => {
            in_either_order(text, one, other, None, today)
        }
        _ => Err(ParseError::Malformed),
    }
}

/// Returns the last day with this name, up to and including `until`.
fn latest_weekday(name: &str, until: Date) -> Option<Date> {
    until.series(Span::new().days(-1)).take(7).find(|day| is_named(*day, WEEKDAY_NAME, name))
}

/// Reads two words of `text` as a day and a month, of which either may come first.
fn in_either_order(text: &str, one: &str, other: &str, year: Option<&str>, today: Date) -> Result<Date, ParseError> {
    match (date(one, other, year, today), date(other, one, year, today)) {
        // A date with dots is not ambiguous: its day comes first.
        (Some(day_first), Some(month_first)) if day_first != month_first && !text.contains('.') => {
            Err(ParseError::Ambiguous(day_first.to_string(), month_first.to_string()))
        }
        (day_first, month_first) => day_first.or(month_first).ok_or(ParseError::Malformed),
    }
}

fn date(day: &str, month: &str, year: Option<&str>, today: Date) -> Option<Date> {
    let day = ["st", "nd", "rd", "th"].iter().find_map(|end| day.strip_suffix(end)).unwrap_or(day).parse().ok()?;
    // Any year will do for the names of the months.
    let named =
        || (1..=12).find(|number| Date::new(2000, *number, 1).is_ok_and(|first| is_named(first, MONTH_NAME, month)));
    let month = month.parse().ok().or_else(named)?;
    match year {
        Some(year) => Date::new(year.parse().ok()?, month, day).ok(),
        // The last 29 February may be four years ago.
        None => (0..=4).filter_map(|ago| Date::new(today.year() - ago, month, day).ok()).find(|date| *date <= today),
    }
}

fn is_year(word: &str) -> bool {
    word.len() == 4 && word.bytes().all(|byte| byte.is_ascii_digit())
}

/// Whether a word is the name that this `strftime` format gives a day, or at least three letters of it.
fn is_named(day: Date, format: &str, word: &str) -> bool {
    word.len() >= 3 && day.strftime(format).to_string().to_lowercase().starts_with(word)
}
