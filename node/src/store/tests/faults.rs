//! Many writers, crashes, full and damaged disks, and other versions.

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    process::{Command, Stdio},
};

use rusqlite::params;

use super::*;
use crate::store::repair::{audit, indexes};

const CHILD: &str = "DISTCHAT_TEST_STORE_TO_KILL";

async fn count(store: &Store, room: RoomNo) -> usize {
    store.reload(room).await.unwrap();
    store.load(room, keypair(0).author()).await.unwrap().index.len() as usize
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_rooms_commit_at_once() {
    let temp = tempfile::tempdir().unwrap();
    let store = Store::open(Some(&temp.path().join("h"))).unwrap();
    let mut tasks = tokio::task::JoinSet::new();
    for author in 0..20_u8 {
        let store = store.clone();
        tasks.spawn(async move {
            let room = store.room(&name(&format!("room{}", author % 5))).await.unwrap();
            let mut waiting = Vec::new();
            for seq in 0..50 {
                let message = message(author, seq, 1000 + seq, 0, b"hello");
                let key = message.key();
                waiting.push((key, submit(&store, room, keypair(0).author(), commit_of(vec![message])).await));
            }
            for (key, done) in waiting {
                done.await.unwrap().unwrap();
                assert_eq!(store.holds(room, vec![key]).await.unwrap(), [true]);
            }
        });
    }
    while let Some(task) = tasks.join_next().await {
        task.unwrap();
    }
    for room in 0..5 {
        let room = store.room(&name(&format!("room{room}"))).await.unwrap();
        assert_eq!(count(&store, room).await, 200);
    }
    store.close().await;
    store.close().await;
    assert_eq!(store.room(&name("late")).await, Err(StoreError::Closed));
    let mut files: Vec<_> = fs::read_dir(temp.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    files.sort();
    assert_eq!(files, ["h", "search.sqlite3"], "nothing but the one file and the index is left");
}

/// Not a test of its own: run as a child process, it writes as fast as it can, and prints which messages were saved,
/// until it is killed.
#[test]
fn writer_to_be_killed() {
    let Ok(path) = std::env::var(CHILD) else { return };
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let store = Store::open(Some(Path::new(&path))).unwrap();
        let room = store.room(&name("general")).await.unwrap();
        let (sender, mut saved) = tokio::sync::mpsc::channel(1024);
        tokio::task::spawn_blocking(move || {
            while let Some(key) = saved.blocking_recv() {
                let key: Key = key;
                // In one call, so that no other output splits the line.
                std::io::stdout().write_all(format!("\nsaved {} {}\n", key.time.0, key.id).as_bytes()).unwrap();
            }
        });
        for time in 2..u64::MAX {
            let message = message(0, time, time, 0, &[b'x'; 16_000]);
            let key = message.key();
            let sender = sender.clone();
            let done = Box::new(move |result: Result<(), StoreError>| {
                result.unwrap();
                let _ = sender.try_send(key);
            });
            let commit = Arc::new(commit_of(vec![message]));
            store
                .submit(CommitJob {
                    is_outgoing: false,
                    is_gossip: false,
                    tokens: Vec::new(),
                    room,
                    own: keypair(0).author(),
                    commit,
                    arrived_ms: 0,
                    frontier: FRONTIER,
                    done,
                })
                .await
                .unwrap();
        }
    });
}

#[tokio::test]
async fn saved_messages_survive_a_kill() {
    let temp = tempfile::tempdir().unwrap();
    let path = temp.path().join("h");
    let mut held = 0;
    // Enough messages for a checkpoint in between. The second run continues with what the first kill has left.
    for enough in [1200, 300] {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "store::tests::faults::writer_to_be_killed", "--nocapture"])
            .env(CHILD, &path)
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut saved = Vec::new();
        for line in BufReader::new(child.stdout.take().unwrap()).lines() {
            let line = line.unwrap();
            if let Some((time, id)) = line.strip_prefix("saved ").and_then(|rest| rest.split_once(' ')) {
                saved.push(Key { time: Timestamp(time.parse().unwrap()), id: MessageId::from_hex(id).unwrap() });
            }
            // Whatever it prints until it is dead counts as well.
            if saved.len() == enough {
                child.kill().unwrap();
            }
        }
        child.wait().unwrap();
        assert!(saved.len() >= enough);

        let store = Store::open(Some(&path)).unwrap();
        let room = store.room(&name("general")).await.unwrap();
        let checked = saved.len();
        assert_eq!(store.holds(room, saved).await.unwrap(), vec![true; checked]);
        let mut keys = keys_of(&store.load(room, keypair(0).author()).await.unwrap().index);
        assert!(keys.len() >= held);
        held = keys.len();
        keys.reverse();
        let newest = store.read(room, keys, usize::MAX).await.unwrap();
        assert!(newest.iter().all(|(key, bytes)| Message::decode(bytes).unwrap().key() == *key));
        store.close().await;
    }
}

