//! The registry of open rooms. It finds rooms by name, and lists them in the order in which they were opened. It also
//! remembers what was written in rooms that were left.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use distchat_crdt::{RoomName, Topic, sync::SyncState};
use tokio::sync::mpsc;

use crate::{
    model::{error::RoomError, event::RoomInfo},
    room::{OwnPosts, Room, RoomContext, Slot},
    util::sorted_map::SortedMap,
};

/// How many rooms a node may have open. The first gossip frame to each peer must hold the topics of all of them.
pub(super) const MAX_ROOMS: usize = crate::net::MAX_TOPICS;

/// The node remembers the own posts of this many rooms that the user has left. Beyond that, it forgets the room that
/// was left first: if that is opened again, only what is written from then on counts as written since the start.
const MAX_LEFT: usize = MAX_ROOMS;

#[derive(Default)]
pub(super) struct Registry {
    /// By a number that gives the order of opening.
    slots: BTreeMap<u64, Arc<Slot>>,
    by_name: SortedMap<RoomName, u64>,
    next_number: u64,
    /// What was written since the node started in rooms that were left, in the order of leaving.
    left: VecDeque<(RoomName, OwnPosts)>,
}

impl Registry {
    pub(super) fn get(&self, name: &RoomName) -> Option<&Arc<Slot>> {
        self.slots.get(self.by_name.get(name)?)
    }

    pub(super) fn add(&mut self, slot: Arc<Slot>) {
        // A period shares its alias with the room's anchor, so it is registered under its full name.
        let name = if slot.access.period.is_some() { slot.access.full_name.expose() } else { &slot.name };
        self.add_as(name.clone(), slot);
    }

    pub(super) fn add_as(&mut self, name: RoomName, slot: Arc<Slot>) {
        self.by_name.insert(name, self.next_number);
        self.slots.insert(self.next_number, slot);
        self.next_number += 1;
    }

    pub(super) fn remove(&mut self, name: &RoomName) -> Option<Arc<Slot>> {
        self.slots.remove(&self.by_name.remove(name)?)
    }

    /// Remembers what was written in a room that was left.
    pub(super) fn remember(&mut self, name: RoomName, own_posts: OwnPosts) {
        if own_posts.is_empty() {
            return;
        }
        if self.left.len() >= MAX_LEFT {
            self.left.pop_front();
        }
        self.left.push_back((name, own_posts));
    }

    /// Takes what is remembered of a room that is opened again.
    pub(super) fn recall(&mut self, name: &RoomName) -> OwnPosts {
        if let Some(index) = self.left.iter().position(|(left, _)| left == name)
            && let Some((_, own_posts)) = self.left.remove(index)
        {
            return own_posts;
        }
        OwnPosts::default()
    }

    /// Drops what is remembered under a name that no longer means the same room.
    pub(super) fn forget_own_posts(&mut self, name: &RoomName) {
        drop(self.recall(name));
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Arc<Slot>> {
        self.slots.values()
    }

    pub(super) fn into_slots(self) -> impl Iterator<Item = Arc<Slot>> {
        self.slots.into_values()
    }

    pub(super) fn is_full(&self) -> bool {
        self.slots.len() >= MAX_ROOMS
    }
}

/// Finds the rooms that are open, and makes handles to them. Clones share the registry.
#[derive(Clone)]
pub(super) struct OpenRooms {
    registry: Arc<Mutex<Registry>>,
    /// Each handle to a room gets these two.
    shared: Arc<RoomContext>,
    restarts: mpsc::Sender<Arc<Slot>>,
}

impl OpenRooms {
    pub(super) fn new(shared: Arc<RoomContext>, restarts: mpsc::Sender<Arc<Slot>>) -> Self {
        Self { registry: Arc::default(), shared, restarts }
    }

    /// Finds a room by its alias or its full name.
    pub(super) fn get(&self, name: &RoomName) -> Option<Room> {
        let alias = self.shared.account().rooms.alias(name);
        let slot = self.registry().get(&alias)?.clone();
        // While an alias passes to another room, the registry may still have the previous room under it.
        let is_meant = alias == *name || slot.access.full_name.expose() == name;
        if is_meant { Some(self.handle(slot)) } else { None }
    }

    /// Like [`Self::get`], for a room that must be open.
    pub(super) fn require(&self, name: &RoomName) -> Result<Room, RoomError> {
        self.get(name).ok_or_else(|| RoomError::Left(name.clone()))
    }

    pub(super) fn is_open(&self, name: &RoomName) -> bool {
        self.get(name).is_some()
    }

    pub(super) fn is_in_sync(&self, name: &RoomName) -> bool {
        self.get(name).is_some_and(|room| room.info().sync == SyncState::InSync)
    }

    /// The slots of all rooms and periods, in a copy, so that the registry need not stay locked.
    pub(super) fn slots(&self) -> Vec<Arc<Slot>> {
        self.registry().iter().cloned().collect()
    }

    /// Describes the rooms, without their periods.
    pub(super) fn infos(&self) -> Vec<RoomInfo> {
        let registry = self.registry();
        let rooms = registry.iter().filter(|slot| slot.access.period.is_none());
        rooms.map(|slot| slot.info()).collect()
    }

    /// Returns the rooms that show the lines of this one, as an earlier room.
    pub(super) fn successors(&self, room: Topic) -> Vec<Arc<Slot>> {
        let shows_room = |slot: &&Arc<Slot>| {
            let follows_room = slot.access.lineage.earlier.iter().any(|earlier| earlier.full_name.topic == room);
            slot.access.period.is_none() && follows_room
        };
        self.registry().iter().filter(shows_room).cloned().collect()
    }

    pub(super) fn handle(&self, slot: Arc<Slot>) -> Room {
        Room::new(slot, self.shared.clone(), self.restarts.clone())
    }

    /// Locks the registry, which is changed only [in turn](super::opening::Turns). The lock is held only briefly, and never
    /// while something can panic. So the data is consistent even if the lock is poisoned.
    pub(super) fn registry(&self) -> MutexGuard<'_, Registry> {
        self.registry.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
