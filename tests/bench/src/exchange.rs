//! Two replicas that talk until they hold the same, and what that costs. They use exactly the frames and the encoding
//! of real nodes. The network takes no time, and the disk is always done.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use distchat_crdt::{
    Message, Room,
    clock::Now,
    sync::{Input, Output, Peer, Replica, ReplicaConfig, Request, Response},
};
use serde::{Serialize, de::DeserializeOwned};

use crate::{
    history::{Cheap, END_MS},
    table::time,
};

/// What an exchange cost, apart from entering the room.
#[derive(Clone, Debug, Default)]
pub struct Cost {
    /// The size of all requests, in bytes.
    pub asked: usize,
    /// The size of all answers, in bytes.
    pub answered: usize,
    /// How many of these bytes are messages.
    pub messages: usize,
    /// How many requests there were.
    pub requests: usize,
    /// The longest chain of requests of which each needed the answer to the one before it, until the sets were equal.
    pub round_trips: usize,
    /// The processor time of both replicas, including their encoding.
    pub cpu: Duration,
    /// How many requests there were of each kind.
    pub kinds: BTreeMap<&'static str, usize>,
}

impl Cost {
    /// Returns how many bytes went both ways, apart from the messages.
    pub fn besides(&self) -> usize {
        self.asked + self.answered - self.messages
    }
}

struct Side {
    replica: Replica,
    peer: Peer,
}

/// An input on its way to a side, with the length of the chain of requests that led to it.
struct Event {
    to: usize,
    depth: usize,
    input: Input,
}

/// A request that has not been answered yet.
struct OpenRequest {
    asker: usize,
    /// The asker's id for the request.
    id: u64,
    /// The length of the chain of requests that ends with this one.
    depth: usize,
}

/// Two nodes that meet. The first one asks, and the second one only answers.
struct Exchange<'a> {
    sides: [Side; 2],
    queue: VecDeque<Event>,
    tickets: BTreeMap<u64, OpenRequest>,
    next: u64,
    now: Duration,
    archive: &'a [Message],
    cost: Cost,
}

/// Lets the first room's node ask the second's until both hold the same and the session is over. The archive must hold
/// all messages of both, in order.
///
/// # Panics
/// If that never happens, or a frame cannot be encoded and decoded.
pub fn reconcile(rooms: [Room; 2], archive: &[Message]) -> Cost {
    let side = |room: Room, handle: u32| {
        let signer = Arc::new(Cheap(u64::MAX - u64::from(handle)));
        let me = Peer::new(&[handle as u8; 38]);
        let config = ReplicaConfig { me: me.clone(), handle, signer, seed: [handle as u8; 32], said: Vec::new() };
        let replica = Replica::new(room, config, now(Duration::ZERO));
        Side { replica, peer: me }
    };
    let [asker, answerer] = rooms;
    let sides = [side(asker, 1), side(answerer, 2)];
    let mut exchange = Exchange {
        sides,
        queue: VecDeque::new(),
        tickets: BTreeMap::new(),
        next: 0,
        now: Duration::ZERO,
        archive,
        cost: Cost::default(),
    };
    exchange.run();
    exchange.cost
}

fn now(mono: Duration) -> Now {
    Now { mono, wall_ms: END_MS + 1000 + mono.as_millis() as u64 }
}

