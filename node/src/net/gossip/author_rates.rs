//! Limits each author's gossip by what the other authors say.
//!
//! An author who talks alone may use a good part of what a computer can process. While others talk, nobody may say much more
//! than the loudest of them. So programs that all send thousands of messages a second are all heard, and where people chat,
//! a flood leaves the computer time for them.

use std::time::{Duration, Instant};

use distchat_crdt::AuthorId;

use super::author_limits::MAX_AUTHORS;
use crate::util::sorted_map::SortedMap;
use crate::util::token_bucket::Rate;

/// The limit for an author who talks alone.
pub(super) const AUTHOR: Rate = Rate { per_second: 6 * 1024 * 1024, burst: 1024 * 1024 };
/// How many bytes a second an author may say in any case while others talk.
pub(super) const AMONG_OTHERS: u64 = 1024 * 1024;
/// An author may say this many times as much as the loudest other one, up to [`AUTHOR`].
pub(super) const LOUDER: u64 = 3;
/// The length of a counting period.
const PERIOD: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Speaker {
    /// This node's author.
    #[default]
    Own,
    Other(AuthorId),
}

/// Keeps track of the loudest authors.
#[derive(Debug)]
pub(super) struct AuthorRates {
    /// When the current period began.
    since: Instant,
    counted: SortedMap<Speaker, u64>,
    /// The two loudest speakers of this period, the louder one first. The second sets the limit of the first.
    loudest: [Volume; 2],
    /// The same for the period before.
    previous_loudest: [Volume; 2],
}

/// How much a speaker has said in one period.
#[derive(Clone, Copy, Debug, Default)]
struct Volume {
    speaker: Speaker,
    bytes: u64,
}

impl AuthorRates {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            since: now,
            counted: SortedMap::new(),
            loudest: Default::default(),
            previous_loudest: Default::default(),
        }
    }

    /// Counts what a speaker has said.
    pub(super) fn count(&mut self, now: Instant, speaker: Speaker, bytes: u64) {
        self.advance_period(now);
        // Further authors are not counted. Among so many, the limit for all authors leaves little to each anyway.
        if self.counted.len() >= MAX_AUTHORS && !self.counted.contains_key(&speaker) {
            return;
        }
        let counted = self.counted.entry(speaker).or_default();
        *counted += bytes;
        let volume = Volume { speaker, bytes: *counted };

        let [first, second] = &mut self.loudest;
        if first.speaker == speaker {
            *first = volume;
        } else if second.speaker == speaker || volume.bytes > second.bytes {
            *second = volume;
        }
        if first.bytes < second.bytes {
            std::mem::swap(first, second);
        }
    }

    fn advance_period(&mut self, now: Instant) {
        let passed = now.saturating_duration_since(self.since);
        if passed >= PERIOD {
            let loudest = std::mem::take(&mut self.loudest);
            let was_silent_since = passed >= 2 * PERIOD;
            self.previous_loudest = if was_silent_since { Default::default() } else { loudest };
            self.counted.clear();
            self.since = now;
        }
    }

    /// Returns how much the loudest other speaker says in [`PERIOD`].
    fn loudest_other_bytes(&mut self, now: Instant, speaker: Speaker) -> u64 {
        self.advance_period(now);
        let others = self.loudest.iter().chain(&self.previous_loudest).filter(|volume| volume.speaker != speaker);
        others.map(|volume| volume.bytes).max().unwrap_or(0)
    }

    /// Returns how much a speaker may say.
    pub(super) fn rate(&mut self, now: Instant, speaker: Speaker) -> Rate {
        match self.loudest_other_bytes(now, speaker) {
            0 => AUTHOR,
            others => {
                let bytes = (LOUDER * others).clamp(AMONG_OTHERS, AUTHOR.per_second);
                // The others' frames wait while a burst is processed. So a burst is at most a quarter of a second's share.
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
        for (speaker, bytes) in [
            (Speaker::Own, 5),
            (Speaker::Other(author(1)), 3),
            (Speaker::Other(author(2)), 4),
            (Speaker::Other(author(1)), 3),
            (Speaker::Own, 1),
        ] {
            loudness.count(now, speaker, bytes);
        }
        assert_eq!(loudness.loudest_other_bytes(now, Speaker::Other(author(3))), 6);
        assert_eq!(loudness.loudest_other_bytes(now, Speaker::Other(author(1))), 6, "the own author");
        loudness.count(now, Speaker::Other(author(1)), 1);
        assert_eq!(loudness.loudest_other_bytes(now, Speaker::Other(author(1))), 6);
        assert_eq!(loudness.loudest_other_bytes(now, Speaker::Own), 7);
        assert_eq!(loudness.loudest_other_bytes(now + PERIOD, Speaker::Own), 7, "that was lately");
        assert_eq!(loudness.loudest_other_bytes(now + 2 * PERIOD, Speaker::Own), 0, "that is over");
    }
}
