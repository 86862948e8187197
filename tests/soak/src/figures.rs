//! Computes the figures from the samples, and judges whether everything holds that is demanded of the hosts.

use std::collections::BTreeMap;

use crate::{
    args::Args,
    ledger::Latency,
    plan::{FaultKind, steady},
    run::{SoakResults, TimeSpan},
    sample::Sample,
};

/// How many gossip messages a delivered message may cost on a quiet mesh.
const GOSSIP: f64 = 12.;
/// How much memory a held message may take, in bytes: its place in the index (58 bytes, see BENCHMARKS.md), and as much
/// again for what the allocator does not give back.
pub(crate) const BYTES_A_MESSAGE: u64 = 116;
/// How much the rest of the memory may grow.
const MEMORY: GrowthLimit = GrowthLimit { share: 0.10, extra: 8 << 20 };
/// The same for descriptors. A hostile client adds some if it is there when a sample is taken.
const DESCRIPTORS: GrowthLimit = GrowthLimit { share: 0.10, extra: 16 };
/// How long a storm must be to show what grows, in seconds. At first, everything grows.
const LONG_ENOUGH: f64 = 600.;

/// How much a value may grow from the second quarter to the last: by a share of itself, and a fixed amount more.
struct GrowthLimit {
    share: f64,
    extra: u64,
}

/// How often one kind of fault was played, and for how long in all.
#[derive(Debug, Default)]
pub(crate) struct FaultTotal {
    pub(crate) count: usize,
    pub(crate) seconds: f64,
}

/// Whether a demand is met.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequirementStatus {
    Holds,
    Fails,
    /// The run was too short, or ended too early. If the run was meant to show it, this counts as a failure.
    Unknown,
}

impl RequirementStatus {
    fn of(holds: bool) -> Self {
        if holds { Self::Holds } else { Self::Fails }
    }
}

/// Something that is demanded of the hosts.
#[derive(Clone, Debug)]
pub(crate) struct Requirement {
    pub(crate) name: &'static str,
    pub(crate) wanted: String,
    pub(crate) found: String,
    pub(crate) status: RequirementStatus,
}

/// The median and the worst values of something.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Spread {
    pub(crate) count: usize,
    pub(crate) p50: f64,
    pub(crate) p99: f64,
    pub(crate) max: f64,
}

impl Spread {
    pub(crate) fn of(values: impl IntoIterator<Item = f64>) -> Self {
        let mut values: Vec<f64> = values.into_iter().collect();
        values.sort_by(f64::total_cmp);
        let at = |part| quantile(&values, part);
        Self { count: values.len(), p50: at(0.5), p99: at(0.99), max: at(1.) }
    }
}

/// Returns this quantile of sorted values, or 0 if there are none.
pub(crate) fn quantile(sorted: &[f64], part: f64) -> f64 {
    let last = sorted.len().saturating_sub(1);
    sorted.get((last as f64 * part).round() as usize).copied().unwrap_or_default()
}

/// The medians of something in the four quarters of the storm, where there are samples: for the hosts that kept their
/// process, and for all.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Quarters {
    pub(crate) steady: [Option<f64>; 4],
    pub(crate) all: [Option<f64>; 4],
}

/// All figures.
#[derive(Debug)]
pub(crate) struct Figures {
    /// Latencies between hosts that were not near a fault, and all latencies, in seconds.
    pub(crate) undisturbed: Spread,
    pub(crate) latency: Spread,
    /// How many messages were lacking on hosts that no fault concerned, and on all hosts.
    pub(crate) lag_well: Spread,
    pub(crate) lag: Spread,
    pub(crate) rss: Quarters,
    /// Memory without what the held messages may take.
    pub(crate) net_rss: Quarters,
    /// How many bytes an hour the memory grew on hosts that kept their process, without what the held messages may
    /// take.
    pub(crate) slope: f64,
    pub(crate) descriptors: Quarters,
    pub(crate) faults: BTreeMap<FaultKind, FaultTotal>,
    /// How many messages were acknowledged per second in the storm.
    pub(crate) rate: f64,
    /// Gossip messages for each delivered message in the storm, where a frame may hold many messages.
    pub(crate) storm_gossip: f64,
    pub(crate) busy: Spread,
    pub(crate) disk: Spread,
    pub(crate) requirements: Vec<Requirement>,
    /// Whether the run was meant to be long enough to show everything, or was.
    full: bool,
}

