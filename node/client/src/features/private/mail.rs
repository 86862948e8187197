//! Undoes what mail programs and messengers do to a text.

use std::ops::Range;

use unicode_properties::{GeneralCategory, UnicodeGeneralCategory};

/// What HTML and quoted-printable make of a tilde, and of a place where a line may break.
const MARKUP: [(&str, char); 6] =
    [("&#126;", '~'), ("&#x7e;", '~'), ("&tilde;", '~'), ("=7e", '~'), ("<wbr>", '\u{200b}'), ("<wbr/>", '\u{200b}')];

pub(super) fn is_tilde(c: char) -> bool {
    matches!(c, '~' | '˜' | '⁓' | '∼' | '〜' | '～')
}

pub(super) fn is_dash(c: char) -> bool {
    matches!(c, '-' | '\u{2010}'..='\u{2015}' | '\u{2212}')
}

/// Soft hyphens, zero-width characters and marks of direction.
pub(super) fn is_invisible(c: char) -> bool {
    !c.is_ascii() && c.general_category() == GeneralCategory::Format
}

/// Returns the visible characters of a text with their places. Percent-encoded ones and [`MARKUP`] are decoded.
pub(super) fn decoded(text: &str) -> impl Iterator<Item = (char, Range<usize>)> {
    let mut at = 0;
    let all = std::iter::from_fn(move || {
        let rest = text.get(at..)?;
        let first = rest.chars().next()?;
        let escaped = if first.is_ascii_punctuation() { escaped_char(rest).or_else(|| markup(rest)) } else { None };
        let (c, length) = escaped.unwrap_or((first, first.len_utf8()));
        at += length;
        Some((c, at - length..at))
    });
    all.filter(|(c, _)| !is_invisible(*c))
}

/// Returns what a text may have been before it was sent, without spaces.
///
/// A character such as `>` may come from the mail program or from the original, so the result of each step
/// of cleaning is a candidate.
pub(super) fn originals(text: &str) -> Vec<String> {
    let decoded: String = decoded(text).map(|(c, _)| c).collect();
    let unquoted = decoded.replace(['>', '|', '\\'], "");
    // A wrapped line may end in a hyphen, or in the `=` of quoted-printable.
    let unwrapped: String =
        unquoted.lines().map(|line| line.trim_end().trim_end_matches(|c| is_dash(c) || c == '=')).collect();
    let mut all = vec![text.to_owned(), decoded];
    for text in [unquoted, unwrapped] {
        let plain = text.replace(['‘', '’'], "'").replace(['“', '”'], "\"").replace('…', "...");
        // Autocorrection makes a dash of one hyphen or of two.
        let dashed = ["-", "--"].map(|dash| plain.replace(|c| is_dash(c) && c != '-', dash));
        all.push(text);
        all.extend(dashed);
    }
    for original in &mut all {
        original.retain(|c| !c.is_whitespace() && !is_invisible(c));
    }
    all.dedup();
    all
}

fn markup(text: &str) -> Option<(char, usize)> {
    let begins_with = |mark: &str| text.get(..mark.len()).is_some_and(|start| start.eq_ignore_ascii_case(mark));
    MARKUP.iter().find(|(mark, _)| begins_with(mark)).map(|(mark, c)| (*c, mark.len()))
}

/// Decodes the percent-encoded character that a text begins with, and returns its length there.
fn escaped_char(text: &str) -> Option<(char, usize)> {
    let mut bytes = [0; 4];
    let mut rest = text;
    for count in 1..=bytes.len() {
        (bytes[count - 1], rest) = escaped_byte(rest)?;
        if let Ok(decoded) = str::from_utf8(&bytes[..count]) {
            return Some((decoded.chars().next()?, text.len() - rest.len()));
        }
    }
    None
}

fn escaped_byte(text: &str) -> Option<(u8, &str)> {
    let text = text.strip_prefix('%')?;
    // A link inside a link is encoded twice, which turns `%7e` into `%257e`.
    let encoded_twice = text.strip_prefix("25").and_then(hex_byte);
    encoded_twice.or_else(|| hex_byte(text))
}

/// Reads two hexadecimal digits, and returns the text after them.
fn hex_byte(text: &str) -> Option<(u8, &str)> {
    let (hex, rest) = text.split_at_checked(2)?;
    if !hex.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return None;
    }
    Some((u8::from_str_radix(hex, 16).ok()?, rest))
}
