//! *Judging* a room's stored messages: merging them, newest first, into an empty room, as if a peer had sent them.

use std::{collections::BTreeMap, sync::Arc};

use distchat_crdt::{AuthorId, Key, Message, Room, RoomId, RoomName, Timestamp, Verifier, sync::MAX_PAGE};
use rusqlite::{Connection, Row, params, types::Value};

use crate::{
    model::verify::{Fault, MAX_PROBLEMS, Problem, RoomReport, Verified},
    store::{RoomNo, error::StoreError, query::BAD_COLUMN, rows::read_key},
};

/// How many rows are judged at once at most.
const ROWS_PER_PAGE: usize = 4096;

/// All messages below a key, descending.
pub(in crate::store) const DOWN: &str = "SELECT time, id, bytes, kind, seq, body_at, arrived, late FROM message
    WHERE room = ? AND (time, id) < (?, ?) ORDER BY time DESC, id DESC";

/// A room that is being judged.
pub(in crate::store) struct Walk {
    pub(super) no: RoomNo,
    pub(in crate::store) name: RoomName,
    /// The room that merges the messages, as if a peer had sent them.
    pub(in crate::store) room: Room,
    /// How many messages there are, and how many have been judged.
    total: u64,
    done: u64,
    /// The last row's time and id, from which to continue downwards. In a damaged database they may have any type.
    below: (Value, Value),
    ended: bool,
    /// Messages with a readable key in which something is wrong, and the code of the fault.
    pub(in crate::store) bad: BTreeMap<Key, &'static str>,
    /// The time and id of rows whose key or bytes cannot be read.
    pub(in crate::store) unreadable_rows: Vec<(Value, Value)>,
    /// Why the messages could not be read to the end.
    pub(in crate::store) broken: Option<StoreError>,
    /// The valid erasures that were found, in their own rows or in those of their stand-ins.
    pub(in crate::store) erasures: BTreeMap<Key, Message>,
    /// How many rows in `bad` have valid messages, and only a wrong column.
    with_wrong_column: u64,
    problems: Vec<Problem>,
    /// How many more problems there were than are listed.
    untold: u64,
}