impl Figures {
    pub(crate) fn of(args: &Args, results: &SoakResults) -> Self {
        let storm = results.storm;
        let seconds = storm.seconds();
        let in_storm: Vec<&Sample> = results.samples.iter().filter(|sample| storm.contains(sample.at)).collect();
        let quarters = |value: fn(&Sample) -> Option<f64>| quarters(&in_storm, storm, steady(args.hosts), value);
        let latency = |chosen: fn(&&Latency) -> bool| {
            Spread::of(results.latencies.iter().filter(chosen).map(|latency| latency.seconds))
        };
        let mut faults = BTreeMap::<FaultKind, FaultTotal>::new();
        for played in &results.played {
            let total = faults.entry(played.kind).or_default();
            total.count += 1;
            total.seconds += played.ended - played.began;
        }

        let storm_totals = || results.total_samples.iter().filter(|total| storm.contains(total.at));
        let first = storm_totals().next().copied().unwrap_or_default();
        let last = storm_totals().next_back().copied().unwrap_or_default();
        let said = last.acknowledged - first.acknowledged;
        let delivered = said * (args.hosts as u64 - 1);
        let mut figures = Self {
            undisturbed: latency(|latency| latency.undisturbed),
            latency: latency(|_| true),
            lag_well: Spread::of(in_storm.iter().filter(|sample| sample.well).map(|sample| sample.lag as f64)),
            lag: Spread::of(in_storm.iter().map(|sample| sample.lag as f64)),
            rss: quarters(|sample| sample.usage.map(|usage| usage.rss as f64)),
            net_rss: quarters(|sample| sample.usage.map(|usage| net(usage.rss, sample.held))),
            slope: slope(&in_storm, storm, steady(args.hosts)),
            descriptors: quarters(|sample| sample.usage.map(|usage| usage.descriptors as f64)),
            faults,
            rate: said as f64 / (last.at - first.at).max(0.1),
            storm_gossip: (last.gossip - first.gossip) as f64 / delivered.max(1) as f64,
            busy: Spread::of(storm_totals().map(|total| total.busy)),
            disk: Spread::of(storm_totals().map(|total| total.disk)),
            requirements: Vec::new(),
            full: seconds >= LONG_ENOUGH || args.minutes * 60. >= LONG_ENOUGH,
        };
        figures.requirements = figures.requirements(args, results, seconds >= LONG_ENOUGH);
        figures
    }

    /// Returns whether all demands are known to be met. A run that was too short to show something need not show it.
    pub(crate) fn hold(&self) -> bool {
        self.requirements.iter().all(|requirement| match requirement.status {
            RequirementStatus::Holds => true,
            RequirementStatus::Unknown => !self.full,
            RequirementStatus::Fails => false,
        })
    }

    fn requirements(&self, args: &Args, results: &SoakResults, long_enough: bool) -> Vec<Requirement> {
        let requirement =
            |name, wanted: &str, found: String, status| Requirement { name, wanted: wanted.to_owned(), found, status };
        let known = |holds: Option<bool>| holds.map_or(RequirementStatus::Unknown, RequirementStatus::of);
        let flat = |quarters: &Quarters, limit: GrowthLimit| {
            if !long_enough {
                return None;
            }
            let [Some(_), Some(early), Some(_), Some(late)] = quarters.steady else { return None };
            Some(late <= early * (1. + limit.share) + limit.extra as f64)
        };
        let early_and_late = |quarters: &Quarters, show: fn(f64) -> String| {
            [1, 3]
                .map(|quarter: usize| quarters.steady[quarter].map_or("not measured".to_owned(), show))
                .join(", then ")
        };
        let lost = results.lost.as_ref();
        let same = results.fingerprints.len() == results.rooms.len();
        let compared = same || !results.differing.is_empty();
        let ratio = results.calm.map(|calm| calm.ratio());
        vec![
            requirement(
                "messages",
                &format!("{} acknowledged", args.messages),
                results.acknowledged.to_string(),
                RequirementStatus::of(results.acknowledged >= args.messages),
            ),
            requirement(
                "lost",
                "none of what was acknowledged, on any host's disk",
                lost.map_or("not looked for".to_owned(), |lost| lost.missing.to_string()),
                known(lost.map(|lost| lost.missing == 0)),
            ),
            requirement(
                "one history",
                "the same fingerprint on all hosts, in every room",
                format!("in {} of {} rooms", results.fingerprints.len(), results.rooms.len()),
                if compared { RequirementStatus::of(same) } else { RequirementStatus::Unknown },
            ),
            requirement(
                "memory",
                "flat: besides what messages held cost, no more in the last quarter than in the second and 10 % and 8 MiB",
                early_and_late(&self.net_rss, |bytes| format!("{:.0} MiB", mib(bytes))),
                known(flat(&self.net_rss, MEMORY)),
            ),
            requirement(
                "descriptors",
                "flat: no more in the last quarter than in the second and 10 % and 16",
                early_and_late(&self.descriptors, |descriptors| format!("{descriptors:.0}")),
                known(flat(&self.descriptors, DESCRIPTORS)),
            ),
            requirement(
                "gossip on the quiet mesh",
                "at most 12 messages a delivered message",
                ratio.map_or("not measured".to_owned(), |ratio| format!("{ratio:.2}")),
                known(ratio.map(|ratio| ratio <= GOSSIP)),
            ),
            requirement(
                "crashes",
                "no program ends by itself, no room crashes, nothing panics",
                results.crashes.len().to_string(),
                RequirementStatus::of(results.crashes.is_empty()),
            ),
            requirement(
                "the run itself",
                "played to its end as it was planned",
                if results.interrupted {
                    "interrupted".to_owned()
                } else {
                    format!("{} things went wrong", results.troubles.len())
                },
                RequirementStatus::of(results.troubles.is_empty() && !results.interrupted),
            ),
        ]
    }
}

