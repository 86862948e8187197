//! The limit of rooms that forget binds only whoever creates one.

use distchat_tests::{
    Machine, PATIENCE,
    helpers::{
        command::{attempt, run, texts},
        devices::link,
        wait::eventually,
    },
};

use super::{remove, team_on, wait_line};

#[test]
#[ignore = "slow"]
fn colleagues_room_opens_beyond_the_limit_and_closes_no_other() {
    let machine = Machine::loopback();
    let [ann, mut bob] = team_on(&machine, ["ann", "bob"]);
    for number in 0..100 {
        bob.ask(&format!("/private own{number} --keep 30d"), "joined");
    }
    ann.ask("/team room acme/late --keep 30d", "joined");
    run(ann.launch(), &["send", "acme/late", "for bob"]);
    wait_line(&bob, "acme/late", "for bob");

    bob.kill9();
    bob.restart();
    for room in ["p/own0", "p/own99", "acme/late"] {
        run(bob.launch(), &["send", room, "after the start"]);
    }
    let laptop = machine.chat("laptop");
    link(bob.launch(), &laptop);
    assert_eq!(texts(&laptop, "p/own99"), ["after the start"]);

    let creates = || attempt(bob.launch(), &["private", "more", "--keep", "30d"]);
    bob.send("/leave p/own0");
    bob.wait_for("the leave", PATIENCE, |event| event["state"] == "left");
    assert!(creates().stderr.concat().contains("the limit of 100"));
    remove(&ann, "bob");
    eventually("the former team's room does not count", || creates().code == Some(0));
}
