//! What the user has had on a screen.
//!
//! Each item that was seen gets a mark on this device. The user's devices share only a position for each room, which
//! follows the marks as far as it passes no unread item.

use std::collections::BTreeSet;

use distchat_crdt::{Key, RoomName};

use super::{Inbox, MIN_BATCH, groups::may_be_listed};
use crate::{
    model::{error::RoomError, line::Line, state::StateChange},
    room::Room,
    store::arrivals::inbox::{InboxEntry, Mark},
};

/// Whether the room's position in the inbox must stay before an unread line.
fn awaits_reader(line: &Line) -> bool {
    line.concern.is_some() && may_be_listed(line)
}

impl Inbox {
    /// Notes that lines have been on the user's screen. They are read, unless the user has marked them as unread.
    ///
    /// # Errors
    /// If the room is not open, or the history cannot be written.
    pub async fn mark_seen(&self, room: &RoomName, keys: &[Key]) -> Result<(), RoomError> {
        let room = self.rooms.require(room)?;
        let mut seen: BTreeSet<Key> = keys.iter().copied().collect();
        // A reply shows its file, which has no row of its own.
        let lines = room.lines_at(keys.to_vec()).await?;
        seen.extend(lines.iter().filter_map(|line| Some(line.attachment.as_ref()?.key)));

        let is_seen =
            |entry: &InboxEntry, is_unread| is_unread && entry.mark != Mark::Unread && seen.contains(&entry.key);
        self.mark_entries(&room, Mark::Read, is_seen).await?;
        Box::pin(self.pass_seen_replies(&room, keys)).await?;
        Box::pin(self.pass_read_items(&room)).await
    }

    /// Moves a room's position in the inbox to the last read item that has no unread one before it.
    pub(super) async fn pass_read_items(&self, room: &Room) -> Result<(), RoomError> {
        let parts = self.scan_entries(room).await?;
        let position = self.position(room);
        let mut read = BTreeSet::new();
        let mut unread = Vec::new();
        let entries = parts.into_iter().flat_map(|(_, entries)| entries);
        for entry in entries.filter(|entry| Some(entry.key) > position) {
            if entry.mark == Mark::Read {
                read.insert(entry.key);
            } else {
                unread.push(entry.key);
            }
        }
        let Some(last_read) = read.last() else { return Ok(()) };
        unread.retain(|key| key < last_read);
        unread.sort_unstable();

        let last_passed = match self.first_awaiting(room, &unread).await? {
            Some(first_unread) => read.range(..first_unread).next_back(),
            None => Some(last_read),
        };
        let Some(&up_to) = last_passed else { return Ok(()) };
        self.state.change_for_user(StateChange::Seen { room: room.name().clone(), up_to })?;
        self.unmark_passed(room, read).await
    }

    /// Takes the marks from read items that the position has passed, so that marking the room as unread brings them back.
    async fn unmark_passed(&self, room: &Room, mut read: BTreeSet<Key>) -> Result<(), RoomError> {
        let position = self.position(room);
        read.retain(|key| Some(*key) <= position);
        let mut lines = self.entry_lines(room, read).await?;
        // The room's position does not read a folded reply.
        lines.retain(|_, line| !line.folded);
        let is_passed = |entry: &InboxEntry, _| entry.mark == Mark::Read && lines.contains_key(&entry.key);
        self.mark_entries(room, Mark::None, is_passed).await?;
        Ok(())
    }

    /// Returns the first of these sorted keys whose line [awaits its reader](awaits_reader).
    async fn first_awaiting(&self, room: &Room, keys: &[Key]) -> Result<Option<Key>, RoomError> {
        for batch in keys.chunks(MIN_BATCH) {
            let lines = self.entry_lines(room, batch.iter().copied().collect()).await?;
            if let Some(line) = lines.values().find(|line| awaits_reader(line)) {
                return Ok(Some(line.key));
            }
        }
        Ok(None)
    }
}
