//! Which own texts are due to be erased.

use distchat_crdt::kind;

use super::*;
use crate::util::time::now_ms;

#[tokio::test]
async fn edit_that_is_dated_in_the_future_supersedes_no_later_one() {
    let store = Store::open(None).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    let now = Timestamp::from_millis(now_ms()).0;
    let tomorrow = Timestamp::from_millis(now_ms() + 86_400_000).0;
    let line = message(0, 0, now, kind::TEXT, b"first");
    let edit = |seq, time, text: &[u8]| message(0, seq, time, kind::EDIT, &[&line.key().to_bytes(), text].concat());
    let by_wrong_clock = edit(1, tomorrow, b"second");
    let by_right_clock = edit(2, now + 2, b"third");
    for message in [&line, &by_wrong_clock, &by_right_clock] {
        save(&store, room, vec![message.clone()]).await.unwrap();
    }

    let due: Vec<Key> = store.unerased(room).await.unwrap().iter().map(Message::key).collect();
    assert_eq!(due, [line.key(), by_wrong_clock.key()]);
    store.close().await;
}
