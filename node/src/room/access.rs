//! What a room is called, and who may enter it and write in it.

use std::sync::{Mutex, PoisonError, atomic::AtomicBool};

use distchat_crdt::{AuthorId, MAX_BODY, RoomName, private::MAX_DIRECT_BODY};

use crate::model::{private::Standing, secret::Secret};

/// How many bytes of a request are taken in before it is accepted. One page more may be on its way by then.
pub(super) const REQUEST_LIMIT: u64 = 256 * 1024;

#[derive(Debug)]
pub(crate) struct Access {
    /// The name for users: that of a public room, or an alias.
    pub(crate) name: RoomName,
    pub(crate) full_name: Secret<RoomName>,
    /// This node's author and the other one, if this is a conversation.
    pair: Option<[AuthorId; 2]>,
    standing: Mutex<Standing>,
    /// Whether this is a private room that has a successor.
    pub(crate) is_replaced: bool,
    /// The name that this node's author has in other rooms.
    pub(crate) nick: Option<String>,
    /// The name that the other author of a conversation has in other rooms. It stands in until they write one here.
    pub(crate) partner_nick: Option<String>,
    /// Whether anything but decisions and names was posted here. Only that is worth waiting for another device.
    pub(super) has_notes: AtomicBool,
}

impl Access {
    pub(crate) fn new(name: RoomName, full_name: Secret<RoomName>) -> Self {
        let standing = Standing::Accepted.into();
        let (pair, is_replaced, nick, partner_nick, has_notes) = Default::default();
        Self { name, full_name, pair, standing, is_replaced, nick, partner_nick, has_notes }
    }

    pub(crate) fn between(self, own: AuthorId, partner: AuthorId, standing: Standing) -> Self {
        Self { pair: Some([own, partner]), standing: standing.into(), ..self }
    }

    /// The other author, if this is a conversation.
    pub(crate) fn partner(&self) -> Option<AuthorId> {
        self.pair.map(|[_, partner]| partner)
    }

    /// Whether this is the own room: the user's conversation with themselves.
    pub(crate) fn is_own_room(&self) -> bool {
        self.pair.is_some_and(|[own, partner]| own == partner)
    }

    /// Whether an author may enter, and their messages are shown.
    pub(crate) fn admits(&self, author: &AuthorId) -> bool {
        self.pair.is_none_or(|pair| pair.contains(author))
    }

    pub(crate) fn standing(&self) -> Standing {
        *self.standing.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set_standing(&self, standing: Standing) {
        *self.standing.lock().unwrap_or_else(PoisonError::into_inner) = standing;
    }

    pub(super) fn max_body(&self) -> usize {
        if self.pair.is_some() { MAX_DIRECT_BODY } else { MAX_BODY }
    }

    /// Returns why users must not write here, if that is so.
    pub(super) fn refusal(&self) -> Option<&'static str> {
        if self.is_replaced {
            return Some("it has a successor, and removed members would read this");
        }
        (self.standing() == Standing::Blocked).then_some("you have blocked this person; `unblock` undoes that")
    }
}
