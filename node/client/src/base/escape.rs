//! Escapes all text from elsewhere before a person sees it.
//!
//! Messages, nicks and errors may contain terminal commands, characters that reorder a line, and invisible characters.
//! Everything that is shown goes through [`visible`], which replaces such characters with visible ones, or drops
//! them if they are harmless. JSON and TOML keep every character, but write those as escapes, see [`json()`] and [`toml()`].

use std::borrow::Cow;
use std::fmt::Write;

use icu_properties::props::{
    BinaryProperty, DefaultIgnorableCodePoint, EnumeratedProperty, ExtendedPictographic, IndicSyllabicCategory,
    JoiningType, PrependedConcatenationMark, VariationSelector,
};
use unicode_properties::{GeneralCategory, GeneralCategoryGroup, UnicodeGeneralCategory};

const ZERO_WIDTH_JOINER: char = '\u{200d}';
const ZERO_WIDTH_NON_JOINER: char = '\u{200c}';
const BLACK_FLAG: char = '🏴';
/// These select a style, for characters that have both.
const TEXT_STYLE: char = '\u{fe0e}';
const EMOJI_STYLE: char = '\u{fe0f}';
/// Ends the tag characters that name a flag's region.
const CANCEL_TAG: char = '\u{e007f}';
const KEYCAP: char = '\u{20e3}';
/// How many combining marks a character may have, including those that take up space. Tibetan and Hebrew use up to
/// five, Burmese six. A larger stack would cover the lines around it.
const MAX_MARKS: usize = 6;
/// How many joiners one emoji may hold: a family of four has three.
const MAX_JOINERS: usize = 3;

/// Whether a character controls the display or is invisible, taken by itself.
fn is_hidden(c: char) -> bool {
    if c.is_ascii() {
        return c.is_ascii_control();
    }
    let code = u32::from(c);
    match c.general_category() {
        // Format is what Unicode calls the bidirectional controls, zero-width characters, joiners, tags and the like.
        GeneralCategory::Control
        | GeneralCategory::Format
        | GeneralCategory::LineSeparator
        | GeneralCategory::ParagraphSeparator => true,
        _ => is_invisible_code(code) || is_noncharacter(code),
    }
}

/// The default ignorable code points of Unicode that are outside of the category Format.
fn is_invisible_code(code: u32) -> bool {
    let is_grapheme_joiner = code == 0x34f;
    let is_hangul_filler = matches!(code, 0x115f | 0x1160 | 0x3164 | 0xffa0);
    let is_khmer_inherent_vowel = matches!(code, 0x17b4 | 0x17b5);
    let is_variation_selector = matches!(code, 0x180b..=0x180f | 0xfe00..=0xfe0f);
    let is_in_ignorable_range = matches!(code, 0x2065 | 0xfff0..=0xfff8 | 0xe0000..=0xe0fff);
    is_grapheme_joiner || is_hangul_filler || is_khmer_inherent_vowel || is_variation_selector || is_in_ignorable_range
}

fn is_noncharacter(code: u32) -> bool {
    let is_at_end_of_plane = code & 0xfffe == 0xfffe;
    is_at_end_of_plane || matches!(code, 0xfdd0..=0xfdef)
}

fn is_mark(c: char) -> bool {
    !c.is_ascii() && c.general_category_group() == GeneralCategoryGroup::Mark
}

/// Whether nothing in the text must be escaped.
fn is_plain(text: &str) -> bool {
    // Unlike `all`, `fold` has no early exit, so the compiler can test many bytes at once.
    let is_printable_ascii = text.bytes().fold(true, |all, byte| all & matches!(byte, b' '..=b'~'));
    is_printable_ascii || (!text.chars().any(is_hidden) && !has_excess_marks(text))
}

/// Whether any character of the text has more marks than it may have.
fn has_excess_marks(text: &str) -> bool {
    if text.is_ascii() {
        return false;
    }
    let mut marks = 0;
    for c in text.chars() {
        marks = if is_mark(c) { marks + 1 } else { 0 };
        if marks > MAX_MARKS {
            return true;
        }
    }
    false
}

fn is_skin_tone(c: char) -> bool {
    matches!(u32::from(c), 0x1f3fb..=0x1f3ff)
}

