//! The world of one run: its time, the events to come, and the loop that lets them happen.
//!
//! The lessons run in it, and so does the simulator in `tests/simulator`.
//!
//! A *host* is a simulated computer. A *correct* host follows the protocol, and a *liar* breaks it on purpose. The *weather*
//! is how the network loses, repeats and delays packets. At the *repair* the faults of network and hosts end, and the
//! replicas must then converge. To *demand* something is to check an invariant.

mod act;
pub mod cheap;
pub mod disk;
mod draw;
mod drive;
pub mod faults;
pub(crate) mod forge;
pub mod host;
mod liar;
pub mod link;
mod network;
pub mod observe;
pub mod plan;
pub mod random;
mod receipts;
pub mod trace;

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, BinaryHeap},
    sync::Arc,
    time::Duration,
};

use distchat_crdt::{
    Key,
    sync::{Input, Request, Response},
};

use self::{
    faults::Hits,
    host::{ProcessId, SimHost},
    liar::Liar,
    network::SimNetwork,
    observe::{Note, Switches},
    plan::RunPlan,
    random::{FIRST_LIAR_STREAM, NETWORK_STREAM, Random, WORLD_STREAM},
    trace::Trace,
};

/// How long after a request or its answer is lost the asker is told. An answer that is only slow does not time out here.
const REQUEST_TIME: Duration = Duration::from_secs(10);

/// Something that is going to happen. `me` is the process to which it happens.
pub enum SimEvent {
    /// A packet arrives, if both processes are still the same.
    Arrive { from: ProcessId, to: ProcessId, packet: SimPacket },
    /// A process learns that it is connected to another, or that it no longer is.
    Connected { me: ProcessId, other: ProcessId, up: bool },
    /// The transport gives up on a request.
    Unanswered { me: ProcessId, peer: ProcessId, id: u64 },
    /// The oldest commit on its way is on disk, unless the host's count of power cuts has changed since.
    Written { host: usize, power_cuts: u32 },
    /// Data has been read for a task, which is named by its host's count of started tasks.
    Read { me: ProcessId, task: u32, input: Input },
    /// A replica's deadline.
    Tick { me: ProcessId },
    /// The plan's action with this index.
    Act(usize),
    /// A host's power is back.
    PowerOn(usize),
    /// A crashed task is started again.
    TaskOn { me: ProcessId, by_hand: bool },
    /// Two hosts try to connect.
    TryConnect(usize, usize),
    /// A liar does something of its own accord.
    Mischief(usize),
}

/// What hosts send to each other. `ticket` is a key of [`World::calls`], and `id` is the asker's number for its request.
#[derive(Clone)]
pub enum SimPacket {
    Frame(Arc<SimFrame>),
    Request { ticket: u64, request: Request },
    Response { id: u64, response: Response },
}

/// A gossip frame, with the hash by which it is recognised.
pub struct SimFrame {
    pub bytes: Vec<u8>,
    pub hash: u64,
}

/// A request that waits for its answer.
pub struct Call {
    pub(crate) asker: ProcessId,
    pub(crate) answerer: ProcessId,
    pub id: u64,
}

impl Call {
    /// Returns the event that tells the asker that no answer will come.
    fn timeout(&self) -> SimEvent {
        SimEvent::Unanswered { me: self.asker, peer: self.answerer, id: self.id }
    }
}

/// What was written during a run, for the checks at its end.
#[derive(Default)]
pub struct Ledger {
    /// Everything that correct authors ever signed.
    pub signed: BTreeSet<Key>,
    /// Everything that an author was told is on disk.
    pub acknowledged: BTreeSet<Key>,
    /// How many bytes all messages in the world have, including those of liars.
    pub bytes: usize,
}

pub struct World {
    pub plan: RunPlan,
    pub now: Duration,
    /// The time and the number of each event to come, the earliest first.
    queue: BinaryHeap<Reverse<(Duration, u64)>>,
    events: BTreeMap<u64, SimEvent>,
    /// The last number that was given to an event or a ticket.
    last_number: u64,
    pub hosts: Vec<SimHost>,
    /// How often each host has lost power, and with it the unfinished commits.
    pub power_cuts: Vec<u32>,
    pub network: SimNetwork,
    pub random: Random,
    /// The open requests, by ticket.
    pub calls: BTreeMap<u64, Call>,
    pub ledger: Ledger,
    /// How often each fault has had an effect.
    pub hits: Hits,
    pub trace: Trace,
    /// What has happened since an observer last took this. `None` if nobody observes.
    pub notes: Option<Vec<Note>>,
    pub(crate) switches: Switches,
    /// Whether all faults have ended, so that the replicas must now converge.
    pub repaired: bool,
    /// How many bytes each liar has sent to each correct host, by `(victim, liar)`.
    pub costs: BTreeMap<(usize, usize), usize>,
    /// How often each host was connected to each other one.
    pub meetings: BTreeMap<(usize, usize), usize>,
    /// How many hellos each host had sent at the last [`Self::restart_hello_count`].
    pub uncounted_hellos: Vec<u64>,
    /// How many inputs the replicas have handled.
    pub steps: u64,
    /// When virtual time begins, for real code that needs an `Instant`.
    pub(crate) start_instant: tokio::time::Instant,
    /// The first invariant that was broken.
    pub(crate) broken: Option<String>,
}

