//! Read access to the history, from which the index is built, and with which it is compared.
//!
//! The invariant: damage in one room concerns that room alone. It is recorded, so that the room is repaired, and what
//! cannot be read is left out.

use std::{borrow::Cow, collections::BTreeSet, path::PathBuf};

use distchat_crdt::{
    AuthorId, Content, KEY_LEN, Key, Message, RoomName, Timestamp,
    clock::FUTURE_LIMIT_MS,
    file::Manifest,
    kind::{self, NICK},
};
use rusqlite::Connection;
use tokio::sync::{mpsc, oneshot};

use super::{index::Tally, superseded, tokens};
use crate::model::{
    kinds::{self, KindRole},
    text::fold,
};
use crate::store::{
    RoomNo, StoreError, StoredMessage,
    error::Closed,
    files,
    guard::DamageRetry,
    keys,
    layout::{AUTHOR, body_start},
    query,
    queue::WriterTask,
    repair::{salvage, suspects::SuspectRooms},
    revisions,
    rows::{RoomReader, at, collect},
};
use crate::util::sorted_map::SortedMap;
use crate::util::time::now_ms;

/// How many bytes of a stored name are compared with the one in a query.
const COMPARED_NICK_BYTES: usize = 256;
/// With fewer digits, a query does not name an author by their key.
const MIN_KEY_DIGITS: usize = 4;

/// A line that was found, with everything needed to show it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoredHit {
    pub(crate) room: RoomName,
    pub(crate) message: StoredMessage,
    /// The last nick that the author had set before, and the key of the message that set it. `None` if there is none
    /// among the newest [`MAX_NAMES`](crate::store::MAX_NAMES), as in the room itself.
    pub(crate) nick: Option<(Key, Vec<u8>)>,
}

/// A line with its room's name. Messages that are withheld from users are left out.
pub(in crate::store) fn hit_query() -> String {
    format!(
        "SELECT m.time, m.id, m.bytes, m.arrived, m.late, room.name
        FROM message AS m JOIN room ON room.no = m.room
        WHERE m.room = ? AND m.time = ? AND m.id = ? AND m.{}
            AND NOT EXISTS (SELECT 1 FROM withheld AS w WHERE w.room = m.room AND w.time = m.time AND w.id = m.id)",
        *query::IS_LINE
    )
}

/// What the index needs of a message.
pub(super) struct Text {
    pub(super) key: Key,
    /// Its [document](tokens::document). `None` for a message without text.
    pub(super) document: Option<String>,
    /// The line that it edits or retracts.
    revises: Option<Key>,
    /// The message that it erases.
    pub(super) erases: Option<Key>,
    pub(super) is_file: bool,
}

impl Text {
    pub(super) fn of(reader: &RoomReader<'_>, message: &Message) -> Result<Self, StoreError> {
        let kind = message.kind();
        let text = searchable_text(kind, message.body()).filter(|_| !message.is_stand_in());
        let mut document = text.map(|text| tokens::document(reader.room, &message.author(), &text));
        let revises = if KindRole::of(kind).is_revision() { kinds::target(message) } else { None };
        // An edit of a file replaces only its caption. The file must still be found by its name.
        if let Some(line) = revises
            && let Some(file) = files::as_shared(reader, line)?
        {
            document = document.map(|caption| tokens::with_name(caption, &file.name));
        }
        let erases = message.stand_in().map(|stand_in| stand_in.key());
        Ok(Self { key: message.key(), document, revises, erases, is_file: kind == kind::FILE })
    }
}

/// The source of the messages, and where to report damage.
pub(in crate::store) struct History {
    pub(in crate::store) source: HistoryConnection,
    pub(in crate::store) suspects: SuspectRooms,
    pub(in crate::store) filters: crate::store::teams::Filters,
    pub(in crate::store) retry: DamageRetry,
    /// The history's file, if it is on disk.
    pub(in crate::store) path: Option<PathBuf>,
}

pub(in crate::store) enum HistoryConnection {
    /// A read-only connection.
    Own(Connection),
    /// The writer's connection, which is the only one in memory and in a period. The handle is weak, because the
    /// writer runs as long as there is a strong one.
    Writer(mpsc::WeakSender<WriterTask>),
}

