//! Recognizes an invitation in a text, also one that was mangled on its way.
//!
//! An invitation reads `LABEL~DIGITS`. The *digits* are its secret and a checksum, in base 32, so most are letters.
//!
//! One with a typo opens nothing, but it is as secret as the right one: a few guesses repair it.

use std::ops::Range;

use distchat_node::{Code, LinkCode, RelayAddress, RoomName};

use super::mail::{self, is_dash, is_invisible, is_tilde};
use super::team_digits::{self, TEAM_DIGITS};
use crate::rpc::{Client, Problem};

/// How many characters follow the `~`.
const DIGITS: usize = 32;
/// How many characters a label has at most.
pub(super) const LABEL: usize = 31;
/// Into how many characters a mail program may turn a single one, by encoding or quoting.
const MAX_ENCODED_CHARS: usize = 16;

/// How many *gaps*, such as line breaks, may interrupt the digits if another character stands in place of the `~`.
/// The limit saves computing a checksum at every hyphen of ordinary prose.
const MAX_GAPS_WITHOUT_TILDE: usize = 2;
/// After a `~`, each digit may have a gap before it.
const ANY_GAPS: usize = DIGITS;
/// How many mistyped digits may be missing, and how many may be outside of base 32.
const MAX_TYPOS: usize = 2;
/// How many characters may be glued to mistyped digits that are in one piece.
const MAX_GLUED_CHARS: usize = 7;
/// How many characters may stand between two pieces of mistyped digits.
const MAX_GAP_CHARS: usize = 8;

/// An invitation in a text.
#[derive(Debug, PartialEq, Eq)]
pub struct InvitationMatch {
    /// The room's full name. `None` if there is a typo, or the invitation is to a team.
    pub room: Option<RoomName>,
    /// Where the secret part stands.
    digits: Range<usize>,
}

/// Finds the first invitation whose checksum holds, or else the first with a typo.
pub fn find(text: &str) -> Option<InvitationMatch> {
    // `false` sorts first, and of equal ones the first is taken.
    all(text).min_by_key(|found| found.room.is_none())
}

/// Whether a text that is given to `accept` is meant as an invitation, and not as somebody's name.
pub fn is_meant(text: &str) -> bool {
    mail::decoded(text).any(|(c, _)| c == '~') || find(text).is_some()
}

/// Returns what follows each whole invitation to a room.
pub(super) fn texts_after<'a>(text: &'a str, room: &'a RoomName) -> impl Iterator<Item = &'a str> {
    all(text).filter(move |found| found.room.as_ref() == Some(room)).filter_map(|found| text.get(found.digits.end..))
}

/// Whether a text has an invitation in it, or only its secret, perhaps with a typo.
pub(crate) fn has_invitation(text: &str) -> bool {
    find(text).is_some() || has_digits(text)
}

/// Whether a text has a relay's address in it, perhaps with a typo.
pub fn has_relay_address(text: &str) -> bool {
    RelayAddress::secret_in(text).is_some()
}

fn all(text: &str) -> impl Iterator<Item = InvitationMatch> {
    let separators = mail::decoded(text).filter(|(c, _)| is_tilde(*c) || is_dash(*c) || "_`^".contains(*c));
    let separated = separators.filter_map(|(separator, at)| around_separator(text, separator, at));
    let mut all: Vec<InvitationMatch> = separated.chain(without_tilde(text)).collect();
    for to_team in team_digits::find(text) {
        // The invitation to a room called `team` has that shape, too, if long words follow it.
        let is_to_room = all.iter().any(|found| found.room.is_some() && found.digits.contains(&to_team.digits.start));
        if !is_to_room {
            all.push(InvitationMatch { room: None, digits: to_team.digits });
        }
    }
    all.sort_by_key(|found| found.digits.start);
    all.into_iter()
}

