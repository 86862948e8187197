//! Several replicas in one process, with a simulated network and disks that a test controls in virtual time.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use distchat_crdt::{
    AuthorId, Key, Keypair, Message, Room, RoomId, RoomName, Zip215,
    clock::Now,
    kind,
    sync::{
        Greeting, Imported, Input, List, Output, Peer, Refusal, Replica, ReplicaConfig, Request, Response,
        RoomGreeting, Verdict,
    },
};

/// A time in 2026.
pub const START_MS: u64 = 1_790_000_000_000;
const LATENCY: Duration = Duration::from_millis(2);

pub fn room_id() -> RoomId {
    RoomId::of(&RoomName::parse("general").unwrap())
}

pub struct Host {
    pub replica: Replica,
    pub keys: Keypair,
    pub peer: Peer,
    disk: BTreeMap<Key, Vec<u8>>,
    pub connected: BTreeSet<usize>,
    /// Whether the host has left the room. Its connections stay open.
    away: bool,
    /// How far the host's clock is ahead, in milliseconds.
    pub clock_ms: i64,
    /// For each finished session, how many messages were received and how many were sent.
    pub synced: Vec<(u64, u64)>,
    pub offences: Vec<&'static str>,
    pub stored: Vec<Message>,
    /// The result of each import.
    pub imported: Vec<Imported>,
    /// The receipts for messages written here: which author has them on disk, and up to which key.
    pub receipts: Vec<(AuthorId, Key)>,
    /// How long a write to disk takes.
    pub write_time: Duration,
    /// How long a byte of a page takes to reach this host, and until when earlier pages occupy its link.
    pub byte_time: Duration,
    link_busy_until: Duration,
    /// Bytes of messages sent in pages.
    pub served: usize,
    /// Bytes of messages offered to others.
    pub offered: usize,
    /// The limits of the pages that were requested and have not arrived yet, and their greatest sum so far.
    pub pages_in_flight: BTreeMap<u64, usize>,
    pub most_in_flight: usize,
    /// How often other hosts refused a request as busy.
    pub refused: usize,
}

/// Something on its way through the network, or waiting for a disk.
enum PendingEvent {
    Input(Input),
    /// This commit and all those before it have been written.
    Written(u64, Vec<Message>),
}

/// What can happen next when a test chooses the order. Events are identified by their numbers.
#[derive(Clone, Copy, Debug)]
pub enum Step {
    Happen(u64),
    Lose(u64),
    Crash(usize),
    /// Time passes until the next deadline of a replica.
    Wait,
    Say(usize),
}

pub struct World {
    pub hosts: Vec<Host>,
    now: Duration,
    /// The coming events and their hosts, by due time and number.
    queue: BTreeMap<(Duration, u64), (usize, PendingEvent)>,
    /// The last number that was given to an event or a ticket.
    last_number: u64,
    /// For each answering host and ticket, the asking host and the id of its request.
    tickets: BTreeMap<(usize, u64), (usize, u64)>,
    /// Bytes of requests and answers, and the number of requests.
    pub bytes: usize,
    pub requests: usize,
    /// Whether gossip is delivered.
    pub gossip: bool,
    /// The hosts that get no gossip even then.
    pub without_gossip: BTreeSet<usize>,
    /// Whether each replica is told that its peers are a crowd.
    pub crowd: bool,
    /// How long a read from disk takes.
    pub read_time: Duration,
    /// Hosts that request nothing except to enter.
    pub liars: Vec<usize>,
    /// What liars answer instead of the truth.
    pub falsify: Option<Falsifier>,
    /// How much later the pages and refusals of liars arrive.
    pub liar_delay: Duration,
    /// The open requests to liars, by ticket.
    to_liars: BTreeMap<u64, Request>,
}

/// Turns the honest answer to a request into a lie.
pub type Falsifier = Box<dyn FnMut(&Request, Response) -> Response>;

impl World {
    pub fn new(hosts: usize) -> Self {
        let mut world = Self {
            hosts: Vec::new(),
            now: Duration::from_secs(1),
            queue: BTreeMap::new(),
            last_number: 0,
            tickets: BTreeMap::new(),
            bytes: 0,
            requests: 0,
            gossip: true,
            without_gossip: BTreeSet::new(),
            crowd: false,
            read_time: Duration::from_micros(100),
            liars: Vec::new(),
            falsify: None,
            liar_delay: Duration::ZERO,
            to_liars: BTreeMap::new(),
        };
        for _ in 0..hosts {
            world.add_host();
        }
        world
    }

    pub fn add_host(&mut self) -> usize {
        self.add_host_of(self.hosts.len() as u8)
    }

