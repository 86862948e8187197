//! `distchat backup`: writes a profile to a file.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use clap::Args;
use distchat_client::base::clock;
use distchat_client::base::system::owner_only;
use distchat_client::features::backup::record::{self, BackupRecord};
use distchat_client::features::devices::old_key::{RETIRING_FILE, retired_profiles};
use distchat_client::features::files::secrets::{check_no_profile, is_backup};
use distchat_client::model::report::{BackupReport, Report};
use distchat_node::durable::sync_name;
use distchat_node::{Code, inspect};
use tokio::task::block_in_place;

use super::archive::{BackupWriter, Label};
use super::scratch::Scratch;
use super::{BackupJob, FILES, HISTORY, KEY, blocking, has_key_of};
use crate::cli::commands::progress::ProgressDisplay;
use distchat_client::rpc::Problem;

/// Save your whole profile to a file.
///
/// distchat can keep running meanwhile. Keep the file safe: it is not encrypted, and contains your secret key.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Backup {
    /// The file to write
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// Leave out the copies of shared files
    #[arg(long)]
    no_files: bool,

    /// Replace FILE if it exists, once everything is written; a backup of another identity is never replaced
    #[arg(long)]
    force: bool,
}

/// A file that goes into the backup.
struct ProfileFile {
    /// Its path within the profile.
    name: PathBuf,
    /// Where it is read from.
    path: PathBuf,
}

impl Backup {
    pub(in crate::cli) async fn run(self, job: BackupJob, reports: &mut Vec<Report>) -> Result<(), Problem> {
        block_in_place(|| self.check(&job))?;
        reports.extend(blocking(move || self.write(&job)).await?);
        Ok(())
    }

