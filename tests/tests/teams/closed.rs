//! Rooms that a member has closed.

use distchat_tests::{
    Browser, Chat, Key, Launch, Machine, PATIENCE, Terminal,
    helpers::{
        command::{run, run_plain},
        devices::link,
        screen::{click, enter, stop, wait_rings, wait_room},
        socket::ask_socket,
        team::GENERAL,
        wait::{eventually, wait_event},
    },
    skip,
};
use serde_json::{Value, json};

use super::{members, team_on};

const UNREACHED: &str = "does not receive acme/general";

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

fn is_received(launch: &Launch) -> bool {
    let listing = run_plain(launch, &["rooms", "--json"], "", 0);
    let listing: Value = serde_json::from_str(listing.lines().next().unwrap()).unwrap();
    listing["rooms"].as_array().unwrap().iter().any(|room| room["room"] == GENERAL && room["state"] == "open")
}

fn serve_page(launch: Launch) -> Chat {
    Chat::start(launch.options(["web", "--no-open", "--port", "0", "--notify", "off"]))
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
fn room_forgotten_on_one_device_notifies_only_on_the_other() {
    let machine = Machine::loopback();
    let [mut ann, bob] = team_on(&machine, ["ann", "bob"]);
    bob.say("hello");
    ann.wait_text("hello");
    let laptop = machine.chat("laptop");
    link(ann.launch(), &laptop);
    let laptop = laptop.start();
    eventually("the laptop receives the room", || is_received(laptop.launch()));
    run(laptop.launch(), &["forget", GENERAL, "--yes"]);
    // The other device leaves at its next start. A later decision shows that it knows of this one.
    laptop.ask("/private later", "joined");
    ann.wait_for("the later room", PATIENCE, |event| event["state"] == "open" && event["room"] == "p/later");
    ann.stop();

    let window = Terminal::start(machine.chat("ann").room("lobby").options(["--notify", "bell"]), (120, 24));
    wait_room(&window, "lobby");
    bob.say("@ann look");
    wait_rings(&window, 1);
    assert!(is_closed(&ann));
    enter(&window, "/private last");
    laptop.wait_for("the last room", PATIENCE, |event| event["state"] == "open" && event["room"] == "p/last");
    assert!(!is_received(laptop.launch()));
}

#[test]
#[ignore = "slow"]
fn room_that_a_bot_has_left_stays_left_with_a_daemon_and_an_attached_page() {
    let machine = Machine::loopback();
    let [mut ann, bob] = team_on(&machine, ["ann", "bob"]);
    bob.say("hello");
    ann.wait_text("hello");
    ann.send("/leave acme/general");
    ann.wait_for("the leave", PATIENCE, |event| event["state"] == "left" && event["room"] == GENERAL);
    ann.stop();

    let _daemon = machine.chat("ann").env("PATH", "/nowhere").options(["daemon"]).start();
    let server = serve_page(machine.chat("ann").room("lobby"));
    server.wait_told("you have left acme/general", PATIENCE);
    assert!(!is_received(ann.launch()));
}

#[test]
#[ignore = "slow"]
fn sender_is_told_of_a_forgotten_room_until_it_is_opened_from_the_list() {
    let machine = Machine::loopback();
    let [mut ann, bob] = team_on(&machine, ["ann", "bob"]);
    let misses = |text: &str| {
        let id = bob.say_and_wait(text).id;
        let answer = ask_socket(bob.launch(), "team-unreached", json!({"room": GENERAL, "first": id, "last": id}));
        !answer["people"].as_array().unwrap().is_empty()
    };
    let is_ann_online = || members(bob.launch(), |member| member["online"] == true).iter().any(|name| name == "ann");
    run(ann.launch(), &["forget", GENERAL, "--yes"]);
    // Only a new connection makes it certain that Bob knows which rooms she has now.
    ann.stop();
    eventually("Ann is offline", || !is_ann_online());
    assert!(!misses("@ann for later"));
    ann.restart();
    eventually("Ann is online", is_ann_online);

    assert!(!misses("small talk about `@ann`"));
    let bobs_window = Terminal::start(machine.chat("bob").room(GENERAL), (160, 24));
    wait_room(&bobs_window, GENERAL);
    enter(&bobs_window, "ann, look");
    let sending = bob.launch().clone().without_rooms().plain().options(["send", GENERAL, "@ann please"]);
    let mut typed = Terminal::start_typed(sending, (200, 24));
    bobs_window.wait_text(UNREACHED);
    typed.wait_text(UNREACHED);
    assert_eq!(typed.wait_exit(), Some(0));
    if skip::browser_or_skip() {
        let server = serve_page(machine.chat("bob").room(GENERAL));
        let mut page = Browser::open(&machine, wait_event(&server, "web")["url"].as_str().unwrap(), (1280, 800));
        page.click_on("#rooms [data-id='acme/general']");
        page.wait_entered(GENERAL, "general");
        page.say("ann, from the page");
        page.wait_containing(".card.error", "does not receive general");
    }

    // A script waits for the check only if it asks.
    for script in [&["send", GENERAL][..], &["send", GENERAL, "--lines"], &["--room", GENERAL]] {
        assert!(!run_plain(bob.launch(), script, "@ann from a script\n", 0).contains(UNREACHED));
    }
    assert!(misses("@ann look"));

    let window = Terminal::start(machine.chat("ann").room("lobby"), (120, 24));
    wait_room(&window, "lobby");
    window.key(Key::Ctrl('k'));
    click(&window, "acme/general (left, no mentions arrive)");
    wait_room(&window, GENERAL);
    window.wait_text("@ann look");
    assert!(!misses("@ann thanks"));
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
