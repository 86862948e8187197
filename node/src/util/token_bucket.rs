//! The token bucket behind every rate limit.

use std::time::{Duration, Instant};

const NANOS_PER_SECOND: u128 = 1_000_000_000;
const MICROS_PER_SECOND: u64 = 1_000_000;
/// The resolution of a timer.
const MIN_WAIT: Duration = Duration::from_millis(1);

/// A rate limit: `burst` tokens at once, and `per_second` after that.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rate {
    pub(crate) per_second: u64,
    pub(crate) burst: u64,
}

/// What is left of a rate limit. It may go into debt, because some costs are known only afterwards.
#[derive(Clone, Debug)]
pub(crate) struct TokenBucket {
    rate: Rate,
    left: i64,
    /// Up to when tokens have been added.
    filled: Instant,
}

impl TokenBucket {
    pub(crate) fn full(rate: Rate, now: Instant) -> Self {
        Self::holding(rate.burst, rate, now)
    }

    pub(crate) fn holding(tokens: u64, rate: Rate, now: Instant) -> Self {
        Self { rate, left: tokens.cast_signed(), filled: now }
    }

    pub(crate) fn set_rate(&mut self, rate: Rate) {
        self.rate = rate;
        self.left = self.left.min(self.burst());
    }

    pub(crate) fn burst(&self) -> i64 {
        self.rate.burst.cast_signed()
    }

    /// Refills the bucket up to `now`, and returns how many tokens are left. A debt is negative.
    pub(crate) fn left(&mut self, now: Instant) -> i64 {
        let per_second = u128::from(self.rate.per_second);
        let gained = now.saturating_duration_since(self.filled).as_nanos() * per_second / NANOS_PER_SECOND;
        match i64::try_from(gained) {
            Ok(tokens) if tokens < self.burst() - self.left => {
                self.left += tokens;
                // The time towards the next token is kept, so that frequent calls lose nothing.
                self.filled += Duration::from_nanos((gained * NANOS_PER_SECOND).div_ceil(per_second) as u64);
            }
            _ => {
                // The bucket is full. What `credit` has added beyond the burst stays.
                self.left = self.left.max(self.burst());
                self.filled = now.max(self.filled);
            }
        }
        self.left
    }

    pub(crate) fn is_full(&mut self, now: Instant) -> bool {
        self.left(now) >= self.burst()
    }

    /// Takes one token. Returns false if none is left.
    pub(crate) fn take(&mut self, now: Instant) -> bool {
        let has_token = self.left(now) > 0;
        if has_token {
            self.left -= 1;
        }
        has_token
    }

    /// Takes tokens even if there are too few. The debt is limited to a burst, so that one cost does not block for long.
    pub(crate) fn spend(&mut self, now: Instant, tokens: u64) {
        self.left = self.left(now).saturating_sub_unsigned(tokens).max(-self.burst());
    }

    /// Adds earned tokens, which may exceed the burst, up to `most`.
    pub(crate) fn credit(&mut self, now: Instant, tokens: u64, most: i64) {
        self.left = self.left(now).saturating_add_unsigned(tokens).min(most);
    }

    /// How long to wait until the debt is paid off, at least a timer's millisecond. `None` if a token is left now.
    pub(crate) fn wait(&mut self, now: Instant) -> Option<Duration> {
        let left = self.left(now);
        if left > 0 {
            return None;
        }
        let debt = left.unsigned_abs();
        let micros = (debt * MICROS_PER_SECOND).div_ceil(self.rate.per_second);
        Some(Duration::from_micros(micros).max(MIN_WAIT))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RATE: Rate = Rate { per_second: 10, burst: 100 };

    #[test]
    fn frequent_calls_get_the_whole_rate() {
        let start = Instant::now();
        let mut bucket = TokenBucket::full(RATE, start);
        assert_eq!((0..1000).filter(|_| bucket.take(start)).count(), 100);
        assert_eq!((1..=1000).filter(|n| bucket.take(start + Duration::from_millis(30 * n))).count(), 300);
    }

    #[test]
    fn debt_and_savings_are_limited_to_a_burst() {
        let start = Instant::now();
        let mut bucket = TokenBucket::full(RATE, start);
        bucket.spend(start, 10_000);
        assert_eq!((bucket.left(start), bucket.wait(start)), (-100, Some(Duration::from_secs(10))));
        let later = start + Duration::from_secs(9999);
        assert_eq!((bucket.left(later), bucket.wait(later)), (100, None));
    }

    #[test]
    fn credit_exceeds_the_burst_until_the_rate_changes() {
        let start = Instant::now();
        let mut bucket = TokenBucket::full(RATE, start);
        bucket.credit(start, 1000, 500);
        assert_eq!(bucket.left(start + Duration::from_secs(1)), 500);
        bucket.set_rate(Rate { burst: 50, ..RATE });
        assert_eq!(bucket.left(start), 50);
    }
}
