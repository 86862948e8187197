//! Cy has left `acme`, perhaps with a stolen laptop. Nothing reaches Cy by mistake, and nobody is mistaken for Cy.

use distchat_tests::{
    Chat, Machine,
    helpers::{
        command::{assert_has, first_of_kind, run, run_plain, texts},
        private::create_private_team,
        screen::{answer, enter, sit, wait_room},
        team::{create_team, invite},
        wait::{ask_until, eventually, greet, wait_event},
        webhook::{add_hook, expect_answer, post_text},
    },
    is,
};

const LEFT: &str = "has left the team acme";

#[track_caller]
fn refusal(chat: &Chat, command: &[&str]) -> String {
    run_plain(chat.launch(), command, "", 2)
}

fn wait_members(chat: &Chat, count: usize) {
    ask_until(chat, "/team members acme", "team_members", |list| list["members"].as_array().unwrap().len() == count);
}

#[test]
fn removed_colleague_gets_nothing_by_name() {
    let machine = Machine::loopback();
    let [ann, cy] = ["ann", "cy"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &cy], "");
    run(ann.launch(), &["send", "dm/cy", "welcome"]);
    run(ann.launch(), &["private", "board"]);
    let hook = add_hook(ann.launch(), "dm/cy", "ci");
    ann.ask("/team remove acme cy --yes", "team_removed");

    for command in [
        &["send", "dm/cy", "secret"][..],
        &["send", "dm/cy", "secret", "--yes"],
        &["share", "dm/cy", "--as", "secret"],
        &["invite", "p/board", "cy"],
        &["invite", "p/board", "dm/cy"],
        &["team", "invite", "acme", "@Cy"],
    ] {
        assert_has(&refusal(&ann, command), LEFT);
    }
    assert_eq!(ann.ask("/msg cy secret", "error")["code"], "wrong-reader");
    let piped = ann.launch().clone().without_rooms().room("dm/cy").run(b"secret\n");
    assert_eq!(piped.code, Some(2), "{piped:?}");
    expect_answer(&hook, "secret", "503", LEFT);

    // The key holds for one command.
    let key = &cy.author()[..8];
    run(ann.launch(), &["send", &format!("dm/{key}"), "farewell"]);
    cy.wait_text("farewell");
    assert_has(&refusal(&ann, &["send", "dm/cy", "secret"]), key);
    expect_answer(&hook, "secret", "503", LEFT);
    assert_eq!(texts(ann.launch(), "dm/cy"), ["welcome", "farewell"]);
    assert!(!cy.events().iter().any(|event| is(event, "invited")));

    run(ann.launch(), &["invite", "p/board", key]);
    assert_eq!(wait_event(&cy, "invited")["label"], "board");
    run(ann.launch(), &["send", "p/board", "you were invited on purpose"]);

    run(ann.launch(), &["dismiss", "dm/cy"]);
    run(ann.launch(), &["send", "dm/cy", "stay in touch"]);
    cy.wait_text("stay in touch");
    post_text(&hook, "the build is green");
    assert_has(&run_plain(ann.launch(), &["contacts"], "", 0), LEFT);
    assert_has(&refusal(&ann, &["team", "invite", "acme", "cy"]), LEFT);
}

#[test]
#[ignore = "slow"]
fn second_removal_outlasts_the_dismissal_of_the_first() {
    let machine = Machine::loopback();
    let [ann, cy] = ["ann", "cy"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &cy], "");
    ann.ask("/team remove acme cy --yes", "team_removed");
    run(ann.launch(), &["dismiss", "dm/cy"]);
    eventually("cy is back", || {
        cy.launch().clone().without_rooms().options(["accept", &invite(&ann)]).run(b"");
        run(ann.launch(), &["team", "members", "acme"])[0]["members"].as_array().unwrap().len() == 2
    });
    ann.ask("/team remove acme cy --yes", "team_removed");
    assert_has(&refusal(&ann, &["send", "dm/cy", "secret"]), LEFT);
}

#[test]
#[ignore = "slow"]
fn command_hears_of_a_removal_before_it_writes() {
    let machine = Machine::loopback();
    let [ann, mut bob, cy] = ["ann", "bob", "cy"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &bob, &cy], "");
    bob.stop();
    ann.ask("/team remove acme cy --yes", "team_removed");
    assert_has(&refusal(&bob, &["send", "dm/cy", "secret"]), LEFT);
}

