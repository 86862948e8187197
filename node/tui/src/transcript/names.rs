//! Tells authors apart whose names are the same or look alike, by their *digits*: the start of their key in hex.
//! An author without a name has these digits as their nick. A name with digits, such as `ana#7f3a`, can be typed as it is shown.

use std::collections::{BTreeMap, BTreeSet};

use distchat_client::base::escape::visible_start;
use distchat_client::base::names::with_bot;
use distchat_client::execute::profile::is_unknown;
use distchat_node::{AuthorId, Line, Member, look};

use crate::wrap::{columns, fit};

/// How many characters of a name are shown.
pub(crate) const NICK_CHARS: usize = 32;
/// How many digits are shown if that tells a room's namesakes apart.
const FEW_DIGITS: usize = 4;

/// A name in the parts in which it is shown.
pub(crate) struct ShownName {
    /// `≈` if another name differs, but looks the same.
    pub(crate) mark: &'static str,
    /// Escaped.
    pub(crate) nick: String,
    /// `#` and the digits, if they are needed.
    pub(crate) tag: String,
}

impl ShownName {
    /// Shortens the nick, so that the whole takes at most `width` columns.
    pub(crate) fn fitted(self, width: usize) -> Self {
        let nick = fit(&self.nick, width.saturating_sub(columns(self.mark) + columns(&self.tag)));
        Self { nick, ..self }
    }

    pub(crate) fn text(&self) -> String {
        format!("{}{}{}", self.mark, self.nick, self.tag)
    }
}

/// The names of a room's members.
#[derive(Debug, Default)]
pub(crate) struct MemberNames {
    members: Vec<Member>,
    by_author: BTreeMap<AuthorId, usize>,
    /// The authors by the [`look`] of their names, which is equal for names that can be confused.
    by_look: BTreeMap<String, BTreeSet<AuthorId>>,
}

impl MemberNames {
    /// Collects the names of `members`.
    pub(crate) fn new(mut members: Vec<Member>) -> Self {
        members.sort_by_cached_key(|member| (!member.online, !member.own, member.nick.to_lowercase(), member.author));
        let mut by_look: BTreeMap<String, BTreeSet<AuthorId>> = BTreeMap::new();
        for member in &members {
            by_look.entry(look_of(&member.nick)).or_default().insert(member.author);
        }
        let by_author = members.iter().enumerate().map(|(at, member)| (member.author, at)).collect();
        Self { members, by_author, by_look }
    }

    /// Returns all members, those who are online first.
    pub(crate) fn members(&self) -> &[Member] {
        &self.members
    }

    pub(crate) fn get(&self, author: &AuthorId) -> Option<&Member> {
        self.members.get(*self.by_author.get(author)?)
    }

    /// Returns the name of an author, or the digits of the key if that is not a member yet.
    pub(crate) fn of(&self, author: AuthorId) -> String {
        match self.get(&author) {
            Some(member) => self.display_name(author, &member.nick),
            None => author.short(),
        }
    }

    /// Returns the other members whose names look like this one.
    pub(crate) fn lookalikes(&self, author: AuthorId, nick: &str) -> Vec<&Member> {
        let authors = self.by_look.get(&look_of(nick)).into_iter().flatten();
        authors.filter(|other| **other != author).filter_map(|other| self.get(other)).collect()
    }

    /// Returns a name, with digits if it may pass for another. `is_shared` says that the node knows of a namesake, who need not be here.
    pub(crate) fn shown(&self, author: AuthorId, nick: &str, is_shared: bool) -> ShownName {
        let others = self.lookalikes(author, nick);
        let is_clear = others.is_empty() && !is_shared;
        if is_clear || nick == author.short() {
            return ShownName { mark: "", nick: visible_start(nick, NICK_CHARS), tag: String::new() };
        }
        let mut digits = author.short();
        let few_digits: String = digits.chars().take(FEW_DIGITS).collect();
        let are_few_enough = others.iter().all(|other| !other.author.short().starts_with(&few_digits));
        if !others.is_empty() && are_few_enough {
            digits = few_digits;
        }
        let mark = if others.iter().any(|other| other.nick != nick) { "≈" } else { "" };
        ShownName { mark, nick: as_one_word(nick), tag: format!("#{digits}") }
    }

