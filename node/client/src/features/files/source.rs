//! What is shared: a file, a folder as one archive, or stdin. Everything here blocks.

use std::collections::VecDeque;
use std::fs::{self, File, Metadata};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use super::secrets;
use super::selection::{Notes, ShareFilter, WalkItem};
use crate::base::enumeration::join_first;
use crate::features::files::photo::{self, PositionFilter, unchecked_warning};
use crate::rpc::Problem;
use distchat_node::Code;

/// How many bytes of a file are filtered at once.
const FILTER_PART_LENGTH: usize = 256 << 10;
/// In a tar archive, a header takes one block, and content is padded to whole blocks.
const TAR_BLOCK: u64 = 512;
/// How many files a sentence about positions names.
const MAX_NAMED: usize = 8;

#[derive(Clone, Debug, Default)]
pub struct ShareSource {
    pub name: String,
    /// `None` for stdin, a pipe or a block device. For a folder it is an estimate.
    pub size: Option<u64>,
    /// `None` for stdin.
    pub(super) path: Option<PathBuf>,
    /// The file itself, or those in the folder.
    pub(super) files: Vec<PathBuf>,
    /// The total size of `files`.
    pub(super) content_size: u64,
    pub(super) is_folder: bool,
    filter: ShareFilter,
}

/// What becomes of the GPS position in a photo or a video.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PositionRule {
    /// It is removed. A file in which it may stay is not shared.
    #[default]
    Remove,
    /// It is removed where that is possible, and the user has agreed that it may stay elsewhere.
    RemoveIfPossible,
    Keep,
}

impl PositionRule {
    /// Returns the rule for the options `--keep-position` and `--yes`.
    pub fn of(keep: bool, yes: bool) -> Self {
        match (keep, yes) {
            (true, _) => Self::Keep,
            (false, true) => Self::RemoveIfPossible,
            (false, false) => Self::Remove,
        }
    }
}

/// Names the files that the user has to agree to, because their position may stay. A pipe cannot be looked at beforehand,
/// and fails when it has been read.
pub fn position_doubt(sources: &[ShareSource]) -> Result<Option<String>, Problem> {
    let mut unchecked = Vec::new();
    for source in sources.iter().filter(|source| source.filter.positions == PositionRule::Remove) {
        for file in &source.files {
            let findings = photo::inspect(file).map_err(unreadable(file))?;
            if findings.is_unchecked {
                unchecked.push(file.display().to_string());
            }
        }
    }
    if unchecked.is_empty() {
        return Ok(None);
    }
    Ok(Some(unchecked_warning(&join_first(unchecked, MAX_NAMED))))
}

/// Returns the refusal for a doubt about a position, where nobody can be asked.
pub(super) fn position_refusal(doubt: &str) -> Problem {
    Problem::new(Code::HeldBack, format!("{doubt}, so it was not shared: --yes shares it anyway"))
}

/// Names the files that have lost their position, if there are any.
pub fn removal_notice(cleared: Vec<String>) -> Option<String> {
    if cleared.is_empty() {
        return None;
    }
    Some(format!("shared without the GPS position: {}; --keep-position keeps it", join_first(cleared, MAX_NAMED)))
}

impl ShareSource {
    pub fn stdin(name: String, filter: &ShareFilter) -> Result<Self, Problem> {
        // On Linux, this leads to the file that the shell has opened.
        secrets::check_outside("/dev/stdin".as_ref())?;
        Ok(Self { name, filter: filter.clone(), ..Self::default() })
    }

    /// Looks at a path outside of all profiles, and records what is left out of a folder.
    pub(super) fn at(path: PathBuf, filter: &ShareFilter, notes: &mut Notes) -> Result<Self, Problem> {
        let metadata = fs::metadata(&path).map_err(unreadable(&path))?;
        #[cfg(unix)]
        if std::os::unix::fs::FileTypeExt::is_char_device(&metadata.file_type()) {
            return Err(Problem::new(Code::Unreadable, format!("{} is a device, which may never end", path.display())));
        }
        // `.` has no name of its own.
        let named =
            if path.file_name().is_some() { path.clone() } else { path.canonicalize().map_err(unreadable(&path))? };
        let name = named.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let mut source = Self { name, path: Some(path.clone()), filter: filter.clone(), ..Self::default() };
        if metadata.is_file() {
            source.size = Some(metadata.len());
            source.content_size = metadata.len();
            source.files.push(path);
        } else if metadata.is_dir() {
            source.name.push_str(".tar");
            source.is_folder = true;
            source.add_folder(&path, notes)?;
        }

        for file in &source.files {
            secrets::check_no_backup(file)?;
        }
        Ok(source)
    }

    /// Lists the files below a folder, and estimates the size of their archive.
    fn add_folder(&mut self, folder: &Path, notes: &mut Notes) -> Result<(), Problem> {
        let mut archive_size = 0;
        self.filter.walk(folder, &mut |entry, found| {
            notes.record(folder, entry, &found);
            if let WalkItem::Entry(metadata) = found {
                archive_size += TAR_BLOCK;
                if metadata.is_file() {
                    archive_size += metadata.len().next_multiple_of(TAR_BLOCK);
                    self.content_size += metadata.len();
                    self.files.push(entry.to_owned());
                }
            }
            Ok(())
        })?;
        self.size = Some(archive_size);
        Ok(())
    }

    pub fn named(self, name: String) -> Self {
        Self { name, ..self }
    }

