//! Limits each author's gossip by what the other authors say.
//!
//! An author who talks alone may use a good part of what a computer can process. While others talk, nobody may say much more
//! than the loudest of them. So programs that all send thousands of messages a second are all heard, and where people chat,
//! a flood leaves the computer time for them.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use distchat_crdt::AuthorId;

use super::author_limits::MAX_AUTHORS;
use crate::util::token_bucket::Rate;

/// The limit for an author who talks alone.
pub(super) const AUTHOR: Rate = Rate { per_second: 6 * 1024 * 1024, burst: 1024 * 1024 };
/// The limit for an author while others talk: at least this many bytes a second, or this many times the rate of the loudest
/// other author.
pub(super) const AMONG_OTHERS: u64 = 1024 * 1024;
pub(super) const LOUDER: u64 = 3;
/// The length of a counting period.
const LATELY: Duration = Duration::from_secs(1);

/// Another node's author, or `None` for this node's own.
pub(super) type Speaker = Option<AuthorId>;

/// Keeps track of the loudest authors.
#[derive(Debug)]
pub(super) struct AuthorRates {
    /// When the current period began.
    since: Instant,
    counted: BTreeMap<Speaker, u64>,
    /// The two loudest speakers of this period with their bytes, and those of the period before.
    loudest: [(Speaker, u64); 2],
    before: [(Speaker, u64); 2],
}

impl AuthorRates {
    pub(super) fn new(now: Instant) -> Self {
        Self { since: now, counted: BTreeMap::new(), loudest: [(None, 0); 2], before: [(None, 0); 2] }
    }

    /// Counts what a speaker has said.
    pub(super) fn count(&mut self, now: Instant, speaker: Speaker, bytes: u64) {
        self.pass(now);
        // If there are more authors than this, little is left for each anyway.
        if self.counted.len() >= MAX_AUTHORS && !self.counted.contains_key(&speaker) {
            return;
        }
        let counted = self.counted.entry(speaker).or_default();
        *counted += bytes;
        let place = usize::from(self.loudest[0].0 != speaker);
        if place == 0 || self.loudest[1].0 == speaker || *counted > self.loudest[1].1 {
            self.loudest[place] = (speaker, *counted);
        }
        if self.loudest[0].1 < self.loudest[1].1 {
            self.loudest.swap(0, 1);
        }
    }

    fn pass(&mut self, now: Instant) {
        let passed = now.saturating_duration_since(self.since);
        if passed >= LATELY {
            let loudest = std::mem::take(&mut self.loudest);
            self.before = if passed < 2 * LATELY { loudest } else { Default::default() };
            self.counted.clear();
            self.since = now;
        }
    }

    /// Returns how much the loudest other speaker says in [`LATELY`].
    fn of_others(&mut self, now: Instant, speaker: Speaker) -> u64 {
        self.pass(now);
        let others = self.loudest.iter().chain(&self.before).filter(|(other, _)| *other != speaker);
        others.map(|(_, bytes)| *bytes).max().unwrap_or(0)
    }

    /// Returns how much a speaker may say.
    pub(super) fn rate(&mut self, now: Instant, speaker: Speaker) -> Rate {
        match self.of_others(now, speaker) {
            0 => AUTHOR,
            others => {
                let bytes = AUTHOR.per_second.min(AMONG_OTHERS.max(LOUDER * others));
                // The others may have to wait for a burst, so it is no more than this speaker may say in a quarter of a
                // second.
                Rate { per_second: bytes, burst: AUTHOR.burst.min(bytes / 4) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn author(n: u8) -> AuthorId {
        AuthorId([n; 32])
    }

    #[test]
    fn two_loudest_authors_are_tracked() {
        let now = Instant::now();
        let mut loudness = AuthorRates::new(now);
        for (speaker, bytes) in [(None, 5), (Some(author(1)), 3), (Some(author(2)), 4), (Some(author(1)), 3), (None, 1)]
        {
            loudness.count(now, speaker, bytes);
        }
        assert_eq!(loudness.of_others(now, Some(author(3))), 6);
        assert_eq!(loudness.of_others(now, Some(author(1))), 6, "the own author");
        loudness.count(now, Some(author(1)), 1);
        assert_eq!(loudness.of_others(now, Some(author(1))), 6);
        assert_eq!(loudness.of_others(now, None), 7);
        assert_eq!(loudness.of_others(now + LATELY, None), 7, "that was lately");
        assert_eq!(loudness.of_others(now + 2 * LATELY, None), 0, "that is over");
    }
}
