//! Plans what happens when. Everything is drawn from the seed before the run starts.
//!
//! Three rules apply to every plan:
//! - A host has one fault of its own at a time, and at most a third of the hosts have one, so that there is always a
//!   LAN to come back to. A split affects all hosts, in addition to these.
//! - Every fault is mended before the storm is over.
//! - The first fifth of the hosts never lose their process. Their memory and descriptors can be followed from the
//!   beginning to the end.

use rand::{RngExt, SeedableRng, rngs::StdRng, seq::SliceRandom};

use crate::intruder::Act;

/// How many cards of each kind of fault are in a deck. The deck is dealt again and again.
const DECK: [(FaultKind, usize); 9] = [
    (FaultKind::Kill, 5),
    (FaultKind::Stop, 3),
    (FaultKind::Cut, 3),
    (FaultKind::Deaf, 2),
    (FaultKind::Mute, 2),
    (FaultKind::Loss, 3),
    (FaultKind::Split, 1),
    (FaultKind::Clock, 2),
    (FaultKind::Intruder, 2),
];
/// How wrong a clock can be, as offsets for libfaketime.
const CLOCKS: [&str; 6] = ["-90s", "+90s", "-3h", "+3h", "-400d", "+400d"];
/// How long a fault lasts, at least and at most, in seconds. In a short storm, it is a part of the storm.
const SHORTEST_FAULT: f64 = 3.;
const LONGEST_FAULT: f64 = 45.;
/// How long a lively or quiet time lasts, at least and at most, in seconds.
const SHORTEST_STRETCH: f64 = 4.;
const LONGEST_STRETCH: f64 = 20.;

/// What can go wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FaultKind {
    /// The process is killed and started again later.
    Kill,
    /// The process is stopped and goes on later, like a laptop that sleeps.
    Stop,
    /// The cable is pulled.
    Cut,
    /// The host no longer receives anything.
    Deaf,
    /// The host can no longer send anything.
    Mute,
    /// A part of the packets to the host is lost.
    Loss,
    /// Two halves of the LAN do not hear each other.
    Split,
    /// The process is killed and started again with a wrong clock, and later once more with the right one.
    Clock,
    /// A hostile client comes, and leaves again.
    Intruder,
}

impl FaultKind {
    /// Returns its name in the report.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Kill => "killed, started again",
            Self::Stop => "stopped for a while",
            Self::Cut => "cable pulled",
            Self::Deaf => "nothing comes in",
            Self::Mute => "nothing goes out",
            Self::Loss => "packets lost",
            Self::Split => "LAN split",
            Self::Clock => "started with a wrong clock",
            Self::Intruder => "hostile client",
        }
    }

    /// Returns whether the host has another process afterwards.
    fn ends_the_process(self) -> bool {
        matches!(self, Self::Kill | Self::Clock)
    }
}

/// A fault, with everything that was drawn for it.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Fault {
    Kill,
    Stop,
    Cut,
    Deaf,
    Mute,
    Loss {
        percent: u8,
    },
    /// The hosts on one side.
    Split {
        left: Vec<usize>,
    },
    Clock {
        offset: &'static str,
    },
    Intruder {
        act: Act,
    },
}

/// A fault and its time, in seconds from the beginning of the storm.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct PlannedFault {
    pub(crate) at: f64,
    pub(crate) until: f64,
    pub(crate) kind: FaultKind,
    /// The host that it affects. For a split, this is the first one of one side.
    pub(crate) host: usize,
    pub(crate) fault: Fault,
}

/// What a plan depends on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Conditions {
    pub(crate) hosts: usize,
    /// How long the storm lasts, in seconds.
    pub(crate) storm: f64,
    /// How often something breaks, in seconds.
    pub(crate) every: f64,
    /// Whether programs can be given a wrong clock.
    pub(crate) clocks: bool,
}

/// The plan of the storm.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct StormPlan {
    pub(crate) faults: Vec<PlannedFault>,
    stretches: Vec<Stretch>,
}

/// A time in which hosts talk at one rate.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Stretch {
    /// When it ends, in seconds.
    until: f64,
    /// How much has been said by then, in seconds of talk at the usual rate.
    said: f64,
}

/// Returns how many hosts keep their process from the beginning to the end.
pub(crate) fn steady(hosts: usize) -> usize {
    hosts.div_ceil(5)
}

impl StormPlan {
    pub(crate) fn draw(seed: u64, conditions: &Conditions) -> Self {
        Self { faults: faults(seed, conditions), stretches: stretches(seed, conditions.storm) }
    }

    /// Returns which part of all messages should be said by this time.
    pub(crate) fn said_by(&self, time: f64) -> f64 {
        let all = self.stretches.last().map_or(1., |last| last.said);
        let mut before = Stretch { until: 0., said: 0. };
        for &stretch in &self.stretches {
            if time < stretch.until {
                let part = (time - before.until) / (stretch.until - before.until);
                return (before.said + part.max(0.) * (stretch.said - before.said)) / all;
            }
            before = stretch;
        }
        1.
    }
}

fn stream(seed: u64, purpose: u8) -> StdRng {
    let mut bytes = [purpose; 32];
    bytes[..8].copy_from_slice(&seed.to_be_bytes());
    StdRng::from_seed(bytes)
}

/// Returns lively and quiet times in turn: when each ends, and how much has been said by then.
fn stretches(seed: u64, storm: f64) -> Vec<Stretch> {
    let mut rng = stream(seed, 1);
    let mut time = 0.;
    let mut said = 0.;
    let mut stretches = Vec::new();
    while time < storm {
        let length = rng.random_range(SHORTEST_STRETCH..LONGEST_STRETCH).min(storm / 6.).min(storm - time).max(0.01);
        let lively = match rng.random_range(0..4) {
            0 => 0.15,
            1 => 2.5,
            _ => 1.,
        };
        time += length;
        said += lively * length;
        stretches.push(Stretch { until: time, said });
    }
    stretches
}

