//! Remembers which host announced which peers, and limits how fast they are reported.
//!
//! Anybody on the network can announce anything, in any host's name and at any rate. So everything is limited for each host
//! and in total: what is remembered, and how many packets are parsed. New results are reported at a limited rate, one host
//! after the other. So a host that announces a lot is heard a little at a time, and does not delay one that announces
//! little.

use std::{
    collections::VecDeque,
    net::IpAddr,
    sync::Arc,
    time::{Duration, Instant},
};

use libp2p::{Multiaddr, multiaddr::Protocol};

use super::wire::{Announcement, Mark};
use crate::util::sorted_map::SortedMap;
use crate::util::token_bucket::{Rate, TokenBucket};

/// How many hosts are remembered. What a forgotten one repeats is merely reported again.
const MAX_HOSTS: usize = 256;
/// How many addresses of a host are remembered: enough for a dozen nodes on it, each with TCP and QUIC.
const MAX_ADDRESSES: usize = 32;
/// How soon a peer that is announced again is reported again.
const REPORT_AGAIN: Duration = Duration::from_secs(30);
/// When a silent host is forgotten.
const FORGET_AFTER: Duration = Duration::from_secs(6 * 60);
/// Limits on parsed packets: for one host, and for all.
const HOST_PACKET_RATE: Rate = Rate { burst: 32, per_second: 4 };
const TOTAL_PACKET_RATE: Rate = Rate { burst: 1024, per_second: 1024 };
/// The limit on reported results.
const REPORT_RATE: Rate = Rate { burst: 256, per_second: 64 };

/// Everything that hosts have announced.
#[derive(Debug)]
pub(super) struct AnnouncementCache {
    hosts: SortedMap<IpAddr, Host>,
    /// The hosts with results to report, in the order of their turns.
    turns: VecDeque<IpAddr>,
    packets: TokenBucket,
    reports: TokenBucket,
}

#[derive(Debug)]
struct Host {
    packets: TokenBucket,
    /// What it has announced, the least recent first. A flood fills this list for every host, so its entries are small.
    known: VecDeque<CachedRecord>,
    last_seen: Instant,
}

#[derive(Debug)]
struct CachedRecord {
    /// An address that ends in the peer's id, which takes half the memory of the two apart.
    record: Multiaddr,
    marks: Option<Arc<[Mark]>>,
    /// `None` while it waits to be reported.
    reported_at: Option<Instant>,
}

impl AnnouncementCache {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            hosts: SortedMap::new(),
            turns: VecDeque::new(),
            packets: TokenBucket::full(TOTAL_PACKET_RATE, now),
            reports: TokenBucket::full(REPORT_RATE, now),
        }
    }

    /// Counts a packet from this host. Returns whether it may be parsed.
    pub(super) fn admit(&mut self, now: Instant, from: IpAddr) -> bool {
        if !self.hosts.contains_key(&from) {
            let has_space = self.make_space();
            if !has_space {
                return false;
            }
        }
        let host = self.hosts.entry(from).or_insert_with(|| Host {
            packets: TokenBucket::full(HOST_PACKET_RATE, now),
            known: VecDeque::new(),
            last_seen: now,
        });
        host.last_seen = now;
        // A host beyond its own limit must not use up the limit of all hosts.
        if !host.packets.take(now) {
            return false;
        }
        self.packets.take(now)
    }

    /// Records that a host, which was [admitted](Self::admit), announces this peer at this address.
    pub(super) fn insert(&mut self, now: Instant, from: IpAddr, announcement: Announcement) {
        let Announcement { peer, address, marks } = announcement;
        let Some(host) = self.hosts.get_mut(&from) else { return };
        // A host is in `turns` exactly while it has news.
        let has_turn = host.has_news();
        let record = address.with(Protocol::P2p(peer));
        let at = host.known.iter().position(|known| known.record == record);
        let previous = match at {
            Some(at) => host.known.remove(at),
            None => None,
        };
        let repeated = previous.filter(|known| known.marks == marks);
        let mut known = repeated.unwrap_or(CachedRecord { record, marks, reported_at: None });
        if known.reported_at.is_some_and(|at| now.saturating_duration_since(at) >= REPORT_AGAIN) {
            known.reported_at = None;
        }
        if host.known.len() >= MAX_ADDRESSES {
            host.known.pop_front();
        }
        host.known.push_back(known);
        if !has_turn && host.has_news() {
            self.turns.push_back(from);
        }
    }

    /// Returns the next result to report, if one is due.
    pub(super) fn next(&mut self, now: Instant) -> Option<Announcement> {
        let turn = *self.turns.front()?;
        if !self.reports.take(now) {
            return None;
        }
        self.turns.pop_front();
        let host = self.hosts.get_mut(&turn)?;
        let known = host.known.iter_mut().find(|known| known.is_unreported())?;
        known.reported_at = Some(now);
        let mut address = known.record.clone();
        let marks = known.marks.clone();
        if host.has_news() {
            self.turns.push_back(turn);
        }
        let Some(Protocol::P2p(peer)) = address.pop() else { return None };
        Some(Announcement { peer, address, marks })
    }

    /// When [`Self::next`] may have a result.
    pub(super) fn deadline(&self, now: Instant) -> Option<Instant> {
        if self.turns.is_empty() {
            return None;
        }
        // Asking a bucket refills it, which `&self` allows only for a copy.
        let is_spent = self.reports.clone().wait(now).is_some();
        if !is_spent {
            return Some(now);
        }
        let time_per_report = Duration::from_secs(1).div_f64(REPORT_RATE.per_second as f64);
        Some(now + time_per_report)
    }

    /// Makes sure that known peers are reported again when they are next announced. The earlier report was lost, or its
    /// receiver has forgotten it.
    pub(super) fn forget_reported(&mut self) {
        for host in self.hosts.values_mut() {
            host.known.retain(CachedRecord::is_unreported);
        }
    }

    /// Forgets hosts that are silent.
    pub(super) fn forget_expired(&mut self, now: Instant) {
        self.hosts.retain(|_, host| host.has_news() || now.saturating_duration_since(host.last_seen) < FORGET_AFTER);
    }

    /// Makes space for another host. Returns false if all known hosts still have results to report.
    fn make_space(&mut self) -> bool {
        if self.hosts.len() < MAX_HOSTS {
            return true;
        }
        let idle = self.hosts.iter().filter(|(_, host)| !host.has_news());
        let Some((&silent_longest, _)) = idle.min_by_key(|(_, host)| host.last_seen) else { return false };
        self.hosts.remove(&silent_longest);
        true
    }
}

