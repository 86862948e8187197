//! What is shared: a file, a folder as one archive, or stdin. Everything here blocks.
//!
//! Nothing of a profile is ever shared: it has a key, secrets, and the archive itself while that grows. A profile is known by
//! its files, so this holds for all of them, wherever they are and whichever process uses them.

use std::collections::VecDeque;
use std::fs::{self, File, Metadata};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use super::selection::{Filter, Found, Notes};
use crate::client::rpc::Problem;
use crate::photo::{self, PositionFilter};

/// How many bytes of a photo are filtered at once.
const PART: u64 = 256 << 10;
/// A key is 64 digits, and perhaps the end of a line.
const KEY_SIZES: std::ops::RangeInclusive<u64> = 64..=66;

#[derive(Clone, Debug, Default)]
pub(crate) struct Source {
    pub(crate) name: String,
    /// `None` for stdin, a pipe or a disk. For a folder it is an estimate.
    pub(crate) size: Option<u64>,
    /// `None` for stdin.
    pub(super) path: Option<PathBuf>,
    /// The file itself, or those in the folder.
    pub(super) files: Vec<PathBuf>,
    /// How many bytes these have.
    pub(super) content_size: u64,
    pub(super) is_folder: bool,
    filter: Filter,
    without_position: bool,
}

impl Source {
    pub(crate) fn stdin(name: String) -> Self {
        Self { name, ..Self::default() }
    }

    /// Looks at a path, and records what is left out of a folder.
    pub(super) fn at(path: PathBuf, filter: &Filter, notes: &mut Notes) -> Result<Self, Problem> {
        let metadata = fs::metadata(&path).map_err(unreadable(&path))?;
        #[cfg(unix)]
        if std::os::unix::fs::FileTypeExt::is_char_device(&metadata.file_type()) {
            return Err(Problem::new("unreadable", format!("{} is a device, which may never end", path.display())));
        }
        // A pipe has no real path.
        path.canonicalize().iter().flat_map(|real| real.ancestors()).try_for_each(check_no_profile)?;
        // `.` has no name of its own.
        let named =
            if path.file_name().is_some() { path.clone() } else { path.canonicalize().map_err(unreadable(&path))? };
        let name = named.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let mut source = Self { name, path: Some(path.clone()), filter: filter.clone(), ..Self::default() };
        if metadata.is_file() {
            (source.size, source.content_size) = (Some(metadata.len()), metadata.len());
            source.files.push(path);
        } else if metadata.is_dir() {
            source.name.push_str(".tar");
            source.is_folder = true;
            let size = source.size.insert(0);
            filter.walk(&path, &mut |entry, found| {
                notes.record(&path, entry, &found);
                if let Found::Entry(metadata) = found {
                    *size += 512;
                    if metadata.is_file() {
                        *size += metadata.len().next_multiple_of(512);
                        source.content_size += metadata.len();
                        source.files.push(entry.to_owned());
                    }
                }
                Ok(())
            })?;
        }
        Ok(source)
    }

    pub(crate) fn named(self, name: String) -> Self {
        Self { name, ..self }
    }

    /// Sets whether photos lose their GPS position.
    pub(crate) fn without_position(self, without_position: bool) -> Self {
        Self { without_position, ..self }
    }

    /// Counts the photos that have a GPS position.
    pub(crate) fn positions(&self) -> Result<usize, Problem> {
        self.files.iter().map(|file| photo::has_position(file).map(usize::from).map_err(unreadable(file))).sum()
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn Read>> {
        Ok(self.filtered(File::open(path)?))
    }

    fn filtered(&self, file: impl Read + 'static) -> Box<dyn Read> {
        if !self.without_position {
            return Box::new(file);
        }
        Box::new(WithoutPosition { file: Some(file), filter: PositionFilter::default(), ready: VecDeque::new() })
    }

    pub(super) fn write_to(&self, to: &mut impl Write) -> Result<(), Problem> {
        let Some(path) = &self.path else {
            return io::copy(&mut self.filtered(io::stdin().lock()), to)
                .map(drop)
                .map_err(unreadable("stdin".as_ref()));
        };
        let before = fs::metadata(path).map_err(unreadable(path))?;
        if !before.is_dir() {
            self.open(path).and_then(|mut file| io::copy(&mut file, to)).map_err(unreadable(path))?;
            return check_unchanged(path, &before);
        }
        let top = Path::new(Path::new(&self.name).file_stem().unwrap_or("folder".as_ref()));
        let mut archive = tar::Builder::new(to);
        // A link may lead to something that the user does not mean to share.
        archive.follow_symlinks(false);
        // Not every tar reads sparse entries.
        archive.sparse(false);
        archive.append_dir(top, path).map_err(unreadable(path))?;
        self.filter.walk(path, &mut |entry, found| {
            let before = &match found {
                Found::Entry(metadata) => metadata,
                Found::Unreadable(error) if !self.filter.skips_unreadable => return Err(unreadable(entry)(error)),
                Found::Unreadable(_) | Found::Excluded => return Ok(()),
            };
            let name = top.join(entry.strip_prefix(path).unwrap_or(entry));
            let appended = if self.without_position && before.is_file() {
                let mut header = tar::Header::new_gnu();
                header.set_metadata(before);
                self.open(entry).and_then(|file| archive.append_data(&mut header, name, file))
            } else {
                archive.append_path_with_name(entry, name)
            };
            check_unchanged(entry, before).and(appended.map_err(unreadable(entry)))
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

impl<R: Read> Read for WithoutPosition<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.ready.is_empty()
            && let Some(file) = &mut self.file
        {
            let mut part = Vec::new();
            if file.take(PART).read_to_end(&mut part)? > 0 {
                self.ready = self.filter.push(&part).into();
            } else {
                (self.ready, self.file) = (self.filter.finish().into(), None);
            }
        }
        self.ready.read(buffer)
    }
}

/// Refuses an upload that has the name and size of a key, or of a file of this profile. A browser does not tell the path.
pub(crate) fn check_upload(profile: Option<&Path>, name: &str, size: u64) -> Result<(), Problem> {
    let mut files = profile.and_then(|profile| fs::read_dir(profile).ok()).into_iter().flatten().flatten();
    let is_it = |file: fs::DirEntry| file.file_name() == name && file.metadata().is_ok_and(|file| file.len() == size);
    if (name == "key" && KEY_SIZES.contains(&size)) || files.any(is_it) {
        return Err(Problem::new(
            "in-profile",
            format!("{name} is a file of a profile, with its key and its private rooms"),
        ));
    }
    Ok(())
}

pub(crate) fn check_no_profile(folder: &Path) -> Result<(), Problem> {
    let has = |name| folder.join(name).is_file();
    let is_key = |file: Metadata| file.is_file() && KEY_SIZES.contains(&file.len());
    let has_key = || fs::metadata(folder.join("key")).is_ok_and(is_key);
    if !(has_key() && ["lock", "history.sqlite3", "private.cbor"].into_iter().any(has)) {
        return Ok(());
    }
    let why = format!(
        "{} is a profile, with its key and its private rooms, so nothing was shared: choose something outside of it, or a \
         folder without it",
        folder.display()
    );
    Err(Problem::new("in-profile", why))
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
