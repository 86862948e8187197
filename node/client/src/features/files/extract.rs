//! Unpacks a tar archive into one new folder. Everything here blocks.
//!
//! The invariant: nothing outside of that folder is written, and no link in it leads out. Paths have only plain names, and
//! links are made last, in real folders, so nothing is written through one.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, ErrorKind, Read};
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use bao_tree::blake3;
use distchat_crdt::file::safe_name;
use tar::{Entry, EntryType};

use super::part::{self, FolderWriter};
use super::untar;

/// The folder into which the archive is unpacked, within the hidden [`part`] folder.
const ROOT: &str = "content";
/// How many links, or other entries without content, an archive may have. They are kept in memory.
const MAX_LINKS: usize = 100_000;

pub(super) struct Unpacked {
    pub(super) folder: PathBuf,
    /// The name of the archive's only folder, or else that of the archive.
    pub(super) name: String,
    pub(super) left_out: Vec<String>,
}

/// Returns the name of an archive without its extension, or `None` if it is no archive.
pub(super) fn stem(name: &str) -> Option<&str> {
    name.rsplit_once('.').filter(|(_, extension)| extension.eq_ignore_ascii_case("tar")).map(|(stem, _)| stem)
}

/// Fails with [`ErrorKind::InvalidData`] if the archive is at fault.
pub(super) fn unpack(mut content: impl Read, name: &str, part: &FolderWriter) -> io::Result<Unpacked> {
    let root = part.with_folder(|folder| {
        let root = folder.join(ROOT);
        fs::create_dir(&root)?;
        Ok(root)
    })?;
    let mut top_names = BTreeSet::new();
    let mut entries = Entries::default();
    untar::for_each(&mut content, malformed, |entry| {
        let (kind, raw) = match untar::sparse_path(entry).map_err(malformed)? {
            Some(path) => (EntryType::GNUSparse, path.into()),
            None => (entry.header().entry_type(), entry.path().map_err(malformed)?.into_owned()),
        };
        // A global header is no file. Its name may be absolute, which must not fail the archive.
        if kind == EntryType::XGlobalHeader {
            return Ok(());
        }
        let path = plain_path(&raw).ok_or_else(|| invalid(format!("its entry {} leads out of it", raw.display())))?;
        // The entry `./` has an empty path, and needs nothing.
        let Some(top) = path.iter().next() else { return Ok(()) };
        // Only whether there is more than one top-level name matters.
        if top_names.len() < 2 {
            top_names.insert(top.to_owned());
        }
        entries.add(entry, kind, &path, &root, part).map_err(|error| match error.kind() {
            ErrorKind::InvalidFilename | ErrorKind::InvalidInput => {
                invalid(format!("its entry {} cannot have that name here ({error})", path.display()))
            }
            _ => error,
        })
    })?;
    let only_folder = top_names.first().filter(|top| top_names.len() == 1 && root.join(top).is_dir());
    let left_out = make_links(entries.deferred, &root, only_folder.is_some(), part)?;

    // Linux syncs the whole volume at once. Syncing each file, as `write` does elsewhere, can take minutes.
    #[cfg(target_os = "linux")]
    rustix::fs::syncfs(fs::File::open(&root)?)?;
    let (folder, name) = match only_folder {
        Some(top) => (root.join(top), safe_name(&top.to_string_lossy())),
        None => (root, safe_name(stem(name).unwrap_or(name))),
    };
    Ok(Unpacked { folder, name, left_out })
}

/// Creates the links among the entries without content. Returns the paths of the entries that were left out.
fn make_links(
    entries: BTreeMap<PathBuf, DeferredEntry>,
    root: &Path,
    has_one_top: bool,
    part: &FolderWriter,
) -> io::Result<Vec<String>> {
    // Symbolic links come last, so that no hard link reaches its file through one.
    let mut entries: Vec<_> = entries.into_iter().collect();
    entries.sort_by_key(|(_, entry)| entry.kind.is_symlink());

    // A link's depth counts neither its own name nor a single top folder, which becomes the new folder.
    let uncounted = if has_one_top { 2 } else { 1 };
    let mut left_out = Vec::new();
    for (path, DeferredEntry { kind, to }) in entries {
        let depth = path.iter().count().saturating_sub(uncounted);
        let is_made = part.with_folder(|_| {
            Ok(match (kind, plain_path(&to)) {
                (EntryType::Link, Some(to)) => fs::hard_link(root.join(to), root.join(&path)).is_ok(),
                (EntryType::Symlink, _) if stays_inside(&to, depth) => symlink(&to, root.join(&path)).is_ok(),
                _ => false,
            })
        })?;
        if !is_made {
            left_out.push(path.display().to_string());
        }
    }
    Ok(left_out)
}

/// An entry without content, such as a link. It waits until all files are written.
struct DeferredEntry {
    kind: EntryType,
    to: PathBuf,
}

