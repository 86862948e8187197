//! Finds the links in a text.

use std::ops::Range;

use unicode_properties::{GeneralCategoryGroup, UnicodeGeneralCategory};

/// Returns where the links in a text are, in bytes and in order.
pub fn links(text: &str) -> Vec<Range<usize>> {
    let mut links: Vec<Range<usize>> = Vec::new();
    for (start, _) in text.match_indices("http") {
        let rest = text.get(start..).unwrap_or_default();
        if (rest.starts_with("https://") || rest.starts_with("http://"))
            && links.last().is_none_or(|last| last.end <= start)
        {
            links.push(start..start + length(rest));
        }
    }
    links
}

/// Returns the length of the link with which the text begins.
fn length(text: &str) -> usize {
    let mut open = 0_usize;
    let ends = |c: char| match c {
        '(' => {
            open += 1;
            false
        }
        // A bracket that was opened in the link is part of it.
        ')' => open.checked_sub(1).map(|less| open = less).is_none(),
        '<' | '>' | '"' => true,
        _ => c.is_whitespace() || c >= '\u{3000}' && c.general_category_group() == GeneralCategoryGroup::Punctuation,
    };
    // Punctuation at the end belongs to the sentence.
    text.split(ends).next().unwrap_or_default().trim_end_matches(['.', ',', ';', ':', '!', '?', '\'']).len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_end_where_the_sentence_goes_on() {
        let text =
            "(http://a.org/x), https://b.org/Rust_(game). 见https://c.org/东京。好 https://d.org/?u=http://e.org";
        let found: Vec<&str> = links(text).into_iter().map(|link| &text[link]).collect();
        assert_eq!(
            found,
            ["http://a.org/x", "https://b.org/Rust_(game)", "https://c.org/东京", "https://d.org/?u=http://e.org"]
        );
    }
}
