//! Draws the plan of a run from its seed.
//!
//! A *correct* host is one that is no liar. The *weather* is how the network loses, repeats and delays packets.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use super::link::SimLink;
use super::plan::{HostPlan, NetworkFaults, PlannedAction, RunPlan};
use super::random::{PLAN_STREAM, Random};

const HOUR_MS: u64 = 3_600_000;
const SECOND: Duration = Duration::from_secs(1);

impl RunPlan {
    /// Draws the run of this seed.
    pub fn draw(seed: u64) -> Self {
        let mut random = Random::new(seed, PLAN_STREAM);
        let correct = match random.below(100) {
            0..75 => random.between(3, 6),
            75..93 => random.between(7, 12),
            93..99 => random.between(13, 25),
            _ => random.between(26, 50),
        } as usize;
        let liars = if random.chance(0.5) { random.below(correct / 2 + 1) } else { 0 };
        let mut hosts: Vec<HostPlan> = (0..correct + liars).map(|n| draw_host(&mut random, n >= correct)).collect();
        let edges = draw_edges(&mut random, correct, liars);
        let weather = draw_weather(&mut random);
        let max_seconds = if correct > 12 { 60 } else { 150 };
        let repair = Duration::from_secs(random.between(20, max_seconds));

        let mut schedule = ScheduleGenerator { random: &mut random, correct, repair, actions: Vec::new() };
        schedule.add_posts();
        schedule.add_partitions(hosts.len(), &edges);
        schedule.add_crashes();
        schedule.add_disk_and_clock_faults();
        schedule.add_joins_and_leaves();
        let mut actions = schedule.actions;
        actions.sort_by_key(|(at, _)| *at);
        for (_, action) in &actions {
            if let PlannedAction::Join(host) = action {
                hosts[*host].present = false;
            }
        }
        let links = draw_links(&mut random, correct);
        Self { seed, hosts, edges, weather, links, actions, repair }
    }
}

fn draw_host(random: &mut Random, liar: bool) -> HostPlan {
    let sign = if random.chance(0.5) { 1 } else { -1 };
    let clock_ms = match random.below(10) {
        0..6 => random.between(0, 50),
        6..8 => random.between(0, 60_000),
        8 => random.between(0, 12 * HOUR_MS),
        _ => random.between(0, 400 * 24 * HOUR_MS),
    };
    let drift = if random.chance(0.3) { random.between(0, 50_000) as i64 * sign } else { 0 };
    let disk = random.time_up_to(Duration::from_millis(300));
    HostPlan { present: true, clock_ms: clock_ms as i64 * sign, drift, disk, liar }
}

/// Draws the connections. The hosts that tell the truth form a connected graph. Liars can reach any host.
fn draw_edges(random: &mut Random, correct: usize, liars: usize) -> BTreeSet<(usize, usize)> {
    let mut edges = BTreeSet::new();
    for n in 1..correct {
        edges.insert((random.below(n), n));
    }
    // How likely any further pair is connected.
    let density = match random.below(3) {
        0 => 1.,
        1 => 0.,
        _ => random.fraction(),
    };
    // Beyond some size a full mesh only costs time.
    let density = density * (16. / correct as f64).min(1.);
    for a in 0..correct {
        for b in a + 1..correct {
            if random.chance(density) {
                edges.insert((a, b));
            }
        }
    }
    for liar in correct..correct + liars {
        let reach = if random.chance(0.5) { 1. } else { 0.5 };
        for other in 0..liar {
            if random.chance(reach) {
                edges.insert((other, liar));
            }
        }
    }
    edges
}

fn draw_weather(random: &mut Random) -> NetworkFaults {
    let mut sometimes = |probability: f64, most: f64| {
        let value = random.fraction() * most;
        if random.chance(probability) { value } else { 0. }
    };
    let loss = sometimes(0.5, 0.3);
    let duplication = sometimes(0.5, 0.2);
    let delay = sometimes(0.4, 0.2);
    NetworkFaults { loss, duplication, delay, latency: random.time_up_to(Duration::from_millis(300)) }
}

/// In some runs one or two hosts have a link of 64 kbit/s to 8 Mbit/s.
fn draw_links(random: &mut Random, correct: usize) -> BTreeMap<usize, SimLink> {
    let count = if random.chance(0.2) { random.between(1, 2) } else { 0 };
    let mut links = BTreeMap::new();
    for _ in 0..count {
        let bits_per_second = 64_000 << random.below(8);
        let round_trip = random.time_up_to(Duration::from_millis(300));
        links.insert(random.below(correct), SimLink { bits_per_second, round_trip });
    }
    links
}

/// Draws what happens. Each run has its own mix: some kinds of trouble often, some not at all.
struct ScheduleGenerator<'a> {
    random: &'a mut Random,
    /// How many hosts tell the truth.
    correct: usize,
    /// When all faults end.
    repair: Duration,
    actions: Vec<(Duration, PlannedAction)>,
}

