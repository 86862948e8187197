//! Random decisions, from a seed.

use std::time::Duration;

use rand::{RngExt, SeedableRng, rngs::StdRng};

/// The purposes for [`Random::new`].
pub(crate) const PLAN_STREAM: u64 = 0;
pub(crate) const NETWORK_STREAM: u64 = 1;
pub(crate) const WORLD_STREAM: u64 = 2;
/// Each liar adds its host's number.
pub(crate) const FIRST_LIAR_STREAM: u64 = 1000;

/// A stream of random decisions. A run draws everything from such streams, and the same seed gives the same ones. So it
/// can be repeated.
#[derive(Debug)]
pub struct Random(StdRng);

impl Random {
    /// Returns the stream of a seed. Different purposes within a run use different streams, so that a change to one
    /// leaves the others as they were.
    pub fn new(seed: u64, purpose: u64) -> Self {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&seed.to_be_bytes());
        bytes[8..16].copy_from_slice(&purpose.to_be_bytes());
        Self(StdRng::from_seed(bytes))
    }

    /// Returns true with this probability.
    pub fn chance(&mut self, probability: f64) -> bool {
        self.0.random_bool(probability.clamp(0., 1.))
    }

    /// Returns a number below `end`, or 0 if that is 0.
    pub fn below(&mut self, end: usize) -> usize {
        if end == 0 { 0 } else { self.0.random_range(0..end) }
    }

    /// Returns a number from the first to the last, inclusive.
    pub fn between(&mut self, first: u64, last: u64) -> u64 {
        self.0.random_range(first..=last.max(first))
    }

    /// Returns a number between 0 and 1.
    pub fn fraction(&mut self) -> f64 {
        self.0.random_range(0. ..1.)
    }

    /// Returns a time between a ten-thousandth of `limit` and all of it. Each power of ten is equally likely.
    pub fn time_up_to(&mut self, limit: Duration) -> Duration {
        limit.mul_f64(10_f64.powf(-4. * self.fraction()))
    }

    /// Returns one of these, if there is any.
    pub fn pick<'a, T>(&mut self, of: &'a [T]) -> Option<&'a T> {
        of.get(self.below(of.len()))
    }

    /// Puts a list into a random order.
    pub(crate) fn shuffle<T>(&mut self, list: &mut [T]) {
        for at in (1..list.len()).rev() {
            list.swap(at, self.below(at + 1));
        }
    }

    /// Returns random bytes.
    pub fn bytes<const N: usize>(&mut self) -> [u8; N] {
        self.0.random()
    }
}
