//! mDNS without I/O: packets and times go in, packets and found peers come out.
//!
//! An announced address is only a claim. It is accepted if the address belongs to the host that sent the packet, and is
//! not a loopback address. A host with several interfaces announces itself on each. A reflector repeats the packets of
//! another network in its own name, so a private IPv4 address outside this machine's subnets is accepted, too. A sender
//! can be forged, and the code that dials is prepared for that.
//!
//! A [`Link`] is here an address of a network interface, with one way to send from it.

use std::{collections::BTreeSet, net::IpAddr, time::Instant};

use libp2p::{Multiaddr, PeerId};
use rand::{RngExt, SeedableRng, distr::Alphanumeric, rngs::StdRng};

use super::{
    cache::AnnouncementCache,
    census::Census,
    link::Link,
    schedule::{DuePacket, SendSchedule},
    turns::MarkTurns,
    wire::{self, Announcement, Mark, Packet},
};
use crate::net::address::{ip, tcp};
use crate::util::sorted_map::SortedMap;

/// The length of the random name that connects the records of a node's answer. It reveals nothing about the node.
const NAME_LEN: usize = 32;

/// What the core wants done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Output {
    /// Send this packet to all hosts of this link.
    Send(Link, Vec<u8>),
    Found(Announcement),
}

/// The state of a node's mDNS.
#[derive(Debug)]
pub(super) struct Core {
    me: PeerId,
    name: String,
    links: SortedMap<Link, LinkState>,
    listening: Vec<Multiaddr>,
    connected: BTreeSet<PeerId>,
    cache: AnnouncementCache,
    census: Census,
    marks: BTreeSet<Mark>,
    random: StdRng,
}

/// The state of one link.
#[derive(Debug)]
struct LinkState {
    schedule: SendSchedule,
    /// Draws the schedule's delays. Links that begin together get the same seed, so on a quiet network one wake-up serves all.
    delays: StdRng,
    /// The addresses at which this node can be reached on the link.
    own: Vec<Multiaddr>,
    marks: MarkTurns,
    /// The id of the last question, by which the node recognises its own questions.
    question_id: u16,
    /// Whether the next answer names the service, because somebody has asked which services there are.
    names_service: bool,
}

