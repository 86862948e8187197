//! Cy has left `acme`: a namesake is not mistaken for Cy, and whoever still writes to Cy is told.

use distchat_tests::{
    Chat, Key, Machine, PATIENCE,
    helpers::{
        command::{self, assert_has, first_of_kind, run, run_plain},
        private,
        screen::{answer, enter, sit, wait_room},
        shell,
        team::{create_team, invite},
        wait::{self, ask_until, greet, wait_event},
    },
    is,
};
use serde_json::Value;

const LEFT: &str = "has left the team acme";

/// Runs a command with `--json`. Returns its objects, and whether stderr says that somebody has left.
fn run_json(chat: &Chat, command: &[&str]) -> (Vec<Value>, bool) {
    let ran = chat.launch().clone().without_rooms().options(command).run(b"");
    assert_eq!(ran.code, Some(0), "{ran:?}");
    let objects = ran.stdout.iter().map(|line| serde_json::from_str(line).unwrap()).collect();
    (objects, ran.stderr.iter().any(|line| line.contains(LEFT)))
}

fn count(chat: &Chat, kind: &str) -> usize {
    chat.events().iter().filter(|event| is(event, kind)).count()
}

#[test]
#[ignore = "slow"]
fn name_of_a_removed_member_and_a_new_one_invites_neither() {
    let machine = Machine::loopback();
    let [mut ann, old] = ["ann", "cy"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &old], "");
    run(ann.launch(), &["send", "dm/cy", "welcome"]);
    old.wait_text("welcome");

    // A stranger cannot make the name ambiguous.
    let new = machine.chat("hired").nick("cy").room("lobby").start();
    ann.send("/join lobby");
    greet(&[&ann, &new]);
    ann.ask("/private lunch", "joined");
    assert_eq!(ann.ask("/invite cy", "invitation_sent")["to"], old.author());

    ann.ask("/team remove acme cy --yes", "team_removed");
    new.ask(&format!("/accept {}", invite(&ann)), "joined");
    ann.ask("/team create hr", "joined");
    ann.ask("/private salaries", "joined");
    for command in [&["team", "invite", "hr", "cy"][..], &["invite", "p/salaries", "@Cy"]] {
        let refusal = run_plain(ann.launch(), command, "", 2);
        assert_has(&refusal, &format!("cy ({}) {LEFT}", &old.author()[..8]));
        assert_has(&refusal, &format!("cy ({}) is a member of acme", &new.author()[..8]));
    }
    assert_eq!(ann.ask("/invite cy", "error")["code"], "ambiguous-person");
    assert!(ann.ask("/team invitations hr", "team_invitations")["invitations"].as_array().unwrap().is_empty());

    // Among the members, the name is clear. `dm/cy` stays the person who has left.
    ann.ask("/team admin acme dm/cy", "error");
    ann.ask("/team admin acme cy", "team_changed");
    let said = run_plain(ann.launch(), &["send", "dm/cy", "farewell"], "", 0);
    assert!(!said.contains("rebind"), "{said}");
    old.wait_text("farewell");

    let (by_key, is_warned) = run_json(&ann, &["team", "invite", "hr", &new.author()[..8]]);
    assert_eq!(first_of_kind(&by_key, "team_invitation_sent")["to"], new.author());
    assert!(!is_warned);
    let (on_purpose, is_warned) = run_json(&ann, &["invite", "p/salaries", "dm/cy"]);
    assert_eq!(first_of_kind(&on_purpose, "invitation_sent")["to"], old.author());
    assert!(is_warned);

    // A person is asked before they write.
    let shell = shell::start_as_job(ann.launch(), shell::EXEC, &["send", "dm/cy", "salary"]);
    shell.wait_text("send it to the one who has left?");
    shell.type_text("n");
    shell.key(Key::Enter);
    shell.wait_text("nothing was sent");
    ann.stop();
    let screen = sit(machine.chat("ann").room("general"), (200, 30));
    enter(&screen, "/msg cy on purpose");
    answer(&screen, "send it to the one who has left");
    old.wait_text("on purpose");
}

