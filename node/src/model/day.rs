//! The day of a message. A relay's items are withdrawn by days.

use distchat_crdt::{Key, Timestamp};

pub(crate) const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// A day in UTC, counted from 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Day(pub(crate) u64);

impl Day {
    pub(crate) fn of(key: Key) -> Self {
        Self(key.time.millis() / DAY_MS)
    }

    pub(crate) fn first(self) -> Timestamp {
        Timestamp::from_millis(self.0 * DAY_MS)
    }

    pub(crate) fn last(self) -> Timestamp {
        Timestamp::end_of_millis((self.0 + 1) * DAY_MS - 1)
    }
}