impl CachedRecord {
    fn is_unreported(&self) -> bool {
        self.reported_at.is_none()
    }
}

impl Host {
    fn has_news(&self) -> bool {
        self.known.iter().any(CachedRecord::is_unreported)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ip(n: usize) -> IpAddr {
        IpAddr::from((0x0a00_0000 + n as u32).to_be_bytes())
    }

    fn record(n: usize, port: usize) -> Announcement {
        let address = format!("/ip4/{}/tcp/{port}", ip(n)).parse().unwrap();
        Announcement { peer: libp2p::PeerId::random(), address, marks: None }
    }

    fn all(cache: &mut AnnouncementCache, now: Instant) -> Vec<Announcement> {
        std::iter::from_fn(|| cache.next(now)).collect()
    }

    #[test]
    fn repeated_announcement_is_passed_on_periodically() {
        let start = Instant::now();
        let announcement = record(1, 1);
        let mut cache = AnnouncementCache::new(start);
        let mut tell = |now| {
            assert!(cache.admit(now, ip(1)));
            cache.insert(now, ip(1), announcement.clone());
            all(&mut cache, now).len()
        };
        assert_eq!(
            [tell(start), tell(start), tell(start + REPORT_AGAIN / 2), tell(start + REPORT_AGAIN)],
            [1, 0, 0, 1]
        );
    }

    #[test]
    fn noisy_host_waits_behind_quiet_hosts() {
        let now = Instant::now();
        let mut cache = AnnouncementCache::new(now);
        for n in 0..100 {
            assert!(cache.admit(now, ip(n)));
            for port in 1..100 {
                cache.insert(now, ip(n), record(n, port));
            }
        }
        let honest = record(200, 1);
        assert!(cache.admit(now, ip(200)));
        cache.insert(now, ip(200), honest.clone());
        let reported = all(&mut cache, now);
        assert_eq!(reported.len(), REPORT_RATE.burst as usize);
        assert!(reported[..101].contains(&honest));
        assert_eq!(all(&mut cache, now + Duration::from_secs(1)).len(), REPORT_RATE.per_second as usize);
    }

    #[test]
    fn memory_is_bounded() {
        let start = Instant::now();
        let mut cache = AnnouncementCache::new(start);
        let mut admitted = 0;
        for n in 0..10_000 {
            let now = start + Duration::from_millis(n as u64);
            if cache.admit(now, ip(n)) {
                admitted += 1;
                for port in 1..100 {
                    cache.insert(now, ip(n), record(n, port));
                }
            }
            cache.next(now);
        }
        assert!(admitted < 2 * MAX_HOSTS, "{admitted}");
        assert!(cache.hosts.len() <= MAX_HOSTS);
        assert_eq!(cache.turns.len(), cache.hosts.values().filter(|host| host.has_news()).count());
        assert!(cache.hosts.values().all(|host| host.known.len() <= MAX_ADDRESSES));
        let mut later = start + Duration::from_secs(10);
        while !cache.turns.is_empty() {
            later += Duration::from_secs(1);
            assert!(!all(&mut cache, later).is_empty(), "everybody has his turn");
        }
        cache.forget_expired(later + FORGET_AFTER);
        assert_eq!(cache.hosts.len(), 0);
    }

    #[test]
    fn packets_are_rate_limited() {
        let start = Instant::now();
        let mut cache = AnnouncementCache::new(start);
        let admitted = |cache: &mut AnnouncementCache, now, from| {
            let mut count = 0_usize;
            for _ in 0..1000 {
                if cache.admit(now, ip(from)) {
                    count += 1;
                }
            }
            count
        };
        assert_eq!(admitted(&mut cache, start, 1), 32);
        assert_eq!(admitted(&mut cache, start, 2), 32, "somebody else");
        assert_eq!(admitted(&mut cache, start + Duration::from_secs(2), 1), 8);
        let of_many: usize = (0..200).map(|n| admitted(&mut cache, start + Duration::from_secs(3), n)).sum();
        assert_eq!(of_many, 1024, "in all");
    }
}
