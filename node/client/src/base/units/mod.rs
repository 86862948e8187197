//! Sizes, durations and dates as people type them. All options and slash commands use these readers.
//!
//! Where a text has two common meanings, the error gives a way to write each.

mod date;
mod duration;
mod moment;
mod number;
mod size;

pub use self::duration::{lifetime, seconds};
pub use self::moment::Moment;
pub use self::size::{rate, size};

/// Why a text has no value.
#[derive(Debug, PartialEq, Eq)]
enum ParseError {
    Malformed,
    /// The two things that it may mean.
    Ambiguous(String, String),
}

impl ParseError {
    /// `usage` says what a right value looks like.
    fn explain(self, usage: &str) -> String {
        match self {
            Self::Malformed => usage.to_owned(),
            Self::Ambiguous(one, other) => format!("this is ambiguous: write {one}, or {other}"),
        }
    }
}

/// Reads the id of a message, or its first digits.
pub fn message_id(text: &str) -> Result<String, String> {
    let is_id = (8..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_id { Ok(text.to_ascii_lowercase()) } else { Err("an id has 8 to 64 hex digits".to_owned()) }
}
