//! A room that cannot be read does not keep the others from being searched.

use std::fs;

use super::{
    search::{complete, find, text},
    *,
};

const MANY: u64 = 300;

/// Creates a history with many lines in each of two rooms, without an index. Only `general` can be repaired, because all
/// messages are signed for that room.
async fn history(dir: &Path) -> PathBuf {
    let path = dir.join("h");
    let store = Store::open_waiting(Some(&path));
    for room in ["general", "other"] {
        let number = store.room(&name(room)).await.unwrap();
        save(&store, number, (0..MANY).map(|n| text(0, 10 + n, &format!("word {room}{n}"))).collect()).await.unwrap();
    }
    store.close().await;
    path
}

/// Returns how many lines of each room are found, once the index has taken in what it can.
async fn found(store: &Store) -> [u64; 2] {
    find(store, "word", 0).await;
    store.indexer().steps(100).await;
    let found = find(store, "word", usize::MAX).await;
    ["general", "other"].map(|room| found.hits.iter().filter(|hit| hit.room.as_str() == room).count() as u64)
}

#[tokio::test]
async fn a_damaged_room_is_left_out_until_it_is_repaired() {
    for (damage, of_general, lost) in [
        ("UPDATE key_page SET keys = x'00' WHERE room = 1", 0..1, 0),
        ("UPDATE message SET bytes = 'a text' WHERE room = 1 AND time = 100", 1..MANY, 1),
    ] {
        let temp = tempfile::tempdir().unwrap();
        let path = history(temp.path()).await;
        Connection::open(&path).unwrap().execute_batch(damage).unwrap();
        let store = Store::open_waiting(Some(&path));
        let [general, other] = found(&store).await;
        assert_eq!(other, MANY, "{damage}");
        assert_eq!(store.rooms().await.unwrap().len(), 2, "{damage}");
        assert!(of_general.contains(&general), "{damage}: {general}");
        assert!(find(&store, "word", 0).await.indexing.is_some(), "it is said that this is not all");
        // Opening the room repairs it.
        let room = store.room(&name("general")).await.unwrap();
        assert!(store.load(room, keypair(0).author()).await.unwrap().mended.is_some(), "{damage}");
        complete(&store).await;
        assert_eq!(found(&store).await, [MANY - lost, MANY], "{damage}");
        store.close().await;
    }
}

#[tokio::test]
async fn damaged_name_does_not_break_search() {
    let temp = tempfile::tempdir().unwrap();
    let path = history(temp.path()).await;
    let damage = "UPDATE room SET name = CAST(x'e7656e' AS TEXT) WHERE no = 1";
    Connection::open(&path).unwrap().execute_batch(damage).unwrap();
    let store = Store::open_waiting(Some(&path));
    assert_eq!(found(&store).await, [0, MANY]);
    assert_eq!(store.rooms().await.unwrap(), [(name("other"), MANY)]);
    // The room is found by its id, and gets its name back.
    store.room(&name("general")).await.unwrap();
    assert_eq!(found(&store).await, [MANY; 2]);
    store.close().await;
}

#[tokio::test]
async fn damage_that_the_indexer_meets_is_noted_for_the_next_start() {
    let temp = tempfile::tempdir().unwrap();
    let path = history(temp.path()).await;
    let mut file = fs::read(&path).unwrap();
    let at = file.windows(10).rposition(|window| window == b"general150").unwrap() / schema::PAGE * schema::PAGE;
    file[at..at + 8].fill(0xff);
    fs::write(&path, file).unwrap();
    let store = Store::open_waiting(Some(&path));
    let [general, other] = found(&store).await;
    assert_eq!(other, MANY);
    assert!((1..MANY).contains(&general), "{general}");
    store.close().await;
    assert!(path.with_extension("damaged").exists());
}
