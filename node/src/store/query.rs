//! Reading from the tables. [`super`] defines *claim* and *to judge*.

use std::{collections::BTreeSet, sync::LazyLock};

use distchat_crdt::{
    AuthorId, Claim, KEY_LEN, Key, MAX_OWN_TIPS, Message, MessageId, RoomId, RoomName, Snapshot, Timestamp,
    kind::{NICK, TOPIC},
};
use rusqlite::{Connection, OptionalExtension, Row, params};

use super::{
    LoadedRoom, RoomNo, Store, StoredMessage, about, authors,
    checksums::{self, Checksums, RowChange},
    error::StoreError,
    keys,
    layout::{AUTHOR, MAX_CHECKED_BYTES, body_start},
    mail::CONVERSATIONS,
    rows::{RoomReader, at, collect, read_key, read_tip},
};
use crate::model::{
    event::RoomTopic,
    kinds::{self, KINDS},
    limits::{EMOJI_BYTES, NICK_BYTES, text_start},
    line::Page,
    team::added::is_update_hint,
};

/// How many unwanted rows to step over before looking up the next key instead. Measured: a step costs 0.6 us, a lookup
/// 3 to 9 us.
const MAX_STEPS: usize = 8;
/// How many pinned lines are listed.
const MAX_PINNED: usize = 256;
/// The fault code of a message with only a wrong column. Such a message is corrected, not set aside.
pub(super) const BAD_COLUMN: &str = "column";

/// The greatest key that a message can have. A peer may ask for greater ones, which the tables cannot express.
pub(super) const MAX_KEY: Key = Key { time: Timestamp::MAX, id: MessageId([0xff; 32]) };

/// The node's own newest messages. Without `INDEXED BY`, SQLite would walk down the whole room to find them.
pub(super) static OWN: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT time, id, seq FROM message INDEXED BY message_own
    WHERE room = ? AND own = 1 AND {AUTHOR} = ? ORDER BY time DESC, id DESC LIMIT ?"
    )
});
/// All messages from a key downwards.
pub(super) const DOWN: &str = "SELECT time, id, bytes FROM message
    WHERE room = ? AND (time, id) <= (?, ?) ORDER BY time DESC, id DESC";
/// All messages below a key, descending.
pub(super) const BELOW: &str = "SELECT time, id, bytes FROM message
    WHERE room = ? AND (time, id) < (?, ?) ORDER BY time DESC, id DESC";
/// How many of an author's names are known: the newest ones. Anybody can change their name any number of times. Lines
/// from before these names are shown without a name, rather than with one that the author chose later.
pub(crate) const MAX_NAMES: usize = 32;
/// The next author, after this one, who has set a nick.
pub(super) static NAMED: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT {AUTHOR} FROM message INDEXED BY message_nick
    WHERE room = ? AND kind = {NICK} AND {AUTHOR} > ? ORDER BY {AUTHOR} LIMIT 1"
    )
});
/// The messages in which an author sets a nick, newest first. Withheld ones are left out. Only the first [`NICK_BYTES`]
/// of the nick are read, because no more is shown. Short messages are also read whole, so that their hash can be checked.
pub(super) static NICKS: LazyLock<String> = LazyLock::new(|| {
    let nick = body_start(NICK_BYTES);
    format!(
        "SELECT time, id, {nick},
        iif(typeof(bytes) = 'blob' AND length(bytes) > {MAX_CHECKED_BYTES}, NULL, bytes)
    FROM message AS m INDEXED BY message_nick
    WHERE room = ? AND kind = {NICK} AND {AUTHOR} = ?
        AND NOT EXISTS (SELECT 1 FROM withheld AS w WHERE w.room = m.room AND w.time = m.time AND w.id = m.id)
    ORDER BY time DESC, id DESC LIMIT ?"
    )
});

