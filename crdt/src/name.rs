//! Room names, normalised so that all spellings of a name are equal.

use std::{fmt, sync::Arc};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use thiserror::Error;
use unicode_normalization::UnicodeNormalization;
use unicode_properties::{GeneralCategory, GeneralCategoryGroup, UnicodeGeneralCategory};

use crate::{
    private::{self, CONVERSATION},
    team::{self, TeamId},
};

/// The longest room name, in characters after normalisation.
pub const MAX_ROOM_NAME: usize = 64;
/// The longest text that is normalised at all, in characters. Normalising may join several characters into one.
const MAX_TYPED: usize = 16 * MAX_ROOM_NAME;
/// The longest list of people, in bytes. It has space for the keys of a whole team.
const MAX_LIST: usize = 32 << 10;
/// What stands before the slash in the alias of a private room.
pub(crate) const PRIVATE_PREFIX: &str = "p";

/// A room's name: NFC, trimmed, lower case, 1 to 64 characters. It contains no spaces, slashes, control characters,
/// invisible characters, private-use characters or unassigned ones. Two spellings of one name are equal.
///
/// ```
/// use distchat_crdt::RoomName;
///
/// assert_eq!(RoomName::parse("General")?, RoomName::parse("  general\n")?);
/// assert_eq!("Café".parse::<RoomName>()?.to_string(), "café");
/// # Ok::<(), distchat_crdt::RoomNameError>(())
/// ```
///
/// The name of a [private room](crate::private) is a secret, so a node calls such a room by an *alias*: `p/team`, `dm/ann` for a
/// conversation, or `acme/dev` for a room of a [team]. This type also holds aliases. They mean something only in one profile, and have no room id.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RoomName(Arc<str>);

