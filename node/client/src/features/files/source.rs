//! What is shared: a file, a folder as one archive, or stdin. Everything here blocks.

use std::collections::VecDeque;
use std::fs::{self, File, Metadata};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use super::secrets;
use super::selection::{Notes, ShareFilter, WalkItem};
use crate::features::files::photo::{self, PositionFilter};
use crate::rpc::Problem;

/// How many bytes of a photo are filtered at once.
const FILTER_PART_LENGTH: u64 = 256 << 10;
/// In a tar archive, a header takes one block, and content is padded to whole blocks.
const TAR_BLOCK: u64 = 512;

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
    without_position: bool,
}

/// The GPS positions in a source.
#[derive(Debug, Default)]
pub struct Positions {
    /// How many files have one that can be removed.
    pub removable: usize,
    /// The photos and videos that may keep one.
    pub unchecked: Vec<String>,
    /// The archives, whose photos are not looked at.
    pub archives: Vec<String>,
}

impl ShareSource {
    pub fn stdin(name: String) -> Result<Self, Problem> {
        // On Linux, this leads to the file that the shell has opened.
        secrets::check_outside("/dev/stdin".as_ref())?;
        Ok(Self { name, ..Self::default() })
    }

    /// Looks at a path outside of all profiles, and records what is left out of a folder.
    pub(super) fn at(path: PathBuf, filter: &ShareFilter, notes: &mut Notes) -> Result<Self, Problem> {
        let metadata = fs::metadata(&path).map_err(unreadable(&path))?;
        #[cfg(unix)]
        if std::os::unix::fs::FileTypeExt::is_char_device(&metadata.file_type()) {
            return Err(Problem::new("unreadable", format!("{} is a device, which may never end", path.display())));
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

    /// Sets whether photos and videos lose their GPS position.
    pub fn without_position(self, without_position: bool) -> Self {
        Self { without_position, ..self }
    }

    /// Looks for GPS positions in its files.
    pub fn positions(&self) -> Result<Positions, Problem> {
        let mut positions = Positions::default();
        for file in &self.files {
            let findings = photo::inspect(file).map_err(unreadable(file))?;
            if findings.has_position {
                positions.removable += 1;
            }
            if findings.is_archive {
                positions.archives.push(file.display().to_string());
            }
            if findings.is_unchecked {
                positions.unchecked.push(file.display().to_string());
            }
        }
        Ok(positions)
    }

    /// Writes the content. Returns whether it came through a pipe, and may have kept a position that was to be removed.
    /// For files and folders, [`Self::positions`] tells that beforehand.
    pub(super) fn write_to(&self, to: &mut impl Write) -> Result<bool, Problem> {
        let Some(path) = &self.path else { return self.write_file("stdin".as_ref(), io::stdin().lock(), to) };
        let before = fs::metadata(path).map_err(unreadable(path))?;
        if before.is_dir() {
            self.write_folder(path, to)?;
            return Ok(false);
        }
        let is_unchecked = self.write_file(path, File::open(path).map_err(unreadable(path))?, to)?;
        check_unchanged(path, &before)?;
        let is_pipe = !before.is_file();
        Ok(is_unchecked && is_pipe)
    }

    /// Returns whether the content may have kept a position that was to be removed.
    fn write_file(&self, name: &Path, file: impl Read, to: &mut impl Write) -> Result<bool, Problem> {
        if !self.without_position {
            copy_unless_backup(name, file, to)?;
            return Ok(false);
        }
        let mut file = WithoutPosition::new(file);
        copy_unless_backup(name, &mut file, to)?;
        let findings = file.filter.findings();
        Ok(findings.is_unchecked || findings.is_archive)
    }

    fn write_folder(&self, path: &Path, to: &mut impl Write) -> Result<(), Problem> {
        let top = Path::new(Path::new(&self.name).file_stem().unwrap_or("folder".as_ref()));
        let mut archive = tar::Builder::new(to);
        // A link may lead to something that the user does not mean to share.
        archive.follow_symlinks(false);
        // Not every tar reads sparse entries.
        archive.sparse(false);
        archive.append_dir(top, path).map_err(unreadable(path))?;
        self.filter.walk(path, &mut |entry, found| {
            let before = &match found {
                WalkItem::Entry(metadata) => metadata,
                WalkItem::Unreadable(error) if !self.filter.skips_unreadable => return Err(unreadable(entry)(error)),
                WalkItem::Unreadable(_) | WalkItem::Excluded(_) => return Ok(()),
            };
            let name = top.join(entry.strip_prefix(path).unwrap_or(entry));
            let appended = if self.without_position && before.is_file() {
                let mut header = tar::Header::new_gnu();
                header.set_metadata(before);
                File::open(entry).and_then(|file| archive.append_data(&mut header, name, WithoutPosition::new(file)))
            } else {
                archive.append_path_with_name(entry, name)
            };
            // This check comes first, since a change explains a failure better than the error of the archive does.
            check_unchanged(entry, before)?;
            appended.map_err(unreadable(entry))
        })?;
        archive.finish().map_err(unreadable(path))
    }
}

/// Reads a file without its GPS position. Its length stays.
struct WithoutPosition<R> {
    /// `None` after its end.
    file: Option<R>,
    filter: PositionFilter,
    ready: VecDeque<u8>,
}

impl<R> WithoutPosition<R> {
    fn new(file: R) -> Self {
        Self { file: Some(file), filter: PositionFilter::default(), ready: VecDeque::new() }
    }
}

impl<R: Read> Read for WithoutPosition<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.ready.is_empty()
            && let Some(file) = &mut self.file
        {
            let mut part = Vec::new();
            if file.take(FILTER_PART_LENGTH).read_to_end(&mut part)? > 0 {
                self.ready = self.filter.push(&part).into();
            } else {
                self.ready = self.filter.finish().into();
                self.file = None;
            }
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
    Err(Problem::new("source-changed", why))
}

pub(super) fn unreadable(path: &Path) -> impl FnOnce(io::Error) -> Problem + '_ {
    move |error| Problem::new("unreadable", format!("{} cannot be read: {error}", path.display()))
}
