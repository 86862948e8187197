//! `team export` of a room, and of the same room when it is ten times as long.
//!
//! The node runs in a daemon. So the export's own memory is told apart from the room's index, which any node holds.

use std::{
    fs,
    path::Path,
    process::Stdio,
    time::{Duration, Instant},
};

use anyhow::{Result, ensure};
use distchat_node::{Node, RoomName};
use distchat_tests::{Launch, Machine, gauge, transcript};
use futures::{StreamExt, stream::FuturesOrdered};
use serde_json::Value;
use tokio::task::block_in_place;

/// How many texts share a commit, and how many commits are under way.
const BATCH: usize = 256;
const PIPELINE: usize = 4;

struct Cost {
    time: Duration,
    peak_bytes: u64,
}

pub(crate) async fn run(scratch: &Path, lines: usize) -> Result<()> {
    let host = Machine::loopback();
    let launch = host.chat("owner").data_dir(scratch);
    let created = block_in_place(|| launch.clone().options(["team", "create", "acme"]).run(b""));
    ensure!(created.code == Some(0), "{created:?}");

    let tenth = lines / 10;
    fill(scratch, tenth).await?;
    let short = block_in_place(|| measure(&launch, scratch, tenth))?;
    fill(scratch, lines - tenth).await?;
    let long = block_in_place(|| measure(&launch, scratch, lines))?;
    let time_ratio = long.time.div_duration_f64(short.time);
    let memory_ratio = long.peak_bytes as f64 / short.peak_bytes as f64;
    println!("  ten times the lines take {time_ratio:.1} times as long, and {memory_ratio:.2} times the memory");
    Ok(())
}

async fn fill(data_dir: &Path, count: usize) -> Result<()> {
    let node = Node::builder().data_dir(data_dir).profile("owner").offline(true).start().await?;
    let room = node.open_room(&RoomName::parse_local("acme/general")?).await?;
    let sample = transcript::texts();
    let texts: Vec<_> = sample.iter().cycle().take(count).collect();
    let mut pending = FuturesOrdered::new();
    for batch in texts.chunks(BATCH) {
        if pending.len() >= PIPELINE {
            pending.next().await.transpose()?;
        }
        pending.push_back(room.post_texts(batch, None));
    }
    while let Some(posted) = pending.next().await {
        posted?;
    }
    node.shutdown().await;
    Ok(())
}

/// The daemon may still be building its search index, so the time is an upper bound.
fn measure(launch: &Launch, scratch: &Path, lines: usize) -> Result<Cost> {
    let mut daemon = launch.clone().options(["daemon"]).start();
    // The answer comes once the room's index is loaded.
    let loaded = launch.clone().room("acme/general").run(b"/fingerprint\n");
    ensure!(loaded.code == Some(0), "{loaded:?}");
    gauge::forget_peak(daemon.pid());
    let daemon_before = gauge::rss(daemon.pid());

    let folder = scratch.join("export");
    let mut command = launch.clone().options(["team", "export", "acme"]).options([&folder]).command();
    let start = Instant::now();
    let mut export = command.stdout(Stdio::null()).stderr(Stdio::inherit()).spawn()?;
    let mut peak_bytes = 0;
    while export.try_wait()?.is_none() {
        peak_bytes = peak_of(export.id()).unwrap_or(peak_bytes);
        std::thread::sleep(Duration::from_millis(5));
    }
    let time = start.elapsed();
    ensure!(export.wait()?.success(), "the export has failed");
    let team: Value = serde_json::from_slice(&fs::read(folder.join("team.json"))?)?;
    ensure!(team["rooms"][0]["messages"] == lines, "not {lines} lines: {team}");

    println!(
        "  {lines} lines: {time:.2?}, with a peak of {} MB; the daemon goes from {} MB to a peak of {} MB",
        peak_bytes / 1_000_000,
        daemon_before / 1_000_000,
        gauge::peak(daemon.pid()) / 1_000_000
    );
    daemon.stop();
    fs::remove_dir_all(folder)?;
    Ok(Cost { time, peak_bytes })
}

/// Like [`gauge::peak`], for a process that may have just ended.
fn peak_of(process: u32) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let value = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    let kib: u64 = value.split_whitespace().next()?.parse().ok()?;
    Some(kib * 1024)
}
