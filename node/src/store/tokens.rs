//! The tokens of the latest posts, by which a repeated post is recognised. A token is stored in its message's transaction.
//! If a post has several messages, its token is stored with the last one.

use std::collections::HashSet;

use distchat_crdt::{Key, Message};
use rusqlite::{Connection, OptionalExtension, params};

use super::{
    RoomNo, Store,
    error::StoreError,
    rows::{RoomReader, at, read_key},
};
use crate::model::post::{MAX_TOKENS, PostToken};

pub(super) fn add(conn: &Connection, room: RoomNo, tokens: &[(PostToken, Key)]) -> Result<(), StoreError> {
    if tokens.is_empty() {
        return Ok(());
    }
    let mut insert = conn.prepare_cached("INSERT INTO post_token VALUES (?, ?, ?, ?)")?;
    for (token, key) in tokens {
        insert.execute(params![room.0, token.0, key.time.0.cast_signed(), key.id.0])?;
    }
    let last_expired_rowid = conn.last_insert_rowid() - MAX_TOKENS as i64;
    conn.prepare_cached("DELETE FROM post_token WHERE rowid <= ?")?.execute([last_expired_rowid])?;
    Ok(())
}

impl Store {
    /// Returns a room's tokens, with those of all commits that were submitted before.
    pub(crate) async fn tokens(&self, room: RoomNo) -> Result<HashSet<PostToken>, StoreError> {
        self.after_commits(move |conn| {
            let mut statement = conn.prepare_cached("SELECT token FROM post_token WHERE room = ?")?;
            let tokens = statement.query_map([room.0], |row| Ok(row.get(0).ok().map(PostToken)))?;
            Ok(tokens.filter_map(Result::transpose).collect::<Result<_, _>>()?)
        })
        .await
    }

    /// Returns the `count` messages that were posted with a token, once all commits that were submitted before are done.
    pub(crate) async fn posted_with(
        &self,
        room: RoomNo,
        token: PostToken,
        count: usize,
    ) -> Result<Vec<Message>, StoreError> {
        let suspects = self.shared.suspects.clone();
        self.after_commits(move |conn| {
            let reader = RoomReader { conn, room, suspects: &suspects, filter: None };
            let last = "SELECT time, id FROM post_token WHERE room = ? AND token = ?";
            let mut next = conn.query_row(last, params![room.0, token.0], read_key).optional()?;
            let mut read =
                conn.prepare_cached("SELECT time, id, bytes FROM message WHERE room = ? AND time = ? AND id = ?")?;
            let mut messages = Vec::new();
            while messages.len() < count
                && let Some(key) = next
            {
                let found = read.query_row(at(room, &key), |row| Ok(reader.message(row, 2))).optional()?;
                let Some(message) = found.flatten() else { break };
                next = message.prev();
                messages.push(message);
            }
            messages.reverse();
            Ok(messages)
        })
        .await
    }
}
