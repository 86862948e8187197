//! What the chat remembers from one run to the next.

use distchat_tests::{
    Key, Machine, Modifier,
    helpers::screen::{SIZE, enter, sit, stop, wait_company, wait_gone, wait_room, wait_texts, wait_typed},
};
use serde_json::Value;

#[test]
fn typed_lines_and_a_draft_of_each_room_outlive_a_restart() {
    let machine = Machine::loopback();
    let launch = || machine.chat("ann").room("general").room("rust");
    let mut ann = sit(launch(), SIZE);
    enter(&ann, "the first line");
    enter(&ann, "the second line");
    ann.wait_text("│ the second line");
    ann.type_text("half a");
    ann.key(Key::Alt('2'));
    wait_room(&ann, "rust");
    wait_typed(&ann, "");
    ann.type_text("another half");
    ann.key(Key::With(Modifier::Alt, &Key::Up));
    wait_room(&ann, "general");
    wait_typed(&ann, "half a");
    stop(&mut ann);

    let ann = sit(launch(), SIZE);
    wait_typed(&ann, "half a");
    for (key, expect) in [
        (Key::Up, "the second line"),
        (Key::Up, "the first line"),
        (Key::Down, "the second line"),
        (Key::Down, "half a"),
    ] {
        ann.key(key);
        wait_typed(&ann, expect);
    }
    ann.key(Key::Alt('2'));
    wait_typed(&ann, "another half");
}

#[test]
fn messages_since_last_run_are_below_the_unread_marker() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").start();
    let mut ann = sit(machine.chat("ann"), SIZE);
    wait_company(&ann);
    bob.say("before");
    let screen = ann.wait_text("before");
    assert!(!screen.contains("─ new ─"), "{screen}");
    stop(&mut ann);
    bob.say_and_wait("meanwhile, one");
    bob.say_and_wait("meanwhile, two");

    let ann = sit(machine.chat("ann"), SIZE);
    let from_the_top = ["before", "─ new ─", "meanwhile, one", "meanwhile, two"];
    let screen = wait_texts(&ann, &from_the_top);
    let rows = from_the_top.map(|text| screen.find(text).map(|(_, row)| row));
    assert!(rows.is_sorted(), "{screen}");
    // A user who answers has read the new messages.
    enter(&ann, "thank you");
    ann.wait("the answer, and no line", |screen| screen.contains("thank you") && !screen.contains("─ new ─"));
}

#[test]
fn rooms_are_open_again_until_they_are_left() {
    let machine = Machine::loopback();
    let launch = || machine.chat("ann");
    let mut ann = sit(launch(), SIZE);
    for room in ["rust", "attic", "garden"] {
        enter(&ann, &format!("/join {room}"));
        wait_room(&ann, room);
        ann.wait("it open", |screen| !screen.contains("opening"));
    }
    ann.key(Key::Alt('3'));
    wait_room(&ann, "attic");
    enter(&ann, "/leave");
    wait_gone(&ann, "attic");
    ann.key(Key::Alt('2'));
    wait_room(&ann, "rust");
    stop(&mut ann);

    let mut ann = sit(launch(), SIZE);
    wait_room(&ann, "rust");
    let screen = wait_texts(&ann, &["1 lobby", "2 rust", "3 garden"]);
    assert!(!screen.contains("attic"), "{screen}");
    stop(&mut ann);

    // Whoever names a room gets that one, and a script always gets the default one.
    let mut ann = sit(launch().room("garden"), SIZE);
    assert!(!wait_room(&ann, "garden").contains("2 rust"), "{}", ann.screen());
    stop(&mut ann);
    let script = launch().start();
    let rooms = script.ask("/rooms", "rooms");
    let names: Vec<&Value> = rooms["rooms"].as_array().unwrap().iter().map(|room| &room["room"]).collect();
    assert_eq!(names, ["lobby"]);
}

#[test]
fn messages_received_by_the_service_count_as_unread() {
    const LINES: usize = 600;
    let machine = Machine::loopback();
    let launch = || machine.chat("ann").room("general").room("rust");
    let bob = machine.chat("bob").room("rust").start();
    let _service = launch().options(["daemon"]).start();
    let mut ann = sit(launch(), SIZE);
    bob.say("before");
    ann.wait_text("2 rust 1");
    ann.key(Key::Alt('a'));
    ann.wait_text("│ before");
    ann.key(Key::Alt('1'));
    wait_room(&ann, "general");
    stop(&mut ann);

    let script = machine.chat("ann").room("rust").start();
    bob.say("ann: where are you?");
    for number in 2..=LINES {
        bob.say(&format!("line {number}."));
    }
    script.wait_text(&format!("line {LINES}."));
    let ann = sit(launch(), SIZE);
    ann.wait_text("2 rust 600@1");
    ann.key(Key::Alt('a'));
    wait_texts(&ann, &["─ new ─", "ann: where are you?", "2 rust 580"]);
    ann.key(Key::Escape);
    ann.wait_text("│ line 600.");
}
