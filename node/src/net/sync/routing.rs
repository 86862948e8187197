//! Routes inputs to rooms. A room is known by a number, its *handle*, and reads its inputs from its *inbox*. A *hello* is the
//! request that compares fingerprints, and several rooms can share one.
//!
//! The network task never waits for a room. Inputs that must not be lost wait in the room's backlog until its inbox has
//! space, ahead of everything else. After them come those that may be lost, in one queue for each peer, so that one peer's
//! flood does not delay the others (see [`FairQueue`]).
//!
//! A sleeping room is not told of peers; it looks them up when it wakes. If a peer connects that seems to be in the
//! room, the two may hold different messages. The room is then *due*, which means that it is woken as soon as its turn
//! comes.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use distchat_crdt::{
    Topic,
    sync::{Greeting, Hello, List, MAX_HELLO_ROOMS, Refusal, Request, Response, RoomGreeting},
};
use futures::{StreamExt, stream::FuturesOrdered};
use libp2p::PeerId;
use tokio::{
    sync::{mpsc::error::TrySendError, oneshot},
    time::timeout_at,
};

use super::{fair_queue::FairQueue, inbox::Inbox};
use crate::{
    net::{NetInput, RECEPTION, entered::Entered},
    util::{sorted_map::SortedMap, time::now_ms},
};

/// The handle that no room ever gets.
pub(crate) const NO_ROOM: u32 = 0;
/// How long a room may take to answer a request.
pub(crate) const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// How many due rooms are woken at a time. While more than `MAX_AWAKE` rooms are awake, they are woken one by one.
const WOKEN_AT_ONCE: usize = 16;
const MAX_AWAKE: usize = 1024;

/// The rooms of this process.
#[derive(Debug, Default)]
pub(crate) struct Rooms {
    pub(crate) entered: Entered,
    rooms: BTreeMap<u32, RoomQueues>,
    topics: SortedMap<Topic, u32>,
    last_handle: u32,
    /// The rooms for which inputs may be waiting.
    waiting: BTreeSet<u32>,
    due: BTreeSet<u32>,
    /// The rooms that are woken before the due ones, because gossip has shown that they lack something.
    urgent: BTreeSet<u32>,
    /// How many gossip frames were displaced by others since this was last read.
    displaced: u64,
    /// Whether the reception has yet to join. Until then its requests are answered with "busy", so that peers repeat
    /// them. After "unknown" they would not, and the reception would never learn their authors.
    awaits_reception: bool,
}

#[derive(Debug)]
struct RoomQueues {
    topic: Topic,
    inbox: Inbox,
    backlog: VecDeque<NetInput>,
    droppable: FairQueue<PeerId, NetInput>,
}

impl Rooms {
    pub(crate) fn new(entered: Entered, awaits_reception: bool) -> Self {
        Self { entered, awaits_reception, ..Self::default() }
    }

    /// Adds a room and tells it of the connected peers. Each topic has one room. If there is an earlier one, it is left over
    /// from a crash, and is removed.
    pub(crate) fn join(&mut self, topic: Topic, inbox: Inbox, peers: impl Iterator<Item = PeerId>) -> u32 {
        if let Some(before) = self.topics.get(&topic) {
            self.rooms.remove(before);
            self.entered.remove_room(*before);
        }
        let handle = self.next_handle();
        self.join_as(handle, topic, inbox);
        for peer in peers {
            self.deliver(handle, NetInput::PeerUp { peer });
        }
        handle
    }

    /// Returns a handle that is neither [`NO_ROOM`] nor in use.
    fn next_handle(&mut self) -> u32 {
        loop {
            self.last_handle = self.last_handle.wrapping_add(1);
            if self.last_handle != NO_ROOM && !self.rooms.contains_key(&self.last_handle) {
                return self.last_handle;
            }
        }
    }

