//! Invitations that are sent: to several people, to somebody who has left, declined, and more than one at a time.

mod leaks;
mod mailed;
mod naming;

use distchat_tests::{
    Chat, Machine,
    helpers::{
        chats::pair,
        command::{assert_refused, attempt, objects, offline, patient, run},
        private::create_private_team,
        wait::{ask_until, greet},
    },
};
use serde_json::Value;

/// Invites bob to the current room, and returns what he is told.
fn invite(ann: &Chat, bob: &Chat) -> Value {
    let mark = bob.mark();
    ann.ask("/invite bob", "invitation_sent");
    let invited = bob.wait_from(mark, "the invitation", distchat_tests::PATIENCE, |event| event["event"] == "invited");
    Value::clone(&invited)
}

fn pending_invitations(chat: &Chat) -> Vec<String> {
    let answer = chat.ask("/contacts", "contacts");
    answer["invitations"]
        .as_array()
        .unwrap()
        .iter()
        .map(|invitation| invitation["label"].as_str().unwrap().to_owned())
        .collect()
}

fn two_acquaintances() -> (Chat, Chat) {
    let (ann, bob) = pair(&Machine::loopback(), &["general"]);
    greet(&[&ann, &bob]);
    (ann, bob)
}

#[test]
#[ignore = "slow"]
fn whoever_has_left_sees_a_new_invitation_and_no_old_one() {
    let (ann, mut bob) = two_acquaintances();
    create_private_team(&[&ann]);
    for has_restarted in [false, true] {
        assert_eq!(invite(&ann, &bob)["replaces"], Value::Null);
        if has_restarted {
            bob.restart();
        }
        assert_eq!(bob.ask("/accept", "joined")["room"], "p/team");
        bob.send("/leave p/team");
        assert!(pending_invitations(&bob).is_empty());
    }
    bob.restart();
    assert!(pending_invitations(&bob).is_empty());
    invite(&ann, &bob);
    ann.say("welcome back");
    bob.ask("/accept ann", "joined");
    bob.wait_text("welcome back");
}

#[test]
#[ignore = "slow"]
fn several_are_invited_at_once_or_nobody() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    let lab = machine.chat("lab").nick("lab two").room("general").start();
    greet(&[&ann, &bob, &lab]);
    create_private_team(&[&ann]);
    let refusal = ann.ask("/invite bob nobdy", "error");
    assert!(refusal["message"].as_str().unwrap().starts_with("nobody was invited: nobody is known as nobdy"));
    for (number, names) in ["bob @lab-two @bob", "lab two, bob", "lab two"].into_iter().enumerate() {
        ann.ask(&format!("/private room{number}"), "joined");
        ann.ask(&format!("/invite {names}"), "invitation_sent");
    }
    ann.ask("/private last", "joined");
    assert_eq!(run(ann.launch(), &["invite", "p/last", "bob", "lab two"]).len(), 2);
    for (chat, labels) in [(&bob, &["room0", "room1", "last"][..]), (&lab, &["room0", "room1", "room2", "last"])] {
        ask_until(chat, "/contacts", "contacts", |answer| {
            answer["invitations"].as_array().unwrap().len() >= labels.len()
        });
        assert_eq!(pending_invitations(chat), labels);
    }
}

#[test]
#[ignore = "slow"]
fn declined_invitation_stays_away_until_a_new_one_comes() {
    let (ann, mut bob) = two_acquaintances();
    create_private_team(&[&ann]);
    invite(&ann, &bob);
    invite(&ann, &bob);
    ann.ask("/private board", "joined");
    invite(&ann, &bob);
    assert_eq!(bob.ask("/decline ann", "error")["code"], "usage");
    assert_eq!(bob.ask("/decline ann team", "declined")["label"], "team");
    assert_eq!(run(bob.launch(), &["decline"])[0]["label"], "board");
    bob.restart();
    assert!(pending_invitations(&bob).is_empty());
    assert_eq!(bob.ask("/decline", "error")["code"], "no-invitation");
    invite(&ann, &bob);
    assert_eq!(bob.ask("/accept", "joined")["room"], "p/board");
}

