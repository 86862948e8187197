//! The names that people see for a team's rooms.

use std::{collections::BTreeMap, fmt};

use distchat_crdt::RoomName;
use serde::{Deserialize, Serialize};

use super::MAX_TITLE_CHARS;
use crate::model::{person::Person, text::is_ignorable};

/// A character takes at most four bytes of UTF-8.
pub(crate) const MAX_TITLE_BYTES: usize = 4 * MAX_TITLE_CHARS;

/// Returns a title with single spaces between its words, or `None` if the text cannot be one.
pub(crate) fn tidy(text: &str) -> Option<String> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let title = words.join(" ");
    let is_visible = title.chars().any(|c| c != ' ' && !is_ignorable(c));
    let has_control = title.chars().any(char::is_control);
    let fits = title.chars().count() <= MAX_TITLE_CHARS;
    if is_visible && fits && !has_control { Some(title) } else { None }
}

/// The letters by which a name is compared. `Design Team` and `design-team` have the same.
pub(crate) fn letters(name: &str) -> impl Iterator<Item = char> {
    let visible = name.chars().filter(|c| !is_ignorable(*c));
    visible.map(|c| if c == '-' { ' ' } else { c }).flat_map(char::to_lowercase)
}

/// Reads the body of a title's message. An empty title takes the earlier ones back. `None` means that the body is malformed.
pub(crate) fn decode(body: &[u8]) -> Option<String> {
    if body.is_empty() {
        return Some(String::new());
    }
    tidy(str::from_utf8(body).ok()?)
}

/// Rooms of a team that were created under one name, on computers that were apart. Each profile keeps that name for the room
/// that it had first, and numbers the others.
///
/// `Display` gives a sentence, in which people's names are raw.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TwinRooms {
    /// The name under which they were created, without the team's.
    pub label: String,
    /// What this profile calls each room, and who has created it.
    pub rooms: BTreeMap<RoomName, Person>,
}

impl fmt::Display for TwinRooms {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rooms: Vec<String> =
            self.rooms.iter().map(|(room, by)| format!("{room} by {}", by.nick_or_digits())).collect();
        write!(
            f,
            "{} rooms were created as {}: on this computer they are {}, but a colleague's may have these names \
             swapped; rename or archive one",
            rooms.len(),
            self.label,
            rooms.join(" and ")
        )
    }
}
