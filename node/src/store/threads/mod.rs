//! Walks along replies: up to the first line of a thread, and down to all that lead there.
//!
//! That first line is the thread's *root*. A thread may run through several parts of a room. So a [`Forest`] is given to each
//! part in turn, until none adds to it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, LazyLock},
};

use distchat_crdt::{AuthorId, KEY_LEN, Key, kind::REPLY};
use rusqlite::{OptionalExtension, Row, params};

use super::{
    RoomNo, Store, StoreError, about,
    layout::{AUTHOR, TARGET},
    query::MAX_KEY,
    rows::{at, read_key},
};
use crate::model::{kinds::KindRole, text::bot::BotName};

/// As much of a body as [`BotName::is_in`] needs.
const BOT_PREFIX: &str = "substr(bytes, body_at + 1, 256)";
/// One line. Its last column has the key of the line that it answers, if it is a reply.
static LINE: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT time, id, {AUTHOR}, seq, kind, {BOT_PREFIX},
    iif(kind = {REPLY}, {TARGET}, NULL) FROM message WHERE room = ? AND time = ? AND id = ?"
    )
});
static REPLIES: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT time, id, {AUTHOR}, seq, kind, {BOT_PREFIX}
    FROM message INDEXED BY message_reply
    WHERE kind = {REPLY} AND room = ? AND {TARGET} = ? ORDER BY time, id LIMIT ?"
    )
});
/// The first key after a given one that has a reply.
static ANSWERED_AFTER: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT {TARGET} FROM message INDEXED BY message_reply
    WHERE kind = {REPLY} AND room = ? AND {TARGET} > ? AND length({TARGET}) = {KEY_LEN} ORDER BY 1 LIMIT 1"
    )
});

/// Whether an author's message with this key and sequence number is shown.
pub(crate) type Shown = Arc<dyn Fn(AuthorId, Key, u64) -> bool + Send + Sync>;

/// The threads of some lines, as far as they are known.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Forest {
    /// How many steps a walk up takes at most, and how many replies of a thread are found at most.
    limit: usize,
    /// For each line that was asked about, the highest line above it so far.
    roots: BTreeMap<Key, Key>,
    /// The roots that a walk up has found. Other walks have ended at a missing line, or at the limit.
    found_roots: BTreeSet<Key>,
    /// The replies in each thread that has any.
    replies: BTreeMap<Key, BTreeSet<Key>>,
    /// The author of each line, unless a bot wrote it.
    authors: BTreeMap<Key, AuthorId>,
}

impl Forest {
    /// Takes lines, each with the line that it answers, or with itself if it is no reply.
    pub(crate) fn new(lines: impl IntoIterator<Item = (Key, Key)>, limit: usize) -> Self {
        Self { limit, roots: lines.into_iter().collect(), ..Self::default() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.roots.is_empty()
    }

    pub(crate) fn root(&self, line: Key) -> Key {
        self.roots.get(&line).copied().unwrap_or(line)
    }

    pub(crate) fn replies(&self, root: Key) -> impl Iterator<Item = Key> {
        self.replies.get(&root).into_iter().flatten().copied()
    }

    /// Returns the replies of a thread, if a walk up has found its first line.
    pub(crate) fn rooted_replies(&self, root: Key) -> Option<&BTreeSet<Key>> {
        if self.found_roots.contains(&root) { self.replies.get(&root) } else { None }
    }

    /// Returns an author's first line in each thread, by its root.
    pub(crate) fn first_lines(&self, author: AuthorId) -> BTreeMap<Key, Key> {
        let first =
            |root: Key| [root].into_iter().chain(self.replies(root)).find(|key| self.authors.get(key) == Some(&author));
        self.replies.keys().filter_map(|root| Some((*root, first(*root)?))).collect()
    }
}

impl Store {
    /// Moves each root of a forest up as far as this room leads.
    pub(crate) async fn find_roots(&self, room: RoomNo, shown: Shown, known: Forest) -> Result<Forest, StoreError> {
        self.on_reader(move |conn| {
            let mut forest = known.clone();
            let mut root_of_visited = BTreeMap::new();
            let tx = conn.unchecked_transaction()?;
            let mut statement = tx.prepare_cached(&LINE)?;
            let read = |row: &Row<'_>| {
                let is_line = row.get::<_, u32>(4).is_ok_and(|kind| KindRole::of(kind).is_line());
                if !is_line {
                    return Ok(None);
                }
                Ok(line(row, &shown).map(|(_, author)| (author, row.get(6).ok())))
            };
            // A line that is its own root is no reply, and needs no walk.
            for (_, root) in forest.roots.iter_mut().filter(|(line, root)| line != root) {
                // The lines on the way up. They all have the same root, so later walks can stop at them.
                let mut path = Vec::new();
                while path.len() < known.limit && !root_of_visited.contains_key(root) && *root <= MAX_KEY {
                    path.push(*root);
                    let Some((author, parent)) = statement.query_row(at(room, root), read).optional()?.flatten() else {
                        break;
                    };
                    if let Some(author) = author {
                        forest.authors.insert(*root, author);
                    }
                    let Some(parent) = parent else {
                        forest.found_roots.insert(*root);
                        break;
                    };
                    *root = Key::from_bytes(&parent);
                }
                *root = root_of_visited.get(root).copied().unwrap_or(*root);
                root_of_visited.extend(path.into_iter().map(|key| (key, *root)));
            }
            Ok(forest)
        })
        .await
    }