/// The condition for the kinds that are lines.
pub(super) static IS_LINE: LazyLock<String> = LazyLock::new(|| {
    let lines = KINDS.iter().filter(|(_, role)| role.is_line()).map(|(kind, _)| kind.to_string());
    format!("kind IN ({})", lines.collect::<Vec<_>>().join(", "))
});
/// Messages from a key downwards, from a key upwards, and at a key.
pub(super) const BEFORE: &str = "(time, id) < (?, ?) ORDER BY time DESC, id DESC";
pub(super) const AFTER: &str = "(time, id) > (?, ?) ORDER BY time, id";
pub(super) const AT: &str = "time = ? AND id = ?";
/// The room's newest topics. The first one that is readable and has an effect holds.
pub(super) static TOPICS: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT time, id, bytes FROM message INDEXED BY message_topic WHERE room = ? AND kind = {TOPIC} AND time <= ?
    ORDER BY time DESC, id DESC LIMIT 100"
    )
});

/// A name that an author has taken.
#[derive(Debug)]
pub(crate) struct StoredNick {
    pub(crate) author: AuthorId,
    /// The key of the message that sets the name.
    pub(crate) key: Key,
    pub(crate) body: Vec<u8>,
}

impl Store {
    /// Returns the messages of the room that must not be shown, because showing them crashes the program.
    pub(crate) async fn withheld(&self, room: RoomNo) -> Result<BTreeSet<Key>, StoreError> {
        self.on_reader(move |conn| collect(conn, "SELECT time, id FROM withheld WHERE room = ?", [room.0], read_key))
            .await
    }

    /// Excludes a message from being shown from now on.
    pub(crate) async fn withhold(&self, room: RoomNo, key: Key) -> Result<(), StoreError> {
        let insert = "INSERT OR IGNORE INTO withheld VALUES (?, ?, ?, 'crash')";
        self.on_writer(move |conn| Ok(conn.execute(insert, at(room, &key)).map(drop)?)).await
    }

    /// Returns the bytes of those of these messages that are held, newest first. Stops before exceeding `max_bytes`,
    /// but returns at least one message if any is held. The keys must be in descending order.
    pub(crate) async fn read(
        &self,
        room: RoomNo,
        keys: Vec<Key>,
        max_bytes: usize,
    ) -> Result<Vec<(Key, Vec<u8>)>, StoreError> {
        self.read_room(room, move |reader| read(reader, &keys, max_bytes)).await
    }

    /// Returns the bytes of the newest messages before a key, newest first. Stops before exceeding `max_bytes`, but
    /// returns at least one. If there are older messages, also returns the last one's key, to continue from.
    pub(crate) async fn page_down(
        &self,
        room: RoomNo,
        before: Option<Key>,
        max_bytes: usize,
    ) -> Result<(Vec<Vec<u8>>, Option<Key>), StoreError> {
        // No real message has an id of all ones, so everything is "before" this key.
        let before = before.map_or(MAX_KEY, |key| key.min(MAX_KEY));
        self.read_room(room, move |reader| {
            let mut statement = reader.conn.prepare_cached(BELOW)?;
            let mut rows = statement.query(at(room, &before))?;
            let mut messages = Vec::new();
            let mut left = max_bytes;
            let mut last = None;
            while let Some(row) = rows.next()? {
                let bytes = row.get_ref(2)?.as_blob().map_err(rusqlite::Error::from)?;
                if bytes.len() > left && !messages.is_empty() {
                    return Ok((messages, last));
                }
                left = left.saturating_sub(bytes.len());
                let key = read_key(row)?;
                last = Some(key);
                // A stand-in follows from its erasure, which has a row of its own.
                let message = reader.decode(&key, bytes).filter(|message| !message.is_stand_in());
                messages.extend(message.map(|message| message.bytes().to_vec()));
            }
            Ok((messages, None))
        })
        .await
    }

    /// Returns lines of the room, in the transcript's order. Pins that are dated later than `horizon` do not count.
    pub(crate) async fn lines(
        &self,
        room: RoomNo,
        which: Page,
        horizon: Timestamp,
    ) -> Result<Vec<StoredMessage>, StoreError> {
        self.read_room(room, move |reader| page(reader, &IS_LINE, &which, horizon)).await
    }

    /// Returns the newest keys that are pinned in this room, also those of lines in other parts of its lineage.
    pub(crate) async fn pinned(
        &self,
        room: RoomNo,
        horizon: Timestamp,
        counts: impl Fn(&kinds::Annotation<&[u8]>) -> bool + Send + Sync + 'static,
    ) -> Result<Vec<Key>, StoreError> {
        self.read_room(room, move |reader| pinned(reader, horizon, &counts)).await
    }

