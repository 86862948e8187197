//! Reading, marking, following and muting a thread. All of it holds on the user's other devices.

use std::collections::BTreeSet;

use distchat_crdt::{Key, RoomName};

use super::{Inbox, groups::Group};
use crate::{
    model::{
        error::RoomError,
        inbox::thread_marks::{ThreadLevel, ThreadStatus},
        state::StateChange,
        team::is_direct,
    },
    node::error::NodeError,
    room::Room,
    store::arrivals::inbox::Mark,
};

/// The first and the last line of a thread.
struct ThreadEnds {
    root: Key,
    newest: Key,
    is_begun_by_user: bool,
}

impl ThreadEnds {
    async fn of(room: &Room, line: Key) -> Result<Self, RoomError> {
        let thread = Box::pin(room.thread(line, None, 1)).await?;
        let newest = thread.replies.last().or(thread.root.as_ref()).ok_or(NodeError::NoThread)?;
        let is_begun_by_user = thread.root.as_ref().is_some_and(|root| root.is_by_user());
        Ok(Self { root: thread.key, newest: newest.key, is_begun_by_user })
    }
}

/// What reading does to a reply that the user has marked as unread.
#[derive(Clone, Copy, PartialEq, Eq)]
enum UnreadMark {
    TakeBack,
    Keep,
}

impl Inbox {
    /// Returns the status of the thread that a line begins or belongs to.
    ///
    /// # Errors
    /// If the room is not open or lacks the thread, or the history cannot be read.
    pub async fn thread_status(&self, room: &RoomName, of: Key) -> Result<ThreadStatus, RoomError> {
        let room = self.rooms.require(room)?;
        let ends = ThreadEnds::of(&room, of).await?;
        let level = self.thread_level(&room, ends.root);
        let is_mentioned = self.state.read().first_mention(room.name(), ends.root).is_some();
        let following = match level {
            ThreadLevel::Normal => {
                ends.is_begun_by_user || is_mentioned || Box::pin(room.has_replied_in(ends.root)).await?
            }
            ThreadLevel::Followed => true,
            ThreadLevel::Muted => false,
        };
        let mut status = ThreadStatus { following, muted: level == ThreadLevel::Muted, ..ThreadStatus::default() };
        let Some(group) = self.group_of(&room, ends.root).await? else { return Ok(status) };
        status.marked = group.marked_from();
        let keys = group.maybe_unread().collect();
        let lines = self.entry_lines(&room, keys).await?;
        if let Some(card) = group.card(&lines, false)
            && card.unread > 0
        {
            status.unread = card.unread;
            status.first_unread = Some(card.line.key);
        }
        Ok(status)
    }

    /// Marks a line's thread as read up to a reply, or else all of it. The room's position stays.
    ///
    /// # Errors
    /// If the room is not open or lacks the thread, or the history cannot be written.
    pub async fn read_thread(&self, room: &RoomName, of: Key, up_to: Option<Key>) -> Result<(), RoomError> {
        self.read_replies(room, of, up_to, UnreadMark::TakeBack).await
    }

    /// Like [`Self::read_thread`], but a reply that is [marked as unread](Self::mark_reply_unread) stays so. This is for a
    /// window that reports what it has shown, while another one may set a mark.
    ///
    /// # Errors
    /// If the room is not open or lacks the thread, or the history cannot be written.
    pub async fn read_thread_keeping_mark(
        &self,
        room: &RoomName,
        of: Key,
        up_to: Option<Key>,
    ) -> Result<(), RoomError> {
        self.read_replies(room, of, up_to, UnreadMark::Keep).await
    }

    async fn read_replies(
        &self,
        room: &RoomName,
        of: Key,
        up_to: Option<Key>,
        mark: UnreadMark,
    ) -> Result<(), RoomError> {
        let room = self.rooms.require(room)?;
        let ends = ThreadEnds::of(&room, of).await?;
        // A thread that does not concern the user needs no position.
        let Some(group) = self.group_of(&room, ends.root).await? else { return Ok(()) };
        let end = group.keys().fold(ends.newest, Key::max);
        let up_to = up_to.unwrap_or(end).min(end);
        let passed = self.advance_thread(&group, up_to, mark)?;
        self.read_entries(&room, &passed).await
    }

