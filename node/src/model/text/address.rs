//! Tells a name that addresses somebody from one that only occurs in a sentence.
//!
//! A missed message is worse than a spare alert, and people leave out commas. So a name at either end of a clause counts, unless
//! it is also an everyday word. The page has the same rule for guests, in `transcript/address.js`.

use std::ops::Range;

use super::{
    is_unspaced,
    mention::mentioned,
    quoted::{is_in_word, quoted},
};

/// An `@` with an invisible word joiner. A webhook writes it for an `@` that must not notify anybody.
pub(crate) const SILENT_AT: &str = "@\u{2060}";
/// Names that are often plain words, even with a capital: "Will it rain?"
const EVERYDAY_WORDS: &str = "will may can hope an do he so me you";
/// Names that are often plain words in lower case.
const LOWER_CASE_WORDS: &str = "mark bill grant chase drew sue pat rob art max min";
/// Words after which those names are plain words: "the bill", "in May".
const ARTICLES_AND_PREPOSITIONS: &str = "the a my your in at of";
const GREETINGS: &str = "hi hey hello morning welcome bye thanks thx ty cheers congrats dear ping cc";
/// Words after which a comma is often left out.
const INTERJECTIONS: &str = "ok okay yes yeah yep no nope oh ah well so sorry lol you and";
/// Words with which a request begins, as in "Will can you look".
const REQUESTS: &str = "please can could would are did what where when why how";
/// Words before which "Max" and "Min" are limits, as in "Max retries exceeded".
const QUANTITIES: &str = "retries attempts size length depth width height count value connections memory";

/// Returns where a text addresses somebody by this name, in bytes: with an `@`, or as in "Will, look" and "hi Will". Unlike
/// [`mentioned`], it leaves out code, quotes and the middle of a sentence. The name may include its `@`.
pub fn addressed(text: &str, name: &str) -> Vec<Range<usize>> {
    let mut found = mentioned(text, name);
    found.retain(|place| is_address(text, place));
    if !found.is_empty() {
        let quotes = quoted(text);
        // A name may itself begin with a quotation mark.
        found.retain(|place| !quotes.iter().any(|quote| quote.start < place.start && place.start < quote.end));
    }
    found
}

/// Returns the first word of a longer name, unless it is an initial, an abbreviated title or an article.
pub(crate) fn first_name(nick: &str) -> Option<&str> {
    let (first, _) = nick.split_once(char::is_whitespace)?;
    let is_abbreviated = first.chars().count() < 2 || first.ends_with('.');
    let is_word = first.starts_with(char::is_alphabetic);
    let is_name = is_word && !is_abbreviated && !is_among(first, ARTICLES_AND_PREPOSITIONS);
    is_name.then_some(first)
}

/// Whether a mention of the room only begins a longer word, such as `@all-hands` or the package `@here/maps`.
pub(crate) fn begins_compound(typed: &str, after: &str) -> bool {
    let goes_on = after.strip_prefix(['-', '/']).is_some_and(|rest| rest.starts_with(is_in_word));
    goes_on && is_room_mention(typed)
}

pub(crate) fn is_room_mention(typed: &str) -> bool {
    is_among(typed, "@all @channel @everyone @here")
}

fn is_address(text: &str, place: &Range<usize>) -> bool {
    let before = text.get(..place.start).unwrap_or_default();
    let name = text.get(place.clone()).unwrap_or_default();
    let after = text.get(place.end..).unwrap_or_default();
    if before.ends_with(SILENT_AT) || begins_compound(name, after) {
        return false;
    }
    if name.starts_with('@') || before.ends_with('@') {
        let is_mail_address = before.trim_end_matches('@').ends_with(is_in_word);
        return !is_mail_address;
    }
    // In a script without spaces, only the grammar could tell an address. So every occurrence counts.
    if name.contains(is_unspaced) || before.ends_with(is_unspaced) || after.starts_with(is_unspaced) {
        return true;
    }
    let is_part_of_word = after.strip_prefix(['\'', '’', '@']).is_some_and(|rest| rest.starts_with(is_in_word));
    !is_part_of_word && NameInClause::new(before, name, after).is_address()
}

/// A name without an `@`, and the text around it.
struct NameInClause<'a> {
    before: &'a str,
    name: &'a str,
    after: &'a str,
    /// The neighbouring words. Each is empty if punctuation or an end of the text comes first.
    word_before: &'a str,
    word_after: &'a str,
}

impl<'a> NameInClause<'a> {
    fn new(before: &'a str, name: &'a str, after: &'a str) -> Self {
        // The name may be in bold: `*Will*`.
        let before = before.trim_end_matches([' ', '*']);
        let after = after.trim_start_matches([' ', '*']);
        let word_before = before.rsplit(|c| !is_in_word(c)).next().unwrap_or_default();
        let word_after = after.split(|c| !is_in_word(c)).next().unwrap_or_default();
        Self { before, name, after, word_before, word_after }
    }

    fn is_address(&self) -> bool {
        // "Will: look", or "Will, look".
        if self.after.starts_with(':') || (self.begins_clause() && self.ends_clause()) {
            return true;
        }
        if self.is_first_of_several_words() && self.begins_known_phrase() {
            return false;
        }
        if self.is_lower_case_word() || is_among(self.name, EVERYDAY_WORDS) {
            return self.is_address_despite_plain_meaning();
        }
        // The second word counts, too, because the first may be a greeting in any language.
        let earlier = self.before.trim_end_matches(is_in_word).trim_end_matches(' ');
        let is_among_first_two = self.begins_clause() || !earlier.ends_with(is_in_word);
        is_among_first_two || self.ends_clause() || self.follows_opener() || self.precedes_request()
    }

