//! Repairing a room with damaged rows.
//!
//! The messages are the only source of truth. They are judged by the room's own rules, as if a peer had sent them.
//! Those that fail are set aside, and all derived data is rewritten from the rest. The room is then as if it had never
//! held the messages that were set aside, and anti-entropy fetches them again from peers that have them. Judging takes
//! as long as merging all of the room's messages. It runs on a reader: the room is closed meanwhile, and other rooms do
//! not notice.
//!
//! A message that passes in a row with wrong columns is kept, and the columns are corrected. This includes the row's key:
//! what counts is the key that follows from the message. Before rows can be changed, the indexes must be sound (see
//! [`indexes`](super::indexes)).

use std::sync::Arc;

use distchat_crdt::{AuthorId, KEY_LEN, Key, Message, MessageId, RoomName, Verifier, Zip215};
use rusqlite::{Connection, params};

use super::audit::{Walk, all_keys};
use crate::store::{
    RoomNo, authors,
    checksums::{self, Checksums, RowChange},
    erasures,
    error::StoreError,
    keys,
    query::{self, BAD_COLUMN, mark_own},
    rows::{NO_VOUCHED_SEQ, at},
    size,
};
use crate::util::time::now_ms;

/// How many of the messages that were set aside are named.
const MAX_NAMED: usize = 3;

/// What was wrong in a room, and has been repaired.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Mended {
    /// How many messages were damaged, and set aside.
    pub(crate) aside: u64,
    /// The first few of them.
    pub(crate) named: Vec<MessageId>,
    /// Whether columns or derived data were wrong. Not set if the room merely had never been judged.
    pub(crate) differed: bool,
}

/// The result of judging a room's messages.
pub(crate) struct JudgedRoom {
    walk: Walk,
    stored_sums: Option<Checksums>,
}

/// Judges all of a room's messages.
///
/// # Errors
/// If the database itself is damaged: the messages cannot be read to the end, or some that it lists cannot be found.
pub(crate) fn judge(conn: &Connection, room: RoomNo, own: AuthorId) -> Result<JudgedRoom, StoreError> {
    let tx = conn.unchecked_transaction()?;
    let name: String = tx.query_row("SELECT name FROM room WHERE no = ?", [room.0], |row| row.get(0))?;
    let name = RoomName::parse(&name).map_err(|_| StoreError::row("a room has an invalid name"))?;
    let verifier: Arc<dyn Verifier> = Arc::new(Zip215::new(rand::random()));
    let mut walk = Walk::begin(&tx, room, name, own, verifier)?;
    while walk.judge_page(&tx)? {}
    if let Some(error) = walk.broken.take() {
        return Err(error);
    }

    let stored_sums = checksums::read(&tx, room).or_else(StoreError::none_if_bad_row)?;
    let mut read = Checksums::default();
    walk.each_read(|key| read.message(key));
    // If the checksums match, no message is missing. Otherwise compare with the list of keys. The checksums come first,
    // because a damaged list may have keys that never existed.
    if !stored_sums.is_some_and(|stored_sums| stored_sums.same_messages(&read)) {
        let listed = keys::load(&tx, room).or_else(StoreError::none_if_bad_row)?;
        let lost = listed.iter().flat_map(|(index, _)| all_keys(index)).filter(|key| !walk.has_read(key)).count();
        if lost > 0 {
            return Err(StoreError::damaged(format!("{lost} messages of room `{}` are missing", walk.name)));
        }
    }
    Ok(JudgedRoom { walk, stored_sums })
}

