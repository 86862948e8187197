//! Where an export is written. It grows in a hidden [part], and is then moved out. Everything here blocks.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use distchat_crdt::file::safe_name;

use crate::base::clock::{self, Clock};
use crate::base::system::owner_only;
use crate::features::files::part::{self, FolderWriter, PartFolder};
use crate::features::files::{downloads, paths, readable_entries};
use crate::rpc::Problem;
use distchat_node::Code;

/// The page with which a reader begins.
pub(super) const INDEX: &str = "index.html";
/// The export's folder within the part.
const CONTENT: &str = "export";

/// Removes the unfinished export when it is dropped.
pub(super) struct Destination {
    part: PartFolder,
    folder: PathBuf,
    /// Whether the user has named the folder.
    is_named: bool,
}

/// Writes into an unfinished export.
#[derive(Clone)]
pub(super) struct Output {
    part: FolderWriter,
    /// The folder that errors name.
    folder: PathBuf,
}

impl Destination {
    /// Begins in the folder that the user has `named`, or else in `download_dir`, or else in the usual one for downloads.
    pub(super) fn begin(named: Option<PathBuf>, download_dir: Option<PathBuf>) -> Result<Self, Problem> {
        let is_named = named.is_some();
        let Some(folder) = named.or(download_dir).or_else(downloads::folder_or_home) else {
            return Err(Problem::new(Code::Usage, "you have no home folder, so run `distchat team export TEAM DIR`"));
        };
        if folder == Path::new("-") || folder.is_file() {
            let why = format!("an export has many files, and {} is no folder: name a folder", folder.display());
            return Err(Problem::new(Code::Usage, why));
        }
        let folder = paths::in_home(&folder).unwrap_or(folder);
        let folder = std::path::absolute(&folder).map_err(|error| unwritable(&folder, &error))?;
        fs::create_dir_all(&folder).map_err(|error| unwritable(&folder, &error))?;
        let part = PartFolder::create(&folder).map_err(|error| unwritable(&folder, &error))?;
        let destination = Self { part, folder, is_named };
        destination.output().write(|root| owner_only::folder().create(root))?;
        Ok(destination)
    }

    pub(super) fn output(&self) -> Output {
        Output { part: self.part.writer(), folder: self.folder.clone() }
    }

    /// Moves the export out of its part, and returns its folder. That is the named folder itself if it is empty, and
    /// otherwise a new one inside.
    pub(super) fn finish(self, team: &str) -> Result<PathBuf, Problem> {
        let root = self.output().write(|root| Ok(root.to_owned()))?;
        // Hidden entries do not count: the part itself is one.
        let is_hidden = |entry: fs::DirEntry| entry.file_name().as_encoded_bytes().starts_with(b".");
        let is_empty = readable_entries(&self.folder).all(is_hidden);
        let moved =
            if self.is_named && is_empty { self.move_entries(&root) } else { self.move_to_new_folder(&root, team) };
        self.part.remove();
        moved.map_err(|error| unwritable(&self.folder, &error))
    }

    /// Fills the user's folder. It cannot be replaced by `root`, since it may be a mount point, or a shell's current directory.
    fn move_entries(&self, root: &Path) -> io::Result<PathBuf> {
        let mut entries = fs::read_dir(root)?.collect::<io::Result<Vec<_>>>()?;
        // The index comes last, so an export that has one is whole.
        entries.sort_by_key(|entry| entry.file_name() == INDEX);
        for entry in entries {
            self.part.writer().move_out(&entry.path(), &self.folder.join(entry.file_name()))?;
        }
        Ok(self.folder.clone())
    }

    fn move_to_new_folder(&self, root: &Path, team: &str) -> io::Result<PathBuf> {
        let today = Clock::local().date(clock::now_millis());
        part::with_free_name(&safe_name(&format!("{team}-{today}")), |name| {
            let path = self.folder.join(name);
            self.part.writer().move_out(root, &path)?;
            Ok(path)
        })
    }
}

impl Output {
    /// Runs a short step on the export's folder. It fails once the export has been cancelled.
    pub(super) fn write<T>(&self, step: impl FnOnce(&Path) -> io::Result<T>) -> Result<T, Problem> {
        self.part.with_folder(|part| step(&part.join(CONTENT))).map_err(|error| unwritable(&self.folder, &error))
    }
}

/// Adds a text to a file, which is created if need be.
pub(super) fn append(path: &Path, text: &str) -> io::Result<()> {
    owner_only::file().append(true).open(path)?.write_all(text.as_bytes())
}

fn unwritable(folder: &Path, error: &io::Error) -> Problem {
    Problem::new(Code::Unwritable, format!("the export cannot be written to {}: {error}", folder.display()))
}
