//! One simulated node: the real dialler and mDNS core, joined as the network task joins them.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, Ipv4Addr},
    time::Instant,
};

use libp2p::{Multiaddr, PeerId, multiaddr::Protocol};
use rand::{RngExt, rngs::StdRng};

use crate::net::discovery::{
    dial::{AnnouncedBy, Dial, Dialer},
    hall::{HallRules, Interest, Role},
    mdns::Mdns,
};

/// The room that all are in.
pub(super) const GENERAL: Interest = Interest([0; 32]);

pub(super) struct Host {
    pub(super) peer: PeerId,
    pub(super) ip: IpAddr,
    pub(super) rooms: Vec<Interest>,
    /// Hosts reach each other only on the same segment. `None` once this one has left.
    pub(super) segment: Option<usize>,
    /// The connected peers, each with its host's number.
    pub(super) peers: BTreeMap<PeerId, usize>,
    /// The hosts that relay the member records of [`GENERAL`] to this one.
    pub(super) watched: Vec<usize>,
    pub(super) mdns: Mdns,
    pub(super) dialer: Dialer,
    /// When it next has something to do, if that is known to the queue of events.
    pub(super) wake_at: Option<Instant>,
}

/// What a host does at one moment.
pub(super) struct Actions {
    pub(super) packets: Vec<Vec<u8>>,
    pub(super) dials: Vec<Dial>,
}

pub(super) fn ip_of(number: usize) -> IpAddr {
    let [.., high, low] = (number + 1).to_be_bytes();
    Ipv4Addr::new(10, 0, high, low).into()
}

pub(super) fn address_of(ip: IpAddr) -> Multiaddr {
    Multiaddr::from(ip).with(Protocol::Tcp(7650))
}

pub(super) fn random_peer(random: &mut StdRng) -> PeerId {
    loop {
        // A peer id is a multihash: here the code of SHA-256, a length, and the digest.
        let digest: [u8; 32] = random.random();
        if let Ok(peer) = PeerId::from_bytes(&[&[0x12, 32], &digest[..]].concat()) {
            return peer;
        }
    }
}

impl Host {
    pub(super) fn new(now: Instant, number: usize, segment: usize, rooms: Vec<Interest>, random: &mut StdRng) -> Self {
        let peer = random_peer(random);
        let ip = ip_of(number);
        Self {
            peer,
            ip,
            rooms,
            segment: Some(segment),
            peers: BTreeMap::new(),
            watched: Vec::new(),
            mdns: Mdns::new(now, peer, ip, address_of(ip), random.random()),
            dialer: Dialer::new(peer, HallRules::default().dials_per_room, random.random()),
            wake_at: None,
        }
    }

    /// Does all that is due. `rooms_of` tells the rooms of a host: a connected peer has entered those that it shares.
    pub(super) fn act(&mut self, now: Instant, rooms_of: &[Vec<Interest>]) -> Actions {
        let due = self.mdns.take_due(now);
        self.follow_hall(now);
        for announcement in &due.found {
            self.dialer.note_heard(now, announcement);
        }
        if self.dialer.hall_deadline().is_some_and(|at| at <= now) {
            let has_entered = |room: &Interest, peer: &PeerId| {
                self.peers.get(peer).is_some_and(|host| rooms_of[*host].contains(room))
            };
            let wants_announcement = self.dialer.review_hall(now, &has_entered);
            if wants_announcement {
                self.announce_marks(now);
            }
        }
        let dials = std::iter::from_fn(|| self.dialer.next(now)).collect();
        Actions { packets: due.packets, dials }
    }

    fn follow_hall(&mut self, now: Instant) {
        match (self.mdns.is_in_hall(), self.dialer.is_in_hall()) {
            (true, false) => {
                self.dialer.enter_hall(now);
                self.dialer.set_interests(now, &self.rooms.iter().map(|room| (*room, Role::Member)).collect());
                self.announce_marks(now);
            }
            (false, true) => self.dialer.leave_hall(),
            _ => {}
        }
    }

    fn announce_marks(&mut self, now: Instant) {
        self.mdns.set_marks(now, self.rooms.iter().map(|room| room.mark(&self.peer)).collect());
    }

    pub(super) fn deadline(&mut self, now: Instant) -> Option<Instant> {
        [self.mdns.deadline(now), self.dialer.deadline(now), self.dialer.hall_deadline()].into_iter().flatten().min()
    }

    /// Takes a relayed member record.
    pub(super) fn note_member(&mut self, now: Instant, peer: PeerId, ip: IpAddr) {
        if self.peers.contains_key(&peer) {
            return;
        }
        if self.dialer.is_in_hall() {
            self.dialer.note_hall_member(now, &GENERAL, peer, &address_of(ip));
        } else {
            self.dialer.note_announced(now, AnnouncedBy::Member, peer, &address_of(ip));
        }
    }

    pub(super) fn note_peers(&mut self, now: Instant) {
        let peers: BTreeSet<PeerId> = self.peers.keys().copied().collect();
        self.mdns.set_connected(now, peers);
    }

    /// The connected host whose peer id follows this one's.
    pub(super) fn next_in_ring(&self) -> Option<usize> {
        let next = self.peers.range(self.peer..).next().or(self.peers.first_key_value());
        next.map(|(_, host)| *host)
    }
}
