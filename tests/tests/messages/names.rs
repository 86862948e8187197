//! A message that overtakes its author's name.

use std::{
    future::pending,
    time::{SystemTime, UNIX_EPOCH},
};

use distchat_crdt::{RoomId, RoomName, Timestamp};
use distchat_hostile::{Member, Rpc};
use distchat_tests::{
    Chat, Machine,
    helpers::{chats::tcp_address, hostile::meanwhile},
    is,
};
use futures::AsyncWriteExt;

/// Gossips Bob's messages with these sequence numbers, in one frame each. His name has number 0.
fn gossip_in_order(to: &Chat, order: &'static [usize]) -> impl Future<Output = ()> + use<> {
    let node = tcp_address(to);
    async move {
        let room = RoomId::of(&RoomName::parse("general").unwrap());
        let bob = Member::of(node, room).await.unwrap();
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        let chain = bob.introduction(Timestamp::from_millis(now.as_millis() as u64), "bob", &["one", "two"]);
        let frames = order.iter().flat_map(|seq| Rpc::default().say(&room, chain[*seq].bytes()).bytes());
        let frames: Vec<u8> = frames.collect();
        let mut gossip = bob.gossip().await.unwrap();
        gossip.write_all(&frames).await.unwrap();
        gossip.flush().await.unwrap();
        pending().await
    }
}

/// Returns the texts in the order in which the chat has printed them.
fn shown(chat: &Chat) -> Vec<String> {
    let events = chat.events();
    let messages = events.iter().filter(|event| is(event, "message"));
    messages.map(|message| message["text"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn message_waits_for_its_authors_name() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    meanwhile(gossip_in_order(&ann, &[1, 0, 2]), || {
        assert_eq!(ann.wait_text("one").nick, "bob");
        assert_eq!(ann.wait_text("two").nick, "bob");
        assert_eq!(shown(&ann), ["one", "two"]);
    });
}

#[test]
fn message_is_shown_even_if_the_name_never_comes() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    meanwhile(gossip_in_order(&ann, &[1, 2]), || {
        let last = ann.wait_text("two");
        assert!(last.author.starts_with(&last.nick), "{last:?}");
        assert_eq!(shown(&ann), ["one", "two"]);
    });
}
