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
    let mut resume_at = 0;
    let mut before = ' ';
    // The markers of italic and struck text that are open. At the end of a link, such a marker closes the formatting.
    let mut open_markers = Vec::new();
    for (start, c) in text.char_indices() {
        let rest = text.get(start..).unwrap_or_default();
        let is_word_start = !before.is_alphanumeric();
        before = c;
        if start < resume_at {
            continue;
        }
        match c {
            '\n' => open_markers.clear(),
            '_' | '~' => {
                open_markers.retain(|marker| *marker != c);
                let is_opening = is_word_start && rest.chars().nth(1).is_some_and(char::is_alphanumeric);
                if is_opening {
                    open_markers.push(c);
                }
            }
            'h' | 'H' => {
                let Some(address) = after_scheme(rest) else { continue };
                let (length, scanned) = measure_address(address, &open_markers);
                let scheme_end = text.len() - address.len();
                if length > 0 {
                    links.push(start..scheme_end + length);
                }
                resume_at = scheme_end + scanned;
            }
            _ => {}
        }
    }
    links
}

/// Returns what follows the scheme, if the text begins with one and a host.
fn after_scheme(text: &str) -> Option<&str> {
    let split_scheme =
        |scheme: &str| text.split_at_checked(scheme.len()).filter(|(start, _)| start.eq_ignore_ascii_case(scheme));
    let (_, address) = split_scheme("https://").or_else(|| split_scheme("http://"))?;
    let has_host = address.starts_with(|c: char| c.is_alphanumeric() || c == '[');
    if has_host { Some(address) } else { None }
}

/// Returns the length of the address with which the text begins, and from where to look for the next link.
fn measure_address(text: &str, markers: &[char]) -> (usize, usize) {
    // A bracket is part of the link if its partner is.
    let mut brackets = Vec::new();
    let mut in_host = true;
    let mut before = '/';
    let mut end = text.len();
    for (at, c) in text.char_indices() {
        if "/?#".contains(c) {
            in_host = false;
        }
        let is_end = match c {
            '(' | '[' | '{' => {
                brackets.push(at);
                false
            }
            ')' | ']' | '}' => {
                let partner = brackets.pop();
                partner.is_none()
            }
            _ => ends_address(c, before, in_host),
        };
        if is_end {
            end = at;
            break;
        }
        before = c;
    }

    let first_unclosed = brackets.first().copied();
    let address = text.get(..first_unclosed.unwrap_or(end)).unwrap_or_default();
    // Punctuation at the end belongs to the sentence.
    let length =
        address.trim_end_matches(|c| ".,;:!?'*".contains(c) || WITHIN_WORDS.contains(c) || markers.contains(&c)).len();
    // The text after an unclosed bracket is not scanned again, so that the time stays linear.
    let scanned = if first_unclosed.is_some() { end } else { length };
    (length, scanned)
}

/// Whether an address ends at `c`, which is not a bracket.
fn ends_address(c: char, before: char, in_host: bool) -> bool {
    if matches!(c, '<' | '>' | '"' | '`' | '\\') || c.is_whitespace() || c.is_control() {
        return true;
    }
    if c.is_ascii() {
        return in_host && ",;!'|*".contains(c);
    }
    // In these scripts, the sentence goes on without a space.
    if in_host && before.is_ascii_alphanumeric() && is_unspaced(c) {
        return true;
    }
    let is_sign =
        matches!(c.general_category_group(), GeneralCategoryGroup::Punctuation | GeneralCategoryGroup::Symbol);
    is_sign && (in_host || !WITHIN_WORDS.contains(c))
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