#[test]
#[ignore = "slow"]
fn newest_invitation_is_the_default_and_any_can_be_chosen() {
    let (ann, bob) = two_acquaintances();
    let ids = ["team", "team", "board", "party"].map(|label| {
        ann.ask(&format!("/private {label}"), "joined");
        invite(&ann, &bob)["id"].as_str().unwrap()[..8].to_owned()
    });
    assert_eq!(bob.ask("/accept ann", "joined")["room"], "p/party");
    bob.wait_told("`/accept ann board` joins", distchat_tests::PATIENCE);
    assert_eq!(bob.ask("/accept ann bord", "error")["code"], "no-invitation");
    assert_eq!(bob.ask(&format!("/accept {}", ids[0]), "joined")["room"], "p/team");
    assert_eq!(run(bob.launch(), &["invite", "p/team"]), run(ann.launch(), &["invite", "p/team"]));
    assert_eq!(run(bob.launch(), &["accept", "ann", "team"])[0]["room"], "p/team-2");
    assert_eq!(pending_invitations(&bob), ["board"]);
}

#[test]
fn command_waits_for_an_invitation_that_was_sent_while_the_user_was_away() {
    let (ann, mut bob) = two_acquaintances();
    bob.stop();
    // At first ann is a stranger, whose request comes before her invitation.
    let ways: [(&str, &[&str]); 4] = [
        ("party", &["accept", "ann"]),
        ("trip", &["accept", "ann", "trip"]),
        ("quiz", &["accept", "quiz"]),
        ("club", &["accept", "--all"]),
    ];
    for (label, accept) in ways {
        ann.ask(&format!("/private {label}"), "joined");
        ann.ask("/invite bob", "invitation_sent");
        assert_eq!(run(&patient(bob.launch()), accept)[0]["room"], format!("p/{label}"));
    }
}

#[test]
fn command_looks_for_an_invitation_before_it_accepts_an_earlier_request() {
    let (ann, mut bob) = two_acquaintances();
    ann.send("/msg bob hello");
    ask_until(&bob, "/contacts", "contacts", |answer| answer["contacts"][0]["standing"] == "request");
    bob.stop();
    ann.ask("/private party", "joined");
    ann.ask("/invite bob", "invitation_sent");
    assert_eq!(run(&patient(bob.launch()), &["accept", "ann"])[0]["room"], "p/party");
}

#[test]
fn command_takes_the_newest_invitation_and_warns_if_it_cannot_ask_for_one() {
    let (mut ann, mut bob) = two_acquaintances();
    for label in ["club", "trip", "quiz"] {
        ann.ask(&format!("/private {label}"), "joined");
        invite(&ann, &bob);
    }
    bob.stop();
    ann.ask("/private party", "joined");
    ann.ask("/invite bob", "invitation_sent");
    assert_eq!(run(&patient(bob.launch()), &["accept", "ann"])[0]["room"], "p/party");

    ann.stop();
    let hasty = bob.launch().clone().options(["--linger", "0"]);
    for (which, room) in [("ann", "p/quiz"), ("trip", "p/trip"), ("--all", "p/club")] {
        let alone = attempt(&hasty, &["accept", which]);
        assert_eq!(objects(&alone)[0]["room"], room);
        assert!(alone.stderr.concat().contains("a new invitation may be missing"), "{which}: {alone:?}");
    }
}

#[test]
fn command_says_if_an_invitation_has_not_left_the_computer() {
    const WAITS: &str = "it has not reached bob yet";
    let (mut ann, mut bob) = two_acquaintances();
    create_private_team(&[&ann]);
    ann.stop();
    let delivered = attempt(&patient(ann.launch()), &["invite", "p/team", "bob"]);
    assert_eq!(objects(&delivered)[0]["event"], "invitation_sent");
    assert!(!delivered.stderr.concat().contains(WAITS), "{delivered:?}");

    bob.stop();
    run(&offline(&ann), &["private", "club"]);
    let waiting = attempt(ann.launch(), &["invite", "p/club", "bob", "--linger", "0.1"]);
    assert_eq!(waiting.code, Some(7), "{waiting:?}");
    assert!(waiting.stdout[0].contains("invitation_sent"), "{waiting:?}");
    assert!(waiting.stderr.concat().contains(WAITS), "{waiting:?}");
}

#[test]
fn accepting_all_of_none_says_that_there_is_no_invitation() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    assert_refused(&ann, &["accept", "--all"], "you have no invitation");
}

#[test]
fn command_with_a_label_sees_a_new_invitation_with_the_same_label() {
    let (ann, mut bob) = two_acquaintances();
    ann.ask("/private party", "joined");
    invite(&ann, &bob);
    bob.stop();
    ann.send("/leave p/party");
    ann.ask("/private party", "joined");
    ann.say("in the second room");
    ann.ask("/invite bob", "invitation_sent");
    let joined = run(&patient(bob.launch()), &["accept", "party"]);
    let room = joined[0]["room"].as_str().unwrap();
    let history = run(&patient(bob.launch()), &["history", room, "--sync"]);
    assert!(history.iter().any(|line| line["text"] == "in the second room"), "{history:?}");
}
