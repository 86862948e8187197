//! Turns a user's query into one for FTS5. Only tokens get there, so the words cannot inject query syntax.

use distchat_crdt::{RoomName, Timestamp};

use super::tokens::{Kind, tokens};
use crate::model::{error::SearchError, search::Query};

/// The maximum number of words in a query. Each is looked up separately.
const MAX_WORDS: usize = 32;
const QUOTES: [char; 4] = ['"', '“', '”', '„'];

/// A parsed query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ParsedQuery {
    phrases: Vec<Phrase>,
    pub(super) rooms: Vec<RoomName>,
    pub(super) author: Option<String>,
    /// The first and the last [place](super::places) in the index that is searched.
    pub(super) places: (i64, i64),
    pub(super) before: Option<distchat_crdt::Key>,
}

/// Whether the index is also asked for the tokens that may be the beginning of longer ones.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Prefixes {
    Included,
    Omitted,
}

/// Tokens that must be adjacent.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Phrase {
    tokens: Vec<String>,
    /// Whether the last token may be the beginning of a longer one.
    is_prefix: bool,
}

impl ParsedQuery {
    /// # Errors
    /// If there is neither a word nor a filter, or there are too many words.
    pub(crate) fn new(query: &Query) -> Result<Self, SearchError> {
        let words = query.words.split(|c: char| c.is_whitespace() || c == '\0');
        let words: Vec<&str> = words.filter(|word| !tokens(word).is_empty()).take(MAX_WORDS + 1).collect();
        let has_only_filters = query.has_filter() && query.words.trim().is_empty();
        if words.is_empty() && !has_only_filters {
            return Err(SearchError::Empty);
        }
        if words.len() > MAX_WORDS {
            return Err(SearchError::TooMany { max: MAX_WORDS });
        }
        let mut phrases = Vec::new();
        let mut rest = words.as_slice();
        while let Some(first) = rest.first() {
            let closing =
                if first.starts_with(QUOTES) { rest.iter().position(|word| word.ends_with(QUOTES)) } else { None };
            let (phrase, after) = rest.split_at(closing.unwrap_or(0) + 1);
            // The last word may be unfinished, unless it is in quotes.
            let may_go_on = closing.is_none() && after.is_empty();
            phrases.push(Phrase::new(&phrase.join(" "), may_go_on));
            rest = after;
        }
        let place = |millis| Timestamp::from_millis(millis).min(Timestamp::MAX).0.cast_signed();
        // A message whose place was taken has a later one, so the whole millisecond of `before` is searched.
        let before_ms = query.before.map(|key| key.time.millis() + 1);
        let until_ms = [before_ms, query.until_ms].into_iter().flatten().min();
        let first_place = query.since_ms.map_or(i64::MIN, place);
        let last_place = until_ms.map_or(i64::MAX, |until| place(until) - 1);
        let places = (first_place, last_place);
        Ok(Self { phrases, rooms: query.rooms.clone(), author: query.author.clone(), places, before: query.before })
    }

    pub(super) fn has_prefix(&self) -> bool {
        self.phrases.iter().any(|phrase| phrase.is_prefix)
    }

    /// Returns the phrases in the syntax of FTS5.
    pub(super) fn terms(&self, prefixes: Prefixes) -> impl Iterator<Item = String> {
        let with_prefixes = prefixes == Prefixes::Included;
        self.phrases.iter().filter_map(move |Phrase { tokens, is_prefix }| {
            let omits_prefix = *is_prefix && !with_prefixes;
            let count = if omits_prefix { tokens.len() - 1 } else { tokens.len() };
            let tokens = tokens.get(..count)?;
            if tokens.is_empty() {
                return None;
            }
            let wildcard = if *is_prefix && with_prefixes { "*" } else { "" };
            Some(format!("\"{}\"{wildcard}", tokens.join(" ")))
        })
    }

    /// Whether a [`document`](super::tokens::document) has all phrases.
    pub(super) fn matches(&self, document: &str) -> bool {
        let padded = format!("{document} ");
        self.phrases.iter().all(|Phrase { tokens, is_prefix }| {
            padded.contains(&format!(" {}{}", tokens.join(" "), if *is_prefix { "" } else { " " }))
        })
    }
}

impl Phrase {
    fn new(text: &str, may_go_on: bool) -> Self {
        let mut tokens = tokens(text);
        let is_prefix = match tokens.as_slice() {
            // The last pair has the last letter already. That letter's own token would match only where a text ends.
            [.., (Kind::Pair, _), _] => {
                tokens.pop();
                false
            }
            // A single letter must also match the pairs that begin with it.
            [.., (Kind::LastLetter, _)] => true,
            [.., (Kind::Word, _)] => may_go_on,
            _ => false,
        };
        Self { tokens: tokens.into_iter().map(|(_, token)| token).collect(), is_prefix }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl ParsedQuery {
        pub(crate) fn parse(words: &str) -> Result<Self, SearchError> {
            Self::new(&Query::new(words))
        }
    }

    #[test]
    fn words_become_strings() {
        for (words, expect) in [
            ("hello", r#""hello"*"#),
            (" two\twords\n", r#""two" "words"*"#),
            (r#"say "hi there" - AND"#, r#""say" "hi there" "and"*"#),
            ("nul\0byte ?!", r#""nul" "byte"*"#),
            ("東京都 京 C++", r#""東京 京都" "京"* "c + +""#),
        ] {
            assert_eq!(
                ParsedQuery::parse(words).unwrap().terms(Prefixes::Included).collect::<Vec<_>>().join(" "),
                expect
            );
        }
    }

    #[test]
    fn query_without_words_is_refused() {
        for words in ["", " \t", "\"*\"", "\u{200d}", "\0"] {
            assert_eq!(ParsedQuery::parse(words), Err(SearchError::Empty), "{words:?}");
        }
        assert_eq!(ParsedQuery::parse(&"word ".repeat(33)), Err(SearchError::TooMany { max: 32 }));
        assert!(SearchError::Empty.to_string().contains("give at least one"));
    }
}