    /// Adds a room under a given handle. After a crash of the network task, each room keeps its previous one.
    pub(crate) fn join_as(&mut self, handle: u32, topic: Topic, inbox: Inbox) {
        self.last_handle = self.last_handle.max(handle);
        if topic == RECEPTION {
            self.awaits_reception = false;
        }
        self.topics.insert(topic, handle);
        self.rooms
            .insert(handle, RoomQueues { topic, inbox, backlog: VecDeque::new(), droppable: FairQueue::default() });
    }

    /// Removes a room. Returns its topic unless another room has it by now.
    pub(crate) fn leave(&mut self, handle: u32) -> Option<Topic> {
        let room = self.rooms.remove(&handle)?;
        for noted in [&mut self.waiting, &mut self.due, &mut self.urgent] {
            noted.remove(&handle);
        }
        self.entered.remove_room(handle);
        if self.topics.get(&room.topic) != Some(&handle) {
            return None;
        }
        self.topics.remove(&room.topic);
        Some(room.topic)
    }

    /// The rooms whose inbox has no reader any more.
    pub(crate) fn abandoned(&self) -> Vec<u32> {
        self.rooms.iter().filter(|(_, room)| room.inbox.is_closed()).map(|(handle, _)| *handle).collect()
    }

    pub(crate) fn handle_of(&self, topic: &Topic) -> Option<u32> {
        self.topics.get(topic).copied()
    }

    pub(crate) fn topic_of(&self, handle: u32) -> Option<Topic> {
        self.rooms.get(&handle).map(|room| room.topic)
    }

    /// Tells a room that the gate has admitted a peer. A sleeping room becomes due, and finds the peer when it wakes.
    pub(crate) fn admitted(&mut self, topic: &Topic, peer: PeerId) {
        let Some(handle) = self.handle_of(topic) else { return };
        if self.rooms.get(&handle).is_some_and(|room| room.is_awake()) {
            self.deliver(handle, NetInput::PeerAdmitted { peer });
        } else {
            self.due.insert(handle);
        }
    }

    /// Gives a room an input that must not be lost. A peer that connects or disconnects does not wake a room.
    pub(crate) fn deliver(&mut self, handle: u32, input: NetInput) {
        let Some(room) = self.rooms.get_mut(&handle) else { return };
        if matches!(input, NetInput::PeerUp { .. } | NetInput::PeerDown { .. }) && !room.is_awake() {
            return;
        }
        if let NetInput::PeerDown { peer } = &input {
            // If the peer's `PeerUp` still waits, the two cancel out.
            let last = room.backlog.iter().rposition(|waiting| waiting.is_about(peer));
            if let Some(at) = last
                && matches!(room.backlog.get(at), Some(NetInput::PeerUp { .. }))
            {
                room.backlog.remove(at);
                return;
            }
            // The peer is gone, so nobody waits for the answers to its requests.
            room.droppable.retain(peer, |waiting| !matches!(waiting, NetInput::Request { .. }));
        }
        room.backlog.push_back(input);
        let is_flushed = room.flush();
        if !is_flushed {
            self.waiting.insert(handle);
        }
    }

    /// Gives all rooms an input that must not be lost.
    pub(crate) fn deliver_all(&mut self, input: impl Fn() -> NetInput) {
        let handles: Vec<u32> = self.rooms.keys().copied().collect();
        for handle in handles {
            self.deliver(handle, input());
        }
    }

    /// Gives a room an input from a peer that may be lost. Returns false if there is no space for it, or no such room.
    pub(crate) fn try_deliver(&mut self, handle: u32, peer: PeerId, input: NetInput) -> bool {
        let Some(room) = self.rooms.get_mut(&handle) else { return false };
        if room.inbox.is_closed() {
            return false;
        }
        let lost = room.droppable.push(peer, input);
        let is_queued = match lost {
            None => true,
            Some(NetInput::Gossip { from, .. }) if from != peer => {
                self.displaced += 1;
                true
            }
            // Dropping the other peer's request answers it with "busy".
            Some(NetInput::Request { peer: asker, .. }) if asker != peer => true,
            // The lost input is the new one itself.
            Some(_) => false,
        };
        let is_flushed = room.flush();
        if !is_flushed {
            self.waiting.insert(handle);
        }
        is_queued
    }

