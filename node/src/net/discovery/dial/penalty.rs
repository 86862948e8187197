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
    collections::BTreeMap,
    net::IpAddr,
    time::{Duration, Instant},
};

use libp2p::Multiaddr;
use rand::rngs::StdRng;

use super::jittered;
use crate::net::address::ip;

/// The first and the longest pause. Each failure doubles it.
const PAUSE: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(5 * 60));
/// How many dials to a host may fail before there is a pause: enough for two peers, each with TCP and QUIC.
const FREE: u32 = 4;
/// How long after the end of its pause a failure is forgotten.
const FORGET: Duration = Duration::from_secs(10 * 60);
/// How many ports and how many hosts are remembered.
const MAX: usize = 1024;

/// The failures by port and by host.
#[derive(Debug, Default)]
pub(super) struct Penalties {
    ports: BTreeMap<Multiaddr, Penalty>,
    hosts: BTreeMap<IpAddr, Penalty>,
}

#[derive(Debug)]
struct Penalty {
    failures: u32,
    /// The end of the pause. Before the first pause, the time of the first announcement or failure.
    until: Instant,
}

impl Penalties {
    /// When this address may be dialled. `None` if it may be at any time.
    pub(super) fn until(&self, address: &Multiaddr) -> Option<Instant> {
        let host = ip(address).and_then(|ip| self.hosts.get(&ip));
        let port = self.ports.get(address);
        [host, port].into_iter().flatten().map(|penalty| penalty.until).max()
    }

    /// Notes that a peer is announced on this host.
    pub(super) fn announced(&mut self, now: Instant, host: IpAddr) {
        entry(&mut self.hosts, now, host);
    }

    /// Returns the rank of a host. The host with the lowest rank is tried first.
    pub(super) fn rank(&self, host: Option<IpAddr>) -> (u32, Reverse<Option<Instant>>) {
        let host = host.and_then(|ip| self.hosts.get(&ip));
        (host.map_or(0, |penalty| penalty.failures), Reverse(host.map(|penalty| penalty.until)))
    }

    /// Notes a failed dial: nobody answered, or another peer.
    pub(super) fn failed(&mut self, now: Instant, address: &Multiaddr, random: &mut StdRng) {
        note(&mut self.ports, now, address.clone(), 0, random);
        if let Some(ip) = ip(address) {
            note(&mut self.hosts, now, ip, FREE, random);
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
    pub(super) fn forget(&mut self, now: Instant) {
        self.ports.retain(|_, penalty| now.saturating_duration_since(penalty.until) < FORGET);
        self.hosts.retain(|_, penalty| now.saturating_duration_since(penalty.until) < FORGET);
    }
}

fn entry<K: Ord + Clone>(of: &mut BTreeMap<K, Penalty>, now: Instant, key: K) -> &mut Penalty {
    if of.len() >= MAX && !of.contains_key(&key) {
        // Forget the address with the fewest failures, because those with the longest pauses matter most.
        let least = of.iter().min_by_key(|(_, penalty)| (penalty.failures, penalty.until)).map(|(key, _)| key.clone());
        if let Some(least) = least {
            of.remove(&least);
        }
    }
    of.entry(key).or_insert(Penalty { failures: 0, until: now })
}

fn note<K: Ord + Clone>(of: &mut BTreeMap<K, Penalty>, now: Instant, key: K, free: u32, random: &mut StdRng) {
    let penalty = entry(of, now, key);
    penalty.failures = penalty.failures.saturating_add(1);
    if let Some(doubled) = penalty.failures.checked_sub(free.max(1)) {
        let pause = PAUSE.0.saturating_mul(2_u32.saturating_pow(doubled)).min(PAUSE.1);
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
        let (start, mut random) = (Instant::now(), StdRng::seed_from_u64(7));
        let (mut penalties, mut now, mut count) = (Penalties::default(), start, 0);
        while now < start + within {
            let address = addr(1, port(count));
            match penalties.until(&address).filter(|until| *until > now) {
                Some(until) => now = until,
                None => {
                    penalties.failed(now, &address, &mut random);
                    count += 1;
                }
            }
            penalties.forget(now);
        }
        count
    }

    #[test]
    fn silent_address_is_dialled_only_a_few_times() {
        let (minute, hour) = (Duration::from_secs(60), Duration::from_secs(3600));
        let figures = [dials(minute, |_| 1), dials(minute, |n| n as u16 + 1), dials(hour, |n| n as u16 + 1)];
        assert!(figures[0] <= 7 && figures[1] <= 10 && figures[2] <= 25, "{figures:?}");
    }

    #[test]
    fn one_answer_restores_trust() {
        let (now, mut random) = (Instant::now(), StdRng::seed_from_u64(7));
        let mut penalties = Penalties::default();
        for port in 1..10 {
            penalties.failed(now, &addr(1, port), &mut random);
        }
        assert!(penalties.until(&addr(1, 77)) > Some(now + PAUSE.0));
        assert_eq!(penalties.rank(ip(&addr(1, 77))).0, 9);
        penalties.answered(&addr(1, 77));
        assert_eq!(penalties.until(&addr(1, 77)), None);
        assert!(penalties.until(&addr(1, 1)).is_some(), "another port, at which nobody answered");
    }

    #[test]
    fn memory_is_bounded_and_keeps_the_worst() {
        let (now, mut random) = (Instant::now(), StdRng::seed_from_u64(7));
        let mut penalties = Penalties::default();
        for port in 1..10 {
            penalties.failed(now, &addr(1, port), &mut random);
        }
        for host in 2..10_000 {
            penalties.failed(now, &addr(host, 1), &mut random);
        }
        assert_eq!((penalties.hosts.len(), penalties.ports.len()), (MAX, MAX));
        assert_eq!(penalties.rank(ip(&addr(1, 1))).0, 9);
        penalties.forget(now + PAUSE.1 + FORGET);
        assert_eq!((penalties.hosts.len(), penalties.ports.len()), (0, 0));
    }
}