    /// Returns the oldest messages of a kind after a key.
    pub(crate) async fn of_kind(
        &self,
        room: RoomNo,
        kind: u32,
        after: Key,
        limit: usize,
    ) -> Result<Vec<StoredMessage>, StoreError> {
        self.read_room(room, move |reader| {
            // The `+` keeps SQLite from using an index on the kind, which is not in the transcript's order.
            page(reader, &format!("+kind = {kind}"), &Page::After(after, limit), Timestamp::MAX)
        })
        .await
    }

    /// Returns the room's topic, as of `horizon`.
    pub(crate) async fn topic(&self, room: RoomNo, horizon: Timestamp) -> Result<Option<RoomTopic>, StoreError> {
        self.read_room(room, move |reader| topic(reader, horizon)).await
    }

    /// Returns the newest names of each author, at most [`MAX_NAMES`].
    pub(crate) async fn nicks(&self, room: RoomNo) -> Result<Vec<StoredNick>, StoreError> {
        self.read_room(room, nicks).await
    }
}

/// Returns the room's number. Adds the room if it is new. If a damaged row has lost its name or its id, the room is
/// found by the other one, and the row is repaired.
pub(super) fn room(conn: &Connection, name: &RoomName) -> Result<RoomNo, StoreError> {
    let id = RoomId::of(name).0;
    let find = |what: &str, by: &dyn rusqlite::ToSql| {
        let statement = format!("SELECT no FROM room WHERE {what} = ?");
        conn.prepare_cached(&statement)?.query_row([by], |row| row.get::<_, i64>(0)).optional()
    };
    let by_name = find("name", &name.as_str())?;
    let by_id = find("id", &id)?;
    let no = match (by_name, by_id) {
        (Some(no), Some(same)) if no == same => return Ok(RoomNo(no)),
        (Some(no), _) => {
            conn.execute("UPDATE room SET id = ? WHERE no = ?", params![id, no])?;
            no
        }
        (None, Some(no)) => {
            conn.execute("UPDATE room SET name = ? WHERE no = ?", params![name.as_str(), no])?;
            no
        }
        (None, None) => {
            let tx = conn.unchecked_transaction()?;
            conn.execute("INSERT INTO room (name, id) VALUES (?, ?)", params![name.as_str(), id])?;
            let no = conn.last_insert_rowid();
            // Messages under a new number are left from a room whose row was lost. The room then gets no checksums, and so
            // is judged when it is opened.
            let has_leftovers = conn.prepare_cached("SELECT 1 FROM message WHERE room = ?")?.exists([no])?;
            if !has_leftovers {
                checksums::write(conn, RoomNo(no), Checksums::default())?;
                // Writes the first, empty page of keys.
                keys::rebuild(conn, RoomNo(no))?;
            }
            super::arrivals::begin(conn, RoomNo(no))?;
            tx.commit()?;
            no
        }
    };
    Ok(RoomNo(no))
}

/// Loads the state that the room starts from. Returns `None` if the room must be judged first, because it never was, or
/// because its checksums do not match.
pub(super) fn load(conn: &Connection, room: RoomNo, own: AuthorId) -> Result<Option<LoadedRoom>, StoreError> {
    // One transaction, so that all tables are read in the same state.
    let tx = conn.unchecked_transaction()?;
    let Some(stored_sums) = checksums::read(&tx, room)? else { return Ok(None) };
    let Some((index, mut sums)) = keys::load(&tx, room)? else { return Ok(None) };
    let mut snapshot = Snapshot { heads: heads(&tx, room)?, claims: claims(&tx, room)?, ..Snapshot::default() };
    for key in &snapshot.heads {
        sums.head(RowChange::Added, key);
    }
    for claim in &snapshot.claims {
        sums.claim(RowChange::Added, claim);
    }

    for (author, log) in authors::load(&tx, room, &mut sums)? {
        let log = log.ok_or_else(|| StoreError::row("an author's ranges cannot be read"))?;
        snapshot.authors.push((author, log));
    }
    if sums != stored_sums {
        return Ok(None);
    }

    snapshot.own = collect(&tx, &OWN, params![room.0, own.0, MAX_OWN_TIPS as i64], read_tip)?;
    // The node's next own message builds on these, so they must be intact.
    for (key, seq) in &snapshot.own {
        let Some(stored) = bytes(&tx, room, key)? else { return Ok(None) };
        let Some(message) = Message::decode(&stored).ok().and_then(|message| message.for_key(key)) else {
            return Ok(None);
        };
        let is_intact = message.seq() == *seq && message.author() == own;
        if !is_intact {
            return Ok(None);
        }
    }
    let frontier: Option<[u8; KEY_LEN]> =
        tx.prepare_cached("SELECT frontier FROM room WHERE no = ?")?.query_row([room.0], |row| row.get(0))?;
    let interrupted_frontier = frontier.map(|key| Key::from_bytes(&key));
    Ok(Some(LoadedRoom { index, snapshot, interrupted_frontier, mended: None }))
}

