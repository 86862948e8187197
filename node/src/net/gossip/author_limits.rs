//! Limits how much gossip is accepted of each author, and of all.
//!
//! Gossip is for what people say to each other. An author who says more than anybody can read is not refused. But what
//! exceeds the author's share is left to anti-entropy, which fetches it after everybody else's messages, from any node that
//! has it. It is not forwarded either, so the cost does not spread to other nodes. An author's messages count whichever peer
//! sends them. Only messages that were verified count, so nobody can use up another author's share.
//!
//! An author's share depends on what the others say (see [`super::author_rates`]).
//!
//! A node respects the same limits when it publishes, assuming that its peers hear the same authors. Its own frames
//! beyond the limits wait. A peer that sends more than any node publishes does so on purpose ([`PublishLimit`]).

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    time::{Duration, Instant},
};

use distchat_crdt::AuthorId;

use super::author_rates::{AUTHOR, AuthorRates, Speaker};
use crate::util::token_bucket::{Rate, TokenBucket};

/// The fixed cost of a frame, in addition to its bytes.
const FRAME_COST: u64 = 512;
/// The limit for all authors together.
const ALL_AUTHORS: Rate = Rate { per_second: 12 * 1024 * 1024, burst: 4 * 1024 * 1024 };
/// How many eighths of its own author's share a node publishes. The rest is a margin, because peers measure at other
/// moments.
const OWN_EIGHTHS: u64 = 7;
/// While many authors are connected, each may have an equal part of the total, times this factor, because not all talk at
/// once.
const OVERBOOKING_FACTOR: u64 = 2;
/// How many authors are remembered.
pub(super) const MAX_AUTHORS: usize = 1024;
/// The position of the author in a message, and so in a frame (PROTOCOL.md, section 3).
const AUTHOR_BYTES: Range<usize> = 38..70;

/// What is left of each limit.
#[derive(Debug)]
pub(super) struct AuthorLimits {
    authors: BTreeMap<AuthorId, TokenBucket>,
    all: TokenBucket,
    own: TokenBucket,
    /// The authors of connected peers.
    connected: BTreeSet<AuthorId>,
    rates: AuthorRates,
}

impl AuthorLimits {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            authors: BTreeMap::new(),
            all: TokenBucket::full(ALL_AUTHORS, now),
            own: TokenBucket::full(AUTHOR, now),
            connected: BTreeSet::new(),
            rates: AuthorRates::new(now),
        }
    }

    /// Sets the authors of the connected peers.
    pub(super) fn set_connected(&mut self, authors: BTreeSet<AuthorId>) {
        self.connected = authors;
    }

    /// Whether a frame of this author may be processed. When the common limit is used up, only authors who are connected
    /// themselves and have said little are still heard. An attacker can invent thousands of authors, but not as many
    /// connections.
    pub(super) fn allows(&mut self, now: Instant, author: &AuthorId) -> bool {
        let all_spent = self.all.wait(now).is_some();
        let rate = self.rate(now, Speaker::Other(*author));
        // An author without a bucket has said nothing yet, or was forgotten.
        let Some(share) = self.authors.get_mut(author) else {
            return !all_spent || self.connected.contains(author);
        };
        share.set_rate(rate);
        if share.wait(now).is_some() {
            return false;
        }
        if !all_spent {
            return true;
        }
        let has_said_little = share.left(now) > share.burst() / 4 * 3;
        has_said_little && self.connected.contains(author)
    }

    /// Accounts for a frame by this author that brought something new.
    pub(super) fn spend(&mut self, now: Instant, author: AuthorId, bytes: usize) {
        let cost = bytes as u64 + FRAME_COST;
        self.all.spend(now, cost);
        if self.authors.len() >= MAX_AUTHORS && !self.authors.contains_key(&author) {
            // Forget the author with the most left, whose bucket is closest to a new one.
            let left = self.authors.iter_mut().map(|(author, share)| (share.left(now), *author));
            if let Some((_, fullest)) = left.max() {
                self.authors.remove(&fullest);
            }
        }
        self.rates.count(now, Speaker::Other(author), cost);
        let rate = self.rate(now, Speaker::Other(author));
        self.authors.entry(author).or_insert_with(|| TokenBucket::full(rate, now)).spend(now, cost);
    }

    /// How long to wait until a frame of this node's author may be published. `None` if it may be now.
    pub(super) fn publishes_in(&mut self, now: Instant) -> Option<Duration> {
        let Rate { per_second, burst } = self.rate(now, Speaker::Own);
        self.own.set_rate(Rate { per_second: per_second * OWN_EIGHTHS / 8, burst: burst * OWN_EIGHTHS / 8 });
        self.own.wait(now)
    }

    /// Accounts for a published frame of this node's author.
    pub(super) fn spend_own(&mut self, now: Instant, bytes: usize) {
        let cost = bytes as u64 + FRAME_COST;
        self.rates.count(now, Speaker::Own, cost);
        self.own.spend(now, cost);
    }

    /// A speaker's share: what the others' loudness allows, but no more than the speaker's part of the total.
    fn rate(&mut self, now: Instant, speaker: Speaker) -> Rate {
        let part = OVERBOOKING_FACTOR * ALL_AUTHORS.per_second / (self.connected.len() as u64).max(1);
        let Rate { per_second, burst } = self.rates.rate(now, speaker);
        Rate { per_second: part.min(per_second), burst }
    }
}