    /// Adds a host whose author key is derived from this seed.
    pub fn add_host_of(&mut self, author: u8) -> usize {
        let n = self.hosts.len();
        let keys = Keypair::from_seed([author + 1; 32]);
        let peer = Peer::new(&[n as u8, 7]);
        let room = Room::new(room_id(), distchat_crdt::Signer::author(&keys), Arc::new(Zip215::new([9; 32])));
        let config = ReplicaConfig {
            me: peer.clone(),
            handle: 100 + n as u32,
            signer: Arc::new(keys.clone()),
            seed: [n as u8; 32],
            said: Vec::new(),
        };
        let replica = Replica::new(room, config, Now { mono: self.now, wall_ms: START_MS });
        self.hosts.push(Host {
            replica,
            keys,
            peer,
            disk: BTreeMap::new(),
            connected: BTreeSet::new(),
            away: false,
            clock_ms: 0,
            synced: Vec::new(),
            offences: Vec::new(),
            stored: Vec::new(),
            imported: Vec::new(),
            receipts: Vec::new(),
            write_time: Duration::from_millis(1),
            byte_time: Duration::ZERO,
            link_busy_until: Duration::ZERO,
            served: 0,
            offered: 0,
            pages_in_flight: BTreeMap::new(),
            most_in_flight: 0,
            refused: 0,
        });
        n
    }

    pub fn now(&self, host: usize) -> Now {
        let wall = START_MS + self.now.as_millis() as u64;
        Now { mono: self.now, wall_ms: wall.saturating_add_signed(self.hosts[host].clock_ms) }
    }

    /// Restarts a host's replica from its disk, as after a crash of the room's task. Connections stay open, and earlier
    /// requests may still be answered.
    pub fn restart(&mut self, host: usize) {
        let now = self.now(host);
        let seed = [self.last_number as u8; 32];
        let Host { keys, peer, disk, connected, .. } = &self.hosts[host];
        let mut room = Room::new(room_id(), distchat_crdt::Signer::author(keys), Arc::new(Zip215::new([9; 32])));
        room.merge(disk.values().map(|bytes| Message::decode(bytes).unwrap()).collect());
        let config = ReplicaConfig {
            me: peer.clone(),
            handle: 100 + host as u32,
            signer: Arc::new(keys.clone()),
            seed,
            said: Vec::new(),
        };
        let replica = Replica::new(room, config, now);
        let peers: Vec<Peer> = connected.iter().map(|there| self.hosts[*there].peer.clone()).collect();
        self.hosts[host].replica = replica;
        // What the old replica was waiting for from its disk is lost with it.
        self.queue.retain(|_, (at, event)| {
            *at != host || !matches!(event, PendingEvent::Written(..) | PendingEvent::Input(Input::Read { .. }))
        });
        self.fail_open_requests(host);
        for peer in peers {
            self.input(host, Input::PeerUp(peer));
        }
    }

    /// Tells the peers whose requests a crashed replica had received that no answer will come.
    fn fail_open_requests(&mut self, host: usize) {
        let mut waiting = BTreeSet::new();
        for (_, event) in self.queue.values() {
            if let PendingEvent::Input(Input::Asked { ticket, .. }) = event {
                waiting.insert(*ticket);
            }
        }
        let lost: Vec<(usize, u64)> =
            self.tickets.keys().filter(|(at, ticket)| *at == host && !waiting.contains(ticket)).copied().collect();
        let here = self.hosts[host].peer.clone();
        for ticket in lost {
            if let Some((asker, id)) = self.tickets.remove(&ticket) {
                let answered = Input::Answered { peer: here.clone(), id, response: None };
                self.schedule(asker, LATENCY, PendingEvent::Input(answered));
            }
        }
    }

    /// Lets a host leave the room, or come back, while its program runs on and its connections stay open.
    pub fn set_away(&mut self, host: usize, away: bool) {
        self.hosts[host].away = away;
        self.restart(host);
    }

    pub fn connect(&mut self, a: usize, b: usize) {
        for (here, there) in [(a, b), (b, a)] {
            self.hosts[here].connected.insert(there);
            let peer = self.hosts[there].peer.clone();
            self.input(here, Input::PeerUp(peer));
        }
    }

    pub fn connect_all(&mut self) {
        for a in 0..self.hosts.len() {
            for b in a + 1..self.hosts.len() {
                if !self.hosts[a].connected.contains(&b) {
                    self.connect(a, b);
                }
            }
        }
    }

