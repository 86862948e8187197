//! Limits the length of the answers to a peer to what that peer has earned. An answer is *taken* once the connection has
//! accepted all of it.
//!
//! A request of a hundred bytes may ask for a mebibyte. Nobody should be able to make a node send a lot of data that the
//! asker does not even read. So each connection begins with a small allowance and earns more: with the bytes that it sends,
//! and with those that it has taken by the time it asks again. A peer that catches up is at full speed after a few round
//! trips. An answer that would be too long is shortened instead of refused, and the peer asks again for the rest.
//!
//! A connection gets at most [`INITIAL_BYTES`] bytes, plus [`REQUEST_FACTOR`] for each byte of its requests, plus [`TAKEN_FACTOR`] for
//! each byte that it has taken before it asked again. Two things come on top: the first message of each answer, which is
//! never cut, and [`PER_SECOND`] bytes a second, so that no peer is stuck. The initial allowance comes out of a fund for the
//! connection's address (see [`Funds`]), so reconnecting gains nothing.

use std::time::Instant;

use distchat_crdt::sync::{Filter, Request, Wanted};

use super::origin::Origin;
use crate::util::sorted_map::SortedMap;
use crate::util::token_bucket::{Rate, TokenBucket};

/// What a connection begins with, and the minimum when the fund of its address is used up.
const INITIAL_BYTES: u64 = 256 * 1024;
const MIN_INITIAL_BYTES: u64 = 64 * 1024;
/// How many bytes of answers are earned by each byte of a request, and by each byte of an answer that was taken.
const REQUEST_FACTOR: u64 = 16;
const TAKEN_FACTOR: u64 = 3;
/// How many bytes are earned each second, up to what a connection begins with.
const PER_SECOND: u64 = 16 * 1024;
/// How much may be saved up.
const MAX_SAVED: i64 = 64 * 1024 * 1024;
/// The greatest length limit of an answer, whatever was earned: a page. And the smallest one.
const MAX_ANSWER: u64 = 1024 * 1024;
const MIN_ANSWER: u64 = 4 * 1024;
/// How many bytes an address's fund holds, and how many a second it regains.
const FUND: Rate = Rate { burst: 2 * 1024 * 1024, per_second: 64 * 1024 };
/// How many addresses have a fund of their own.
const MAX_FUNDS: usize = 1024;

// Low estimates of the lengths of a request's parts in CBOR, in bytes. An overhead is what surrounds the contents of
// variable length.
const ENTER_LEN: usize = 160;
const KEY_LEN: usize = 36;
const HELLO_OVERHEAD: usize = 12;
const HELLO_ROOM_LEN: usize = 40;
const NODES_OVERHEAD: usize = 16;
const BRANCH_OVERHEAD: usize = 8;
const FETCH_OVERHEAD: usize = 16;
const RANGE_OVERHEAD: usize = 12;
const OFFER_OVERHEAD: usize = 8;
const HAVE_OVERHEAD: usize = 8;

/// What one peer has earned.
#[derive(Debug)]
pub(crate) struct Allowance {
    /// In debt if the first message of an answer was longer than the limit.
    bucket: TokenBucket,
    /// How many bytes the peer has taken since its last request.
    taken: u64,
}

impl Allowance {
    pub(crate) fn new(now: Instant, start: u64) -> Self {
        Self {
            bucket: TokenBucket::holding(start, Rate { per_second: PER_SECOND, burst: INITIAL_BYTES }, now),
            taken: 0,
        }
    }

    /// Credits a request, and reserves the length limit of its answer. Returns that limit, or `None` if the peer has to wait.
    pub(crate) fn reserve(&mut self, now: Instant, request_bytes: u64, wanted_bytes: u64) -> Option<u64> {
        let earned =
            REQUEST_FACTOR.saturating_mul(request_bytes).saturating_add(TAKEN_FACTOR.saturating_mul(self.taken));
        self.bucket.credit(now, earned, MAX_SAVED);
        self.taken = 0;
        // This fails if the peer is in debt.
        let left = u64::try_from(self.bucket.left(now)).ok()?;
        if left < MIN_ANSWER {
            return None;
        }
        // Half is kept for the requests that the peer may send before this one is answered.
        let limit = (left / 2).min(wanted_bytes).clamp(MIN_ANSWER, MAX_ANSWER);
        self.bucket.spend(now, limit);
        Some(limit)
    }

    /// Replaces the reserved limit of an answer by its real cost.
    pub(crate) fn settle(&mut self, now: Instant, limit: u64, cost: u64) {
        self.bucket.credit(now, limit, MAX_SAVED);
        self.bucket.spend(now, cost);
    }

    /// Notes that the peer has taken this many bytes of an answer.
    pub(crate) fn took(&mut self, bytes: u64) {
        self.taken = self.taken.saturating_add(bytes);
    }
}

/// The initial allowances that are left for each address.
#[derive(Debug, Default)]
pub(crate) struct Funds(SortedMap<Origin, TokenBucket>);