#[tokio::test]
async fn a_bad_commit_fails_alone_and_with_what_builds_on_it() {
    for path in [None, Some(tempfile::tempdir().unwrap())] {
        let file = path.as_ref().map(|dir| dir.path().join("h"));
        let store = Store::open(file.as_deref()).unwrap();
        let first = store.room(&name("one")).await.unwrap();
        let second = store.room(&name("two")).await.unwrap();
        // Simulates a disk without space for this message, but with space for others.
        let full =
            "CREATE TEMP TRIGGER full BEFORE INSERT ON message WHEN NEW.seq = 13 BEGIN SELECT RAISE(ABORT, 'no'); END";
        store.sql(full).await;

        // The writer waits here, so the commits form one group.
        let entered = Arc::new(tokio::sync::Notify::new());
        let (release, released) = std::sync::mpsc::sync_channel::<()>(0);
        let held = store.clone();
        let told = Arc::clone(&entered);
        let pause = tokio::spawn(async move {
            held.on_writer(move |_| {
                told.notify_one();
                released.recv().unwrap();
                Ok(())
            })
            .await
        });
        entered.notified().await;
        let own = keypair(0).author();
        let mut answers = Vec::new();
        for (room, seq) in [(first, 1), (second, 1), (first, 13), (second, 2), (first, 14), (second, 3)] {
            answers.push(submit(&store, room, own, commit_of(vec![message(0, seq, 100 + seq, 0, b"x")])).await);
        }
        release.send(()).unwrap();
        pause.await.unwrap().unwrap();
        let mut results = Vec::new();
        for answer in answers {
            results.push(answer.await.unwrap());
        }
        assert!(matches!(results[2], Err(StoreError::Failed { .. })), "{results:?}");
        assert_eq!(results[4], Err(StoreError::Stale));
        assert_eq!([0, 1, 3, 5].map(|i| results[i].clone()), [const { Ok(()) }; 4]);

        // This lasts until the room is loaded again. Then everything works.
        let late = || vec![message(0, 15, 115, 0, b"x")];
        assert_eq!(save(&store, first, late()).await, Err(StoreError::Stale));
        assert_eq!(count(&store, first).await, 1);
        assert_eq!(count(&store, second).await, 3);
        assert_eq!(save(&store, first, late()).await, Ok(()));
        assert_eq!(count(&store, first).await, 2);
        store.close().await;
    }
}

#[tokio::test]
async fn full_disk_is_reported_and_survived() {
    let temp = tempfile::tempdir().unwrap();
    let path = temp.path().join("h");
    let store = Store::open(Some(&path)).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    save(&store, room, vec![message(0, 0, 5, 0, b"first")]).await.unwrap();
    store.sql("PRAGMA max_page_count = 1").await;
    let large = |from: u64| (from..from + 50).map(|seq| message(0, seq, 10 + seq, 0, &[0; 10_000])).collect::<Vec<_>>();
    let error = save(&store, room, large(1)).await.unwrap_err();
    assert!(matches!(error, StoreError::Full { .. }), "{error:?}");
    assert!(error.to_string().contains(path.to_str().unwrap()), "{error}");
    assert_eq!(count(&store, room).await, 1);
    store.sql("PRAGMA max_page_count = 4294967294").await;
    save(&store, room, large(1)).await.unwrap();
    assert_eq!(count(&store, room).await, 51);
    store.close().await;
}

