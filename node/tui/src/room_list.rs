//! The rooms that the chat lists, and which of them is on the screen.

use std::collections::VecDeque;
use std::slice;

use distchat_node::RoomName;

use super::room::RoomView;

#[derive(Default)]
pub(super) struct RoomList {
    /// In the order of the screen.
    views: Vec<RoomView>,
    current: Option<RoomName>,
    /// The rooms that are listed since the start, and that the node is still to open, one after the other.
    unopened: VecDeque<RoomName>,
}

impl RoomList {
    pub(super) fn len(&self) -> usize {
        self.views.len()
    }

    pub(super) fn iter(&self) -> slice::Iter<'_, RoomView> {
        self.views.iter()
    }

    pub(super) fn iter_mut(&mut self) -> slice::IterMut<'_, RoomView> {
        self.views.iter_mut()
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &RoomName> + Clone {
        self.views.iter().map(|room| &room.name)
    }

    pub(super) fn get(&self, index: usize) -> Option<&RoomView> {
        self.views.get(index)
    }

    pub(super) fn get_mut(&mut self, index: usize) -> Option<&mut RoomView> {
        self.views.get_mut(index)
    }

    pub(super) fn index_of(&self, name: &RoomName) -> Option<usize> {
        self.views.iter().position(|room| room.name == *name)
    }

    pub(super) fn contains(&self, name: &RoomName) -> bool {
        self.index_of(name).is_some()
    }

    pub(super) fn named_mut(&mut self, name: &RoomName) -> Option<&mut RoomView> {
        self.views.iter_mut().find(|room| room.name == *name)
    }

    pub(super) fn push(&mut self, room: RoomView) {
        self.views.push(room);
    }

    /// Takes a room off the list. If it was the current one, no room is current afterwards.
    pub(super) fn remove(&mut self, name: &RoomName) -> Option<RoomView> {
        let index = self.index_of(name)?;
        if self.is_current(name) {
            self.current = None;
        }
        Some(self.views.remove(index))
    }

    pub(super) fn current_name(&self) -> Option<&RoomName> {
        self.current.as_ref()
    }

    pub(super) fn is_current(&self, name: &RoomName) -> bool {
        self.current_name() == Some(name)
    }

    pub(super) fn current_index(&self) -> Option<usize> {
        self.index_of(self.current_name()?)
    }

    pub(super) fn current(&self) -> Option<&RoomView> {
        self.get(self.current_index()?)
    }

    pub(super) fn current_mut(&mut self) -> Option<&mut RoomView> {
        let index = self.current_index()?;
        self.get_mut(index)
    }

    /// The room must be listed.
    pub(super) fn set_current(&mut self, name: RoomName) {
        self.current = Some(name);
    }

    /// Has the members of each room fetched again, when that room is on the screen.
    pub(super) fn mark_names_stale(&mut self) {
        for room in &mut self.views {
            room.names_stale = true;
        }
    }

    pub(super) fn open_later(&mut self, rooms: VecDeque<RoomName>) {
        self.unopened = rooms;
    }

    pub(super) fn take_next_to_open(&mut self) -> Option<RoomName> {
        self.unopened.pop_front()
    }

    pub(super) fn cancel_opening(&mut self, name: &RoomName) {
        self.unopened.retain(|room| room != name);
    }
}
