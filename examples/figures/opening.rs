//! Starts a node on a long history, and measures when there is something to read, when the fingerprint is known, and
//! how much memory the node takes. The node runs in a process of its own, so that its memory can be measured.

use std::{
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use distchat_examples::local;
use distchat_node::Page;

use crate::machine;

/// The first argument of the process that opens the history.
pub(crate) const CHILD: &str = "--opening";
/// How many messages fill a screen.
const SCREEN: usize = 200;
/// How long a node is left alone before its memory counts as that of an idle one.
const IDLE: Duration = Duration::from_secs(5);

/// Starts the process that opens the history, and then reads the file without a node for comparison.
pub(crate) async fn run(history: &Path) -> Result<()> {
    let this = std::env::current_exe()?;
    let dir = history.to_owned();
    let child = tokio::task::spawn_blocking(move || std::process::Command::new(this).arg(CHILD).arg(dir).status());
    ensure!(child.await??.success(), "the process that opens it has failed");

    let path = history.join("node0/history.sqlite3");
    println!("{}", tokio::task::spawn_blocking(move || measure_without_node(&path)).await??);
    Ok(())
}

/// Measures reading the file and counting its messages without a node.
fn measure_without_node(path: &Path) -> Result<String> {
    let start = Instant::now();
    let bytes = std::fs::read(path)?.len();
    let read = start.elapsed();
    let start = Instant::now();
    let conn = rusqlite::Connection::open(path)?;
    let count: i64 = conn.query_row("SELECT count(id) FROM message", [], |row| row.get(0))?;
    let counted = start.elapsed();
    Ok(format!(
        "  reading the file of {} MB: {read:.2?}; `SELECT count(id) FROM message`: {counted:.2?} ({count} rows)",
        bytes / 1_000_000,
    ))
}

/// Opens the history, and prints what that took.
pub(crate) async fn child(history: &Path) -> Result<()> {
    let base = machine::resident();
    let cpu = machine::cpu();
    let start = Instant::now();
    let node = local("node0")?.data_dir(history).start().await?;
    let started = start.elapsed();
    let start = Instant::now();
    let room = node.open_room(&"general".parse()?).await?;
    let messages = room.lines(Page::Newest(SCREEN)).await?;
    let until_screen = start.elapsed();
    let fingerprint = room.fingerprint().await?;
    let until_fingerprint = start.elapsed();
    let cpu = machine::cpu().saturating_sub(cpu);
    ensure!(messages.len() as u64 == fingerprint.messages.min(SCREEN as u64), "the screen is not full");
    let last = messages.last().context("an empty screen")?;
    ensure!(!last.text().is_empty(), "an empty text");
    let loaded = machine::resident();
    tokio::time::sleep(IDLE).await;
    println!(
        "  {} messages: node started in {started:.1?}, first screen {until_screen:.1?} after opening, fingerprint {until_fingerprint:.1?}, {cpu:.2?} of CPU",
        fingerprint.messages,
    );
    println!(
        "  memory: {} MB, {} MB before the node, {} MB when just opened",
        machine::resident() / 1_000_000,
        base / 1_000_000,
        loaded / 1_000_000
    );
    node.shutdown().await;
    Ok(())
}
