//! Comparing text as people do, in every script.

pub(crate) mod address;
pub(crate) mod attachment;
pub(crate) mod bot;
pub(crate) mod links;
pub(crate) mod mention;
pub(crate) mod quoted;
pub(crate) mod tag;

use icu_properties::props::{
    BinaryProperty, CanonicalCombiningClass, DefaultIgnorableCodePoint, EnumeratedProperty, LineBreak, Script,
};
use unicode_normalization::UnicodeNormalization;
use unicode_properties::{GeneralCategory, UnicodeGeneralCategory};
use unicode_security::confusable_detection::skeleton;

/// Whether a word may begin or end at this letter without a space: in Chinese, Japanese, Thai and similar scripts, and in
/// Korean, which attaches particles to its words.
pub fn is_unspaced(letter: char) -> bool {
    use LineBreak as L;
    !letter.is_ascii()
        && matches!(
            L::for_char(letter),
            L::Ideographic
                | L::ConditionalJapaneseStarter
                | L::Nonstarter
                | L::ComplexContext
                | L::H2
                | L::H3
                | L::JL
                | L::JV
                | L::JT
                | L::Aksara
                | L::AksaraStart
        )
}

/// Whether a character has no shape of its own, such as a joiner or a direction mark.
pub(crate) fn is_ignorable(c: char) -> bool {
    !c.is_ascii() && DefaultIgnorableCodePoint::for_char(c)
}

/// Returns the text without differences of case, width and accents.
pub(crate) fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let letters = text.nfkd().filter(|c| !is_ignorable(*c) && !is_accent(*c));
    // The way through upper case makes `ß` and `ss` equal, and `ς` and `σ`.
    let letters = letters.flat_map(char::to_lowercase).flat_map(char::to_uppercase).flat_map(char::to_lowercase);
    let mut folded = String::with_capacity(text.len());
    for letter in letters {
        match without_stroke(letter) {
            Some(base) => folded.push_str(&base),
            None => folded.push(letter),
        }
    }
    folded.nfc().collect()
}

/// Returns where words of a text begin with one of these words, when both are [folded](fold).
pub(crate) fn word_starts(text: &str, words: &str) -> Vec<std::ops::Range<usize>> {
    let mut folded = String::new();
    // For each byte of the folded text, where its character is in the text.
    let mut origins: Vec<usize> = Vec::new();
    for (at, letter) in text.char_indices() {
        folded.push_str(&fold_char(letter));
        origins.resize(folded.len(), at);
    }

    let words: String = words.chars().map(fold_char).collect();
    let mut found = Vec::new();
    for word in words.split(is_gap).filter(|word| !word.is_empty()) {
        let continues_word = |c: char| !is_gap(c) && mention::continues_word(c, word.chars().next());
        for (at, _) in folded.match_indices(word) {
            if let Some(before) = folded.get(..at)
                && let Some(&start) = origins.get(at)
                && !before.ends_with(continues_word)
            {
                // One character may fold to several, so a match can end within the character at which it began.
                let end = origins.iter().skip(at + word.len()).copied().find(|end| *end > start);
                found.push(start..end.unwrap_or(text.len()));
            }
        }
    }

    // Of overlapping matches, keep the first and longest.
    found.sort_by_key(|range| (range.start, std::cmp::Reverse(range.end)));
    found.dedup_by(|next, last| next.start < last.end);
    found
}

fn fold_char(c: char) -> String {
    fold(c.encode_utf8(&mut [0; 4]))
}

/// Whether a character separates words.
fn is_gap(c: char) -> bool {
    c.is_whitespace() || c.general_category_group() == unicode_properties::GeneralCategoryGroup::Punctuation
}

/// Whether people leave this mark out when they type. The vowels of Indic scripts and the voicing of kana do not count,
/// because they make another word.
fn is_accent(c: char) -> bool {
    !c.is_ascii()
        && matches!(c.general_category(), GeneralCategory::NonspacingMark | GeneralCategory::EnclosingMark)
        && matches!(Script::for_char(c), Script::Inherited | Script::Arabic | Script::Hebrew | Script::Cyrillic)
        && CanonicalCombiningClass::for_char(c) != CanonicalCombiningClass::KanaVoicing
}

/// Returns the ASCII form of a Latin letter such as `ł`, `ø` or `æ`. Only the data on confusables decomposes these.
fn without_stroke(letter: char) -> Option<String> {
    if letter.is_ascii() || Script::for_char(letter) != Script::Latin {
        return None;
    }
    let base: String = skeleton(letter.encode_utf8(&mut [0; 4])).filter(|c| !is_accent(*c)).collect();
    let is_plain = base.bytes().all(|byte| byte.is_ascii_lowercase());
    if is_plain { Some(base) } else { None }
}
