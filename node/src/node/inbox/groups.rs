//! A room's entries by thread, and which of them are unread in a front end that folds threads.
//!
//! The room's reading position passes a folded reply without showing it. So such a reply is read by its thread's position.

use std::collections::BTreeMap;

use distchat_crdt::{Key, RoomName, clock::FUTURE_LIMIT_MS};

use crate::{
    model::{
        error::RoomError,
        inbox::{
            cards::{InboxCard, is_mention},
            hints::is_invitation_hint,
            thread_marks::ThreadMarks,
        },
        line::Line,
    },
    node::state::UserState,
    room::{Room, RoomPart},
    store::arrivals::inbox::{InboxEntry, Mark},
};

/// How many of a thread's newest entries are tried for the line of a read card. Some may have been deleted.
const NEWEST_TRIED: usize = 8;

/// How far a room's entries are read, apart from the marks of threads.
#[derive(Clone, Copy)]
struct RoomPositions {
    plain: Option<Key>,
    /// For folded replies. It is never after `plain`.
    folded: Option<Key>,
    /// When this device joined. Older replies may have been read on a device that keeps no positions in threads.
    joined_ms: u64,
    /// Whether lines expire. Then any reply may have been folded when the room's position passed it.
    is_disappearing: bool,
}

/// The entries of one thread's replies, or a single entry.
pub(super) struct Group {
    room: RoomName,
    thread: Option<Key>,
    entries: BTreeMap<Key, InboxEntry>,
    marks: ThreadMarks,
    positions: RoomPositions,
}

/// Groups the entries of a room's parts. This reads no lines.
pub(super) async fn by_thread(
    room: &Room,
    parts: Vec<(RoomPart, Vec<InboxEntry>)>,
    state: &UserState,
) -> Result<Vec<Group>, RoomError> {
    let is_disappearing = parts.iter().any(|(part, _)| part.period.is_some());
    let mut entries = Vec::new();
    let mut edges = Vec::new();
    for (part, of_part) in parts {
        if !of_part.is_empty() {
            edges.extend(part.store.inbox_replies(part.number).await?);
            entries.extend(of_part);
        }
    }
    let roots = Box::pin(room.thread_roots(edges)).await?;
    let joined_ms = if roots.is_empty() { 0 } else { room.joined_ms().await? };

    let name = room.name();
    let stored = state.read();
    let positions = RoomPositions {
        plain: stored.state.inbox_position(name),
        folded: stored.folded_position(name),
        joined_ms,
        is_disappearing,
    };
    let marked = stored.state.marked_threads(name).cloned().unwrap_or_default();
    drop(stored);

    let mut groups = Vec::new();
    let mut threads = BTreeMap::<Key, BTreeMap<Key, InboxEntry>>::new();
    for (root, marks) in marked.iter() {
        // Any reply can be marked as unread, so it may have no entry of its own.
        if let Some(key) = marks.unread_from {
            let entry = InboxEntry { key, at_ms: key.time.millis(), mark: Mark::None };
            threads.entry(root).or_default().insert(key, entry);
        }
    }
    for entry in entries {
        if let Some(root) = roots.get(&entry.key) {
            threads.entry(*root).or_default().insert(entry.key, entry);
        } else {
            let entries = [(entry.key, entry)].into();
            groups.push(Group { room: name.clone(), thread: None, entries, marks: ThreadMarks::default(), positions });
        }
    }
    for (root, entries) in threads {
        groups.push(Group { room: name.clone(), thread: Some(root), entries, marks: marked.get(root), positions });
    }
    Ok(groups)
}

pub(super) fn may_be_listed(line: &Line) -> bool {
    let is_hidden = line.future || line.muted || line.after_removal || line.body.is_deleted();
    !is_hidden && !is_invitation_hint(line)
}

impl Group {
    pub(super) fn room(&self) -> &RoomName {
        &self.room
    }

    pub(super) fn thread(&self) -> Option<Key> {
        self.thread
    }

    /// The reply that the user has marked as unread.
    pub(super) fn marked_from(&self) -> Option<Key> {
        self.marks.unread_from
    }