impl History {
    /// Runs a query. In memory and in a period, it runs on the writer's thread, between other jobs, so it should be
    /// short.
    fn read<T: Send + 'static>(
        &self,
        work: impl Fn(&Connection) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        match &self.source {
            HistoryConnection::Own(conn) => self.retry.run(|| work(conn)),
            HistoryConnection::Writer(writer) => {
                let (sender, answer) = oneshot::channel();
                let job = Box::new(move |conn: &Connection| {
                    // The caller may have stopped waiting.
                    let _ = sender.send(work(conn));
                });
                let writer = writer.upgrade().ok_or(Closed)?;
                writer.blocking_send(WriterTask::Run(job)).map_err(|_| Closed)?;
                drop(writer);
                answer.blocking_recv().map_err(|_| Closed)?
            }
        }
    }

    /// Runs a query that concerns one room. If this part of the history is damaged, returns `None` and records that.
    fn read_room<T: Send + 'static>(
        &self,
        room: RoomNo,
        work: impl Fn(&RoomReader<'_>) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<Option<T>, StoreError> {
        let suspects = self.suspects.clone();
        let filter = self.filters.of(room);
        match self.read(move |conn| work(&RoomReader { conn, room, suspects: &suspects, filter: filter.clone() })) {
            Err(error) if error.is_damage() => {
                if !self.suspects.contains(room) {
                    tracing::warn!(room = room.0, %error, "part of a room cannot be searched");
                    self.suspects.add(room, None);
                    if let Some(path) = &self.path {
                        salvage::note_damage(path, &error);
                    }
                }
                Ok(None)
            }
            read => read.map(Some),
        }
    }

    /// Whether the room is damaged, as far as is known, and has not been repaired.
    pub(super) fn is_suspect(&self, room: RoomNo) -> bool {
        self.suspects.contains(room)
    }

    /// Returns all rooms by their numbers. A name that cannot be read is empty.
    pub(super) fn rooms(&self) -> Result<SortedMap<RoomNo, String>, StoreError> {
        self.read(|conn| {
            collect(conn, "SELECT no, name FROM room", [], |row| {
                let name = row.get_ref(1)?.as_str().unwrap_or_default();
                Ok((RoomNo(row.get(0)?), name.to_owned()))
            })
        })
    }

    /// Returns the authors who have had this name in any room, or whose key begins with these digits.
    pub(super) fn authors(&self, who: &str) -> Result<BTreeSet<AuthorId>, StoreError> {
        let who = fold(who.trim());
        self.read(move |conn| {
            let mut authors = authors_by_nick(conn, &who)?;
            if who.len() >= MIN_KEY_DIGITS {
                authors.extend(authors_by_key(conn, &who)?);
            }
            Ok(authors)
        })
    }

    /// Returns the tally of the messages that a room holds, or `None` if they cannot be counted.
    pub(super) fn tally(&self, room: RoomNo) -> Result<Option<Tally>, StoreError> {
        self.read_room(room, move |reader| {
            let mut tally = Tally::default();
            keys::each(reader.conn, room, |key| tally.add(&key.id))?;
            Ok(tally)
        })
    }

    /// Returns some of a room's keys, see [`keys::below`], or `None` if they cannot be read.
    pub(super) fn keys_below(&self, room: RoomNo, from: Key) -> Result<Option<(Vec<Key>, Key)>, StoreError> {
        self.read_room(room, move |reader| keys::below(reader.conn, room, from))
    }

    /// Returns the texts of these messages, or `None` if they cannot be read. Stops before exceeding `max_bytes`, but
    /// returns at least one message if any is held. The keys must descend, and so does the result.
    pub(super) fn texts(
        &self,
        room: RoomNo,
        keys: Vec<Key>,
        max_bytes: usize,
    ) -> Result<Option<Vec<Text>>, StoreError> {
        self.read_room(room, move |reader| {
            let messages = query::read_as(reader, &keys, max_bytes, |key, bytes| reader.decode(key, bytes))?;
            messages.iter().map(|(_, message)| Text::of(reader, message)).collect()
        })
    }

    /// Returns a message's text, or `None` if it cannot be read.
    pub(super) fn text(&self, room: RoomNo, key: Key) -> Result<Option<Text>, StoreError> {
        // The first message is returned whatever its size.
        let max_bytes = 0;
        let mut texts = self.texts(room, vec![key], max_bytes)?.unwrap_or_default();
        Ok(texts.pop())
    }

    /// Returns the [superseded] messages among these, and among those that they revise.
    pub(super) fn superseded(&self, room: RoomNo, texts: &[Text]) -> Result<BTreeSet<Key>, StoreError> {
        // One read covers the whole range of its keys. The texts are close together, but a revised line may be far from
        // them, and so is read alone.
        let text_keys: BTreeSet<Key> = texts.iter().map(|text| text.key).collect();
        let revised_lines: BTreeSet<Key> = texts.iter().filter_map(|text| text.revises).collect();
        let horizon = horizon();
        let found = self.read_room(room, move |reader| {
            let mut found = superseded::read(reader, &text_keys, horizon)?;
            for line in &revised_lines {
                found.extend(superseded::read(reader, &BTreeSet::from([*line]), horizon)?);
            }
            Ok(found)
        })?;
        Ok(found.unwrap_or_default())
    }

    /// Returns the edit or retraction that holds for a line.
    pub(super) fn revision(&self, room: RoomNo, line: Key) -> Result<Option<Key>, StoreError> {
        let horizon = horizon();
        let read = self.read_room(room, move |reader| revisions::read(reader, &[line].into(), horizon))?;
        Ok(read.and_then(|read| Some(read.get(&line)?.key)))
    }

    /// Returns the line with this key, if it is held and can be read.
    pub(super) fn hit(&self, room: RoomNo, key: Key) -> Result<Option<StoredHit>, StoreError> {
        Ok(self.read_room(room, move |reader| hit(reader, key))?.flatten())
    }
}