    /// Returns how many gossip frames were displaced by others since the last call.
    pub(crate) fn take_displaced(&mut self) -> u64 {
        std::mem::take(&mut self.displaced)
    }

    /// Gives a room a gossip frame, which may be lost. If the room is asleep and the sender has not entered it, the
    /// frame is dropped and the room becomes due, ahead of others. If it were woken at once, strangers could wake all
    /// rooms. Returns whether the frame was queued.
    pub(crate) fn offer_gossip(&mut self, handle: u32, from: PeerId, input: NetInput) -> bool {
        let asleep = self.rooms.get(&handle).is_some_and(|room| !room.is_awake());
        if asleep && !self.entered.has(&from, handle) {
            self.urgent.insert(handle);
            return false;
        }
        self.try_deliver(handle, from, input)
    }

    /// Tries again to deliver what the rooms had no space for.
    pub(crate) fn flush(&mut self) {
        self.waiting.retain(|handle| {
            let Some(room) = self.rooms.get_mut(handle) else { return false };
            let is_flushed = room.flush();
            !is_flushed
        });
    }

    /// Whether any input waits for space in an inbox.
    pub(crate) fn has_waiting_inputs(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Makes a room due, because a peer has subscribed to its topic.
    pub(crate) fn make_due(&mut self, topic: &Topic) {
        if let Some(handle) = self.handle_of(topic) {
            self.due.insert(handle);
        }
    }

    /// Whether any rooms are due.
    pub(crate) fn are_due(&self) -> bool {
        !self.due.is_empty() || !self.urgent.is_empty()
    }

    /// Wakes some of the rooms that are due.
    pub(crate) fn wake_due(&mut self) {
        let awake = self.rooms.values().filter(|room| room.is_awake()).count();
        let mut wakes_left = if awake < MAX_AWAKE { WOKEN_AT_ONCE } else { 1 };
        let mut opening = Vec::new();
        while wakes_left > 0
            && let Some(handle) = self.urgent.pop_first().or_else(|| self.due.pop_first())
        {
            let Some(room) = self.rooms.get(&handle).filter(|room| !room.is_awake()) else { continue };
            wakes_left -= 1;
            let is_woken = room.inbox.waker().ring();
            if !is_woken {
                opening.push(handle);
            }
        }
        // Rooms that are still being opened get another turn.
        self.due.extend(opening);
    }

    /// Passes a request to the room or rooms that it concerns. `max_bytes` is roughly how many bytes the response may have.
    pub(crate) fn ask(&mut self, peer: PeerId, request: Request, max_bytes: usize) -> PendingAnswer {
        let handle = match request {
            Request::Hello(Hello { clock, rooms }) => {
                let max_bytes = max_bytes / rooms.len().max(1);
                let mut answers = Vec::with_capacity(rooms.len());
                for room in rooms.into_inner() {
                    let handle = room.handle;
                    let request = Request::Hello(Hello { clock, rooms: List::cut(vec![room]) });
                    answers.push(self.ask_one(handle, peer, request, max_bytes));
                }
                return PendingAnswer::Several(answers);
            }
            Request::Enter(ref enter) => match self.handle_of(&enter.topic) {
                Some(handle) => handle,
                None => return self.ask_reception(peer, request, max_bytes),
            },
            Request::Nodes(ref nodes) => nodes.handle,
            Request::Fetch(ref fetch) => fetch.handle,
            Request::Offer(ref offer) => offer.handle,
            Request::Have(ref have) => have.handle,
        };
        PendingAnswer::One(self.ask_one(handle, peer, request, max_bytes))
    }

    /// Answers an enter as if its room were not open.
    pub(crate) fn ask_reception(&mut self, peer: PeerId, request: Request, max_bytes: usize) -> PendingAnswer {
        let pending = match self.handle_of(&RECEPTION) {
            Some(reception) => self.ask_one(reception, peer, request, max_bytes),
            None if self.awaits_reception => RoomAnswer::Refused(Refusal::Busy),
            None => RoomAnswer::Refused(Refusal::Unknown),
        };
        PendingAnswer::One(pending)
    }

    fn ask_one(&mut self, handle: u32, peer: PeerId, request: Request, max_bytes: usize) -> RoomAnswer {
        // For a peer that has not entered it, the room does not exist.
        let may_ask = matches!(request, Request::Enter(_)) || self.entered.has(&peer, handle);
        if !may_ask {
            return RoomAnswer::Refused(Refusal::Unknown);
        }
        let Some(room) = self.rooms.get(&handle) else { return RoomAnswer::Refused(Refusal::Unknown) };
        if let Some(response) = room.inbox.waker().answer(&peer, &request) {
            return RoomAnswer::Answered(response);
        }
        let (reply, answer) = oneshot::channel();
        if self.try_deliver(handle, peer, NetInput::Request { peer, request, max_bytes, reply }) {
            RoomAnswer::Waiting(answer)
        } else {
            RoomAnswer::Refused(Refusal::Busy)
        }
    }
}

impl RoomQueues {
    fn is_awake(&self) -> bool {
        self.inbox.waker().is_awake()
    }

