//! What a run is made of: who takes part, what the network is like, and what happens when.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use super::link::SimLink;

/// What happens to the hosts of a run, or what they do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PlannedAction {
    /// A user posts: the host, how many messages at once, and about how many bytes each has.
    Say(usize, usize, usize),
    /// A host's user deletes one of their messages.
    Erase(usize),
    /// Packets from the first host to the second vanish.
    Cut(usize, usize),
    /// Packets from the first host to the second pass again.
    Mend(usize, usize),
    /// The host's power is cut, and comes back after this time.
    Crash(usize, Duration),
    /// The room's task panics.
    CrashTask(usize),
    /// A copy of the disk is put aside.
    Copy(usize),
    /// The host goes down, the copy replaces its disk, and it comes up again after this time.
    Restore(usize, Duration),
    /// A host joins that was not there before.
    Join(usize),
    /// A host leaves for good. Its program may run on, but without the room.
    Leave(usize),
    /// A host's user leaves the room and opens it again after this time. The program runs on.
    LeaveRoom(usize, Duration),
    /// The host's clock is set ahead by this many milliseconds.
    SetClock(usize, i64),
    /// The host's disk is slow for this time.
    SlowDisk(usize, Duration),
}

/// What the network does to packets.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct NetworkFaults {
    /// How likely a packet vanishes.
    pub loss: f64,
    /// How likely a packet arrives twice.
    pub duplication: f64,
    /// How likely a packet takes up to 10 seconds.
    pub delay: f64,
    /// How long a packet takes otherwise, at most.
    pub latency: Duration,
}

impl NetworkFaults {
    /// A LAN on a good day.
    pub const FAIR: Self = Self { loss: 0., duplication: 0., delay: 0., latency: Duration::from_millis(5) };
}

/// One host.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct HostPlan {
    /// Whether it is there from the start.
    pub present: bool,
    /// How far its clock is ahead at the start, in milliseconds.
    pub clock_ms: i64,
    /// How many milliseconds its clock gains in 1,000 seconds.
    pub drift: i64,
    /// How long its disk takes for a commit, usually.
    pub disk: Duration,
    /// Whether it lies.
    pub liar: bool,
}

/// The plan of a run.
#[derive(Clone, Debug, PartialEq)]
pub struct RunPlan {
    /// The seed that it was drawn from.
    pub seed: u64,
    /// The hosts, the liars last.
    pub hosts: Vec<HostPlan>,
    /// Which hosts can connect to each other, the lower number first.
    pub edges: BTreeSet<(usize, usize)>,
    /// The network until the repair.
    pub weather: NetworkFaults,
    /// The hosts whose bandwidth is limited until the repair.
    pub links: BTreeMap<usize, SimLink>,
    /// What happens when, in order.
    pub actions: Vec<(Duration, PlannedAction)>,
    /// When everything that is broken gets repaired.
    pub repair: Duration,
}

impl RunPlan {
    /// Returns how many hosts tell the truth. They come first.
    pub fn correct(&self) -> usize {
        self.hosts.iter().filter(|host| !host.liar).count()
    }
}
