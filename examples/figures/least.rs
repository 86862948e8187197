//! The least that some work can cost: only the operations that cannot be left out. They run on one core, except for a burst.

use std::{
    path::Path,
    thread,
    time::{Duration, Instant},
};

use anyhow::{Result, anyhow, ensure};
use distchat_crdt::{Draft, Keypair, Message};
use rusqlite::{Connection, params};

/// How many messages of a history are read.
const SAMPLE: usize = 20_000;
/// How many messages are decoded at once: about a page of 1 MiB.
const PAGE: usize = 3_500;
/// How many rows are inserted in one transaction: about 4 MiB of messages, as in the store.
const GROUP: usize = 14_000;

/// The work that a joining node cannot avoid.
pub(crate) struct Joining {
    /// The size of all messages.
    pub(crate) bytes: usize,
    pub(crate) decoding: Duration,
    pub(crate) inserting: Duration,
}

/// Measures hashing and decoding all messages of a history, and inserting them into a table by time and id.
pub(crate) fn of_joining(history: &Path) -> Result<Joining> {
    let blobs = encoded_messages(history, usize::MAX)?;
    let (decoding, messages) = decode(&blobs)?;
    // A joiner gets the newest messages first.
    let inserting = insert(history, messages.rchunks(GROUP))?;
    Ok(Joining { bytes: blobs.iter().map(Vec::len).sum(), decoding, inserting })
}

/// Returns the size of all messages of a history.
pub(crate) fn bytes(history: &Path) -> Result<u64> {
    Ok(encoded_messages(history, usize::MAX)?.iter().map(|message| message.len() as u64).sum())
}

/// Computes the least CPU time of one broadcast to `nodes` nodes: one signature, decoding on all other nodes, and
/// inserting on all.
pub(crate) fn of_broadcasts(history: &Path, nodes: usize) -> Result<Duration> {
    let (decoding, messages) = decode(&encoded_messages(history, SAMPLE)?)?;
    let inserting = insert(history, messages.rchunks(GROUP))?;
    let signing = sign(&messages)?;
    let nodes = u32::try_from(nodes)?;
    Ok((signing + decoding * (nodes - 1) + inserting * nodes) / u32::try_from(messages.len().max(1))?)
}

/// Measures the floor of a burst, on all cores: each message of a history is signed once, and inserted into `hosts` databases.
pub(crate) fn of_burst(history: &Path, hosts: usize) -> Result<Duration> {
    let (_, messages) = decode(&encoded_messages(history, usize::MAX)?)?;
    let work = |host: usize| -> Result<Duration> {
        // Each thread signs an equal share, so that no core is idle at the end.
        let first = messages.len() * host / hosts;
        let end = messages.len() * (host + 1) / hosts;
        let signing = sign(&messages[first..end])?;
        let database = history.with_file_name(format!("host{host}"));
        let inserting = insert(&database, messages.chunks(GROUP))?;
        Ok(signing + inserting)
    };
    thread::scope(|scope| -> Result<Duration> {
        let workers: Vec<_> = (0..hosts).map(|host| scope.spawn(move || work(host))).collect();
        let mut slowest = Duration::ZERO;
        for worker in workers {
            let took = worker.join().map_err(|_| anyhow!("a thread of the floor has panicked"))??;
            slowest = slowest.max(took);
        }
        Ok(slowest)
    })
}

/// Signs a copy of each message.
fn sign(messages: &[Message]) -> Result<Duration> {
    let keypair = Keypair::from_seed([7; 32]);
    let start = Instant::now();
    for message in messages {
        let draft = Draft {
            room: message.room(),
            seq: message.seq(),
            time: message.time(),
            prev: message.prev(),
            seen: message.seen().to_vec(),
            kind: message.kind(),
            body: message.body().to_vec(),
        };
        draft.sign(&keypair)?;
    }
    Ok(start.elapsed())
}

fn encoded_messages(history: &Path, limit: usize) -> Result<Vec<Vec<u8>>> {
    let conn = Connection::open(history)?;
    let mut statement = conn.prepare("SELECT bytes FROM message ORDER BY room, time, id LIMIT ?")?;
    let rows = statement.query_map([i64::try_from(limit).unwrap_or(i64::MAX)], |row| row.get(0))?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// Decodes messages page by page, as they arrive.
fn decode(blobs: &[Vec<u8>]) -> Result<(Duration, Vec<Message>)> {
    let pages: Vec<Vec<u8>> = blobs.chunks(PAGE).map(<[Vec<u8>]>::concat).collect();
    let start = Instant::now();
    let mut messages = Vec::with_capacity(blobs.len());
    for page in &pages {
        messages.extend(Message::decode_all(page)?);
    }
    let took = start.elapsed();
    ensure!(!messages.is_empty(), "an empty history");
    Ok((took, messages))
}

/// Inserts messages into a table with nothing but the key and the bytes, each group in one durable transaction.
fn insert<'a>(beside: &Path, groups: impl Iterator<Item = &'a [Message]>) -> Result<Duration> {
    let path = beside.with_extension("least");
    let mut conn = Connection::open(&path)?;
    conn.execute_batch(
        "PRAGMA page_size = 8192;
         PRAGMA journal_mode = WAL;
         PRAGMA synchronous = FULL;
         PRAGMA wal_autocheckpoint = 2048;
         CREATE TABLE message (time INTEGER, id BLOB, bytes BLOB, PRIMARY KEY (time, id)) WITHOUT ROWID;",
    )?;
    let start = Instant::now();
    for group in groups {
        let tx = conn.transaction()?;
        let mut insert = tx.prepare_cached("INSERT INTO message VALUES (?, ?, ?)")?;
        for message in group {
            insert.execute(params![message.time().0.cast_signed(), message.id().0, message.bytes()])?;
        }
        drop(insert);
        tx.commit()?;
    }
    let took = start.elapsed();
    drop(conn);
    for suffix in ["least", "least-wal", "least-shm"] {
        // SQLite usually removes the last two when the connection closes.
        let _ = std::fs::remove_file(beside.with_extension(suffix));
    }
    Ok(took)
}
