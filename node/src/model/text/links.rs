//! Finds the links in a text.

use std::ops::Range;

use unicode_properties::{GeneralCategoryGroup, UnicodeGeneralCategory};

use super::is_unspaced;

/// Punctuation beyond ASCII that stands within words and titles: hyphens, an apostrophe, dots between names, and signs of Hebrew
/// and Tibetan.
const WITHIN_WORDS: &str = "‐–’·・־׳״་";

/// Returns where the `http` and `https` links in a text are, in bytes and in order.
pub fn links(text: &str) -> Vec<Range<usize>> {
    let mut links = Vec::new();
    let (mut next, mut before) = (0, ' ');
    // The markers of italic and struck text that are open. Otherwise a link may end with these signs.
    let mut open = Vec::new();
    for (start, c) in text.char_indices() {
        let rest = text.get(start..).unwrap_or_default();
        let is_word_start = !std::mem::replace(&mut before, c).is_alphanumeric();
        match c {
            _ if start < next => {}
            '\n' => open.clear(),
            '_' | '~' => {
                open.retain(|marker| *marker != c);
                open.extend((is_word_start && rest.chars().nth(1).is_some_and(char::is_alphanumeric)).then_some(c));
            }
            'h' | 'H' => {
                let Some(address) = address(rest) else { continue };
                let (length, read) = length(address, &open);
                let scheme_end = text.len() - address.len();
                links.extend((length > 0).then_some(start..scheme_end + length));
                next = scheme_end + read;
            }
            _ => {}
        }
    }
    links
}

/// Returns what follows the scheme, if the text begins with one and a host.
fn address(text: &str) -> Option<&str> {
    let behind =
        |scheme: &str| text.split_at_checked(scheme.len()).filter(|(start, _)| start.eq_ignore_ascii_case(scheme));
    let (_, address) = behind("https://").or_else(|| behind("http://"))?;
    address.starts_with(|c: char| c.is_alphanumeric() || c == '[').then_some(address)
}

/// Returns the length of the address with which the text begins, and from where to look for the next link.
fn length(text: &str, markers: &[char]) -> (usize, usize) {
    // A bracket is part of the link if its partner is.
    let mut brackets = Vec::new();
    let (mut in_host, mut before) = (true, '/');
    let mut ends = |at: usize, c: char| {
        in_host &= !"/?#".contains(c);
        let follows_ascii = std::mem::replace(&mut before, c).is_ascii_alphanumeric();
        match c {
            '(' | '[' | '{' => {
                brackets.push(at);
                false
            }
            ')' | ']' | '}' => brackets.pop().is_none(),
            '<' | '>' | '"' | '`' | '\\' => true,
            _ if c.is_whitespace() || c.is_control() => true,
            _ if c.is_ascii() => in_host && ",;!'|*".contains(c),
            // In these scripts, the sentence goes on without a space.
            _ if in_host && follows_ascii && is_unspaced(c) => true,
            _ => {
                matches!(c.general_category_group(), GeneralCategoryGroup::Punctuation | GeneralCategoryGroup::Symbol)
                    && (in_host || !WITHIN_WORDS.contains(c))
            }
        }
    };
    let end = text.char_indices().find(|(at, c)| ends(*at, *c)).map_or(text.len(), |(at, _)| at);
    let address = text.get(..brackets.first().copied().unwrap_or(end)).unwrap_or_default();
    // Punctuation at the end belongs to the sentence.
    let length =
        address.trim_end_matches(|c| ".,;:!?'*".contains(c) || WITHIN_WORDS.contains(c) || markers.contains(&c)).len();
    (length, if brackets.is_empty() { length } else { end })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_end_where_the_sentence_goes_on() {
        // Each link stands between ⟦ and ⟧.
        for marked in [
            "(⟦http://a.org/x⟧), ⟦https://b.org/Rust_(game)⟧. ⟦https://d.org/?u=http://e.org⟧",
            "⟦Https://example.org⟧ ⟦HTTP://[::1]:80/a[0]⟧",
            "(see ⟦https://x.org/Blur_(band)⟧) [⟦https://x.org⟧](⟦https://y.org⟧) ⟦https://x.org/a⟧(or not)",
            "见⟦https://c.org/东京⟧。好（⟦https://c.org⟧）⟦https://c.org⟧를 ⟦https://例え.jp/ジョン・レノン⟧」",
            "«⟦https://x.org/a⟧» „⟦https://x.org/a⟧“ ‘⟦https://x.org/a⟧’ ⟦https://x.org/a⟧… ⟦https://x.org/a⟧—yes",
            "⟦https://x.org/a⟧، ⟦https://x.org/a⟧؟ ⟦https://x.org/a⟧। ⟦https://x.org/a⟧։ ⟦https://x.org/a⟧👍",
            "⟦https://x.org/Bose–Einstein⟧ ⟦https://x.org/a,b's⟧ ⟦https://x.org⟧,⟦https://y.org⟧'s",
            "_⟦https://x.org/a⟧_ ⟦https://x.org/a_⟧ ~~see ⟦https://x.org/~a⟧~~ *⟦https://x.org⟧* `⟦https://x.org⟧`",
            "http:// https://... http://[ ftp://x.org javascript:alert(1)",
        ] {
            let text = marked.replace(['⟦', '⟧'], "");
            let mut found = text.clone();
            for link in links(&text).into_iter().rev() {
                found.insert(link.end, '⟧');
                found.insert(link.start, '⟦');
            }
            assert_eq!(found, marked);
        }
    }
}
