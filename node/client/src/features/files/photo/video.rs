//! Videos, and the images that share their container. The frames of a video are skipped, so a track of positions among
//! them is only reported.
//!
//! MP4, QuickTime, HEIC and AVIF consist of nested *boxes*. Matroska (MKV, WebM) consists of *elements*: an id, a size, and data.

use super::format::REST;
use super::{Findings, WINDOW, big_endian, embedded, find};

/// The boxes in which cameras and dashcams keep positions in forms of their own.
const GPS_BOXES: [&[u8]; 7] = [b"gps ", b"gps0", b"GPS ", b"udat", b"NCDT", b"\xa9lat", b"\xa9xyz"];
/// The formats of the tracks in which action cameras and drones keep them. The last three are subtitles and photos.
const GPS_TRACKS: [&[u8]; 9] = [b"gpmd", b"camm", b"djmd", b"rtmd", b"marl", b"RVMI", b"tx3g", b"text", b"jpeg"];
const GARMIN_UUID_START: &[u8] = b"\x9b\x63\x0f\x8d";
/// A box begins with its length and its type, of four bytes each. The length includes both.
const BOX_HEADER: usize = 8;
const TYPE_AT: usize = 4;
/// How much of an `ftyp` box is searched for the brands of images.
const MAX_BRANDS_LENGTH: u64 = 256;
/// The length of the id of a cluster, or of the tags, in Matroska.
const ELEMENT_ID_LENGTH: usize = 4;

/// Walks through the top level of an ISO media file. Each box begins with its length and its type.
#[derive(Default)]
pub(super) struct Boxes {
    /// How much of the current box has yet to be searched.
    left: u64,
    /// An image keeps its Exif in `mdat`, among the pixels.
    is_image: bool,
}

impl Boxes {
    /// Clears the metadata of the current box that begins before `end`. Returns where the search goes on.
    pub(super) fn step(&mut self, bytes: &mut [u8], end: usize, findings: &mut Findings) -> u64 {
        let is_at_new_box = self.left == 0;
        if is_at_new_box {
            let length = match bytes.get(..TYPE_AT).map(big_endian) {
                // The length 1 means that the real one follows the type, in eight bytes.
                Some(1) => bytes.get(BOX_HEADER..BOX_HEADER + 8).map(big_endian),
                length => length,
            };
            // The length 0 means "up to the end of the file". An impossible length is treated alike.
            self.left = length.filter(|length| *length >= BOX_HEADER as u64).unwrap_or(REST);
            let start = &bytes[..bytes.len().min(self.left.min(MAX_BRANDS_LENGTH) as usize)];
            match start.get(TYPE_AT..BOX_HEADER) {
                Some(b"ftyp") => {
                    self.is_image |=
                        [b"mif1", b"msf1", b"heic", b"avif"].iter().any(|brand| find(start, *brand).is_some());
                }
                // Skip the frames of a video.
                Some(b"mdat") if !self.is_image => return std::mem::take(&mut self.left),
                // No box, but something that a camera has appended.
                Some(kind) if !kind.iter().all(|byte| matches!(byte, b' '..=b'~')) => findings.is_unchecked = true,
                _ => {}
            }
        }
        let searched = embedded::scan(bytes, self.left.min(end as u64) as usize, findings) as u64;
        let searched = searched.min(self.left);
        self.left -= searched;
        searched
    }
}

/// Clears the box with which the bytes begin, if it is a location. Returns where the search goes on.
pub(super) fn clear_box(bytes: &mut [u8], findings: &mut Findings) -> usize {
    // The length has four bytes. The first is zero in any box of interest.
    let Some((&mut [0, a, b, c, ref mut kind @ ..], rest)) = bytes.split_first_chunk_mut::<BOX_HEADER>() else {
        return 1;
    };
    let Some(length) = (big_endian(&[a, b, c]) as usize).checked_sub(BOX_HEADER) else { return 1 };
    // A location is short, so a long box is never overwritten.
    let is_short = length < 1024;
    let in_view = length.min(rest.len());
    let body = &mut rest[..in_view];
    match (&kind[..], &mut *body) {
        // The location boxes of Android and of 3GPP. They become a box that players skip.
        (b"\xa9xyz", [0, _, _, _, b'+' | b'-', ..]) | (b"loci", [0, 0, 0, 0, ..]) if is_short => {
            kind.copy_from_slice(b"free");
            body.fill(0);
        }
        // A text in Apple's list of values. Its key is elsewhere, so only its form shows that it is a position.
        (b"data", [0, 0, 0, 1, _, _, _, _, text @ ..]) if is_short && is_coordinates(text) => text.fill(0),
        (kind, body) => {
            findings.is_unchecked |= may_have_position(kind, body);
            return 1;
        }
    }
    findings.has_position = true;
    BOX_HEADER + in_view
}

