//! The store of files, on a real database. A file's tag and all its bytes are one number.

use std::fs;

use tempfile::TempDir;

use super::*;
use crate::net::relay::wire::{Part, part_count};

const NOW: u64 = 1_800_000_000;
/// Four parts, of which the last is short.
const SIZE: u64 = 200_000;
/// Two files fit, and a third does not.
const QUOTA: u64 = 500_000;
const ABSENT: Response = Response::Stored { parts: 0, whole: false };
const WHOLE: Response = Response::Stored { parts: 4, whole: true };

fn open(directory: &TempDir, limits: Limits) -> FileStore {
    FileStore::new(directory.path(), limits, watch::Sender::default())
}

fn part(byte: u8, number: u64) -> Part {
    Part::cut(vec![byte; part_len(SIZE, number).unwrap() + MAX_PART_EXTRA])
}

fn deposit(byte: u8, number: u64) -> FileRequest {
    FileRequest::Deposit { number, keep: None, part: part(byte, number) }
}

fn ask(store: &mut FileStore, file: u8, request: FileRequest) -> Response {
    store.answer(NOW, Tag([file; 32]), SIZE, request).unwrap()
}

fn deposit_whole(store: &mut FileStore, file: u8) {
    for number in 0..part_count(SIZE) {
        ask(store, file, deposit(file, number));
    }
    assert_eq!(ask(store, file, FileRequest::Status), WHOLE);
}

fn is_on_disk(directory: &TempDir, file: u8) -> bool {
    ["files.db", "files.db-wal"].iter().any(|name| {
        let bytes = fs::read(directory.path().join(name)).unwrap();
        bytes.windows(64).any(|window| window == [file; 64])
    })
}

#[test]
fn parts_come_in_any_order_and_outlast_a_restart() {
    let directory = TempDir::new().unwrap();
    let mut store = open(&directory, Limits::default());
    assert_eq!(ask(&mut store, 1, deposit(1, 3)), ABSENT);
    assert_eq!(ask(&mut store, 1, deposit(1, 1)), ABSENT);
    assert_eq!(ask(&mut store, 1, deposit(1, 0)), Response::Stored { parts: 2, whole: false });
    drop(store);

    let mut store = open(&directory, Limits::default());
    assert_eq!(ask(&mut store, 1, FileRequest::Fetch { number: 2 }), Response::Part(None));
    assert_eq!(ask(&mut store, 1, deposit(1, 2)), WHOLE);
    // A second deposit replaces nothing.
    assert_eq!(ask(&mut store, 1, deposit(9, 3)), WHOLE);
    assert_eq!(ask(&mut store, 1, FileRequest::Fetch { number: 3 }), Response::Part(Some(part(1, 3))));
    let stored_file_bytes = SIZE + overhead(SIZE);
    let expected = Metrics { stored_files: 1, stored_file_bytes, file_deposits: 1, ..Metrics::default() };
    assert_eq!(*store.metrics.borrow(), expected);
}

#[test]
fn oldest_file_is_evicted_whole_and_refusals_evict_nothing() {
    let directory = TempDir::new().unwrap();
    let mut store = open(&directory, Limits { stored_files: Some(QUOTA), ..Limits::default() });
    for file in 1..=3 {
        deposit_whole(&mut store, file);
    }
    for size in [QUOTA, u64::MAX] {
        for request in [FileRequest::Status, deposit(4, 0)] {
            assert_eq!(store.answer(NOW, Tag([4; 32]), size, request), Ok(Response::Refused(Refusal::FileSize)));
        }
    }
    for number in [3, 4, u64::MAX] {
        let misplaced = FileRequest::Deposit { number, keep: None, part: part(4, 0) };
        assert_eq!(ask(&mut store, 4, misplaced), Response::Refused(Refusal::Part));
    }
    assert_eq!([1, 2, 3].map(|file| ask(&mut store, file, FileRequest::Status)), [Response::Evicted, WHOLE, WHOLE]);
    assert_eq!(store.metrics.borrow().evicted_files, 1);
    assert_eq!(store.metrics.borrow().stored_file_bytes, 2 * (SIZE + overhead(SIZE)));
}

