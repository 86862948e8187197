//! What users are shown of a room: its messages, with the names that their authors had at the time.
//!
//! The invariant: of each author, at most the newest [`MAX_NAMES`] names are known, here and in searches. Otherwise a
//! member could fill the memory by changing their name. Lines from before these names are shown with the digits of the
//! author's key, because a name chosen later would be wrong there.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use distchat_crdt::{AuthorId, Key, Timestamp, kind};

use crate::{
    model::{
        kinds,
        limits::{MAX_NICK, NICK_BYTES},
        line::Line,
        lookalike::{is_like_a_key, look, look_of_key},
    },
    room::{retirements::Vouched, slot::Unannounced},
    store::{MAX_NAMES, StoredMessage, StoredNick},
};

/// The text shown instead of a message that crashes the program.
const WITHHELD: &[u8] = b"[a message that is hidden because it crashed the program]";

/// A text that simulates a bug: processing it for display panics.
#[cfg(test)]
pub(crate) const CRASHES: &str = "crashes whoever looks";
/// The same, but it does not panic on the node of its author.
#[cfg(test)]
pub(crate) const CRASHES_OTHERS: &str = "crashes others who look";

/// The parts of a message that are needed to show it.
struct RawLine<'a> {
    key: Key,
    author: AuthorId,
    seq: u64,
    kind: u32,
    body: &'a [u8],
    delay: Option<Duration>,
}

/// An author's display name.
#[derive(Debug)]
struct Name {
    nick: String,
    /// What the name looks like, by [`look()`]. Stored, because this takes longer to compute than everything else about
    /// a message.
    look: String,
}

impl Name {
    fn new(body: &[u8], author: &AuthorId) -> Self {
        let nick = shown_nick(body, author);
        Self { look: look(&nick), nick }
    }
}

/// The names in a room, and how far its transcript has been shown.
#[derive(Debug)]
pub(in crate::room) struct View {
    own: AuthorId,
    /// Each author's newest names, by the place in the transcript from which they apply.
    names: BTreeMap<AuthorId, BTreeMap<Key, Name>>,
    /// The authors, by the look of their current names.
    authors_by_look: BTreeMap<String, BTreeSet<AuthorId>>,
    /// Messages that are not shown, because they crash the program.
    withheld: BTreeSet<Key>,
    /// The other author of a conversation, and the look of the name by which this profile knows them.
    bound: Option<(AuthorId, String)>,
    /// The newest message shown that was not future-dated.
    pub(in crate::room) newest_shown: Key,
    /// Which messages of retired keys are known to be from before the retirement.
    pub(in crate::room) vouched: Vouched,
}

impl View {
    pub(in crate::room) fn new(own: AuthorId, nicks: Vec<StoredNick>, newest_shown: Key) -> Self {
        Self::withholding(BTreeSet::new(), own, nicks, newest_shown)
    }

    /// Like [`View::new`], but withholds these messages.
    pub(in crate::room) fn withholding(
        withheld: BTreeSet<Key>,
        own: AuthorId,
        nicks: Vec<StoredNick>,
        newest_shown: Key,
    ) -> Self {
        let mut view = Self {
            own,
            names: BTreeMap::new(),
            authors_by_look: BTreeMap::new(),
            withheld,
            bound: None,
            newest_shown,
            vouched: Vouched::default(),
        };
        for StoredNick { author, key, body } in nicks {
            if !view.withheld.contains(&key) {
                view.names.entry(author).or_default().insert(key, Name::new(&body, &author));
            }
        }
        for (author, names) in &view.names {
            if let Some((_, name)) = names.last_key_value() {
                view.authors_by_look.entry(name.look.clone()).or_default().insert(*author);
            }
        }
        view
    }

    /// Sets the name by which the user knows this author. Any other name is shown with the author's key, because it may
    /// belong to somebody in another room.
    pub(in crate::room) fn bind(&mut self, author: AuthorId, nick: &str) {
        self.bound = Some((author, look(nick)));
    }