fn may_have_position(kind: &[u8], body: &[u8]) -> bool {
    match kind {
        // A track's format follows the version, the number of descriptions, and the length of the first description.
        b"stsd" => body.get(12..16).is_some_and(|format| GPS_TRACKS.contains(&format)),
        b"keyd" => body.starts_with(b"mdtacom.apple.quicktime.location"),
        b"uuid" => body.starts_with(GARMIN_UUID_START),
        // A value of Apple's list follows, which `clear_box` examines when the search reaches it.
        _ if body.get(TYPE_AT..BOX_HEADER) == Some(b"data") => false,
        _ => GPS_BOXES.contains(&kind),
    }
}

/// Clears the tags of a Matroska file that begin before `end`. Returns where the search goes on.
pub(super) fn matroska(bytes: &mut [u8], end: usize, findings: &mut Findings) -> u64 {
    for at in 0..end {
        match &mut bytes[at..] {
            // A cluster of frames, which is skipped. The file's index has the same id, but only a real cluster begins with a
            // checksum (0xbf) or a timestamp (0xe7).
            [0x1f, 0x43, 0xb6, 0x75, rest @ ..] => {
                if let Some((width, length)) = element_size(rest)
                    && matches!(rest.get(width..), Some([0xbf, 0x84, ..] | [0xe7, 0x81..=0x88, ..]))
                {
                    return (at + ELEMENT_ID_LENGTH + width) as u64 + length;
                }
            }
            // A track's codec (0x86) or an attachment's media type (0x4660). Subtitles and photos may have a position.
            [0x86 | 0x60, 0x80..=u8::MAX, name @ ..] => {
                findings.is_unchecked |= [b"S_TEXT", b"V_MJPE", b"image/"].iter().any(|codec| name.starts_with(*codec));
            }
            // The tags. Unlike their id in the index, they begin with a checksum (0xbf) or a tag (0x7373).
            [0x12, 0x54, 0xc3, 0x67, rest @ ..] => {
                if let Some((width, length)) = element_size(rest)
                    && matches!(rest.get(width..), Some([0xbf, 0x84, ..] | [0x73, 0x73, ..]))
                {
                    let whole = usize::try_from(length).ok().filter(|length| *length < WINDOW / 2);
                    match whole.and_then(|length| rest.get_mut(width..width + length)) {
                        Some(tags) => findings.has_position |= clear_tags(tags),
                        None => findings.is_unchecked = true,
                    }
                    return (at + ELEMENT_ID_LENGTH + width) as u64 + length;
                }
            }
            _ => {}
        }
    }
    end as u64
}

/// Overwrites each value that is a position with zeros, which Matroska reads as padding. Returns whether there was one.
fn clear_tags(tags: &mut [u8]) -> bool {
    let mut has_position = false;
    for at in 0..tags.len() {
        // The id of a TagString element.
        if let [0x44, 0x87, rest @ ..] = &mut tags[at..]
            && let Some((width, length @ ..128)) = element_size(rest)
            && let Some(text) = rest.get_mut(width..width + length as usize).filter(|text| is_coordinates(text))
        {
            text.fill(0);
            has_position = true;
        }
    }
    // If the tags begin with a CRC-32 element, it must match the new content.
    if has_position && let Some(([0xbf, 0x84, checksum @ ..], rest)) = tags.split_first_chunk_mut::<6>() {
        *checksum = super::crc32(rest).to_le_bytes();
    }
    has_position
}

/// Reads the size of an element. Returns how many bytes the size itself takes, and its value, unless that is "unknown".
fn element_size(bytes: &[u8]) -> Option<(usize, u64)> {
    let width = bytes.first().filter(|first| **first != 0)?.leading_zeros() as usize + 1;
    // Each byte adds seven bits to the value. If all of them are set, the size is unknown.
    let value_bits = (1 << (7 * width)) - 1;
    let length = big_endian(bytes.get(..width)?) & value_bits;
    if length == value_bits { None } else { Some((width, length)) }
}

/// Whether a text is a place by ISO 6709, such as `+48.1372+011.5756/`.
fn is_coordinates(text: &[u8]) -> bool {
    let length = text.iter().take(64).take_while(|byte| byte.is_ascii_digit() || b"+-.".contains(byte)).count();
    let (numbers, rest) = text.split_at(length);
    let is_number =
        |part: &[u8]| part.first().is_some_and(u8::is_ascii_digit) && part.split(|byte| *byte == b'.').count() <= 2;
    let parts: Vec<&[u8]> = numbers.split(|byte| b"+-".contains(byte)).collect();
    // The first part is empty, because the latitude begins with its sign.
    let [[], latitude, longitude, ..] = parts[..] else { return false };
    let has_terminator = matches!(rest, [b'/'] | [b'/', 0, ..] | [b'C', b'R', b'S', ..]);
    let is_bare_decimal = matches!(rest, [] | [0, ..]) && numbers.contains(&b'.');
    is_number(latitude) && is_number(longitude) && (has_terminator || is_bare_decimal)
}