#[test]
fn whole_file_is_remembered_while_its_sender_may_offer_it() {
    let directory = TempDir::new().unwrap();
    let mut store = open(&directory, Limits { stored_files: Some(QUOTA), ..Limits::default() });
    ask(&mut store, 1, deposit(1, 0));
    for file in 2..=4 {
        deposit_whole(&mut store, file);
    }
    drop(store);

    let mut store = open(&directory, Limits::default());
    assert_eq!([1, 2].map(|file| ask(&mut store, file, FileRequest::Status)), [ABSENT, Response::Evicted]);
    let month = Limits::default().keep.as_secs();
    assert_eq!(store.answer(NOW + month, Tag([3; 32]), SIZE, FileRequest::Status), Ok(Response::Evicted));
    store.clean(NOW + month).unwrap();
    assert_eq!([2, 3].map(|file| ask(&mut store, file, FileRequest::Status)), [Response::Evicted, Response::Evicted]);
    store.clean(NOW + 2 * month).unwrap();
    assert_eq!(ask(&mut store, 2, FileRequest::Status), ABSENT);
}

#[test]
fn files_give_up_the_quota_that_messages_need() {
    let directory = TempDir::new().unwrap();
    let mut store = open(&directory, Limits { stored: QUOTA, ..Limits::default() });
    deposit_whole(&mut store, 1);
    deposit_whole(&mut store, 2);
    store.metrics.send_modify(|metrics| metrics.stored_bytes = SIZE);
    store.clean(NOW).unwrap();
    assert_eq!(store.answer(NOW, Tag([3; 32]), 2 * SIZE, deposit(3, 0)), Ok(Response::Refused(Refusal::Stored)));
    assert_eq!([1, 2].map(|file| ask(&mut store, file, FileRequest::Status)), [Response::Evicted, WHOLE]);
    assert!(fs::metadata(&store.path).unwrap().len() < QUOTA - SIZE);
    assert_eq!(max_file(&Limits { stored: 0, ..Limits::default() }), None);
    assert_eq!(max_file(&Limits { stored_per_tag: 0, ..Limits::default() }), None);
}

#[cfg(unix)]
#[test]
fn files_give_up_a_nearly_full_disk() {
    let directory = TempDir::new().unwrap();
    let mut store = open(&directory, Limits::default());
    deposit_whole(&mut store, 1);
    store.reserved_disk_bytes = u64::MAX;
    assert_eq!(ask(&mut store, 2, deposit(2, 0)), Response::Refused(Refusal::Disk));
    store.clean(NOW).unwrap();
    assert!(!is_on_disk(&directory, 1));
}

#[test]
fn full_disk_costs_only_the_oldest_files() {
    let directory = TempDir::new().unwrap();
    let mut store = open(&directory, Limits::default());
    for file in 1..=90 {
        deposit_whole(&mut store, file);
    }
    let full = rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_FULL);
    let failed = store.with_database::<()>(|_, _| Err(rusqlite::Error::SqliteFailure(full, None)));
    assert!(failed.unwrap_err().contains("the oldest files"));
    assert_eq!([1, 90].map(|file| ask(&mut store, file, FileRequest::Status)), [Response::Evicted, WHOLE]);
}

#[test]
fn expired_file_is_not_served_and_leaves_the_disk() {
    let directory = TempDir::new().unwrap();
    let mut store = open(&directory, Limits::default());
    for (file, keep) in [(1, 60), (2, u32::MAX)] {
        ask(&mut store, file, FileRequest::Deposit { number: 0, keep: Some(keep), part: part(file, 0) });
        deposit_whole(&mut store, file);
    }
    let tag = Tag([1; 32]);
    assert_eq!(store.answer(NOW + 59, tag, SIZE, FileRequest::Status), Ok(WHOLE));
    assert_eq!(store.answer(NOW + 60, tag, SIZE, FileRequest::Fetch { number: 0 }), Ok(Response::Part(None)));
    // Its name is free again.
    assert_eq!(store.answer(NOW + 60, tag, SIZE, deposit(3, 1)), Ok(ABSENT));
    assert_eq!([1, 2].map(|file| is_on_disk(&directory, file)), [false, true]);
    store.clean(NOW + Limits::default().keep.as_secs()).unwrap();
    assert_eq!([2, 3].map(|file| is_on_disk(&directory, file)), [false, true]);
}

#[test]
fn damaged_database_is_replaced_and_a_newer_one_is_kept() {
    let directory = TempDir::new().unwrap();
    let mut store = open(&directory, Limits::default());
    fs::write(&store.path, [7; 10_000]).unwrap();
    assert!(store.clean(NOW).unwrap_err().contains("it was deleted"));
    deposit_whole(&mut store, 1);

    store.database = None;
    rusqlite::Connection::open(&store.path).unwrap().execute_batch("PRAGMA user_version = 2").unwrap();
    assert!(store.clean(NOW).unwrap_err().contains("a newer release"));
    assert!(fs::metadata(&store.path).unwrap().len() > SIZE);
}
