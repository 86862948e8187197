//! Reads the entries of a tar archive in bounded memory. Everything here blocks.
//!
//! The tar crate keeps all headers of an entry in memory, whatever length they claim.

use std::cell::Cell;
use std::io::{self, ErrorKind, Read};

use tar::{Archive, Entry};

/// How many bytes the headers of an entry may have. Extended attributes can be large.
const MAX_HEADERS: u64 = 8 << 20;
/// How many bytes a path may have, as on Linux.
const MAX_PATH: usize = 4096;

/// A stream that fails once its budget of bytes is used up.
pub struct Budgeted<'a> {
    stream: &'a mut dyn Read,
    budget: &'a Cell<u64>,
}

impl Read for Budgeted<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.stream.read(buffer)?;
        let too_long = || too_long(format!("an entry has a name or attributes of more than {} MiB", MAX_HEADERS >> 20));
        let left = self.budget.get().checked_sub(read as u64).ok_or_else(too_long)?;
        self.budget.set(left);
        Ok(read)
    }
}

/// Visits each entry. `unreadable` converts the archive's errors; those of the limits are [`ErrorKind::InvalidFilename`].
pub fn for_each<E>(
    stream: &mut dyn Read,
    unreadable: fn(io::Error) -> E,
    mut visit: impl FnMut(&mut Entry<'_, Budgeted<'_>>) -> Result<(), E>,
) -> Result<(), E> {
    let budget = Cell::new(MAX_HEADERS);
    for entry in Archive::new(Budgeted { stream, budget: &budget }).entries().map_err(unreadable)? {
        let mut entry = entry.map_err(unreadable)?;
        check_path(&entry.path_bytes()).map_err(unreadable)?;
        check_path(&entry.link_name_bytes().unwrap_or_default()).map_err(unreadable)?;
        // The new budget covers this entry's content and the next one's headers. For a sparse entry, `size` would also
        // count the holes, which are not in the stream.
        let header = entry.header();
        let stored = if header.entry_type().is_gnu_sparse() { header.entry_size() } else { Ok(entry.size()) };
        budget.set(stored.map_err(unreadable)?.saturating_add(MAX_HEADERS));
        visit(&mut entry)?;
    }
    Ok(())
}

/// Returns the real path of a sparse file in the pax format, as bsdtar writes it. The tar crate takes such an entry for
/// a regular file, with a made-up name and without its holes.
pub(super) fn sparse_path(entry: &mut Entry<'_, impl Read>) -> io::Result<Option<String>> {
    if !entry.header().entry_type().is_file() {
        return Ok(None);
    }
    let mut path = entry.path_bytes().into_owned();
    let mut is_sparse = false;
    let records = entry.pax_extensions()?.into_iter().flatten();
    for record in records.filter_map(Result::ok) {
        is_sparse |= record.key_bytes().starts_with(b"GNU.sparse.");
        if record.key_bytes() == b"GNU.sparse.name" {
            path = record.value_bytes().to_vec();
        }
    }
    check_path(&path)?;
    if !is_sparse {
        return Ok(None);
    }
    Ok(Some(String::from_utf8_lossy(&path).into_owned()))
}

fn check_path(path: &[u8]) -> io::Result<()> {
    if path.len() > MAX_PATH {
        Err(too_long(format!("an entry has a name of more than {MAX_PATH} bytes")))
    } else {
        Ok(())
    }
}

fn too_long(why: String) -> io::Error {
    io::Error::new(ErrorKind::InvalidFilename, why)
}
