//! The run, from the first start to the final check of the disks.
//!
//! Whatever happens on the way, there is an outcome, and what went wrong is part of it. Every wait has a time limit,
//! and everything that was started has ended when this returns.

use std::{
    collections::BTreeMap,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use anyhow::{Context, Result};
use distchat_tests::{Lan, clock};

use crate::{
    args::Args,
    disks::Lost,
    host::{Host, lacking},
    ledger::{Latency, Ledger},
    plan::{Conditions, StormPlan},
    sample::{Recorder, Sample, Total, counters, write_faults},
    storm::{PlayedFault, Storm, guarded},
    talk::Talk,
};

/// How often the run looks at what is due, and lets hosts say something.
const TICK: Duration = Duration::from_millis(20);
/// How often a probe is said, which is a message whose delivery is timed.
const PROBE: Duration = Duration::from_secs(1);
/// How often to check that all processes are running.
const HEALTH_CHECK: Duration = Duration::from_secs(1);
/// How long all hosts may take to start and to connect.
const MEETING_TIMEOUT: Duration = Duration::from_secs(300);
/// How long a process may take to open its rooms, including the time for which it is stopped.
const OPENING_TIMEOUT: Duration = Duration::from_secs(240);
/// How long histories may differ after the storm.
const SETTLING_TIMEOUT: Duration = Duration::from_secs(600);
/// How much longer than planned the storm may last if the machine is too slow to say everything in time.
const OVERTIME: f64 = 1.25;
/// How long an answer may take.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a program may take to end.
const ENDING_TIMEOUT: Duration = Duration::from_secs(120);
/// How often a line is said on the quiet mesh, each time on another host.
const QUIET: Duration = Duration::from_millis(200);
/// How long a node takes at most to count what it has received.
const COUNTED: Duration = Duration::from_secs(3);
/// How often to ask the hosts how much they hold while waiting for them to hold the same.
const ASK_INTERVAL: Duration = Duration::from_millis(250);
/// How often to print how the run is going.
const PROGRESS: Duration = Duration::from_secs(15);

/// A part of the run, in seconds since the run's beginning.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct TimeSpan {
    pub(crate) start: f64,
    pub(crate) end: f64,
}

impl TimeSpan {
    pub(crate) fn seconds(self) -> f64 {
        self.end - self.start
    }

    pub(crate) fn contains(self, time: f64) -> bool {
        (self.start..self.end).contains(&time)
    }
}

/// What messages cost on the quiet mesh.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct GossipCost {
    /// Messages said, each of which was delivered to all other hosts.
    pub(crate) said: u64,
    pub(crate) delivered: u64,
    pub(crate) gossip: u64,
}

impl GossipCost {
    /// Returns how many gossip messages there were for each delivered message.
    pub(crate) fn ratio(&self) -> f64 {
        self.gossip as f64 / self.delivered.max(1) as f64
    }
}

/// The results of a run.
#[derive(Debug, Default)]
pub(crate) struct SoakResults {
    pub(crate) rooms: Vec<String>,
    pub(crate) samples: Vec<Sample>,
    pub(crate) total_samples: Vec<Total>,
    pub(crate) latencies: Vec<Latency>,
    pub(crate) played: Vec<PlayedFault>,
    /// What the harness failed to do.
    pub(crate) troubles: Vec<String>,
    /// Programs that ended by themselves, rooms that crashed, panics.
    pub(crate) crashes: Vec<String>,
    pub(crate) errors: BTreeMap<String, u64>,
    pub(crate) counters: BTreeMap<String, u64>,
    pub(crate) acknowledged: u64,
    /// The time in which faults were played.
    pub(crate) storm: TimeSpan,
    /// How many seconds after the storm all hosts held the same.
    pub(crate) healed: Option<f64>,
    pub(crate) calm: Option<GossipCost>,
    /// The fingerprint of each room in which all hosts have the same one.
    pub(crate) fingerprints: BTreeMap<String, (u64, String)>,
    /// The other rooms, with the hosts' fingerprints.
    pub(crate) differing: Vec<String>,
    pub(crate) lost: Option<Lost>,
    pub(crate) interrupted: bool,
}

/// Everything that a run works with.
struct Run<'a> {
    args: &'a Args,
    stop: &'a AtomicBool,
    ledger: Arc<Ledger>,
    storm: Arc<Storm>,
    recorder: Recorder,
    talk: Talk,
    crashes: Vec<String>,
    due: Due,
}

/// When each regular task is due next.
struct Due {
    sample: Instant,
    probe: Instant,
    health_check: Instant,
    progress: Instant,
}

