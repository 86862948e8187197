//! `distchat restore`: makes a profile from a backup.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use clap::Args;
use distchat_client::base::system::owner_only;
use distchat_client::features::backup::record::BackupRecord;
use distchat_client::model::report::{BackupReport, Report};
use distchat_client::rpc::{HistoryProblem, Problem, Step};
use distchat_node::durable::sync_name;
use distchat_node::{AuthorId, Code, Node};
use tokio::task::block_in_place;

use super::archive::{self, Label, UnpackError};
use super::scratch::Scratch;
use super::{BackupJob, FILES, KEY, blocking, interrupted};
use crate::cli::commands::service::{NodelessContext, report};
use crate::cli::commands::{devices::aside::SetAsideConsent, progress::ProgressDisplay};

/// The folders in the scratch folder: the profile, and the copy of it that is verified.
const UNPACKED: &str = "profile";
const TRIAL: &str = "trial";
/// This file tells the restored node that the user may have made decisions, such as blocks, since the backup.
const RESTORED_MARKER: &str = "restored";

/// Restore a profile from a backup, and check it.
///
/// If the profile exists already, you are asked whether to keep it under another name. It is never overwritten.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Restore {
    /// A file that `distchat backup` wrote
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// If this profile exists, keep it under another name, and restore in its place
    #[arg(long)]
    set_aside: bool,
}

impl Restore {
    pub(in crate::cli) async fn run(
        self,
        job: BackupJob,
        context: &NodelessContext<'_>,
        reports: &mut Vec<Report>,
    ) -> Result<(), Problem> {
        let opened = block_in_place(|| self.open()).map_err(|why| self.refused(&job, why))?;
        if block_in_place(|| super::has_key_of(&self.file, &job.directory)) == Some(true) {
            context.notice(
                "this backup is a copy of the profile that is already here, and lacks what happened since it was made. \
                 Use only one of the two, or others are told that you write from two places",
            );
        }
        let consent = if block_in_place(|| is_taken(&job)) {
            let asking = SetAsideConsent::ask(context, "restore", self.set_aside, Code::Usage);
            Some(job.until_signal(asking).await?)
        } else {
            None
        };

        // The job moves to the other thread, and comes back with the result.
        let unpacking = blocking(move || {
            let (scratch, backup) = self.unpack(&job, opened)?;
            Ok((job, scratch, backup))
        });
        let (job, scratch, backup) = unpacking.await?;
        let restoring = async {
            let trial = verify(&job, scratch.path()).await?;
            take_place(&job, &scratch, consent).await.map(|()| trial)
        };
        let restored = restoring.await;
        block_in_place(|| drop(scratch));

        let TrialResult { author, problems, rooms, is_fine } = restored?;
        let directory = job.directory;
        let is_for_person = !context.args.json;
        let warning = advice(context, &backup.time, is_for_person);
        reports.push(Report::Damaged { problems });
        let has_team = rooms.iter().any(|room| matches!(room, Report::Judged(judged) if judged.room.team().is_some()));
        let is_intact = |room: &Report| matches!(room, Report::Judged(judged) if judged.problems.is_empty());
        // A person is told only of the damaged rooms.
        reports.extend(rooms.into_iter().filter(|room| !is_for_person || !is_intact(room)));
        if let Some(hooks) = distchat_client::rpc::hooks::names_in(&directory).await {
            let notice = format!("the backup's webhooks work again, also those that you have removed since: {hooks}");
            reports.push(Report::Notice(notice));
        }
        if has_team {
            let notice =
                "if you have removed somebody from a team since the backup, check later that they are still out";
            reports.push(Report::Notice(notice.to_owned()));
        }
        reports.push(Report::Restored { backup, author, directory });
        reports.push(Report::Notice(warning));
        if is_fine {
            return Ok(());
        }
        let message = "the profile is restored, but was damaged when the backup was made: distchat repairs what it can, and \
             fetches lost messages from other members";
        Err(Problem { message: message.to_owned(), code: Code::Damaged })
    }

    /// Opens the backup, and reads its label. Blocks.
    fn open(&self) -> Result<(File, Label), UnpackError> {
        if !self.file.metadata().map_err(UnpackError::Unreadable)?.is_file() {
            return Err(UnpackError::Foreign);
        }
        let file = File::open(&self.file).map_err(UnpackError::Unreadable)?;
        archive::label(&file).map(|label| (file, label))
    }