#[tokio::test]
async fn the_queue_is_bounded_by_bytes_too() {
    let store = Store::open(None).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    let large = commit_of((0..1200).map(|seq| message(0, seq, 10 + seq, 0, &[0; 16_000])).collect());
    assert!(weight(&large) > QUEUE_KIB << 9, "two of them are more than the bound");
    let mut waiting = Vec::new();
    for _ in 0..3 {
        waiting.push(submit(&store, room, keypair(0).author(), large.clone()).await);
    }
    store.close().await;
    for done in waiting {
        done.await.unwrap().unwrap();
    }
    assert_eq!(store.shared.queue_space.available_permits(), QUEUE_KIB);
}

#[tokio::test]
async fn a_key_put_back_finds_its_messages() {
    let store = Store::open(None).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    // Written while the node used another key.
    let messages: Vec<_> = (0..3).map(|seq| message(4, seq, 10 + seq, 0, b"x")).collect();
    let mut expect: Vec<_> = messages.iter().map(|message| (message.key(), message.seq())).collect();
    expect.reverse();
    save(&store, room, messages).await.unwrap();
    assert_eq!(store.load(room, keypair(4).author()).await.unwrap().snapshot.own, expect);
    assert_eq!(store.load(room, keypair(0).author()).await.unwrap().snapshot.own, []);
}

#[tokio::test]
async fn an_older_history_is_taken_over() {
    let temp = tempfile::tempdir().unwrap();
    let path = temp.path().join("h");
    let messages: Vec<_> = (0..500).map(|seq| message(0, seq, 10 + seq * 3, 0, b"x")).collect();
    {
        let conn = Connection::open(&path).unwrap();
        conn.execute_batch(schema::VERSIONS[0]).unwrap();
        conn.pragma_update(None, "application_id", 0x4443_6874).unwrap();
        conn.pragma_update(None, "user_version", 1).unwrap();
        conn.execute("INSERT INTO room VALUES (1, 'general', ?)", [[1; 32]]).unwrap();
        for message in &messages {
            let key = message.key();
            let at = message.body_at() as i64;
            let time = key.time.0.cast_signed();
            let row = params![1, time, key.id.0, 0, message.seq() as i64, at, true, 0, message.bytes()];
            conn.execute("INSERT INTO message VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)", row).unwrap();
        }
    }
    // First the history as it is, then with a new message between the old ones.
    let mut keys: Vec<Key> = messages.iter().map(Message::key).collect();
    for late in [None, Some(message(1, 0, 100, 0, b"late"))] {
        let store = Store::open(Some(&path)).unwrap();
        let room = store.room(&name("general")).await.unwrap();
        if let Some(late) = late {
            keys.push(late.key());
            keys.sort();
            save(&store, room, vec![late]).await.unwrap();
        }
        assert_eq!(keys_of(&store.load(room, keypair(0).author()).await.unwrap().index), keys);
        store.close().await;
    }
}

/// Users may edit their history as they like.
#[tokio::test]
async fn manually_deleted_messages_are_absent() {
    let store = Store::open(None).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    save(&store, room, (0..300).map(|seq| message(0, seq, 10 + seq, 0, b"x")).collect()).await.unwrap();
    store.sql("DELETE FROM message WHERE time > 15").await;
    assert_eq!(count(&store, room).await, 6);
    store.sql("DELETE FROM message WHERE time > 12").await;
    save(&store, room, vec![message(0, 999, 999, 0, b"x")]).await.unwrap();
    assert_eq!(count(&store, room).await, 4);
}

#[test]
fn a_newer_history_is_left_alone() {
    let temp = tempfile::tempdir().unwrap();
    let path = temp.path().join("h");
    drop(Store::open(Some(&path)).unwrap());
    let conn = Connection::open(&path).unwrap();
    conn.execute_batch("CREATE TABLE newer (x)").unwrap();
    let known = schema::VERSIONS.len() as i64;
    // The second number differs from the known one in a single bit, as if it were damaged.
    for found in [known + 1, known | 16] {
        conn.pragma_update(None, "user_version", found).unwrap();
        let error = Store::open(Some(&path)).err().unwrap();
        assert_eq!(error, StoreError::Newer { path: path.clone(), found, known });
        assert!(error.to_string().contains("use the newer version"), "{error}");
    }
}