/// The room that a name refers to.
///
/// ```
/// use distchat_crdt::{RoomName, RoomRef};
///
/// assert_eq!(RoomName::parse("general")?.to_ref(), RoomRef::Public("general"));
/// assert_eq!(RoomName::parse_local("p/team")?.to_ref(), RoomRef::Private("team"));
/// assert_eq!(RoomName::direct("@Ann")?.to_ref(), RoomRef::Direct("ann"));
/// # Ok::<(), distchat_crdt::RoomNameError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoomRef<'a> {
    /// A room that everybody can enter who knows this name.
    Public(&'a str),
    /// The private room that has this label in one profile, or in one of its [teams](RoomName::team).
    Private(&'a str),
    /// The conversation with the person who has this name in one profile.
    Direct(&'a str),
    /// The full name of a private room or a conversation. The variant does not hold the name, because it is secret. A node
    /// accepts such a name, and reports the room by its alias.
    Secret,
}

/// Why a text is not a room name.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RoomNameError {
    /// Nothing is left after trimming.
    #[error("a room name cannot be empty: give at least one letter, such as `general`")]
    Empty,
    /// More than [`MAX_ROOM_NAME`] characters.
    #[error("a room name has at most {MAX_ROOM_NAME} characters, and this one has {0}: choose a shorter one")]
    TooLong(usize),
    /// A character that a name cannot contain.
    #[error("a room name cannot contain {what} (U+{code:04X}): use letters, digits, `-` and the like")]
    Forbidden {
        /// The code point.
        code: u32,
        /// What kind of character it is, for the error message.
        what: &'static str,
    },
}

impl RoomName {
    /// Normalises and checks a room name.
    ///
    /// # Errors
    /// If the text is not a room name; the error says which rule it breaks.
    pub fn parse(text: &str) -> Result<Self, RoomNameError> {
        // The full name of a team's room is the only one with a slash: the team's id, and a private room's name.
        if let Some((team, rest)) = team::split_name(text.trim())
            && !rest.contains('/')
            && let Ok(private) = Self::parse(rest)
            && private.is_secret()
            && private.label() != CONVERSATION
        {
            return Ok(private.in_team(team));
        }
        // Refuse a text that is far too long before doing any work on it.
        let trimmed = text.trim();
        let typed = trimmed.chars().take(MAX_TYPED + 1).count();
        if typed > MAX_TYPED {
            return Err(RoomNameError::TooLong(typed));
        }
        // Lower-casing may undo NFC ("İ" becomes two characters), hence the second pass.
        let name: String = trimmed.nfc().collect::<String>().to_lowercase().nfc().collect();
        let length = name.chars().count();
        if length == 0 {
            return Err(RoomNameError::Empty);
        }
        if let Some((c, what)) = name.chars().find_map(|c| forbidden(c).map(|what| (c, what))) {
            return Err(RoomNameError::Forbidden { code: c.into(), what });
        }
        if length > MAX_ROOM_NAME {
            return Err(RoomNameError::TooLong(length));
        }
        Ok(Self(name.into()))
    }

    /// Returns the name that consists of these digits of base 32, at most 64.
    pub(crate) fn from_digits(digits: &str) -> Self {
        Self(digits.to_ascii_lowercase().into())
    }

    /// Puts a team's id before the full name of a private room, which gives the full name of a team's room.
    pub(crate) fn in_team(&self, team: TeamId) -> Self {
        Self(format!("{}/{}", team.digits(), self.0).into())
    }

    /// The text without the team's id and the slash, if it begins with these.
    pub(crate) fn without_team(&self) -> &str {
        team::split_name(&self.0).map_or(&self.0, |(_, rest)| rest)
    }

    /// Like [`RoomName::parse`], but also accepts an alias.
    ///
    /// # Errors
    /// If the text, or a part beside its slash, is not a room name.
    pub fn parse_local(text: &str) -> Result<Self, RoomNameError> {
        if let Some((prefix, rest)) = text.trim().split_once('/')
            && let Ok(prefix) = Self::parse(prefix)
            && team::is_prefix(prefix.as_str())
        {
            let rest = Self::parse(rest)?;
            return Ok(Self(format!("{prefix}/{}", rest.as_str()).into()));
        }
        Self::parse(text)
    }

    /// Returns the alias of the conversation with a person, as users write them: `ann`, `@ann` or `dm/ann`.
    ///
    /// # Errors
    /// If the person's name is not a room name.
    pub fn direct(who: &str) -> Result<Self, RoomNameError> {
        Self::parse_local(&format!("{CONVERSATION}/{}", who.trim_start_matches('@').trim_start_matches("dm/")))
    }

    /// Like [`RoomName::parse_local`], but a list of people such as `dm/bo,cy` may be longer than a name.
    ///
    /// No room has such a name, and it cannot be deserialised. A front end looks up the people, and then their room.
    ///
    /// ```
    /// use distchat_crdt::RoomName;
    ///
    /// let list = format!("dm/{}", ["alexandra"; 7].join(","));
    /// assert!(RoomName::parse_local(&list).is_err());
    /// assert_eq!(RoomName::parse_typed(&list)?.as_str(), list);
    /// assert!(RoomName::parse_typed(&list.replace(',', "-")).is_err());
    /// # Ok::<(), distchat_crdt::RoomNameError>(())
    /// ```
    ///
    /// # Errors
    /// As for [`RoomName::parse_local`], or if a name in the list is not a room name.
    pub fn parse_typed(text: &str) -> Result<Self, RoomNameError> {
        let error = match Self::parse_local(text) {
            Ok(name) => return Ok(name),
            Err(error) => error,
        };
        let Some((CONVERSATION, list)) = text.trim().split_once('/') else { return Err(error) };
        if !matches!(error, RoomNameError::TooLong(_)) || list.len() > MAX_LIST {
            return Err(error);
        }
        let mut people = Vec::new();
        for who in list.split(',') {
            people.push(Self::parse(who)?.0);
        }
        Ok(Self(format!("{CONVERSATION}/{}", people.join(",")).into()))
    }

    /// Tells which sort of room this refers to.
    pub fn to_ref(&self) -> RoomRef<'_> {
        match self.0.split_once('/') {
            Some(_) if self.team_id().is_some() => RoomRef::Secret,
            Some((CONVERSATION, who)) => RoomRef::Direct(who),
            Some((_, label)) => RoomRef::Private(label),
            None if self.is_secret() => RoomRef::Secret,
            None => RoomRef::Public(&self.0),
        }
    }

    /// Returns the name without its prefix and its secret: `general`, `team` or `ann`.
    pub fn label(&self) -> &str {
        match self.to_ref() {
            RoomRef::Public(label) | RoomRef::Private(label) | RoomRef::Direct(label) => label,
            RoomRef::Secret => private::label(self).unwrap_or_default(),
        }
    }

    /// Whether this is the name of a public room.
    pub fn is_public(&self) -> bool {
        matches!(self.to_ref(), RoomRef::Public(_))
    }

    /// Whether this is the alias of a private room or of a team's room, and not of a conversation.
    pub fn is_private(&self) -> bool {
        matches!(self.to_ref(), RoomRef::Private(_))
    }

    /// Whether this is an alias: of a private room, a team's room or a conversation.
    pub fn is_alias(&self) -> bool {
        self.0.contains('/') && self.team_id().is_none()
    }

    /// The team in the alias of a team's room: `acme` of `acme/dev`.
    pub fn team(&self) -> Option<&str> {
        let (prefix, _) = self.0.split_once('/')?;
        if prefix != PRIVATE_PREFIX && self.is_private() { Some(prefix) } else { None }
    }

    /// The team in the full name of a team's room.
    pub fn team_id(&self) -> Option<TeamId> {
        team::split_name(&self.0).map(|(team, _)| team)
    }

    /// Whether this is the alias of a conversation.
    pub fn is_conversation(&self) -> bool {
        self.0.starts_with("dm/")
    }

    /// Whether this is `dm/me`, the alias of the user's notes to themselves.
    pub fn is_notes(&self) -> bool {
        &*self.0 == "dm/me"
    }

    /// Whether this is the full name of a private room or a conversation.
    pub fn is_secret(&self) -> bool {
        private::label(self).is_some()
    }

    /// The lifetime that the full name of a room that forgets states. An alias states none.
    pub fn lifetime(&self) -> Option<private::Lifetime> {
        private::lifetime(self)
    }

    /// Returns the normalised name. Unlike `Display` and `Debug`, this includes the secret of a private room.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl Serialize for RoomName {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        s.serialize_str(self.as_str())
    }
}

