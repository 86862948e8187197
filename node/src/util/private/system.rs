//! The checks on Unix, where owners and permissions say who can do what.

use std::{
    collections::VecDeque,
    ffi::OsString,
    fs::{self, Metadata, OpenOptions, Permissions},
    io,
    os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt, PermissionsExt},
    path::{Component, Path, PathBuf},
};

use rustix::{fs::OFlags, process::geteuid};

use super::{Refused, Unsafe};

/// How many symbolic links may be on the way, as with the kernel.
const MAX_LINKS: usize = 40;
/// The number of the user root, and of its group.
const ROOT: u32 = 0;
const GROUP_AND_OTHERS: u32 = 0o077;
const GROUP_WRITES: u32 = 0o020;
const EVERYBODY_WRITES: u32 = 0o002;
/// In a directory with this bit, such as `/tmp`, users cannot move or delete each other's files.
const STICKY: u32 = 0o1000;

fn refuse<T>(path: &Path, why: impl Into<String>) -> Result<T, Refused> {
    Err(Refused::Unsafe(Unsafe { path: path.to_owned(), why: why.into() }))
}

fn lstat(path: &Path) -> Result<Metadata, Refused> {
    fs::symlink_metadata(path).map_err(|error| Refused::Io(path.to_owned(), error))
}

/// This user.
fn own_uid() -> u32 {
    geteuid().as_raw()
}

/// Whether this belongs to the directory's user or to root.
fn is_trusted(metadata: &Metadata, user: u32) -> bool {
    metadata.uid() == user || metadata.uid() == ROOT
}

/// Checks that no other user can make the path to the directory lead elsewhere. May return a warning for the user.
pub(super) fn check_path(dir: &Path) -> Result<Option<String>, Refused> {
    check_path_of(dir, own_uid())
}

fn check_path_of(dir: &Path, user: u32) -> Result<Option<String>, Refused> {
    let resolved = resolve(dir, user)?;
    let metadata = lstat(&resolved)?;
    if !metadata.is_dir() {
        return refuse(&resolved, "it is not a directory");
    }
    if metadata.uid() != user {
        return refuse(&resolved, "it belongs to another user");
    }

    let Some(parent) = resolved.parent() else { return Ok(None) };
    check_parent(parent, user)?;
    let Some(group) = writing_group(&lstat(parent)?) else { return Ok(None) };
    let parent = parent.display();
    Ok(Some(format!(
        "members of the group {group} can replace files in {parent}: if you are not its only member, run \
         `chmod g-w {parent}`"
    )))
}

/// Follows the path as the kernel does, and checks each directory and symbolic link on it. Returns where it leads.
fn resolve(dir: &Path, user: u32) -> Result<PathBuf, Refused> {
    let absolute = std::path::absolute(dir).map_err(|error| Refused::Io(dir.to_owned(), error))?;
    let mut remaining: VecDeque<OsString> = parts(&absolute);
    let mut resolved = PathBuf::from("/");
    let mut links = 0;
    while let Some(part) = remaining.pop_front() {
        if part == ".." {
            resolved.pop();
            continue;
        }
        let next = resolved.join(&part);
        let metadata = lstat(&next)?;
        if metadata.is_symlink() {
            links += 1;
            if links > MAX_LINKS {
                return Err(Refused::Io(dir.to_owned(), io::Error::from(rustix::io::Errno::LOOP)));
            }
            if !is_trusted(&metadata, user) {
                return refuse(&next, "it is a symbolic link that another user created");
            }
            check_parent(&resolved, user)?;
            let target = fs::read_link(&next).map_err(|error| Refused::Io(next.clone(), error))?;
            if target.is_absolute() {
                resolved = PathBuf::from("/");
            }
            let mut expanded = parts(&target);
            expanded.append(&mut remaining);
            remaining = expanded;
            continue;
        }
        check_not_world_writable(&resolved)?;
        resolved = next;
    }
    Ok(resolved)
}

/// The group that can write to a directory. Root's group, and the one with this user's number, usually have one member,
/// and do not count.
fn writing_group(metadata: &Metadata) -> Option<u32> {
    let sticky = metadata.mode() & STICKY != 0;
    let writes = metadata.mode() & GROUP_WRITES != 0 && !sticky;
    let group = metadata.gid();
    let is_shared = group != ROOT && group != own_uid();
    if writes && is_shared { Some(group) } else { None }
}

