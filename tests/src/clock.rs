//! Gives programs a clock of their own, with libfaketime.

use std::{
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    sync::OnceLock,
};

/// Checks that libfaketime is installed. The error says how to install it.
pub fn available() -> Result<(), String> {
    library().map(|_| ()).ok_or_else(|| "libfaketime is not installed (Debian: apt-get install faketime)".to_owned())
}

/// A clock that a test can set while programs use it.
#[derive(Clone, Debug)]
pub struct Clock(PathBuf);

impl Clock {
    /// Creates a correct clock, kept in a file in `directory`.
    ///
    /// # Panics
    /// If nothing can be written there.
    pub fn new(directory: &Path) -> Self {
        let clock = Self(directory.join("clock"));
        clock.set("+0");
        clock
    }

    /// Makes the clock wrong by `offset`, such as `-1h`, from now on. Earlier offsets no longer count.
    ///
    /// # Panics
    /// If the offset cannot be written.
    pub fn set(&self, offset: &str) {
        let draft = self.0.with_extension("tmp");
        fs::write(&draft, offset).and_then(|()| fs::rename(&draft, &self.0)).expect("a clock can be set");
    }
}

/// How a program's calendar clock is wrong.
#[derive(Clone, Debug)]
pub(crate) enum FakeTime {
    /// By a fixed offset, such as `+365d`, or it starts at a given time, such as `@2100-01-01 00:00:00`.
    Fixed(String),
    /// As a test sets it.
    Adjustable(Clock),
}

/// Returns the environment variables that make a program's clock wrong.
///
/// The library is preloaded directly, not through the `faketime` command. That command would stay between the test and
/// the program as a process, and killing it would leave the program running.
pub(crate) fn environment(fake_time: &FakeTime) -> Vec<(&'static str, OsString)> {
    let library = library().expect("the test has asked whether libfaketime is installed");
    let mut environment = vec![
        ("LD_PRELOAD", library.into()),
        // Only the calendar is wrong; timers must stay correct.
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1".into()),
        ("NO_FAKE_STAT", "1".into()),
    ];
    match fake_time {
        FakeTime::Fixed(offset) => environment.push(("FAKETIME", offset.into())),
        FakeTime::Adjustable(Clock(file)) => {
            environment.push(("FAKETIME_TIMESTAMP_FILE", file.into()));
            // Otherwise libfaketime looks at the file only every ten seconds.
            environment.push(("FAKETIME_NO_CACHE", "1".into()));
        }
    }
    environment
}

/// Removes the shared memory that libfaketime leaves behind when its program is killed.
pub fn sweep(pid: u32) {
    for name in [format!("/dev/shm/faketime_shm_{pid}"), format!("/dev/shm/sem.faketime_sem_{pid}")] {
        let _ = fs::remove_file(name);
    }
}

fn library() -> Option<&'static Path> {
    static LIBRARY: OnceLock<Option<PathBuf>> = OnceLock::new();
    LIBRARY.get_or_init(find_library).as_deref()
}

fn find_library() -> Option<PathBuf> {
    // /usr/lib/<architecture>/faketime on Debian, /usr/lib*/faketime elsewhere.
    let usual = ["/usr/lib", "/usr/lib64", "/usr/local/lib"].map(PathBuf::from);
    let by_architecture = fs::read_dir("/usr/lib").into_iter().flatten().flatten().map(|entry| entry.path());
    let directories = usual.into_iter().chain(by_architecture);
    directories.map(|directory| directory.join("faketime/libfaketimeMT.so.1")).find(|path| path.exists())
}
