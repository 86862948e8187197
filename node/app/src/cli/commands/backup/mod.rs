//! `distchat backup` and `distchat restore`: a whole profile in one file.
//!
//! Neither uses the profile's node. So a backup works beside a node of any release, and the history is never migrated.
//! Both build their result in a [`scratch`] folder, and then move it into place in one step.

mod archive;
mod restore;
mod save;
mod scratch;

use std::cell::Cell;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use distchat_client::base::stdio::output::OutputClosed;
use distchat_client::base::system::signals::Signals;
use distchat_client::model::report::Report;
use distchat_client::output::printer::Printer;
use distchat_node::Builder;
use tokio_util::sync::CancellationToken;

pub(crate) use self::{restore::Restore, save::Backup};
use super::progress::ProgressDisplay;
use distchat_client::rpc::Problem;

const KEY: &str = "key";
const HISTORY: &str = "history.sqlite3";
const FILES: &str = "files";

/// What both commands work with.
pub(crate) struct BackupJob {
    profile: String,
    directory: PathBuf,
    /// Cancelled by a signal.
    stop: CancellationToken,
}

impl BackupJob {
    /// Runs a command, and prints its reports. After one signal the command may clean up; a second ends it at once.
    pub(crate) async fn run(
        config: Builder,
        mut printer: Printer,
        mut signals: Signals,
        command: impl AsyncFnOnce(Self, &mut Vec<Report>) -> Result<(), Problem>,
    ) -> Result<(), Problem> {
        let directory = config.directory().map_err(|error| Problem::usage(error.for_command_line()))?;
        let directory = directory.ok_or_else(|| Problem::usage("with --memory, no profile is on disk".to_owned()))?;
        let stop = CancellationToken::new();
        let job = Self { profile: config.profile, directory, stop: stop.clone() };
        let second_signal = async {
            signals.recv().await;
            stop.cancel();
            signals.recv().await;
        };
        let mut reports = Vec::new();
        let result = tokio::select! {
            result = command(job, &mut reports) => result,
            () = second_signal => Err(interrupted()),
        };
        if result.is_err() && stop.is_cancelled() {
            return Err(interrupted());
        }
        for report in &reports {
            printer.say(report);
        }
        match printer.stdout.finish().await {
            Err(OutputClosed::ByReader) => result,
            printed => result.and(printed.map_err(Problem::from)),
        }
    }

    /// Waits for something that a signal may cut short, such as an answer.
    async fn until_signal<T>(&self, work: impl Future<Output = Result<T, Problem>>) -> Result<T, Problem> {
        self.stop.run_until_cancelled(work).await.ok_or_else(interrupted)?
    }

    /// Fails once a signal has come.
    fn check_not_interrupted(&self) -> io::Result<()> {
        // Not `ErrorKind::Interrupted`, after which readers and writers try again.
        if self.stop.is_cancelled() { Err(io::Error::other("interrupted")) } else { Ok(()) }
    }

    /// Returns an [`archive::Advance`] that moves a progress bar, and fails once a signal has come.
    fn progress_callback(&self, progress: ProgressDisplay) -> impl Fn(u64) -> io::Result<()> {
        let done = Cell::new(0);
        move |bytes| {
            done.set(done.get() + bytes);
            progress.advance_to(done.get());
            self.check_not_interrupted()
        }
    }
}

/// Whether a backup has the key of a profile, or `None` if either cannot be read. Blocks.
fn has_key_of(backup: &Path, profile: &Path) -> Option<bool> {
    let file = File::open(backup).ok()?;
    // Without a valid label, the file is no backup.
    archive::label(&file).ok()?;
    let theirs = archive::peek(&file, KEY)?;
    let own = fs::read_to_string(profile.join(KEY)).ok()?;
    Some(theirs.trim().eq_ignore_ascii_case(own.trim()))
}

fn interrupted() -> Problem {
    Problem::unexpected("the command was interrupted before it was done".to_owned())
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T, Problem> + Send + 'static) -> Result<T, Problem> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Problem::unexpected(format!("the command failed: {error}; this is a bug in distchat")))?
}