/// Returns the bytes of one message.
pub(super) fn bytes(conn: &Connection, room: RoomNo, key: &Key) -> Result<Option<Vec<u8>>, StoreError> {
    let mut statement = conn.prepare_cached("SELECT bytes FROM message WHERE room = ? AND time = ? AND id = ?")?;
    Ok(statement.query_row(params![room.0, key.time.0.cast_signed(), key.id.0], |row| row.get(0)).optional()?)
}

/// Returns the heads: the messages that no other message refers to.
pub(super) fn heads(conn: &Connection, room: RoomNo) -> Result<Vec<Key>, StoreError> {
    collect(conn, "SELECT time, id FROM head WHERE room = ?", [room.0], read_key)
}

/// Returns the claims: who refers to messages that are not held.
pub(super) fn claims(conn: &Connection, room: RoomNo) -> Result<Vec<Claim>, StoreError> {
    collect(conn, "SELECT time, id, author, vouched_seq FROM claim WHERE room = ?", [room.0], |row| {
        // `NO_VOUCHED_SEQ` is negative, and so becomes `None`.
        let vouched_seq = u64::try_from(row.get::<_, i64>(3)?).ok();
        Ok(Claim { key: read_key(row)?, author: AuthorId(row.get(2)?), vouched_seq })
    })
}

/// Whether the room has messages of `own` that are not marked as the node's own. That happens if they arrived
/// while the profile had another key, and this key was restored later.
pub(super) fn misses_own(snapshot: &Snapshot, own: AuthorId) -> bool {
    let held = snapshot.authors.iter().find(|(author, _)| *author == own).map_or(0, |(_, log)| log.count());
    (snapshot.own.len() as u64) < held.min(MAX_OWN_TIPS as u64)
}

/// Marks all messages of this author as the node's own, and no others.
pub(super) fn mark_own(conn: &Connection, room: RoomNo, own: AuthorId) -> Result<(), StoreError> {
    let mark = format!(
        "UPDATE message SET own = ({AUTHOR} = ?2)
        WHERE room = ?1 AND own IS NOT ({AUTHOR} = ?2)"
    );
    conn.execute(&mark, params![room.0, own.0])?;
    Ok(())
}

/// Returns the bytes of those of these messages that are held. Stops before exceeding `max_bytes`, but returns at least
/// one. The keys must descend, and so does the result. Messages whose bytes do not match their key are left out.
fn read(reader: &RoomReader<'_>, keys: &[Key], max_bytes: usize) -> Result<Vec<(Key, Vec<u8>)>, StoreError> {
    let found = read_as(reader, keys, max_bytes, |_, bytes| Some(bytes.to_vec()))?;
    let bytes: Vec<&[u8]> = found.iter().map(|(_, bytes)| &bytes[..]).collect();
    // Decoded together, because hashing many messages at once is cheaper.
    let decoded = Message::decode_each(&bytes);
    let mut sound = Vec::with_capacity(found.len());
    for ((key, bytes), message) in found.into_iter().zip(decoded) {
        if message.is_ok_and(|message| message.for_key(&key).is_some()) {
            sound.push((key, bytes));
        } else {
            reader.suspects.add(reader.room, Some(&key));
        }
    }
    Ok(sound)
}

