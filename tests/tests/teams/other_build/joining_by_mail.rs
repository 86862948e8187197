//! Joining a team by mail, with a relay and an owner on a release.

use distchat_tests::{
    Chat, Launch, Machine,
    helpers::{
        command::{assert_has, patient, run, run_plain},
        relay::remote,
        release::{has_command, other},
        team::{GENERAL, create_team, fetch},
        wait::wait_event,
    },
};

use crate::teams::joining_by_mail::{invite, leave_request};

#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn released_relay_carries_requests_and_released_member_is_not_disturbed() {
    let ann = other(remote("ann"));
    if !has_command(&ann, "team") {
        return;
    }
    let relay = Chat::start(other(Machine::loopback().chat("relay")).options(["relay", "--public", "127.0.0.1"]));
    let address = wait_event(&relay, "relay")["address"].as_str().unwrap().to_owned();
    let bob = remote("bob");
    let mut chats = [ann.clone(), bob.clone()].map(Launch::start);
    create_team(&chats.each_ref(), &format!("--via {address}"));
    for chat in &mut chats {
        chat.stop();
    }

    // From here on, only one profile runs at a time. Bob learns of the invitation together with its claims.
    let [ann, bob, dan, eve] = [&ann, &bob, &remote("dan"), &remote("eve")].map(patient);
    let invitation = invite(&ann);
    leave_request(&dan, &invitation);
    leave_request(&eve, &invitation);
    run(&ann, &["send", GENERAL, "welcome"]);
    run(&bob, &["team"]);

    assert_eq!(fetch(&dan, GENERAL).last().unwrap(), "welcome");
    assert_has(&run_plain(&eve, &["history", GENERAL, "--sync"], "", 2), "already used");
    run(&dan, &["send", GENERAL, "thanks"]);
    assert_eq!(fetch(&ann, GENERAL).last().unwrap(), "thanks");
    assert_has(&run_plain(&ann, &["team"], "", 0), "you are the owner");
}
