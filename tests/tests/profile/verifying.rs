//! Verifies histories on disk that somebody, or the disk, has changed.

use std::{
    collections::BTreeSet,
    path::Path,
    time::{Duration, Instant},
};

use distchat_crdt::{Key, Message};
use distchat_node::{Fault, Node, Post, RoomReport, Verified, VerifyError};
use distchat_tests::{PATIENCE, helpers::random::Random};

use super::export::{bundle_of, import, start, talk};

/// Verifies a history on disk. Returns the faults of the database itself, and a report on each room.
async fn verify(disk: &Path) -> (Vec<Fault>, Vec<RoomReport>) {
    let config = Node::builder().profile("alice").data_dir(disk).offline(true);
    let node = config.start().await.unwrap();
    let mut verification = node.verify().await.unwrap();
    let mut faults = Vec::new();
    let mut reports = Vec::new();
    let mut last = 0;
    while let Some(verified) = verification.step().await.unwrap() {
        match verified {
            Verified::Store { problems } => faults.extend(problems.into_iter().map(|problem| problem.fault)),
            Verified::Progress { done, of, .. } => {
                assert!(last < done && done <= of, "{last} {done} {of}");
                last = done;
            }
            Verified::Room(report) => {
                reports.push(report);
                last = 0;
            }
        }
    }
    drop(verification);
    node.shutdown().await;
    (faults, reports)
}

fn database(disk: &Path) -> rusqlite::Connection {
    rusqlite::Connection::open(disk.join("alice/history.sqlite3")).unwrap()
}

/// Returns the content of all tables.
fn all_rows(disk: &Path) -> Vec<Vec<rusqlite::types::Value>> {
    let conn = database(disk);
    let mut all = Vec::new();
    for table in ["room", "message", "head", "claim", "author", "key_page"] {
        let mut statement = conn.prepare(&format!("SELECT * FROM {table}")).unwrap();
        let columns = statement.column_count();
        let rows = statement.query_map([], |row| (0..columns).map(|column| row.get(column)).collect()).unwrap();
        all.extend(rows.map(Result::unwrap));
    }
    all
}

/// Creates a history with these messages, one own message and a second room. Returns the own message's key.
async fn history(disk: &Path, messages: &[Message]) -> Key {
    let (node, room) = start("alice", Some(disk)).await;
    import(&room, &bundle_of(messages)).await;
    let own = room.post(&Post::text("one of my own")).await.unwrap().key;
    node.open_room(&"other".parse().unwrap()).await.unwrap().post(&Post::text("hello")).await.unwrap();
    node.shutdown().await;
    own
}

