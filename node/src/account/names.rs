//! The three names of a private room: its [`Label`], its [`Alias`] and its [`SecretName`]. At the public interface,
//! each is a [`RoomName`].

use std::{fmt, ops::Deref};

use distchat_crdt::{
    RoomId, RoomName, Topic,
    private::{self, CONVERSATION},
    team,
};
use serde::{Deserialize, Serialize};

use crate::model::{
    lookalike::{is_like_a_key, look},
    private::PrivateError,
    secret::Secret,
};

/// How many hexadecimal digits are enough to stand for a key.
const MIN_KEY_DIGITS: usize = 8;

/// Names a room in a message, so that only its members recognise it.
pub(crate) type Mark = [u8; 32];

/// What the user calls a private room or a conversation: `p/team` or `dm/bob`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Alias(RoomName);

impl Alias {
    pub(super) fn parse(text: &str) -> Option<Self> {
        RoomName::parse_local(text).ok().filter(RoomName::is_alias).map(Self)
    }

    /// The alias of a conversation with somebody of this name. There is none for a name that could pass for a key.
    pub(super) fn of_nick(nick: &str) -> Option<Self> {
        let words: Vec<&str> = nick
            .split(|character: char| character.is_whitespace() || character == '/')
            .filter(|word| !word.is_empty())
            .collect();
        let alias = Self::parse(&format!("dm/{}", words.join("-")))?;
        let passes_for_key = is_key(nick) || is_like_a_key(&look(nick));
        if passes_for_key { None } else { Some(alias) }
    }

    /// A full name without its secret, as `Display` writes it.
    pub(super) fn redacting(name: &RoomName) -> Self {
        Self::parse(&name.to_string()).unwrap_or_else(|| Self(name.clone()))
    }

    pub(crate) fn name(&self) -> RoomName {
        self.0.clone()
    }
}

impl Deref for Alias {
    type Target = RoomName;

    fn deref(&self) -> &RoomName {
        &self.0
    }
}

impl fmt::Display for Alias {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Whether a text has enough digits to stand for a key.
pub(super) fn is_key(text: &str) -> bool {
    text.len() >= MIN_KEY_DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// The full name of a room, which gives access to it, with the hashes that stand for it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "RoomName", into = "RoomName")]
pub(crate) struct SecretName {
    pub(crate) topic: Topic,
    pub(crate) mark: Mark,
    /// Whether it has the form of an unlisted room's name. Only [`super::Account::is_unlisted`] says that a room is one.
    pub(super) looks_unlisted: bool,
    name: Secret<RoomName>,
}

impl SecretName {
    pub(crate) fn expose(&self) -> &RoomName {
        self.name.expose()
    }

    pub(crate) fn secret(&self) -> Secret<RoomName> {
        self.name.clone()
    }
}

impl From<RoomName> for SecretName {
    fn from(name: RoomName) -> Self {
        Self {
            topic: RoomId::of(&name).topic(),
            mark: private::Invitation::mark(&name),
            looks_unlisted: team::is_unlisted(&name),
            name: name.into(),
        }
    }
}

impl From<SecretName> for RoomName {
    fn from(name: SecretName) -> Self {
        name.expose().clone()
    }
}

/// What a private room's creator has called it: `team`.
#[derive(Clone, Debug)]
pub(crate) struct Label(pub(super) RoomName);

impl Label {
    /// Reads a label as users give it: `team` or `p/team`.
    pub(crate) fn of(typed: &RoomName) -> Result<Self, PrivateError> {
        let has_prefix = typed.is_private() && typed.team().is_none();
        let text = if has_prefix { typed.label() } else { typed.as_str() };
        match RoomName::parse(text) {
            Ok(label) if label.as_str() != CONVERSATION => Ok(Self(label)),
            _ => Err(PrivateError::Label),
        }
    }
}