fn faults(seed: u64, conditions: &Conditions) -> Vec<PlannedFault> {
    let &Conditions { hosts, storm, every, clocks } = conditions;
    let mut rng = stream(seed, 2);
    let shortest = SHORTEST_FAULT.min(storm / 20.);
    let longest = LONGEST_FAULT.min(storm / 4.);
    let mut faults: Vec<PlannedFault> = Vec::new();
    let mut deck = Vec::new();
    let mut at = every.min(storm / 20.);
    while at + longest < storm {
        if deck.is_empty() {
            deck = DECK.iter().flat_map(|&(kind, count)| vec![kind; count]).collect();
            deck.shuffle(&mut rng);
        }
        let kind = deck.pop().unwrap_or(FaultKind::Kill);
        let until = at + rng.random_range(shortest..=longest);
        let now = at;
        at += every * rng.random_range(0.5..1.5);
        if kind == FaultKind::Clock && !clocks {
            continue;
        }
        let under_way = |fault: &&PlannedFault| fault.until > now;
        let splits = faults.iter().filter(under_way).any(|fault| fault.kind == FaultKind::Split);
        let busy: Vec<usize> = faults
            .iter()
            .filter(under_way)
            .filter(|fault| fault.kind != FaultKind::Split)
            .map(|fault| fault.host)
            .collect();
        let first_candidate = if kind.ends_the_process() { steady(hosts) } else { 0 };
        let free: Vec<usize> = (first_candidate..hosts).filter(|host| !busy.contains(host)).collect();
        let is_second_split = kind == FaultKind::Split && splits;
        if busy.len() > hosts / 3 || free.is_empty() || is_second_split {
            continue;
        }
        let host = free[rng.random_range(0..free.len())];
        let (host, fault) = drawn(kind, host, hosts, &mut rng);
        faults.push(PlannedFault { at: now, until, kind, host, fault });
    }
    faults
}

fn drawn(kind: FaultKind, host: usize, hosts: usize, rng: &mut StdRng) -> (usize, Fault) {
    let fault = match kind {
        FaultKind::Kill => Fault::Kill,
        FaultKind::Stop => Fault::Stop,
        FaultKind::Cut => Fault::Cut,
        FaultKind::Deaf => Fault::Deaf,
        FaultKind::Mute => Fault::Mute,
        FaultKind::Loss => Fault::Loss { percent: rng.random_range(5..=30) },
        FaultKind::Clock => Fault::Clock { offset: CLOCKS[rng.random_range(0..CLOCKS.len())] },
        FaultKind::Intruder => Fault::Intruder { act: Act::ALL[rng.random_range(0..Act::ALL.len())] },
        FaultKind::Split => {
            let mut all: Vec<usize> = (0..hosts).collect();
            all.shuffle(rng);
            all.truncate(rng.random_range(1..=(hosts / 2).max(1)));
            return (all[0], Fault::Split { left: all });
        }
    };
    (host, fault)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Conditions = Conditions { hosts: 25, storm: 3600., every: 8., clocks: true };

    #[test]
    fn seed_determines_the_plan() {
        assert_eq!(StormPlan::draw(7, &HOUR), StormPlan::draw(7, &HOUR));
        assert_ne!(StormPlan::draw(7, &HOUR), StormPlan::draw(8, &HOUR));
    }

    #[test]
    fn an_hour_has_hundreds_of_faults_of_every_kind_and_all_are_mended() {
        let plan = StormPlan::draw(1, &HOUR);
        assert!(plan.faults.len() > 300, "{}", plan.faults.len());
        for (kind, _) in DECK {
            let times = plan.faults.iter().filter(|fault| fault.kind == kind).count();
            assert!(times > 5, "{kind:?} came {times} times");
        }
        assert!(plan.faults.iter().all(|fault| fault.at < fault.until && fault.until < HOUR.storm));
    }

    #[test]
    fn a_host_has_one_fault_at_a_time_and_the_steady_ones_keep_their_process() {
        for (seed, hosts, storm, every) in [(1, 25, 3600., 2.), (2, 3, 20., 1.), (3, 2, 60., 3.), (4, 1, 60., 3.)] {
            let plan = StormPlan::draw(seed, &Conditions { hosts, storm, every, clocks: true });
            let own: Vec<_> = plan.faults.iter().filter(|fault| fault.kind != FaultKind::Split).collect();
            for (number, one) in own.iter().enumerate() {
                assert!(one.host >= steady(hosts) || !one.kind.ends_the_process());
                let clash = own[number + 1..].iter().find(|other| other.host == one.host && other.at < one.until);
                assert_eq!(clash, None, "during {one:?}");
            }
        }
    }

    #[test]
    fn plan_without_clock_faults_keeps_the_others() {
        let plan = StormPlan::draw(1, &Conditions { clocks: false, ..HOUR });
        assert!(plan.faults.len() > 300 && plan.faults.iter().all(|fault| fault.kind != FaultKind::Clock));
    }

    #[test]
    fn all_messages_are_posted_at_an_uneven_rate() {
        let plan = StormPlan::draw(1, &HOUR);
        let by: Vec<f64> = (0..=360).map(|ten| plan.said_by(f64::from(ten) * 10.)).collect();
        assert!(by[0] == 0. && by.is_sorted() && by[360] == 1. && plan.said_by(4000.) == 1.);
        let most = by.windows(2).map(|pair| pair[1] - pair[0]).fold(0., f64::max);
        assert!(most > 1.5 / 360., "never more than {most} in ten seconds");
    }
}
