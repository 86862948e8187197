//! The report: a page with tables, and the plots next to it.

use std::{collections::BTreeMap, fmt::Write as _, fs, path::Path};

use anyhow::{Context, Result};

use crate::{
    args::Args,
    figures::{BYTES_A_MESSAGE, FaultTotal, Figures, Quarters, RequirementStatus, Spread, mib, quantile},
    plan::{FaultKind, steady},
    plot::{BandPoint, Plot, Scale, Series, Shape},
    run::{SoakResults, TimeSpan},
};

/// How many points a line has at most if it summarises others.
const POINTS: usize = 180;
/// The colours of the plots: for what matters, what is worse, what is shown for comparison, and areas.
const MAIN: &str = "#0b62c4";
const WORSE: &str = "#d1451b";
const THIRD: &str = "#7d8590";
const AREA: &str = "#cfe3fa";
/// How many findings of a list are shown.
const SHOWN: usize = 20;

/// Writing to a string cannot fail.
macro_rules! add_line {
    ($($argument:tt)*) => { _ = writeln!($($argument)*) };
}

/// Writes the report and its plots.
///
/// # Errors
/// If they cannot be written.
pub(crate) fn write(directory: &Path, args: &Args, results: &SoakResults, figures: &Figures) -> Result<()> {
    let write = |name: &str, text: &str| {
        let path = directory.join(name);
        fs::write(&path, text).with_context(|| format!("{} cannot be written", path.display()))
    };
    for (name, plot) in plots(args, results) {
        write(&format!("{name}.svg"), &plot.svg())?;
    }
    write("report.md", &page(args, results, figures))
}

fn page(args: &Args, results: &SoakResults, figures: &Figures) -> String {
    let mut page = String::new();
    let status = if figures.hold() { "Everything holds." } else { "Not everything holds." };
    add_line!(page, "# Soak: {} hosts, {} minutes, {} messages\n", args.hosts, args.minutes, results.acknowledged);
    add_line!(page, "**{status}**\n");
    add_line!(page, "| What | Asked for | Found | |\n| --- | --- | --- | --- |");
    for requirement in &figures.requirements {
        let status = match requirement.status {
            RequirementStatus::Holds => "holds",
            RequirementStatus::Fails => "**fails**",
            RequirementStatus::Unknown => "not known",
        };
        add_line!(page, "| {} | {} | {} | {status} |", requirement.name, requirement.wanted, requirement.found);
    }
    overview(&mut page, args, results, figures);
    faults(&mut page, figures);
    growth(&mut page, args, figures);
    for (name, title) in [("memory", "Memory"), ("latency", "Latency"), ("lag", "Lag"), ("rate", "Messages")] {
        add_line!(page, "\n![{title} over time]({name}.svg)");
    }
    counted(&mut page, "What the networks counted, all hosts and processes together", &results.counters);
    counted(&mut page, "What the programs warned of, by code", &results.errors);
    findings(&mut page, results);
    add_line!(
        page,
        "\nRaw: `samples.csv` (each host), `totals.csv`, `latencies.csv` (each probe and host), `faults.jsonl`. Made by\n\
         `soak --hosts {} --rooms {} --minutes {} --messages {} --seed {} --fault-every {} --sample {}`.",
        args.hosts,
        args.rooms,
        args.minutes,
        args.messages,
        args.seed,
        args.fault_every,
        args.sample
    );
    page
}

fn overview(page: &mut String, args: &Args, results: &SoakResults, figures: &Figures) {
    let seconds = |spread: &Spread| {
        let Spread { count, p50, p99, max } = spread;
        format!("p50 {}, p99 {}, longest {}; {count} measured", time(*p50), time(*p99), time(*max))
    };
    let messages = |spread: &Spread| format!("p50 {:.0}, p99 {:.0}, most {:.0}", spread.p50, spread.p99, spread.max);
    let restarts = |kind| figures.faults.get(&kind).map_or(0, |total| total.count);
    let minutes = results.storm.seconds() / 60.;
    let calm = results.calm.map_or("not measured".to_owned(), |calm| {
        format!(
            "{:.2}: {} frames for {} messages delivered {} times",
            calm.ratio(),
            calm.gossip,
            calm.said,
            calm.delivered
        )
    });
    add_line!(page, "\n| The run | |\n| --- | --- |");
    add_line!(page, "| hosts, rooms | {}, {}: every host is in every room |", args.hosts, args.rooms);
    add_line!(
        page,
        "| the storm | {minutes:.1} minutes, {:.0} messages/s acknowledged, seed {} |",
        figures.rate,
        args.seed
    );
    add_line!(
        page,
        "| processes started | {} |",
        args.hosts + restarts(FaultKind::Kill) + 2 * restarts(FaultKind::Clock)
    );
    let healed = results.healed.map_or("never".to_owned(), |seconds| format!("{} later", time(seconds)));
    add_line!(page, "| when the storm was over, all held the same | {healed} |");
    add_line!(page, "| said here, seen there; neither near a fault | {} |", seconds(&figures.undisturbed));
    add_line!(page, "| the same, whatever happened | {} |", seconds(&figures.latency));
    add_line!(page, "| behind the union of all, in messages; no fault near | {} |", messages(&figures.lag_well));
    add_line!(page, "| the same, whatever happened | {} |", messages(&figures.lag));
    add_line!(page, "| gossip messages a delivered one, quiet mesh | {calm} |");
    add_line!(page, "| the same in the storm, with several messages a frame | {:.2} |", figures.storm_gossip);
    let share = |spread: &Spread| format!("p50 {:.0} %, most {:.0} %", spread.p50 * 100., spread.max * 100.);
    add_line!(page, "| processors of this machine busy | {} |", share(&figures.busy));
    add_line!(page, "| and idle, waiting for disks | {} |", share(&figures.disk));
    if let Some(lost) = &results.lost {
        add_line!(page, "| profiles on disk in the end | {:.0} MiB in all |", mib(lost.bytes as f64));
    }
    for (room, (messages, fingerprint)) in &results.fingerprints {
        add_line!(
            page,
            "| room {room} | {messages} messages, fingerprint `{}…` |",
            fingerprint.get(..16).unwrap_or_default()
        );
    }
}

