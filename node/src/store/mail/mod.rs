//! The durable queues of direct messages.
//!
//! `outbox` lists own messages of conversations until the other author has confirmed them. `unopened` lists the envelopes of
//! others until they were tried, and imported if they are for this node. A row is added in the transaction that stores its
//! message, so none is missed, however late it arrives. For a private room, `outbox` lists what its [`relay`] lacks.

mod gaps;
mod moves;
pub(super) mod relay;
pub(super) mod withdrawals;

use std::ops::RangeInclusive;

use distchat_crdt::{Key, Message, RoomName, kind, sync::MAX_PAGE};
use rusqlite::{Connection, ToSql, params};

use super::{
    RoomNo, Store,
    error::StoreError,
    rooms::name_in,
    rows::{RoomReader, at, collect, read_key},
};
use crate::model::team::added::is_silent;

/// How far an outbox is searched for what the user has written. Adding somebody to a room takes two messages.
const MAX_SEARCHED: usize = 4096;

/// Where a message is stored.
pub(crate) type MessageLocation = (RoomNo, Key);

/// Conditions on the full name of a room, in which a secret follows a `~`.
const ROOMS_WITH_SECRET: &str = "name GLOB '*~*'";
pub(super) const CONVERSATIONS: &str = "name GLOB 'dm~*'";
/// How many envelopes are read at once, if they are short.
const MAX_ENVELOPES_PER_READ: usize = 4096;

/// How far a message in the outbox has come. The column `stage` has these numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Waiting = 0,
    /// It is in an envelope, which may be on this node only.
    Sealed = 1,
    /// Another node has the envelope.
    Carried = 2,
}

/// A message in the outbox.
#[derive(Clone, Debug)]
pub(crate) struct Letter {
    pub(crate) key: Key,
    /// The full name of the room with its envelope, and the envelope's key.
    pub(crate) envelope: Option<(RoomName, Key)>,
}

pub(super) fn enqueue(conn: &Connection, table: &str, (room, key): MessageLocation) -> Result<(), StoreError> {
    let insert = format!("INSERT OR IGNORE INTO {table} (room, time, id) VALUES (?, ?, ?)");
    conn.prepare_cached(&insert)?.execute(at(room, &key))?;
    Ok(())
}

/// Runs `change` on the row of each message, in one transaction. `values` are the parameters of `change`.
fn execute_at_each(
    conn: &Connection,
    change: &str,
    values: &[&dyn ToSql],
    places: &[MessageLocation],
) -> Result<(), StoreError> {
    let tx = rusqlite::Transaction::new_unchecked(conn, rusqlite::TransactionBehavior::Immediate)?;
    let mut statement = tx.prepare_cached(&format!("{change} WHERE room = ? AND time = ? AND id = ?"))?;
    for (room, key) in places {
        statement.execute(&*[values, params![room.0, key.time.0.cast_signed(), key.id.0]].concat())?;
    }
    drop(statement);
    Ok(tx.commit()?)
}

impl Store {
    /// Returns the conversations with messages in the outbox, with their full names.
    pub(crate) async fn outbox_rooms(&self) -> Result<Vec<(RoomNo, RoomName)>, StoreError> {
        self.on_reader(|conn| {
            rooms(conn, &format!("{CONVERSATIONS} AND EXISTS (SELECT 1 FROM outbox WHERE outbox.room = no)"))
        })
        .await
    }

    /// Returns the oldest messages of a conversation at these stages.
    pub(crate) async fn outbox(
        &self,
        room: RoomNo,
        stages: RangeInclusive<Stage>,
        at_most: usize,
    ) -> Result<Vec<Letter>, StoreError> {
        // `mail_state` is cached, so a closed period with an empty outbox need not be opened.
        if self.is_period() && !self.mail_state(room).await?.has_outbox {
            return Ok(Vec::new());
        }
        let from = *stages.start() as u8;
        let to = *stages.end() as u8;
        // To SQLite, a limit of -1 means none.
        let limit = i64::try_from(at_most).unwrap_or(-1);
        self.on_reader(move |conn| {
            let query = "SELECT time, outbox.id, name, envelope FROM outbox LEFT JOIN room ON no = carrier
                WHERE outbox.room = ? AND stage BETWEEN ? AND ? ORDER BY time, outbox.id LIMIT ?";
            collect(conn, query, params![room.0, from, to, limit], |row| {
                let envelope = match (name_in(row, 2), row.get(3)) {
                    (Some(carrier), Ok(bytes)) => Some((carrier, Key::from_bytes(&bytes))),
                    _ => None,
                };
                Ok(Letter { key: read_key(row)?, envelope })
            })
        })
        .await
    }

