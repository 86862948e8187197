//! The queries for invitations, moves and cuts.

use std::{collections::BTreeSet, ops::RangeInclusive};

use distchat_crdt::{AuthorId, Message, RoomName, Timestamp, kind};
use rusqlite::params;

use super::{CONVERSATIONS, enqueue, rooms};
use crate::{
    model::kinds::{AuthorTip, CUT},
    store::{
        RoomNo, Store,
        error::StoreError,
        rooms::name_in,
        rows::{RoomReader, collect, read_key},
    },
};

/// How many invitations and vias count in a conversation, of each side, and how many moves and vias in a room: the newest.
const MAX_NEWEST: usize = 64;
/// How many envelopes of a room are deposited again: the first ones after the move.
const MAX_RENEWED: usize = 2048;

/// Returns the first intact messages of a kind above 5. `selection` follows the conditions for room and kind.
fn of_kind(reader: &RoomReader<'_>, kind: u32, selection: &str, at_most: usize) -> Result<Vec<Message>, StoreError> {
    let query = format!(
        "SELECT time, id, bytes FROM message INDEXED BY message_kind WHERE room = ? AND kind > 5 AND kind = {kind} {selection} LIMIT ?"
    );
    let all: Vec<_> = collect(reader.conn, &query, [reader.room.0, at_most as i64], |row| Ok(reader.message(row, 2)))?;
    Ok(all.into_iter().flatten().collect())
}

/// When an author has first and last written their name in a room.
#[derive(Debug)]
pub(crate) struct NickTimes {
    pub(crate) room: RoomName,
    pub(crate) author: AuthorId,
    pub(crate) times: RangeInclusive<Timestamp>,
}

impl Store {
    /// Returns the newest invitations, moves and vias of all rooms.
    pub(crate) async fn account_messages(&self) -> Result<Vec<Message>, StoreError> {
        let suspects = self.shared.suspects.clone();
        self.on_reader(move |conn| {
            let mut found = Vec::new();
            for (kind, condition) in
                [(kind::INVITATION, CONVERSATIONS), (kind::VIA, "name GLOB '*~*'"), (kind::MOVED, "true")]
            {
                let has_any = format!(
                    "SELECT 1 FROM message INDEXED BY message_kind WHERE room = no AND kind > 5 AND kind = {kind}"
                );
                for (room, _) in rooms(conn, &format!("{condition} AND EXISTS ({has_any})"))? {
                    let reader = RoomReader { conn, room, suspects: &suspects, filter: None };
                    for side in ["AND own ORDER BY time DESC", "AND NOT own ORDER BY time DESC"] {
                        found.extend(of_kind(&reader, kind, side, MAX_NEWEST)?);
                    }
                }
            }
            Ok(found)
        })
        .await
    }

    /// Returns when each author has first and last written their name in a private room, or in each.
    pub(crate) async fn named(&self, room: Option<RoomName>) -> Result<Vec<NickTimes>, StoreError> {
        let rooms = if room.is_some() { "name = ?" } else { "? IS NULL AND name GLOB '*~*' AND NOT name GLOB 'dm~*'" };
        let query = format!(
            "SELECT name, substr(bytes, 39, 32), min(time), max(time) FROM room CROSS JOIN message INDEXED BY message_nick
            WHERE {rooms} AND message.room = no AND kind = 1 GROUP BY no, 2"
        );
        self.on_reader(move |conn| {
            let all: Vec<_> = collect(conn, &query, [room.as_ref().map(RoomName::as_str)], |row| {
                let time = |column| row.get(column).ok().map(|time: i64| Timestamp(time.cast_unsigned()));
                let Some(room) = name_in(row, 0) else { return Ok(None) };
                let Ok(author) = row.get(1).map(AuthorId) else { return Ok(None) };
                let Some(first) = time(2) else { return Ok(None) };
                let Some(last) = time(3) else { return Ok(None) };
                Ok(Some(NickTimes { room, author, times: first..=last }))
            })?;
            Ok(all.into_iter().flatten().collect())
        })
        .await
    }

    /// Returns the first messages of cuts in a room.
    pub(crate) async fn cuts(&self, room: &RoomName, at_most: usize) -> Result<Vec<Message>, StoreError> {
        let Some(room) = self.find_room(room).await? else { return Ok(Vec::new()) };
        self.read_room(room, move |reader| of_kind(reader, CUT, "ORDER BY time, id", at_most)).await
    }

    /// Returns the authors who have forked in a room, with the number of their messages.
    pub(crate) async fn forked(&self, room: RoomNo) -> Result<Vec<(AuthorId, u64)>, StoreError> {
        let query = "SELECT author, count FROM author WHERE room = ? AND forked";
        self.on_reader(move |conn| {
            collect(conn, query, [room.0], |row| Ok((AuthorId(row.get(0)?), row.get::<_, i64>(1)?.cast_unsigned())))
        })
        .await
    }

    /// Returns the tips of all authors up to a time. An author who has not forked has one.
    pub(crate) async fn tips(&self, room: RoomNo, until: Timestamp) -> Result<Vec<AuthorTip>, StoreError> {
        let forked: BTreeSet<AuthorId> = self.forked(room).await?.into_iter().map(|(author, _)| author).collect();
        self.read_room(room, move |reader| {
            let mut statement = reader.conn.prepare_cached(
                "SELECT time, id, bytes, substr(bytes, 39, 32) FROM message WHERE room = ? AND time <= ? ORDER BY time DESC, id DESC",
            )?;
            let mut rows = statement.query(params![room.0, until.0.cast_signed()])?;
            let mut tips = Vec::new();
            let mut finished_authors = BTreeSet::new();
            let mut referred = BTreeSet::new();
            while let Some(row) = rows.next()? {
                let Ok(author) = row.get(3).map(AuthorId) else { continue };
                if finished_authors.contains(&author) {
                    continue;
                }
                let message = reader.message(row, 2);
                let key = read_key(row)?;
                let Some(message) = message else { continue };
                if !referred.contains(&(key, author)) {
                    tips.push(AuthorTip { author, key, seq: message.seq() });
                }
                // The rows descend, so references from here upwards are not needed any more.
referred.split_off(&(key, author));
                referred.extend(message.refs().map(|key| (key, author)));
                if !forked.contains(&author) {
                    finished_authors.insert(author);
                }
            }
            Ok(tips)
        })
        .await
    }

    /// Puts a room's moves into its outbox, and those own envelopes since a time whose bodies are wanted.
    pub(crate) async fn renew_move(
        &self,
        room: RoomNo,
        since: Timestamp,
        is_wanted: impl Fn(&[u8]) -> bool + Send + Sync + 'static,
    ) -> Result<(), StoreError> {
        let own = format!("AND own AND time >= {} ORDER BY time", since.0);
        let reading = self.read_room(room, move |reader| {
            let mut messages = of_kind(reader, kind::ENVELOPE, &own, MAX_RENEWED)?;
            messages.retain(|envelope| is_wanted(envelope.body()));
            messages.extend(of_kind(reader, kind::MOVED, "ORDER BY time DESC", MAX_NEWEST)?);
            Ok(messages.iter().map(Message::key).collect::<Vec<_>>())
        });
        let keys = reading.await?;
        self.on_writer(move |conn| {
            let tx = rusqlite::Transaction::new_unchecked(conn, rusqlite::TransactionBehavior::Immediate)?;
            for key in &keys {
                enqueue(&tx, "outbox", (room, *key))?;
            }
            Ok(tx.commit()?)
        })
        .await
    }
}
