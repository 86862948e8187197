//! Tells authors apart whose names are the same or look alike, by their *digits*: the start of their key in hex.
//! An author without a name has these digits as their nick.

use std::collections::{BTreeMap, BTreeSet};

use distchat_client::escape::visible_start;
use distchat_client::profile::is_unknown;
use distchat_client::text::with_bot;
use distchat_node::{AuthorId, Line, Member, look};

/// How many characters of a name are shown.
pub(crate) const NICK_CHARS: usize = 32;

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
            by_look.entry(look(&member.nick)).or_default().insert(member.author);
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

    /// Whether another author has a name that looks like this one.
    pub(crate) fn has_lookalike(&self, author: AuthorId, nick: &str) -> bool {
        self.by_look.get(&look(nick)).is_some_and(|others| others.iter().any(|other| *other != author))
    }

    /// Returns a name, with its author's digits if another looks like it.
    pub(crate) fn display_name(&self, author: AuthorId, nick: &str) -> String {
        let has_lookalike = self.has_lookalike(author, nick) && nick != author.short();
        if has_lookalike { format!("≈{}", with_digits(author, nick)) } else { visible_start(nick, NICK_CHARS) }
    }

    /// Like [`Self::display_name`], with a word in place of the digits of an [unknown](is_unknown) member.
    pub(crate) fn listed(&self, member: &Member) -> String {
        match (is_unknown(member), member.own) {
            (true, true) => "you".to_owned(),
            (true, false) => "somebody".to_owned(),
            (false, _) => self.display_name(member.author, &member.nick),
        }
    }

    /// Returns a short name for a line's author, with digits only if they are needed to tell authors apart.
    pub(crate) fn called(&self, line: &Line) -> String {
        let Line { author, nick, nick_shared, .. } = line;
        let is_unclear = *nick_shared || self.has_lookalike(*author, nick);
        with_bot(line, if is_unclear { with_digits(*author, nick) } else { visible_start(nick, NICK_CHARS) })
    }
}

/// Returns a name with its author's digits. For places where it is unknown who else has that name.
pub(crate) fn with_digits(author: AuthorId, nick: &str) -> String {
    if nick == author.short() {
        author.short()
    } else {
        format!("{}·{}", visible_start(nick, NICK_CHARS), author.short())
    }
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
            (6, "eve·0505", true),
            (5, "eve·0505", false),
        ] {
            assert_eq!(names.has_lookalike(author(n), nick), doubtful, "{nick}");
        }
        assert!(!MemberNames::new(vec![member(1, "ana")]).has_lookalike(author(1), "ana"));
    }

    #[test]
    fn online_members_are_listed_first() {
        let names = MemberNames::new(vec![member(1, "ana"), member(2, "ana"), member(3, "bob")]);
        assert_eq!(names.members().first().map(|member| member.author), Some(author(2)));
    }
}
