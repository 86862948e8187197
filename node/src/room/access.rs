//! What a room is called, and who may enter it and write in it.

use std::sync::{Arc, Mutex, PoisonError, Weak, atomic::AtomicBool};

use distchat_crdt::{
    AuthorId, Key, MAX_BODY, RoomName, Timestamp,
    private::{MAX_DIRECT_BODY, Period},
};

use super::{Lineage, Slot};
use crate::{
    account::{rooms::Earlier, successors::HAS_SUCCESSOR},
    model::{private::Standing, secret::Secret},
    util::time::now_ms,
};

/// How many bytes a conversation takes in before the user accepts it. One more page of messages may be on its way by then.
pub(super) const REQUEST_LIMIT: u64 = 256 * 1024;

#[derive(Debug)]
pub(crate) struct Access {
    /// The name for users: that of a public room, or an alias.
    pub(crate) name: RoomName,
    pub(crate) full_name: Secret<RoomName>,
    /// This node's author and the other one, if this is a conversation.
    pair: Option<[AuthorId; 2]>,
    /// Whether the user has accepted or blocked a conversation. Every other room counts as accepted.
    standing: Mutex<Standing>,
    /// Whether this is a private room that has a successor.
    pub(crate) is_replaced: bool,
    /// Whether an author's messages were deleted here. Then the room takes nothing in, and has no network.
    pub(crate) is_thinned: bool,
    pub(crate) lineage: Arc<Lineage>,
    /// If this is a period of a room that forgets: that period, and the room's anchor.
    pub(crate) period: Option<Period>,
    pub(super) anchor: Weak<Slot>,
    /// The name that this node's author has in other rooms.
    pub(crate) nick: Option<String>,
    /// The name that the other author of a conversation has in other rooms. It stands in until they write one here.
    pub(crate) partner_nick: Option<String>,
    /// Whether a *note* was posted here: anything but a decision or a name. This matters only in the own room, where
    /// [`super::Room::delivered`] then waits for another device.
    pub(super) has_notes: AtomicBool,
}

impl Access {
    pub(crate) fn new(name: RoomName, full_name: Secret<RoomName>) -> Self {
        let lineage = Lineage::new(full_name.clone(), Vec::new()).into();
        Self {
            name,
            full_name,
            pair: None,
            standing: Mutex::new(Standing::Accepted),
            is_replaced: false,
            is_thinned: false,
            lineage,
            period: None,
            anchor: Weak::new(),
            nick: None,
            partner_nick: None,
            has_notes: AtomicBool::new(false),
        }
    }

    /// Makes this the successor of earlier rooms.
    pub(crate) fn after(self, earlier: Vec<Earlier>) -> Self {
        Self { lineage: Lineage::new(self.full_name.clone(), earlier).into(), ..self }
    }

    pub(crate) fn of_period(anchor: &Arc<Slot>, period: Period) -> Self {
        let Self { name, full_name, is_replaced, lineage, .. } = &anchor.access;
        Self {
            is_replaced: *is_replaced,
            lineage: lineage.clone(),
            period: Some(period),
            anchor: Arc::downgrade(anchor),
            ..Self::new(name.clone(), period.name(full_name.expose()).into())
        }
    }

    /// Whether this is the anchor of a room that forgets: see [`super::periods`].
    pub(crate) fn is_anchor(&self) -> bool {
        self.lineage.lifetime.is_some() && self.period.is_none()
    }

    /// The team whose roster decides who may enter. A room with a successor has none: the account's plan decides there,
    /// as for any earlier room.
    pub(crate) fn team(&self) -> Option<distchat_crdt::team::TeamId> {
        if self.is_replaced { None } else { self.lineage.team }
    }

    /// The key up to which all lines have expired, and so are not shown.
    pub(crate) fn expired_through(&self) -> Key {
        match self.period {
            Some(period) => period.expired_through(now_ms()),
            // An anchor shows no lines of its own.
            None if self.is_anchor() => Key::last_of(Timestamp::MAX),
            None => Key::MIN,
        }
    }

    /// Makes this a conversation.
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

    /// Whether the inbox lists lines under this room's name.
    pub(crate) fn has_inbox(&self) -> bool {
        self.period.is_none() && !self.is_replaced && self.standing() != Standing::Blocked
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
            return Some(HAS_SUCCESSOR);
        }
        if self.standing() == Standing::Blocked {
            return Some("you have blocked this person; `unblock` undoes that");
        }
        None
    }
}
