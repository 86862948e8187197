//! Finds the code and the quotes in a text. A name in those calls nobody.

use std::ops::Range;

use super::mention::continues_word;

const FENCE: &str = "```";
/// The opening marks, each with the characters that close it.
const MARKS: [(char, &str); 10] = [
    ('`', "`"),
    ('"', "\""),
    ('“', "”"),
    ('„', "“”"),
    ('«', "»"),
    ('»', "«"),
    ('「', "」"),
    ('『', "』"),
    ('\'', "'"),
    ('‘', "’"),
];

/// Returns where a text has code, `>` lines and quotations, in bytes. A mark that is not closed begins nothing.
pub(crate) fn quoted(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut at = 0;
    while let Some((before, rest)) = text.split_at_checked(at)
        && let Some(first) = rest.chars().next()
    {
        match quote_length(before, rest) {
            Some(length) => {
                found.push(at..at + length);
                at += length;
            }
            None => at += first.len_utf8(),
        }
    }
    found
}

/// Returns the length of the code or quote with which `rest` begins.
fn quote_length(before: &str, rest: &str) -> Option<usize> {
    if let Some(code) = rest.strip_prefix(FENCE) {
        return code.find(FENCE).map(|length| length + 2 * FENCE.len());
    }
    let begins_line = before.is_empty() || before.ends_with('\n');
    if begins_line && rest.starts_with("> ") {
        return rest.lines().next().map(str::len);
    }
    // After a letter or a digit, a mark is an apostrophe, or means inches.
    if before.ends_with(is_in_word) { None } else { quotation_length(rest) }
}

/// Returns the length of the pair of marks with which a text begins, if both are on one line.
fn quotation_length(text: &str) -> Option<usize> {
    let (opening, closing) = MARKS.into_iter().find(|(opening, _)| text.starts_with(*opening))?;
    // Code may also stand between double backticks.
    let inner = text.strip_prefix("``").or_else(|| text.strip_prefix(opening))?;
    // Two apostrophes look like single quotes, as in "'cause it's the boys'". So those enclose only one word.
    let forbidden = if "'‘".contains(opening) { " \n" } else { "\n" };
    let end = inner.find(|c| c == opening || closing.contains(c) || forbidden.contains(c))?;
    let (content, rest) = inner.split_at_checked(end)?;
    // Unless the search has stopped at a closing mark, this is no quotation.
    let after = rest.strip_prefix("``").or_else(|| rest.strip_prefix(|c| closing.contains(c)))?;
    // A mark that stands right before a word opens another quotation, and does not close this one.
    let leans_on_next = content.ends_with(' ') && after.starts_with(|c: char| !c.is_whitespace());
    let opens_another = after.starts_with(is_in_word) || (rest.starts_with(opening) && leans_on_next);
    if opens_another { None } else { Some(text.len() - after.len()) }
}

/// Whether a character can be part of a word in a script with spaces.
pub(crate) fn is_in_word(c: char) -> bool {
    let any_spaced_letter = 'a';
    continues_word(c, Some(any_spaced_letter))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_closed_marks_quote() {
        for (text, expected) in [
            ("a `b` ``c`` d", &["`b`", "``c``"][..]),
            ("a```\nb\n``` c", &["```\nb\n```"]),
            ("> a\nb > c\n> d", &["> a", "> d"]),
            ("\"a b\", “c” „d“ « e ». 'f'", &["\"a b\"", "“c”", "„d“", "« e »", "'f'"]),
            ("彼は「a」と", &["「a」"]),
            ("\"a b \"c\"", &["\"c\""]),
            ("\"a b \"@c\"", &["\"@c\""]),
            ("\"\" a \"\"", &["\"\"", "\"\""]),
            ("\"a\nb\"", &[]),
            ("``` a", &[]),
            ("13\" or 15\"", &[]),
            ("'cause of the boys' car, it`s Bo`s", &[]),
            (">_< a", &[]),
        ] {
            let found: Vec<&str> = quoted(text).into_iter().filter_map(|range| text.get(range)).collect();
            assert_eq!(found, expected, "{text:?}");
        }
    }
}
