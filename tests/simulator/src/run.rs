//! One run: a time of trouble, the repair, and the wait until all replicas are equal.

use std::{fmt, time::Duration};

use distchat_lab::world::{SimEvent, World, hellos, host::SimHost};

use crate::{Fault, Hits, RunPlan, Trace, check};

/// How long after the repair all replicas must be equal at the latest.
pub(crate) const HEALING: Duration = Duration::from_secs(120);
/// How many hellos a replica may send until then, counted from the last time that a liar wrote something. A replica has
/// one session with each of its peers, which has four hellos at most, and half as many again in regular rounds.
const MAX_HELLOS: u64 = 6 * 50;
/// How often the fingerprints are checked before the repair.
const SAMPLES: u32 = 8;
/// How often to check whether they are equal.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// How long they must stay equal.
const REST: Duration = Duration::from_secs(2);

/// The results of a run that kept all promises.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// How often each fault had an effect.
    pub hits: Hits,
    /// How long after the repair all correct replicas were equal.
    pub healed_in: Duration,
    /// The most hellos that one correct replica sent between the repair and then.
    pub hellos: u64,
    /// The most bytes that one liar cost one correct replica.
    pub liar_bytes: usize,
    /// How many messages the transcript has in the end.
    pub messages: usize,
    /// How many inputs were handled.
    pub steps: u64,
}

/// A promise that was broken. The same seed breaks it again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The seed of the run.
    pub seed: u64,
    /// When the promise was broken, since the start.
    pub at: Duration,
    /// What was demanded, and what was found.
    pub what: String,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "seed {} broke a promise at {:.3} s: {}\n  its story: cargo run --release --example simulate -- --seed {} --trace",
            self.seed,
            self.at.as_secs_f64(),
            self.what,
            self.seed
        )
    }
}

impl std::error::Error for Failure {}

/// Runs one seed.
///
/// # Errors
/// If a promise was broken.
pub fn run(plan: RunPlan, trace: Trace) -> Result<Report, Failure> {
    let mut world = World::new(plan, trace);
    let result = play(&mut world);
    let fail = |what| Failure { seed: world.plan.seed, at: world.now, what };
    result.map_err(fail)
}

fn play(world: &mut World) -> Result<Report, String> {
    world.begin();
    for sample in 1..=SAMPLES {
        world.run_until(world.plan.repair * sample / SAMPLES)?;
        check::fingerprints(world)?;
    }
    repair(world);
    world.restart_hello_count();
    let healing = heal(world)?;
    if world.hosts.iter().all(|host| host.liar.is_none()) {
        come_to_rest(world)?;
    }
    check::at_the_end(world)?;
    Ok(Report {
        hits: world.hits.clone(),
        healed_in: healing.time,
        hellos: healing.most_hellos,
        liar_bytes: world.costs.values().copied().max().unwrap_or(0),
        messages: world.correct().filter_map(SimHost::room).map(|room| room.index().len()).max().unwrap_or(0) as usize,
        steps: world.steps,
    })
}

/// What it took until all correct replicas were equal after the repair.
struct HealingCost {
    time: Duration,
    most_hellos: u64,
}

/// Runs until all correct replicas are equal, and stay so.
fn heal(world: &mut World) -> Result<HealingCost, String> {
    while world.now < world.plan.repair + HEALING {
        world.run_until(world.now + CHECK_INTERVAL)?;
        if !check::all_equal(world) {
            continue;
        }
        let time = world.now - world.plan.repair;
        let most_hellos = world.correct().map(|host| hellos_since(host, &world.uncounted_hellos)).max().unwrap_or(0);

        // A liar may send only now what it wrote before.
        world.run_until(world.now + REST)?;
        if !check::all_equal(world) {
            continue;
        }
        if most_hellos > MAX_HELLOS {
            return Err(format!("equal after {time:?}, but a replica said {most_hellos} hellos"));
        }
        return Ok(HealingCost { time, most_hellos });
    }
    Err(format!("not equal {HEALING:?} after the repair: {}", check::state(world)))
}

/// Without liars, equal replicas soon have nothing left to do.
fn come_to_rest(world: &mut World) -> Result<(), String> {
    let end = world.now + HEALING;
    let busy = |host: &&SimHost| {
        let replica = host.process.as_ref().and_then(|process| process.replica.as_ref());
        !replica.is_some_and(|replica| replica.is_settled())
    };
    loop {
        let busy = world.correct().find(busy).map(SimHost::name);
        match busy {
            None => return Ok(()),
            Some(host) if world.now >= end => return Err(format!("{host} finds no rest")),
            Some(_) => world.run_until(world.now + CHECK_INTERVAL)?,
        }
    }
}

/// Repairs what can be repaired, and brings back all hosts that can come back.
fn repair(world: &mut World) {
    world.trace.tell(world.now, || "-- everything is repaired --".to_owned());
    world.repaired = true;
    world.network.repair();
    for host in 0..world.hosts.len() {
        world.hosts[host].slow_until = Duration::ZERO;
        if let Some(liar) = &mut world.hosts[host].liar {
            liar.renew_drips();
        }
        let drifts = world.hosts[host].ahead_ms(world.now) != world.plan.hosts[host].clock_ms;
        if drifts && world.plan.hosts[host].drift != 0 {
            world.hits.hit(Fault::ClockDrift);
        }
        if world.hosts[host].ahead_ms(world.now).abs() > 60_000 {
            world.hits.hit(Fault::ClockOff);
        }
        if !world.hosts[host].has_joined && !world.hosts[host].left {
            world.hosts[host].has_joined = true;
        }
        if world.hosts[host].process.is_none() && !world.hosts[host].left {
            world.power_on(host);
        }
        world.restart_by_hand(host);
    }
    // A host that has left may have been the only connection between two others.
    let staying: Vec<usize> = world.correct().map(|host| host.number).collect();
    for pair in staying.windows(2) {
        if let [a, b] = *pair {
            world.plan.edges.insert((a.min(b), a.max(b)));
        }
    }
    for (a, b) in world.plan.edges.clone() {
        world.at(world.now, SimEvent::TryConnect(a, b));
    }
}

fn hellos_since(host: &SimHost, before: &[u64]) -> u64 {
    hellos(host).saturating_sub(before.get(host.number).copied().unwrap_or(0))
}
