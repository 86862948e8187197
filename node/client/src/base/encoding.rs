//! Turns bytes into text. The encoding is that of a byte order mark, or else the declared charset, or else UTF-8.
//!
//! Bytes that are not valid in that encoding are refused, since a guess would post garbled text.

use encoding_rs::{DecoderResult, Encoding, UTF_8};

/// Stands for bytes that do not decode. It is never part of valid UTF-8.
const MALFORMED: u8 = 0xff;
/// How many bytes of text are made at once.
const BUFFER_BYTES: usize = 4096;

/// Why bytes are no text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("it is not valid {encoding}")]
pub struct Undecodable {
    encoding: &'static str,
    /// The first line that does not decode, counted from 1.
    pub line: usize,
}

/// Decodes a whole text, and removes its byte order mark.
pub fn decode(bytes: &[u8], declared: Option<&'static Encoding>) -> Result<String, Undecodable> {
    let mut decoder = Decoder::new(declared);
    let is_last = true;
    let converted = decoder.convert(bytes, is_last);
    decoder.text(converted)
}

/// Decodes a stream that arrives in pieces. It has two steps, so that the stream can be split into lines between them: then
/// only the line with the wrong bytes is refused.
#[derive(Debug)]
pub(crate) struct Decoder(encoding_rs::Decoder);

impl Default for Decoder {
    fn default() -> Self {
        Self::new(None)
    }
}

impl Decoder {
    fn new(declared: Option<&'static Encoding>) -> Self {
        Self(declared.unwrap_or(UTF_8).new_decoder())
    }

    /// Returns the UTF-8 that these bytes complete, with [`MALFORMED`] for what does not decode. `is_last` ends the stream.
    pub(crate) fn convert(&mut self, mut bytes: &[u8], is_last: bool) -> Vec<u8> {
        let mut converted = Vec::with_capacity(bytes.len());
        let mut buffer = [0; BUFFER_BYTES];
        loop {
            let (result, read, written) = self.0.decode_to_utf8_without_replacement(bytes, &mut buffer, is_last);
            bytes = &bytes[read..];
            // No text has a NUL. UTF-16 without a byte order mark is full of them, and would pass for UTF-8.
            converted.extend(buffer[..written].iter().map(|&byte| if byte == 0 { MALFORMED } else { byte }));
            match result {
                DecoderResult::InputEmpty => return converted,
                DecoderResult::OutputFull => {}
                DecoderResult::Malformed(..) => converted.push(MALFORMED),
            }
        }
    }

    /// Returns the text of what [`Self::convert`] has made, or of some lines of it.
    pub(crate) fn text(&self, converted: Vec<u8>) -> Result<String, Undecodable> {
        String::from_utf8(converted).map_err(|error| {
            let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
            let line = valid.split(|byte| *byte == b'\n').count();
            Undecodable { encoding: self.0.encoding().name(), line }
        })
    }
}

#[cfg(test)]
mod tests {
    use encoding_rs::WINDOWS_1251;

    use super::*;

    #[test]
    fn byte_order_mark_overrides_the_declared_charset() {
        let text = "Да 🙂\r\n".repeat(BUFFER_BYTES);
        let marked = format!("\u{feff}{text}");
        let little_endian = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big_endian = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [little_endian, big_endian, marked.into_bytes()] {
            assert_eq!(decode(&bytes, None).unwrap(), text);
            assert_eq!(decode(&bytes, Some(WINDOWS_1251)).unwrap(), text);
        }
    }

    #[test]
    fn declared_charset_overrides_utf8() {
        assert_eq!(decode(b"\xc4\xe0", Some(WINDOWS_1251)).unwrap(), "Да");
        assert_eq!(decode("Да".as_bytes(), None).unwrap(), "Да");
    }

    #[test]
    fn refusal_names_the_encoding_and_the_line() {
        for (bytes, encoding, line) in [
            (&b"Gr\xfc\xdfe"[..], "UTF-8", 1),
            (b"h\0i\0", "UTF-8", 1),
            (b"one\ncut \xe2\x82", "UTF-8", 2),
            (b"\xff\xfea\0\n\0\0\xd8", "UTF-16LE", 2),
            (b"\xfe\xff\0a\0", "UTF-16BE", 1),
        ] {
            assert_eq!(decode(bytes, None), Err(Undecodable { encoding, line }), "{bytes:?}");
        }
    }
}
