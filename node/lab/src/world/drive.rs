//! Drives replicas: passes on to them what happens, and does what they ask for. This takes the place of a node's room
//! task, network and store.
//!
//! A *correct* host follows the protocol, and a *liar* does not. At the *repair*, all faults of network and hosts end.
//! To *demand* something is to check an invariant.

use std::{sync::Arc, time::Duration};

use distchat_crdt::{
    Commit, Key, Message, Timestamp,
    clock::FUTURE_LIMIT_MS,
    sync::{Greeting, Input, List, Output, Peer, Refusal, Request, Response, RoomGreeting, Verdict},
};

use super::{
    Call, REQUEST_TIME, SimEvent, SimFrame, SimPacket, World, disk::Writing, faults::Fault, host::ProcessId,
    network::LOST, observe::Note,
};

/// How many offences are too many, so that the peer is dropped.
const MAX_OFFENCES: u32 = 8;
/// How many times a liar may send a host everything that exists. Packets that the network duplicates count twice.
const MAX_FULL_COPIES: usize = 4;
/// How many useless bytes a liar may send each time that a host gives it a new chance.
const MAX_INVENTED_BYTES: usize = 3 * 1024 * 1024;
/// To how many neighbours a host sends gossip at once.
const GOSSIP_FANOUT: usize = 6;
/// How many inputs wait for a task that is down. Further ones are dropped.
const MAILBOX_CAPACITY: usize = 64;
/// What the transport adds to a packet: a stream, its protocol's name, encryption.
const FRAMING_BYTES: usize = 100;
/// Rough sizes of the parts of sync packets.
const HEADER_BYTES: usize = 64;
const SMALL_PACKET_BYTES: usize = 128;
const TREE_NODE_BYTES: usize = 200;
const FETCH_ITEM_BYTES: usize = 120;

impl World {
    /// Tells a host's replica what happened, and does what it asks for.
    pub fn input(&mut self, host: usize, input: Input) {
        let clock = self.hosts[host].clock(self.now);
        let Some(process) = &mut self.hosts[host].process else { return };
        let Some(replica) = &mut process.replica else { return self.input_without_task(host, input) };
        self.steps += 1;
        let is_say = matches!(input, Input::Say { .. });
        let outputs = replica.handle(clock, input);
        for output in outputs {
            self.output(host, output, is_say);
        }
        self.check_delivered(host);
        self.schedule_tick(host);
    }

    /// Keeps an input until the supervisor restarts the task. If the user has left the room, requests are refused instead.
    fn input_without_task(&mut self, host: usize, input: Input) {
        let me = self.hosts[host].process_id();
        let clock = self.hosts[host].clock(self.now);
        let Some(process) = &mut self.hosts[host].process else { return };
        if process.has_left_room {
            if let Input::Asked { ticket, request, .. } = input {
                self.answer(me, ticket, unknown_room(&request, clock.wall_ms));
            }
        } else if process.mailbox.len() < MAILBOX_CAPACITY && !process.failed {
            process.mailbox.push_back(input);
        }
    }

    /// Tells a replica which of its peers are connected to all its other peers. Unlike a node, this does so in small rooms,
    /// too, because most runs have few hosts.
    fn set_crowd(&mut self, host: usize) {
        let Some(own) = &self.hosts[host].process else { return };
        let reaches_all = |peer: usize| {
            let Some(process) = &self.hosts[peer].process else { return false };
            own.connected.keys().all(|other| *other == peer || process.connected.contains_key(other))
        };
        let crowd: Vec<Peer> = own.neighbours().filter(|other| reaches_all(other.host)).map(ProcessId::peer).collect();
        if let Some(replica) = self.hosts[host].replica_mut() {
            replica.set_crowd(crowd);
        }
    }

    fn schedule_tick(&mut self, host: usize) {
        let now = self.now;
        let Some(process) = &mut self.hosts[host].process else { return };
        let Some(deadline) = process.replica.as_ref().and_then(|replica| replica.next_deadline()) else { return };
        let at = (process.started + deadline).max(now);
        if process.tick_at.is_none_or(|tick| at < tick) {
            process.tick_at = Some(at);
            let process_id = self.hosts[host].process_id();
            self.at(at, SimEvent::Tick { me: process_id });
        }
    }