pub(crate) fn mib(bytes: f64) -> f64 {
    bytes / f64::from(1 << 20)
}

fn net(rss: u64, held: u64) -> f64 {
    rss.saturating_sub(held * BYTES_A_MESSAGE) as f64
}

fn quarters(samples: &[&Sample], storm: TimeSpan, steady: usize, value: impl Fn(&Sample) -> Option<f64>) -> Quarters {
    let median = |quarter: usize, hosts: usize| {
        let length = storm.seconds() / 4.;
        let from = storm.start + length * quarter as f64;
        let within =
            samples.iter().filter(|sample| sample.at >= from && sample.at < from + length && sample.host < hosts);
        let spread = Spread::of(within.filter_map(|sample| value(sample)));
        if spread.count > 0 { Some(spread.p50) } else { None }
    };
    let of = |hosts| [0, 1, 2, 3].map(|quarter| median(quarter, hosts));
    Quarters { steady: of(steady), all: of(usize::MAX) }
}

/// Returns the slope of the line that fits best through the rest of the memory from the second quarter on, in bytes an
/// hour.
fn slope(samples: &[&Sample], storm: TimeSpan, steady: usize) -> f64 {
    let from = storm.start + storm.seconds() / 4.;
    let points: Vec<(f64, f64)> = samples
        .iter()
        .filter(|sample| sample.at >= from && sample.host < steady)
        .filter_map(|sample| Some((sample.at / 3600., net(sample.usage?.rss, sample.held))))
        .collect();
    let count = points.len().max(1) as f64;
    let mean_hours: f64 = points.iter().map(|(hours, _)| hours / count).sum();
    let mean_bytes: f64 = points.iter().map(|(_, bytes)| bytes / count).sum();
    let covariance: f64 = points.iter().map(|(hours, bytes)| (hours - mean_hours) * (bytes - mean_bytes)).sum();
    let variance: f64 = points.iter().map(|(hours, _)| (hours - mean_hours).powi(2)).sum();
    if variance > 0. { covariance / variance } else { 0. }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::{disks::Lost, proc::Usage, run::GossipCost};

    /// Returns a run of an hour in which nothing is wrong, except that memory grows by `growth` bytes a second.
    fn results(growth: u64) -> SoakResults {
        let sample = |second: u64, host| Sample {
            at: second as f64,
            host,
            pid: 1,
            usage: Some(Usage {
                rss: (60 << 20) + second * growth + second * 277 * BYTES_A_MESSAGE,
                descriptors: 80,
                cpu: 0.,
            }),
            held: second * 277,
            lag: 3,
            well: true,
        };
        SoakResults {
            rooms: vec!["r".to_owned()],
            samples: (0..720).flat_map(|five| [0, 1].map(|host| sample(five * 5, host))).collect(),
            acknowledged: 1_000_000,
            storm: TimeSpan { start: 0., end: 3600. },
            calm: Some(GossipCost { said: 10, delivered: 240, gossip: 2000 }),
            fingerprints: BTreeMap::from([("r".to_owned(), (9, "00".to_owned()))]),
            lost: Some(Lost::default()),
            ..SoakResults::default()
        }
    }

    /// Returns which demands have this status in a run that was to last `minutes`, and whether everything holds.
    fn judged(results: &SoakResults, minutes: &str, status: RequirementStatus) -> (Vec<&'static str>, bool) {
        let args = Args::parse_from(["soak", "--hosts", "2", "--minutes", minutes]);
        let figures = Figures::of(&args, results);
        let names = figures
            .requirements
            .iter()
            .filter(|requirement| requirement.status == status)
            .map(|requirement| requirement.name)
            .collect();
        (names, figures.hold())
    }

    fn failing(results: &SoakResults) -> Vec<&'static str> {
        let (failing, hold) = judged(results, "60", RequirementStatus::Fails);
        assert_eq!(hold, failing.is_empty());
        failing
    }

    #[test]
    fn only_growth_beyond_message_cost_is_a_leak() {
        assert_eq!(failing(&results(0)), [""; 0]);
        assert_eq!(failing(&results(10_000)), ["memory"]);
        let args = Args::parse_from(["soak", "--hosts", "2"]);
        let slope = Figures::of(&args, &results(10_000)).slope;
        assert!((slope / 36e6 - 1.).abs() < 0.01, "{slope}");
    }

    #[test]
    fn each_bar_can_fail() {
        let mut wrong = results(0);
        wrong.acknowledged = 999_999;
        wrong.lost = Some(Lost { missing: 1, ..Lost::default() });
        wrong.fingerprints.clear();
        wrong.differing.push("r".to_owned());
        wrong.calm = Some(GossipCost { said: 10, delivered: 240, gossip: 2881 });
        wrong.crashes.push("x".to_owned());
        wrong.troubles.push("x".to_owned());
        for sample in &mut wrong.samples {
            if let Some(usage) = &mut sample.usage {
                usage.descriptors += sample.held / 10_000;
            }
        }
        let expect =
            ["messages", "lost", "one history", "descriptors", "gossip on the quiet mesh", "crashes", "the run itself"];
        assert_eq!(failing(&wrong), expect);
    }

    #[test]
    fn a_short_run_says_nothing_of_growth() {
        let mut short = results(1 << 20);
        short.storm = TimeSpan { start: 0., end: 100. };
        assert_eq!(judged(&short, "1", RequirementStatus::Fails), (vec![], true));
        let (unknown, _) = judged(&short, "1", RequirementStatus::Unknown);
        assert_eq!(unknown, ["memory", "descriptors"]);
        let (_, holds) = judged(&short, "60", RequirementStatus::Fails);
        assert!(!holds, "an hour was to show it");
    }

    #[test]
    fn unmeasured_bar_fails_a_full_run() {
        let unknown = |results: &SoakResults, minutes: &str| judged(results, minutes, RequirementStatus::Unknown);
        assert_eq!(unknown(&results(0), "60"), (vec![], true));
        let mut unmeasured = results(0);
        unmeasured.calm = None;
        assert_eq!(unknown(&unmeasured, "60"), (vec!["gossip on the quiet mesh"], false));
        let mut unseen = results(0);
        unseen.lost = None;
        unseen.fingerprints.clear();
        assert_eq!(unknown(&unseen, "60"), (vec!["lost", "one history"], false));
        for from in [0., 900., 1800., 2700.] {
            let mut unsampled = results(0);
            unsampled.samples.retain(|sample| !(from..from + 900.).contains(&sample.at));
            assert_eq!(unknown(&unsampled, "60"), (vec!["memory", "descriptors"], false));
        }
        unmeasured.storm = TimeSpan { start: 0., end: 100. };
        assert_eq!(unknown(&unmeasured, "1"), (vec!["memory", "descriptors", "gossip on the quiet mesh"], true));
    }

    #[test]
    fn quantiles_are_values_that_were_there() {
        let spread = Spread::of((1..=100).rev().map(f64::from));
        assert_eq!(spread, Spread { count: 100, p50: 51., p99: 99., max: 100. });
        assert_eq!(Spread::of([]), Spread::default());
    }
}
