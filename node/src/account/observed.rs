//! What the history says about people and private rooms. The node reads it anew, so the account keeps no copy.
//!
//! A *via* is a message that says which relay a room uses.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{
    AuthorId, Key, RoomName, Timestamp, Topic, kind,
    private::{self, Moved},
    relay::Via,
};

use super::names::{Alias, Mark, SecretName};
use crate::model::{devices::Retirement, limits::MAX_NICK, private::Person, text::tag::TaggedName};
use crate::util::sorted_map::SortedMap;

/// An author's presence or messages in a room.
#[derive(Clone, Debug)]
struct Sighting {
    room: Topic,
    in_conversation: bool,
    nick: String,
}

/// Who is known from which room, and under which name.
#[derive(Clone, Debug, Default)]
pub(crate) struct People {
    sightings: BTreeMap<AuthorId, Vec<Sighting>>,
    /// The public rooms in which somebody was seen.
    pub(super) public: SortedMap<Topic, SecretName>,
}

impl People {
    pub(crate) fn add<'a>(&mut self, room: &SecretName, authors: impl IntoIterator<Item = (AuthorId, &'a [u8])>) {
        let label = private::label(room.expose());
        let is_public = label.is_none();
        if is_public {
            self.public.insert(room.topic, room.clone());
        }
        for (author, nick) in authors {
            let nick = String::from_utf8_lossy(nick).trim().chars().take(MAX_NICK).collect();
            let in_conversation = label == Some(private::CONVERSATION);
            self.sightings.entry(author).or_default().push(Sighting { room: room.topic, in_conversation, nick });
        }
    }

    pub(crate) fn authors(&self) -> impl Iterator<Item = AuthorId> {
        self.sightings.keys().copied()
    }

    fn of(&self, author: AuthorId) -> impl Iterator<Item = &Sighting> {
        self.sightings.get(&author).into_iter().flatten()
    }

    fn authors_where(&self, matches: impl Fn(&Sighting) -> bool) -> BTreeSet<AuthorId> {
        self.sightings.iter().filter(|(_, all)| all.iter().any(&matches)).map(|(author, _)| *author).collect()
    }

    /// Returns an author's rooms. Like the `_in_rooms` methods, this leaves out conversations, which any stranger
    /// can begin under any name.
    pub(super) fn rooms_of(&self, author: AuthorId) -> BTreeSet<Topic> {
        self.of(author).filter(|sighting| !sighting.in_conversation).map(|sighting| sighting.room).collect()
    }

    pub(super) fn in_room(&self, room: Topic) -> BTreeSet<AuthorId> {
        self.authors_where(|sighting| sighting.room == room)
    }

    pub(crate) fn nick_in_rooms(&self, author: AuthorId) -> Option<String> {
        self.of(author)
            .filter(|sighting| !sighting.in_conversation && !sighting.nick.is_empty())
            .last()
            .map(|sighting| sighting.nick.clone())
    }

    pub(crate) fn person(&self, author: AuthorId) -> Person {
        let anywhere = || {
            self.of(author).filter(|sighting| !sighting.nick.is_empty()).last().map(|sighting| sighting.nick.clone())
        };
        Person { author, nick: self.nick_in_rooms(author).or_else(anywhere) }
    }

    pub(super) fn persons<'a>(&self, authors: impl IntoIterator<Item = &'a AuthorId>) -> Vec<Person> {
        authors.into_iter().map(|author| self.person(*author)).collect()
    }

    /// Returns the authors whose name gives this alias.
    pub(super) fn called(&self, alias: &Alias) -> BTreeSet<AuthorId> {
        self.authors_where(|sighting| Alias::of_nick(&sighting.nick).as_ref() == Some(alias))
    }

    /// Returns the authors whom a name with a tag may mean, such as `ana#7f3a`. If it means anybody, then also whoever has
    /// chosen that very text as their nick, so that neither can pass for the other.
    pub(super) fn tagged(&self, typed: &str) -> BTreeSet<AuthorId> {
        let Some(name) = TaggedName::parse(typed) else { return BTreeSet::new() };
        // Any stranger can begin a conversation, with a key that was made to have these few digits.
        let counts = |sighting: &&Sighting| !sighting.in_conversation || !name.has_few_digits();
        let is_meant = |author: &AuthorId| self.of(*author).filter(counts).any(|seen| name.means(*author, &seen.nick));
        let mut authors: BTreeSet<AuthorId> = self.authors().filter(is_meant).collect();
        if let Some(alias) = Alias::of_nick(typed)
            && !authors.is_empty()
        {
            authors.extend(self.called_in_rooms(&alias));
        }
        authors
    }

    pub(super) fn called_in_rooms(&self, alias: &Alias) -> BTreeSet<AuthorId> {
        self.authors_where(|sighting| {
            !sighting.in_conversation && Alias::of_nick(&sighting.nick).as_ref() == Some(alias)
        })
    }

    /// Returns the authors who have a name in a room of which one word gives this alias.
    pub(super) fn partly_called(&self, alias: &Alias) -> BTreeSet<AuthorId> {
        let gives_alias = |word: &str| Alias::of_nick(word).as_ref() == Some(alias);
        self.authors_where(|sighting| !sighting.in_conversation && sighting.nick.split_whitespace().any(gives_alias))
    }

    pub(super) fn public_marked(&self, mark: &Mark) -> Option<&RoomName> {
        self.public.values().find(|room| room.mark == *mark).map(SecretName::expose)
    }
}

