//! A file that waits at the relay. The slow link is the relay's, so sender and reader have the same rate and round trip.

use std::{
    path::Path,
    thread::sleep,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use distchat_tests::{Chat, Internet, Nat, PATIENCE, Uplink, gauge};

use super::{KILOBITS, ROUND_TRIP_MS, pair, raw};
use crate::{
    files::{latency, wait},
    machine::percentile,
};

const NAME: &str = "report";
/// Just too large to be fetched unasked.
const SMALL_BYTES: u64 = 6_000_000;
const LARGE_BYTES: u64 = 25_000_000;
const HOME_KILOBITS: u64 = 1_000;
/// How many messages are timed at most.
const MESSAGES: usize = 20;
/// The pause between two questions whether the deposit has ended.
const POLL: Duration = Duration::from_millis(20);
/// Two hosts that can talk only through the relay.
const SITES: [(Nat, usize); 2] = [(Nat::Symmetric, 1); 2];

pub(super) fn run(scratch: &Path) -> Result<()> {
    for bytes in [SMALL_BYTES, LARGE_BYTES] {
        deposit_and_fetch(scratch, bytes)?;
    }
    for kilobits in [KILOBITS, HOME_KILOBITS] {
        chat_during_deposit(scratch, kilobits)?;
    }
    Ok(())
}

/// Each size gets a new relay and new connections, so that neither memory nor TCP's window is left from an earlier file.
fn deposit_and_fetch(scratch: &Path, bytes: u64) -> Result<()> {
    let net = Internet::with_slow_link(&SITES, Uplink::Server, KILOBITS, ROUND_TRIP_MS);
    let relay = net.relay(&[]);
    let mut sender = net.host(0).chat("ann").start();
    let invitation = relay.team(&[&sender]);
    let (at_sender, at_server) = raw::connect(&net, 0)?;
    let raw_up = raw::copy(&at_sender, &at_server, bytes)?;
    let (at_reader, at_server) = raw::connect(&net, 1)?;
    let raw_down = raw::copy(&at_server, &at_reader, bytes)?;
    let relay_pid = relay.process.pid();
    let idle_memory = gauge::rss(relay_pid);
    gauge::forget_peak(relay_pid);

    let shared = share(&sender, scratch, bytes)?;
    while !is_deposited(&sender)? {
        ensure!(shared.elapsed() < PATIENCE, "the deposit does not end");
        sleep(POLL);
    }
    print_speed("deposited", bytes, shared.elapsed(), raw_up);
    sender.kill9();

    let reader = net.host(1).chat("bob").start();
    reader.ask(&format!("/accept {invitation}"), "joined");
    wait(&reader, "file", NAME, Instant::now());
    let asked = Instant::now();
    reader.send("/get");
    let fetch_time = wait(&reader, "held", NAME, asked);
    print_speed("fetched", bytes, fetch_time, raw_down);

    let growth = gauge::peak(relay_pid).saturating_sub(idle_memory);
    println!(
        "  the relay's memory: {:.1} MB idle, at most {:.1} MB more",
        idle_memory as f64 / 1e6,
        growth as f64 / 1e6
    );
    Ok(())
}

/// Here the slow link is the sender's. Its messages take a circuit, which shares the connection with the deposit.
fn chat_during_deposit(scratch: &Path, kilobits: u64) -> Result<()> {
    let net = Internet::with_slow_link(&SITES, Uplink::Site(0), kilobits, ROUND_TRIP_MS);
    let relay = net.relay(&[]);
    let [sender, reader] = pair(&net, &relay, "relayed");
    let mut quiet = Vec::new();
    for number in 0..MESSAGES {
        quiet.push(latency(&sender, &reader, &format!("quiet {number}")));
    }

    share(&sender, scratch, LARGE_BYTES)?;
    let mut busy = Vec::new();
    while busy.len() < MESSAGES && !is_deposited(&sender)? {
        // Otherwise each message would follow a part at the same distance.
        sleep(POLL * busy.len() as u32);
        busy.push(latency(&sender, &reader, &format!("busy {}", busy.len())));
    }
    println!(
        "  a message during a deposit at {} Mbit/s: p50 {:.0?}, at most {:.0?}; before it, p50 {:.0?}",
        kilobits / 1000,
        percentile(&mut busy, 50),
        percentile(&mut busy, 100),
        percentile(&mut quiet, 50),
    );
    Ok(())
}

/// Shares a file. Returns the moment at which the sender has stored it, and the deposit can begin.
fn share(sender: &Chat, scratch: &Path, bytes: u64) -> Result<Instant> {
    crate::files::share(std::slice::from_ref(sender), &scratch.join(NAME), bytes)?;
    Ok(Instant::now())
}

fn is_deposited(sender: &Chat) -> Result<bool> {
    let list = sender.ask("/files", "files");
    let file = list["files"].get(0).context("the file is not listed")?;
    let deposit = &file["relay"];
    ensure!(deposit["state"] != "not_kept", "the relay does not keep the file: {deposit}");
    Ok(deposit["state"] == "deposited")
}

fn print_speed(what: &str, bytes: u64, time: Duration, raw_time: Duration) {
    let percent = 100. * raw_time.div_duration_f64(time);
    println!("  {} MB {what} in {time:.2?}; raw TCP {raw_time:.2?}: {percent:.0} %", bytes / 1_000_000);
}