    /// Notes that the user has agreed to the [`position_doubt`].
    pub fn accept_position(&mut self) {
        self.filter.positions = PositionRule::RemoveIfPossible;
    }

    /// Writes the content. Returns the names of the files that have lost their position.
    pub(super) fn write_to(&self, to: &mut impl Write) -> Result<Vec<String>, Problem> {
        let mut cleared = Vec::new();
        let Some(path) = &self.path else {
            let mut content = self.content(io::stdin().lock());
            copy_unless_backup("stdin".as_ref(), &mut content, to)?;
            cleared.extend(self.check_position(self.name.as_ref(), &content)?);
            return Ok(cleared);
        };
        let before = fs::metadata(path).map_err(unreadable(path))?;
        if before.is_dir() {
            return self.write_folder(path, to);
        }
        let mut content = self.content(File::open(path).map_err(unreadable(path))?);
        copy_unless_backup(path, &mut content, to)?;
        check_unchanged(path, &before)?;
        cleared.extend(self.check_position(self.name.as_ref(), &content)?);
        Ok(cleared)
    }

    fn content<R>(&self, file: R) -> Content<R> {
        let removes_position = self.filter.positions != PositionRule::Keep;
        let filter = removes_position.then(PositionFilter::default);
        Content { file, filter, is_at_end: false, ready: VecDeque::new() }
    }

    /// Returns the name of a file that has been read, if it has lost its position. Fails if one may have stayed unasked.
    fn check_position<R>(&self, name: &Path, content: &Content<R>) -> Result<Option<String>, Problem> {
        let findings = content.filter.as_ref().map(PositionFilter::findings).unwrap_or_default();
        if findings.is_unchecked && self.filter.positions == PositionRule::Remove {
            return Err(position_refusal(&unchecked_warning(&name.to_string_lossy())));
        }
        let is_cleared = findings.has_position && !findings.is_unchecked;
        Ok(is_cleared.then(|| name.display().to_string()))
    }

    fn write_folder(&self, path: &Path, to: &mut impl Write) -> Result<Vec<String>, Problem> {
        let mut cleared = Vec::new();
        let top = Path::new(Path::new(&self.name).file_stem().unwrap_or("folder".as_ref()));
        let mut archive = tar::Builder::new(to);
        // A link may lead to something that the user does not mean to share.
        archive.follow_symlinks(false);
        archive.append_dir(top, path).map_err(unreadable(path))?;
        self.filter.walk(path, &mut |entry, found| {
            let before = &match found {
                WalkItem::Entry(metadata) => metadata,
                WalkItem::Unreadable(error) if !self.filter.skips_unreadable => return Err(unreadable(entry)(error)),
                WalkItem::Unreadable(_) | WalkItem::Excluded(_) | WalkItem::Hidden => return Ok(()),
            };
            let name = top.join(entry.strip_prefix(path).unwrap_or(entry));
            if !before.is_file() {
                return archive.append_path_with_name(entry, name).map_err(unreadable(entry));
            }
            let mut header = tar::Header::new_gnu();
            header.set_metadata(before);
            let mut content = self.content(File::open(entry).map_err(unreadable(entry))?);
            let appended = archive.append_data(&mut header, &name, &mut content);
            // This check comes first, since a change explains a failure better than the error of the archive does.
            check_unchanged(entry, before)?;
            appended.map_err(unreadable(entry))?;
            cleared.extend(self.check_position(&name, &content)?);
            Ok(())
        })?;
        archive.finish().map_err(unreadable(path))?;
        Ok(cleared)
    }
}

/// Reads a file as it is shared. Its length stays.
struct Content<R> {
    file: R,
    /// `None` if the position is kept.
    filter: Option<PositionFilter>,
    is_at_end: bool,
    ready: VecDeque<u8>,
}

impl<R: Read> Read for Content<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Some(filter) = &mut self.filter else { return self.file.read(buffer) };
        while self.ready.is_empty() && !self.is_at_end {
            let mut part = Vec::with_capacity(FILTER_PART_LENGTH);
            let length = self.file.by_ref().take(FILTER_PART_LENGTH as u64).read_to_end(&mut part)?;
            self.is_at_end = length == 0;
            let filtered = if self.is_at_end { filter.finish() } else { filter.push(&part) };
            self.ready = filtered.into();
        }
        self.ready.read(buffer)
    }
}

/// Copies the content, or fails if it is a profile's backup. What comes through a pipe cannot be looked at earlier.
fn copy_unless_backup(name: &Path, mut from: impl Read, to: &mut impl Write) -> Result<(), Problem> {
    let start = secrets::read_start(&mut from).map_err(unreadable(name))?;
    secrets::check_start(name.display(), &start)?;
    io::copy(&mut start.as_slice().chain(from), to).map(drop).map_err(unreadable(name))
}

fn check_unchanged(path: &Path, before: &Metadata) -> Result<(), Problem> {
    let version = |metadata: &Metadata| (metadata.len(), metadata.modified().ok());
    if !before.is_file() || fs::metadata(path).is_ok_and(|after| version(&after) == version(before)) {
        return Ok(());
    }
    let why =
        format!("{} changed while it was read, so nothing was shared: try again, or share a copy", path.display());
    Err(Problem::new(Code::SourceChanged, why))
}

pub(super) fn unreadable(path: &Path) -> impl FnOnce(io::Error) -> Problem + '_ {
    move |error| Problem::new(Code::Unreadable, format!("{} cannot be read: {error}", path.display()))
}
