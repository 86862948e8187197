//! Applying commits to the tables.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    sync::LazyLock,
};

use distchat_crdt::{AuthorId, AuthorLog, Claim, Key, Message, kind};
use rusqlite::{Connection, ErrorCode, Statement, params};

use super::{
    CommitJob, Frontier, RoomNo, arrivals, authors,
    error::StoreError,
    keys, mail,
    repair::checksums::{self, Change, Checksums},
    rows::at,
    size, tokens,
};

/// A message, with its room and how it has arrived.
pub(super) struct Row<'a> {
    pub(super) room: RoomNo,
    pub(super) message: &'a Message,
    pub(super) own: bool,
    pub(super) arrived_ms: u64,
    pub(super) late: bool,
    pub(super) is_outgoing: bool,
}

impl Row<'_> {
    pub(super) const INSERT: &'static str = "INSERT OR IGNORE INTO message VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";

    /// Runs [`Self::INSERT`], which the caller prepares once for all rows. Returns whether the message is new.
    pub(super) fn insert(&self, statement: &mut Statement<'_>) -> Result<bool, StoreError> {
        self.bind(statement, 0)?;
        Ok(statement.raw_execute()? > 0)
    }

    /// Binds the row as the statement's `nth`.
    fn bind(&self, statement: &mut Statement<'_>, nth: usize) -> rusqlite::Result<()> {
        let Self { room, message, own, arrived_ms, late, .. } = *self;
        let (room, time, id) = at(room, &message.key());
        let (seq, body_at, arrived) = (message.seq().cast_signed(), message.body_at() as i64, arrived_ms.cast_signed());
        let values = params![room, time, id, message.kind(), seq, body_at, own, arrived, message.bytes(), late];
        (nth * values.len() + 1..).zip(values).try_for_each(|(at, value)| statement.raw_bind_parameter(at, value))
    }
}

/// How many rows one statement inserts. It opens the table and all its indexes only once.
const ROWS: usize = 64;

/// Inserts rows, and returns those that are new.
fn insert<'r, 'a>(conn: &Connection, rows: &'r [Row<'a>]) -> Result<Vec<&'r Row<'a>>, StoreError> {
    static INSERT_ALL: LazyLock<String> = LazyLock::new(|| {
        format!("INSERT INTO message VALUES {}", vec!["(?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"; ROWS].join(", "))
    });
    let mut new = Vec::with_capacity(rows.len());
    for rows in rows.chunks(ROWS) {
        if rows.len() == ROWS {
            let mut statement = conn.prepare_cached(&INSERT_ALL)?;
            rows.iter().enumerate().try_for_each(|(nth, row)| row.bind(&mut statement, nth))?;
            match statement.raw_execute() {
                // One of them is there already, so the statement has inserted none.
                Err(error) if error.sqlite_error_code() == Some(ErrorCode::ConstraintViolation) => {}
                inserted => {
                    inserted?;
                    new.extend(rows);
                    continue;
                }
            }
        }
        let mut statement = conn.prepare_cached(Row::INSERT)?;
        for row in rows {
            new.extend(row.insert(&mut statement)?.then_some(row));
        }
    }
    Ok(new)
}

/// Several commits merged into one. Rows that come and go between them are never written, and rows are inserted in the
/// tables' order, because inserting in descending order takes twice the space.
#[derive(Default)]
struct Merged<'a> {
    rows: Vec<Row<'a>>,
    /// Whether the key is a head after all commits.
    heads: BTreeMap<(RoomNo, Key), bool>,
    filled: BTreeSet<(RoomNo, Key)>,
    claims: BTreeMap<(RoomNo, Key), BTreeSet<Claim>>,
    authors: BTreeMap<(RoomNo, AuthorId), &'a AuthorLog>,
    frontiers: BTreeMap<RoomNo, Frontier>,
}