impl ScheduleGenerator<'_> {
    fn any_time(&mut self) -> Duration {
        self.repair.mul_f64(self.random.fraction())
    }

    fn any_host(&mut self) -> usize {
        self.random.below(self.correct)
    }

    /// Draws how often something happens in this run: 1 to `most` times with this probability, and otherwise never.
    fn how_often(&mut self, probability: f64, most: u64) -> u64 {
        if self.random.chance(probability) { self.random.between(1, most) } else { 0 }
    }

    fn add_posts(&mut self) {
        for _ in 0..self.random.between(5, 40) {
            let (lines, length) = match self.random.below(40) {
                0..32 => (self.random.between(1, 3), self.random.between(0, 100)),
                32..39 => (self.random.between(5, 30), self.random.between(0, 300)),
                _ => (self.random.between(30, 150), 10),
            };
            let at = self.any_time();
            let host = self.any_host();
            self.actions.push((at, PlannedAction::Say(host, lines as usize, length as usize)));
            if self.random.chance(0.02) {
                // The worst moment for a crash: the messages are signed, and may or may not be on disk.
                let moment = self.random.time_up_to(SECOND);
                self.actions.push((at + moment, PlannedAction::Crash(host, SECOND)));
            }
        }
        for _ in 0..self.how_often(0.5, 12) {
            let at = self.any_time();
            let host = self.any_host();
            self.actions.push((at, PlannedAction::Erase(host)));
        }
        if self.correct <= 6 {
            // More than fits into one page of a sync.
            for _ in 0..self.how_often(0.03, 4) {
                let at = self.any_time();
                let host = self.any_host();
                self.actions.push((at, PlannedAction::Say(host, 90, 15_000)));
            }
        }
    }

    /// Splits the hosts into two sides for a while. Sometimes only the packets from left to right vanish.
    fn add_partitions(&mut self, hosts: usize, edges: &BTreeSet<(usize, usize)>) {
        for _ in 0..self.how_often(0.4, 4) {
            let at = self.any_time();
            let until = at + self.random.time_up_to(SECOND * 60);
            let is_left: Vec<bool> = (0..hosts).map(|_| self.random.chance(0.5)).collect();
            let both_ways = self.random.chance(0.6);
            for &(a, b) in edges {
                if is_left[a] == is_left[b] {
                    continue;
                }
                let left = if is_left[a] { a } else { b };
                let right = if is_left[a] { b } else { a };
                self.add_cut(left, right, at, until);
                if both_ways {
                    self.add_cut(right, left, at, until);
                }
            }
        }
    }

    fn add_cut(&mut self, from: usize, to: usize, at: Duration, until: Duration) {
        self.actions.push((at, PlannedAction::Cut(from, to)));
        self.actions.push((until, PlannedAction::Mend(from, to)));
    }

    fn add_crashes(&mut self) {
        for _ in 0..self.how_often(0.4, 6) {
            let at = self.any_time();
            let host = self.any_host();
            let downtime = self.random.time_up_to(SECOND * 40);
            self.actions.push((at, PlannedAction::Crash(host, downtime)));
        }
        for _ in 0..self.how_often(0.3, 5) {
            let at = self.any_time();
            let host = self.any_host();
            self.actions.push((at, PlannedAction::CrashTask(host)));
        }
        // A series of crashes, after which the supervisor may give up.
        for _ in 0..self.how_often(0.1, 2) {
            let at = self.any_time();
            let host = self.any_host();
            for n in 0..self.random.between(5, 8) {
                self.actions.push((at + Duration::from_millis(200 * n), PlannedAction::CrashTask(host)));
            }
        }
    }

    fn add_disk_and_clock_faults(&mut self) {
        for _ in 0..self.how_often(0.25, 2) {
            let at = self.any_time();
            let host = self.any_host();
            self.actions.push((at, PlannedAction::Copy(host)));
            let restored_at = at + (self.repair - at).mul_f64(self.random.fraction());
            let downtime = self.random.time_up_to(SECOND * 40);
            self.actions.push((restored_at, PlannedAction::Restore(host, downtime)));
        }
        for _ in 0..self.how_often(0.2, 3) {
            let at = self.any_time();
            let ahead_ms = self.random.between(0, 2 * HOUR_MS) as i64 - HOUR_MS as i64;
            let host = self.any_host();
            self.actions.push((at, PlannedAction::SetClock(host, ahead_ms)));
        }
        for _ in 0..self.how_often(0.3, 3) {
            let at = self.any_time();
            let host = self.any_host();
            let duration = self.random.time_up_to(SECOND * 30);
            self.actions.push((at, PlannedAction::SlowDisk(host, duration)));
        }
    }

    fn add_joins_and_leaves(&mut self) {
        for _ in 0..self.how_often(0.25, 2) {
            let at = self.any_time();
            let host = self.any_host();
            self.actions.push((at, PlannedAction::Join(host)));
        }
        // No quorum is needed, but somebody has to stay.
        let most_leaving = (self.correct as u64 - 2).min(3);
        for _ in 0..self.how_often(0.2, most_leaving) {
            let at = self.any_time();
            let host = self.any_host();
            self.actions.push((at, PlannedAction::Leave(host)));
        }
        for _ in 0..self.how_often(0.2, 4) {
            let at = self.any_time();
            let host = self.any_host();
            let absence = self.random.time_up_to(SECOND * 20);
            self.actions.push((at, PlannedAction::LeaveRoom(host, absence)));
        }
    }
}
