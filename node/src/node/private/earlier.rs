//! The rooms that the user has moved on from: which of them a successor shows, and thinning them out.

use distchat_crdt::{AuthorId, RoomId, RoomName, Topic, private};

use super::directory::{Directory, Entries};
use crate::{
    model::{error::RoomError, line::Change, private::PrivateError, update::Update},
    node::{Inner, Node},
    room::{Earlier, Overlay},
};

/// How many earlier rooms a successor shows. Each page of lines is looked up in all.
const MAX_EARLIER: usize = 64;
/// How long a device may take to get what the user held on another one when they moved.
const CATCHING_UP_MS: u64 = 24 * 60 * 60 * 1000;

impl Entries {
    /// Returns the rooms that have led to this one, the nearest first.
    pub(super) fn earlier(&self, room: &RoomName) -> Vec<Earlier> {
        let (mut found, mut next) = (Vec::<Earlier>::new(), vec![room]);
        while let Some(later) = next.pop() {
            let entry = self.alias_of(later).and_then(|alias| self.rooms.get(alias));
            let public = entry.and_then(|it| it.continues.as_ref().map(|(name, moved_ms)| (name, name, *moved_ms, it)));
            let private = self
                .predecessors(later)
                .filter_map(|(alias, it)| Some((alias, it.full_name.expose(), it.replaced_ms?, it)));
            for (name, full_name, moved_ms, entry) in private.chain(public) {
                if found.len() < MAX_EARLIER && full_name != room && found.iter().all(|it| it.name != *name) {
                    let held_ms = entry.followed_ms.map_or(moved_ms, |followed| followed + CATCHING_UP_MS);
                    found.push(Earlier { name: name.clone(), full_name: full_name.clone().into(), moved_ms, held_ms });
                    next.push(full_name);
                }
            }
        }
        found
    }

    fn has_successor(&self, room: &RoomName) -> bool {
        let continues = |(continued, _): &(RoomName, u64)| continued == room;
        self.rooms.get(room).is_some_and(|entry| entry.replaced_ms.is_some())
            || self.rooms.values().any(|entry| entry.continues.as_ref().is_some_and(continues))
    }
}

impl Directory {
    /// Returns the rooms that have led to the one with this alias.
    pub(in crate::node) fn earlier(&self, alias: &RoomName) -> Vec<Earlier> {
        if alias.is_private() { self.read().earlier(&self.full_name(alias)) } else { Vec::new() }
    }

    /// Returns the full names of the rooms that show the lines of this one, open or not.
    pub(in crate::node) fn later(&self, full_name: &RoomName) -> Vec<RoomName> {
        let entries = self.read();
        let shows = |later: &&RoomName| entries.earlier(later).iter().any(|it| it.full_name.expose() == full_name);
        entries.rooms.values().map(|entry| entry.full_name.expose()).filter(shows).cloned().collect()
    }

    /// Returns the alias and the full name of each room that forgets.
    pub(in crate::node) fn forgetting(&self) -> Vec<(RoomName, RoomName)> {
        let entries = self.read();
        let names = entries.rooms.iter().map(|(alias, entry)| (alias.clone(), entry.full_name.expose().clone()));
        names.filter(|(_, name)| private::lifetime(name).is_some()).collect()
    }
}

impl Inner {
    /// Tells users that lines of an earlier room are gone.
    pub(in crate::node) fn reload_successors(&self, room: Topic) {
        for successor in self.successors(room) {
            self.shared.events.emit(Update::Line { room: successor.name.clone(), change: Change::Reload });
        }
    }
}

impl Node {
    /// Fails unless [`Node::thin_room`] can be used on a room.
    ///
    /// # Errors
    /// If the room has no successor here, or forgets.
    pub fn check_thinnable(&self, room: &RoomName) -> Result<(), PrivateError> {
        let directory = &self.0.private.directory;
        if private::lifetime(&directory.full_name(room)).is_some() {
            return Err(PrivateError::NotThinnable);
        }
        let room = directory.alias(room);
        directory.read().has_successor(&room).then_some(()).ok_or(PrivateError::NotMoved(room))
    }

    /// Deletes an author's messages and files in a room that the user has moved on from, and frees their space. Returns how
    /// many messages that were. The history's file is rewritten, as by [`Node::forget_room`].
    ///
    /// From then on the room takes nothing in and stays off the network, until it is forgotten. Its successor is not affected.
    ///
    /// # Errors
    /// As for [`Node::check_thinnable`], if the author is this node's own, or if the profile cannot be written.
    pub async fn thin_room(&self, room: &RoomName, author: AuthorId) -> Result<u64, PrivateError> {
        self.check_thinnable(room)?;
        if author == self.author() {
            return Err(PrivateError::NotThinnable);
        }
        let thinning = self.0.in_turn(self.clone().thin(self.0.private.directory.alias(room), author));
        Ok(thinning.await.unwrap_or(Err(RoomError::Closed))?)
    }

    /// Must be called in turn.
    async fn thin(self, room: RoomName, author: AuthorId) -> Result<u64, RoomError> {
        let (inner, full_name) = (&self.0, self.0.private.directory.full_name(&room));
        let Some(number) = inner.shared.store.find_room(&full_name).await? else { return Ok(0) };
        let topic = RoomId::of(&full_name).topic();
        // This is on disk first. Otherwise the messages would come back after a kill.
        inner.private.directory.change(|entries| entries.thinned.insert(topic)).await?;
        let open = inner.rooms().remove(&room);
        if let Some(slot) = &open {
            inner.leave_unreported(slot).await;
        }
        let deleting = async {
            let holders = [inner.private.directory.later(&full_name), vec![full_name.clone()]].concat();
            let removed = inner.files.remove_shared(&full_name, Some(author), &holders).await;
            removed.map_err(|error| RoomError::Store(error.to_string()))?;
            Ok(inner.shared.store.thin(number, author, self.author()).await?)
        };
        let deleted = deleting.await;
        if open.is_some() {
            self.clone().open(room.clone()).await?;
        }
        inner.reload_successors(topic);
        inner.shared.events.emit(Update::Line { room, change: Change::Reload });
        deleted
    }
}
