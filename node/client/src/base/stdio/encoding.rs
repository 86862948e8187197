//! Reads text that is not UTF-8: UTF-16, as Windows PowerShell writes it, and Latin-1.

use std::borrow::Cow;

use encoding_rs::{UTF_8, WINDOWS_1252};

const HIGH_SURROGATES: std::ops::Range<u16> = 0xd800..0xdc00;
const INVALID_UTF8: u8 = 0xff;

/// Chooses the encoding of bytes that are not valid UTF-8. It decides by majority, since one sequence proves nothing: a log
/// that was cut within a character is still UTF-8, and two Latin-1 characters can be valid UTF-8 by chance.
pub(crate) fn utf8_or_latin1(bytes: &[u8]) -> &'static encoding_rs::Encoding {
    let valid = bytes.utf8_chunks().flat_map(|chunk| chunk.valid().chars()).filter(|c| !c.is_ascii());
    let invalid = bytes.utf8_chunks().filter(|chunk| may_be_latin1(chunk.invalid()));
    if valid.count() >= invalid.count() { UTF_8 } else { WINDOWS_1252 }
}

/// A symbol such as `€` or an emoji that was cut off would be `â‚` or `ðŸ` in Latin-1, which nobody writes.
fn may_be_latin1(invalid: &[u8]) -> bool {
    let is_cut_symbol = matches!(invalid, [0xe2 | 0xf0, _, ..]);
    !invalid.is_empty() && !is_cut_symbol
}

/// Converts a stream of UTF-16 that arrives in pieces to UTF-8. Other streams pass unchanged.
#[derive(Debug, Default)]
pub(super) struct Decoder {
    encoding: Option<Encoding>,
    /// The first bytes while the encoding is unknown, or an incomplete character.
    held: Vec<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encoding {
    Utf8,
    Utf16 { big_endian: bool },
}

impl Encoding {
    /// Recognises UTF-16 by its byte order mark, or by two ASCII characters. `None` if more bytes are needed.
    fn of(start: &[u8]) -> Option<Self> {
        match start {
            [0xff, 0xfe, ..] | [1..0x80, 0, 1..0x80, 0, ..] => Some(Self::Utf16 { big_endian: false }),
            [0xfe, 0xff, ..] | [0, 1..0x80, 0, 1..0x80, ..] => Some(Self::Utf16 { big_endian: true }),
            // Decide at the end of a short line, such as `y`, since no more bytes may come until it is answered.
            [.., b'\n'] if !start.contains(&0) => Some(Self::Utf8),
            [] | [_] | [_, _] | [_, _, _] => None,
            _ => Some(Self::Utf8),
        }
    }
}

impl Decoder {
    /// Returns the UTF-8 that these bytes complete. `is_last` says that the stream ends.
    pub(super) fn decode<'a>(&mut self, bytes: &'a [u8], is_last: bool) -> Cow<'a, [u8]> {
        if self.encoding == Some(Encoding::Utf8) {
            return bytes.into();
        }
        self.held.extend_from_slice(bytes);
        if self.encoding.is_none() {
            self.encoding = Encoding::of(&self.held);
        }
        if self.encoding.is_none() && is_last {
            self.encoding = Some(Encoding::Utf8);
        }
        match self.encoding {
            None => Cow::default(),
            Some(Encoding::Utf8) => std::mem::take(&mut self.held).into(),
            Some(Encoding::Utf16 { big_endian }) => self.utf16(big_endian, is_last).into(),
        }
    }

    /// Whether the stream is UTF-16.
    pub(super) fn converts(&self) -> bool {
        matches!(self.encoding, Some(Encoding::Utf16 { .. }))
    }

    /// Converts the held bytes. Invalid UTF-16 becomes [`INVALID_UTF8`], which the reader of lines then reports.
    fn utf16(&mut self, big_endian: bool, is_last: bool) -> Vec<u8> {
        let unit = if big_endian { u16::from_be_bytes } else { u16::from_le_bytes };
        let (pairs, _odd_byte) = self.held.as_chunks::<2>();
        let mut units: Vec<u16> = pairs.iter().copied().map(unit).collect();
        if !is_last {
            // The second half of the character comes with the next piece.
            units.pop_if(|unit| HIGH_SURROGATES.contains(unit));
        }
        self.held.drain(..2 * units.len());
        let mut text = Vec::new();
        for c in char::decode_utf16(units) {
            match c {
                Ok(c) => text.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes()),
                Err(_) => text.push(INVALID_UTF8),
            }
        }
        if is_last && !self.held.is_empty() {
            text.push(INVALID_UTF8);
        }
        text
    }
}
