//! A bot's message is a plain text of the form `[bot] NAME: TEXT`, so that earlier releases show it, too.

use std::fmt;
use std::str::FromStr;

use distchat_crdt::{KEY_LEN, kind};
use serde::{Deserialize, Serialize};

/// What a bot's message begins with.
const MARK: &str = "[bot] ";
const MAX_CHARS: usize = 32;

/// The name under which a bot posts with its owner's key: 1 to 32 characters, without a control character or a colon.
///
/// Anybody can use any name, so show it only together with the author.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct BotName(String);

/// Why a text is no [`BotName`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum BotNameError {
    /// It is empty, or has only white space.
    #[error("a bot's name cannot be empty")]
    Empty,
    /// It has this many characters.
    #[error("a bot's name can have at most {MAX_CHARS} characters, and this one has {0}")]
    TooLong(usize),
    /// It has this colon or control character.
    #[error("a bot's name cannot contain {0:?}")]
    Forbidden(char),
}

impl BotName {
    /// The name, which is raw.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// What to put before a text, so that it is shown as this bot's.
    pub fn prefix(&self) -> String {
        format!("{MARK}{self}: ")
    }

    /// If a text is a bot's, returns the bot and what it says. What it says is a suffix of the text, and may
    /// begin on the line after the prefix.
    pub(crate) fn split(text: &str) -> Option<(Self, &str)> {
        let (name, said) = text.strip_prefix(MARK)?.split_once(": ")?;
        Some((name.parse().ok()?, said.strip_prefix('\n').unwrap_or(said)))
    }

    /// Whether a message has a bot's text. The first 256 bytes of its body are enough.
    pub(crate) fn is_in(kind: u32, body: &[u8]) -> bool {
        let text = match kind {
            kind::TEXT => body,
            kind::REPLY | kind::EDIT => body.get(KEY_LEN..).unwrap_or_default(),
            _ => return false,
        };
        text.starts_with(MARK.as_bytes()) && Self::split(&String::from_utf8_lossy(text)).is_some()
    }
}

impl FromStr for BotName {
    type Err = BotNameError;

    fn from_str(name: &str) -> Result<Self, BotNameError> {
        if let Some(forbidden) = name.chars().find(|c| c.is_control() || *c == ':') {
            return Err(BotNameError::Forbidden(forbidden));
        }
        if name.trim().is_empty() {
            return Err(BotNameError::Empty);
        }
        let count = name.chars().count();
        if count > MAX_CHARS {
            return Err(BotNameError::TooLong(count));
        }
        Ok(Self(name.to_owned()))
    }
}

impl TryFrom<String> for BotName {
    type Error = BotNameError;

    fn try_from(name: String) -> Result<Self, BotNameError> {
        name.parse()
    }
}

impl fmt::Display for BotName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}