#[test]
#[ignore = "slow"]
fn name_of_a_former_and_a_present_colleague_is_ambiguous() {
    let machine = Machine::loopback();
    let [ann, old] = ["ann", "cy"].map(|name| machine.chat(name).room("lobby").start());
    create_team(&[&ann, &old], "");
    run(ann.launch(), &["send", "dm/cy", "welcome"]);

    // A stranger cannot make a colleague's name ambiguous.
    let new = machine.chat("hired").nick("cy").room("lobby").start();
    ann.send("/join lobby");
    greet(&[&ann, &new]);
    ann.ask("/private lunch", "joined");
    assert_eq!(ann.ask("/invite cy", "invitation_sent")["to"], old.author());

    ann.ask("/team remove acme cy --yes", "team_removed");
    new.ask(&format!("/accept {}", invite(&ann)), "joined");
    ann.ask("/team create hr", "joined");
    ann.ask("/private salaries", "joined");
    run(ann.launch(), &["dismiss", "dm/cy"]);
    for command in [&["team", "invite", "hr", "cy"][..], &["invite", "p/salaries", "@Cy"], &["send", "dm/cy", "x"]] {
        let refusal = refusal(&ann, command);
        assert_has(&refusal, &format!("cy ({}) {LEFT}", &old.author()[..8]));
        assert_has(&refusal, &format!("cy ({}) is a member of acme", &new.author()[..8]));
    }
    assert_eq!(ann.ask("/invite cy", "error")["code"], "ambiguous-person");
    assert!(ann.ask("/team invitations hr", "team_invitations")["invitations"].as_array().unwrap().is_empty());

    // Among the members, the name is clear. The conversation stays readable.
    ann.ask("/team admin acme dm/cy", "error");
    ann.ask("/team admin acme cy", "team_changed");
    assert_eq!(texts(ann.launch(), "dm/cy"), ["welcome"]);
    let by_key = run(ann.launch(), &["team", "invite", "hr", &new.author()[..8]]);
    assert_eq!(first_of_kind(&by_key, "team_invitation_sent")["to"], new.author());
}

#[test]
fn visitor_does_not_pass_for_a_colleague_by_a_part_of_the_name() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("lobby").start();
    let visitor = machine.chat("visitor").nick("b").room("lobby").start();
    greet(&[&ann, &visitor]);
    let colleague = machine.chat("miller").nick("B Miller").start();
    create_team(&[&ann, &colleague], "");
    run(visitor.launch(), &["send", "dm/ann", "hello"]);
    ann.wait_text("hello");
    run(ann.launch(), &["private", "board"]);

    for command in [&["send", "dm/b", "secret"][..], &["invite", "p/board", "b"]] {
        let refusal = refusal(&ann, command);
        assert_has(&refusal, &format!("B Miller ({})", &colleague.author()[..8]));
        assert_has(&refusal, &format!("b ({})", &visitor.author()[..8]));
    }
    run(ann.launch(), &["send", "dm/b-miller", "secret"]);
    colleague.wait_text("secret");
}

#[test]
#[ignore = "slow"]
fn colleague_of_another_team_returns_only_by_key() {
    let machine = Machine::loopback();
    let [ann, cy] = ["ann", "cy"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &cy], "");
    ann.ask("/team create hr", "joined");
    let to_hr = ann.ask("/team invite hr", "team_invitation");
    run(cy.launch(), &["accept", to_hr["invitation"].as_str().unwrap()]);
    ann.ask("/team remove hr cy --yes", "team_removed");

    run(ann.launch(), &["private", "deal"]);
    run(ann.launch(), &["invite", "p/deal", "cy"]);
    run(ann.launch(), &["send", "dm/cy", "we are still colleagues"]);
    assert_has(&refusal(&ann, &["team", "invite", "hr", "cy"]), "has left the team hr");
    run(ann.launch(), &["team", "invite", "hr", &cy.author()]);
}

#[test]
#[ignore = "slow"]
fn private_room_with_a_former_colleague_takes_no_post() {
    let machine = Machine::loopback();
    let [ann, mut bob, cy] = ["ann", "bob", "cy"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &bob, &cy], "");
    create_private_team(&[&bob, &ann, &cy]);
    greet(&[&bob, &ann, &cy]);
    ann.ask("/team remove acme cy --yes", "team_removed");
    wait_members(&bob, 2);

    assert_has(&refusal(&bob, &["send", "p/team", "plans"]), LEFT);
    assert_has(&run_plain(bob.launch(), &["send", "p/team", "--lines"], "plans\n", 2), LEFT);

    // A new room does not take a former colleague along.
    let moved = run(bob.launch(), &["move", "p/team", "team", "--yes"]);
    assert_eq!(first_of_kind(&moved, "excluded")["members"][0]["reason"], "left_team");
    assert_eq!(first_of_kind(&moved, "moved")["members"].as_array().unwrap().len(), 1);
    run(bob.launch(), &["send", "p/team", "without cy"]);
    assert!(!texts(bob.launch(), "p/team-old").contains(&"plans".to_owned()));

    // A person is asked.
    bob.stop();
    let screen = sit(machine.chat("bob").room("general"), (200, 30));
    enter(&screen, "/join dm/cy");
    wait_room(&screen, "dm/cy");
    screen.wait_text("has left the team acme, but can still read this");
    enter(&screen, "on purpose");
    answer(&screen, "let them read what I write here");
    screen.wait_text("again");
    enter(&screen, "");
    cy.wait_text("on purpose");
}

#[test]
fn pipe_writes_to_no_request_that_has_taken_a_later_colleagues_name() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("lobby").start();
    let visitor = machine.chat("visitor").nick("b").room("lobby").start();
    greet(&[&ann, &visitor]);
    run(visitor.launch(), &["send", "dm/ann", "hello"]);
    assert_eq!(wait_event(&ann, "request")["room"], "dm/b");
    create_team(&[&ann, &machine.chat("miller").nick("B Miller").start()], "");

    let script = ann.launch().clone().without_rooms();
    assert_eq!(script.clone().room("dm/b").run(b"secret\n").code, Some(2));
    assert_ne!(script.room("lobby").run(b"/join dm/b\nsecret\n").code, Some(0));
    assert_eq!(texts(ann.launch(), "dm/b"), ["hello"]);
}