impl Core {
    pub(super) fn new(now: Instant, me: PeerId, max_office_hosts: usize, seed: u64) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let name =
            (&mut random).sample_iter(Alphanumeric).take(NAME_LEN).map(|byte| char::from(byte).to_ascii_lowercase());
        Self {
            me,
            name: name.collect(),
            links: SortedMap::new(),
            listening: Vec::new(),
            connected: BTreeSet::new(),
            cache: AnnouncementCache::new(now),
            census: Census::new(now, max_office_hosts),
            marks: BTreeSet::new(),
            random,
        }
    }

    /// Sets the links to be served.
    pub(super) fn set_links(&mut self, now: Instant, links: &[Link]) {
        self.links.retain(|link, _| links.contains(link));
        let seed = self.random.random();
        for link in links {
            if !self.links.contains_key(link) {
                let mut delays = StdRng::seed_from_u64(seed);
                let own = own_addresses(&self.listening, link);
                let schedule = SendSchedule::new(now, &mut delays);
                let mut marks = MarkTurns::default();
                marks.set(&self.marks);
                let state = LinkState { schedule, delays, own, marks, question_id: 0, names_service: false };
                self.links.insert(link.clone(), state);
                self.census.note_arrival(now);
            }
        }
    }

    /// Sets the addresses on which this node listens. Those that are on none of the links are not announced.
    pub(super) fn set_listening(&mut self, now: Instant, addresses: Vec<Multiaddr>) {
        self.listening = addresses;
        for (link, state) in &mut self.links {
            let own = own_addresses(&self.listening, link);
            if state.own != own {
                state.own = own;
                state.schedule.announce(now, &mut state.delays);
            }
        }
    }

    pub(super) fn is_in_hall(&self) -> bool {
        self.census.hall_size().is_some()
    }

    /// Sets the marks for a hall, and announces them even if they are the same as before.
    pub(super) fn set_marks(&mut self, now: Instant, marks: BTreeSet<Mark>) {
        let is_in_hall = self.is_in_hall();
        for state in self.links.values_mut() {
            state.marks.set(&marks);
            if is_in_hall {
                state.schedule.announce_marks(now, &mut state.delays);
            }
        }
        self.marks = marks;
    }

    /// The number of nodes by which the schedules are paced.
    fn crowd(&self) -> usize {
        self.connected.len().max(self.census.hall_size().unwrap_or(0))
    }

    /// Sets the connected peers. When the node has just lost its last one, discovery begins anew.
    pub(super) fn set_connected(&mut self, now: Instant, peers: BTreeSet<PeerId>) {
        if peers.is_empty() && !self.connected.is_empty() {
            self.begin(now);
        }
        self.connected = peers;
    }

    /// Begins discovery anew on all links, and reports known peers again when they are heard again.
    pub(super) fn begin(&mut self, now: Instant) {
        self.census.begin(now);
        self.ask_anew(now);
    }

    fn ask_anew(&mut self, now: Instant) {
        self.cache.forget_reported();
        let seed = self.random.random();
        for link in self.links.values_mut() {
            link.delays = StdRng::seed_from_u64(seed);
            link.schedule.begin(now, &mut link.delays);
        }
    }

    /// Handles a packet from a host on a link. Returns false if the packet was ignored because there were too many.
    pub(super) fn on_packet(&mut self, now: Instant, link: &Link, from: IpAddr, packet: &[u8]) -> bool {
        let peers = self.crowd();
        let is_in_hall = self.is_in_hall();
        let Some(state) = self.links.get_mut(link) else { return true };
        if !wire::is_about_nodes(packet, &self.name) {
            return true;
        }
        if !self.cache.admit(now, from) {
            return false;
        }
        match wire::parse(packet, &self.name) {
            // This node hears its own question, too.
            Some(Packet::Asks(id)) if from == link.address && id == state.question_id => {}
            Some(Packet::Asks(_)) => state.schedule.on_question(now, peers, &mut state.delays),
            Some(parsed @ (Packet::Browses | Packet::Enumerates)) => {
                state.names_service |= parsed == Packet::Enumerates;
                state.schedule.answer(now, peers, &mut state.delays);
            }
            Some(Packet::Resolves) => state.schedule.announce(now, &mut state.delays),
            Some(Packet::Announces(announced)) => {
                let is_from_peer = announced.iter().any(|announcement| self.connected.contains(&announcement.peer));
                state.schedule.on_answer(is_from_peer);
                if is_in_hall && announced.iter().any(|announcement| announcement.marks.is_some()) {
                    state.schedule.on_marked_answer(from);
                }
                self.on_announcement(now, link, from, announced);
            }
            None => {}
        }
        true
    }

    /// Caches those of the announced addresses about which the sender is believed.
    fn on_announcement(&mut self, now: Instant, link: &Link, from: IpAddr, announced: Vec<Announcement>) {
        // Two hosts that both have IPv4 meet over that, so that they do not connect twice.
        let has_ipv4 = announced.iter().any(|announcement| ip(&announcement.address).is_some_and(|ip| ip.is_ipv4()));
        let prefers_ipv4 = from.is_ipv6() && has_ipv4 && link.announced.iter().any(IpAddr::is_ipv4);
        if prefers_ipv4 || from.is_loopback() {
            return;
        }

        // A peer that is announced at the sender's own address runs there, so the sender is not its reflector.
        let on_sender = announced.iter().filter(|announcement| ip(&announcement.address) == Some(from));
        let peers_on_sender: BTreeSet<PeerId> = on_sender.map(|announcement| announcement.peer).collect();
        let may_reflect = from.is_ipv4() && link.holds(from);
        for announcement in announced {
            let peer = announcement.peer;
            let Some(host) = ip(&announcement.address) else { continue };
            let is_reflected = || may_reflect && !peers_on_sender.contains(&peer) && self.is_behind_router(host);
            if peer != self.me && (host == from || is_reflected()) {
                self.census.count(now, host, peer);
                if announcement.marks.is_some() {
                    self.census.note_witness(now, from);
                }
                self.cache.insert(now, from, announcement);
            }
        }
    }

    /// Whether a host is on another private network, from where only a reflector can bring its packets.
    fn is_behind_router(&self, host: IpAddr) -> bool {
        matches!(host, IpAddr::V4(host) if host.is_private()) && !self.links.keys().any(|link| link.holds(host))
    }

    /// Returns the next thing to do now, if any.
    pub(super) fn next(&mut self, now: Instant) -> Option<Output> {
        let was_in_hall = self.is_in_hall();
        self.census.forget_expired(now);
        let is_in_hall = self.is_in_hall();
        if was_in_hall && !is_in_hall {
            // From now on all are to know each other, and the next announcements may be far off.
            self.ask_anew(now);
        }
        let peers = self.crowd();
        for (link, state) in &mut self.links {
            while let Some(outgoing) = state.schedule.next(now, peers, &mut state.delays) {
                // Packets are due regularly, so the cache needs no timer of its own.
                self.cache.forget_expired(now);
                let packet = match outgoing {
                    DuePacket::Question => {
                        state.question_id = self.random.random();
                        Some(wire::question(state.question_id))
                    }
                    DuePacket::Answer => {
                        let marks = is_in_hall.then(|| state.take_marks(now));
                        let names_service = std::mem::take(&mut state.names_service);
                        wire::answer(&self.name, self.me, &state.own, marks.as_deref(), names_service)
                    }
                };
                if let Some(packet) = packet {
                    return Some(Output::Send(link.clone(), packet));
                }
            }
        }
        self.cache.next(now).map(Output::Found)
    }

    /// When [`Self::next`] may have something to do, if nothing else happens before.
    pub(super) fn deadline(&self, now: Instant) -> Option<Instant> {
        let packets = self.links.values().map(|link| link.schedule.deadline());
        packets.chain(self.cache.deadline(now)).chain(self.census.deadline()).min()
    }
}

impl LinkState {
    /// Returns the marks for an answer that is sent now, and schedules the next if more are owed.
    fn take_marks(&mut self, now: Instant) -> Vec<Mark> {
        let marks = self.marks.take();
        if self.marks.owes_announcement() {
            self.schedule.announce_marks(now, &mut self.delays);
        }
        marks
    }
}

/// Returns the addresses to announce on a link. The SRV record has the first one's port, so TCP comes first, and within
/// each transport the link's own address.
fn own_addresses(listening: &[Multiaddr], link: &Link) -> Vec<Multiaddr> {
    let on_link = |address: &&Multiaddr| ip(address).is_some_and(|ip| link.announced.contains(&ip));
    let mut own: Vec<Multiaddr> = listening.iter().filter(on_link).cloned().collect();
    own.sort_by_key(|address| (tcp(address).is_none(), ip(address) != Some(link.address)));
    own
}

#[cfg(test)]
#[path = "core_tests.rs"]
mod tests;
