//! Simulates replicas under every fault at once, in virtual time. At the *repair* all faults end, and the replicas must then
//! become equal.
//!
//! - Many runs: `cargo run --release --example simulate -- --seeds 10000 --from 0`
//! - One run, told step by step: `cargo run --release --example simulate -- --seed 42 --trace`
//! - Slow links, and a crowd: `cargo run --release --example simulate -- --links`, or `--crowd 1000`

#![allow(clippy::print_stdout, reason = "an example shows what it does")]

use std::{
    io::{IsTerminal, Write},
    process::ExitCode,
    sync::Mutex,
    thread::available_parallelism,
    time::{Duration, Instant},
};

use anyhow::{Error, Result, ensure};
use clap::Parser;
use distchat_simulator::{Batch, Fault, RunPlan, SimLink, Trace, run, scenario};

/// The width of the progress bar, in characters.
const BAR_WIDTH: u64 = 40;

/// Runs replicas under every fault at once, and demands that they keep all promises.
#[derive(Parser)]
struct Arguments {
    /// How many runs.
    #[arg(long, default_value_t = 1000, conflicts_with = "seed")]
    seeds: u64,
    /// The seed of the first run.
    #[arg(long, default_value_t = 0, conflicts_with = "seed")]
    from: u64,
    /// Make only one run, with this seed.
    #[arg(long)]
    seed: Option<u64>,
    /// Tell step by step what happens.
    #[arg(long, requires = "seed")]
    trace: bool,
    /// How many runs at once [default: as many as there are cores].
    #[arg(long)]
    threads: Option<usize>,
    /// Measure catching up over slow links instead.
    #[arg(long, exclusive = true)]
    links: bool,
    /// Measure how this many replicas become equal instead.
    #[arg(long, exclusive = true, value_parser = clap::value_parser!(u16).range(2..))]
    crowd: Option<u16>,
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let result = match (arguments.seed, arguments.crowd) {
        (Some(seed), _) => one(seed, arguments.trace),
        (None, Some(replicas)) => crowd(replicas.into()),
        (None, None) if arguments.links => links(),
        (None, None) => many(&arguments),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn one(seed: u64, trace: bool) -> Result<()> {
    let plan = RunPlan::draw(seed);
    if trace {
        println!(
            "seed {seed}: {} hosts, of whom {} lie; {:?}",
            plan.hosts.len(),
            plan.hosts.len() - plan.correct(),
            plan.weather
        );
    }
    let trace = if trace { Trace::to(|line| println!("{line}")) } else { Trace::silent() };
    let report = run(plan, trace)?;
    println!("{} messages, equal {:?} after the repair", report.messages, report.healed_in);
    Ok(())
}

fn links() -> Result<()> {
    println!("| kbit/s | round trip | joiners | messages | time | share of the link | slowest live message |");
    for (kilobits, messages) in [(64, 3000), (1000, 30_000), (10_000, 300_000), (100_000, 1_000_000)] {
        for (round_trip, joiners) in [(0, 1), (300, 1), (0, 10), (300, 10)] {
            let link = SimLink { bits_per_second: kilobits * 1000, round_trip: Duration::from_millis(round_trip) };
            let messages = if joiners > 1 { messages / 3 } else { messages };
            let run = scenario::catch_up(link, joiners, messages).map_err(Error::msg)?;
            let time = run.time;
            let share = run.share * 100.;
            let live = run.live;
            println!(
                "| {kilobits} | {round_trip} ms | {joiners} | {messages} | {time:.1?} | {share:.0} % | {live:.2?} |"
            );
        }
    }
    Ok(())
}

fn crowd(replicas: usize) -> Result<()> {
    let seed = 1;
    let dials_per_replica = 8;
    let writers = replicas.min(100);
    let run = scenario::crowd(seed, replicas, dials_per_replica, writers).map_err(Error::msg)?;
    println!("{replicas} replicas with at most {} connections are equal after {:.1?}", run.connections, run.time);
    println!("  a replica began {:.1} rounds on average, and {} at most", run.rounds, run.most_rounds);
    println!("  it sent {} bytes on average; the transcript has {}", run.bytes, run.transcript_bytes);
    Ok(())
}

fn many(arguments: &Arguments) -> Result<()> {
    let threads = arguments.threads.unwrap_or_else(|| available_parallelism().map_or(1, usize::from));
    let seeds = arguments.from..arguments.from + arguments.seeds;
    let total = arguments.seeds;
    let start = Instant::now();
    let shown = Mutex::new(Instant::now());
    let terminal = std::io::stderr().is_terminal();
    let progress = |done: u64| {
        let Ok(mut shown) = shown.try_lock() else { return };
        if terminal && (shown.elapsed().as_millis() > 200 || done == total) {
            *shown = Instant::now();
            let bar: String = (0..BAR_WIDTH).map(|n| if n * total < done * BAR_WIDTH { '#' } else { '.' }).collect();
            let rate = done as f64 / start.elapsed().as_secs_f64();
            eprint!("\r[{bar}] {done}/{total}, {rate:.0} runs/s ");
            // A progress bar that cannot be drawn is no reason to stop.
            let _ = std::io::stderr().flush();
        }
    };
    let batch = Batch::run(seeds.clone(), threads, &progress)?;
    if terminal {
        eprintln!();
    }
    let seconds = start.elapsed().as_secs_f64();
    println!("{} runs kept every promise: seeds {} to {}", batch.runs, seeds.start, seeds.end - 1);
    println!(
        "  {:.0} runs/s on {threads} threads, {} inputs, {} messages",
        batch.runs as f64 / seconds,
        batch.steps,
        batch.messages
    );
    println!(
        "  equal {:.1} s after the repair on average, {:.1} s at most (seed {}), with at most {} hellos a replica",
        batch.healing.as_secs_f64() / batch.runs as f64,
        batch.slowest.as_secs_f64(),
        batch.slowest_seed,
        batch.hellos
    );
    println!("  a liar cost a replica at most {} bytes", batch.liar_bytes);
    println!("hits:");
    for fault in Fault::ALL {
        println!("  {fault:28} {}", batch.hits.of(*fault));
    }
    ensure!(batch.missed().is_empty(), "faults that never hit: {:?}", batch.missed());
    Ok(())
}
