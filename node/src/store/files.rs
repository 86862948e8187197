//! Reading the manifests of shared files.

use std::sync::LazyLock;

use distchat_crdt::{Key, Timestamp, file::ContentId, kind::FILE};
use rusqlite::{OptionalExtension, params};

use super::{
    RoomNo, Store,
    error::StoreError,
    layout::{CONTENT_ID, IN_KIND_INDEX},
    query::MAX_KEY,
    revisions,
    rows::{RoomReader, at, read_key},
};
use crate::model::file::SharedFile;

static BEFORE: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT time, id FROM message INDEXED BY message_kind
    WHERE room = ? AND {IN_KIND_INDEX} AND kind = {FILE} AND (time, id) < (?, ?) ORDER BY time DESC, id DESC"
    )
});
static WITH_CONTENT: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT time, id FROM message INDEXED BY message_kind
    WHERE room = ? AND {IN_KIND_INDEX} AND kind = {FILE} AND {CONTENT_ID} = ? ORDER BY time DESC, id DESC"
    )
});
static OWN_SINCE: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT time, id FROM message INDEXED BY message_kind
    WHERE room = ? AND {IN_KIND_INDEX} AND kind = {FILE} AND time >= ? AND own"
    )
});
static AT_KEY: LazyLock<String> = LazyLock::new(|| {
    format!("SELECT time, id, bytes FROM message WHERE room = ? AND time = ? AND id = ? AND kind = {FILE}")
});

/// Which files to read.
#[derive(Clone, Debug)]
pub(crate) enum Selection {
    /// The newest ones, or those before a key, until this many are found that are not deleted.
    Before(Option<Key>, usize),
    Keys(Vec<Key>),
    /// All with this content, the newest first.
    Content(ContentId),
    /// The user's own from this time on, in any order.
    OwnSince(Timestamp),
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
    match selection {
        Selection::Keys(keys) => read_each(reader, keys.iter().copied().map(Ok), usize::MAX, horizon),
        Selection::Before(key, count) => {
            let before = at(reader.room, &key.map_or(MAX_KEY, |key| key.min(MAX_KEY)));
            let mut statement = reader.conn.prepare_cached(&BEFORE)?;
            let keys = statement.query_map(before, read_key)?;
            read_each(reader, keys, *count, horizon)
        }
        Selection::OwnSince(time) => {
            let mut statement = reader.conn.prepare_cached(&OWN_SINCE)?;
            let keys = statement.query_map(params![reader.room.0, time.0.cast_signed()], read_key)?;
            read_each(reader, keys, usize::MAX, horizon)
        }
        Selection::Content(content) => {
            let mut statement = reader.conn.prepare_cached(&WITH_CONTENT)?;
            let keys = statement.query_map(params![reader.room.0, content.to_bytes()], read_key)?;
            read_each(reader, keys, usize::MAX, horizon)
        }
    }
}

/// Reads the files with these keys, until `left` of them are found that are not deleted.
fn read_each(
    reader: &RoomReader<'_>,
    mut keys: impl Iterator<Item = rusqlite::Result<Key>>,
    mut left: usize,
    horizon: Timestamp,
) -> Result<Vec<StoredFile>, StoreError> {
    let mut found = Vec::new();
    while left > 0
        && let Some(key) = keys.next()
    {
        let Some(stored) = read_file(reader, key?, horizon)? else { continue };
        if !stored.is_deleted {
            left -= 1;
        }
        found.push(stored);
    }
    Ok(found)
}

/// Returns the file with this key, without regard to its revisions.
pub(super) fn as_shared(reader: &RoomReader<'_>, key: Key) -> Result<Option<SharedFile>, StoreError> {
    let message =
        reader.conn.prepare_cached(&AT_KEY)?.query_row(at(reader.room, &key), |row| Ok(reader.message(row, 2)));
    Ok(message.optional()?.flatten().as_ref().and_then(SharedFile::of))
}

fn read_file(reader: &RoomReader<'_>, key: Key, horizon: Timestamp) -> Result<Option<StoredFile>, StoreError> {
    let Some(mut file) = as_shared(reader, key)? else { return Ok(None) };
    let revision = revisions::read(reader, &[key].into(), horizon)?.remove(&key);
    let is_deleted = revision.as_ref().is_some_and(|revision| revision.deleted);
    if let Some(revision) = revision {
        file.caption = revision.text;
    }
    Ok(Some(StoredFile { file, is_deleted }))
}
