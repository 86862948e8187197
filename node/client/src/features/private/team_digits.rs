//! Recognizes an invitation to a team, `LABEL~team~DIGITS`, whose tildes were dropped or replaced.
//!
//! Messengers take `~team~` for markup, and strike the word through. What is left is `team` before a long run of digits.
//! The *digits* are those of base 32, so most are letters.

use std::ops::Range;

use super::mail::{self, is_dash, is_tilde};

const WORD: &str = "team";
/// How many characters follow `~team~`.
pub(super) const TEAM_DIGITS: usize = 80;
/// How many digits may be missing, and how many may be outside of base 32.
const MAX_TYPOS: usize = 2;
/// How many line breaks or spaces may interrupt the digits. Text with more of them is prose.
const MAX_GAPS: usize = 3;
/// How many invitations of one text are repaired. Each takes hundreds of checksums.
const MAX_REPAIRED: usize = 4;

/// Where the parts of an invitation stand in a text.
pub(super) struct TeamDigits {
    word_start: usize,
    pub(super) digits: Range<usize>,
}

/// Finds what has the shape of an invitation, whether or not its checksum holds.
pub(super) fn find(text: &str) -> Vec<TeamDigits> {
    let mut found = Vec::new();
    for (word_start, _) in text.to_ascii_lowercase().match_indices(WORD) {
        let word_end = word_start + WORD.len();
        if let Some(digits) = text.get(word_end..).and_then(leading_digits) {
            found.push(TeamDigits { word_start, digits: word_end + digits.start..word_end + digits.end });
        }
    }
    found
}

/// Returns copies of a text in which `~team~` is restored. The caller finds the right one by its checksum.
pub(super) fn repaired(text: &str) -> Vec<String> {
    let mut candidates = Vec::new();
    for TeamDigits { word_start, digits } in find(text).into_iter().take(MAX_REPAIRED) {
        let before: String = mail::decoded(text.get(..word_start).unwrap_or_default()).map(|(c, _)| c).collect();
        let rest = text.get(digits.start..).unwrap_or_default();
        // A hyphen before `team` may stand for the tilde, or be the end of the label, so both are tried.
        for label in [before.trim_end_matches(is_separator), before.as_str()] {
            candidates.push(format!("{label}~{WORD}~{rest}"));
        }
    }
    candidates.dedup();
    candidates
}

/// Returns the place of the digits with which a text begins, perhaps after a separator.
fn leading_digits(text: &str) -> Option<Range<usize>> {
    let mut chars = mail::decoded(text).take(2 * TEAM_DIGITS).skip_while(|(c, _)| is_separator(*c)).peekable();
    let (_, first_place) = chars.peek()?;
    let start = first_place.start;
    let mut end = start;
    let mut digits = String::new();
    let mut gaps = 0;
    let mut is_in_gap = false;
    for (c, at) in chars {
        if is_wrapping(c) {
            if !is_in_gap {
                gaps += 1;
            }
        } else if c.is_ascii_alphanumeric() && gaps <= MAX_GAPS && digits.len() < TEAM_DIGITS {
            digits.push(c);
            end = at.end;
        } else {
            break;
        }
        is_in_gap = is_wrapping(c);
    }
    let is_long_enough = digits.len() >= TEAM_DIGITS - MAX_TYPOS;
    // These rule out a hexadecimal hash, and long words.
    let is_base32 = digits.matches(['0', '1', '8', '9']).count() <= MAX_TYPOS;
    let has_numeral = digits.contains(|c: char| c.is_ascii_digit());
    (is_long_enough && is_base32 && has_numeral).then_some(start..end)
}

/// Whether wrapping or quoting a line puts this character in.
fn is_wrapping(c: char) -> bool {
    c.is_whitespace() || is_dash(c) || ">|=\\".contains(c)
}

/// Whether this character may stand where a tilde was.
fn is_separator(c: char) -> bool {
    is_tilde(c) || is_wrapping(c) || "_`^".contains(c)
}