    pub fn tick(&mut self, me: ProcessId) {
        if !self.runs(me) {
            return;
        }
        let now = self.now;
        let Some(process) = &mut self.hosts[me.host].process else { return };
        // Events cannot be cancelled, so a tick that was replaced by an earlier one is ignored here.
        if process.tick_at != Some(now) {
            return;
        }
        process.tick_at = None;
        let due = process.replica.as_ref().and_then(|replica| replica.next_deadline());
        if due.is_some_and(|due| process.started + due <= now) {
            self.set_crowd(me.host);
            self.input(me.host, Input::Tick);
        } else {
            self.schedule_tick(me.host);
        }
    }

    /// Does what a replica asks for. `is_say` tells that the output results from [`Input::Say`].
    fn output(&mut self, host: usize, output: Output, is_say: bool) {
        let me = self.hosts[host].process_id();
        match output {
            Output::Ask { peer, id, request } => self.ask(me, &peer, id, request),
            Output::Answer { ticket, response } => self.answer(me, ticket, response),
            Output::Read { id, keys, max_bytes } => self.read(me, id, &keys, max_bytes),
            Output::Commit { number, commit } => self.commit(host, number, commit, is_say),
            Output::Publish { frame } => {
                if self.hosts[host].liar.is_none() {
                    self.demand_on_disk(host, &frame);
                }
                self.spread(me, None, Arc::new(SimFrame::new(frame)));
            }
            Output::Said { messages, error, .. } => {
                self.note(|| Note::Acknowledged(messages.clone()));
                let is_on_disk = self.are_on_disk(host, &messages);
                self.demand(is_on_disk, || format!("h{host} acknowledged what is not on its disk"));
                self.demand(error.is_none(), || format!("h{host} could not say something: {error:?}"));
            }
            // `on_gossip` has acted on it.
            Output::Verdict { .. } => {}
            Output::Stored { messages, .. } => {
                let is_on_disk = self.are_on_disk(host, &messages);
                self.demand(is_on_disk, || format!("h{host} showed what is not on its disk"));
            }
            Output::Entered { .. } | Output::Imported { .. } => {}
            Output::Receipt { author, through } => self.check_receipt(host, author, through),
            Output::Holds { author, keys } => self.check_holds(host, author, &keys),
            Output::Synced { peer, received, sent, .. } => {
                if let Some(process) = ProcessId::of(&peer) {
                    self.note(|| Note::Synced { host, peer: process.host, received, sent });
                }
                let name = self.name_of(&peer);
                self.trace.tell(self.now, || format!("h{host} and {name} are in sync: {received} came, {sent} went"));
            }
            Output::Offence { peer, why } => self.count_offence(host, &peer, why),
        }
    }

    /// Hands a commit to a host's disk. `is_say` tells that the host's own user has written its messages.
    fn commit(&mut self, host: usize, number: u64, commit: Commit, is_say: bool) {
        let now = self.now;
        let takes = if now < self.hosts[host].slow_until {
            self.random.time_up_to(Duration::from_secs(8))
        } else if self.repaired {
            Duration::from_millis(1)
        } else {
            self.plan.hosts[host].disk
        };
        if is_say {
            self.record_signed(host, &commit.messages);
        }

        let writing = Writing { number, task: self.hosts[host].tasks_started, said: is_say, commit };
        let safe_at = self.hosts[host].disk.submit(now, takes, writing);
        if safe_at - now > Duration::from_secs(1) {
            self.hits.hit(Fault::SlowDisk);
        }
        let power_cuts = self.power_cuts[host];
        self.at(safe_at, SimEvent::Written { host, power_cuts });
    }

    fn record_signed(&mut self, host: usize, messages: &[Message]) {
        self.note(|| Note::Signed(messages.to_vec()));
        self.ledger.bytes += messages.iter().map(|message| message.bytes().len()).sum::<usize>();
        if self.hosts[host].liar.is_none() {
            self.ledger.signed.extend(messages.iter().map(Message::key));
            self.check_dates(host, messages);
        }
    }

