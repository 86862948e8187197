//! A model of the original design, an Elixir server process (a GenServer) on each node. It *casts* a post to each connected
//! node: it sends the post, and expects no answer. It appends in the order of arrival, and starts by copying the first node's list.
//! That request is a *call*: the caller waits for the answer.
//!
//! Links are TCP connections: reliable and ordered while they are up, and ended by a cut. Otherwise the model favours the design:
//! it reconnects at once, its supervisor never gives up, and two starting nodes never wait for each other.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use super::recording::{Flight, Node, NodeState, Payload, Recording, Transcript};
use super::{LATENCY_MS, Model, history};
use crate::script::{FIRST_NODES, NAMES, Script};
use crate::world::random::{NETWORK_STREAM, Random};

/// What a dropped packet costs a TCP connection.
const RETRANSMISSION_MS: u64 = 200;

#[derive(Clone, Default)]
enum OriginalServer {
    #[default]
    Off,
    /// Posts wait in the mailbox until the list has come.
    Copying {
        from: usize,
        mailbox: Vec<usize>,
    },
    Running(Transcript),
}

pub(super) struct Original {
    servers: [OriginalServer; NAMES.len()],
    /// The time of arrival and the index of each flight that is under way.
    queue: BTreeSet<(u64, usize)>,
    random: Random,
}

impl Original {
    pub(super) fn new(script: &Script) -> Self {
        let server = |node: usize| {
            if node >= FIRST_NODES {
                return OriginalServer::Off;
            }
            let earlier = if !script.lesson.has_history {
                0
            } else if node == history::LACKING_NODE {
                history::LENGTH - 1
            } else {
                history::LENGTH
            };
            OriginalServer::Running(Transcript { earlier, posts: Vec::new() })
        };
        Self {
            servers: std::array::from_fn(server),
            queue: BTreeSet::new(),
            random: Random::new(script.seed.into(), NETWORK_STREAM),
        }
    }

    fn send(&mut self, from: usize, to: usize, payload: Payload, recording: &mut Recording) {
        self.send_delayed(from, to, payload, 0, recording);
    }

    fn send_delayed(&mut self, from: usize, to: usize, payload: Payload, delay_ms: u64, recording: &mut Recording) {
        let soonest = recording.now + delay_ms + self.random.between(LATENCY_MS / 2, LATENCY_MS);
        // On a TCP connection, no packet overtakes another.
        let ahead = self.flights(recording).filter(|flight| flight.goes(from, to));
        let arrives = ahead.map(|flight| flight.arrives).fold(soonest, u64::max);
        self.queue.insert((arrives, recording.flights.len()));
        recording.flights.push(Flight { from, to, sent: recording.now, arrives, dropped: None, payload });
    }

    /// Returns what is under way, in the order of arrival.
    fn flights<'a>(&'a self, recording: &'a Recording) -> impl Iterator<Item = &'a Flight> {
        self.queue.iter().map(|(_, flight)| &recording.flights[*flight])
    }

    /// Returns the lists under way, each with its receiver. One that was sent arrives even if its sender crashes.
    fn lists<'a>(&'a self, recording: &'a Recording) -> impl Iterator<Item = (usize, &'a Transcript)> {
        self.flights(recording)
            .filter_map(|flight| if let Payload::List(list) = &flight.payload { Some((flight.to, list)) } else { None })
    }

    /// Takes packets off the network, and returns what they held.
    fn lose(&mut self, recording: &mut Recording, is_lost: impl Fn(usize, &Flight) -> bool) -> Vec<Payload> {
        let lost: Vec<_> = self.queue.extract_if(.., |(_, n)| is_lost(*n, &recording.flights[*n])).collect();
        let mut payloads = Vec::new();
        for (_, index) in lost {
            let flight = &mut recording.flights[index];
            flight.dropped = Some(recording.now);
            payloads.push(flight.payload.clone());
        }
        payloads
    }

    /// Ends a server and its call for a list.
    fn stop(&mut self, node: usize, recording: &mut Recording) {
        self.servers[node] = OriginalServer::Off;
        self.lose(recording, |_, flight| match flight.payload {
            Payload::GetList => flight.from == node,
            Payload::List(_) => flight.to == node,
            _ => false,
        });
    }

    fn is_running(&self, node: usize) -> bool {
        matches!(self.servers[node], OriginalServer::Running(_))
    }

    fn start(&mut self, node: usize, recording: &mut Recording) {
        if let Some(from) = (0..NAMES.len()).find(|other| recording.is_linked(node, *other) && self.is_running(*other))
        {
            recording.tell(format!("{} starts, and asks for {}'s list", NAMES[node], NAMES[from]));
            self.servers[node] = OriginalServer::Copying { from, mailbox: Vec::new() };
            self.send(node, from, Payload::GetList, recording);
        } else {
            recording.tell(format!("{} starts alone, with an empty list", NAMES[node]));
            self.servers[node] = OriginalServer::Running(Transcript::default());
        }
    }

    /// A call fails when its server or its link is gone, and the supervisor starts the caller again.
    fn fail_calls(&mut self, recording: &mut Recording) {
        for node in 0..NAMES.len() {
            let OriginalServer::Copying { from, .. } = self.servers[node] else { continue };
            let can_answer = recording.is_linked(node, from) && self.is_running(from);
            let has_answered = self.lists(recording).any(|(to, _)| to == node);
            if !can_answer && !has_answered {
                self.stop(node, recording);
                self.start(node, recording);
            }
        }
    }

    fn arrive(&mut self, flight: usize, recording: &mut Recording) {
        let Flight { from, to, ref payload, .. } = recording.flights[flight];
        match (payload.clone(), self.servers[to].clone()) {
            (Payload::Cast(post), _) => self.post(to, post, recording),
            (Payload::GetList, OriginalServer::Running(list)) => self.send(to, from, Payload::List(list), recording),
            (Payload::List(list), OriginalServer::Copying { mailbox, .. }) => {
                self.servers[to] = OriginalServer::Running(list);
                for post in mailbox {
                    self.post(to, post, recording);
                }
            }
            _ => {}
        }
    }
}

