//! What arrives while a node starts.

use distchat_tests::{
    Chat, Machine,
    helpers::{chats::pair, socket::RawSocket},
    is,
};
use serde_json::json;

#[test]
#[ignore = "slow"]
fn lines_that_arrive_during_the_start_are_printed_once() {
    let machine = Machine::loopback();
    let (mut ann, bob) = pair(&machine, &["general"]);
    let (mut at_ann, _) = RawSocket::attach(ann.launch());
    let (mut at_bob, _) = RawSocket::attach(bob.launch());
    let rooms: Vec<_> = (0..8).map(|n| format!("p/r{n}")).collect();
    for room in &rooms {
        at_bob.ask(json!({"id": 1, "do": "create-forgetting", "label": room[2..], "lifetime": "7d"}));
        let invitation = at_bob.ask(json!({"id": 1, "do": "invitation", "room": room}))["answer"]["invitation"].take();
        assert_eq!(at_ann.ask(json!({"id": 1, "do": "accept", "invitation": invitation}))["answer"]["room"], **room);
    }
    ann.stop();
    for room in &rooms {
        at_bob.ask(json!({"id": 1, "do": "say", "room": room, "text": room}));
    }
    ann.restart();
    for room in &rooms {
        ann.wait_text(room);
    }
    ann.stop();
    assert_eq!(ann.events().iter().filter(|event| is(event, "message")).count(), rooms.len());

    at_bob.ask(json!({"id": 1, "do": "post-texts", "room": "p/r0", "texts": ["one", "two"]}));
    let mut tail = Chat::start(machine.chat("ann").options(["tail", "p/r0", "-f", "-n", "0"]));
    tail.wait_text("one");
    tail.wait_text("two");
    tail.stop();
    assert_eq!(tail.events().len(), 2);
}
