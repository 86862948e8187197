//! Damage to the database's rows and files, and what can be saved.

use std::{
    collections::BTreeSet,
    fs,
    io::{Seek, SeekFrom, Write},
    sync::Arc,
};

use distchat_crdt::{Room, Snapshot, Zip215, clock::Clock, kind};
use rusqlite::params;

use super::*;
use crate::store::repair::salvage::{self, log::LogState};

pub(super) const ME: u8 = 0;
/// The size of a log's header.
pub(super) const LOG_HEADER: usize = 32;
/// The size of a page in a log, with its header.
pub(super) const FRAME: usize = 24 + schema::PAGE;

fn clock(second: u64) -> Clock {
    let now = distchat_crdt::clock::Now { wall_ms: 1_700_000_000_000 + 1000 * second, ..Default::default() };
    distchat_crdt::clock::Clocks::default().read(now)
}

/// A conversation between two authors, who say something every other second: one author's room, and its commits. One
/// message never arrives, and some are long.
pub(super) fn talk(count: u64) -> (Room, Vec<Commit>) {
    let id = RoomId::of(&name("general"));
    let room = |author: u8| Room::new(id, keypair(author).author(), Arc::new(Zip215::new([3; 32])));
    let mut me = room(ME);
    let mut other = room(1);
    let mut commits = Vec::new();
    for n in 0..count {
        let long = "long ".repeat(if n % 7 == 0 { 1900 } else { 1 });
        let mine = vec![(if n == 3 { kind::NICK } else { kind::TEXT }, format!("{n} {long}").into_bytes())];
        let (commit, ..) = me.say(&keypair(ME), &clock(2 * n), mine);
        commits.push(commit);
        let theirs =
            if n == 5 { (kind::TOPIC, b"topic".to_vec()) } else { (kind::TEXT, format!("you {n}").into_bytes()) };
        let (said, ..) = other.say(&keypair(1), &clock(2 * n + 1), vec![theirs]);
        other.merge(commits.last().unwrap().messages.clone());
        // One of the other's messages never arrives.
        if n != count / 2 {
            commits.push(me.merge(said.messages).commit);
        }
    }
    (me, commits)
}

async fn write(store: &Store, commits: &[Commit]) -> RoomNo {
    let room = store.room(&name("general")).await.unwrap();
    for commit in commits {
        submit(store, room, keypair(ME).author(), commit.clone()).await.await.unwrap().unwrap();
    }
    room
}

/// Opens the history like a node that delivers the reports to its user.
pub(super) fn open(path: &Path, own: AuthorId) -> Result<(Store, Vec<String>), StoreError> {
    let (store, reports) = salvage::open(path, own)?;
    store.clear_reports();
    Ok((store, reports))
}

/// Creates a history with these commits in a directory of its own, and closes it.
pub(super) async fn history(commits: &[Commit]) -> (tempfile::TempDir, PathBuf) {
    let temp = tempfile::tempdir().unwrap();
    let path = temp.path().join("history.sqlite3");
    let (store, told) = open(&path, keypair(ME).author()).unwrap();
    assert_eq!(told, [""; 0]);
    write(&store, commits).await;
    store.close().await;
    (temp, path)
}

pub(super) fn messages(commits: &[Commit]) -> Vec<Message> {
    commits.iter().flat_map(|commit| commit.messages.clone()).collect()
}

/// Returns the room as it is without these messages.
fn without(commits: &[Commit], gone: &BTreeSet<Key>) -> Room {
    let mut room = Room::new(RoomId::of(&name("general")), keypair(ME).author(), Arc::new(Zip215::new([4; 32])));
    room.merge(messages(commits).into_iter().filter(|message| !gone.contains(&message.key())).collect());
    room
}

