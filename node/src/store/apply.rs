//! Applying commits to the tables. A *claim* records that an author refers to a message that is not held.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    sync::LazyLock,
};

use distchat_crdt::{AuthorId, AuthorLog, Claim, Key, Message, kind};
use rusqlite::{Connection, ErrorCode, Statement, params};

use super::{
    CommitJob, Frontier, RoomNo, arrivals, authors,
    checksums::{self, Checksums, RowChange},
    erasures,
    error::StoreError,
    keys, mail,
    repair::suspects::SuspectRooms,
    rows::{NO_VOUCHED_SEQ, RoomReader, at},
    search::ErasedWords,
    size, tokens,
};
use crate::util::sorted_map::SortedMap;

/// What a transaction adds to the checksums of each room.
type ChecksumChanges = SortedMap<RoomNo, Checksums>;

/// Writes the jobs in the order given. The caller provides the transaction.
pub(super) fn apply<'a>(conn: &Connection, jobs: impl Iterator<Item = &'a CommitJob>) -> Result<Erased, StoreError> {
    let mut merged = MergedCommits::default();
    for job in jobs {
        merged.take(job);
        tokens::add(conn, job.room, &job.tokens)?;
    }
    // A stable sort: if a message came twice, the first arrival counts.
    merged.rows.sort_by_key(|row| (row.room, row.message.key()));
    let inserted = insert(conn, &merged.rows)?;
    arrivals::append(conn, &inserted)?;
    enqueue_mail(conn, &inserted)?;

    let mut changes = ChecksumChanges::new();
    let mut grown: BTreeMap<(RoomNo, AuthorId), usize> = BTreeMap::new();
    for &Row { room, message, .. } in inserted.iter().copied() {
        changes.entry(room).or_default().message(&message.key());
        *grown.entry((room, message.author())).or_default() += message.bytes().len();
    }

    write_key_pages(conn, &merged)?;
    write_frontiers(conn, &merged)?;
    write_heads(conn, &merged, &mut changes)?;
    write_claims(conn, &merged, &mut changes)?;
    write_authors(conn, &merged, &mut changes)?;
    size::grow(conn, &grown)?;
    checksums::add(conn, changes)?;
    erase(conn, &inserted)
}

/// What a transaction has erased.
pub(super) struct Erased {
    pub(super) is_any: bool,
    /// The search index cannot drop words without knowing them.
    pub(super) words: Vec<ErasedWords>,
}

/// Carries out the erasures among new rows, and notes which own texts their edits and retractions have superseded.
fn erase(conn: &Connection, inserted: &[&Row<'_>]) -> Result<Erased, StoreError> {
    // Damage is left to those who read the room.
    let suspects = SuspectRooms::default();
    let reader = |room| RoomReader { conn, room, suspects: &suspects, filter: None };

    let replacements = erasures::replacements(conn, inserted)?;
    // All words are read first, because those of a file's caption include the file's name.
    let mut words = Vec::new();
    for replacement in &replacements {
        if let Some(original) = &replacement.original {
            words.extend(ErasedWords::of(&reader(replacement.room), original)?);
        }
    }
    for replacement in &replacements {
        replacement.write(conn)?;
    }
    for row in inserted.iter().filter(|row| row.own) {
        erasures::note_superseded(&reader(row.room), row.message)?;
    }
    let is_any = inserted.iter().any(|row| row.message.kind() == kind::ERASURE);
    Ok(Erased { is_any, words })
}

/// A message, with its room and how it has arrived.
pub(super) struct Row<'a> {
    pub(super) room: RoomNo,
    pub(super) message: &'a Message,
    pub(super) own: bool,
    pub(super) arrived_ms: u64,
    pub(super) late: bool,
    /// Whether it was written here in a conversation, and so goes into the outbox.
    pub(super) is_outgoing: bool,
}

impl Row<'_> {
    pub(super) const INSERT: &'static str = "INSERT OR IGNORE INTO message VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";

    /// Runs [`Self::INSERT`], which the caller prepares once for all rows. Returns whether the message is new.
    pub(super) fn insert(&self, statement: &mut Statement<'_>) -> Result<bool, StoreError> {
        self.bind(statement, 0)?;
        Ok(statement.raw_execute()? > 0)
    }

    /// Binds the row as the `nth` of the rows that the statement inserts.
    fn bind(&self, statement: &mut Statement<'_>, nth: usize) -> rusqlite::Result<()> {
        let Self { room, message, own, arrived_ms, late, .. } = *self;
        let (room, time, id) = at(room, &message.key());
        let seq = message.seq().cast_signed();
        let body_at = message.body_at() as i64;
        let arrived = arrived_ms.cast_signed();
        let values = params![room, time, id, message.kind(), seq, body_at, own, arrived, message.bytes(), late];
        let first_parameter = nth * values.len() + 1;
        for (offset, value) in values.iter().enumerate() {
            statement.raw_bind_parameter(first_parameter + offset, value)?;
        }
        Ok(())
    }
}

