//! Deposits that are interrupted, or lost.

use distchat_tests::helpers::{
    command::{assert_has, run_plain},
    relay::remote,
    team::GENERAL,
    wait::eventually,
};

use super::{MB, STAY_ONLINE, Sample, offline_team, relay::FileRelay, server};

const SIZE: usize = 8 * MB;
/// How much reaches the relay before a kill, and again after it. So only a deposit that resumes can finish.
const ALLOWANCE: usize = 6 * MB;

#[test]
#[ignore = "slow"]
fn deposit_resumes_after_a_kill_of_the_sender_or_the_relay() {
    let mut relay = FileRelay::start(&server(), &[]);
    let detour = relay.detour();
    let proxy = &detour.proxy;
    let [ann, bob] = offline_team(&detour.address, ["ann", "bob"].map(remote));
    let stall = |file: &Sample| {
        proxy.lose_input_after(ALLOWANCE);
        let chat = file.begin_deposit(&ann, ALLOWANCE / 2);
        eventually("the deposit stalls", || proxy.loses_input());
        chat
    };

    let first = Sample::new("first", SIZE);
    stall(&first).kill9();
    assert_eq!(relay.metric("file_deposits_total"), 0);
    proxy.lose_input_after(ALLOWANCE);
    first.finish_deposit(&ann);

    let second = Sample::new("second", SIZE);
    let mut chat = stall(&second);
    relay.kill();
    second.wait_relay(&ann, "state", "waiting");
    proxy.lose_input_after(ALLOWANCE);
    relay.restart();
    second.wait_relay(&ann, "state", "deposited");
    chat.kill9();

    proxy.lose_input_after(usize::MAX);
    first.fetch(&bob, GENERAL);
    second.fetch(&bob, GENERAL);
}

#[test]
#[ignore = "slow"]
fn sender_refills_a_relay_that_was_down_or_wiped() {
    let mut relay = FileRelay::start(&server(), &[]);
    let [ann, bob] = offline_team(&relay.address(), ["ann", "bob"].map(remote));
    let file = Sample::new("slides", 2 * MB);
    relay.kill();
    assert_has(&file.share_in_vain(&ann, GENERAL), STAY_ONLINE);
    assert_has(&run_plain(&ann, &["send", GENERAL, "see the slides"], "", 7), "the relay does not have slides yet");
    relay.restart();
    // The chat's input ends before the relay has said what it lacks.
    run_plain(&ann, &["--room", GENERAL, "--linger", "60"], "", 0);
    assert_eq!(relay.metric("file_deposits_total"), 1);

    for lost in [&["files"][..], &["files", "mailbox"]] {
        relay.kill();
        for database in lost {
            relay.delete(database);
        }
        relay.restart();
        assert_eq!(relay.metric("stored_files"), 0);
        file.finish_deposit(&ann);
        assert_eq!(relay.metric("file_deposits_total"), 1, "without {lost:?}");
    }
    file.fetch(&bob, GENERAL);
    assert_has(&Sample::new("note", 1000).share(&ann, GENERAL), "you can go offline");
}