fn codes(report: &RoomReport) -> BTreeSet<&'static str> {
    report.problems.iter().map(|problem| problem.fault.code()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_healthy_history_is_found_healthy_and_left_as_it_is() {
    let disk = tempfile::tempdir().unwrap();
    // Some messages refer to others that are not there, which is no fault.
    let messages: Vec<Message> = talk(9000, |n| n % 6 == 0).split_off(25);
    history(disk.path(), &messages).await;
    let before = all_rows(disk.path());
    let (faults, reports) = verify(disk.path()).await;
    assert_eq!(faults, []);
    for (report, (room, count)) in reports.iter().zip([("general", 8977), ("other", 2)]) {
        assert!(report.is_fine(), "{report:?}");
        assert_eq!(report.room.as_str(), room);
        assert_eq!(report.messages, count);
        assert_eq!(report.fine, count);
    }
    assert_eq!(reports.len(), 2);
    assert!(before == all_rows(disk.path()), "nothing was changed");
    let (node, room) = start("alice", Some(disk.path())).await;
    assert_eq!(room.fingerprint().await.unwrap().fingerprint, reports[0].fingerprint);
    node.shutdown().await;
}

/// A change to the database, and what a verification must say about it.
struct Tampering<'a> {
    what: &'static str,
    edit: Box<dyn Fn(&rusqlite::Connection) + 'a>,
    /// The codes of the faults that must be found. A `|` separates alternatives.
    expect: &'static [&'static str],
    /// How many of the 502 messages are still fine.
    fine: u64,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn verify_names_each_fault() {
    let mut random = Random::seeded();
    let messages = talk(500, |n| n == 100 || n == 105);
    let key_of = |n: usize| -> Key { messages[n].key() };
    let at = |key: Key| (key.time.0.cast_signed(), key.id.0);
    let flip_at = random.below(messages[200].bytes().len());
    let edits = [
        Tampering {
            what: "a flipped byte",
            edit: Box::new(|conn| {
                let mut bytes = messages[200].bytes().to_vec();
                bytes[flip_at] ^= 4;
                let (time, id) = at(key_of(200));
                let changed = conn.execute("UPDATE message SET bytes = ? WHERE (time, id) = (?, ?)", (bytes, time, id));
                assert_eq!(changed, Ok(1));
            }),
            expect: &["fingerprint", "changed|malformed|other-room"],
            fine: 501,
        },
        Tampering {
            what: "a voucher is gone bad, and with it what it vouches for, and what that vouches for",
            edit: Box::new(|conn| {
                let mut bytes = messages[110].bytes().to_vec();
                let last = bytes.len() - 1;
                bytes[last] ^= 1;
                let (time, id) = at(key_of(110));
                conn.execute("UPDATE message SET bytes = ? WHERE (time, id) = (?, ?)", (bytes, time, id)).unwrap();
            }),
            expect: &["fingerprint", "changed", "unauthentic"],
            fine: 499,
        },
        Tampering {
            what: "a missing row",
            edit: Box::new(|conn| {
                let (time, id) = at(key_of(300));
                assert_eq!(conn.execute("DELETE FROM message WHERE (time, id) = (?, ?)", (time, id)), Ok(1));
            }),
            expect: &["missing"],
            fine: 501,
        },
        Tampering {
            what: "a missing row, taken out behind the triggers' back",
            edit: Box::new(|conn| {
                let (time, id) = at(key_of(300));
                conn.execute_batch("CREATE TABLE spare AS SELECT * FROM key_page").unwrap();
                conn.execute("DELETE FROM message WHERE (time, id) = (?, ?)", (time, id)).unwrap();
                conn.execute_batch("INSERT OR IGNORE INTO key_page SELECT * FROM spare; DROP TABLE spare").unwrap();
            }),
            expect: &["fingerprint", "missing"],
            fine: 501,
        },
        Tampering {
            what: "another fingerprint",
            edit: Box::new(|conn| {
                let (begin, mut keys): (Vec<u8>, Vec<u8>) = conn
                    .query_row("SELECT id, keys FROM key_page WHERE room = 1 ORDER BY time LIMIT 1", [], |row| {
                        Ok((row.get(0)?, row.get(1)?))
                    })
                    .unwrap();
                keys[39] ^= 1;
                conn.execute("UPDATE key_page SET keys = ? WHERE room = 1 AND id = ?", (keys, begin)).unwrap();
            }),
            expect: &["fingerprint", "listed", "unlisted"],
            fine: 502,
        },
        Tampering {
            what: "a column",
            edit: Box::new(|conn| {
                let (time, id) = at(key_of(7));
                conn.execute("UPDATE message SET seq = seq + 1 WHERE (time, id) = (?, ?)", (time, id)).unwrap();
            }),
            expect: &["column"],
            fine: 501,
        },
        Tampering {
            what: "heads, and what is kept of an author",
            edit: Box::new(|conn| {
                conn.execute_batch("DELETE FROM head WHERE room = 1; UPDATE author SET ranges = x'ff' WHERE room = 1")
                    .unwrap();
            }),
            expect: &["author", "head"],
            fine: 502,
        },
        Tampering {
            what: "things that do not belong there",
            edit: Box::new(|conn| {
                conn.execute_batch(
                    "INSERT INTO message VALUES (1, 'x', 'y', 'z', 0, 0, 0, 0, 'bytes', 0);
                    INSERT INTO message VALUES (1, -5, x'00', 0, 0, 0, 0, 0, 7, 0);
                    INSERT INTO message VALUES (1, 5, zeroblob(32), 0, 0, 0, 0, 0, zeroblob(99999), 0);
                    UPDATE room SET frontier = x'00' WHERE no = 1;",
                )
                .unwrap();
            }),
            expect: &["frontier", "malformed", "row"],
            fine: 502,
        },
        Tampering {
            what: "a room without a name, and one without a row",
            edit: Box::new(|conn| {
                conn.execute_batch("UPDATE room SET name = 'Two Words' WHERE name = 'other'").unwrap();
                let copy_to_unknown_room = "INSERT INTO message \
                    SELECT 77, time, id, kind, seq, body_at, own, arrived, bytes, late FROM message LIMIT 1";
                conn.execute_batch(copy_to_unknown_room).unwrap();
            }),
            expect: &[],
            fine: 502,
        },
    ];
    for Tampering { what, edit, expect, fine } in edits {
        let disk = tempfile::tempdir().unwrap();
        history(disk.path(), &messages).await;
        {
            let conn = database(disk.path());
            edit(&conn);
        }
        let before = all_rows(disk.path());
        let (faults, reports) = verify(disk.path()).await;
        let report = &reports[0];
        let found = codes(report);
        let expected =
            found.len() == expect.len() && expect.iter().all(|codes| codes.split('|').any(|code| found.contains(code)));
        assert!(expected, "{what}: {found:?} {report:#?}");
        assert_eq!(report.fine, fine, "{what}: {report:#?}");
        let gone = expect.contains(&"missing").then(|| key_of(300));
        let missing = report.problems.iter().find(|problem| problem.fault == Fault::Missing);
        let named = missing.and_then(|problem| problem.at);
        assert_eq!(named, gone, "{what}");
        if what.starts_with("a room without") {
            assert_eq!(faults, [Fault::RoomName(2), Fault::NoRoom(77)]);
        } else {
            assert_eq!(faults, [], "{what}");
            assert!(reports[1].is_fine(), "the other room does not notice");
        }
        assert!(before == all_rows(disk.path()), "{what}: nothing was changed");
    }
}