    /// Its place in the inbox, which is that of its newest entry.
    pub(super) fn place(&self) -> Option<(u64, Key)> {
        self.entries.values().map(|entry| (entry.at_ms, entry.key)).max()
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = Key> {
        self.entries.keys().copied()
    }

    /// Returns a group for each entry.
    pub(super) fn split(&self) -> impl Iterator<Item = Self> {
        self.entries.values().map(|entry| Self {
            room: self.room.clone(),
            thread: None,
            entries: [(entry.key, *entry)].into(),
            marks: self.marks,
            positions: self.positions,
        })
    }

    /// The keys that may be unread. Only a line says whether it is folded, and whether it still concerns the user.
    pub(super) fn maybe_unread(&self) -> impl Iterator<Item = Key> {
        self.entries.values().filter(|entry| self.may_be_unread(entry)).map(|entry| entry.key)
    }

    pub(super) fn may_have_unread(&self) -> bool {
        self.maybe_unread().next().is_some()
    }

    /// The keys that are read only while the thread keeps its root, which changes as lines expire.
    pub(super) fn read_until_expiry(&self) -> impl Iterator<Item = Key> {
        let unmarked = self.entries.values().filter(|entry| entry.mark == Mark::None).map(|entry| entry.key);
        unmarked.filter(|key| self.positions.is_disappearing && self.marks.has_read(*key) && !self.is_marked(*key))
    }

    /// The last entry that was `seen` now, or read before, and has no unread entry before it.
    pub(super) fn seen_through(&self, seen: &[Key]) -> Option<Key> {
        let mut last = None;
        for entry in self.entries.values() {
            // One that was seen out of order has waited for the entries before it.
            let has_waited = last.is_some() && entry.mark == Mark::Read && !self.is_marked(entry.key);
            if seen.contains(&entry.key) || has_waited {
                last = Some(entry.key);
            } else if self.may_be_unread(entry) {
                break;
            }
        }
        last
    }

    /// The keys of the lines that an unfiltered [card](Self::card) needs.
    pub(super) fn card_keys(&self) -> impl Iterator<Item = Key> {
        let newest = self.entries.keys().rev().take(NEWEST_TRIED).copied();
        self.maybe_unread().chain(newest).chain(self.thread)
    }

    /// Returns `None` if none of the group's `lines` belongs in the inbox any more.
    pub(super) fn card(&self, lines: &BTreeMap<Key, Line>, mentions_only: bool) -> Option<InboxCard> {
        let mut unread = Vec::new();
        let mut newest = None;
        for entry in self.entries.values() {
            let Some(line) = lines.get(&entry.key) else { continue };
            let is_wanted = !mentions_only || is_mention(line);
            if is_wanted && self.lists(line) {
                newest = Some(line);
                if self.is_unread(entry, line.folded) {
                    unread.push(line);
                }
            }
        }
        let line = unread.first().copied().or(newest)?;
        let mention = unread.iter().copied().find(|reply| is_mention(reply));
        let root = self.thread.and_then(|root| lines.get(&root));
        Some(InboxCard {
            room: self.room.clone(),
            line: line.clone(),
            thread: self.thread,
            root: root.filter(|root| !root.future && !root.muted).cloned(),
            unread: unread.len(),
            has_mention: is_mention(line) || mention.is_some(),
            mention: mention.filter(|mention| mention.key != line.key).cloned(),
        })
    }

    fn lists(&self, line: &Line) -> bool {
        let is_marked = self.marks.unread_from == Some(line.key);
        may_be_listed(line) && (is_marked || line.concern.is_some())
    }

    fn is_marked(&self, reply: Key) -> bool {
        self.marks.unread_from.is_some_and(|from| from <= reply)
    }

    fn may_be_unread(&self, entry: &InboxEntry) -> bool {
        self.is_unread(entry, self.thread.is_some())
    }

    fn is_unread(&self, entry: &InboxEntry, is_folded: bool) -> bool {
        if self.is_marked(entry.key) {
            return true;
        }
        let RoomPositions { plain, folded, joined_ms, is_disappearing } = self.positions;
        let is_read_by_thread = is_folded || (is_disappearing && self.thread.is_some());
        let is_history = entry.key.time.millis().saturating_add(FUTURE_LIMIT_MS) < joined_ms;
        let in_room = if is_read_by_thread && !is_history { folded } else { plain };
        entry.is_unread(in_room.max(self.marks.read))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disappearing_reply_is_read_only_by_its_thread_although_it_has_unfolded() {
        let root = Key::MIN;
        let reply = InboxEntry { key: root.next(), at_ms: 0, mark: Mark::None };
        let mut group = Group {
            room: RoomName::parse_local("dev").unwrap(),
            thread: Some(root),
            entries: [(reply.key, reply)].into(),
            marks: ThreadMarks::default(),
            positions: RoomPositions {
                plain: Some(reply.key),
                folded: Some(root),
                joined_ms: 0,
                is_disappearing: true,
            },
        };
        assert!(group.is_unread(&reply, false));
        assert_eq!(group.read_until_expiry().next(), None);

        group.marks.read = Some(reply.key);
        assert!(!group.is_unread(&reply, false));
        assert_eq!(group.read_until_expiry().next(), Some(reply.key));

        group.marks.unread_from = Some(reply.key);
        assert_eq!(group.read_until_expiry().next(), None);
    }
}
