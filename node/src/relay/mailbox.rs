//! The sealed items that a relay keeps, in SQLite.
//!
//! Each item has a *position*, and a node fetches the items after the last position that it has seen.
//!
//! The invariant: a new item comes after every position that a node has seen. Positions follow the clock, so that this also
//! holds for a mailbox that was restored from a backup.

use std::{fs::OpenOptions, path::Path, sync::Arc};

use distchat_crdt::{
    relay::{Lock, Tag, WithdrawalKey},
    sync::List,
};
use rusqlite::{Connection, ErrorCode, params};
use tokio::{
    sync::{Mutex, watch},
    task::spawn_blocking,
};

use super::{Limits, Metrics, RelayError};
use crate::{
    net::relay::wire::{Item, PAGE_BYTES, PAGE_ITEMS, Refusal, Response},
    util::{private, time::now_ms},
};

/// What an item counts for beside its bytes: its row and its entries in the indexes.
const ITEM_OVERHEAD: u64 = 128;
const VERSION: i64 = 2;
const FIRST_VERSION: i64 = 1;
/// SQLite's `user_version` of a database without a schema.
const NEW_DATABASE: i64 = 0;

const SETTINGS: &str = "
PRAGMA auto_vacuum = FULL; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA fullfsync = ON; PRAGMA secure_delete = ON;";
/// - `mailbox` has one row: the mailbox's id, and the number and bytes of all items.
/// - `item` has the items. `position` is a time in microseconds, and `expires` one in seconds, both since 1970.
/// - `usage` has the number and bytes of each tag's items.
///
/// The triggers keep both kinds of totals up to date.
const SCHEMA: &str = "
BEGIN;
CREATE TABLE mailbox AS SELECT random() AS id, 0 AS items, 0 AS bytes;
CREATE TABLE item (position INTEGER PRIMARY KEY, tag BLOB NOT NULL, expires INTEGER NOT NULL, sealed BLOB NOT NULL);
CREATE INDEX item_tag ON item (tag);
CREATE INDEX item_expiry ON item (expires);
CREATE TABLE usage (tag BLOB PRIMARY KEY, items INTEGER NOT NULL, bytes INTEGER NOT NULL) WITHOUT ROWID;
CREATE TRIGGER item_added AFTER INSERT ON item BEGIN
    UPDATE mailbox SET items = items + 1, bytes = bytes + length(NEW.sealed);
    INSERT INTO usage VALUES (NEW.tag, 1, length(NEW.sealed))
        ON CONFLICT (tag) DO UPDATE SET items = items + 1, bytes = bytes + excluded.bytes;
END;
CREATE TRIGGER item_removed AFTER DELETE ON item BEGIN
    UPDATE mailbox SET items = items - 1, bytes = bytes - length(OLD.sealed);
    UPDATE usage SET items = items - 1, bytes = bytes - length(OLD.sealed) WHERE tag = OLD.tag;
    DELETE FROM usage WHERE tag = OLD.tag AND items = 0;
END;
PRAGMA user_version = 1;
COMMIT;";

/// Version 2 adds the lock by which an item can be withdrawn.
const LOCKS: &str = "
BEGIN;
ALTER TABLE item ADD COLUMN lock BLOB;
CREATE INDEX item_lock ON item (lock) WHERE lock IS NOT NULL;
PRAGMA user_version = 2;
COMMIT;";

#[derive(Clone)]
pub(super) struct Mailbox {
    /// Random. A node that sees another id knows that the mailbox was replaced, and that its positions mean nothing there.
    pub(super) id: u64,
    items: Arc<Mutex<Items>>,
}

pub(super) struct Items {
    conn: Connection,
    limits: Limits,
    metrics: watch::Sender<Metrics>,
}

impl Mailbox {
    /// Opens or creates the mailbox, with blocking I/O.
    pub(super) fn open(directory: &Path, limits: Limits, metrics: watch::Sender<Metrics>) -> Result<Self, RelayError> {
        let path = directory.join("mailbox.db");
        // Create the file before SQLite does, so that only this user can read it.
        private::open(OpenOptions::new().write(true).create(true).truncate(false), &path)
            .map_err(|error| RelayError::storage(&path, error))?;
        let failed = |error| RelayError::storage(&path, explain(&error));
        let conn = Connection::open(&path).map_err(failed)?;
        match conn.pragma_query_value(None, "user_version", |row| row.get(0)).map_err(failed)? {
            NEW_DATABASE => conn.execute_batch(&[SETTINGS, SCHEMA, LOCKS].concat()).map_err(failed)?,
            FIRST_VERSION => conn.execute_batch(&[SETTINGS, LOCKS].concat()).map_err(failed)?,
            VERSION => conn.execute_batch(SETTINGS).map_err(failed)?,
            _ => return Err(RelayError::storage(&path, "a newer release has written it")),
        }
        let id: i64 = conn.query_row("SELECT id FROM mailbox", [], |row| row.get(0)).map_err(failed)?;
        let items = Items { conn, limits, metrics };
        items.update_metrics().map_err(failed)?;
        Ok(Self { id: id.cast_unsigned(), items: Arc::new(items.into()) })
    }

