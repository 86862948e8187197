//! Threads on the screen: what is folded, and what stays in a thread.

use distchat_tests::{
    Chat, Key, Machine, PATIENCE, Terminal,
    helpers::{
        screen::{SIZE, enter, sit, stop, wait_company, wait_gone, wait_texts, wait_typed},
        wait::eventually,
    },
    is_message,
};

/// Cy has asked a question, which Bob's `/reply` answers.
fn question(machine: &Machine) -> (Terminal, Chat, Chat) {
    let ann = sit(machine.chat("ann"), (100, 40));
    let bob = machine.chat("bob").start();
    wait_company(&ann);
    let cy = machine.chat("cy").start();
    cy.say("lunch?");
    bob.wait_text("lunch?");
    ann.wait_text("cy │ lunch?");
    (ann, bob, cy)
}

#[test]
#[ignore = "slow"]
fn only_a_load_folds_and_never_a_mention() {
    let machine = Machine::loopback();
    let (mut ann, bob, _cy) = question(&machine);
    let dishes: Vec<String> = (1..=6).map(|number| format!("dish{number}")).collect();
    for dish in &dishes {
        bob.send(&format!("/reply {dish}"));
    }
    bob.send("/reply @ann are you coming?");
    bob.send("/reply at noon");
    let live = wait_texts(&ann, &["┃ @ann are you coming?", "┃ at noon"]);
    assert!(dishes.iter().all(|dish| live.contains(dish)), "{live}");

    stop(&mut ann);
    let ann = sit(machine.chat("ann"), (100, 40));
    let row = "↳ 8 replies to cy: lunch? · Alt-T opens";
    let loaded = wait_texts(&ann, &[row, "dish6", "┃ @ann are you coming?", "┃ at noon"]);
    assert!(!loaded.contains("dish5"), "{loaded}");
    ann.key(Key::Alt('t'));
    wait_texts(&ann, &["← thread", "dish1", "Alt-M mutes"]);
}

#[test]
fn action_and_file_stay_in_the_thread() {
    let machine = Machine::loopback();
    let (ann, bob, _cy) = question(&machine);
    let menu = machine.directory().join("menu.txt");
    std::fs::write(&menu, "soup").unwrap();
    bob.send("/reply where?");
    ann.wait_text("where?");
    ann.key(Key::Alt('t'));
    ann.wait_text("← thread");

    enter(&ann, "/me is hungry");
    let action = bob.wait_for("the action", PATIENCE, |event| is_message(event, "_is hungry_"));
    assert!(action["reply_to"].is_string(), "{action}");
    enter(&ann, &format!("/share {} today", menu.display()));
    let reply = bob.wait_for("the file", PATIENCE, |event| is_message(event, "shared menu.txt: today"));
    assert_eq!(reply["reply_to"], action["reply_to"]);
    wait_texts(&ann, &["← thread", "is hungry", "[file] menu.txt", "shared from here"]);

    // Another chat draws the two messages as one, and saves the file from there.
    let dee = sit(machine.chat("dee"), SIZE);
    let screen = dee.wait_text("today");
    assert_eq!(screen.rows().iter().filter(|row| row.contains("menu.txt")).count(), 1, "{screen}");
    enter(&dee, "/get");
    dee.wait_text("saved");

    ann.key(Key::Escape);
    enter(&ann, "/delete");
    wait_gone(&dee, "[file]");
    eventually("both messages are deleted", || bob.history().iter().all(|message| !message.text.contains("menu.txt")));
}

#[test]
fn draft_of_a_reply_returns_to_its_thread_after_a_restart() {
    let machine = Machine::loopback();
    let (mut ann, bob, _cy) = question(&machine);
    bob.send("/reply where?");
    ann.wait_text("where?");
    ann.key(Key::Alt('t'));
    ann.type_text("at noon");
    wait_typed(&ann, "at noon");
    stop(&mut ann);

    let ann = sit(machine.chat("ann"), SIZE);
    wait_texts(&ann, &["← thread", "where?", "› at noon"]);
    ann.key(Key::Enter);
    let reply = bob.wait_for("the reply", PATIENCE, |event| is_message(event, "at noon"));
    assert!(reply["reply_to"].is_string(), "{reply}");
    ann.type_text("or later");
    ann.key(Key::Escape);
    ann.wait_text("Enter now sends this to the room");
}
