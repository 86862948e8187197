//! Saves the files that a user has asked for, one after the other. A file that fails or has no holder does not hold up
//! the others.
//!
//! Each attempt to save a file is a *turn*. A file without a holder is *put off*: it goes to the end of the queue.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::PathBuf;
use std::time::Duration;

use distchat_node::{AuthorId, Code, FileError, FileState, Key, SharedFile};
use tokio::time::Instant;

use super::find::RequestedFiles;
use super::get::{self, Mode, SaveTarget, SavedFile};
use super::pieces::NO_HOLDER_TIMEOUT;
use super::report::FileReport;
use super::{TransferProgress, blocking, extract, part};
use crate::base::enumeration::join_first;
use crate::rpc::{Problem, Room};

/// What the user is told of one file.
pub enum SaveNews {
    File(Box<FileReport>),
    Notice(String),
    /// This file has failed, and the batch goes on.
    Failed(Problem),
}

/// The codes of problems that concern one file alone.
const SINGLE_FILE_CODES: [Code; 10] = [
    Code::FileExists,
    Code::NoHolder,
    Code::NoSuchFile,
    Code::WrongBytes,
    Code::WrongSize,
    Code::FileQuota,
    Code::FileTooLarge,
    Code::DiskFull,
    Code::Unreadable,
    Code::Cancelled,
];
/// The code with which a fetch is put off. It never reaches the user.
const PUT_OFF_CODE: Code = Code::Later;
/// Once any file has been put off, a turn waits only this long for a holder. The node goes on looking between turns.
const TURN_LENGTH: Duration = Duration::from_millis(250);
/// How long a former member's file waits for another holder. Meeting the members through a relay takes some seconds.
const FORMER_MEMBER_WAIT: Duration = Duration::from_secs(10);
/// How many files, or entries of an archive, a sentence names.
const MAX_NAMED: usize = 10;

pub struct Batch {
    files: VecDeque<SharedFile>,
    /// The name of the file whose turn it is.
    current: Option<String>,
    total: usize,
    /// See [`RequestedFiles::is_several`].
    is_several: bool,
    target: SaveTarget,
    extracts: bool,
    /// Whether a former member's file waits for a holder like any other. Set it if the caller has its own time limit.
    pub never_gives_up: bool,
    /// The files that had no holder. They come last, and take turns.
    put_off: BTreeMap<Key, PutOff>,
    /// The senders of the files in `put_off`. Their other files are the least likely to have a holder.
    absent_senders: BTreeSet<AuthorId>,
    /// The code of each failure so far.
    failures: Vec<Code>,
}

struct PutOff {
    first_asked_at: Instant,
    /// Whether the user has heard that the file has no holder.
    is_told: bool,
    holder_wait: HolderWait,
}

/// Decides when a former member's file has been without a holder for too long.
#[derive(Clone, Copy)]
struct HolderWait {
    /// When the file last had a holder, or else when it was first asked for.
    since: Instant,
}

impl HolderWait {
    fn note(&mut self, step: &TransferProgress, now: Instant) {
        if matches!(step, TransferProgress::Fetching(FileState::Fetching { .. })) {
            self.since = now;
        }
    }

    fn is_over(self, now: Instant) -> bool {
        now >= self.since + FORMER_MEMBER_WAIT
    }
}

impl Batch {
    pub fn new(
        RequestedFiles { mut files, is_several, takes_versions }: RequestedFiles,
        target: SaveTarget,
        extracts: bool,
        is_for_script: bool,
    ) -> Result<Self, Problem> {
        let target = match target {
            SaveTarget::File(path) if is_several || extracts => SaveTarget::Folder(path),
            SaveTarget::Stdout if files.len() > 1 || extracts => {
                return Err(Problem::new(Code::Usage, "stdout takes one file as it is: give a folder with -o"));
            }
            target => target,
        };
        // A script goes on to read the name that it has asked for. With a numbered copy, it would read the old content.
        let target = match target {
            SaveTarget::Folder(folder) if is_for_script && !takes_versions => SaveTarget::OwnName(folder),
            target => target,
        };
        // Names whose files are all held come first. The sort is stable, so of several files with one name the newest is
        // saved first, and gets that name without a number.
        let names_to_fetch: BTreeSet<String> = files
            .iter()
            .filter(|status| status.state != FileState::Held)
            .map(|status| status.file.name.clone())
            .collect();
        files.sort_by_cached_key(|status| (names_to_fetch.contains(&status.file.name), status.file.name.clone()));
        let total = files.len();
        let files = files.into_iter().map(|status| status.file).collect();
        Ok(Self {
            files,
            current: None,
            total,
            is_several,
            target,
            extracts,
            never_gives_up: false,
            put_off: BTreeMap::new(),
            absent_senders: BTreeSet::new(),
            failures: Vec::new(),
        })
    }