    /// Returns a name, with its author's digits if another member's looks like it.
    pub(crate) fn display_name(&self, author: AuthorId, nick: &str) -> String {
        let is_shared = false;
        self.shown(author, nick, is_shared).text()
    }

    /// Like [`Self::display_name`], with a word in place of the digits of an [unknown](is_unknown) member.
    pub(crate) fn listed(&self, member: &Member) -> ShownName {
        if is_unknown(member) {
            let word = if member.own { "you" } else { "somebody" };
            return ShownName { mark: "", nick: word.to_owned(), tag: String::new() };
        }
        let is_shared = false;
        self.shown(member.author, &member.nick, is_shared)
    }

    /// Returns what to type for this author and no other member.
    pub(crate) fn typed(&self, author: AuthorId, nick: &str) -> String {
        let is_shared = false;
        let ShownName { tag, .. } = self.shown(author, nick, is_shared);
        if tag.is_empty() { nick.to_owned() } else { nick.replace(' ', "-") + &tag }
    }

    /// Returns a short name for a line's author, with digits only if they are needed to tell authors apart.
    pub(crate) fn called(&self, line: &Line) -> String {
        let name = self.shown(line.author, &line.nick, line.nick_shared);
        with_bot(line, name.nick + &name.tag)
    }
}

/// A name with digits is shown with hyphens for spaces, so these look alike.
fn look_of(nick: &str) -> String {
    look(&nick.replace('-', " "))
}

fn as_one_word(nick: &str) -> String {
    visible_start(nick, NICK_CHARS).replace(' ', "-")
}

/// Returns a name with its author's digits. For places where it is unknown who else has that name.
pub(crate) fn with_digits(author: AuthorId, nick: &str) -> String {
    if nick == author.short() { author.short() } else { format!("{}#{}", as_one_word(nick), author.short()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use distchat_samples::author;

    fn member(n: u8, nick: &str) -> Member {
        Member {
            author: author(n),
            nick: nick.to_owned(),
            nick_shared: false,
            online: n.is_multiple_of(2),
            own: false,
            forked: false,
            messages: 1,
            missing: 0,
        }
    }

    #[test]
    fn names_that_look_alike_are_doubtful() {
        let names = MemberNames::new(vec![
            member(1, "ana"),
            member(2, "аnа"),
            member(3, "bob"),
            member(4, "Bоb"),
            member(5, "eve"),
        ]);
        for (n, nick, doubtful) in [
            (1, "ana", true),
            (2, "аnа", true),
            (3, "bob", true),
            (5, "eve", false),
            (6, "ANA", true),
            (6, "e\u{200f}v\u{ad}e", true),
            (6, "eve#0505", true),
            (5, "eve#0505", false),
        ] {
            assert_eq!(!names.lookalikes(author(n), nick).is_empty(), doubtful, "{nick}");
        }
        assert!(MemberNames::new(vec![member(1, "ana")]).lookalikes(author(1), "ana").is_empty());
    }

    #[test]
    fn tag_is_as_long_as_it_takes_to_tell_namesakes_apart() {
        let shown = |others: Vec<Member>| MemberNames::new(others).display_name(author(1), "Ana Lee");
        assert_eq!(shown(vec![member(2, "bob")]), "Ana Lee");
        assert_eq!(shown(vec![member(2, "Ana Lee")]), "Ana-Lee#0101");
        assert_eq!(shown(vec![member(2, "Ana-Lee#0101")]), "≈Ana-Lee#0101");
        let mut same_start = member(1, "Ana Lee");
        same_start.author.0[2] = 2;
        assert_eq!(shown(vec![same_start]), "Ana-Lee#01010101");
    }

    #[test]
    fn online_members_are_listed_first() {
        let names = MemberNames::new(vec![member(1, "ana"), member(2, "ana"), member(3, "bob")]);
        assert_eq!(names.members().first().map(|member| member.author), Some(author(2)));
    }
}