/// A message of the history, with its body decoded.
#[derive(Clone, Debug)]
pub(crate) struct ObservedMessage<T> {
    pub(crate) room: Topic,
    pub(crate) key: Key,
    pub(crate) author: AuthorId,
    pub(crate) content: T,
}

/// The body of an invitation.
#[derive(Clone, Debug)]
pub(crate) struct Invite {
    pub(crate) room: SecretName,
    pub(super) replaces: Option<Mark>,
    pub(super) invited: Vec<AuthorId>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Observed {
    pub(crate) people: People,
    /// The sent and received invitations to private and unlisted rooms.
    pub(super) invitations: Vec<ObservedMessage<Invite>>,
    pub(super) team_invitations: Vec<ObservedMessage<distchat_crdt::team::Invitation>>,
    pub(super) moves: Vec<ObservedMessage<Moved>>,
    vias: Vec<ObservedMessage<Via>>,
    pub(crate) retirements: Vec<Retirement>,
    /// When each author has last written their name in each private room. Whoever joins does that.
    pub(crate) named: BTreeMap<(Topic, AuthorId), Timestamp>,
}

impl Observed {
    /// Takes in a message, if it is an invitation, a move or a via.
    pub(crate) fn add(&mut self, room: Topic, key: Key, author: AuthorId, kind: u32, body: &[u8]) {
        match kind {
            kind::INVITATION => {
                if let Some(content) = super::teams::invitations::read(body) {
                    self.team_invitations.push(ObservedMessage { room, key, author, content });
                }
                if let Some(invitation) = private::Invitation::read_unlisted(body) {
                    let content = Invite { room: invitation.room.into(), replaces: None, invited: invitation.invited };
                    self.invitations.push(ObservedMessage { room, key, author, content });
                }
                if let Some(invitation) = private::Invitation::read(body) {
                    // A mark of zeros means that the room replaces none.
                    let replaces =
                        if invitation.replaces == Mark::default() { None } else { Some(invitation.replaces) };
                    let content = Invite { room: invitation.room.into(), replaces, invited: invitation.invited };
                    self.invitations.push(ObservedMessage { room, key, author, content });
                }
            }
            kind::MOVED => {
                self.moves.extend(Moved::read(body).map(|content| ObservedMessage { room, key, author, content }))
            }
            kind::VIA => {
                self.vias.extend(Via::read(body).map(|content| ObservedMessage { room, key, author, content }))
            }
            _ => {}
        }
    }

    pub(crate) fn has_messages(&self) -> bool {
        !(self.invitations.is_empty()
            && self.team_invitations.is_empty()
            && self.moves.is_empty()
            && self.vias.is_empty())
    }

    pub(crate) fn has_unlisted_invitation(&self) -> bool {
        self.invitations.iter().any(|invitation| invitation.content.room.looks_unlisted)
    }

    pub(super) fn is_retired(&self, author: AuthorId) -> bool {
        self.retirements.iter().any(|retirement| retirement.author == author)
    }

    /// The date of the earliest invitation to a room.
    pub(crate) fn first_invited_ms(&self, room: Topic) -> Option<u64> {
        let to_room = self.invitations.iter().filter(|invitation| invitation.content.room.topic == room);
        to_room.map(|invitation| invitation.key.time.millis()).min()
    }

    /// Returns these keys, and all that are offered in their place. A new key has the secrets of the old one.
    pub(super) fn with_later_keys(&self, authors: &[AuthorId]) -> Vec<AuthorId> {
        let mut keys = authors.to_vec();
        let mut unfollowed = keys.clone();
        while let Some(key) = unfollowed.pop() {
            let retirements = self.retirements.iter().filter(|retirement| retirement.author == key);
            for offered in retirements.flat_map(|retirement| &retirement.offered) {
                if !keys.contains(offered) {
                    keys.push(*offered);
                    unfollowed.push(*offered);
                }
            }
        }
        keys
    }

    pub(super) fn moves_in(&self, room: Topic) -> impl Iterator<Item = &ObservedMessage<Moved>> {
        self.moves.iter().filter(move |moved| moved.room == room)
    }

    /// The messages in the room `posted_in` that name a relay for the room `about`, the newest first.
    ///
    /// The list ends before the newest via of a retired key, which a thief may have posted. Merely skipping that via
    /// would bring back the relay that it has replaced.
    pub(super) fn vias(&self, about: &SecretName, posted_in: Topic) -> Vec<&ObservedMessage<Via>> {
        let mut all: Vec<_> = self.vias.iter().filter(|via| via.room == posted_in).collect();
        all.sort_by_key(|via| std::cmp::Reverse(via.key));
        let good = all.into_iter().take_while(|via| !self.is_retired(via.author));
        good.filter(|via| via.content.room == about.mark).collect()
    }

    /// The newest via in a room about itself.
    pub(crate) fn proposal(&self, room: &SecretName) -> Option<&ObservedMessage<Via>> {
        self.vias(room, room.topic).first().copied()
    }

    /// Whether somebody who has moved or invited to a *rival*, another successor of the same room, has joined this room
    /// afterwards, and so has given the rival up.
    pub(super) fn has_joined_since<T>(&self, rival: &ObservedMessage<T>, room: Topic) -> bool {
        self.named.get(&(room, rival.author)).is_some_and(|named| *named > rival.key.time)
    }
}
