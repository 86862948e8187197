//! A simulated LAN. It carries mDNS packets and dials. Connections, entering and member records are modelled.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    time::{Duration, Instant},
};

use rand::{RngExt, SeedableRng, rngs::StdRng};

use super::host::{GENERAL, Host, address_of, ip_of, random_peer};
use crate::net::discovery::{
    dial::{Dial, Failure},
    hall::Interest,
    mdns,
};

const PACKET_DELAY: Duration = Duration::from_millis(2);
const HANDSHAKE: Duration = Duration::from_millis(20);
/// After this time, a dial to a host that is gone fails, and a connection to it ends.
const DIAL_TIMEOUT: Duration = Duration::from_secs(3);
const LOSS_TIMEOUT: Duration = Duration::from_secs(12);
/// How long member records take to follow a new connection.
const RECORD_DELAY: Duration = Duration::from_millis(400);
/// How many peers relay member records to a node, and from how many peers on one of them is the next in the ring.
const WATCHED: usize = 4;
const MIN_CROWD: usize = 9;
/// How often each dialler forgets what has expired.
const UPKEEP: Duration = Duration::from_secs(5);

enum Event {
    Wake(usize),
    Upkeep(usize),
    Packet { from: IpAddr, segment: usize, bytes: Vec<u8> },
    DialEnds { by: usize, dial: Dial },
    Records { host: usize, newcomer: usize },
    Lost { host: usize, gone: usize },
}

pub(super) struct Lan {
    pub(super) now: Instant,
    pub(super) hosts: Vec<Host>,
    /// How many mDNS packets were sent.
    pub(super) packets: u64,
    /// The share of mDNS packets that a receiver misses.
    pub(super) loss: f64,
    rooms_of: Vec<Vec<Interest>>,
    by_peer: BTreeMap<libp2p::PeerId, usize>,
    /// By time, and then in the order of their making.
    events: BTreeMap<(Instant, u64), Event>,
    event_count: u64,
    pub(super) random: StdRng,
}

