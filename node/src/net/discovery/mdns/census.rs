//! Counts the hosts that a node has heard lately, and so decides whether it is in a hall.
//!
//! In a hall, hosts announce themselves so rarely that a newcomer needs minutes to count them. Until then it goes by
//! *hearsay*: the marks in the first answers show that others take this network for a hall.

use std::{
    collections::BTreeSet,
    net::IpAddr,
    time::{Duration, Instant},
};

use libp2p::PeerId;

use crate::util::sorted_map::SortedMap;

/// For how long a host is counted. This is the longest pause between its announcements.
const LATELY: Duration = Duration::from_secs(30 * 60);
/// How many hosts are counted. A larger hall is paced like one of this size.
const MAX_HOSTS: usize = 300;
/// How many hosts with marks make a hall by hearsay, within what time on a network, and for how long.
const WITNESSES: usize = 3;
const FIRST_MINUTE: Duration = Duration::from_secs(60);
const HEARSAY: Duration = Duration::from_secs(10 * 60);
/// For how long a node that begins anew assumes that it is still in its hall. The first answers come sooner.
const BENEFIT_OF_DOUBT: Duration = Duration::from_secs(5);
/// How often silent hosts are forgotten.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(super) struct Census {
    max_office_hosts: usize,
    /// The peer that each host has announced last, and when.
    hosts: SortedMap<IpAddr, (PeerId, Instant)>,
    arrived_at: Instant,
    witnesses: BTreeSet<IpAddr>,
    hearsay_until: Option<Instant>,
    sweep_at: Instant,
}

impl Census {
    pub(super) fn new(now: Instant, max_office_hosts: usize) -> Self {
        Self {
            max_office_hosts,
            hosts: SortedMap::new(),
            arrived_at: now,
            witnesses: BTreeSet::new(),
            hearsay_until: None,
            sweep_at: now + SWEEP_INTERVAL,
        }
    }

    /// Forgets all hosts, because the node may be on another network now.
    pub(super) fn begin(&mut self, now: Instant) {
        self.hearsay_until = self.hall_size().map(|_| now + BENEFIT_OF_DOUBT);
        self.hosts.clear();
        self.note_arrival(now);
    }

    /// Begins the first minute on a network.
    pub(super) fn note_arrival(&mut self, now: Instant) {
        self.arrived_at = now;
        self.witnesses.clear();
    }

    /// Notes that a host has sent an announcement with marks. A reflector is one witness, whatever it repeats.
    pub(super) fn note_witness(&mut self, now: Instant, sender: IpAddr) {
        let is_new_here = now < self.arrived_at + FIRST_MINUTE;
        if is_new_here && self.witnesses.len() < WITNESSES {
            self.witnesses.insert(sender);
            if self.witnesses.len() == WITNESSES {
                self.hearsay_until = Some(now + HEARSAY);
            }
        }
    }

    pub(super) fn count(&mut self, now: Instant, host: IpAddr, peer: PeerId) {
        // A computer with two interfaces on the LAN is one host.
        self.hosts.retain(|other_host, (other_peer, _)| *other_host == host || *other_peer != peer);
        self.hosts.insert(host, (peer, now));
        if self.hosts.len() > MAX_HOSTS {
            let silent_longest = self.hosts.iter().min_by_key(|(_, (_, heard_at))| *heard_at).map(|(host, _)| *host);
            if let Some(host) = silent_longest {
                self.hosts.remove(&host);
            }
        }
    }

    pub(super) fn forget_expired(&mut self, now: Instant) {
        self.hearsay_until.take_if(|until| *until <= now);
        if self.sweep_at <= now {
            self.sweep_at = now + SWEEP_INTERVAL;
            self.hosts.retain(|_, (_, heard_at)| now < *heard_at + LATELY);
        }
    }

    /// Returns how many hosts the hall has at least. `None` outside of a hall.
    pub(super) fn hall_size(&self) -> Option<usize> {
        let is_hall = self.hosts.len() > self.max_office_hosts || self.hearsay_until.is_some();
        is_hall.then(|| self.hosts.len().max(self.max_office_hosts + 1))
    }

    /// When the node may be out of its hall.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.hall_size()?;
        Some(self.hearsay_until.map_or(self.sweep_at, |until| until.min(self.sweep_at)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn host(number: u32) -> IpAddr {
        IpAddr::from((0x0a00_0000 + number).to_be_bytes())
    }

    #[test]
    fn hall_begins_beyond_64_computers_and_ends_when_they_fall_silent() {
        let now = Instant::now();
        let mut census = Census::new(now, 64);
        for number in 0..64 {
            let peer = PeerId::random();
            census.count(now, host(number), PeerId::random());
            census.count(now, host(number), peer);
            census.count(now, host(1000 + number), peer);
        }
        assert_eq!(census.hall_size(), None);
        census.count(now, host(64), PeerId::random());
        assert_eq!(census.hall_size(), Some(65));
        census.forget_expired(now + LATELY);
        assert_eq!(census.hall_size(), None);
    }

    #[test]
    fn hearsay_counts_only_in_the_first_minute_and_ends() {
        let start = Instant::now();
        for (heard_at, is_hall) in [(start, true), (start + FIRST_MINUTE, false)] {
            let mut census = Census::new(start, 64);
            for number in 0..3 {
                assert_eq!(census.hall_size(), None);
                census.note_witness(heard_at, host(number));
            }
            assert_eq!(census.hall_size().is_some(), is_hall);
            census.forget_expired(start + HEARSAY);
            assert_eq!(census.hall_size(), None);
        }
    }
}
