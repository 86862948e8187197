//! The checks on systems other than Unix, where a directory inherits permissions that suit a user's own files.

use std::{fs::OpenOptions, io, path::Path};

use super::{Refused, Unsafe};

pub(super) fn check_path(dir: &Path) -> Result<Option<String>, Refused> {
    if dir.is_dir() {
        return Ok(None);
    }
    Err(Refused::Unsafe(Unsafe { path: dir.to_owned(), why: "it is not a directory".to_owned() }))
}

pub(super) fn make_private(_: &Path, _: u32) -> io::Result<bool> {
    Ok(false)
}

pub(super) fn secure_entries(_: &Path) -> Result<Vec<String>, Refused> {
    Ok(Vec::new())
}

pub(super) fn is_tamper_proof(dir: &Path) -> bool {
    dir.is_dir()
}

pub(super) fn restrict(_: &mut OpenOptions) {}