fn parts(path: &Path) -> VecDeque<OsString> {
    let name = |part: Component<'_>| match part {
        Component::Normal(_) | Component::ParentDir => Some(part.as_os_str().to_owned()),
        _ => None,
    };
    path.components().filter_map(name).collect()
}

/// Fails if anybody but the user and root could replace the entries of this directory.
fn check_parent(dir: &Path, user: u32) -> Result<(), Refused> {
    if !is_trusted(&lstat(dir)?, user) {
        return refuse(dir, "it belongs to another user, who could replace anything in it");
    }
    check_not_world_writable(dir)
}

fn check_not_world_writable(dir: &Path) -> Result<(), Refused> {
    let mode = lstat(dir)?.mode();
    let is_sticky = mode & STICKY != 0;
    if mode & EVERYBODY_WRITES != 0 && !is_sticky {
        return refuse(dir, "everybody can write to it; fix that with `chmod o-w`");
    }
    Ok(())
}

/// Takes others' permissions away; returns whether they had any.
pub(super) fn make_private(path: &Path, mode: u32) -> io::Result<bool> {
    let was_open = fs::metadata(path)?.mode() & GROUP_AND_OTHERS != 0;
    if was_open {
        fs::set_permissions(path, Permissions::from_mode(mode))?;
    }
    Ok(was_open)
}

/// Whether there is a directory to which only its user and root can write, and whose path and entries pass the checks.
pub(super) fn is_tamper_proof(dir: &Path) -> bool {
    let Ok(metadata) = fs::metadata(dir) else { return false };
    let user = if own_uid() == ROOT { metadata.uid() } else { own_uid() };
    metadata.mode() & (GROUP_WRITES | EVERYBODY_WRITES) == 0
        && check_path_of(dir, user).is_ok()
        && checked_entries(dir, user).is_ok()
}

/// Looks at what is in the directory, and takes others' permissions away from its files.
pub(super) fn secure_entries(dir: &Path) -> Result<Vec<String>, Refused> {
    let mut corrected = Vec::new();
    for (path, metadata) in checked_entries(dir, own_uid())? {
        if metadata.is_file() && metadata.uid() == own_uid() {
            match make_private(&path, metadata.mode() & 0o700) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Ok(true) => corrected.push(path),
                Ok(false) => {}
                Err(error) => return Err(Refused::Io(path, error)),
            }
        }
    }
    corrected.sort();
    Ok(corrected
        .iter()
        .map(|path| format!("other users had access to {}: it is now private", path.display()))
        .collect())
}

/// Lists the directory. Fails if an entry belongs to neither its user nor root, or leads elsewhere.
fn checked_entries(dir: &Path, user: u32) -> Result<Vec<(PathBuf, Metadata)>, Refused> {
    let failed = |error| Refused::Io(dir.to_owned(), error);
    let mut contents = Vec::new();
    for entry in fs::read_dir(dir).map_err(failed)? {
        let path = entry.map_err(failed)?.path();
        let metadata = match lstat(&path) {
            // Another program of this user may just have removed it.
            Err(Refused::Io(_, error)) if error.kind() == io::ErrorKind::NotFound => continue,
            looked => looked?,
        };
        let kind = metadata.file_type();
        if kind.is_symlink() {
            let what = "it is a symbolic link: replace it with the file itself, or make the whole directory a link";
            return refuse(&path, what);
        }
        if !is_trusted(&metadata, user) {
            return refuse(&path, "it belongs to another user: move it away");
        }
        if kind.is_fifo() || kind.is_block_device() || kind.is_char_device() {
            return refuse(&path, "it is not a regular file: move it away");
        }
        contents.push((path, metadata));
    }
    Ok(contents)
}

/// New files are for their owner only. Opening fails if the file is a symbolic link, and does not block on a pipe.
pub(super) fn restrict(options: &mut OpenOptions) {
    options.mode(0o600).custom_flags((OFlags::NOFOLLOW | OFlags::NONBLOCK).bits().cast_signed());
}
