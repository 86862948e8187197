//! Quiet rounds that the rooms of one node have in common. In a *quiet round*, a replica that agrees with all its peers
//! greets one of them as a spot check.
//!
//! Replicas with the same seed and clock choose the same moments, and the same peer as far as they have the same peers. The
//! choice is still random, and cannot be foreseen without the seed.

use std::{
    hash::{DefaultHasher, Hash, Hasher},
    time::Duration,
};

use super::schedule::QUIET_ROUND;
use crate::sync::Peer;

const PERIOD_MS: u64 = QUIET_ROUND.as_secs() * 1000;

#[derive(Clone, Copy, Debug)]
pub(super) struct Rhythm {
    pub(super) seed: u64,
}

impl Rhythm {
    /// The time of the first round after `now`.
    pub(super) fn next(self, now: Duration) -> Duration {
        Duration::from_millis((self.round(now) + 1) * PERIOD_MS - self.phase_ms())
    }

    /// The position of the peer that is greeted now, by rendezvous hashing.
    pub(super) fn choose(self, now: Duration, peers: &[Peer]) -> Option<usize> {
        let rank = |at: &usize| {
            let mut hasher = DefaultHasher::new();
            (self.seed, self.round(now), peers.get(*at)).hash(&mut hasher);
            hasher.finish()
        };
        (0..peers.len()).min_by_key(rank)
    }

    fn round(self, now: Duration) -> u64 {
        (now.as_secs() * 1000 + u64::from(now.subsec_millis()) + self.phase_ms()) / PERIOD_MS
    }

    /// Keeps nodes out of step with each other.
    fn phase_ms(self) -> u64 {
        self.seed % PERIOD_MS
    }
}
