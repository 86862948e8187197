//! Limits how fast gossip is read from each connection.
//!
//! A peer that sends more than its share is read more slowly. Its frames stay in its own memory, and in the buffers in
//! between, until they are due, so nothing is lost. Nobody else has to wait, because each connection has a share of its own.
//! Only the peers that have entered no room have an additional limit in common.

use std::{
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use crate::util::token_bucket::{Rate, TokenBucket};

/// The fixed cost of a frame, in addition to its bytes, for hashing, lookups and announcements.
pub(super) const READ_COST: u64 = 2 * 1024;
/// The additional cost of a frame that was not worth forwarding.
pub(super) const USELESS_COST: u64 = 4 * 1024;
/// The limit for a peer that has entered a room. It is much more than a correct node publishes and forwards
/// together (see [`super::author_limits`]).
const MEMBER_RATE: Rate = Rate { per_second: 24 * 1024 * 1024, burst: 48 * 1024 * 1024 };
/// The limit for a peer that has not. A new peer sends its topics, and gossip until it has entered.
const STRANGER_RATE: Rate = Rate { per_second: 256 * 1024, burst: 2 * 1024 * 1024 };
/// The limit for all peers together that have entered no room.
const ALL_STRANGERS_RATE: Rate = Rate { per_second: 2 * 1024 * 1024, burst: 16 * 1024 * 1024 };
/// A peer that has used more than half of its share for this long is flooding: a mere burst would be over.
const FLOOD_AFTER: Duration = Duration::from_secs(10);

/// The limit that all peers without a room have in common.
#[derive(Clone, Debug)]
pub(super) struct Strangers(Arc<Mutex<TokenBucket>>);

impl Strangers {
    pub(super) fn new(now: Instant) -> Self {
        Self(Arc::new(Mutex::new(TokenBucket::full(ALL_STRANGERS_RATE, now))))
    }
}

/// Detects a flood: a limit that delays nothing, and since when less than half of it has been left.
#[derive(Debug)]
struct Blame {
    bucket: TokenBucket,
    low_since: Option<Instant>,
}

impl Blame {
    fn new(rate: Rate, now: Instant) -> Self {
        Self { bucket: TokenBucket::full(rate, now), low_since: None }
    }

    fn spend(&mut self, now: Instant, bytes: u64) {
        self.refresh(now);
        self.bucket.spend(now, bytes);
        if self.is_low(now) && self.low_since.is_none() {
            self.low_since = Some(now);
        }
    }

    /// Clears `low_since` if the bucket has recovered in the meantime.
    fn refresh(&mut self, now: Instant) {
        if !self.is_low(now) {
            self.low_since = None;
        }
    }

    fn is_low(&mut self, now: Instant) -> bool {
        self.bucket.left(now) < self.bucket.burst() / 2
    }
}

/// The read limit of one connection.
#[derive(Debug)]
pub(super) struct ReadLimit {
    own: Mutex<TokenBucket>,
    /// The same limit, but charged only with the costs for which the peer is to blame. For example, a member cannot know
    /// that this node has already got the messages that it forwards.
    blame: Mutex<Blame>,
    member: AtomicBool,
    given_up: AtomicBool,
    strangers: Strangers,
}

/// Nothing panics while the lock is held, and the numbers would be valid in any case.
fn locked<T>(share: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    share.lock().unwrap_or_else(PoisonError::into_inner)
}

impl ReadLimit {
    pub(super) fn new(now: Instant, strangers: Strangers) -> Self {
        let own = Mutex::new(TokenBucket::full(STRANGER_RATE, now));
        let blame = Mutex::new(Blame::new(STRANGER_RATE, now));
        Self { own, blame, member: AtomicBool::new(false), given_up: AtomicBool::new(false), strangers }
    }

    /// Notes that the peer has entered a room.
    pub(super) fn promote_to_member(&self, now: Instant) {
        let was_member = self.member.swap(true, Ordering::Relaxed);
        if !was_member {
            *locked(&self.own) = TokenBucket::full(MEMBER_RATE, now);
            *locked(&self.blame) = Blame::new(MEMBER_RATE, now);
        }
    }

    /// Accounts for a frame, or an extra charge, of this many bytes. [`READ_COST`] is added to either.
    pub(super) fn spend(&self, now: Instant, bytes: u64) {
        locked(&self.blame).spend(now, READ_COST + bytes);
        self.spend_without_blame(now, bytes);
    }

    /// Like [`Self::spend`], but this only slows the reading down, and does not count towards [`Self::floods`].
    pub(super) fn spend_without_blame(&self, now: Instant, bytes: u64) {
        locked(&self.own).spend(now, READ_COST + bytes);
        if !self.member.load(Ordering::Relaxed) {
            locked(&self.strangers.0).spend(now, READ_COST + bytes);
        }
    }

    /// How long to wait before the next frame may be read. `None` if it may be now.
    pub(super) fn wait(&self, now: Instant) -> Option<Duration> {
        let own = locked(&self.own).wait(now);
        if self.member.load(Ordering::Relaxed) {
            return own;
        }
        // The longer wait counts. `None` is less than any.
        own.max(locked(&self.strangers.0).wait(now))
    }

    /// Notes that gossipsub reads and writes nothing more on the connection.
    pub(super) fn note_given_up(&self) {
        self.given_up.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_given_up(&self) -> bool {
        self.given_up.load(Ordering::Relaxed)
    }

    /// Whether the peer keeps sending more than its share although it is read slowly.
    pub(super) fn floods(&self, now: Instant) -> bool {
        let mut blame = locked(&self.blame);
        blame.refresh(now);
        blame.low_since.is_some_and(|since| now.saturating_duration_since(since) >= FLOOD_AFTER)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// Reads frames of this length from an endless stream for some time. Returns how many were read.
    fn read_in(limit: &ReadLimit, start: Instant, time: Duration, length: u64) -> u64 {
        let mut now = start;
        let mut count = 0;
        while now < start + time {
            match limit.wait(now) {
                Some(wait) => now += wait,
                None => {
                    limit.spend(now, length);
                    count += 1;
                }
            }
        }
        count
    }

    #[test]
    fn a_stranger_is_read_at_its_rate_and_a_member_at_a_higher_one() {
        let now = Instant::now();
        let limit = ReadLimit::new(now, Strangers::new(now));
        let frame = 1024;
        let expected = (STRANGER_RATE.burst + 10 * STRANGER_RATE.per_second) / (READ_COST + frame);
        assert!(read_in(&limit, now, 10 * SECOND, frame).abs_diff(expected) < 20);
        limit.promote_to_member(now + 10 * SECOND);
        let expected = (MEMBER_RATE.burst + 10 * MEMBER_RATE.per_second) / (READ_COST + frame);
        assert!(read_in(&limit, now + 10 * SECOND, 10 * SECOND, frame).abs_diff(expected) < expected / 50);
    }

    #[test]
    fn strangers_have_a_share_in_common() {
        let now = Instant::now();
        let strangers = Strangers::new(now);
        let limits: Vec<_> = (0..100).map(|_| ReadLimit::new(now, strangers.clone())).collect();
        let read: u64 = limits.iter().map(|limit| read_in(limit, now, SECOND, 0)).sum();
        assert!(read * READ_COST <= ALL_STRANGERS_RATE.burst + 2 * ALL_STRANGERS_RATE.per_second, "{read}");
        let member = ReadLimit::new(now, strangers);
        member.promote_to_member(now);
        assert_eq!(member.wait(now), None, "members do not wait for strangers");
    }

    #[test]
    fn sustained_flood_is_distinguished_from_a_burst() {
        let now = Instant::now();
        let limit = ReadLimit::new(now, Strangers::new(now));
        limit.spend(now, STRANGER_RATE.burst);
        assert!(!limit.floods(now + FLOOD_AFTER - SECOND));
        assert!(!limit.floods(now + FLOOD_AFTER + SECOND), "by then its share is full again");
        read_in(&limit, now + 2 * FLOOD_AFTER, FLOOD_AFTER + SECOND, 1024);
        assert!(limit.floods(now + 3 * FLOOD_AFTER + SECOND));
        limit.promote_to_member(now + 3 * FLOOD_AFTER + SECOND);
        assert!(!limit.floods(now + 3 * FLOOD_AFTER + SECOND), "a member has more");
        read_in(&limit, now + 4 * FLOOD_AFTER, FLOOD_AFTER + 4 * SECOND, 60_000);
        assert!(limit.floods(now + 5 * FLOOD_AFTER + 4 * SECOND), "and not all that there is");
    }

    #[test]
    fn a_member_is_not_blamed_for_what_others_have_delivered() {
        let now = Instant::now();
        let limit = ReadLimit::new(now, Strangers::new(now));
        limit.promote_to_member(now);
        for second in 0..60 {
            let now = now + second * SECOND;
            limit.spend_without_blame(now, MEMBER_RATE.per_second);
            limit.spend(now, MEMBER_RATE.per_second / 4);
        }
        assert!(limit.wait(now + 60 * SECOND).is_some(), "it is read slowly");
        assert!(!limit.floods(now + 60 * SECOND), "and not refused");
    }
}
