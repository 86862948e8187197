//! The files through which commands and the background program talk. Everything here blocks.
//!
//! They belong to this computer, so they lie beside the profile: no backup has them, and they stay when `retire`, `link` or
//! `restore` replace it. Only a lock says that a process runs, so nothing that a crash leaves is believed.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use distchat_node::durable::{self, Readers, Replacement};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::version::Version;
use super::{POLL, failed, unusable};
use crate::base::system::owner_only;
use crate::rpc::Problem;
use distchat_node::Code;

/// Held by the background program until its node has stopped.
const RUNNING_LOCK: &str = "running.lock";
/// Held by the command that starts, stops or installs the background program. Such commands take *turns*.
const TURN_LOCK: &str = "turn.lock";
/// Holds the background program's process id. The program ends when this file is deleted, because Windows has no signal for
/// a program without a window.
const PID_FILE: &str = "process";
const OUTCOME_FILE: &str = "outcome.json";
const INSTALLED_FILE: &str = "installed.json";
/// How often [`RUNNING_LOCK`] is tried. One failure proves nothing, since [`is_held`] takes the lock for a moment.
const LOCK_ATTEMPTS: usize = 25;

/// A program and its options.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Launch {
    pub(super) program: String,
    /// Release 0.6 did not store its version.
    #[serde(default)]
    pub(super) version: Version,
    /// When the program's file was last changed.
    pub(super) modified: Option<SystemTime>,
    pub(super) options: Vec<String>,
}

impl Launch {
    pub(super) fn new(program: String, options: Vec<String>) -> Self {
        Self { modified: modified(&program), version: Version::own(), program, options }
    }

    /// Updates the version and the time, if the program's file has been replaced.
    pub(super) fn refreshed(self) -> Self {
        if !self.is_replaced() {
            return self;
        }
        Self { version: Version::of(&self.program), modified: modified(&self.program), ..self }
    }

    /// Orders programs by version, and builds of one version by the time of their files.
    pub(super) fn recency(&self) -> (Version, Option<SystemTime>) {
        (self.version.clone(), self.modified)
    }

    pub(super) fn is_newer_than(&self, other: &Self) -> bool {
        self.recency() > other.recency()
    }

    pub(super) fn is_missing(&self) -> bool {
        !Path::new(&self.program).is_file()
    }

    /// Whether the program's file has changed or gone since this was recorded.
    pub(super) fn is_replaced(&self) -> bool {
        modified(&self.program) != self.modified
    }
}

fn modified(program: &str) -> Option<SystemTime> {
    fs::metadata(program).ok()?.modified().ok()
}

/// How far the last run has come.
#[derive(Serialize, Deserialize)]
pub(super) enum RunOutcome {
    Serving(Launch),
    /// During an upgrade, writer and reader may be of different releases. `code` is the exit code, which all of them have.
    Failed {
        code: u8,
        cause: Option<Code>,
        message: String,
    },
}

pub(super) enum RunState {
    Stopped,
    /// The program is starting or ending.
    Changing,
    Serving(Launch),
}

#[derive(Clone, Debug)]
pub(super) struct Folder {
    path: PathBuf,
}

impl Folder {
    pub(super) fn beside(profile: &Path, name: &str) -> Result<Self, Problem> {
        // No profile's name begins with a dot.
        let path = profile.with_file_name(format!(".{name}.background"));
        // Another user's folder is not trusted, because the options in it can name a command to run.
        // And `sudo` must leave no files here that lock the user out.
        #[cfg(unix)]
        for path in [&path, profile] {
            use std::os::unix::fs::MetadataExt;
            if path.metadata().is_ok_and(|metadata| metadata.uid() != rustix::process::geteuid().as_raw()) {
                return Err(failed(format!("{} belongs to another user: run this as that user", path.display())));
            }
        }
        Ok(Self { path })
    }

    pub(super) fn exists(&self) -> bool {
        self.path.is_dir()
    }

    pub(super) fn log(&self) -> PathBuf {
        self.path.join("log")
    }

    /// Waits until no other command changes anything, and locks the others out until the result is dropped.
    pub(super) fn turn(&self) -> Result<File, Problem> {
        let file = self.lock_file(TURN_LOCK).map_err(unusable(&self.path))?;
        file.lock().map_err(unusable(&self.path))?;
        Ok(file)
    }

