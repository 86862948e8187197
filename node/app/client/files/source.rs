//! What is shared: a file, a folder as one archive, or stdin. Everything here blocks.
//!
//! Nothing of a profile is ever shared: it has a key, secrets, and the archive itself while that grows. A profile is known by
//! its files, so this holds for all of them, wherever they are and whichever process uses them.

use std::collections::VecDeque;
use std::fs::{self, File, Metadata};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use crate::client::rpc::Problem;
use crate::photo::{self, PositionFilter};

/// How many bytes of a photo are filtered at once.
const PART: u64 = 256 << 10;
/// A key is 64 digits, and perhaps the end of a line.
const KEY_SIZES: std::ops::RangeInclusive<u64> = 64..=66;

#[derive(Clone, Debug)]
pub(crate) struct Source {
    pub(crate) name: String,
    /// `None` for stdin, a pipe or a disk. For a folder it is an estimate.
    pub(crate) size: Option<u64>,
    /// `None` for stdin.
    path: Option<PathBuf>,
    without_position: bool,
}

/// What a source has in it.
#[derive(Debug, Default)]
pub(crate) struct Contents {
    /// The paths within a folder.
    pub(super) files: Vec<String>,
    pub(super) size: u64,
    /// How many photos have a GPS position.
    pub(crate) with_position: usize,
}

impl Source {
    pub(crate) fn stdin(name: String) -> Self {
        Self { name, size: None, path: None, without_position: false }
    }

    pub(crate) fn at(path: PathBuf) -> Result<Self, Problem> {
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
        let mut name = named.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let mut size = metadata.is_file().then_some(metadata.len());
        if metadata.is_dir() {
            name.push_str(".tar");
            let size = size.insert(0);
            walk(&path, &mut |_, entry| {
                *size += 512 + if entry.is_file() { entry.len().next_multiple_of(512) } else { 0 };
                Ok(())
            })?;
        }
        Ok(Self { name, size, path: Some(path), without_position: false })
    }

    pub(crate) fn named(self, name: String) -> Self {
        Self { name, ..self }
    }

    /// Sets whether photos lose their GPS position.
    pub(crate) fn without_position(self, without_position: bool) -> Self {
        Self { without_position, ..self }
    }

    pub(crate) fn contents(&self) -> Result<Contents, Problem> {
        let mut contents = Contents::default();
        let Some(path) = &self.path else { return Ok(contents) };
        let mut count = |entry: &Path, metadata: &Metadata| {
            if metadata.is_file() {
                contents.files.push(entry.strip_prefix(path).unwrap_or(entry).display().to_string());
                contents.size += metadata.len();
                contents.with_position += usize::from(photo::has_position(entry).map_err(unreadable(entry))?);
            }
            Ok(())
        };
        let metadata = fs::metadata(path).map_err(unreadable(path))?;
        if metadata.is_dir() { walk(path, &mut count) } else { count(path, &metadata) }?;
        Ok(contents)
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
        walk(path, &mut |entry, before| {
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

fn check_no_profile(folder: &Path) -> Result<(), Problem> {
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

/// Visits the files, folders and links below a folder, by name. Sockets, pipes and devices have no content to share.
fn walk(folder: &Path, visit: &mut impl FnMut(&Path, &Metadata) -> Result<(), Problem>) -> Result<(), Problem> {
    check_no_profile(folder)?;
    let paths = fs::read_dir(folder).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let mut paths: Vec<PathBuf> = paths.map_err(unreadable(folder))?;
    paths.sort();
    for path in paths {
        let metadata = fs::symlink_metadata(&path).map_err(unreadable(&path))?;
        if metadata.is_file() || metadata.is_dir() || metadata.is_symlink() {
            visit(&path, &metadata)?;
        }
        if metadata.is_dir() {
            walk(&path, visit)?;
        }
    }
    Ok(())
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

fn unreadable(path: &Path) -> impl FnOnce(io::Error) -> Problem + '_ {
    move |error| Problem::new("unreadable", format!("{} cannot be read: {error}", path.display()))
}
