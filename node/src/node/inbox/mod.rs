//! The inbox: the lines of all open rooms that concern the user.
//!
//! A [`scan`] follows each room's arrival log, and stores the keys of such lines. They are judged again whenever they are read, so
//! a line that was deleted, or whose author was muted, is gone from the inbox.

mod scan;

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::atomic::Ordering,
    time::Duration,
};

use distchat_crdt::{Key, RoomName, sync::SyncState};
use tokio::time::{Instant, timeout};

pub(super) use self::scan::Scanner;
use super::{Node, open_slots};
use crate::{
    model::{
        error::RoomError,
        inbox::{InboxItem, uphold},
        state::StateChange,
        update::Update,
    },
    room::{Part, Room},
    store::arrivals::inbox::{Entry, MAX_ENTRIES, Mark},
};

/// A room is scanned once nothing has arrived there for this long, so that a burst is not slowed, and notifies once.
const QUIET: Duration = Duration::from_millis(100);
/// How long a room waits for that at most, and how long while it catches up.
const BUSY: Duration = Duration::from_secs(2);
const CATCHING_UP: Duration = Duration::from_secs(30);
/// How often a room is looked at while it awaits pending lines, or cannot be read.
const RETRY: Duration = Duration::from_secs(20);

/// The mentions, replies and direct messages of all open rooms: see [`Node::inbox`]. Each room keeps its newest 1,000.
///
/// An item is read once the room's [position](crate::StateChange::Read) passes it, on any device. One that arrives behind the
/// position stays unread until it is marked. The mark of a single item holds on this device only.
#[derive(Clone, Debug)]
pub struct Inbox(pub(super) Node);

