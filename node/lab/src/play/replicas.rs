//! The CRDT design: the real replicas, in the simulator's world.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use distchat_crdt::sync::{Input, Verdict};
use distchat_crdt::{Draft, Key, Message, MessageId, Signer, Timestamp, kind};

use super::recording::{Conditions, Flight, Node, NodeState, Payload, Recording, Transcript};
use super::{LATENCY_MS, Model, history};
use crate::script::{FIRST_NODES, NAMES, Script};
use crate::world::forge::Unsigned;
use crate::world::host::{START_MS, SimHost, room_id};
use crate::world::observe::{Note, Switches};
use crate::world::plan::{HostPlan, NetworkFaults, PlannedAction, RunPlan};
use crate::world::trace::Trace;
use crate::world::{SimFrame, World};

/// The nodes meet before the recording begins.
const WARM_UP_MS: u64 = 15_000;
/// What a right clock shows when the recording begins.
pub(crate) const ORIGIN_MS: u64 = START_MS + WARM_UP_MS;
/// Slow enough to pull the power meanwhile.
const COMMIT_TIME: Duration = Duration::from_millis(40);

pub(super) struct Replicas {
    world: World,
    /// Each message's index in [`Recording::posts`].
    posts: BTreeMap<MessageId, usize>,
    /// The hashes of forged frames.
    forgeries: BTreeSet<u64>,
}

/// A few counts that tell whether a node has changed. They are cheaper to compare than its transcript.
#[derive(PartialEq)]
struct HostOutline {
    tasks_started: u32,
    pending_writes: usize,
    messages: usize,
}

impl Replicas {
    pub(super) fn new(script: &Script, recording: &mut Recording) -> Self {
        let host = |n| HostPlan { present: n < FIRST_NODES, clock_ms: 0, drift: 0, disk: COMMIT_TIME, liar: false };
        let plan = RunPlan {
            seed: script.seed.into(),
            hosts: (0..NAMES.len()).map(host).collect(),
            edges: (0..NAMES.len()).flat_map(|b| (0..b).map(move |a| (a, b))).collect(),
            weather: NetworkFaults { latency: Duration::from_millis(LATENCY_MS), ..NetworkFaults::FAIR },
            links: BTreeMap::new(),
            actions: Vec::new(),
            // Faults never end by themselves here: the learner ends them.
            repair: Duration::MAX,
        };
        let mut world = World::new(plan, Trace::silent());
        if script.lesson.has_history {
            for (node, host) in world.hosts.iter_mut().enumerate().take(FIRST_NODES) {
                host.disk.durable = history::disk(node).clone();
            }
        }
        for (from, to) in &recording.conditions.cuts {
            world.network.cut(*from, *to);
        }
        world.begin();
        let mut replicas = Self { world, posts: BTreeMap::new(), forgeries: BTreeSet::new() };
        // Run the warm-up.
        replicas.advance(recording);
        replicas
    }

    fn record(&mut self, note: Note, recording: &mut Recording) {
        match note {
            Note::Sent { number, from, to, arrives, packet } => {
                let sent = recording.now;
                let arrives = recording_ms(arrives);
                let payload = Payload::Real(number, packet);
                recording.flights.push(Flight { from, to, sent, arrives, dropped: None, payload });
            }
            Note::Signed(messages) => {
                for message in messages {
                    self.attach_to_last_post(message, recording);
                }
            }
            Note::Acknowledged(messages) => {
                for post in messages.iter().filter_map(|message| self.posts.get(&message.id())) {
                    recording.acknowledge(*post);
                    recording.tell(format!("“{}” is acknowledged", recording.posts[*post].text));
                }
            }
            Note::Judged { host, frame, verdict } if self.forgeries.contains(&frame) => {
                let verb = if verdict == Verdict::Accept { "accepts" } else { "refuses" };
                recording.tell(format!("{} {verb} the forged message", NAMES[host]));
            }
            Note::Synced { host, peer, received, sent } if received + sent > 0 => {
                recording.tell(format!("{} has synced with {}: got {received}, gave {sent}", NAMES[host], NAMES[peer]));
            }
            Note::Restarted { host, by_hand } => {
                let who =
                    if by_hand { "The supervisor had given up. In place of a user, the lab" } else { "The supervisor" };
                recording.tell(format!("{who} restarts {}'s task from the disk", NAMES[host]));
            }
            Note::Judged { .. } | Note::Synced { .. } => {}
        }
    }

    /// A replica signs at once, so a new message is always that of the last post.
    fn attach_to_last_post(&mut self, message: Message, recording: &mut Recording) {
        let post = recording.posts.len() - 1;
        self.posts.insert(message.id(), post);
        recording.posts[post].message = Some(message);
    }

    /// Rewrites the victim's first message that the forger has, or else makes one up.
    fn forge(&mut self, node: usize, post: usize, recording: &mut Recording) {
        let post = &recording.posts[post];
        let host = &self.world.hosts[node];
        let mut known_posts = post.known_posts.iter().map(|index| &recording.posts[*index]);
        let genuine = known_posts.find(|known| known.author == post.author).and_then(|known| known.message.as_ref());
        let draft = Draft {
            room: room_id(),
            seq: genuine.map_or(0, Message::seq),
            time: genuine.map_or(Timestamp::from_millis(host.clock(self.world.now).wall_ms), Message::time),
            prev: genuine.and_then(Message::prev),
            seen: Vec::new(),
            kind: kind::TEXT,
            body: post.text.clone().into_bytes(),
        };
        match draft.sign(&Unsigned(self.world.hosts[post.author].author.author())) {
            Ok(message) if self.posts.contains_key(&message.id()) => {
                recording.tell("Nothing happens: this very message exists already".to_owned());
            }
            Ok(message) => {
                let frame = SimFrame::new(message.bytes().to_vec());
                self.forgeries.insert(frame.hash);
                self.world.spread(host.process_id(), None, Arc::new(frame));
                self.attach_to_last_post(message, recording);
            }
            Err(error) => recording.tell(format!("Nothing happens: {error}")),
        }
    }

