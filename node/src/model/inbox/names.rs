//! Finds whom the `@`s of a text mean.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::AuthorId;

use super::{Concern, Mention};
use crate::model::{
    guest::GuestId,
    limits::MAX_NICK,
    text::{
        address::{SILENT_AT, begins_compound, is_room_mention},
        fold,
        links::links,
        mention::continues_word,
        quoted::{is_in_word, quoted},
        tag::TaggedName,
    },
};

/// How many `@`s of a text are looked up.
const MAX_MENTIONS: usize = 64;
/// How many authors one mention lists.
const MAX_NAMESAKES: usize = 64;

/// Returns the meaning of a mention of the whole room. `@channel` and `@everyone` are what other chats call `@all`.
pub(crate) fn room_mention(typed: &str) -> Option<Concern> {
    if typed.eq_ignore_ascii_case("@here") {
        return Some(Concern::Here);
    }
    is_room_mention(typed).then_some(Concern::All)
}

/// The people of a room, by their [folded](fold) names and by each word of those.
#[derive(Debug, Default)]
pub(crate) struct Names {
    whole: BTreeMap<String, BTreeSet<AuthorId>>,
    words: BTreeMap<String, BTreeSet<AuthorId>>,
}

impl Names {
    pub(crate) fn of<'a>(people: impl IntoIterator<Item = (AuthorId, &'a str)>) -> Self {
        let mut names = Self::default();
        let mut guest_words = BTreeMap::new();
        for (author, nick) in people {
            let words = if GuestId::is_nick(nick.as_bytes()) { &mut guest_words } else { &mut names.words };
            let nick = fold(nick);
            for word in nick.split_whitespace() {
                words.entry(word.trim_end_matches([',', '.']).to_owned()).or_default().insert(author);
            }
            names.whole.entry(nick).or_default().insert(author);
        }
        // If a guest and a member share a word, it means the member. A guest's name stays in the room after they have gone,
        // and would otherwise make the word ambiguous for good.
        for (word, guests) in guest_words {
            names.words.entry(word).or_insert(guests);
        }
        names
    }

    /// Returns the different mentions of a text. Links, code, quotes and mail addresses have none.
    pub(crate) fn mentions(&self, text: &str) -> Vec<Mention> {
        let mut found = Vec::new();
        if !text.contains('@') {
            return found;
        }
        let mut ignored = links(text);
        ignored.extend(quoted(text));
        let places = text.match_indices('@').filter_map(|(at, _)| text.split_at_checked(at));
        // An `@` after a letter or a digit is part of a mail address.
        let word_starts = places.filter(|(before, _)| !before.ends_with(is_in_word));
        for (before, rest) in word_starts.take(MAX_MENTIONS) {
            if rest.starts_with(SILENT_AT) || ignored.iter().any(|range| range.contains(&before.len())) {
                continue;
            }
            if let Some(mention) = self.tagged_mention(rest).or_else(|| self.longest_mention(rest))
                && !found.contains(&mention)
            {
                found.push(mention);
            }
        }
        found
    }

    /// Whether this name would reach the author after an `@`.
    pub(crate) fn reaches(&self, name: &str, author: AuthorId) -> bool {
        self.authors_called(&fold(name)).is_some_and(|authors| authors.contains(&author))
    }

    /// Returns everybody who has this whole name, or else the only author whose name contains it as a word.
    fn authors_called(&self, name: &str) -> Option<&BTreeSet<AuthorId>> {
        // A name of invisible characters folds to an empty one, which must not reach the users who have no name.
        if name.is_empty() {
            return None;
        }
        if let Some(authors) = self.whole.get(name) {
            return Some(authors);
        }
        self.words.get(name).filter(|authors| authors.len() == 1)
    }

    /// Returns the mention if a text begins with an `@` and a name with a tag, such as `@ana#7f3a`.
    fn tagged_mention(&self, text: &str) -> Option<Mention> {
        let word = text.split_whitespace().next()?;
        let (name, after_name) = word.rsplit_once('#')?;
        let digits = after_name.split(|c: char| !c.is_alphanumeric()).next()?;
        let typed = format!("{name}#{digits}");
        let tagged = TaggedName::parse(typed.strip_prefix('@')?)?;
        let mut authors = Vec::new();
        for (nick, namesakes) in &self.whole {
            authors.extend(namesakes.iter().filter(|author| tagged.means(**author, nick)));
        }
        if authors.is_empty() {
            return None;
        }
        // Somebody may have chosen that very text as their name.
        let literal = self.longest_mention(text).filter(|mention| mention.text.len() >= typed.len());
        authors.extend(literal.into_iter().flat_map(|mention| mention.authors));
        authors.truncate(MAX_NAMESAKES);
        Some(Mention { text: typed, authors })
    }

    /// Returns the longest mention with which a text begins.
    fn longest_mention(&self, text: &str) -> Option<Mention> {
        let mut longest = None;
        // Try each length of the name after the `@`, because a name may contain spaces.
        for (at, last) in text.char_indices().skip(1).take(MAX_NICK) {
            let (typed, rest) = text.split_at_checked(at + last.len_utf8())?;
            let is_for_room = is_room_mention(typed);
            if rest.starts_with(|c| continues_word(c, Some(last))) || begins_compound(typed, rest) {
                continue;
            }
            let name = fold(typed.get(1..)?);
            let authors = if is_for_room {
                Vec::new()
            } else {
                let Some(authors) = self.authors_called(&name) else { continue };
                authors.iter().copied().take(MAX_NAMESAKES).collect()
            };
            longest = Some(Mention { text: typed.to_owned(), authors });
        }
        longest
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silenced_or_invisible_name_reaches_nobody() {
        for nick in ["", "All Might", "Bo ."] {
            let names = Names::of([(AuthorId([0; 32]), nick)]);
            assert!(names.mentions("@\u{2060}all @\u{200b}x @\u{fe0f}").is_empty(), "{nick:?}");
        }
    }

    #[test]
    fn tag_picks_one_of_the_namesakes() {
        let [first, second] = [1, 2].map(|number| AuthorId([number; 32]));
        let names = Names::of([(first, "student"), (second, "student")]);
        let called = |text| names.mentions(text).into_iter().flat_map(|mention| mention.authors).collect::<Vec<_>>();
        assert_eq!(called("@student#0202, look"), [second]);
        assert_eq!(called("@student look"), [first, second]);
        assert_eq!(called("@student#9999"), [first, second]);
    }

    #[test]
    fn only_unambiguous_names_count() {
        let nicks = ["First Last", "Twin One", "Twin Two", "Zoë", "田中 太郎", "Short", "Short Long", "First (guest)"];
        let names = Names::of((0..).map(|number| AuthorId([number; 32])).zip(nicks));
        type Expected = (&'static str, &'static [u8]);
        let cases: [(&str, &[Expected]); 19] = [
            ("@first, look", &[("@first", &[0])]),
            ("(@Last) and @First Last!", &[("@Last", &[0]), ("@First Last", &[0])]),
            ("@twin", &[]),
            ("@twin two", &[("@twin two", &[2])]),
            ("@zoe's and @zoe", &[("@zoe", &[3])]),
            ("これは@田中さんへ", &[("@田中", &[4])]),
            ("@short", &[("@short", &[5])]),
            ("@short long", &[("@short long", &[6])]),
            ("@firstly @ first first", &[]),
            ("mail@first https://example.org/@first", &[]),
            ("@HERE: @all", &[("@HERE", &[]), ("@all", &[])]),
            ("`@all` and ```\n@here\n```", &[]),
            ("never write \"@all\", '@here' or “hi @zoe”", &[]),
            ("> @all lunch\n@zoe come", &[("@zoe", &[3])]),
            ("it`s \"late @all, isn`t it", &[("@all", &[])]),
            ("npm i @here/maps", &[]),
            ("@zoe/@short", &[("@zoe", &[3]), ("@short", &[5])]),
            ("@here/@all", &[("@here", &[]), ("@all", &[])]),
            ("@all-hands @allow @", &[]),
        ];
        for (text, expected) in cases {
            let mention = |(text, authors): &Expected| Mention {
                text: (*text).to_owned(),
                authors: authors.iter().map(|number| AuthorId([*number; 32])).collect(),
            };
            let expected: Vec<Mention> = expected.iter().map(mention).collect();
            assert_eq!(names.mentions(text), expected, "{text}");
        }
    }
}
