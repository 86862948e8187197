//! Line mode shows direct messages among those of the current room. A command for one of them must not act on that room.

use distchat_tests::{
    Chat, Launch, Machine, Terminal,
    helpers::{
        command::texts,
        screen::{enter, line_mode},
        shell::start_as_job,
    },
};

const ROOM: &str = "general";

/// Returns Ann, and Bob's profile. Both have written in the room, and she was last.
fn acquaintances(machine: &Machine) -> (Chat, Launch) {
    let mut bob = machine.chat("bob").room(ROOM).start();
    let ann = machine.chat("ann").room(ROOM).start();
    bob.say("lunch at noon");
    ann.wait_text("lunch at noon");
    ann.say("fine");
    bob.wait_text("fine");
    bob.stop();
    (ann, bob.launch().clone())
}

/// Starts line mode as a command that a person has typed into a shell.
fn typed_line_mode(launch: &Launch) -> Terminal {
    let terminal = start_as_job(launch, r#"TERM=dumb "$@""#, &["--room", ROOM]);
    terminal.wait_text("is open");
    terminal
}

#[test]
fn edit_and_delete_after_a_direct_message_leave_the_room_alone() {
    let machine = Machine::loopback();
    let (ann, bob) = acquaintances(&machine);
    let chat = typed_line_mode(&bob);
    enter(&chat, "/msg ann my pin is 1243");
    enter(&chat, "/edit my pin is 1234");
    enter(&chat, "/delete");
    chat.wait_text("line 2 was not sent: it may be meant for the latest message in dm/ann");
    chat.wait_text("line 3 was not sent: it may be meant for the latest message in dm/ann");

    enter(&chat, "/join dm/ann");
    enter(&chat, "/edit my pin is 1234");
    chat.wait_text("edited their message");
    assert_eq!(texts(&bob, "dm/ann"), ["my pin is 1234"]);
    assert_eq!(texts(ann.launch(), ROOM), ["lunch at noon", "fine"]);
}

#[test]
fn reply_after_a_direct_message_reaches_the_room_only_if_repeated() {
    let machine = Machine::loopback();
    let (ann, bob) = acquaintances(&machine);
    let chat = typed_line_mode(&bob);
    ann.send("/msg bob what is your salary?");
    chat.wait_text("what is your salary?");
    enter(&chat, "/reply 50k");
    chat.wait_text("line 1 was not sent: it may be meant for the latest message in dm/ann");

    ann.say("who is coming?");
    chat.wait_text("who is coming?");
    enter(&chat, "/reply see you there");
    chat.wait_text("line 2 was not sent");
    ann.send("/msg bob and on Friday?");
    chat.wait_text("and on Friday?");
    enter(&chat, "/reply see you there");
    chat.wait_text("line 3 was not sent");
    enter(&chat, "/reply see you there");
    ann.wait_text("see you there");
    assert_eq!(texts(ann.launch(), ROOM), ["lunch at noon", "fine", "who is coming?", "see you there"]);
}

#[test]
fn edit_follows_a_newer_message_in_the_room() {
    let machine = Machine::loopback();
    let (_ann, bob) = acquaintances(&machine);
    let chat = typed_line_mode(&bob);
    enter(&chat, "/msg ann between us");
    chat.wait_text("<bob> between us");
    chat.paste("tea at fuor\n/edit tea at four\n");
    chat.wait_text("edited their message");
    assert_eq!(texts(&bob, ROOM), ["lunch at noon", "fine", "tea at four"]);
}

#[test]
fn script_on_a_terminal_edits_in_its_current_room() {
    let machine = Machine::loopback();
    let (_ann, bob) = acquaintances(&machine);
    let script = line_mode(bob.clone());
    enter(&script, "/msg ann lunch has moved");
    enter(&script, "/edit lunch at one");
    script.wait_text("edited their message");
    assert_eq!(texts(&bob, ROOM), ["lunch at one", "fine"]);
}
