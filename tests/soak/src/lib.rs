//! The soak: the real program on many hosts for a long time, while everybody talks and everything breaks, and a report.
//!
//! Nothing here looks inside a node. Hosts are network namespaces, on each of which `distchat --json` runs. All that is
//! known about it is what it writes, what the kernel reports about its process, and what is on its disk in the end.
//!
//! * `plan` draws the faults from the seed, `storm` plays them, and `intruder` is the hostile client among them;
//! * `host` runs the program, `output` reads what it writes, and `talk` decides what is said on it;
//! * `ledger` knows everything that was said, acknowledged and seen, and `sample` measures everything from time to
//!   time;
//! * `run` is the course of a run, and `disks` the final check;
//! * `figures` judges the results, and `report` and `plot` show them.
#![cfg(target_os = "linux")]

mod args;
mod disks;
mod figures;
mod host;
mod intruder;
mod ledger;
mod output;
mod plan;
mod plot;
mod proc;
mod report;
mod run;
mod sample;
mod storm;
mod talk;

use std::{
    process::ExitCode,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

use anyhow::{Context, Result};
use clap::Parser;
use distchat_tests::{binary, skip};
use tokio::{runtime::Builder, signal::unix::SignalKind};

use crate::{args::Args, figures::Figures};

/// Runs the soak that the command line describes.
pub fn main() -> ExitCode {
    match soak(&Args::parse()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("soak: {error:#}");
            ExitCode::from(2)
        }
    }
}

/// Runs the soak and writes the report. Returns whether everything holds.
fn soak(args: &Args) -> Result<bool> {
    skip::namespaces_available().map_err(anyhow::Error::msg)?;
    std::fs::create_dir_all(&args.out).with_context(|| format!("{} cannot be made", args.out.display()))?;
    disks::ensure_free_space(&std::env::temp_dir(), args.hosts, args.messages)?;
    let stop = Arc::new(AtomicBool::new(false));
    listen_for_signals(&stop)?;
    eprintln!("soak: {}", binary::distchat().display());
    let results = run::run(args, &args.out, &stop)?;
    let figures = Figures::of(args, &results);
    report::write(&args.out, args, &results, &figures)?;
    for requirement in &figures.requirements {
        eprintln!("soak: {:?}: {}: {}", requirement.status, requirement.name, requirement.found);
    }
    eprintln!("soak: {}", args.out.join("report.md").display());
    Ok(figures.hold())
}

/// Lets the run end and clean up after a signal.
fn listen_for_signals(stop: &Arc<AtomicBool>) -> Result<()> {
    let stop = Arc::clone(stop);
    let runtime = Builder::new_current_thread().enable_all().build()?;
    // A signal handler can only be registered inside a runtime.
    let inside = runtime.enter();
    let mut interrupt = tokio::signal::unix::signal(SignalKind::interrupt())?;
    let mut terminate = tokio::signal::unix::signal(SignalKind::terminate())?;
    drop(inside);

    thread::Builder::new().name("signals".to_owned()).spawn(move || {
        runtime.block_on(async {
            loop {
                tokio::select! {
                    _ = interrupt.recv() => {}
                    _ = terminate.recv() => {}
                }
                eprintln!("soak: ending, and cleaning up");
                stop.store(true, Ordering::Relaxed);
            }
        });
    })?;
    Ok(())
}
