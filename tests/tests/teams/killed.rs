//! A kill at any change of the disk, while joining or removing, loses nothing.

use distchat_tests::{
    Chat, Machine,
    faults::{DiskError, FaultyDisk, Operations},
    helpers::{
        disk::is_on_disk,
        team::{GENERAL, accept, invite},
        wait::eventually,
    },
    is, is_message, skip,
};

use super::{SECRET, members, post, remove, team, team_on, wait_line, wait_team};

/// Calls `round` with each step, until it returns that the kill came too late.
fn for_each_step(mut round: impl FnMut(u64) -> bool) {
    let mut kills = 0;
    loop {
        let step = kills + 1;
        let was_killed = round(step);
        if !was_killed {
            break;
        }
        eprintln!("survived change {step}");
        kills += 1;
    }
    assert!(kills > 2, "the kill does not work");
}

/// Starts the victim again once it was killed or is done. Returns whether it was killed.
fn revive(victim: &mut Chat, disk: &FaultyDisk, is_done: impl Fn(&Chat) -> bool) -> bool {
    eventually("it is killed or done", || victim.has_ended() || is_done(victim));
    let is_killed = victim.has_ended();
    victim.kill9();
    disk.mend();
    victim.restart();
    is_killed
}

fn is_welcome(chat: &Chat) -> bool {
    chat.events().iter().any(|event| is_message(event, "welcome"))
}

#[test]
#[ignore = "slow"]
fn killed_newcomer_joins_by_the_same_invitation() {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    let [ann] = team_on(&machine, ["ann"]);
    post(&ann, "welcome");
    for_each_step(|step| {
        let invitation = invite(&ann);
        let mut new = disk.under(machine.chat(&format!("new{step}"))).start();
        new.fingerprint();
        disk.fail(Operations::Changes, DiskError::Kill, step, u64::MAX);
        new.send(&format!("/accept {invitation}"));
        let is_killed = revive(&mut new, &disk, is_welcome);
        accept(&new, &invitation);
        wait_line(&new, GENERAL, "welcome");
        is_killed
    });
}

#[test]
#[ignore = "slow"]
fn killed_member_lets_the_newcomer_in_afterwards() {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    let [mut ann] = team([disk.under(machine.chat("ann"))]);
    post(&ann, "welcome");
    for_each_step(|step| {
        let invitation = invite(&ann);
        let new = machine.chat(&format!("new{step}")).start();
        disk.fail(Operations::Changes, DiskError::Kill, step, u64::MAX);
        new.send(&format!("/accept {invitation}"));
        let is_killed = revive(&mut ann, &disk, |_| is_welcome(&new));
        wait_line(&new, GENERAL, "welcome");
        assert_eq!(members(ann.launch(), |_| true).len() as u64, step + 1);
        is_killed
    });
}

#[test]
#[ignore = "slow"]
fn killed_admin_keeps_each_removal_that_anybody_has_heard_of() {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    let [mut ann, eve] = team([disk.under(machine.chat("ann")), machine.chat("eve")]);
    for_each_step(|step| {
        let mark = ann.mark();
        let is_reported = |ann: &Chat| ann.events_from(mark).iter().any(|event| is(event, "team_removed"));
        disk.fail(Operations::Changes, DiskError::Kill, step, u64::MAX);
        ann.send("/team remove acme eve --yes");
        let is_killed = revive(&mut ann, &disk, is_reported);
        if members(ann.launch(), |_| true) != ["ann"] {
            assert!(!is_reported(&ann));
            assert_eq!(eve.ask("/team", "teams")["teams"][0]["standing"], "member");
            remove(&ann, "eve");
        }
        let secret = format!("{SECRET} {step}.");
        post(&ann, &secret);
        wait_team(&eve, "standing", "removed");
        assert!(!is_on_disk(eve.launch(), &secret));
        accept(&eve, &invite(&ann));
        eve.wait_text(&secret);
        is_killed
    });
}
