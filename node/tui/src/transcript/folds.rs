//! Folded threads. When a long thread is loaded, one of its replies is drawn as the thread's *row*, and stands for the older ones.
//!
//! Only a load folds. A reply that has been in the window keeps its shape, so folding takes nothing off the screen.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use distchat_node::{Key, Line};

/// A thread with at most this many replies is never folded.
const MAX_UNFOLDED_REPLIES: u32 = 5;
/// How many first lines and shapes are kept. This is more than a transcript has lines.
const MAX_KEPT: usize = 4_096;

type Entries = BTreeMap<Key, Arc<Line>>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shape {
    Whole,
    Row,
}

#[derive(Debug, Default)]
pub(super) struct Folds {
    /// The first lines of the long threads. They may be far outside of the window.
    roots: Entries,
    /// The replies that have been in the window.
    shapes: BTreeMap<Key, Shape>,
}

/// Whether a reply may be left out. The user's own stay, as do those that concern them, and files.
pub(crate) fn may_fold(line: &Line) -> bool {
    line.folded && line.concern.is_none() && !line.is_by_user() && line.attachment.is_none()
}

impl Folds {
    pub(super) fn has_root(&self, key: Key) -> bool {
        self.roots.contains_key(&key)
    }

    /// If a line stands for its thread, returns the first line of that thread.
    pub(super) fn root_of_row(&self, line: &Line) -> Option<&Line> {
        let is_row = self.shapes.get(&line.key) == Some(&Shape::Row) && may_fold(line);
        let root = self.roots.get(&line.thread?).filter(|_| is_row)?;
        Some(root)
    }

    /// Keeps a line if it is the first of a long thread.
    pub(super) fn note_root(&mut self, line: &Arc<Line>, entries: &Entries) {
        if line.replies <= MAX_UNFOLDED_REPLIES {
            self.roots.remove(&line.key);
            return;
        }
        if self.roots.len() >= MAX_KEPT {
            let in_use: BTreeSet<Key> = entries.values().filter_map(|entry| entry.thread).collect();
            self.roots.retain(|key, _| in_use.contains(key));
        }
        self.roots.insert(line.key, Arc::clone(line));
    }

    pub(super) fn forget_roots(&mut self) {
        self.roots.clear();
    }

    /// Notes that a line is in the window, so that a later load does not fold it.
    pub(super) fn note_in_window(&mut self, line: &Line) {
        if line.thread.is_some() {
            self.shapes.entry(line.key).or_insert(Shape::Whole);
        }
    }

    /// If there are too many shapes, forgets those of the lines that have left the window.
    pub(super) fn trim(&mut self, entries: &Entries) {
        if self.shapes.len() > MAX_KEPT {
            self.shapes.retain(|key, _| entries.contains_key(key));
        }
    }

    /// Returns the loaded lines without the replies that a row stands for. `entries` are the other lines of the window.
    pub(super) fn fold(&mut self, loaded: Vec<Line>, entries: &Entries) -> Vec<Line> {
        let mut newest_rows: BTreeMap<Key, Key> = BTreeMap::new();
        for line in entries.values() {
            if let Some(root) = self.root_of_row(line) {
                newest_rows.insert(root.key, line.key);
            }
        }

        let mut kept = Vec::new();
        for line in loaded.into_iter().rev().filter(|line| !line.muted) {
            let long_thread = line.thread.filter(|root| self.has_root(*root));
            let was_whole = self.shapes.get(&line.key) == Some(&Shape::Whole);
            if let Some(root) = long_thread
                && may_fold(&line)
                && !was_whole
            {
                let has_newer_row = newest_rows.get(&root).is_some_and(|row| *row > line.key);
                let was_row = self.shapes.contains_key(&line.key);
                if has_newer_row && !was_row {
                    continue;
                }
                newest_rows.insert(root, line.key);
                self.shapes.insert(line.key, Shape::Row);
            }
            kept.push(line);
        }
        kept.reverse();
        kept
    }
}
