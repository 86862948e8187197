//! Invitations, and what a newcomer gets.

use distchat_tests::{
    Machine,
    helpers::{
        command::{assert_has, first_of_kind, run, run_plain, texts},
        disk::is_on_disk,
        files::{get, share},
        team::{GENERAL, invite},
        wait::{eventually, wait_event},
    },
    skip,
};

use super::{SECRET, assert_kept, assert_refused, post, remove, team_on, wait_line, wait_team};

#[test]
#[ignore = "slow"]
fn newcomer_gets_rooms_pins_and_files_without_an_admin() {
    let machine = Machine::loopback();
    let [mut ann, bob] = team_on(&machine, ["ann", "bob"]);
    let invitation = first_of_kind(&run(ann.launch(), &["team", "invite", "acme"]), "team_invitation");
    ann.ask("/team room acme/dev", "joined");
    ann.say_and_wait("the rota");
    run(ann.launch(), &["pin", "acme/dev"]);
    share(ann.launch(), "acme/dev", "plan.txt", b"the plan");
    wait_event(&bob, "file");
    // Bob's room has only just opened, so the earlier messages may arrive after the file.
    eventually("Bob has the pin", || wait_line(&bob, "acme/dev", "the rota")["pinned"] == true);
    get(bob.launch(), "acme/dev", "plan.txt");
    ann.stop();

    let dan = machine.chat("dan");
    run_plain(&dan, &["accept"], invitation["invitation"].as_str().unwrap(), 0);
    assert_eq!(texts(&dan, GENERAL), texts(bob.launch(), GENERAL));
    assert_eq!(first_of_kind(&run(&dan, &["pins", "acme/dev"]), "pins")["messages"][0]["text"], "the rota");
    assert_eq!(get(&dan.options(["--linger", "30"]), "acme/dev", "plan.txt"), b"the plan");
}

#[test]
#[ignore = "slow"]
fn newcomer_waits_for_a_member_and_then_joins_unasked() {
    let machine = Machine::loopback();
    let [mut ann] = team_on(&machine, ["ann"]);
    let invitation = invite(&ann);
    post(&ann, "welcome");
    ann.stop();
    assert_has(&run_plain(&machine.chat("dan"), &["accept"], &invitation, 7), "it is saved");

    let dan = machine.chat("dan").start();
    wait_team(&dan, "standing", "joining");
    ann.restart();
    wait_line(&dan, GENERAL, "welcome");
}

#[test]
#[ignore = "slow"]
fn used_cancelled_and_expired_invitations_are_refused() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let [mut ann] = team_on(&machine, ["ann"]);
    let eve = machine.chat("eve");
    post(&ann, SECRET);
    let used = invite(&ann);
    let cancelled = invite(&ann);
    let expired = invite(&ann);
    run(&machine.chat("bob"), &["accept", &used]);
    run(ann.launch(), &["team", "cancel", "acme", &cancelled]);
    assert_eq!(ann.ask("/team invitations acme", "team_invitations")["invitations"].as_array().unwrap().len(), 1);
    assert_refused(&eve, &["accept", &used], "already used");
    assert_refused(&eve, &["accept", &cancelled], "was cancelled");
    assert_refused(&eve, &["accept", &expired[..expired.len() - 3]], "typo");
    // Only the member's clock counts.
    ann.restart_as(|launch| launch.clock("+8d"));
    assert_refused(&eve, &["accept", &expired], "has expired");
    assert!(!is_on_disk(&eve, SECRET));

    run(&eve.clone().clock("+8d"), &["accept", &invite(&ann)]);
    assert!(is_on_disk(&eve, SECRET));
}

#[test]
#[ignore = "slow"]
fn removed_member_returns_by_a_sent_invitation_but_not_by_an_earlier_one() {
    let [ann, eve] = team_on(&Machine::loopback(), ["ann", "eve"]);
    let spare = invite(&ann);
    remove(&ann, "eve");
    post(&ann, SECRET);
    wait_team(&eve, "standing", "removed");
    assert_refused(eve.launch(), &["accept", &spare], "from before");
    assert_kept(&ann, &eve);

    assert_eq!(ann.ask(&format!("/team invite acme {}", eve.author()), "team_invitation_sent")["to"], eve.author());
    assert_eq!(wait_event(&eve, "invited")["team"], true);
    run(eve.launch(), &["accept", "ann"]);
    wait_line(&eve, GENERAL, SECRET);
    post(&eve, "back");
    ann.wait_text("back");
}
