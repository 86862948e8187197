//! The GPS position in a JPEG: whether there is one, and the same bytes without it.
//!
//! A position is overwritten where it stands. The length and every offset stay, and with them the pixels, the
//! orientation, and whatever a phone has appended. Metadata is found by its signature anywhere in the file, so that of
//! appended images and videos is covered whichever way a maker frames them. Compressed pixels cannot contain a marker.
//!
//! Exif libraries load the whole file, and move its parts when they write it.

mod exif;
#[cfg(test)]
mod tests;
mod xmp;

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::Path;

const JPEG: &[u8] = &[0xff, 0xd8, 0xff];
/// The longest segment, with its marker.
const SEGMENT: usize = 2 + u16::MAX as usize;

/// Tells whether a path leads to a JPEG with a position. A folder or a pipe is not read. Blocks.
pub(crate) fn has_position(path: &Path) -> io::Result<bool> {
    if !fs::metadata(path)?.is_file() {
        return Ok(false);
    }
    let (mut file, mut start) = (File::open(path)?, Vec::new());
    (&mut file).take(JPEG.len() as u64).read_to_end(&mut start)?;
    Ok(start == JPEG && copy_without_position(JPEG.chain(file), &mut io::sink())?)
}

/// Copies a JPEG without its position, and anything else as it is. Returns whether there was a position. Blocks.
pub(crate) fn copy_without_position(mut from: impl Read, to: &mut impl Write) -> io::Result<bool> {
    let (mut filter, mut part) = (PositionFilter::default(), Vec::new());
    while from.by_ref().take(4 * SEGMENT as u64).read_to_end(&mut part)? > 0 {
        to.write_all(&filter.push(&part))?;
        part.clear();
    }
    to.write_all(&filter.finish())?;
    Ok(filter.found)
}

/// Removes the position from a JPEG that arrives in parts. Anything else passes as it is.
#[derive(Default)]
pub(crate) struct PositionFilter {
    /// Held back, because a segment that begins here may not be complete.
    held: Vec<u8>,
    is_jpeg: Option<bool>,
    found: bool,
}

impl PositionFilter {
    /// Takes the next bytes, and returns those that are ready.
    pub(crate) fn push(&mut self, bytes: &[u8]) -> Vec<u8> {
        self.held.extend_from_slice(bytes);
        if self.held.len() < 2 * SEGMENT { Vec::new() } else { self.release(self.held.len() - SEGMENT) }
    }

    /// Returns the rest.
    pub(crate) fn finish(&mut self) -> Vec<u8> {
        self.release(self.held.len())
    }

    fn release(&mut self, mut end: usize) -> Vec<u8> {
        if *self.is_jpeg.get_or_insert_with(|| self.held.starts_with(JPEG)) {
            end = scan(&mut self.held, end, true, &mut self.found);
        }
        let rest = self.held.split_off(end);
        std::mem::replace(&mut self.held, rest)
    }
}

/// Clears the metadata that begins before `end`. Returns where the search goes on.
fn scan(bytes: &mut [u8], end: usize, with_thumbnails: bool, found: &mut bool) -> usize {
    let mut at = 0;
    while at < end {
        at += match &mut bytes[at..] {
            [0xff, 0xe1, high, low, rest @ ..] if rest.starts_with(exif::SIGNATURE) || xmp::begins(rest) => {
                let length = usize::from(u16::from_be_bytes([*high, *low])).saturating_sub(2).min(rest.len());
                let body = &mut rest[..length];
                *found |= match body.strip_prefix(exif::SIGNATURE) {
                    Some(_) => exif::clear(&mut body[exif::SIGNATURE.len()..]).is_some(),
                    None => xmp::clear(body),
                };
                if with_thumbnails {
                    scan(body, length, false, found);
                }
                4 + length
            }
            // The location box of a motion photo's video. It becomes a box that players skip.
            location @ [0, 0, 0, 13..=u8::MAX, 0xa9, b'x', b'y', b'z', 0, _, _, _, b'+' | b'-', ..] => {
                let length = usize::from(location[3]).min(location.len());
                location[4..8].copy_from_slice(b"free");
                location[8..length].fill(0);
                *found = true;
                length
            }
            _ => 1,
        };
    }
    at
}
