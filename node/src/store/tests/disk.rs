//! Disks that refuse to write, jobs that panic, and the size of a room.

use std::fs;

use super::*;

/// Simulates a full disk.
const FULL: &str = "PRAGMA max_page_count = 1";
const EMPTY: &str = "PRAGMA max_page_count = 4294967294";

fn large(from: u64) -> Vec<Message> {
    (from..from + 50).map(|seq| message(0, seq, 10 + seq, 0, &[0; 10_000])).collect()
}

#[tokio::test]
async fn disk_failure_persists_until_a_write_succeeds() {
    for path in [None, Some(tempfile::tempdir().unwrap())] {
        let file = path.as_ref().map(|dir| dir.path().join("h"));
        let store = Store::open(file.as_deref()).unwrap();
        let room = store.room(&name("general")).await.unwrap();
        let disk = store.disk_error();
        store.sql(FULL).await;
        let error = save(&store, room, large(1)).await.unwrap_err();
        assert!(matches!(error, StoreError::Full { .. }), "{error:?}");
        assert_eq!(*disk.borrow(), Some(error.clone()));
        // Later commits fail for the same reason, even if there is space by then.
        store.sql(EMPTY).await;
        assert_eq!(save(&store, room, large(100)).await, Err(error));
        assert!(disk.borrow().is_some(), "nobody has tried");
        store.try_disk().await.unwrap();
        assert_eq!(*disk.borrow(), None);
        store.reload(room).await.unwrap();
        save(&store, room, large(1)).await.unwrap();
        store.close().await;
        if let Some(dir) = path {
            assert!(!dir.path().join("space.tmp").exists());
        }
    }
}

#[tokio::test]
async fn short_message_writes_few_pages() {
    let temp = tempfile::tempdir().unwrap();
    let store = Store::open(Some(&temp.path().join("h"))).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    let own = keypair(damage::ME).author();
    let logged = || fs::metadata(temp.path().join("h-wal")).unwrap().len();
    let (_, commits) = damage::talk(30);
    let before = logged();
    let count = commits.len() as u64;
    for commit in commits {
        submit(&store, room, own, commit).await.await.unwrap().unwrap();
    }
    let each = (logged() - before) / count;
    assert!(each < 32_000, "{each} bytes");
    store.close().await;
}

/// The next start could take its pages in the log for an unfinished change.
#[tokio::test]
async fn failed_transaction_is_cleaned_up_before_the_next_write() {
    let temp = tempfile::tempdir().unwrap();
    let path = temp.path().join("h");
    let store = Store::open(Some(&path)).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    let pages = || (fs::metadata(temp.path().join("h-wal")).unwrap().len() - 32) / damage::FRAME as u64;
    save(&store, room, large(1)).await.unwrap();
    store.sql(FULL).await;
    save(&store, room, large(100)).await.unwrap_err();
    store.sql(EMPTY).await;
    assert!(pages() > 50);
    // Somebody who reads an old state does not stop this for good.
    let reader = schema::open_reader(&path).unwrap();
    reader.execute_batch("BEGIN; SELECT count(*) FROM message").unwrap();
    store.try_disk().await.unwrap();
    drop(reader);
    store.try_disk().await.unwrap();
    assert_eq!(pages(), 1, "there is only the test");
    store.close().await;
}

#[tokio::test]
async fn panicking_job_fails_alone() {
    let temp = tempfile::tempdir().unwrap();
    let store = Store::open(Some(&temp.path().join("h"))).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    // More panics than there are threads.
    for _ in 0..5 {
        let crash = |_: &Connection| -> Result<(), StoreError> { panic!("as the test wants") };
        assert_eq!(store.on_reader(crash).await, Err(StoreError::Crashed));
        let half = |conn: &Connection| -> Result<(), StoreError> {
            conn.execute_batch("BEGIN; INSERT INTO room (name, id) VALUES ('half', x'00')")?;
            panic!("as the test wants")
        };
        assert_eq!(store.on_writer(half).await, Err(StoreError::Crashed));
    }
    let done = Box::new(|_| panic!("as the test wants"));
    let commit = Arc::new(commit_of(vec![message(0, 0, 9, 0, b"x")]));
    let own = keypair(0).author();
    store
        .submit(CommitJob {
            is_outgoing: false,
            is_gossip: false,
            tokens: Vec::new(),
            room,
            own,
            commit,
            arrived_ms: 0,
            frontier: FRONTIER,
            done,
        })
        .await
        .unwrap();
    save(&store, room, vec![message(0, 1, 10, 0, b"x")]).await.unwrap();
    assert_eq!(store.load(room, own).await.unwrap().index.len(), 2);
    assert_eq!(store.rooms().await.unwrap().len(), 1, "what was half done is not done");
    store.close().await;
}

