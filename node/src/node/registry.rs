//! The registry of open rooms. It finds rooms by name, and lists them in the order in which they were opened. It also
//! remembers what was written in rooms that were left.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use distchat_crdt::RoomName;

use crate::room::{OwnPosts, Slot};

/// How many rooms a node may have open. The first gossip frame to each peer must hold the topics of all of them.
pub(super) const MAX_ROOMS: usize = crate::net::MAX_TOPICS;

/// Of how many rooms that were left the node remembers what was written in them. Beyond that, it forgets the room that
/// was left first: if that is opened again, only what is written from then on counts as written since the start.
const MAX_LEFT: usize = MAX_ROOMS;

#[derive(Default)]
pub(super) struct Registry {
    slots: BTreeMap<u64, Arc<Slot>>,
    by_name: BTreeMap<RoomName, u64>,
    next: u64,
    /// What was written since the node started in rooms that were left, in the order of leaving.
    left: VecDeque<(RoomName, OwnPosts)>,
}

impl Registry {
    pub(super) fn get(&self, name: &RoomName) -> Option<&Arc<Slot>> {
        self.slots.get(self.by_name.get(name)?)
    }

    pub(super) fn add(&mut self, slot: Arc<Slot>) {
        // A period has the alias of its room, which stands for the anchor.
        let name = if slot.access.period.is_some() { slot.access.full_name.expose() } else { &slot.name };
        self.add_as(name.clone(), slot);
    }

    pub(super) fn add_as(&mut self, name: RoomName, slot: Arc<Slot>) {
        self.by_name.insert(name, self.next);
        self.slots.insert(self.next, slot);
        self.next += 1;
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
        let at = self.left.iter().position(|(left, _)| left == name);
        at.and_then(|at| self.left.remove(at)).map(|(_, own_posts)| own_posts).unwrap_or_default()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Arc<Slot>> {
        self.slots.values()
    }

    pub(super) fn is_full(&self) -> bool {
        self.slots.len() >= MAX_ROOMS
    }
}
