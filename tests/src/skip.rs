//! Skips tests that this machine cannot run. They say so and pass, except with `CI=true`, where they fail.

use std::{io::Write, process::Command, sync::OnceLock, thread};

use crate::{Internet, Lan, Nat, SmallDisk, clock};
#[cfg(unix)]
use crate::{Machine, faults};

/// Returns a LAN of `hosts` machines, or `None` if network namespaces are not available.
pub fn lan_or_skip(hosts: usize) -> Option<Lan> {
    namespaces_or_skip().then(|| Lan::new(hosts))
}

/// Returns an [`Internet`] of these sites, or `None` if network namespaces are not available.
pub fn internet_or_skip(sites: &[(Nat, usize)]) -> Option<Internet> {
    namespaces_or_skip().then(|| Internet::new(sites))
}

/// Returns a machine with nothing but its own loopback interface, or `None` if network namespaces are not available.
pub fn loopback_or_skip() -> Option<Lan> {
    namespaces_or_skip().then(Lan::single_loopback)
}

/// Returns whether programs can be given another clock; see [`crate::clock`].
pub fn clocks_or_skip() -> bool {
    allowed(&clock::available())
}

/// Returns a disk of `bytes` bytes, or `None` if none can be mounted.
pub fn small_disk_or_skip(bytes: u64) -> Option<SmallDisk> {
    let disk = SmallDisk::mount(bytes);
    allowed(&disk.as_ref().map(|_| ()).map_err(String::clone)).then(|| disk.ok()).flatten()
}

/// Returns a volume without hard links, or `None` if the test must be skipped.
pub fn exfat_or_skip() -> Option<SmallDisk> {
    let disk = SmallDisk::exfat();
    allowed(&disk.as_ref().map(|_| ()).map_err(String::clone)).then(|| disk.ok()).flatten()
}

/// Returns a disk for this machine that fails on demand, or `None` if none can be made.
#[cfg(unix)]
pub fn faulty_disk_or_skip(machine: &Machine) -> Option<faults::FaultyDisk> {
    allowed(&faults::available()).then(|| faults::FaultyDisk::new(machine))
}

/// Returns whether this process runs as root, who alone can act as another user or give files away.
#[cfg(unix)]
pub fn root_or_skip() -> bool {
    allowed(&rustix::process::geteuid().is_root().then_some(()).ok_or_else(|| "needs root".to_owned()))
}

/// Returns whether a [`crate::Browser`] can be opened.
pub fn browser_or_skip() -> bool {
    allowed(&crate::browser::available().map(drop))
}

/// Returns whether a program is installed.
pub fn program_or_skip(program: &str) -> bool {
    let found = Command::new(program).arg("--version").output();
    allowed(&found.map(drop).map_err(|error| format!("needs {program}: {error}")))
}

/// Checks that this process may create network namespaces and filter packets in them. The error says why not.
pub fn namespaces_available() -> Result<(), String> {
    static AVAILABLE: OnceLock<Result<(), String>> = OnceLock::new();
    AVAILABLE.get_or_init(crate::lan::probe).clone()
}

fn namespaces_or_skip() -> bool {
    allowed(&namespaces_available())
}

fn allowed(available: &Result<(), String>) -> bool {
    let Err(reason) = available else { return true };
    assert!(std::env::var("CI").as_deref() != Ok("true"), "CI=true, and yet: {reason}");
    let test = thread::current().name().unwrap_or("a test").to_owned();
    // Not `eprintln!`: the test runner hides what a passing test prints that way.
    let _ = writeln!(std::io::stderr(), "skipped: {test}: {reason}");
    false
}