    /// Notes that an author has a new name from this place on, and returns it.
    pub(in crate::room) fn rename(&mut self, author: AuthorId, key: Key, body: &[u8]) -> String {
        let names = self.names.entry(author).or_default();
        let before = names.last_key_value().map(|(_, name)| name.look.clone());
        let name = Name::new(body, &author);
        let nick = name.nick.clone();
        names.insert(key, name);
        if names.len() > MAX_NAMES {
            names.pop_first();
        }
        let after = names.last_key_value().map(|(_, name)| name.look.clone());
        if let Some(before) = before
            && let Some(users) = self.authors_by_look.get_mut(&before)
        {
            users.remove(&author);
            if users.is_empty() {
                self.authors_by_look.remove(&before);
            }
        }
        if let Some(after) = after {
            self.authors_by_look.entry(after).or_default().insert(author);
        }
        nick
    }

    /// The author's name at a place in the transcript, and whether it may be mistaken for another author's.
    fn nick(&self, author: &AuthorId, at: &Key) -> (String, bool) {
        self.display_name(author, self.names.get(author).and_then(|names| names.range(..=at).next_back()))
    }

    /// Whether the author has a name at this place in the transcript.
    pub(in crate::room) fn has_name(&self, author: &AuthorId, at: &Key) -> bool {
        let oldest = self.names.get(author).and_then(BTreeMap::first_key_value);
        oldest.is_some_and(|(from, _)| from <= at)
    }

    /// The author's current name, and whether it may be mistaken for another author's.
    pub(in crate::room) fn nick_now(&self, author: &AuthorId) -> (String, bool) {
        self.display_name(author, self.names.get(author).and_then(BTreeMap::last_key_value))
    }

    /// Returns the names of authors who have announced one to their peers but posted none, and whether each may be
    /// mistaken for another author's.
    pub(in crate::room) fn unposted_names(
        &self,
        nicks: &BTreeMap<AuthorId, &[u8]>,
    ) -> BTreeMap<AuthorId, (String, bool)> {
        let unwritten = nicks.iter().filter(|(author, _)| !self.names.contains_key(author));
        let names: Vec<(AuthorId, Name)> = unwritten.map(|(author, nick)| (*author, Name::new(nick, author))).collect();
        let mut users: BTreeMap<&str, usize> = BTreeMap::new();
        for (_, name) in &names {
            *users.entry(&name.look).or_default() += 1;
        }
        let is_announced_twice = |name: &Name| users.get(&*name.look).is_some_and(|count| *count > 1);
        let is_shared = |author, name: &Name| is_announced_twice(name) || self.is_shared(author, name);
        names.iter().map(|(author, name)| (*author, (name.nick.clone(), is_shared(author, name)))).collect()
    }

    /// An author without a name is shown by the first digits of their key.
    fn display_name(&self, author: &AuthorId, name: Option<(&Key, &Name)>) -> (String, bool) {
        match name {
            Some((_, name)) => (name.nick.clone(), self.is_shared(author, name)),
            None => {
                let nick = author.short();
                let name = Name { look: look_of_key(&nick), nick };
                let shared = self.is_shared(author, &name);
                (name.nick, shared)
            }
        }
    }

    /// Whether this name of the author may be mistaken for another author's.
    fn is_shared(&self, author: &AuthorId, name: &Name) -> bool {
        let is_used_by_another =
            self.authors_by_look.get(&name.look).is_some_and(|users| users.iter().any(|user| user != author));
        if is_used_by_another {
            return true;
        }
        let differs_from_bound =
            self.bound.as_ref().is_some_and(|(bound, alias)| bound == author && !fits_alias(name, alias));
        let is_suspicious = is_like_a_key(&name.look) || differs_from_bound;
        // The digits of the author's own key mislead nobody.
        is_suspicious && name.nick != author.short()
    }

    pub(super) fn current_names(&self) -> impl Iterator<Item = (AuthorId, String)> {
        self.names.iter().filter_map(|(author, names)| {
            let (_, newest) = names.last_key_value()?;
            Some((*author, newest.nick.clone()))
        })
    }

    /// The last name that this node's author has posted, with its key.
    pub(in crate::room) fn own_nick(&self) -> Option<(Key, &str)> {
        self.names.get(&self.own)?.last_key_value().map(|(key, name)| (*key, name.nick.as_str()))
    }

