//! Reading the manifests of shared files.

use distchat_crdt::{Key, Timestamp, file::ContentId};
use rusqlite::{OptionalExtension, params};

use super::{
    RoomNo, Store,
    error::StoreError,
    query::MAX_KEY,
    revisions,
    rows::{RoomReader, at, read_key},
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
        self.read_room(room, move |reader| read(reader, &selection, horizon)).await
    }
}

fn read(reader: &RoomReader<'_>, selection: &Selection, horizon: Timestamp) -> Result<Vec<StoredFile>, StoreError> {
    let collect = |keys: &mut dyn Iterator<Item = rusqlite::Result<Key>>, mut left: usize| {
        let mut found = Vec::new();
        while left > 0
            && let Some(key) = keys.next()
        {
            let stored = one(reader, key?, horizon)?;
            left -= usize::from(stored.as_ref().is_some_and(|stored| !stored.is_deleted));
            found.extend(stored);
        }
        Ok(found)
    };
    match selection {
        Selection::Keys(keys) => collect(&mut keys.iter().copied().map(Ok), usize::MAX),
        Selection::Before(key, count) => {
            let before = at(reader.room, &key.map_or(MAX_KEY, |key| key.min(MAX_KEY)));
            collect(&mut reader.conn.prepare_cached(BEFORE)?.query_map(before, read_key)?, *count)
        }
        Selection::Content(content) => {
            let mut statement = reader.conn.prepare_cached(WITH_CONTENT)?;
            collect(&mut statement.query_map(params![reader.room.0, content.to_bytes()], read_key)?, usize::MAX)
        }
    }
}

/// Returns the file with this key, without regard to its revisions.
pub(super) fn as_shared(reader: &RoomReader<'_>, key: Key) -> Result<Option<SharedFile>, StoreError> {
    let message = reader.conn.prepare_cached(ONE)?.query_row(at(reader.room, &key), |row| Ok(reader.message(row, 2)));
    Ok(message.optional()?.flatten().as_ref().and_then(SharedFile::of))
}

fn one(reader: &RoomReader<'_>, key: Key, horizon: Timestamp) -> Result<Option<StoredFile>, StoreError> {
    let Some(mut file) = as_shared(reader, key)? else { return Ok(None) };
    let revision = revisions::read(reader, &[key].into(), horizon)?.remove(&key);
    let is_deleted = revision.as_ref().is_some_and(|revision| revision.deleted);
    file.caption = revision.map_or(file.caption, |revision| revision.text);
    Ok(Some(StoredFile { file, is_deleted }))
}