/// A message and its columns, as stored.
pub(in crate::store) struct StoredRow {
    pub(in crate::store) key: Key,
    pub(in crate::store) bytes: Vec<u8>,
    columns: [(&'static str, Option<i64>); 5],
}

impl Walk {
    pub(in crate::store) fn begin(
        conn: &Connection,
        no: RoomNo,
        name: RoomName,
        own: AuthorId,
        verifier: Arc<dyn Verifier>,
    ) -> Result<Self, StoreError> {
        let total = conn.query_row("SELECT count(*) FROM message WHERE room = ?", [no.0], |row| row.get::<_, i64>(0));
        Ok(Self {
            no,
            room: Room::new(RoomId::of(&name), own, verifier),
            name,
            // If the database is damaged, the messages may not be countable, but some may be readable.
            total: total.unwrap_or_default().cast_unsigned(),
            done: 0,
            // Above all rows: SQLite sorts text and blobs after numbers.
            below: (Value::Blob(Vec::new()), Value::Blob(Vec::new())),
            ended: false,
            bad: BTreeMap::new(),
            unreadable_rows: Vec::new(),
            broken: None,
            erasures: BTreeMap::new(),
            with_wrong_column: 0,
            problems: Vec::new(),
            untold: 0,
        })
    }

    pub(super) fn report(&mut self, at: Option<Key>, fault: Fault) {
        if self.problems.len() < MAX_PROBLEMS {
            self.problems.push(Problem { at, fault });
        } else {
            self.untold += 1;
        }
    }

    pub(super) fn progress(&self) -> Verified {
        Verified::Progress { room: self.name.clone(), done: self.done, of: self.total.max(self.done) }
    }

    /// Judges more messages. Returns false if there are none left.
    pub(in crate::store) fn judge_page(&mut self, conn: &Connection) -> Result<bool, StoreError> {
        if self.ended {
            return Ok(false);
        }
        let page = self.read(conn)?;
        self.judge(&page);
        Ok(!self.ended || !page.is_empty())
    }

    fn read(&mut self, conn: &Connection) -> Result<Vec<StoredRow>, StoreError> {
        let mut statement = conn.prepare_cached(DOWN)?;
        let (time, id) = &self.below;
        let mut rows = statement.query(params![self.no.0, time, id])?;
        let mut page = Vec::new();
        let mut bytes = 0;
        let mut read = 0;
        while read < ROWS_PER_PAGE && bytes < MAX_PAGE {
            let row = match rows.next() {
                Ok(Some(row)) => row,
                Ok(None) => {
                    self.ended = true;
                    break;
                }
                Err(error) => {
                    self.ended = true;
                    self.report(None, Fault::Database(error.to_string()));
                    self.broken = Some(error.into());
                    break;
                }
            };
            let at: (Value, Value) = (row.get(0)?, row.get(1)?);
            // In a damaged database the rows may be out of order. Stop, or the walk could go in circles. Nor could SQLite
            // find all of these rows again.
            let is_out_of_order = match (&at, &self.below) {
                ((Value::Integer(time), Value::Blob(id)), (Value::Integer(below), Value::Blob(below_id))) => {
                    (time, id) >= (below, below_id)
                }
                ((Value::Integer(time), _), (Value::Integer(below), _)) => time > below,
                _ => false,
            };
            if is_out_of_order {
                self.ended = true;
                let fault = "its rows are out of order";
                self.report(None, Fault::Database(fault.to_owned()));
                self.broken = Some(StoreError::damaged(fault));
                break;
            }
            self.below = at;
            self.done += 1;
            read += 1;
            match StoredRow::read(row) {
                Ok(stored_row) => {
                    bytes += stored_row.bytes.len();
                    page.push(stored_row);
                }
                Err(error) => {
                    self.unreadable_rows.push(self.below.clone());
                    self.report(None, Fault::Row(error.to_string()));
                }
            }
        }
        Ok(page)
    }

    fn judge(&mut self, page: &[StoredRow]) {
        let bytes: Vec<&[u8]> = page.iter().map(|stored_row| &stored_row.bytes[..]).collect();
        let mut candidates = Vec::with_capacity(page.len());
        let mut rows = Vec::with_capacity(page.len());
        for (stored_row, decoded) in page.iter().zip(Message::decode_each(&bytes)) {
            match decoded {
                Err(error) => self.fault(stored_row.key, Fault::Malformed(error.to_string())),
                Ok(message) if message.room() != self.room.id() => self.fault(stored_row.key, Fault::OtherRoom),
                Ok(message) => {
                    rows.push((stored_row.key, message.key(), stored_row.wrong_column(&message)));
                    candidates.push(message);
                }
            }
        }
        // If the row's key is not that of its message, one of the two was changed. The merge tells which: it refuses a
        // changed message, whose signature is wrong, and for which nobody vouches.
        let merge = self.room.merge(candidates);
        let all_authentic = merge.unauthentic == 0;
        let erasures = merge.commit.messages.into_iter().filter(|message| message.stand_in().is_some());
        self.erasures.extend(erasures.map(|erasure| (erasure.key(), erasure)));
        for (row_key, key, wrong_column) in rows {
            let is_refused = !all_authentic && !self.room.index().contains(&key);
            let fault = if is_refused {
                if row_key == key { Fault::Unauthentic } else { Fault::Changed }
            } else if let Some(column) = wrong_column {
                self.with_wrong_column += 1;
                Fault::Column(column)
            } else {
                continue;
            };
            self.fault(row_key, fault);
        }
    }

    fn fault(&mut self, key: Key, fault: Fault) {
        self.bad.insert(key, fault.code());
        self.report(Some(key), fault);
    }

    /// Whether a row with this key was read.
    pub(in crate::store) fn has_read(&self, key: &Key) -> bool {
        self.room.index().contains(key) || self.bad.contains_key(key)
    }

    /// Visits the keys of all messages that were read. A row with a wrong key counts by the key of its message.
    pub(in crate::store) fn each_read(&self, mut take: impl FnMut(&Key)) {
        self.room.index().descend(&Key::MIN, &Key::last_of(Timestamp(u64::MAX)), &mut |key| {
            take(&key);
            true
        });
        let refused = self.bad.iter().filter(|(key, why)| **why != BAD_COLUMN && !self.room.index().contains(key));
        for (key, _) in refused {
            take(key);
        }
    }

    /// Compares the stored derived data, and returns the report. All messages must have been judged.
    pub(super) fn finish(mut self, conn: &Connection) -> Result<RoomReport, StoreError> {
        if self.total > self.done {
            self.report(None, Fault::Unread(self.total - self.done));
        }
        if let Err(error) = self.compare(conn) {
            self.report(None, Fault::Row(error.to_string()));
        }
        Ok(RoomReport {
            room: self.name,
            messages: self.total.max(self.done),
            fine: self.room.index().len() - self.with_wrong_column,
            fingerprint: self.room.fingerprint(),
            problems: self.problems,
            untold: self.untold,
        })
    }
}

impl StoredRow {
    pub(in crate::store) fn read(row: &Row<'_>) -> rusqlite::Result<Self> {
        let column = |at: usize| row.get_ref(at).ok().and_then(|value| value.as_i64().ok());
        Ok(Self {
            key: read_key(row)?,
            // A text or a number in their place is judged like any other bytes that are no message.
            bytes: row.get_ref(2)?.as_blob().unwrap_or_default().to_vec(),
            columns: [
                ("kind", column(3)),
                ("seq", column(4)),
                ("body_at", column(5)),
                ("arrived", column(6)),
                ("late", column(7)),
            ],
        })
    }

    /// Returns the first column that is missing, or that does not match the message's bytes.
    pub(in crate::store) fn wrong_column(&self, message: &Message) -> Option<&'static str> {
        let Some(message) = message.clone().for_key(&self.key) else {
            return Some(if self.key.time == message.time() { "id" } else { "time" });
        };
        let matches_message = |name, value: i64| match name {
            "kind" => value == i64::from(message.kind()),
            "seq" => value == message.seq().cast_signed(),
            "body_at" => usize::try_from(value) == Ok(message.body_at()),
            "late" => matches!(value, 0 | 1),
            // Any number is a valid time of arrival.
            _ => true,
        };
        for (name, value) in self.columns {
            let is_right = value.is_some_and(|value| matches_message(name, value));
            if !is_right {
                return Some(name);
            }
        }
        None
    }
}
