//! Limits how often a node accepts requests to help with a network test.

use std::{
    net::IpAddr,
    time::{Duration, Instant},
};

use crate::util::sorted_map::SortedMap;

/// How many requests from one address are accepted in a minute.
pub(in crate::net) const PER_MINUTE: u32 = 12;
/// How many addresses are counted. Beyond that, new ones are refused until a minute is over.
const MAX_ADDRESSES: usize = 256;
const MINUTE: Duration = Duration::from_secs(60);

/// Requests by address. They are not counted by peer, because peer ids cost nothing.
#[derive(Debug, Default)]
pub(in crate::net) struct Rates(SortedMap<IpAddr, RequestCount>);

#[derive(Debug)]
struct RequestCount {
    count: u32,
    since: Instant,
}

impl Rates {
    /// Counts a request. Returns false if it is one too many.
    pub(in crate::net) fn take(&mut self, now: Instant, address: IpAddr) -> bool {
        self.0.retain(|_, requests| now.saturating_duration_since(requests.since) < MINUTE);
        if self.0.len() >= MAX_ADDRESSES && !self.0.contains_key(&address) {
            return false;
        }
        let requests = self.0.entry(address).or_insert(RequestCount { count: 0, since: now });
        requests.count = requests.count.saturating_add(1);
        requests.count <= PER_MINUTE
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_address_is_helped_a_few_times_a_minute() {
        let mut rates = Rates::default();
        let start = Instant::now();
        let address = |n: u32| IpAddr::V4(n.into());
        assert!((0..PER_MINUTE).all(|_| rates.take(start, address(1))));
        assert!(!rates.take(start, address(1)));
        assert!(rates.take(start, address(2)), "somebody else");
        assert!(!rates.take(start + MINUTE / 2, address(1)));
        assert!(rates.take(start + MINUTE, address(1)), "a minute later");
    }

    #[test]
    fn memory_is_bounded() {
        let mut rates = Rates::default();
        let start = Instant::now();
        let helped = (0..1000_u32).filter(|n| rates.take(start, IpAddr::V4((*n).into()))).count();
        assert_eq!(helped, MAX_ADDRESSES);
        assert_eq!(rates.0.len(), MAX_ADDRESSES);
    }
}