#[track_caller]
pub(super) fn assert_same(loaded: LoadedRoom, expect: &Room, what: &str) {
    let LoadedRoom { index, snapshot, .. } = loaded;
    let Snapshot { mut heads, mut claims, authors, own, .. } = snapshot;
    assert_eq!(index.root(), expect.fingerprint(), "{what}");
    heads.sort();
    claims.sort();
    assert!(heads.iter().eq(expect.heads()), "{what}");
    assert_eq!(claims, expect.holes().collect::<Vec<_>>(), "{what}");
    assert_eq!(authors.into_iter().collect::<std::collections::BTreeMap<_, _>>(), *expect.authors(), "{what}");
    assert!(own.iter().all(|(key, _)| expect.index().contains(key)), "{what}");
}

#[tokio::test]
async fn any_alteration_of_a_room_is_repaired() {
    let (whole, commits) = talk(30);
    let all = messages(&commits);
    let at = |n: usize| (all[n].key().time.0.cast_signed(), all[n].key().id.0);
    let flipped = |n: usize| {
        let mut bytes = all[n].bytes().to_vec();
        let last = bytes.len() - 70;
        bytes[last] ^= 1;
        bytes
    };
    // What is edited; which messages are lost by that (a number without a message stands for the newest own one); and
    // whether it is noticed when the room is loaded, or only by the scrub.
    type Edit<'a> = (&'static str, Box<dyn Fn(&Connection) + 'a>, &'a [usize], bool);
    let sql = |script: &'static str| Box::new(move |conn: &Connection| conn.execute_batch(script).unwrap());
    let edits: [Edit<'_>; 15] = [
        (
            "a message's bytes",
            Box::new(|conn| {
                let (time, id) = at(21);
                conn.execute("UPDATE message SET bytes = ? WHERE time = ? AND id = ?", params![flipped(21), time, id])
                    .unwrap();
            }),
            &[21],
            false,
        ),
        (
            "bytes too short to have an author",
            Box::new(|conn| {
                let (time, id) = at(21);
                conn.execute("UPDATE message SET bytes = x'00' WHERE time = ? AND id = ?", params![time, id]).unwrap();
            }),
            &[21],
            false,
        ),
        (
            "the newest own message's bytes",
            Box::new(|conn| {
                let n = all.iter().rposition(|message| message.author() == keypair(ME).author()).unwrap();
                let (time, id) = at(n);
                conn.execute("UPDATE message SET bytes = ? WHERE time = ? AND id = ?", params![flipped(n), time, id])
                    .unwrap();
            }),
            &[usize::MAX],
            true,
        ),
        (
            "a kind",
            Box::new(|conn| {
                let (time, id) = at(10);
                conn.execute("UPDATE message SET kind = 77 WHERE time = ? AND id = ?", params![time, id]).unwrap();
            }),
            &[],
            false,
        ),
        ("a row that is none", sql("INSERT INTO message VALUES (1, 5, x'00', 'x', 0, 0, 0, 0, 7, 0)"), &[], false),
        ("a head that is none", sql("UPDATE head SET time = time + 1"), &[], true),
        ("no heads", sql("DELETE FROM head"), &[], true),
        ("a claim", sql("UPDATE claim SET vouched_seq = vouched_seq + 1"), &[], true),
        ("no claims", sql("DELETE FROM claim"), &[], true),
        ("ranges that cannot be read", sql("UPDATE author SET ranges = x'ff'"), &[], true),
        ("ranges", sql("UPDATE author SET ranges = x'0003'"), &[], true),
        ("sums", sql("UPDATE sums SET heads = heads + 1"), &[], true),
        ("no sums", sql("DELETE FROM sums"), &[], true),
        ("no pages of keys", sql("DELETE FROM key_page"), &[], true),
        ("a frontier", sql("UPDATE room SET frontier = x'00'"), &[], true),
    ];
    for (what, edit, gone, at_once) in edits {
        let (_temp, path) = history(&commits).await;
        edit(&Connection::open(&path).unwrap());
        let store = Store::open(Some(&path)).unwrap();
        let room = store.room(&name("general")).await.unwrap();
        let own = keypair(ME).author();
        let mut loaded = store.load(room, own).await.unwrap();
        assert!(store.size(room).await.is_ok(), "{what}");
        if !at_once {
            assert_eq!(loaded.mended, None, "{what}");
            store.wait_for_damage(room, own).await;
            loaded = store.load(room, own).await.unwrap();
            assert!(loaded.mended.is_some(), "{what}");
        }
        let newest_own = || all.iter().filter(|message| message.author() == own).map(Message::key).max().unwrap();
        let gone = gone.iter().map(|n| all.get(*n).map_or_else(newest_own, Message::key)).collect();
        let expect = without(&commits, &gone);
        assert_eq!(expect.fingerprint() == whole.fingerprint(), gone.is_empty());
        assert_same(loaded, &expect, what);

        // The repair is permanent, and lost messages come back as from a peer.
        let mut again = expect;
        let back = again.merge(messages(&commits)).commit;
        if !gone.is_empty() {
            submit(&store, room, own, back).await.await.unwrap().unwrap();
        }
        let loaded = store.load(room, own).await.unwrap();
        assert_eq!(loaded.mended, None, "{what}");
        assert_same(loaded, &whole, what);
        store.close().await;
    }
}

