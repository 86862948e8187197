//! A private room takes no post while somebody reads it whom a member has removed, or who may have a stolen key.

use distchat_tests::{
    Chat, Machine,
    helpers::{
        command::{assert_has, run, run_plain, texts},
        private::{members, remove_eve},
        wait::{eventually, wait_event},
    },
};

#[track_caller]
fn assert_refuses(chat: &Chat, why: &str) {
    let launch = chat.launch();
    assert_has(&run_plain(launch, &["send", "p/team", "secret"], "", 2), why);
    assert_has(&run_plain(launch, &["send", "p/team", "secret", "--yes"], "", 2), why);
    assert_has(&run_plain(launch, &["share", "p/team", "--as", "secret"], "secret", 2), why);
    let piped = launch.clone().without_rooms().room("p/team").run(b"secret\n");
    assert_eq!(piped.code, Some(2), "{piped:?}");
    assert!(texts(launch, "p/team").iter().all(|text| !text.contains("secret")));
}

#[test]
fn script_is_refused_until_it_follows_or_dismisses_a_removal() {
    let machine = Machine::loopback();
    let [ann, bob, cyd, eve] = members(&machine, ["ann", "bob", "cyd", "eve"]);
    ann.ask("/remove eve yes", "moved");
    for member in [&bob, &cyd] {
        wait_event(member, "moved_on");
        wait_event(member, "invited");
        assert_refuses(member, "ann has moved to a new room");
    }

    run(bob.launch(), &["accept", "p/team"]);
    run(bob.launch(), &["send", "p/team", "followed"]);
    ann.wait_text("followed");
    run(cyd.launch(), &["dismiss", "p/team"]);
    run(cyd.launch(), &["send", "p/team", "stayed"]);
    eve.wait_text("stayed");
}

#[test]
#[ignore = "slow"]
fn command_hears_of_a_removal_before_it_posts() {
    let machine = Machine::loopback();
    let [ann, mut bob, _eve] = members(&machine, ["ann", "bob", "eve"]);
    bob.stop();
    ann.ask("/remove eve yes", "moved");
    assert_has(&run_plain(bob.launch(), &["send", "p/team", "secret"], "", 2), "ann has moved to a new room");
}

#[test]
#[ignore = "slow"]
fn move_by_a_removed_member_refuses_nothing() {
    let machine = Machine::loopback();
    let [ann, bob, eve] = members(&machine, ["ann", "bob", "eve"]);
    remove_eve(&ann, &bob);
    let before = ann.mark();
    eve.ask("/remove bob yes", "moved");
    ann.wait_from(before, "the rival", distchat_tests::PATIENCE, |event| distchat_tests::is(event, "moved_on"));
    run(ann.launch(), &["send", "p/team", "business as usual"]);
    bob.wait_text("business as usual");
}

#[test]
#[ignore = "slow"]
fn script_is_refused_until_it_removes_a_retired_key() {
    let machine = Machine::loopback();
    let [ann, mut bob] = members(&machine, ["ann", "bob"]);
    let old_key = bob.author();
    bob.stop();
    // Bob declines to make a new room, so the old key goes on reading this one.
    run_plain(bob.launch(), &["retire"], "y\nn\n", 1);
    eventually("ann knows of the retirement", || {
        ann.launch().clone().without_rooms().options(["send", "p/team", "probe"]).run(b"").code == Some(2)
    });
    assert_refuses(&ann, "is a replaced key");
    run(ann.launch(), &["remove", "p/team", &old_key, "--yes"]);
    run(ann.launch(), &["send", "p/team", "secret"]);
}

#[test]
fn key_that_has_failed_verification_gets_no_message() {
    let machine = Machine::loopback();
    let [ann, bob] = members(&machine, ["ann", "bob"]);
    run(ann.launch(), &["verify", "bob", "no"]);
    assert_refuses(&ann, "has failed verification");
    assert_has(&run_plain(ann.launch(), &["send", "dm/bob", "secret"], "", 2), "has failed verification");

    // Dismissing a move accepts no reader whom the user was not told of.
    bob.ask("/move team yes", "moved");
    wait_event(&ann, "moved_on");
    run(ann.launch(), &["dismiss", "p/team"]);
    assert_refuses(&ann, "has failed verification");

    run(ann.launch(), &["verify", "bob", "yes"]);
    run(ann.launch(), &["send", "dm/bob", "verified"]);
    bob.wait_text("verified");
}

#[test]
fn pipe_fails_if_its_removal_lacks_a_yes() {
    let machine = Machine::loopback();
    let [ann, _eve] = members(&machine, ["ann", "eve"]);
    for command in ["/remove eve\n", "/move next\n"] {
        assert_has(&run_plain(ann.launch(), &["--room", "p/team"], command, 2), "p/team stays as it is");
    }
}
