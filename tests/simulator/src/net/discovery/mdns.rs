//! The mDNS core, on one link instead of sockets.

#[path = "../../../../../node/src/net/discovery/mdns/cache.rs"]
mod cache;
#[path = "../../../../../node/src/net/discovery/mdns/census.rs"]
mod census;
#[path = "../../../../../node/src/net/discovery/mdns/core.rs"]
mod core;
#[path = "../../../../../node/src/net/discovery/mdns/link.rs"]
mod link;
#[path = "../../../../../node/src/net/discovery/mdns/schedule.rs"]
mod schedule;
#[path = "../../../../../node/src/net/discovery/mdns/turns.rs"]
mod turns;
#[path = "../../../../../node/src/net/discovery/mdns/wire.rs"]
mod wire;

use std::{collections::BTreeSet, net::IpAddr, time::Instant};

use libp2p::{Multiaddr, PeerId};

pub(crate) use self::wire::{Announcement, Mark};
use self::{
    core::{Core, Output},
    link::{Link, Medium},
};
use super::hall::HallRules;

pub(crate) struct Mdns {
    core: Core,
    link: Link,
}

/// What is due at one moment.
#[derive(Default)]
pub(crate) struct Due {
    pub(crate) packets: Vec<Vec<u8>>,
    pub(crate) found: Vec<Announcement>,
}

impl Mdns {
    pub(crate) fn new(now: Instant, me: PeerId, host: IpAddr, listening: Multiaddr, seed: u64) -> Self {
        let link = Link {
            medium: Medium::Multicast,
            interface: "eth0".to_owned(),
            index: None,
            address: host,
            prefix: 16,
            announced: vec![host],
            essential: true,
        };
        let mut core = Core::new(now, me, HallRules::default().max_office_hosts, seed);
        core.set_listening(now, vec![listening]);
        core.set_links(now, std::slice::from_ref(&link));
        Self { core, link }
    }

    pub(crate) fn on_packet(&mut self, now: Instant, from: IpAddr, packet: &[u8]) {
        self.core.on_packet(now, &self.link, from, packet);
    }

    pub(crate) fn take_due(&mut self, now: Instant) -> Due {
        let mut due = Due::default();
        while let Some(output) = self.core.next(now) {
            match output {
                Output::Send(_, packet) => due.packets.push(packet),
                Output::Found(announcement) => due.found.push(announcement),
            }
        }
        due
    }

    pub(crate) fn deadline(&self, now: Instant) -> Option<Instant> {
        self.core.deadline(now)
    }

    pub(crate) fn is_in_hall(&self) -> bool {
        self.core.is_in_hall()
    }

    pub(crate) fn set_marks(&mut self, now: Instant, marks: BTreeSet<Mark>) {
        self.core.set_marks(now, marks);
    }

    pub(crate) fn set_connected(&mut self, now: Instant, peers: BTreeSet<PeerId>) {
        self.core.set_connected(now, peers);
    }
}

/// Returns the announcement of a node that does not exist, with marks.
pub(crate) fn forge(peer: PeerId, address: Multiaddr, marks: &[Mark]) -> Option<Vec<u8>> {
    wire::answer("forged", peer, &[address], Some(marks), false)
}
