//! Detecting names that look alike.

use unicode_security::confusable_detection::skeleton;

use super::text::is_ignorable;

/// How many digits of a key a program may show beside a name.
const KEY_SUFFIX_LENGTHS: std::ops::RangeInclusive<usize> = 4..=64;
/// How many digits of their key are shown for authors without a nick.
const SHORT_KEY_DIGITS: usize = 8;

/// Returns what all names that look alike have in common: the skeleton of Unicode Technical Standard 39, section 4,
/// with case folded. It also leaves out what programs put around names. So nobody can imitate another author by
/// choosing that author's name together with digits of their key.
///
/// ```
/// use distchat_node::look;
///
/// // The first letter of the second is a Cyrillic one.
/// assert_eq!(look("ana"), look("\u{430}na"));
/// assert_eq!(look("ana"), look("Ana·7f3a"));
/// assert_ne!(look("ana"), look("hannah"));
/// ```
pub fn look(name: &str) -> String {
    let name = &name.replace(is_ignorable, "");
    // Capitals resemble other letters than small letters do, so take the skeleton before and after folding the case.
    let fold = |text: String| skeleton(&text.to_lowercase()).collect::<String>();
    let folded_once = fold(skeleton(name).collect());
    // A skeleton may have capitals again, such as `O` for `0`. And `I` has become `l`, so `i` must, too.
    let whole = fold(folded_once).replace('i', "l");
    let trim = |text: &str| text.trim_matches(is_decoration).to_owned();
    let mut look = trim(&whole);
    // Strip the words at the end that look like digits of a key.
    while let Some((rest, word)) = look.rsplit_once(is_decoration)
        && KEY_SUFFIX_LENGTHS.contains(&word.len())
        && word.chars().all(is_folded_hex_digit)
        && !trim(rest).is_empty()
    {
        look = trim(rest);
    }
    // If the name consists only of decoration, keep all of it.
    if look.is_empty() { whole } else { look }
}

/// Like [`look`], but faster, for the digits of a key that are shown for an author without a nick.
pub(crate) fn look_of_key(digits: &str) -> String {
    let as_in_look = |digit| match digit {
        '0' => 'o',
        '1' => 'l',
        other => other,
    };
    digits.chars().map(as_in_look).collect()
}

/// Whether a character can stand beside a name without seeming to be part of it.
fn is_decoration(c: char) -> bool {
    c.is_whitespace() || c.is_ascii_punctuation() || "·•≈│┃↪…".contains(c)
}

/// Whether a name with this look could be taken for the key digits that are shown for an author without a nick.
pub(crate) fn is_like_a_key(look: &str) -> bool {
    look.len() == SHORT_KEY_DIGITS && look.chars().all(is_folded_hex_digit)
}

/// Whether this is a hexadecimal digit after [`look`], which turns 0 and 1 into letters.
fn is_folded_hex_digit(c: char) -> bool {
    matches!(c, '2'..='9' | 'a'..='f' | 'o' | 'l')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_prefix_has_the_look_of_its_digits() {
        for digits in ["01234567", "89abcdef", "00000000", "11111111", "deadbeef"] {
            assert_eq!(look_of_key(digits), look(digits), "{digits}");
            assert!(is_like_a_key(&look_of_key(digits)));
        }
    }

    #[test]
    fn confusable_names_have_one_look() {
        for (name, other) in [
            ("ana", "ANA"),
            ("ana", "\u{430}n\u{430}"),
            ("paypal", "\u{440}\u{430}\u{443}\u{440}\u{430}l"),
            ("ana", "an\u{200b}a"),
            ("ana", "ana\u{fe0f}\u{3164}"),
            ("admin", "adrnin"),
            ("Ian", "lan"),
            ("BILL", "B1LL"),
            ("Bob", "\u{412}ob"),
            ("Hanna", "\u{397}anna"),
            ("scope", "ѕсоре"),
            ("ana", "𝐚𝐧𝐚"),
            ("ana", "ａｎａ"),
            ("é", "e\u{301}"),
            ("❤", "❤\u{fe0f}"),
            ("ana", " ana."),
            ("ana", "≈ana"),
            ("ana", "ana·7f3a"),
            ("ana", "ana•7f3a09c1"),
            ("ana", "ana (7f3a09c1)"),
            ("ana", "ana 7f3a09c1 7f3a09c1"),
            ("ana", "\u{430}na·７f３a"),
            ("7f3a09c1", "7f3aO9cl"),
        ] {
            assert_eq!(look(name), look(other), "{name:?} {other:?}");
        }
    }

    #[test]
    fn distinct_names_have_different_looks() {
        for (name, other) in [
            ("ana", "anna"),
            ("ana", "hannah"),
            ("bob", "b0b2"),
            ("cafe", "café"),
            ("❤", "★"),
            ("7f3a", "7f3b"),
            ("", "x"),
        ] {
            assert_ne!(look(name), look(other), "{name:?} {other:?}");
        }
    }

    #[test]
    fn look_is_idempotent() {
        for name in ["", "ana·7f3a", "·", "❤ 7f3a", "m", "1O0l", "İ", "ǅ", "ﬃ"] {
            assert_eq!(look(&look(name)), look(name), "{name:?}");
        }
    }

    #[test]
    fn digits_of_a_key_are_seen_in_whatever_script() {
        for (name, expect) in [("7f3a09c1", true), ("７ｆ３ａ０９ｃ１", true), ("7f3a09c", false), ("somebody", false)]
        {
            assert_eq!(is_like_a_key(&look(name)), expect, "{name}");
        }
    }
}
