//! The tokens of the latest posts, by which a repeated post is recognised. A token is stored in its message's transaction.

use std::collections::HashSet;

use distchat_crdt::{Key, Message};
use rusqlite::{Connection, OptionalExtension, params};

use super::{RoomNo, Store, error::StoreError, rows::RoomReader};
use crate::model::post::{MAX_TOKENS, PostToken};

pub(super) fn add(conn: &Connection, room: RoomNo, tokens: &[(PostToken, Key)]) -> Result<(), StoreError> {
    if tokens.is_empty() {
        return Ok(());
    }
    let mut insert = conn.prepare_cached("INSERT INTO post_token VALUES (?, ?, ?, ?)")?;
    for (token, key) in tokens {
        insert.execute(params![room.0, token.0, key.time.0.cast_signed(), key.id.0])?;
    }
    let expired = conn.last_insert_rowid() - MAX_TOKENS as i64;
    conn.prepare_cached("DELETE FROM post_token WHERE rowid <= ?")?.execute([expired])?;
    Ok(())
}

impl Store {
    /// Returns a room's tokens, with those of all commits that were submitted before.
    pub(crate) async fn tokens(&self, room: RoomNo) -> Result<HashSet<PostToken>, StoreError> {
        self.on_writer(move |conn| {
            let mut statement = conn.prepare_cached("SELECT token FROM post_token WHERE room = ?")?;
            let tokens = statement.query_map([room.0], |row| Ok(row.get(0).ok().map(PostToken)))?;
            Ok(tokens.filter_map(Result::transpose).collect::<Result<_, _>>()?)
        })
        .await
    }

    /// Returns the message that was posted with a token, once all commits that were submitted before are done.
    pub(crate) async fn posted_with(&self, room: RoomNo, token: PostToken) -> Result<Option<Message>, StoreError> {
        let suspects = self.0.suspects.clone();
        self.on_writer(move |conn| {
            let query = "SELECT time, id, bytes FROM post_token CROSS JOIN message USING (room, time, id)
                WHERE room = ? AND token = ?";
            let reader = RoomReader { conn, room, suspects: &suspects };
            Ok(conn.query_row(query, params![room.0, token.0], |row| Ok(reader.message(row, 2))).optional()?.flatten())
        })
        .await
    }
}
