//! Wrong clocks in a room that forgets.

use distchat_tests::{
    Machine, PATIENCE,
    helpers::{
        command::texts,
        disk::is_on_disk,
        wait::{ask_until, eventually},
    },
    skip,
};
use serde_json::Value;

use super::{PeriodClock, forgetting_team, say_after_jump};

#[test]
#[ignore = "slow"]
fn lying_peers_erase_nothing_and_a_corrected_clock_fetches_again() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let right = PeriodClock::new(&machine, "right");
    let wrong = right.copy(&machine, "wrong");
    let ann = right.chat(&machine, "ann").start();
    let mut liars = ["bob", "cem", "dan"].map(|name| wrong.chat(&machine, name).start());
    forgetting_team(&[&ann, &liars[0], &liars[1], &liars[2]]);
    ann.say("zqkept");
    for liar in &liars {
        liar.wait_text("zqkept");
    }

    wrong.set(365 * 24 * 60);
    for liar in &mut liars {
        liar.restart();
        assert!(!is_on_disk(liar.launch(), "zqkept"));
    }
    ann.wait_for("the warning", PATIENCE, |event| event["code"] == "clock-off");
    assert!(texts(ann.launch(), "p/team").contains(&"zqkept".to_owned()));
    let refused = ann.ask("this would be dated wrongly", "error");
    assert!(refused["message"].as_str().unwrap().contains("clock"), "{refused}");

    wrong.set(2);
    for liar in &liars {
        eventually("it is back", || texts(liar.launch(), "p/team").contains(&"zqkept".to_owned()));
    }
    say_after_jump(&ann, "all is well", "all is well");
    liars[0].wait_text("all is well");
}

#[test]
#[ignore = "slow"]
fn first_post_after_the_own_clock_has_jumped_is_refused() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let right = PeriodClock::new(&machine, "right");
    let wrong = right.copy(&machine, "wrong");
    let ann = right.chat(&machine, "ann").start();
    let bob = wrong.chat(&machine, "bob").start();
    forgetting_team(&[&ann, &bob]);
    ask_until(&bob, "/who", "members", |answer| {
        answer["members"].as_array().unwrap().iter().all(|member| member["online"] == true)
    });
    wrong.set(3 * 24 * 60);
    bob.say("nobody would see this");
    let is_end = |event: &Value| event["code"] == "room-paused" || event["text"] == "nobody would see this";
    assert_eq!(bob.wait_for("the refusal", PATIENCE, is_end)["event"], "error");
}
