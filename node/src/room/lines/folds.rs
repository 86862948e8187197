//! Folded threads: in a chat, the newest reply of a thread stands for all its replies.
//!
//! What folds depends on the room alone, and not on the page that is read. So pages fit together, and a room's newest line is
//! never left out, which lets the reading position reach it.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{Key, RoomName};

use super::{Detail, EarlierRooms, threads};
use crate::{
    model::{
        error::RoomError,
        inbox::pages::FoldedPage,
        line::{Line, Page},
        team::is_direct,
    },
    room::Room,
    store::threads::Forest,
};

/// A single reply takes no more space than the row that would stand for it.
const MIN_FOLDED: usize = 2;
/// How many lines are read at once, to fill a page from which replies were left out.
const BATCH: usize = 256;
/// After this many batches, a page is returned as soon as it has any line.
const MAX_BATCHES: usize = 40;

/// Returns the replies of a thread if they fold. This is the only place that decides it.
pub(super) fn folded_replies<'a>(room: &RoomName, forest: &'a Forest, root: Key) -> Option<&'a BTreeSet<Key>> {
    if is_direct(room) {
        return None;
    }
    forest.rooted_replies(root).filter(|replies| replies.len() >= MIN_FOLDED)
}

/// All folded replies of some threads.
#[derive(Default)]
struct Folds {
    replies: BTreeSet<Key>,
    /// The root of each thread, by its newest reply.
    roots: BTreeMap<Key, Key>,
}

impl Folds {
    fn contains(&self, reply: Key) -> bool {
        self.replies.contains(&reply)
    }

    /// Whether a newer reply stands for this line.
    fn hides(&self, line: Key) -> bool {
        self.contains(line) && !self.roots.contains_key(&line)
    }

    fn merge(&mut self, other: Self) {
        self.replies.extend(other.replies);
        self.roots.extend(other.roots);
    }
}

impl Room {
    /// Reads lines as a chat shows them: like [`Room::lines`], but of a folded thread only its newest reply. The other replies
    /// take no space on the page. [`Page::These`] and [`Page::Pinned`] leave nothing out, and have no roots.
    ///
    /// A thread is folded if it has several replies and its first line is here, except in direct and group messages.
    ///
    /// # Errors
    /// As for [`Room::lines`].
    pub async fn folded_lines(&self, page: Page) -> Result<FoldedPage, RoomError> {
        let lines = self.lines(page.clone()).await?;
        let (Page::Newest(count) | Page::Before(_, count) | Page::After(_, count)) = page else {
            return Ok(FoldedPage { lines, roots: Vec::new(), more: false });
        };
        if lines.iter().any(|line| line.folded) {
            return Box::pin(self.fold_and_fill(&page, count, lines)).await;
        }
        let more = lines.len() == count;
        Ok(FoldedPage { lines, roots: Vec::new(), more })
    }

    /// Leaves the hidden replies out of a page's first `batch` of lines, and reads on until the page has `count` lines.
    async fn fold_and_fill(&self, page: &Page, count: usize, mut batch: Vec<Line>) -> Result<FoldedPage, RoomError> {
        let is_forwards = matches!(page, Page::After(..));
        let mut folds = Folds::default();
        // In the order of reading.
        let mut shown: Vec<Key> = Vec::new();
        let mut more = batch.len() == count;
        for batches in 1_usize.. {
            if !is_forwards {
                batch.reverse();
            }
            let keys: Vec<Key> = batch.iter().map(|line| line.key).collect();
            // Each thread is walked once, however many batches it fills.
            batch.retain(|line| !folds.contains(line.key));
            folds.merge(self.folds(&batch).await?);
            shown.extend(keys.iter().copied().filter(|key| !folds.hides(*key)));

            let needed = if batches < MAX_BATCHES { count } else { 1 };
            if !more || shown.len() >= needed {
                break;
            }
            let Some(&last) = keys.last() else { break };
            let next = if is_forwards { Page::After(last, BATCH) } else { Page::Before(last, BATCH) };
            batch = self.read_parts(&next, Detail::Bare, EarlierRooms::Included).await?;
            more = batch.len() == BATCH;
        }

        let more = more || shown.len() > count;
        let shown: BTreeSet<Key> = shown.into_iter().take(count).collect();
        let root_keys: BTreeSet<Key> = shown.iter().filter_map(|key| folds.roots.get(key)).copied().collect();
        let wanted: Vec<Key> = shown.union(&root_keys).copied().collect();
        let mut lines = self.lines_at(wanted).await?;
        let roots = lines.iter().filter(|line| root_keys.contains(&line.key)).cloned().collect();
        lines.retain(|line| shown.contains(&line.key));
        Ok(FoldedPage { lines, roots, more })
    }

    /// Finds the folded threads in which these lines are replies. The lines may be [bare](Detail::Bare).
    async fn folds(&self, lines: &[Line]) -> Result<Folds, RoomError> {
        let edges: Vec<(Key, Key)> = lines.iter().filter(|line| line.quote.is_some()).map(threads::edge).collect();
        let forest = Forest::new(edges, threads::MAX_COUNTED);
        let forest = Box::pin(threads::walk(&self.slot, &self.shared, self.info().horizon, forest)).await?;
        let roots: BTreeSet<Key> = lines.iter().map(|line| forest.root(line.key)).collect();

        let mut folds = Folds::default();
        for root in roots {
            if let Some(replies) = folded_replies(&self.slot.name, &forest, root)
                && let Some(newest) = replies.last()
            {
                folds.replies.extend(replies);
                folds.roots.insert(*newest, root);
            }
        }
        Ok(folds)
    }
}
