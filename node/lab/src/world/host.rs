//! A host: a disk, a clock, an author, and a process that may or may not run.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
    time::Duration,
};

use distchat_crdt::{
    Key, Room, RoomId, RoomName, Signer,
    clock::Now,
    sync::{Input, Peer, Replica, ReplicaConfig},
};
use distchat_node::restart::Intensity;

use super::{
    cheap::{Author, Cheap},
    disk::{Durable, SimDisk},
    liar::Liar,
    plan::HostPlan,
};

/// When a run begins, in milliseconds since 1970: in 2026.
pub(crate) const START_MS: u64 = 1_790_000_000_000;

/// A computer and its user.
pub struct SimHost {
    /// Its number.
    pub number: usize,
    /// The author who writes here.
    pub author: Author,
    /// Its disk.
    pub disk: SimDisk,
    /// Copies of the disk that were put aside.
    pub(crate) copies: Vec<Durable>,
    /// The process, while one runs.
    pub process: Option<Process>,
    /// How many processes have run here.
    pub(crate) incarnation: u32,
    /// How many tasks have run here, in all processes.
    pub(crate) tasks_started: u32,
    /// Whether it has left for good.
    pub left: bool,
    /// Whether it has joined. This stays set while it is down, and after it has left.
    pub has_joined: bool,
    /// Whether its disk was once replaced by an older copy.
    pub restored: bool,
    /// How it lies, if it does.
    pub liar: Option<Liar>,
    /// Until when the disk is slow.
    pub slow_until: Duration,
    /// How far the clock is ahead at time zero, in milliseconds.
    pub clock_ms: i64,
    /// How many milliseconds the clock gains in 1,000 seconds.
    drift: i64,
}

/// What runs on a host, and is lost when the power is cut.
pub struct Process {
    /// When it started. Its monotonic clock counts from there.
    pub started: Duration,
    /// The room's task; `None` while it is down after a crash, or the user has left the room.
    pub replica: Option<Replica>,
    /// The supervisor's record of the task's crashes.
    pub(crate) intensity: Intensity,
    /// Whether the supervisor has given up on the task.
    pub failed: bool,
    /// Whether the user has left the room, so that the task is down without a crash.
    pub has_left_room: bool,
    /// The inputs that came while the task was down.
    pub mailbox: VecDeque<Input>,
    /// The processes it is connected to: host and incarnation.
    pub connected: BTreeMap<usize, u32>,
    /// How often each process broke the protocol.
    pub(crate) offences: BTreeMap<ProcessId, u32>,
    /// Hosts that it no longer talks to, because they broke the protocol too often.
    pub dropped: BTreeSet<usize>,
    /// The hashes of gossip frames that have passed here.
    pub heard: BTreeSet<u64>,
    /// The messages that were said here and are on disk.
    pub said: Vec<Key>,
    /// When the next tick is due, if one is on its way.
    pub(crate) tick_at: Option<Duration>,
    /// Whether the replica knows that everything said here has arrived elsewhere.
    pub delivered: bool,
    /// How many hellos it has sent.
    pub hellos: u64,
}

/// Returns the id of the room that all runs use.
pub fn room_id() -> RoomId {
    static ROOM: std::sync::LazyLock<RoomId> =
        std::sync::LazyLock::new(|| RoomId::of(&RoomName::parse("general").unwrap_or_else(|_| unreachable!())));
    *ROOM
}

/// Identifies one process of a host. A packet or a timer that is meant for one process never reaches a later one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProcessId {
    pub(crate) host: usize,
    /// Counts the host's processes, from 1.
    pub(crate) incarnation: u32,
}

impl ProcessId {
    /// Returns the id by which replicas know this process.
    pub(crate) fn peer(self) -> Peer {
        let [a, b] = (self.host as u16).to_be_bytes();
        let [c, d, e, f] = self.incarnation.to_be_bytes();
        Peer::new(&[a, b, c, d, e, f])
    }

    /// The inverse of [`Self::peer`].
    pub(crate) fn of(peer: &Peer) -> Option<Self> {
        let [a, b, c, d, e, f] = *peer.as_bytes() else { return None };
        let host = usize::from(u16::from_be_bytes([a, b]));
        let incarnation = u32::from_be_bytes([c, d, e, f]);
        Some(Self { host, incarnation })
    }
}

