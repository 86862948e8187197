//! Which of an author's messages are to be erased.
//!
//! A retraction supersedes its line and all edits of it. An edit supersedes the earlier texts, but not the manifest of a file.
//! Usually their erasures are signed together with the revision. The table `unerased` lists the own messages for which that was
//! not possible, as when two devices have revised a line without knowing of each other.

use distchat_crdt::{AuthorId, Key, MAX_BODY, Message, Timestamp, clock::FUTURE_LIMIT_MS, kind};
use rusqlite::{Connection, OptionalExtension};

use crate::{
    model::kinds::{self, KindRole},
    store::{
        RoomNo, Store,
        about::Scan,
        error::StoreError,
        mail::enqueue,
        rows::{RoomReader, at},
    },
    util::time::now_ms,
};

/// How many messages of `unerased` are read at once.
const BATCH: i64 = 256;

/// An edit or a retraction that is about to be signed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NewRevision {
    line: Key,
    is_retraction: bool,
}

impl NewRevision {
    /// Returns `None` for any other post.
    pub(crate) fn of(kind: u32, body: &[u8]) -> Option<Self> {
        let line = Key::from_bytes(body.first_chunk()?);
        KindRole::of(kind).is_revision().then_some(Self { line, is_retraction: kind == kind::RETRACTION })
    }
}

impl Store {
    /// Returns an author's messages that these revisions supersede, and that can be erased.
    pub(crate) async fn superseded_by(
        &self,
        room: RoomNo,
        author: AuthorId,
        revisions: Vec<NewRevision>,
    ) -> Result<Vec<Message>, StoreError> {
        let suspects = self.shared.suspects.clone();
        // An earlier edit may still be on its way to the disk.
        self.after_commits(move |conn| {
            let reader = RoomReader { conn, room, suspects: &suspects, filter: None };
            let mut messages = Vec::new();
            for revision in &revisions {
                messages.extend(superseded(&reader, author, revision.line, Some(*revision))?);
            }
            Ok(messages)
        })
        .await
    }

    /// Returns the oldest own messages that wait for their erasure.
    pub(crate) async fn unerased(&self, room: RoomNo) -> Result<Vec<Message>, StoreError> {
        self.read_room(room, move |reader| {
            let query = "SELECT time, id, bytes FROM unerased CROSS JOIN message USING (room, time, id)
                WHERE room = ? ORDER BY time, id LIMIT ?";
            let mut statement = reader.conn.prepare_cached(query)?;
            let messages = statement.query_map([room.0, BATCH], |row| Ok(reader.message(row, 2)))?;
            Ok(messages.filter_map(Result::transpose).collect::<Result<_, _>>()?)
        })
        .await
    }
}

/// If this new own message is a revision, lists what is superseded now and not erased yet.
pub(in crate::store) fn note(reader: &RoomReader<'_>, message: &Message) -> Result<(), StoreError> {
    let is_revision = KindRole::of(message.kind()).is_revision();
    let Some(line) = kinds::target(message).filter(|_| is_revision) else { return Ok(()) };
    for due in superseded(reader, message.author(), line, None)? {
        enqueue(reader.conn, "unerased", (reader.room, due.key()))?;
    }
    Ok(())
}

pub(super) fn forget(conn: &Connection, room: RoomNo, key: &Key) -> Result<(), StoreError> {
    conn.prepare_cached("DELETE FROM unerased WHERE room = ? AND time = ? AND id = ?")?.execute(at(room, key))?;
    Ok(())
}

/// Returns the line and those of its edits that are superseded, as far as they can be erased.
fn superseded(
    reader: &RoomReader<'_>,
    author: AuthorId,
    line: Key,
    new: Option<NewRevision>,
) -> Result<Vec<Message>, StoreError> {
    let is_retracted =
        new.is_some_and(|new| new.is_retraction) || !about(reader, author, kind::RETRACTION, line)?.is_empty();
    let mut edits = about(reader, author, kind::EDIT, line)?;
    let is_edited = new.is_some() || !edits.is_empty();
    let stored_edit_holds = !is_retracted && new.is_none() && !edits.is_empty();
    if stored_edit_holds {
        // An edit that a wrong clock has dated in the future must not erase those that were written after it.
        let horizon = Timestamp::end_of_millis(now_ms() + FUTURE_LIMIT_MS);
        let holding = edits.iter().position(|edit| edit.time <= horizon).unwrap_or_default();
        edits.remove(holding);
    }

    let mut messages = Vec::new();
    if let Some(line) = read(reader, line)?
        && line.author() == author
        && KindRole::of(line.kind()).is_line()
        && (is_retracted || (is_edited && line.kind() != kind::FILE))
    {
        messages.push(line);
    }
    for edit in edits {
        messages.extend(read(reader, edit)?);
    }
    messages.retain(|message| message.id().is_erasable() && !message.is_stand_in());
    Ok(messages)
}

/// Returns an author's retractions of a line, or their edits that have a text, newest first.
fn about(reader: &RoomReader<'_>, author: AuthorId, kind: u32, line: Key) -> Result<Vec<Key>, StoreError> {
    let mut keys = Vec::new();
    let scan = Scan { kind, keys: line..=line, horizon: Timestamp::MAX, max_bytes: MAX_BODY, max_rows: None };
    scan.run(reader, |revision| {
        let is_erased_edit = kind == kind::EDIT && revision.text.is_empty();
        if revision.author == author && !is_erased_edit {
            keys.push(revision.key);
        }
        Ok(())
    })?;
    Ok(keys)
}

fn read(reader: &RoomReader<'_>, key: Key) -> Result<Option<Message>, StoreError> {
    let query = "SELECT time, id, bytes FROM message WHERE room = ? AND time = ? AND id = ?";
    let found = reader.conn.prepare_cached(query)?.query_row(at(reader.room, &key), |row| Ok(reader.message(row, 2)));
    Ok(found.optional()?.flatten())
}
