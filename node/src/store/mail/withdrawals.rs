//! Taking erased texts back from where they were left for others: a relay's mailbox, or envelopes.
//!
//! The table `withdrawal` lists the own messages that were erased here and may still be there. A row is added in the
//! transaction that erases its message.

use std::collections::BTreeSet;

use distchat_crdt::{Key, RoomName, Timestamp, kind};
use rusqlite::{Connection, Transaction, TransactionBehavior, params};

use super::{CONVERSATIONS, MessageLocation, Stage, enqueue, execute_at_each, relay, rooms};
use crate::{
    model::day::{DAY_MS, Day},
    store::{
        RoomNo, Store,
        error::StoreError,
        layout::IN_KIND_INDEX,
        rows::{RoomReader, at, collect, read_key},
    },
};

/// Lists an erased own message, if its room has a mailbox or is a conversation.
pub(in crate::store) fn enqueue_if_sent(conn: &Connection, room: RoomNo, key: Key) -> Result<(), StoreError> {
    let query = format!("SELECT 1 FROM room WHERE no = ? AND {CONVERSATIONS}");
    let is_conversation = conn.prepare_cached(&query)?.exists([room.0])?;
    if is_conversation || relay::has_mailbox(conn, room)? {
        enqueue(conn, "withdrawal", (room, key))?;
    }
    Ok(())
}

/// Lets the undelivered messages of an erased envelope wait for a new one.
pub(in crate::store) fn unseal(conn: &Connection, (carrier, envelope): MessageLocation) -> Result<(), StoreError> {
    let update = "UPDATE outbox SET stage = ?, carrier = NULL, envelope = NULL WHERE carrier = ? AND envelope = ?";
    conn.prepare_cached(update)?.execute(params![Stage::Waiting as u8, carrier.0, envelope.to_bytes()])?;
    Ok(())
}

impl Store {
    /// Returns the erased messages of a room that have yet to be withdrawn, oldest first.
    pub(crate) async fn withdrawals(&self, room: RoomNo) -> Result<Vec<Key>, StoreError> {
        // `mail_state` is cached, so a closed period need not be opened.
        if self.is_period() && !self.mail_state(room).await?.has_withdrawals {
            return Ok(Vec::new());
        }
        let query = "SELECT time, id FROM withdrawal WHERE room = ? ORDER BY time, id";
        self.on_reader(move |conn| collect(conn, query, [room.0], read_key)).await
    }

    pub(crate) async fn mark_withdrawn(&self, room: RoomNo, keys: &[Key]) -> Result<(), StoreError> {
        let places: Vec<MessageLocation> = keys.iter().map(|key| (room, *key)).collect();
        self.on_writer(move |conn| execute_at_each(conn, "DELETE FROM withdrawal", &[], &places)).await
    }

    /// Returns the conversations that have something to withdraw, with their full names.
    pub(crate) async fn withdrawing_conversations(&self) -> Result<Vec<(RoomNo, RoomName)>, StoreError> {
        self.on_reader(|conn| rooms(conn, &format!("no IN (SELECT room FROM withdrawal) AND {CONVERSATIONS}"))).await
    }

    /// Makes the erasure due of each own envelope that has one of a conversation's ascending `erased` messages, and lets its
    /// other messages wait for a new one. `keys_in` opens an envelope. Returns the rooms of these envelopes.
    pub(crate) async fn condemn_envelopes(
        &self,
        conversation: RoomNo,
        erased: Vec<Key>,
        keys_in: impl Fn(&[u8]) -> Vec<Key> + Send + 'static,
    ) -> Result<BTreeSet<RoomName>, StoreError> {
        let Some(oldest) = erased.first() else { return Ok(BTreeSet::new()) };
        // A day is added, since each room dates its messages by the clocks of its own peers.
        let since = Timestamp::from_millis(oldest.time.millis().saturating_sub(DAY_MS));
        let suspects = self.shared.suspects.clone();
        let reading = self.on_reader(move |conn| {
            let query = format!(
                "SELECT time, id, bytes FROM message INDEXED BY message_kind
                WHERE room = ? AND {IN_KIND_INDEX} AND kind = {} AND time >= ? AND own",
                kind::ENVELOPE
            );
            let mut statement = conn.prepare_cached(&query)?;
            let mut found = Vec::new();
            let mut spared = BTreeSet::new();
            for (room, name) in rooms(conn, &format!("NOT {CONVERSATIONS}"))? {
                let reader = RoomReader { conn, room, suspects: &suspects, filter: None };
                let mut rows = statement.query([room.0, since.0.cast_signed()])?;
                while let Some(row) = rows.next()? {
                    let Some(envelope) = reader.message(row, 2) else { continue };
                    let mut keys = keys_in(envelope.body());
                    let count = keys.len();
                    keys.retain(|key| erased.binary_search(key).is_err());
                    if keys.len() < count {
                        found.push(((room, envelope.key()), name.clone()));
                        spared.extend(keys);
                    }
                }
            }
            Ok((found, spared))
        });
        let (found, spared) = reading.await?;
        let (envelopes, carriers): (Vec<MessageLocation>, BTreeSet<RoomName>) = found.into_iter().unzip();
        self.on_writer(move |conn| {
            let tx = Transaction::new_unchecked(conn, TransactionBehavior::Immediate)?;
            for envelope in &envelopes {
                enqueue(&tx, "unerased", *envelope)?;
            }
            // Another device may have sealed these, so they need not be in this outbox yet.
            for key in &spared {
                tx.prepare_cached("REPLACE INTO outbox (room, time, id) VALUES (?, ?, ?)")?
                    .execute(at(conversation, key))?;
            }
            Ok(tx.commit()?)
        })
        .await?;
        Ok(carriers)
    }

    /// Returns the keys of a room's messages of one day.
    pub(crate) async fn keys_of_day(&self, room: RoomNo, day: Day) -> Result<Vec<Key>, StoreError> {
        let query = "SELECT time, id FROM message WHERE room = ? AND time BETWEEN ? AND ?";
        let values = [room.0, day.first().0.cast_signed(), day.last().0.cast_signed()];
        self.on_reader(move |conn| collect(conn, query, values, read_key)).await
    }
}
