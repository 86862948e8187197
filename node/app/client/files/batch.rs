//! Saves the files that a user has asked for, one after the other. A file that fails or has no holder does not hold up
//! the others.

use std::collections::{BTreeSet, VecDeque};
use std::fs::File;
use std::path::{Path, PathBuf};

use bao_tree::blake3::Hasher;
use distchat_node::{AuthorId, FileState, SharedFile};

use super::find::Wanted;
use super::get::{self, Saved, Target};
use super::report::FileReport;
use super::{Progress, blocking, extract, part, some};
use crate::client::report::Report;
use crate::client::rpc::{Problem, Room};

/// The codes of problems that concern one file alone.
const OF_ONE_FILE: [&str; 8] = [
    "no-such-file",
    "wrong-bytes",
    "wrong-size",
    "file-quota",
    "file-too-large",
    "disk-full",
    "unreadable",
    "cancelled",
];
/// The code with which a fetch is put off. It never reaches the user.
const LATER: &str = "later";
/// How many entries that were left out are named.
const NAMED: usize = 10;

pub(crate) struct Batch {
    files: VecDeque<SharedFile>,
    total: usize,
    is_several: bool,
    target: Target,
    extracts: bool,
    /// The senders of files that had no holder. Their files come last.
    absent: BTreeSet<AuthorId>,
    /// The code of each failure so far.
    failures: Vec<std::borrow::Cow<'static, str>>,
}

impl Batch {
    pub(crate) fn new(
        Wanted { mut files, is_several }: Wanted,
        target: Target,
        extracts: bool,
    ) -> Result<Self, Problem> {
        let target = match target {
            Target::File(path) if is_several || extracts => Target::Folder(path),
            Target::Stdout if files.len() > 1 || extracts => {
                return Err(Problem::new("usage", "stdout takes one file as it is: give a folder with -o"));
            }
            target => target,
        };
        // The sort is stable, so of files with one name the newest gets it.
        let waiting: BTreeSet<String> = files
            .iter()
            .filter(|status| status.state != FileState::Held)
            .map(|status| status.file.name.clone())
            .collect();
        files.sort_by_cached_key(|status| (waiting.contains(&status.file.name), status.file.name.clone()));
        let (total, files) = (files.len(), files.into_iter().map(|status| status.file).collect());
        Ok(Self { files, total, is_several, target, extracts, absent: BTreeSet::new(), failures: Vec::new() })
    }

    pub(crate) fn next_file(&mut self) -> Option<SharedFile> {
        let at = self.files.iter().position(|file| !self.absent.contains(&file.author));
        self.files.remove(at.unwrap_or(0))
    }

    /// Saves the file that [`Self::next_file`] has returned, or puts it off. Returns what the user is told.
    pub(crate) async fn save(
        &mut self,
        room: &Room,
        file: &SharedFile,
        mut progress: impl FnMut(Progress) -> Result<(), Problem>,
    ) -> Result<Vec<Report>, Problem> {
        let (name, extracts) = (room.name().clone(), self.extracts && extract::stem(&file.name).is_some());
        if let Target::Folder(folder) = &self.target
            && self.is_several
            && !extracts
        {
            let (folder, copy) = (folder.clone(), file.clone());
            if let Some(path) = blocking(move || Ok(present(&folder, &copy))).await? {
                return Ok(vec![Report::File(FileReport::Present { room: name, file: file.clone(), path }.into())]);
            }
        }
        let others_wait =
            self.files.iter().any(|next| next.author != file.author && !self.absent.contains(&next.author));
        let progress = |step| match step {
            Progress::NoHolder if others_wait => Err(Problem::new(LATER, "")),
            step => progress(step),
        };
        let Saved { path, left_out } = match get::get(room, file, &self.target, extracts, progress).await {
            Err(problem) if problem.code == LATER => {
                self.absent.insert(file.author);
                self.files.push_front(file.clone());
                return Ok(Vec::new());
            }
            Err(Problem { code, message }) if self.total > 1 && OF_ONE_FILE.contains(&&*code) => {
                self.failures.push(code.clone());
                return Ok(vec![Problem { code, message: format!("{}: {message}", file.name) }.into()]);
            }
            saved => saved?,
        };
        let mut reports = Vec::new();
        if !left_out.is_empty() {
            let why = "links that lead out of the folder or cannot be made here, and special files";
            reports.push(Report::Notice(format!("left out of {}: {} ({why})", file.name, some(left_out, NAMED))));
        }
        if self.extracts && !extracts && !self.is_several {
            reports.push(Report::Notice(format!("{} is no .tar archive, so it is saved as it is", file.name)));
        }
        reports
            .extend(path.map(|path| Report::File(FileReport::Saved { room: name, file: file.clone(), path }.into())));
        Ok(reports)
    }

    /// Fails with the code of the first failure, if there was one.
    pub(crate) fn finish(self) -> Result<(), Problem> {
        let message = format!("{} of {} files could not be saved", self.failures.len(), self.total);
        self.failures.into_iter().next().map_or(Ok(()), |code| Err(Problem { code, message }))
    }
}

/// Returns where a folder has this file from an earlier run. Blocks.
fn present(folder: &Path, file: &SharedFile) -> Option<PathBuf> {
    let is_same = |path: &PathBuf| {
        let hash = || Some(Hasher::new().update_reader(File::open(path).ok()?).ok()?.finalize());
        path.metadata().is_ok_and(|there| there.is_file() && there.len() == file.size)
            && hash().is_some_and(|hash| hash == file.root.0)
    };
    let paths = part::numbered(&file.name).map(|name| folder.join(name));
    std::path::absolute(paths.take_while(|path| path.symlink_metadata().is_ok()).find(is_same)?).ok()
}
