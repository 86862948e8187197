//! The GPS directory of Exif, which is a TIFF structure.
//!
//! A *directory* is a count of two bytes, that many entries, and the offset of the next directory in four bytes. The first
//! directory describes the image, and the second its thumbnail. Each may have an entry that points to a GPS directory.

use std::ops::Range;

/// The tag that points to the GPS directory.
const GPS_TAG: usize = 0x8825;
/// Latitude and longitude, of the camera and of what it shows.
const COORDINATE_TAGS: [usize; 4] = [0x02, 0x04, 0x14, 0x16];
/// Twice the number of GPS tags that exist.
const MAX_TAGS: usize = 64;
/// More bytes than any GPS value has. A damaged count must not erase the pixels after it.
const MAX_VALUE: usize = 512;
/// The lengths of TIFF's two integer types. A directory's count, a tag and a type are short, and an offset is long.
const SHORT: usize = 2;
const LONG: usize = 4;
/// The length of a directory's entry: tag, type, count, and the value or its offset.
const ENTRY_LENGTH: usize = 12;
/// Where these fields begin within an entry.
const TYPE_AT: usize = 2;
const COUNT_AT: usize = 4;
const VALUE_AT: usize = 8;
/// Where the header has the offset of the first directory.
const FIRST_DIRECTORY_AT: usize = 4;

struct Tiff<'a> {
    bytes: &'a mut [u8],
    is_big_endian: bool,
}

/// Removes the GPS directories that have a position. Returns whether there was one.
pub(super) fn clear(bytes: &mut [u8]) -> bool {
    let mut tiff = Tiff { is_big_endian: bytes.starts_with(b"MM"), bytes };
    let Some(image) = tiff.number(FIRST_DIRECTORY_AT, LONG) else { return false };
    let thumbnail_had_position = match tiff.next_directory(image) {
        Some(thumbnail) => tiff.remove_gps(thumbnail).is_some(),
        None => false,
    };
    let image_had_position = tiff.remove_gps(image).is_some();
    image_had_position || thumbnail_had_position
}

impl Tiff<'_> {
    fn number(&self, at: usize, length: usize) -> Option<usize> {
        let end = at.checked_add(length)?;
        let bytes = self.bytes.get(at..end)?.iter();
        let append = |number: usize, byte: &u8| number << 8 | usize::from(*byte);
        Some(if self.is_big_endian { bytes.fold(0, append) } else { bytes.rev().fold(0, append) })
    }

    fn next_directory(&self, directory: usize) -> Option<usize> {
        let count = self.number(directory, SHORT)?;
        let next = self.number(directory + SHORT + count * ENTRY_LENGTH, LONG)?;
        // The last directory has a zero here.
        (next != 0).then_some(next)
    }

    /// Returns the offsets of a directory's entries, as far as they are there.
    fn entries(&self, directory: usize) -> Option<Vec<usize>> {
        let entries = (0..self.number(directory, SHORT)?).map(|index| directory + SHORT + index * ENTRY_LENGTH);
        Some(entries.take_while(|entry| entry + ENTRY_LENGTH <= self.bytes.len()).collect())
    }

    /// Returns where an entry's value stands.
    fn value(&self, entry: usize) -> Option<Range<usize>> {
        // The size of one value, by the number of its TIFF type.
        let unit = match self.number(entry + TYPE_AT, SHORT)? {
            // SHORT, SSHORT.
            3 | 8 => 2,
            // LONG, SLONG, FLOAT.
            4 | 9 | 11 => 4,
            // RATIONAL, SRATIONAL, DOUBLE.
            5 | 10 | 12 => 8,
            _ => 1,
        };
        let length = self.number(entry + COUNT_AT, LONG)?.saturating_mul(unit).min(MAX_VALUE);
        // A value of up to four bytes is in the entry itself. For a longer one, the entry has its offset.
        let start = if length <= 4 { entry + VALUE_AT } else { self.number(entry + VALUE_AT, LONG)? };
        (start < self.bytes.len()).then(|| start..start.saturating_add(length).min(self.bytes.len()))
    }

    /// Whether an entry is a coordinate that is set. Cameras without a fix write the entries all the same, with numerators of zero.
    fn is_coordinate(&self, entry: usize) -> bool {
        // A fraction is a numerator and a denominator of four bytes each.
        let is_set = |value: Range<usize>| {
            self.bytes[value].chunks(8).flat_map(|fraction| fraction.iter().take(4)).any(|&byte| byte != 0)
        };
        self.number(entry, SHORT).is_some_and(|tag| COORDINATE_TAGS.contains(&tag))
            && self.value(entry).is_some_and(is_set)
    }

    /// Erases the GPS directory to which `directory` points, and the pointer. Returns `None` if there is no position.
    fn remove_gps(&mut self, directory: usize) -> Option<()> {
        let entries = self.entries(directory)?;
        let pointer = *entries.iter().find(|&&entry| self.number(entry, SHORT) == Some(GPS_TAG))?;
        let gps_offset = self.number(pointer + VALUE_AT, LONG)?;
        let mut gps_entries = self.entries(gps_offset)?;
        gps_entries.truncate(MAX_TAGS);
        if !gps_entries.iter().any(|&entry| self.is_coordinate(entry)) {
            return None;
        }

        let values: Vec<_> = gps_entries.iter().filter_map(|&entry| self.value(entry)).collect();
        let gps_directory = gps_offset..gps_entries.last()? + ENTRY_LENGTH;
        self.bytes[gps_directory].fill(0);
        for value in values {
            self.bytes[value].fill(0);
        }

        // Remove the pointer: the later entries, and the offset of the next directory, move up.
        let end = self.bytes.len().min(entries.last()? + ENTRY_LENGTH + LONG);
        self.bytes.copy_within(pointer + ENTRY_LENGTH..end, pointer);
        self.bytes[end - ENTRY_LENGTH..end].fill(0);
        let count = u16::try_from(entries.len() - 1).ok()?;
        let count = if self.is_big_endian { count.to_be_bytes() } else { count.to_le_bytes() };
        self.bytes[directory..directory + SHORT].copy_from_slice(&count);
        Some(())
    }
}