    /// Marks all threads of a room as read. The room's position stays.
    ///
    /// # Errors
    /// If the room is not open, or the history cannot be written.
    pub async fn read_threads(&self, room: &RoomName) -> Result<(), RoomError> {
        let room = self.rooms.require(room)?;
        self.read_groups(&room).await
    }

    /// Marks a thread as unread from this reply on, until it is [read](Self::read_thread) again. The room stays read.
    ///
    /// # Errors
    /// If the room is not open or lacks the reply, or the history cannot be read.
    pub async fn mark_reply_unread(&self, room: &RoomName, key: Key) -> Result<(), RoomError> {
        let room = self.rooms.require(room)?;
        if is_direct(room.name()) {
            return self.set_unread(room.name(), key, true).await;
        }
        let root = ThreadEnds::of(&room, key).await?.root;
        self.state.change_for_user(StateChange::ThreadUnread { room: room.name().clone(), root, from: Some(key) })
    }

    /// Follows or mutes the thread that a line begins or belongs to.
    ///
    /// # Errors
    /// If the room is not open or lacks the thread, or the history cannot be read.
    pub async fn set_thread_level(&self, room: &RoomName, of: Key, level: ThreadLevel) -> Result<(), RoomError> {
        let room = self.rooms.require(room)?;
        let ThreadEnds { root, newest, .. } = ThreadEnds::of(&room, of).await?;
        let group = self.group_of(&room, root).await?;
        let name = room.name();
        // The replies so far may begin to concern the user, but they are no news.
        let is_read = group.is_none_or(|group| !group.may_have_unread());
        if is_read {
            self.state.change_for_user(StateChange::ThreadRead { room: name.clone(), root, up_to: newest })?;
        }
        self.state.change_for_user(StateChange::ThreadLevel { room: name.clone(), root, level })
    }

    /// Moves the positions of threads past replies that were shown in the room, so that they stay read once they fold.
    pub(super) async fn pass_seen_replies(&self, room: &Room, seen: &[Key]) -> Result<(), RoomError> {
        if is_direct(room.name()) {
            return Ok(());
        }
        for group in self.groups(room).await? {
            if let Some(root) = group.thread()
                && let Some(up_to) = group.seen_through(seen)
            {
                self.state.change_for_user(StateChange::ThreadRead { room: room.name().clone(), root, up_to })?;
            }
        }
        Ok(())
    }

    pub(super) async fn read_groups(&self, room: &Room) -> Result<(), RoomError> {
        let mut passed = BTreeSet::new();
        for group in self.groups(room).await? {
            let Some(up_to) = group.maybe_unread().max() else { continue };
            passed.extend(self.advance_thread(&group, up_to, UnreadMark::TakeBack)?);
        }
        self.read_entries(room, &passed).await
    }

    /// Moves a thread's position, and returns the keys of its entries up to there. Ignores a group that is no thread.
    fn advance_thread(&self, group: &Group, up_to: Key, mark: UnreadMark) -> Result<BTreeSet<Key>, RoomError> {
        let Some(root) = group.thread() else { return Ok(BTreeSet::new()) };
        let name = group.room();
        self.state.change_for_user(StateChange::ThreadRead { room: name.clone(), root, up_to })?;
        let passes_mark = group.marked_from().is_some_and(|from| from <= up_to);
        if passes_mark && mark == UnreadMark::TakeBack {
            self.state.change_for_user(StateChange::ThreadUnread { room: name.clone(), root, from: None })?;
        }
        Ok(group.keys().filter(|key| *key <= up_to).collect())
    }

    /// Entries need marks of their own: no position reads a late one, and the list of items knows nothing of threads.
    async fn read_entries(&self, room: &Room, keys: &BTreeSet<Key>) -> Result<(), RoomError> {
        if !keys.is_empty() {
            self.mark_entries(room, Mark::Read, |entry, is_unread| is_unread && keys.contains(&entry.key)).await?;
            Box::pin(self.pass_read_items(room)).await?;
        }
        Ok(())
    }

    async fn group_of(&self, room: &Room, root: Key) -> Result<Option<Group>, RoomError> {
        let groups = self.groups(room).await?;
        Ok(groups.into_iter().find(|group| group.thread() == Some(root)))
    }
}