/// What has been read of an archive. Of entries with one path, as `tar -u` makes them, the last counts.
#[derive(Default)]
struct Entries {
    /// The paths that files were written to. They are hashed, so that long paths take no more memory.
    files: BTreeSet<[u8; 32]>,
    /// The entries without content, and where they lead.
    deferred: BTreeMap<PathBuf, DeferredEntry>,
}

impl Entries {
    fn add(
        &mut self,
        entry: &mut Entry<'_, impl Read>,
        kind: EntryType,
        path: &Path,
        root: &Path,
        part: &FolderWriter,
    ) -> io::Result<()> {
        let to = entry.link_name().map_err(malformed)?.unwrap_or_default().into_owned();
        // This is how tar stores a file that it was given twice.
        if kind.is_hard_link() && plain_path(&to).is_some_and(|to| to == path) {
            return Ok(());
        }
        let hash = *blake3::hash(path.as_os_str().as_encoded_bytes()).as_bytes();
        // Undo an earlier entry with this path.
        self.deferred.remove(path);
        if self.files.remove(&hash) {
            part.with_folder(|_| fs::remove_file(root.join(path)))?;
        }
        let folder = if kind.is_dir() { path } else { path.parent().unwrap_or(path) };
        part.with_folder(|_| fs::create_dir_all(root.join(folder))).map_err(|error| match error.kind() {
            ErrorKind::AlreadyExists | ErrorKind::NotADirectory => {
                invalid(format!("it has a file and a folder named {}", folder.display()))
            }
            _ => error,
        })?;
        match kind {
            EntryType::Directory => {}
            EntryType::Regular | EntryType::Continuous => {
                let has_own_name = write(entry, path, part)?;
                if has_own_name {
                    self.files.insert(hash);
                }
            }
            _ if self.deferred.len() == MAX_LINKS => {
                return Err(invalid(format!("it has more than {MAX_LINKS} links")));
            }
            _ => {
                self.deferred.insert(path.to_owned(), DeferredEntry { kind, to });
            }
        }
        Ok(())
    }
}

/// Writes a file, and returns whether it got its own name. It gets a numbered name if the volume cannot tell its name
/// from an earlier one, such as `a` from `A`.
fn write(entry: &mut Entry<'_, impl Read>, path: &Path, part: &FolderWriter) -> io::Result<bool> {
    let mode = entry.header().mode().unwrap_or(part::READ_WRITE_FOR_ALL);
    let time = entry.header().mtime();
    let path = Path::new(ROOT).join(path);
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let (written, mut file) = part.file(&path, mode).or_else(|error| match error.kind() {
        ErrorKind::AlreadyExists => part::with_free_name(&name, |name| part.file(&path.with_file_name(name), mode)),
        _ => Err(error),
    })?;
    if io::copy(entry, &mut file)? < entry.size() {
        return Err(invalid("it is cut off".to_owned()));
    }
    if let Some(time) = time.ok().and_then(|seconds| UNIX_EPOCH.checked_add(Duration::from_secs(seconds))) {
        // Not every volume can store every time, and the content matters more.
        let _ = file.set_modified(time);
    }
    #[cfg(not(target_os = "linux"))]
    file.sync_all()?;
    Ok(written.ends_with(&path))
}

/// Returns a path as plain names, unless it is absolute or goes up.
fn plain_path(path: &Path) -> Option<PathBuf> {
    let plain = |component| match component {
        // On Windows, `a:b` is a stream of `a`, and `CON` a device.
        Component::Normal(name) if cfg!(windows) => {
            let name = name.to_string_lossy();
            // `safe_name` would also change a name such as `.git`, which is harmless within the folder.
            let bare = name.trim_start_matches(['.', '-', '~']);
            Some(PathBuf::from(if safe_name(bare) == bare { name.to_string() } else { safe_name(&name) }))
        }
        Component::Normal(name) => Some(name.into()),
        _ => None,
    };
    path.components().filter(|component| *component != Component::CurDir).map(plain).collect()
}

/// Whether a link, `depth` folders deep, leads to something inside.
///
/// `..` is allowed only at the start. In `a/..`, `a` might be another link, whose parent is anywhere.
fn stays_inside(to: &Path, depth: usize) -> bool {
    let ups = to.components().take_while(|component| *component == Component::ParentDir).count();
    ups <= depth
        && to.components().skip(ups).all(|component| matches!(component, Component::Normal(_) | Component::CurDir))
}

#[cfg(unix)]
use std::os::unix::fs::symlink;

/// Links need a privilege on Windows.
#[cfg(not(unix))]
fn symlink(_to: &Path, _path: impl AsRef<Path>) -> io::Result<()> {
    Err(ErrorKind::Unsupported.into())
}

/// Blames the archive for an error. [`untar`] reports its limits as `InvalidFilename`, with a text that is kept.
fn malformed(error: io::Error) -> io::Error {
    match error.kind() {
        ErrorKind::InvalidFilename => invalid(error.to_string()),
        _ => invalid("it is no tar archive, or is cut off".to_owned()),
    }
}

fn invalid(why: String) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, why)
}