    pub fn cut(&mut self, a: usize, b: usize) {
        for (here, there) in [(a, b), (b, a)] {
            self.hosts[here].connected.remove(&there);
            let peer = self.hosts[there].peer.clone();
            self.input(here, Input::PeerDown(peer));
        }
    }

    pub fn say(&mut self, host: usize, text: &str) {
        self.input(host, Input::Say { ticket: 0, said: vec![(kind::TEXT, text.into())] });
    }

    /// Gives messages to a host as if it had held them before the test.
    pub fn give(&mut self, host: usize, messages: &[Message]) {
        let of_one_author = messages.chunk_by(|one, next| one.author() == next.author());
        for run in of_one_author.flat_map(|run| run.chunks(25)) {
            let frame = run.iter().flat_map(|message| message.bytes().to_vec()).collect();
            self.input(host, Input::Frame { peer: Peer::new(b"elsewhere"), ticket: 0, bytes: frame });
        }
        self.run_for(Duration::from_millis(5));
    }

    pub fn input(&mut self, host: usize, input: Input) {
        if self.hosts[host].away {
            if let Input::Asked { ticket, request, .. } = input {
                self.output(host, Output::Answer { ticket, response: unknown(&request) });
            }
            return;
        }
        if self.crowd && matches!(input, Input::Tick) {
            let peers: Vec<Peer> = self.hosts.iter().map(|host| host.peer.clone()).collect();
            self.hosts[host].replica.set_crowd(peers);
        }
        let now = self.now(host);
        let outputs = self.hosts[host].replica.handle(now, input);
        for output in outputs {
            self.output(host, output);
        }
    }

    fn schedule(&mut self, host: usize, after: Duration, event: PendingEvent) {
        self.last_number += 1;
        self.queue.insert((self.now + after, self.last_number), (host, event));
    }

    fn host_of(&self, peer: &Peer) -> Option<usize> {
        self.hosts.iter().position(|host| host.peer == *peer)
    }

    fn output(&mut self, host: usize, output: Output) {
        match output {
            Output::Ask { peer, id, request } => self.send_request(host, peer, id, &request),
            Output::Answer { ticket, response } => self.send_response(host, ticket, response),
            Output::Read { id, keys, max_bytes } => {
                let bodies = self.read_disk(host, &keys, max_bytes);
                self.schedule(host, self.read_time, PendingEvent::Input(Input::Read { id, bodies }));
            }
            Output::Commit { number, commit } => {
                self.schedule(host, self.hosts[host].write_time, PendingEvent::Written(number, commit.messages));
            }
            Output::Publish { frame } => {
                let from = self.hosts[host].peer.clone();
                for there in self.hosts[host].connected.clone() {
                    if self.gossip && !self.without_gossip.contains(&there) {
                        let input = Input::Frame { peer: from.clone(), ticket: 0, bytes: frame.clone() };
                        self.schedule(there, LATENCY, PendingEvent::Input(input));
                    }
                }
            }
            Output::Verdict { verdict, .. } => assert_ne!(verdict, Verdict::Reject),
            Output::Said { error, .. } => assert_eq!(error, None),
            Output::Stored { messages, .. } => self.hosts[host].stored.extend(messages),
            Output::Synced { received, sent, .. } => self.hosts[host].synced.push((received, sent)),
            Output::Offence { why, .. } => self.hosts[host].offences.push(why),
            Output::Entered { .. } => {}
            Output::Imported { imported, .. } => self.hosts[host].imported.push(imported),
            Output::Receipt { author, through } => {
                let has =
                    |other: &Host| other.replica.room().own_author() == author && other.disk.contains_key(&through);
                assert!(self.hosts.iter().any(has), "a receipt for what is on no disk of theirs");
                self.hosts[host].receipts.push((author, through));
            }
            Output::Holds { author, keys } => {
                let has = |other: &Host| {
                    other.replica.room().own_author() == author && keys.iter().all(|key| other.disk.contains_key(key))
                };
                assert!(self.hosts.iter().any(has), "a receipt for what is on no disk of theirs");
            }
        }
    }