    pub(in crate::room) fn is_withheld(&self, key: &Key) -> bool {
        self.withheld.contains(key)
    }

    /// Returns the line for a message that has just become part of the room, and counts it as shown.
    pub(in crate::room) fn show_new(
        &mut self,
        message: &distchat_crdt::Message,
        commit: &Unannounced,
        horizon: Timestamp,
    ) -> Line {
        let key = message.key();
        // Only a line before the frontier gets a delay. The frontier stands still while a catch-up brings missed lines.
        let delay = (key < commit.frontier.key).then(|| delay(key, commit.arrived_ms));
        let raw = RawLine {
            key,
            author: message.author(),
            seq: message.seq(),
            kind: message.kind(),
            body: message.body(),
            delay,
        };
        let mut shown = self.show(raw, horizon);
        // This flag is also set during a catch-up: it says only that a newer line was reported first.
        shown.late = !shown.future && key < self.newest_shown;
        self.note_shown(key, horizon);
        shown
    }

    /// Counts a line as shown, unless it is future-dated.
    pub(in crate::room) fn note_shown(&mut self, key: Key, horizon: Timestamp) {
        if key.time <= horizon {
            self.newest_shown = self.newest_shown.max(key);
        }
    }

    /// Shows a message from the store.
    pub(in crate::room) fn stored(&self, message: &StoredMessage, horizon: Timestamp) -> Line {
        let StoredMessage { key, author, seq, kind, arrived_ms, late, ref body } = *message;
        let delay = late.then(|| delay(key, arrived_ms));
        let mut raw = RawLine { key, author, seq, kind, body, delay };
        if self.withheld.contains(&key) {
            raw.kind = kind::TEXT;
            raw.body = WITHHELD;
        }
        self.show(raw, horizon)
    }

    fn show(&self, raw: RawLine<'_>, horizon: Timestamp) -> Line {
        let RawLine { key, author, seq, kind, body, delay } = raw;
        #[cfg(test)]
        assert!(body != CRASHES.as_bytes() && (body != CRASHES_OTHERS.as_bytes() || author == self.own));
        let (nick, nick_shared) = self.nick(&author, &key);
        let (body, quote) = kinds::decode(kind, key, author, body);
        let own = author == self.own;
        let future = key.time > horizon;
        Line { nick_shared, quote, own, delay, future, ..Line::new(key, author, nick, seq, body) }
    }
}

/// Shows a message from the store without loading its room. `nick` is the last name that its author had chosen before
/// it. Names of other authors are not known, so a shared name is not marked.
pub(crate) fn shown(own: AuthorId, message: &StoredMessage, nick: Option<(Key, Vec<u8>)>, horizon: Timestamp) -> Line {
    let nick = nick.into_iter().map(|(key, body)| StoredNick { author: message.author, key, body }).collect();
    View::new(own, nick, Key::MIN).stored(message, horizon)
}

/// How long after it was written a message arrived.
fn delay(key: Key, arrived_ms: u64) -> Duration {
    Duration::from_millis(arrived_ms.saturating_sub(key.time.millis()))
}

/// A name as it is shown: never empty, and never very long.
pub(super) fn shown_nick(body: &[u8], author: &AuthorId) -> String {
    #[cfg(test)]
    assert_ne!(body, CRASHES.as_bytes());
    let start = body.get(..NICK_BYTES).unwrap_or(body);
    let nick: String = String::from_utf8_lossy(start).trim().chars().take(MAX_NICK).collect();
    if nick.is_empty() { author.short() } else { nick }
}

/// Whether a name looks like a conversation's alias, which has hyphens between the words.
fn fits_alias(name: &Name, alias_look: &str) -> bool {
    if name.look == alias_look {
        return true;
    }
    let spaced = name.nick.replace('/', " ");
    let words: Vec<&str> = spaced.split_whitespace().collect();
    look(&words.join("-")) == alias_look
}

#[cfg(test)]
mod tests {
    use super::*;
    use distchat_crdt::MessageId;

    fn key(time: u64) -> Key {
        Key { time: Timestamp(time), id: MessageId([time as u8; 32]) }
    }