    /// Takes the next file from the queue. Prefers one whose sender is not known to be absent.
    pub fn next_file(&mut self) -> Option<SharedFile> {
        let at = self.files.iter().position(|file| !self.absent_senders.contains(&file.author));
        let next = self.files.remove(at.unwrap_or(0));
        self.current = next.as_ref().map(|file| file.name.clone());
        next
    }

    /// Names the file whose turn it is, and those that wait for theirs.
    pub fn unfinished_names(&self) -> String {
        let mut names: BTreeSet<String> = self.files.iter().map(|file| file.name.clone()).collect();
        names.extend(self.current.clone());
        join_first(names.into_iter().collect(), MAX_NAMED)
    }

    /// Whether an earlier turn of a file has reported [`TransferProgress::NoHolder`].
    pub fn is_told(&self, file: &SharedFile) -> bool {
        self.put_off.get(&file.key).is_some_and(|put_off| put_off.is_told)
    }

    /// Saves the file that [`Self::next_file`] has returned, or puts it off. Returns what the user is told.
    pub async fn save(
        &mut self,
        room: &Room,
        file: &SharedFile,
        progress: impl FnMut(TransferProgress) -> Result<(), Problem>,
    ) -> Result<Vec<SaveNews>, Problem> {
        let room_name = room.name().clone();
        let is_archive = extract::stem(&file.name).is_some();
        let mode = if self.extracts && is_archive {
            Mode::Extract
        } else if self.is_several || matches!(self.target, SaveTarget::OwnName(_)) {
            Mode::CopyIfMissing
        } else {
            Mode::Copy
        };
        let SavedFile { path, existed, left_out } = match self.take_turn(room, file, mode, progress).await {
            Err(problem) if problem.code == PUT_OFF_CODE => return Ok(Vec::new()),
            Err(Problem { code, message }) if self.total > 1 && self.concerns_only_one_file(code).await => {
                self.failures.push(code);
                let message =
                    if message.starts_with(&file.name) { message } else { format!("{}: {message}", file.name) };
                return Ok(vec![SaveNews::Failed(Problem { code, message })]);
            }
            saved => saved?,
        };
        let mut reports = Vec::new();
        if !left_out.is_empty() {
            let why = "links that lead out of the folder or cannot be made here, special files, and sparse files; \
                       to get them, save the archive without --extract, and unpack it with tar";
            reports.push(SaveNews::Notice(format!(
                "left out of {}: {} ({why})",
                file.name,
                join_first(left_out, MAX_NAMED)
            )));
        }
        if self.extracts && !is_archive && !self.is_several {
            reports.push(SaveNews::Notice(format!("{} is no .tar archive, so it is saved as it is", file.name)));
        }
        if let Some(path) = path {
            let file = file.clone();
            let report = if existed {
                FileReport::Present { room: room_name, file, path }
            } else {
                FileReport::Saved { room: room_name, file, path }
            };
            reports.push(SaveNews::File(report.into()));
        }
        Ok(reports)
    }