    /// Runs `work` on a thread, with the time in milliseconds, after all earlier work.
    pub(super) async fn with<T: Send + 'static>(
        self,
        work: impl FnOnce(&Items, u64) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, String> {
        let items = self.items.lock_owned().await;
        let done = spawn_blocking(move || work(&items, now_ms())).await;
        done.map_err(|error| error.to_string())?.map_err(|error| explain(&error))
    }

    /// Waits until all earlier work is done.
    pub(super) async fn wait_until_idle(&self) {
        drop(self.items.lock().await);
    }
}

fn explain(error: &rusqlite::Error) -> String {
    match error.sqlite_error_code() {
        Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => {
            format!(
                "{error}; delete mailbox.db* while the relay is stopped, and the nodes deposit their messages again"
            )
        }
        _ => error.to_string(),
    }
}

impl Items {
    /// Runs a query for one number. NULL, as from a sum over no rows, counts as 0.
    fn number(&self, query: &str, params: impl rusqlite::Params) -> rusqlite::Result<u64> {
        let number: Option<i64> = self.conn.prepare_cached(query)?.query_row(params, |row| row.get(0))?;
        Ok(number.and_then(|number| number.try_into().ok()).unwrap_or(0))
    }

    fn update_metrics(&self) -> rusqlite::Result<()> {
        let items = self.number("SELECT items FROM mailbox", [])?;
        let bytes = self.number("SELECT bytes FROM mailbox", [])? + items * ITEM_OVERHEAD;
        self.metrics.send_modify(|metrics| {
            metrics.stored_items = items;
            metrics.stored_bytes = bytes;
        });
        Ok(())
    }

    fn next_position(&self, now_ms: u64) -> rusqlite::Result<u64> {
        let last = self.number("SELECT max(position) FROM item", [])?;
        let now_micros = now_ms * 1000;
        Ok(now_micros.max(last + 1))
    }

    /// Stores an item for `keep` seconds, or else for as long as the limits allow. The limits also cap `keep`.
    pub(super) fn deposit(
        &self,
        now_ms: u64,
        tag: Tag,
        keep: Option<u32>,
        lock: Option<Lock>,
        item: &[u8],
    ) -> rusqlite::Result<Response> {
        let cost = item.len() as u64 + ITEM_OVERHEAD;
        if self.metrics.borrow().stored_bytes + cost > self.limits.stored {
            return Ok(Response::Refused(Refusal::Stored));
        }
        let used = self
            .number("SELECT sum(bytes + items * ?) FROM usage WHERE tag = ?", params![ITEM_OVERHEAD as i64, tag.0])?;
        if used + cost > self.limits.stored_per_tag {
            return Ok(Response::Refused(Refusal::StoredPerTag));
        }
        let wanted_secs = u64::from(keep.unwrap_or(u32::MAX));
        let expires = now_ms / 1000 + self.limits.keep.as_secs().min(wanted_secs);
        let position = self.next_position(now_ms)?;
        let row = params![position.cast_signed(), tag.0, expires.cast_signed(), item, lock.map(|lock| lock.0)];
        self.conn.prepare_cached("INSERT INTO item VALUES (?, ?, ?, ?, ?)")?.execute(row)?;
        self.update_metrics()?;
        Ok(Response::Deposited)
    }

    /// Returns a page of a tag's items that come after a position.
    pub(super) fn fetch(&self, now_ms: u64, tag: Tag, after: u64) -> rusqlite::Result<Response> {
        // A position beyond the end is from before the clock was set back. That node gets everything again.
        let mut last = if after < self.next_position(now_ms)? { after } else { 0 };
        let query =
            "SELECT position, sealed FROM item WHERE tag = ? AND position > ? AND expires > ? ORDER BY position";
        let mut statement = self.conn.prepare_cached(query)?;
        let mut rows = statement.query(params![tag.0, last.cast_signed(), (now_ms / 1000).cast_signed()])?;
        let mut items = Vec::new();
        let mut bytes = 0;
        while let Some(row) = rows.next()? {
            let item = Item::cut(row.get_ref(1)?.as_bytes().unwrap_or_default().to_vec());
            bytes += item.len();
            if bytes > PAGE_BYTES || items.len() == PAGE_ITEMS {
                return Ok(Response::Page { items: List::cut(items), last, more: true });
            }
            items.push(item);
            last = row.get::<_, i64>(0)?.cast_unsigned();
        }
        Ok(Response::Page { items: List::cut(items), last, more: false })
    }