    fn are_on_disk(&self, host: usize, messages: &[Message]) -> bool {
        messages.iter().all(|message| self.hosts[host].has_on_disk(&message.key()))
    }

    /// Demands that nobody drags a room's clock along. What a correct author writes must be dated by the clocks of
    /// correct hosts, unless most of the clocks that it can see belong to liars.
    fn check_dates(&mut self, host: usize, messages: &[Message]) {
        if self.is_outvoted_by_liars(host) {
            return;
        }
        let latest =
            self.hosts.iter().filter(|host| host.liar.is_none()).map(|host| host.clock(self.now).wall_ms).max();
        let limit = latest.unwrap_or(0) + FUTURE_LIMIT_MS;
        let dragged = messages.iter().find(|message| message.time().millis() > limit).map(Message::time);
        // A clock that was set may once have shown such a time, so then nothing is demanded.
        let clocks_set = self.hits.of(Fault::ClockSet) > 0;
        self.demand(dragged.is_none() || clocks_set, || format!("h{host} was made to write at {dragged:?}"));
    }

    /// Returns whether most of the clocks that a host knows, its own included, belong to liars.
    fn is_outvoted_by_liars(&self, host: usize) -> bool {
        let Some(replica) = self.hosts[host].replica() else { return false };
        let now = self.hosts[host].clock(self.now);
        let mut honest = 1;
        let mut lying = 0;
        for (peer, _) in replica.peers() {
            if replica.clock_offset_ms(now, peer).is_none() {
                continue;
            }
            let is_liar = ProcessId::of(peer).is_some_and(|process| self.hosts[process.host].liar.is_some());
            if is_liar {
                lying += 1;
            } else {
                honest += 1;
            }
        }
        lying > honest
    }

    pub(crate) fn name_of(&self, peer: &Peer) -> String {
        match ProcessId::of(peer) {
            Some(process) => self.hosts[process.host].name(),
            None => "nobody".to_owned(),
        }
    }

    /// Demands that what a correct host writes is on its disk before any peer gets it. (For sync, `read` demands
    /// the same.)
    fn demand_on_disk(&mut self, host: usize, bytes: &[u8]) {
        let is_on_disk = Message::decode_all(bytes).is_ok_and(|messages| self.are_on_disk(host, &messages));
        self.demand(is_on_disk, || format!("h{host}: what is not on its disk was spread by gossip"));
    }

    fn ask(&mut self, me: ProcessId, peer: &Peer, id: u64, request: Request) {
        let Some(there) = ProcessId::of(peer) else { return };
        let request = match &mut self.hosts[me.host].liar {
            Some(liar) => liar.twist_request(request, &mut self.hits),
            None => request,
        };
        if matches!(request, Request::Hello(_))
            && let Some(process) = &mut self.hosts[me.host].process
        {
            process.hellos += 1;
        }
        self.trace.tell(self.now, || format!("{} asks {}: {}", me.host, there.host, brief_request(&request)));
        if !self.hosts[me.host].is_connected_to(there) || !self.switches.anti_entropy {
            return self.after(Duration::from_millis(1), SimEvent::Unanswered { me, peer: there, id });
        }
        let arrivals =
            self.network.send(self.now, (me.host, there.host), FRAMING_BYTES + request_bytes(&request), &mut self.hits);
        if arrivals == LOST {
            return self.after(REQUEST_TIME, SimEvent::Unanswered { me, peer: there, id });
        }
        for at in arrivals.into_iter().flatten() {
            let ticket = self.next_ticket();
            self.calls.insert(ticket, Call { asker: me, answerer: there, id });
            let packet = SimPacket::Request { ticket, request: request.clone() };
            self.at(at, SimEvent::Arrive { from: me, to: there, packet });
        }
    }