impl<'de> Deserialize<'de> for RoomName {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        let text = String::deserialize(d)?;
        Self::parse_local(&text).map_err(de::Error::custom)
    }
}

/// Returns why a name cannot contain this character, or `None` if it can.
fn forbidden(c: char) -> Option<&'static str> {
    if c == '/' {
        return Some("a slash");
    }
    if c.is_ascii_graphic() {
        return None;
    }
    match (c.general_category_group(), c.general_category()) {
        (GeneralCategoryGroup::Separator, _) => Some("a space"),
        (_, GeneralCategory::Control) => Some("a control character"),
        (_, GeneralCategory::Format) => Some("an invisible character"),
        (_, GeneralCategory::Unassigned) => Some("an unassigned character"),
        (_, GeneralCategory::PrivateUse | GeneralCategory::Surrogate) => Some("a private-use character"),
        _ => None,
    }
}

/// Leaves out the secret of a full name, and writes something like an alias instead.
impl fmt::Display for RoomName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match private::label(self) {
            None => f.write_str(&self.0),
            Some(CONVERSATION) => f.write_str("dm/unknown"),
            Some(label) => match self.team_id() {
                Some(team) => write!(f, "{}/{label}", team.short()),
                None => write!(f, "{PRIVATE_PREFIX}/{label}"),
            },
        }
    }
}

impl fmt::Debug for RoomName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("RoomName").field(&self.to_string()).finish()
    }
}

impl std::str::FromStr for RoomName {
    type Err = RoomNameError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::parse(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(input: &str, expect: &str) {
        let shown = match RoomName::parse(input) {
            Ok(name) => name.to_string(),
            Err(error) => format!("error: {error}"),
        };
        assert!(shown.starts_with(expect), "{input:?} gave {shown:?}, not {expect:?}");
    }

    #[test]
    fn names_have_one_spelling() {
        check("general", "general");
        check("  General\n", "general");
        check("Cafe\u{301}", "caf\u{e9}");
        check("STRASSE", "strasse");
        check("日本語", "日本語");
        check("rust-2024_β", "rust-2024_β");
        check(&"x".repeat(64), &"x".repeat(64));
    }

    #[test]
    fn invalid_name_error_gives_the_cause() {
        check("", "error: a room name cannot be empty");
        check(" \t ", "error: a room name cannot be empty");
        check(&"x".repeat(65), "error: a room name has at most 64 characters, and this one has 65");
        check(&"x".repeat(99_999), "error: a room name has at most 64");
        check("two words", "error: a room name cannot contain a space (U+0020)");
        check("a/b", "error: a room name cannot contain a slash");
        check("a\u{1b}[31m", "error: a room name cannot contain a control character (U+001B)");
        check("a\u{202e}b", "error: a room name cannot contain an invisible character (U+202E)");
        check("a\u{200b}b", "error: a room name cannot contain an invisible character (U+200B)");
        check("a\u{e000}", "error: a room name cannot contain a private-use character");
        check("a\u{378}", "error: a room name cannot contain an unassigned character (U+0378)");
    }

    #[test]
    fn normalising_twice_changes_nothing() {
        for text in ["İstanbul", "ǅ", "Å", "ﬁ", "ΑΣ"] {
            let once = RoomName::parse(text).unwrap();
            assert_eq!(RoomName::parse(once.as_str()).unwrap(), once, "{text}");
        }
    }
}
