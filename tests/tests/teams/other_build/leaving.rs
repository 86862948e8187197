//! A released member stays in the team while others leave a room, return, and replace a key.

use distchat_tests::helpers::{
    command::{assert_has, attempt, author, patient, run, run_plain},
    relay::{LocalRelay, remote},
    release::{has_command, other},
    team::{GENERAL, create_remote_team, create_room, fetch},
};

use crate::teams::{
    joining_by_mail::{invite, leave_request},
    members,
};

#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn released_member_stays_through_a_fresh_room_a_return_and_a_new_key() {
    let dee = other(patient(&remote("dee")));
    if !has_command(&dee, "team") {
        return;
    }
    let relay = LocalRelay::start();
    let [ann, bob, cyd] = ["ann", "bob", "cyd"].map(|name| patient(&remote(name)));
    create_remote_team(&relay.address, &ann, &[&bob, &cyd, &dee]);

    let deal = create_room(&ann, "acme/deal", &["cyd", "dee"]);
    let said = run_plain(&ann, &["remove", &deal, "cyd", "--yes"], "", 0);
    assert_has(&said, "those with release 0.7 only get a message");
    // Release 0.6 has no private rooms.
    let old_room = attempt(&dee, &["history", &deal, "--sync"]);
    if old_room.code == Some(0) {
        assert_has(&old_room.stdout.concat(), "I have moved on");
    }

    run(&ann, &["team", "remove", "acme", "cyd", "--yes"]);
    leave_request(&cyd, &invite(&ann));
    fetch(&ann, GENERAL);
    run(&cyd, &["send", GENERAL, "cyd is back"]);

    run(&ann, &["team", "remove", "acme", "bob", "--yes"]);
    run(&bob, &["retire", "--yes", "--linger", "3"]);
    let said = run_plain(&ann, &["team", "replace", "acme", "bob", &author(&bob), "--yes"], "", 0);
    assert_has(&said, "release 0.7 or earlier may go on writing to the old key");
    run(&bob, &["send", GENERAL, "bob has a new key"]);

    // This entry follows all the others in the roster.
    run(&ann, &["team", "room", "acme/later"]);
    fetch(&dee, GENERAL);
    run(&dee, &["send", "acme/later", "dee is still here"]);
    assert_eq!(fetch(&bob, "acme/later"), ["dee is still here"]);
    let texts = fetch(&dee, GENERAL);
    for text in ["cyd is back", "bob has a new key"] {
        assert!(texts.contains(&text.to_owned()), "{texts:?}");
    }
    assert_eq!(members(&dee, |_| true), ["ann", "bob", "cyd", "dee"]);
}