    /// Whether a conversation's outbox has something that the user has written, and not only invitations to unlisted rooms.
    pub(crate) async fn has_written_letter(&self, room: RoomNo) -> Result<bool, StoreError> {
        let letters = self.outbox(room, Stage::Waiting..=Stage::Carried, MAX_SEARCHED).await?;
        if letters.is_empty() {
            return Ok(false);
        }
        let keys: Vec<Key> = letters.iter().rev().map(|letter| letter.key).collect();
        let mut messages = Vec::new();
        for (_, bytes) in self.read(room, keys, MAX_PAGE).await? {
            messages.extend(Message::decode_all(&bytes).unwrap_or_default());
        }
        // A name goes out with an invitation, too. Alone, it precedes a line that the user is writing.
        let has_only_names = messages.iter().all(|message| message.kind() == kind::NICK);
        Ok(has_only_names || !messages.iter().all(is_silent))
    }

    pub(crate) async fn mark_sealed(
        &self,
        letters: Vec<MessageLocation>,
        (carrier, envelope): MessageLocation,
    ) -> Result<(), StoreError> {
        let change = "UPDATE outbox SET stage = ?, carrier = ?, envelope = ?";
        self.on_writer(move |conn| {
            execute_at_each(conn, change, params![Stage::Sealed as u8, carrier.0, envelope.to_bytes()], &letters)
        })
        .await
    }

    pub(crate) async fn mark_carried(&self, letters: Vec<MessageLocation>) -> Result<(), StoreError> {
        self.on_writer(move |conn| {
            execute_at_each(conn, "UPDATE outbox SET stage = ?", params![Stage::Carried as u8], &letters)
        })
        .await
    }

    pub(crate) async fn mark_delivered(&self, letters: Vec<MessageLocation>) -> Result<(), StoreError> {
        self.on_writer(move |conn| execute_at_each(conn, "DELETE FROM outbox", &[], &letters)).await
    }

    /// Returns the unopened envelopes after a place, at most [`MAX_PAGE`] bytes of them. A damaged one is `None`, and is
    /// queued again when an intact copy arrives.
    pub(crate) async fn unopened(
        &self,
        after: Option<MessageLocation>,
    ) -> Result<Vec<(MessageLocation, Option<Message>)>, StoreError> {
        let suspects = self.shared.suspects.clone();
        let (room, key) = after.unwrap_or((RoomNo(i64::MIN), Key::MIN));
        self.on_reader(move |conn| {
            let mut statement = conn.prepare_cached(
                "SELECT u.time, u.id, bytes, u.room FROM unopened AS u CROSS JOIN message USING (room, time, id)
                WHERE (u.room, u.time, u.id) > (?, ?, ?) ORDER BY u.room, u.time, u.id",
            )?;
            let mut rows = statement.query(at(room, &key))?;
            let mut page = Vec::new();
            let mut bytes = 0;
            while let Some(row) = rows.next()? {
                let room = RoomNo(row.get(3)?);
                let place = (room, read_key(row)?);
                let reader = RoomReader { conn, room, suspects: &suspects, filter: None };
                let envelope = reader.message(row, 2);
                bytes += envelope.as_ref().map_or(0, |envelope| envelope.bytes().len());
                if bytes > MAX_PAGE || page.len() == MAX_ENVELOPES_PER_READ {
                    break;
                }
                page.push((place, envelope));
            }
            Ok(page)
        })
        .await
    }

    pub(crate) async fn mark_opened(&self, envelopes: Vec<MessageLocation>) -> Result<(), StoreError> {
        self.on_writer(move |conn| execute_at_each(conn, "DELETE FROM unopened", &[], &envelopes)).await
    }
}

/// Returns the rooms that meet a condition.
fn rooms(conn: &Connection, condition: &str) -> Result<Vec<(RoomNo, RoomName)>, StoreError> {
    let mut statement = conn.prepare_cached(&format!("SELECT no, name FROM room WHERE {condition}"))?;
    let mut rows = statement.query([])?;
    let mut rooms = Vec::new();
    while let Some(row) = rows.next()? {
        let room = RoomNo(row.get(0)?);
        if let Some(name) = name_in(row, 1) {
            rooms.push((room, name));
        }
    }
    Ok(rooms)
}
