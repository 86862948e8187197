//! A file beside the database that only holds space. On a full disk, SQLite needs that space even to delete a row.

use std::{
    fs::OpenOptions,
    io::{self, Read},
    path::Path,
};

use crate::util::{durable, private};

/// Twice the usual limit of the write-ahead log.
pub(super) const BYTES: u64 = 8 << 20;
const EXTENSION: &str = "ballast";

/// Creates or completes the file. Blocks.
pub(super) fn hold(database: &Path) -> io::Result<()> {
    let mut file = private::open(OpenOptions::new().append(true).create(true), &database.with_extension(EXTENSION))?;
    let missing = BYTES.saturating_sub(file.metadata()?.len());
    io::copy(&mut io::repeat(0).take(missing), &mut file)?;
    Ok(())
}

/// Blocks.
pub(super) fn release(database: &Path) -> io::Result<()> {
    durable::remove(&database.with_extension(EXTENSION))
}
