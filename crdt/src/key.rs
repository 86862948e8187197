//! The total order of a room: the key (time, id).

use std::{cmp::Ordering, fmt};

use serde::{Deserialize, Serialize};

use crate::{MessageId, plant::Bug};

/// Length of a key's byte form.
pub const KEY_LEN: usize = 40;
/// The lower bits of a timestamp, which hold its counter.
const COUNTER_BITS: u32 = 16;
const COUNTER_MASK: u64 = (1 << COUNTER_BITS) - 1;

/// A hybrid logical clock reading (Kulkarni et al., "Logical Physical Clocks", 2014): milliseconds since 1970 in the
/// upper 48 bits, a counter in the lower 16. An overflowing counter carries into the milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Timestamp(pub u64);

impl Timestamp {
    /// The latest time a message can have.
    pub const MAX: Self = Self((1 << 63) - 1);

    /// Returns the first reading of a millisecond, clamped to [`Timestamp::MAX`].
    pub fn from_millis(millis: u64) -> Self {
        Self(millis.min(Self::MAX.millis()) << COUNTER_BITS)
    }

    /// Returns the last reading of a millisecond, clamped to [`Timestamp::MAX`].
    pub fn end_of_millis(millis: u64) -> Self {
        Self(Self::from_millis(millis).0 | COUNTER_MASK)
    }

    /// Milliseconds since 1970.
    pub fn millis(self) -> u64 {
        self.0 >> COUNTER_BITS
    }
}

/// A message's place in its room's order, by which other messages refer to it. Keys are ordered by time, then by id.
///
/// Encoded as an array of two: the time as an unsigned integer, the id as 32 bytes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "(Timestamp, MessageId)", into = "(Timestamp, MessageId)")]
pub struct Key {
    /// The message's time.
    pub time: Timestamp,
    /// The message's id.
    pub id: MessageId,
}

impl Ord for Key {
    fn cmp(&self, other: &Self) -> Ordering {
        let by_time = self.time.cmp(&other.time);
        if Bug::OrderIgnoresId.is_planted() { by_time } else { by_time.then_with(|| self.id.cmp(&other.id)) }
    }
}

impl PartialOrd for Key {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Key {
    /// The smallest key. It belongs to no message, because no message has time 0.
    pub const MIN: Self = Self { time: Timestamp(0), id: MessageId([0; 32]) };

    /// Returns the greatest key with this time. All messages up to and including this time have keys at or below it.
    pub fn last_of(time: Timestamp) -> Self {
        Self { time, id: MessageId([0xff; 32]) }
    }

    /// Returns the next greater key. For the greatest key, it returns the key itself.
    pub fn next(&self) -> Self {
        let mut bytes = self.to_bytes();
        for byte in bytes.iter_mut().rev() {
            *byte = byte.wrapping_add(1);
            if *byte != 0 {
                return Self::from_bytes(&bytes);
            }
        }
        *self
    }

    /// Returns the big-endian time, followed by the id. These bytes sort in the same order as the keys.
    pub fn to_bytes(&self) -> [u8; KEY_LEN] {
        let mut bytes = [0; KEY_LEN];
        let (time, id) = bytes.split_at_mut(8);
        time.copy_from_slice(&self.time.0.to_be_bytes());
        id.copy_from_slice(&self.id.0);
        bytes
    }

    /// The inverse of [`Key::to_bytes`].
    pub fn from_bytes(bytes: &[u8; KEY_LEN]) -> Self {
        let mut time = [0; 8];
        let mut id = [0; 32];
        time.copy_from_slice(&bytes[..8]);
        id.copy_from_slice(&bytes[8..]);
        Self { time: Timestamp(u64::from_be_bytes(time)), id: MessageId(id) }
    }
}

impl From<(Timestamp, MessageId)> for Key {
    fn from((time, id): (Timestamp, MessageId)) -> Self {
        Self { time, id }
    }
}

impl From<Key> for (Timestamp, MessageId) {
    fn from(key: Key) -> Self {
        (key.time, key.id)
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Key({}.{}, {})", self.time.millis(), self.time.0 & COUNTER_MASK, self.id.short())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn bytes_sort_as_keys_do(a in any::<(u64, [u8; 32])>(), b in any::<(u64, [u8; 32])>()) {
            let [a, b] = [a, b].map(|(time, id)| Key { time: Timestamp(time), id: MessageId(id) });
            prop_assert_eq!(a.cmp(&b), a.to_bytes().cmp(&b.to_bytes()));
            prop_assert_eq!(Key::from_bytes(&a.to_bytes()), a);
            prop_assert!(a.next() > a && !(a.next() > b && b > a));
        }
    }

    #[test]
    fn a_time_is_milliseconds_and_a_counter() {
        let time = Timestamp::from_millis(1_700_000_000_000);
        assert_eq!(time.millis(), 1_700_000_000_000);
        assert_eq!(Timestamp::end_of_millis(5).0, 5 << 16 | 0xffff);
        assert!(Timestamp::from_millis(u64::MAX) <= Timestamp::MAX);
        assert!(Timestamp::end_of_millis(u64::MAX) <= Timestamp::MAX);
    }
}