    fn send_request(&mut self, host: usize, peer: Peer, id: u64, request: &Request) {
        if self.liars.contains(&host) && !matches!(request, Request::Enter(_)) {
            return;
        }
        let request: Request = self.travel(request);
        if let Request::Fetch(fetch) = &request {
            let host = &mut self.hosts[host];
            host.pages_in_flight.insert(id, fetch.page_limit());
            host.most_in_flight = host.most_in_flight.max(host.pages_in_flight.values().sum());
        }
        if let Request::Offer(offer) = &request {
            self.hosts[host].offered += offer.messages.len();
        }
        self.requests += 1;

        let there = self.host_of(&peer).filter(|there| self.hosts[host].connected.contains(there));
        let Some(there) = there else {
            let failed = PendingEvent::Input(Input::Answered { peer, id, response: None });
            return self.schedule(host, LATENCY, failed);
        };
        self.last_number += 1;
        let ticket = self.last_number;
        self.tickets.insert((there, ticket), (host, id));
        if self.liars.contains(&there) {
            self.to_liars.insert(ticket, request.clone());
        }
        let peer = self.hosts[host].peer.clone();
        self.schedule(there, LATENCY, PendingEvent::Input(Input::Asked { peer, ticket, request }));
    }

    fn send_response(&mut self, host: usize, ticket: u64, response: Response) {
        let response = match (&mut self.falsify, self.to_liars.remove(&ticket)) {
            (Some(falsify), Some(request)) => falsify(&request, response),
            _ => response,
        };
        let response: Response = self.travel(&response);
        let Some((asker, id)) = self.tickets.remove(&(host, ticket)) else { return };
        if response == Response::Refused(Refusal::Busy) {
            self.hosts[asker].refused += 1;
        }
        let mut on_link = Duration::ZERO;
        if let Response::Page(page) = &response {
            self.hosts[host].served += page.messages.len();
            let asker = &mut self.hosts[asker];
            asker.pages_in_flight.remove(&id);
            asker.link_busy_until = asker.link_busy_until.max(self.now) + asker.byte_time * page.messages.len() as u32;
            on_link = asker.link_busy_until - self.now;
        }

        let peer = self.hosts[host].peer.clone();
        let is_late = self.liars.contains(&host) && matches!(response, Response::Page(_) | Response::Refused(_));
        let late = if is_late { self.liar_delay } else { Duration::ZERO };
        let answered = Input::Answered { peer, id, response: Some(response) };
        self.schedule(asker, LATENCY + on_link + late, PendingEvent::Input(answered));
    }

    /// Reads as many of these messages as fit into `max_bytes`, but always the first.
    fn read_disk(&self, host: usize, keys: &[Key], max_bytes: usize) -> Vec<(Key, Vec<u8>)> {
        assert!(keys.is_sorted_by(|a, b| a > b), "read from the greatest key down");
        let mut left = max_bytes;
        let mut bodies = Vec::new();
        for key in keys {
            let body = &self.hosts[host].disk[key];
            if body.len() > left && !bodies.is_empty() {
                break;
            }
            left = left.saturating_sub(body.len());
            bodies.push((*key, body.clone()));
        }
        bodies
    }

    /// Encodes and decodes a frame, and counts its bytes.
    fn travel<T: serde::Serialize + serde::de::DeserializeOwned>(&mut self, value: &T) -> T {
        let mut bytes = Vec::new();
        ciborium::into_writer(value, &mut bytes).unwrap();
        self.bytes += bytes.len();
        ciborium::from_reader(&bytes[..]).unwrap()
    }

    fn happen(&mut self, host: usize, event: PendingEvent) {
        match event {
            PendingEvent::Input(input) => self.input(host, input),
            PendingEvent::Written(through, messages) => {
                let stand_ins: Vec<Message> = messages.iter().filter_map(Message::stand_in).collect();
                let written =
                    messages.iter().chain(&stand_ins).map(|message| (message.key(), message.bytes().to_vec()));
                self.hosts[host].disk.extend(written);
                self.input(host, Input::Committed { through });
            }
        }
    }

    /// The numbers of the events that can happen next, in chronological order. Any of them can, except that each disk
    /// writes in order.
    pub fn pending(&self) -> Vec<u64> {
        let mut writing = BTreeSet::new();
        let mut pending = Vec::new();
        for ((_, number), (host, event)) in &self.queue {
            if matches!(event, PendingEvent::Written(..)) {
                let is_first_write = writing.insert(*host);
                if !is_first_write {
                    continue;
                }
            }
            pending.push(*number);
        }
        pending
    }

    fn take_event(&mut self, number: u64) -> Option<(usize, PendingEvent)> {
        let (due, _) = *self.queue.keys().find(|(_, event)| *event == number)?;
        self.now = self.now.max(due);
        self.queue.remove(&(due, number))
    }

    /// Whether the event is a frame on the network, which can be lost.
    pub fn may_be_lost(&self, number: u64) -> bool {
        let event = self.queue.iter().find(|((_, event), _)| *event == number);
        matches!(
            event,
            Some((_, (_, PendingEvent::Input(Input::Asked { .. } | Input::Answered { response: Some(_), .. }))))
        )
    }

