//! What `distchat share` does about the GPS position of a JPEG.

use std::fs::File;
use std::io;
use std::path::Path;

use tempfile::{NamedTempFile, TempPath};

use crate::client::files::source::Source;
use crate::client::rpc::Problem;
use crate::photo::{copy_without_position, has_position};

/// A source, and what its user must know of it.
pub(super) struct Checked {
    pub(super) source: Source,
    pub(super) warning: Option<String>,
    /// The copy without the position, which is deleted when this is dropped.
    _copy: Option<TempPath>,
}

/// Removes the position from the file at `path`, or from stdin, or else warns of it. Blocks.
pub(super) fn check(source: Source, path: Option<&Path>, removes: bool) -> Result<Checked, Problem> {
    let name = source.name.clone();
    let unreadable = |error: io::Error| Problem::new("unreadable", format!("{name} cannot be read: {error}"));
    if removes && path.is_some_and(Path::is_dir) {
        return Err(Problem::new("usage", "--remove-position does not look into a folder: name its files"));
    }
    let found = path.map_or(Ok(false), has_position).map_err(unreadable)?;
    // A pipe can be read only once, so it is copied in any case.
    if !removes || !found && path.is_some_and(Path::is_file) {
        let hint = "which tells where it was taken; --remove-position shares a photo without it";
        return Ok(Checked {
            source,
            warning: found.then(|| format!("{name} has a GPS position, {hint}")),
            _copy: None,
        });
    }
    let copy = copy(path).map_err(|error| {
        Problem::new("unreadable", format!("{name} cannot be copied to the folder for temporary files: {error}"))
    })?;
    Ok(Checked { source: Source::at(copy.to_path_buf())?.named(name), warning: None, _copy: Some(copy) })
}

fn copy(path: Option<&Path>) -> io::Result<TempPath> {
    let mut copy = NamedTempFile::new()?;
    match path {
        Some(path) => copy_without_position(File::open(path)?, &mut copy)?,
        None => copy_without_position(io::stdin().lock(), &mut copy)?,
    };
    Ok(copy.into_temp_path())
}