impl Model for Original {
    fn next_at(&self) -> Option<u64> {
        self.queue.first().map(|(at, _)| *at)
    }

    fn advance(&mut self, recording: &mut Recording) -> bool {
        while let Some(&(at, flight)) = self.queue.first()
            && at <= recording.now
        {
            self.queue.pop_first();
            self.arrive(flight, recording);
        }
        // This design has few events, so it is not worth finding out whether a node has changed.
        true
    }

    fn node(&self, node: usize) -> Node {
        let (state, transcript) = match &self.servers[node] {
            OriginalServer::Off => (NodeState::Off, Transcript::default()),
            OriginalServer::Copying { .. } => (NodeState::Copying, Transcript::default()),
            OriginalServer::Running(list) => (NodeState::Running, list.clone()),
        };
        let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(&transcript);
        Node { state, transcript, fingerprint: (state == NodeState::Running).then(|| format!("{:08x}", hash >> 32)) }
    }

    /// Appends a post that was written on this node, or cast to it. In the first case, also casts it to the others.
    fn post(&mut self, node: usize, post: usize, recording: &mut Recording) {
        match &mut self.servers[node] {
            OriginalServer::Off => return,
            OriginalServer::Copying { mailbox, .. } => return mailbox.push(post),
            OriginalServer::Running(list) => list.posts.push(post),
        }
        let forger = recording.posts[post].forger;
        let sender = forger.unwrap_or(recording.posts[post].author);
        if node != sender {
            return;
        }
        if forger.is_none() {
            // A cast promises nothing, so the acknowledgement is that the author sees the message.
            recording.acknowledge(post);
        }
        for to in 0..NAMES.len() {
            if recording.is_linked(node, to) && !matches!(self.servers[to], OriginalServer::Off) {
                self.send(node, to, Payload::Cast(post), recording);
            }
        }
    }

    fn link_changed(&mut self, a: usize, b: usize, recording: &mut Recording) {
        self.lose(recording, |_, flight| flight.goes(a, b) || flight.goes(b, a));
        self.fail_calls(recording);
    }

    fn drop_packet(&mut self, flight: usize, recording: &mut Recording) {
        let Flight { from, to, .. } = recording.flights[flight];
        recording.tell("TCP sends the packet again, and later ones wait behind it".to_owned());
        for payload in self.lose(recording, |n, other| n >= flight && other.goes(from, to)) {
            self.send_delayed(from, to, payload, RETRANSMISSION_MS, recording);
        }
    }

    fn crash(&mut self, node: usize, recording: &mut Recording) {
        self.stop(node, recording);
        self.fail_calls(recording);
        self.start(node, recording);
    }

    fn power_on(&mut self, node: usize, recording: &mut Recording) {
        self.start(node, recording);
    }

    fn power_off(&mut self, node: usize, recording: &mut Recording) {
        self.stop(node, recording);
        self.lose(recording, |_, flight| flight.to == node);
        self.fail_calls(recording);
    }

    fn carries(&self, post: usize, recording: &Recording) -> bool {
        self.servers
            .iter()
            .any(|server| matches!(server, OriginalServer::Copying { mailbox, .. } if mailbox.contains(&post)))
            || self.flights(recording).any(|flight| matches!(flight.payload, Payload::Cast(cast) if cast == post))
            || self.lists(recording).any(|(_, list)| list.posts.contains(&post))
    }

    fn carried_history(&self, recording: &Recording) -> usize {
        self.lists(recording).map(|(_, list)| list.earlier).max().unwrap_or(0)
    }

    /// Lists only grow, so two that differ with all casts appended will always differ.
    fn is_beyond_repair(&self, recording: &Recording) -> bool {
        let mut servers = self.servers.clone();
        for flight in self.flights(recording) {
            if let (Payload::Cast(post), OriginalServer::Running(list)) = (&flight.payload, &mut servers[flight.to]) {
                list.posts.push(*post);
            }
        }
        let mut lists = servers
            .iter()
            .filter_map(|server| if let OriginalServer::Running(list) = server { Some(list) } else { None });
        lists.next().is_some_and(|first| lists.any(|list| list != first))
    }
}
