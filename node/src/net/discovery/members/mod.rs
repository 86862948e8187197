//! Member records: who is in a room now, under which nick, and at which addresses.
//!
//! A node sends its own signed record to each peer that has entered a room with it. It also *watches* a few of these
//! peers, which relay the records of the members that they are connected to, and report when one leaves. A record is
//! relayed only by a node that is connected to its author's node. So it cannot circle, and a member is present exactly as
//! long as this node or one of its peers is connected to it.
//!
//! To *relay* a record is only to pass it on. No relay server takes part.
//!
//! A peer that the user has connected to by address is *introduced*: its record is relayed even to peers that do not
//! watch this node, because they may have no other way to find it.
//!
//! [`wire`] has the formats, [`room`] the state of one room, and [`table`] that of all rooms and peers.

mod room;
mod table;
#[cfg(test)]
mod tests;
pub(crate) mod wire;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use libp2p::PeerId;

pub(crate) use self::room::Present;
use self::wire::{Accepted, MAX_FRAME, Updates};
pub(crate) use self::{table::MemberTable, wire::PROTOCOL};
use crate::net::sync::short_frames::ShortFrames;

pub(crate) type MembersCodec = ShortFrames<Updates, Accepted, MAX_FRAME>;

/// The member records, shared by the network task and the rooms.
#[derive(Clone, Debug)]
pub(crate) struct Members(Arc<Mutex<MemberTable>>);

impl Members {
    pub(crate) fn new(me: PeerId) -> Self {
        Self(Arc::new(Mutex::new(MemberTable::new(me))))
    }

    /// After a panic, a peer may at worst miss an update, so a poisoned lock is used all the same.
    pub(crate) fn table(&self) -> MutexGuard<'_, MemberTable> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
