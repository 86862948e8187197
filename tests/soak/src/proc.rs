//! What the kernel reports about processes and about the machine. There are no figures for a process that has ended.

use std::fs;

/// What a process uses.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Usage {
    /// Memory, in bytes.
    pub(crate) rss: u64,
    /// Open file descriptors.
    pub(crate) descriptors: u64,
    /// Processor time since its start, in seconds.
    pub(crate) cpu: f64,
}

/// Returns what a process uses now, or `None` if it has ended.
pub(crate) fn usage(pid: u32) -> Option<Usage> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The process's name, in parentheses, may contain anything.
    let (_, after_name) = stat.rsplit_once(')')?;
    let fields: Vec<&str> = after_name.split_whitespace().collect();
    let number = |field: usize| fields.get(field)?.parse::<u64>().ok();
    // The first field here is the state, which `man proc` counts as the third.
    let user = number(11)?;
    let system = number(12)?;
    let pages = number(21)?;
    let descriptors = fs::read_dir(format!("/proc/{pid}/fd")).ok()?.count() as u64;
    let page = rustix::param::page_size() as u64;
    // If a process has ended and has not been waited for, only its name is left.
    if pages == 0 {
        return None;
    }
    Some(Usage { rss: pages * page, descriptors, cpu: seconds(user + system) })
}

/// How the processors' time was spent since the machine started, in seconds: all of it, idle, and waiting for disks.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CpuTimes {
    pub(crate) all: f64,
    pub(crate) idle: f64,
    pub(crate) disk: f64,
}

/// Returns how the time was spent so far.
pub(crate) fn machine() -> CpuTimes {
    let stat = fs::read_to_string("/proc/stat").unwrap_or_default();
    let first = stat.lines().next().unwrap_or_default();
    let times: Vec<f64> =
        first.split_whitespace().skip(1).take(8).filter_map(|time| time.parse().ok()).map(seconds).collect();
    let time = |at: usize| times.get(at).copied().unwrap_or_default();
    CpuTimes { all: times.iter().sum(), idle: time(3), disk: time(4) }
}

fn seconds(ticks: u64) -> f64 {
    ticks as f64 / rustix::param::clock_ticks_per_second() as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn usage_is_positive_for_a_running_process_and_none_for_an_ended_one() {
        let usage = usage(std::process::id()).unwrap();
        assert!(usage.rss > 1 << 20 && usage.descriptors > 2, "{usage:?}");
        let mut short = std::process::Command::new("true").spawn().unwrap();
        short.wait().unwrap();
        assert_eq!(super::usage(short.id()), None);
        let machine = machine();
        assert!(machine.all > machine.idle && machine.idle > 0., "{machine:?}");
    }
}
