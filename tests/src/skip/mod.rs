//! Skips tests that this machine cannot run. They pass, and one line at the end of the run says what they need. With
//! `CI=true` they fail.
//!
//! An ordinary user has no right to make networks or to mount disks. A test that asks for either is then run again in a
//! user namespace, where it has both. The caller gets `None` once that run has passed.

mod summary;
mod user_namespace;

use std::{process::Command, sync::OnceLock};

use crate::{Internet, Lan, Nat, SmallDisk, clock};
#[cfg(unix)]
use crate::{Machine, faults};

/// Returns a LAN of `hosts` machines, or `None` if the test is to return.
pub fn lan_or_skip(hosts: usize) -> Option<Lan> {
    if namespaces_or_skip() { Some(Lan::new(hosts)) } else { None }
}

/// Returns an [`Internet`] of these sites, or `None` if the test is to return.
pub fn internet_or_skip(sites: &[(Nat, usize)]) -> Option<Internet> {
    if namespaces_or_skip() { Some(Internet::new(sites)) } else { None }
}

/// Returns a machine with nothing but its own loopback interface, or `None` if the test is to return.
pub fn loopback_or_skip() -> Option<Lan> {
    if namespaces_or_skip() { Some(Lan::single_loopback()) } else { None }
}

/// Returns whether LANs can be made. A test that makes them on other threads must ask this first, on its own.
pub fn namespaces_or_skip() -> bool {
    privileged(namespaces_available(), "network namespaces (apt install iproute2 nftables)").is_some()
}

/// Returns whether programs can be given another clock; see [`crate::clock`].
pub fn clocks_or_skip() -> bool {
    or_skip(clock::available(), "libfaketime (apt install faketime)").is_some()
}

/// Returns a disk of `bytes` bytes, or `None` if the test is to return.
pub fn small_disk_or_skip(bytes: u64) -> Option<SmallDisk> {
    privileged(SmallDisk::mount(bytes), "the right to mount a tmpfs (run as root)")
}

/// Returns a volume without hard links, or `None` if the test must be skipped.
pub fn exfat_or_skip() -> Option<SmallDisk> {
    or_skip(SmallDisk::exfat(), "root and exFAT (apt install exfatprogs exfat-fuse)")
}

/// Returns a disk for this machine that fails on demand, or `None` if none can be made.
#[cfg(unix)]
pub fn faulty_disk_or_skip(machine: &Machine) -> Option<faults::FaultyDisk> {
    or_skip(faults::available(), "Linux and cc (apt install gcc)")?;
    Some(faults::FaultyDisk::new(machine))
}

/// Returns whether this process can act as another user. The root of a user namespace cannot.
#[cfg(unix)]
pub fn root_or_skip() -> bool {
    let given_away = tempfile::tempfile().and_then(|file| std::os::unix::fs::fchown(file, Some(12_345), None));
    or_skip(given_away.map_err(|error| error.to_string()), "root").is_some()
}

/// Returns whether a [`crate::Browser`] can be opened.
pub fn browser_or_skip() -> bool {
    or_skip(crate::browser::available(), "Chromium and Node.js 26, and npm ci --prefix tests/web").is_some()
}

/// Returns whether a program is installed. `package` is Debian's.
pub fn program_or_skip(program: &str, package: &str) -> bool {
    let found = Command::new(program).arg("--version").output().map_err(|error| error.to_string());
    or_skip(found, &format!("{program} (apt install {package})")).is_some()
}

/// Returns whether `python3` can import a package from PyPI.
pub fn python_package_or_skip(package: &str) -> bool {
    let imported = match Command::new("python3").args(["-c", &format!("import {package}")]).output() {
        Ok(output) if output.status.success() => Ok(()),
        Ok(output) => Err(String::from_utf8_lossy(&output.stderr).into_owned()),
        Err(error) => Err(error.to_string()),
    };
    or_skip(imported, &format!("{package} (pip install {package})")).is_some()
}

/// Checks that this process may create network namespaces and filter packets in them. The error says why not.
pub fn namespaces_available() -> Result<(), String> {
    static AVAILABLE: OnceLock<Result<(), String>> = OnceLock::new();
    AVAILABLE.get_or_init(crate::lan::probe).clone()
}

/// Like [`or_skip`], for something that may work in a user namespace.
fn privileged<T>(tried: Result<T, String>, need: &str) -> Option<T> {
    if tried.is_ok() || user_namespace::is_inside() {
        return or_skip(tried, need);
    }
    or_skip(user_namespace::available(), "Linux with root or user namespaces (see CONTRIBUTING.md)")?;
    for need in user_namespace::run_this_test() {
        summary::add(&need);
    }
    None
}

fn or_skip<T>(tried: Result<T, String>, need: &str) -> Option<T> {
    if let Err(cause) = &tried {
        assert!(std::env::var("CI").as_deref() != Ok("true"), "CI=true, and this needs {need}: {cause}");
        eprintln!("skipped: {cause}");
        if user_namespace::is_inside() { user_namespace::report(need) } else { summary::add(need) }
    }
    tried.ok()
}
