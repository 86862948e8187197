//! One run: a time of trouble, the repair, and the wait until all replicas are equal.

use std::{fmt, time::Duration};

use crate::{
    Fault, Hits, Plan, Trace, check,
    world::{Event, World, hellos, host::Host},
};

/// How long after the repair all replicas must be equal at the latest.
pub(crate) const HEALING: Duration = Duration::from_secs(120);
/// How many hellos a replica may send until then, counted from the last time that a liar wrote something. A replica has
/// one session with each of its peers, which has four hellos at most, and half as many again in regular rounds.
const MAX_HELLOS: u64 = 6 * 50;
/// How often the fingerprints are checked before the repair.
const SAMPLES: u32 = 8;
/// How often to check whether they are equal.
const GLANCE: Duration = Duration::from_millis(250);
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
pub fn run(plan: Plan, trace: Trace) -> Result<Report, Failure> {
    let mut world = World::new(plan, trace);
    let result = world.run();
    let fail = |what| Failure { seed: world.plan.seed, at: world.now, what };
    result.map_err(fail)
}

impl World {
    fn run(&mut self) -> Result<Report, String> {
        self.begin();
        for sample in 1..=SAMPLES {
            self.run_until(self.plan.repair * sample / SAMPLES)?;
            check::fingerprints(self)?;
        }
        self.repair();
        self.count_hellos();
        let (healed_in, most) = loop {
            if self.now >= self.plan.repair + HEALING {
                return Err(format!("not equal {HEALING:?} after the repair: {}", check::state(self)));
            }
            self.run_until(self.now + GLANCE)?;
            if check::all_equal(self) {
                let healed_in = self.now - self.plan.repair;
                let most = self.correct().map(|host| hellos_since(host, &self.hellos)).max().unwrap_or(0);
                self.run_until(self.now + REST)?;
                // A liar may have sent only now what it wrote before.
                if check::all_equal(self) {
                    if most > MAX_HELLOS {
                        return Err(format!("equal after {healed_in:?}, but a replica said {most} hellos"));
                    }
                    break (healed_in, most);
                }
            }
        };
        if self.hosts.iter().all(|host| host.liar.is_none()) {
            self.come_to_rest()?;
        }
        check::at_the_end(self)?;
        Ok(Report {
            hits: self.hits.clone(),
            healed_in,
            hellos: most,
            liar_bytes: self.costs.values().copied().max().unwrap_or(0),
            messages: self.correct().filter_map(Host::room).map(|room| room.index().len()).max().unwrap_or(0) as usize,
            steps: self.steps,
        })
    }

    /// Without liars, equal replicas soon have nothing left to do.
    fn come_to_rest(&mut self) -> Result<(), String> {
        let end = self.now + HEALING;
        let busy = |host: &&Host| {
            let replica = host.process.as_ref().and_then(|process| process.replica.as_ref());
            !replica.is_some_and(|replica| replica.is_settled())
        };
        loop {
            let busy = self.correct().find(busy).map(Host::name);
            match busy {
                None => return Ok(()),
                Some(host) if self.now >= end => return Err(format!("{host} finds no rest")),
                Some(_) => self.run_until(self.now + GLANCE)?,
            }
        }
    }

    /// Repairs what can be repaired, and brings back all hosts that can come back.
    fn repair(&mut self) {
        self.trace.tell(self.now, || "-- everything is repaired --".to_owned());
        self.repaired = true;
        self.network.repair();
        for host in 0..self.hosts.len() {
            self.hosts[host].slow_until = Duration::ZERO;
            if let Some(liar) = &mut self.hosts[host].liar {
                liar.goes_on();
            }
            let drifts = self.hosts[host].ahead_ms(self.now) != self.plan.hosts[host].clock_ms;
            if drifts && self.plan.hosts[host].drift != 0 {
                self.hits.hit(Fault::ClockDrift);
            }
            if self.hosts[host].ahead_ms(self.now).abs() > 60_000 {
                self.hits.hit(Fault::ClockOff);
            }
            if !self.hosts[host].present && !self.hosts[host].left {
                self.hosts[host].present = true;
            }
            if self.hosts[host].process.is_none() && !self.hosts[host].left {
                self.power_on(host);
            }
            self.restart_by_hand(host);
        }
        // A host that has left may have been the only connection between two others.
        let staying: Vec<usize> = self.correct().map(|host| host.number).collect();
        for pair in staying.windows(2) {
            if let [a, b] = *pair {
                self.plan.edges.insert((a.min(b), a.max(b)));
            }
        }
        for (a, b) in self.plan.edges.clone() {
            self.at(self.now, Event::TryConnect(a, b));
        }
    }
}

fn hellos_since(host: &Host, before: &[u64]) -> u64 {
    hellos(host).saturating_sub(before.get(host.number).copied().unwrap_or(0))
}