    const A: AuthorId = AuthorId([0xaa; 32]);
    const B: AuthorId = AuthorId([0xbb; 32]);

    fn view(nicks: &[(AuthorId, u64, &str)]) -> View {
        let nicks = nicks
            .iter()
            .map(|(author, time, nick)| StoredNick { author: *author, key: key(*time), body: nick.as_bytes().to_vec() })
            .collect();
        View::new(A, nicks, Key::MIN)
    }

    fn raw(time: u64, author: AuthorId, body: &[u8]) -> RawLine<'_> {
        RawLine { key: key(time), author, seq: 0, kind: kind::TEXT, body, delay: None }
    }

    #[test]
    fn nick_applies_from_its_key_on() {
        let view = view(&[(A, 20, "bob"), (A, 10, "alice")]);
        assert_eq!(view.nick(&A, &key(5)).0, "aaaaaaaa");
        assert_eq!(view.nick(&A, &key(10)).0, "alice");
        assert_eq!(view.nick(&A, &key(19)).0, "alice");
        assert_eq!(view.nick(&A, &key(21)).0, "bob");
        assert_eq!(view.own_nick(), Some((key(20), "bob")));
    }

    #[test]
    fn shared_nick_is_marked_until_no_longer_shared() {
        let mut view = view(&[(A, 10, "sam"), (B, 11, "sam")]);
        assert!(view.show(raw(12, A, b"hi"), Timestamp::MAX).nick_shared);
        view.rename(B, key(13), b"pat");
        assert!(!view.show(raw(14, A, b"hi"), Timestamp::MAX).nick_shared);
        assert!(view.show(raw(12, B, b"hi"), Timestamp::MAX).nick_shared, "then it was");
    }

    #[test]
    fn repeated_renames_take_bounded_memory() {
        let mut view = view(&[(A, 10, "sam")]);
        for time in 0..1000 {
            view.rename(B, key(100 + time), format!("name {time}").as_bytes());
        }
        view.rename(B, key(11), b"an old one");
        assert!(view.names.values().all(|names| names.len() < 50));
        assert_eq!(view.nick(&B, &key(1098)).0, "name 998");
        assert_eq!(view.nick(&B, &key(300)).0, "bbbbbbbb", "its name then is not known any more");
        assert_eq!(view.nick_now(&B).0, "name 999");
        assert_eq!(view.authors_by_look.len(), 2);
    }

    #[test]
    fn contact_is_marked_only_under_another_name() {
        for (name, is_marked) in [("Bob Stone", false), ("bob-stone", false), ("Bob Storm", true)] {
            let mut view = view(&[(B, 10, name)]);
            view.bind(B, "bob-stone");
            assert_eq!(view.nick_now(&B), (name.to_owned(), is_marked));
        }
    }

    #[test]
    fn lookalike_nick_is_marked() {
        for (name, shared) in [("sаm", true), ("SAM·aaaa", true), ("aaaaaaaa", true), ("samuel", false)] {
            let mut view = view(&[(A, 10, "sam")]);
            view.rename(B, key(11), name.as_bytes());
            assert_eq!(view.show(raw(12, B, b"hi"), Timestamp::MAX).nick_shared, shared, "{name}");
        }
        let posing = view(&[(A, 10, "bbbbbbbb")]);
        assert_eq!(posing.nick_now(&B), ("bbbbbbbb".to_owned(), true), "somebody else passes for the nameless");
        let own_digits = view(&[(B, 10, "bbbbbbbb")]);
        assert!(!own_digits.show(raw(12, B, b"hi"), Timestamp::MAX).nick_shared);
    }

    #[test]
    fn odd_names_and_texts_are_shown_as_such() {
        let view = view(&[(A, 10, " \t "), (B, 10, &"x".repeat(500))]);
        assert_eq!(view.nick(&A, &key(11)).0, "aaaaaaaa");
        assert_eq!(view.nick(&B, &key(11)).0.len(), MAX_NICK);
        let shown = view.show(raw(12, B, &[0xff, 0xfe]), Timestamp::MAX);
        assert_eq!(shown.body.to_string(), "[2 bytes that are not text]");
    }
}