/// Whether `c`, although invisible by itself, is part of an emoji.
fn joins_emoji(before: Option<char>, c: char, after: Option<char>) -> bool {
    let is_pictograph = ExtendedPictographic::for_char;
    let Some(before) = before else { return false };
    match c {
        ZERO_WIDTH_JOINER => {
            (is_pictograph(before) || is_skin_tone(before) || before == EMOJI_STYLE) && after.is_some_and(is_pictograph)
        }
        TEXT_STYLE | EMOJI_STYLE => {
            is_pictograph(before)
                || (after == Some(KEYCAP) && (before.is_ascii_digit() || before == '#' || before == '*'))
        }
        _ => false,
    }
}

/// Whether a format character is part of a word's spelling.
fn is_spelling(before: Option<char>, c: char, after: Option<char>) -> bool {
    if PrependedConcatenationMark::for_char(c) {
        return after.is_some_and(char::is_numeric);
    }
    let Some(before) = before.filter(|before| !before.is_ascii() && !is_hidden(*before)) else { return false };
    match c {
        ZERO_WIDTH_JOINER | ZERO_WIDTH_NON_JOINER => {
            JoiningType::for_char(before) != JoiningType::NonJoining
                || IndicSyllabicCategory::for_char(before) != IndicSyllabicCategory::Other
        }
        // Japanese names and Mongolian words choose between forms of a letter.
        _ => VariationSelector::for_char(c) && before.is_alphabetic(),
    }
}

/// Whether an invisible character can be left out. Overrides and tags stay visible: honest text has none.
fn is_harmless(c: char) -> bool {
    let is_direction_override = matches!(c, '\u{202d}' | '\u{202e}');
    let is_tag = matches!(c, '\u{e0000}'..=CANCEL_TAG);
    DefaultIgnorableCodePoint::for_char(c)
        && matches!(c.general_category(), GeneralCategory::Format | GeneralCategory::NonspacingMark)
        && !is_direction_override
        && !is_tag
}

/// Returns the tags at the start of the text if they name a region, such as Scotland after a black flag.
fn region_tags(text: &str) -> Option<&str> {
    const MIN_TAGS: usize = 3;
    const MAX_TAGS: usize = 6;
    let is_digit_or_letter_tag = |c: &char| matches!(c, '\u{e0030}'..='\u{e0039}' | '\u{e0061}'..='\u{e007a}');
    let count = text.chars().take(MAX_TAGS).take_while(is_digit_or_letter_tag).count();
    // All tags have the same length, and the cancel tag follows those of the region.
    let tags = text.get(..(count + 1) * CANCEL_TAG.len_utf8())?;
    (count >= MIN_TAGS && tags.ends_with(CANCEL_TAG)).then_some(tags)
}

/// Returns the text without anything that controls a terminal or is invisible. What is spelling or part of an emoji stays.
pub fn visible(text: &str) -> Cow<'_, str> {
    if is_plain(text) {
        return Cow::Borrowed(text);
    }
    // A name or a message must not vanish altogether.
    let drops_harmless = !text.chars().all(is_harmless);
    let mut shown = String::with_capacity(text.len() + 16);
    // The last character that was shown, if the next one may join on to it.
    let mut before = None;
    // The combining marks on the current character, and the joiners in the current emoji.
    let mut marks = 0;
    let mut joiners = 0;
    let mut rest = text.chars();
    while let Some(c) = rest.next() {
        let after = rest.clone().next();
        let is_excess_joiner = c == ZERO_WIDTH_JOINER && joiners >= MAX_JOINERS;
        let stays =
            !is_hidden(c) || (!is_excess_joiner && joins_emoji(before, c, after)) || is_spelling(before, c, after);
        if !stays && drops_harmless && is_harmless(c) {
            continue;
        }
        if stays && is_mark(c) {
            marks += 1;
            if marks <= MAX_MARKS {
                shown.push(c);
                before = Some(c);
            } else {
                before = None;
            }
            continue;
        }
        // An invisible character does not end a stack of marks, so it cannot be used to get round the limit.
        let stays_invisible = stays && is_hidden(c);
        if !stays_invisible {
            push_omitted_marks(&mut shown, std::mem::take(&mut marks));
        }
        let continues_emoji = before == Some(ZERO_WIDTH_JOINER) || is_skin_tone(c);
        if c == ZERO_WIDTH_JOINER {
            joiners += 1;
        } else if !continues_emoji {
            joiners = 0;
        }
        if stays {
            shown.push(c);
            before = Some(c);
        } else {
            push_replacement(&mut shown, c);
            // Nothing may join on to a replaced character. Otherwise invisible characters in a row could justify each other.
            before = None;
        }
        // The flag of a region is a black flag and invisible tags, which are copied as they are.
        if c == BLACK_FLAG
            && let Some(tags) = region_tags(rest.as_str())
        {
            shown.extend(rest.by_ref().take(tags.chars().count()));
            before = None;
        }
    }
    push_omitted_marks(&mut shown, marks);
    Cow::Owned(shown)
}