    fn answer(&mut self, me: ProcessId, ticket: u64, response: Response) {
        let Some(call) = self.calls.remove(&ticket) else { return };
        if call.answerer != me {
            return;
        }
        let its_time = Timestamp::from_millis(self.hosts[me.host].clock(self.now).wall_ms);
        let response = match &mut self.hosts[me.host].liar {
            Some(liar) => liar.twist_response(response, its_time, &mut self.hits),
            None => Some((response, Duration::ZERO)),
        };
        let Some((response, delay)) = response else {
            return self.after(REQUEST_TIME, call.timeout());
        };
        // A liar delays an answer only to put a new message into it. The replicas must then converge anew.
        let has_new_message = delay > Duration::ZERO;
        if has_new_message && self.repaired {
            self.restart_hello_count();
        }
        self.trace.tell(self.now, || format!("{} answers {}: {}", me.host, call.asker.host, brief_response(&response)));
        let arrivals = self.network.send(
            self.now,
            (me.host, call.asker.host),
            FRAMING_BYTES + response_bytes(&response),
            &mut self.hits,
        );
        if arrivals == LOST {
            return self.after(REQUEST_TIME, call.timeout());
        }
        for at in arrivals.into_iter().flatten() {
            let packet = SimPacket::Response { id: call.id, response: response.clone() };
            self.at(at + delay, SimEvent::Arrive { from: me, to: call.asker, packet });
        }
    }

    fn read(&mut self, me: ProcessId, id: u64, keys: &[Key], max_bytes: usize) {
        let host = &self.hosts[me.host];
        let mut left = max_bytes;
        let mut bodies = Vec::new();
        let mut is_on_disk = true;
        for (n, key) in keys.iter().enumerate() {
            let Some(body) = host.disk.durable.bodies.get(key) else {
                is_on_disk = false;
                break;
            };
            // The first message is read even if it exceeds the budget.
            if n > 0 && body.len() > left {
                break;
            }
            left = left.saturating_sub(body.len());
            bodies.push((*key, body.clone()));
        }
        let task = host.tasks_started;
        let slow = self.now < host.slow_until;
        self.demand(is_on_disk, || format!("h{} wants to read what is not on its disk", me.host));
        let takes = if slow { self.random.time_up_to(Duration::from_secs(2)) } else { Duration::from_micros(200) };
        self.after(takes, SimEvent::Read { me, task, input: Input::Read { id, bodies } });
    }

    /// Finishes a host's oldest commit, unless the power was cut since it was submitted.
    pub fn on_written(&mut self, host: usize, power_cuts: u32) {
        if self.power_cuts[host] != power_cuts {
            return;
        }
        let own = distchat_crdt::Signer::author(&self.hosts[host].author);
        let Some(writing) = self.hosts[host].disk.finish(own) else { return };
        // Own messages count as acknowledged once they are on disk, even if their task has crashed meanwhile.
        if writing.said {
            let keys: Vec<_> = writing.commit.messages.iter().map(Message::key).collect();
            if self.hosts[host].liar.is_none() && !self.hosts[host].left {
                self.ledger.acknowledged.extend(&keys);
            }
            if let Some(process) = &mut self.hosts[host].process {
                process.said.extend(keys);
            }
        }
        if self.hosts[host].process.is_some() && self.hosts[host].tasks_started == writing.task {
            self.input(host, Input::Committed { through: writing.number });
        }
    }

    pub(crate) fn arrive(&mut self, from: ProcessId, to: ProcessId, packet: SimPacket) {
        let is_deliverable = self.runs(to) && self.hosts[to.host].is_connected_to(from);
        if !is_deliverable {
            // A lost response needs no timeout: its receiver is gone, or has been told that the peer is.
            if let SimPacket::Request { ticket, .. } = packet {
                self.time_out(ticket);
            }
            return;
        }
        let peer = from.peer();
        if self.hosts[from.host].liar.is_some() && self.hosts[to.host].liar.is_none() {
            self.charge_liar(from.host, to.host, packet_bytes(&packet));
        }
        match packet {
            SimPacket::Frame(frame) => {
                let Some(process) = &mut self.hosts[to.host].process else { return };
                let is_new = process.heard.insert(frame.hash);
                // The transport recognises most repetitions, but not all.
                if is_new || self.random.chance(0.1) {
                    self.on_gossip(to, peer, frame);
                }
            }
            SimPacket::Request { ticket, request } => self.input(to.host, Input::Asked { peer, ticket, request }),
            SimPacket::Response { id, response } => {
                self.input(to.host, Input::Answered { peer, id, response: Some(response) });
            }
        }
    }