    /// Unpacks the backup into a scratch folder, with a second copy to verify. Blocks.
    fn unpack(&self, job: &BackupJob, (file, label): (File, Label)) -> Result<(Scratch, BackupReport), Problem> {
        let refused = |why| self.refused(job, why);
        let metadata = file.metadata().map_err(UnpackError::Unreadable).map_err(refused)?;
        let data_dir = job.directory.parent().unwrap_or(Path::new("."));
        owner_only::folder().recursive(true).create(data_dir).map_err(|error| write_failure(job, &error))?;
        let scratch = Scratch::beside(&job.directory).map_err(|error| write_failure(job, &error))?;

        let advance = job.progress_callback(ProgressDisplay::bytes("unpacking", Some(metadata.len())));
        let unpacked = scratch.path().join(UNPACKED);
        archive::unpack(&file, &unpacked, &advance).map_err(refused)?;
        if !unpacked.join(KEY).is_file() {
            return Err(refused(UnpackError::Damaged));
        }
        copy_for_trial(&unpacked, &scratch.path().join(TRIAL)).map_err(|error| write_failure(job, &error))?;
        // Without this record, the page would remind a team's owner to make the backup that they have just restored.
        if let Some(record) = BackupRecord::of_profile(&unpacked) {
            record.save(&unpacked);
        }
        let marker = unpacked.join(RESTORED_MARKER);
        owner_only::file().write(true).create(true).open(&marker).map_err(|error| write_failure(job, &error))?;
        sync_name(&marker).map_err(|error| write_failure(job, &error))?;

        let files = count_shared_files(&unpacked);
        let file = self.file.display().to_string();
        let bytes = metadata.len();
        Ok((scratch, BackupReport { file, profile: job.profile.clone(), time: label.time, bytes, files }))
    }

    fn refused(&self, job: &BackupJob, why: UnpackError) -> Problem {
        let file = self.file.display();
        match why {
            UnpackError::Foreign => Problem::usage(format!("{file} is not a file that `distchat backup` wrote")),
            UnpackError::Bundle => {
                Problem::usage(format!("{file} is an exported room: read it with `distchat import`"))
            }
            UnpackError::Converted(conversion) => Problem::usage(conversion.explain(&file.to_string())),
            UnpackError::Newer(format) => Problem::usage(format!(
                "{file} is a backup of format {format}: restore it with the newer version that wrote it"
            )),
            UnpackError::Damaged => {
                let message = format!(
                    "{file} is cut off or altered, so nothing was restored: use another copy, or take what is left out of \
                     it with `tar`"
                );
                Problem { message, code: Code::Damaged }
            }
            UnpackError::Unreadable(error) => Problem::usage(format!("{file} cannot be read: {error}")),
            UnpackError::Unwritable(error) => write_failure(job, &error),
        }
    }
}

/// Counts the copies of shared files, which have a folder for each room. Blocks.
fn count_shared_files(profile: &Path) -> u64 {
    let Ok(rooms) = fs::read_dir(profile.join(FILES)) else { return 0 };
    let mut count = 0;
    for room in rooms.flatten() {
        if let Ok(files) = fs::read_dir(room.path()) {
            count += files.count() as u64;
        }
    }
    count
}

fn write_failure(job: &BackupJob, error: &io::Error) -> Problem {
    Problem::unexpected(format!("{} cannot be written: {error}", job.directory.display()))
}

/// Says what to do next with a backup of this time.
fn advice(context: &NodelessContext<'_>, time: &str, is_for_person: bool) -> String {
    let open = report::command("open", context.args);
    let icon = if report::is_second_profile(context.args) { " (the icon opens another profile)" } else { "" };
    let local = if is_for_person { time.parse::<jiff::Timestamp>().ok() } else { None };
    let local =
        local.map(|time| time.to_zoned_datetime(jiff::tz::TimeZone::system()).strftime("%Y-%m-%d %H:%M").to_string());
    format!(
        "open the chat with {open}{icon}. The backup lacks what you wrote, blocked or joined after {}. Let the newer \
         messages arrive before you write, and stop using the old computer, or others are told that you write from two \
         places",
        local.as_deref().unwrap_or(time)
    )
}

/// Whether there is anything but an empty folder in the profile's place. Blocks.
fn is_taken(job: &BackupJob) -> bool {
    let is_empty = || fs::read_dir(&job.directory).is_ok_and(|mut entries| entries.next().is_none());
    job.directory.symlink_metadata().is_ok_and(|metadata| !metadata.is_dir() || !is_empty())
}

