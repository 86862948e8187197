//! Names that may mean somebody else: nobody is invited or accepted by mistake.

use distchat_tests::{
    Chat, Machine,
    helpers::{
        command::run,
        private::create_private_team,
        screen::{answer, enter, sit, wait_room},
        wait::{greet, wait_event},
    },
};

/// Returns ann, who is in `p/team`, and her colleagues `bob` and `smith`.
fn office(machine: &Machine) -> [Chat; 3] {
    let chats = ["ann", "bob", "smith"].map(|name| machine.chat(name).room("general").start());
    greet(&chats.each_ref());
    create_private_team(&[&chats[0]]);
    chats
}

fn accepted(chat: &Chat) -> Vec<String> {
    let answer = chat.ask("/contacts", "contacts");
    let accepted = answer["contacts"].as_array().unwrap().iter().filter(|contact| contact["standing"] == "accepted");
    accepted.map(|contact| contact["author"].as_str().unwrap().to_owned()).collect()
}

#[track_caller]
fn assert_fails(chat: &Chat, command: &[&str]) {
    let finished = chat.launch().clone().without_rooms().options(command).run(b"");
    assert_ne!(finished.code, Some(0), "{command:?}: {finished:?}");
}

#[test]
#[ignore = "slow"]
fn failed_command_invites_and_accepts_nobody() {
    let [ann, bob, _smith] = office(&Machine::loopback());
    for command in [
        &["invite", "p/team", "Bob Smith"][..],
        &["invite", "p/team", "bob,smith"],
        &["invite", "p/team", "bob", "nobdy"],
        &["invite", "p/team", "bob", "ann"],
        &["invite", "p/taem", "bob"],
        &["decline", "smith"],
        &["decline", "smith", "team"],
        &["accept", "smith"],
        &["rebind", "smith", "bob"],
        &["rebind", "smith", &bob.author()[..7]],
        &["rebind", "nobdy", &bob.author()],
    ] {
        assert_fails(&ann, command);
        assert!(accepted(&ann).is_empty(), "{command:?}");
    }
    let refusal = ann.ask("/invite Bob Smith", "error");
    assert_eq!(refusal["code"], "unknown-person");
    assert!(refusal["message"].as_str().unwrap().contains("`/invite Bob, Smith`"), "{refusal}");
    assert_eq!(ann.ask("/invite bob, nobdy", "error")["code"], "unknown-person");
    assert!(accepted(&ann).is_empty());

    run(ann.launch(), &["send", "dm/smith", "hello"]);
    assert_eq!(ann.ask("/rebind smith bob", "error")["code"], "usage");
    assert_eq!(ann.ask(&format!("/rebind smith {}", bob.author()), "error")["code"], "bad-key");
    assert_eq!(accepted(&ann).len(), 1);
}

#[test]
#[ignore = "slow"]
fn name_that_is_also_a_list_gets_no_invitation() {
    let machine = Machine::loopback();
    let [ann, bob, smith] = office(&machine);
    let stranger = machine.chat("eve").nick("bob,smith").room("elsewhere").start();
    stranger.send("/nick bob,smith");
    stranger.send(&format!("/msg {} hello", ann.author()));
    wait_event(&ann, "request");
    let both = machine.chat("both").nick("bob smith").room("general").start();
    ann.send("/join general");
    greet(&[&ann, &both]);
    ann.send("/join p/team");

    assert_eq!(ann.ask("/invite bob smith", "error")["code"], "ambiguous-person");
    assert_fails(&ann, &["invite", "p/team", "bob,smith"]);
    assert!(accepted(&ann).is_empty());
    let sent = run(ann.launch(), &["invite", "p/team", "bob", "smith"]);
    assert_eq!([&sent[0]["to"], &sent[1]["to"]], [&bob.author(), &smith.author()]);
    for line in ["/invite bob,smith", "/invite @bob @smith"] {
        assert_eq!(ann.ask(line, "invitation_sent")["to"], bob.author());
        // This waits for the second invitation.
        ann.ask("/contacts", "contacts");
    }
    assert_eq!(accepted(&ann), [bob.author(), smith.author()]);
    assert_eq!(run(ann.launch(), &["invite", "p/team", "bob smith"])[0]["to"], both.author());
}

#[test]
fn person_is_asked_whether_words_are_several_people() {
    let machine = Machine::loopback();
    let [mut ann, bob, smith] = office(&machine);
    ann.stop();
    let ann = sit(machine.chat("ann").room("general"), (200, 30));
    enter(&ann, "/join p/team");
    wait_room(&ann, "p/team");
    enter(&ann, "/invite bob smith");
    ann.wait_text("each word is a name");
    assert!(accepted(&bob).is_empty());
    assert!(!bob.events().iter().any(|event| event["event"] == "invited"));
    answer(&ann, "invite bob (");
    wait_event(&bob, "invited");
    wait_event(&smith, "invited");
}
