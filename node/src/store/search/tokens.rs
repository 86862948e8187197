//! Splits text into the tokens that the index stores.
//!
//! A word is one token, and so is each symbol or emoji. Punctuation only separates. A script without spaces, such as
//! Chinese, has a token for each pair of adjacent letters, and one for its last letter: so every part of it is a phrase
//! of tokens.

use distchat_crdt::AuthorId;
use unicode_properties::{GeneralCategory, GeneralCategoryGroup, UnicodeGeneralCategory};

use crate::{
    model::text::{fold, is_unspaced},
    store::RoomNo,
};

/// The ASCII symbols. With `#`, because `C#` is not `C`.
const SYMBOLS: &str = "#$+<=>|~";

/// What a token is made of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Word,
    Symbol,
    /// Two letters of text without spaces.
    Pair,
    /// The last letter of such text.
    LastLetter,
}

pub(super) fn tokens(text: &str) -> Vec<(Kind, String)> {
    let mut tokens: Vec<(Kind, String)> = Vec::new();
    let mut before = None;
    for c in fold(text).chars() {
        let kind = kind_of(c);
        let open_token = if before == kind { tokens.last_mut() } else { None };
        match (open_token, kind) {
            (_, None) => {}
            (Some((_, word)), Some(Kind::Word)) => word.push(c),
            (Some((_, flag)), Some(Kind::Symbol)) if is_half_flag(c) && flag.parse().is_ok_and(is_half_flag) => {
                flag.push(c);
            }
            // The previous letter was not the last after all: its token becomes a pair.
            (Some((last_kind, letters)), Some(Kind::LastLetter)) => {
                *last_kind = Kind::Pair;
                letters.push(c);
                tokens.push((Kind::LastLetter, c.into()));
            }
            (_, Some(kind)) => tokens.push((kind, c.into())),
        }
        before = kind;
    }
    tokens
}

/// Returns the kind of token that a character begins, or `None` for a separator.
fn kind_of(c: char) -> Option<Kind> {
    use GeneralCategoryGroup::{Letter, Mark, Number, Symbol};
    if c.is_ascii() {
        return if c.is_ascii_alphanumeric() { Some(Kind::Word) } else { SYMBOLS.contains(c).then_some(Kind::Symbol) };
    }
    match (c.general_category_group(), c.general_category()) {
        (Letter | Mark | Number, _) => Some(if is_unspaced(c) { Kind::LastLetter } else { Kind::Word }),
        // Skin tones are among these.
        (_, GeneralCategory::ModifierSymbol) => None,
        // An unassigned character is probably a newer emoji.
        (Symbol, _) | (_, GeneralCategory::Unassigned | GeneralCategory::PrivateUse) => Some(Kind::Symbol),
        _ => None,
    }
}

/// The emoji of a country's flag is two of these letters.
fn is_half_flag(c: char) -> bool {
    ('🇦'..='🇿').contains(&c)
}

/// Returns what the index stores of a line: its room, its author and its tokens, separated by spaces.
pub(super) fn document(room: RoomNo, author: &AuthorId, text: &str) -> String {
    let mut document = format!("{} {}", of_room(room), of_author(author));
    for (_, token) in tokens(text) {
        document.push(' ');
        document.push_str(&token);
    }
    document
}

/// In the document of a file's new caption, this token comes before the file's name.
pub(super) const NAME: &str = "@n";

/// Adds the name of a file to the document of its new caption.
pub(super) fn with_name(document: String, name: &str) -> String {
    tokens(name).into_iter().fold(format!("{document} {NAME}"), |document, (_, token)| document + " " + &token)
}

/// Returns what [`with_name`] was given, if this is its result.
pub(super) fn without_name(document: &str) -> Option<&str> {
    document.split_once(&format!(" {NAME}")).map(|(caption, _)| caption)
}

/// No text has such a token, because `@` is punctuation.
pub(super) fn of_room(room: RoomNo) -> String {
    format!("@r{}", room.0)
}

pub(super) fn of_author(author: &AuthorId) -> String {
    format!("@a{:x}", author.0.first_chunk().copied().map_or(0, u64::from_be_bytes))
}