/// Loads the room, and returns the index of its keys.
pub(super) async fn held(store: &Store) -> Index {
    let room = store.room(&name("general")).await.unwrap();
    store.load(room, keypair(ME).author()).await.unwrap().index
}

/// Returns the files beside the history that are no longer in use.
pub(super) fn aside(path: &Path) -> Vec<PathBuf> {
    let names = fs::read_dir(path.parent().unwrap()).unwrap().map(|entry| entry.unwrap().path());
    let known = ["history.sqlite3", "search.sqlite3", "search.sqlite3-wal", "search.sqlite3-shm"];
    names.filter(|path| !known.contains(&path.file_name().unwrap().to_str().unwrap())).collect()
}

#[tokio::test]
async fn every_message_is_found_without_the_database() {
    let (whole, commits) = talk(200);
    let (_temp, path) = history(&commits).await;
    // Destroy the file's header, without which SQLite cannot read the other pages.
    let mut file = fs::OpenOptions::new().write(true).open(&path).unwrap();
    file.write_all(&[0x5a; 100]).unwrap();
    let before = fs::read(&path).unwrap();
    let (store, told) = open(&path, keypair(ME).author()).unwrap();
    assert!(told[0].contains("was damaged") && told[0].contains("399 messages"), "{told:?}");
    let loaded = store.load(store.room(&name("general")).await.unwrap(), keypair(ME).author()).await.unwrap();
    assert_same(loaded, &whole, "salvaged");
    store.close().await;
    let [aside] = &aside(&path)[..] else { panic!("one file") };
    assert!(aside.file_name().unwrap().to_str().unwrap().starts_with("history-damaged-2"), "{aside:?}");
    assert!(told[0].contains(aside.to_str().unwrap()), "{told:?}");
    assert_eq!(fs::read(aside).unwrap(), before, "it is as it was");
    let (store, told) = open(&path, keypair(ME).author()).unwrap();
    assert_eq!(told, [""; 0]);
    store.close().await;
}

#[tokio::test]
async fn messages_only_in_the_log_are_salvaged() {
    let (whole, commits) = talk(40);
    let (_temp, path) = history(&commits[..30]).await;
    let store = Store::open(Some(&path)).unwrap();
    write(&store, &commits[30..]).await;
    // Copy the files as a kill would leave them.
    let copied = tempfile::tempdir().unwrap();
    let there = copied.path().join("history.sqlite3");
    for name in ["", "-wal"] {
        let of = |path: &Path| path.with_file_name(format!("history.sqlite3{name}"));
        fs::copy(of(&path), of(&there)).unwrap();
    }
    store.close().await;
    let mut file = fs::OpenOptions::new().write(true).open(&there).unwrap();
    file.write_all(&[0xff; 8]).unwrap();
    let (store, told) = open(&there, keypair(ME).author()).unwrap();
    assert_eq!(told.len(), 1);
    assert_eq!(held(&store).await.root(), whole.fingerprint());
    store.close().await;
    assert_eq!(aside(&there).len(), 2, "the log is moved with it: {:?}", aside(&there));
}