    /// Whether a command has its [`Self::turn`], and so is waiting for the program.
    pub(super) fn is_awaited(&self) -> bool {
        is_held(&self.path.join(TURN_LOCK))
    }

    /// Makes this process the background program, for as long as the result is kept. `None` if another one is.
    pub(super) fn occupy(&self) -> Result<Option<File>, Problem> {
        let file = self.lock_file(RUNNING_LOCK).map_err(unusable(&self.path))?;
        for _ in 0..LOCK_ATTEMPTS {
            match file.try_lock() {
                Ok(()) => {
                    let cleared = self.clear_outcome();
                    let written = self.write(PID_FILE, &std::process::id());
                    cleared?;
                    written?;
                    return Ok(Some(file));
                }
                Err(TryLockError::WouldBlock) => std::thread::sleep(POLL),
                Err(TryLockError::Error(error)) => return Err(unusable(&self.path)(error)),
            }
        }
        Ok(None)
    }

    pub(super) fn state(&self) -> RunState {
        match (is_held(&self.path.join(RUNNING_LOCK)), self.outcome()) {
            (false, _) => RunState::Stopped,
            (true, Some(RunOutcome::Serving(launch))) if !self.is_asked_to_quit() => RunState::Serving(launch),
            (true, _) => RunState::Changing,
        }
    }

    pub(super) fn serving(&self) -> Option<Launch> {
        if let RunState::Serving(launch) = self.state() { Some(launch) } else { None }
    }

    pub(super) fn process(&self) -> Option<u32> {
        self.read(PID_FILE).ok()
    }

    pub(super) fn ask_to_quit(&self) -> Result<(), Problem> {
        delete(&self.path.join(PID_FILE))
    }

    pub(super) fn is_asked_to_quit(&self) -> bool {
        matches!(self.path.join(PID_FILE).try_exists(), Ok(false))
    }

    pub(super) fn outcome(&self) -> Option<RunOutcome> {
        self.read(OUTCOME_FILE).ok()
    }

    pub(super) fn report(&self, outcome: &RunOutcome) -> Result<(), Problem> {
        self.write(OUTCOME_FILE, outcome)
    }

    pub(super) fn clear_outcome(&self) -> Result<(), Problem> {
        delete(&self.path.join(OUTCOME_FILE))
    }

    /// Returns what is set to start at login.
    pub(super) fn installed(&self) -> Result<Option<Launch>, Problem> {
        match self.read(INSTALLED_FILE) {
            Ok(launch) => Ok(Some(launch)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(failed(format!(
                "{} cannot be read ({error}): run `distchat service install` or `distchat service remove`",
                self.path.join(INSTALLED_FILE).display()
            ))),
        }
    }

    pub(super) fn install(&self, launch: &Launch) -> Result<(), Problem> {
        self.write(INSTALLED_FILE, launch)
    }

    pub(super) fn uninstall(&self) -> Result<(), Problem> {
        delete(&self.path.join(INSTALLED_FILE))
    }

    fn lock_file(&self, name: &str) -> io::Result<File> {
        owner_only::folder().recursive(true).create(&self.path)?;
        owner_only::file().write(true).open(self.path.join(name))
    }

    fn read<T: DeserializeOwned>(&self, name: &str) -> io::Result<T> {
        let json = fs::read(self.path.join(name))?;
        Ok(serde_json::from_slice(&json)?)
    }

    fn write(&self, name: &str, value: &impl Serialize) -> Result<(), Problem> {
        replace(&self.path.join(name), &serde_json::to_string(value).map_err(|error| failed(error.to_string()))?)
    }
}

/// Whether a process has locked this file.
pub(super) fn is_held(path: &Path) -> bool {
    File::open(path).is_ok_and(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))
}

/// Writes a file whole or not at all.
pub(super) fn replace(path: &Path, text: &str) -> Result<(), Problem> {
    // Several processes may write the same file.
    let draft = durable::suffixed(path, &format!(".{}.tmp", std::process::id()));
    let write = || {
        let replacement = Replacement::begin(path, draft, Readers::Owner)?;
        replacement.file().write_all(text.as_bytes())?;
        replacement.finish()
    };
    write().map_err(unusable(path))
}

pub(super) fn delete(path: &Path) -> Result<(), Problem> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(unusable(path)(error)),
        _ => Ok(()),
    }
}