#[test]
#[ignore = "slow"]
fn name_of_a_removed_member_is_refused_before_the_new_one_has_joined() {
    let machine = Machine::loopback();
    let [ann, old] = ["ann", "cy"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &old], "");
    run(ann.launch(), &["send", "dm/cy", "welcome"]);
    ann.ask("/team remove acme cy --yes", "team_removed");
    ann.ask("/team create hr", "joined");
    let by_name = ["team", "invite", "hr", "cy"];

    // No namesake is known yet, so a person is asked. They do not answer.
    let shell = shell::start_as_job(ann.launch(), shell::EXEC, &by_name);
    shell.wait_text("invite them anyway?");
    let screen = shell.wait_text("code 2");
    assert!(screen.contains("nobody was invited"), "{screen}");
    assert!(!screen.contains("--yes"), "{screen}");

    let assert_refused = |newcomer: &str, fact: &str| {
        let refusal = run_plain(ann.launch(), &by_name, "", 2);
        assert_has(&refusal, &format!("cy ({}) {LEFT}", &old.author()[..8]));
        let description = refusal.split("; ").find(|part| part.contains(&newcomer[..8])).expect(&refusal);
        assert_has(description, fact);
    };
    let nameless = machine.chat("default");
    run(&nameless, &["accept", &invite(&ann)]);
    ask_until(&ann, "/team members acme", "team_members", |list| list["members"].as_array().unwrap().len() == 2);
    assert_refused(&command::author(&nameless), "is a member of acme");

    let invited = command::author(&machine.chat("invited"));
    ann.ask(&format!("/team invite acme {invited}"), "team_invitation_sent");
    assert_refused(&invited, "is invited to acme");

    let new = machine.chat("hired").nick("cy").room("lobby").start();
    new.send(&format!("/join dm/{}", ann.author()));
    new.say("my first day");
    ann.wait_for("the request", PATIENCE, |event| is(event, "request") && event["author"] == new.author());
    ann.send(&format!("/join dm/{}", new.author()));
    let conversation = wait::room_of(&ann, "my first day");
    wait::settle(&[&ann]);
    assert_refused(&new.author(), &format!("is {conversation} in your direct messages"));

    private::create_private_team(&[&ann, &new]);
    greet(&[&ann, &new]);
    assert_refused(&new.author(), "is in the room p/team");
    assert!(ann.ask("/team invitations hr", "team_invitations")["invitations"].as_array().unwrap().is_empty());
}

#[test]
#[ignore = "slow"]
fn invitation_to_a_team_that_somebody_is_still_in_leaves_their_name_clear() {
    let machine = Machine::loopback();
    let [ann, cy] = ["ann", "cy"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &cy], "");
    ann.ask("/team create hr", "joined");
    let to_hr = ann.ask("/team invite hr", "team_invitation");
    run(cy.launch(), &["accept", to_hr["invitation"].as_str().unwrap()]);
    ann.ask("/team remove hr cy --yes", "team_removed");

    let nameless = command::author(&machine.chat("invited"));
    ann.ask(&format!("/team invite acme {nameless}"), "team_invitation_sent");
    run(ann.launch(), &["private", "deal"]);
    let said = run_plain(ann.launch(), &["invite", "p/deal", "cy"], "", 0);
    assert_has(&said, "has left the team hr");
}

#[test]
#[ignore = "slow"]
fn writer_is_told_that_a_reader_has_left_the_team() {
    let machine = Machine::loopback();
    let [ann, mut bob, cy] = ["ann", "bob", "cy"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &bob, &cy], "");
    private::create_private_team(&[&bob, &cy]);
    cy.say("in the private room");
    bob.wait_text("in the private room");
    assert!(!run_plain(bob.launch(), &["send", "dm/cy", "hello"], "", 0).contains(LEFT));

    ann.ask("/team remove acme cy --yes", "team_removed");
    ask_until(&bob, "/team members acme", "team_members", |list| list["members"].as_array().unwrap().len() == 2);

    for room in ["dm/cy", "p/team", &format!("dm/{}", cy.author())] {
        let sent = bob.launch().clone().without_rooms().plain().options(["send", room, "plans"]).run(b"");
        assert_eq!(sent.code, Some(0), "{sent:?}");
        assert_has(&sent.stderr.join("\n"), LEFT);
    }
    for command in [&["send", "p/team", "more plans"][..], &["contacts"]] {
        let (objects, is_warned) = run_json(&bob, command);
        assert_eq!(objects.len(), 1, "{objects:?}");
        assert!(is_warned);
    }
    cy.wait_text("more plans");
    let streamed = run_plain(bob.launch(), &["send", "dm/cy", "--lines"], "one\ntwo\n", 0);
    assert_eq!(streamed.matches(LEFT).count(), 1, "{streamed}");
    assert_has(&run_plain(bob.launch(), &["contacts"], "", 0), LEFT);
    assert!(!run_plain(bob.launch(), &["send", "dm/ann", "plans"], "", 0).contains(LEFT));

    // A script that was running before the removal is warned once for each room.
    bob.say("first");
    bob.wait_told("but can still read p/team", PATIENCE);
    bob.say_and_wait("second");
    bob.send("/msg cy third");
    bob.wait_told("but still gets your direct messages", PATIENCE);
    assert_eq!(bob.stderr().join("\n").matches(LEFT).count(), 2);

    run(bob.launch(), &["remove", "p/team", "cy", "--yes"]);
    assert!(!run_plain(bob.launch(), &["send", "p/team", "alone"], "", 0).contains(LEFT));

    // A person sees it before they write, and is asked before they invite.
    bob.stop();
    let screen = sit(machine.chat("bob").room("general"), (200, 30));
    enter(&screen, "/join dm/cy");
    screen.wait_text("cy has left the team acme, but can still read this");
    enter(&screen, "/private board");
    wait_room(&screen, "p/board");
    enter(&screen, "/invite cy");
    screen.wait_text("invite them anyway");
    assert_eq!(count(&cy, "invited"), 0);
    answer(&screen, "invite them anyway");
    assert_eq!(wait_event(&cy, "invited")["label"], "board");
}
