//! Rooms are repaired in place: a changed key costs no message, and the other rooms hardly notice.

use std::fs;

use rusqlite::params;

use super::{
    damage::{FRAME, ME, assert_same, history, messages, open, talk},
    *,
};

/// The offsets of a message's key in its rows, from the beginning of the time.
fn keys_in(file: &[u8], message: &Message) -> Vec<usize> {
    let key = [&message.key().time.0.to_be_bytes()[..], &message.key().id.0].concat();
    // Some short columns are between the key and the bytes.
    let before =
        |at: usize| (0..16).find_map(|gap| at.checked_sub(gap + 40).filter(|at| file[*at..].starts_with(&key)));
    let rows = file.windows(message.bytes().len()).enumerate().filter(|(_, window)| *window == message.bytes());
    rows.filter_map(|(at, _)| before(at)).collect()
}

/// Flips a bit of a message's key in the file, in all copies of its row.
fn flip(path: &Path, message: &Message, byte: usize, bit: u8) {
    let mut file = fs::read(path).unwrap();
    let keys = keys_in(&file, message);
    assert!(!keys.is_empty(), "the row is found");
    for at in keys {
        file[at + byte] ^= 1 << bit;
    }
    fs::write(path, file).unwrap();
}

/// Loads the room `general` once its damage was noticed, which takes a scrub if it does not concern own messages.
async fn repaired(store: &Store) -> Result<LoadedRoom, StoreError> {
    let room = store.room(&name("general")).await?;
    let own = keypair(ME).author();
    let loaded = store.load(room, own).await?;
    if loaded.mended.is_some() {
        return Ok(loaded);
    }
    store.wait_for_damage(room, own).await;
    store.load(room, own).await
}

/// Starts with a history that cannot be used as it is. A new one has all messages.
async fn is_replaced(path: &Path, whole: &distchat_crdt::Room) {
    let own = keypair(ME).author();
    let (store, told) = open(path, own).unwrap();
    assert!(matches!(&told[..], [told] if told.contains("59 messages were recovered from it;")), "{told:?}");
    let room = store.room(&name("general")).await.unwrap();
    assert_same(store.load(room, own).await.unwrap(), whole, "replaced");
    store.close().await;
}

/// A byte of the time, and one of the id.
const TIME: usize = 5;
const ID: usize = 8 + 17;

#[tokio::test]
async fn a_message_whose_key_was_changed_is_found_under_its_own() {
    let (whole, commits) = talk(30);
    let all = messages(&commits);
    let own = keypair(ME).author();
    // An own message is also in an index.
    let of = |own_one: bool| all.iter().skip(20).find(|message| (message.author() == own) == own_one).unwrap();
    for (message, byte) in [(of(false), ID), (of(true), ID), (of(false), TIME), (of(true), TIME)] {
        let what = format!("byte {byte} of a message of {}", message.author().short());
        let (_temp, path) = history(&commits).await;
        flip(&path, message, byte, 0);
        let store = Store::open(Some(&path)).unwrap();
        let loaded = repaired(&store).await.unwrap();
        assert_eq!(loaded.mended, Some(Mended { differed: true, ..Mended::default() }), "{what}");
        assert_same(loaded, &whole, &what);
        assert_eq!(store.read(RoomNo(1), vec![message.key()], 1).await.unwrap().len(), 1, "{what}");
        store.close().await;
        // SQLite finds nothing wrong either.
        let (store, told) = open(&path, own).unwrap();
        assert_eq!(told, [""; 0], "{what}");
        store.close().await;
    }
}

#[tokio::test]
async fn message_with_a_changed_key_survives_replacing_the_file() {
    let (whole, commits) = talk(30);
    let all = messages(&commits);
    for byte in [ID, 0] {
        let (_temp, path) = history(&commits).await;
        // All of the messages that are short enough to be in one piece.
        for message in all.iter().filter(|message| message.bytes().len() < 1000) {
            flip(&path, message, byte, 2);
        }
        let mut file = fs::read(&path).unwrap();
        file[..100].fill(0x5a);
        fs::write(&path, file).unwrap();
        is_replaced(&path, &whole).await;
    }
}

/// The message is in the wrong place of its table, where SQLite cannot find it. So the file is replaced.
#[tokio::test]
async fn a_message_out_of_order_is_taken_over_by_the_next_start() {
    let (whole, commits) = talk(30);
    let all = messages(&commits);
    let own = keypair(ME).author();
    let (_temp, path) = history(&commits).await;
    flip(&path, all.iter().skip(20).find(|message| message.author() != own).unwrap(), 1, 2);
    let store = Store::open(Some(&path)).unwrap();
    let error = repaired(&store).await.err().unwrap();
    assert!(matches!(error, StoreError::Damaged { .. }), "{error:?}");
    store.close().await;
    is_replaced(&path, &whole).await;
}

#[tokio::test]
async fn an_index_that_was_changed_is_rebuilt() {
    let (whole, commits) = talk(30);
    let all = messages(&commits);
    let own = keypair(ME).author();
    let (_temp, path) = history(&commits).await;
    let mut file = fs::read(&path).unwrap();
    // It is in the index of own messages, and in that of names.
    let named = all.iter().find(|message| message.kind() == distchat_crdt::kind::NICK).unwrap();
    let entry = [&own.0[..], &named.key().time.0.to_be_bytes(), &named.key().id.0].concat();
    let entries = file.windows(entry.len()).enumerate().filter(|(_, window)| *window == entry);
    let entries: Vec<usize> = entries.map(|(at, _)| at).collect();
    assert!(entries.len() >= 2, "{entries:?}");
    for at in entries {
        file[at + 60] ^= 1;
    }
    fs::write(&path, file).unwrap();
    let store = Store::open(Some(&path)).unwrap();
    // Own messages are looked up when the room is loaded, so this is noticed at once.
    assert_same(store.load(RoomNo(1), own).await.unwrap(), &whole, "an index");
    store.close().await;
    let (store, told) = open(&path, own).unwrap();
    assert_eq!(told, [""; 0]);
    store.close().await;
}

/// All rooms wait while the writer repairs one.
#[tokio::test]
async fn repairing_a_room_writes_nothing_of_the_others() {
    let (_, commits) = talk(5);
    let (_temp, path) = history(&commits).await;
    let store = Store::open(Some(&path)).unwrap();
    let other = store.room(&name("other")).await.unwrap();
    save(&store, other, (0..3000).map(|n| message(ME, n, 10 + n, 0, &[b'x'; 300])).collect()).await.unwrap();
    store.close().await;
    let changed = commits[1].messages[0].key();
    let conn = Connection::open(&path).unwrap();
    let change = "UPDATE message SET bytes = x'00' WHERE time = ? AND id = ?";
    conn.execute(change, params![changed.time.0.cast_signed(), changed.id.0]).unwrap();
    conn.close().unwrap();

    let store = Store::open(Some(&path)).unwrap();
    assert_eq!(repaired(&store).await.unwrap().mended.unwrap().aside, 1);
    let pages = fs::metadata(path.with_file_name("history.sqlite3-wal")).unwrap().len() / FRAME as u64;
    assert!((1..30).contains(&pages), "{pages} pages were written");
    store.close().await;
}
