//! Who is known from which room, and under which name.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, RoomName};

use crate::{
    model::{
        error::RoomError,
        limits::MAX_NICK,
        lookalike::{is_like_a_key, look},
        private::Person,
    },
    node::{Node, open_slots},
};

/// An author who has written in a room, or is in it now.
#[derive(Clone)]
struct Sighting {
    room: RoomName,
    author: AuthorId,
    nick: String,
}

pub(in crate::node) struct People(Vec<Sighting>);

impl Node {
    /// Collects all authors, or only one.
    pub(in crate::node) async fn people(&self, only: Option<AuthorId>) -> Result<People, RoomError> {
        let sighting = |room, author, nick: &[u8]| Sighting {
            room,
            author,
            nick: String::from_utf8_lossy(nick).trim().chars().take(MAX_NICK).collect(),
        };
        let mut all = Vec::new();
        for slot in open_slots(&self.0.rooms) {
            all.extend(slot.status.borrow().peers.iter().map(|peer| sighting(slot.name.clone(), peer.author, b"")));
            let present = self.0.shared.network.present(slot.handle());
            all.extend(present.iter().map(|member| sighting(slot.name.clone(), member.author, &member.nick)));
        }
        all.retain(|sighting| only.is_none_or(|only| only == sighting.author));
        for (room, author, nick) in self.0.shared.store.authors(only).await? {
            all.push(sighting(self.0.private.directory.shown(&room), author, &nick));
        }
        Ok(People(all))
    }

    pub(in crate::node) async fn person(&self, author: AuthorId) -> Result<Person, RoomError> {
        Ok(self.people(Some(author)).await?.person(author))
    }
}

impl People {
    /// Leaves out conversations, which any stranger can begin under any name.
    pub(super) fn in_rooms(&self) -> Self {
        Self(self.0.iter().filter(|sighting| !sighting.room.is_conversation()).cloned().collect())
    }

    pub(super) fn authors(&self) -> impl Iterator<Item = AuthorId> {
        self.0.iter().map(|sighting| sighting.author)
    }

    pub(super) fn rooms_of(&self, author: AuthorId) -> impl Iterator<Item = &RoomName> {
        self.0.iter().filter(move |sighting| sighting.author == author).map(|sighting| &sighting.room)
    }

    pub(super) fn in_room(&self, room: &RoomName) -> BTreeSet<AuthorId> {
        self.0.iter().filter(|sighting| sighting.room == *room).map(|sighting| sighting.author).collect()
    }

    pub(super) fn nick_of(&self, author: AuthorId) -> Option<String> {
        let named = self.0.iter().filter(|sighting| sighting.author == author && !sighting.nick.is_empty());
        named.max_by_key(|sighting| !sighting.room.is_conversation()).map(|sighting| sighting.nick.clone())
    }

    pub(in crate::node) fn person(&self, author: AuthorId) -> Person {
        Person { author, nick: self.nick_of(author) }
    }

    /// Returns the authors whose name gives this alias.
    pub(super) fn called(&self, alias: &RoomName) -> BTreeSet<AuthorId> {
        let called = self.0.iter().filter(|sighting| alias_for(&sighting.nick).as_ref() == Some(alias));
        called.map(|sighting| sighting.author).collect()
    }
}

/// Whether a text has enough digits to stand for a key.
pub(super) fn is_key(text: &str) -> bool {
    text.len() >= 8 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Returns the alias of a conversation with somebody of this name. There is none for a name that could pass for a key.
pub(super) fn alias_for(nick: &str) -> Option<RoomName> {
    let word = nick.split(|c: char| c.is_whitespace() || c == '/').filter(|part| !part.is_empty());
    RoomName::parse_local(&format!("dm/{}", word.collect::<Vec<_>>().join("-")))
        .ok()
        .filter(|_| !is_key(nick) && !is_like_a_key(&look(nick)))
}
