//! Turning a user's words into an FTS5 query. The words cannot inject query syntax.

use crate::model::error::SearchError;

/// The maximum number of words in a query. Each is looked up separately.
const MAX_WORDS: usize = 32;

/// A search query in the syntax of FTS5.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Question(String);

impl Question {
    /// Parses words. All of them must occur in a line; the last one may be the beginning of a word.
    ///
    /// # Errors
    /// If there is no word, or too many.
    pub(crate) fn parse(words: &str) -> Result<Self, SearchError> {
        // SQLite's strings end at a NUL, and the index has only words with letters or digits.
        let words: Vec<&str> = words
            .split(|c: char| c.is_whitespace() || c == '\0')
            .filter(|word| word.contains(char::is_alphanumeric))
            .collect();
        if words.is_empty() {
            return Err(SearchError::Empty);
        }
        if words.len() > MAX_WORDS {
            return Err(SearchError::TooMany { max: MAX_WORDS });
        }
        // With strings side by side, all must occur, but FTS5 ignores a string in which it finds no word. With the
        // operator AND, such a string would never match.
        let strings: Vec<String> = words.iter().map(|word| format!("\"{}\"", word.replace('"', "\"\""))).collect();
        Ok(Self(strings.join(" ") + "*"))
    }

    /// Returns the query, as FTS5 reads it.
    pub(super) fn as_str(&self) -> &str {
        &self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_become_strings() {
        for (words, expect) in [
            ("hello", "\"hello\"*"),
            (" two\twords\n", "\"two\" \"words\"*"),
            ("say \"hi\" - AND", "\"say\" \"\"\"hi\"\"\" \"AND\"*"),
            ("nul\0byte ?!", "\"nul\" \"byte\"*"),
        ] {
            assert_eq!(Question::parse(words).unwrap().as_str(), expect);
        }
    }

    #[test]
    fn what_has_no_words_is_refused() {
        for words in ["", " \t", "\"*\"", "👍", "\0"] {
            assert_eq!(Question::parse(words), Err(SearchError::Empty), "{words:?}");
        }
        assert_eq!(Question::parse(&"word ".repeat(33)), Err(SearchError::TooMany { max: 32 }));
        assert!(SearchError::Empty.to_string().contains("give at least one"));
    }
}