fn faults(page: &mut String, figures: &Figures) {
    add_line!(page, "\n| Fault | Times | Mean length |\n| --- | --- | --- |");
    for (kind, FaultTotal { count, seconds }) in &figures.faults {
        add_line!(page, "| {} | {count} | {} |", kind.name(), time(seconds / *count as f64));
    }
    let all: usize = figures.faults.values().map(|total| total.count).sum();
    add_line!(page, "| in all | {all} | |");
}

fn growth(page: &mut String, args: &Args, figures: &Figures) {
    add_line!(
        page,
        "\n| Over the quarters of the storm, medians | 1st | 2nd | 3rd | 4th |\n| --- | --- | --- | --- | --- |"
    );
    let mut row = |name: &str, values: &[Option<f64>; 4], show: &dyn Fn(f64) -> String| {
        let shown = values.map(|value| value.map_or("not measured".to_owned(), show));
        add_line!(page, "| {name} | {} |", shown.join(" | "));
    };
    let in_mib = |bytes| format!("{:.1} MiB", mib(bytes));
    let number = |number| format!("{number:.0}");
    let Quarters { steady: kept, all } = &figures.rss;
    let hosts = steady(args.hosts);
    row(&format!("memory, the {hosts} hosts that kept their process"), kept, &in_mib);
    row(&format!("the same without {BYTES_A_MESSAGE} bytes a message held"), &figures.net_rss.steady, &in_mib);
    row("memory, all hosts", all, &in_mib);
    row(&format!("descriptors, the {hosts} hosts"), &figures.descriptors.steady, &number);
    row("descriptors, all hosts", &figures.descriptors.all, &number);
    add_line!(
        page,
        "\nFrom the second quarter on, the memory of those {hosts} hosts changed by {:+.1} MiB an hour besides {BYTES_A_MESSAGE} bytes \
         for each message held.",
        mib(figures.slope)
    );
}

fn counted(page: &mut String, title: &str, counts: &BTreeMap<String, u64>) {
    let counts: Vec<_> = counts.iter().filter(|(_, count)| **count > 0).collect();
    if !counts.is_empty() {
        add_line!(page, "\n| {title} | |\n| --- | --- |");
        for (name, count) in counts {
            add_line!(page, "| `{name}` | {count} |");
        }
    }
}

fn findings(page: &mut String, results: &SoakResults) {
    let lost = results.lost.as_ref().map(|lost| lost.named.as_slice()).unwrap_or_default();
    let lists = [
        ("Lost", lost),
        ("Different histories", &results.differing),
        ("Crashes", &results.crashes),
        ("What went wrong with the run itself", &results.troubles),
    ];
    for (title, list) in lists.into_iter().filter(|(_, list)| !list.is_empty()) {
        add_line!(page, "\n## {title}\n");
        for finding in list.iter().take(SHOWN) {
            add_line!(page, "- `{}`", finding.replace('`', "'"));
        }
        if list.len() > SHOWN {
            add_line!(page, "- and {} more", list.len() - SHOWN);
        }
    }
}

/// Formats a time for people.
fn time(seconds: f64) -> String {
    if seconds < 0.0995 {
        format!("{:.1} ms", seconds * 1000.)
    } else if seconds < 1. {
        format!("{:.0} ms", seconds * 1000.)
    } else {
        format!("{seconds:.1} s")
    }
}