#[tokio::test]
async fn both_page_sizes_are_salvaged_with_or_without_headers() {
    let (whole, commits) = talk(20);
    for size in [schema::PAGE, schema::OLD_PAGE] {
        let (_temp, path) = history(&commits[..20]).await;
        let resize = format!("PRAGMA journal_mode = DELETE; PRAGMA page_size = {size}; VACUUM");
        Connection::open(&path).unwrap().execute_batch(&resize).unwrap();
        let store = Store::open(Some(&path)).unwrap();
        write(&store, &commits[20..]).await;
        let mut files = [&path, &path.with_file_name("history.sqlite3-wal")].map(|file| fs::read(file).unwrap());
        store.close().await;
        assert_eq!(files[1][8..12], (size as u32).to_be_bytes());
        // The first 8 bytes do not have the size.
        for destroyed in [0, 8, 32] {
            for file in &mut files {
                file[..destroyed].fill(0x5a);
            }
            fs::write(&path, &files[0]).unwrap();
            let (held, told) = with_log(&path, &files[1]).await;
            assert_eq!((held.root(), told.is_empty()), (whole.fingerprint(), destroyed == 0), "{size}: {told:?}");
        }
    }
}

/// Returns what a kill leaves of a history whose newest messages are only in the log: its file, and the log's bytes.
pub(super) async fn killed(commits: &[Commit]) -> (tempfile::TempDir, PathBuf, Vec<u8>) {
    let (_temp, path) = history(&commits[..10]).await;
    let store = Store::open(Some(&path)).unwrap();
    write(&store, &commits[10..]).await;
    let copied = tempfile::tempdir().unwrap();
    let there = copied.path().join("history.sqlite3");
    fs::copy(&path, &there).unwrap();
    let log = fs::read(path.with_file_name("history.sqlite3-wal")).unwrap();
    store.close().await;
    (copied, there, log)
}

/// Opens a copy of this file with this log. Returns the keys that it holds, and the reports.
pub(super) async fn with_log(path: &Path, log: &[u8]) -> (Index, Vec<String>) {
    let temp = tempfile::tempdir().unwrap();
    let there = temp.path().join("history.sqlite3");
    fs::copy(path, &there).unwrap();
    fs::write(there.with_file_name("history.sqlite3-wal"), log).unwrap();
    let (store, told) = open(&there, keypair(ME).author()).unwrap();
    let held = held(&store).await;
    store.close().await;
    (held, told)
}

/// Returns the number of the first page of a log's last transaction.
pub(super) fn last_transaction(log: &[u8]) -> usize {
    let frames = (log.len() - LOG_HEADER) / FRAME;
    let commits = |n: &usize| log[LOG_HEADER + n * FRAME + 4..][..4] != [0; 4];
    (0..frames - 1).rev().find(commits).unwrap() + 1
}

/// Returns how a log with these bytes is judged.
pub(super) fn state(log: &[u8]) -> LogState {
    let temp = tempfile::NamedTempFile::new().unwrap();
    fs::write(temp.path(), log).unwrap();
    salvage::log::state(temp.path()).unwrap()
}

