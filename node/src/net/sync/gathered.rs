//! Collects the hellos that quiet rooms send at the same moment. The rooms hand them over one by one, and they leave
//! together, so that each peer gets one request for many rooms.
//!
//! A *hello* is the sync request that compares fingerprints.

use std::time::{Duration, Instant};

use super::routing::OutgoingRequest;

/// How long the first hello waits for the others.
const WAIT: Duration = Duration::from_millis(20);
/// Once this many have gathered, they leave without further waiting.
const MAX_GATHERED: usize = 128;

#[derive(Debug, Default)]
pub(crate) struct Gathered {
    requests: Vec<OutgoingRequest>,
    until: Option<Instant>,
}

impl Gathered {
    /// Returns the requests that must not wait any longer.
    pub(crate) fn add(&mut self, now: Instant, request: OutgoingRequest) -> Vec<OutgoingRequest> {
        self.until.get_or_insert(now + WAIT);
        self.requests.push(request);
        if self.requests.len() < MAX_GATHERED { Vec::new() } else { self.take() }
    }

    /// When to call [`Self::take`].
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.until
    }

    pub(crate) fn take(&mut self) -> Vec<OutgoingRequest> {
        std::mem::take(self).requests
    }
}
