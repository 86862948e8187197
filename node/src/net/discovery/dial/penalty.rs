//! Remembers addresses where an announced peer was not found, and since when hosts are heard of.
//!
//! The network can announce any peer at any address, so a dial may go to an uninvolved host. Peer ids cost nothing. So
//! failures are remembered by address, for the host and for the port, and pauses grow with each failure, whichever peer is
//! announced there. One success clears them.
//!
//! When hundreds of hosts are announced that do not exist, it takes a minute to try them all. Somebody who joins meanwhile
//! should not have to wait for that. So of the hosts with equally many failures, the one that appeared last is tried first.

use std::{
    cmp::Reverse,
    net::IpAddr,
    time::{Duration, Instant},
};

use libp2p::Multiaddr;
use rand::rngs::StdRng;

use super::jittered;
use crate::net::address::ip;
use crate::util::sorted_map::SortedMap;

/// The first and the longest pause. Each failure doubles it.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(5 * 60);
/// After which failure on a host the first pause comes. This allows for two peers, each with TCP and QUIC.
const HOST_FAILURES_TO_PAUSE: u32 = 4;
/// The same for one port.
const PORT_FAILURES_TO_PAUSE: u32 = 1;
/// How many peers on a host are exempt from its pauses, until the host answers.
const MAX_EXEMPTIONS: u32 = 3;
/// How long after the end of its pause a failure is forgotten.
const FORGET_AFTER: Duration = Duration::from_secs(10 * 60);
/// How many ports and how many hosts are remembered.
const MAX_ENTRIES: usize = 1024;

/// The failures by port and by host.
#[derive(Debug, Default)]
pub(super) struct Penalties {
    ports: SortedMap<Multiaddr, Penalty>,
    hosts: SortedMap<IpAddr, Penalty>,
}

#[derive(Debug)]
struct Penalty {
    failures: u32,
    exemptions: u32,
    /// The end of the pause. Before the first pause, the time of the first announcement or failure.
    until: Instant,
}

/// Orders hosts: the fewest failures first, and of equal hosts the one that appeared last.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct HostRank {
    failures: u32,
    /// From [`Penalty::until`]. A host that is not remembered comes last.
    recency: Reverse<Option<Instant>>,
}

impl Penalties {
    /// When this address may be dialled. `None` if it may be at any time.
    pub(super) fn until(&self, address: &Multiaddr) -> Option<Instant> {
        let host = ip(address).and_then(|ip| self.hosts.get(&ip));
        let port = self.ports.get(address);
        [host, port].into_iter().flatten().map(|penalty| penalty.until).max()
    }

    /// Notes when a peer is first announced on this host, which decides the host's rank.
    pub(super) fn announced(&mut self, now: Instant, host: IpAddr) {
        get_or_add(&mut self.hosts, now, host);
    }

    /// Returns whether a peer that is announced at another peer's address gets one dial, whatever became of the dials to
    /// that other peer. Each start of a program has a new peer id, and the last one may have ended before it was reached.
    pub(super) fn take_exemption(&mut self, address: &Multiaddr) -> bool {
        let Some(host) = ip(address).and_then(|ip| self.hosts.get_mut(&ip)) else { return false };
        if host.exemptions >= MAX_EXEMPTIONS {
            return false;
        }
        host.exemptions += 1;
        true
    }

    /// Returns the rank of a host. The host with the lowest rank is tried first.
    pub(super) fn rank(&self, host: Option<IpAddr>) -> HostRank {
        match host.and_then(|ip| self.hosts.get(&ip)) {
            Some(penalty) => HostRank { failures: penalty.failures, recency: Reverse(Some(penalty.until)) },
            None => HostRank { failures: 0, recency: Reverse(None) },
        }
    }

    /// Notes a failed dial: nobody answered, or another peer.
    pub(super) fn on_failure(&mut self, now: Instant, address: &Multiaddr, random: &mut StdRng) {
        note_failure(&mut self.ports, now, address.clone(), PORT_FAILURES_TO_PAUSE, random);
        if let Some(ip) = ip(address) {
            note_failure(&mut self.hosts, now, ip, HOST_FAILURES_TO_PAUSE, random);
        }
    }

    /// Notes that the expected peer answered at this address.
    pub(super) fn answered(&mut self, address: &Multiaddr) {
        self.ports.remove(address);
        self.host_answered(address);
    }

    /// Notes that a peer on this address's host is connected.
    pub(super) fn host_answered(&mut self, address: &Multiaddr) {
        if let Some(ip) = ip(address) {
            self.hosts.remove(&ip);
        }
    }