#[tokio::test]
#[ignore = "slow"]
async fn a_log_that_was_changed_anywhere_is_noticed_and_loses_at_most_what_stood_there() {
    let (whole, commits) = talk(20);
    let (_temp, path, log) = killed(&commits).await;
    let frames = (log.len() - LOG_HEADER) / FRAME;
    let last = LOG_HEADER + last_transaction(&log) * FRAME;
    assert!(frames > 40, "{frames}");
    let changed = |at: usize| {
        let mut changed = log.clone();
        changed[at] ^= 1 << (at % 8);
        changed
    };
    // A fifth of the bytes in the pages' headers, and some bytes of every page.
    let heads = (0..frames).flat_map(|n| (n % 5..24).step_by(5).map(move |at| LOG_HEADER + n * FRAME + at));
    for at in (0..32).chain(heads).chain((32..log.len()).step_by(4093)) {
        let state = state(&changed(at));
        let noticed = matches!(state, LogState::Changed(_))
            || at >= last && matches!(state, LogState::Doubtful { in_one_place: true, .. });
        assert!(noticed, "a bit of byte {at} of {frames} pages: {state:?}");
    }
    for at in [20, LOG_HEADER + 9, LOG_HEADER + 5 * FRAME + 20, LOG_HEADER + frames / 2 * FRAME + 4000] {
        let (held, told) = with_log(&path, &changed(at)).await;
        let lost = whole.index().len() - held.len();
        assert!(lost <= 1, "{lost} are lost by a bit of byte {at}");
        assert!(matches!(&told[..], [told] if told.contains("was damaged") && told.contains("log")), "{at}: {told:?}");
    }
    // For the last transaction, nobody knows whether it was ever complete.
    let (held, told) = with_log(&path, &changed(log.len() - FRAME + 100)).await;
    assert!(whole.index().len() - held.len() <= 1);
    assert!(matches!(&told[..], [told] if told.contains("was not written completely")), "{told:?}");
}

#[test]
fn log_whose_last_commit_mark_lost_its_only_bit_is_noticed() {
    let temp = tempfile::tempdir().unwrap();
    let conn = rusqlite::Connection::open(temp.path().join("two")).unwrap();
    let script = "PRAGMA page_size = 4096; PRAGMA journal_mode = WAL; CREATE TABLE t (n); INSERT INTO t VALUES (1);";
    conn.execute_batch(script).unwrap();
    let mut log = fs::read(temp.path().join("two-wal")).unwrap();
    let mark = log.len() - FRAME + 7;
    assert_eq!((state(&log), log[mark]), (LogState::Sound, 2));
    log[mark] = 0;
    assert!(matches!(state(&log), LogState::Changed(_)), "{:?}", state(&log));
}

#[tokio::test]
async fn unfinished_log_is_not_taken_for_damaged() {
    let (_, commits) = talk(20);
    let (_temp, path, log) = killed(&commits).await;
    // Cut off anywhere, as by a kill.
    for length in
        (0..log.len()).step_by(9973).chain([1, 31, 32, 33, LOG_HEADER + FRAME - 1, LOG_HEADER + FRAME, log.len() - 1])
    {
        assert_eq!(state(&log[..length]), LogState::Sound, "{length} bytes of it");
    }
    // The power fails while the last transaction overwrites an older log: a page, or a part of one, never reached the
    // disk.
    let frames = (log.len() - LOG_HEADER) / FRAME;
    let last = last_transaction(&log);
    assert!(frames - last > 2, "the last one has several pages");
    for missing in last..frames {
        let mut torn = log.clone();
        let page = &mut torn[LOG_HEADER + missing * FRAME..][..FRAME];
        page[24 + 512..].fill(0x5a);
        let state_now = state(&torn);
        assert!(matches!(state_now, LogState::Doubtful { .. }), "without a part of page {missing} of {frames}");
        // The page of the log before this one is still there.
        let log_before = u32::from_be_bytes(*log[16..].first_chunk().unwrap()).wrapping_sub(1);
        let page = &mut torn[LOG_HEADER + missing * FRAME..][..FRAME];
        page.fill(0x5a);
        page[8..12].copy_from_slice(&log_before.to_be_bytes());
        assert_eq!(state(&torn), LogState::Sound, "without page {missing} of {frames}");
        if missing + 1 == frames {
            let (_, told) = with_log(&path, &torn).await;
            assert_eq!(told, [""; 0]);
        }
    }
}