/// Runs everything.
///
/// # Errors
/// If the run cannot begin: no namespaces, no place to write to.
pub(crate) fn run(args: &Args, directory: &Path, stop: &AtomicBool) -> Result<SoakResults> {
    let rooms: Arc<[String]> = (0..args.rooms).map(room_name).collect();
    let recorder = Recorder::new(directory)?;
    let ledger = Arc::new(Ledger::new(rooms.len()));
    // The last host is for the hostile clients.
    let lan = guarded(|| Ok(Lan::new(args.hosts + 1)))?;
    let hosts = (0..args.hosts).map(|host| Host::new(host, lan.host(host), &rooms, &ledger)).collect();
    let storm = Arc::new(Storm::new(lan, hosts, Arc::clone(&rooms), Arc::clone(&ledger)));
    let now = Instant::now();
    let due = Due { sample: now, probe: now, health_check: now, progress: now + PROGRESS };
    let talk = Talk::new(args.seed, rooms.len());
    let mut run = Run { args, stop, ledger, storm, recorder, talk, crashes: Vec::new(), due };
    let mut results = SoakResults { rooms: rooms.to_vec(), ..SoakResults::default() };
    if let Err(error) = run.run_phases(&mut results) {
        run.storm.trouble(format!("{error:#}"));
    }
    run.finish(results, directory)
}

