//! Rooms that forget.
//!
//! Such a room is a series of ordinary rooms, one for each quarter of its lifetime. The lifetime is part of its name, and
//! the names of the periods derive from that. So members cannot disagree about it.

use std::{fmt, str::FromStr};

use data_encoding::BASE32_NOPAD;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{Fingerprint, Key, RoomId, RoomName, Timestamp, id::sha256};

const PERIODS_PER_LIFETIME: u64 = 4;
const MINUTE_MS: u64 = 60 * 1000;
const HOUR_MINUTES: u32 = 60;
const DAY_MINUTES: u32 = 24 * HOUR_MINUTES;

/// For how long a room keeps a line: from an hour to ten years, in whole minutes.
///
/// ```
/// use distchat_crdt::private::Lifetime;
///
/// assert_eq!("1 week".parse::<Lifetime>()?.to_string(), "7d");
/// # Ok::<(), distchat_crdt::private::LifetimeError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Lifetime {
    minutes: u32,
}

/// A text that is no [`Lifetime`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("give the time to keep messages as a whole number with its unit, from 1h to 3650d: such as 90m, 12h, 7d or 4w")]
#[non_exhaustive]
pub struct LifetimeError;

impl Lifetime {
    /// Its length in milliseconds.
    pub fn millis(self) -> u64 {
        u64::from(self.minutes) * MINUTE_MS
    }

    /// The length of a period in milliseconds.
    pub fn period_ms(self) -> u64 {
        self.millis() / PERIODS_PER_LIFETIME
    }

    /// The period in which a time lies.
    pub fn period_at(self, now_ms: u64) -> Period {
        Period { number: now_ms / self.period_ms(), lifetime: self }
    }

    /// The periods from the oldest that has not expired to the one after the current one, in which a peer with a
    /// faster clock may be writing already.
    pub fn periods_at(self, now_ms: u64) -> impl DoubleEndedIterator<Item = Period> {
        let current = self.period_at(now_ms).number;
        (current.saturating_sub(PERIODS_PER_LIFETIME)..=current + 1)
            .map(move |number| Period { number, lifetime: self })
    }
}

impl FromStr for Lifetime {
    type Err = LifetimeError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim().to_ascii_lowercase();
        let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).ok_or(LifetimeError)?);
        let unit = match unit.trim_start() {
            "m" | "min" | "minute" | "minutes" => 1,
            "h" | "hour" | "hours" => HOUR_MINUTES,
            "d" | "day" | "days" => DAY_MINUTES,
            "w" | "week" | "weeks" => 7 * DAY_MINUTES,
            "y" | "year" | "years" => 365 * DAY_MINUTES,
            _ => return Err(LifetimeError),
        };
        let minutes = number.parse::<u32>().ok().and_then(|number| number.checked_mul(unit));
        match minutes {
            Some(minutes) if (HOUR_MINUTES..=3650 * DAY_MINUTES).contains(&minutes) => Ok(Self { minutes }),
            _ => Err(LifetimeError),
        }
    }
}

impl fmt::Display for Lifetime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.minutes {
            minutes if minutes.is_multiple_of(DAY_MINUTES) => write!(f, "{}d", minutes / DAY_MINUTES),
            minutes if minutes.is_multiple_of(HOUR_MINUTES) => write!(f, "{}h", minutes / HOUR_MINUTES),
            minutes => write!(f, "{minutes}m"),
        }
    }
}

impl TryFrom<String> for Lifetime {
    type Error = LifetimeError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Lifetime> for String {
    fn from(lifetime: Lifetime) -> Self {
        lifetime.to_string()
    }
}

/// A quarter of a lifetime, counted from 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Period {
    number: u64,
    lifetime: Lifetime,
}

impl Period {
    fn start_ms(self) -> u64 {
        self.number * self.lifetime.period_ms()
    }

    /// When all its lines have expired, in milliseconds since 1970.
    pub fn expiry_ms(self) -> u64 {
        self.start_ms() + self.lifetime.period_ms() + self.lifetime.millis()
    }

    /// The key up to which the period's lines have expired, or [`Key::MIN`] if none has. A line's time is clamped to its period, so
    /// a false date cannot keep the line beyond the period's expiry.
    pub fn expired_through(self, now_ms: u64) -> Key {
        if now_ms >= self.expiry_ms() {
            return Key::last_of(Timestamp::MAX);
        }
        match now_ms.checked_sub(self.lifetime.millis()) {
            Some(time) if time >= self.start_ms() => Key::last_of(Timestamp::end_of_millis(time)),
            _ => Key::MIN,
        }
    }

    /// The name of the ordinary room that holds this period of a room. It is as secret as that room's name.
    pub fn name(self, room: &RoomName) -> RoomName {
        let hash = sha256(&[b"distchat/1/period\0", RoomId::of(room).as_bytes(), &self.number.to_be_bytes()]);
        RoomName::from_digits(&BASE32_NOPAD.encode(&hash))
    }

    /// The fingerprint of a room that forgets, from those of its anchor and of its periods that have messages, the oldest first.
    pub fn fingerprint(parts: impl IntoIterator<Item = Fingerprint>) -> Fingerprint {
        let parts: Vec<u8> = parts.into_iter().flat_map(|part| part.0).collect();
        Fingerprint(sha256(&[b"distchat/1/periods\0", &parts]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lifetimes_have_one_spelling() {
        for (typed, shown) in [("60m", "1h"), ("90 min", "90m"), ("48H", "2d"), (" 2w ", "14d"), ("10y", "3650d")] {
            assert_eq!(typed.parse::<Lifetime>().unwrap().to_string(), shown);
        }
        for typed in ["", "7", "d", "59m", "0d", "-1d", "1.5h", "1d12h", "11y", "3 months", "99999999999d", "٣d"] {
            assert_eq!(typed.parse::<Lifetime>(), Err(LifetimeError), "{typed}");
        }
    }

    #[test]
    fn period_is_open_until_all_its_lines_have_expired() {
        let lifetime: Lifetime = "1h".parse().unwrap();
        let start = 1_800_000_000_000;
        let hour = lifetime.millis();
        let quarter = lifetime.period_ms();
        let period = lifetime.period_at(start);
        let is_open = |now| lifetime.periods_at(now).any(|open| open == period);
        let edges = [start - quarter - 1, start - quarter, start + quarter + hour - 1, start + quarter + hour];
        assert_eq!(edges.map(is_open), [false, true, true, false]);

        let is_kept = |time, now| Key::last_of(Timestamp::from_millis(time)) > period.expired_through(now);
        assert!(is_kept(start + 5, start + hour + 4) && !is_kept(start + 5, start + hour + 5));
        assert!(is_kept(1, start + hour - 1) && !is_kept(1, start + hour), "an early date counts as the start");
        assert!(!is_kept(2 * start, period.expiry_ms()), "a late date counts as the end");
    }
}