impl<'a> Merged<'a> {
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
        self.heads.extend(commit.heads_added.iter().map(|key| ((room, *key), true)));
        self.heads.extend(commit.heads_removed.iter().map(|key| ((room, *key), false)));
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
        let many = self.authors.iter().filter(|(_, log)| log.range_count() > authors::FEW);
        let mut new: BTreeMap<_, _> = many.map(|(of, _)| (*of, Vec::new())).collect();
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

/// Writes the jobs in the order given. The caller provides the transaction.
pub(super) fn apply<'a>(conn: &Connection, jobs: impl Iterator<Item = &'a CommitJob>) -> Result<(), StoreError> {
    let mut merged = Merged::default();
    for job in jobs {
        merged.take(job);
        tokens::add(conn, job.room, &job.tokens)?;
    }
    // A stable sort: if a message came twice, the first arrival counts.
    merged.rows.sort_by_key(|row| (row.room, row.message.key()));
    let mut changes: BTreeMap<RoomNo, Checksums> = BTreeMap::new();

    let mut grown: BTreeMap<(RoomNo, AuthorId), usize> = BTreeMap::new();
    let (recent, mut has_mailbox) = (mail::relay::recent(), BTreeMap::new());
    let inserted = insert(conn, &merged.rows)?;
    arrivals::append(conn, &inserted)?;
    for &Row { room, message, own, is_outgoing, .. } in inserted {
        changes.entry(room).or_default().message(&message.key());
        *grown.entry((room, message.author())).or_default() += message.bytes().len();
        if own && let Entry::Vacant(vacant) = has_mailbox.entry(room) {
            vacant.insert(mail::relay::has_mailbox(conn, room)?);
        }
        if is_outgoing || (own && has_mailbox.get(&room) == Some(&true) && message.key().time >= recent) {
            mail::enqueue(conn, "outbox", (room, message.key()))?;
        } else if message.kind() == kind::ENVELOPE && !own {
            mail::enqueue(conn, "unopened", (room, message.key()))?;
        }
    }

    for rows in merged.rows.chunk_by(|a, b| a.room == b.room) {
        if let Some(Row { room, .. }) = rows.first() {
            let new: Vec<Key> = rows.iter().map(|row| row.message.key()).collect();
            keys::insert(conn, *room, &new)?;
        }
    }

    let mut update = conn.prepare_cached("UPDATE room SET frontier = ?1 WHERE no = ?2 AND frontier IS NOT ?1")?;
    for (room, Frontier { key, unfinished }) in &merged.frontiers {
        update.execute(params![unfinished.then(|| key.to_bytes()), room.0])?;
    }

    let mut insert = conn.prepare_cached("INSERT OR IGNORE INTO head VALUES (?, ?, ?)")?;
    let mut delete = conn.prepare_cached("DELETE FROM head WHERE room = ? AND time = ? AND id = ?")?;
    for ((room, key), is_head) in &merged.heads {
        let (statement, change) = if *is_head { (&mut insert, Change::Added) } else { (&mut delete, Change::Removed) };
        if statement.execute(at(*room, key))? > 0 {
            changes.entry(*room).or_default().head(change, key);
        }
    }

    let mut delete =
        conn.prepare_cached("DELETE FROM claim WHERE room = ? AND time = ? AND id = ? RETURNING author, vouched_seq")?;
    for (room, key) in &merged.filled {
        let mut rows = delete.query(at(*room, key))?;
        while let Some(row) = rows.next()? {
            let vouched_seq = u64::try_from(row.get::<_, i64>(1)?).ok();
            let claim = Claim { key: *key, author: AuthorId(row.get(0)?), vouched_seq };
            changes.entry(*room).or_default().claim(Change::Removed, &claim);
        }
    }
    let mut insert = conn.prepare_cached("INSERT OR IGNORE INTO claim VALUES (?, ?, ?, ?, ?)")?;
    for ((room, key), claims) in &merged.claims {
        for claim in claims {
            let seq = claim.vouched_seq.map_or(-1, u64::cast_signed);
            if insert.execute(params![room.0, key.time.0.cast_signed(), key.id.0, claim.author.0, seq])? > 0 {
                changes.entry(*room).or_default().claim(Change::Added, claim);
            }
        }
    }

    let mut new = merged.new_numbers();
    for ((room, author), log) in &merged.authors {
        let (sums, new) = (changes.entry(*room).or_default(), new.remove(&(*room, *author)).unwrap_or_default());
        authors::write(conn, *room, author, log, &new, sums)?;
    }
    size::grow(conn, &grown)?;
    checksums::add(conn, changes)
}
