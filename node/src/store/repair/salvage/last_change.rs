//! Keeping the messages of a last change that is in doubt.
//!
//! SQLite drops the transaction at the end of the log if one of its checksums is wrong, and the next one overwrites it.
//! If it was complete once, its messages were acknowledged. So those that are still intact are added to the history.
//!
//! The invariant: they are on disk in a file of their own before SQLite opens the history, and the file is removed once
//! the history has them. So however a start ends, no message is lost. Adding one twice changes nothing.
//!
//! The transaction may also be one that was rolled back, because the disk failed, and its messages were refused. Adding
//! those of other authors does no harm. An own message is added only if the user has written nothing since, because the
//! two would form a fork.
//!
//! The file has the messages one after the other, as they are encoded.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    io,
    path::{Path, PathBuf},
};

use distchat_crdt::{AuthorId, Key, Message};
use rusqlite::{Connection, OptionalExtension, params};

use super::{
    Importer, RoomNo,
    carve::{Carved, carve_log},
    read_note,
};
use crate::{
    store::{error::StoreError, query, rows::read_tip, schema},
    util::durable,
};

/// Where the messages are saved.
pub(super) fn file(path: &Path) -> PathBuf {
    path.with_extension("kept")
}

/// Saves the messages in the log's pages after the first `sound` ones.
pub(super) fn keep(path: &Path, log: &Path, sound: u64) -> io::Result<()> {
    // An earlier start may have been interrupted after it saved some.
    let mut kept: BTreeMap<Key, Message> = read(path).into_iter().map(|message| (message.key(), message)).collect();
    carve_log(path, log, sound, &mut |found| {
        if let Carved::Message { message, .. } = found {
            kept.insert(message.key(), *message);
        }
        Ok::<(), io::Error>(())
    })?;
    if kept.is_empty() {
        return Ok(());
    }
    let bytes: Vec<u8> = kept.values().flat_map(|message| message.bytes().iter().copied()).collect();
    durable::write(&file(path), &bytes)
}

/// Adds the saved messages to the history. Their rooms are judged when they are next opened.
pub(super) fn restore(path: &Path, own: AuthorId) -> Result<(), StoreError> {
    let kept = read(path);
    if kept.is_empty() {
        return Ok(());
    }
    let conn = schema::open_writer(Some(path))?;
    let mut importer = Importer::new(&conn, own);
    let mut newest_own_by_room = BTreeMap::new();
    for message in kept {
        let room = importer.room(message.room())?;
        if message.author() == own {
            let newest = match newest_own_by_room.entry(room) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => entry.insert(newest_own(&conn, room, own)?),
            };
            let is_held_or_overtaken = newest.is_some_and(|(key, seq)| message.key() <= key || message.seq() <= seq);
            if is_held_or_overtaken {
                continue;
            }
        }
        importer.take(message, None)?;
    }
    importer.flush()?;
    conn.close().map_err(|(_, error)| error)?;
    Ok(durable::remove(&file(path))?)
}

/// Returns the key and the sequence number of the newest own message.
fn newest_own(conn: &Connection, room: RoomNo, own: AuthorId) -> Result<Option<(Key, u64)>, StoreError> {
    let limit = 1;
    Ok(conn.query_row(&query::OWN, params![room.0, own.0, limit], read_tip).optional()?)
}

fn read(path: &Path) -> Vec<Message> {
    let file = file(path);
    let warn =
        |error: &io::Error| tracing::warn!(?file, %error, "messages of the history's last change cannot be read");
    let Ok(Some(bytes)) = read_note(&file).inspect_err(warn) else { return Vec::new() };
    let mut rest = &bytes[..];
    let mut messages = Vec::new();
    while let Ok((message, after)) = Message::decode_first(rest) {
        messages.push(message);
        rest = after;
    }
    messages
}
