//! Finds where a text mentions a name.

use std::ops::Range;

use unicode_properties::{GeneralCategoryGroup, UnicodeGeneralCategory};

use super::{is_unspaced, links::links};

/// Whether a character belongs to the word beside it, whose outermost character is `edge`. An empty word has none.
pub(crate) fn continues_word(c: char, edge: Option<char>) -> bool {
    let is_one_letter_name = false;
    continues_name(c, edge, is_one_letter_name)
}

/// Whether a character continues the name beside it, whose outermost character is `edge`.
fn continues_name(c: char, edge: Option<char>, is_one_letter_name: bool) -> bool {
    let is_letter =
        |c: char| c.is_alphanumeric() || c == '_' || c.general_category_group() == GeneralCategoryGroup::Mark;
    let Some(edge) = edge else { return false };
    if !is_letter(c) || !is_letter(edge) {
        return false;
    }
    match (is_unspaced(c), is_unspaced(edge)) {
        (false, false) => true,
        // In a script without spaces, a name may end anywhere. But a single character occurs in too many words for that.
        (true, true) => is_one_letter_name,
        // A word ends where a script with spaces meets one without.
        _ => false,
    }
}

/// Returns where a text mentions a name, in bytes: as a separate word outside of links, in upper or lower case.
pub fn mentioned(text: &str, nick: &str) -> Vec<Range<usize>> {
    let mut found: Vec<Range<usize>> = Vec::new();
    // A shortcut, because this runs for every line that arrives, and few have the name.
    if text.is_ascii() && !text.to_ascii_lowercase().contains(&nick.to_lowercase()) {
        return found;
    }
    let wanted: Vec<char> = nick.chars().flat_map(char::to_lowercase).collect();
    if wanted.is_empty() {
        return found;
    }
    let is_one_letter_name = wanted.len() == 1;
    let mut before = None;
    for (start, c) in text.char_indices() {
        let is_within_word =
            before.is_some_and(|before| continues_name(before, nick.chars().next(), is_one_letter_name));
        before = Some(c);
        if is_within_word || found.last().is_some_and(|last| start < last.end) {
            continue;
        }
        let rest = text.get(start..).unwrap_or_default();
        let Some(after_name) = strip_name(rest, &wanted) else { continue };
        let word_goes_on =
            after_name.starts_with(|after: char| continues_name(after, nick.chars().last(), is_one_letter_name));
        if !word_goes_on {
            found.push(start..text.len() - after_name.len());
        }
    }
    if !found.is_empty() {
        let links = links(text);
        found.retain(|name| !links.iter().any(|link| link.contains(&name.start)));
    }
    found
}

/// Returns what follows a name, if the text begins with it in any case. `name` is in lower case.
fn strip_name<'a>(text: &'a str, mut name: &[char]) -> Option<&'a str> {
    let mut chars = text.chars();
    while !name.is_empty() {
        for lower in chars.next()?.to_lowercase() {
            name = name.strip_prefix(&[lower])?;
        }
    }
    Some(chars.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mentions_are_words() {
        for (text, nick, expect) in [
            ("ana: hi", "ana", &[(0, 3)][..]),
            ("hi Ana, ANA!", "ana", &[(3, 6), (8, 11)]),
            ("banana ana_b", "ana", &[]),
            ("@ana", "ana", &[(1, 4)][..]),
            ("anaさん @ana님", "ana", &[(0, 3), (11, 14)]),
            ("请ana看", "ana", &[(3, 6)][..]),
            ("小明你好", "小明", &[(0, 6)][..]),
            ("राम रामा", "राम", &[(0, 9)][..]),
            ("https://x.org/ana/repo, ana", "ana", &[(24, 27)][..]),
            ("ana", "", &[]),
            ("İx ix", "ix", &[(4, 6)][..]),
            ("日本 日", "日", &[(7, 10)][..]),
        ] {
            let found: Vec<_> = mentioned(text, nick).into_iter().map(|range| (range.start, range.end)).collect();
            assert_eq!(found, expect, "{text:?}");
        }
    }
}
