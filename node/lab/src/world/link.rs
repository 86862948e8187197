//! A host's link of limited bandwidth. Each direction sends its packets one after the other.

use std::time::Duration;

/// The speed and length of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SimLink {
    /// The rate of each direction.
    pub bits_per_second: u64,
    /// The time that the link adds to a round trip.
    pub round_trip: Duration,
}

impl SimLink {
    /// Returns how long this many bytes occupy one direction.
    pub fn time_for(&self, bytes: usize) -> Duration {
        Duration::from_secs_f64(bytes as f64 * 8. / self.bits_per_second as f64)
    }
}

/// One direction of a link.
pub(crate) struct Queue {
    link: SimLink,
    busy_until: Duration,
}

impl Queue {
    pub(crate) fn new(link: SimLink) -> Self {
        Self { link, busy_until: Duration::ZERO }
    }

    /// Returns when a packet that enters the queue `now` comes out at the other end.
    pub(crate) fn pass(&mut self, now: Duration, bytes: usize) -> Duration {
        self.busy_until = self.busy_until.max(now) + self.link.time_for(bytes);
        self.busy_until + self.link.round_trip / 2
    }
}