#[tokio::test]
async fn history_suspected_at_runtime_is_kept_if_sound() {
    let (whole, commits) = talk(100);
    let (_temp, path) = history(&commits).await;
    let bytes = fs::read(&path).unwrap();
    let store = Store::open(Some(&path)).unwrap();
    let mut file = fs::OpenOptions::new().write(true).open(&path).unwrap();
    // Overwrite all but the first page and the last ones.
    file.seek(SeekFrom::Start(8192)).unwrap();
    file.write_all(&vec![0x5a; bytes.len() / 2]).unwrap();
    let own = keypair(ME).author();
    let room = RoomNo(1);
    let error = store.load(room, own).await.err().unwrap();
    assert!(matches!(error, StoreError::Damaged { .. }), "{error:?}");
    store.close().await;
    assert_eq!(aside(&path), [path.with_extension("damaged")], "it is noted");
    // Restore the file, as if the disk had merely been unable to read it.
    fs::write(&path, &bytes).unwrap();
    let (store, told) = open(&path, own).unwrap();
    assert_eq!(told, [""; 0]);
    assert_eq!(held(&store).await.root(), whole.fingerprint());
    store.close().await;
    assert!(aside(&path).is_empty(), "{:?}", aside(&path));
}

/// SQLite finds nothing wrong in this history, so the start would not notice either.
#[tokio::test]
async fn messages_found_missing_while_it_was_used_are_looked_for_by_the_next_start() {
    let (whole, commits) = talk(20);
    let (_temp, path) = history(&commits).await;
    let script = "CREATE TABLE spare AS SELECT * FROM key_page;
        DELETE FROM message WHERE seq = 7;
        INSERT OR IGNORE INTO key_page SELECT * FROM spare;
        DROP TABLE spare;";
    Connection::open(&path).unwrap().execute_batch(script).unwrap();
    let (store, told) = open(&path, keypair(ME).author()).unwrap();
    assert_eq!(told, [""; 0]);
    let room = store.room(&name("general")).await.unwrap();
    let error = store.load(room, keypair(ME).author()).await.err().unwrap();
    assert!(matches!(error, StoreError::Damaged { .. }), "{error:?}");
    store.close().await;
    let (store, told) = open(&path, keypair(ME).author()).unwrap();
    assert!(matches!(&told[..], [told] if told.contains("2 messages of room `general` are missing")), "{told:?}");
    assert!(held(&store).await.len() >= whole.index().len() - 2);
    store.close().await;
    let (store, told) = open(&path, keypair(ME).author()).unwrap();
    assert_eq!(told, [""; 0], "once is enough");
    store.close().await;
}

#[tokio::test]
async fn a_changed_bit_of_the_version_changes_nothing() {
    let (whole, commits) = talk(5);
    let (_temp, path) = history(&commits).await;
    let bytes = fs::read(&path).unwrap();
    for bit in 0..32 {
        let mut changed = bytes.clone();
        changed[60 + bit / 8] ^= 1 << (bit % 8);
        fs::write(&path, changed).unwrap();
        let (store, told) = open(&path, keypair(ME).author()).unwrap();
        assert_eq!(told, [""; 0], "bit {bit}");
        assert_eq!(held(&store).await.root(), whole.fingerprint());
        store.close().await;
        assert_eq!(fs::read(&path).unwrap()[60..64], bytes[60..64], "bit {bit} is set right");
    }
}

#[tokio::test]
async fn a_history_of_another_is_taken_over() {
    let (whole, commits) = talk(20);
    let (_temp, path) = history(&commits).await;
    let other = keypair(7).author();
    let (store, told) = open(&path, other).unwrap();
    assert!(told[0].contains("another key") && told[0].contains(&keypair(ME).author().short()), "{told:?}");
    let room = store.room(&name("general")).await.unwrap();
    let loaded = store.load(room, other).await.unwrap();
    assert_eq!((loaded.index.root(), loaded.snapshot.own.len()), (whole.fingerprint(), 0));
    store.close().await;
    assert!(aside(&path)[0].to_str().unwrap().contains(&format!("history-of-{}", keypair(ME).author().short())));
    let (store, told) = open(&path, other).unwrap();
    assert_eq!(told, [""; 0], "it is that author's own by now");
    store.close().await;
}

