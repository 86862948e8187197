//! Threads: the replies that lead to one line, in all parts of a room.

use std::sync::Arc;

use distchat_crdt::{Key, Timestamp};

use crate::{
    model::{
        error::RoomError,
        inbox::Thread,
        line::{Line, Page},
    },
    room::{Part, Room, Shared, Slot},
    store::{
        StoreError,
        threads::{Forest, Shown},
    },
    util::time::now_ms,
};

/// How many replies are followed to finish a line, and to show a thread.
pub(super) const COUNTED: usize = 1_000;
const SHOWN: usize = 10_000;

/// Returns a line as a [`Forest`] takes it.
pub(super) fn link(line: &Line) -> (Key, Key) {
    (line.key, line.quote.as_ref().map_or(line.key, |quote| quote.key))
}

/// Finds the roots and the replies of a forest.
pub(super) async fn walk(
    slot: &Slot,
    shared: &Shared,
    horizon: Timestamp,
    mut forest: Forest,
) -> Result<Forest, StoreError> {
    if forest.is_empty() {
        return Ok(forest);
    }
    let parts = slot.parts(shared).await?;
    let pair = slot.access.partner().map(|partner| [partner, shared.signer.author()]);
    for is_down in [false, true] {
        // Each round crosses at least one border between parts.
        for _ in &parts {
            let before = forest.clone();
            for part in &parts {
                let (Part { store, number, period, .. }, owned) = (part, part.clone());
                let (expired, last) = (part.expired_through(now_ms()), part.last_place().min(Key::last_of(horizon)));
                let shown: Shown = Arc::new(move |author, key, seq| {
                    let is_admitted = pair.is_none_or(|pair| pair.contains(&author));
                    expired < key && key <= last && is_admitted && owned.counts(author, key, seq)
                });
                let grown = match is_down {
                    false => store.find_roots(*number, shown, forest.clone()).await,
                    true => store.find_replies(*number, shown, forest.clone()).await,
                };
                // A period may be erased meanwhile.
                if grown.is_ok() || period.is_none() {
                    forest = grown?;
                }
            }
            if forest == before {
                break;
            }
        }
    }
    Ok(forest)
}

impl Room {
    /// Returns the thread that a line begins or belongs to, with its `newest` replies, or the newest ones `before` a place.
    ///
    /// # Errors
    /// As for [`Room::lines`].
    pub async fn thread(&self, of: Key, before: Option<Key>, newest: usize) -> Result<Thread, RoomError> {
        let start =
            self.read_parts(&Page::These(vec![of]), super::Detail::Bare, true).await?.first().map_or((of, of), link);
        let forest = Forest::new([start], SHOWN + 1);
        let forest = Box::pin(walk(&self.slot, &self.shared, self.info().horizon, forest)).await?;
        let key = forest.root(of);
        let keys = Vec::from_iter(forest.replies(key).take_while(|reply| before.is_none_or(|before| *reply < before)));
        let earlier = keys.len().saturating_sub(newest);
        let mut replies = self.lines_at(keys.into_iter().skip(earlier).chain([key]).collect()).await?;
        let root = replies.extract_if(.., |line| line.key == key).next();
        Ok(Thread { key, root, replies, earlier, truncated: forest.replies(key).count() > SHOWN })
    }
}