impl Funds {
    /// Takes the initial allowance of a new connection out of its address's fund. A circuit has no `origin`.
    pub(crate) fn draw(&mut self, now: Instant, origin: Option<Origin>) -> u64 {
        let Some(origin) = origin else { return MIN_INITIAL_BYTES };
        if self.0.len() >= MAX_FUNDS && !self.0.contains_key(&origin) {
            self.0.retain(|_, fund| !fund.is_full(now));
            if self.0.len() >= MAX_FUNDS {
                return MIN_INITIAL_BYTES;
            }
        }
        let fund = self.0.entry(origin).or_insert_with(|| TokenBucket::full(FUND, now));
        let start = INITIAL_BYTES.min(fund.left(now).cast_unsigned());
        fund.spend(now, start);
        start.max(MIN_INITIAL_BYTES)
    }
}

/// Returns the approximate length of a request on the wire, never more than the real one.
pub(crate) fn length(request: &Request) -> u64 {
    let bytes: usize = match request {
        Request::Enter(_) => ENTER_LEN,
        Request::Hello(hello) => HELLO_OVERHEAD + HELLO_ROOM_LEN * hello.rooms.len(),
        Request::Nodes(nodes) => {
            NODES_OVERHEAD + nodes.items.iter().map(|item| BRANCH_OVERHEAD + item.branch.hashes.len()).sum::<usize>()
        }
        Request::Fetch(fetch) => FETCH_OVERHEAD + fetch.items.iter().map(wanted_len).sum::<usize>(),
        Request::Offer(offer) => OFFER_OVERHEAD + offer.messages.len(),
        Request::Have(have) => HAVE_OVERHEAD + KEY_LEN * have.keys.len(),
    };
    bytes as u64
}

fn wanted_len(wanted: &Wanted) -> usize {
    match wanted {
        Wanted::Key(_) => KEY_LEN,
        Wanted::Range(range) => {
            let (Filter::Except(filter) | Filter::Only(filter)) = &range.filter;
            RANGE_OVERHEAD + filter.len()
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const REQUEST: u64 = 100;

    fn origin(n: u8) -> Option<Origin> {
        Origin::of(&format!("/ip4/10.0.0.{n}/tcp/1").parse().unwrap())
    }

    #[test]
    fn peer_that_takes_nothing_gets_the_initial_allowance_and_a_multiple_of_its_requests() {
        let now = Instant::now();
        let mut allowance = Allowance::new(now, INITIAL_BYTES);
        let mut out = 0;
        for _ in 0..1000 {
            let Some(limit) = allowance.reserve(now, REQUEST, MAX_ANSWER) else { continue };
            allowance.settle(now, limit, limit);
            out += limit;
        }
        assert!(out <= INITIAL_BYTES + REQUEST_FACTOR * 1000 * REQUEST, "{out}");
        assert!(out >= INITIAL_BYTES, "{out}");
    }

    #[test]
    fn peer_that_takes_its_answers_reaches_full_speed() {
        let now = Instant::now();
        let mut allowance = Allowance::new(now, INITIAL_BYTES);
        let limits: Vec<u64> = (0..8)
            .map(|_| {
                let limit = allowance.reserve(now, REQUEST, MAX_ANSWER).unwrap();
                allowance.settle(now, limit, limit);
                allowance.took(limit);
                limit
            })
            .collect();
        assert!(limits[4..].iter().all(|limit| *limit == MAX_ANSWER), "{limits:?}");
    }

    #[test]
    fn initial_allowance_covers_six_requests() {
        let now = Instant::now();
        let mut allowance = Allowance::new(now, INITIAL_BYTES);
        assert!((0..6).all(|_| allowance.reserve(now, REQUEST, MAX_ANSWER).is_some()));
    }

    #[test]
    fn allowance_never_blocks_for_good() {
        let now = Instant::now();
        let mut allowance = Allowance::new(now, MIN_INITIAL_BYTES);
        while let Some(limit) = allowance.reserve(now, 0, MAX_ANSWER) {
            allowance.settle(now, limit, 2 * limit);
        }
        assert_eq!(allowance.reserve(now, 0, MAX_ANSWER), None);
        assert!(allowance.reserve(now + 30 * SECOND, 0, MAX_ANSWER).is_some());
    }

    #[test]
    fn reconnecting_does_not_renew_the_allowance() {
        let now = Instant::now();
        let mut funds = Funds::default();
        let given: u64 = (0..100).map(|_| funds.draw(now, origin(1))).sum();
        assert!(given <= FUND.burst + 100 * MIN_INITIAL_BYTES);
        assert_eq!(funds.draw(now, origin(1)), MIN_INITIAL_BYTES);
        assert_eq!(funds.draw(now, origin(2)), INITIAL_BYTES, "of another address that is no concern");
        assert_eq!(funds.draw(now + 60 * SECOND, origin(1)), INITIAL_BYTES);
        for n in 0..2000 {
            funds.draw(now, Origin::of(&format!("/ip4/10.1.{}.{}/tcp/1", n / 250, n % 250).parse().unwrap()));
        }
        assert!(funds.0.len() <= MAX_FUNDS);
    }
}
