//! Replacing a history that cannot be used, because it is damaged, was written under another key, or has taken the
//! place of one that was open (see [`rescue`]).
//!
//! The old history is moved aside, never deleted, under a name that says why and when. A new one takes its place, with
//! all messages that can still be read from the old one and that pass the rooms' own rules. The rest comes back from
//! peers. The new history is complete before the old one is moved, so a crash leaves either the old one, unchanged, or
//! both; see [`exchange`].
//!
//! A history of a newer program, a directory in its place, or a file that may not be read is refused and left as it is.
//!
//! If only the last change to the history is in doubt, the history stays in use: see [`last_change`].

mod carve;
pub(super) mod creation;
mod diagnose;
mod exchange;
mod last_change;
pub(crate) mod log;
pub(crate) mod reports;
pub(super) mod rescue;

use std::{
    collections::BTreeSet,
    fs::{self, File, OpenOptions},
    io::{self, Write},
    path::{Path, PathBuf},
    time::Duration,
};

use distchat_crdt::{AuthorId, Key, Message, RoomId, RoomName};
use rusqlite::{Connection, OptionalExtension, params};

use super::{check::check, mend};
use crate::{
    store::{RoomNo, Store, apply::Row, error::StoreError, keys, mail, query, rows::collect, schema},
    util::{durable, private, sorted_map::SortedMap, time::now_ms},
};
use carve::{Carved, carve};

/// How many bytes of messages are inserted into the new history at once.
const BATCH_BYTES: usize = 16 << 20;

/// Why a history is replaced.
enum Reason {
    Damaged(String),
    /// It was written under the key of this author.
    OtherOwner(AuthorId),
    /// Its files were replaced while a node had them open. That node has saved this copy of its own.
    Displaced(PathBuf),
}

/// Opens the history of this author, or creates it. Also returns the reports for the user on how it was found. They are
/// kept, and returned again by later starts, until [`Store::clear_reports`] is called. Blocks.
pub(crate) fn open(path: &Path, own: AuthorId) -> Result<(Store, Vec<String>), StoreError> {
    prepare(path, own)?;
    Ok((Store::open(Some(path))?, reports::read(path)))
}

/// Creates, migrates or replaces the history, so that it is this author's and has the newest schema. Blocks.
pub(in crate::store) fn prepare(path: &Path, own: AuthorId) -> Result<(), StoreError> {
    let failed = |error: io::Error| StoreError::io(path, &error);
    exchange::finish(path).map_err(failed)?;
    let replace = |why: Reason| {
        salvage(path, own, &why).map_err(|error| {
            // Remove the unfinished history, which may have filled the disk. If that fails, the next attempt removes it.
            let _ = exchange::clear(path);
            error.at(Some(path))
        })?;
        exchange::finish(path).map_err(failed)
    };
    // This must come before SQLite opens the history, because SQLite would apply a log that may belong to another file.
    for copy in rescue::all(path, own).map_err(failed)? {
        replace(Reason::Displaced(copy.clone()))?;
        durable::remove(&copy).map_err(failed)?;
    }
    if let Some(why) = diagnose::reason(path, own).map_err(|error| error.at(Some(path)))? {
        replace(why)?;
    }
    match last_change::restore(path, own).map_err(|error| error.at(Some(path))) {
        Err(error) if error.is_damage() => {
            // Once a later start has replaced the history, it adds the messages.
            tracing::warn!(%error, "messages of the last change cannot be added to the history yet");
            note_damage(path, &error);
        }
        restored => restored?,
    }
    Ok(())
}

/// Whether there are messages beside the history that the next start puts into it.
pub(super) fn is_pending(path: &Path) -> io::Result<bool> {
    Ok(exchange::salvaged(path).exists() || last_change::file(path).exists() || !rescue::in_profile(path)?.is_empty())
}

/// Removes the reports on how the history was found, after they were delivered.
pub(crate) fn clear_reports(path: &Path) {
    if let Err(error) = reports::clear(path) {
        tracing::warn!(%error, "notices about the history could not be cleared: the next start shows them again");
    }
}

/// Records that a history looked damaged while in use, so that the next start checks all of it.
pub(crate) fn note_damage(path: &Path, error: &StoreError) {
    if let StoreError::Damaged { detail, .. } = error {
        let mut options = OpenOptions::new();
        let noted = private::open(options.write(true).create(true).truncate(true), &damage_note(path))
            .and_then(|mut file| file.write_all(detail.as_bytes()));
        if let Err(error) = noted {
            tracing::warn!(%error, "cannot record that the history is damaged");
        }
    }
}

