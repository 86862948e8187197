//! Decides who says what, in which room, and how much of it at once.

use distchat_tests::transcript::texts;
use rand::{RngExt, SeedableRng, rngs::StdRng};

use crate::{ledger::Ledger, storm::Storm};

/// How often to look for a host that can speak before leaving it for later.
const TRIES: usize = 8;
/// One in this many bursts is a paste.
const BURSTS_PER_PASTE: u32 = 20;
const MAX_PASTE_LINES: usize = 120;

/// Draws speakers, rooms and lines.
pub(crate) struct Talk {
    rng: StdRng,
    rooms: usize,
}

impl Talk {
    pub(crate) fn new(seed: u64, rooms: usize) -> Self {
        Self { rng: StdRng::seed_from_u64(seed ^ 0x7461_6c6b), rooms }
    }

    /// Lets hosts say lines until `due` lines are acknowledged or on their way. Lines on their way to a process that
    /// was killed no longer count, so another host says more.
    pub(crate) fn post_until(&mut self, storm: &Storm, due: u64, acknowledged: u64) {
        let waiting: u64 = storm.hosts.iter().map(crate::host::Host::outstanding).sum();
        let mut missing = due.saturating_sub(acknowledged + waiting);
        while missing > 0 {
            let Some(host) = self.speaker(storm) else { return };
            let room = self.rng.random_range(0..self.rooms);
            // Say all of it, even if that is more than is due. Then the next burst comes later.
            let burst = self.burst();
            let lines: Vec<_> = (0..burst).map(|_| self.line()).collect();
            if !storm.hosts[host].post(room, lines) {
                // The host does not keep up, so the rest waits.
                return;
            }
            missing = missing.saturating_sub(burst as u64);
        }
    }

    /// Lets some host say one line.
    pub(crate) fn post_one(&mut self, storm: &Storm) {
        if let Some(host) = self.speaker(storm) {
            let room = self.rng.random_range(0..self.rooms);
            let line = self.line();
            storm.hosts[host].post(room, [line]);
        }
    }

    /// Lets some host say a probe.
    pub(crate) fn probe(&mut self, storm: &Storm, ledger: &Ledger) {
        if let Some(host) = self.speaker(storm) {
            let room = self.rng.random_range(0..self.rooms);
            let text = ledger.probe(host, storm.well());
            storm.hosts[host].post(room, [&*text]);
        }
    }

    /// Returns a host whose program is running. Nobody types on a computer that sleeps.
    fn speaker(&mut self, storm: &Storm) -> Option<usize> {
        for _ in 0..TRIES {
            let host = self.rng.random_range(0..storm.hosts.len());
            if storm.hosts[host].is_up() && !storm.is_paused(host) {
                return Some(host);
            }
        }
        None
    }

    /// Returns how many lines are said at once: mostly one or a few, sometimes a paste.
    fn burst(&mut self) -> usize {
        if self.rng.random_ratio(1, BURSTS_PER_PASTE) {
            return self.rng.random_range(10..=MAX_PASTE_LINES);
        }
        if self.rng.random_bool(0.5) { 1 } else { self.rng.random_range(2..=8) }
    }

    fn line(&mut self) -> &'static str {
        let texts = texts();
        texts[self.rng.random_range(0..texts.len())]
    }
}
