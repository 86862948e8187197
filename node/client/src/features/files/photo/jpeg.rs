//! JPEG. Its segments are found by their signatures anywhere in the file, so that appended images and videos are covered
//! whichever way a maker frames them. Compressed pixels cannot contain a marker.

use super::{Findings, exif, video, xmp};

pub(super) const SIGNATURE: &[u8] = &[0xff, 0xd8, 0xff];
/// The marker and the length take two bytes each.
const SEGMENT_HEADER: usize = 4;
/// One byte of padding follows.
const EXIF: &[u8] = b"Exif\0";

/// What is searched.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ScanLevel {
    File,
    /// The body of a segment, which may hold a thumbnail with segments of its own. The search goes no deeper than those.
    Segment,
}

/// Clears the metadata that begins before `end`. Returns where the search goes on.
pub(super) fn scan(bytes: &mut [u8], end: usize, level: ScanLevel, findings: &mut Findings) -> usize {
    let mut at = 0;
    while at < end {
        at += match &mut bytes[at..] {
            // An APP1 segment: the marker, and a length that includes its own two bytes.
            [0xff, 0xe1, high, low, rest @ ..] if rest.starts_with(EXIF) || xmp::begins(rest) => {
                let length = usize::from(u16::from_be_bytes([*high, *low])).saturating_sub(2).min(rest.len());
                let body = &mut rest[..length];
                findings.has_position |= match body.starts_with(EXIF) {
                    true => body.get_mut(EXIF.len() + 1..).is_some_and(exif::clear),
                    false => xmp::clear(body),
                };
                if level == ScanLevel::File {
                    scan(body, length, ScanLevel::Segment, findings);
                }
                SEGMENT_HEADER + length
            }
            // Perhaps a box of a video: a length below 16 MiB, and the first letter of a type.
            rest @ [0, _, _, _, b'A'..=u8::MAX, ..] => video::clear_box(rest, findings),
            _ => 1,
        };
    }
    at
}