/// Appends a visible stand-in for a hidden character.
fn push_replacement(shown: &mut String, c: char) {
    /// Where Unicode's pictures of the control characters begin.
    const CONTROL_PICTURES: u32 = 0x2400;
    match u32::from(c) {
        code @ 0..=0x1f => shown.push(char::from_u32(CONTROL_PICTURES + code).unwrap_or(char::REPLACEMENT_CHARACTER)),
        0x7f => shown.push('␡'),
        code => {
            // Writing to a string cannot fail.
            let _ = write!(shown, "\\u{{{code:x}}}");
        }
    }
}

/// Says how many of a character's marks were left out, if any.
fn push_omitted_marks(shown: &mut String, marks: usize) {
    if marks > MAX_MARKS {
        // Writing to a string cannot fail.
        let _ = write!(shown, "\\u{{+{} marks}}", marks - MAX_MARKS);
    }
}

/// Returns at most `most` characters of the text, made visible. For nicks, which have limited room in a line.
pub fn visible_start(text: &str, most: usize) -> String {
    match text.char_indices().nth(most) {
        Some((end, _)) => visible(text.get(..end).unwrap_or_default()).into_owned() + "…",
        None => visible(text).into_owned(),
    }
}

/// Finds the characters that a text must not contain unescaped: hidden ones, and marks beyond the limit. Must see all
/// characters in order.
#[derive(Default)]
struct EscapeScanner {
    marks: usize,
}

impl EscapeScanner {
    /// Takes the next character. Returns whether it must be escaped.
    fn advance(&mut self, c: char) -> bool {
        self.marks = if is_mark(c) { self.marks + 1 } else { 0 };
        is_hidden(c) || self.marks > MAX_MARKS
    }
}

/// Escapes JSON text: writes as `\uXXXX` what a terminal would obey, not show, or stack up.
///
/// A serializer escapes only the first 32 code points. The value stays the same, as the others occur only in strings.
pub fn json(text: String) -> String {
    if is_plain(&text) {
        return text;
    }
    let mut escaped = String::with_capacity(text.len() + 16);
    let mut scanner = EscapeScanner::default();
    for c in text.chars() {
        let must_escape = scanner.advance(c);
        if must_escape {
            for unit in c.encode_utf16(&mut [0; 2]) {
                // Writing to a string cannot fail.
                let _ = write!(escaped, "\\u{unit:04x}");
            }
        } else {
            escaped.push(c);
        }
    }
    escaped
}