/// How many rows one statement inserts. That is faster than one each: the table and its indexes are opened only once.
const ROWS_PER_INSERT: usize = 64;

/// Inserts rows, and returns those that are new.
fn insert<'r, 'a>(conn: &Connection, rows: &'r [Row<'a>]) -> Result<Vec<&'r Row<'a>>, StoreError> {
    static INSERT_ALL: LazyLock<String> = LazyLock::new(|| {
        format!("INSERT INTO message VALUES {}", vec!["(?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"; ROWS_PER_INSERT].join(", "))
    });
    let mut new = Vec::with_capacity(rows.len());
    for chunk in rows.chunks(ROWS_PER_INSERT) {
        if chunk.len() == ROWS_PER_INSERT {
            let mut statement = conn.prepare_cached(&INSERT_ALL)?;
            for (nth, row) in chunk.iter().enumerate() {
                row.bind(&mut statement, nth)?;
            }
            match statement.raw_execute() {
                Ok(_) => {
                    new.extend(chunk);
                    continue;
                }
                // One of them is there already, so the statement has inserted none. They are inserted one by one below.
                Err(error) if error.sqlite_error_code() == Some(ErrorCode::ConstraintViolation) => {}
                Err(error) => return Err(error.into()),
            }
        }
        let mut statement = conn.prepare_cached(Row::INSERT)?;
        for row in chunk {
            let is_new = row.insert(&mut statement)?;
            if is_new {
                new.push(row);
            }
        }
    }
    Ok(new)
}

/// Several commits merged into one. Rows that come and go between them are never written, and rows are inserted in the
/// tables' order, because inserting in descending order takes twice the space.
#[derive(Default)]
struct MergedCommits<'a> {
    rows: Vec<Row<'a>>,
    /// The last change of each head.
    heads: BTreeMap<(RoomNo, Key), RowChange>,
    /// The messages that have arrived after others had referred to them. Their claims are deleted.
    filled: BTreeSet<(RoomNo, Key)>,
    claims: BTreeMap<(RoomNo, Key), BTreeSet<Claim>>,
    authors: BTreeMap<(RoomNo, AuthorId), &'a AuthorLog>,
    frontiers: BTreeMap<RoomNo, Frontier>,
}

impl<'a> MergedCommits<'a> {
    fn take(&mut self, job: &'a CommitJob) {
        let CommitJob { room, own, commit, arrived_ms, frontier, .. } = job;
        let room = *room;
        self.rows.extend(commit.messages.iter().map(|message| Row {
            room,
            message,
            own: message.author() == *own,
            arrived_ms: *arrived_ms,
            late: message.key() < frontier.key,
            is_outgoing: job.is_outgoing,
        }));
        self.frontiers.insert(room, *frontier);
        // Within one commit, removals come after additions: a message that is referred to stays so, and is never a head
        // again.
        self.heads.extend(commit.heads_added.iter().map(|key| ((room, *key), RowChange::Added)));
        self.heads.extend(commit.heads_removed.iter().map(|key| ((room, *key), RowChange::Removed)));
        for claim in &commit.claims_added {
            self.claims.entry((room, claim.key)).or_default().insert(*claim);
        }
        for key in &commit.holes_filled {
            self.claims.remove(&(room, *key));
            self.filled.insert((room, *key));
        }
        self.authors.extend(commit.authors.iter().map(|(author, log)| ((room, *author), log)));
    }

    /// Returns the new sequence numbers of those authors whose ranges are stored in pages.
    fn new_numbers(&self) -> BTreeMap<(RoomNo, AuthorId), Vec<u64>> {
        let paged_authors = self.authors.iter().filter(|(_, log)| log.range_count() > authors::MAX_RANGES_IN_ROW);
        let mut new: BTreeMap<_, _> = paged_authors.map(|(of, _)| (*of, Vec::new())).collect();
        if !new.is_empty() {
            for row in &self.rows {
                if let Some(numbers) = new.get_mut(&(row.room, row.message.author())) {
                    numbers.push(row.message.seq());
                }
            }
        }
        new
    }
}

