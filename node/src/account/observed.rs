//! What the history says about people and private rooms. The driver reads it, so it is never stored twice.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{
    AuthorId, Key, RoomName, Timestamp, Topic, kind,
    private::{self, Moved},
    relay::Via,
};

use super::names::{Alias, Mark, SecretName};
use crate::model::{devices::Retirement, limits::MAX_NICK, private::Person};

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
    pub(super) public: BTreeMap<Topic, SecretName>,
}

impl People {
    pub(crate) fn add<'a>(&mut self, room: &SecretName, authors: impl IntoIterator<Item = (AuthorId, &'a [u8])>) {
        let label = private::label(room.expose());
        if label.is_none() {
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

    fn seen(&self, is_it: impl Fn(&Sighting) -> bool) -> BTreeSet<AuthorId> {
        self.sightings.iter().filter(|(_, all)| all.iter().any(&is_it)).map(|(author, _)| *author).collect()
    }

    /// Leaves out conversations, which any stranger can begin under any name. So do the other methods that say "room".
    pub(super) fn rooms_of(&self, author: AuthorId) -> BTreeSet<Topic> {
        self.of(author).filter(|it| !it.in_conversation).map(|it| it.room).collect()
    }

    pub(super) fn in_room(&self, room: Topic) -> BTreeSet<AuthorId> {
        self.seen(|it| it.room == room)
    }

    pub(crate) fn nick_in_rooms(&self, author: AuthorId) -> Option<String> {
        self.of(author).filter(|it| !it.in_conversation && !it.nick.is_empty()).last().map(|it| it.nick.clone())
    }

    pub(crate) fn person(&self, author: AuthorId) -> Person {
        let anywhere = || self.of(author).filter(|it| !it.nick.is_empty()).last().map(|it| it.nick.clone());
        Person { author, nick: self.nick_in_rooms(author).or_else(anywhere) }
    }

    pub(super) fn persons<'a>(&self, authors: impl IntoIterator<Item = &'a AuthorId>) -> Vec<Person> {
        authors.into_iter().map(|author| self.person(*author)).collect()
    }

    /// Returns the authors whose name gives this alias.
    pub(super) fn called(&self, alias: &Alias) -> BTreeSet<AuthorId> {
        self.seen(|it| Alias::of_nick(&it.nick).as_ref() == Some(alias))
    }

    pub(super) fn called_in_rooms(&self, alias: &Alias) -> BTreeSet<AuthorId> {
        self.seen(|it| !it.in_conversation && Alias::of_nick(&it.nick).as_ref() == Some(alias))
    }

    pub(super) fn public_marked(&self, mark: &Mark) -> Option<&RoomName> {
        self.public.values().find(|room| room.mark == *mark).map(SecretName::expose)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Seen<T> {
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
    /// Sent and received ones.
    pub(super) invitations: Vec<Seen<Invite>>,
    pub(super) team_invitations: Vec<Seen<distchat_crdt::team::Invitation>>,
    pub(super) moves: Vec<Seen<Moved>>,
    vias: Vec<Seen<Via>>,
    pub(crate) retirements: Vec<Retirement>,
    /// When each author has last written their name in each private room. Whoever joins does that.
    pub(crate) named: BTreeMap<(Topic, AuthorId), Timestamp>,
}

impl Observed {
    /// Takes in a message, if it is an invitation, a move or a via.
    pub(crate) fn add(&mut self, room: Topic, key: Key, author: AuthorId, kind: u32, body: &[u8]) {
        let to_team = (kind == kind::INVITATION).then(|| super::teams::invitations::read(body)).flatten();
        self.team_invitations.extend(to_team.map(|content| Seen { room, key, author, content }));
        match kind {
            kind::INVITATION => self.invitations.extend(private::Invitation::read(body).map(|it| {
                let replaces = Some(it.replaces).filter(|mark| *mark != Mark::default());
                Seen { room, key, author, content: Invite { room: it.room.into(), replaces, invited: it.invited } }
            })),
            kind::MOVED => self.moves.extend(Moved::read(body).map(|content| Seen { room, key, author, content })),
            kind::VIA => self.vias.extend(Via::read(body).map(|content| Seen { room, key, author, content })),
            _ => {}
        }
    }

    pub(crate) fn has_messages(&self) -> bool {
        !(self.invitations.is_empty()
            && self.team_invitations.is_empty()
            && self.moves.is_empty()
            && self.vias.is_empty())
    }

    pub(super) fn is_retired(&self, author: AuthorId) -> bool {
        self.retirements.iter().any(|it| it.author == author)
    }

    pub(super) fn moves_in(&self, room: Topic) -> impl Iterator<Item = &Seen<Moved>> {
        self.moves.iter().filter(move |it| it.room == room)
    }

    /// The vias about a room that were posted in `place`, the newest first. They end before that of a retired key, which a
    /// thief may have posted: what it has replaced does not come back.
    pub(super) fn vias(&self, about: &SecretName, place: Topic) -> Vec<&Seen<Via>> {
        let mut all = Vec::from_iter(self.vias.iter().filter(|it| it.room == place));
        all.sort_by_key(|it| std::cmp::Reverse(it.key));
        let good = all.into_iter().take_while(|it| !self.is_retired(it.author));
        good.filter(|it| it.content.room == about.mark).collect()
    }

    /// The newest via in a room about itself.
    pub(crate) fn proposal(&self, room: &SecretName) -> Option<&Seen<Via>> {
        self.vias(room, room.topic).first().copied()
    }

    /// Whether the author of a rival move has joined this room afterwards, and so has given theirs up.
    pub(super) fn has_joined_since<T>(&self, rival: &Seen<T>, room: Topic) -> bool {
        self.named.get(&(room, rival.author)).is_some_and(|named| *named > rival.key.time)
    }
}