impl World {
    pub fn new(plan: RunPlan, trace: Trace) -> Self {
        let hosts: Vec<SimHost> = plan
            .hosts
            .iter()
            .enumerate()
            .map(|(n, host)| {
                let liar = host.liar.then(|| Liar::new(n, Random::new(plan.seed, FIRST_LIAR_STREAM + n as u64)));
                SimHost::new(n, host, liar)
            })
            .collect();
        let network = SimNetwork::new(plan.weather, &plan.links, Random::new(plan.seed, NETWORK_STREAM));
        Self {
            now: Duration::ZERO,
            queue: BinaryHeap::new(),
            events: BTreeMap::new(),
            last_number: 0,
            power_cuts: vec![0; hosts.len()],
            hosts,
            network,
            random: Random::new(plan.seed, WORLD_STREAM),
            calls: BTreeMap::new(),
            ledger: Ledger::default(),
            hits: Hits::default(),
            trace,
            notes: None,
            switches: Switches { gossip: true, anti_entropy: true },
            repaired: false,
            costs: BTreeMap::new(),
            meetings: BTreeMap::new(),
            uncounted_hellos: Vec::new(),
            steps: 0,
            start_instant: tokio::time::Instant::now(),
            broken: None,
            plan,
        }
    }

    /// Starts the hosts that are present, and schedules the plan's actions.
    pub fn begin(&mut self) {
        for host in 0..self.hosts.len() {
            if self.hosts[host].has_joined {
                self.power_on(host);
            }
            if self.hosts[host].liar.is_some() {
                self.after(Duration::from_secs(1), SimEvent::Mischief(host));
            }
        }
        for n in 0..self.plan.actions.len() {
            let (at, _) = self.plan.actions[n];
            self.at(at, SimEvent::Act(n));
        }
    }

    /// Starts anew the count of the hellos that the replicas need to converge. That happens at the repair, and whenever a liar
    /// writes a new message after it.
    pub fn restart_hello_count(&mut self) {
        self.uncounted_hellos = self.hosts.iter().map(hellos).collect();
    }

    /// Returns the hosts that tell the truth and have not left.
    pub fn correct(&self) -> impl Iterator<Item = &SimHost> {
        self.hosts.iter().filter(|host| host.liar.is_none() && !host.left)
    }

    /// Handles the events up to `end`, but stops at a broken invariant. Another call goes on from there.
    pub fn run_until(&mut self, end: Duration) -> Result<(), String> {
        while let Some(Reverse((at, number))) = self.queue.peek().copied() {
            if at > end {
                break;
            }
            self.queue.pop();
            self.now = self.now.max(at);
            if let Some(event) = self.events.remove(&number) {
                self.happen(event);
            }
            if let Some(broken) = self.broken.take() {
                return Err(broken);
            }
        }
        self.now = end;
        Ok(())
    }

    /// Schedules an event.
    pub fn at(&mut self, at: Duration, event: SimEvent) {
        self.last_number += 1;
        if let SimEvent::Arrive { from, to, packet } = &event {
            let number = self.last_number;
            self.note(|| Note::Sent { number, from: from.host, to: to.host, arrives: at, packet: packet.clone() });
        }
        self.queue.push(Reverse((at, self.last_number)));
        self.events.insert(self.last_number, event);
    }

    pub(crate) fn after(&mut self, wait: Duration, event: SimEvent) {
        self.at(self.now + wait, event);
    }

    /// Returns a new number, which a replica repeats in its answer to an input.
    pub(crate) fn next_ticket(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    /// Records `what` as a broken invariant, unless the condition `holds`. Only the first one is kept.
    pub(crate) fn demand(&mut self, holds: bool, what: impl FnOnce() -> String) {
        if !holds && self.broken.is_none() {
            self.broken = Some(what());
        }
    }

    /// Returns whether this process is still running.
    pub fn runs(&self, process: ProcessId) -> bool {
        let host = &self.hosts[process.host];
        host.incarnation == process.incarnation && host.process.is_some()
    }

    fn happen(&mut self, event: SimEvent) {
        match event {
            SimEvent::Arrive { from, to, packet } => self.arrive(from, to, packet),
            SimEvent::Connected { me, other, up } => self.on_connection_change(me, other, up),
            SimEvent::Unanswered { me, peer, id } => self.on_unanswered(me, peer, id),
            SimEvent::Written { host, power_cuts } => self.on_written(host, power_cuts),
            SimEvent::Read { me, task, input } => {
                let is_same_task = self.runs(me) && self.hosts[me.host].tasks_started == task;
                if is_same_task {
                    self.input(me.host, input);
                }
            }
            SimEvent::Tick { me } => self.tick(me),
            SimEvent::Act(n) => {
                if !self.repaired {
                    let (_, action) = self.plan.actions[n].clone();
                    self.act(action);
                }
            }
            SimEvent::PowerOn(host) => {
                if self.hosts[host].takes_part() && self.hosts[host].process.is_none() {
                    self.power_on(host);
                }
            }
            SimEvent::TaskOn { me, by_hand } => self.restart_task(me, by_hand),
            SimEvent::TryConnect(a, b) => self.try_connect(a, b),
            SimEvent::Mischief(host) => self.mischief(host),
        }
    }
}

/// Returns how many hellos a host's process has sent. A hello begins a session of anti-entropy.
pub fn hellos(host: &SimHost) -> u64 {
    host.process.as_ref().map_or(0, |process| process.hellos)
}