/// Returns the authors who have had a name that [`fold()`] turns into this one.
fn authors_by_nick(conn: &Connection, folded_nick: &str) -> Result<BTreeSet<AuthorId>, StoreError> {
    let nick = body_start(COMPARED_NICK_BYTES);
    let query = format!("SELECT DISTINCT {AUTHOR}, {nick} FROM message INDEXED BY message_nick WHERE kind = {NICK}");
    let mut statement = conn.prepare_cached(&query)?;
    let mut rows = statement.query([])?;
    let mut authors = BTreeSet::new();
    while let Some(row) = rows.next()? {
        let Some(stored) = row.get::<_, Option<Vec<u8>>>(1)? else { continue };
        if fold(&String::from_utf8_lossy(&stored)) == folded_nick {
            authors.insert(AuthorId(row.get(0)?));
        }
    }
    Ok(authors)
}

/// Returns the authors whose key begins with these lowercase hex digits.
fn authors_by_key(conn: &Connection, digits: &str) -> Result<BTreeSet<AuthorId>, StoreError> {
    let query = "SELECT author FROM author WHERE instr(lower(hex(author)), ?) = 1";
    collect(conn, query, [digits], |row| row.get(0).map(AuthorId))
}

/// Edits with a later time than this are dated in the future, and do not count yet. Retractions count at any time.
fn horizon() -> Timestamp {
    Timestamp::from_millis(now_ms().saturating_add(FUTURE_LIMIT_MS))
}

/// Returns the text of a message in which users can search.
fn searchable_text(kind: u32, body: &[u8]) -> Option<Cow<'_, str>> {
    match kind {
        kind::EDIT => return std::str::from_utf8(body.get(KEY_LEN..)?).ok().map(Cow::from),
        kind::FILE => return Manifest::read(body).map(|file| format!("{} {}", file.name, file.caption).into()),
        _ => {}
    }
    match Content::read(kind, body)? {
        Content::Text(text) | Content::Action(text) | Content::Reply { text, .. } => Some(text.into()),
        Content::Nick(_) | Content::Reaction { .. } | Content::Topic(_) => None,
    }
}

/// `found` is a line or an edit. It counts only if it has the line's current text.
fn hit(reader: &RoomReader<'_>, found: Key) -> Result<Option<StoredHit>, StoreError> {
    let line_key = revisions::edited_by(reader, found)?.unwrap_or(found);
    let revision = revisions::read(reader, &[line_key].into(), horizon())?.remove(&line_key);
    let current_text_key = revision.as_ref().map_or(line_key, |revision| revision.key);
    if found != current_text_key {
        return Ok(None);
    }
    let mut statement = reader.conn.prepare_cached(&hit_query())?;
    let mut rows = statement.query(at(reader.room, &line_key))?;
    let Some(row) = rows.next()? else { return Ok(None) };
    let Some(mut message) = query::line(reader, row)? else { return Ok(None) };
    if let Some(revision) = revision {
        replace_text(&mut message, &revision.text);
    }
    // Skip a room with an invalid name: nobody could open it.
    let Ok(name) = RoomName::parse(row.get_ref(5)?.as_str().unwrap_or_default()) else { return Ok(None) };
    let nick = query::nicks_of(reader, &message.author)?.into_iter().find(|(named_at, _)| *named_at < line_key);
    Ok(Some(StoredHit { room: name, nick, message }))
}

/// Puts the text of an edit into a line's body, and keeps what comes before the text.
fn replace_text(line: &mut StoredMessage, text: &str) {
    match line.kind {
        kind::REPLY => line.body.truncate(KEY_LEN),
        kind::FILE => {
            // The caption is the end of a manifest.
            let caption_start = Manifest::read(&line.body).map(|file| line.body.len() - file.caption.len());
            if let Some(start) = caption_start {
                line.body.truncate(start);
            } else {
                // As in the room, an edit turns an unreadable file into a text.
                line.kind = kind::TEXT;
                line.body.clear();
            }
        }
        _ => line.body.clear(),
    }
    line.body.extend(text.bytes());
}