    /// Counts the bytes that a liar has sent to a correct host, and demands that they stay bounded.
    fn charge_liar(&mut self, liar: usize, victim: usize, bytes: usize) {
        let total = self.costs.entry((victim, liar)).or_default();
        *total += bytes;
        let cost = *total;

        // A victim gives a liar a new chance every minute, on every connection, and after every restart of its task.
        let minutes = self.now.as_secs() as usize / 60;
        let meetings = self.meetings.get(&(victim, liar)).copied().unwrap_or(0);
        let restarts = self.hosts[victim].tasks_started as usize - 1;
        let chances = minutes + meetings + restarts;
        let limit = MAX_FULL_COPIES * self.ledger.bytes + chances * MAX_INVENTED_BYTES;
        self.demand(cost <= limit, || format!("liar{liar} cost h{victim} {cost} bytes, more than {limit}"));
    }

    /// Like [`Self::input`], for a gossip frame. An accepted frame is passed on, and no frame waits for a task that is down.
    fn on_gossip(&mut self, me: ProcessId, peer: Peer, frame: Arc<SimFrame>) {
        let clock = self.hosts[me.host].clock(self.now);
        let Some(replica) = self.hosts[me.host].replica_mut() else {
            return;
        };
        self.steps += 1;
        // The verdict comes at once, so it needs no ticket to find its frame.
        let input = Input::Frame { peer: peer.clone(), ticket: 0, bytes: frame.bytes.clone() };
        let outputs = replica.handle(clock, input);
        for output in outputs {
            if let Output::Verdict { verdict, .. } = output {
                self.note(|| Note::Judged { host: me.host, frame: frame.hash, verdict });
            }
            if matches!(output, Output::Verdict { verdict: Verdict::Accept, .. }) {
                self.spread(me, ProcessId::of(&peer), frame.clone());
            }
            let is_say = false;
            self.output(me.host, output, is_say);
        }
        self.schedule_tick(me.host);
    }

    /// Sends a frame to some neighbours.
    pub fn spread(&mut self, me: ProcessId, except: Option<ProcessId>, frame: Arc<SimFrame>) {
        let Some(process) = &mut self.hosts[me.host].process else { return };
        process.heard.insert(frame.hash);
        if !self.switches.gossip {
            return;
        }
        let mut neighbours: Vec<ProcessId> = process.neighbours().filter(|other| Some(*other) != except).collect();
        if neighbours.len() > GOSSIP_FANOUT {
            self.random.shuffle(&mut neighbours);
            neighbours.truncate(GOSSIP_FANOUT);
        }
        for to in neighbours {
            self.send_frame(me, to, &frame);
        }
    }

    pub(crate) fn send_frame(&mut self, me: ProcessId, to: ProcessId, frame: &Arc<SimFrame>) {
        let arrivals =
            self.network.send(self.now, (me.host, to.host), FRAMING_BYTES + frame.bytes.len(), &mut self.hits);
        for at in arrivals.into_iter().flatten() {
            self.at(at, SimEvent::Arrive { from: me, to, packet: SimPacket::Frame(frame.clone()) });
        }
    }

    /// Ends a request that has reached nobody. The asker learns that later.
    pub(super) fn time_out(&mut self, ticket: u64) {
        if let Some(call) = self.calls.remove(&ticket) {
            self.after(REQUEST_TIME, call.timeout());
        }
    }

    pub fn on_unanswered(&mut self, me: ProcessId, peer: ProcessId, id: u64) {
        if self.runs(me) {
            self.input(me.host, Input::Answered { peer: peer.peer(), id, response: None });
        }
    }