    fn outline(&self) -> Vec<HostOutline> {
        let outline = |host: &SimHost| HostOutline {
            tasks_started: host.tasks_started,
            pending_writes: host.disk.backlog(),
            messages: host.disk.durable.bodies.len(),
        };
        self.world.hosts.iter().map(outline).collect()
    }

    /// Gives the world the switches and the clocks that the learner has set.
    fn apply(&mut self, conditions: &Conditions) {
        self.world.switches = Switches { gossip: conditions.gossip, anti_entropy: conditions.anti_entropy };
        for (node, seconds) in conditions.clocks.iter().enumerate() {
            let change = seconds * 1000 - self.world.hosts[node].clock_ms;
            if change != 0 {
                self.world.act(PlannedAction::SetClock(node, change));
            }
        }
    }

    /// Runs the world, and stops early at a broken invariant. The last action may have broken one already.
    fn run_until(&mut self, end: Duration) -> Result<(), String> {
        match self.world.broken.take() {
            Some(broken) => Err(broken),
            None => self.world.run_until(end),
        }
    }
}

/// Returns the first millisecond of the recording that includes this time of the world.
fn recording_ms(time: Duration) -> u64 {
    (time.as_nanos().div_ceil(1_000_000) as u64).saturating_sub(WARM_UP_MS)
}

fn state(host: &SimHost) -> NodeState {
    match &host.process {
        None => NodeState::Off,
        Some(process) if process.failed => NodeState::Failed,
        Some(process) if process.replica.is_none() => NodeState::Crashed,
        Some(_) if host.disk.backlog() > 0 => NodeState::Writing,
        Some(_) => NodeState::Running,
    }
}

impl Model for Replicas {
    fn next_at(&self) -> Option<u64> {
        self.world.next_at().map(recording_ms)
    }

    fn advance(&mut self, recording: &mut Recording) -> bool {
        let outline_before = self.outline();
        let violations_before = recording.violations;
        self.apply(&recording.conditions);

        let end = Duration::from_millis(WARM_UP_MS + recording.now);
        while let Err(broken) = self.run_until(end) {
            recording.violations += 1;
            recording.tell(format!("An invariant is broken: {broken}"));
        }
        // The world takes no notes while `notes` is `None`. That is so until the first call gets here, after the warm-up.
        for note in self.world.notes.replace(Vec::new()).unwrap_or_default() {
            self.record(note, recording);
        }
        self.outline() != outline_before || recording.violations != violations_before
    }

    fn node(&self, node: usize) -> Node {
        let host = &self.world.hosts[node];
        let bodies = &host.disk.durable.bodies;
        let recent = bodies.range(Key::last_of(Timestamp::from_millis(history::END_MS))..);
        let posts: Vec<usize> = recent.filter_map(|(key, _)| self.posts.get(&key.id).copied()).collect();
        let transcript = Transcript { earlier: bodies.len() - posts.len(), posts };
        Node { state: state(host), transcript, fingerprint: host.room().map(|room| room.fingerprint().short()) }
    }

    fn post(&mut self, node: usize, post: usize, recording: &mut Recording) {
        if recording.posts[post].forger.is_some() {
            return self.forge(node, post, recording);
        }
        let ticket = self.world.next_ticket();
        let body = recording.posts[post].text.clone().into_bytes();
        self.world.input(node, Input::Say { ticket, said: vec![(kind::TEXT, body)] });
    }

    fn link_changed(&mut self, a: usize, b: usize, recording: &mut Recording) {
        for (from, to) in [(a, b), (b, a)] {
            self.world.act(if recording.is_linked(a, b) {
                PlannedAction::Mend(from, to)
            } else {
                PlannedAction::Cut(from, to)
            });
            for flight in recording.under_way(from, to) {
                self.drop_packet(flight, recording);
            }
        }
    }

    fn drop_packet(&mut self, flight: usize, recording: &mut Recording) {
        recording.flights[flight].dropped = Some(recording.now);
        if let Payload::Real(number, _) = recording.flights[flight].payload {
            self.world.lose(number);
        }
    }

    fn crash(&mut self, node: usize, recording: &mut Recording) {
        self.world.act(PlannedAction::CrashTask(node));
        if state(&self.world.hosts[node]) == NodeState::Failed {
            recording.tell(format!("{}'s supervisor gives up: the task has crashed too often", NAMES[node]));
        }
    }

    fn power_on(&mut self, node: usize, _: &mut Recording) {
        self.world.power_on(node);
    }

    fn power_off(&mut self, node: usize, recording: &mut Recording) {
        if self.world.hosts[node].disk.backlog() > 0 {
            recording.tell(format!("{}'s disk was in the middle of a write", NAMES[node]));
        }
        self.world.cut_power(node);
    }
}
