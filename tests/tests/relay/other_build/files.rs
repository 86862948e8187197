//! Files for people who are never online together, with a relay or a member on release 0.6.

use distchat_tests::{
    Launch,
    helpers::{
        command::{assert_has, run},
        relay::remote,
        release::{has_command, other, succeeds},
        team::GENERAL,
    },
};

use crate::relay::files::{MB, STAY_ONLINE, Sample, offline_team, relay::FileRelay, server};

fn has_teams_but_deposits_no_files(launch: &Launch) -> bool {
    has_command(launch, "team") && !succeeds(launch.clone().plain(), &["relay", "--help"]).contains("--max-file")
}

#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn released_relay_needs_the_sender_online_until_it_is_updated() {
    let updated = server();
    let released = other(updated.clone());
    if !has_teams_but_deposits_no_files(&released) {
        return;
    }
    let mut relay = FileRelay::start(&released, &[]);
    let [ann, bob, dan] = offline_team(&relay.address(), ["ann", "bob", "dan"].map(remote));
    let file = Sample::new("slides", 2 * MB);
    assert_has(&file.share(&ann, GENERAL), STAY_ONLINE);
    let mut chat = ann.clone().start();
    file.wait_relay(&ann, "code", "no-files");
    file.fetch(&bob, GENERAL);

    relay.kill();
    let _relay = FileRelay::start(&updated, &[]);
    file.wait_relay(&ann, "state", "deposited");
    chat.stop();
    file.fetch(&dan, GENERAL);
}

#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn released_member_uses_holders_and_after_updating_the_relay() {
    let updated = remote("bob");
    let released = other(updated.clone());
    if !has_teams_but_deposits_no_files(&released) {
        return;
    }
    let relay = FileRelay::start(&server(), &[]);
    let [ann, released] = offline_team(&relay.address(), [remote("ann"), released]);
    let [first, second, answer] = ["first", "second", "answer"].map(|name| Sample::new(name, 2 * MB));
    first.deposit(&ann, GENERAL);
    let mut holder = ann.clone().start();
    first.fetch_with_chat(&released, GENERAL);
    holder.stop();

    second.deposit(&ann, GENERAL);
    run(&ann, &["send", GENERAL, "behind the file"]);
    let history = run(&released, &["history", GENERAL, "--sync"]);
    assert!(history.iter().any(|line| line["text"] == "behind the file"));
    let mut old_chat = released.clone().start();
    assert_has(&answer.share(&updated, GENERAL), "is an older version");
    old_chat.stop();

    second.fetch(&updated, GENERAL);
    answer.finish_deposit(&updated);
    answer.fetch(&ann, GENERAL);
}
