//! What a history says about the times of which a room may lack messages.

use std::collections::BTreeMap;

use distchat_crdt::{AuthorId, Timestamp};

use crate::store::{RoomNo, Store, error::StoreError, layout::AUTHOR, rows::collect};

/// How many of a room's newest messages are searched for each author's last one.
const MAX_SEARCHED: usize = 4096;

impl Store {
    /// Returns the time of a room's oldest message, in milliseconds since 1970.
    pub(crate) async fn first_written_ms(&self, room: RoomNo) -> Result<Option<u64>, StoreError> {
        self.on_reader(move |conn| {
            let query = "SELECT min(time) FROM message WHERE room = ?";
            let time: Option<i64> = conn.query_row(query, [room.0], |row| row.get(0))?;
            Ok(time.map(millis))
        })
        .await
    }

    /// Returns when each of the recent authors has last written up to now, in milliseconds since 1970.
    pub(crate) async fn last_written_ms(
        &self,
        room: RoomNo,
        now_ms: u64,
    ) -> Result<BTreeMap<AuthorId, u64>, StoreError> {
        let now = Timestamp::from_millis(now_ms).0.cast_signed();
        let query = format!(
            "SELECT writer, max(time) FROM (
                SELECT {AUTHOR} AS writer, time FROM message WHERE room = ? AND time <= ?
                ORDER BY time DESC LIMIT {MAX_SEARCHED}
            ) GROUP BY writer"
        );
        self.on_reader(move |conn| {
            collect(conn, &query, [room.0, now], |row| Ok((AuthorId(row.get(0)?), millis(row.get(1)?))))
        })
        .await
    }
}

fn millis(time: i64) -> u64 {
    Timestamp(time.cast_unsigned()).millis()
}