/// Returns a quoted TOML string, escaped in the same way.
pub fn toml(text: &str) -> String {
    let mut quoted = String::with_capacity(text.len() + 2);
    quoted.push('"');
    let mut scanner = EscapeScanner::default();
    for c in text.chars() {
        if matches!(c, '"' | '\\') {
            quoted.extend(['\\', c]);
            continue;
        }
        let must_escape = scanner.advance(c);
        if must_escape {
            // Writing to a string cannot fail.
            let _ = write!(quoted, "\\U{:08x}", u32::from(c));
        } else {
            quoted.push(c);
        }
    }
    quoted.push('"');
    quoted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_control_sequence_survives_escaping() {
        for (input, expect) in [
            ("plain ASCII, äöü, 日本語, עברית", "plain ASCII, äöü, 日本語, עברית"),
            ("a\u{1b}[31mred", "a␛[31mred"),
            ("\u{1b}]0;title\u{7}", "␛]0;title␇"),
            ("\u{1b}]8;;http://x\u{1b}\\link", "␛]8;;http://x␛\\link"),
            ("\u{9b}31m", "\\u{9b}31m"),
            ("\u{9d}0;t\u{9c}", "\\u{9d}0;t\\u{9c}"),
            ("over\rwritten", "over␍written"),
            ("two\nlines\ttab", "two␊lines␉tab"),
            ("\0\u{8}\u{b}\u{c}\u{7f}\u{85}", "␀␈␋␌␡\\u{85}"),
            ("\u{202e}txt.exe\u{202c}", "\\u{202e}txt.exe"),
            ("\u{202a}\u{202b}\u{202d}", "\\u{202d}"),
            ("\u{2066}a\u{2067}b\u{2068}c\u{2069}", "abc"),
            ("\u{200e}\u{200f}\u{61c}", "\\u{200e}\\u{200f}\\u{61c}"),
            ("ad\u{200b}min", "admin"),
            ("ad\u{200c}m\u{200d}in", "admin"),
            ("\u{2060}\u{feff}\u{ad}\u{180e}", "\\u{2060}\\u{feff}\\u{ad}\\u{180e}"),
            ("a\u{2028}b\u{2029}c", "a\\u{2028}b\\u{2029}c"),
            ("a\u{34f}\u{115f}\u{3164}\u{ffa0}", "a\\u{115f}\\u{3164}\\u{ffa0}"),
            ("a\u{fe0f}b\u{e0100}", "ab"),
            ("\u{e0001}\u{e0041}\u{e007f}", "\\u{e0001}\\u{e0041}\\u{e007f}"),
            ("\u{fff9}x\u{fffa}y\u{fffb}", "\\u{fff9}x\\u{fffa}y\\u{fffb}"),
            ("\u{fdd0}\u{fffe}\u{10ffff}", "\\u{fdd0}\\u{fffe}\\u{10ffff}"),
            ("\u{1d173}\u{13430}", "\\u{13430}"),
            ("\u{fffd} stays", "\u{fffd} stays"),
            ("a\u{301}\u{302}\u{303}\u{304}\u{305}\u{306}b", "a\u{301}\u{302}\u{303}\u{304}\u{305}\u{306}b"),
            (
                "a\u{301}\u{302}\u{303}\u{304}\u{305}\u{306}\u{307}\u{308}b",
                "a\u{301}\u{302}\u{303}\u{304}\u{305}\u{306}\\u{+2 marks}b",
            ),
            ("က\u{103b}\u{103d}\u{103e}\u{102d}\u{102f}\u{1037}", "က\u{103b}\u{103d}\u{103e}\u{102d}\u{102f}\u{1037}"),
            (
                "ক\u{9be}\u{9be}\u{9be}\u{9be}\u{9be}\u{9be}\u{9be}",
                "ক\u{9be}\u{9be}\u{9be}\u{9be}\u{9be}\u{9be}\\u{+1 marks}",
            ),
        ] {
            assert_eq!(visible(input), expect, "{input:?}");
            assert!(!visible(input).chars().any(is_hidden), "{input:?}");
        }
    }

    #[test]
    fn every_control_and_format_character_is_caught() {
        for c in (0..=0x10_ffff).filter_map(char::from_u32) {
            if c.is_control() || c.general_category() == GeneralCategory::Format {
                assert!(is_hidden(c), "{c:?}");
                assert!(!visible(&c.to_string()).contains(c), "{c:?}");
            }
        }
    }

    #[test]
    fn emoji_stay_whole_and_nothing_hides_in_them() {
        for whole in ["👩‍💻", "👩🏽‍🚀", "❤️", "🏳️‍🌈", "🤷‍♀️", "#️⃣", "3️⃣", "‼️", "ℹ️", "🇩🇪", "👨🏽‍👩🏽‍👧🏽‍👦🏽", "👩🏽‍❤️‍💋‍👨🏽"]
        {
            assert_eq!(visible(whole), whole);
        }
        for (input, expect) in [
            ("👩\u{200d}", "👩"),
            ("👩\u{200d}x", "👩x"),
            ("\u{200d}👩", "👩"),
            ("👩\u{200d}\u{200d}👩", "👩\u{200d}👩"),
            (
                "👩\u{200d}👩\u{200d}👩\u{200d}👩\u{200d}👩👩\u{200d}👩",
                "👩\u{200d}👩\u{200d}👩\u{200d}👩👩👩\u{200d}👩",
            ),
            ("❤\u{fe0f}\u{fe0f}", "❤\u{fe0f}"),
            ("1\u{fe0f}2", "12"),
        ] {
            assert_eq!(visible(input), expect, "{input:?}");
        }
    }

    #[test]
    fn all_named_emoji_stay_whole() {
        let scotland = "🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}";
        let newer = [scotland, "🙂\u{200d}↔\u{fe0f}", "⛓\u{fe0f}\u{200d}💥", "🏃🏽\u{200d}♀\u{fe0f}\u{200d}➡\u{fe0f}"];
        for emoji in emojis::iter().map(emojis::Emoji::as_str).chain(newer) {
            assert_eq!(visible(emoji), emoji);
        }
        assert_eq!(visible("🏴\u{e0067}\u{e0062}"), "🏴\\u{e0067}\\u{e0062}");
    }

    #[test]
    fn spelling_stays_and_harmless_marks_vanish() {
        for word in ["می\u{200c}روم", "ශ්\u{200d}රී", "क्\u{200c}ष", "അവന്\u{200d}", "葛\u{e0100}城", "\u{6dd}١٢"]
        {
            assert_eq!(visible(word), word);
        }
        for (input, expect) in [
            ("\u{200f}שלום!", "שלום!"),
            ("\u{feff}Sil\u{ad}be\u{2060}", "Silbe"),
            ("\u{202a}+49 30 1234\u{202c}", "+49 30 1234"),
            ("می\u{200c}\u{200c}\u{200c}روم", "می\u{200c}روم"),
        ] {
            assert_eq!(visible(input), expect);
        }
        let hidden_heap = format!("a{}", "\u{301}\u{200b}".repeat(8));
        assert_eq!(visible(&hidden_heap), format!("a{}\\u{{+2 marks}}", "\u{301}".repeat(MAX_MARKS)));
    }

    #[test]
    fn a_long_nick_is_cut() {
        assert_eq!(visible_start("ann", 3), "ann");
        assert_eq!(visible_start("anné", 3), "ann…");
        assert_eq!(visible_start("é\u{202e}é", 2), "é\\u{202e}…");
        assert_eq!(visible_start("", 2), "");
    }

    #[test]
    fn json_is_escaped_and_means_the_same() {
        for (text, expect) in [
            ("plain ä", "\"plain ä\""),
            ("\u{1b}[0m\r\n", "\"\\u001b[0m\\r\\n\""),
            ("\u{7f}\u{9b}", "\"\\u007f\\u009b\""),
            ("\u{2028}\u{202e}\u{200b}", "\"\\u2028\\u202e\\u200b\""),
            ("\u{e0041}", "\"\\udb40\\udc41\""),
            (
                "e\u{301}\u{301}\u{301}\u{301}\u{301}\u{301}\u{301}",
                "\"e\u{301}\u{301}\u{301}\u{301}\u{301}\u{301}\\u0301\"",
            ),
        ] {
            let json = json(serde_json::to_string(text).unwrap());
            assert_eq!(json, expect);
            assert_eq!(serde_json::from_str::<String>(&json).unwrap(), text);
        }
    }

    #[test]
    fn toml_is_escaped_and_means_the_same() {
        for (text, expect) in [
            ("plain ä", r#""plain ä""#),
            (r#"C:\x "y""#, r#""C:\\x \"y\"""#),
            ("\u{1b}[0m\n", r#""\U0000001b[0m\U0000000a""#),
            ("\u{202e}\u{e0041}", r#""\U0000202e\U000e0041""#),
        ] {
            assert_eq!(toml(text), expect);
            let value = toml::de::DeValue::parse(expect).unwrap();
            assert!(matches!(value.get_ref(), toml::de::DeValue::String(same) if same == text), "{expect}");
        }
    }
}
