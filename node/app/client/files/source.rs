//! What is shared: a file, a folder as one archive, or stdin. Everything here blocks.

use std::fs::{self, File, Metadata};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use crate::client::rpc::Problem;

#[derive(Clone, Debug)]
pub(crate) struct Source {
    pub(crate) name: String,
    /// `None` for stdin, a pipe or a disk. For a folder it is an estimate.
    pub(crate) size: Option<u64>,
    /// `None` for stdin.
    path: Option<PathBuf>,
}

impl Source {
    pub(crate) fn stdin(name: String) -> Self {
        Self { name, size: None, path: None }
    }

    pub(crate) fn at(path: PathBuf) -> Result<Self, Problem> {
        let metadata = fs::metadata(&path).map_err(unreadable(&path))?;
        #[cfg(unix)]
        if std::os::unix::fs::FileTypeExt::is_char_device(&metadata.file_type()) {
            return Err(Problem::new("unreadable", format!("{} is a device, which may never end", path.display())));
        }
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
        Ok(Self { name, size, path: Some(path) })
    }

    pub(crate) fn named(self, name: String) -> Self {
        Self { name, ..self }
    }

    pub(super) fn write_to(&self, to: &mut impl Write) -> Result<(), Problem> {
        let Some(path) = &self.path else {
            return io::copy(&mut io::stdin().lock(), to).map(drop).map_err(unreadable("stdin".as_ref()));
        };
        let before = fs::metadata(path).map_err(unreadable(path))?;
        if !before.is_dir() {
            File::open(path).and_then(|mut file| io::copy(&mut file, to)).map_err(unreadable(path))?;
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
            let appended = archive.append_path_with_name(entry, name).map_err(unreadable(entry));
            check_unchanged(entry, before).and(appended)
        })?;
        archive.finish().map_err(unreadable(path))
    }
}

/// Visits the files, folders and links below a folder, by name. Sockets, pipes and devices have no content to share.
fn walk(folder: &Path, visit: &mut impl FnMut(&Path, &Metadata) -> Result<(), Problem>) -> Result<(), Problem> {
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
