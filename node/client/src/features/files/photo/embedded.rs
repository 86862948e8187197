//! Finds Exif, XMP and the location boxes of videos by their own signatures, whatever container they are in.
//!
//! Pixels may have a short signature by chance. So nothing is overwritten unless it also parses as a position.

use super::{Findings, WINDOW, exif, find, video, xmp};

/// Clears the metadata that begins before `end`. Returns where the search goes on.
pub(super) fn scan(bytes: &mut [u8], end: usize, findings: &mut Findings) -> usize {
    let mut at = 0;
    while at < end {
        at += match &mut bytes[at..] {
            // A TIFF header in either byte order, with its first directory within 1 MiB.
            rest @ ([b'I', b'I', b'*', 0, _, _, 0..16, 0, ..] | [b'M', b'M', 0, b'*', 0, 0..16, ..]) => {
                let is_admitted = findings.admit_block();
                if is_admitted {
                    findings.has_position |= exif::clear(in_view(rest));
                }
                // Go on at the next byte, since a thumbnail within this Exif may have Exif, too.
                1
            }
            rest @ [b'<', b'r', b'd', b'f', b':', b'R', b'D', b'F', ..] => clear_xmp(rest, findings),
            // Perhaps a box of a video: a length below 16 MiB, and the first letter of a type.
            rest @ [0, _, _, _, b'A'..=u8::MAX, ..] => video::clear_box(rest, findings),
            _ => 1,
        };
    }
    at
}

/// Clears the XMP with which the bytes begin. Returns where the search goes on.
fn clear_xmp(bytes: &mut [u8], findings: &mut Findings) -> usize {
    let is_admitted = findings.admit_block();
    if !is_admitted {
        return 1;
    }
    let Some(length) = find(in_view(bytes), b"</rdf:RDF") else {
        findings.is_unchecked = true;
        return 1;
    };
    findings.has_position |= xmp::clear(&mut bytes[..length]);
    length
}

/// Returns the first [`WINDOW`] bytes. More may be in memory, but the result must not depend on how the file was cut
/// into parts.
fn in_view(bytes: &mut [u8]) -> &mut [u8] {
    let length = bytes.len().min(WINDOW);
    &mut bytes[..length]
}