impl Run<'_> {
    fn run_phases(&mut self, results: &mut SoakResults) -> Result<()> {
        self.meet()?;
        results.storm.start = self.ledger.now();
        let storm_result = self.storm();
        results.storm.end = self.ledger.now();
        storm_result?;
        results.healed = self.settle()?;
        results.calm = self.calm()?;
        self.settle()?;
        self.compare(results)?;
        results.lost = Some(self.check_disks()?);
        Ok(())
    }

    fn fail_if_interrupted(&self) -> Result<()> {
        anyhow::ensure!(!self.stop.load(Ordering::Relaxed), "interrupted");
        Ok(())
    }

    /// Does what must be done all the time, whatever else is happening.
    fn tick(&mut self) -> Result<()> {
        self.fail_if_interrupted()?;
        let now = Instant::now();
        if now >= self.due.sample {
            self.recorder.take(&self.storm, &self.ledger)?;
            self.due.sample = now + Duration::from_secs_f64(self.args.sample);
        }
        if now >= self.due.health_check {
            self.restart_failed_hosts();
            self.due.health_check = now + HEALTH_CHECK;
        }
        if now >= self.due.progress {
            self.print_progress();
            self.due.progress = now + PROGRESS;
        }
        thread::sleep(TICK);
        Ok(())
    }

    /// Restarts processes that have ended by themselves or do not get ready. Each of them is a finding.
    fn restart_failed_hosts(&mut self) {
        for host in &self.storm.hosts {
            let is_overdue = || host.starting_for().is_some_and(|time| time > OPENING_TIMEOUT);
            let finding = match host.ended() {
                Some(how) => format!("host {} ended by itself: {how}", host.number),
                None if is_overdue() => {
                    format!("host {} did not open its rooms within {OPENING_TIMEOUT:?}", host.number)
                }
                None => continue,
            };
            eprintln!("soak: {finding}");
            self.crashes.push(format!("{:.0} s: {finding}", self.ledger.now()));
            host.kill();
            if let Err(error) = host.start(None) {
                self.storm.trouble(format!("host {} does not start again: {error:#}", host.number));
            }
        }
    }

    fn print_progress(&self) {
        let union = self.ledger.union();
        let up = self.storm.hosts.iter().filter(|host| host.is_up()).count();
        let lag = self.storm.hosts.iter().map(|host| lacking(&union, &host.status().held)).max().unwrap_or_default();
        let busy = self.recorder.total_samples.last().map_or(0., |total| total.busy);
        eprintln!(
            "soak: {:.0} s, {} of {} messages, {up} of {} hosts up, the furthest behind by {lag}, processors {:.0} % busy",
            self.ledger.now(),
            self.ledger.acknowledged(),
            self.args.messages,
            self.args.hosts,
            busy * 100.,
        );
    }

    /// Ticks until something holds. Returns whether it does in time.
    fn until(&mut self, within: Duration, mut holds: impl FnMut(&Self) -> bool) -> Result<bool> {
        let deadline = Instant::now() + within;
        while !holds(self) {
            if Instant::now() > deadline {
                return Ok(false);
            }
            self.tick()?;
        }
        Ok(true)
    }

    /// Starts all hosts, and waits until each receives what is said on the others.
    fn meet(&mut self) -> Result<()> {
        for host in &self.storm.hosts {
            host.start(None).with_context(|| format!("host {}", host.number))?;
        }
        let all_started = self.until(MEETING_TIMEOUT, |run| run.storm.hosts.iter().all(Host::is_up))?;
        anyhow::ensure!(all_started, "not all hosts start");

        for room in 0..self.args.rooms {
            self.storm.hosts[room % self.args.hosts].post(room, ["hello"]);
        }
        let rooms = self.args.rooms as u64;
        let said = self.until(ANSWER_TIMEOUT, |run| run.ledger.acknowledged() == rooms)?;
        anyhow::ensure!(said, "the hosts do not meet");
        let converged = self.until_converged(MEETING_TIMEOUT)?;
        anyhow::ensure!(converged, "the hosts do not meet");
        eprintln!("soak: {:.0} s, all hosts have met", self.ledger.now());
        Ok(())
    }

    /// Ticks until all hosts hold the same, including everything that anybody has reported. Returns whether they do in
    /// time.
    fn until_converged(&mut self, within: Duration) -> Result<bool> {
        let mut asked = Instant::now();
        self.until(within, |run| {
            if asked.elapsed() > ASK_INTERVAL {
                for host in &run.storm.hosts {
                    host.ask();
                }
                asked = Instant::now();
            }
            run.is_converged()
        })
    }

    /// Returns whether all hosts hold the same, by their last reports. They may hold more than was reported, if an
    /// author was killed before it could report its messages.
    fn is_converged(&self) -> bool {
        let hosts = &self.storm.hosts;
        let held = hosts[0].status().held.clone();
        lacking(&self.ledger.union(), &held) == 0
            && hosts.iter().all(|host| host.outstanding() == 0 && host.status().held == held)
    }

    /// Lets everybody talk while everything breaks that can break, until everything is said and mended.
    fn storm(&mut self) -> Result<()> {
        let seconds = self.args.minutes * 60.;
        let clocks = clock::available();
        if let Err(why) = &clocks {
            self.storm.trouble(format!("no wrong clocks: {why}"));
        }
        let conditions =
            Conditions { hosts: self.args.hosts, storm: seconds, every: self.args.fault_every, clocks: clocks.is_ok() };
        let plan = Arc::new(StormPlan::draw(self.args.seed, &conditions));
        let fault_thread = FaultThread::start(&self.storm, &plan);
        let began = self.ledger.now();
        let already = self.ledger.acknowledged();
        // The messages that are said later, on the quiet mesh, count as well. But there are only a few.
        let wanted = self.args.messages.saturating_sub(already);
        loop {
            let time = self.ledger.now() - began;
            let said = self.ledger.acknowledged() - already;
            let is_done = time >= seconds && said >= wanted;
            if is_done || time >= seconds * OVERTIME {
                break;
            }
            let due = (plan.said_by(time) * wanted as f64) as u64;
            self.talk.post_until(&self.storm, due, said);
            self.probe();
            self.tick()?;
        }
        fault_thread.end();
        Ok(())
    }

    fn probe(&mut self) {
        let now = Instant::now();
        if now >= self.due.probe {
            self.due.probe = now + PROBE;
            self.talk.probe(&self.storm, &self.ledger);
        }
    }

    /// Waits until all hosts hold the same. Returns how many seconds that took.
    fn settle(&mut self) -> Result<Option<f64>> {
        let began = Instant::now();
        let converged = self.until_converged(SETTLING_TIMEOUT)?;
        if !converged {
            return Ok(None);
        }
        Ok(Some(began.elapsed().as_secs_f64()))
    }

    /// Measures what a message costs while nothing is wrong and few hosts talk.
    fn calm(&mut self) -> Result<Option<GossipCost>> {
        let Some(before) = self.gossip_received()? else { return Ok(None) };
        let union: u64 = self.ledger.union().iter().sum();
        let end = Instant::now() + Duration::from_secs_f64((self.args.minutes * 3.).clamp(5., 120.));
        let mut next = Instant::now();
        while Instant::now() < end {
            if Instant::now() >= next {
                next += QUIET;
                self.talk.post_one(&self.storm);
            }
            self.probe();
            self.tick()?;
        }
        if !self.until_converged(SETTLING_TIMEOUT)? {
            return Ok(None);
        }
        let Some(after) = self.gossip_received()? else { return Ok(None) };
        let said = self.ledger.union().iter().sum::<u64>() - union;
        let delivered = said * (self.args.hosts as u64 - 1);
        Ok(Some(GossipCost { said, delivered, gossip: after - before }))
    }

    /// Returns how many gossip messages all hosts have received, once each has reported it again.
    fn gossip_received(&mut self) -> Result<Option<u64>> {
        let counted = Instant::now() + COUNTED;
        self.until(2 * COUNTED, |_| Instant::now() > counted)?;
        let before: Vec<u64> = self.storm.hosts.iter().map(|host| host.status().counted).collect();
        let poll_hosts = |run: &Self| {
            for (host, before) in run.storm.hosts.iter().zip(&before) {
                host.ask();
                // The first answer may be to an earlier question.
                let has_answered = host.status().counted > before + 1;
                if !has_answered {
                    return false;
                }
            }
            true
        };
        let answered = self.until(ANSWER_TIMEOUT, poll_hosts)?;
        if !answered {
            return Ok(None);
        }
        Ok(Some(counters(&self.storm.hosts).get("gossip_received").copied().unwrap_or_default()))
    }

    /// Compares the fingerprints of all hosts.
    fn compare(&mut self, results: &mut SoakResults) -> Result<()> {
        for host in &self.storm.hosts {
            host.ask_fingerprints();
        }
        let rooms = self.args.rooms;
        self.until(ANSWER_TIMEOUT, |run| run.storm.hosts.iter().all(|host| host.status().fingerprints.len() == rooms))?;
        for (room, name) in results.rooms.iter().enumerate() {
            let reported: Vec<_> =
                self.storm.hosts.iter().map(|host| host.status().fingerprints.get(&room).cloned()).collect();
            match &reported[0] {
                Some(first) if reported.iter().all(|one| one.as_ref() == Some(first)) => {
                    results.fingerprints.insert(name.clone(), first.clone());
                }
                _ => results.differing.push(format!("{name}: {reported:?}")),
            }
        }
        Ok(())
    }

    /// Ends all programs, and looks for the acknowledged messages in their histories.
    fn check_disks(&mut self) -> Result<Lost> {
        self.recorder.take(&self.storm, &self.ledger)?;
        thread::scope(|scope| {
            for host in &self.storm.hosts {
                scope.spawn(|| {
                    if let Err(error) = host.stop(ENDING_TIMEOUT) {
                        self.storm.trouble(format!("host {}: {error:#}", host.number));
                    }
                });
            }
        });
        let acknowledged = self.ledger.acknowledged_ids();
        let mut lost = Lost::default();
        for host in &self.storm.hosts {
            self.fail_if_interrupted()?;
            let rooms: Vec<_> = (0..self.args.rooms).map(room_name).collect();
            lost.check(host.number, &host.launch.profile_dir(), &rooms, &acknowledged)?;
        }
        Ok(lost)
    }

    /// Ends everything that still runs, and collects the results.
    fn finish(self, mut results: SoakResults, directory: &Path) -> Result<SoakResults> {
        for host in &self.storm.hosts {
            host.kill();
        }
        let (played, troubles) = self.storm.record();
        write_faults(directory, &played)?;
        results.crashes = self.crashes;
        for host in &self.storm.hosts {
            let reported = host.status();
            results.crashes.extend(reported.crashes.iter().map(|crash| format!("host {}: {crash}", host.number)));
            for (code, count) in &reported.errors {
                *results.errors.entry(code.clone()).or_default() += count;
            }
        }
        results.counters = counters(&self.storm.hosts);
        results.acknowledged = self.ledger.acknowledged();
        results.latencies = self.ledger.latencies(0);
        results.interrupted = self.stop.load(Ordering::Relaxed);
        results.samples = self.recorder.host_samples;
        results.total_samples = self.recorder.total_samples;
        results.played = played;
        results.troubles = troubles;
        Ok(results)
    }
}

fn room_name(room: usize) -> String {
    format!("soak-{room}")
}

/// The thread that plays the faults. Dropping this mends what is broken, and waits for that.
struct FaultThread {
    over: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl FaultThread {
    fn start(storm: &Arc<Storm>, plan: &Arc<StormPlan>) -> Self {
        let over = Arc::new(AtomicBool::new(false));
        let storm = Arc::clone(storm);
        let plan = Arc::clone(plan);
        let stop = Arc::clone(&over);
        let thread = thread::spawn(move || storm.play_faults(&plan.faults, &stop));
        Self { over, thread: Some(thread) }
    }

    /// Ends the thread, by dropping it. At the end of the storm, all faults are mended anyway.
    fn end(self) {}
}

impl Drop for FaultThread {
    fn drop(&mut self) {
        self.over.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            // The thread has reported what it could not do. If it has panicked, what is still broken shows in the
            // results.
            let _ = thread.join();
        }
    }
}
