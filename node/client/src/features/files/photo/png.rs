//! PNG. Each chunk has a length, a type, its data and a checksum.

use std::io::Read;

use data_encoding::HEXLOWER_PERMISSIVE;
use flate2::read::ZlibDecoder;

use super::{Findings, WINDOW, big_endian, crc32, embedded};

pub(super) const SIGNATURE: &[u8] = b"\x89PNG\r\n\x1a\n";
/// The length, the type and the checksum of a chunk take four bytes each.
const CHUNK_OVERHEAD: u64 = 12;
const TYPE_AT: usize = 4;
const DATA_AT: usize = 8;
/// A private type, which viewers skip.
const BLANK_TYPE: &[u8] = b"frEe";

/// Clears the chunk with which the bytes begin, and returns its length. Returns `None` at the end of the image.
pub(super) fn chunk(bytes: &mut [u8], findings: &mut Findings) -> Option<u64> {
    let length = big_endian(bytes.get(..TYPE_AT)?) + CHUNK_OVERHEAD;
    match bytes.get(TYPE_AT..DATA_AT)? {
        b"IEND" => return None,
        b"eXIf" | b"exIf" | b"tEXt" | b"zTXt" | b"iTXt" => {
            let is_admitted = findings.admit_block();
            if !is_admitted {
                return Some(length);
            }
            let whole = if length <= WINDOW as u64 { bytes.get_mut(TYPE_AT..length as usize) } else { None };
            let was_readable = match whole {
                Some(chunk) => clear(chunk, findings).is_some(),
                None => false,
            };
            findings.is_unchecked |= !was_readable;
        }
        // Compressed Exif.
        b"zXIf" | b"zxIf" => findings.is_unchecked = true,
        _ => {}
    }
    Some(length)
}

/// Clears a chunk, which is given without its length. Returns `None` if it cannot be read.
fn clear(chunk: &mut [u8], findings: &mut Findings) -> Option<()> {
    let (content, checksum) = chunk.split_last_chunk_mut::<4>()?;
    let (kind, data) = content.split_at_mut(4);
    let mut has_changed = clear_position(data, findings);
    let is_text = kind.ends_with(b"Xt");
    // A position that only shows after decoding cannot be overwritten in place, so the whole chunk is blanked.
    if !has_changed && is_text && text_has_position(kind, data, findings)? {
        kind.copy_from_slice(BLANK_TYPE);
        data.fill(0);
        has_changed = true;
    }
    if has_changed {
        *checksum = crc32(content).to_be_bytes();
        findings.has_position = true;
    }
    Some(())
}

/// Clears a position in these bytes, and returns whether there was one. Leaves `findings.has_position` as it was.
fn clear_position(bytes: &mut [u8], findings: &mut Findings) -> bool {
    let before = std::mem::take(&mut findings.has_position);
    embedded::scan(bytes, bytes.len(), findings);
    std::mem::replace(&mut findings.has_position, before)
}

/// Whether a text chunk has a position. `None` if it cannot be read.
///
/// ImageMagick and GIMP write each Exif tag as a text, or all of them as one in hex.
fn text_has_position(kind: &[u8], data: &[u8], findings: &mut Findings) -> Option<bool> {
    let mut parts = data.splitn(2, |byte| *byte == 0);
    let keyword = String::from_utf8_lossy(parts.next()?).to_lowercase();
    let rest = parts.next()?;
    if ["latitude", "longitude", "gpsaltitude", "gpsposition"].iter().any(|name| keyword.contains(name)) {
        return Some(true);
    }
    let mut text = match (kind, rest) {
        (b"zTXt", [_method, compressed @ ..]) => inflate(compressed)?,
        (b"iTXt", [is_compressed, _method, rest @ ..]) => {
            // The language and the translated keyword come first.
            let text = rest.splitn(3, |byte| *byte == 0).nth(2)?;
            if *is_compressed == 0 { text.to_vec() } else { inflate(text)? }
        }
        _ => rest.to_vec(),
    };
    if keyword.starts_with("raw profile type") {
        // An empty line, a name and the length come first.
        let digits = text.splitn(4, |byte| *byte == b'\n').nth(3)?.iter().copied().filter(u8::is_ascii_hexdigit);
        let digits: Vec<u8> = digits.collect();
        text = HEXLOWER_PERMISSIVE.decode(&digits).ok()?;
    }
    Some(clear_position(&mut text, findings))
}

fn inflate(compressed: &[u8]) -> Option<Vec<u8>> {
    let mut text = Vec::new();
    let length = ZlibDecoder::new(compressed).take(WINDOW as u64).read_to_end(&mut text).ok()?;
    (length < WINDOW).then_some(text)
}
