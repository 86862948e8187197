//! Which author each connected peer belongs to, also without a common room.
//!
//! Every request to enter a room carries its author's signature over the peer id. If that room is not open here, the request
//! goes to the node's *reception*, which joins the network like a room. The reception *pins* the first author that a peer
//! proves: it remembers that author for as long as the peer is connected.

use std::sync::{Mutex, MutexGuard, PoisonError};

use distchat_crdt::{
    AuthorId, Topic,
    sync::{Refusal, Request, Response},
};
use libp2p::PeerId;

use super::RoomWaker;
use crate::util::sorted_map::SortedMap;

/// The topic under which the reception joins. No room has it.
pub(crate) const RECEPTION: Topic = Topic([0; 32]);

/// The author that a peer has proven to be.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PinnedAuthor {
    pub(crate) author: AuthorId,
    /// The topic of the conversation with them, if one is possible.
    pub(crate) conversation: Option<Topic>,
}

#[derive(Debug, Default)]
pub(crate) struct Pins(Mutex<SortedMap<PeerId, PinnedAuthor>>);

impl Pins {
    pub(crate) fn get(&self, peer: &PeerId) -> Option<PinnedAuthor> {
        self.lock().get(peer).copied()
    }

    pub(crate) fn pin(&self, peer: PeerId, pin: PinnedAuthor) {
        self.lock().insert(peer, pin);
    }

    pub(crate) fn retain(&self, is_connected: impl Fn(&PeerId) -> bool) {
        self.lock().retain(|peer, _| is_connected(peer));
    }

    pub(crate) fn count(&self) -> usize {
        self.lock().len()
    }

    pub(crate) fn authors(&self) -> Vec<AuthorId> {
        self.lock().values().map(|pin| pin.author).collect()
    }

    pub(crate) fn peers_of(&self, author: AuthorId) -> Vec<PeerId> {
        self.lock().iter().filter(|(_, pin)| pin.author == author).map(|(peer, _)| *peer).collect()
    }

    // The map is consistent at any time, so a poisoned lock can be used.
    fn lock(&self) -> MutexGuard<'_, SortedMap<PeerId, PinnedAuthor>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

// The reception never sleeps. It has a waker only so that `answer` can keep requests from it.
impl RoomWaker for Pins {
    fn is_awake(&self) -> bool {
        true
    }

    fn ring(&self) -> bool {
        true
    }

    /// A peer may ask for thousands of rooms that are not here. Once its author is pinned, only a request to enter the
    /// conversation with that author needs the reception.
    fn answer(&self, asker: &PeerId, request: &Request) -> Option<Response> {
        let pinned = self.get(asker)?;
        let is_conversation = matches!(request, Request::Enter(enter) if Some(enter.topic) == pinned.conversation);
        if is_conversation { None } else { Some(Response::Refused(Refusal::Unknown)) }
    }
}