/// Detects a peer that publishes faster than a correct node ever does. The limit is that of an author who talks alone, and a
/// correct node stays below it ([`OWN_EIGHTHS`]).
#[derive(Debug)]
pub(super) struct PublishLimit(TokenBucket);

impl PublishLimit {
    pub(super) fn new(now: Instant) -> Self {
        Self(TokenBucket::full(AUTHOR, now))
    }

    /// Accounts for a frame of this many bytes. Returns whether the peer had already sent more than any node publishes.
    pub(super) fn spend_and_check_excess(&mut self, now: Instant, bytes: usize) -> bool {
        let too_many = self.0.wait(now).is_some();
        self.0.spend(now, bytes as u64 + FRAME_COST);
        too_many
    }
}

/// Returns the author that a frame claims to have.
pub(super) fn author_of(frame: &[u8]) -> Option<AuthorId> {
    frame.get(AUTHOR_BYTES)?.try_into().ok().map(AuthorId)
}

#[cfg(test)]
mod tests {
    use distchat_crdt::{Draft, Keypair, RoomId, Signer, Timestamp};

    use super::*;
    use crate::net::gossip::author_rates::{AMONG_OTHERS, LOUDER};

    const SECOND: Duration = Duration::from_secs(1);
    const FRAME: usize = 64 * 1024;

    fn author(n: u16) -> AuthorId {
        let mut id = [0; 32];
        id[..2].copy_from_slice(&n.to_be_bytes());
        AuthorId(id)
    }

    /// Returns how many frames of an author are accepted at once, if the author sends as many as possible.
    fn heard(shares: &mut AuthorLimits, now: Instant, author: AuthorId) -> usize {
        let mut frames = 0;
        while frames < 100_000 && shares.allows(now, &author) {
            shares.spend(now, author, FRAME);
            frames += 1;
        }
        frames
    }

    #[test]
    fn author_is_read_at_its_offset_in_the_frame() {
        let keys = Keypair::from_seed([1; 32]);
        let room = RoomId([7; 32]);
        let time = Timestamp(5);
        let draft = Draft { room, seq: 0, time, prev: None, seen: Vec::new(), kind: 0, body: b"hello".to_vec() };
        assert_eq!(author_of(draft.sign(&keys).unwrap().bytes()), Some(keys.author()));
        assert_eq!(author_of(b"short"), None);
    }