impl Process {
    /// Returns the processes to which this one believes that it is connected.
    pub(crate) fn neighbours(&self) -> impl Iterator<Item = ProcessId> {
        self.connected.iter().map(|(&host, &incarnation)| ProcessId { host, incarnation })
    }
}

impl SimHost {
    /// Creates a host that is not running yet.
    pub fn new(number: usize, plan: &HostPlan, liar: Option<Liar>) -> Self {
        Self {
            number,
            author: Author(number as u16),
            disk: SimDisk::default(),
            copies: Vec::new(),
            process: None,
            incarnation: 0,
            tasks_started: 0,
            left: false,
            has_joined: plan.present,
            restored: false,
            liar,
            slow_until: Duration::ZERO,
            clock_ms: plan.clock_ms,
            drift: plan.drift,
        }
    }

    /// Returns its name for the trace.
    pub fn name(&self) -> String {
        format!("{}{}", if self.liar.is_some() { "liar" } else { "h" }, self.number)
    }

    /// Returns how far its clock is ahead, in milliseconds.
    pub fn ahead_ms(&self, now: Duration) -> i64 {
        self.clock_ms + now.as_secs() as i64 * self.drift / 1000
    }

    /// Returns what its clocks show.
    pub fn clock(&self, now: Duration) -> Now {
        let started = self.process.as_ref().map_or(Duration::ZERO, |process| process.started);
        let wall_ms = (START_MS + now.as_millis() as u64).saturating_add_signed(self.ahead_ms(now));
        Now { mono: now.saturating_sub(started), wall_ms }
    }

    /// Starts a process, which is not connected to anybody yet.
    pub fn start(&mut self, now: Duration, seed: [u8; 32]) {
        self.incarnation += 1;
        self.process = Some(Process {
            started: now,
            replica: None,
            intensity: Intensity::default(),
            failed: false,
            has_left_room: false,
            mailbox: VecDeque::new(),
            connected: BTreeMap::new(),
            offences: BTreeMap::new(),
            dropped: BTreeSet::new(),
            heard: BTreeSet::new(),
            said: Vec::new(),
            tick_at: None,
            // Nothing has been said yet.
            delivered: true,
            hellos: 0,
        });
        self.start_task(now, seed);
    }

    /// Starts the room's task from what is on disk.
    pub(crate) fn start_task(&mut self, now: Duration, seed: [u8; 32]) {
        let clock = self.clock(now);
        let me = self.process_id().peer();
        let Some(process) = &mut self.process else { return };
        self.tasks_started += 1;
        process.failed = false;
        process.has_left_room = false;
        let own = self.author.author();
        let room = Room::restore(room_id(), own, Arc::new(Cheap), self.disk.durable.snapshot());
        let config = ReplicaConfig {
            me,
            // Any number will do, but each host has its own.
            handle: 100 + self.number as u32,
            signer: Arc::new(self.author),
            seed,
            said: process.said.clone(),
        };
        process.replica = Some(Replica::new(room, config, clock));
    }

    /// Returns the room, while its task runs.
    pub fn room(&self) -> Option<&Room> {
        Some(self.replica()?.room())
    }

    pub(crate) fn replica(&self) -> Option<&Replica> {
        self.process.as_ref()?.replica.as_ref()
    }

    pub(crate) fn replica_mut(&mut self) -> Option<&mut Replica> {
        self.process.as_mut()?.replica.as_mut()
    }

    /// Identifies the process that runs here, or else the last one that did.
    pub(crate) fn process_id(&self) -> ProcessId {
        ProcessId { host: self.number, incarnation: self.incarnation }
    }

    /// Returns the process of another host to which this host believes that it is connected.
    pub(crate) fn connection_to(&self, host: usize) -> Option<ProcessId> {
        let incarnation = *self.process.as_ref()?.connected.get(&host)?;
        Some(ProcessId { host, incarnation })
    }

    pub(crate) fn is_connected_to(&self, other: ProcessId) -> bool {
        self.connection_to(other.host) == Some(other)
    }

    /// Returns whether a process runs here without the room's task.
    pub(crate) fn is_task_down(&self) -> bool {
        self.process.is_some() && self.replica().is_none()
    }

    /// Whether it has joined, and has not left for good. It may be down at the moment.
    pub(crate) fn takes_part(&self) -> bool {
        self.has_joined && !self.left
    }

    pub(crate) fn has_on_disk(&self, key: &Key) -> bool {
        self.disk.durable.bodies.contains_key(key)
    }
}
