//! The program as users run it fetches a long history: a command with an empty profile, from a daemon.

use std::{path::Path, process::Stdio, time::Instant};

use anyhow::{Result, ensure};
use distchat_tests::{Machine, gauge};
use tokio::task::block_in_place;

use crate::{least, machine};

pub(crate) async fn run(history: &Path, scratch: &Path) -> Result<()> {
    let host = Machine::loopback();
    let daemon = block_in_place(|| host.chat("node0").data_dir(history).room("general").options(["daemon"]).start());
    // The daemon builds its search index first, which must not be measured.
    machine::at_rest(daemon.pid()).await?;
    let idle = gauge::rss(daemon.pid());
    let mut command = host.chat("new").data_dir(scratch).options(["tail", "general", "--sync", "-n", "1"]).command();
    let start = Instant::now();
    let before = machine::cpu_of_children();
    let status = block_in_place(|| command.stdout(Stdio::null()).stderr(Stdio::inherit()).status())?;
    let took = start.elapsed();
    let cpu = machine::cpu_of_children() - before;
    ensure!(status.success(), "tail --sync: {status}");
    drop(daemon);
    let unavoidable = block_in_place(|| least::of_joining(&scratch.join("new/history.sqlite3")))?;
    let least = unavoidable.decoding + unavoidable.inserting;
    println!(
        "  {took:.2?} from the start of the command to its end, with {cpu:.2?} of its CPU; only decoding and inserting {least:.2?}, a ratio of {:.2}",
        took.as_secs_f64() / least.as_secs_f64()
    );
    println!("  the daemon had {} MB while idle", idle / 1_000_000);
    Ok(())
}
