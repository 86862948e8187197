//! The queries for invitations, moves, cuts, and *vias*: the messages that name a room's relay.

use std::{collections::BTreeSet, ops::RangeInclusive};

use distchat_crdt::{
    AuthorId, Key, Message, RoomName, Timestamp,
    kind::{self, NICK},
    private::Invitation,
};
use rusqlite::params;

use super::{CONVERSATIONS, ROOMS_WITH_SECRET, enqueue, rooms};
use crate::{
    model::kinds::{AuthorTip, CUT, TITLE},
    store::{
        RoomNo, Store,
        error::StoreError,
        layout::{AUTHOR, IN_KIND_INDEX},
        rooms::name_in,
        rows::{RoomReader, collect, read_key},
    },
};

/// How many of a room's newest invitations, moves or vias are read. The user's own have this limit to themselves, so
/// that others cannot push them out.
const MAX_NEWEST: usize = 64;
/// Among how many invitations those to unlisted rooms are looked for. One colleague may have added the user to all of them.
const MAX_INVITATIONS: usize = 400;
/// How many envelopes of a room are sent to the relay again: the first ones after the move.
const MAX_RENEWED: usize = 2048;

/// Returns the first intact messages of a kind in the index `message_kind`.
/// `selection` follows the conditions for room and kind.
fn of_kind(reader: &RoomReader<'_>, kind: u32, selection: &str, at_most: usize) -> Result<Vec<Message>, StoreError> {
    let query = format!(
        "SELECT time, id, bytes FROM message INDEXED BY message_kind WHERE room = ? AND {IN_KIND_INDEX} AND kind = {kind} {selection} LIMIT ?"
    );
    let all: Vec<_> = collect(reader.conn, &query, [reader.room.0, at_most as i64], |row| Ok(reader.message(row, 2)))?;
    Ok(all.into_iter().flatten().collect())
}

/// Returns [`MAX_NEWEST`] messages of a kind. Invitations to unlisted rooms come in addition.
fn newest(reader: &RoomReader<'_>, kind: u32, selection: &str) -> Result<Vec<Message>, StoreError> {
    if kind != kind::INVITATION {
        return of_kind(reader, kind, selection, MAX_NEWEST);
    }
    let all = of_kind(reader, kind, selection, MAX_INVITATIONS)?;
    let (unlisted, mut found): (Vec<Message>, Vec<Message>) =
        all.into_iter().partition(|message| Invitation::read_unlisted(message.body()).is_some());
    found.truncate(MAX_NEWEST);
    found.extend(unlisted);
    Ok(found)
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
            let all_rooms = "true";
            let kinds = [(kind::INVITATION, CONVERSATIONS), (kind::VIA, ROOMS_WITH_SECRET), (kind::MOVED, all_rooms)];
            for (kind, condition) in kinds {
                let has_any = format!(
                    "SELECT 1 FROM message INDEXED BY message_kind WHERE room = no AND {IN_KIND_INDEX} AND kind = {kind}"
                );
                for (room, _) in rooms(conn, &format!("{condition} AND EXISTS ({has_any})"))? {
                    let reader = RoomReader { conn, room, suspects: &suspects, filter: None };
                    for own_or_others in ["AND own ORDER BY time DESC", "AND NOT own ORDER BY time DESC"] {
                        found.extend(newest(&reader, kind, own_or_others)?);
                    }
                }
            }
            Ok(found)
        })
        .await
    }

    /// Returns when each author has first and last written their name in this room, or with `None` in each private room.
    pub(crate) async fn named(&self, room: Option<RoomName>) -> Result<Vec<NickTimes>, StoreError> {
        let rooms = match room {
            Some(_) => "name = ?".to_owned(),
            // `? IS NULL` is true, and uses up the parameter.
            None => format!("? IS NULL AND {ROOMS_WITH_SECRET} AND NOT {CONVERSATIONS}"),
        };
        // Grouped by room and author, which is the second column.
        let query = format!(
            "SELECT name, {AUTHOR}, min(time), max(time) FROM room CROSS JOIN message INDEXED BY message_nick
            WHERE {rooms} AND message.room = no AND kind = {NICK} GROUP BY no, 2"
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
            let mut statement = reader.conn.prepare_cached(&format!(
                "SELECT time, id, bytes, {AUTHOR} FROM message WHERE room = ? AND time <= ? ORDER BY time DESC, id DESC"
            ))?;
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

    /// Returns the messages that say what a team's room is today, however old they are: its title, its topic and its moves.
    pub(crate) async fn settings(&self, room: RoomNo, horizon: Timestamp) -> Result<Vec<Key>, StoreError> {
        let topic = self.topic(room, horizon).await?;
        let topic_key = topic.map(|topic| topic.key);
        let newest_first = format!("AND time <= {} ORDER BY time DESC, id DESC", horizon.0);
        self.read_room(room, move |reader| {
            let counts = |message: &&Message| reader.has_effect(message.author(), message.key(), message.seq());
            let titles = of_kind(reader, TITLE, &newest_first, MAX_NEWEST)?;
            let moves = of_kind(reader, kind::MOVED, &newest_first, MAX_NEWEST)?;
            let mut keys: Vec<Key> = moves.iter().map(Message::key).collect();
            keys.extend(titles.iter().find(counts).map(Message::key));
            keys.extend(topic_key);
            Ok(keys)
        })
        .await
    }

    /// Queues a move for the relay again. Puts into the outbox the room's moves, and each own envelope since a time whose
    /// body passes `is_wanted`.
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
