//! Samples the hosts and the machine every few seconds, and writes the samples as CSV files next to the report.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{BufWriter, Write},
    path::Path,
};

use anyhow::{Context, Result};

use crate::{
    host::{Host, lacking},
    ledger::{Latency, Ledger},
    proc::{self, CpuTimes, Usage},
    storm::{PlayedFault, Storm},
};

/// A host at one moment.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sample {
    pub(crate) at: f64,
    pub(crate) host: usize,
    pub(crate) pid: u32,
    /// `None` if the host has no process.
    pub(crate) usage: Option<Usage>,
    /// How many messages it holds in all rooms, by its last report.
    pub(crate) held: u64,
    /// How many of all messages it lacks.
    pub(crate) lag: u64,
    /// Whether it has neither a fault nor the consequences of one.
    pub(crate) well: bool,
}

/// All hosts together, and the machine, at one moment.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Total {
    pub(crate) at: f64,
    pub(crate) acknowledged: u64,
    /// How many gossip messages all hosts have received.
    pub(crate) gossip: u64,
    /// The share of processor time since the last sample that was not idle, and the share that was spent waiting for
    /// disks.
    pub(crate) busy: f64,
    pub(crate) disk: f64,
}

/// The files of raw samples. They are written during the run, so that there is something to look at whatever happens.
pub(crate) struct Recorder {
    samples: BufWriter<File>,
    totals: BufWriter<File>,
    latencies: BufWriter<File>,
    written_latencies: usize,
    previous_cpu: CpuTimes,
    pub(crate) host_samples: Vec<Sample>,
    pub(crate) total_samples: Vec<Total>,
}

impl Recorder {
    /// # Errors
    /// If the files cannot be made.
    pub(crate) fn new(directory: &Path) -> Result<Self> {
        let file = |name: &str, head: &str| {
            let path = directory.join(name);
            let file = File::create(&path).with_context(|| format!("{} cannot be written", path.display()))?;
            let mut file = BufWriter::new(file);
            writeln!(file, "{head}")?;
            anyhow::Ok(file)
        };
        Ok(Self {
            samples: file("samples.csv", "seconds,host,pid,rss_bytes,descriptors,cpu_seconds,held,lag,well")?,
            totals: file("totals.csv", "seconds,acknowledged,gossip_received,processors_busy,waiting_for_disks")?,
            latencies: file("latencies.csv", "seconds,latency_ms,undisturbed")?,
            written_latencies: 0,
            previous_cpu: proc::machine(),
            host_samples: Vec::new(),
            total_samples: Vec::new(),
        })
    }

    /// Samples each host and the machine, and asks the hosts for new reports, which the next sample will use.
    ///
    /// # Errors
    /// If the sample cannot be written.
    pub(crate) fn take(&mut self, storm: &Storm, ledger: &Ledger) -> Result<()> {
        let at = ledger.now();
        let union = ledger.union();
        let well = storm.well();
        let mut gossip = 0;
        for (host, well) in storm.hosts.iter().zip(well) {
            let sample = Sample { well, ..sample(host, at, &union) };
            gossip += host.status().counters().get("gossip_received").copied().unwrap_or_default();
            let Usage { rss, descriptors, cpu } = sample.usage.unwrap_or_default();
            let Sample { host: number, pid, held, lag, .. } = sample;
            writeln!(self.samples, "{at:.1},{number},{pid},{rss},{descriptors},{cpu:.2},{held},{lag},{well}")?;
            self.host_samples.push(sample);
            host.ask();
        }
        let now = proc::machine();
        let all = (now.all - self.previous_cpu.all).max(0.01);
        let idle = now.idle - self.previous_cpu.idle;
        let disk = now.disk - self.previous_cpu.disk;
        self.previous_cpu = now;
        let acknowledged = ledger.acknowledged();
        let total = Total { at, acknowledged, gossip, busy: 1. - (idle + disk) / all, disk: disk / all };
        writeln!(self.totals, "{at:.1},{acknowledged},{gossip},{:.3},{:.3}", total.busy, total.disk)?;
        self.total_samples.push(total);
        self.write_latencies(&ledger.latencies(self.written_latencies))?;
        self.samples.flush()?;
        self.totals.flush()?;
        Ok(())
    }

    fn write_latencies(&mut self, new: &[Latency]) -> Result<()> {
        for Latency { at, seconds, undisturbed } in new {
            writeln!(self.latencies, "{at:.1},{:.1},{undisturbed}", seconds * 1000.)?;
        }
        self.written_latencies += new.len();
        self.latencies.flush()?;
        Ok(())
    }
}

fn sample(host: &Host, at: f64, union: &[u64]) -> Sample {
    let pid = host.pid().unwrap_or_default();
    let usage = host.usage();
    let mut status = host.status();
    // If a host has not answered, use its last answer, and add what has been said since.
    let lag = status.lag.take().unwrap_or_else(|| lacking(union, &status.held));
    Sample { at, host: host.number, pid, usage, held: status.held.iter().sum(), lag, well: false }
}

/// Writes the faults that were played, one JSON object per line.
///
/// # Errors
/// If they cannot be written.
pub(crate) fn write_faults(directory: &Path, played: &[PlayedFault]) -> Result<()> {
    let mut file = BufWriter::new(File::create(directory.join("faults.jsonl"))?);
    for fault in played {
        serde_json::to_writer(&mut file, fault)?;
        writeln!(file)?;
    }
    file.flush()?;
    Ok(())
}

/// Returns the sums of the network counters of all hosts.
pub(crate) fn counters(hosts: &[Host]) -> BTreeMap<String, u64> {
    let mut sum = BTreeMap::new();
    for host in hosts {
        for (name, count) in host.status().counters() {
            *sum.entry(name).or_default() += count;
        }
    }
    sum
}
