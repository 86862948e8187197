//! How the chat tells users apart whose names are the same or look alike.

use distchat_tests::{
    Chat, Machine, Terminal,
    helpers::{
        screen::{SIZE, enter, sit, wait_company},
        wait::{eventually, settle},
    },
};

/// Ann, called ana, at a terminal, and another user with the given name. Both have said something.
fn meet(other: &str) -> (Terminal, Chat) {
    let machine = Machine::loopback();
    let ann = sit(machine.chat("one").nick("ana").options(["--memory"]), SIZE);
    let bob = machine.chat("two").nick(other).options(["--memory"]).start();
    wait_company(&ann);
    enter(&ann, "I am ana");
    bob.wait_text("I am ana");
    bob.say("no, I am");
    ann.wait_text("no, I am");
    (ann, bob)
}

#[test]
fn authors_with_the_same_nick_are_told_apart_by_key() {
    let (ann, bob) = meet("ana");
    let hers = bob.wait_text("I am ana").author;
    for (author, text) in [(bob.author(), "no, I am"), (hers, "I am ana")] {
        let name = format!("ana#{} │ {text}", &author[..4]);
        ann.wait_text(&name);
    }
    eventually("the search finds one of them", || {
        let found = bob.ask(&format!("/search from:ana#{} am", &bob.author()[..4]), "found").to_string();
        found.contains("no, I am") && !found.contains("I am ana")
    });
}

#[test]
fn a_name_that_looks_like_another_is_marked() {
    // The first letter is a Cyrillic one.
    let other = "\u{430}na";
    let (ann, bob) = meet(other);
    ann.wait_text(&format!("≈{other}#{} │ no, I am", &bob.author()[..4]));
    // Only the reader can know which of the two is genuine, so both are marked.
    ann.wait("the other one, too", |screen| screen.contains("≈ana#"));
    bob.send("/nick carla");
    bob.say("then I am carla");
    ann.wait_text("carla │");
    bob.say("from now on");
    let screen = ann.wait_text("from now on");
    assert!(!screen.contains("≈carla"), "{screen}");
}

#[test]
fn user_without_a_nick_is_told_how_to_set_one() {
    // Only the default profile has no name, and these tests have no login name.
    let ann = sit(Machine::loopback().chat("default").options(["--memory"]), SIZE);
    let screen = ann.wait_text("you have no name, and will appear as the code ");
    let (_, row) = screen.find("the code ").expect("it is in the same sentence");
    let hint = screen.row(row);
    let (_, rest) = hint.split_once("the code ").unwrap();
    let code = &rest[..8];

    enter(&ann, "who am I?");
    let line = format!("{code} │ who am I?");
    ann.wait("her line under the code, and no hint", |screen| screen.contains(&line) && !screen.contains("/nick"));
}

#[test]
fn name_that_copies_a_tag_gets_no_direct_message() {
    let machine = Machine::loopback();
    let [ann, real, copy] = ["ann", "ana", "copy"].map(|name| machine.chat(name).options(["--memory"]).start());
    let shown = format!("ana#{}", &real.author()[..4]);
    copy.send(&format!("/nick {shown}"));
    for (chat, text) in [(&real, "I am ana"), (&copy, "no, I am")] {
        chat.say(text);
        ann.wait_text(text);
    }
    settle(&[&ann]);
    let refusal = ann.ask(&format!("/msg {shown} a secret"), "error");
    assert!(refusal["code"].as_str().unwrap().contains("ambiguous"), "{refusal}");
}
