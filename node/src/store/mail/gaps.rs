//! What a history says about the times of which a room may lack messages.

use distchat_crdt::Timestamp;

use crate::store::{RoomNo, Store, error::StoreError};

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
}

fn millis(time: i64) -> u64 {
    Timestamp(time.cast_unsigned()).millis()
}