    /// A name that is also a plain word needs more evidence.
    fn is_address_despite_plain_meaning(&self) -> bool {
        // "The bill"
        if is_among(self.word_before, ARTICLES_AND_PREPOSITIONS) {
            return false;
        }
        if self.ends_clause() {
            // "Good point Will", "hi will" and "good point mark", but not "I will".
            return self.has_capital() || self.is_greeted() || self.is_lower_case_word();
        }
        // "Will can you look"
        let is_request = self.precedes_request() && (self.begins_clause() || self.is_greeted());
        // "ok Will that works", or "hi mark look at this"
        let is_called_first =
            (self.has_capital() && self.follows_opener()) || (self.is_lower_case_word() && self.is_greeted());
        is_request || is_called_first
    }

    /// "Max retries exceeded", "Min 5 users" or "Mark as read".
    fn begins_known_phrase(&self) -> bool {
        if is_among(self.name, "max min") {
            return self.word_after.starts_with(char::is_numeric) || is_among(self.word_after, QUANTITIES);
        }
        self.name.eq_ignore_ascii_case("mark") && self.word_after.eq_ignore_ascii_case("as")
    }

    /// A label before the name, such as a log's "ERROR" or a time, does not count as a word.
    fn is_first_of_several_words(&self) -> bool {
        let is_like_label = self.word_before.chars().skip(1).any(|c| c.is_uppercase() || c.is_numeric());
        let follows_label = is_like_label && !self.follows_opener();
        (self.begins_clause() || follows_label) && !self.ends_clause()
    }

    fn begins_clause(&self) -> bool {
        self.word_before.is_empty()
    }

    fn ends_clause(&self) -> bool {
        self.word_after.is_empty()
    }

    fn is_greeted(&self) -> bool {
        is_among(self.word_before, GREETINGS)
    }

    fn follows_opener(&self) -> bool {
        self.is_greeted() || is_among(self.word_before, INTERJECTIONS)
    }

    fn precedes_request(&self) -> bool {
        is_among(self.word_after, REQUESTS)
    }

    fn has_capital(&self) -> bool {
        self.name.starts_with(char::is_uppercase)
    }

    fn is_lower_case_word(&self) -> bool {
        !self.has_capital() && is_among(self.name, LOWER_CASE_WORDS)
    }
}

fn is_among(word: &str, list: &str) -> bool {
    list.split(' ').any(|listed| listed.eq_ignore_ascii_case(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(name: &str, texts: &[&str], count: usize) {
        for text in texts {
            assert_eq!(addressed(text, name).len(), count, "{text:?}");
        }
    }

    #[test]
    fn name_that_addresses_somebody_counts() {
        check("Will", &["will: hi", "Will, look", "hi Will", "thanks, Will!", "will?", "*Will*: it will rain"], 1);
        check("Will", &["ask @will about it", "are you there Will?", "Will can you look", "ann and will: lunch"], 1);
        check("Will", &["[bot] ci: will, look", "> a quote\nwill, look", "it's \"odd, @will", "Willさん、見て"], 1);
        check("ann", &["ann try this", "try this ann", "ok ann try this", "danke ann 🎉", "请ann看"], 1);
        check("Max", &["Max do you have a minute?", "are you there max?", "danke max", "hi max can you look"], 1);
        check("Max", &["hey max the build is red", "cc max for review"], 1);
        check("Max", &["Max the build is red", "Max look", "Max kommst du?", "Hallo Max schau mal", "OK Max go on"], 1);
        check("Max", &["Max schau mal", "Max kommst du? Wir warten", "hi Max 5 minutes?"], 1);
        check("Mark", &["Mark your build is broken", "Mark call me", "FYI Mark prod is down", "Mark lunch? 🙂"], 1);
        check("Rob", &["Rob don't merge", "Rob 5 minutes"], 1);
        check("Will", &["over to Will"], 1);
        check("ann", &["Hallo Ann kannst du schauen", "good afternoon Ann can you look", "btw ann it is red"], 1);
        check("小明", &["小明你好", "请小明看一下"], 1);
        check("@all", &["tell @all about \"@all\""], 1);
    }

    #[test]
    fn name_in_passing_or_in_a_quote_does_not_count() {
        check("Will", &["it will rain", "Will it rain?", "ok, will do", "yes, I will.", "it *will* rain"], 0);
        check("Will", &["`@will`", "> will: hi", "she wrote \"hi Will\"", "me@will.org", "will@example.org"], 0);
        check("Will", &["thanks will do", "hey will it rain?"], 0);
        check("Max", &["Max retries exceeded", "pool: Max size is 5", "ERROR Max retries exceeded", "Max 5 users"], 0);
        check("Mark", &["Mark as read"], 0);
        check("May", &["due in May", "it may work"], 0);
        check("Bill", &["pay the bill", "bill them for it"], 0);
        check("ann", &["I saw ann at lunch", "ann's car", "https://example.org/ann"], 0);
        check("@here", &["npm i @here/maps", "@here-now"], 0);
        check("Channel", &["@\u{2060}channel"], 0);
    }

    #[test]
    fn first_name_is_no_initial_title_or_article() {
        assert_eq!(first_name("Will Smith"), Some("Will"));
        assert_eq!(first_name("田中 太郎"), Some("田中"));
        for nick in ["", "Will", "J Smith", "Dr. Who", "The Boss", ":) Bo"] {
            assert_eq!(first_name(nick), None, "{nick}");
        }
    }
}
