//! Which peers have entered which rooms.
//!
//! Each room decides who enters it. The network task keeps a copy, so that it can refuse a stranger's requests before
//! they take up space in the room's inbox. A room records the peer here before it answers the request to enter, so the
//! peer's next request finds the record.

use std::{
    collections::BTreeSet,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard,
        atomic::{AtomicBool, Ordering},
    },
};

use distchat_crdt::AuthorId;
use libp2p::PeerId;

use crate::util::sorted_map::SortedMap;

/// The rooms that each peer has entered, and the author as which it entered last. A room is named by its *handle*, the number
/// that the network task has given it. Bounded by the numbers of connections and rooms.
#[derive(Clone, Debug, Default)]
pub(crate) struct Entered {
    members: Arc<RwLock<Members>>,
    /// Peers that have entered a conversation which the user has not accepted. Anybody can do that, so they are no members.
    strangers: Arc<Mutex<BTreeSet<(PeerId, u32)>>>,
    changed: Arc<AtomicBool>,
}

type Members = SortedMap<PeerId, EnteredRooms>;

#[derive(Debug)]
struct EnteredRooms {
    rooms: BTreeSet<u32>,
    author: AuthorId,
}

impl Entered {
    pub(super) fn note(&self, peer: PeerId, room: u32, author: AuthorId) {
        let mut members = self.write_and_mark_changed();
        let member = members.entry(peer).or_insert_with(|| EnteredRooms { rooms: BTreeSet::new(), author });
        member.rooms.insert(room);
        member.author = author;
    }

    pub(super) fn note_stranger(&self, peer: PeerId, room: u32) {
        self.strangers().insert((peer, room));
    }

    /// Whether a peer has entered this room, as a member or as a stranger.
    pub(super) fn has(&self, peer: &PeerId, room: u32) -> bool {
        self.read().get(peer).is_some_and(|member| member.rooms.contains(&room))
            || self.strangers().contains(&(*peer, room))
    }

    /// Whether a peer has entered any room as a member.
    pub(super) fn is_member(&self, peer: &PeerId) -> bool {
        self.read().contains_key(peer)
    }

    /// Forgets a peer. Returns true if it was a member.
    pub(super) fn remove_peer(&self, peer: &PeerId) -> bool {
        self.strangers().retain(|(stranger, _)| stranger != peer);
        self.write_and_mark_changed().remove(peer).is_some()
    }

    /// Forgets that a peer has entered a room.
    pub(super) fn take_out(&self, peer: &PeerId, room: u32) {
        self.strangers().remove(&(*peer, room));
        let mut members = self.write_and_mark_changed();
        if let Some(EnteredRooms { rooms, .. }) = members.get_mut(peer) {
            rooms.remove(&room);
            if rooms.is_empty() {
                members.remove(peer);
            }
        }
    }

    /// The peers that have entered any room as members.
    pub(super) fn members(&self) -> Vec<PeerId> {
        self.read().keys().copied().collect()
    }

    /// The author as which a peer has entered.
    pub(super) fn author(&self, peer: &PeerId) -> Option<AuthorId> {
        self.read().get(peer).map(|member| member.author)
    }

    /// The authors as which peers have entered.
    pub(super) fn authors(&self) -> BTreeSet<AuthorId> {
        self.read().values().map(|member| member.author).collect()
    }

    /// Forgets peers that are not connected any more. A room may have recorded one after it disconnected.
    ///
    /// This marks no change. It is the first step of the network task's review of the members, and a mark would call for
    /// another review, without end.
    pub(super) fn retain_connected(&self, connected: impl Fn(&PeerId) -> bool) {
        self.strangers().retain(|(peer, _)| connected(peer));
        self.write().retain(|peer, _| connected(peer));
    }

    /// Forgets a room that has been left.
    pub(super) fn remove_room(&self, room: u32) {
        self.strangers().retain(|(_, entered)| *entered != room);
        self.write_and_mark_changed().retain(|_, EnteredRooms { rooms, .. }| {
            rooms.remove(&room);
            !rooms.is_empty()
        });
    }

    /// Whether the members may have changed since the last call, so that the network task must review them.
    pub(super) fn take_changed(&self) -> bool {
        self.changed.swap(false, Ordering::Relaxed)
    }

    /// What [`Self::take_changed`] would return.
    pub(super) fn has_changed(&self) -> bool {
        self.changed.load(Ordering::Relaxed)
    }

    fn write_and_mark_changed(&self) -> RwLockWriteGuard<'_, Members> {
        let members = self.write();
        self.changed.store(true, Ordering::Relaxed);
        members
    }

    // The map is consistent at any time, so it does not matter if a thread panicked while it held the lock.
    fn read(&self) -> RwLockReadGuard<'_, Members> {
        self.members.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn strangers(&self) -> MutexGuard<'_, BTreeSet<(PeerId, u32)>> {
        self.strangers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, Members> {
        self.members.write().unwrap_or_else(PoisonError::into_inner)
    }
}