/// Copies the files at the top of a profile. Its subfolders, such as that of shared files, are not verified. Blocks.
fn copy_for_trial(profile: &Path, trial: &Path) -> io::Result<()> {
    owner_only::folder().create(trial)?;
    for entry in fs::read_dir(profile)? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            fs::copy(entry.path(), trial.join(entry.file_name()))?;
        }
    }
    Ok(())
}

/// What the node on the trial copy has found.
struct TrialResult {
    author: AuthorId,
    problems: Vec<HistoryProblem>,
    /// A [`Report::Judged`] for each room: the result of verifying it.
    rooms: Vec<Report>,
    is_fine: bool,
}

/// Verifies the trial copy with an offline node. It has to be a copy, because a node migrates what it opens, and the
/// restored profile must still open in the release that made it.
async fn verify(job: &BackupJob, scratch: &Path) -> Result<TrialResult, Problem> {
    let with_final_path =
        |text: String| text.replace(&*scratch.join(TRIAL).to_string_lossy(), &job.directory.to_string_lossy());
    let config = Node::builder().profile(TRIAL).data_dir(scratch).offline(true);
    let node = config.start().await.map_err(|error| Problem {
        message: format!(
            "nothing was restored, because the profile would not open: {}",
            with_final_path(error.for_command_line())
        ),
        code: error.code(),
    })?;
    let to_problem = |text: &String| {
        let message = format!("in a trial start: {}", with_final_path(text.clone()));
        HistoryProblem { code: "profile".to_owned(), message, id: None }
    };
    let problems: Vec<HistoryProblem> = node.warnings().iter().map(to_problem).collect();
    let mut trial = TrialResult { author: node.author(), is_fine: problems.is_empty(), problems, rooms: Vec::new() };
    let judged = verify_history(job, &node, &mut trial).await;
    node.shutdown().await;
    judged.map(|()| trial)
}

async fn verify_history(job: &BackupJob, node: &Node, trial: &mut TrialResult) -> Result<(), Problem> {
    let failed = |error| Problem::unexpected(format!("nothing was restored, because verifying failed: {error}"));
    let mut verification = node.verify().await.map_err(failed)?;
    let mut progress = None;
    while let Some(step) = verification.step().await.map_err(failed)? {
        job.check_not_interrupted().map_err(|_| interrupted())?;
        match Step::from(step) {
            Step::Store { problems } => {
                trial.is_fine &= problems.is_empty();
                trial.problems.extend(problems);
            }
            Step::Progress { done, of, .. } => {
                progress.get_or_insert_with(|| ProgressDisplay::new("checking", of)).set(done, of);
            }
            Step::Room(judged) => {
                progress = None;
                trial.is_fine &= judged.problems.is_empty();
                trial.rooms.push(Report::Judged(judged));
            }
        }
    }
    Ok(())
}

/// Moves the verified profile into place. An existing profile is stopped and set aside only now, and comes back on failure.
async fn take_place(job: &BackupJob, scratch: &Scratch, consent: Option<SetAsideConsent<'_>>) -> Result<(), Problem> {
    let Some(consent) = consent else { return block_in_place(|| move_into_place(job, scratch)) };
    job.until_signal(consent.stop()).await?;
    let kept = consent.set_aside(&job.directory)?;
    let moved = block_in_place(|| move_into_place(job, scratch));
    if moved.is_err() {
        let moved_back = block_in_place(|| fs::rename(&kept, &job.directory));
        if let Err(error) = moved_back {
            tracing::warn!(%error, "the profile stays in {}", kept.display());
        }
    }
    moved
}

/// Gives the unpacked profile its name. Blocks.
fn move_into_place(job: &BackupJob, scratch: &Scratch) -> Result<(), Problem> {
    job.check_not_interrupted().map_err(|_| interrupted())?;
    // Neither removing nor renaming replaces a folder with content, so a profile that was made meanwhile is safe.
    let freed = match fs::remove_dir(&job.directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed,
    };
    if let Err(error) = freed.and_then(|()| fs::rename(scratch.path().join(UNPACKED), &job.directory)) {
        let taken = format!("profile `{}` was created meanwhile: restore again, with --set-aside", job.profile);
        return Err(if is_taken(job) { Problem::usage(taken) } else { write_failure(job, &error) });
    }
    // The data directory may be new, too.
    for folder in job.directory.ancestors().take(2) {
        sync_name(folder).map_err(|error| write_failure(job, &error))?;
    }
    Ok(())
}
