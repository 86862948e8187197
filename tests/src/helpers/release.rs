//! What the releases have stored, and their programs.

use std::{fs, os::unix::fs::PermissionsExt, process::Command, time::UNIX_EPOCH};

use crate::{Launch, Machine, binary::workspace};

/// When the files of releases 0.5 to 0.8 were written, in seconds since 1970.
const WRITTEN: i64 = 1_764_590_400;

/// Unpacks the archive of a folder in `tests/data`, such as `release-0.5`, into a machine's data directory.
pub fn unpack(release: &str, machine: &Machine) {
    let archive = workspace().join("tests/data").join(release).join("data.tar.gz");
    let data_dir = machine.data_dir();
    fs::set_permissions(&data_dir, PermissionsExt::from_mode(0o700)).unwrap();
    let status = Command::new("tar").arg("-xzf").arg(&archive).current_dir(data_dir).status().unwrap();
    assert!(status.success(), "{} cannot be unpacked", archive.display());
}

/// Returns a profile of releases 0.5 to 0.8 so many days after it was written.
pub fn later(machine: &Machine, profile: &str, days: i64) -> Launch {
    machine.chat(profile).clock(&clock_after(days)).options(["--linger", "0"])
}

/// Returns the offset of a clock that shows so many days after these profiles were written.
pub fn clock_after(days: i64) -> String {
    let now = UNIX_EPOCH.elapsed().unwrap().as_secs().cast_signed();
    format!("{:+}", WRITTEN + days * 86_400 - now)
}

pub fn other(launch: Launch) -> Launch {
    launch.program(std::env::var_os("DISTCHAT_OTHER_BIN").expect("DISTCHAT_OTHER_BIN names a program"))
}

#[track_caller]
pub fn succeeds(launch: Launch, command: &[&str]) -> String {
    let finished = launch.options(command).run(b"");
    assert_eq!(finished.code, Some(0), "{command:?}: {finished:?}");
    finished.stdout.concat()
}
