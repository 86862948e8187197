//! Rooms that a member has closed.

use distchat_tests::{Key, PATIENCE, Terminal};

use super::*;
use crate::{
    devices::link,
    tui::{click, enter, stop, wait_rings, wait_room},
};

const LEFT_NOTICE: &str = "you have left acme/general; mentions there do not reach you";

/// Opens a window on the node of a chat, and closes `acme/general` in it.
fn close_in_terminal(machine: &Machine, chat: &Chat) -> Terminal {
    let window = Terminal::start(machine.chat("ann").room("lobby").options(["--notify", "bell"]), (120, 24));
    wait_room(&window, "lobby");
    enter(&window, "/leave acme/general");
    eventually("the room is closed", || is_closed(chat));
    window
}

fn is_closed(chat: &Chat) -> bool {
    run_plain(chat.launch(), &["team"], "", 0).contains("you have closed acme/general")
}

/// Returns the texts in the inbox, once the node has examined all that has arrived.
fn inbox(chat: &Chat) -> String {
    chat.ask("/inbox", "inbox")["messages"].to_string()
}

#[test]
#[ignore = "slow"]
fn closed_room_comes_back_with_a_mention_but_not_with_other_messages() {
    let machine = Machine::loopback();
    let [ann, bob] = team_on(&machine, ["ann", "bob"]);
    let window = close_in_terminal(&machine, &ann);
    ann.ask("/notify all", "notify");
    bob.say("small talk");
    ann.wait_text("small talk");
    assert!(!inbox(&ann).contains("small talk"));
    assert!(is_closed(&ann));

    bob.say("@ann look");
    wait_rings(&window, 1);
    assert!(!is_closed(&ann));
}

#[test]
#[ignore = "slow"]
fn mention_in_a_closed_room_reaches_a_second_device_that_was_offline() {
    let machine = Machine::loopback();
    let [mut ann, bob] = team_on(&machine, ["ann", "bob"]);
    let laptop = machine.chat("laptop");
    link(ann.launch(), &laptop);
    let mut laptop = laptop.start();
    stop(&mut close_in_terminal(&machine, &ann));
    eventually("the laptop has closed it", || is_closed(&laptop));
    ann.stop();
    laptop.stop();

    bob.say_and_wait("@ann look");
    laptop.restart();
    eventually("the mention is in the inbox", || inbox(&laptop).contains("@ann look"));
    assert!(!is_closed(&laptop));
}

#[test]
#[ignore = "slow"]
fn room_forgotten_on_one_device_is_not_reopened_by_the_other() {
    let machine = Machine::loopback();
    let [mut ann, bob] = team_on(&machine, ["ann", "bob"]);
    bob.say("hello");
    ann.wait_text("hello");
    let laptop = machine.chat("laptop");
    link(ann.launch(), &laptop);
    let laptop = laptop.start();
    let is_received = |launch: &Launch| {
        let listing = run_plain(launch, &["rooms", "--json"], "", 0);
        let listing: Value = serde_json::from_str(listing.lines().next().unwrap()).unwrap();
        listing["rooms"].as_array().unwrap().iter().any(|room| room["room"] == GENERAL && room["state"] == "open")
    };
    eventually("the laptop receives the room", || is_received(laptop.launch()));
    run(laptop.launch(), &["forget", GENERAL, "--yes"]);
    // The other device leaves at its next start. A later decision shows that it knows of this one.
    laptop.ask("/private later", "joined");
    ann.wait_for("the later room", PATIENCE, |event| event["state"] == "open" && event["room"] == "p/later");
    ann.stop();

    let window = Terminal::start(machine.chat("ann").room("lobby"), (120, 24));
    window.wait_text(LEFT_NOTICE);
    assert!(!is_received(ann.launch()));
    assert!(!is_received(laptop.launch()));
}

#[test]
#[ignore = "slow"]
fn room_that_a_script_has_left_is_opened_from_the_list_of_rooms() {
    let machine = Machine::loopback();
    let [ann, _bob] = team_on(&machine, ["ann", "bob"]);
    ann.send("/leave acme/general");
    ann.wait_for("the leave", PATIENCE, |event| event["state"] == "left" && event["room"] == GENERAL);
    assert!(!is_closed(&ann));

    let window = Terminal::start(machine.chat("ann").room("lobby"), (120, 24));
    wait_room(&window, "lobby");
    window.wait_text(LEFT_NOTICE);
    window.key(Key::Ctrl('k'));
    click(&window, "acme/general (left, no mentions arrive)");
    wait_room(&window, GENERAL);
}

#[test]
#[ignore = "slow"]
fn mention_in_a_left_room_notifies_when_a_person_starts_the_chat() {
    let machine = Machine::loopback();
    let [mut ann, bob] = team_on(&machine, ["ann", "bob"]);
    bob.say("hello");
    ann.wait_text("hello");
    // Release 0.6 leaves a room like this when a person closes it.
    ann.send("/leave acme/general");
    ann.wait_for("the leave", PATIENCE, |event| event["state"] == "left" && event["room"] == GENERAL);
    ann.stop();
    bob.say_and_wait("@ann look");

    let window = Terminal::start(machine.chat("ann").room("lobby").options(["--notify", "bell"]), (120, 24));
    wait_rings(&window, 1);
}
