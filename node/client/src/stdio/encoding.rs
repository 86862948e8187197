//! Converts a stream of UTF-16, as Windows PowerShell writes it, to UTF-8. Other streams pass unchanged.

use std::borrow::Cow;

const HIGH_SURROGATES: std::ops::Range<u16> = 0xd800..0xdc00;
const INVALID_UTF8: u8 = 0xff;

/// Converts a stream that arrives in pieces.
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