impl Lan {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            now: Instant::now(),
            hosts: Vec::new(),
            packets: 0,
            loss: 0.0,
            rooms_of: Vec::new(),
            by_peer: BTreeMap::new(),
            events: BTreeMap::new(),
            event_count: 0,
            random: StdRng::seed_from_u64(seed),
        }
    }

    /// Starts a node on a new host, and returns that host's number.
    pub(super) fn start(&mut self, segment: usize, rooms: Vec<Interest>) -> usize {
        let number = self.hosts.len();
        let host = Host::new(self.now, number, segment, rooms.clone(), &mut self.random);
        self.by_peer.insert(host.peer, number);
        self.hosts.push(host);
        self.rooms_of.push(rooms);
        self.schedule(UPKEEP, Event::Upkeep(number));
        self.wake(number);
        number
    }

    /// Takes a host off the LAN without a word, as when a laptop is closed.
    pub(super) fn unplug(&mut self, gone: usize) {
        self.hosts[gone].segment = None;
        for host in std::mem::take(&mut self.hosts[gone].peers).into_values() {
            self.schedule(LOSS_TIMEOUT, Event::Lost { host, gone });
        }
    }

    /// Announces a node that does not exist, as a member of the room that all are in.
    pub(super) fn forge(&mut self, host: usize) {
        let peer = random_peer(&mut self.random);
        let from = ip_of(host);
        if let Some(bytes) = mdns::forge(peer, address_of(from), &[GENERAL.mark(&peer)]) {
            self.schedule(PACKET_DELAY, Event::Packet { from, segment: 0, bytes });
        }
    }

    pub(super) fn present(&self) -> impl Iterator<Item = (usize, &Host)> {
        self.hosts.iter().enumerate().filter(|(_, host)| host.segment.is_some())
    }

    /// The connections between hosts that are present.
    pub(super) fn connections(&self) -> BTreeSet<(usize, usize)> {
        let all = self.present().flat_map(|(number, host)| host.peers.values().map(move |other| (number, *other)));
        all.filter(|(one, other)| one < other && self.hosts[*other].segment.is_some()).collect()
    }

    /// Whether the members of a room who are present cannot all reach each other through members.
    pub(super) fn is_split(&self, room: &Interest) -> bool {
        let members = self.present().filter(|(_, host)| host.rooms.contains(room));
        let mut unreached: BTreeSet<usize> = members.map(|(number, _)| number).collect();
        let mut reached = Vec::from_iter(unreached.pop_first());
        while let Some(member) = reached.pop() {
            reached.extend(self.hosts[member].peers.values().filter(|other| unreached.remove(other)));
        }
        !unreached.is_empty()
    }

    pub(super) fn run_for(&mut self, time: Duration) {
        let end = self.now + time;
        while let Some(next) = self.events.first_entry().filter(|next| next.key().0 <= end) {
            let ((at, _), event) = next.remove_entry();
            self.now = at;
            self.handle(event);
        }
        self.now = end;
    }

    fn schedule(&mut self, delay: Duration, event: Event) {
        self.event_count += 1;
        self.events.insert((self.now + delay, self.event_count), event);
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Wake(host) if self.hosts[host].wake_at == Some(self.now) => {
                self.hosts[host].wake_at = None;
                self.wake(host);
            }
            Event::Upkeep(host) if self.hosts[host].segment.is_some() => {
                self.hosts[host].dialer.forget_expired(self.now);
                self.schedule(UPKEEP, Event::Upkeep(host));
            }
            Event::Wake(_) | Event::Upkeep(_) => {}
            Event::Packet { from, segment, bytes } => {
                for host in 0..self.hosts.len() {
                    if self.hosts[host].segment == Some(segment) && !self.random.random_bool(self.loss) {
                        self.hosts[host].mdns.on_packet(self.now, from, &bytes);
                        self.wake(host);
                    }
                }
            }
            Event::DialEnds { by, dial } => self.end_dial(by, &dial),
            Event::Records { host, newcomer } => self.relay_records(host, newcomer),
            Event::Lost { host, gone } => {
                let peer = self.hosts[gone].peer;
                let remaining = &mut self.hosts[host];
                remaining.peers.remove(&peer);
                remaining.watched.retain(|watched| *watched != gone);
                remaining.dialer.disconnected(self.now, peer);
                remaining.note_peers(self.now);
                self.choose_watched(host);
                self.wake(host);
            }
        }
    }

    fn wake(&mut self, number: usize) {
        let host = &mut self.hosts[number];
        let Some(segment) = host.segment else { return };
        let from = host.ip;
        let actions = host.act(self.now, &self.rooms_of);
        let deadline = host.deadline(self.now).map(|at| at.max(self.now + Duration::from_millis(1)));
        if let Some(at) = deadline.filter(|at| host.wake_at.is_none_or(|known| *at < known)) {
            host.wake_at = Some(at);
            self.schedule(at - self.now, Event::Wake(number));
        }
        for bytes in actions.packets {
            self.packets += 1;
            self.schedule(PACKET_DELAY, Event::Packet { from, segment, bytes });
        }
        for dial in actions.dials {
            let time = if self.target_of(number, &dial).is_some() { HANDSHAKE } else { DIAL_TIMEOUT };
            self.schedule(time, Event::DialEnds { by: number, dial });
        }
    }

    /// Returns the host that answers a dial.
    fn target_of(&self, by: usize, dial: &Dial) -> Option<usize> {
        let target = *self.by_peer.get(&dial.peer?)?;
        let segment = self.hosts[by].segment?;
        (self.hosts[target].segment == Some(segment)).then_some(target)
    }

    fn end_dial(&mut self, by: usize, dial: &Dial) {
        let Some(target) = self.target_of(by, dial) else { return self.fail_dial(by, dial, Failure::Unreachable) };
        let peer = self.hosts[target].peer;
        if self.hosts[by].peers.contains_key(&peer) {
            return self.fail_dial(by, dial, Failure::Unneeded);
        }
        self.hosts[by].dialer.reached(&dial.target, peer, &dial.address);
        for (host, other) in [(by, target), (target, by)] {
            let peer = self.hosts[other].peer;
            let address = address_of(self.hosts[other].ip);
            let connected = &mut self.hosts[host];
            connected.peers.insert(peer, other);
            connected.dialer.connected(self.now, peer, &address);
            connected.note_peers(self.now);
            self.schedule(RECORD_DELAY, Event::Records { host, newcomer: other });
            self.wake(host);
        }
    }

    fn fail_dial(&mut self, by: usize, dial: &Dial, failure: Failure) {
        self.hosts[by].dialer.on_failure(self.now, &dial.target, &dial.address, failure);
        self.wake(by);
    }

    /// A host tells those who watch it of its new peer, and may begin to watch that one.
    fn relay_records(&mut self, host: usize, newcomer: usize) {
        let peers = self.hosts[host].peers.values().copied();
        let watchers: Vec<usize> = peers.filter(|other| self.hosts[*other].watched.contains(&host)).collect();
        for watcher in watchers {
            self.tell_of(watcher, newcomer);
            self.wake(watcher);
        }
        self.choose_watched(host);
        self.wake(host);
    }

    fn choose_watched(&mut self, number: usize) {
        let host = &mut self.hosts[number];
        let before = host.watched.clone();
        let unwatched = host.peers.values().filter(|other| !before.contains(other));
        host.watched.extend(unwatched.take(WATCHED - before.len()));
        let next = host.next_in_ring().filter(|next| host.peers.len() >= MIN_CROWD && !host.watched.contains(next));
        if let Some(next) = next {
            host.watched.pop();
            host.watched.push(next);
        }
        for watched in host.watched.clone().into_iter().filter(|watched| !before.contains(watched)) {
            for member in self.hosts[watched].peers.clone().into_values() {
                self.tell_of(number, member);
            }
        }
    }

    fn tell_of(&mut self, host: usize, member: usize) {
        let Host { peer, ip, .. } = self.hosts[member];
        self.hosts[host].note_member(self.now, peer, ip);
    }
}