    /// Moves waiting inputs into the inbox while there is space, the backlog first. Returns false if any are left.
    fn flush(&mut self) -> bool {
        while !self.backlog.is_empty() || !self.droppable.is_empty() {
            match self.inbox.place() {
                Ok(place) => {
                    if let Some(input) = self.backlog.pop_front().or_else(|| self.droppable.pop()) {
                        place.put(input);
                    }
                }
                Err(TrySendError::Full(())) => return false,
                Err(TrySendError::Closed(())) => break,
            }
        }
        // Emptied queues would keep their buffers, some kilobytes for each room, also while it sleeps.
        self.backlog = VecDeque::new();
        self.droppable.clear();
        true
    }
}

impl NetInput {
    fn is_about(&self, about: &PeerId) -> bool {
        matches!(self, Self::PeerUp { peer } | Self::PeerAdmitted { peer } | Self::PeerDown { peer } if peer == about)
    }
}

/// A request that one or several rooms are answering.
#[derive(Debug)]
pub(crate) enum PendingAnswer {
    /// A request to one room.
    One(RoomAnswer),
    /// A hello, with one answer for each room that it names.
    Several(Vec<RoomAnswer>),
}

/// The answer of one room, which may still be awaited.
#[derive(Debug)]
pub(crate) enum RoomAnswer {
    Waiting(oneshot::Receiver<Response>),
    Answered(Response),
    Refused(Refusal),
}

impl RoomAnswer {
    /// Waits for the room's answer. Returns "busy" if there is none in time.
    async fn answer(self, until: tokio::time::Instant) -> Response {
        match self {
            Self::Refused(refusal) => Response::Refused(refusal),
            Self::Answered(response) => response,
            Self::Waiting(answer) => match timeout_at(until, answer).await {
                Ok(Ok(response)) => response,
                Ok(Err(_)) | Err(_) => Response::Refused(Refusal::Busy),
            },
        }
    }
}

impl PendingAnswer {
    /// Waits for the rooms, for about `patience`, and combines their answers.
    pub(crate) async fn answer(self, patience: Duration) -> Response {
        let until = tokio::time::Instant::now() + patience;
        let answers = match self {
            Self::One(pending) => return pending.answer(until).await,
            Self::Several(answers) => answers,
        };
        let mut clock = None;
        let mut rooms = Vec::with_capacity(answers.len());
        let mut responses: FuturesOrdered<_> = answers.into_iter().map(|pending| pending.answer(until)).collect();
        while let Some(response) = responses.next().await {
            rooms.push(match response {
                Response::Hello(greeting) if greeting.rooms.len() == 1 => {
                    clock.get_or_insert(greeting.clock);
                    greeting.rooms.into_inner().swap_remove(0)
                }
                Response::Refused(refusal) => RoomGreeting::Refused(refusal),
                // No room answers a hello in any other way.
                _ => RoomGreeting::Refused(Refusal::Busy),
            });
        }
        Response::Hello(Greeting { clock: clock.unwrap_or_else(now_ms), rooms: List::cut(rooms) })
    }
}

/// A request of one room to a peer.
#[derive(Debug)]
pub(crate) struct OutgoingRequest {
    pub(crate) handle: u32,
    pub(crate) peer: PeerId,
    pub(crate) id: u64,
    pub(crate) request: Request,
}

/// Identifies the room's request to which a response belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RequestPart {
    pub(crate) handle: u32,
    pub(crate) id: u64,
    /// How many of a hello's entries belong to this request; 0 for other requests.
    rooms: usize,
}