/// Reads the invitation whose label ends, and whose digits begin, at this separator.
fn around_separator(text: &str, separator: char, at: Range<usize>) -> Option<InvitationMatch> {
    let before = text.get(..at.start)?;
    let after = text.get(at.end..)?;
    // A team's invitation reads `LABEL~team~DIGITS`. Its checksum is not tested here. A valid invitation to a room whose
    // label ends in `team` takes precedence.
    if is_tilde(separator)
        && let Some(length) = team_digits_len(before, after)
        && read_valid(before, after, ANY_GAPS).is_none()
    {
        return Some(InvitationMatch { room: None, digits: at.end..at.end + length });
    }
    let gaps = if is_tilde(separator) { ANY_GAPS } else { MAX_GAPS_WITHOUT_TILDE };
    // A public room's name may contain `&tilde;` or `=7e`. So after these, only a valid checksum makes an invitation.
    let is_html_or_quoted_printable = text.get(at.start..)?.starts_with(['&', '=']);
    let allows_typo = is_tilde(separator) && !is_html_or_quoted_printable;
    let (room, length) = match read_valid(before, after, gaps) {
        Some((room, length)) => (Some(room), length),
        None if allows_typo => (None, mangled_len(after)?),
        None => return None,
    };
    Some(InvitationMatch { room, digits: at.end..at.end + length })
}

/// Returns the length of the digits after `~team~`, if there are more of them than a room's invitation has.
fn team_digits_len(before: &str, after: &str) -> Option<usize> {
    const MARK: &str = "~team";
    let end = before.get(before.len().saturating_sub(MARK.len())..)?;
    if !end.eq_ignore_ascii_case(MARK) {
        return None;
    }
    // A line break may follow the first digits.
    let digits =
        after.char_indices().filter(|(_, c)| !c.is_whitespace()).take_while(|(_, c)| c.is_ascii_alphanumeric());
    let beyond_room_digits = digits.take(TEAM_DIGITS).skip(DIGITS);
    let (last, _) = beyond_room_digits.last()?;
    Some(last + 1)
}

/// Finds the invitations that have lost their `~`, by the checksum of the digits at the end of a word.
fn without_tilde(text: &str) -> Vec<InvitationMatch> {
    let mut found = Vec::new();
    let mut length = 0;
    // The added space ends the last word.
    for (end, c) in text.char_indices().chain([(text.len(), ' ')]) {
        if is_base32_digit(c) {
            length += 1;
            continue;
        }
        if length >= DIGITS {
            found.extend(with_digits_at(text, end - DIGITS..end));
        }
        length = 0;
    }
    found
}

fn with_digits_at(text: &str, digits: Range<usize>) -> Option<InvitationMatch> {
    let gaps = 0;
    let (room, _) = read_valid(text.get(..digits.start)?, text.get(digits.clone())?, gaps)?;
    Some(InvitationMatch { room: Some(room), digits })
}

/// Whether a text has the part after the `~` alone, which is what a double click selects.
pub(crate) fn has_digits(text: &str) -> bool {
    // This rules out a long word, which has no numeral, and a hexadecimal hash.
    let is_random = |word: &str| has_numeral(word) && !word.bytes().all(|byte| byte.is_ascii_hexdigit());
    let words = text.split_whitespace().filter(|word| word.len() >= DIGITS);
    let mut words = words.map(|word| word.trim_matches(|c: char| !c.is_alphanumeric()).replace(is_invisible, ""));
    words.any(|word| word.len() == DIGITS && word.chars().all(is_base32_digit) && is_random(&word))
}

/// Returns a text without the secrets in it.
pub fn hide(text: &str) -> String {
    let mut hidden = String::new();
    let mut done = 0;
    for InvitationMatch { digits, .. } in all(text) {
        // There is nothing between two matches that overlap, so they share one `…`.
        if let Some(between) = text.get(done..digits.start) {
            hidden.push_str(between);
            hidden.push('…');
        }
        done = done.max(digits.end);
    }
    hidden += text.get(done..).unwrap_or_default();
    while let Some(digits) = RelayAddress::secret_in(&hidden).or_else(|| LinkCode::find(&hidden)) {
        hidden.replace_range(digits, "…");
    }
    hidden
}

/// Refuses a mangled invitation as the name of a public room, unless the profile has that room already.
pub async fn check_room(node: &Client, name: &RoomName) -> Result<(), Problem> {
    if !name.is_public() {
        return Ok(());
    }
    let Some(found) = find(name.as_str()) else { return Ok(()) };
    if node.stored_rooms().await?.iter().any(|room| room.name == *name) {
        return Ok(());
    }
    let why = match found.room {
        Some(room) => format!("this is the invitation to {room} with other characters around it: `accept` takes it"),
        None => "this looks like an invitation with a typo, or a part of one: copy it again".to_owned(),
    };
    Err(Problem::new(Code::BadInvitation, format!("no room was opened: {why}")))
}