#[tokio::test]
async fn a_crash_while_the_old_one_is_moved_loses_neither() {
    let (whole, commits) = talk(20);
    let (_temp, path) = history(&commits).await;
    let (_other, made) = history(&commits).await;
    fs::rename(made, path.with_extension("salvaged")).unwrap();
    fs::remove_file(&path).unwrap();
    fs::write(path.with_file_name("history.sqlite3-wal"), "of the old one").unwrap();
    let (store, told) = open(&path, keypair(ME).author()).unwrap();
    // An older program has not recorded a report.
    assert!(matches!(&told[..], [told] if told.contains("moved to")), "{told:?}");
    assert_eq!(held(&store).await.root(), whole.fingerprint());
    store.close().await;
    assert_eq!(aside(&path).len(), 1);
}

#[tokio::test]
async fn interrupted_salvage_is_reported_by_the_start_that_finishes_it() {
    let (whole, commits) = talk(20);
    let other = keypair(7).author();
    // For both reasons; interrupted before the new history is written, and while it is moved into place.
    for (by, word) in [(keypair(ME).author(), "damaged"), (other, "of-")] {
        for obstacle in ["part", "damaged"] {
            let what = format!("{word}, {obstacle}");
            let (_temp, path, log) = killed(&commits).await;
            fs::write(path.with_file_name("history.sqlite3-wal"), &log).unwrap();
            if word == "damaged" {
                let mut file = fs::OpenOptions::new().write(true).open(&path).unwrap();
                file.write_all(&[0x5a; 100]).unwrap();
            }
            let obstacle = path.with_extension(obstacle);
            fs::create_dir_all(obstacle.join("something")).unwrap();
            assert!(open(&path, by).is_err(), "{what}");
            fs::remove_dir_all(obstacle).unwrap();

            let (store, told) = open(&path, by).unwrap();
            let [told] = &told[..] else { panic!("{what}: {told:?}") };
            let says = |part: &str| assert!(told.contains(part), "{what}: {told:?} lacks {part:?}");
            says(if word == "damaged" { "was damaged (its header" } else { "with another key" });
            says(&format!("{} messages were recovered", whole.index().len()));
            let loaded = store.load(store.room(&name("general")).await.unwrap(), by).await.unwrap();
            assert_eq!(loaded.index.root(), whole.fingerprint(), "{what}");
            store.close().await;
            // All files were moved to the reported name, the log with its file.
            let aside = aside(&path);
            let main = aside.iter().find(|path| path.extension().is_some_and(|end| end == "sqlite3")).unwrap();
            says(main.to_str().unwrap());
            let file = main.file_name().unwrap().to_str().unwrap();
            assert!(file.starts_with(&format!("history-{word}")), "{what}: {file}");
            assert!(aside.iter().all(|path| path.to_str().unwrap().starts_with(main.to_str().unwrap())), "{aside:?}");
            let (store, told) = open(&path, by).unwrap();
            assert_eq!(told, [""; 0], "{what}");
            store.close().await;
        }
    }
}

#[tokio::test]
async fn truncated_or_foreign_file_yields_its_messages() {
    let (whole, commits) = talk(60);
    let (_temp, path) = history(&commits).await;
    let bytes = fs::read(&path).unwrap();
    for length in [0, 1, 99, 100, 4095, 4096, 20_000, bytes.len() / 2, bytes.len() - 4096, bytes.len() - 1] {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("history.sqlite3");
        fs::write(&path, &bytes[..length]).unwrap();
        fs::write(path.with_file_name("search.sqlite3"), "").unwrap();
        let (store, told) = open(&path, keypair(ME).author()).unwrap();
        assert_eq!(told.len(), 1, "{length}: {told:?}");
        assert!(keys_of(&held(&store).await).iter().all(|key| whole.index().contains(key)), "{length}");
        store.close().await;
    }
    fs::write(&path, "a letter to my aunt, ".repeat(1000)).unwrap();
    let (store, told) = open(&path, keypair(ME).author()).unwrap();
    assert!(told[0].contains("0 messages were recovered"), "{told:?}");
    store.close().await;
    assert!(fs::read_to_string(&aside(&path)[0]).unwrap().starts_with("a letter"));
}
