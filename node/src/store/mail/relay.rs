//! How far a room has come with a relay's mailbox. To *deposit* a message is to put it there.
//!
//! The invariant: once a room has a row in `mailbox`, each own message of the last 30 days is in that mailbox or in `outbox`.
//! Both tables are in the history, so after a restore, a repair or `forget` they never skip messages that it lacks.

use distchat_crdt::{
    Key, Timestamp,
    kind::{self, NICK},
};
use rusqlite::{Connection, OptionalExtension, Transaction, TransactionBehavior, params};

use super::{MessageLocation, enqueue};
use crate::{
    model::{
        day::{DAY_MS, Day},
        kinds::ADDED,
    },
    store::{
        RoomNo, Store,
        error::StoreError,
        layout::IN_KIND_INDEX,
        rows::{at, collect, read_key},
    },
    util::time::now_ms,
};

const RECENT_MS: u64 = 30 * DAY_MS;

/// Returns the time from which a message counts as recent. Older messages are not deposited.
pub(in crate::store) fn recent_since() -> Timestamp {
    Timestamp::from_millis(now_ms().saturating_sub(RECENT_MS))
}

pub(in crate::store) fn has_mailbox(conn: &Connection, room: RoomNo) -> Result<bool, StoreError> {
    Ok(conn.prepare_cached("SELECT 1 FROM mailbox WHERE room = ?")?.exists([room.0])?)
}

/// Puts the user's *added* messages into the outbox.
fn renew_own_additions(conn: &Connection, room: RoomNo) -> Result<(), StoreError> {
    let enqueue = format!(
        "INSERT OR IGNORE INTO outbox (room, time, id) SELECT room, time, id FROM message INDEXED BY message_kind
        WHERE room = ? AND {IN_KIND_INDEX} AND kind = ? AND own"
    );
    conn.execute(&enqueue, params![room.0, ADDED])?;
    Ok(())
}

/// Selects the own messages that belong into a mailbox: those since a time, and all names and *added* messages.
fn own_mail(since: Timestamp) -> String {
    let since = since.0.cast_signed();
    format!(
        "message INDEXED BY message_own WHERE room = ? AND own = 1 AND (time >= {since} OR kind IN ({NICK}, {ADDED}))"
    )
}

/// A room's mailbox, and whether anything waits for it. Every exchange with a relay needs this, so periods cache it.
#[derive(Clone, Copy)]
pub(super) struct MailState {
    mailbox: Option<MailboxRow>,
    pub(super) has_outbox: bool,
    pub(super) has_withdrawals: bool,
}

/// A room's row in the table `mailbox`.
#[derive(Clone, Copy)]
struct MailboxRow {
    /// Tells this mailbox from any that the room has had before.
    id: i64,
    /// The position after which to fetch next.
    position: i64,
    /// When the own nick was last deposited.
    nick_ms: i64,
}

impl MailboxRow {
    fn read(row: &rusqlite::Row<'_>) -> rusqlite::Result<Self> {
        Ok(Self { id: row.get(0)?, position: row.get(1)?, nick_ms: row.get(2)? })
    }
}

impl Store {
    pub(super) async fn mail_state(&self, room: RoomNo) -> Result<MailState, StoreError> {
        self.cached(move |conn| {
            let mut mailbox = conn.prepare_cached("SELECT id, position, nick_ms FROM mailbox WHERE room = ?")?;
            let mailbox = mailbox.query_row([room.0], MailboxRow::read).optional()?;
            Ok(MailState {
                mailbox,
                has_outbox: conn.prepare_cached("SELECT 1 FROM outbox WHERE room = ?")?.exists([room.0])?,
                has_withdrawals: conn.prepare_cached("SELECT 1 FROM withdrawal WHERE room = ?")?.exists([room.0])?,
            })
        })
        .await
    }

    /// Returns the position after which to fetch from the mailbox with this id. `None` if the room has another one, or none.
    pub(crate) async fn cursor(&self, room: RoomNo, mailbox: u64) -> Result<Option<u64>, StoreError> {
        match self.mail_state(room).await?.mailbox {
            Some(row) if row.id.cast_unsigned() == mailbox => Ok(Some(row.position.cast_unsigned())),
            _ => Ok(None),
        }
    }

    /// Returns the id of a room's mailbox, and the time of the last [renewal](Self::renew_nick) there. The last exchange
    /// was at most a day later.
    pub(crate) async fn last_renewal(&self, room: RoomNo) -> Result<Option<(u64, u64)>, StoreError> {
        let mailbox = self.mail_state(room).await?.mailbox;
        Ok(mailbox.map(|row| (row.id.cast_unsigned(), row.nick_ms.cast_unsigned())))
    }

    /// Makes this mailbox the room's, and puts the recent own messages and all own names into the outbox.
    pub(crate) async fn begin_mailbox(&self, room: RoomNo, mailbox: u64) -> Result<(), StoreError> {
        self.on_writer(move |conn| {
            let tx = Transaction::new_unchecked(conn, TransactionBehavior::Immediate)?;
            // The columns are `room`, `id`, `position` and `nick_ms`. Nothing is inserted if the room is gone.
            let begin = "INSERT OR REPLACE INTO mailbox SELECT no, ?, 0, ? FROM room WHERE no = ?";
            tx.execute(begin, [mailbox.cast_signed(), now_ms().cast_signed(), room.0])?;
            let recent = own_mail(recent_since());
            tx.execute(
                &format!("INSERT OR IGNORE INTO outbox (room, time, id) SELECT room, time, id FROM {recent}"),
                [room.0],
            )?;
            Ok(tx.commit()?)
        })
        .await
    }

