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

const HOSTS: usize = 5;
const PATIENCE: Duration = Duration::from_secs(300);
/// What every measured line contains.
const WORDS: &str = "with some words in it to be a chat line";
/// Longer than gossip needs to form its mesh, and the indexer to come to rest.
const SETTLE: Duration = Duration::from_secs(2);

/// Measures the Elixir design, line mode, and then `send --lines` through a daemon.
pub(crate) fn run(scratch: &Path, lines: usize) -> Result<()> {
    skip::namespaces_available().map_err(Error::msg)?;
    // This may build the program, which must not be timed.
    binary::distchat();
    let text: String = (0..lines).map(|number| format!("message number {number} {WORDS}\n")).collect();
    let file = scratch.join("lines");
    std::fs::write(&file, &text)?;
    let mut baseline = original::run(&file)?;
    match baseline {
        Some(took) => println!("  Elixir: {:.0} lines/s in all memories", lines as f64 / took.as_secs_f64()),
        None => println!("  Elixir is not installed"),
    }
    for through_daemon in [false, true] {
        let lan = Lan::new(HOSTS);
        let launch = |host| lan.host(host).chat("user").room("general");
        let (done, finished) = mpsc::sync_channel(HOSTS);
        let mut programs = Vec::new();
        for host in usize::from(through_daemon)..HOSTS {
            programs.push(Program::start(&launch(host), lines, done.clone())?);
        }
        let daemon = through_daemon.then(|| launch(0).options(["daemon"]).start());
        let pids: Vec<u32> =
            programs.iter().map(|program| program.0.id()).chain(daemon.iter().map(|daemon| daemon.pid())).collect();
        wait_for_peers(launch(0))?;

        let cpu = || pids.iter().map(|pid| gauge::cpu(*pid)).sum::<Duration>();
        let (before, start) = (cpu(), Instant::now());
        if through_daemon {
            let mut send = lan.host(0).chat("user").plain().options(["send", "general", "--lines"]).command();
            let status = send.stdin(File::open(&file)?).stdout(Stdio::null()).stderr(Stdio::inherit()).status()?;
            ensure!(status.success(), "send: {status}");
        } else {
            let writer = programs.first_mut().and_then(|writer| writer.0.stdin.as_mut());
            writer.context("no writer")?.write_all(text.as_bytes())?;
        }
        for _ in &programs {
            finished.recv_timeout(PATIENCE).context("a host has not shown all lines")?;
        }
        let (took, cpu) = (start.elapsed(), cpu() - before);
        let ratio = baseline.replace(took).map(|above| format!(", {:.2} of the above", above.div_duration_f64(took)));
        println!(
            "  {}: {:.0} lines/s on all disks{}; {:.1} us of the nodes' CPU for each; at most {} MB in a node",
            if through_daemon { "send --lines" } else { "line mode" },
            lines as f64 / took.as_secs_f64(),
            ratio.unwrap_or_default(),
            cpu.as_secs_f64() * 1e6 / lines as f64,
            pids.iter().map(|pid| gauge::peak(*pid)).max().unwrap_or(0) / 1_000_000,
        );
    }
    Ok(())
}

/// Waits until the host's node has all others in its room.
fn wait_for_peers(launch: Launch) -> Result<()> {
    let start = Instant::now();
    // A chat that came first would run the node itself.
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
struct Program(Child);

impl Program {
    fn start(launch: &Launch, lines: usize, done: mpsc::SyncSender<()>) -> Result<Self> {
        let mut child = launch.clone().plain().command().stderr(Stdio::null()).spawn()?;
        let mut output = BufReader::with_capacity(1 << 16, child.stdout.take().context("no output")?);
        thread::spawn(move || {
            let (mut line, mut left) = (String::new(), lines);
            while left > 0 && output.read_line(&mut line).is_ok_and(|read| read > 0) {
                left -= usize::from(line.trim_end().ends_with(WORDS));
                line.clear();
            }
            if left == 0 && done.send(()).is_ok() {
                // The program ends if its output is closed.
                output.lines().map_while(Result::ok).for_each(drop);
            }
        });
        Ok(Self(child))
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}
