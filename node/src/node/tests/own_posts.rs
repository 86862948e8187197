//! What was written since the node started is remembered, with the receipts for it, when the room's task ends or the
//! room is left.

use super::*;
use crate::Receipt;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unconfirmed_post_stays_undelivered_after_leaving() {
    for sleeps in [false, true] {
        let config = config("alice").offline(true).nick("ana");
        let node = config.start().await.unwrap();
        if sleeps {
            node.inner.shared.wakes.let_all_sleep();
        }
        let name = "general".parse().unwrap();
        let mut room = node.open_room(&name).await.unwrap();
        assert!(room.delivered().await.unwrap(), "nothing was said");
        room.post(&Post::Nick { nick: "anna".into() }).await.unwrap();
        room.post(&Post::text("one")).await.unwrap();
        for _ in 0..2 {
            assert!(!room.delivered().await.unwrap());
            node.leave_room(&name).await.unwrap();
            room = node.open_room(&name).await.unwrap();
        }
        assert!(!room.delivered().await.unwrap());
        room.post(&Post::text("two")).await.unwrap();
        let expect = ["one", "two"].map(|text| ("anna".to_owned(), text.to_owned()));
        assert_eq!(texts(&room).await, expect, "the configured name does not replace the one chosen since");
        node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn receipt_outlives_its_peer() {
    let alice = config("alice").start().await.unwrap();
    let bob = config("bob").start().await.unwrap();
    let name = "general".parse().unwrap();
    let mut room = alice.open_room(&name).await.unwrap();
    bob.open_room(&name).await.unwrap();
    alice.connect(bob.listeners().remove(0)).await.unwrap();
    let message = room.post(&Post::text("keep this")).await.unwrap();
    room.on_disks(message.key, 1).await.unwrap();
    let confirmed = Receipt { on: vec![bob.author()], of: 1, said_before: false };
    bob.shutdown().await;
    until(|| room.info().peers == 0).await;

    for end in ["crashes", "falls asleep", "is left"] {
        match end {
            "crashes" => room.crash().await.unwrap(),
            "falls asleep" => {
                alice.inner.shared.wakes.let_all_sleep();
                room.fingerprint().await.unwrap();
                let slot = alice.inner.rooms.registry().get(&name).unwrap().clone();
                until(|| !slot.is_awake()).await;
            }
            _ => {
                alice.leave_room(&name).await.unwrap();
                room = alice.open_room(&name).await.unwrap();
            }
        }
        assert_eq!(room.receipt(message.key).await.unwrap(), confirmed, "the room {end}");
        assert!(room.delivered().await.unwrap(), "the room {end}");
    }
    alice.shutdown().await;
}
