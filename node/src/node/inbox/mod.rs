//! The inbox: the lines of all open rooms that concern the user.
//!
//! A [`scan`] follows each room's arrival log, and stores the keys of such lines. They are judged again whenever they are read, so
//! a line that was deleted, or whose author was muted, is gone from the inbox. The [`notifier`] scans as lines arrive.

mod cards;
mod groups;
mod notifier;
mod scan;
mod seen;
#[cfg(test)]
mod tests;
mod threads;

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use distchat_crdt::{Key, RoomName};
use tokio::sync::Mutex;

use self::{groups::Group, notifier::Notifier, scan::Scanner};
use super::{error::NodeError, registry::OpenRooms, services::Services, state::UserState, wiring::Wiring};
use crate::{
    model::{
        error::RoomError,
        inbox::{InboxItem, restore_concern, thread_marks::ThreadLevel},
        line::Line,
        state::StateChange,
        update::{EventHub, Update},
    },
    room::{Room, RoomPart},
    store::arrivals::inbox::{InboxEntry, MAX_ENTRIES, Mark},
};

/// How many lines are read at once for a list, at least. Some of them may no longer concern the user.
const MIN_BATCH: usize = 32;

/// The mentions, replies and direct messages of all open rooms: see [`Node::inbox`](crate::Node::inbox). Each room keeps at least its newest 1,000.
///
/// An item is unread until it is [seen](Self::mark_seen) or marked as read, wherever the room's
/// [reading position](crate::StateChange::Read) is. The user's other devices learn that once the room's earlier items are
/// read, too. The mark of a single item as unread holds on this device only.
#[derive(Clone)]
pub struct Inbox {
    /// Held while items are chosen and marked, so that each such call sees those before it.
    marking: Arc<Mutex<()>>,
    scanner: Arc<Scanner>,
    notifier: Arc<Notifier>,
    rooms: OpenRooms,
    state: Arc<UserState>,
    events: Arc<EventHub>,
    services: Services,
}

impl std::fmt::Debug for Inbox {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Inbox").finish_non_exhaustive()
    }
}

/// An entry's place in the list. The greatest comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_unread: bool,
    at_ms: u64,
    key: Key,
    /// A line that both a public room and its successor show is listed under the successor.
    is_private: bool,
    /// The index of its room.
    room: usize,
}

impl Inbox {
    pub(super) fn new(wiring: &Wiring) -> Self {
        let scanner = Arc::new(Scanner::new(wiring));
        Self {
            marking: Arc::default(),
            notifier: Arc::new(Notifier::new(wiring, &scanner)),
            scanner,
            rooms: wiring.rooms.clone(),
            state: wiring.state.clone(),
            events: wiring.shared.events.clone(),
            services: wiring.services.clone(),
        }
    }

    /// Returns up to `at_most` items, and never more than 1,000: the unread ones first, and the newest first among both.
    ///
    /// # Errors
    /// If the history cannot be read, or the node has shut down. A failed room is left out.
    pub async fn list(&self, at_most: usize) -> Result<Vec<InboxItem>, RoomError> {
        let at_most = at_most.min(MAX_ENTRIES);
        let rooms = rooms_with_inbox(&self.rooms);
        let ranked = self.rank(&rooms).await?;
        let mut items = Vec::new();
        let mut listed = BTreeSet::new();
        for ranks in ranked.chunks(at_most.max(MIN_BATCH)) {
            let mut lines = self.read_lines(&rooms, ranks).await?;
            for rank in ranks {
                let Some((room, line)) = lines.remove(&(rank.room, rank.key)) else { continue };
                if line.concern.is_none() || line.future {
                    continue;
                }
                // A line may come twice: from a public room, and from its successor.
                let is_first = listed.insert(rank.key);
                if is_first {
                    items.push(InboxItem { room, line, unread: rank.is_unread });
                }
            }
            if items.len() >= at_most {
                break;
            }
        }
        items.truncate(at_most);
        Ok(items)
    }