/// Like [`read`], but returns what `of` makes of the bytes, and skips a message for which it returns `None`. The bytes
/// are not checked.
pub(super) fn read_as<T>(
    reader: &RoomReader<'_>,
    keys: &[Key],
    max_bytes: usize,
    of: impl Fn(&Key, &[u8]) -> Option<T>,
) -> Result<Vec<(Key, T)>, StoreError> {
    let mut statement = reader.conn.prepare_cached(DOWN)?;
    let mut found = Vec::new();
    let mut bytes_left = max_bytes;
    let mut wanted = keys.iter().copied().peekable();
    // Walk down the table alongside the wanted keys, and start a new lookup if the next one is far below.
    'lookup: while let Some(start) = wanted.peek() {
        let mut rows = statement.query(at(reader.room, &MAX_KEY.min(*start)))?;
        let mut steps = 0;
        while let Some(row) = rows.next()? {
            let held = read_key(row)?;
            // Skip the wanted keys above this row: they are not held.
            while wanted.next_if(|key| *key > held).is_some() {}
            match wanted.peek() {
                None => break 'lookup,
                Some(key) if *key == held => {
                    let bytes = row.get_ref(2)?.as_blob().map_err(rusqlite::Error::from)?;
                    if bytes.len() > bytes_left && !found.is_empty() {
                        break 'lookup;
                    }
                    bytes_left = bytes_left.saturating_sub(bytes.len());
                    if let Some(value) = of(&held, bytes) {
                        found.push((held, value));
                    }
                    wanted.next();
                    steps = 0;
                }
                Some(_) if steps == MAX_STEPS => continue 'lookup,
                Some(_) => steps += 1,
            }
        }
        // The end of the room: the remaining keys are not held.
        break;
    }
    Ok(found)
}

/// The query for the messages of a room that meet a condition on their kind and one on their place.
pub(super) fn select(kinds: &str, place: &str) -> String {
    format!("SELECT time, id, bytes, arrived, late FROM message WHERE room = ? AND {kinds} AND {place}")
}

/// Returns a page of the messages that meet a condition on their kind, in the transcript's order.
fn page(
    reader: &RoomReader<'_>,
    kinds: &str,
    page: &Page,
    horizon: Timestamp,
) -> Result<Vec<StoredMessage>, StoreError> {
    let mut messages = Vec::new();
    // Appends to `messages` until that has `count` in all.
    let mut read = |place: &str, key: &Key, count: usize| -> Result<(), StoreError> {
        let mut statement = reader.conn.prepare_cached(&select(kinds, place))?;
        let mut rows = statement.query(at(reader.room, &MAX_KEY.min(*key)))?;
        while messages.len() < count
            && let Some(row) = rows.next()?
        {
            messages.extend(line(reader, row)?);
        }
        Ok(())
    };
    match page {
        // No real message has an id of all ones, so everything is before this key.
        Page::Newest(count) => read(BEFORE, &MAX_KEY, *count)?,
        Page::Before(key, count) => read(BEFORE, key, *count)?,
        Page::After(key, count) => read(AFTER, key, *count)?,
        Page::These(keys) => {
            let distinct: BTreeSet<&Key> = keys.iter().collect();
            for key in distinct {
                read(AT, key, usize::MAX)?;
            }
        }
        Page::Pinned => {
            for key in pinned(reader, horizon, &|_| true)? {
                read(AT, &key, usize::MAX)?;
            }
        }
    }
    messages.sort_by_key(|message| message.key);
    Ok(messages)
}

/// Returns the newest keys that are pinned.
fn pinned(
    reader: &RoomReader<'_>,
    horizon: Timestamp,
    counts: &dyn Fn(&kinds::Annotation<&[u8]>) -> bool,
) -> Result<Vec<Key>, StoreError> {
    let mut keys = Vec::new();
    let mut decided = None;
    let all =
        about::Scan { kind: kinds::PIN, keys: Key::MIN..=MAX_KEY, horizon, max_bytes: EMOJI_BYTES, max_rows: None };
    all.run(reader, |pin| {
        let Some(text) = text_start(pin.text, EMOJI_BYTES) else { return Ok(()) };
        // The pins of a key come newest first, so the first one that counts decides.
        if !counts(&pin) || decided == Some(pin.to) {
            return Ok(());
        }
        decided = Some(pin.to);
        if text == kinds::PINNED && keys.len() < MAX_PINNED {
            keys.push(pin.to);
        }
        Ok(())
    })?;
    Ok(keys)
}

