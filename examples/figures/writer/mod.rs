//! Five hosts of a LAN run the real program, and one of them writes as fast as it can.

mod original;

use std::{
    fs::File,
    io::{BufRead, BufReader, Write},
    path::Path,
    process::{Child, Stdio},
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context, Error, Result, ensure};
use distchat_tests::{Lan, Launch, binary, gauge, skip};

use crate::{least, machine};

const HOSTS: usize = 5;
const PATIENCE: Duration = Duration::from_secs(300);
/// What every measured line contains.
const WORDS: &str = "with some words in it to be a chat line";
/// Longer than gossip needs to form its mesh, and the indexer to come to rest.
const SETTLE: Duration = Duration::from_secs(2);

/// Measures the Elixir design, line mode, and then `send --lines` through a daemon. After each mode, it measures the
/// [floor](least::of_burst) with the same messages on the same disk.
pub(crate) fn run(scratch: &Path, lines: usize) -> Result<()> {
    skip::namespaces_available().map_err(Error::msg)?;
    // This may build the program, which must not be timed.
    binary::distchat();
    let text: String = (0..lines).map(|number| format!("message number {number} {WORDS}\n")).collect();
    let file = scratch.join("lines");
    std::fs::write(&file, &text)?;
    let rate = |took: Duration| lines as f64 / took.as_secs_f64();
    let elixir = original::run(&file)?;
    match elixir {
        Some(took) => println!("  Elixir: {:.0} lines/s in all memories", rate(took)),
        None => println!("  Elixir is not installed"),
    }
    for through_daemon in [false, true] {
        let lan = Lan::new(HOSTS);
        let launch = |host| lan.host(host).chat("user").room("general");
        let (done, finished) = mpsc::sync_channel(HOSTS);
        let mut programs = Vec::new();
        let first_in_line_mode = if through_daemon { 1 } else { 0 };
        for host in first_in_line_mode..HOSTS {
            programs.push(Program::start(&launch(host), lines, done.clone())?);
        }
        let daemon = if through_daemon { Some(launch(0).options(["daemon"]).start()) } else { None };
        let pids: Vec<u32> =
            programs.iter().map(|program| program.child.id()).chain(daemon.iter().map(|daemon| daemon.pid())).collect();
        wait_for_peers(launch(0))?;

        let cpu = || pids.iter().map(|pid| gauge::cpu(*pid)).sum::<Duration>();
        let receivers = if through_daemon { &pids[..HOSTS - 1] } else { &pids[1..] };
        let written_before = mean_written(receivers)?;
        let before = cpu();
        let start = Instant::now();
        if through_daemon {
            let mut send = lan.host(0).chat("user").plain().options(["send", "general", "--lines"]).command();
            let status = send.stdin(File::open(&file)?).stdout(Stdio::null()).stderr(Stdio::inherit()).status()?;
            ensure!(status.success(), "send: {status}");
        } else {
            let writer = programs.first_mut().and_then(|writer| writer.child.stdin.as_mut());
            writer.context("no writer")?.write_all(text.as_bytes())?;
        }
        // Each program reports once.
        for _report in 0..programs.len() {
            finished.recv_timeout(PATIENCE).context("a host has not shown all lines")?;
        }
        let took = start.elapsed();
        let cpu = cpu() - before;
        let written = mean_written(receivers)? - written_before;
        let memory = pids.iter().map(|pid| gauge::peak(*pid)).max().unwrap_or(0);

        // The nodes would now build their search indexes, and take the cores from the floor.
        drop(programs);
        drop(daemon);
        let history = launch(1).profile_dir().join("history.sqlite3");
        let floor = least::of_burst(&history, HOSTS)?;

        println!(
            "  {}: {:.0} lines/s on all disks; {:.1} us of the nodes' CPU for each; at most {} MB in a node",
            if through_daemon { "send --lines" } else { "line mode" },
            rate(took),
            cpu.as_secs_f64() * 1e6 / lines as f64,
            memory / 1_000_000,
        );
        println!("    {:.2} of the floor, which is {:.0} lines/s", floor.div_duration_f64(took), rate(floor));
        if let Some(elixir) = elixir {
            println!("    {:.2} of Elixir", elixir.div_duration_f64(took));
        }
        println!(
            "    a receiver writes {:.1} MB to disk on average, for {:.1} MB of messages",
            written as f64 / 1e6,
            least::bytes(&history)? as f64 / 1e6,
        );
    }
    Ok(())
}

/// The mean of the bytes that these processes have written to disk so far.
fn mean_written(pids: &[u32]) -> Result<u64> {
    let total = pids.iter().map(|pid| machine::written_by(*pid)).sum::<Result<u64>>()?;
    Ok(total / pids.len() as u64)
}

/// Waits until the host's node has all others in its room.
fn wait_for_peers(launch: Launch) -> Result<()> {
    let start = Instant::now();
    // Wait for the node's socket. Without it, the chat below would start the node itself.
    while !launch.profile_dir().join("socket").exists() {
        ensure!(start.elapsed() < PATIENCE, "the node does not start");
        thread::sleep(SETTLE / 100);
    }
    let attached = launch.start();
    while attached.ask("/rooms", "rooms")["rooms"][0]["peers"] != HOSTS - 1 {
        ensure!(start.elapsed() < PATIENCE, "the hosts do not meet");
        thread::sleep(SETTLE / 100);
    }
    drop(attached);
    thread::sleep(SETTLE);
    Ok(())
}

/// A chat in line mode. It shows a message only once that is on its disk.
struct Program {
    child: Child,
}

impl Program {
    fn start(launch: &Launch, lines: usize, done: mpsc::SyncSender<()>) -> Result<Self> {
        let mut child = launch.clone().plain().command().stderr(Stdio::null()).spawn()?;
        let mut output = BufReader::with_capacity(1 << 16, child.stdout.take().context("no output")?);
        thread::spawn(move || {
            let mut line = String::new();
            let mut left = lines;
            while left > 0 {
                let Ok(1..) = output.read_line(&mut line) else { return };
                if line.trim_end().ends_with(WORDS) {
                    left -= 1;
                }
                line.clear();
            }
            if done.send(()).is_ok() {
                // Keep reading, because the program ends if its output is closed.
                for _line in output.lines().map_while(Result::ok) {}
            }
        });
        Ok(Self { child })
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}