    /// From now on, the node fills the inbox as lines arrive, and reports [`Update::Notification`]. Subscribe first: it begins with what
    /// has arrived since the inbox was last read, also in earlier runs. Without this, the inbox catches up when it is read.
    pub fn start_notifications(&self) {
        let is_first_call = self.scanner.begin_notifying();
        if is_first_call {
            self.services.supervise("inbox", &self.notifier, Notifier::run);
        }
    }

    /// Whether a line is unread: as an item, or else by its room's position.
    ///
    /// # Errors
    /// If the room is not open, or the history cannot be read.
    pub async fn is_unread(&self, room: &RoomName, key: Key) -> Result<bool, RoomError> {
        let room = self.rooms.require(room)?;
        let parts = self.scan_entries(&room).await?;
        let entry = parts.iter().flat_map(|(_, entries)| entries).find(|entry| entry.key == key);
        Ok(match entry {
            Some(entry) => entry.is_unread(self.position(&room)),
            None => self.state.read().state.read(room.name()).is_none_or(|position| key > position),
        })
    }

    /// Marks an item as unread, or as read. The room's position stays.
    ///
    /// # Errors
    /// If the room is not open, the line is not in the inbox, or the history cannot be written.
    pub async fn set_unread(&self, room: &RoomName, key: Key, unread: bool) -> Result<(), RoomError> {
        let room = self.rooms.require(room)?;
        let mark = if unread { Mark::Unread } else { Mark::Read };
        let marked = self.mark_entries(&room, mark, |entry, _| entry.key == key).await?;
        let is_in_inbox = marked.is_some();
        if !is_in_inbox {
            return Err(NodeError::NotInInbox.into());
        }
        Box::pin(self.pass_read_items(&room)).await
    }

    /// Marks all items and cards as read, on all devices. The rooms' positions stay.
    ///
    /// # Errors
    /// If the history cannot be written.
    pub async fn mark_all_read(&self) -> Result<(), RoomError> {
        for room in rooms_with_inbox(&self.rooms) {
            let read = Box::pin(self.read_all_of(&room)).await;
            empty_if_gone(read)?;
        }
        Ok(())
    }

    /// Like [`Self::mark_all_read`], for one room.
    ///
    /// # Errors
    /// If the room is not open, or the history cannot be written.
    pub async fn mark_room_read(&self, room: &RoomName) -> Result<(), RoomError> {
        let room = self.rooms.require(room)?;
        self.read_all_of(&room).await
    }

    async fn read_all_of(&self, room: &Room) -> Result<(), RoomError> {
        let marked = self.mark_entries(room, Mark::Read, |_, is_unread| is_unread).await?;
        if let Some(up_to) = marked {
            self.state.change_for_user(StateChange::InboxRead { room: room.name().clone(), up_to })?;
        }
        Box::pin(self.read_groups(room)).await
    }

    /// Marks the chosen entries, and returns their greatest key. `is_chosen` gets an entry and whether it is unread.
    async fn mark_entries(
        &self,
        room: &Room,
        mark: Mark,
        is_chosen: impl Fn(&InboxEntry, bool) -> bool,
    ) -> Result<Option<Key>, RoomError> {
        let _turn = self.marking.lock().await;
        let parts = self.scan_entries(room).await?;
        let position = self.position(room);
        let mut greatest = None;
        for (part, entries) in parts {
            let chosen = entries.iter().filter(|entry| is_chosen(entry, entry.is_unread(position)));
            let keys: Vec<Key> = chosen.map(|entry| entry.key).collect();
            greatest = greatest.max(keys.iter().max().copied());
            if !keys.is_empty() {
                part.store.mark_inbox(part.number, keys, mark).await?;
                self.events.emit(Update::Inbox { room: room.name().clone() });
            }
        }
        Ok(greatest)
    }

    /// Returns the entries of these rooms in the order of the list.
    async fn rank(&self, rooms: &[Room]) -> Result<Vec<Rank>, RoomError> {
        let mut ranked = Vec::new();
        for (index, room) in rooms.iter().enumerate() {
            let parts = empty_if_gone(self.scan_entries(room).await)?;
            let position = self.position(room);
            for entry in parts.iter().flat_map(|(_, entries)| entries) {
                ranked.push(Rank {
                    is_unread: entry.is_unread(position),
                    at_ms: entry.at_ms,
                    key: entry.key,
                    is_private: room.name().is_private(),
                    room: index,
                });
            }
        }
        ranked.sort_unstable_by_key(|rank| Reverse(*rank));
        Ok(ranked)
    }

