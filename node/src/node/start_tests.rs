//! Starts that fail, and the warnings that the next start must still give.

use std::{fs, net::TcpListener};

use super::{tests::config, *};
use crate::Post;

/// The kinds of damage to a history, and what the warning about each contains.
const DAMAGES: [(&str, &str); 3] =
    [("its first bytes", "was damaged"), ("its last change", "written completely"), ("all", "was missing or empty")];

/// A profile whose process was killed, and whose history was damaged after that.
async fn damaged(what: &str) -> (tempfile::TempDir, Builder) {
    let running = tempfile::tempdir().unwrap();
    let killed = tempfile::tempdir().unwrap();
    let config = |dir: &tempfile::TempDir| config("alice").memory(false).data_dir(dir.path()).offline(true);
    let node = config(&running).start().await.unwrap();
    let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
    for number in 0..3 {
        room.post(&Post::text(format!("line {number}"))).await.unwrap();
    }
    let from = running.path().join("alice");
    let to = killed.path().join("alice");
    crate::util::private::create_dir(&to).unwrap();
    for name in ["key", "history.sqlite3", "history.sqlite3-wal"] {
        fs::copy(from.join(name), to.join(name)).unwrap();
    }
    node.shutdown().await;
    let file = to.join("history.sqlite3");
    let log = to.join("history.sqlite3-wal");
    match what {
        "its first bytes" => fs::write(&file, [0x5a; 8192]).unwrap(),
        "its last change" => {
            let mut bytes = fs::read(&log).unwrap();
            let last = bytes.len() - 100;
            bytes[last] ^= 1;
            fs::write(&log, bytes).unwrap();
        }
        _ => {
            fs::remove_file(&file).unwrap();
            fs::remove_file(&log).unwrap();
            fs::write(to.join("search.sqlite3"), "").unwrap();
        }
    }
    let config = config(&killed);
    (killed, config)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn history_warnings_survive_a_failed_start() {
    for (what, words) in DAMAGES {
        let (_dir, config) = damaged(what).await;
        let occupied = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = format!("/ip4/127.0.0.1/tcp/{}", occupied.local_addr().unwrap().port());
        let failing = config.clone().offline(false).listen([address.parse().unwrap()]);
        for _ in 0..2 {
            let error = failing.clone().start().await.unwrap_err();
            assert!(error.to_string().contains("listen"), "{error}");
        }
        // A run that never asks for the warnings does not use them up either.
        config.clone().start().await.unwrap().shutdown().await;
        let node = config.clone().start().await.unwrap();
        let warnings = node.warnings().to_vec();
        assert!(warnings.len() == 1 && warnings[0].contains(words), "{what}: {warnings:?}");
        node.shutdown().await;
        // Once given, a warning is not repeated.
        let node = config.start().await.unwrap();
        assert_eq!(node.warnings(), [""; 0], "{what}");
        node.shutdown().await;
    }
}

#[tokio::test]
async fn cancelled_task_is_no_crash() {
    let cancelled = tokio::spawn(std::future::pending());
    cancelled.abort();
    assert!(!super::join(cancelled, "a task").await);
    assert!(super::join(tokio::spawn(async { panic!("as the test wants") }), "a task").await);
}