    /// Says why the existing file must stay, even with `--force`. It may be the only copy of a key.
    fn reason_to_keep(&self, job: &BackupJob) -> Option<&'static str> {
        match is_backup(&self.file) {
            Ok(true) => {}
            Ok(false) => return None,
            Err(_) => return Some("cannot be read, and may be the backup of another identity: choose another name"),
        }
        let Some(is_own) = has_key_of(&self.file, &job.directory) else {
            return Some("is a backup whose identity cannot be read: choose another name, or delete it first");
        };
        if is_own {
            return None;
        }
        let retired = retired_profiles(&job.directory).unwrap_or_default();
        let has_key = |name: &String| has_key_of(&self.file, &job.directory.with_file_name(name)) == Some(true);
        if !retired.iter().any(has_key) {
            return Some(
                "is the backup of another identity, and is not replaced: `distchat restore` brings that identity back. To \
                 back up this one, choose another name",
            );
        }
        let is_retiring = job.directory.join(RETIRING_FILE).exists();
        is_retiring.then_some("has your old key, which is needed until `retire` is finished: choose another name")
    }

    fn write(&self, job: &BackupJob) -> Result<Vec<Report>, Problem> {
        let write_failure = |error: io::Error| self.write_failure(&error);
        let scratch = Scratch::beside(&self.file).map_err(write_failure)?;
        let time = clock::rfc3339(jiff::Timestamp::now().as_millisecond().cast_unsigned());
        // The record tells the page which teams are backed up. It is made first, so that it names none that the backup lacks.
        let record = BackupRecord::of_profile(&job.directory);
        // The history is copied first. So the other files are at least as new, and list all the rooms that it has.
        let history = self.copy_history(job, &scratch)?;
        let has_history = history.is_some();
        let sources = self.sources(job, history)?;

        let size = sources.iter().filter_map(|source| source.path.metadata().ok()).map(|metadata| metadata.len()).sum();
        let advance = job.progress_callback(ProgressDisplay::bytes("writing the backup", Some(size)));
        let unfinished = scratch.path().join("backup");
        let file = owner_only::file().write(true).create(true).open(&unfinished).map_err(write_failure)?;
        let mut writer =
            BackupWriter::new(file, &Label::new(job.profile.clone(), time.clone()), &advance).map_err(write_failure)?;
        let mut files = 0;
        for ProfileFile { name, path } in &sources {
            let source = match File::open(path) {
                // A running node has evicted this shared file since it was listed.
                Err(error) if error.kind() == ErrorKind::NotFound && name.starts_with(FILES) => continue,
                opened => opened.map_err(|error| read_failure(path, &error))?,
            };
            writer.add(name, source).map_err(|error| self.write_failure(&format!("{}: {error}", name.display())))?;
            if name.starts_with(FILES) {
                files += 1;
            }
        }
        let metadata = writer.finish().and_then(|file| file.metadata()).map_err(write_failure)?;
        job.check_not_interrupted().map_err(write_failure)?;
        self.move_into_place(&unfinished).map_err(write_failure)?;
        if let Some(record) = record {
            record.save(&job.directory);
        }

        let file = self.file.display().to_string();
        let readers = if is_private(&metadata) { "" } else { "; its disk lets other users read it" };
        let warning = format!(
            "{file} is not encrypted, and has your secret key and your private rooms: keep it to yourself{readers}"
        );
        let report = BackupReport { file, profile: job.profile.clone(), time, bytes: metadata.len(), files };
        let mut reports = vec![Report::BackedUp(report), Report::Notice(warning)];
        if !has_history {
            reports.push(Report::Notice("the profile has no history, so the backup has none".to_owned()));
        }
        reports.extend(expiring_notice(&job.directory));
        reports.extend(retiring_notice(&job.directory));
        Ok(reports)
    }

    /// Lists the files to back up, beginning with the copy of the history.
    fn sources(&self, job: &BackupJob, history: Option<PathBuf>) -> Result<Vec<ProfileFile>, Problem> {
        let mut sources = Vec::new();
        if let Some(path) = history {
            sources.push(ProfileFile { name: PathBuf::from(HISTORY), path });
        }
        // Disappearing messages are left out, because a backup would keep them for good. Peers still have them.
        let expiring = || inspect::expiring(&job.directory).map_err(|error| read_failure(&job.directory, &error));
        let before = expiring()?;
        self.list(&job.directory, Path::new(""), &before, &mut sources)?;
        // A running node may have begun a new period meanwhile.
        let after = expiring()?;
        sources.retain(|source| after.iter().all(|folder| !source.name.starts_with(folder)));
        Ok(sources)
    }

    /// Refuses what is known to be wrong before any work is done.
    fn check(&self, job: &BackupJob) -> Result<(), Problem> {
        let key = job.directory.join(KEY);
        if !key.try_exists().map_err(|error| read_failure(&key, &error))? {
            let message = format!("there is no profile `{}` in {}", job.profile, job.directory.display());
            return Err(Problem { message, code: Code::NoSuchProfile });
        }
        let folder = self.file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let folder = folder.canonicalize().map_err(|error| self.write_failure(&error))?;
        let existing = self.file.symlink_metadata().ok();
        let why = if self.file == Path::new("-") {
            "would be stdout, but a backup needs a file: give its name"
        } else if job.directory.canonicalize().is_ok_and(|profile| folder.starts_with(profile)) {
            "is inside the profile, and would be lost with it: choose another place"
        } else if check_no_profile(&folder).is_err() {
            "is inside another profile: choose another place"
        } else if self.file.is_dir() {
            "is a folder: give the name of a file in it"
        } else if existing.as_ref().is_some_and(|metadata| !metadata.is_file()) {
            "is not a plain file: choose another name"
        } else if let Some(reason) = self.reason_to_keep(job) {
            reason
        } else if existing.is_some() && !self.force {
            "exists: choose another name, or replace it with --force"
        } else {
            return Ok(());
        };
        Err(Problem::usage(format!("{} {why}", self.file.display())))
    }

    /// Returns the copy, if there is a history.
    fn copy_history(&self, job: &BackupJob, scratch: &Scratch) -> Result<Option<PathBuf>, Problem> {
        let history = job.directory.join(HISTORY);
        let copy = scratch.path().join(HISTORY);
        // The size is a placeholder that selects the style with a bar. `goes_on` sets the real size.
        let progress = ProgressDisplay::bytes("copying the history", Some(1));
        let goes_on = |done, of| {
            progress.set(done, of);
            job.check_not_interrupted().is_ok()
        };
        match inspect::copy_history(&history, &copy, goes_on) {
            Ok(has_history) => Ok(has_history.then_some(copy)),
            Err(error) if error.kind() == ErrorKind::InvalidData => {
                let message = format!(
                    "the history {} cannot be copied ({error}): stop distchat, run `distchat verify`, and try again",
                    history.display()
                );
                Err(Problem { message, code: Code::Damaged })
            }
            Err(error) => Err(self.write_failure(&format!("{HISTORY}: {error}"))),
        }
    }

    /// Adds the files of one of the profile's folders to `found`.
    fn list(
        &self,
        profile: &Path,
        folder: &Path,
        skipped: &[PathBuf],
        found: &mut Vec<ProfileFile>,
    ) -> Result<(), Problem> {
        let path = profile.join(folder);
        let failed = |error: io::Error| read_failure(&path, &error);
        for entry in fs::read_dir(&path).map_err(failed)? {
            let entry = entry.map_err(failed)?;
            let name = folder.join(entry.file_name());
            let kind = entry.file_type().map_err(failed)?;
            let is_unwanted = self.no_files && name == Path::new(FILES);
            if is_left_out(&name) || skipped.contains(&name) || is_unwanted {
                continue;
            }
            if kind.is_dir() {
                self.list(profile, &name, skipped, found)?;
            } else if kind.is_file() {
                found.push(ProfileFile { name, path: entry.path() });
            } else {
                tracing::warn!(path = %entry.path().display(), "this is not a plain file, and is left out");
            }
        }
        Ok(())
    }

    /// Gives the finished backup its name.
    fn move_into_place(&self, unfinished: &Path) -> io::Result<()> {
        if !self.force {
            // Creating the file fails if the name was taken meanwhile, while renaming would replace it. A hard link would
            // do both in one step, but USB sticks have none.
            owner_only::file().write(true).create_new(true).open(&self.file)?;
        }
        let renamed = fs::rename(unfinished, &self.file);
        if renamed.is_err() && !self.force {
            // A failure to clean up is ignored: the error of the rename is the one to report.
            let _ = fs::remove_file(&self.file);
        }
        renamed.and_then(|()| sync_name(&self.file))
    }

    fn write_failure(&self, error: &dyn std::fmt::Display) -> Problem {
        Problem::unexpected(format!("{} was not written: {error}", self.file.display()))
    }
}