/// Whether this is a digit of base 32, in which secrets are written.
fn is_base32_digit(c: char) -> bool {
    c.is_ascii_alphabetic() || ('2'..='7').contains(&c)
}

fn has_numeral(word: &str) -> bool {
    word.contains(|c: char| c.is_ascii_digit())
}

/// Reads an invitation whose checksum holds, with at most `gaps` gaps between its digits. Also returns how many bytes they span.
fn read_valid(before: &str, after: &str, mut gaps: usize) -> Option<(RoomName, usize)> {
    let mut digits = String::new();
    let mut length = 0;
    let mut is_in_gap = false;
    for (c, at) in mail::decoded(after).take(MAX_ENCODED_CHARS * DIGITS) {
        if digits.len() == DIGITS || is_tilde(c) || (c.is_alphanumeric() && !is_base32_digit(c)) {
            break;
        }
        if is_base32_digit(c) {
            digits.push(c);
            length = at.end;
        } else if !is_in_gap {
            if gaps == 0 {
                return None;
            }
            gaps -= 1;
        }
        is_in_gap = !is_base32_digit(c);
    }
    if digits.len() < DIGITS {
        return None;
    }
    let start = before.char_indices().rev().nth(MAX_ENCODED_CHARS * LABEL).map_or(0, |(at, _)| at);
    for original in mail::originals(before.get(start..)?) {
        let mut name = format!("~{digits}");
        // Only the checksum tells where the label begins, so ever longer ones are tried. With accents as characters of
        // their own, a label may be twice as long.
        for c in original.chars().rev().take(2 * LABEL) {
            name.insert(0, c);
            if let Ok(room) = RoomName::parse(&name)
                && room.is_secret()
            {
                return Some((room, length));
            }
        }
    }
    None
}

/// Returns the length of what looks like digits with a typo, in one or two pieces, or like their first half.
fn mangled_len(after: &str) -> Option<usize> {
    let ascii = |c: char| {
        if c.is_ascii() {
            c
        } else if is_dash(c) || c.is_whitespace() {
            ' '
        } else {
            '?'
        }
    };
    let (text, ends): (String, Vec<usize>) =
        mail::decoded(after).take(2 * DIGITS).map(|(c, at)| (ascii(c), at.end)).unzip();
    // Each character of `text` ends at the matching place of `ends` in the original.
    let last = mangled_ascii_len(&text)?.checked_sub(1)?;
    ends.get(last).copied()
}

/// Like [`mangled_len`], for a text of ASCII characters. Mangled digits have one of three shapes:
///
/// | Shape | Example |
/// | --- | --- |
/// | one piece, perhaps with a word glued to it | `k5qw…x7mdthanks` |
/// | two pieces with a gap | `k5qw… > …x7md` |
/// | cut off, with at least half of the digits | `k5qw…` |
fn mangled_ascii_len(after: &str) -> Option<usize> {
    let first_len = leading_word_len(after);
    let first_piece = after.get(..first_len)?;
    let fewest_digits = DIGITS - MAX_TYPOS;
    let is_one_piece = (fewest_digits..=DIGITS + MAX_GLUED_CHARS).contains(&first_len);
    if is_one_piece && count_typos(first_piece) <= MAX_TYPOS {
        return Some(first_len);
    }

    let is_gap = |byte: &u8| b" \t\r\n.,;-_=>|".contains(byte);
    let gap_len = after.bytes().skip(first_len).take(MAX_GAP_CHARS).take_while(is_gap).count();
    let second_start = first_len + gap_len;
    let second_len = leading_word_len(after.get(second_start..)?);
    let both_pieces = after.get(..second_start + second_len)?;
    let digit_count = first_len + second_len;
    let is_two_pieces = digit_count.abs_diff(DIGITS) <= MAX_TYPOS && count_typos(both_pieces) <= MAX_TYPOS;
    // The shapes with shorter pieces need a numeral, which tells them from ordinary words.
    if is_two_pieces && has_numeral(both_pieces) {
        return Some(both_pieces.len());
    }

    let is_cut_off = (DIGITS / 2..fewest_digits).contains(&first_len) && count_typos(first_piece) == 0;
    (is_cut_off && has_numeral(first_piece)).then_some(first_len)
}

