//! What a transaction leaves in the log when it is rolled back, because the disk was full or failed. It is not taken
//! for damage, and hides no messages.

use std::fs;

use super::{
    damage::{FRAME, LOG_HEADER, history, last_transaction, state, talk, with_log},
    *,
};
use crate::store::repair::salvage::log::LogState;

/// Continues a history from its file and its log, and returns the log as a kill would leave it.
pub(super) async fn go_on(path: &Path, log: &[u8], commits: &[&[Message]], script: &'static str) -> Vec<u8> {
    let temp = tempfile::tempdir().unwrap();
    let there = temp.path().join("history.sqlite3");
    let log_there = temp.path().join("history.sqlite3-wal");
    fs::copy(path, &there).unwrap();
    fs::write(&log_there, log).unwrap();
    let store = Store::open(Some(&there)).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    for commit in commits {
        save(&store, room, commit.to_vec()).await.unwrap();
    }
    store.sql(script).await;
    let written = fs::read(log_there).unwrap();
    store.close().await;
    assert!(written.starts_with(log) && written.len() > log.len(), "it is the same log");
    written
}

/// Returns a log that has overwritten the beginning of another one.
pub(super) fn over(above: &[u8], below: &[u8]) -> Vec<u8> {
    assert!(above.len() < below.len(), "{} {}", above.len(), below.len());
    [above, &below[above.len()..]].concat()
}

/// A history, and its log after a long transaction was rolled back and others were committed.
struct RolledBackHistory {
    _temp: tempfile::TempDir,
    path: PathBuf,
    /// What was committed last, and is only in the log.
    said: Vec<Message>,
    /// The log with these commits, without anything behind them.
    log: Vec<u8>,
    /// The log as the long transaction had left it.
    rolled_back: Vec<u8>,
}

impl RolledBackHistory {
    async fn new() -> Self {
        let (_, commits) = talk(1);
        let (temp, path) = history(&commits).await;
        let store = Store::open(Some(&path)).unwrap();
        let room = store.room(&name("general")).await.unwrap();
        save(&store, room, (0..1500).map(|n| message(2, n, 1000 * (n + 1), 0, &[b'x'; 200])).collect()).await.unwrap();
        store.close().await;
        // The long transaction begins with the pages that it changes. The pages that it adds follow, and have the same
        // numbers as those that the next transactions add.
        let long: Vec<Message> = (0..100).map(|n| message(3, n, 15_000 * n + 500, 0, &[b'y'; 12_000])).collect();
        let said: Vec<Message> = (0..3).map(|n| message(4, n, 2_000_000 + n, 0, &[b'z'; 6000])).collect();
        let begun = go_on(&path, &[], &[], "CREATE TABLE first (x)").await;
        let rolled_back = go_on(&path, &begun, &[&long], "").await;
        let log = go_on(&path, &begun, &[&said[..1], &said[1..2], &said[2..]], "").await;
        Self { _temp: temp, path, said, log, rolled_back }
    }

    /// Returns which of the last commits are held with this log, and the reports.
    async fn held(&self, log: &[u8]) -> (Vec<bool>, Vec<String>) {
        let (held, told) = with_log(&self.path, log).await;
        (self.said.iter().map(|message| held.contains(&message.key())).collect(), told)
    }
}

#[tokio::test]
async fn rolled_back_transaction_is_no_damage() {
    let history = RolledBackHistory::new().await;
    let full_disk = &history.rolled_back[..history.rolled_back.len() - FRAME];
    assert_eq!(state(&over(&history.log, full_disk)), LogState::Sound);
    // If only the sync failed, the end of the transaction is there. It could be one that was damaged.
    let failed_sync = over(&history.log, &history.rolled_back);
    assert!(matches!(state(&failed_sync), LogState::Doubtful { .. }));
    let (held, _) = history.held(&failed_sync).await;
    assert_eq!(held, [true; 3]);

    // The power fails during the last commit, and one of its pages does not reach the disk.
    let first = last_transaction(&history.log);
    let frames = (history.log.len() - LOG_HEADER) / FRAME;
    for below in [full_disk, &history.rolled_back] {
        for page in first..frames {
            let mut torn = over(&history.log, below);
            let bytes = LOG_HEADER + page * FRAME..LOG_HEADER + (page + 1) * FRAME;
            torn[bytes.clone()].copy_from_slice(&below[bytes]);
            assert!(!matches!(state(&torn), LogState::Changed(_)), "{:?}", state(&torn));
        }
    }
    let mut torn = over(&history.log, full_disk);
    let last = LOG_HEADER + (frames - 1) * FRAME..LOG_HEADER + frames * FRAME;
    torn[last.clone()].copy_from_slice(&full_disk[last]);
    assert_eq!(history.held(&torn).await, (vec![true, true, false], Vec::new()));
}

/// The sync of a short transaction fails as well, and the test of the disk overwrites its first page.
#[tokio::test]
async fn two_rolled_back_transactions_are_no_damage() {
    let history = RolledBackHistory::new().await;
    let short = go_on(&history.path, &history.log, &[&[message(5, 0, 3_000_000, 0, b"refused")]], "").await;
    let tested = go_on(&history.path, &history.log, &[], "CREATE TABLE tested (x)").await;
    let log = over(&over(&tested, &short), &history.rolled_back);
    assert!(matches!(state(&log), LogState::Doubtful { .. }));
    let (held, _) = history.held(&log).await;
    assert_eq!(held, [true; 3]);
}

#[tokio::test]
async fn rollback_does_not_hide_later_messages() {
    let history = RolledBackHistory::new().await;
    let mut log = over(&history.log, &history.rolled_back);
    let frame_header = 24;
    let inside_first_page = LOG_HEADER + frame_header + 2500;
    log[inside_first_page] ^= 1;
    let (held, told) = history.held(&log).await;
    assert!(matches!(&told[..], [told] if told.contains("page 1 of its log was changed")), "{told:?}");
    assert_eq!(held, [true; 3]);
}