/// Sets aside the messages that failed, and rewrites the data derived from the rest. The indexes must be sound.
pub(crate) fn rewrite(
    conn: &Connection,
    room: RoomNo,
    own: AuthorId,
    judged: &JudgedRoom,
) -> Result<Mended, StoreError> {
    let JudgedRoom { walk, stored_sums } = judged;
    let tx = conn.unchecked_transaction()?;
    let mut mended = Mended::default();
    let now_seconds = (now_ms() / 1000).cast_signed();
    let aside = "INSERT INTO set_aside SELECT room, time, id, bytes, ?, ? FROM message
        WHERE room = ? AND time IS ? AND id IS ?";
    let delete = "DELETE FROM message WHERE room = ? AND time IS ? AND id IS ?";
    for (key, why) in &walk.bad {
        let time = key.time.0.cast_signed();
        let id = key.id.0;
        if *why == BAD_COLUMN {
            correct(&tx, room, key)?;
            mended.differed = true;
        } else {
            tx.execute(aside, params![why, now_seconds, room.0, time, id])?;
            tx.execute(delete, params![room.0, time, id])?;
            mended.aside += 1;
            if mended.named.len() < MAX_NAMED {
                mended.named.push(key.id);
            }
        }
    }
    for (time, id) in &walk.unreadable_rows {
        tx.execute(aside, params!["row", now_seconds, room.0, time, id])?;
        tx.execute(delete, params![room.0, time, id])?;
        mended.aside += 1;
    }
    for erasure in walk.erasures.values() {
        erasures::restore(&tx, room, erasure)?;
    }
    mark_own(&tx, room, own)?;

    let sums = derive(&tx, room, walk)?;
    mended.differed |= stored_sums.as_ref().is_some_and(|stored_sums| *stored_sums != sums);
    // A frontier that is no key is damaged, and is discarded.
    tx.execute(
        "UPDATE room SET frontier = NULL WHERE no = ? AND frontier IS NOT NULL
            AND NOT (typeof(frontier) = 'blob' AND length(frontier) = ?)",
        [room.0, KEY_LEN as i64],
    )?;
    tx.commit()?;
    Ok(mended)
}

/// Corrects the columns of the row with this key from the message in it. If there is another row with the same
/// message, one of them remains.
fn correct(conn: &Connection, room: RoomNo, row: &Key) -> Result<(), StoreError> {
    let time = row.time.0.cast_signed();
    let id = row.id.0;
    let message = query::bytes(conn, room, row)?.and_then(|bytes| Message::decode(&bytes).ok());
    let message = message.ok_or_else(|| StoreError::damaged("a message that was read cannot be found again"))?;
    let message = message.clone().for_key(row).unwrap_or(message);
    let key = message.key();
    let seq = message.seq().cast_signed();
    let body_at = message.body_at() as i64;
    conn.execute(
        "UPDATE OR REPLACE message SET time = ?, id = ?, kind = ?, seq = ?, body_at = ?,
            arrived = iif(typeof(arrived) = 'integer', arrived, 0), late = late IS 1
        WHERE room = ? AND time = ? AND id = ?",
        params![key.time.0.cast_signed(), key.id.0, message.kind(), seq, body_at, room.0, time, id],
    )?;
    Ok(())
}

/// Rewrites the data derived from the accepted messages, and returns its checksums.
fn derive(conn: &Connection, room: RoomNo, walk: &Walk) -> Result<Checksums, StoreError> {
    for table in ["head", "claim", "author", "author_page"] {
        conn.execute(&format!("DELETE FROM {table} WHERE room = ?"), [room.0])?;
    }
    let mut sums = keys::rebuild(conn, room)?;
    let mut insert = conn.prepare_cached("INSERT INTO head VALUES (?, ?, ?)")?;
    for key in walk.room.heads() {
        insert.execute(at(room, key))?;
        sums.head(RowChange::Added, key);
    }
    let mut insert = conn.prepare_cached("INSERT INTO claim VALUES (?, ?, ?, ?, ?)")?;
    for claim in walk.room.holes() {
        let vouched_seq = claim.vouched_seq.map_or(NO_VOUCHED_SEQ, u64::cast_signed);
        let time = claim.key.time.0.cast_signed();
        let id = claim.key.id.0;
        insert.execute(params![room.0, time, id, claim.author.0, vouched_seq])?;
        sums.claim(RowChange::Added, &claim);
    }
    for (author, log) in walk.room.authors() {
        authors::write(conn, room, author, log, &[], &mut sums)?;
    }
    checksums::write(conn, room, sums)?;
    size::forget(conn, room)?;
    Ok(sums)
}