#[tokio::test]
async fn room_size_is_counted() {
    let store = Store::open(None).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    assert_eq!(store.size(room).await, Ok(0));
    let messages: Vec<Message> = (0..4).map(|seq| message(0, seq, 10 + seq, 0, &vec![b'x'; seq as usize])).collect();
    let lengths: Vec<u64> = messages.iter().map(|message| message.bytes().len() as u64).collect();
    save(&store, room, messages[..3].to_vec()).await.unwrap();
    // A message that comes again does not count twice.
    save(&store, room, messages[1..].to_vec()).await.unwrap();
    save(&store, store.room(&name("other")).await.unwrap(), messages.clone()).await.unwrap();
    let all: u64 = lengths.iter().sum();
    assert_eq!(store.size(room).await, Ok(all));
    // Neither edits by hand nor older programs update the sizes.
    store.sql("DELETE FROM message WHERE room = 1 AND time = 11").await;
    assert_eq!(store.size(room).await, Ok(all - lengths[1]));
    store.sql("UPDATE author SET bytes = NULL").await;
    save(&store, room, vec![message(1, 0, 50, 0, b"")]).await.unwrap();
    let more = message(1, 0, 50, 0, b"").bytes().len() as u64;
    for _ in 0..2 {
        assert_eq!(store.size(room).await, Ok(all - lengths[1] + more));
    }
    store.close().await;
}

/// The room would seem to be full for good.
#[tokio::test]
async fn sizes_that_an_older_program_has_counted_are_kept() {
    let temp = tempfile::tempdir().unwrap();
    let path = temp.path().join("h");
    let store = Store::open(Some(&path)).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    for message in [message(0, 0, 10, 0, b"x"), message(1, 0, 11, 0, b"yy")] {
        save(&store, room, vec![message]).await.unwrap();
    }
    let size = store.size(room).await.unwrap();
    let with_earlier_view = schema::VERSIONS[2];
    store.sql(&with_earlier_view[with_earlier_view.find("DROP VIEW").unwrap()..]).await;
    store.sql("DROP INDEX message_kind; DROP TABLE outbox; DROP TABLE unopened").await;
    store.sql("ALTER TABLE sums DROP COLUMN bytes; PRAGMA user_version = 6").await;
    store.close().await;
    let store = Store::open(Some(&path)).unwrap();
    let stored = |conn: &Connection| Ok(conn.query_row("SELECT bytes FROM sums", [], |row| row.get::<_, i64>(0))?);
    assert_eq!(store.on_writer(stored).await, Ok(size.cast_signed()));
    store.close().await;
}

#[tokio::test]
async fn a_changed_bit_of_a_size_is_noticed_and_set_right() {
    let store = Store::open(None).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    let messages: Vec<Message> = (0..4).map(|seq| message(seq as u8 % 2, seq, 10 + seq, 0, b"x")).collect();
    let all = messages.iter().map(|message| message.bytes().len() as u64).sum();
    for message in messages {
        save(&store, room, vec![message]).await.unwrap();
    }
    for change in [
        "UPDATE author SET bytes = bytes | (1 << 30) WHERE author = (SELECT min(author) FROM author)",
        "UPDATE author SET bytes = bytes & ~64",
        "UPDATE author SET bytes = -bytes",
        "UPDATE author SET bytes = x'00'",
        "UPDATE sums SET bytes = bytes | (1 << 62)",
    ] {
        store.sql(change).await;
        assert_eq!(store.size(room).await, Ok(all), "{change}");
        let stored = move |conn: &Connection| {
            let sum = "SELECT sum(author.bytes), sums.bytes FROM author JOIN sums ON sums.room = author.room";
            Ok(conn.query_row(sum, [], |row| Ok([row.get::<_, i64>(0)?, row.get(1)?]))?)
        };
        assert_eq!(store.on_writer(stored).await, Ok([all as i64; 2]), "{change}");
    }
    store.close().await;
}