fn plots(args: &Args, results: &SoakResults) -> [(&'static str, Plot); 4] {
    let end = results.total_samples.last().map_or(1., |total| total.at.max(1.));
    let plot = |title: &str, unit, scale, series| Plot {
        title: title.to_owned(),
        unit,
        scale,
        span: TimeSpan { start: 0., end },
        marks: if results.storm.end > results.storm.start {
            vec![(results.storm.end, "the storm is over")]
        } else {
            Vec::new()
        },
        series,
    };
    [
        ("memory", plot("Memory of each host", "MiB", Scale::Linear, memory(args, results))),
        (
            "latency",
            plot("From saying to seeing, other host", "milliseconds", Scale::Logarithmic, latency(results, end)),
        ),
        (
            "lag",
            plot(
                "How many messages hosts lack of all that there are (none: 1)",
                "messages",
                Scale::Logarithmic,
                lag(results),
            ),
        ),
        ("rate", plot("Messages acknowledged", "messages a second", Scale::Linear, rate(results))),
    ]
}

fn line(name: &'static str, colour: &'static str, width: f64, points: Vec<(f64, f64)>) -> Series {
    Series { name, colour, shape: Shape::Line { points, width } }
}

fn memory(args: &Args, results: &SoakResults) -> Vec<Series> {
    let mut moments = BTreeMap::<u64, Vec<f64>>::new();
    let mut steady_hosts = BTreeMap::<usize, Vec<(f64, f64)>>::new();
    for sample in &results.samples {
        let Some(usage) = sample.usage else { continue };
        let rss = mib(usage.rss as f64);
        moments.entry((sample.at * 10.) as u64).or_default().push(rss);
        if sample.host < steady(args.hosts) {
            steady_hosts.entry(sample.host).or_default().push((sample.at, rss));
        }
    }
    let mut band = Vec::new();
    let mut middle = Vec::new();
    for (at, mut all) in moments {
        all.sort_by(f64::total_cmp);
        let at = at as f64 / 10.;
        band.push(BandPoint { time: at, low: quantile(&all, 0.), high: quantile(&all, 1.) });
        middle.push((at, quantile(&all, 0.5)));
    }
    let mut series = vec![Series { name: "least to most of all hosts", colour: AREA, shape: Shape::Band(band) }];
    series.extend(steady_hosts.into_values().map(|points| line("hosts that kept their process", THIRD, 1., points)));
    series.push(line("median of all hosts", MAIN, 2., middle));
    series
}

/// Values, grouped by the number of their interval of time.
type Buckets = BTreeMap<u64, Vec<f64>>;

/// Returns a point for each bucket: its time, and this quantile of its values.
fn quantiles(buckets: &Buckets, part: f64, time_of: impl Fn(u64) -> f64) -> Vec<(f64, f64)> {
    let mut points = Vec::new();
    for (bucket, values) in buckets {
        let mut sorted = values.clone();
        sorted.sort_by(f64::total_cmp);
        points.push((time_of(*bucket), quantile(&sorted, part)));
    }
    points
}

fn latency(results: &SoakResults, end: f64) -> Vec<Series> {
    let length = (end / POINTS as f64).max(1.);
    let mut all = Buckets::new();
    let mut undisturbed = Buckets::new();
    for latency in &results.latencies {
        let bucket = (latency.at / length) as u64;
        let milliseconds = latency.seconds * 1000.;
        all.entry(bucket).or_default().push(milliseconds);
        if latency.undisturbed {
            undisturbed.entry(bucket).or_default().push(milliseconds);
        }
    }

    let time_of = |bucket: u64| (bucket as f64 + 0.5) * length;
    vec![
        line("p99 of all, faults included", THIRD, 1., quantiles(&all, 0.99, time_of)),
        line("p99 where no fault is near", WORSE, 1.5, quantiles(&undisturbed, 0.99, time_of)),
        line("p50 where no fault is near", MAIN, 2., quantiles(&undisturbed, 0.5, time_of)),
    ]
}

fn lag(results: &SoakResults) -> Vec<Series> {
    let mut all = Buckets::new();
    let mut undisturbed = Buckets::new();
    for sample in &results.samples {
        let tenths = (sample.at * 10.) as u64;
        all.entry(tenths).or_default().push(sample.lag as f64);
        if sample.well {
            undisturbed.entry(tenths).or_default().push(sample.lag as f64);
        }
    }

    let time_of = |tenths: u64| tenths as f64 / 10.;
    vec![
        line("furthest behind, faults included", THIRD, 1., quantiles(&all, 1., time_of)),
        line("furthest behind where no fault is near", WORSE, 1.5, quantiles(&undisturbed, 1., time_of)),
        line("median of all hosts", MAIN, 2., quantiles(&all, 0.5, time_of)),
    ]
}

fn rate(results: &SoakResults) -> Vec<Series> {
    let every = results.total_samples.len().div_ceil(POINTS).max(1);
    let plotted: Vec<_> = results.total_samples.iter().step_by(every).collect();
    let mut points = Vec::new();
    for pair in plotted.windows(2) {
        let seconds = pair[1].at - pair[0].at;
        if seconds > 0. {
            let messages = pair[1].acknowledged - pair[0].acknowledged;
            points.push((pair[1].at, messages as f64 / seconds));
        }
    }
    vec![line("messages a second, all hosts together", MAIN, 1.5, points)]
}
