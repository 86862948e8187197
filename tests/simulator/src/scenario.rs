//! Runs without faults that measure something: catching up over a slow link, and a crowd.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use distchat_crdt::Key;

use distchat_lab::world::{World, hellos, host::SimHost};

use crate::{HostPlan, NetworkFaults, PlannedAction, RunPlan, SimLink, Trace, check};

const SECOND: Duration = Duration::from_secs(1);
/// How often a run is looked at.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// The length of a message's text.
const TEXT: usize = 60;
/// How many messages are said at once while a history is written.
const BATCH: usize = 100;

/// How joiners caught up over a slow link.
#[derive(Clone, Copy, Debug)]
pub struct CatchUp {
    /// From the first connection until every joiner had everything.
    pub time: Duration,
    /// The share of the link's rate that went into messages which a joiner lacked.
    pub share: f64,
    /// The longest time that a message said meanwhile took to reach every joiner.
    pub live: Duration,
}

/// Lets `joiners` hosts fetch `messages` messages from one host that is behind `link`. They cannot reach each other.
///
/// # Errors
/// If a promise was broken, for example by charging an honest peer, or the link was used to less than a tenth.
pub fn catch_up(link: SimLink, joiners: usize, messages: usize) -> Result<CatchUp, String> {
    let mut plan = quiet(0, 1 + joiners, (1..=joiners).map(|joiner| (0, joiner)).collect());
    plan.links = BTreeMap::from([(0, link)]);
    for joiner in plan.hosts.iter_mut().skip(1) {
        joiner.present = false;
    }
    let mut world = World::new(plan, Trace::silent());
    world.begin();
    for _ in 0..messages.div_ceil(BATCH) {
        world.act(PlannedAction::Say(0, BATCH, TEXT));
        world.run_until(world.now + SECOND * 60)?;
    }
    let ideal = link.time_for(world.ledger.bytes * joiners);
    for joiner in 1..=joiners {
        world.act(PlannedAction::Join(joiner));
    }
    while world.network.bytes() == 0 {
        world.run_until(world.now + CHECK_INTERVAL)?;
    }
    let start = world.now;
    let mut live = LatencyProbe { next: start + SECOND * 3, under_way: None, longest: Duration::ZERO };
    while !check::all_equal(&world) {
        if world.now - start > ideal * 10 + SECOND * 60 {
            return Err(format!("not equal after {:?}: {}", world.now - start, check::state(&world)));
        }
        live.watch(&mut world);
        world.run_until(world.now + CHECK_INTERVAL)?;
    }
    let time = world.now - start;
    Ok(CatchUp { time, share: ideal.div_duration_f64(time), live: live.longest })
}

/// Says a message on host 0 now and then, and times its way to all others.
struct LatencyProbe {
    next: Duration,
    under_way: Option<(Key, Duration)>,
    longest: Duration,
}

impl LatencyProbe {
    fn watch(&mut self, world: &mut World) {
        if let Some((key, said)) = self.under_way {
            self.longest = self.longest.max(world.now - said);
            if world.hosts.iter().all(|host| host.disk.durable.bodies.contains_key(&key)) {
                self.under_way = None;
                self.next = world.now + SECOND * 10;
            }
        } else if world.now >= self.next {
            world.act(PlannedAction::Say(0, 1, TEXT));
            self.under_way = world.ledger.signed.last().map(|key| (*key, world.now));
        }
    }
}

/// How a crowd became equal.
#[derive(Clone, Copy, Debug)]
pub struct Crowd {
    /// The most connections of one replica.
    pub connections: usize,
    /// From the start until all were equal.
    pub time: Duration,
    /// The mean number of sync rounds that a replica began.
    pub rounds: f64,
    /// The most rounds that one replica began.
    pub most_rounds: u64,
    /// The mean number of bytes that a replica sent.
    pub bytes: usize,
    /// The size of the transcript.
    pub transcript_bytes: usize,
}

/// Connects `replicas` replicas, of which `writers` have each said a message that no other has. `edges` are their connections.
///
/// # Errors
/// If a promise was broken, or they are not equal after ten minutes.
pub fn crowd(seed: u64, replicas: usize, edges: BTreeSet<(usize, usize)>, writers: usize) -> Result<Crowd, String> {
    let mut world = World::new(quiet(seed, replicas, edges), Trace::silent());
    world.begin();
    for writer in 0..writers {
        world.act(PlannedAction::Say(writer, 1, TEXT));
    }
    let complete = |host: &SimHost| host.disk.durable.bodies.len() == writers;
    while !world.hosts.iter().all(complete) {
        if world.now > SECOND * 600 {
            return Err(format!("seed {seed}: not equal after {:?}", world.now));
        }
        world.run_until(world.now + CHECK_INTERVAL * 10)?;
    }
    check::at_the_end(&mut world)?;
    let processes = world.hosts.iter().filter_map(|host| host.process.as_ref());
    Ok(Crowd {
        connections: processes.map(|process| process.connected.len()).max().unwrap_or(0),
        time: world.now,
        rounds: world.hosts.iter().map(hellos).sum::<u64>() as f64 / replicas as f64,
        most_rounds: world.hosts.iter().map(hellos).max().unwrap_or(0),
        bytes: world.network.bytes() / replicas,
        transcript_bytes: world.ledger.bytes,
    })
}

/// A plan in which nothing goes wrong and nobody does anything.
fn quiet(seed: u64, hosts: usize, edges: BTreeSet<(usize, usize)>) -> RunPlan {
    let host = HostPlan { present: true, clock_ms: 0, drift: 0, disk: Duration::from_millis(1), liar: false };
    RunPlan {
        seed,
        hosts: vec![host; hosts],
        edges,
        weather: NetworkFaults { latency: Duration::from_millis(1), ..NetworkFaults::FAIR },
        links: BTreeMap::new(),
        actions: Vec::new(),
        repair: Duration::MAX,
    }
}
