//! Inviting, verifying, muting, blocking and removing people.

use distchat_tests::{
    Machine,
    helpers::{command::author, wait::wait_event},
    skip,
};
use serde_json::json;

use super::scene;
use crate::web::calls;

#[test]
#[ignore = "slow"]
fn newcomer_runs_a_team_by_mouse_alone_and_by_keyboard_alone() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, bob, mut ann) = scene(&machine);

    for (team, device) in [("mice", "mouse"), ("keys", "keyboard")] {
        let invitation = ann.run_with("people.createTeamAndInvitation", json!([team, device]));
        bob.ask(&format!("/accept {}", invitation.as_str().unwrap()), "joined");
        bob.say(&format!("thanks, Ann Lee, for {team}"));
        ann.run_with("people.readMentionAndSilenceRoom", json!([team, device]));
        ann.run_with("people.removeBobFromTeam", json!([device]));
    }
    ann.run("people.movePrivateRoomIntoTeam");
    ann.expect("people.countOldRooms", 0);
}

#[test]
#[ignore = "slow"]
fn people_are_managed_from_their_menu_and_no_command_is_a_dead_end() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (_server, bob, mut ann) = scene(&machine);
    let cem = machine.chat("cem").room("general").start();
    ann.run("people.inviteBobAndCemToPlans");
    for chat in [&bob, &cem] {
        let id = wait_event(chat, "invited")["id"].clone();
        chat.ask(&format!("/accept {}", id.as_str().unwrap()), "joined");
        chat.say("here I am, Ann Lee");
    }
    bob.say("from Bob");
    ann.run("people.waitForBobAndCem");
    ann.run("people.verifyBob");
    ann.run("people.muteAndUnmuteBob");
    ann.run("people.openConversationWithBob");

    // Whatever a command shows, it never tells the user to type a confirmation.
    calls::connect(&mut ann);
    let commands = calls::call(&mut ann, json!({"do": "commands"}))["answer"].take();
    let mut asking = Vec::new();
    for usage in commands.as_array().unwrap().iter().map(|command| command["usage"].as_str().unwrap()) {
        let (name, argument) = usage.split_once(' ').unwrap_or((usage, ""));
        let argument = match name {
            "/leave" | "/help" => "nowhere",
            "/connect" | "/forget" => "127.0.0.1:0",
            "/nick" => "Ann Lee",
            _ if argument.is_empty() || argument.starts_with('[') => "",
            _ if argument.starts_with("WHO") => "cem",
            _ => &name[1..],
        };
        let request = json!({"do": "submit", "room": "p/plans", "input": {"line": format!("{name} {argument}")}});
        let result = calls::call(&mut ann, request);
        assert!(!["yes`", "--yes"].iter().any(|words| result.to_string().contains(words)), "{name}: {result}");
        if let Some(answers) = result["answer"]["question"]["answers"].as_array() {
            assert!(!answers.is_empty(), "{name}: {result}");
            asking.push(name);
        }
    }
    assert!(["/remove", "/move", "/verify"].iter().all(|name| asking.contains(name)), "{asking:?}");

    // As if Cem had joined while the question was open.
    let unseen = json!({
        "do": "submit", "room": "p/plans", "input": {"line": "/move next"},
        "answer": {"label": "move, and invite these people", "invitees": []},
    });
    let asked_again = calls::call(&mut ann, unseen);
    let invitees = asked_again["answer"]["question"]["invitees"].as_array().expect("the question is asked again");
    assert!(invitees.contains(&json!(cem.author())), "{asked_again}");

    ann.run("people.cancelRemovalOfCem");
    ann.run("people.removeCemFromMenu");
    wait_event(&cem, "moved_on");

    let eve = machine.chat("eve").room("general").start();
    // A conversation is named by the key of somebody whose name has not arrived yet.
    eve.say("here is Eve");
    ann.run_with("attention.enter", json!(["general"]));
    ann.wait_line("here is Eve");
    eve.send(&format!("/msg {} psst", author(&machine.chat("ann"))));
    ann.run("people.blockEve");
    ann.run("people.unblockEve");
}