    /// Returns the own messages of a day that a mailbox may have, if it keeps items for `keep_ms`. The newest comes first.
    pub(crate) async fn own_mail_of_day(&self, room: RoomNo, day: Day, keep_ms: u64) -> Result<Vec<Key>, StoreError> {
        let kept = own_mail(Timestamp::from_millis(recent_since().millis().saturating_sub(keep_ms)));
        let query = format!("SELECT time, id FROM {kept} AND time BETWEEN ? AND ? ORDER BY time DESC, id DESC");
        let values = [room.0, day.first().0.cast_signed(), day.last().0.cast_signed()];
        self.on_reader(move |conn| collect(conn, &query, values, read_key)).await
    }

    /// Forgets the mailbox of a private room, and what waits for it.
    pub(crate) async fn end_mailbox(&self, room: RoomNo) -> Result<(), StoreError> {
        if self.mail_state(room).await?.mailbox.is_none() {
            return Ok(());
        }
        self.on_writer(move |conn| {
            let tx = Transaction::new_unchecked(conn, TransactionBehavior::Immediate)?;
            tx.execute("DELETE FROM mailbox WHERE room = ?", [room.0])?;
            tx.execute("DELETE FROM outbox WHERE room = ?", [room.0])?;
            tx.execute("DELETE FROM withdrawal WHERE room = ?", [room.0])?;
            Ok(tx.commit()?)
        })
        .await
    }

    /// Puts the newest own nick into the outbox once a day, so that it does not expire at the relay before the lines
    /// under that name do. An unlisted room's members go with it. Returns whether that was due.
    pub(crate) async fn renew_nick(&self, room: RoomNo) -> Result<bool, StoreError> {
        let now = now_ms().cast_signed();
        let mailbox = self.mail_state(room).await?.mailbox;
        let is_due = mailbox.is_some_and(|row| row.nick_ms.abs_diff(now) > DAY_MS);
        if !is_due {
            return Ok(false);
        }
        self.on_writer(move |conn| {
            let enqueue = "INSERT OR IGNORE INTO outbox (room, time, id) SELECT room, time, id FROM message
                INDEXED BY message_own WHERE room = ? AND own = 1 AND kind = ? ORDER BY time DESC LIMIT 1";
            conn.execute(enqueue, params![room.0, kind::NICK])?;
            renew_own_additions(conn, room)?;
            Ok(conn.execute("UPDATE mailbox SET nick_ms = ? WHERE room = ?", [now, room.0])? > 0)
        })
        .await
    }

    /// Puts messages of any author into the outbox, if their room has a mailbox.
    pub(crate) async fn deposit_again(&self, room: RoomNo, keys: Vec<Key>) -> Result<(), StoreError> {
        self.on_writer(move |conn| {
            if !has_mailbox(conn, room)? {
                return Ok(());
            }
            let tx = Transaction::new_unchecked(conn, TransactionBehavior::Immediate)?;
            for &key in &keys {
                enqueue(&tx, "outbox", (room, key))?;
            }
            Ok(tx.commit()?)
        })
        .await
    }

    pub(crate) async fn advance_cursor(&self, room: RoomNo, position: u64) -> Result<(), StoreError> {
        let advance = "UPDATE mailbox SET position = ? WHERE room = ?";
        self.on_writer(move |conn| Ok(conn.execute(advance, [position.cast_signed(), room.0]).map(drop)?)).await
    }

    /// Whether a mailbox has taken all recent own messages of a room, and none that is erased.
    pub(crate) async fn is_all_deposited(&self, room: RoomNo) -> Result<bool, StoreError> {
        let state = self.mail_state(room).await?;
        Ok(state.mailbox.is_some() && !state.has_outbox && !state.has_withdrawals)
    }

    /// Whether a mailbox has taken each of these own messages: the room has one, and the message is recent and not in the
    /// outbox. That also holds for a key that the room does not have.
    pub(crate) async fn are_deposited(&self, room: RoomNo, keys: Vec<Key>) -> Result<Vec<bool>, StoreError> {
        self.on_reader(move |conn| {
            let has_mailbox = has_mailbox(conn, room)?;
            let recent = recent_since();
            let mut in_outbox = conn.prepare_cached("SELECT 1 FROM outbox WHERE room = ? AND time = ? AND id = ?")?;
            keys.iter().map(|key| Ok(has_mailbox && key.time >= recent && !in_outbox.exists(at(room, key))?)).collect()
        })
        .await
    }

    pub(crate) async fn mark_deposited(&self, room: RoomNo, keys: &[Key]) -> Result<(), StoreError> {
        self.mark_delivered(keys.iter().map(|key| (room, *key)).collect::<Vec<MessageLocation>>()).await
    }
}