/// Names the rooms whose disappearing messages are left out. Blocks.
fn expiring_notice(profile: &Path) -> Option<Report> {
    // A damaged account is backed up as it is, and the next start reports it.
    let rooms: Vec<String> = inspect::forgetting(profile).ok()?.iter().map(ToString::to_string).collect();
    if rooms.is_empty() {
        return None;
    }
    let rooms = rooms.join(", ");
    let text = format!(
        "the disappearing messages and files of {rooms} are left out; after a restore, members send what is left"
    );
    Some(Report::Notice(text))
}

/// Warns if `retire` is not finished. Its file is left out: after a restore, `retire` must replace the key, and not resume. Blocks.
fn retiring_notice(profile: &Path) -> Option<Report> {
    if !profile.join(RETIRING_FILE).exists() {
        return None;
    }
    let text = "`retire` is not finished, and this backup does not give back a team that still waits: keep your earlier \
                backup, and make a new one afterwards";
    Some(Report::Notice(text.to_owned()))
}

fn read_failure(path: &Path, error: &io::Error) -> Problem {
    Problem::unexpected(format!("{} cannot be read: {error}", path.display()))
}

/// Whether an entry of a profile belongs to a running node, is unfinished, or is built anew. The history is copied on its own.
fn is_left_out(name: &Path) -> bool {
    let ends_in =
        |extensions: &[&str]| extensions.iter().any(|end| name.extension().is_some_and(|extension| extension == *end));
    if let Ok(shared) = name.strip_prefix(FILES) {
        return shared == Path::new("uploads") || ends_in(&["part", "wanted", "spare", "unsent"]);
    }
    let name = name.to_string_lossy();
    matches!(&*name, "lock" | "socket" | "notifications" | "device-mail.cbor" | record::FILE | RETIRING_FILE)
        || ["history.", "history-", "search.sqlite3", "distchat.log"].iter().any(|start| name.starts_with(start))
        || ends_in(&["tmp", "lock"])
}

#[cfg(unix)]
fn is_private(metadata: &fs::Metadata) -> bool {
    const GROUP_AND_OTHERS: u32 = 0o077;
    std::os::unix::fs::MetadataExt::mode(metadata) & GROUP_AND_OTHERS == 0
}

/// On other systems, the folder's permissions decide who can read the file.
#[cfg(not(unix))]
fn is_private(_: &fs::Metadata) -> bool {
    true
}
