//! Messages that overtake their author's name.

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

/// An author's first texts. Each is the sequence number of its message.
fn texts(count: usize) -> Vec<String> {
    (1..=count).map(|seq| seq.to_string()).collect()
}

/// Gossips Bob's messages with these sequence numbers, in one frame each. His name has number 0.
fn gossip_in_order(to: &Chat, order: Vec<usize>) -> impl Future<Output = ()> + use<> {
    let node = tcp_address(to);
    async move {
        let room = RoomId::of(&RoomName::parse("general").unwrap());
        let bob = Member::of(node, room).await.unwrap();
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        let time = Timestamp::from_millis(now.as_millis() as u64);
        let chain = bob.introduction(time, "bob", &texts(order.len()));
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
    meanwhile(gossip_in_order(&ann, vec![1, 0, 2]), || {
        assert_eq!(ann.wait_text("1").nick, "bob");
        assert_eq!(ann.wait_text("2").nick, "bob");
        assert_eq!(shown(&ann), texts(2));
    });
}

#[test]
fn message_is_shown_even_if_the_name_never_comes() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    meanwhile(gossip_in_order(&ann, vec![1, 2]), || {
        let last = ann.wait_text("2");
        assert!(last.author.starts_with(&last.nick), "{last:?}");
        assert_eq!(shown(&ann), texts(2));
    });
}

#[test]
fn more_messages_than_can_wait_keep_their_order() {
    const COUNT: usize = 40;
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    meanwhile(gossip_in_order(&ann, (1..=COUNT).collect()), || {
        for text in texts(COUNT) {
            ann.wait_text(&text);
        }
        assert_eq!(shown(&ann), texts(COUNT));
    });
}

#[test]
fn newcomer_gets_a_history_of_several_pages_with_its_names() {
    const COUNT: usize = 200;
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    for text in texts(COUNT) {
        ann.say(&text);
    }
    ann.wait_text(&COUNT.to_string());

    let bob = machine.chat("bob").room("general").start();
    for text in texts(COUNT) {
        assert_eq!(bob.wait_text(&text).nick, "ann", "message {text}");
    }
    assert_eq!(shown(&bob).len(), COUNT);
}