impl Exchange<'_> {
    fn run(&mut self) {
        for (to, from) in [(0, 1), (1, 0)] {
            let input = Input::PeerUp(self.sides[from].peer.clone());
            self.queue.push_back(Event { to, depth: 0, input });
        }
        self.drain();
        // Run until something was asked and both are equal. Only the asking side's clock ticks.
        for _ in 0..1000 {
            if self.cost.requests > 0 && self.equal() {
                return;
            }
            let deadline = self.sides[0].replica.next_deadline().expect("something to wait for");
            self.now = self.now.max(deadline);
            self.queue.push_back(Event { to: 0, depth: 0, input: Input::Tick });
            self.drain();
        }
        panic!("still not equal: {:?}", self.cost);
    }

    /// Returns whether both sides hold everything. This compares the numbers of messages, because computing
    /// fingerprints here would do work that belongs to the exchange.
    fn equal(&self) -> bool {
        self.sides.iter().all(|side| side.replica.room().index().len() == self.archive.len() as u64)
    }

    fn drain(&mut self) {
        while let Some(Event { to, depth, input }) = self.queue.pop_front() {
            let now = now(self.now);
            // Entering a room costs a signature and its check, once for each connection. This is not counted.
            let entering = matches!(input, Input::PeerUp(_) | Input::Asked { request: Request::Enter(_), .. });
            let (spent, outputs) = time(|| self.sides[to].replica.handle(now, input));
            if !entering {
                self.cost.cpu += spent;
            }
            for output in outputs {
                self.output(to, depth, output);
            }
        }
    }

    fn output(&mut self, from: usize, depth: usize, output: Output) {
        let to = 1 - from;
        match output {
            // When two real nodes meet, both ask. Here the second one only answers.
            Output::Ask { .. } if from == 1 => {}
            Output::Ask { id, request, .. } => {
                let (request, bytes) = self.travel(&request);
                if !matches!(request, Request::Enter(_)) {
                    self.cost.asked += bytes;
                    self.cost.requests += 1;
                    *self.cost.kinds.entry(kind(&request)).or_default() += 1;
                    if let Request::Offer(offer) = &request {
                        self.cost.messages += offer.messages.len();
                    }
                    if !self.equal() || self.cost.requests == 1 {
                        self.cost.round_trips = self.cost.round_trips.max(depth + 1);
                    }
                }
                self.next += 1;
                let ticket = self.next;
                self.tickets.insert(ticket, OpenRequest { asker: from, id, depth: depth + 1 });
                let peer = self.sides[from].peer.clone();
                self.queue.push_back(Event { to, depth: depth + 1, input: Input::Asked { peer, ticket, request } });
            }
            Output::Answer { ticket, response } => {
                let (response, bytes) = self.travel(&response);
                if !matches!(response, Response::Entered(_)) {
                    self.cost.answered += bytes;
                    self.cost.messages += messages_in(&response);
                }
                let Some(OpenRequest { asker, id, mut depth }) = self.tickets.remove(&ticket) else { return };
                if matches!(response, Response::Entered(_)) {
                    depth = 0;
                }
                let peer = self.sides[from].peer.clone();
                let input = Input::Answered { peer, id, response: Some(response) };
                self.queue.push_back(Event { to: asker, depth, input });
            }
            Output::Read { id, keys, max_bytes } => {
                let mut left = max_bytes;
                let mut bodies = Vec::new();
                for key in &keys {
                    let at = self.archive.binary_search_by_key(key, Message::key).expect("a message that there is");
                    let bytes = self.archive[at].bytes();
                    if bytes.len() > left {
                        break;
                    }
                    left -= bytes.len();
                    bodies.push((*key, bytes.to_vec()));
                }
                self.queue.push_back(Event { to: from, depth, input: Input::Read { id, bodies } });
            }
            Output::Commit { number, .. } => {
                self.queue.push_back(Event { to: from, depth, input: Input::Committed { through: number } });
            }
            Output::Offence { why, .. } => panic!("side {from} complains of {why}"),
            _ => {}
        }
    }

    /// Encodes and decodes a value. Also returns its length.
    fn travel<T: Serialize + DeserializeOwned>(&mut self, value: &T) -> (T, usize) {
        let (spent, (read, length)) = time(|| {
            let mut bytes = Vec::new();
            ciborium::into_writer(value, &mut bytes).expect("a frame");
            (ciborium::from_reader(&bytes[..]).expect("the same frame"), bytes.len())
        });
        self.cost.cpu += spent;
        (read, length)
    }
}

fn kind(request: &Request) -> &'static str {
    match request {
        Request::Enter(_) => "enter",
        Request::Hello(_) => "hello",
        Request::Nodes(_) => "nodes",
        Request::Fetch(_) => "fetch",
        Request::Offer(_) => "offer",
        Request::Have(_) => "have",
    }
}

fn messages_in(response: &Response) -> usize {
    use distchat_crdt::sync::RoomGreeting;
    match response {
        Response::Page(page) => page.messages.len(),
        Response::Hello(greeting) => greeting
            .rooms
            .iter()
            .map(|room| match room {
                RoomGreeting::Differs(difference) => difference.tail.as_ref().map_or(0, |tail| tail.messages.len()),
                _ => 0,
            })
            .sum(),
        _ => 0,
    }
}