    /// Saves a file, or fails with [`PUT_OFF_CODE`] if it has no holder and others wait.
    async fn take_turn(
        &mut self,
        room: &Room,
        file: &SharedFile,
        mode: Mode,
        mut progress: impl FnMut(TransferProgress) -> Result<(), Problem>,
    ) -> Result<SavedFile, Problem> {
        if mode == Mode::CopyIfMissing {
            let target = self.target.clone();
            let wanted = file.clone();
            if let Some(path) = blocking(move || existing_copy(&target, &wanted)).await? {
                return Ok(SavedFile { path: Some(path), existed: true, left_out: Vec::new() });
            }
        }
        let now = Instant::now();
        let first_asked_at = self.put_off.get(&file.key).map(|put_off| put_off.first_asked_at);
        let was_put_off = first_asked_at.is_some();
        // The user may have cancelled it between its turns.
        if was_put_off
            && let Some(status) = room.files_among(vec![file.key]).await?.pop()
            && matches!(status.state, FileState::Failed { code, .. } if code == FileError::Cancelled.code())
        {
            return Err(FileError::Cancelled.into());
        }
        let patient_until = self.patient_until(first_asked_at, now);
        let others_wait = !self.files.is_empty();
        let may_give_up = !self.never_gives_up;
        let mut holder_wait =
            self.put_off.get(&file.key).map_or(HolderWait { since: now }, |put_off| put_off.holder_wait);
        // An error from this closure ends the turn.
        let report_or_end_turn = |step: TransferProgress| match step {
            TransferProgress::SenderGone if may_give_up && holder_wait.is_over(Instant::now()) => {
                Err(sender_gone(file))
            }
            // The user is told only from a file's second turn on, when the other files have had their first.
            TransferProgress::NoHolder if others_wait => {
                if was_put_off {
                    progress(step)?;
                }
                Err(Problem::new(PUT_OFF_CODE, ""))
            }
            step => {
                holder_wait.note(&step, Instant::now());
                progress(step)
            }
        };
        let saved = get::get(room, file, &self.target, mode, patient_until, report_or_end_turn).await;
        if saved.as_ref().is_err_and(|problem| problem.code == PUT_OFF_CODE) {
            self.put_off.insert(
                file.key,
                PutOff { first_asked_at: first_asked_at.unwrap_or(now), is_told: was_put_off, holder_wait },
            );
            self.absent_senders.insert(file.author);
            self.files.push_back(file.clone());
        }
        saved
    }

    /// Returns until when a turn waits for a holder. `first_asked_at` is `None` in a file's first turn.
    ///
    /// The files wait out [`NO_HOLDER_TIMEOUT`] side by side, each from its first turn, and not one after the other.
    fn patient_until(&self, first_asked_at: Option<Instant>, now: Instant) -> Instant {
        match first_asked_at {
            Some(first_asked_at) => (first_asked_at + NO_HOLDER_TIMEOUT).max(now + TURN_LENGTH),
            None if self.put_off.is_empty() => now + NO_HOLDER_TIMEOUT,
            None => now + TURN_LENGTH,
        }
    }

    async fn concerns_only_one_file(&self, code: Code) -> bool {
        // If the target can still be written to, its volume has refused only this name or this size.
        SINGLE_FILE_CODES.contains(&code) || (code == Code::Unwritable && self.target.check().await.is_ok())
    }

    /// Fails with the code of the first failure, if there was one.
    pub fn finish(&self) -> Result<(), Problem> {
        let message = format!("{} of {} files could not be saved", self.failures.len(), self.total);
        match self.failures.first().copied() {
            Some(code) => Err(Problem { code, message }),
            None => Ok(()),
        }
    }
}

fn sender_gone(file: &SharedFile) -> Problem {
    let why = "nobody who has it is online, and its sender is not in the team with you; ask the sender for it, or try \
               again when a colleague who has downloaded it is online";
    Problem::new(Code::NoHolder, format!("{} is not saved: {why}", file.name))
}

/// Returns where a folder has this file from an earlier run. Fails if the file can get no name there. Blocks.
fn existing_copy(target: &SaveTarget, file: &SharedFile) -> Result<Option<PathBuf>, Problem> {
    let (SaveTarget::Folder(folder) | SaveTarget::OwnName(folder)) = target else { return Ok(None) };
    let paths = part::numbered(&file.name).map(|name| folder.join(name));
    for path in paths.take_while(|path| path.symlink_metadata().is_ok()) {
        if get::is_copy(&path, file) {
            return Ok(std::path::absolute(path).ok());
        }
        if matches!(target, SaveTarget::OwnName(_)) {
            return Err(get::name_taken(&file.name, folder));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_for_a_holder_counts_from_the_last_one() {
        let start = Instant::now();
        let later = start + 2 * FORMER_MEMBER_WAIT;
        let mut wait = HolderWait { since: start };
        wait.note(&TransferProgress::NoHolder, later);
        assert!(wait.is_over(later));

        wait.note(&TransferProgress::Fetching(FileState::Fetching { done: 1, rate: 1 }), later);
        assert!(!wait.is_over(later + NO_HOLDER_TIMEOUT));
        assert!(wait.is_over(later + FORMER_MEMBER_WAIT));
    }
}