/// Somebody may write anything into their history, even what has no author.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_room_goes_on_without_the_messages_that_were_overwritten() {
    for value in ["x'00'", "'text'", "printf('%.2000c', 'x')", "7"] {
        let disk = tempfile::tempdir().unwrap();
        history(disk.path(), &talk(20, |_| false)).await;
        // Names are read when the room is opened.
        let edit = format!("UPDATE message SET bytes = {value} WHERE room = 1 AND (kind = 1 OR seq = 2)");
        let edited = database(disk.path()).execute(&edit, []).unwrap();
        assert_eq!(edited, 6);
        let (node, room) = start("alice", Some(disk.path())).await;
        let deadline = Instant::now() + PATIENCE;
        let aside =
            || database(disk.path()).query_row("SELECT count(*) FROM set_aside", [], |row| row.get::<_, i64>(0));
        while aside().unwrap() < 6 {
            assert!(Instant::now() < deadline, "{value}: it is not noticed: {:?}", room.info());
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        // Her name was overwritten as well, so it comes again with the next message.
        room.post(&Post::text("and on it goes")).await.unwrap();
        assert_eq!(room.fingerprint().await.unwrap().messages, 22 - 6 + 2, "{value}");
        node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_database_with_holes_in_it_is_judged_as_far_as_it_can_be_read() {
    let mut random = Random::seeded();
    let disk = tempfile::tempdir().unwrap();
    history(disk.path(), &talk(2000, |_| false)).await;
    let path = disk.path().join("alice/history.sqlite3");
    let before = all_rows(disk.path());
    let whole = std::fs::read(&path).unwrap();
    for _ in 0..8 {
        let mut damaged = whole.clone();
        // Not in the first page, without which the database cannot be opened.
        let at = 8192 + random.below(whole.len() - 8192 - 512);
        for byte in &mut damaged[at..at + 512] {
            *byte ^= 0x5a;
        }
        std::fs::write(&path, &damaged).unwrap();
        let config = Node::builder().profile("alice").data_dir(disk.path()).offline(true);
        let node = config.start().await.unwrap();
        // Damage that is noticed at the start is dealt with there.
        let files = std::fs::read_dir(disk.path().join("alice")).unwrap().map(|entry| entry.unwrap().path());
        let moved: Vec<_> =
            files.filter(|path| path.file_name().unwrap().to_string_lossy().starts_with("history-damaged")).collect();
        if let Ok(mut verification) = node.verify().await {
            let mut wrong = 0;
            loop {
                match verification.step().await {
                    Ok(Some(Verified::Store { problems })) => wrong += problems.len(),
                    Ok(Some(Verified::Room(report))) => wrong += report.problems.len(),
                    Ok(Some(Verified::Progress { .. })) => {}
                    Ok(None) => break,
                    Err(error) => {
                        assert_ne!(error, VerifyError::Interrupted, "512 bytes at {at} made it panic");
                        wrong += 1;
                        break;
                    }
                }
            }
            node.shutdown().await;
            // The changed bytes may have contained no data, because pages have space to grow into.
            let noticed = wrong > 0 || !moved.is_empty();
            assert!(noticed || all_rows(disk.path()) == before, "512 bytes at {at} are not what they were");
        }
        node.shutdown().await;
        for path in &moved {
            std::fs::remove_file(path).unwrap();
        }
    }
}
