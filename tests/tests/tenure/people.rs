//! Cy has left `acme`: a namesake is not mistaken for Cy, and whoever still writes to Cy is told.

use distchat_tests::{Chat, Machine, PATIENCE, is};

use crate::{
    common::ask_until,
    private::{self, greet, run, wait_event},
    slips::{answer, prompts},
    team::{create_team, invite},
    tui::{enter, sit, wait_room},
    via::{assert_has, first_of_kind, run_plain},
};

const LEFT: &str = "has left the team acme";
const WARNING: &str = "former_colleague";

fn count(chat: &Chat, kind: &str) -> usize {
    chat.events().iter().filter(|event| is(event, kind)).count()
}

#[test]
#[ignore = "slow"]
fn name_of_a_removed_member_and_a_new_one_invites_neither() {
    let machine = Machine::loopback();
    let [ann, old] = ["ann", "cy"].map(|name| machine.chat(name).start());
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
    run(ann.launch(), &["send", "dm/cy", "farewell"]);
    old.wait_text("farewell");

    let by_key = run(ann.launch(), &["team", "invite", "hr", &new.author()[..8]]);
    assert_eq!(first_of_kind(&by_key, "team_invitation_sent")["to"], new.author());
    assert!(!by_key.iter().any(|object| is(object, WARNING)));
    let on_purpose = run(ann.launch(), &["invite", "p/salaries", "dm/cy"]);
    assert_eq!(first_of_kind(&on_purpose, "invitation_sent")["to"], old.author());
    assert_eq!(first_of_kind(&on_purpose, WARNING)["author"], old.author());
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
    let shell = prompts::start(ann.launch(), prompts::EXEC, &by_name);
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
    let invited = private::author(&machine.chat("invited"));
    ann.ask(&format!("/team invite acme {invited}"), "team_invitation_sent");
    assert_refused(&invited, "is invited to acme");

    let new = machine.chat("hired").nick("cy").room("lobby").start();
    new.send(&format!("/join dm/{}", ann.author()));
    new.say("my first day");
    ann.wait_for("the request", PATIENCE, |event| is(event, "request") && event["author"] == new.author());
    ann.send(&format!("/join dm/{}", new.author()));
    let conversation = private::room_of(&ann, "my first day");
    private::wait_complete(&ann);
    assert_refused(&new.author(), &format!("is {conversation} in your direct messages"));

    private::team(&[&ann, &new]);
    greet(&[&ann, &new]);
    assert_refused(&new.author(), "is in the room p/team");
    assert!(ann.ask("/team invitations hr", "team_invitations")["invitations"].as_array().unwrap().is_empty());
}

#[test]
#[ignore = "slow"]
fn writer_is_told_that_a_reader_has_left_the_team() {
    let machine = Machine::loopback();
    let [ann, mut bob, cy] = ["ann", "bob", "cy"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &bob, &cy], "");
    private::team(&[&bob, &cy]);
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
    let warning = first_of_kind(&run(bob.launch(), &["send", "p/team", "more plans"]), WARNING);
    assert_eq!(warning["author"], cy.author());
    assert_eq!(warning["teams"][0], "acme");
    cy.wait_text("more plans");
    let streamed = run_plain(bob.launch(), &["send", "dm/cy", "--lines"], "one\ntwo\n", 0);
    assert_eq!(streamed.matches(LEFT).count(), 1, "{streamed}");
    assert_has(&run_plain(bob.launch(), &["contacts"], "", 0), LEFT);
    assert!(!run_plain(bob.launch(), &["send", "dm/ann", "plans"], "", 0).contains(LEFT));

    // A script that was running before the removal is warned once for each room.
    bob.say("first");
    assert_eq!(wait_event(&bob, WARNING)["room"], "p/team");
    bob.say_and_wait("second");
    assert_eq!(bob.ask("/msg cy third", WARNING)["room"], "dm/cy");
    assert_eq!(count(&bob, WARNING), 2);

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
