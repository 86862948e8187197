//! A place to run programs: what a computer is in the tests.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use tempfile::TempDir;

use crate::Launch;

/// A machine. Its programs share a home, a run directory where they find each other, and a network.
#[derive(Clone, Debug)]
pub struct Machine {
    directory: PathBuf,
    namespace: Option<String>,
    // Shared by all machines of a LAN, and removed with the last of them.
    _scratch: Arc<TempDir>,
}

impl Machine {
    /// Creates a machine whose programs use the loopback interface of the computer that runs the tests, and nothing
    /// else: no mDNS, no other address. They find each other through the run directory.
    pub fn loopback() -> Self {
        Self::new(scratch(), "here", None)
    }

    pub(crate) fn new(scratch: Arc<TempDir>, name: &str, namespace: Option<String>) -> Self {
        let directory = scratch.path().join(name);
        for directory in [directory.join("home"), directory.join("run"), directory.join("data")] {
            fs::create_dir_all(directory).expect("the scratch directory can be written");
        }
        Self { directory, namespace, _scratch: scratch }
    }

    /// Returns a chat with this profile on this machine, not yet started.
    pub fn chat(&self, profile: &str) -> Launch {
        Launch::new(self.clone(), profile)
    }

    /// Returns a directory for the test's own files.
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// Returns where the profiles of this machine's chats are, unless a [`Launch`] says otherwise.
    pub fn data_dir(&self) -> PathBuf {
        self.directory.join("data")
    }

    /// Returns where this machine's programs look for their options file.
    pub fn config_file(&self) -> PathBuf {
        self.config_home().join("distchat").join("config.toml")
    }

    pub(crate) fn config_home(&self) -> PathBuf {
        if cfg!(target_os = "macos") {
            return self.home().join("Library/Application Support");
        }
        self.directory.join("config")
    }

    pub(crate) fn home(&self) -> PathBuf {
        self.directory.join("home")
    }

    /// Returns the directory whose files replace those in `/etc`, on a machine in a namespace.
    pub(crate) fn etc(&self) -> PathBuf {
        self.directory.join("etc")
    }

    pub(crate) fn run_dir(&self) -> PathBuf {
        self.directory.join("run")
    }

    pub(crate) fn namespace(&self) -> Option<&str> {
        self.namespace.as_deref()
    }
}

pub(crate) fn scratch() -> Arc<TempDir> {
    // The name must be short: sockets may be created below it, and their paths are limited to 107 bytes.
    Arc::new(tempfile::Builder::new().prefix("dct-").tempdir().expect("a temporary directory can be made"))
}