fn damage_note(path: &Path) -> PathBuf {
    path.with_extension("damaged")
}

/// Appends a suffix to the path, as SQLite does for the files that belong to a database.
pub(in crate::store) fn beside(path: &Path, what: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(what);
    name.into()
}

/// Returns a file's length; 0 if it does not exist.
fn length(path: &Path) -> io::Result<u64> {
    match fs::metadata(path) {
        Err(error) if is_absent(&error) => Ok(0),
        metadata => Ok(metadata?.len()),
    }
}

/// Returns a small file's content, or `None` if it does not exist. It is tried twice, because a disk may fail just once.
fn read_note(path: &Path) -> io::Result<Option<Vec<u8>>> {
    match fs::read(path).or_else(|_| fs::read(path)) {
        Err(error) if is_absent(&error) => Ok(None),
        read => read.map(Some),
    }
}

pub(super) fn is_absent(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
}

/// Makes a new history from what can be read of this one, which is moved aside next.
fn salvage(path: &Path, own: AuthorId, why: &Reason) -> Result<(), StoreError> {
    let failed = |error: io::Error| StoreError::io(path, &error);
    // If only the log is left, an empty file stands in for the history.
    schema::create_private(path).map_err(failed)?;
    let part = exchange::begin(path).map_err(failed)?;
    let mut sources = vec![path];
    if let Reason::Displaced(copy) = why {
        // A sound copy is taken whole, since it also has what cannot be derived from messages, such as the outbox.
        if rescue::owner(copy) == Some(own) && check(copy, Duration::MAX) == Ok(true) {
            fs::copy(copy, &part).map_err(failed)?;
        } else {
            sources.push(copy);
        }
    }
    let recovered = recover(&sources, &part, own)?;
    let word = match why {
        Reason::Damaged(_) => "damaged".to_owned(),
        Reason::OtherOwner(author) => format!("of-{}", author.short()),
        Reason::Displaced(_) => "replaced".to_owned(),
    };
    exchange::decide(path, &word, |aside| report(path, aside, why, &recovered)).map_err(failed)
}

/// Returns the report for the user.
fn report(path: &Path, aside: &Path, why: &Reason, recovered: &Recovered) -> String {
    let path = path.display();
    let aside = aside.display();
    let what = match why {
        Reason::Damaged(detail) => format!("the history {path} was damaged ({detail})"),
        Reason::OtherOwner(author) => format!("the history {path} was written with another key, {}", author.short()),
        Reason::Displaced(_) => {
            return format!(
                "the history {path} was replaced, deleted or moved while distchat had it open: the copy that distchat \
                 saved is back in its place, with the messages of the file that was there, which was moved to \
                 {aside}; missing messages are fetched from computers that have them; keep sync tools away from the \
                 profile"
            );
        }
    };
    let mut report =
        format!("{what}: it was moved to {aside}, and {} messages were recovered from it", recovered.messages);
    if recovered.damaged > 0 {
        report += &format!("; {} damaged ones could not be recovered", recovered.damaged);
    }
    if recovered.unnamed > 0 {
        report += &format!("; {} rooms lost their names, and come back when you join them by name", recovered.unnamed);
    }
    report + "; missing messages are fetched from computers that have them"
}

/// What was taken over from the old history.
#[derive(Default)]
struct Recovered {
    messages: u64,
    damaged: u64,
    unnamed: u64,
}

/// Fills a new history with the messages found in the files of old ones. When this returns, it is on disk.
fn recover(sources: &[&Path], new: &Path, own: AuthorId) -> Result<Recovered, StoreError> {
    let conn = schema::open_writer(Some(new))?;
    // The new history does not count before it is complete. So only the end waits for the disk, not each of the rooms.
    conn.pragma_update(None, "synchronous", "OFF")?;
    conn.execute("INSERT INTO owner SELECT ? WHERE NOT EXISTS (SELECT 1 FROM owner)", [own.0])?;
    let mut importer = Importer::new(&conn, own);
    let mut recovered = Recovered::default();
    for path in sources {
        carve(path, &beside(path, "-wal"), &mut |found| {
            match found {
                Carved::Message { message, row } => importer.take(*message, row)?,
                Carved::Room(name) => {
                    query::room(&conn, &name)?;
                }
                Carved::Damaged => recovered.damaged += 1,
            }
            Ok::<(), StoreError>(())
        })?;
    }
    importer.flush()?;
    // Adding the rooms has recorded that they were joined just now. The time 0 says that it is unknown when.
    conn.execute("UPDATE arrival SET arrived = 0", [])?;

    for (room, has_name) in rooms(&conn)? {
        if !has_name {
            recovered.unnamed += 1;
            continue;
        }
        let judged = mend::judge(&conn, room, own)?;
        recovered.damaged += mend::rewrite(&conn, room, own, &judged)?.aside;
    }
    recovered.messages =
        conn.query_row("SELECT count(*) FROM message", [], |row| row.get::<_, i64>(0))?.cast_unsigned();
    conn.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(()))?;
    conn.close().map_err(|(_, error)| error)?;
    File::options().write(true).open(new)?.sync_all()?;
    Ok(recovered)
}