    /// Makes an event happen later, as when TCP has to repeat a frame.
    pub fn delay(&mut self, number: u64, time: Duration) {
        if let Some((host, event)) = self.take_event(number) {
            self.schedule(host, time, event);
        }
    }

    /// Performs the step that the test has chosen.
    pub fn step(&mut self, step: Step) {
        match step {
            Step::Happen(number) => {
                if let Some((host, event)) = self.take_event(number) {
                    self.happen(host, event);
                }
            }
            Step::Lose(number) => match self.take_event(number) {
                Some((host, PendingEvent::Input(Input::Asked { ticket, peer, .. }))) => {
                    if let Some((asker, id)) = self.tickets.remove(&(host, ticket)) {
                        debug_assert_eq!(self.hosts[asker].peer, peer);
                        let peer = self.hosts[host].peer.clone();
                        self.schedule(
                            asker,
                            LATENCY,
                            PendingEvent::Input(Input::Answered { peer, id, response: None }),
                        );
                    }
                }
                Some((asker, PendingEvent::Input(Input::Answered { peer, id, .. }))) => {
                    self.schedule(asker, LATENCY, PendingEvent::Input(Input::Answered { peer, id, response: None }));
                }
                _ => {}
            },
            Step::Crash(host) => self.restart(host),
            Step::Wait => {
                if let Some((at, host)) = self.next_tick() {
                    self.now = self.now.max(at);
                    self.input(host, Input::Tick);
                }
            }
            Step::Say(host) => self.say(host, "meanwhile"),
        }
    }

    /// The earliest deadline of any replica, and its host.
    fn next_tick(&self) -> Option<(Duration, usize)> {
        let deadline_of = |host: usize| self.hosts[host].replica.next_deadline().map(|due| (due, host));
        (0..self.hosts.len()).filter_map(deadline_of).min()
    }

    /// Lets time pass.
    pub fn run_for(&mut self, time: Duration) {
        let end = self.now + time;
        loop {
            let event = self.queue.keys().next().map(|(at, _)| *at);
            let tick = self.next_tick();
            match (event, tick) {
                (event, Some((at, host))) if event.is_none_or(|event| at < event) && at <= end => {
                    self.now = self.now.max(at);
                    self.input(host, Input::Tick);
                }
                (Some(at), _) if at <= end => {
                    self.now = self.now.max(at);
                    let Some((_, (host, event))) = self.queue.pop_first() else { continue };
                    self.happen(host, event);
                }
                _ => break,
            }
        }
        self.now = end;
    }

    /// Lets time pass while all hosts are asleep.
    pub fn sleep(&mut self, time: Duration) {
        self.now += time;
    }

    /// Runs until all hosts hold the same messages, and returns how long that took.
    #[track_caller]
    pub fn run_until_equal(&mut self, limit: Duration) -> Duration {
        let all: Vec<usize> = (0..self.hosts.len()).collect();
        self.run_until_equal_of(&all, limit)
    }

    /// Runs until the given hosts hold the same messages, and returns how long that took.
    #[track_caller]
    pub fn run_until_equal_of(&mut self, hosts: &[usize], limit: Duration) -> Duration {
        let start = self.now;
        let roots = |world: &Self| -> BTreeSet<_> {
            hosts.iter().map(|host| world.hosts[*host].replica.room().fingerprint()).collect()
        };
        while roots(self).len() > 1 {
            assert!(self.now - start < limit, "not equal after {limit:?}: {:?}", self.message_counts());
            self.run_for(Duration::from_millis(10));
        }
        self.now - start
    }

    pub fn all_equal(&self) -> bool {
        let roots: BTreeSet<_> = self.hosts.iter().map(|host| host.replica.room().fingerprint()).collect();
        roots.len() <= 1
    }

    pub fn message_counts(&self) -> Vec<u64> {
        self.hosts.iter().map(|host| host.replica.room().index().len()).collect()
    }

    #[track_caller]
    pub fn assert_no_offences(&self) {
        for (n, host) in self.hosts.iter().enumerate() {
            assert!(host.offences.is_empty(), "host {n} complains of {:?}", host.offences);
        }
    }
}

/// How a node answers a request about a room that is not open there.
fn unknown(request: &Request) -> Response {
    match request {
        Request::Hello(hello) => {
            let rooms = hello.rooms.iter().map(|_| RoomGreeting::Refused(Refusal::Unknown)).collect();
            Response::Hello(Greeting { clock: START_MS, rooms: List::cut(rooms) })
        }
        _ => Response::Refused(Refusal::Unknown),
    }
}
