//! What the user has read and chosen in threads.

use distchat_crdt::Key;
use serde::{Deserialize, Serialize};

use super::Concern;
use crate::model::{line::Line, serial::is_default};

/// How many threads of a room keep a reading position: those with the newest.
const MAX_POSITIONS: usize = 256;

/// Which replies of a thread concern the user. Direct messages always do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ThreadLevel {
    /// Mentions, and the replies after the user has written there.
    #[default]
    Normal,
    /// All.
    Followed,
    /// Only those that address the user by name.
    Muted,
}

impl ThreadLevel {
    /// Keeps a reply in a muted thread from concerning or notifying the user.
    pub(crate) fn silence(self, reply: &mut Line) {
        let is_personal = matches!(reply.concern, Some(Concern::Direct | Concern::Mention));
        if self == Self::Muted && !is_personal {
            reply.concern = None;
            reply.notifies = false;
        }
    }
}

/// Whether the user follows a thread, and what is unread there.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ThreadStatus {
    /// Whether all new replies concern the user, by their choice or because they have written there.
    pub following: bool,
    /// Whether the user has muted it.
    pub muted: bool,
    /// How many of its replies are unread in the inbox.
    pub unread: usize,
    /// The first of them.
    pub first_unread: Option<Key>,
    /// The reply that the user has marked as unread, on any device.
    pub marked: Option<Key>,
}

/// The marks of one thread.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ThreadMarks {
    /// The furthest key up to which the user has read the thread.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) read: Option<Key>,
    /// The reply that the user has marked as unread. It overrides `read`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) unread_from: Option<Key>,
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) level: ThreadLevel,
}

impl ThreadMarks {
    pub(crate) fn has_read(&self, reply: Key) -> bool {
        self.read.is_some_and(|read| reply <= read)
    }
}

/// A room's threads that have marks, sorted by their roots. It is a list because a key cannot name a field in JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MarkedThreads(Vec<(Key, ThreadMarks)>);

impl MarkedThreads {
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Key, ThreadMarks)> {
        self.0.iter().copied()
    }

    pub(crate) fn get(&self, root: Key) -> ThreadMarks {
        match self.0.binary_search_by_key(&root, |(root, _)| *root) {
            Ok(index) => self.0[index].1,
            Err(_) => ThreadMarks::default(),
        }
    }

    pub(crate) fn edit(&mut self, root: Key, edit: impl FnOnce(&mut ThreadMarks)) {
        let mut marks = self.get(root);
        edit(&mut marks);
        self.0.retain(|(other, _)| *other != root);
        if marks != ThreadMarks::default() {
            let index = self.0.partition_point(|(other, _)| *other < root);
            self.0.insert(index, (root, marks));
        }
    }

    pub(crate) fn read_up_to(&mut self, root: Key, up_to: Key) {
        self.edit(root, |marks| marks.read = marks.read.max(Some(up_to)));
        let oldest = self.positions().min();
        let has_too_many = self.positions().count() > MAX_POSITIONS;
        if has_too_many && let Some((_, oldest_root)) = oldest {
            self.edit(oldest_root, |marks| marks.read = None);
        }
    }

    /// The key up to which reading positions may have been dropped.
    pub(crate) fn dropped_through(&self) -> Option<Key> {
        let (oldest, _) = self.positions().min()?;
        let is_full = self.positions().count() >= MAX_POSITIONS;
        is_full.then_some(oldest)
    }

    /// The reading positions, each with its root.
    fn positions(&self) -> impl Iterator<Item = (Key, Key)> {
        self.iter().filter_map(|(root, marks)| Some((marks.read?, root)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oldest_position_is_dropped_for_good_and_its_level_stays() {
        let mut threads = MarkedThreads::default();
        threads.edit(Key::MIN, |marks| marks.level = ThreadLevel::Muted);
        let mut key = Key::MIN;
        for _ in 0..=MAX_POSITIONS {
            threads.read_up_to(key, key);
            key = key.next();
        }
        assert_eq!(threads.get(Key::MIN), ThreadMarks { level: ThreadLevel::Muted, ..ThreadMarks::default() });
        assert_eq!(threads.dropped_through(), Some(Key::MIN.next()));

        // The devices' ledger still has the position, and offers it in every round.
        let before = threads.clone();
        threads.read_up_to(Key::MIN, Key::MIN);
        assert_eq!(threads, before);
    }
}