    /// Brings a room's inbox up to date, and returns the entries of each part.
    async fn scan_entries(&self, room: &Room) -> Result<Vec<(RoomPart, Vec<InboxEntry>)>, RoomError> {
        let scanned = Box::pin(self.scanner.scan(room)).await;
        if let Err(error) = empty_if_gone(scanned) {
            // A full disk must not hide what is in the inbox already.
            tracing::warn!(room = %room.name(), %error, "the inbox may lack the latest messages");
        }
        let mut entries = Vec::new();
        for part in room.parts().await? {
            let mut of_part = part.store.inbox(part.number).await?;
            // It is not known yet whether a pending line concerns the user.
            of_part.retain(|entry| entry.mark != Mark::Pending);
            entries.push((part, of_part));
        }
        Ok(entries)
    }

    /// Brings a room's inbox up to date, and returns its entries by thread.
    async fn groups(&self, room: &Room) -> Result<Vec<Group>, RoomError> {
        let parts = self.scan_entries(room).await?;
        let groups = Box::pin(groups::by_thread(room, parts, &self.state)).await?;
        Box::pin(self.keep_read(room, &groups)).await;
        Ok(groups)
    }

    /// Marks the read replies among disappearing messages, so that they stay read when their thread falls apart.
    async fn keep_read(&self, room: &Room, groups: &[Group]) {
        let keys: BTreeSet<Key> = groups.iter().flat_map(Group::read_until_expiry).collect();
        if keys.is_empty() {
            return;
        }
        let is_chosen = |entry: &InboxEntry, _: bool| entry.mark == Mark::None && keys.contains(&entry.key);
        if let Err(error) = self.mark_entries(room, Mark::Read, is_chosen).await {
            // A full disk must not hide the inbox.
            tracing::warn!(room = %room.name(), %error, "read replies may become unread again");
        }
    }

    /// Returns the lines of some entries with their rooms' names, by the room's index and the key.
    async fn read_lines(
        &self,
        rooms: &[Room],
        ranks: &[Rank],
    ) -> Result<BTreeMap<(usize, Key), (RoomName, Line)>, RoomError> {
        let mut lines = BTreeMap::new();
        for (index, room) in rooms.iter().enumerate() {
            let keys = ranks.iter().filter(|rank| rank.room == index).map(|rank| rank.key).collect();
            for (key, line) in self.entry_lines(room, keys).await? {
                lines.insert((index, key), (room.name().clone(), line));
            }
        }
        Ok(lines)
    }

    async fn entry_lines(&self, room: &Room, keys: BTreeSet<Key>) -> Result<BTreeMap<Key, Line>, RoomError> {
        let found = room.lines_at(keys.into_iter().collect()).await;
        let mut lines = BTreeMap::new();
        for mut line in empty_if_gone(found)? {
            // A line stays in the inbox even if, say, the name that it mentions has changed since.
            restore_concern(&mut line);
            if let Some(root) = line.thread {
                self.thread_level(room, root).silence(&mut line);
            }
            lines.insert(line.key, line);
        }
        Ok(lines)
    }

    fn thread_level(&self, room: &Room, root: Key) -> ThreadLevel {
        self.state.read().state.thread_level(room.name(), root)
    }

    fn position(&self, room: &Room) -> Option<Key> {
        self.state.read().state.inbox_position(room.name())
    }
}

/// Returns the open rooms that have an inbox. An earlier room is read through its successor, whose cut says what counts.
fn rooms_with_inbox(rooms: &OpenRooms) -> Vec<Room> {
    let slots = rooms.slots().into_iter().filter(|slot| slot.access.has_inbox());
    slots.map(|slot| rooms.handle(slot)).collect()
}

/// Treats a room that was left or has failed as an empty one.
fn empty_if_gone<T: Default>(result: Result<T, RoomError>) -> Result<T, RoomError> {
    if matches!(result, Err(RoomError::Left(_) | RoomError::Failed(_))) { Ok(T::default()) } else { result }
}
