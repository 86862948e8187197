//! Simulates replicas under every fault at once, in virtual time. At the *repair* all faults end, and the replicas must then
//! become equal.
//!
//! - Many runs: `cargo run --release --example simulate -- --seeds 10000 --from 0`
//! - One run, told step by step: `cargo run --release --example simulate -- --seed 42 --trace`
//! - Slow links, and a crowd: `cargo run --release --example simulate -- --links`, or `--crowd 1000`
//! - A crowd that comes and goes, merges and empties: `--crowd 1000 --changes`

#![allow(clippy::print_stdout, reason = "an example shows what it does")]

use std::{
    io::{IsTerminal, Write},
    process::ExitCode,
    sync::Mutex,
    thread::available_parallelism,
    time::{Duration, Instant},
};

use anyhow::{Context, Error, Result, ensure};
use clap::Parser;
use distchat_simulator::{Batch, Fault, RunPlan, SimLink, Trace, hall::Hall, run, scenario};

/// The width of the progress bar, in characters.
const BAR_WIDTH: u64 = 40;
const CROWD_SEED: u64 = 1;
/// How many hosts stay in a hall that empties.
const REMAINING_HOSTS: usize = 20;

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
    /// Measure how this many hosts of a LAN connect and become equal instead.
    #[arg(long, conflicts_with_all = ["seeds", "from", "seed", "threads"], value_parser = clap::value_parser!(u16).range(2..))]
    crowd: Option<u16>,
    /// Let that crowd come and go, merge with another, and leave.
    #[arg(long, requires = "crowd")]
    changes: bool,
    /// The milliseconds between the starts of two hosts of that crowd.
    #[arg(long, default_value_t = 300, conflicts_with = "changes")]
    interval: u64,
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let result = match (arguments.seed, arguments.crowd) {
        (Some(seed), _) => one(seed, arguments.trace),
        (None, Some(hosts)) if arguments.changes => changes(hosts.into()),
        (None, Some(hosts)) => crowd(hosts.into(), Duration::from_millis(arguments.interval)),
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

fn crowd(hosts: usize, interval: Duration) -> Result<()> {
    let mut hall = Hall::gather_every(interval, CROWD_SEED, hosts, 1, 0.0);
    println!("{hosts} hosts have started");
    show_cost(&mut hall)?;
    let connections = hall.connections();
    let arrival = hall.welcome_newcomer().context("a newcomer stays alone")?;
    println!(
        "  a newcomer has a peer after {:.1?}, and its private room after {:.1?}",
        arrival.first_peer, arrival.private_room
    );

    let writers = hosts.min(100);
    let run = scenario::crowd(CROWD_SEED, hosts, connections, writers).map_err(Error::msg)?;
    println!("with a message from each of {writers} hosts, all replicas are equal after {:.1?}", run.time);
    println!("  a replica began {:.1} rounds on average, and {} at most", run.rounds, run.most_rounds);
    println!("  it sent {} bytes on average; the transcript has {}", run.bytes, run.transcript_bytes);
    Ok(())
}

fn changes(hosts: usize) -> Result<()> {
    let hour = Duration::from_secs(3600);
    let mut hall = Hall::gather(CROWD_SEED, hosts, 2, 0.0);
    hall.merge();
    let large = hall.time_until(hour, |hall| !hall.is_large_room_split()).context("the large room stays split")?;
    let rest = hall.time_until(hour, |hall| hall.split_private_rooms() == 0).context("a private room stays split")?;
    println!(
        "two halls of {} merge: the large room after {large:.0?}, all rooms after {:.0?}",
        hosts / 2,
        large + rest
    );
    show_cost(&mut hall)?;

    hall.come_and_go(hosts / 5, Duration::from_secs(1));
    println!("a fifth have gone and come again");
    show_cost(&mut hall)?;

    hall.empty_to(REMAINING_HOSTS);
    let is_whole = |hall: &Hall| !hall.is_large_room_split() && hall.split_private_rooms() == 0;
    let whole = hall.time_until(hour, is_whole).context("a room stays split")?;
    let rest = hall.time_until(hour, |hall| hall.hosts_in_hall() == 0).context("it stays a hall")?;
    println!(
        "all but {REMAINING_HOSTS} leave: rooms are whole after {whole:.0?}, and it is no hall after {:.0?}",
        whole + rest
    );
    show_cost(&mut hall)
}

fn show_cost(hall: &mut Hall) -> Result<()> {
    let cost = hall.measure();
    println!("  connections: {} (median), {} at most", cost.connections, cost.most_connections);
    println!("  idle: a host receives {:.1} packets/s, {:.1} of them mDNS", cost.packets, cost.mdns_packets);
    ensure!(!hall.is_large_room_split(), "the large room is split");
    ensure!(hall.split_private_rooms() == 0, "{} private rooms are split", hall.split_private_rooms());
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
