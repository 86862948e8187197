//! How often the real program wakes up while it is alone on a LAN and nothing happens.

use std::{collections::BTreeMap, ffi::OsString, fs, thread::sleep, time::Duration};

use anyhow::{Context, Error, Result};
use distchat_tests::{Chat, Lan, Terminal, skip};

/// After this time, the temporary threads of the program's start have ended.
const SETTLE: Duration = Duration::from_secs(20);
/// As long as discovery takes to repeat itself.
const MEASURE: Duration = Duration::from_secs(60);

/// Measures all front ends at the same time, each on a LAN of its own.
pub(crate) fn run() -> Result<()> {
    skip::namespaces_available().map_err(Error::msg)?;
    let lans = [(); 4].map(|()| Lan::new(1));
    let [daemon, web, lines, screen] = lans.each_ref().map(|lan| lan.host(0).chat("user").room("general"));
    let daemon = daemon.options(["daemon"]).start();
    let web = Chat::start(web.options(["web", "--no-open", "--port", "0"]));
    let lines = lines.plain().start();
    let screen = Terminal::start(screen, (120, 40));
    let pids = [("daemon", daemon.pid()), ("web", web.pid()), ("line mode", lines.pid()), ("chat", screen.pid())];
    sleep(SETTLE);
    let before = pids.map(|(_, pid)| WakeUps::of(pid));
    sleep(MEASURE);
    for ((name, pid), before) in pids.into_iter().zip(before) {
        let count = WakeUps::of(pid)?.since(&before?);
        println!("  {name}: {:.1} wake-ups a second", count as f64 / MEASURE.as_secs_f64());
    }
    Ok(())
}

/// The id of each thread of a process, and its voluntary context switches.
pub(crate) struct WakeUps(BTreeMap<OsString, u64>);

impl WakeUps {
    pub(crate) fn of(pid: u32) -> Result<Self> {
        let mut counts = BTreeMap::new();
        for thread in fs::read_dir(format!("/proc/{pid}/task"))? {
            let thread = thread?;
            // It may just have ended.
            let Ok(status) = fs::read_to_string(thread.path().join("status")) else { continue };
            let count = status.lines().find_map(|line| line.strip_prefix("voluntary_ctxt_switches:"));
            counts.insert(thread.file_name(), count.context("the kernel counts no context switches")?.trim().parse()?);
        }
        Ok(Self(counts))
    }

    pub(crate) fn since(&self, before: &Self) -> u64 {
        self.0.iter().map(|(thread, count)| count - before.0.get(thread).unwrap_or(&0)).sum()
    }
}
