//! Threads: the replies that lead to one line, in all parts of a room.

use std::{collections::BTreeMap, sync::Arc};

use distchat_crdt::{AuthorId, Key, Timestamp};

use super::{Detail, EarlierRooms};
use crate::{
    model::{
        error::RoomError,
        inbox::{Thread, pages::ThreadPage},
        line::{Line, Page},
    },
    room::{Room, RoomContext, RoomPart, Slot},
    store::{
        StoreError,
        threads::{Forest, Shown},
    },
    util::time::now_ms,
};

/// How many replies of a thread are counted, folded and shown.
pub(super) const MAX_COUNTED: usize = 10_000;

/// Returns an edge for a [`Forest`]: the line's key, and that of the line that it quotes, or else its own again.
pub(super) fn edge(line: &Line) -> (Key, Key) {
    match &line.quote {
        Some(quote) => (line.key, quote.key),
        None => (line.key, line.key),
    }
}

#[derive(Clone, Copy)]
enum Direction {
    ToRoots,
    ToReplies,
}

/// Finds the roots and the replies of a forest.
pub(super) async fn walk(
    slot: &Slot,
    shared: &RoomContext,
    horizon: Timestamp,
    forest: Forest,
) -> Result<Forest, StoreError> {
    walk_in(&[Direction::ToRoots, Direction::ToReplies], slot, shared, horizon, forest).await
}

async fn walk_in(
    directions: &[Direction],
    slot: &Slot,
    shared: &RoomContext,
    horizon: Timestamp,
    mut forest: Forest,
) -> Result<Forest, StoreError> {
    if forest.is_empty() {
        return Ok(forest);
    }
    let parts = slot.parts(shared).await?;
    let pair = slot.access.partner().map(|partner| [partner, shared.signer.author()]);
    for &direction in directions {
        // A thread may run through all parts. Each round follows it into at least one more part, or is the last.
        for _round in 0..parts.len() {
            let before = forest.clone();
            for part in &parts {
                let shown = shown_in(part.clone(), pair, horizon);
                grow(&mut forest, part, shown, direction).await?;
            }
            if forest == before {
                break;
            }
        }
    }
    Ok(forest)
}

/// Follows the threads of a forest as far as one part leads.
async fn grow(forest: &mut Forest, part: &RoomPart, shown: Shown, direction: Direction) -> Result<(), StoreError> {
    let grown = match direction {
        Direction::ToRoots => part.store.find_roots(part.number, shown, forest.clone()).await,
        Direction::ToReplies => part.store.find_replies(part.number, shown, forest.clone()).await,
    };
    match grown {
        Ok(grown) => *forest = grown,
        // The period may have been erased meanwhile.
        Err(_) if part.period.is_some() => {}
        Err(error) => return Err(error),
    }
    Ok(())
}

/// Returns a test for whether a part shows a message. `pair` has the two authors of a conversation.
fn shown_in(part: RoomPart, pair: Option<[AuthorId; 2]>, horizon: Timestamp) -> Shown {
    let expired = part.expired_through(now_ms());
    let last = part.last_place().min(Key::last_of(horizon));
    Arc::new(move |author, key, seq| {
        let is_admitted = pair.is_none_or(|pair| pair.contains(&author));
        expired < key && key <= last && is_admitted && part.counts(author, key, seq)
    })
}

impl Room {
    /// Returns the thread that a line begins or belongs to, with its `newest` replies, or the newest ones `before` a place.
    ///
    /// # Errors
    /// As for [`Room::lines`].
    pub async fn thread(&self, of: Key, before: Option<Key>, newest: usize) -> Result<Thread, RoomError> {
        let page = before.map_or(ThreadPage::Newest, ThreadPage::Before);
        self.thread_page(of, page, newest).await
    }

    /// Returns the thread that a line begins or belongs to, with a page of its replies.
    ///
    /// # Errors
    /// As for [`Room::lines`].
    pub async fn thread_page(&self, of: Key, page: ThreadPage, at_most: usize) -> Result<Thread, RoomError> {
        let found = self.read_parts(&Page::These(vec![of]), Detail::Bare, EarlierRooms::Included).await?;
        let start = match found.first() {
            Some(line) => edge(line),
            None => (of, of),
        };
        // One more reply tells whether the thread is truncated.
        let forest = Forest::new([start], MAX_COUNTED + 1);
        let forest = Box::pin(walk(&self.slot, &self.shared, self.info().horizon, forest)).await?;
        let root_key = forest.root(of);
        let truncated = forest.replies(root_key).count() > MAX_COUNTED;

        let reply_keys: Vec<Key> = forest.replies(root_key).collect();
        let range = page.range(&reply_keys, at_most);
        let earlier = range.start;
        let later = reply_keys.len() - range.end;
        let wanted_keys: Vec<Key> = reply_keys.into_iter().take(range.end).skip(earlier).chain([root_key]).collect();
        let mut lines = self.lines_at(wanted_keys).await?;
        let root = lines.extract_if(.., |line| line.key == root_key).next();
        Ok(Thread { key: root_key, root, replies: lines, earlier, later, truncated })
    }

    /// Returns the root of each reply. `edges` has the replies, each with the line that it answers.
    pub(crate) async fn thread_roots(&self, edges: Vec<(Key, Key)>) -> Result<BTreeMap<Key, Key>, StoreError> {
        let forest = Forest::new(edges.iter().copied(), MAX_COUNTED);
        let forest = walk_in(&[Direction::ToRoots], &self.slot, &self.shared, self.info().horizon, forest).await?;
        Ok(edges.into_iter().map(|(reply, _)| (reply, forest.root(reply))).collect())
    }

    /// Whether the user has written one of a thread's replies.
    pub(crate) async fn has_replied_in(&self, root: Key) -> Result<bool, StoreError> {
        let forest = Forest::new([(root, root)], MAX_COUNTED);
        let forest = walk(&self.slot, &self.shared, self.info().horizon, forest).await?;
        Ok(forest.first_lines(self.shared.signer.author()).contains_key(&root))
    }
}
