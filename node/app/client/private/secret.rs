//! Recognizes an invitation in a text, also one that was mangled on its way.
//!
//! One with a typo opens nothing, but it is as secret as the right one: a few guesses repair it.

use std::ops::Range;

use distchat_node::RoomName;

use crate::client::rpc::{Client, Problem};

/// How many characters follow the `~`, and how many a label has at most.
const DIGITS: usize = 32;
const LABEL: usize = 31;

/// An invitation in a text.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Found {
    /// The room's full name, unless there is a typo.
    pub(crate) room: Option<RoomName>,
    /// Where the secret part stands.
    digits: Range<usize>,
}

/// Finds the first invitation.
pub(crate) fn find(text: &str) -> Option<Found> {
    text.match_indices(['~', '-', '_', '`', '^']).find_map(|(at, separator)| {
        let (before, after) = (text.get(..at)?, text.get(at + 1..)?);
        // Behind a character that was typed in place of the `~`, only the checksum tells an invitation.
        if separator != "~" {
            after.get(..DIGITS).filter(|digits| digits.chars().all(is_digit))?;
            return whole(before, after)
                .map(|(room, length)| Found { room: Some(room), digits: at + 1..at + 1 + length });
        }
        let (room, length) = match whole(before, after) {
            Some((room, length)) => (Some(room), length),
            None => (None, mangled(after)?),
        };
        Some(Found { room, digits: at + 1..at + 1 + length })
    })
}

/// Whether a text has the part after the `~` alone, which is what a double click selects.
pub(crate) fn has_digits(text: &str) -> bool {
    let is_random = |word: &str| has_numeral(word) && !word.bytes().all(|byte| byte.is_ascii_hexdigit());
    text.split_whitespace().any(|word| word.len() == DIGITS && word.chars().all(is_digit) && is_random(word))
}

/// Returns a text without the secrets in it.
pub(crate) fn hide(mut text: &str) -> String {
    let mut hidden = String::new();
    while let Some(Found { digits, .. }) = find(text) {
        hidden.extend([text.get(..digits.start).unwrap_or_default(), "…"]);
        text = text.get(digits.end..).unwrap_or_default();
    }
    hidden + text
}

/// Refuses a mangled invitation as the name of a public room, unless the profile has that room already.
pub(crate) async fn check_room(node: &Client, name: &RoomName) -> Result<(), Problem> {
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
    Err(Problem::new("bad-invitation", format!("no room was opened: {why}")))
}

fn is_digit(c: char) -> bool {
    c.is_ascii_alphabetic() || ('2'..='7').contains(&c)
}

fn has_numeral(word: &str) -> bool {
    word.contains(|c: char| c.is_ascii_digit())
}

/// Reads an invitation whose checksum holds, whatever a mail has done to its lines. Returns the length of its digits, too.
fn whole(before: &str, after: &str) -> Option<(RoomName, usize)> {
    let kept = after.char_indices().take(8 * DIGITS).filter(|(_, c)| !c.is_whitespace() && !">-=".contains(*c));
    let kept: Vec<(usize, char)> = kept.take(DIGITS).take_while(|(_, c)| is_digit(*c)).collect();
    let (last, _) = kept.get(DIGITS - 1)?;
    let mut name: String = ['~'].into_iter().chain(kept.iter().map(|(_, c)| *c)).collect();
    // Only the checksum tells where the label begins.
    before.chars().rev().filter(|c| !c.is_whitespace()).take(LABEL).find_map(|c| {
        name.insert(0, c);
        RoomName::parse(&name).ok().filter(RoomName::is_secret).map(|room| (room, last + 1))
    })
}

/// Returns the length of what looks like digits with a typo, in one or two pieces, or like their first half.
fn mangled(after: &str) -> Option<usize> {
    let word = |text: &str| text.bytes().take_while(u8::is_ascii_alphanumeric).count();
    let first = word(after);
    let gap = after.bytes().skip(first).take(3).take_while(|byte| b" \t\r\n.,;-_".contains(byte)).count();
    let both = first + gap + word(after.get(first + gap..)?);
    let fits = |length: usize, digits: Range<usize>, typos: usize| {
        let text = after.get(..length).unwrap_or_default();
        let all = text.chars().filter(char::is_ascii_alphanumeric);
        digits.contains(&all.clone().count())
            && all.filter(|c| !is_digit(*c)).count() <= typos
            && (first >= DIGITS - 2 || has_numeral(text))
    };
    if fits(first, DIGITS - 2..DIGITS + 8, 2) {
        Some(first)
    } else if fits(both, DIGITS - 2..DIGITS + 3, 2) {
        Some(both)
    } else {
        fits(first, DIGITS / 2..DIGITS, 0).then_some(first)
    }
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
        let (whole, (start, end)) = (room.as_str(), room.as_str().split_at(17));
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
