//! The GPS position in a photo or a video: whether there is one, and the same bytes without it.
//!
//! A position is overwritten where it stands. The length and every offset stay, and with them the pixels, the
//! orientation, and whatever a phone has appended. What cannot be checked or overwritten is reported.
//!
//! No Exif library is used, because those load the whole file, and move its parts when they write it.

mod embedded;
mod exif;
mod format;
mod jpeg;
mod png;
#[cfg(test)]
mod tests;
mod video;
mod xmp;

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

use self::format::Format;

/// How many bytes are in view from the start of any metadata, unless the file ends earlier.
const WINDOW: usize = 1 << 20;
/// How many blocks of metadata are parsed in a file. Each may take as long as a whole window.
const MAX_BLOCKS: usize = 256;

/// What is known about a file's position.
#[derive(Clone, Copy, Debug, Default)]
pub struct Findings {
    /// The file has a position that the filter removes.
    pub(crate) has_position: bool,
    /// The file may have a position that the filter leaves.
    pub is_unchecked: bool,
    /// How many blocks of metadata were found so far.
    blocks: usize,
}

impl Findings {
    /// Counts a block of metadata, and returns whether to parse it.
    fn admit_block(&mut self) -> bool {
        self.blocks += 1;
        self.is_unchecked |= self.blocks > MAX_BLOCKS;
        self.blocks <= MAX_BLOCKS
    }
}

/// Returns the warning for files that are [`Findings::is_unchecked`].
pub fn unchecked_warning(names: &str) -> String {
    format!("{names} may have a GPS position that cannot be removed")
}

/// Looks at a file, without reading the frames of a video. A folder or a pipe is not read. Blocks.
pub fn inspect(path: &Path) -> io::Result<Findings> {
    let metadata = fs::metadata(path)?;
    let mut filter = PositionFilter::default();
    if !metadata.is_file() {
        return Ok(filter.findings);
    }
    let mut file = File::open(path)?;
    let mut part = Vec::new();
    let mut length = format::SNIFF_LENGTH;
    // Seek over the bytes that the filter would skip. A skip that is as long as the file ends the search.
    while filter.skip < metadata.len() {
        file.seek(SeekFrom::Current(filter.skip.cast_signed()))?;
        filter.skip = 0;
        let read = (&file).take(length as u64).read_to_end(&mut part)?;
        if read == 0 {
            break;
        }
        filter.push(&part);
        part.clear();
        length = WINDOW;
    }
    filter.finish();
    Ok(filter.findings)
}

/// Removes the position from a file that arrives in parts. Anything else passes as it is.
#[derive(Default)]
pub struct PositionFilter {
    /// Held back, because metadata that begins here may not be complete.
    held: Vec<u8>,
    /// How many bytes from the start of `held` need no look.
    skip: u64,
    format: Option<Format>,
    findings: Findings,
}

impl PositionFilter {
    /// Takes the next bytes, and returns those that are ready.
    pub fn push(&mut self, bytes: &[u8]) -> Vec<u8> {
        self.held.extend_from_slice(bytes);
        match self.held.len() {
            ..format::SNIFF_LENGTH => Vec::new(),
            // Too little to search yet. Only bytes that need no look pass.
            length if length < 2 * WINDOW => self.release(0),
            // Keep one window back, so that metadata which begins before it is in view.
            length => self.release(length - WINDOW),
        }
    }

    /// Ends the file, and returns the bytes that were held back.
    pub fn finish(&mut self) -> Vec<u8> {
        self.release(self.held.len())
    }

    pub fn findings(&self) -> Findings {
        self.findings
    }

    /// Clears the metadata that begins before `end`, and returns the bytes that are done.
    fn release(&mut self, end: usize) -> Vec<u8> {
        let format = self.format.get_or_insert_with(|| {
            let (format, header) = Format::of(&self.held, &mut self.findings);
            self.skip = header;
            format
        });
        while let Some(at) = usize::try_from(self.skip).ok().filter(|at| *at < end) {
            let stepped = format.step(&mut self.held[at..], end - at, &mut self.findings);
            self.skip = self.skip.saturating_add(stepped);
        }
        let done = usize::try_from(self.skip).unwrap_or(usize::MAX).min(self.held.len());
        self.skip -= done as u64;
        if done == 0 {
            return Vec::new();
        }
        let rest = self.held.split_off(done);
        std::mem::replace(&mut self.held, rest)
    }
}

fn find(bytes: &[u8], wanted: &[u8]) -> Option<usize> {
    bytes.windows(wanted.len()).position(|window| window == wanted)
}

fn big_endian(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

fn crc32(bytes: &[u8]) -> u32 {
    let mut crc = flate2::Crc::new();
    crc.update(bytes);
    crc.sum()
}