    #[test]
    fn author_over_its_rate_waits_and_others_do_not() {
        let now = Instant::now();
        let mut shares = AuthorLimits::new(now);
        let burst = heard(&mut shares, now, author(1));
        assert_eq!(burst, 16);
        assert!(!shares.allows(now, &author(1)));
        assert!(shares.allows(now, &author(2)));
        let later = heard(&mut shares, now + SECOND, author(1));
        assert!((16..=17).contains(&later), "it goes on, and never more at once: {later}");
    }

    /// Returns how many bytes of an author are accepted in ten seconds, while another says this much every hundredth of a
    /// second.
    fn said_in_ten_seconds(other: usize) -> u64 {
        let start = Instant::now();
        let mut shares = AuthorLimits::new(start);
        let mut said = 0;
        for now in (0..1000).map(|n| start + SECOND * n / 100) {
            if other > 0 {
                shares.spend(now, author(2), other);
            }
            said += heard(&mut shares, now, author(1));
        }
        (said * FRAME) as u64
    }

    #[test]
    fn author_rate_is_bounded_by_the_next_loudest() {
        for (other, rate) in
            [(0, AUTHOR.per_second), (100, AMONG_OTHERS), (10_000, LOUDER * 100 * (10_000 + FRAME_COST))]
        {
            let said = said_in_ten_seconds(other);
            assert!(said.abs_diff(10 * rate) < 3 * AUTHOR.burst, "{other}: {said} and not {}", 10 * rate);
        }
    }

    #[test]
    fn thousand_authors_do_not_starve_an_established_one() {
        let now = Instant::now();
        let mut shares = AuthorLimits::new(now);
        shares.set_connected(BTreeSet::from([author(5000)]));
        let heard: usize = (0..1000).map(|n| heard(&mut shares, now, author(n))).sum();
        assert!(heard as u64 * FRAME as u64 <= ALL_AUTHORS.burst + FRAME as u64, "{heard}");
        assert!(!shares.allows(now, &author(4000)), "nobody else is heard");
        assert!(shares.allows(now, &author(5000)));
        for n in 0..200 {
            let at = now + SECOND * n / 200;
            assert!(shares.allows(at, &author(5000)));
            shares.spend(at, author(5000), 300);
        }
        for n in 0..3000 {
            shares.spend(now + SECOND, author(n), 100);
        }
        assert!(shares.authors.len() <= MAX_AUTHORS);
    }

    /// The author talks in a room where nobody else does. This node accepts less, because it hears other authors elsewhere.
    #[test]
    fn sender_that_cannot_know_the_limit_is_no_flooder() {
        let start = Instant::now();
        let mut theirs = AuthorLimits::new(start);
        let mut ours = AuthorLimits::new(start);
        let mut publish_limit = PublishLimit::new(start);
        let mut said = 0;
        let mut heard = 0;
        for now in (0..6000).map(|n| start + SECOND * n / 100) {
            ours.spend(now, author(2), 200);
            while theirs.publishes_in(now).is_none() {
                theirs.spend_own(now, FRAME);
                said += 1;
                assert!(!publish_limit.spend_and_check_excess(now, FRAME), "after {said} frames");
                if ours.allows(now, &author(1)) {
                    ours.spend(now, author(1), FRAME);
                    heard += 1;
                }
            }
        }
        assert!(heard < said / 2, "{heard} of {said}");
        let end = start + 60 * SECOND;
        assert!((0..100).any(|_| publish_limit.spend_and_check_excess(end, FRAME)), "and who does flood is found out");
    }

    #[test]
    fn a_node_publishes_less_than_others_take() {
        let now = Instant::now();
        let mut shares = AuthorLimits::new(now);
        let mut others = AuthorLimits::new(now);
        for n in 0..60 {
            let at = now + SECOND * n;
            for _ in 0..1000 {
                if shares.publishes_in(at).is_some() {
                    break;
                }
                shares.spend_own(at, FRAME);
                assert!(others.allows(at, &author(1)));
                others.spend(at, author(1), FRAME);
            }
        }
    }
}
