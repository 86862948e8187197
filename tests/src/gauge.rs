//! Measures how much of the machine a running program uses, as the kernel reports it.

use std::{fs, process::Command, time::Duration};

/// Returns the memory that a process holds, in bytes.
///
/// # Panics
/// If there is no such process.
pub fn rss(pid: u32) -> u64 {
    memory(pid, "VmRSS:")
}

/// Returns the peak memory of a process since the last [`forget_peak`], in bytes. It includes memory that the process
/// has given back.
///
/// # Panics
/// If there is no such process.
pub fn peak(pid: u32) -> u64 {
    memory(pid, "VmHWM:")
}

/// Returns the part of [`rss`] that is pages of files, mostly the program's code.
///
/// # Panics
/// If there is no such process.
pub fn file_pages(pid: u32) -> u64 {
    memory(pid, "RssFile:")
}

/// Resets the peak of a process to the memory that it holds now.
///
/// # Panics
/// If there is no such process, or it belongs to another user.
pub fn forget_peak(pid: u32) {
    fs::write(format!("/proc/{pid}/clear_refs"), "5").expect("the kernel forgets the peak of a process of ours");
}

fn memory(pid: u32, what: &str) -> u64 {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).expect("the process runs");
    let line = status.lines().find_map(|line| line.strip_prefix(what)).expect("a process has memory");
    let kib: u64 = line.trim().trim_end_matches(" kB").parse().expect("the kernel tells a number");
    kib * 1024
}

/// Returns how much processor time a process has used.
///
/// # Panics
/// If there is no such process.
pub fn cpu(pid: u32) -> Duration {
    /// Ticks per second, the same on every Linux.
    const TICKS: u64 = 100;
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).expect("the process runs");
    // The program's name is in parentheses and may contain anything. Of the fields after it, the 12th and 13th are the
    // time in the program and in the kernel.
    let (_, behind) = stat.rsplit_once(')').expect("a process has a name");
    let ticks = behind.split_whitespace().skip(11).take(2).map(|ticks| ticks.parse::<u64>().expect("a number"));
    Duration::from_millis(ticks.sum::<u64>() * 1000 / TICKS)
}

/// Returns how many file descriptors a process has open.
///
/// # Panics
/// If there is no such process.
pub fn fds(pid: u32) -> usize {
    fs::read_dir(format!("/proc/{pid}/fd")).expect("the process runs").count()
}

/// Stops a process, as if its laptop had fallen asleep.
pub fn stop(pid: u32) {
    signal(pid, "STOP");
}

/// Resumes a stopped process.
pub fn resume(pid: u32) {
    signal(pid, "CONT");
}

fn signal(pid: u32, name: &str) {
    let sent = Command::new("kill").args(["-s", name, &pid.to_string()]).status().expect("kill is there");
    assert!(sent.success(), "no signal {name} for process {pid}");
}

#[cfg(test)]
mod tests {
    use std::hint::black_box;

    use super::*;

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
    fn peak_includes_freed_memory_until_reset() {
        const MUCH: u64 = 512 << 20;
        let me = std::process::id();
        forget_peak(me);
        let before = peak(me);
        drop(black_box(vec![1_u8; MUCH as usize]));
        // Other tests in this process allocate, too: a backtrace alone takes tens of megabytes.
        assert!(peak(me) > before + MUCH / 2);
        forget_peak(me);
        assert!(peak(me) < before + MUCH / 2);
    }
}
