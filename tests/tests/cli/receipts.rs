//! Receipts, which tell who has a message on disk.

use std::collections::BTreeSet;

use distchat_tests::{Machine, PATIENCE, is};

#[test]
fn receipts_name_their_authors() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").start();
    let mut others = [machine.chat("bob").start(), machine.chat("carol").start()];
    ann.wait_peers(2);
    let said = ann.say_and_wait("who has this?");
    let mut missing: BTreeSet<String> = others.iter().map(|other| other.author()).collect();
    while !missing.is_empty() {
        let receipt = ann.wait_for("a receipt", PATIENCE, |event| {
            is(event, "receipt")
                && event["through"] == said.id.as_str()
                && event["author"].as_str().is_some_and(|author| missing.contains(author))
        });
        assert_eq!(receipt["room"], "lobby");
        missing.remove(receipt["author"].as_str().unwrap());
    }
    // Check that this is true: both are killed, and each starts with the message while nobody else is there.
    for other in &mut others {
        other.kill9();
    }
    drop(ann);
    for other in &mut others {
        other.restart();
        assert!(other.history().iter().any(|message| message.text == "who has this?"));
        other.kill9();
    }
}
