//! A disk that fails on demand, and records every change.
//!
//! [`FaultyDisk`] puts a small library (`shim.c`, compiled by the test, loaded by `LD_PRELOAD`) between the program
//! under test and the C library. All operations on files of the program's data directory go through it. It makes them
//! fail when a test says so, and records every change. [`trace`] reads the recorded changes, and [`power`] computes
//! from them what a power cut could have left.

use std::{
    fs::{File, OpenOptions},
    os::unix::fs::FileExt,
    path::PathBuf,
    process::Command,
};

use crate::{Launch, Machine};

pub mod power;
pub mod trace;

/// The operations that can fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operations {
    /// Creating, writing, truncating, syncing, renaming and removing files.
    Changes = 1,
    /// Reading.
    Reads = 2,
    /// All operations, including opening.
    All = 7,
}

/// An error of the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskError {
    /// No operation fails; they are only counted.
    None = 0,
    /// `EIO`
    Io = 5,
    /// `ENOSPC`
    Full = 28,
    /// `EROFS`
    ReadOnly = 30,
    /// The program is killed instead.
    Kill = 1000,
}

/// The 64-bit numbers in the control file, which the test shares with `shim.c`.
#[derive(Clone, Copy)]
enum Slot {
    Operations = 0,
    Error = 1,
    FailFrom = 2,
    FailUntil = 3,
    Counted = 4,
    Failed = 5,
    CommitDelayMs = 6,
}

/// The disk of one machine's data directory.
pub struct FaultyDisk {
    library: PathBuf,
    data: PathBuf,
    control: File,
    trace: PathBuf,
}

impl FaultyDisk {
    /// Creates a disk that works for now.
    ///
    /// # Panics
    /// If there is no C compiler; see [`crate::skip::faulty_disk_or_skip`].
    pub fn new(machine: &Machine) -> Self {
        let place = machine.directory();
        let source = place.join("shim.c");
        let library = place.join("faults.so");
        std::fs::write(&source, include_str!("shim.c")).expect("the scratch directory can be written");
        let mut cc = Command::new("cc");
        cc.args(["-shared", "-fPIC", "-O1", "-o"]).arg(&library).arg(&source).args(["-ldl", "-lpthread"]);
        let output = cc.output().expect("there is a C compiler");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let mut options = OpenOptions::new();
        let control = options.read(true).write(true).create(true).truncate(true).open(place.join("control"));
        let control = control.expect("the scratch directory can be written");
        control.set_len(64).expect("the scratch directory can be written");
        Self { library, data: machine.data_dir(), control, trace: place.join("trace") }
    }

    /// Makes the program use this disk.
    pub fn under(&self, launch: Launch) -> Launch {
        let text = |path: &PathBuf| path.to_str().expect("scratch paths are text").to_owned();
        launch
            .env("LD_PRELOAD", &text(&self.library))
            .env("FAULTS_DIR", &text(&self.data))
            .env("FAULTS_CONTROL", &text(&self.control_path()))
            .env("FAULTS_TRACE", &text(&self.trace))
    }

    fn control_path(&self) -> PathBuf {
        self.trace.with_file_name("control")
    }

    /// Counts these operations from now on, beginning with 1. Those from number `from` up to, but not including, number
    /// `until` fail.
    pub fn fail(&self, operations: Operations, error: DiskError, from: u64, until: u64) {
        // Nothing is counted while the other numbers are written.
        self.set(Slot::Operations, 0);
        self.set(Slot::Counted, 0);
        self.set(Slot::Failed, 0);
        self.set(Slot::Error, error as u64);
        self.set(Slot::FailFrom, from);
        self.set(Slot::FailUntil, until);
        self.set(Slot::Operations, operations as u64);
    }

    /// Makes all these operations fail.
    pub fn fail_all(&self, operations: Operations, error: DiskError) {
        self.fail(operations, error, 0, u64::MAX);
    }

    /// Only counts these operations; none of them fails.
    pub fn count(&self, operations: Operations) {
        self.fail(operations, DiskError::None, 0, 0);
    }

    /// Makes each commit of a database take this many milliseconds longer.
    pub fn delay_commits(&self, delay_ms: u64) {
        self.set(Slot::CommitDelayMs, delay_ms);
    }

    /// Ends all failures.
    pub fn mend(&self) {
        self.set(Slot::Operations, 0);
    }

    /// Returns how many operations there were, and how many of them failed.
    pub fn counted(&self) -> (u64, u64) {
        (self.get(Slot::Counted), self.get(Slot::Failed))
    }

    /// Returns everything that the program has done to the disk and written to its standard output so far.
    pub fn trace(&self) -> Vec<trace::Step> {
        trace::read(&std::fs::read(&self.trace).expect("there is a trace"), &self.data)
    }

    fn set(&self, slot: Slot, number: u64) {
        self.control
            .write_all_at(&number.to_ne_bytes(), slot as u64 * 8)
            .expect("the scratch directory can be written");
    }

    fn get(&self, slot: Slot) -> u64 {
        let mut number = [0; 8];
        self.control.read_exact_at(&mut number, slot as u64 * 8).expect("the scratch directory can be read");
        u64::from_ne_bytes(number)
    }
}

/// Checks that this machine can make a faulty disk. The error says what is missing.
pub fn available() -> Result<(), String> {
    if !cfg!(target_os = "linux") {
        return Err("failing disks are made on Linux only".to_owned());
    }
    match Command::new("cc").arg("--version").output() {
        Ok(output) if output.status.success() => Ok(()),
        _ => Err("there is no C compiler called cc".to_owned()),
    }
}
