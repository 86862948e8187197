//! Tells a payload's encoding. Its bytes count first, because scripts seldom declare a charset, or declare a wrong one.

use encoding_rs::{Encoding, ISO_2022_JP, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

use super::Invalid;
use crate::base::stdio::encoding::utf8_or_latin1;

/// Returns the charset that a `Content-Type` header names.
pub(super) fn declared(content_type: &str) -> Option<&str> {
    let mut parameters = content_type.split(';').filter_map(|parameter| parameter.split_once('='));
    let (_, value) = parameters.find(|(name, _)| name.trim().eq_ignore_ascii_case("charset"))?;
    let label = value.trim().trim_matches(['"', '\'']);
    (!label.is_empty()).then_some(label)
}

pub(super) fn decode(bytes: &[u8], declared: Option<&str>) -> Result<String, Invalid> {
    let (text, _) = encoding_of(bytes, declared)?.decode_with_bom_removal(bytes);
    Ok(text.into_owned())
}

fn encoding_of(bytes: &[u8], declared: Option<&str>) -> Result<&'static Encoding, Invalid> {
    // ISO-2022-JP uses only ASCII bytes, so it would pass for UTF-8. Only its label can tell.
    if bytes.is_ascii() && declared.and_then(encoding_named) == Some(ISO_2022_JP) {
        return Ok(ISO_2022_JP);
    }
    if let Some(encoding) = evident_encoding(bytes) {
        return Ok(encoding);
    }
    let guessed = utf8_or_latin1(bytes);
    let Some(label) = declared else { return Ok(guessed) };
    match encoding_named(label) {
        // Tools declare these charsets by default, regardless of the bytes. So such a label is ignored.
        Some(encoding) if [UTF_8, UTF_16LE, UTF_16BE, WINDOWS_1252].contains(&encoding) => Ok(guessed),
        Some(encoding) => Ok(encoding),
        // Such as a log in `utf8mb4` that was cut within a character.
        None if guessed == UTF_8 => Ok(UTF_8),
        None => Err(Invalid::Charset(label.to_owned())),
    }
}

fn evident_encoding(bytes: &[u8]) -> Option<&'static Encoding> {
    if let Some((encoding, _)) = Encoding::for_bom(bytes) {
        return Some(encoding);
    }
    // A payload begins with an ASCII character, which has a zero byte in UTF-16.
    match bytes {
        [_, 0, ..] => Some(UTF_16LE),
        [0, _, ..] => Some(UTF_16BE),
        _ => str::from_utf8(bytes).is_ok().then_some(UTF_8),
    }
}

/// Scripts also write `latin-1` for the standard's `latin1`.
fn encoding_named(label: &str) -> Option<&'static Encoding> {
    let joined = label.replace(['-', '_'], "");
    [label.as_bytes(), joined.as_bytes()].into_iter().find_map(Encoding::for_label_no_replacement)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn declared_charset_of_seven_bits_is_not_taken_for_utf8() {
        let text = decode(b"\x1b$BF|K\\\x1b(B", Some("ISO-2022-JP")).unwrap();
        assert_eq!(text, "日本");
    }
}