/// Reads a line from a row (time, id, bytes, arrived, late). Returns `None` if the bytes do not match the key,
/// and for the hint that may follow an invitation.
pub(super) fn line(reader: &RoomReader<'_>, row: &Row<'_>) -> Result<Option<StoredMessage>, StoreError> {
    let Some(message) = reader.message(row, 2) else { return Ok(None) };
    if is_update_hint(&message) && is_conversation(reader)? {
        return Ok(None);
    }
    Ok(Some(StoredMessage {
        key: message.key(),
        author: message.author(),
        seq: message.seq(),
        kind: message.kind(),
        arrived_ms: row.get_ref(3)?.as_i64().unwrap_or_default().cast_unsigned(),
        late: row.get_ref(4)?.as_i64() == Ok(1),
        body: message.body().to_vec(),
    }))
}

fn is_conversation(reader: &RoomReader<'_>) -> Result<bool, StoreError> {
    let query = format!("SELECT 1 FROM room WHERE no = ? AND {CONVERSATIONS}");
    Ok(reader.conn.prepare_cached(&query)?.exists([reader.room.0])?)
}

fn topic(reader: &RoomReader<'_>, horizon: Timestamp) -> Result<Option<RoomTopic>, StoreError> {
    let mut statement = reader.conn.prepare_cached(&TOPICS)?;
    let mut rows = statement.query(params![reader.room.0, horizon.min(Timestamp::MAX).0.cast_signed()])?;
    while let Some(row) = rows.next()? {
        let Some(message) = reader.message(row, 2) else { continue };
        if !reader.has_effect(message.author(), message.key(), message.seq()) {
            continue;
        }
        // Skip a topic that is not valid UTF-8.
        if let Ok(text) = String::from_utf8(message.body().to_vec()) {
            return Ok(Some(RoomTopic { key: message.key(), author: message.author(), text }));
        }
    }
    Ok(None)
}

/// Returns the newest names of each author, by author and then in the transcript's order, see [`nicks_of`].
fn nicks(reader: &RoomReader<'_>) -> Result<Vec<StoredNick>, StoreError> {
    let mut named = reader.conn.prepare_cached(&NAMED)?;
    let mut nicks = Vec::new();
    // The previous author's key. The empty blob sorts before all keys.
    let mut last = Vec::new();
    let read = |row: &Row<'_>| Ok(row.get_ref(0)?.as_blob().unwrap_or_default().to_vec());
    while let Some(next) = named.query_row(params![reader.room.0, last], read).optional()? {
        if next <= last {
            // The index is damaged. Once the room is repaired, the rest can be read as well.
            reader.suspects.add(reader.room, None);
            break;
        }
        if let Ok(author) = <[u8; 32]>::try_from(&next[..]).map(AuthorId) {
            let of_author = nicks_of(reader, &author)?.into_iter().rev();
            nicks.extend(of_author.map(|(key, body)| StoredNick { author, key, body }));
        }
        last = next;
    }
    Ok(nicks)
}

/// Returns the newest [`MAX_NAMES`] names of an author, newest first, each with the key of the message that sets it.
pub(super) fn nicks_of(reader: &RoomReader<'_>, author: &AuthorId) -> Result<Vec<(Key, Vec<u8>)>, StoreError> {
    let mut statement = reader.conn.prepare_cached(&NICKS)?;
    let mut rows = statement.query(params![reader.room.0, author.0, MAX_NAMES as i64])?;
    let mut nicks = Vec::new();
    while let Some(row) = rows.next()? {
        if reader.is_sound(row, 3)? {
            nicks.push((read_key(row)?, row.get(2)?));
        }
    }
    Ok(nicks)
}

/// Returns for each key whether its message is held.
#[cfg(test)]
pub(super) fn holds(conn: &Connection, room: RoomNo, keys: &[Key]) -> Result<Vec<bool>, StoreError> {
    let mut statement = conn.prepare_cached("SELECT 1 FROM message WHERE room = ? AND time = ? AND id = ?")?;
    keys.iter()
        .map(|key| Ok(*key <= MAX_KEY && statement.exists(params![room.0, key.time.0.cast_signed(), key.id.0])?))
        .collect()
}