    /// Deletes a tag's items that the key opens, up to and including a position.
    pub(super) fn withdraw(&self, tag: Tag, key: WithdrawalKey, through: u64) -> rusqlite::Result<Response> {
        let through = i64::try_from(through).unwrap_or(i64::MAX);
        let delete = "DELETE FROM item INDEXED BY item_lock WHERE lock = ? AND tag = ? AND position <= ?";
        self.delete(delete, params![key.lock().0, tag.0, through])?;
        Ok(Response::Withdrawn)
    }

    pub(super) fn expire(&self, now_ms: u64) -> rusqlite::Result<()> {
        self.delete("DELETE FROM item WHERE expires <= ?", [(now_ms / 1000).cast_signed()])
    }

    fn delete(&self, statement: &str, params: impl rusqlite::Params) -> rusqlite::Result<()> {
        let deleted = self.conn.execute(statement, params)?;
        if deleted > 0 {
            // Otherwise the write-ahead log would keep the deleted items.
            self.conn.execute_batch("PRAGMA wal_checkpoint(TRUNCATE)")?;
        }
        self.update_metrics()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TAG: Tag = Tag([1; 32]);
    const NOW: u64 = 1_800_000_000_000;

    fn with_items(limits: Limits, check: impl FnOnce(&Items)) {
        let directory = tempfile::tempdir().unwrap();
        check(&Mailbox::open(directory.path(), limits, watch::Sender::default()).unwrap().items.try_lock().unwrap());
    }

    /// Returns the first byte of each item, and the last position.
    fn fetch(items: &Items, now_ms: u64, after: u64) -> (Vec<u8>, u64) {
        let Ok(Response::Page { items, last, .. }) = items.fetch(now_ms, TAG, after) else { panic!("no page") };
        (items.iter().map(|item| item[0]).collect(), last)
    }

    #[test]
    fn withdrawal_takes_only_the_fetched_items_with_its_lock() {
        with_items(Limits::default(), |items| {
            let key = WithdrawalKey([1; 32]);
            for (byte, lock) in [(1, Some(key.lock())), (2, None), (3, Some(WithdrawalKey([2; 32]).lock()))] {
                items.deposit(NOW, TAG, None, lock, &[byte]).unwrap();
            }
            let (_, fetched) = fetch(items, NOW, 0);
            items.deposit(NOW, TAG, None, Some(key.lock()), &[4]).unwrap();

            items.withdraw(TAG, WithdrawalKey(key.lock().0), u64::MAX).unwrap();
            items.withdraw(Tag([9; 32]), key, u64::MAX).unwrap();
            assert_eq!(fetch(items, NOW, 0).0, [1, 2, 3, 4]);
            items.withdraw(TAG, key, fetched).unwrap();
            assert_eq!(fetch(items, NOW, 0).0, [2, 3, 4]);
        });
    }

    #[test]
    fn quotas_refuse_until_items_expire() {
        with_items(Limits { stored: 2500, stored_per_tag: 1500, ..Limits::default() }, |items| {
            let deposit = |tag, keep| items.deposit(NOW, Tag([tag; 32]), keep, None, &[tag; 1000]).unwrap();
            assert_eq!(deposit(1, Some(60)), Response::Deposited);
            assert_eq!(deposit(1, None), Response::Refused(Refusal::StoredPerTag));
            assert_eq!(deposit(2, Some(u32::MAX)), Response::Deposited);
            assert_eq!(deposit(3, None), Response::Refused(Refusal::Stored));
            assert_eq!([59_000, 60_000].map(|later| fetch(items, NOW + later, 0).0), [vec![1], vec![]]);
            items.expire(NOW + 60_000).unwrap();
            assert_eq!(deposit(1, None), Response::Deposited);
            items.expire(NOW + 1000 * items.limits.keep.as_secs()).unwrap();
            assert_eq!(*items.metrics.borrow(), Metrics::default());
        });
    }

    #[test]
    fn restored_mailbox_skips_no_new_item() {
        with_items(Limits::default(), |items| {
            for n in 1..=6 {
                items.deposit(NOW, TAG, None, None, &[n; 60_000]).unwrap();
            }
            let (first, after) = fetch(items, NOW, 0);
            let (second, after) = fetch(items, NOW, after);
            assert_eq!((first, second), (vec![1, 2, 3, 4], vec![5, 6]));
            for now_ms in [NOW + 1000, NOW - 1000] {
                items.conn.execute("DELETE FROM item", []).unwrap();
                items.deposit(now_ms, TAG, None, None, &[7]).unwrap();
                assert_eq!(fetch(items, now_ms, after).0, [7]);
            }
        });
    }
}
