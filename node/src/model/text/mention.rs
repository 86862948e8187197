//! Finds where a text mentions a name.

use std::ops::Range;

use unicode_properties::{GeneralCategoryGroup, UnicodeGeneralCategory};

use super::{is_unspaced, links::links};

/// Whether a character continues the name beside it, whose outermost character is `edge`. Scripts without spaces have no
/// such rule, except that one character alone is too common to be a name there.
pub(crate) fn continues(c: char, edge: Option<char>, is_single: bool) -> bool {
    let is_letter =
        |c: char| c.is_alphanumeric() || c == '_' || c.general_category_group() == GeneralCategoryGroup::Mark;
    edge.is_some_and(|edge| match (is_unspaced(c), is_unspaced(edge)) {
        _ if !is_letter(c) || !is_letter(edge) => false,
        (true, true) => is_single,
        (one, other) => !one && !other,
    })
}

/// Returns where a text mentions a name, in bytes: as a separate word outside of links, in upper or lower case.
pub fn mentioned(text: &str, nick: &str) -> Vec<Range<usize>> {
    let mut found: Vec<Range<usize>> = Vec::new();
    // Every line that arrives comes here, and few have the name.
    if text.is_ascii() && !text.to_ascii_lowercase().contains(&nick.to_lowercase()) {
        return found;
    }
    let wanted: Vec<char> = nick.chars().flat_map(char::to_lowercase).collect();
    if wanted.is_empty() {
        return found;
    }
    let is_single = wanted.len() == 1;
    let mut before = None;
    for (start, c) in text.char_indices() {
        let free = !before.is_some_and(|before| continues(before, nick.chars().next(), is_single));
        before = Some(c);
        if !free || found.last().is_some_and(|last| start < last.end) {
            continue;
        }
        let mut left = wanted.as_slice();
        let mut end = start;
        let mut rest = text.get(start..).unwrap_or_default().chars();
        while !left.is_empty() {
            let Some(c) = rest.next() else { break };

            let Some(remaining) = c.to_lowercase().try_fold(left, |left, c| left.strip_prefix(&[c])) else { break };
            left = remaining;
            end += c.len_utf8();
        }
        if left.is_empty() && !rest.next().is_some_and(|after| continues(after, nick.chars().last(), is_single)) {
            found.push(start..end);
        }
    }
    if !found.is_empty() {
        let links = links(text);
        found.retain(|name| !links.iter().any(|link| link.contains(&name.start)));
    }
    found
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