    /// Forgets failures whose pause has been over for long.
    pub(super) fn forget_expired(&mut self, now: Instant) {
        self.ports.retain(|_, penalty| now.saturating_duration_since(penalty.until) < FORGET_AFTER);
        self.hosts.retain(|_, penalty| now.saturating_duration_since(penalty.until) < FORGET_AFTER);
    }
}

fn get_or_add<K: Ord + Clone>(penalties: &mut SortedMap<K, Penalty>, now: Instant, key: K) -> &mut Penalty {
    if penalties.len() >= MAX_ENTRIES && !penalties.contains_key(&key) {
        // Forget the address with the fewest failures, because those with the longest pauses matter most.
        let least =
            penalties.iter().min_by_key(|(_, penalty)| (penalty.failures, penalty.until)).map(|(key, _)| key.clone());
        if let Some(least) = least {
            penalties.remove(&least);
        }
    }
    penalties.entry(key).or_insert(Penalty { failures: 0, exemptions: 0, until: now })
}

fn note_failure<K: Ord + Clone>(
    penalties: &mut SortedMap<K, Penalty>,
    now: Instant,
    key: K,
    failures_to_pause: u32,
    random: &mut StdRng,
) {
    let penalty = get_or_add(penalties, now, key);
    penalty.failures = penalty.failures.saturating_add(1);
    if let Some(doublings) = penalty.failures.checked_sub(failures_to_pause) {
        let pause = FIRST_PAUSE.saturating_mul(2_u32.saturating_pow(doublings)).min(MAX_PAUSE);
        penalty.until = now + jittered(random, pause);
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    fn addr(host: u32, port: u16) -> Multiaddr {
        format!("/ip4/{}/tcp/{port}", std::net::Ipv4Addr::from(host)).parse().unwrap()
    }

    /// Counts the dials within this time to a host that never answers, if peers are announced at these ports.
    fn dials(within: Duration, port: impl Fn(u32) -> u16) -> u32 {
        let start = Instant::now();
        let mut random = StdRng::seed_from_u64(7);
        let mut penalties = Penalties::default();
        let mut now = start;
        let mut count = 0;
        while now < start + within {
            let address = addr(1, port(count));
            match penalties.until(&address).filter(|until| *until > now) {
                Some(until) => now = until,
                None => {
                    penalties.on_failure(now, &address, &mut random);
                    count += 1;
                }
            }
            penalties.forget_expired(now);
        }
        count
    }

    #[test]
    fn silent_address_is_dialled_only_a_few_times() {
        let minute = Duration::from_secs(60);
        let hour = Duration::from_secs(3600);
        let figures = [dials(minute, |_| 1), dials(minute, |n| n as u16 + 1), dials(hour, |n| n as u16 + 1)];
        assert!(figures[0] <= 7 && figures[1] <= 10 && figures[2] <= 25, "{figures:?}");
    }

    #[test]
    fn one_answer_restores_trust() {
        let now = Instant::now();
        let mut random = StdRng::seed_from_u64(7);
        let mut penalties = Penalties::default();
        for port in 1..10 {
            penalties.on_failure(now, &addr(1, port), &mut random);
        }
        assert!(penalties.until(&addr(1, 77)) > Some(now + FIRST_PAUSE));
        assert_eq!(penalties.rank(ip(&addr(1, 77))).failures, 9);
        penalties.answered(&addr(1, 77));
        assert_eq!(penalties.until(&addr(1, 77)), None);
        assert!(penalties.until(&addr(1, 1)).is_some(), "another port, at which nobody answered");
    }

    #[test]
    fn memory_is_bounded_and_keeps_the_worst() {
        let now = Instant::now();
        let mut random = StdRng::seed_from_u64(7);
        let mut penalties = Penalties::default();
        for port in 1..10 {
            penalties.on_failure(now, &addr(1, port), &mut random);
        }
        for host in 2..10_000 {
            penalties.on_failure(now, &addr(host, 1), &mut random);
        }
        assert_eq!((penalties.hosts.len(), penalties.ports.len()), (MAX_ENTRIES, MAX_ENTRIES));
        assert_eq!(penalties.rank(ip(&addr(1, 1))).failures, 9);
        penalties.forget_expired(now + MAX_PAUSE + FORGET_AFTER);
        assert_eq!((penalties.hosts.len(), penalties.ports.len()), (0, 0));
    }
}
