//! Retiring a key beside a removal, and with a room that forgets.

use distchat_tests::{
    Machine,
    helpers::{
        command::{assert_has, attempt, first_of_kind, has_text, run, texts},
        devices::link,
        disk::is_on_disk,
        files::{get, share},
        private::{invitation, members, remove_eve},
        wait::wait_event,
    },
    skip,
};

use super::{following::nicks, shown};

#[test]
#[ignore = "slow"]
fn retirement_follows_a_removal_first() {
    let machine = Machine::loopback();
    let [ann, mut bob, _eve] = members(&machine, ["ann", "bob", "eve"]);
    ann.ask("/remove eve yes", "moved");
    wait_event(&bob, "invited");
    bob.stop();
    let printed = run(bob.launch(), &["retire", "--yes"]);
    assert_eq!(nicks(&first_of_kind(&printed, "moved")["members"]), ["ann"]);
    assert_eq!(wait_event(&ann, "invited")["replaces"], "p/team");
    assert_eq!(attempt(ann.launch(), &["accept", "--all"]).code, Some(8), "the new key is not confirmed");
    let moved_on = wait_event(&ann, "moved_on");
    assert!(nicks(&moved_on["left_out"]).iter().all(|nick| *nick == "bob"), "{moved_on}");
}

#[test]
#[ignore = "slow"]
fn nothing_that_expires_stays_in_the_retired_profile() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let ann = machine.chat("ann").options(["--linger", "0"]);
    run(&ann, &["private", "team", "--keep", "1d"]);
    run(&ann, &["send", "p/team", "swordfish"]);
    share(&ann, "p/team", "note.txt", b"swordfish");
    run(&ann, &["retire", "--yes"]);
    assert!(!is_on_disk(&machine.chat("ann-retired"), "swordfish"));
    assert!(has_text(&shown(&ann), "swordfish"));
    assert_eq!(get(&ann, "p/team", "note.txt"), b"swordfish");

    assert!(texts(&ann.clone().clock("+2d"), "p/team").is_empty());
    assert!(!is_on_disk(&ann, "swordfish"));
}

#[test]
#[ignore = "slow"]
fn retirement_goes_on_from_the_lost_devices_room_or_fails_with_a_remedy() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let [lost, bob, _eve] = members(lan.host(0), ["ann", "bob", "eve"]);
    let desk = lan.host(1).chat("desk");
    link(lost.launch(), &desk);
    remove_eve(&lost, &bob);
    let old = lost.author();
    drop(lost);
    // The desk can get the new room's secret only until Bob hears of the retirement, so both outcomes are possible.
    let retired = attempt(&desk, &["retire", "--yes"]);
    let printed: Vec<_> = retired.stdout.iter().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(nicks(&first_of_kind(&printed, "moved")["members"]), ["bob"]);
    if retired.code != Some(0) {
        assert_has(&retired.stderr.concat(), "ask a member there to `remove`");
        run(bob.launch(), &["remove", "p/team", &old, "--yes"]);
        run(&desk, &["accept", &invitation(bob.launch())]);
        assert_eq!(invitation(&desk), invitation(bob.launch()));
    } else {
        assert!(has_text(&shown(&desk), "without eve!"), "{retired:?}");
    }
}