    /// Adds this room's replies to the threads of a forest.
    pub(crate) async fn find_replies(&self, room: RoomNo, shown: Shown, known: Forest) -> Result<Forest, StoreError> {
        self.on_reader(move |conn| {
            let mut forest = known.clone();
            let tx = conn.unchecked_transaction()?;
            let mut statement = tx.prepare_cached(&REPLIES)?;
            let mut answered_after = tx.prepare_cached(&ANSWERED_AFTER)?;
            // The greatest key with a reply, up to the current root. `None` once there is no more.
            let mut next_answered = Some(MAX_KEY);
            let roots: BTreeSet<Key> = known.roots.values().copied().collect();
            for root in roots.into_iter().rev() {
                // Few lines have replies, so one query finds the next line that has any, and the roots between need none.
                if next_answered.is_some_and(|target| target > root) {
                    next_answered = about::last_target(&tx, room, REPLY, root)?;
                }
                let mut replies = forest.replies.remove(&root).unwrap_or_default();
                let mut unvisited = replies.clone();
                if next_answered == Some(root) {
                    unvisited.insert(root);
                }
                while replies.len() < known.limit
                    && let Some(parent) = unvisited.pop_first()
                {
                    let count_before = replies.len();
                    let mut rows = statement.query(params![room.0, parent.to_bytes(), known.limit as i64])?;
                    while replies.len() < known.limit
                        && let Some(row) = rows.next()?
                    {
                        let Some((key, author)) = line(row, &shown) else { continue };
                        let is_new = replies.insert(key);
                        if is_new {
                            if let Some(author) = author {
                                forest.authors.insert(key, author);
                            }
                            unvisited.insert(key);
                        }
                    }
                    // Most replies have none of their own, so one query skips to the next line that has any.
                    if replies.len() == count_before && !unvisited.is_empty() {
                        let next =
                            answered_after.query_row(params![room.0, parent.to_bytes()], |row| Ok(about::key_in(row)));
                        let Some(next) = next.optional()?.flatten() else { break };
                        unvisited = unvisited.split_off(&next);
                    }
                }
                if !replies.is_empty() {
                    forest.replies.insert(root, replies);
                }
            }
            Ok(forest)
        })
        .await
    }
}

/// Reads the key and the author from a row of [`LINE`] or [`REPLIES`]. Returns `None` if it is damaged, or not `shown`.
/// A bot's line has no author here: the line does not make the bot's owner a participant of the thread.
fn line(row: &Row<'_>, shown: &Shown) -> Option<(Key, Option<AuthorId>)> {
    let key = read_key(row).ok()?;
    let author = AuthorId(row.get(2).ok()?);
    let is_by_bot = BotName::is_in(row.get(4).ok()?, row.get_ref(5).ok()?.as_blob().unwrap_or_default());
    let seq = row.get::<_, i64>(3).ok()?.cast_unsigned();
    if !shown(author, key, seq) {
        return None;
    }
    let participant = if is_by_bot { None } else { Some(author) };
    Some((key, participant))
}
