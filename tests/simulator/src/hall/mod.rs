//! Who connects to whom on a LAN with many hosts, as the node's own dialler and mDNS core decide it.
//!
//! All hosts are in one room. Spread among them are private pairs and a team of five.

mod host;
mod lan;

use std::{collections::BTreeSet, time::Duration};

use rand::seq::IteratorRandom;

use self::{host::GENERAL, lan::Lan};
use crate::net::discovery::hall::Interest;

/// The usual time between the starts of two hosts.
const START_INTERVAL: Duration = Duration::from_millis(300);
/// How long hosts get to settle, and how long they are then measured.
const SETTLE: Duration = Duration::from_secs(30);
const MEASURE: Duration = Duration::from_secs(90);
/// A real node sends each mDNS packet by IPv4 multicast, by broadcast and by IPv6.
const COPIES_OF_PACKET: f64 = 3.0;
/// The keepalive probes, pings and hellos that a host receives on an idle connection, as measured with real nodes.
const PACKETS_PER_CONNECTION_SECOND: f64 = 0.38;
const MAX_PAIRS: usize = 20;
const TEAM_SIZE: usize = 5;
/// How often a wait looks whether it is over.
const STEP: Duration = Duration::from_millis(100);

/// A LAN in virtual time.
pub struct Hall {
    lan: Lan,
    private_rooms: Vec<Interest>,
}

/// What the hosts of an idle LAN pay.
#[derive(Clone, Copy, Debug)]
pub struct Cost {
    /// The connections of the median host.
    pub connections: usize,
    /// Those of the host that has most.
    pub most_connections: usize,
    /// The packets that the median host receives in a second.
    pub packets: f64,
    /// How many of them are mDNS.
    pub mdns_packets: f64,
}

/// How long a newcomer waits.
#[derive(Clone, Copy, Debug)]
pub struct Arrival {
    /// Until it has a peer in the large room.
    pub first_peer: Duration,
    /// Until it is connected to the other member of its private room.
    pub private_room: Duration,
}

impl Hall {
    /// Starts these hosts one after the other, on `segments` LANs that do not reach each other. Each receiver misses the share
    /// `loss` of all mDNS packets.
    #[must_use]
    pub fn gather(seed: u64, hosts: usize, segments: usize, loss: f64) -> Self {
        Self::gather_every(START_INTERVAL, seed, hosts, segments, loss)
    }

    /// Like [`Self::gather`], with this time between two starts.
    #[must_use]
    pub fn gather_every(interval: Duration, seed: u64, hosts: usize, segments: usize, loss: f64) -> Self {
        let mut hall = Self { lan: Lan::new(seed), private_rooms: Vec::new() };
        hall.lan.loss = loss;
        let mut rooms_of = vec![vec![GENERAL]; hosts];
        let sizes = std::iter::repeat_n(2, MAX_PAIRS.min(hosts / 2)).chain([TEAM_SIZE]);
        for size in sizes {
            let room = hall.new_room();
            for member in (0..hosts).sample(&mut hall.lan.random, size) {
                rooms_of[member].push(room);
            }
        }
        for (number, rooms) in rooms_of.into_iter().enumerate() {
            hall.lan.start(number % segments, rooms);
            hall.lan.run_for(interval);
        }
        hall.lan.run_for(SETTLE);
        hall
    }

    fn new_room(&mut self) -> Interest {
        let mut room = Interest([1; 32]);
        room.0[..size_of::<usize>()].copy_from_slice(&self.private_rooms.len().to_be_bytes());
        self.private_rooms.push(room);
        room
    }

    /// Lets time pass.
    pub fn wait(&mut self, time: Duration) {
        self.lan.run_for(time);
    }

