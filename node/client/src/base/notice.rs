//! A sentence for the user, as data. Each front end words the parts in its own way: a terminal prints a room's name or
//! title, and the page prints what its list of rooms shows.
//!
//! Sentences are written as text, because the library's errors and events arrive as text.
//! [`Notice::read`] is the one place that takes them apart, and it relies on two rules:
//!
//! - A command to type stands in backticks, or is a slash command with one argument.
//! - A user's own words follow a quotation mark or `<`. From there on, nothing is reworded. So a sentence names its rooms
//!   before any control, which stands in quotation marks, too.

use distchat_node::RoomName;
use serde::Serialize;

const QUOTATION_STARTS: [char; 3] = ['"', '“', '<'];
/// What separates words, besides white space.
const SEPARATORS: [char; 6] = [',', ';', ':', '(', ')', '`'];
const SENTENCE_ENDS: [char; 4] = ['.', '?', '!', '…'];
/// How many digits of a key follow a conversation's name.
const KEY_DIGITS: usize = 8;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Notice {
    pub parts: Vec<NoticePart>,
}

/// `text` is the part as it was written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "part", rename_all = "snake_case")]
pub enum NoticePart {
    Words {
        text: String,
    },
    /// A room that the sentence is about. A public room is among the words, since it has no other name.
    Room {
        text: String,
        room: RoomName,
    },
    /// A room in a command that the user may type.
    Argument {
        text: String,
        room: RoomName,
    },
    /// The digits of a contact's key, where the sentence is clear without them.
    Key {
        text: String,
    },
}

/// A name or a title by which a sentence may call a room.
pub type KnownName<'a> = (&'a str, &'a RoomName);

impl Notice {
    pub fn read(text: &str) -> Self {
        Self::read_with(text, &[])
    }

    /// Also finds these names, which may be titles with spaces.
    pub fn read_with(text: &str, known: &[KnownName<'_>]) -> Self {
        let (mut rest, quotation) = text.split_at(text.find(QUOTATION_STARTS).unwrap_or(text.len()));
        let is_about_keys = text.split(|c: char| !c.is_alphabetic()).any(|word| word == "key" || word == "keys");
        let mut notice = Self::default();
        let mut is_in_backticks = false;
        let mut follows_slash_command = false;
        while let Some(first) = rest.chars().next() {
            if is_separator(first) {
                is_in_backticks ^= first == '`';
                follows_slash_command &= first == ' ';
                notice.push_words(take(&mut rest, first.len_utf8()));
                continue;
            }
            let Some((length, room)) = leading_room(rest, known) else {
                let length = leading_word(rest).len();
                let word = take(&mut rest, length);
                follows_slash_command = word.starts_with('/');
                notice.push_words(word);
                continue;
            };
            let text = take(&mut rest, length).to_owned();
            if is_in_backticks || std::mem::take(&mut follows_slash_command) {
                notice.parts.push(NoticePart::Argument { text, room });
                continue;
            }
            let key_length = leading_key(rest).filter(|_| room.is_conversation() && !is_about_keys);
            notice.parts.push(NoticePart::Room { text, room });
            if let Some(length) = key_length {
                notice.parts.push(NoticePart::Key { text: take(&mut rest, length).to_owned() });
            }
        }
        if !quotation.is_empty() {
            notice.push_words(quotation);
        }
        notice
    }

    fn push_words(&mut self, words: &str) {
        match self.parts.last_mut() {
            Some(NoticePart::Words { text }) => text.push_str(words),
            _ => self.parts.push(NoticePart::Words { text: words.to_owned() }),
        }
    }
}

impl NoticePart {
    pub fn text(&self) -> &str {
        match self {
            Self::Words { text } | Self::Room { text, .. } | Self::Argument { text, .. } | Self::Key { text } => text,
        }
    }
}

fn is_separator(c: char) -> bool {
    c.is_whitespace() || SEPARATORS.contains(&c)
}

/// Takes the first `length` bytes off a text.
fn take<'a>(text: &mut &'a str, length: usize) -> &'a str {
    let (taken, rest) = text.split_at(length);
    *text = rest;
    taken
}

fn leading_word(text: &str) -> &str {
    text.split(is_separator).next().unwrap_or(text)
}

/// Returns the room with whose name a text begins, and the length of that name.
fn leading_room(text: &str, known: &[KnownName<'_>]) -> Option<(usize, RoomName)> {
    let word = leading_word(text).trim_end_matches(SENTENCE_ENDS);
    if !word.contains('/') {
        return None;
    }
    let goes_on = |rest: &str| rest.starts_with(|c: char| c.is_alphanumeric() || c == '-' || c == '_');
    let fitting = known.iter().filter(|(name, _)| text.strip_prefix(name).is_some_and(|rest| !goes_on(rest)));
    if let Some((name, room)) = fitting.max_by_key(|(name, _)| name.len()) {
        return Some((name.len(), (*room).clone()));
    }
    // A placeholder such as `TEAM/ROOM` is a valid name, but not as it is written.
    let room = RoomName::parse_local(word).ok().filter(|room| room.is_alias() && room.as_str() == word)?;
    Some((word.len(), room))
}

/// Returns the length of ` (0123abcd)`, if a text begins like that.
fn leading_key(text: &str) -> Option<usize> {
    let (digits, _) = text.strip_prefix(" (")?.split_once(')')?;
    let is_key = digits.len() == KEY_DIGITS && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_key.then_some(KEY_DIGITS + " ()".len())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn marked(notice: &Notice) -> String {
        let mark = |part: &NoticePart| match part {
            NoticePart::Words { text } => text.clone(),
            NoticePart::Room { room, .. } => format!("[room {room}]"),
            NoticePart::Argument { room, .. } => format!("[argument {room}]"),
            NoticePart::Key { .. } => "[key]".to_owned(),
        };
        notice.parts.iter().map(mark).collect()
    }

    #[test]
    fn rooms_are_told_from_commands_and_quotations() {
        let deal = RoomName::parse_local("acme/deal-3fa9c1").unwrap();
        for (text, expected) in [
            ("you stay in p/plans.", "you stay in [room p/plans]."),
            ("/join p/a opens p/a", "/join [argument p/a] opens [room p/a]"),
            ("p/a: `distchat invite p/a WHO`", "[room p/a]: `distchat invite [argument p/a] WHO`"),
            ("acme/Big Deal is private", "[room acme/deal-3fa9c1] is private"),
            ("acme/Big Dealer, TEAM/ROOM, general", "acme/Big Dealer, TEAM/ROOM, general"),
            ("dm/bo (0123abcd) wrote “ask dm/eve (4567cdef)”", "[room dm/bo][key] wrote “ask dm/eve (4567cdef)”"),
            ("dm/bo (0123abcd) has a new key", "[room dm/bo] (0123abcd) has a new key"),
        ] {
            assert_eq!(marked(&Notice::read_with(text, &[("acme/Big Deal", &deal)])), expected);
        }
    }

    proptest! {
        #[test]
        fn parts_add_up_to_the_text(text in "(p/|dm/|/join| \\(0123abcd\\)|[ aé`“.…:/]){0,20}") {
            let written: String = Notice::read(&text).parts.iter().map(NoticePart::text).collect();
            prop_assert_eq!(written, text);
        }
    }
}
