//! Folded threads. Of such a thread's replies, a room's transcript keeps only the newest, which is drawn as the thread's *row*.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use distchat_node::{Key, Line};

/// From how many first lines on those without a row are dropped. This is more than a transcript has rows.
const MAX_ROOTS: usize = 4_096;

type Entries = BTreeMap<Key, Arc<Line>>;

#[derive(Debug, Default)]
pub(super) struct Folds {
    /// The first lines of the threads. They may be far outside of the window.
    roots: Entries,
    /// The selected line is not folded away, since the user may be editing or answering it.
    selected: Option<Key>,
}

impl Folds {
    pub(super) fn root(&self, key: Key) -> Option<&Line> {
        self.roots.get(&key).map(|root| &**root)
    }

    /// Keeps a line if it is the first of a thread that may be folded.
    pub(super) fn note_root(&mut self, line: &Arc<Line>, entries: &Entries) {
        if line.replies < 2 {
            self.roots.remove(&line.key);
            return;
        }
        if self.roots.len() >= MAX_ROOTS {
            let in_use: BTreeSet<Key> = entries.values().filter_map(|entry| entry.thread).collect();
            self.roots.retain(|key, _| in_use.contains(key));
        }
        self.roots.insert(line.key, Arc::clone(line));
    }

    pub(super) fn forget_roots(&mut self) {
        self.roots.clear();
    }

    /// If the thread that begins at `root` is folded, makes its newest reply its row, and removes the others.
    pub(super) fn fold(&self, root: Key, entries: &mut Entries) {
        let replies = entries.values().filter(|line| line.thread == Some(root));
        let is_folded = replies.clone().any(|line| line.folded);
        if !is_folded {
            return;
        }
        let keys: Vec<Key> = replies.map(|line| line.key).collect();
        let Some((newest, older)) = keys.split_last() else { return };
        // The newest may have been the only reply when it was read.
        if let Some(row) = entries.get_mut(newest) {
            Arc::make_mut(row).folded = true;
        }
        for key in older {
            if Some(*key) != self.selected {
                entries.remove(key);
            }
        }
    }

    /// Takes the user's selection, and folds the line that was spared for the previous one.
    pub(super) fn select(&mut self, selected: Option<Key>, entries: &mut Entries) {
        let previous = std::mem::replace(&mut self.selected, selected);
        if previous == selected {
            return;
        }
        let thread = previous.and_then(|key| entries.get(&key)?.thread);
        if let Some(root) = thread {
            self.fold(root, entries);
        }
    }
}