impl RequestPart {
    fn is_hello(&self) -> bool {
        self.rooms > 0
    }
}

/// A request as it is sent, and the rooms' requests that it contains.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Merged {
    pub(crate) peer: PeerId,
    pub(crate) request: Request,
    pub(crate) parts: Vec<RequestPart>,
}

/// Merges hellos to the same peer. All other requests stay as they are.
pub(crate) fn merge(requests: Vec<OutgoingRequest>) -> Vec<Merged> {
    let mut merged: Vec<Merged> = Vec::with_capacity(requests.len());
    // Where in `merged` the newest hello to each peer is.
    let mut last_hello: SortedMap<PeerId, usize> = SortedMap::new();
    for OutgoingRequest { handle, peer, id, request } in requests {
        let Request::Hello(hello) = request else {
            merged.push(Merged { peer, request, parts: vec![RequestPart { handle, id, rooms: 0 }] });
            continue;
        };
        let rooms = hello.rooms.into_inner();
        let part = RequestPart { handle, id, rooms: rooms.len() };
        if let Some(&at) = last_hello.get(&peer)
            && let Some(Merged { request: Request::Hello(shared), parts, .. }) = merged.get_mut(at)
            && shared.rooms.len() + rooms.len() <= MAX_HELLO_ROOMS
        {
            let mut all = std::mem::take(&mut shared.rooms).into_inner();
            all.extend(rooms);
            shared.rooms = List::cut(all);
            shared.clock = hello.clock;
            parts.push(part);
            continue;
        }
        last_hello.insert(peer, merged.len());
        let request = Request::Hello(Hello { clock: hello.clock, rooms: List::cut(rooms) });
        merged.push(Merged { peer, request, parts: vec![part] });
    }
    merged
}

/// One room's part of a response.
pub(super) type Share = (RequestPart, Response);

/// Splits the response to a merged request. If it does not fit the request, the parts come back as the error.
pub(crate) fn split(parts: Vec<RequestPart>, response: Response) -> Result<Vec<Share>, Vec<RequestPart>> {
    match response {
        Response::Refused(refusal) => Ok(parts.into_iter().map(|part| (part, Response::Refused(refusal))).collect()),
        Response::Hello(greeting) => {
            if greeting.rooms.len() != parts.iter().map(|part| part.rooms).sum::<usize>() {
                return Err(parts);
            }
            let mut rooms = greeting.rooms.into_inner().into_iter();
            let mut shares = Vec::with_capacity(parts.len());
            for part in parts {
                let own = rooms.by_ref().take(part.rooms).collect();
                let response = Response::Hello(Greeting { clock: greeting.clock, rooms: List::cut(own) });
                shares.push((part, response));
            }
            Ok(shares)
        }
        response => match parts[..] {
            [part] if !part.is_hello() => Ok(vec![(part, response)]),
            _ => Err(parts),
        },
    }
}

#[cfg(test)]
#[path = "routing_tests.rs"]
mod tests;