fn leading_word_len(text: &str) -> usize {
    text.bytes().take_while(u8::is_ascii_alphanumeric).count()
}

/// Counts the numerals that base 32 does not have.
fn count_typos(text: &str) -> usize {
    text.chars().filter(|c| c.is_ascii_alphanumeric() && !is_base32_digit(*c)).count()
}

#[cfg(test)]
mod tests {
    use distchat_crdt::private::{SECRET_LEN, name};

    use super::*;

    fn invitation() -> RoomName {
        name(&"team".parse().unwrap(), &[0xd7; SECRET_LEN]).unwrap()
    }

    #[test]
    fn invitation_is_found_among_other_characters() {
        let room = invitation();
        let whole = room.as_str();
        let (start, end) = whole.split_at(17);
        for text in [
            format!("{whole}."),
            whole.replace('~', "-"),
            format!("join \"{whole}\", please"),
            format!("p/{}", whole.to_uppercase()),
            format!("> {start}\r\n> {end}"),
            format!("~5 people: {start} {end}"),
        ] {
            assert_eq!(find(&text).unwrap().room.as_ref(), Some(&room), "{text}");
            assert!(!hide(&text).to_lowercase().contains(end), "{text}");
        }
        assert_eq!(hide(&format!("{whole} or {whole}.")), "team~… or team~….");
        assert!(has_digits(&whole[5..]));
    }

    #[test]
    fn any_label_is_found_as_mail_leaves_it() {
        for (label, sent) in [
            ("q3-plan", "Q3–plan"),
            ("a--b", "a—b"),
            ("a–b", "a–b"),
            ("bob's", "“Bob’s"),
            ("équipe", "https://example.org/?q=%C3%A9quipe"),
            ("équipe", "e\u{301}qui\u{ad}pe"),
            ("50%25", "50%25"),
            ("a>b", "> a>b"),
            ("my_team", "my\\_team\\"),
            ("planning", "> plan-\r\n> > ning"),
            ("q3-plan", "q3-\n> plan"),
        ] {
            let room = name(&label.parse().unwrap(), &[0xd7; SECRET_LEN]).unwrap();
            let (start, end) = room.as_str().rsplit_once('~').unwrap().1.split_at(9);
            for tilde in ["~", "%7E", "%257e", "∼", "~\n> "] {
                for gap in ["", "\u{200b}", "\u{ad}", "=\r\n", "‐\n", "%0D%0A%3E%20", "\n>> ", "\u{a0}"] {
                    let text = format!("{sent}{tilde}{start}{gap}{end}).");
                    assert_eq!(find(&text).unwrap().room.as_ref(), Some(&room), "{text}");
                    let typo = format!("{sent}{}{start}{gap}{}).", tilde.trim_end_matches(['\n', '>', ' ']), &end[1..]);
                    assert!([text, typo].iter().all(|text| hide(text).ends_with("…).")), "{sent} {tilde:?} {gap:?}");
                }
            }
        }
    }

    #[test]
    fn whole_invitation_is_preferred_to_its_shortened_preview() {
        let room = invitation();
        let text = format!("Subject: {}…\n\n{}", &room.as_str()[..25], room.as_str());
        assert_eq!((find(&text).unwrap().room, &*hide(&text)), (Some(room), "Subject: team~……\n\nteam~…"));
    }

    #[test]
    fn every_single_typo_is_found_and_hidden() {
        let room = invitation();
        let whole = room.as_str();
        for at in 5..whole.len() {
            for typo in ["", "0", "qq", ".", "\n"] {
                let text = format!("{}{typo}{}", &whole[..at], &whole[at + 1..]);
                assert!(hide(&text).len() <= "team~….x".len(), "{text:?}");
            }
        }
        assert_eq!(find(&whole[..24]).map(|found| found.room), Some(None));
    }

    #[test]
    fn ordinary_tildes_are_no_invitation() {
        for text in [
            "~5 minutes ago everybody went for lunch together again",
            "git reset HEAD~2 internationalization",
            "https://example.org/~maximilianmustermann/notes",
            "build~d41d8cd98f00b204e9800998ecf8427e",
            "ops~production ~/src ~~gone~~ ~é",
        ] {
            assert!(find(text).is_none() && !has_digits(text), "{text}");
        }
    }
}