#[track_caller]
fn check_damaged(error: &StoreError, path: &Path) {
    assert!(matches!(error, StoreError::Damaged { .. }), "{error:?}");
    let text = error.to_string();
    assert!(text.contains(path.to_str().unwrap()) && text.contains("moves it aside"), "{text}");
}

#[tokio::test]
async fn damaged_history_is_reported() {
    let temp = tempfile::tempdir().unwrap();
    let path = temp.path().join("h");

    fs::write(&path, "a letter to my aunt, ".repeat(1000)).unwrap();
    check_damaged(&Store::open(Some(&path)).err().unwrap(), &path);
    assert!(fs::read_to_string(&path).unwrap().starts_with("a letter"));

    fs::remove_file(&path).unwrap();
    Connection::open(&path).unwrap().execute_batch("CREATE TABLE recipe (text)").unwrap();
    check_damaged(&Store::open(Some(&path)).err().unwrap(), &path);

    fs::remove_file(&path).unwrap();
    let store = Store::open(Some(&path)).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    save(&store, room, (0..200).map(|seq| message(0, seq, 10 + seq, 0, &[0; 2000])).collect()).await.unwrap();
    store.close().await;
    let whole = fs::read(&path).unwrap();

    // The second half is missing.
    fs::write(&path, &whole[..whole.len() / 2]).unwrap();
    let error = match Store::open(Some(&path)) {
        Ok(store) => store.load(room, keypair(0).author()).await.err().unwrap(),
        Err(error) => error,
    };
    check_damaged(&error, &path);
}

#[test]
fn unusable_directory_is_reported() {
    let temp = tempfile::tempdir().unwrap();
    for path in [temp.path().join("no").join("h"), temp.path().to_owned()] {
        let error = Store::open(Some(&path)).err().unwrap();
        assert!(matches!(error, StoreError::Unusable { .. }), "{error:?}");
        assert!(error.to_string().contains("belong to you"), "{error}");
    }
}

/// What users see who open their history with `sqlite3`.
#[tokio::test]
async fn history_is_readable_with_plain_sql() {
    let temp = tempfile::tempdir().unwrap();
    let path = temp.path().join("h");
    let store = Store::open(Some(&path)).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    let at = |ms: u64| Timestamp::from_millis(1_700_000_000_000 + ms).0;
    let messages = vec![
        message(0, 0, at(0), 0, b"before"),
        message(0, 1, at(1), 1, "Zo\u{eb}".as_bytes()),
        message(0, 2, at(2), 0, "h\u{e9}llo".as_bytes()),
        message(1, 0, at(3), 0, b"from another"),
        message(1, 0, at(4), 5, b"not a text"),
    ];
    save(&store, room, messages).await.unwrap();

    let conn = schema::open_reader(&path).unwrap();
    let mut statement = conn.prepare("SELECT room, time, author, nick, text FROM chat").unwrap();
    let rows = statement.query_map([], |row| {
        let texts: [String; 4] = [row.get(0)?, row.get(1)?, row.get(2)?, row.get(4)?];
        Ok((texts, row.get::<_, Option<String>>(3)?))
    });
    let rows: Vec<_> = rows.unwrap().map(Result::unwrap).collect();
    let line = |ms: u64, author: u8, nick: Option<&str>, text: &str| {
        let time = format!("2023-11-14T22:13:20.{ms:03}Z");
        (["general".into(), time, keypair(author).author().short(), text.into()], nick.map(str::to_owned))
    };
    assert_eq!(rows, [line(0, 0, None, "before"), line(2, 0, Some("Zoë"), "héllo"), line(3, 1, None, "from another")]);
    store.close().await;
}