/// Queues the new messages that have yet to be delivered, and the envelopes that have yet to be opened.
fn enqueue_mail(conn: &Connection, inserted: &[&Row<'_>]) -> Result<(), StoreError> {
    let recent_since = mail::relay::recent_since();
    // Whether each room has a mailbox at a relay. It is looked up for the room's first own message.
    let mut has_mailbox = BTreeMap::new();
    for &Row { room, message, own, is_outgoing, .. } in inserted.iter().copied() {
        if message.is_stand_in() {
            continue;
        }
        if own && let Entry::Vacant(vacant) = has_mailbox.entry(room) {
            vacant.insert(mail::relay::has_mailbox(conn, room)?);
        }
        let is_for_mailbox = own && has_mailbox.get(&room) == Some(&true) && message.key().time >= recent_since;
        if is_outgoing || is_for_mailbox {
            mail::enqueue(conn, "outbox", (room, message.key()))?;
        } else if message.kind() == kind::ENVELOPE && !own {
            mail::enqueue(conn, "unopened", (room, message.key()))?;
        }
    }

    Ok(())
}

fn write_key_pages(conn: &Connection, merged: &MergedCommits<'_>) -> Result<(), StoreError> {
    for rows in merged.rows.chunk_by(|a, b| a.room == b.room) {
        if let Some(Row { room, .. }) = rows.first() {
            let new: Vec<Key> = rows.iter().map(|row| row.message.key()).collect();
            keys::insert(conn, *room, &new)?;
        }
    }

    Ok(())
}

fn write_frontiers(conn: &Connection, merged: &MergedCommits<'_>) -> Result<(), StoreError> {
    let mut update = conn.prepare_cached("UPDATE room SET frontier = ?1 WHERE no = ?2 AND frontier IS NOT ?1")?;
    for (room, Frontier { key, is_catching_up }) in &merged.frontiers {
        // Outside a catch-up the column is null, because the frontier is then the newest message.
        update.execute(params![is_catching_up.then(|| key.to_bytes()), room.0])?;
    }

    Ok(())
}

fn write_heads(conn: &Connection, merged: &MergedCommits<'_>, changes: &mut ChecksumChanges) -> Result<(), StoreError> {
    let mut insert = conn.prepare_cached("INSERT OR IGNORE INTO head VALUES (?, ?, ?)")?;
    let mut delete = conn.prepare_cached("DELETE FROM head WHERE room = ? AND time = ? AND id = ?")?;
    for ((room, key), &change) in &merged.heads {
        let statement = match change {
            RowChange::Added => &mut insert,
            RowChange::Removed => &mut delete,
        };
        if statement.execute(at(*room, key))? > 0 {
            changes.entry(*room).or_default().head(change, key);
        }
    }

    Ok(())
}

fn write_claims(
    conn: &Connection,
    merged: &MergedCommits<'_>,
    changes: &mut ChecksumChanges,
) -> Result<(), StoreError> {
    let mut delete =
        conn.prepare_cached("DELETE FROM claim WHERE room = ? AND time = ? AND id = ? RETURNING author, vouched_seq")?;
    for (room, key) in &merged.filled {
        let mut rows = delete.query(at(*room, key))?;
        while let Some(row) = rows.next()? {
            // `NO_VOUCHED_SEQ` is negative, and so becomes `None`.
            let vouched_seq = u64::try_from(row.get::<_, i64>(1)?).ok();
            let claim = Claim { key: *key, author: AuthorId(row.get(0)?), vouched_seq };
            changes.entry(*room).or_default().claim(RowChange::Removed, &claim);
        }
    }
    let mut insert = conn.prepare_cached("INSERT OR IGNORE INTO claim VALUES (?, ?, ?, ?, ?)")?;
    for ((room, key), claims) in &merged.claims {
        for claim in claims {
            let seq = claim.vouched_seq.map_or(NO_VOUCHED_SEQ, u64::cast_signed);
            if insert.execute(params![room.0, key.time.0.cast_signed(), key.id.0, claim.author.0, seq])? > 0 {
                changes.entry(*room).or_default().claim(RowChange::Added, claim);
            }
        }
    }

    Ok(())
}

fn write_authors(
    conn: &Connection,
    merged: &MergedCommits<'_>,
    changes: &mut ChecksumChanges,
) -> Result<(), StoreError> {
    let mut new_by_author = merged.new_numbers();
    for ((room, author), log) in &merged.authors {
        let sums = changes.entry(*room).or_default();
        let new = new_by_author.remove(&(*room, *author)).unwrap_or_default();
        authors::write(conn, *room, author, log, &new, sums)?;
    }
    Ok(())
}