    fn count_offence(&mut self, host: usize, peer: &Peer, why: &'static str) {
        let Some(offender) = ProcessId::of(peer) else { return };
        let name = self.hosts[offender.host].name();
        self.trace.tell(self.now, || format!("h{host} charges {name} with {why}"));
        let honest = self.hosts[host].liar.is_none() && self.hosts[offender.host].liar.is_none();
        self.demand(!honest, || format!("h{host} takes {name} for a liar: {why}"));
        let Some(process) = &mut self.hosts[host].process else { return };
        let offences = process.offences.entry(offender).or_default();
        *offences += 1;
        if *offences < MAX_OFFENCES {
            return;
        }
        let is_newly_dropped = process.dropped.insert(offender.host);
        if is_newly_dropped {
            self.hits.hit(Fault::LiarDropped);
            self.trace.tell(self.now, || format!("h{host} drops {name}"));
            let me = self.hosts[host].process_id();
            self.after(Duration::ZERO, SimEvent::Connected { me, other: offender, up: false });
            self.after(Duration::from_millis(20), SimEvent::Connected { me: offender, other: me, up: false });
        }
    }
}

impl SimFrame {
    pub fn new(bytes: Vec<u8>) -> Self {
        let hash = bytes.chunks(8).fold(bytes.len() as u64, |hash, chunk| {
            let word = chunk.iter().fold(0_u64, |word, byte| word << 8 | u64::from(*byte));
            (hash ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(31)
        });
        Self { bytes, hash }
    }
}

/// Returns how a node answers a request about a room that is not open there.
fn unknown_room(request: &Request, clock: u64) -> Response {
    match request {
        Request::Hello(hello) => {
            let rooms = hello.rooms.iter().map(|_| RoomGreeting::Refused(Refusal::Unknown)).collect();
            Response::Hello(Greeting { clock, rooms: List::cut(rooms) })
        }
        _ => Response::Refused(Refusal::Unknown),
    }
}

/// Returns about how many bytes a packet has on the wire.
fn packet_bytes(packet: &SimPacket) -> usize {
    match packet {
        SimPacket::Frame(frame) => frame.bytes.len(),
        SimPacket::Request { request, .. } => request_bytes(request),
        SimPacket::Response { response, .. } => response_bytes(response),
    }
}

fn request_bytes(request: &Request) -> usize {
    match request {
        Request::Offer(offer) => HEADER_BYTES + offer.messages.len(),
        Request::Nodes(nodes) => HEADER_BYTES + nodes.items.len() * TREE_NODE_BYTES,
        Request::Fetch(fetch) => HEADER_BYTES + fetch.items.len() * FETCH_ITEM_BYTES,
        _ => SMALL_PACKET_BYTES,
    }
}

fn response_bytes(response: &Response) -> usize {
    let tail = |room: &RoomGreeting| match room {
        RoomGreeting::Differs(difference) => difference.tail.as_ref().map_or(0, |tail| tail.messages.len()),
        _ => 0,
    };
    match response {
        Response::Hello(greeting) => SMALL_PACKET_BYTES + greeting.rooms.iter().map(tail).sum::<usize>(),
        Response::Page(page) => HEADER_BYTES + page.messages.len(),
        Response::Nodes(nodes) => HEADER_BYTES + nodes.summaries.len() * TREE_NODE_BYTES,
        _ => SMALL_PACKET_BYTES,
    }
}

fn brief_request(request: &Request) -> String {
    match request {
        Request::Enter(_) => "may I enter?".to_owned(),
        Request::Hello(hello) => {
            let counts: Vec<u64> = hello.rooms.iter().map(|room| room.count).collect();
            format!("hello, I have {counts:?}")
        }
        Request::Nodes(nodes) => format!("where do we differ? ({} regions)", nodes.items.len()),
        Request::Fetch(fetch) => format!("send me {} ranges", fetch.items.len()),
        Request::Offer(offer) => format!("take these {} bytes", offer.messages.len()),
        Request::Have(have) => format!("have you these {}?", have.keys.len()),
    }
}

fn brief_response(response: &Response) -> String {
    match response {
        Response::Entered(_) => "enter".to_owned(),
        Response::Hello(greeting) => format!("{:?}", &*greeting.rooms),
        Response::Nodes(nodes) => format!("{} summaries", nodes.summaries.len()),
        Response::Page(page) => format!("{} bytes, {} ranges done", page.messages.len(), page.done),
        Response::Offered(new) => format!("{new} of them were new"),
        Response::Have(_) => "these".to_owned(),
        Response::Refused(why) => format!("no: {why:?}"),
    }
}