/// Frequent queries use an index instead of scanning the room.
#[test]
fn the_indexes_are_used() {
    let conn = schema::open_writer(None).unwrap();
    let mut wrong = Vec::new();
    for (query, index) in [
        (query::OWN.as_str(), "USING COVERING INDEX message_own (room=? AND own=? AND <expr>=?)"),
        (query::NAMED.as_str(), "USING COVERING INDEX message_nick (room=? AND <expr>>?)"),
        (query::NICKS.as_str(), "USING INDEX message_nick (room=? AND <expr>=?)"),
        (keys::AT, "USING PRIMARY KEY (room=? AND (time,id)<(?,?))"),
        (keys::NEXT_PAGE, "USING PRIMARY KEY (room=? AND (time,id)>(?,?))"),
        (query::DOWN, "USING PRIMARY KEY (room=? AND (time,id)<(?,?))"),
        (query::BELOW, "USING PRIMARY KEY (room=? AND (time,id)<(?,?))"),
        (audit::DOWN, "USING PRIMARY KEY (room=? AND (time,id)<(?,?))"),
        (indexes::LACKING.as_str(), "SEARCH m USING PRIMARY KEY (room=? AND (time,id)>(?,?) AND (time,id)<(?,?))"),
        (
            indexes::LACKING.as_str(),
            "USING COVERING INDEX message_own (room=? AND own=? AND <expr>=? AND time=? AND id=? AND seq=?)",
        ),
        (indexes::LACKING.as_str(), "USING COVERING INDEX message_nick (room=? AND <expr>=? AND time=? AND id=?)"),
        (indexes::LACKING.as_str(), "USING COVERING INDEX message_reaction (room=? AND <expr>=? AND time=? AND id=?)"),
        (indexes::LACKING.as_str(), "USING COVERING INDEX message_topic (room=? AND time=? AND id=?)"),
        (&query::select(&query::IS_LINE, query::BEFORE), "USING PRIMARY KEY (room=? AND (time,id)<(?,?))"),
        (&query::select(&query::IS_LINE, query::AT), "USING PRIMARY KEY (room=? AND time=? AND id=?)"),
        (&about::query(distchat_crdt::kind::REPLY), "USING INDEX message_reply (room=? AND <expr>>? AND <expr><?)"),
        (&query::select(&query::IS_LINE, query::AFTER), "USING PRIMARY KEY (room=? AND (time,id)>(?,?))"),
        (
            &about::query(distchat_crdt::kind::REACTION),
            "USING INDEX message_reaction (room=? AND <expr>>? AND <expr><?)",
        ),
        (
            &about::query(distchat_crdt::kind::EDIT),
            "USING INDEX message_kind (room=? AND kind=? AND <expr>>? AND <expr><?)",
        ),
        (
            indexes::LACKING.as_str(),
            "USING COVERING INDEX message_kind (room=? AND kind=? AND <expr>=? AND time=? AND id=?)",
        ),
        (query::TOPICS.as_str(), "USING INDEX message_topic (room=? AND time<?)"),
        (keys::BELOW, "USING PRIMARY KEY (room=? AND (time,id)<(?,?))"),
        (keys::BELOW_UNPAGED, "USING PRIMARY KEY (room=? AND (time,id)<(?,?))"),
        (&super::super::search::hit_query(), "USING PRIMARY KEY (room=? AND time=? AND id=?)"),
        ("SELECT nick FROM chat", "USING INDEX message_nick (room=? AND <expr>=? AND (time,id)<(?,?))"),
    ] {
        let mut statement = conn.prepare(&format!("EXPLAIN QUERY PLAN {query}")).unwrap();
        let parameters = statement.parameter_count();
        let plan = statement.query_map(rusqlite::params_from_iter(vec![1; parameters]), |row| row.get(3));
        let plan: Vec<String> = plan.unwrap().map(Result::unwrap).collect();
        let uses_index = plan.iter().any(|step| step.contains(index));
        let sorts = plan.iter().any(|step| step.contains("TEMP B-TREE"));
        if !uses_index || sorts {
            wrong.push(format!("{plan:?} instead of {index} for {query}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// Planning a statement again for every page or key would cost more than reading the data.
#[test]
fn plans_are_made_once() {
    let conn = schema::open_writer(None).unwrap();
    for query in [keys::AT, keys::NEXT_PAGE, query::DOWN, query::BELOW, audit::DOWN] {
        let mut statement = conn.prepare(query).unwrap();
        for time in 0..5 {
            let mut rows = statement.query(params![1, time, [time as u8; 32]]).unwrap();
            assert!(rows.next().unwrap().is_none());
        }
        assert_eq!(statement.get_status(rusqlite::StatementStatus::RePrepare), 0, "{query}");
    }
}
