//! Where a reader is among the lines that have arrived in a room.
//!
//! A cursor has a position in each *part* of the room: the room itself, an earlier room that it continues, or a period.
//! Each part has an *arrival log*, which lists its messages in the order in which they reached this device.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    str::FromStr,
};

use distchat_crdt::{RoomName, Topic};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::{error::RoomError, line::Line};
use crate::model::error::Code;

/// The version of a cursor's text. The text is hex numbers with hyphens between them: this one first, and a checksum last.
const FORMAT: u64 = 0xc1;
/// How many [pending](PartProgress::pending) lines a cursor remembers of each part.
pub(crate) const MAX_PENDING: usize = 256;

/// A place between two entries of an arrival log. The default is before all.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Position {
    /// The number of the entry before this place.
    pub(crate) number: i64,
    /// A check value of that entry. If the log has no entry with this number and stamp, it was repaired or restored, and the
    /// position is *stale*.
    pub(crate) stamp: i64,
}

/// How far one part of the room has been read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct PartProgress {
    pub(crate) position: Position,
    /// The numbers of skipped lines that may be shown later, once their author has joined the team or the successor.
    pub(crate) pending: BTreeSet<i64>,
}

/// A place among the [arrivals](crate::Arrivals) of one room on one device. Store it as text, which has no secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Cursor {
    /// This and the keys of `parts` are [`short`] topics.
    pub(crate) room: u64,
    /// When this device joined. It is kept here because the history loses it when an earlier room is forgotten.
    pub(crate) joined_ms: u64,
    /// Every line that arrived before this time has been read.
    pub(crate) read_ms: u64,
    /// What `read_ms` was when a position was last found stale, or 0. The reader has probably seen the lines dated up to
    /// then, so they come as [`Arrival::history`], except those that have arrived late since.
    pub(crate) stale_ms: u64,
    pub(crate) parts: BTreeMap<u64, PartProgress>,
}

/// Returns the first 8 bytes of a topic as a number.
pub(crate) fn short(topic: Topic) -> u64 {
    topic.0.first_chunk().copied().map_or(0, u64::from_be_bytes)
}

fn checksum(numbers: &[u64]) -> u64 {
    /// 2^64 divided by the golden ratio, which mixes bits well.
    const MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;

    let mut sum = 0_u64;
    for number in numbers {
        sum = (sum.rotate_left(5) ^ number).wrapping_mul(MULTIPLIER);
    }
    sum >> 32
}

impl Cursor {
    /// Whether it was made in a conversation that the user had not accepted. It then stands before all lines.
    #[must_use]
    pub fn awaits_acceptance(&self) -> bool {
        self.parts.is_empty()
    }

    fn parse(text: &str) -> Option<Self> {
        let mut numbers: Vec<u64> = Vec::new();
        for hex in text.split('-') {
            numbers.push(u64::from_str_radix(hex, 16).ok()?);
        }
        let sum = numbers.pop()?;
        if sum != checksum(&numbers) {
            return None;
        }
        let (&[format, room, joined_ms, read_ms, stale_ms], mut rest) = numbers.split_first_chunk::<5>()?;
        if format != FORMAT {
            return None;
        }

        let mut parts = BTreeMap::new();
        while let Some((&[part, number, stamp, count], after_header)) = rest.split_first_chunk::<4>() {
            let count = usize::try_from(count).ok()?;
            if count > MAX_PENDING {
                return None;
            }
            let (pending, after_part) = after_header.split_at_checked(count)?;
            let pending = pending.iter().map(|number| number.cast_signed()).collect();
            let position = Position { number: number.cast_signed(), stamp: stamp.cast_signed() };
            parts.insert(part, PartProgress { position, pending });
            rest = after_part;
        }
        if !rest.is_empty() {
            return None;
        }
        Some(Self { room, joined_ms, read_ms, stale_ms, parts })
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut numbers = vec![FORMAT, self.room, self.joined_ms, self.read_ms, self.stale_ms];
        for (part, PartProgress { position: Position { number, stamp }, pending }) in &self.parts {
            numbers.extend([*part, number.cast_unsigned(), stamp.cast_unsigned(), pending.len() as u64]);
            numbers.extend(pending.iter().map(|number| number.cast_unsigned()));
        }
        for number in &numbers {
            write!(f, "{number:x}-")?;
        }
        write!(f, "{:x}", checksum(&numbers))
    }
}

impl FromStr for Cursor {
    type Err = CursorError;

    fn from_str(text: &str) -> Result<Self, CursorError> {
        Self::parse(text.trim()).ok_or(CursorError::Malformed)
    }
}

impl TryFrom<String> for Cursor {
    type Error = CursorError;

    fn try_from(text: String) -> Result<Self, CursorError> {
        text.parse()
    }
}

impl From<Cursor> for String {
    fn from(cursor: Cursor) -> Self {
        cursor.to_string()
    }
}

/// A line that has arrived.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Arrival {
    /// The line as it is now.
    pub line: Line,
    /// Resumes after this line.
    pub cursor: Cursor,
    /// Whether it is from before this device joined the room, or from before a [gap](ArrivalPage::gap).
    pub history: bool,
}

/// The next lines after a cursor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ArrivalPage {
    /// In the order of arrival.
    pub lines: Vec<Arrival>,
    /// Resumes after this page. It may have moved even if there are no lines.
    pub cursor: Cursor,
    /// Whether more may be read at once.
    pub has_more: bool,
    /// Whether lines may be missing or repeated: the history was repaired or restored, the cursor is another device's, or it is
    /// older than the room's lifetime.
    pub gap: bool,
}

/// Why arrivals cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum CursorError {
    /// The text is no cursor.
    #[error("this is not a cursor, or only a part of one")]
    Malformed,
    /// The cursor is not of this room, nor of one that it continues.
    #[error("this cursor belongs to another room than {0}: keep one cursor for each room")]
    OtherRoom(RoomName),
    /// All is read, and a team has taken the room over under this name.
    #[error("this room continues as {0}: go on with that name, and the same cursor")]
    Continued(RoomName),
    /// The room cannot be read.
    #[error(transparent)]
    Room(#[from] RoomError),
}

impl CursorError {
    /// A short name for programs.
    pub fn code(&self) -> Code {
        match self {
            Self::Malformed | Self::OtherRoom(_) | Self::Continued(_) => Code::BadCursor,
            Self::Room(error) => error.code(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_round_trips_and_no_part_of_it_parses() {
        let progress = PartProgress { position: Position { number: 70, stamp: -2 }, pending: [3, 69].into() };
        let cursor = Cursor { room: 9, joined_ms: 5, read_ms: 16, stale_ms: 0, parts: [(8, progress)].into() };
        let text = cursor.to_string();
        assert!(text.starts_with("c1-9-5-10-0-8-46-fffffffffffffffe-2-3-45-"), "{text}");
        assert_eq!(format!("{text}\r\n").parse(), Ok(cursor));
        assert!((0..text.len()).all(|end| text[..end].parse::<Cursor>().is_err()));
    }
}
