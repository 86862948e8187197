//! Reading the manifests of shared files.

use distchat_crdt::{Key, Timestamp, file::ContentId};
use rusqlite::{Connection, OptionalExtension, params};

use super::{
    RoomNo, Store,
    error::StoreError,
    query::{MAX_KEY, read_key, whole},
    repair::suspects::SuspectRooms,
    revisions,
};
use crate::model::file::SharedFile;

const BEFORE: &str = "SELECT time, id FROM message INDEXED BY message_kind
    WHERE room = ? AND kind > 5 AND kind = 10 AND (time, id) < (?, ?) ORDER BY time DESC, id DESC";
const WITH_CONTENT: &str = "SELECT time, id FROM message INDEXED BY message_kind
    WHERE room = ? AND kind > 5 AND kind = 10 AND substr(bytes, body_at + 1, 40) = ? ORDER BY time DESC, id DESC";
const ONE: &str = "SELECT time, id, bytes FROM message WHERE room = ? AND time = ? AND id = ? AND kind = 10";

/// Which files to read.
#[derive(Clone, Debug)]
pub(crate) enum Selection {
    /// The newest ones, or those before a key, until so many are found that are not deleted.
    Before(Option<Key>, usize),
    Keys(Vec<Key>),
    /// All with this content, the newest first.
    Content(ContentId),
}

#[derive(Clone, Debug)]
pub(crate) struct StoredFile {
    pub(crate) file: SharedFile,
    pub(crate) is_deleted: bool,
}

impl Store {
    pub(crate) async fn files(
        &self,
        room: RoomNo,
        selection: Selection,
        horizon: Timestamp,
    ) -> Result<Vec<StoredFile>, StoreError> {
        let suspects = self.suspects();
        self.on_reader(move |conn| read(conn, room, &selection, horizon, &suspects)).await
    }
}

fn read(
    conn: &Connection,
    room: RoomNo,
    selection: &Selection,
    horizon: Timestamp,
    suspects: &SuspectRooms,
) -> Result<Vec<StoredFile>, StoreError> {
    let collect = |keys: &mut dyn Iterator<Item = rusqlite::Result<Key>>, mut left: usize| {
        let mut found = Vec::new();
        while left > 0
            && let Some(key) = keys.next()
        {
            let stored = one(conn, room, key?, horizon, suspects)?;
            left -= usize::from(stored.as_ref().is_some_and(|stored| !stored.is_deleted));
            found.extend(stored);
        }
        Ok(found)
    };
    match selection {
        Selection::Keys(keys) => collect(&mut keys.iter().copied().map(Ok), usize::MAX),
        Selection::Before(key, count) => {
            let (Key { time, id }, mut statement) =
                (key.map_or(MAX_KEY, |key| key.min(MAX_KEY)), conn.prepare_cached(BEFORE)?);
            collect(&mut statement.query_map(params![room.0, time.0.cast_signed(), id.0], read_key)?, *count)
        }
        Selection::Content(content) => {
            let mut statement = conn.prepare_cached(WITH_CONTENT)?;
            collect(&mut statement.query_map(params![room.0, content.to_bytes()], read_key)?, usize::MAX)
        }
    }
}

fn one(
    conn: &Connection,
    room: RoomNo,
    key: Key,
    horizon: Timestamp,
    suspects: &SuspectRooms,
) -> Result<Option<StoredFile>, StoreError> {
    let place = params![room.0, key.time.0.cast_signed(), key.id.0];
    let message = conn.prepare_cached(ONE)?.query_row(place, |row| Ok(whole(row, 2, room, suspects))).optional()?;
    let Some(mut file) = message.flatten().and_then(|(_, message)| SharedFile::of(&message)) else { return Ok(None) };
    let revision = revisions::read(conn, room, &[key].into(), horizon, suspects)?.remove(&key);
    let is_deleted = revision.as_ref().is_some_and(|revision| revision.deleted);
    file.caption = revision.map_or(file.caption, |revision| revision.text);
    Ok(Some(StoredFile { file, is_deleted }))
}