/// Returns all rooms, and whether each has a name that it can be opened with.
fn rooms(conn: &Connection) -> Result<Vec<(RoomNo, bool)>, StoreError> {
    collect(conn, "SELECT no, name FROM room", [], |row| {
        let name = row.get_ref(1)?.as_str().ok().map(RoomName::parse);
        Ok((RoomNo(row.get(0)?), name.is_some_and(|name| name.is_ok())))
    })
}

/// When a message arrived, and whether it was late. `None` if its row could not be read.
type SalvagedArrival = Option<(i64, bool)>;

/// Messages on their way into a history. Of the derived data only the lists of keys are updated, so their rooms must be
/// judged afterwards.
struct Importer<'a> {
    conn: &'a Connection,
    own: AuthorId,
    rooms: SortedMap<RoomId, RoomNo>,
    batch: Vec<(RoomNo, Message, SalvagedArrival)>,
    bytes: usize,
}

impl<'a> Importer<'a> {
    fn new(conn: &'a Connection, own: AuthorId) -> Self {
        Self { conn, own, rooms: SortedMap::new(), batch: Vec::new(), bytes: 0 }
    }

    fn take(&mut self, message: Message, row: SalvagedArrival) -> Result<(), StoreError> {
        let room = self.room(message.room())?;
        self.bytes += message.bytes().len();
        self.batch.push((room, message, row));
        if self.bytes >= BATCH_BYTES { self.flush() } else { Ok(()) }
    }

    /// Returns the room with this id. Until its name is found, it has a placeholder name that cannot be opened.
    fn room(&mut self, id: RoomId) -> Result<RoomNo, StoreError> {
        if let Some(room) = self.rooms.get(&id) {
            return Ok(*room);
        }
        let find = "SELECT no FROM room WHERE id = ?";
        let no = match self.conn.query_row(find, [id.0], |row| row.get(0)).optional()? {
            Some(no) => no,
            None => {
                let digits: String = id.0.iter().map(|byte| format!("{byte:02x}")).collect();
                self.conn.execute("INSERT INTO room (name, id) VALUES (?, ?)", params![format!("/{digits}"), id.0])?;
                self.conn.last_insert_rowid()
            }
        };
        self.rooms.insert(id, RoomNo(no));
        Ok(RoomNo(no))
    }

    fn flush(&mut self) -> Result<(), StoreError> {
        let mut batch = std::mem::take(&mut self.batch);
        self.bytes = 0;
        // Of several copies, prefer one whose row could be read.
        batch.sort_by_key(|(room, message, row)| (*room, message.key(), row.is_none()));
        let now = now_ms().cast_signed();
        let tx = self.conn.unchecked_transaction()?;
        let mut insert = tx.prepare_cached(Row::INSERT)?;
        let mut new: SortedMap<RoomNo, BTreeSet<Key>> = SortedMap::new();
        for &(room, ref message, arrival) in &batch {
            let own = message.author() == self.own;
            let (arrived, late) = arrival.unwrap_or((now, false));
            let row = Row { room, message, own, arrived_ms: arrived.cast_unsigned(), late, is_outgoing: false };
            if row.insert(&mut insert)? {
                new.entry(room).or_default().insert(message.key());
                // It is not known which envelopes were opened, so all are tried again.
                if message.kind() == distchat_crdt::kind::ENVELOPE {
                    mail::enqueue(&tx, "unopened", (room, message.key()))?;
                }
            }
        }
        drop(insert);
        for (room, new) in new {
            let new: Vec<Key> = new.into_iter().collect();
            // A search relies on the lists of keys, and may come before the room is judged.
            keys::insert(&tx, room, &new)?;
            // A room without checksums is judged when it is next opened.
            tx.execute("DELETE FROM sums WHERE room = ?", [room.0])?;
        }
        Ok(tx.commit()?)
    }
}

/// The path is a placeholder, which [`StoreError::at`] replaces.
impl From<io::Error> for StoreError {
    fn from(error: io::Error) -> Self {
        Self::io(Path::new("-"), &error)
    }
}