impl Inbox {
    /// Returns at most so many items, and never more than 1,000: the unread ones first, and the newest first among both.
    ///
    /// # Errors
    /// If the history cannot be read, or the node has shut down. A failed room is left out.
    pub async fn list(&self, at_most: usize) -> Result<Vec<InboxItem>, RoomError> {
        let (rooms, mut ranked) = (self.rooms(), Vec::new());
        for (nth, room) in rooms.iter().enumerate() {
            let (parts, read) = (unless_gone(self.entries(room).await)?, self.position(room));
            let entries = parts.into_iter().flat_map(|(_, entries)| entries);
            ranked.extend(entries.map(|it| (it.is_unread(read), it.at_ms, it.key, room.name().is_private(), nth)));
        }
        ranked.sort_unstable_by_key(|rank| Reverse(*rank));
        let (at_most, mut items, mut listed) = (at_most.min(MAX_ENTRIES), Vec::new(), BTreeSet::new());
        for ranks in ranked.chunks(at_most.max(32)) {
            let mut lines = BTreeMap::new();
            for (nth, room) in rooms.iter().enumerate() {
                let keys = ranks.iter().filter(|(.., of)| *of == nth).map(|(_, _, key, ..)| *key).collect();
                let mut found = unless_gone(room.lines_at(keys).await)?;
                found.iter_mut().for_each(uphold);
                lines.extend(found.into_iter().map(|line| ((nth, line.key), (room.name().clone(), line))));
            }
            for &(unread, _, key, _, nth) in ranks {
                // A successor also shows the lines of a public room that is still open.
                let found = lines
                    .remove(&(nth, key))
                    .filter(|(_, it)| it.concern.is_some() && !it.future && listed.insert(key));
                items.extend(found.map(|(room, line)| InboxItem { room, line, unread }));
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
        if !self.0.0.scanner.notifies.swap(true, Ordering::Relaxed) {
            self.0.supervise("inbox", run);
        }
    }

    /// Whether a line is unread: as an item, or else by its room's position.
    ///
    /// # Errors
    /// If the room is not open, or the history cannot be read.
    pub async fn is_unread(&self, room: &RoomName, key: Key) -> Result<bool, RoomError> {
        let room = self.room(room)?;
        let entry = self.entries(&room).await?.into_iter().flat_map(|(_, all)| all).find(|entry| entry.key == key);
        Ok(entry.map_or(Some(key) > self.position(&room), |entry| entry.is_unread(self.position(&room))))
    }

    /// Marks an item as unread, or as read. The room's position stays.
    ///
    /// # Errors
    /// If the room is not open, the line is not in the inbox, or the history cannot be written.
    pub async fn set_unread(&self, room: &RoomName, key: Key, unread: bool) -> Result<(), RoomError> {
        let mark = if unread { Mark::Unread } else { Mark::Read };
        let found = self.mark(&self.room(room)?, mark, |entry, _| entry.key == key).await?;
        found.map(drop).ok_or_else(|| RoomError::Store("this message is not in the inbox".to_owned()))
    }

    /// Notes that lines have been on the user's screen. They are read, unless the user has marked them as unread.
    ///
    /// # Errors
    /// If the room is not open, or the history cannot be written.
    pub async fn mark_seen(&self, room: &RoomName, keys: &[Key]) -> Result<(), RoomError> {
        let is_seen = |entry: &Entry, unread| unread && entry.mark != Mark::Unread && keys.contains(&entry.key);
        self.mark(&self.room(room)?, Mark::Read, is_seen).await.map(drop)
    }

    /// Marks all items as read, on all devices. The rooms' positions stay.
    ///
    /// # Errors
    /// If the history cannot be written.
    pub async fn mark_all_read(&self) -> Result<(), RoomError> {
        for room in self.rooms() {
            if let Some(up_to) = unless_gone(self.mark(&room, Mark::Read, |_, unread| unread).await)? {
                self.0.change_state(StateChange::InboxRead { room: room.name().clone(), up_to })?;
            }
        }
        Ok(())
    }

    /// Returns the greatest key that was chosen.
    async fn mark(
        &self,
        room: &Room,
        mark: Mark,
        is_chosen: impl Fn(&Entry, bool) -> bool,
    ) -> Result<Option<Key>, RoomError> {
        let _turn = self.0.0.scanner.marking.lock().await;
        let (parts, read, mut last) = (self.entries(room).await?, self.position(room), None);
        for (part, entries) in parts {
            let keys = Vec::from_iter(entries.iter().filter(|it| is_chosen(it, it.is_unread(read))).map(|it| it.key));
            last = last.max(keys.iter().max().copied());
            if !keys.is_empty() {
                part.store.mark_inbox(part.number, keys, mark).await?;
                self.0.hub().emit(Update::Inbox { room: room.name().clone() });
            }
        }
        Ok(last)
    }

    async fn entries(&self, room: &Room) -> Result<Vec<(Part, Vec<Entry>)>, RoomError> {
        if let Err(error) = unless_gone(Box::pin(scan::run(&self.0, room)).await) {
            // A full disk must not hide what is in the inbox already.
            tracing::warn!(room = %room.name(), %error, "the inbox may lack the latest messages");
        }
        let mut entries = Vec::new();
        for part in room.slot().parts(&self.0.0.shared).await? {
            let mut of_part = part.store.inbox(part.number).await?;
            of_part.retain(|entry| entry.mark != Mark::Pending);
            entries.push((part, of_part));
        }
        Ok(entries)
    }

    fn position(&self, room: &Room) -> Option<Key> {
        self.0.0.shared.state.read().state.inbox_position(room.name())
    }

    fn room(&self, name: &RoomName) -> Result<Room, RoomError> {
        self.0.room(name).ok_or_else(|| RoomError::Left(name.clone()))
    }

    /// An earlier room is read through its successor, whose cut says what counts.
    fn rooms(&self) -> Vec<Room> {
        let slots = open_slots(&self.0.0.rooms).into_iter().filter(|slot| slot.access.has_inbox());
        slots.map(|slot| self.0.0.handle(slot)).collect()
    }
}

fn unless_gone<T: Default>(result: Result<T, RoomError>) -> Result<T, RoomError> {
    if matches!(result, Err(RoomError::Left(_) | RoomError::Failed(_))) { Ok(T::default()) } else { result }
}

/// Scans rooms as lines arrive, which notifies.
async fn run(node: Node) {
    // The rooms to scan, each with its first arrival since the last scan, and the time at which it is quiet.
    let mut waiting = BTreeMap::<RoomName, (Instant, Instant)>::new();
    loop {
        let pause = waiting.values().map(|(_, quiet)| quiet.saturating_duration_since(Instant::now())).min();
        let arrived = timeout(pause.unwrap_or(Duration::MAX), node.0.shared.arrived.take()).await.unwrap_or_default();
        let (now, mut before) = (Instant::now(), std::mem::take(&mut waiting));
        for room in node.inbox().rooms() {
            let lineage = &room.slot().access.lineage;
            let mut times = before.remove(room.name());
            if lineage
                .earlier
                .iter()
                .map(|it| it.full_name.topic)
                .chain([lineage.topic])
                .any(|it| arrived.contains_key(&it))
            {
                times = Some((times.map_or(now, |(first, _)| first.min(now)), now + QUIET));
            }
            let Some((first, quiet)) = times else { continue };
            let is_due = match room.info().sync {
                SyncState::CatchingUp { .. } => now >= (quiet + BUSY).min(first + CATCHING_UP),
                _ => now >= quiet.min(first + BUSY),
            };
            if is_due {
                let is_done = Box::pin(scan::run(&node, &room)).await.unwrap_or_else(|error| {
                    tracing::debug!(room = %room.name(), %error, "the room is scanned for the inbox again later");
                    false
                });
                times = (!is_done).then_some((now + RETRY, now + RETRY));
            }
            waiting.extend(times.map(|times| (room.name().clone(), times)));
        }
        if !waiting.is_empty() {
            tokio::time::sleep(QUIET).await;
        }
    }
}