    /// Measures an idle period.
    pub fn measure(&mut self) -> Cost {
        let packets_before = self.lan.packets;
        self.lan.run_for(MEASURE);
        let mdns_packets = COPIES_OF_PACKET * (self.lan.packets - packets_before) as f64 / MEASURE.as_secs_f64();
        let mut counts: Vec<usize> = self.lan.present().map(|(_, host)| host.peers.len()).collect();
        counts.sort_unstable();
        let connections = counts.get(counts.len() / 2).copied().unwrap_or(0);
        let packets = mdns_packets + PACKETS_PER_CONNECTION_SECOND * connections as f64;
        Cost { connections, most_connections: counts.last().copied().unwrap_or(0), packets, mdns_packets }
    }

    /// The connections, by the numbers of their hosts.
    #[must_use]
    pub fn connections(&self) -> BTreeSet<(usize, usize)> {
        self.lan.connections()
    }

    /// How many hosts take the LAN for a hall.
    #[must_use]
    pub fn hosts_in_hall(&self) -> usize {
        self.lan.present().filter(|(_, host)| host.mdns.is_in_hall()).count()
    }

    /// Whether the members of the large room do not all reach each other.
    #[must_use]
    pub fn is_large_room_split(&self) -> bool {
        self.lan.is_split(&GENERAL)
    }

    /// The number of pairs and teams of which the same holds.
    #[must_use]
    pub fn split_private_rooms(&self) -> usize {
        self.private_rooms.iter().filter(|room| self.lan.is_split(room)).count()
    }

    /// Returns how long it takes until something holds. `None` if that is more than `patience`.
    pub fn time_until(&mut self, patience: Duration, holds: impl Fn(&Self) -> bool) -> Option<Duration> {
        let start = self.lan.now;
        while !holds(self) {
            if self.lan.now >= start + patience {
                return None;
            }
            self.lan.run_for(STEP);
        }
        Some(self.lan.now - start)
    }

    /// Starts a host, and a minute later another that shares a private room with it. `None` if that one waits in vain.
    pub fn welcome_newcomer(&mut self) -> Option<Arrival> {
        let minute = Duration::from_secs(60);
        let room = self.new_room();
        self.lan.start(0, vec![GENERAL, room]);
        self.lan.run_for(minute);
        let newcomer = self.lan.start(0, vec![GENERAL, room]);
        let first_peer = self.time_until(minute, |hall| !hall.lan.hosts[newcomer].peers.is_empty())?;
        let rest = self.time_until(minute, |hall| !hall.lan.is_split(&room))?;
        Some(Arrival { first_peer, private_room: first_peer + rest })
    }

    /// Lets this many people go, one after the other. Each comes back at once, with a new address and peer id.
    pub fn come_and_go(&mut self, people: usize, interval: Duration) {
        for _ in 0..people {
            let Some(leaver) = self.random_hosts(1).pop() else { return };
            self.lan.unplug(leaver);
            self.lan.start(0, self.lan.hosts[leaver].rooms.clone());
            self.lan.run_for(interval);
        }
    }

    /// Joins all segments. No host notices a change of its own interface.
    pub fn merge(&mut self) {
        for segment in self.lan.hosts.iter_mut().filter_map(|host| host.segment.as_mut()) {
            *segment = 0;
        }
    }

    /// Unplugs all hosts but this many, at once.
    pub fn empty_to(&mut self, remaining: usize) {
        let leaving = self.lan.present().count().saturating_sub(remaining);
        for host in self.random_hosts(leaving) {
            self.lan.unplug(host);
        }
    }

    /// Announces this many hosts that do not exist, as members of the large room.
    pub fn forge(&mut self, hosts: usize) {
        const FIRST_UNUSED: usize = 30_000;
        for host in FIRST_UNUSED..FIRST_UNUSED + hosts {
            self.lan.forge(host);
            self.lan.run_for(Duration::from_millis(20));
        }
    }

    fn random_hosts(&mut self, count: usize) -> Vec<usize> {
        let present: Vec<usize> = self.lan.present().map(|(number, _)| number).collect();
        present.into_iter().sample(&mut self.lan.random, count)
    }
}
